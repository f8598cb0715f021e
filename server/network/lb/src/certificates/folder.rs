//! The folder that holds HAProxy's PEM files and an encrypted copy of the shared state. The files are readable only by
//! their owner.

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context as _, Result};
use host::durable;
use model::Instant;
use net::certificate::digest;
use net::certificate::seal::{Purpose, Seal};
use wire::certificates::{Certificate, State};

const STATE: &str = "certificates.sealed";
const SUFFIX: &str = ".served.pem";
/// How long an unused file is kept. The delay is needed because HAProxy may still be loading a configuration that
/// refers to the file.
const GRACE: Duration = Duration::from_secs(600);

/// The folder and its files.
#[derive(Debug)]
pub(super) struct Folder {
    path: PathBuf,
    last_used: BTreeMap<PathBuf, Instant>,
}

impl Folder {
    /// Creates the folder, or adopts the files of an earlier run.
    pub(super) async fn open(path: &Path, now: Instant) -> io::Result<Self> {
        let path = std::path::absolute(path)?;
        tokio::fs::DirBuilder::new().recursive(true).mode(0o700).create(&path).await?;
        let (mut entries, mut last_used) = (tokio::fs::read_dir(&path).await?, BTreeMap::new());
        while let Some(entry) = entries.next_entry().await? {
            if entry.file_name().to_string_lossy().ends_with(SUFFIX) {
                last_used.insert(entry.path(), now);
            }
        }
        Ok(Self { path, last_used })
    }

    /// Reads the cached state; `None` if it is missing or cannot be decrypted with `seal`.
    pub(super) async fn cached(&self, seal: &Seal) -> Option<State> {
        seal.open(Purpose::State, &tokio::fs::read(self.path.join(STATE)).await.ok()?)
    }

    /// Caches the shared certificate state on disk, so that the balancer can start while Marathon is unreachable.
    pub(super) async fn cache(&self, seal: &Seal, state: &State) -> Result<()> {
        write(self.path.join(STATE), seal.close(Purpose::State, state)).await
    }

    /// Writes a PEM file for each certificate that does not have one yet, and returns the paths for all the
    /// certificates. Also deletes files that have been unused for longer than `GRACE`.
    pub(super) async fn provide(
        &mut self,
        certificates: &[&Certificate],
        now: Instant,
    ) -> Result<Vec<PathBuf>> {
        let mut paths = Vec::new();
        for certificate in certificates {
            let text = certificate.pem.0.as_bytes();
            let path = self.path.join(digest(text) + SUFFIX);
            if !path.exists() {
                write(path.clone(), text.to_vec()).await?;
            }
            self.last_used.insert(path.clone(), now);
            paths.push(path);
        }
        self.last_used
            .retain(|path, used| now < *used + GRACE || durable::remove_if_exists(path).is_err());
        Ok(paths)
    }
}

pub(super) async fn write(path: PathBuf, content: Vec<u8>) -> Result<()> {
    let write = move || {
        durable::replace(&path, &content, durable::PRIVATE)
            .with_context(|| format!("cannot write {}", path.display()))
    };
    tokio::task::spawn_blocking(write).await?.map(drop)
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt as _;

    use fixtures::tls::self_signed;
    use net::certificate::pem;

    use super::*;

    #[tokio::test]
    async fn files_are_private_and_are_removed_a_while_after_their_last_use() {
        let (root, now) = (tempfile::tempdir().unwrap(), Instant::ZERO);
        let foreign = root.path().join("site.pem");
        std::fs::write(&foreign, "").unwrap();
        let certificate = pem::parse(self_signed("a").concat().as_bytes()).unwrap();
        let mut folder = Folder::open(root.path(), now).await.unwrap();
        let file = folder.provide(&[&certificate], now).await.unwrap().remove(0);

        let mut folder = Folder::open(root.path(), now).await.unwrap();
        folder.provide(&[], now).await.unwrap();
        assert_eq!(file.metadata().unwrap().permissions().mode() & 0o777, 0o600);
        folder.provide(&[], now + GRACE).await.unwrap();
        assert!(!file.exists() && foreign.exists());
    }
}
