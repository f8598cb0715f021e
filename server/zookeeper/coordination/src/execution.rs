//! Where a node's work runs: on threads of its own, or step by step on the runtime of a simulation.

use std::sync::Arc;
use std::{fmt, io};

use futures_util::future::BoxFuture;
use tokio::runtime::{Handle, RuntimeFlavor};

/// Where a node's work runs.
#[derive(Debug, Clone, Default)]
pub enum Execution {
    /// Raft has a runtime of its own, and disk operations run on separate threads.
    #[default]
    Threads,
    /// Everything runs as tasks on the caller's runtime. If that runtime has a single thread and a paused clock, the
    /// node behaves deterministically.
    Stepped(Stepped),
}

/// The parts of a node's behaviour that a simulation controls.
#[derive(Clone)]
pub struct Stepped {
    /// Seeds every random choice, including raft's election time-outs.
    pub seed: u64,
    /// Resolves when the simulation lets the next disk operation run. A crash loses any writes that are still waiting.
    pub disk_step: Arc<dyn Fn() -> BoxFuture<'static, ()> + Send + Sync>,
}

impl fmt::Debug for Stepped {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Stepped").field("seed", &self.seed).finish_non_exhaustive()
    }
}

impl Execution {
    /// Runs `work`, which blocks on the disk.
    pub(crate) async fn blocking<T: Send + 'static>(
        &self,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> io::Result<T> {
        match self {
            Self::Threads => tokio::task::spawn_blocking(work).await.map_err(io::Error::other),
            Self::Stepped(stepped) => {
                (stepped.disk_step)().await;
                Ok(work())
            }
        }
    }
}

/// Runs `work` on the current thread. If `may_be_slow` is set, raft's other tasks move to another thread while `work`
/// runs, so that heartbeats are still sent on time.
pub(crate) fn compute<T>(may_be_slow: bool, work: impl FnOnce() -> T) -> T {
    if may_be_slow && has_threads() { tokio::task::block_in_place(work) } else { work() }
}

/// Drops a large value on another thread. Freeing a state with a million znodes is slow. On raft's thread, that would
/// hold up lease renewals for so long that the lease would expire.
pub(crate) fn free(value: impl Send + 'static) {
    if has_threads() {
        tokio::task::spawn_blocking(move || drop(value));
    }
}

/// Whether work can move to other threads; false in a simulation.
fn has_threads() -> bool {
    Handle::try_current()
        .is_ok_and(|runtime| runtime.runtime_flavor() == RuntimeFlavor::MultiThread)
}
