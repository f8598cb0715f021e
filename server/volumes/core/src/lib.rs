//! The pure core of volumes: where they are, what is attached to them, and their snapshots, moves and restores.
//!
//! | word | meaning |
//! |---|---|
//! | volume | a folder on one agent, whose disk is reserved |
//! | set | the volumes that one task mounts; they stay and move together |
//! | attachment | the instance that uses a set, or waits to |
//! | snapshot | the content of a set at one moment, in a restic repository |
//! | transfer | a move or a restore; it fills a new set |
//! | line | the sets that have taken each other's place; each has a higher *generation* than the one before |
//!
//! The core runs inside Marathon's and writes into the same log entries. It knows nothing of Marathon: it is told of
//! definitions and attachments, and asks for what has to happen to instances with an [`Effect`].

#![forbid(unsafe_code)]
#![warn(clippy::wildcard_enum_match_arm)]

mod attachment;
pub mod copies;
mod disk;
mod effect;
mod inventory;
mod records;
mod request;
mod reservation;
mod set;
mod volumes;

pub use attachment::{Attachment, Presence};
pub use disk::{Descent, Disk, Dissent, Fault};
pub use effect::Effect;
pub use inventory::Inventory;
pub use matching::LocalVolume;
pub use records::Records;
pub use request::{CopyChange, CopyRefusal, Refusal, Restore, VolumeChange, VolumeRefusal};
pub use reservation::{ROLE, is_role, role_within};
pub use set::{Lifecycle, VolumeSet, has_disk_without};
pub use volumes::{Prepared, Settings, Volumes};
