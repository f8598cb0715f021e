//! Finds the files of a compose project as `docker compose up` does, for `ekiden deploy` without a file.
//!
//! Source: compose-spec/compose-go: cli/options.go.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf, absolute};

use anyhow::{Context as _, Result, bail, ensure};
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

#[derive(Debug, thiserror::Error)]
#[error("neither {} nor a folder above it has one of {}; name the file to deploy", .0.display(), NAMES.join(", "))]
pub(crate) struct NoComposeFile(PathBuf);

#[derive(Debug, Default)]
struct Found {
    files: Vec<PathBuf>,
    /// Empty if only the `.env` beside the first file counts, or what the shell puts in its place.
    env_files: Vec<PathBuf>,
    warnings: Vec<String>,
}

/// The same flags, with files in the place of none or of a folder.
pub(super) fn complete(mut flags: DeployFlags) -> Result<DeployFlags> {
    let here = std::env::current_dir().context("cannot find the current folder");
    let start = match &flags.files[..] {
        [] => Path::new("."),
        [folder] if folder != "-" && folder.is_dir() => folder,
        [name] if !name.exists() && name.to_str().is_some_and(crate::here::is_service) => {
            bail!(
                "there is no file {0}; to deploy the service of that name, run `ekiden deploy --only {0}`",
                name.display()
            )
        }
        named => {
            left_out(named).iter().for_each(|it| warn(it));
            return Ok(flags);
        }
    };
    let found = find(&start.canonicalize()?, &flags.compose.env_file, shell())?;
    found.warnings.iter().for_each(|it| warn(it));
    let here = here?;
    let short = |path: &PathBuf| path.trim_prefix(&here).to_owned();
    (flags.files, flags.compose.env_file) =
        (found.files.iter().map(short).collect(), found.env_files);
    let names = Vec::from_iter(flags.files.iter().map(|it| it.display().to_string()));
    note(&inert_lines(&format!("Using {}.", names.join(" and "))));
    Ok(flags)
}

/// The compose files and the env files of the project in the current folder.
pub(super) fn here() -> Result<(Vec<PathBuf>, Vec<PathBuf>)> {
    find(&Path::new(".").canonicalize()?, &[], shell()).map(|it| (it.files, it.env_files))
}

pub(super) fn shell() -> BTreeMap<String, String> {
    std::env::vars_os()
        .filter_map(|(name, value)| name.into_string().ok().zip(value.into_string().ok()))
        .collect()
}

/// The absolute paths of the files that take the place of `.env`, perhaps none. `None` if `.env` counts.
/// `chosen` are the files of `--env-file`.
pub(super) fn other_env_files(
    chosen: &[PathBuf],
    shell: &BTreeMap<String, String>,
) -> Result<Option<Vec<String>>> {
    let mut all = chosen.to_vec();
    if let Some(list) = shell.get("COMPOSE_ENV_FILES").filter(|_| chosen.is_empty()) {
        all.extend(list.split(',').filter(|it| !it.is_empty()).map(PathBuf::from));
    }
    if all.is_empty() {
        return match shell.get("COMPOSE_DISABLE_ENV_FILE").map_or("", String::as_str) {
            "1" | "t" | "T" | "true" | "True" | "TRUE" => Ok(Some(Vec::new())),
            "" | "0" | "f" | "F" | "false" | "False" | "FALSE" => Ok(None),
            other => bail!(
                "COMPOSE_DISABLE_ENV_FILE must be `true` or `false`, but is `{other}`; correct or unset it"
            ),
        };
    }
    // Scripts name it to get no variables, but only ordinary files are read.
    all.retain(|it| it.as_path() != Path::new("/dev/null"));
    let paths = all.iter().map(|it| Ok(absolute(it)?.display().to_string()));
    paths.collect::<Result<Vec<_>>>().map(Some)
}

/// `start` is absolute. `chosen` are the files of `--env-file`.
fn find(start: &Path, chosen: &[PathBuf], shell: BTreeMap<String, String>) -> Result<Found> {
    let mut found = Found { env_files: chosen.to_vec(), ..Found::default() };
    let others = other_env_files(chosen, &shell)?;
    let own = Some(start.join(".env")).filter(|it| others.is_none() && it.is_file());
    let mut env_files = others.unwrap_or_default();
    env_files.extend(own.iter().map(|it| it.display().to_string()));
    let disk = Trees::new(start.to_owned());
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
        let folder = folder.ok_or_else(|| NoComposeFile(start.to_owned()))?;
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
    fn the_shell_can_name_other_env_files_or_turn_the_usual_one_off() {
        let top = folder(&[
            (".env", "COMPOSE_FILE=a.yaml"),
            ("b.env", "COMPOSE_FILE=b.yaml"),
            ("compose.yaml", ""),
            ("a.yaml", ""),
            ("b.yaml", ""),
        ]);
        let with = |chosen: &[PathBuf], name: &str, value: &str| {
            let shell = BTreeMap::from([(name.to_owned(), value.to_owned())]);
            find(top.path(), chosen, shell).map(|it| names(&top, &it.files))
        };
        let (files, off) = ("COMPOSE_ENV_FILES", "COMPOSE_DISABLE_ENV_FILE");
        let list = format!("/dev/null,,{}", top.path().join("b.env").display());
        assert_eq!(with(&[], files, &list).unwrap(), "b.yaml");
        assert_eq!(with(&[], files, "").unwrap(), "a.yaml");
        assert_eq!(with(&[PathBuf::from("/dev/null")], files, &list).unwrap(), "compose.yaml");
        assert_eq!(with(&[], off, "1").unwrap(), "compose.yaml");
        assert_eq!(with(&[], off, "false").unwrap(), "a.yaml");
        assert_eq!(with(&[top.path().join("b.env")], off, "true").unwrap(), "b.yaml");
        assert!(with(&[], off, "yes").unwrap_err().to_string().contains("but is `yes`"));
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
