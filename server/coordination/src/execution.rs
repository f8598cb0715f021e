//! Where a node's work runs: on threads of its own, or step by step on the runtime of a simulation.

use std::sync::Arc;
use std::{fmt, io};

use futures_util::future::BoxFuture;

/// Where a node's work runs.
#[derive(Debug, Clone, Default)]
pub enum Execution {
    /// Raft has a runtime of its own, and the disk is used from other threads.
    #[default]
    Threads,
    /// Everything runs as tasks of the caller's runtime. If that has one thread and a paused clock, a run can be
    /// repeated exactly.
    Stepped(Stepped),
}

/// The parts of a node's behaviour that a simulation controls.
#[derive(Clone)]
pub struct Stepped {
    /// Seeds every random choice, including raft's election time-outs.
    pub seed: u64,
    /// Resolves when the disk takes its next step. A crash loses any writes still waiting for that step.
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
