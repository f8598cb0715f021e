//! A coordination node: its data folder, raft log, raft instance and session.
//!
//! Raft runs on a tokio runtime of its own, so that heartbeats are never delayed by page rendering or by a busy Mesos
//! master.

mod start;
#[cfg(test)]
mod tests;

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use openraft::async_runtime::WatchReceiver as _;
use openraft::errors::Fatal;
use tokio::runtime::{Builder, Handle, Runtime};
use tokio::time::timeout;
use tracing::warn;
use zookeeper_core::Command;
use zookeeper_core::sessions::{Host, Settings};

pub(crate) use self::start::open_stores;
use crate::clients::Clients;
use crate::cluster::Cluster;
use crate::config::Config;
use crate::data_dir::DataDirError;
use crate::execution::Execution;
use crate::log::LogError;
use crate::proposer::WriteError;
use crate::replica::Replica;
use crate::session::Session;
use crate::submitter::Submitter;

/// Number of worker threads in raft's runtime. A single thread is fastest: a commit passes through many short tasks,
/// and waking another thread takes longer than running those tasks. Anything slow must go through
/// [`crate::execution::compute`].
const THREADS: usize = 1;
/// Nice value of raft's threads. They get a high priority because they renew the lease, and a late renewal suspends the
/// Mesos and Marathon leaders. They use little CPU time.
const NICE: i32 = -10;
/// How long a shutdown waits for the session to close.
const SESSION_CLOSE_TIMEOUT: Duration = Duration::from_secs(2);
/// How long a shutdown waits for raft, the log and the snapshot writers to stop. This wait begins after the session has
/// been closed.
const LOG_CLOSE_TIMEOUT: Duration = Duration::from_secs(10);

/// Why a node did not start.
#[derive(Debug, thiserror::Error)]
pub enum StartError {
    /// The data folder cannot be used.
    #[error("cannot use the data folder")]
    DataDir(#[from] DataDirError),
    /// The raft log cannot be opened.
    #[error("cannot open the raft log")]
    Log(#[from] LogError),
    /// Raft's runtime did not start.
    #[error("cannot start raft's runtime")]
    Runtime(#[from] std::io::Error),
    /// The node must not take part in the cluster; the message says what to do.
    #[error("{0}")]
    Refused(String),
    /// A newer version wrote the data.
    #[error("{0}")]
    Newer(String),
    /// Raft did not start, or stopped immediately.
    #[error("raft did not start: {0}")]
    Raft(String),
}

/// A running node.
pub struct Node {
    replica: Arc<Replica>,
    session: Session,
    submitter: Submitter,
    runtime: RaftRuntime,
}

impl fmt::Debug for Node {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Node").field("session", &self.session.id()).finish_non_exhaustive()
    }
}

/// A runtime that shuts down in the background when it is dropped. The wrapper is needed because dropping a plain
/// [`Runtime`] blocks, which is not allowed in async code.
#[derive(Debug, Default)]
struct RaftRuntime(Option<Runtime>);

impl Drop for RaftRuntime {
    fn drop(&mut self) {
        if let Some(runtime) = self.0.take() {
            runtime.shutdown_background();
        }
    }
}

impl Node {
    /// Starts the node and returns once the node's new session is open. Opening a session requires a majority of the
    /// masters, so this function may wait indefinitely. [`Config::waiting_for`] reports what it is waiting for.
    ///
    /// When this function returns, all previously acknowledged writes have been applied, and the sessions of this
    /// node's earlier processes have been closed.
    ///
    /// # Errors
    /// If the folder is in use or belongs to another node, if the log is damaged, if the cluster refuses the node, or
    /// if raft stops.
    pub async fn start(config: Config) -> Result<Self, StartError> {
        if let Execution::Stepped(stepped) = &config.execution {
            crate::random::seed(stepped.seed);
            return start::start(config).await;
        }
        let mut builder = Builder::new_multi_thread();
        builder
            .worker_threads(THREADS)
            .thread_name("raft")
            .on_thread_start(raise_priority)
            .enable_all();
        let runtime = builder.build()?;
        let started = runtime.spawn(start::start(config));
        let runtime = RaftRuntime(Some(runtime));
        Ok(Self { runtime, ..started.await.map_err(std::io::Error::from)?? })
    }

    /// The session of this process.
    pub fn session(&self) -> Session {
        self.session.clone()
    }

    /// The cluster that this node is a member of.
    pub fn cluster(&self) -> Cluster {
        Cluster::new(&self.replica, self.session.runtime.clone())
    }

    /// Creates the node's ZooKeeper server; call this at most once. The callback `host` is invoked for each four-letter
    /// admin command.
    pub fn clients(
        &self,
        settings: Settings,
        host: impl Fn() -> Host + Send + Sync + 'static,
    ) -> Arc<Clients> {
        let (replica, runtime) = (Arc::clone(&self.replica), self.session.runtime.clone());
        Arc::new(Clients::new(replica, self.submitter.clone(), runtime, settings, Box::new(host)))
    }

    /// Resolves when raft has stopped, on its own or through [`Self::shutdown`]. Nothing can be written after that, so
    /// the process should exit.
    pub fn stopped(&self) -> impl Future<Output = ()> + Send + use<> {
        self.session.session_lease.ended().clone().cancelled_owned()
    }

    /// Why the node has stopped on its own, if it has.
    pub fn failure(&self) -> Option<String> {
        let state = self.replica.raft.metrics().borrow_watched().running_state.clone();
        let fatal = state.err().filter(|fatal| *fatal != Fatal::Stopped);
        self.replica
            .expelled
            .get()
            .cloned()
            .or(fatal.map(|fatal| format!("raft has stopped: {fatal}")))
    }

    /// Closes the session of this process, as if the process had ended, so that other candidates can take over at once.
    /// Soon afterwards, this process gets a new session and can campaign again.
    ///
    /// # Errors
    /// If the node stops first. The session may still be closed later.
    pub async fn close_session(&self) -> Result<(), WriteError> {
        let session = self.session.session_lease.give_up();
        let proposal = self.replica.proposal(Command::CloseSession { session });
        self.submitter.submit(proposal).await.await.map(drop)
    }

    /// Closes the session and transfers the raft leadership, so that other masters take over at once. Then stops raft
    /// and closes the log.
    pub async fn shutdown(mut self) {
        let _runtime = std::mem::take(&mut self.runtime);
        let _ = Handle::clone(&self.session.runtime).spawn(async move { self.stop().await }).await;
    }

    async fn stop(&self) {
        self.session.session_lease.closing();
        if timeout(SESSION_CLOSE_TIMEOUT, self.close_session()).await.is_err() {
            warn!("timed out closing this master's session");
        } else if self.replica.is_leader()
            && let Err(reason) = self.replica.hand_over().await
        {
            warn!("no other master has taken over as the raft leader: {reason}");
        }
        close(&self.replica).await;
    }
}

/// Stops raft and unlocks the data folder. If the disk is stalled, this gives up and the folder stays locked for now.
async fn close(replica: &Replica) {
    let close = async {
        if let Err(error) = replica.raft.shutdown().await {
            warn!(%error, "raft did not stop cleanly: {error}");
        }
        replica.snapshots.close().await;
        replica.log.close().await;
        // Wait for the snapshots last, so that a slow snapshot cannot prevent the log from being closed.
        replica.snapshots.released().await;
    };
    // Do not wait indefinitely: the log's writer may be stuck on a full disk. Giving up is safe, because all
    // acknowledged writes are already durable.
    if timeout(LOG_CLOSE_TIMEOUT, close).await.is_err() {
        warn!("timed out closing the data folder; writes that were not acknowledged may be lost");
    }
}

/// Raises the priority of this thread, if the process is allowed to.
fn raise_priority() {
    if let Err(error) = rustix::process::setpriority_process(Some(rustix::thread::gettid()), NICE) {
        tracing::debug!("could not raise the priority of raft's threads: {error}");
    }
}
