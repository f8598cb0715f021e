//! Reads and fills the volumes whose folders are paths of the machine.
//!
//! **Invariant:** no file of the machine is replaced or removed. Data goes only to a path that has none.

use std::fs::{self, File};
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, Result, bail, ensure};
use model::copying::HostPath;
use rustix::fs::{CWD, RenameFlags, renameat_with};
use walkdir::WalkDir;

use super::mirror;

/// Begins the name of a folder with data that is on its way into a path.
const INCOMING: &str = ".ekiden-incoming.";

/// The folder or the file that `path` leads to, for an errand that reads it.
pub(super) fn source(path: &Path, work_dir: &Path) -> Result<PathBuf> {
    let shown = path.display();
    let real = path.canonicalize().with_context(|| format!("the agent cannot find `{shown}`"))?;
    ensure!(
        real.is_dir() || real.is_file(),
        "`{shown}` is neither a folder nor a file, so it cannot be copied"
    );
    ensure!(
        !work_dir.canonicalize()?.starts_with(&real),
        "`{shown}` contains the agent's work directory, so it cannot be copied"
    );
    Ok(real)
}

/// Checks that `target` has no file, and returns where the data for the volume `name` can wait on the same file system.
pub(super) fn staging_folder(target: &HostPath, name: &str) -> Result<PathBuf> {
    check_vacant(target)?;
    // A path that exists may be a mount point. One that does not may have to become a file.
    let above = target.path.parent().filter(|_| !target.path.exists()).unwrap_or(&target.path);
    fs::create_dir_all(above).with_context(|| format!("could not create `{}`", above.display()))?;
    Ok(above.join(format!("{INCOMING}{name}")))
}

/// Empty folders do not count: the engine makes one for each mount, and a new file system has one.
fn check_vacant(HostPath { path, nested }: &HostPath) -> Result<()> {
    let is_of_others = |entry: &walkdir::DirEntry| {
        entry.file_name().as_encoded_bytes().starts_with(INCOMING.as_bytes())
            || nested.iter().any(|it| it == entry.path())
    };
    for entry in WalkDir::new(path).into_iter().filter_entry(|it| !is_of_others(it)) {
        match entry {
            Err(error) if error.io_error().is_some_and(|it| it.kind() == ErrorKind::NotFound) => {}
            Err(error) => return Err(error.into()),
            Ok(entry) if entry.file_type().is_dir() || (entry.depth() == 0 && path.is_dir()) => {}
            Ok(entry) => bail!(
                "`{}` has files already, such as `{}`, and none is replaced; move them away first",
                path.display(),
                entry.path().display()
            ),
        }
    }
    Ok(())
}

/// Moves `data`, which has been synced, to `target`.
pub(super) fn put_in_place(data: &Path, target: &HostPath) -> Result<()> {
    check_vacant(target)?;
    merge(data, &target.path, &target.nested).with_context(|| {
        format!("could not fill `{}`; empty it before the next try", target.path.display())
    })?;
    Ok(rustix::fs::syncfs(File::open(&target.path)?)?)
}

fn merge(from: &Path, to: &Path, nested: &[PathBuf]) -> Result<()> {
    let facts = from.symlink_metadata()?;
    if nested.iter().any(|it| it == to) {
        return Ok(());
    } else if !facts.is_dir() || !(to.is_dir() || nested.iter().any(|it| it.starts_with(to))) {
        return Ok(renameat_with(CWD, from, CWD, to, RenameFlags::NOREPLACE)?);
    }
    fs::create_dir_all(to)?;
    for entry in fs::read_dir(from)?.collect::<Result<Vec<_>, _>>()? {
        merge(&entry.path(), &to.join(entry.file_name()), nested)?;
    }
    mirror::describe(&File::open(from)?, &facts, &to.canonicalize()?)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Runs `script` in a new folder, and fills `to` in that from `from`. Returns what is there then, with the modes.
    fn fill(script: &str, nested: &[&str]) -> (Result<()>, String) {
        let root = tempfile::tempdir().unwrap();
        let shell = |script: &str| {
            let output = std::process::Command::new("sh")
                .args(["-ec", script])
                .current_dir(&root)
                .output()
                .unwrap();
            assert!(output.status.success(), "{output:?}");
            String::from_utf8(output.stdout).unwrap()
        };
        shell(&format!("umask 022; {script}"));
        let nested = nested.iter().map(|it| root.path().join(it)).collect();
        let outcome = put_in_place(
            &root.path().join("from"),
            &HostPath { path: root.path().join("to"), nested },
        );
        (outcome, shell("find -H to -printf '%p %m ' -type f -exec cat {} ';' | tr '\\n' ' '"))
    }

    #[test]
    fn data_goes_to_a_missing_path_to_empty_folders_and_through_a_link() {
        for target in ["true", "mkdir -p to/d", "mkdir real; ln -s real to"] {
            let (outcome, found) = fill(
                &format!("mkdir -p from/d; chmod 700 from; echo new > from/d/a; {target}"),
                &[],
            );
            assert_eq!(
                (outcome.ok(), found.trim()),
                (Some(()), "to 700 to/d 755 to/d/a 644 new"),
                "{target}"
            );
        }
        assert_eq!(fill("echo new > from", &[]).1.trim(), "to 644 new");
    }

    #[test]
    fn a_path_with_any_file_stays_as_it_is() {
        for target in ["mkdir -p to/deep; echo old > to/deep/b", "echo old > to"] {
            let (outcome, found) = fill(&format!("mkdir from; echo new > from/a; {target}"), &[]);
            assert!(outcome.unwrap_err().to_string().contains("move them away first"));
            assert!(found.contains("old") && !found.contains("new"), "{found}");
        }
    }

    #[test]
    fn a_nested_volume_is_left_to_its_own_job() {
        let script = "mkdir -p from/x/db to/x/db; echo stale > from/x/db/a; echo own > to/x/db/a; echo new > from/x/b";
        let (outcome, found) = fill(script, &["to/x/db"]);
        outcome.unwrap();
        assert!(found.contains("to/x/db/a 644 own") && found.contains("to/x/b 644 new"), "{found}");
    }
}
