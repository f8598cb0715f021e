//! The off-site repository of a cluster: where it is, the masters' backups there, and the rehearsal of a restored cluster.
//! The same recovery key opens the backups that agents keep.
//!
//! Every master reads the record from its replica. The Mesos leader changes it, and makes the backups.
//!
//! Invariants: the recovery key leaves the masters only in an answer to an operator. A rehearsal writes nothing there.

mod http;
mod key;
mod record;
mod recovery;
mod repository;
mod sealed;

use std::collections::BTreeSet;
use std::fmt;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use coordination::{Cluster, Election, Session};
use host::clock::Clock;
use host::cluster_secret::ClusterSecret;
use model::copying::Remote;
use model::{RecordWrite, Timestamp};
use tokio::sync::Mutex;
use tracing::warn;
use wire::machines::Secret;
use wire::offsite::{Accepted, EVERY_SECONDS, Settings, Status};

use self::http::Refusal;
pub use self::key::RecoveryKey;
use self::record::Record;
pub use self::record::{rehearse, rehearse_with, status};
pub use self::recovery::KeyRecord;
pub use self::repository::{Backup, Repository};
pub use self::sealed::{AuthorityFiles, SealedBackup};
use crate::ApiError;
use crate::writer::{Writer, own_fence};

/// The entry of a master's work directory through which backups pass.
pub const STAGE: &str = "backups-offsite";
const POLL: Duration = Duration::from_secs(5);
/// The longest wait after a backup has failed.
const RETRY_SECONDS: u32 = 60;
const THINNED_EVERY_MS: i64 = 6 * 3_600_000;

/// Cheap to clone.
#[derive(Clone)]
pub struct Offsite(Arc<Shared>);

struct Shared {
    session: Session,
    cluster: Cluster,
    secret: Option<Arc<ClusterSecret>>,
    /// Whoever changes the record holds this from the time of reading it.
    stage: Mutex<PathBuf>,
    /// The same for the record of the key. It is taken after `stage`, which restic can hold up for minutes.
    key_turn: Mutex<()>,
    writer: Writer,
}

impl fmt::Debug for Offsite {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Offsite").finish_non_exhaustive()
    }
}

impl Offsite {
    pub fn new(
        node: &coordination::Node,
        secret: Option<Arc<ClusterSecret>>,
        work_dir: &Path,
    ) -> Self {
        let (session, cluster, stage) =
            (node.session(), node.cluster(), Mutex::new(work_dir.join(STAGE)));
        Self(Arc::new(Shared {
            session,
            cluster,
            secret,
            stage,
            key_turn: Mutex::default(),
            writer: Writer::default(),
        }))
    }

    /// What agents need for the snapshots of volumes.
    pub fn remote(&self) -> Option<Remote> {
        self.open(&self.record().ok()?).ok().map(|it| it.remote)
    }

    /// Whether the cluster has been restored, and the old one may still run.
    pub fn is_rehearsal(&self) -> bool {
        self.record().is_ok_and(|it| it.status.rehearses_since_ms.is_some())
    }

    /// Makes the backups that are due while this master leads, until the future is dropped.
    ///
    /// A backup is the only index of the volumes' `repositories`, so each new one makes a backup due.
    pub async fn run(self, repositories: fn(&Session) -> BTreeSet<String>) {
        let mut saved = BTreeSet::new();
        loop {
            tokio::time::sleep(POLL).await;
            let leads = own_fence(&self.0.session, Election::Mesos).is_some();
            let Some(before) = status(&self.0.cluster.state())
                .filter(|it| leads && it.rehearses_since_ms.is_none())
            else {
                continue;
            };
            let present = repositories(&self.0.session);
            if present.is_subset(&saved) && !is_due(&before, Clock.wall()) {
                continue;
            }
            match Box::pin(self.back_up()).await {
                Ok(after) => {
                    saved = present;
                    if after.backup_ms / THINNED_EVERY_MS != before.backup_ms / THINNED_EVERY_MS
                        && let Err(error) = Box::pin(self.thin()).await
                    {
                        warn!("old off-site backups were not deleted: {error:#}");
                    }
                }
                Err(error) => {
                    warn!("{}", error.message);
                    tokio::time::sleep(Duration::from_secs(
                        before.every_seconds.min(RETRY_SECONDS).into(),
                    ))
                    .await;
                }
            }
        }
    }

    /// Stores the settings only once a backup has succeeded with them.
    async fn set(&self, new: Settings) -> Result<Accepted, ApiError> {
        if let Some(seconds) = new.every_seconds.filter(|it| !EVERY_SECONDS.contains(it)) {
            return Err(Refusal::Interval(seconds).into());
        }
        let stage = self.writing().await?;
        let old = self.record().ok();
        let every_seconds = new.every_seconds.or(old.as_ref().map(|it| it.status.every_seconds));
        let (old, location) = (old.and_then(|it| self.open(&it).ok()), new.location.0);
        let stored = old
            .as_ref()
            .filter(|it| it.remote.location == location)
            .map(|it| it.remote.variables.clone());
        let variables =
            new.environment.map(|it| Vec::from_iter(it.0)).or(stored).unwrap_or_default();
        let _key_turn = self.0.key_turn.lock().await;
        let (mut key, mut key_record) = self.key()?;
        if new.new_key {
            key = RecoveryKey::random();
            key_record = self.key_record(&key, true)?;
        }
        let is_shown = new.new_key || old.is_none();
        key_record.is_fetched |= is_shown;
        let repository = Repository { remote: Remote { location, variables }, key };
        host::restic::check_remote(&repository.remote).map_err(Refusal::Invalid)?;
        let secret = self.secret()?;
        let made_at = self.store(&repository, &stage, true).await.map_err(Refusal::Unusable)?;
        let record = Record::new(&repository, secret, every_seconds, made_at);
        self.write(vec![record.put(), key_record.put()]).await?;
        Ok(Accepted {
            status: record.status,
            recovery_key: is_shown.then(|| Secret(repository.key.text().to_owned())),
        })
    }

    async fn back_up(&self) -> Result<Status, ApiError> {
        let stage = self.writing().await?;
        let mut record = self.record()?;
        // A repository that has vanished may be a disk that is not mounted, so only a person makes it anew.
        let stored = async { self.store(&self.open(&record)?, &stage, false).await }.await;
        record.status.backup_ms =
            stored.as_ref().map_or(record.status.backup_ms, |it| it.as_millis());
        record.status.problem = stored.as_ref().err().map(|it| format!("{it:#}"));
        self.write(vec![record.put()]).await?;
        stored.map_err(Refusal::Failed)?;
        Ok(record.status)
    }

    async fn thin(&self) -> anyhow::Result<()> {
        let _stage = self.writing().await?;
        self.open(&self.record()?)?.thin().await
    }

    async fn confirm(&self, is_forced: bool) -> Result<Status, ApiError> {
        let _stage = self.0.stage.lock().await;
        let mut record = self.record()?;
        if let Some(since_ms) = record.status.rehearses_since_ms.take() {
            if !is_forced {
                let (_, newest) = self.open(&record)?.newest().await.map_err(Refusal::Unread)?;
                if newest.as_millis() > since_ms.max(record.status.backup_ms) {
                    return Err(Refusal::Alive(newest).into());
                }
            }
            self.write(vec![record.put()]).await?;
        }
        Ok(record.status)
    }

    async fn switch_off(&self) -> Result<(), ApiError> {
        let _stage = self.writing().await?;
        self.record()?;
        // The key may be stored nowhere else yet.
        let _key_turn = self.0.key_turn.lock().await;
        let key = self.key().ok().map(|(_, it)| it.put());
        self.write(key.into_iter().chain([RecordWrite::delete(record::PATH)]).collect()).await
    }

    async fn store(
        &self,
        repository: &Repository,
        stage: &Path,
        may_create: bool,
    ) -> anyhow::Result<Timestamp> {
        let backup = self.backup().await?;
        let made_at = backup.made_at;
        Box::pin(repository.store(backup, stage, may_create)).await.map(|()| made_at)
    }

    async fn backup(&self) -> anyhow::Result<Backup> {
        let (made_at, secret) = (Clock.wall(), ClusterSecret::from_bytes(self.secret()?.bytes()));
        Ok(Backup { made_at, state: self.0.cluster.backup().await?, secret })
    }

    /// The turn to write to the repository.
    async fn writing(&self) -> Result<tokio::sync::MutexGuard<'_, PathBuf>, Refusal> {
        if self.is_rehearsal() { Err(Refusal::Rehearsal) } else { Ok(self.0.stage.lock().await) }
    }

    async fn write(&self, writes: Vec<RecordWrite>) -> Result<(), ApiError> {
        self.0.writer.change(&self.0.session, Election::Mesos, async { Ok(writes) }).await.map(drop)
    }

    fn record(&self) -> Result<Record, Refusal> {
        Record::read(&self.0.cluster.state()).ok_or(Refusal::Unset)
    }

    fn open(&self, record: &Record) -> Result<Repository, Refusal> {
        record.open(self.secret()?).ok_or(Refusal::OtherSecret)
    }

    fn secret(&self) -> Result<&ClusterSecret, Refusal> {
        self.0.secret.as_deref().ok_or(Refusal::NoSecret)
    }
}

fn is_due(status: &Status, now: Timestamp) -> bool {
    // A time far in the future is from a clock that was wrong.
    let age_ms = now.as_millis().abs_diff(status.backup_ms);
    status.problem.is_some() || age_ms >= u64::from(status.every_seconds) * 1_000
}
