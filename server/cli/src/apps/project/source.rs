//! The files of a project on their way into the cluster, and `ekiden source`, which gets them back.

use std::fs::{self, File};
use std::io::{IsTerminal as _, Write as _, stdout};
use std::path::{Component, Path, PathBuf, absolute};

use anyhow::{Context as _, Result, ensure};
use model::PathId;
use wire::projects::{MAX_SOURCE_BYTES, PATH, Project, Source};

use crate::apps::{Api, definition};
use crate::flags::SourceFlags;
use crate::output::{inert_lines, note, print_bytes, warn};

/// What a file from standard input is called.
const UNNAMED: &str = "stdin.yaml";

/// `given` as they were read, with the files that they include or extend. `None`, with a warning, if the cluster would not
/// keep them.
pub(in crate::apps) fn of(
    given: &[definition::Source<'_>],
    others: Vec<PathBuf>,
    profiles: &[String],
) -> Result<Option<Source>> {
    let read = |path: PathBuf| definition::Source::read(&path).map(|it| (path.clone(), it.text));
    let others = others.into_iter().map(read).collect::<Result<_>>()?;
    let place = |path: &Path| absolute(if path == "-" { Path::new(UNNAMED) } else { path });
    let given = given.iter().map(|it| Ok((place(it.path)?, it.text.clone())));
    let source = gather(given.collect::<Result<_>>()?, others, profiles);
    let bytes = serde_json::to_vec(&source)?.len();
    let problem = match source.files.keys().find(|it| !Source::is_plain(it)) {
        Some(path) => format!("{path:?} has no ordinary name"),
        None if bytes > MAX_SOURCE_BYTES => {
            format!("they take {bytes} bytes, and the limit is {MAX_SOURCE_BYTES}")
        }
        None => return Ok(Some(source)),
    };
    warn(&format!("the cluster keeps no copy of the files for `ekiden source`: {problem}"));
    Ok(None)
}

/// The paths are absolute. They become relative to the innermost folder that has them all.
fn gather(
    given: Vec<(PathBuf, String)>,
    others: Vec<(PathBuf, String)>,
    profiles: &[String],
) -> Source {
    let count = given.len();
    let all = Vec::from_iter(given.into_iter().chain(others).map(|(it, text)| (names(&it), text)));
    let first = all.first().map(|it| it.0.clone()).unwrap_or_default();
    let shared = all.iter().map(|(path, _)| {
        let folders = path.iter().zip(&first).take(path.len().saturating_sub(1));
        folders.take_while(|(a, b)| a == b).count()
    });
    let shared = shared.min().unwrap_or(0);
    let files = Vec::from_iter(all.into_iter().map(|(it, text)| (it[shared..].join("/"), text)));
    Source {
        given: files.iter().take(count).map(|it| it.0.clone()).collect(),
        files: files.into_iter().collect(),
        profiles: profiles.to_vec(),
    }
}

/// The parts of a path, with each `..` carried out.
fn names(path: &Path) -> Vec<String> {
    let mut all = Vec::new();
    for part in path.components() {
        match part {
            Component::Normal(name) => all.push(name.to_string_lossy().into_owned()),
            Component::ParentDir => drop(all.pop()),
            Component::Prefix(_) | Component::RootDir | Component::CurDir => {}
        }
    }
    all
}

pub(crate) async fn run(api: &Api, SourceFlags { id, at, output }: &SourceFlags) -> Result<()> {
    let id = &id.clone().map_or_else(crate::here::group, Ok)?;
    ensure!(!id.is_root(), "/ is no project; name a group");
    let version = at.map(|it| format!("?version={}", it.to_rfc3339_millis())).unwrap_or_default();
    let project = api.get::<Project>(&format!("{PATH}{id}{version}")).await;
    let source = project.with_context(|| format!("cannot read the files of {id}"))?.source;
    let source = source.with_context(|| {
        format!("the cluster has no files of {id}; it keeps those that `ekiden deploy` brings, and `ekiden app get {id}` prints the definitions")
    })?;
    let Some(folder) = output else {
        let text = joined(&source);
        let shown = || text.replace("\r\n", "\n").split('\t').map(inert_lines).collect::<Vec<_>>();
        let text = if stdout().is_terminal() { shown().join("\t") } else { text.clone() };
        return print_bytes(text.as_bytes());
    };
    write(&source, folder)?;
    note(&inert_lines(&format!(
        "Wrote the files of {id} into {}. Add the variables and the other files that they name, and run:\n  {}",
        folder.display(),
        command(id, &source, folder)
    )));
    Ok(())
}

/// A single file as it is; several with their names, the given ones first.
fn joined(Source { files, given, .. }: &Source) -> String {
    if files.len() == 1 {
        return files.values().map(String::as_str).collect();
    }
    let paths = given.iter().chain(files.keys().filter(|it| !given.contains(it)));
    let texts = paths.filter_map(|path| Some((path, files.get(path)?)));
    texts
        .map(|(path, text)| format!("# ==> {path} <==\n{}\n", text.trim_end_matches('\n')))
        .collect()
}

fn write(source: &Source, folder: &Path) -> Result<()> {
    for name in source.files.keys() {
        ensure!(Source::is_plain(name), "the cluster names the file {name:?}, which is outside");
        let path = folder.join(name);
        ensure!(
            path.symlink_metadata().is_err(),
            "{} exists; choose another folder",
            path.display()
        );
    }
    for (name, text) in &source.files {
        let path = folder.join(name);
        let write = || {
            fs::create_dir_all(path.parent().unwrap_or(folder))?;
            File::create_new(&path)?.write_all(text.as_bytes())
        };
        write().with_context(|| format!("cannot write {}", path.display()))?;
    }
    Ok(())
}

/// The command that deploys the files in `folder` as they were deployed.
fn command(id: &PathId, source: &Source, folder: &Path) -> String {
    let files = source.given.iter().map(|it| format!(" {}", folder.join(it).display()));
    let profiles = source.profiles.iter().map(|it| format!(" --profile {it}"));
    let is_compose = source.files.values().any(|it| wire::compose::is_meant(it));
    let group = is_compose.then(|| format!(" -p {id}"));
    format!("ekiden deploy{}", files.chain(group).chain(profiles).collect::<String>())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn shop() -> Source {
        let file = |path: &str| (PathBuf::from(path), format!("services: {{}} # {}\n", path.len()));
        let given = ["/srv/a/shop/compose.yaml", "/srv/a/shop/a.yaml"].map(file);
        gather(given.into(), vec![file("/srv/a/shop/../common/base.yaml")], &["x".to_owned()])
    }

    #[test]
    fn files_keep_their_places_towards_each_other_and_nothing_of_the_folders_above() {
        assert_eq!(shop().given, ["shop/compose.yaml", "shop/a.yaml"]);
        assert!(shop().files.keys().eq(["common/base.yaml", "shop/a.yaml", "shop/compose.yaml"]));
        let alone = gather(vec![("/a/b/c.yaml".into(), "x".to_owned())], Vec::new(), &[]);
        assert_eq!((joined(&alone), alone.given), ("x".to_owned(), vec!["c.yaml".to_owned()]));
        assert!(joined(&shop()).starts_with("# ==> shop/compose.yaml <==\nservices"));
        assert_eq!(
            command(&PathId::parse("shop").unwrap(), &shop(), Path::new("x")),
            "ekiden deploy x/shop/compose.yaml x/shop/a.yaml -p /shop --profile x"
        );
    }

    #[test]
    fn writing_replaces_nothing_and_stays_in_its_folder() {
        let root = tempfile::tempdir().unwrap();
        let (folder, mut outside) = (root.path().join("new"), shop());
        outside.files.insert("x/../../up".to_owned(), String::new());
        assert!(write(&outside, &folder).is_err() && !folder.exists());

        write(&shop(), &folder).unwrap();
        let base = folder.join("common/base.yaml");
        assert_eq!(fs::read_to_string(&base).unwrap(), shop().files["common/base.yaml"]);
        fs::remove_file(&base).unwrap();
        assert!(write(&shop(), &folder).unwrap_err().to_string().contains("a.yaml exists"));
        assert!(!base.exists());
    }
}
