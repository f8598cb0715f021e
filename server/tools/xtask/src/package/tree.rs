//! A staging folder that contains a package's files, laid out as they will be installed under `/`.

use std::{
    collections::BTreeSet,
    fs,
    os::unix::fs::PermissionsExt,
    path::{Path, PathBuf},
    process::Command,
};

use super::Compression;
use crate::{Failure, Result, command::capture};

/// The staging folder, removed on drop.
#[derive(Debug)]
pub(super) struct Tree(PathBuf);

impl Tree {
    pub(super) fn new(root: &Path) -> Result<Self> {
        let _ = fs::remove_dir_all(root);
        let tree = Self(root.to_path_buf());
        tree.make_folder("")?;
        Ok(tree)
    }

    pub(super) fn root(&self) -> &Path {
        &self.0
    }

    /// Creates a folder that everybody may read, whatever the umask is.
    pub(super) fn make_folder(&self, path: &str) -> Result<PathBuf> {
        let folder = self.0.join(path);
        fs::create_dir_all(&folder).map_err(|error| Failure::file("create", &folder, &error))?;
        for ancestor in folder.ancestors().take_while(|ancestor| ancestor.starts_with(&self.0)) {
            set_mode(ancestor, 0o755)?;
        }
        Ok(folder)
    }

    /// Copies a folder with everything in it.
    pub(super) fn add_folder(&self, from: &Path, to: &str) -> Result<()> {
        self.make_folder(to)?;
        for entry in entries(from)? {
            let name = entry.file_name().unwrap_or_default().to_string_lossy();
            let to = Path::new(to).join(&*name).display().to_string();
            if entry.is_dir() {
                self.add_folder(&entry, &to)?;
                continue;
            }
            let file = self.0.join(to);
            fs::copy(&entry, &file).map_err(|error| Failure::file("copy", &entry, &error))?;
            let mode = fs::metadata(&entry).map(|found| found.permissions().mode());
            let is_program = mode.is_ok_and(|mode| mode & 0o100 != 0);
            set_mode(&file, if is_program { 0o755 } else { 0o644 })?;
        }
        Ok(())
    }

    pub(super) fn write(&self, path: &str, text: &str) -> Result<()> {
        let (folder, name) = path.rsplit_once('/').unwrap_or(("", path));
        let file = self.make_folder(folder)?.join(name);
        fs::write(&file, text).map_err(|error| Failure::file("write", &file, &error))?;
        set_mode(&file, 0o644)
    }

    pub(super) fn write_program(&self, path: &str, text: &str) -> Result<()> {
        self.write(path, text)?;
        set_mode(&self.0.join(path), 0o755)
    }

    /// Compresses all files in a folder, as Debian requires for manual pages.
    pub(super) fn compress_all(&self, folder: &str) -> Result<()> {
        let files = entries(&self.0.join(folder))?;
        files.iter().try_for_each(|file| set_mode(file, 0o644))?;
        capture(Command::new("gzip").args(["--best", "--no-name"]).args(&files)).map(drop)
    }

    pub(super) fn write_compressed(&self, path: &str, text: &str) -> Result<()> {
        self.write(path, text)?;
        let mut gzip = Command::new("gzip");
        capture(gzip.args(["--best", "--no-name"]).arg(self.0.join(path))).map(drop)
    }

    /// Paths and sizes of all files, sorted by path.
    pub(super) fn files(&self) -> Result<Vec<(String, u64)>> {
        let mut found = Vec::new();
        self.walk(&self.0, &mut found)?;
        Ok(found.into_iter().filter(|(path, _)| !path.ends_with('/')).collect())
    }

    /// Paths of all files and folders, sorted. Those of folders end in a slash.
    pub(super) fn paths(&self) -> Result<Vec<String>> {
        let (mut found, mut paths) = (Vec::new(), BTreeSet::new());
        self.walk(&self.0, &mut found)?;
        for (path, _) in found {
            paths.extend(path.match_indices('/').map(|(at, _)| path[..=at].to_owned()));
            paths.insert(path);
        }
        Ok(paths.into_iter().collect())
    }

    /// Lists files and empty folders.
    fn walk(&self, folder: &Path, found: &mut Vec<(String, u64)>) -> Result<()> {
        for entry in entries(folder)? {
            let path = entry.trim_prefix(&self.0).display().to_string();
            let read = |error| Failure::file("read", &entry, &error);
            let size = fs::metadata(&entry).map_err(read)?.len();
            if !entry.is_dir() {
                found.push((path, size));
            } else if entries(&entry)?.is_empty() {
                found.push((path + "/", 0));
            } else {
                self.walk(&entry, found)?;
            }
        }
        Ok(())
    }

    /// Creates an archive to be unpacked with `tar -C / -xzf`.
    ///
    /// Only empty folders get an archive entry of their own. Other folders get none, because unpacking a folder's entry
    /// changes the mode and mtime of that folder if it already exists.
    pub(super) fn archive(&self, archive: &Path, compression: Compression) -> Result<()> {
        let mut found = Vec::new();
        self.walk(&self.0, &mut found)?;
        let mut tar = Command::new("tar");
        let gzip = if compression == Compression::Best { "gzip --best" } else { "gzip --fast" };
        tar.args(["--create", "--use-compress-program", gzip]);
        tar.args(["--owner=0", "--group=0", "--numeric-owner"]);
        tar.arg("--no-recursion").arg("--file").arg(archive).arg("--directory").arg(&self.0);
        capture(tar.args(found.into_iter().map(|(path, _)| path))).map(drop)
    }
}

impl Drop for Tree {
    fn drop(&mut self) {
        let _ = fs::remove_dir_all(&self.0);
    }
}

/// The installed size of the files in KiB, calculated as Debian does.
pub(super) fn kibibytes(files: &[(String, u64)]) -> u64 {
    files.iter().map(|(_, size)| size.div_ceil(1024)).sum()
}

/// Sorted paths in a folder.
fn entries(folder: &Path) -> Result<Vec<PathBuf>> {
    let read = |error| Failure::file("read", folder, &error);
    let mut paths = Vec::new();
    for entry in fs::read_dir(folder).map_err(read)? {
        paths.push(entry.map_err(read)?.path());
    }
    paths.sort();
    Ok(paths)
}

fn set_mode(path: &Path, mode: u32) -> Result<()> {
    fs::set_permissions(path, fs::Permissions::from_mode(mode))
        .map_err(|error| Failure::file("change the permissions of", path, &error))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_archive_has_the_files_and_only_the_empty_folders() {
        let root = std::env::temp_dir().join(format!("ekiden-tree-{}", std::process::id()));
        let (tree, archive) = (Tree::new(&root).unwrap(), root.with_extension("tar.gz"));
        tree.write("etc/mesos/zk", "zk://localhost:2181/mesos").unwrap();
        tree.make_folder("etc/mesos-slave").unwrap();
        tree.archive(&archive, Compression::Fast).unwrap();
        let listed = capture(Command::new("tar").arg("-tzvf").arg(&archive)).unwrap();
        fs::remove_file(archive).unwrap();
        let entries = listed.lines().map(|line| {
            let columns: Vec<_> = line.split_whitespace().collect();
            format!("{} {} {}", columns[0], columns[1], columns[columns.len() - 1])
        });
        assert_eq!(
            entries.collect::<Vec<_>>(),
            ["-rw-r--r-- 0/0 etc/mesos/zk", "drwxr-xr-x 0/0 etc/mesos-slave/"]
        );
    }
}
