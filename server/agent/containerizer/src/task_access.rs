//! Gives checks and sessions access to running tasks: runs a command in a task's container, or locates its network.
//!
//! The default methods suit tasks that share everything with the agent; engines that isolate tasks override them.
//! [`TaskAccessByKind`] forwards each call to the engine that runs the container.

use std::sync::Arc;

use agent_core::container::{ContainerName, Kind};
use agent_core::session::SessionSpec;
use futures_util::future::BoxFuture;

use crate::{Error, Session, TaskNetwork};

/// Access to the running containers of an engine.
pub trait TaskAccess: std::fmt::Debug + Send + Sync + 'static {
    /// Runs a command in the container and returns its exit code.
    fn run<'a>(
        &'a self,
        name: &'a str,
        line: &'a [String],
        environment: &'a [(String, String)],
    ) -> BoxFuture<'a, Result<i64, Error>>;

    /// Starts a session in the container, and returns once its program runs.
    fn open<'a>(
        &'a self,
        name: &'a str,
        spec: &'a SessionSpec,
    ) -> BoxFuture<'a, Result<Session, Error>> {
        let _ = (name, spec);
        Box::pin(std::future::ready(Err(Error::Unsupported { what: "sessions" })))
    }

    /// Whether the engine holds up commands in the container for now, because it copies its files.
    fn is_held_up(&self, name: &str) -> bool {
        let _ = name;
        false
    }

    /// The network in which the container runs.
    fn network<'a>(&'a self, name: &'a str) -> BoxFuture<'a, Result<TaskNetwork, Error>> {
        let _ = name;
        Box::pin(std::future::ready(Ok(TaskNetwork::default())))
    }
}

/// Combines several engines, routing each call by the container's name.
#[derive(Debug, Clone, Default)]
pub struct TaskAccessByKind {
    /// Runs containers from images.
    pub docker: Option<Arc<dyn TaskAccess>>,
    /// Runs commands without an image.
    pub process: Option<Arc<dyn TaskAccess>>,
}

impl TaskAccessByKind {
    fn engine_for(&self, name: &str) -> Result<&dyn TaskAccess, Error> {
        let engine = ContainerName::parse(name).and_then(|name| match name.kind() {
            Kind::Docker => self.docker.as_deref(),
            Kind::Process => self.process.as_deref(),
        });
        engine.ok_or_else(|| Error::UnknownContainer { name: name.to_owned() })
    }
}

impl TaskAccess for TaskAccessByKind {
    fn run<'a>(
        &'a self,
        name: &'a str,
        line: &'a [String],
        environment: &'a [(String, String)],
    ) -> BoxFuture<'a, Result<i64, Error>> {
        Box::pin(async move { self.engine_for(name)?.run(name, line, environment).await })
    }

    fn open<'a>(
        &'a self,
        name: &'a str,
        spec: &'a SessionSpec,
    ) -> BoxFuture<'a, Result<Session, Error>> {
        Box::pin(async move { self.engine_for(name)?.open(name, spec).await })
    }

    fn is_held_up(&self, name: &str) -> bool {
        self.engine_for(name).is_ok_and(|it| it.is_held_up(name))
    }

    fn network<'a>(&'a self, name: &'a str) -> BoxFuture<'a, Result<TaskNetwork, Error>> {
        Box::pin(async move { self.engine_for(name)?.network(name).await })
    }
}
