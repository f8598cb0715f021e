//! Errands: the jobs on volumes and repositories that frameworks have ordered, as the driver gets them.

use model::copying::{HostPath, Inspection, Job, OnDisk, Outcome};
use model::{ContainerId, FrameworkId};

use crate::holdings::Folder;

/// Identifies an errand within one process.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct ErrandId(pub(crate) u64);

/// A job, with the folders of its volumes. No other errand works on those, or holds or discards its repository.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Errand {
    /// Its id.
    pub id: ErrandId,
    /// What to do.
    pub job: Job,
    /// In the order of the job's volumes. Those that a snapshot is taken with follow.
    pub folders: Vec<Folder>,
    /// Whether the errand of another volume has made the clones for this snapshot, and no container has spoilt them.
    pub is_cloned: bool,
    /// The containers that could write to the job's paths of the machine when it began.
    pub path_writers: Vec<ContainerId>,
}

impl Errand {
    /// Where the volume of `folder` has its files, if that is a path of the machine.
    #[must_use]
    pub fn host_path(&self, folder: &Folder) -> Option<&HostPath> {
        self.job.host_paths.get(folder.id())
    }
}

/// What the driver reports of an errand.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum News {
    /// So many percent are done.
    Progress(u8),
    /// The users of the volumes are about to be paused.
    Pausing,
    /// They have been resumed.
    Resumed {
        /// Whether there were any.
        had_users: bool,
    },
    /// It is over. This also follows a cancellation, once nothing works on the folders any more.
    Ended(Result<Outcome, String>),
}

/// An inspection, with the folders of the volumes that it looks at.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Inspect {
    /// Who has asked for it.
    pub framework: FrameworkId,
    /// What to write first.
    pub inspection: Inspection,
    /// Each volume as the journal knows it. The driver adds what only the disk knows.
    pub volumes: Vec<(Folder, OnDisk)>,
}
