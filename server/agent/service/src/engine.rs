//! Container operations. Each one runs as a separate tokio task, and reports its result to the core as a command.
//!
//! An operation that is interrupted by the agent's shutdown reports nothing; the next agent process recovers the state
//! from the journal and the engine.

mod hooks;
mod mount_points;
mod secret_files;
mod steps;
mod subpaths;

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use agent_core::container::{ContainerName, Exit, FoundState, Kind, Limits};
use agent_core::{Command, Snapshot};
use containerizer::{Containerizer, Engines, Error, Fetcher};
use futures_util::future::BoxFuture;
use tokio::sync::{Semaphore, mpsc, watch};
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;
use tracing::{debug, warn};

pub(super) use self::secret_files::SecretFolder;
pub(super) use self::subpaths::Subpaths;
pub use self::subpaths::release_subpaths;
use super::activity::Activity;
use super::content::Content;
use super::head_start::HeadStart;
use super::images::Images;
use super::line_times::LineTimes;
use super::sandbox_access::SandboxAccess;
use super::tokens::Tokens;
use super::work_dir;

/// Maximum number of concurrent exit-time queries, for containers whose exit the agent did not observe.
const MAX_CONCURRENT_END_QUERIES: usize = 4;

/// How many sandboxes are created at once. Each takes a thread, and all need the lock of the same folder.
const MAX_CONCURRENT_SANDBOXES: usize = 8;
/// Pause before retrying an engine call that got no answer.
const RETRY: Duration = Duration::from_secs(2);

/// How long to wait for an exited container's last output before reporting that the container has ended.
const LAST_OUTPUT_TIMEOUT: Duration = Duration::from_secs(30);

/// Pause before another attempt to copy output into a sandbox.
const COPY_RETRY: Duration = Duration::from_secs(5);

/// The containers of this agent.
#[derive(Clone)]
pub(super) struct Containers {
    engines: Engines,
    fetcher: Arc<Fetcher>,
    content: Arc<Content>,
    images: Option<Images>,
    activity: Activity,
    secrets: SecretFolder,
    subpaths: Subpaths,
    snapshots: watch::Receiver<Arc<Snapshot>>,
    head_start: HeadStart,
    /// The containers that the engine has last listed as exited. A restarted agent registers only after it has watched these.
    exited: Arc<Mutex<BTreeSet<String>>>,
    /// The containers whose `pre_stop` hooks have begun.
    stopping: Arc<Mutex<BTreeSet<ContainerName>>>,
    access: SandboxAccess,
    tokens: Tokens,
    line_times: LineTimes,
    inbox: mpsc::Sender<Command>,
    ends: Arc<Semaphore>,
    sandbox_turns: Arc<Semaphore>,
    preparations: Arc<Mutex<steps::Preparations>>,
    tracker: TaskTracker,
    stop: CancellationToken,
}

/// Helpers that prepare a launch before the container is created.
pub(super) struct LaunchServices {
    /// Downloads files into sandboxes.
    pub(super) fetcher: Arc<Fetcher>,
    /// Provides the images and files of the store.
    pub(super) content: Arc<Content>,
    /// Remembers which images were pulled.
    pub(super) images: Option<Images>,
    /// Counts fetches, pulls and failures.
    pub(super) activity: Activity,
    /// Holds the files of secret volumes.
    pub(super) secrets: SecretFolder,
    /// Holds the parts of volumes that containers mount.
    pub(super) subpaths: Subpaths,
    /// Has the tasks, with their hooks.
    pub(super) snapshots: watch::Receiver<Arc<Snapshot>>,
    /// Holds back the watching of running containers.
    pub(super) head_start: HeadStart,
    /// Keeps other users out of the sandboxes.
    pub(super) access: SandboxAccess,
    /// Issues the tokens of custom executors.
    pub(super) tokens: Tokens,
    /// Notes when output is written.
    pub(super) line_times: LineTimes,
}

impl Containers {
    pub(super) fn new(
        engines: Engines,
        services: LaunchServices,
        inbox: mpsc::Sender<Command>,
        tracker: TaskTracker,
        stop: CancellationToken,
    ) -> Self {
        Self {
            engines,
            fetcher: services.fetcher,
            content: services.content,
            activity: services.activity,
            images: services.images,
            secrets: services.secrets,
            subpaths: services.subpaths,
            snapshots: services.snapshots,
            head_start: services.head_start,
            exited: Arc::default(),
            stopping: Arc::default(),
            access: services.access,
            tokens: services.tokens,
            line_times: services.line_times,
            inbox,
            ends: Arc::new(Semaphore::new(MAX_CONCURRENT_END_QUERIES)),
            sandbox_turns: Arc::new(Semaphore::new(MAX_CONCURRENT_SANDBOXES)),
            preparations: Arc::default(),
            tracker,
            stop,
        }
    }

    /// Inspects a container that has been started, and reports its details.
    pub(super) fn describe(&self, name: ContainerName) {
        let this = self.clone();
        self.spawn(async move {
            if let Err(failure) = this.after_start(&name).await {
                return this.report(Command::LaunchFailed(name, failure)).await;
            }
            let command = loop {
                match this.engine(&name).inspect(name.as_str()).await {
                    Ok(inspection) => break Command::ContainerLaunched(name, inspection),
                    Err(Error::UnknownContainer { .. }) => {
                        break Command::ContainerEnded(name, Exit::Vanished);
                    }
                    Err(error) => debug!("could not inspect container `{name}`; retrying: {error}"),
                }
                tokio::time::sleep(RETRY).await;
            };
            this.report(command).await;
        });
    }

    /// Copies a container's output into its sandbox, and reports when the container ends.
    pub(super) fn watch(&self, name: ContainerName, sandbox: String) {
        let this = self.clone();
        self.spawn(async move {
            if name.kind() == Kind::Docker && !this.exited().contains(name.as_str()) {
                this.head_start.clone().over().await;
            }
            this.line_times.watch(&sandbox).await;
            let copy = this.spawn(this.clone().copy_output(name.clone(), sandbox.clone()));
            let exit = this.engine(&name).wait(name.as_str()).await;
            this.release(&name).await;
            if tokio::time::timeout(LAST_OUTPUT_TIMEOUT, copy).await.is_err() {
                debug!("reporting the exit of container `{name}` although its output is not fully copied yet");
                containerizer::mark_incomplete(Path::new(&sandbox)).await;
            }
            this.line_times.finish(&sandbox).await;
            let path = sandbox.clone();
            let touched = tokio::task::spawn_blocking(move || work_dir::touch_sandbox(Path::new(&path)));
            if let Ok(Err(error)) = touched.await {
                debug!("could not set the modification time of `{sandbox}`: {error}");
            }
            this.report(Command::ContainerEnded(name, exit)).await;
        });
    }

    /// Changes a container's limits, retrying until the engine answers.
    pub(super) fn resize(&self, name: ContainerName, limits: Limits) {
        let this = self.clone();
        self.spawn(async move {
            let resized = until_answered(|| this.engine(&name).resize(name.as_str(), limits)).await;
            this.report(Command::Resized(name, resized.map_err(|error| error.to_string()))).await;
        });
    }

    /// Stops a container. A failure is reported to the core, which retries.
    pub(super) fn stop(&self, name: ContainerName, grace: Duration) {
        let this = self.clone();
        self.spawn(async move {
            this.before_stop(&name, grace).await;
            if let Err(error) = this.engine(&name).stop(name.as_str(), grace).await {
                this.activity.counts().destroy_errors += 1;
                this.report(Command::StopFailed(name, error.to_string())).await;
            }
        });
    }

    /// Removes a container, retrying until the engine answers.
    pub(super) fn remove(&self, name: ContainerName) {
        let this = self.clone();
        self.spawn(async move {
            let removed = until_answered(|| this.engine(&name).remove(name.as_str())).await;
            this.finish_removal(&name, removed).await;
        });
    }

    /// Removes the container of a failed launch, retrying until the engine answers, and then reports the removal.
    pub(super) fn discard(&self, name: ContainerName) {
        let this = self.clone();
        self.spawn(async move {
            // An earlier start request may have timed out and still be pending. It cannot start the container after
            // this removal, because the engine completes or rejects that request before it answers the removal request.
            let remove = || this.engine(&name).remove(name.as_str());
            let mut removed = remove().await;
            if removed.as_ref().is_err_and(Error::is_retryable) {
                this.report(Command::DiscardDelayed(name.clone())).await;
                tokio::time::sleep(RETRY).await;
                removed = until_answered(remove).await;
            }
            this.finish_removal(&name, removed).await;
            this.report(Command::ContainerDiscarded(name)).await;
        });
    }

    async fn finish_removal(&self, name: &ContainerName, removed: Result<(), Error>) {
        if let Err(error) = removed {
            self.activity.counts().destroy_errors += 1;
            warn!("container `{name}` could not be removed: {error}");
        }
        self.release(name).await;
    }

    /// Removes what a container has needed while it ran.
    async fn release(&self, name: &ContainerName) {
        self.stopping.lock().unwrap_or_else(PoisonError::into_inner).remove(name);
        self.subpaths.remove(name.as_str()).await;
        self.secrets.remove(name.as_str()).await;
    }

    /// Lists this agent's containers of one kind, retrying until the engine answers.
    pub(super) fn find(&self, kind: Kind, label: &'static str, value: String) {
        let this = self.clone();
        // All commands in the work directory belong to this agent.
        let (what, label, value) = match kind {
            Kind::Docker => ("containers", label, value),
            Kind::Process => ("commands", "", String::new()),
        };
        self.spawn(async move {
            let mut trouble = host::trouble::Trouble::default();
            let found = loop {
                match this.engines.of(kind).containers(label, &value).await {
                    Ok(found) => break found,
                    Err(error) if trouble.failed(&error) => {
                        warn!("could not list this agent's {what}; retrying: {error}");
                    }
                    Err(_) => {}
                }
                tokio::time::sleep(RETRY).await;
            };
            if kind == Kind::Docker {
                let exited = found.iter().filter(|it| it.state == FoundState::Exited);
                *this.exited() = exited.map(|it| it.name.clone()).collect();
            }
            this.report(Command::ContainersFound(kind, found)).await;
        });
    }

    /// Looks up when a container ended, retrying until the engine answers.
    pub(super) fn find_exit_time(&self, name: ContainerName) {
        let this = self.clone();
        self.spawn(async move {
            let ended = {
                let _permit = this.ends.acquire().await;
                until_answered(|| this.engine(&name).ended(name.as_str())).await
            };
            let ended = ended.unwrap_or_else(|error| {
                debug!("the end time of container `{name}` is unknown: {error}");
                None
            });
            this.report(Command::ExitTimeFound(name, ended)).await;
        });
    }

    async fn copy_output(self, name: ContainerName, sandbox: String) {
        while let Err(error) =
            self.engine(&name).copy_output(name.as_str(), Path::new(&sandbox)).await
        {
            warn!("could not copy the output of `{name}`; will retry: {error}");
            tokio::time::sleep(COPY_RETRY).await;
        }
    }

    fn exited(&self) -> MutexGuard<'_, BTreeSet<String>> {
        self.exited.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn engine(&self, name: &ContainerName) -> &dyn Containerizer {
        self.engines.of(name.kind())
    }

    async fn report(&self, command: Command) {
        if self.inbox.send(command).await.is_err() {
            debug!("the agent stopped before it received a container report");
        }
    }

    /// Spawns `work`, which runs until it finishes or the agent's process stops. Neither event stops any container.
    fn spawn(
        &self,
        work: impl Future<Output = ()> + Send + 'static,
    ) -> tokio::task::JoinHandle<()> {
        let stop = self.stop.clone();
        self.tracker.spawn(async move {
            tokio::select! {
                () = stop.cancelled() => {}
                () = work => {}
            }
        })
    }
}

/// Retries `call` until the container engine responds. An error response from the engine also ends the retries.
async fn until_answered<'a, T>(
    call: impl Fn() -> BoxFuture<'a, Result<T, Error>>,
) -> Result<T, Error> {
    loop {
        match call().await {
            Err(error) if error.is_retryable() => debug!("engine call failed; retrying: {error}"),
            result => return result,
        }
        tokio::time::sleep(RETRY).await;
    }
}
