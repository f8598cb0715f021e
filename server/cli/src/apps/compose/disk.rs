//! Reads the files and folders that a compose file names.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::Read as _;
use std::path::Path;

use anyhow::{Result, ensure};
use compose::{Disk, Entry, Summary};
use marathon_core::run_spec::{MAX_CONFIG_BYTES, MAX_CONFIG_FILES};
use model::content::Permissions;
use walkdir::WalkDir;

use crate::apps::content::Trees;

impl Disk for Trees {
    fn read(&self, path: &str) -> Result<Entry, String> {
        entry(&self.locate(path)).map_err(|it| it.to_string())
    }

    fn tree(&self, path: &str, top: Option<Permissions>) -> Result<Summary, String> {
        self.scan(path, top).map_err(|it| it.to_string())
    }
}

fn entry(path: &Path) -> Result<Entry> {
    if !path.try_exists()? {
        return Ok(Entry::Missing);
    }
    let (mut files, mut left) = (BTreeMap::new(), MAX_CONFIG_BYTES);
    for found in WalkDir::new(path)
        .follow_links(true)
        .into_iter()
        .filter_entry(|it| it.file_name() != ".git")
    {
        let (found, mut bytes) = (found?, Vec::new());
        if found.file_type().is_dir() {
            continue;
        }
        ensure!(found.file_type().is_file(), "{} is no ordinary file", found.path().display());
        File::open(found.path())?.take(left as u64 + 1).read_to_end(&mut bytes)?;
        ensure!(
            bytes.len() <= left && files.len() < MAX_CONFIG_FILES,
            "it has more than {MAX_CONFIG_BYTES} bytes or {MAX_CONFIG_FILES} files; put such files into the image, and data into a named volume"
        );
        left -= bytes.len();
        files.insert(found.path().strip_prefix(path)?.to_string_lossy().into_owned(), bytes);
    }
    Ok(files.remove("").map_or(Entry::Folder(files), Entry::File))
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    #[test]
    fn a_folder_is_read_whole_or_refused() {
        let root = tempfile::tempdir().unwrap();
        let folder = Trees::new(root.path().into());
        for path in ["site/a/b.txt", "site/.git/HEAD"].map(|it| root.path().join(it)) {
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, "x").unwrap();
        }
        assert!(
            matches!(folder.read("site"), Ok(Entry::Folder(all)) if all.keys().eq(["a/b.txt"]))
        );
        assert!(matches!(folder.read("site/a/b.txt"), Ok(Entry::File(it)) if it == b"x"));
        assert!(matches!(folder.read("gone"), Ok(Entry::Missing)));
        assert!(folder.read("/dev/zero").unwrap_err().contains("no ordinary file"));
        fs::write(root.path().join("site/large"), vec![b'x'; MAX_CONFIG_BYTES]).unwrap();
        assert!(folder.read("site").unwrap_err().contains("named volume"));
    }
}
