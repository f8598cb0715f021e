//! The cluster's one recovery key, and what is known of the backups that agents keep.

use std::path::Path;

use coordination::StateMachine;
use host::clock::Clock;
use model::RecordWrite;
use net::certificate::seal::{Purpose, Seal};
use net::tls::authority::{AUTHORITY_KEY_FILE, Authority};
use serde::{Deserialize, Serialize};
use wire::certificates::Sealed;
use wire::machines::Secret;
use wire::offsite::{OnAgents, Recovery};

use super::http::Refusal;
use super::{AuthorityFiles, Offsite, RecoveryKey, SealedBackup};
use crate::ApiError;

const PATH: &str = "/recovery";

/// As it is stored. A field may be added, but never changed.
#[derive(Debug, Serialize, Deserialize)]
pub struct KeyRecord {
    key: Sealed,
    /// Whether an operator has seen the key. Until then, nobody could open a backup.
    pub is_fetched: bool,
    pub backups: OnAgents,
}

impl KeyRecord {
    /// `None` until the key is first needed.
    pub fn read(state: &StateMachine) -> Option<Self> {
        serde_json::from_slice(&state.platform().get(PATH)?.value).ok()
    }

    pub(super) fn put(&self) -> RecordWrite {
        RecordWrite::put(PATH, serde_json::json!(self).to_string().into_bytes())
    }
}

impl Offsite {
    /// The key, which an operator has seen from now on.
    ///
    /// # Errors
    /// If this master does not lead, or has no cluster secret.
    pub async fn fetch_key(&self) -> Result<Recovery, ApiError> {
        let (key, record) = self.change_key(|it| it.is_fetched = true).await?;
        Ok(Recovery { recovery_key: Secret(key.text().to_owned()), backups: record.backups })
    }

    /// `None` until the cluster has a key.
    pub fn on_agents(&self) -> Option<OnAgents> {
        KeyRecord::read(&self.0.cluster.state()).map(|it| it.backups)
    }

    /// Makes a backup for agents to keep. It has the authority in `ssl_dir`, if that has its key.
    ///
    /// # Errors
    /// If this master does not lead, or cannot read its state.
    pub async fn seal_backup(&self, ssl_dir: Option<&Path>) -> anyhow::Result<SealedBackup> {
        let (key, _) = self.change_key(|_| {}).await.map_err(|it| anyhow::anyhow!(it.message))?;
        let (backup, ssl_dir) = (self.backup().await?, ssl_dir.map(Path::to_owned));
        let seal = move || {
            let dir = ssl_dir.filter(|it| it.join(AUTHORITY_KEY_FILE).exists());
            let authority = dir.map(|it| Authority::open(&it, Clock.wall())).transpose()?;
            let files = authority.map(|it| AuthorityFiles {
                certificates: it.certificates().to_owned(),
                key: Secret(it.key()),
            });
            Ok(SealedBackup::new(&key, &backup, files))
        };
        tokio::task::spawn_blocking(seal).await?
    }

    /// Records how an attempt to give agents a backup has ended.
    ///
    /// # Errors
    /// If this master does not lead.
    pub async fn note_backups(&self, change: impl FnOnce(&mut OnAgents)) -> Result<(), ApiError> {
        self.change_key(|it| change(&mut it.backups)).await.map(drop)
    }

    async fn change_key(
        &self,
        change: impl FnOnce(&mut KeyRecord),
    ) -> Result<(RecoveryKey, KeyRecord), ApiError> {
        let _turn = self.0.key_turn.lock().await;
        let (key, mut record) = self.key()?;
        change(&mut record);
        let stored = KeyRecord::read(&self.0.cluster.state());
        if stored.is_none_or(|it| it.put() != record.put()) {
            self.write(vec![record.put()]).await?;
        }
        Ok((key, record))
    }

    /// The stored key; or else that of the off-site repository, which an operator has seen; or else a new one.
    pub(super) fn key(&self) -> Result<(RecoveryKey, KeyRecord), Refusal> {
        let seal = Seal::new(self.secret()?);
        let stored = KeyRecord::read(&self.0.cluster.state());
        if let Some(found) =
            stored.and_then(|it| Some((seal.open_message(Purpose::Record(PATH), &it.key)?, it)))
        {
            return Ok(found);
        }
        let offsite = self.record().and_then(|it| self.open(&it)).ok().map(|it| it.key);
        let is_fetched = offsite.is_some();
        let key = offsite.unwrap_or_else(RecoveryKey::random);
        let record = self.key_record(&key, is_fetched)?;
        Ok((key, record))
    }

    pub(super) fn key_record(
        &self,
        key: &RecoveryKey,
        is_fetched: bool,
    ) -> Result<KeyRecord, Refusal> {
        let key = Seal::new(self.secret()?).close_message(Purpose::Record(PATH), key);
        Ok(KeyRecord { key, is_fetched, backups: OnAgents::default() })
    }
}
