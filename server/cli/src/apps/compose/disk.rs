//! Reads the files and folders that a compose file names.

use std::fs::File;
use std::io::Read as _;
use std::path::Path;

use anyhow::{Result, ensure};
use compose::{Disk, Summary};
use marathon_core::run_spec::MAX_CONFIG_BYTES;
use model::content::Permissions;

use crate::apps::content::Trees;

impl Disk for Trees {
    fn read(&self, path: &str) -> Result<Option<Vec<u8>>, String> {
        file(&self.locate(path)).map_err(|it| it.to_string())
    }

    fn tree(&self, path: &str, top: Option<Permissions>) -> Result<Summary, String> {
        self.scan(path, top).map_err(|it| it.to_string())
    }

    fn tree_around(&self, path: &str, inner: &[String]) -> Result<Summary, String> {
        self.scan_around(path, inner).map_err(|it| it.to_string())
    }
}

fn file(path: &Path) -> Result<Option<Vec<u8>>> {
    if !path.try_exists()? || path.is_dir() {
        return Ok(None);
    }
    ensure!(path.is_file(), "{} is no ordinary file", path.display());
    let mut bytes = Vec::new();
    File::open(path)?.take(MAX_CONFIG_BYTES as u64 + 1).read_to_end(&mut bytes)?;
    ensure!(
        bytes.len() <= MAX_CONFIG_BYTES,
        "it has more than {MAX_CONFIG_BYTES} bytes, which is the limit for variables, secrets and compose files; mount long values as files"
    );
    Ok(Some(bytes))
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    #[test]
    fn a_file_is_read_whole_or_refused() {
        let root = tempfile::tempdir().unwrap();
        let folder = Trees::new(root.path().into());
        fs::create_dir(root.path().join("site")).unwrap();
        fs::write(root.path().join("site/small"), "x").unwrap();
        fs::write(root.path().join("site/large"), vec![b'x'; MAX_CONFIG_BYTES + 1]).unwrap();
        assert_eq!(folder.read("site/small"), Ok(Some(b"x".to_vec())));
        assert_eq!([folder.read("site"), folder.read("gone")], [Ok(None), Ok(None)]);
        assert!(folder.read("/dev/zero").unwrap_err().contains("no ordinary file"));
        assert!(folder.read("site/large").unwrap_err().contains("mount long values as files"));
    }
}
