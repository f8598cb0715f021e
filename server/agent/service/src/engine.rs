//! Container operations. Each launch, watch and stop runs as a separate tokio task, and reports its result to the core
//! as a command.
//!
//! An operation that is interrupted by the agent's shutdown reports nothing; the next agent process recovers the state
//! from the journal and the engine.

mod commands;
mod fetching;
mod secret_files;

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::path::Path;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use agent_core::container::Exit;
use agent_core::container::Kind;
use agent_core::{Command, Launch, LaunchFailure, TaskKey, Watched};
use containerizer::{Containerizer as _, Engines, Error, Fetcher, Pull, PullOutcome};
use futures_util::future::BoxFuture;
use model::ContainerId;
use tokio::sync::{Semaphore, SemaphorePermit, mpsc, watch};
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;
use tracing::{debug, warn};

use self::fetching::FetchJob;
pub(super) use self::secret_files::SecretFolder;
use super::activity::Activity;
use super::images::Images;
use super::sandbox_access::SandboxAccess;
use super::work_dir;

/// Maximum number of concurrent container starts. The engine only handles a few at a time anyway.
const MAX_CONCURRENT_STARTS: usize = 16;

/// Maximum number of command tasks that may be starting at the same time. Additional starts would only compete for CPU.
const MAX_CONCURRENT_PROCESS_STARTS: usize = 16;

/// Maximum number of concurrent exit-time queries, for containers whose exit the agent did not observe.
const MAX_CONCURRENT_END_QUERIES: usize = 4;

/// Pause before retrying an engine call that got no answer.
const RETRY: Duration = Duration::from_secs(2);

/// Maximum number of times to pull an image. A pull is repeated if the image is removed before the container is
/// created.
const MAX_PULL_ATTEMPTS: u32 = 3;

/// How long to wait for an exited container's last output before reporting that the container has ended.
const LAST_OUTPUT_TIMEOUT: Duration = Duration::from_secs(30);

/// Interval between two progress reports of a pull.
const PROGRESS_INTERVAL: Duration = Duration::from_secs(3);

/// Pause before another attempt to copy output into a sandbox.
const COPY_RETRY: Duration = Duration::from_secs(5);

/// The containers of this agent.
#[derive(Clone)]
pub(super) struct Containers {
    engine: Engines,
    fetcher: Arc<Fetcher>,
    images: Option<Images>,
    activity: Activity,
    secrets: SecretFolder,
    access: SandboxAccess,
    inbox: mpsc::Sender<Command>,
    starts: Arc<Semaphore>,
    process_starts: Arc<Semaphore>,
    ends: Arc<Semaphore>,
    /// Cancellation tokens of the launches in progress.
    launches: Arc<Mutex<BTreeMap<ContainerId, CancellationToken>>>,
    tracker: TaskTracker,
    stop: CancellationToken,
}

/// Helpers that prepare a launch before the container is created.
pub(super) struct LaunchServices {
    /// Downloads files into sandboxes.
    pub(super) fetcher: Arc<Fetcher>,
    /// Remembers which images were pulled.
    pub(super) images: Option<Images>,
    /// Counts fetches, pulls and failures.
    pub(super) activity: Activity,
    /// Holds the files of secret volumes.
    pub(super) secrets: SecretFolder,
    /// Keeps other users out of the sandboxes.
    pub(super) access: SandboxAccess,
}

impl Containers {
    pub(super) fn new(
        engine: Engines,
        services: LaunchServices,
        inbox: mpsc::Sender<Command>,
        tracker: TaskTracker,
        stop: CancellationToken,
    ) -> Self {
        Self {
            engine,
            fetcher: services.fetcher,
            activity: services.activity,
            images: services.images,
            secrets: services.secrets,
            access: services.access,
            inbox,
            starts: Arc::new(Semaphore::new(MAX_CONCURRENT_STARTS)),
            process_starts: Arc::new(Semaphore::new(MAX_CONCURRENT_PROCESS_STARTS)),
            ends: Arc::new(Semaphore::new(MAX_CONCURRENT_END_QUERIES)),
            launches: Arc::default(),
            tracker,
            stop,
        }
    }

    /// Creates the sandbox, pulls the image, creates and starts the container, and reports the container's details.
    pub(super) fn launch(&self, launch: Launch) {
        let cancel = CancellationToken::new();
        self.launches().insert(launch.container.clone(), cancel.clone());
        let this = self.clone();
        self.spawn(async move {
            let (task, container) = (launch.task.clone(), launch.container.clone());
            let outcome = this.start(&launch, &cancel).await;
            this.launches().remove(&container);
            this.report(match outcome {
                Ok(inspection) => Command::ContainerLaunched(task, container, inspection),
                Err(failure) => Command::LaunchFailed(task, container, failure),
            })
            .await;
        });
    }

    /// Cancels a launch; has no effect once the container has started.
    pub(super) fn cancel(&self, container: &ContainerId) {
        if let Some(launch) = self.launches().get(container) {
            launch.cancel();
        }
    }

    /// Inspects a container that was found running and reports its details.
    pub(super) fn describe(&self, watched: Watched) {
        let this = self.clone();
        self.spawn(async move {
            let command = loop {
                match this.engine.inspect(&watched.name).await {
                    Ok(inspection) => {
                        break Command::ContainerLaunched(
                            watched.task,
                            watched.container,
                            inspection,
                        );
                    }
                    Err(Error::UnknownContainer { .. }) => {
                        break Command::ContainerEnded(
                            watched.task,
                            watched.container,
                            Exit::Vanished,
                        );
                    }
                    Err(error) => {
                        debug!("could not inspect container `{}`; retrying: {error}", watched.name)
                    }
                }
                tokio::time::sleep(RETRY).await;
            };
            this.report(command).await;
        });
    }

    /// Copies a container's output into its sandbox, and reports when the container ends.
    pub(super) fn watch(&self, watched: Watched) {
        let this = self.clone();
        self.spawn(async move {
            let copier = this.clone();
            let (name, sandbox) = (watched.name.clone(), watched.sandbox.clone());
            let copy =
                this.spawn(async move { copier.copy_output(&name, Path::new(&sandbox)).await });
            let exit = this.engine.wait(&watched.name).await;
            this.secrets.remove(&watched.name).await;
            if tokio::time::timeout(LAST_OUTPUT_TIMEOUT, copy).await.is_err() {
                debug!(
                    "reporting the exit of container `{}` although its output is not fully copied yet",
                    watched.name
                );
            }
            let sandbox = watched.sandbox.clone();
            let touched =
                tokio::task::spawn_blocking(move || work_dir::touch_sandbox(Path::new(&sandbox)));
            if let Ok(Err(error)) = touched.await {
                debug!("could not set the modification time of `{}`: {error}", watched.sandbox);
            }
            this.report(Command::ContainerEnded(watched.task, watched.container, exit)).await;
        });
    }

    /// Stops a container. If the container belongs to a task, a failure is reported to the core, and the core retries.
    /// If the container is an orphan, this function itself retries until the engine answers.
    pub(super) fn stop(&self, task: Option<(TaskKey, ContainerId)>, name: String, grace: Duration) {
        let this = self.clone();
        self.spawn(async move {
            let stopped = match &task {
                Some(_) => this.engine.stop(&name, grace).await,
                None => until_answered(|| this.engine.stop(&name, grace)).await,
            };
            this.activity.counts().destroy_errors += u64::from(stopped.is_err());
            match (stopped, task) {
                (Ok(()), _) => {}
                (Err(error), Some((task, container))) => {
                    this.report(Command::StopFailed(task, container, error.to_string())).await;
                }
                (Err(error), None) => warn!("container `{name}` could not be stopped: {error}"),
            }
        });
    }

    /// Removes a container, retrying until the engine answers.
    pub(super) fn remove(&self, name: String) {
        let this = self.clone();
        self.spawn(async move {
            if let Err(error) = until_answered(|| this.engine.remove(&name)).await {
                this.activity.counts().destroy_errors += 1;
                warn!("container `{name}` could not be removed: {error}");
            }
            this.secrets.remove(&name).await;
        });
    }

    /// Removes the container of a failed launch, retrying until the engine answers, and then reports the removal.
    pub(super) fn discard(&self, task: TaskKey, container: ContainerId, name: String) {
        let this = self.clone();
        self.spawn(async move {
            // An earlier start request may have timed out and still be pending. It cannot start the container after
            // this removal, because the engine completes or rejects that request before it answers the removal request.
            let mut removed = this.engine.remove(&name).await;
            if removed.as_ref().is_err_and(Error::is_retryable) {
                this.report(Command::DiscardDelayed(task.clone(), container.clone())).await;
                tokio::time::sleep(RETRY).await;
                removed = until_answered(|| this.engine.remove(&name)).await;
            }
            if let Err(error) = removed {
                this.activity.counts().destroy_errors += 1;
                warn!("container `{name}` could not be removed: {error}");
            }
            this.secrets.remove(&name).await;
            this.report(Command::ContainerDiscarded(task, container)).await;
        });
    }

    /// Lists the containers of this agent, retrying until the engine answers.
    pub(super) fn find(&self, label: &'static str, value: String) {
        let this = self.clone();
        self.spawn(async move {
            let mut trouble = host::trouble::Trouble::default();
            let found = loop {
                match this.engine.containers(label, &value).await {
                    Ok(found) => break found,
                    Err(error) => {
                        if trouble.failed(&error) {
                            tracing::warn!(
                                "could not list this agent's containers; retrying: {error}"
                            );
                        }
                    }
                }
                tokio::time::sleep(RETRY).await;
            };
            this.report(Command::ContainersFound(found)).await;
        });
    }

    /// Looks up when a container ended, retrying until the engine answers.
    pub(super) fn find_exit_time(&self, name: String) {
        let this = self.clone();
        self.spawn(async move {
            let ended = {
                let _permit = this.ends.acquire().await;
                match until_answered(|| this.engine.ended(&name)).await {
                    Ok(ended) => ended,
                    Err(error) => {
                        debug!("the end time of container `{name}` is unknown: {error}");
                        None
                    }
                }
            };
            this.report(Command::ExitTimeFound(name, ended)).await;
        });
    }

    async fn start(
        &self,
        launch: &Launch,
        cancel: &CancellationToken,
    ) -> Result<agent_core::container::Inspection, LaunchFailure> {
        let spec = &launch.spec;
        create_sandbox(&spec.sandbox, spec.sandbox_owner.as_deref()).await?;
        protect(self.access, &spec.sandbox, Kind::Docker).await?;
        // Fetch the files before pulling the image, because they may include the registry's credentials.
        let fetching = FetchJob {
            task: &launch.task,
            container: &launch.container,
            items: &launch.fetch,
            sandbox: &spec.sandbox,
            user: spec.sandbox_owner.as_deref(),
        };
        self.fetch(fetching, cancel).await?;
        let _held = self.images.as_ref().map(|images| images.hold(&spec.image));
        let _permit = self.create(launch, cancel).await?;
        if cancel.is_cancelled() {
            return Err(LaunchFailure::Cancelled);
        }
        self.engine.start(&spec.name).await.map_err(|error| self.failed(launch, &error))?;
        self.describe_started(launch, cancel).await
    }

    /// Pulls the image and creates the container. Returns the semaphore permit for starting the container.
    async fn create(
        &self,
        launch: &Launch,
        cancel: &CancellationToken,
    ) -> Result<Option<SemaphorePermit<'_>>, LaunchFailure> {
        let mut pulls = 0;
        loop {
            self.pull(launch, cancel).await?;
            pulls += 1;
            self.report(Command::ImageReady(launch.task.clone(), launch.container.clone())).await;
            let permit = self.starts.acquire().await.ok();
            if cancel.is_cancelled() {
                return Err(LaunchFailure::Cancelled);
            }
            secret_files::write(&launch.secret_files).await?;
            match self.engine.create(&launch.spec).await {
                Ok(()) => return Ok(permit),
                // The image was removed after the pull, by a user or by another agent that shares this engine.
                Err(error) if error.is_missing_image() && pulls < MAX_PULL_ATTEMPTS => {
                    debug!(
                        "the image of `{}` has disappeared; pulling it again: {error}",
                        launch.spec.name
                    );
                }
                Err(error) => return Err(self.failed(launch, &error)),
            }
        }
    }

    /// Makes sure that the image is present, and reports the progress of a pull.
    async fn pull(&self, launch: &Launch, cancel: &CancellationToken) -> Result<(), LaunchFailure> {
        let spec = &launch.spec;
        if spec.options.never_pulls {
            return Ok(());
        }
        let (sender, updates) = watch::channel(String::new());
        let progress = move |text| drop(sender.send_replace(text));
        let request = Pull {
            image: &spec.image,
            force: spec.force_pull,
            platform: spec.options.platform.as_deref(),
            sandbox: Path::new(&spec.sandbox),
            progress: &progress,
        };
        let start = tokio::time::Instant::now();
        let pulled = tokio::select! {
            biased;
            () = cancel.cancelled() => return Err(LaunchFailure::Cancelled),
            pulled = self.engine.pull(&request) => pulled,
            never = self.report_progress(launch, updates) => match never {},
        };
        let pulled = pulled.map_err(|error| self.failed(launch, &error))?;
        if let (PullOutcome::Image, Some(images)) = (pulled, &self.images) {
            self.activity.record_pull(start.elapsed());
            images.note(&spec.image).await;
        }
        Ok(())
    }

    /// Periodically reports the progress of a pull; never returns.
    async fn report_progress(
        &self,
        launch: &Launch,
        mut updates: watch::Receiver<String>,
    ) -> Infallible {
        loop {
            tokio::time::sleep(PROGRESS_INTERVAL).await;
            if updates.has_changed().unwrap_or(false) {
                let text = updates.borrow_and_update().clone();
                let (task, container) = (launch.task.clone(), launch.container.clone());
                self.report(Command::ImageProgress(task, container, text)).await;
            }
        }
    }

    /// Inspects a container that has just started. Retries if the engine stops answering, because the launch itself has
    /// not failed.
    async fn describe_started(
        &self,
        launch: &Launch,
        cancel: &CancellationToken,
    ) -> Result<agent_core::container::Inspection, LaunchFailure> {
        loop {
            match self.engine.inspect(&launch.spec.name).await {
                Ok(inspection) => return Ok(inspection),
                Err(error) if error.is_retryable() => {
                    debug!("could not inspect container `{}`; retrying: {error}", launch.spec.name);
                }
                Err(error) => return Err(self.failed(launch, &error)),
            }
            tokio::select! {
                () = cancel.cancelled() => return Err(LaunchFailure::Cancelled),
                () = tokio::time::sleep(RETRY) => {}
            }
        }
    }

    /// Builds the launch failure for the framework. Also writes the failure's message to the sandbox, where users look
    /// first.
    fn failed(&self, launch: &Launch, error: &Error) -> LaunchFailure {
        let message = self.note_failure(&launch.task, &launch.spec.sandbox, error.to_string());
        if error.is_engine_response() {
            LaunchFailure::Failed(message)
        } else {
            LaunchFailure::NoResponse(message)
        }
    }

    fn failed_in(&self, task: &TaskKey, sandbox: &str, message: String) -> LaunchFailure {
        LaunchFailure::Failed(self.note_failure(task, sandbox, message))
    }

    fn note_failure(&self, task: &TaskKey, sandbox: &str, message: String) -> String {
        warn!(task.id = %task.task, "task `{}` could not be launched: {message}", task.task);
        let sandbox = sandbox.to_owned();
        let note = format!("Failed to launch container: {message}");
        self.tracker.spawn_blocking(move || {
            if let Err(error) = work_dir::note_failure(Path::new(&sandbox), &note) {
                debug!("could not write the launch failure to `{sandbox}`: {error}");
            }
        });
        message
    }

    async fn copy_output(&self, name: &str, sandbox: &Path) {
        while let Err(error) = self.engine.copy_output(name, sandbox).await {
            warn!("could not copy the output of `{name}`; will retry: {error}");
            tokio::time::sleep(COPY_RETRY).await;
        }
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

    fn launches(&self) -> std::sync::MutexGuard<'_, BTreeMap<ContainerId, CancellationToken>> {
        self.launches.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Creates a sandbox owned by `owner`, or by the agent's own user if `owner` is `None`.
async fn create_sandbox(sandbox: &str, owner: Option<&str>) -> Result<(), LaunchFailure> {
    let failed = |error: &dyn std::fmt::Display| LaunchFailure::Failed(error.to_string());
    let owner = match owner {
        Some(owner) => Some(work_dir::ids(owner).await.map_err(|error| failed(&error))?),
        None => None,
    };
    let sandbox = sandbox.to_owned();
    let created = tokio::task::spawn_blocking(move || {
        let sandbox = Path::new(&sandbox);
        work_dir::create_sandbox(sandbox)?;
        owner.map_or(Ok(()), |owner| work_dir::chown_sandbox(sandbox, owner))
    });
    created.await.map_err(|error| failed(&error))?.map_err(|error| failed(&error))
}

async fn protect(access: SandboxAccess, sandbox: &str, kind: Kind) -> Result<(), LaunchFailure> {
    let path = Path::new(sandbox).to_owned();
    let protected = tokio::task::spawn_blocking(move || access.protect(&path, kind)).await;
    let failed = |error| {
        LaunchFailure::Failed(format!("could not set the permissions of `{sandbox}`: {error}"))
    };
    protected.unwrap_or_else(|error| Err(error.into())).map_err(failed)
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
