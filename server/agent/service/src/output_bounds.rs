//! Keeps the output of tasks from filling the disk, by deleting its oldest part.
//!
//! Only the agent knows all streams and the room of volumes, so it decides whose output goes. The less room the disk has,
//! the more often it looks. A command can outrun or outlive the agent, so its executor guards the same room.

mod plan;

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use agent_core::container::Kind;
use agent_core::holdings::Folder;
use agent_core::{Executor, Snapshot};
use containerizer::Process;
use tokio::sync::watch;
use tokio::time::Instant;
use wire::logs::Stream;

use crate::room::Disk;

/// How often the files are looked at although the disk does not get fuller.
const REVIEW: Duration = Duration::from_secs(15);
/// How long a task is named after its output was deleted for lack of room.
const REMEMBERED: Duration = Duration::from_secs(3_600);

/// How much of `stdout` and of `stderr` is kept. A stream without a size is never trimmed.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct OutputBounds {
    /// For Docker containers.
    pub containers: [Option<u64>; 2],
    /// For commands.
    pub commands: [Option<u64>; 2],
}

/// What those who watch the disk and the sampling tell each other.
#[derive(Debug, Default)]
pub(crate) struct Pressure {
    /// The bytes that volumes on this disk have reserved, and do not use yet.
    /// `None` until they have been measured.
    pub(crate) reserved: Option<u64>,
    /// The bytes that each volume took when it was last measured.
    pub(crate) used: BTreeMap<Folder, u64>,
    /// The volumes whose users are paused for lack of room.
    pub(crate) paused: BTreeSet<Folder>,
    squeezed: Option<(String, Instant)>,
}

impl Pressure {
    /// The task with the most output when the disk last ran short, if that was lately.
    pub(crate) fn noisy_task(&self) -> Option<String> {
        self.squeezed.clone().filter(|(_, at)| at.elapsed() < REMEMBERED).map(|(task, _)| task)
    }
}

struct Watcher {
    bounds: OutputBounds,
    pressure: watch::Sender<Pressure>,
    /// The most room that the disk has had since the files were looked at, and when that was.
    looked: (u64, Instant),
    commands: Option<Process>,
    /// The room of volumes that the executors know.
    announced: Option<u64>,
    has_warned: bool,
}

struct Output<'a> {
    executor: &'a Executor,
    name: &'static str,
    size: u64,
    limit: u64,
}

/// Watches until the core has stopped.
pub(crate) async fn run(
    bounds: OutputBounds,
    commands: Option<Process>,
    mut state: watch::Receiver<Arc<Snapshot>>,
    pressure: watch::Sender<Pressure>,
) {
    let looked = (u64::MAX, Instant::now());
    let mut watcher =
        Watcher { bounds, pressure, looked, commands, announced: None, has_warned: false };
    while let Ok(snapshot) =
        state.wait_for(|it| !it.executors.is_empty()).await.map(|it| Arc::clone(&it))
    {
        let round = tokio::task::spawn_blocking(move || (watcher.round(&snapshot), watcher));
        let Ok((pause, returned)) = round.await else { return };
        watcher = returned;
        tokio::time::sleep(pause).await;
    }
}

impl Watcher {
    /// Returns the pause until the next.
    fn round(&mut self, snapshot: &Snapshot) -> Duration {
        let Ok(space) = rustix::fs::statvfs(&snapshot.settings.work_dir) else { return REVIEW };
        let [size, free] = trimming::size_and_free(&space);
        let disk = Disk { size, free, reserved: self.follow_volumes() };
        if !disk.has_filled_since(self.looked.0) && self.looked.1.elapsed() < REVIEW {
            self.looked.0 = self.looked.0.max(free);
            return disk.pause();
        }
        self.looked = (free, Instant::now());
        let all = self.outputs(snapshot);
        // With thousands of tasks, looking must not take a processor for itself.
        let rest = 10 * self.looked.1.elapsed();
        let level = plan::level(all.iter().map(|it| it.size).collect(), disk.shortfall());
        for it in &all {
            let Some(kept) = trimming::kept(it.size, it.limit, level) else { continue };
            match it.trim(kept) {
                Ok(true) => self.note_trimmed(it, kept == level),
                Err(error) if !std::mem::replace(&mut self.has_warned, true) => {
                    tracing::warn!(
                        "cannot delete old output in `{}`, so it may fill the disk: {error}",
                        it.executor.sandbox
                    );
                }
                Ok(false) | Err(_) => {}
            }
        }
        disk.pause().max(rest.min(Duration::from_millis(200)))
    }

    /// Returns the room of volumes, and passes a change on to the executors.
    fn follow_volumes(&mut self) -> u64 {
        let Some(reserved) = self.pressure.borrow().reserved else { return 0 };
        if self.announced != Some(reserved) {
            // Output may be in the way although the disk has not become fuller.
            self.looked.0 = u64::MAX;
            let noted = self.commands.iter().try_for_each(|it| it.reserve(reserved));
            self.announced = noted.ok().map(|()| reserved);
        }
        reserved
    }

    fn note_trimmed(&mut self, output: &Output<'_>, is_for_room: bool) {
        // The task may fill the new room before the next round sees it.
        self.looked.0 = u64::MAX;
        if is_for_room {
            self.pressure.send_modify(|it| {
                it.squeezed = Some((output.executor.id.to_string(), Instant::now()))
            });
        }
    }

    /// With those of the ended tasks that the agent remembers. The largest comes last.
    fn outputs<'a>(&self, snapshot: &'a Snapshot) -> Vec<Output<'a>> {
        let of_executor = |executor: &'a Arc<Executor>| {
            let limits = if executor.name.kind() == Kind::Docker {
                self.bounds.containers
            } else {
                self.bounds.commands
            };
            Stream::BOTH.into_iter().zip(limits).filter_map(move |(stream, limit)| {
                let (name, limit) = (stream.name(), limit?);
                let file = Path::new(&executor.sandbox).join(name).symlink_metadata().ok()?;
                Some(Output { executor, name, size: trimming::stored(&file), limit })
            })
        };
        let mut all = Vec::from_iter(snapshot.executors.values().flat_map(of_executor));
        all.sort_by_key(|it| it.size);
        all
    }
}

impl Output<'_> {
    fn trim(&self, kept: u64) -> io::Result<bool> {
        let found = containerizer::sandbox::open_regular(
            self.executor.sandbox.as_ref(),
            self.name.as_ref(),
        )?;
        found.map_or(Ok(false), |(file, _)| trimming::trim(&file, kept))
    }
}
