//! What clients ask for, and why that is refused.

use model::{AppId, Role, VolumePath};
use serde::{Deserialize, Serialize};
use wire::volumes::Protection;

use crate::{HostFolder, Owner};

/// A named volume as a person wants it. It is stored as JSON.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct NewVolume {
    /// In MiB.
    pub size: u32,
    /// The host name of its agent, unless any will do.
    pub host: Option<String>,
    /// The role for which it is reserved.
    pub role: Role,
    /// The uuid under which that agent has reported a folder, if the volume is to be that folder.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub adopts: Option<String>,
    /// Where its files are, if that is a path of the machine.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub folder: Option<HostFolder>,
}

impl NewVolume {
    /// An empty one, or the growth of one.
    pub const fn new(size: u32, host: Option<String>, role: Role) -> Self {
        Self { size, host, role, adopts: None, folder: None }
    }
}

/// What happens to a named volume, or to the volumes of one instance.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum VolumeChange {
    /// The named volume is made, or grows.
    Create(NewVolume),
    Protect(Protection),
    /// Empty volumes take their place, and they are kept.
    Wipe,
    /// They go from being kept to an owner, perhaps in place of its volume with the uuid `replace`.
    Give {
        to: Owner,
        replace: Option<String>,
    },
    /// Their instance goes on with what their disk has, although newer data may have existed.
    Accept,
    /// They are kept no longer; or a named volume ends, and is kept.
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
    /// The tar stream with this name takes the place of the data.
    Import(String),
    /// The data is offered as the tar stream with this name.
    Export(String),
    /// The move or restore that is under way is given up.
    Cancel,
}

/// The request for a restore; [`wire::volumes::Restore`] explains the fields.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Restore {
    pub snapshot: Option<i64>,
    pub to: Option<Owner>,
    pub together: bool,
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
        "'{0}' has all the data that it can have; name the volume that makes way in `replace`, as in `--replace {0}`"
    )]
    NoVacancy(Owner),
    /// HTTP 422.
    #[error("`replace` is '{1}', but must be the id of a volume that '{0}' has")]
    NotOwn(Owner, String),
    /// HTTP 409.
    #[error(
        "the data of {0} cannot become that of {1} now, since it is mounted elsewhere too, or is being moved or restored; change all that mounts it together, or wait"
    )]
    NotRenamed(Owner, Owner),
    #[error(
        "this rollback would take {0} off the data of {1}, since the earlier definition has another path or rules out its machine; roll back to another version, or deploy that definition with --start-empty"
    )]
    RollbackLeavesPath(AppId, Owner),
    /// HTTP 422.
    #[error("app '{0}' must have persistent volumes that match the kept ones: {1}")]
    Unsuitable(AppId, String),
    /// HTTP 422.
    #[error("Persistent volumes can not be changed!")]
    Changed(AppId),
    /// HTTP 422.
    #[error(
        "each instance of '{0}' has volumes of its own, which cannot become named ones in place; destroy the app, name its kept volumes with `ekiden volume give ID /GROUP/NAME`, and deploy again"
    )]
    Unnamed(AppId),
    /// HTTP 422.
    #[error("'{0}' would start on an empty volume beside {1}; mount that as `volume:{name}`, or deploy the compose file with `ekiden` 0.25 or later", name = .1.name())]
    Shadowed(AppId, VolumePath),
    /// HTTP 422.
    #[error(
        "'{0}' mounts the volume {1}, which does not exist; check the spelling, run `ekiden volume create {1}`, or give the mount a `persistent.size`"
    )]
    NoSuchName(AppId, VolumePath),
    /// HTTP 422. The smaller volume comes first, and each has its host.
    #[error("volumes that one task mounts must be on one agent, but {small} is on {from} and {large} on {to}; run `ekiden volume move {small} --host {to}` first", small = .0[0].0, from = .0[0].1, large = .0[1].0, to = .0[1].1)]
    Apart(Box<[(String, String); 2]>),
    /// HTTP 422.
    #[error("nothing in '{0}' is tied to a machine by a path of its own group; check the id")]
    NotTied(AppId),
    /// HTTP 422.
    #[error("the volume {0} is a path of its machine, so {1}")]
    HostPath(VolumePath, &'static str),
    /// HTTP 422.
    #[error("no agent named `{0}` takes tasks; `ekiden agents list` shows those that do")]
    NoMachine(String),
    /// HTTP 409.
    #[error(
        "'{0}' has its paths on {1}, which takes tasks; drain that first, or name another machine with `--host`"
    )]
    MachineInUse(AppId, String),
    /// HTTP 409.
    #[error("the master has not listed its agents yet; try again in a moment")]
    MachinesUnknown,
    /// HTTP 422.
    #[error(
        "'{0}' mounts a volume of the app '{1}', and so cannot mount others; use named volumes for all"
    )]
    Mixed(AppId, AppId),
    /// HTTP 409.
    #[error("the volume {0} is mounted by {1}; remove the mount there first")]
    Mounted(VolumePath, String),
    /// HTTP 409.
    #[error(
        "the volume {0} exists already, with {1}; it can only grow, or be moved with `ekiden volume move`"
    )]
    Exists(VolumePath, String),
    /// HTTP 409.
    #[error(
        "the volume {0} has no agent yet; it gets one when a task needs it, or with `ekiden volume create {0}`"
    )]
    Unplaced(VolumePath),
    /// HTTP 409.
    #[error(
        "the volume is {0} now, and only a kept one can be given; for a copy, restore a snapshot under another name"
    )]
    Named(VolumePath),
    /// HTTP 422.
    #[error(
        "app '{0}' may have only one instance, because its external volume `{1}` is not `shared`"
    )]
    OneInstance(AppId, String),
    /// HTTP 422.
    #[error(
        "'{0}' mounts the persistent volume `{2}` of '{1}', which does not exist; check the spelling, or create that app first"
    )]
    NotLent(AppId, AppId, String),
    /// HTTP 422.
    #[error("app '{1}' may have only one instance, because '{0}' mounts its volumes")]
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
    #[error(
        "the volume is that of the instance on {0}, which would start empty without it; wait for that machine, or restore the snapshot under another name with `--to`"
    )]
    OfItsMachine(String),
    #[error(
        "a task mounts both this volume and a path of its machine; to take both along, an operator runs `ekiden volume move {0}`"
    )]
    WithHostPath(Owner),
    #[error("{} belongs to the system of its machine, and has no data to copy", .0.display())]
    NoData(std::path::PathBuf),
    #[error(
        "this is a volume of the Docker Engine, which Ekiden does not copy; make a named volume of it with `ekiden volume import --docker`"
    )]
    OfEngine,
    #[error("the volume has no snapshot")]
    NoSnapshots,
    #[error("the volume belongs to no instance any more; give it to an app first")]
    NotHeld,
    #[error("the volume's instance has not started yet; try again when it has")]
    NotMade,
    #[error(
        "the agent {0} does not answer; wait for it, restore a snapshot elsewhere, or wipe the volume to go on without its data"
    )]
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
        "the masters have not read the volume's repositories yet, which may have newer snapshots; try again shortly, or name a `snapshot`"
    )]
    Unlisted,
    #[error(
        "this cluster has been restored, and only reads the off-site repository; if the old cluster is gone, run `ekiden offsite confirm`"
    )]
    Rehearsal,

    #[error("the agent {0} does not answer, so it cannot import or export; start it")]
    NoStreams(String),
    #[error(
        "this is one of several volumes of an instance, which are replaced or named only together; export it, and import it into a named volume"
    )]
    Several,
    #[error("another export of the volume is being prepared; try again when that has begun")]
    Exporting,
    #[error("{0} has to go along, because a task mounts both volumes, but: {1}")]
    Linked(Owner, Box<Self>),
    #[error(
        "it has no snapshot of that moment, since only volumes with the same schedule are copied together; to go on with mixed data, restore each volume by its path"
    )]
    OutOfStep,
    #[error("the volume is being moved or restored; wait for that, or cancel it")]
    Busy,
    #[error("the volume is not being moved or restored")]
    NoTransfer,
    #[error("that would begin again by itself; switch off `{0}` in the app's protection first")]
    Automatic(&'static str),
}
