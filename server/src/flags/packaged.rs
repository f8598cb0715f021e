//! Reads the configuration files of the Mesosphere packages: `/etc/mesos/zk`, and one file per flag in
//! `/etc/mesos-master`, `/etc/mesos-slave` or `/etc/mesos-agent`, and `/etc/marathon/conf`.
//!
//! Each file is named after its flag and contains the value; a file named `?name` or `?no-name` sets a switch. The
//! agent's directories `attributes` and `resources` contain one file per item.
//! Source: mesosphere/mesos-deb-packaging: mesos-init-wrapper; Marathon 1.4: bin/marathon-framework.

use std::fs;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use super::file;
use super::flag::Flag;
use super::layers::{Given, Layers, Origin, ROOT_FLAG, switch_value};

/// Suffixes of files that package managers and editors leave behind.
const LEFTOVERS: [&str; 9] = [
    ".dpkg-dist",
    ".dpkg-new",
    ".dpkg-old",
    ".rpmnew",
    ".rpmsave",
    ".rpmorig",
    ".bak",
    ".swp",
    "~",
];

/// Flags whose value is a list. Each can be given as a directory that is named after the flag and contains one file per
/// item.
const LISTS: [&str; 2] = ["attributes", "resources"];

/// Reads `/etc/mesos/zk`, which all programs share.
pub(super) fn read_zk(layers: &mut Layers) {
    let program = layers.program;
    let zk = layers.root.join("etc/mesos/zk");
    if let Some((flag, _)) = program.groups[0].find(program.zk_file_sets) {
        match fs::metadata(&zk) {
            Ok(_) => match value(&zk, flag) {
                Ok(text) if text.is_empty() => {}
                Ok(text) => drop(layers.set_value(0, flag, text, Origin::File(zk))),
                Err(problem) => layers.problems.push(problem),
            },
            Err(error) => report_unless_missing(layers, &zk, &error),
        }
    }
}

/// Reads the program's folders with one file per flag.
pub(super) fn read_folders(layers: &mut Layers) {
    for (at, group) in layers.program.groups.iter().enumerate() {
        // Apache's own packages have the newer name for the agent's folder, sometimes as a link to the older.
        let mut folders = [group.folder.replace("slave", "agent"), group.folder.to_owned()]
            .map(|it| layers.root.join(it))
            .to_vec();
        folders.dedup_by_key(|folder| folder.canonicalize().unwrap_or_else(|_| folder.clone()));
        for folder in folders {
            for path in entries(layers, &folder) {
                read_entry(layers, at, &path);
            }
        }
    }
}

fn read_entry(layers: &mut Layers, at: usize, path: &Path) {
    let program = layers.program;
    let name = path.file_name().unwrap_or_default().to_string_lossy().into_owned();
    if path.is_dir() {
        if let Some((flag, _)) =
            program.groups[at].find(&name).filter(|_| LISTS.contains(&name.as_str()))
        {
            let items = items(layers, path, flag);
            if !items.is_empty() {
                set(layers, at, flag, items.join(";"), path);
            }
        } else if let Some((flag, _)) = program.groups[at].find(&name) {
            let messages = if flag.is_guard { &mut layers.problems } else { &mut layers.warnings };
            messages.push(format!(
                "{} is a directory, so it sets nothing; make it a file",
                path.display()
            ));
        }
        return;
    }
    let (is_switch, name) = match name.strip_prefix('?') {
        Some(rest) => (true, rest.to_lowercase()),
        None => (false, name.to_lowercase()),
    };
    // This one is for the start script, which would otherwise send the log to syslog.
    if is_switch && name == "no-logger" {
        return;
    }
    let Some((flag, is_negated)) = program.groups[at].find(&name) else {
        let nearest = program.nearest(&name).map(|known| format!("; did you mean `{known}`?"));
        layers.problems.push(format!(
            "{} does not match any flag of `{}`{}",
            path.display(),
            program.name,
            nearest.unwrap_or_default()
        ));
        return;
    };
    if flag.name == ROOT_FLAG {
        let problem = format!(
            "{}: this flag sets the location of these files, so it cannot be set by one of them",
            path.display()
        );
        return layers.problems.push(problem);
    }
    let text = match value(path, flag) {
        Ok(text) => text,
        Err(problem) => return layers.problems.push(problem),
    };
    let text = match (flag.is_switch, is_switch) {
        (true, true) => (!is_negated).to_string(),
        (true, false) => switch_value(is_negated, &text),
        (false, true) => {
            let problem = format!(
                "{}: `{name}` needs a value; write it into a file named `{name}`",
                path.display()
            );
            return layers.problems.push(problem);
        }
        (false, false) => text,
    };
    set(layers, at, flag, text, path);
}

fn set(layers: &mut Layers, at: usize, flag: &'static Flag, text: String, path: &Path) {
    let earlier = layers.set_value(at, flag, text.clone(), Origin::File(path.to_owned()));
    if let Some(Given { origin: Origin::File(other), text: lost }) = earlier
        && lost != text
        && !other.ends_with("mesos/zk")
    {
        layers.warnings.push(format!(
            "{} has no effect: {} sets the same flag",
            other.display(),
            path.display()
        ));
    }
}

/// The value in a file; only lists and JSON may have more than one line.
fn value(path: &Path, flag: &Flag) -> Result<String, String> {
    let text = file::value(path, flag)?;
    let lines = text.lines().count();
    // The errors of a guard's own parser are more precise, and credentials take a line each.
    let takes_lines = LISTS.contains(&flag.name) || (flag.is_guard && flag.is_secret);
    if lines > 1 && !text.starts_with(['{', '[']) && !takes_lines {
        return Err(format!(
            "{} has {lines} lines, but must contain a single value",
            path.display()
        ));
    }
    Ok(text)
}

/// Returns a `name:value` item for each file in a directory, made from the file's name and content.
fn items(layers: &mut Layers, folder: &Path, flag: &Flag) -> Vec<String> {
    let mut items = Vec::new();
    for path in entries(layers, folder).into_iter().filter(|path| path.is_file()) {
        let name = path.file_name().unwrap_or_default().to_string_lossy().into_owned();
        match value(&path, flag) {
            Ok(text) if text.is_empty() => {}
            Ok(text) => items.push(format!("{name}:{text}")),
            Err(problem) => layers.problems.push(problem),
        }
    }
    items
}

/// Paths in a directory, sorted by name; empty if the directory does not exist.
fn entries(layers: &mut Layers, folder: &Path) -> Vec<PathBuf> {
    let listed = fs::read_dir(folder)
        .and_then(|entries| entries.map(|entry| Ok(entry?.path())).collect::<Result<Vec<_>, _>>());
    let mut paths = listed.unwrap_or_else(|error| {
        report_unless_missing(layers, folder, &error);
        Vec::new()
    });
    paths.retain(|path| {
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        !name.starts_with('.') && !LEFTOVERS.iter().any(|suffix| name.ends_with(suffix))
    });
    paths.sort();
    paths
}

fn report_unless_missing(layers: &mut Layers, path: &Path, error: &std::io::Error) {
    if !matches!(error.kind(), ErrorKind::NotFound | ErrorKind::NotADirectory) {
        layers.problems.push(format!("could not read `{}`: {error}", path.display()));
    }
}
