//! A backup of the masters as one encrypted file, which agents keep without being able to read it.
//!
//! The file is named `REPOSITORY.TIME`, after the repository of its key. Its plain text is a line of JSON, and then the
//! state. Later releases have to read it.

use std::fs;
use std::path::Path;

use anyhow::{Context as _, Result, ensure};
use host::cluster_secret::ClusterSecret;
use model::Timestamp;
use net::certificate::seal::Purpose;
use serde::{Deserialize, Serialize};
use wire::machines::Secret;
use wire::offsite::AGENT_FOLDER;

use super::{Backup, RecoveryKey};

/// The cluster's certificate authority, in PEM. With it, the agents trust a new master.
#[derive(Debug, Serialize, Deserialize)]
pub struct AuthorityFiles {
    pub certificates: String,
    pub key: Secret<String>,
}

#[derive(Serialize, Deserialize)]
struct Head {
    made_ms: i64,
    cluster_secret: Secret<[u8; 32]>,
    authority: Option<AuthorityFiles>,
}

/// A backup that is ready to be sent.
#[derive(Debug, Clone)]
pub struct SealedBackup {
    pub name: String,
    pub made_at: Timestamp,
    pub content: bytes::Bytes,
}

impl SealedBackup {
    pub(super) fn new(
        key: &RecoveryKey,
        backup: &Backup,
        authority: Option<AuthorityFiles>,
    ) -> Self {
        let made_ms = backup.made_at.as_millis();
        let head = Head { made_ms, cluster_secret: Secret(backup.secret.bytes()), authority };
        let head = serde_json::json!(head).to_string();
        let text = [head.as_bytes(), b"\n", &backup.state].concat();
        Self {
            name: format!("{}.{made_ms}", key.repository()),
            made_at: backup.made_at,
            content: key.seal().close_bytes(Purpose::Backup, text).into(),
        }
    }

    /// The key's repository and the time in the name of such a file.
    pub fn parse_name(name: &str) -> Option<(&str, u64)> {
        let (repository, time) = name.split_once('.')?;
        let digits = repository.strip_prefix("masters-")?;
        digits.bytes().all(|it| it.is_ascii_hexdigit()).then_some((repository, time.parse().ok()?))
    }

    /// Opens the newest backup in `folder`, which is an agent's work directory or the folder of backups in it. `None` if
    /// there is no backup of any cluster.
    ///
    /// # Errors
    /// If `key` opens none of them.
    pub fn open_newest(
        folder: &Path,
        key: &RecoveryKey,
    ) -> Result<Option<(Backup, Option<AuthorityFiles>)>> {
        let entries =
            [folder.to_owned(), folder.join(AGENT_FOLDER)].into_iter().flat_map(fs::read_dir);
        let dated = |entry: fs::DirEntry| {
            let name = entry.file_name();
            let (repository, time) = Self::parse_name(name.to_str()?)?;
            Some((repository == key.repository(), time, entry.path()))
        };
        let Some((is_own, _, path)) = entries.flatten().flatten().filter_map(dated).max() else {
            return Ok(None);
        };
        ensure!(
            is_own,
            "the backups in {} have another recovery key; check the key",
            folder.display()
        );
        let sealed = fs::read(&path).with_context(|| format!("cannot read {}", path.display()))?;
        let opened = || {
            let mut state = key.seal().open_bytes(Purpose::Backup, &sealed)?;
            let end = state.iter().position(|it| *it == b'\n')?;
            let head: Head = serde_json::from_slice(state.drain(..=end).as_slice()).ok()?;
            let (made_at, secret) = (
                Timestamp::from_millis(head.made_ms),
                ClusterSecret::from_bytes(head.cluster_secret.0),
            );
            Some((Backup { made_at, state, secret }, head.authority))
        };
        opened().map(Some).with_context(|| {
            format!(
                "{} is damaged; delete it to use the backup before, or use another agent's",
                path.display()
            )
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_its_key_opens_the_newest_backup_and_damage_is_named() {
        let (work_dir, key) = (tempfile::tempdir().unwrap(), RecoveryKey::random());
        let open = |key| SealedBackup::open_newest(work_dir.path(), key);
        assert!(open(&key).unwrap().is_none());
        let folder = work_dir.path().join(AGENT_FOLDER);
        fs::create_dir(&folder).unwrap();
        let [_, newest] = [9, 10].map(|time| {
            let (made_at, state) = (Timestamp::from_millis(time), format!("state\n{time}").into());
            let backup = Backup { made_at, state, secret: ClusterSecret::from_bytes([7; 32]) };
            let authority = AuthorityFiles {
                certificates: "a\nb".to_owned(),
                key: Secret("hidden".to_owned()),
            };
            let sealed = SealedBackup::new(&key, &backup, Some(authority));
            assert!(!sealed.content.windows(5).any(|it| it == b"state" || it == b"hidde"));
            fs::write(folder.join(&sealed.name), &sealed.content).unwrap();
            folder.join(sealed.name)
        });
        let (backup, authority) = open(&key).unwrap().unwrap();
        assert_eq!((&backup.state[..], backup.secret.bytes()), (&b"state\n10"[..], [7; 32]));
        assert_eq!(authority.unwrap().key.0, "hidden");
        let other = RecoveryKey::random();
        assert!(open(&other).unwrap_err().to_string().contains("another recovery key"));
        fs::write(newest, [0; 64]).unwrap();
        assert!(open(&key).unwrap_err().to_string().contains("is damaged"));
    }
}
