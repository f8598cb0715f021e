//! Sums up the entries of a volume, so that the masters can tell whether it has changed.
//!
//! No file is read. The kernel touches `ctime` with every write, and with the first write through `mmap` after a flush. A
//! snapshot flushes what it copies, so a later write always shows.

use std::io::ErrorKind;
use std::path::Path;

use anyhow::{Result, ensure};
use model::copying::{Fingerprint, Outcome};
use sha2::{Digest as _, Sha256};
use tokio_util::sync::CancellationToken;
use walkdir::WalkDir;
use walkdir::os::unix::MetadataExt as _;

use super::{Work, blocking};

/// The unit of `st_blocks`.
const BLOCK: u64 = 512;

impl Work<'_> {
    pub(super) async fn fingerprints(&self) -> Result<Outcome> {
        let mut all = Vec::new();
        for (id, workshop) in self.errand.job.volumes.iter().zip(&self.workshops) {
            let (volume, cancel) = (workshop.volume.clone(), self.cancel.clone());
            all.push((id.clone(), blocking(move || fingerprint(&volume, &cancel)).await?));
        }
        Ok(Outcome::Fingerprints(all))
    }
}

/// The sum does not depend on the order of the entries.
fn fingerprint(volume: &Path, cancel: &CancellationToken) -> Result<Fingerprint> {
    crate::volumes::require(volume)?;
    let mut sum = Fingerprint::default();
    for entry in WalkDir::new(volume).min_depth(volume.is_dir().into()) {
        ensure!(!cancel.is_cancelled(), "cancelled");
        let (facts, entry) = match entry.and_then(|it| Ok((it.metadata()?, it))) {
            Ok(found) => found,
            Err(error) if error.io_error().is_some_and(is_removed) => continue,
            Err(error) => return Err(error.into()),
        };
        let mut hash = Sha256::new_with_prefix(entry.file_name().as_encoded_bytes());
        for number in [
            facts.ino(),
            facts.size(),
            facts.ctime().cast_unsigned(),
            facts.ctime_nsec().cast_unsigned(),
        ] {
            hash.update(number.to_le_bytes());
        }
        let hash = hash.finalize().first_chunk().map_or(0, |it| u64::from_le_bytes(*it));
        sum = sum + Fingerprint { hash, entries: 1, bytes: facts.blocks() * BLOCK };
    }
    Ok(sum)
}

/// The task may remove or replace an entry at any time.
fn is_removed(error: &std::io::Error) -> bool {
    matches!(error.kind(), ErrorKind::NotFound | ErrorKind::NotADirectory)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn every_kind_of_change_shows_and_reading_does_not() {
        let root = tempfile::tempdir().unwrap();
        let after = |script: &str| {
            let mut shell = std::process::Command::new("sh");
            assert!(shell.args(["-ec", script]).current_dir(&root).status().unwrap().success());
            fingerprint(root.path(), &CancellationToken::new()).unwrap()
        };
        assert_eq!(after("true"), Fingerprint::default());
        let first = after("mkdir d; echo one > d/a; ln -s / link");
        assert_eq!((first.entries, after("cat d/a > /dev/null; ls -R > /dev/null")), (3, first));
        // This keeps the size and the time of modification. The loop waits for the file system's clock.
        let rewrite = r#"t=$(stat -c %z d/a); m=$(stat -c %y d/a)
            while [ "$t" = "$(stat -c %z d/a)" ]; do echo two > d/a; touch -d "$m" d/a; done"#;
        let changes = [rewrite, "mv d/a d/b", "mv d e", "touch empty", "rm link"];
        let hashes =
            BTreeSet::from_iter(changes.map(|it| after(it).hash).into_iter().chain([first.hash]));
        assert_eq!(hashes.len(), changes.len() + 1);
    }
}
