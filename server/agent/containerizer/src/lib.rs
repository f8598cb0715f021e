//! Container engines behind one trait, [`Containerizer`].
//!
//! [`Docker`] drives a Docker engine through its API. [`Process`] runs commands without an image as plain process
//! trees, each under its own executor. [`Engines`] has the engine for each kind of container.
//! [`NoOp`] starts nothing; it exists for benchmarks and simulations.
//!
//! Each call is one step of a launch or a kill and can be repeated: it succeeds if the step is already done. The
//! agent decides on the order of the steps, and `agent-core` journals each step before it is taken. The state of a
//! container is kept by its engine; whatever is cached here may be lost in a restart.
#![forbid(unsafe_code)]

pub mod account;
mod docker;
mod engines;
mod error;
mod fetcher;
mod noop;
mod process;
mod session;
mod task_access;
mod task_network;
mod usage;
mod warden;

use std::path::Path;
use std::time::Duration;

use agent_core::container::{ContainerSpec, Exit, FoundContainer, Inspection, Limits, ProcessSpec};
use futures_util::future::BoxFuture;
use model::Timestamp;
use model::hooks::Hook;

pub use crate::docker::{
    Attachment, BridgeNetwork, Caveat, CredentialFiles, Docker, DockerConfig, Gates, KeptOutput,
    LocalImage, Names, OutputLimit, Removal, mark_incomplete,
};
pub use crate::engines::Engines;
pub use crate::error::Error;
pub use crate::fetcher::{FetchError, Fetcher, FetcherConfig, Owner};
pub use crate::noop::NoOp;
pub use crate::process::{Process, ProcessConfig};
pub use crate::session::{Output, Session, SessionControl, Signal, WaitStatus};
pub use crate::task_access::{TaskAccess, TaskAccessByKind};
pub use crate::task_network::TaskNetwork;
pub use crate::usage::{Meter, Usage, machine_traffic};
pub use crate::warden::{Pause, Warden};
pub use executor::sandbox;

/// What an engine reports about itself.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct EngineInfo {
    /// Version of the engine, e.g. `20.10.24`.
    pub version: String,
    /// Version of the engine's API, e.g. `1.41`.
    pub api_version: String,
}

/// A request to pull an image.
#[derive(Clone, Copy)]
pub struct Pull<'a> {
    /// The image reference, as the framework wrote it.
    pub image: &'a str,
    /// Whether to pull the image even if it is present.
    pub force: bool,
    /// The platform to pull the image for, such as `linux/arm64`. Defaults to the engine's own platform.
    pub platform: Option<&'a str>,
    /// The task's sandbox, which may contain credentials.
    pub sandbox: &'a Path,
    /// The text of a Docker `config.json` that comes before all other credentials.
    pub credentials: Option<&'a str>,
    /// Called from time to time with a readable line about the progress.
    pub progress: &'a (dyn Fn(String) + Send + Sync),
}

impl<'a> Pull<'a> {
    /// A pull that reports no progress.
    #[must_use]
    pub fn quiet(image: &'a str, force: bool, sandbox: &'a Path) -> Self {
        Self { image, force, platform: None, sandbox, credentials: None, progress: &|_| {} }
    }
}

impl std::fmt::Debug for Pull<'_> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Pull")
            .field("image", &self.image)
            .field("force", &self.force)
            .finish_non_exhaustive()
    }
}

/// The outcome of a pull.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum PullOutcome {
    /// Nothing was downloaded: the image was already present, or the registry had no newer version.
    Nothing,
    /// A new image was downloaded.
    Image,
}

/// An engine that runs containers for one agent.
///
/// Dropping the future of a call does not cancel the operation: the engine may still finish it.
pub trait Containerizer: std::fmt::Debug + Send + Sync + 'static {
    /// Asks the engine for its version; fails if no engine answers.
    fn probe(&self) -> BoxFuture<'_, Result<EngineInfo, Error>>;

    /// Makes sure that the image is present: pulls it if it is missing or if `request` forces a pull.
    fn pull<'a>(&'a self, request: &'a Pull<'a>) -> BoxFuture<'a, Result<PullOutcome, Error>>;

    /// Creates the container without starting it; does nothing if this agent has already created it.
    fn create<'a>(&'a self, spec: &'a ContainerSpec) -> BoxFuture<'a, Result<(), Error>>;

    /// Prepares a command task's process without starting the process. Does nothing if the process has already been
    /// prepared.
    fn create_process<'a>(&'a self, spec: &'a ProcessSpec) -> BoxFuture<'a, Result<(), Error>> {
        let _ = spec;
        Box::pin(async { Err(Error::Unsupported { what: "commands without a container" }) })
    }

    /// Adds to a command what it needs to enter the namespaces of the running container `holder`.
    fn admit<'a>(
        &'a self,
        holder: &'a str,
        spec: &'a mut ProcessSpec,
    ) -> BoxFuture<'a, Result<(), Error>> {
        let _ = (holder, spec);
        Box::pin(async { Ok(()) })
    }

    /// Starts a created container; does nothing if it is running or has ended.
    fn start<'a>(&'a self, name: &'a str) -> BoxFuture<'a, Result<(), Error>>;

    /// Returns the engine's description of a container.
    fn inspect<'a>(&'a self, name: &'a str) -> BoxFuture<'a, Result<Inspection, Error>>;

    /// Changes the limits of a container. Succeeds if the container has ended or is unknown. The calls for one container
    /// must not overlap.
    ///
    /// The hard memory limit is only ever raised, since lowering it could kill the container. The soft limit becomes the
    /// reservation, or else the hard limit that is asked for.
    fn resize<'a>(&'a self, name: &'a str, limits: Limits) -> BoxFuture<'a, Result<(), Error>>;

    /// Asks the container to stop, kills it after `grace`, and returns once it has ended. Succeeds if the container
    /// has already ended or is unknown.
    fn stop<'a>(&'a self, name: &'a str, grace: Duration) -> BoxFuture<'a, Result<(), Error>>;

    /// Waits until the container has ended, even if the engine restarts in the meantime.
    fn wait<'a>(&'a self, name: &'a str) -> BoxFuture<'a, Exit>;

    /// Removes an ended container and its anonymous volumes; succeeds if the container is unknown.
    fn remove<'a>(&'a self, name: &'a str) -> BoxFuture<'a, Result<(), Error>>;

    /// Lists the containers whose `label` has this `value`, including containers that have ended.
    fn containers<'a>(
        &'a self,
        label: &'a str,
        value: &'a str,
    ) -> BoxFuture<'a, Result<Vec<FoundContainer>, Error>>;

    /// Runs a hook in a running container, and returns its exit status. Dropping the future kills the hook.
    fn run_hook<'a>(&'a self, name: &'a str, hook: &'a Hook) -> BoxFuture<'a, Result<i64, Error>> {
        let _ = (name, hook);
        Box::pin(async { Err(Error::Unsupported { what: "hooks" }) })
    }

    /// When the container ended; `None` if it has not ended, or the engine does not know.
    fn ended<'a>(&'a self, name: &'a str) -> BoxFuture<'a, Result<Option<Timestamp>, Error>> {
        let _ = name;
        Box::pin(async { Ok(None) })
    }

    /// Copies the container's output to `stdout` and `stderr` in `sandbox` until the container has ended and
    /// everything is copied.
    ///
    /// Output that is already in the files is not written again, even if another process wrote it.
    fn copy_output<'a>(
        &'a self,
        name: &'a str,
        sandbox: &'a Path,
    ) -> BoxFuture<'a, Result<(), Error>>;

    /// Whether the engine has a network with this name.
    fn has_network<'a>(&'a self, _name: &'a str) -> BoxFuture<'a, Result<bool, Error>> {
        Box::pin(std::future::ready(Ok(false)))
    }
}
