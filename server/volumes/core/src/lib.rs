//! The pure core of volumes: where they are, what is attached to them, and their snapshots, moves and restores.
//!
//! | word | meaning |
//! |---|---|
//! | volume | a folder on one agent, whose disk is reserved |
//! | set | a named volume, or all volumes of one instance in Marathon's own form |
//! | user | an app, a pod or a job that mounts volumes by name; the volumes of one user are *linked*, and stay together |
//! | own volume | a named volume whose user is one instance of an app, by its number |
//! | attachment | the instance or the users that have a set mounted, or wait to |
//! | snapshot | the content of a set at one moment, in a restic repository |
//! | transfer | a move, a restore or an import; it fills a new set. Those of linked volumes form a *transfer group* |
//! | host volume | a named volume whose folder is a path of its machine; its users are the services that mount that path |
//! | line | the sets that have taken each other's place; each has a higher *generation* than the one before |
//!
//! The core runs inside Marathon's and writes into the same log entries. It knows nothing of Marathon: it is told of
//! definitions and attachments, and asks for what has to happen to instances with an [`Event`].

#![forbid(unsafe_code)]
#![warn(clippy::wildcard_enum_match_arm)]

mod affinity;
mod attachment;
mod colocation;
pub mod copies;
mod disk;
mod event;
mod host_paths;
mod inventory;
pub mod left_behind;
mod own;
mod owner;
mod parts;
mod records;
mod request;
mod reservation;
mod rules;
mod set;
mod users;
mod volumes;

pub use affinity::{Affinity, Neighbour, Site};
pub use attachment::{Attachment, Presence};
pub use disk::{Conflict, Disk, Fault, Lineage};
pub use event::Event;
pub use host_paths::{HostFolder, HostVolume};
pub use inventory::{Export, Inventory};
pub use matching::LocalVolume;
pub use own::{FIRST_SIZE, Own, Replica, Replicas};
pub use owner::Owner;
pub use records::{PREFIX, Records, without_machines};
pub use request::{
    CopyChange, CopyRefusal, NewVolume, Refusal, Restore, VolumeChange, VolumeRefusal,
};
pub use reservation::{ROLE, is_role, role_within};
pub use set::{Lifecycle, VolumeSet, has_disk_without};
pub use users::User;
pub use volumes::{Prepared, Rename, Seat, Settings, Volumes};

/// What the scheduler lends [`Volumes`] for a command.
pub type Context = runtime::Context<Volumes>;
