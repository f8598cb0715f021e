//! The stored settings and status. A field may be added, but never changed.

use coordination::StateMachine;
use host::cluster_secret::ClusterSecret;
use model::{RecordWrite, Timestamp};
use net::certificate::seal::{Purpose, Seal};
use serde::{Deserialize, Serialize};
use wire::certificates::Sealed;
use wire::offsite::Status;

use super::{Backup, Repository};

pub(super) const PATH: &str = "/offsite";
const DEFAULT_SECONDS: u32 = 300;

#[derive(Serialize, Deserialize)]
pub(super) struct Record {
    pub(super) status: Status,
    repository: Sealed,
}

impl Record {
    pub(super) fn new(
        repository: &Repository,
        secret: &ClusterSecret,
        every_seconds: Option<u32>,
        backup: Timestamp,
    ) -> Self {
        let status = Status {
            repository: repository.shown(),
            every_seconds: every_seconds.unwrap_or(DEFAULT_SECONDS),
            backup_ms: backup.as_millis(),
            ..Status::default()
        };
        Self {
            status,
            repository: Seal::new(secret).close_message(Purpose::Record(PATH), repository),
        }
    }

    pub(super) fn read(state: &StateMachine) -> Option<Self> {
        serde_json::from_slice(&state.platform().get(PATH)?.value).ok()
    }

    pub(super) fn open(&self, secret: &ClusterSecret) -> Option<Repository> {
        Seal::new(secret).open_message(Purpose::Record(PATH), &self.repository)
    }

    pub(super) fn put(&self) -> RecordWrite {
        RecordWrite::put(
            PATH,
            serde_json::to_vec(self).expect("the record has only text and numbers"),
        )
    }

    fn rehearsing(mut self, now: Timestamp) -> RecordWrite {
        (self.status.rehearses_since_ms, self.status.problem) = (Some(now.as_millis()), None);
        self.put()
    }
}

/// `None` if the cluster has no off-site repository.
pub fn status(state: &StateMachine) -> Option<Status> {
    Record::read(state).map(|it| it.status)
}

/// The write that makes a restored `state` a rehearsal, if it has an off-site repository.
pub fn rehearse(state: &StateMachine, now: Timestamp) -> Option<RecordWrite> {
    Record::read(state).map(|it| it.rehearsing(now))
}

/// The same for the state of `backup`. The address and the credentials with which that was read replace the stored ones.
pub fn rehearse_with(
    state: &StateMachine,
    repository: &Repository,
    backup: &Backup,
    now: Timestamp,
) -> RecordWrite {
    Record::new(
        repository,
        &backup.secret,
        status(state).map(|it| it.every_seconds),
        backup.made_at,
    )
    .rehearsing(now)
}
