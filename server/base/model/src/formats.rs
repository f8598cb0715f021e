//! The numbers of the formats in which Ekiden stores things.
//!
//! What the masters replicate has one number, the cluster's *feature level*. A master leads Mesos or Marathon only once
//! the cluster is at its [`LEVEL`], and from then on the others do not listen to an older master. So no core and no
//! service asks for the level, and nothing has to be written so that an older master can read it.

/// The feature level of this release. Each release raises it by one.
pub const LEVEL: u16 = 24;
/// The sample of what this build stores, in `end2end/fixtures/data-folders`.
pub const DATA_FOLDER: &str = "receivers";

// The files of one machine. Nobody else reads them, so they need no level. The history and the
// crate `migrations` count their own migrations.

/// The files of a master's log.
pub const LOG_FILE: u32 = 1;
/// A master's snapshots.
pub const SNAPSHOT_FILE: u32 = 1;
/// An agent's journal.
pub const AGENT_JOURNAL: u8 = 2;
