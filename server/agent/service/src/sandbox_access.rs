//! Who may enter a sandbox: its task, the agent, and the group of `--sandbox_group`.
//!
//! A container gets its sandbox as a mount, and may run as any user. So that sandbox is open, and the folder `runs` above
//! it is closed. A command reaches its sandbox by its path, so there `runs` lets it through, and the sandbox is closed to
//! all but its owner. Folders on the way cannot be listed, and belong to the agent, so that no task can put a link there.

use std::collections::BTreeSet;
use std::io;
use std::os::unix::fs::{MetadataExt as _, lchown};
use std::path::{Path, PathBuf};

use agent_core::Snapshot;
use agent_core::container::Kind;
use host::private::{CLOSED, PASSABLE, set_mode};
use tracing::warn;

use super::sandboxes::folders;

/// How many folders lie between the work directory and `runs`: `slaves/AGENT/frameworks/FRAMEWORK/executors/EXECUTOR`.
const DEPTH: usize = 6;
const OPEN: u32 = 0o777;

/// Sets the permissions of sandboxes.
#[derive(Debug, Clone, Copy)]
pub(crate) struct SandboxAccess {
    /// The group that may read all of them.
    pub(crate) readers: Option<u32>,
}

impl SandboxAccess {
    /// Protects a new sandbox. Handing it to another owner undoes that in part, so call this again afterwards.
    pub(crate) fn protect(self, sandbox: &Path, kind: Kind) -> io::Result<()> {
        let Some(runs) = sandbox.parent() else { return Ok(()) };
        runs.ancestors().skip(1).take(DEPTH).try_for_each(|folder| self.set(folder, PASSABLE))?;
        self.protect_runs(runs, kind == Kind::Process)?;
        if kind == Kind::Docker { set_mode(sandbox, OPEN) } else { Ok(()) }
    }

    /// Protects all sandboxes, whichever version or flags they were made with. Running tasks keep their access.
    pub(crate) fn protect_all(self, work_dir: &Path, state: &Snapshot) {
        let commands = state.live_executors().filter(|it| it.name.kind() == Kind::Process);
        let in_use: BTreeSet<_> =
            commands.filter_map(|executor| Path::new(&executor.sandbox).parent()).collect();
        let mut level: Vec<PathBuf> =
            Vec::from_iter(Some(work_dir.join("slaves")).filter(|it| it.exists()));
        let mut outcomes = Vec::new();
        for _ in 0..DEPTH {
            outcomes.extend(level.iter().map(|folder| self.set(folder, PASSABLE)));
            level = level.iter().flat_map(|folder| folders(folder)).collect();
        }
        outcomes.extend(
            level.iter().map(|runs| self.protect_runs(runs, in_use.contains(runs.as_path()))),
        );
        if let Some(error) = outcomes.into_iter().find_map(Result::err) {
            warn!(
                "other users may be able to read some sandboxes in `{}`: {error}",
                work_dir.display()
            );
        }
    }

    fn protect_runs(self, runs: &Path, has_command: bool) -> io::Result<()> {
        for sandbox in folders(runs) {
            let is_readable = sandbox.metadata()?.mode() & 0o005 == 0o005;
            if has_command || !is_readable {
                self.set(&sandbox, CLOSED)?;
            }
        }
        self.set(runs, if has_command { PASSABLE } else { CLOSED })
    }

    fn set(self, folder: &Path, mode: u32) -> io::Result<()> {
        let Some(group) = self.readers else { return set_mode(folder, mode) };
        if folder.metadata()?.gid() != group {
            lchown(folder, None, Some(group))?;
        }
        set_mode(folder, mode | 0o050)
    }
}
