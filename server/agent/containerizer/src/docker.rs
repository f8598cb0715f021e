//! Drives a Docker engine through its API on a Unix socket.
//!
//! Every call opens its own connection, so the engine may appear, disappear or restart at any time. Short calls have a
//! time-out. Calls that wait for a container or copy its output last as long as the container runs. A pull continues as
//! long as it makes progress.

mod archive;
mod caveats;
mod cleaner;
mod create;
mod credentials;
mod exchange;
mod frames;
mod holder;
mod hung;
mod images;
mod inspect;
mod keepers;
mod limits;
mod live;
mod log;
mod mesos_defaults;
mod names;
mod networks;
mod one_off;
mod output;
mod overlap;
mod progress;
mod pull;
mod resize;
mod rotation;
mod seeding;
mod session;
mod stagger;
mod start;
mod task_access;
mod version;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use agent_core::container::{
    ContainerSpec, Exit, FoundContainer, FoundState, Inspection, Limits, ProcessSpec,
};
use bollard::ClientVersion;
use bollard::models::{ContainerSummary, ContainerSummaryStateEnum};
use bollard::query_parameters::{
    KillContainerOptionsBuilder, ListContainersOptionsBuilder, RemoveContainerOptionsBuilder,
    StopContainerOptionsBuilder, WaitContainerOptionsBuilder,
};
use futures_util::future::BoxFuture;
use futures_util::{FutureExt, StreamExt};
use model::Timestamp;
use model::hooks::Hook;
use tokio::sync::OnceCell;

pub use self::caveats::Caveat;
pub use self::credentials::CredentialFiles;
pub use self::images::{LocalImage, Removal};
use self::inspect::CreatedContainer;
use self::live::Live;
pub use self::names::Names;
pub use self::networks::{Attachment, BridgeNetwork};
pub use self::one_off::Gates;
pub use self::output::mark_incomplete;
pub use self::rotation::{KeptOutput, OutputLimit};
use self::stagger::Stagger;
use self::start::Facts;
use self::version::ApiVersion;
use crate::{Containerizer, EngineInfo, Error, Pull, PullOutcome};

/// The Docker engine's socket, timeouts and related settings.
#[derive(Debug, Clone)]
pub struct DockerConfig {
    /// Unix socket of the engine.
    pub socket: PathBuf,
    /// How long to wait for the response to an ordinary call.
    pub call_timeout: Duration,
    /// How long a pull may make no progress.
    pub pull_stall_timeout: Duration,
    /// Maximum delay between retries while the engine is unresponsive.
    pub retry_pause: Duration,
    /// Name of the cgroup dedicated to this agent's containers. If absent, the engine's default cgroup is used.
    pub cgroup: Option<String>,
    /// Registry credentials, used in addition to any credentials in a task's sandbox.
    pub credentials: CredentialFiles,
    /// How large `stdout` in a sandbox may grow; unlimited if absent.
    pub stdout_limit: Option<OutputLimit>,
    /// How large `stderr` in a sandbox may grow; unlimited if absent.
    pub stderr_limit: Option<OutputLimit>,
    /// How many bytes the engine's own log of a container may have, with 0 for no limit; a few files of 10 MB if absent.
    pub log_limit: Option<u64>,
    /// How many files a container may open on an engine whose own default is small.
    pub open_files: Option<u32>,
    /// A folder in which to note the running sessions, for [`Docker::end_abandoned_sessions`].
    pub session_notes: Option<PathBuf>,
    /// The same for the client that starts containers and for the one that opens sessions.
    pub gates: Gates,
    /// The same for all clients of an agent.
    pub names: Names,
}

impl Default for DockerConfig {
    fn default() -> Self {
        Self {
            socket: PathBuf::from("/var/run/docker.sock"),
            call_timeout: Duration::from_secs(60),
            pull_stall_timeout: Duration::from_secs(300),
            retry_pause: Duration::from_secs(1),
            cgroup: None,
            credentials: CredentialFiles::default(),
            stdout_limit: None,
            stderr_limit: None,
            log_limit: None,
            open_files: None,
            session_notes: None,
            gates: Gates::default(),
            names: Names::default(),
        }
    }
}

/// A Docker engine, version 17.06 or newer.
#[derive(Debug, Clone)]
pub struct Docker {
    config: DockerConfig,
    /// Cached information about the engine. The cell is replaced when the engine may have changed.
    facts: Arc<Mutex<Arc<OnceCell<Facts>>>>,
    /// The API version negotiated with the engine.
    api: Arc<Mutex<Option<ApiVersion>>>,
    /// Containers that this process has created but not started.
    created: Arc<Mutex<BTreeMap<String, CreatedContainer>>>,
    /// The output streams of newly started containers. Each stream is kept here until the agent begins copying it to
    /// the sandbox.
    live: Arc<Mutex<BTreeMap<String, Live>>>,
    stagger: Arc<Stagger>,
    limits: Arc<limits::Limits>,
    /// The containers whose files are being copied.
    copies: archive::Copies,
    /// Held while the holder's image is made.
    importing: Arc<tokio::sync::Mutex<()>>,
    /// Held while volumes are filled, so that no container starts on half a copy.
    seeding: Arc<tokio::sync::Mutex<()>>,
}

impl Docker {
    /// Creates a client for the engine, but does not connect yet. An unreachable engine is therefore detected only by
    /// the first call.
    #[must_use]
    pub fn new(config: DockerConfig) -> Self {
        Self {
            config,
            facts: Arc::default(),
            api: Arc::default(),
            created: Arc::default(),
            live: Arc::default(),
            stagger: Arc::default(),
            limits: Arc::default(),
            copies: archive::Copies::default(),
            importing: Arc::default(),
            seeding: Arc::default(),
        }
    }

    /// Kills a container at once, as a crash of the machine would. Succeeds if the container has ended or is
    /// unknown.
    ///
    /// # Errors
    /// When the engine does not answer or refuses.
    pub async fn kill(&self, name: &str) -> Result<(), Error> {
        let options = KillContainerOptionsBuilder::new().signal("SIGKILL").build();
        let operation = format!("kill container `{name}`");
        let killed = self
            .staggered_call(&operation, self.config.call_timeout, async |client| {
                client.kill_container(name, Some(options)).await
            })
            .await;
        match killed {
            Err(Error::Refused { status: 409, .. }) => Ok(()),
            other => ignore_unknown(other),
        }
    }

    fn endpoint(&self) -> String {
        format!("unix://{}", self.config.socket.display())
    }

    /// A client that waits at most `header_timeout` for the start of a response.
    async fn client(
        &self,
        operation: &str,
        header_timeout: Duration,
    ) -> Result<bollard::Docker, Error> {
        let version = self.api(operation, self.config.call_timeout.min(header_timeout)).await?;
        let path = self.config.socket.to_string_lossy();
        let client_version =
            ClientVersion { major_version: version.0.into(), minor_version: version.1.into() };
        let client = bollard::Docker::connect_with_unix(
            &path,
            header_timeout.as_secs().max(1),
            &client_version,
        )
        .map_err(|source| self.error(operation, header_timeout, source))?;
        let names = self.names();
        Ok(client.with_request_modifier(move |mut request| {
            names.redirect(request.uri_mut());
            request
        }))
    }

    /// Makes one call with a time limit.
    async fn call<T, F>(
        &self,
        operation: &str,
        limit: Duration,
        call: impl FnOnce(bollard::Docker) -> F,
    ) -> Result<T, Error>
    where
        F: Future<Output = Result<T, bollard::errors::Error>>,
    {
        let client = self.client(operation, limit).await?;
        match tokio::time::timeout(limit, call(client)).await {
            Ok(Ok(answer)) => Ok(answer),
            Ok(Err(source)) => Err(self.error(operation, limit, source)),
            Err(_) => Err(self.timed_out(operation, limit)),
        }
    }

    /// Builds the error for an unreachable engine. Also clears the cached engine details, in case the engine is being
    /// replaced.
    fn unreachable(&self, operation: &str, reason: String) -> Error {
        self.forget_engine();
        Error::Unreachable { endpoint: self.endpoint(), operation: operation.to_owned(), reason }
    }

    fn timed_out(&self, operation: &str, after: Duration) -> Error {
        Error::TimedOut { endpoint: self.endpoint(), operation: operation.to_owned(), after }
    }

    fn error(&self, operation: &str, limit: Duration, source: bollard::errors::Error) -> Error {
        use bollard::errors::Error as Engine;
        let refused = |status, message: &str| Error::Refused {
            operation: operation.to_owned(),
            status,
            message: message.trim().to_owned(),
        };
        match source {
            Engine::DockerResponseServerError { status_code, message } => {
                self.handle_version_error(status_code, &message);
                refused(status_code, &message)
            }
            Engine::DockerStreamError { error } => refused(500, &error),
            Engine::RequestTimeoutError => self.timed_out(operation, limit),
            Engine::SocketNotFoundError(path) => {
                self.unreachable(operation, format!("there is no socket `{path}`"))
            }
            other @ (Engine::JsonDataError { .. }
            | Engine::JsonSerdeError { .. }
            | Engine::StrParseError { .. }) => {
                Error::Malformed { operation: operation.to_owned(), message: other.to_string() }
            }
            other => self.unreachable(operation, chain(&other)),
        }
    }
}

/// Formats an error and all its causes on one line. The innermost cause is usually the most informative.
fn chain(error: &dyn std::error::Error) -> String {
    let mut text = error.to_string();
    let mut cause = error.source();
    while let Some(source) = cause {
        let part = source.to_string();
        if !text.contains(&part) {
            text.push_str(": ");
            text.push_str(&part);
        }
        cause = source.source();
    }
    text
}

/// Converts the engine's 404 into [`Error::UnknownContainer`], unless the 404 refers to another object, such as a
/// network.
fn unknown_container(name: &str) -> impl FnOnce(Error) -> Error {
    move |error| match error {
        Error::Refused { status: 404, message, .. } if is_about_container(&message) => {
            Error::UnknownContainer { name: name.to_owned() }
        }
        other => other,
    }
}

/// Whether the engine's error message says that a container does not exist.
///
/// Source: moby/moby: daemon/container.go (`containerNotFound`), daemon/errors.go.
fn is_about_container(message: &str) -> bool {
    message.to_ascii_lowercase().contains("no such container")
}

/// Treats an unknown container as success.
fn ignore_unknown(result: Result<(), Error>) -> Result<(), Error> {
    match result {
        Err(Error::Refused { status: 404, .. } | Error::UnknownContainer { .. }) => Ok(()),
        other => other,
    }
}

fn found(summary: ContainerSummary) -> Option<FoundContainer> {
    let name = summary.names?.into_iter().next()?.trim_start_matches('/').to_owned();
    let state = match summary.state? {
        ContainerSummaryStateEnum::CREATED => FoundState::Created,
        ContainerSummaryStateEnum::RUNNING
        | ContainerSummaryStateEnum::PAUSED
        | ContainerSummaryStateEnum::RESTARTING
        | ContainerSummaryStateEnum::STOPPING => FoundState::Running,
        ContainerSummaryStateEnum::EXITED
        | ContainerSummaryStateEnum::STOPPED
        | ContainerSummaryStateEnum::REMOVING
        | ContainerSummaryStateEnum::DEAD
        | ContainerSummaryStateEnum::EMPTY => FoundState::Exited,
    };
    Some(FoundContainer {
        name,
        labels: summary.labels.unwrap_or_default().into_iter().collect(),
        state,
    })
}

impl Docker {
    async fn wait_for_exit(&self, name: &str) -> Exit {
        let operation = format!("wait for container `{name}`");
        let mut backoff = Backoff::up_to(self.config.retry_pause);
        loop {
            let attempt_start = tokio::time::Instant::now();
            if let Ok(client) = self.client(&operation, self.config.call_timeout).await {
                let options = WaitContainerOptionsBuilder::new().condition("not-running").build();
                // Ignore the result of the wait request. The code below reads the exit status from the container's
                // state instead, because the state also shows OOM kills.
                let _ended_or_broken = client.wait_container(name, Some(options)).next().await;
            }
            match self.exit(name).await {
                Ok(Some(exit)) => {
                    self.return_name(name).await;
                    return exit;
                }
                Ok(None) => {}
                Err(Error::UnknownContainer { .. }) => return Exit::Vanished,
                Err(error) => {
                    tracing::debug!(container.name = %name, "cannot tell whether `{name}` is still running: {error}")
                }
            }
            backoff.next(attempt_start.elapsed()).await;
        }
    }
}

/// Back-off for polling the engine. Delays start short, since the engine usually updates its state within moments.
struct Backoff {
    next: Duration,
    max_delay: Duration,
}

impl Backoff {
    const FIRST: Duration = Duration::from_millis(20);

    fn up_to(max_delay: Duration) -> Self {
        Self { next: Self::FIRST.min(max_delay), max_delay }
    }

    /// Waits before the next attempt. `attempt` is the duration of the previous attempt. The delay grows while attempts
    /// fail quickly, and resets after an attempt that lasted longer than `max_delay`.
    async fn next(&mut self, attempt: Duration) {
        if attempt > self.max_delay {
            *self = Self::up_to(self.max_delay);
        }
        tokio::time::sleep(self.next).await;
        self.next = self.next.saturating_mul(2).min(self.max_delay);
    }
}

impl Containerizer for Docker {
    fn has_network<'a>(&'a self, name: &'a str) -> BoxFuture<'a, Result<bool, Error>> {
        self.at_network("look up", http::Method::GET, name).boxed()
    }

    fn probe(&self) -> BoxFuture<'_, Result<EngineInfo, Error>> {
        self.identify(self.config.call_timeout.min(Duration::from_secs(10))).boxed()
    }

    fn pull<'a>(&'a self, request: &'a Pull<'a>) -> BoxFuture<'a, Result<PullOutcome, Error>> {
        self.pull_image(request).boxed()
    }

    fn create<'a>(&'a self, spec: &'a ContainerSpec) -> BoxFuture<'a, Result<(), Error>> {
        async move {
            self.seed_volumes(spec).await?;
            match spec.options.has_mesos_defaults {
                true => self.create_container(&self.with_mesos_defaults(spec).await?).await?,
                false => self.create_container(spec).await?,
            }
            self.connect_networks(spec).await?;
            self.claim_name(spec).await
        }
        .boxed()
    }

    fn admit<'a>(
        &'a self,
        holder: &'a str,
        spec: &'a mut ProcessSpec,
    ) -> BoxFuture<'a, Result<(), Error>> {
        self.admit_command(holder, spec).boxed()
    }

    fn start<'a>(&'a self, name: &'a str) -> BoxFuture<'a, Result<(), Error>> {
        self.start_container(name).boxed()
    }

    fn inspect<'a>(&'a self, name: &'a str) -> BoxFuture<'a, Result<Inspection, Error>> {
        self.inspect_container(name).boxed()
    }

    fn resize<'a>(&'a self, name: &'a str, limits: Limits) -> BoxFuture<'a, Result<(), Error>> {
        self.resize_container(name, limits).boxed()
    }

    fn stop<'a>(&'a self, name: &'a str, grace: Duration) -> BoxFuture<'a, Result<(), Error>> {
        async move {
            let seconds = i32::try_from(grace.as_millis().div_ceil(1_000)).unwrap_or(i32::MAX);
            let options = StopContainerOptionsBuilder::new().t(seconds).build();
            let limit = grace.saturating_add(self.config.call_timeout);
            let operation = format!("stop container `{name}`");
            let stopped = self
                .staggered_call(&operation, limit, async |client| {
                    client.stop_container(name, Some(options)).await.map(drop)
                })
                .await;
            ignore_unknown(stopped)
        }
        .boxed()
    }

    fn wait<'a>(&'a self, name: &'a str) -> BoxFuture<'a, Exit> {
        self.wait_for_exit(name).boxed()
    }

    fn remove<'a>(&'a self, name: &'a str) -> BoxFuture<'a, Result<(), Error>> {
        async move {
            Box::pin(self.keep_written_volumes(name)).await?;
            let options = RemoveContainerOptionsBuilder::new().force(true).v(true).build();
            let operation = format!("remove container `{name}`");
            let removed = self
                .call(&operation, self.config.call_timeout, async |client| {
                    client.remove_container(name, Some(options)).await
                })
                .await;
            self.forget(name);
            ignore_unknown(removed).inspect(|()| self.config.names.forget(name))
        }
        .boxed()
    }

    fn containers<'a>(
        &'a self,
        label: &'a str,
        value: &'a str,
    ) -> BoxFuture<'a, Result<Vec<FoundContainer>, Error>> {
        async move {
            let filters = [("label".to_owned(), vec![format!("{label}={value}")])].into();
            let options = ListContainersOptionsBuilder::new().all(true).filters(&filters).build();
            let summaries = self
                .call("list containers", self.config.call_timeout, async |client| {
                    client.list_containers(Some(options)).await
                })
                .await?;
            let known = |it: ContainerSummary| {
                let id = it.id.clone();
                Some(self.config.names.recognise(found(it)?, id))
            };
            Ok(summaries.into_iter().filter_map(known).collect())
        }
        .boxed()
    }

    fn run_hook<'a>(&'a self, name: &'a str, hook: &'a Hook) -> BoxFuture<'a, Result<i64, Error>> {
        self.exec(name, task_access::hook_config(hook)).boxed()
    }

    fn ended<'a>(&'a self, name: &'a str) -> BoxFuture<'a, Result<Option<Timestamp>, Error>> {
        self.end(name).boxed()
    }

    fn copy_output<'a>(
        &'a self,
        name: &'a str,
        sandbox: &'a Path,
    ) -> BoxFuture<'a, Result<(), Error>> {
        self.copy_until_ended(name, sandbox).boxed()
    }
}
