//! Finds the files of a compose project as `docker compose up` does, for `ekiden deploy` without a file.
//!
//! Source: compose-spec/compose-go: cli/options.go.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf, absolute};

use anyhow::{Context as _, Result, ensure};
use compose::Input;

use super::content::Trees;
use crate::flags::DeployFlags;
use crate::output::{inert_lines, note, warn};

/// Of each list, the first that exists counts.
const NAMES: [&str; 4] =
    ["compose.yaml", "compose.yml", "docker-compose.yml", "docker-compose.yaml"];
const OVERRIDES: [&str; 4] = [
    "compose.override.yml",
    "compose.override.yaml",
    "docker-compose.override.yml",
    "docker-compose.override.yaml",
];

#[derive(Debug, Default)]
struct Found {
    files: Vec<PathBuf>,
    /// Empty if only the `.env` beside the first file counts.
    env_files: Vec<PathBuf>,
    warnings: Vec<String>,
}

/// The same flags, with files in the place of none or of a folder.
pub(super) fn complete(mut flags: DeployFlags) -> Result<DeployFlags> {
    let here = std::env::current_dir().context("cannot find the current folder");
    let start = match &flags.files[..] {
        [] => Path::new("."),
        [folder] if folder != "-" && folder.is_dir() => folder,
        named => {
            left_out(named).iter().for_each(|it| warn(it));
            return Ok(flags);
        }
    };
    let shell = std::env::vars_os()
        .filter_map(|(name, value)| name.into_string().ok().zip(value.into_string().ok()));
    let found = find(&start.canonicalize()?, &flags.compose.env_file, shell.collect())?;
    found.warnings.iter().for_each(|it| warn(it));
    let here = here?;
    let short = |path: &PathBuf| path.strip_prefix(&here).unwrap_or(path).to_owned();
    (flags.files, flags.compose.env_file) =
        (found.files.iter().map(short).collect(), found.env_files);
    let names = Vec::from_iter(flags.files.iter().map(|it| it.display().to_string()));
    note(&inert_lines(&format!("Using {}.", names.join(" and "))));
    Ok(flags)
}

/// `start` is absolute. `chosen` are the files of `--env-file`.
fn find(start: &Path, chosen: &[PathBuf], shell: BTreeMap<String, String>) -> Result<Found> {
    let mut found = Found { env_files: chosen.to_vec(), ..Found::default() };
    let own = Some(start.join(".env")).filter(|it| chosen.is_empty() && it.is_file());
    let paths = chosen.iter().chain(&own).map(|it| Ok(absolute(it)?.display().to_string()));
    let (disk, env_files) = (Trees::new(start.to_owned()), paths.collect::<Result<_>>()?);
    let input = Input { environment: shell, env_files, ..Input::new(Vec::new(), &disk) };
    if let Some(list) = compose::setting(&input, "COMPOSE_FILE")? {
        let separator = compose::setting(&input, "COMPOSE_PATH_SEPARATOR")?;
        for name in list.split(separator.as_deref().filter(|it| !it.is_empty()).unwrap_or(":")) {
            let path = start.join(name);
            ensure!(
                path.is_file(),
                "COMPOSE_FILE names `{name}`, which is no file in {}; correct or unset it",
                start.display()
            );
            found.files.push(path);
        }
    } else {
        let folder = start.ancestors().find(|it| !existing(it, NAMES).is_empty());
        let folder = folder.with_context(|| {
            format!(
                "neither {} nor a folder above it has one of {}; name the file to deploy",
                start.display(),
                NAMES.join(", ")
            )
        })?;
        for all in [NAMES, OVERRIDES].map(|it| existing(folder, it)) {
            if let [first, others @ ..] = &all[..] {
                found.files.push(folder.join(first));
                let passed =
                    others.iter().map(|it| format!("{it} is left out, since {first} is beside it"));
                found.warnings.extend(passed);
            }
        }
    }
    // The `.env` of the folder where the search began wins over that of the project.
    if let Some(own) = own {
        let of_project = found.files.first().map(|it| it.with_file_name(".env"));
        found.env_files.extend(of_project.filter(|it| *it != own && it.is_file()));
        found.env_files.push(own);
    }
    Ok(found)
}

fn existing(folder: &Path, names: [&'static str; 4]) -> Vec<&'static str> {
    names.into_iter().filter(|it| folder.join(it).is_file()).collect()
}

/// Docker leaves it out too, but people expect it from a plain `up`.
fn left_out(named: &[PathBuf]) -> Option<String> {
    let first = named.first().filter(|it| NAMES.iter().any(|name| it.ends_with(name)))?;
    let beside = OVERRIDES.iter().map(|it| first.with_file_name(it)).find(|it| it.is_file())?;
    let real = beside.canonicalize().ok();
    named.iter().all(|it| it.canonicalize().ok() != real).then(|| {
        format!(
            "{} is left out, since you have named the files; name it too, or name none",
            beside.display()
        )
    })
}

#[cfg(test)]
mod tests {
    use std::fs;

    use tempfile::TempDir;

    use super::*;

    fn folder(files: &[(&str, &str)]) -> TempDir {
        let top = tempfile::tempdir().unwrap();
        fs::create_dir(top.path().join("sub")).unwrap();
        files.iter().for_each(|(name, text)| fs::write(top.path().join(name), text).unwrap());
        top
    }

    fn names(top: &TempDir, paths: &[PathBuf]) -> String {
        let all = paths.iter().map(|it| it.strip_prefix(top.path()).unwrap().to_str().unwrap());
        Vec::from_iter(all).join(" ")
    }

    #[test]
    fn the_first_name_and_the_first_override_are_found_also_from_below() {
        let all = ["docker-compose.yaml", "docker-compose.yml", "compose.override.yaml"];
        let top = folder(&all.map(|it| (it, "")));
        let from = |start| find(&top.path().join(start), &[], BTreeMap::new()).unwrap();
        assert_eq!(names(&top, &from("sub").files), "docker-compose.yml compose.override.yaml");
        assert!(from("sub").warnings[0].starts_with("docker-compose.yaml is left out"));
        [".env", "sub/.env"].iter().for_each(|it| fs::write(top.path().join(it), "A=1").unwrap());
        assert_eq!(names(&top, &from("sub").env_files), ".env sub/.env");
        fs::write(top.path().join("sub/compose.yml"), "").unwrap();
        assert_eq!(names(&top, &from("sub").files), "sub/compose.yml");
    }

    #[test]
    fn compose_file_comes_from_the_shell_or_else_an_env_file_and_brings_no_override() {
        let top = folder(&[
            (".env", "B=sub/b\nCOMPOSE_FILE=compose.yaml:${B}.yaml"),
            ("other.env", "COMPOSE_PATH_SEPARATOR=,\nCOMPOSE_FILE=sub/b.yaml,compose.yaml"),
            ("compose.yaml", ""),
            ("compose.override.yaml", ""),
            ("sub/b.yaml", ""),
        ]);
        let with = |chosen: &[PathBuf], shell: Option<&str>| {
            let shell = BTreeMap::from_iter(shell.map(|it| ("COMPOSE_FILE".into(), it.into())));
            find(top.path(), chosen, shell).map(|it| names(&top, &it.files))
        };
        assert_eq!(with(&[], None).unwrap(), "compose.yaml sub/b.yaml");
        assert_eq!(with(&[top.path().join("other.env")], None).unwrap(), "sub/b.yaml compose.yaml");
        assert_eq!(with(&[], Some("sub/b.yaml")).unwrap(), "sub/b.yaml");
        assert!(with(&[], Some("x.yaml")).unwrap_err().to_string().contains("names `x.yaml`"));
    }

    #[test]
    fn a_named_file_mentions_the_override_that_it_leaves_out() {
        let all = ["compose.yaml", "compose.override.yaml", "web.yaml"];
        let top = folder(&all.map(|it| (it, "")));
        let all = all.map(|it| top.path().join(it));
        assert!(left_out(&all[..1]).unwrap().contains("compose.override.yaml is left out"));
        assert_eq!([left_out(&all[..2]), left_out(&all[2..])], [None, None]);
    }
}
