//! The engines of one agent, by the kind of container that each runs.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use agent_core::container::{ContainerSpec, Exit, FoundContainer, Inspection, Kind, Limits};
use futures_util::FutureExt;
use futures_util::future::{BoxFuture, err, ok, ready};

use crate::{Containerizer, EngineInfo, Error, Pull, PullOutcome};

/// The engines of one agent.
#[derive(Debug, Clone, Default)]
pub struct Engines {
    /// Runs containers from images.
    pub docker: Option<Arc<dyn Containerizer>>,
    /// Runs commands without an image.
    pub process: Option<Arc<dyn Containerizer>>,
}

impl Engines {
    /// The engine for one kind of container.
    #[must_use]
    pub fn of(&self, kind: Kind) -> &dyn Containerizer {
        let engine = match kind {
            Kind::Docker => &self.docker,
            Kind::Process => &self.process,
        };
        engine.as_deref().unwrap_or(&Disabled)
    }
}

/// Stands for an engine that is not enabled on this agent. It has no containers, and fails to create any.
#[derive(Debug)]
struct Disabled;

const NO_DOCKER: Error = Error::Unsupported { what: "Docker containers" };

impl Containerizer for Disabled {
    fn probe(&self) -> BoxFuture<'_, Result<EngineInfo, Error>> {
        err(NO_DOCKER).boxed()
    }

    fn pull<'a>(&'a self, _: &'a Pull<'a>) -> BoxFuture<'a, Result<PullOutcome, Error>> {
        err(NO_DOCKER).boxed()
    }

    fn create<'a>(&'a self, _: &'a ContainerSpec) -> BoxFuture<'a, Result<(), Error>> {
        err(NO_DOCKER).boxed()
    }

    fn start<'a>(&'a self, name: &'a str) -> BoxFuture<'a, Result<(), Error>> {
        err(Error::UnknownContainer { name: name.to_owned() }).boxed()
    }

    fn inspect<'a>(&'a self, name: &'a str) -> BoxFuture<'a, Result<Inspection, Error>> {
        err(Error::UnknownContainer { name: name.to_owned() }).boxed()
    }

    fn resize<'a>(&'a self, _: &'a str, _: Limits) -> BoxFuture<'a, Result<(), Error>> {
        ok(()).boxed()
    }

    fn stop<'a>(&'a self, _: &'a str, _: Duration) -> BoxFuture<'a, Result<(), Error>> {
        ok(()).boxed()
    }

    fn wait<'a>(&'a self, _: &'a str) -> BoxFuture<'a, Exit> {
        ready(Exit::Vanished).boxed()
    }

    fn remove<'a>(&'a self, _: &'a str) -> BoxFuture<'a, Result<(), Error>> {
        ok(()).boxed()
    }

    fn containers<'a>(
        &'a self,
        _: &'a str,
        _: &'a str,
    ) -> BoxFuture<'a, Result<Vec<FoundContainer>, Error>> {
        ok(Vec::new()).boxed()
    }

    fn copy_output<'a>(&'a self, _: &'a str, _: &'a Path) -> BoxFuture<'a, Result<(), Error>> {
        ok(()).boxed()
    }
}
