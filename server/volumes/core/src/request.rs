//! What clients ask for, and why that is refused.

use model::AppId;

/// What happens to the volumes of one instance.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum VolumeChange {
    /// The instance ends, and they are kept.
    Wipe,
    /// They go from being kept to `app`, perhaps in place of its volume with the uuid `replace`.
    Give { app: AppId, replace: Option<String> },
    /// Their instance goes on with what their disk has, although newer data may have existed.
    Accept,
    /// They are kept no longer.
    Delete,
    /// Something happens with their data.
    Copy(CopyChange),
}

/// What happens with the data of one instance. The answer means that it has begun.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum CopyChange {
    Snapshot {
        user: Option<String>,
    },
    /// A snapshot that begins new repositories.
    Renew {
        user: Option<String>,
    },
    /// All data in the repositories is read.
    Verify,
    Restore(Restore),
    Move {
        host: Option<String>,
    },
    /// The move or restore that is under way is given up.
    Cancel,
}

/// The request for a restore; [`wire::volumes::Restore`] explains the fields.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Restore {
    pub snapshot: Option<i64>,
    pub app: Option<AppId>,
    pub host: Option<String>,
    pub machine_is_off: bool,
}

/// Why a request was refused.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Refusal {
    #[error(transparent)]
    Volume(#[from] VolumeRefusal),
    #[error(transparent)]
    Copy(#[from] CopyRefusal),
    /// HTTP 404.
    #[error("App '{0}' does not exist")]
    AppUnknown(AppId),
}

/// Why a change that concerns volumes was refused.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum VolumeRefusal {
    /// HTTP 404.
    #[error("there is no volume with the id '{0}'; /ekiden/v1/volumes lists them")]
    Unknown(String),
    /// HTTP 409.
    #[error(
        "the volume belongs to an instance of '{0}'; wipe that instance first, or destroy the app"
    )]
    Held(AppId),
    /// HTTP 409.
    #[error("the volume's instance is still stopping; try again when it has ended")]
    Stopping,
    /// HTTP 409.
    #[error(
        "only a volume that is outdated or superseded can be accepted; `ekiden volume list` shows the state of this one"
    )]
    NothingToAccept,
    /// HTTP 409.
    #[error("the volume is already being deleted")]
    Deleting,
    /// HTTP 409.
    #[error(
        "every instance of '{0}' has its own data; name the volume that makes way in `replace`"
    )]
    NoVacancy(AppId),
    /// HTTP 422.
    #[error("`replace` is '{1}', but must be the id of a volume that '{0}' has")]
    NotOwn(AppId, String),
    /// HTTP 422.
    #[error("app '{0}' must have persistent volumes that match the kept ones: {1}")]
    Unsuitable(AppId, String),
    /// HTTP 422.
    #[error("Persistent volumes can not be changed!")]
    Changed(AppId),
    /// HTTP 422.
    #[error(
        "app '{0}' may have only one instance, because its external volume `{1}` is not `shared`"
    )]
    OneInstance(AppId, String),
    /// HTTP 422.
    #[error(
        "'{0}' borrows the persistent volume `{2}` of '{1}', which does not exist; check the spelling, or create that app first"
    )]
    NotLent(AppId, AppId, String),
    /// HTTP 422.
    #[error("app '{1}' may have only one instance, because '{0}' borrows its volumes")]
    Lent(AppId, AppId),
    /// HTTP 422.
    #[error(
        "another app uses the external volume `{1}` of '{0}'; choose another name, or set `shared` in both"
    )]
    NameTaken(AppId, String),
    /// HTTP 422.
    #[error(
        "{1} is not possible for '{0}', since the new instance could not have the data of the old"
    )]
    Strategy(AppId, &'static str),
}

/// Why a snapshot, a restore, a move or a protection was refused: with HTTP 409, unless it says otherwise.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum CopyRefusal {
    /// HTTP 422.
    #[error("app '{0}' has no persistent volume, so there is nothing to protect")]
    NoVolumes(AppId),
    /// HTTP 422.
    #[error("the volume is on {0} already; name another agent, or none")]
    SameHost(String),
    /// HTTP 422.
    #[error("the volume has no snapshot {0}; `ekiden volume list VOLUME` shows those that it has")]
    SnapshotUnknown(i64),
    /// HTTP 422.
    #[error("the volume belongs to no instance any more; name the `app` that gets the snapshot")]
    NeedsApp,
    #[error("the volume has no snapshot")]
    NoSnapshots,
    #[error("the volume belongs to no instance any more; give it to an app first")]
    NotHeld,
    #[error("the volume's instance has not started yet; try again when it has")]
    NotMade,
    #[error("the agent {0} does not answer; wait for it, or restore a snapshot elsewhere")]
    Lost(String),
    #[error(
        "the agent {0} does not answer, and the instance may still be running there; make sure that the machine is off, then confirm that with `machine_is_off`"
    )]
    MayBeRunning(String),
    #[error("the volume's repositories are in use for a snapshot or a check; try again afterwards")]
    Taking,
    #[error(
        "the volume may not have its instance's newest data; `ekiden status` says why, and what to do"
    )]
    Doubted,
    #[error(
        "the masters were restored, and have not read the volume's repositories yet, which may have newer snapshots; try again shortly, or name a `snapshot`"
    )]
    Unlisted,
    #[error("the agent {0} cannot check repositories; start it with version 0.24.0 or later")]
    OldAgent(String),
    #[error("the volume is being moved or restored; wait for that, or cancel it")]
    Busy,
    #[error("the volume is not being moved or restored")]
    NoTransfer,
    #[error("that would begin again by itself; switch off `{0}` in the app's protection first")]
    Automatic(&'static str),
}
