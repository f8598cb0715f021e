//! The licences of the program's libraries. Most of these licences require their text to be distributed with the
//! program.

use std::{
    collections::{BTreeMap, BTreeSet},
    env, fs,
    path::{Path, PathBuf},
};

use crate::{Failure, Result, Workspace, command::capture};

/// The `cargo tree` arguments that select each root package: the server, the library and the browser code.
const PARTS: [&[&str]; 3] = [
    &["--package", "ekiden"],
    &["--package", "libmesos"],
    &["--package", "frontend", "--package", "terminal", "--target", "wasm32-unknown-unknown"],
];

/// Lower-case prefixes of licence file names.
const LICENCE_PREFIXES: [&str; 5] = ["licen", "copying", "copyright", "notice", "unlicense"];

/// Suffixes of files that look like licences but are not.
const IGNORED_SUFFIXES: [&str; 4] = [".rs", ".json", ".py", ".html"];

/// A library, as `cargo tree` prints it.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Library {
    /// Name and version, as in the name of its folder.
    name: String,
    licence: String,
}

/// Builds the licence notices: this project's licence, followed by each third-party licence text and the libraries that
/// use it.
pub(super) fn text(workspace: &Workspace) -> Result<String> {
    let mut libraries = BTreeSet::new();
    for part in PARTS {
        let mut tree = workspace.cargo();
        tree.args(["tree", "--locked", "--edges", "normal,no-proc-macro", "--prefix", "none"]);
        let listed = capture(tree.args(["--format", "{p}|{l}"]).args(part))?;
        libraries.extend(listed.lines().filter_map(library));
    }
    let read = |name: &str| {
        let file = workspace.root().join(name);
        fs::read_to_string(&file).map_err(|error| Failure::file("read", &file, &error))
    };
    let (own, sources) = (read("LICENSE")?, sources()?);
    let font = Library { name: "Inter".to_owned(), licence: "OFL-1.1".to_owned() };
    let mut texts = BTreeMap::from([(read("app/public/inter-licence.txt")?, vec![&font])]);
    let mut without = Vec::new();
    for library in &libraries {
        let found = sources.iter().map(|folder| folder.join(&library.name)).find(|it| it.is_dir());
        let mut licences = Vec::new();
        if let Some(folder) = found {
            collect(&folder, &mut licences);
        }
        if licences.is_empty() {
            without.push(library);
        }
        for licence in licences {
            texts.entry(licence).or_default().push(library);
        }
    }
    Ok(page(&own, &texts, &without))
}

/// Parses a line of `cargo tree` output. Returns `None` for a package of this workspace, which is recognised by the
/// folder path in its line.
fn library(line: &str) -> Option<Library> {
    let (package, licence) = line.split_once('|')?;
    let (name, version) = package.split_once(" v")?;
    let version = version.split(' ').next()?;
    let is_own = package.contains("(/");
    let licence = licence.trim_end_matches(" (*)").to_owned();
    (!is_own).then(|| Library { name: format!("{name}-{version}"), licence })
}

/// Folders in which cargo keeps the sources of libraries.
fn sources() -> Result<Vec<PathBuf>> {
    let home = env::var_os("CARGO_HOME").map(PathBuf::from);
    let home = home.or_else(|| Some(Path::new(&env::var_os("HOME")?).join(".cargo")));
    let home = home.ok_or_else(|| Failure::new("neither CARGO_HOME nor HOME is set"))?;
    let folder = home.join("registry/src");
    let entries = fs::read_dir(&folder).map_err(|error| Failure::file("read", &folder, &error))?;
    Ok(entries.flatten().map(|entry| entry.path()).collect())
}

/// Reads all licences in a folder, including those of C libraries in subfolders.
fn collect(folder: &Path, licences: &mut Vec<String>) {
    for entry in fs::read_dir(folder).into_iter().flatten().flatten() {
        let path = entry.path();
        let name = entry.file_name().to_string_lossy().to_lowercase();
        let is_licence = LICENCE_PREFIXES.iter().any(|start| name.starts_with(start))
            && !IGNORED_SUFFIXES.iter().any(|end| name.ends_with(end));
        if path.is_dir() {
            collect(&path, licences);
        } else if is_licence && let Ok(bytes) = fs::read(&path) {
            let text = String::from_utf8_lossy(&bytes).trim().replace('\r', "");
            if !text.is_empty() && !licences.contains(&text) {
                licences.push(text);
            }
        }
    }
}

fn page(own: &str, texts: &BTreeMap<String, Vec<&Library>>, without: &[&Library]) -> String {
    let list = |libraries: &[&Library]| {
        let lines = libraries.iter().map(|it| format!("{} ({})\n", it.name, it.licence));
        lines.collect::<String>()
    };
    let mut sections: Vec<_> =
        texts.iter().map(|(text, libraries)| format!("{}\n{text}\n", list(libraries))).collect();
    sections.sort();
    let rule = format!("\n{}\n\n", "=".repeat(80));
    format!(
        "Ekiden\n\n{}\n{rule}The program contains the libraries below, each with its licence.{rule}{}{rule}\
         These libraries come without a copy of their licence:\n\n{}",
        own.trim(),
        sections.join(&rule),
        list(without)
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_third_party_libraries_are_listed() {
        let serde = library("serde v1.0.229|MIT OR Apache-2.0 (*)").unwrap();
        assert_eq!((&*serde.name, &*serde.licence), ("serde-1.0.229", "MIT OR Apache-2.0"));
        assert_eq!(library("server v0.1.0 (/ekiden/server)|Apache-2.0"), None);
        assert_eq!(library(""), None);
    }

    #[test]
    fn libraries_with_the_same_licence_share_its_text() {
        let library = |name: &str| Library { name: name.to_owned(), licence: "MIT".to_owned() };
        let (one, other, third) =
            (library("one-1.0.0"), library("other-2.0.0"), library("third-3.0.0"));
        let texts = BTreeMap::from([("Permission is granted".to_owned(), vec![&one, &other])]);
        let page = page("Apache License", &texts, &[&third]);
        assert!(page.starts_with("Ekiden\n\nApache License\n"), "{page}");
        assert!(
            page.contains("one-1.0.0 (MIT)\nother-2.0.0 (MIT)\n\nPermission is granted\n"),
            "{page}"
        );
        assert!(
            page.ends_with("without a copy of their licence:\n\nthird-3.0.0 (MIT)\n"),
            "{page}"
        );
    }
}
