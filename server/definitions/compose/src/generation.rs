//! Whether a project has the present behaviour or the former one, and what the cluster runs of it.
//!
//! **Invariant:** a project changes its generation only forwards, and only on request.

use serde_json::Value;
use wire::marathon::additions::SERVICE;

use crate::Input;

/// Marks each member of a project that has the present behaviour.
pub const GENERATION_LABEL: &str = "EKIDEN_COMPOSE";
pub(crate) const GENERATION: &str = "2";

/// Whether images and files can be brought into the cluster.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Store {
    /// The caller uploads nothing, so whatever needs the store is refused.
    Unused,
    /// It takes nothing now. Definitions name it only where they must, and the caller refuses what it lacks.
    Unavailable,
    Available,
}

impl Input<'_> {
    /// Whether the project has members in the cluster, and none with the present behaviour.
    pub fn is_former(&self) -> bool {
        self.members().next().is_some() && !self.has_mark()
    }

    /// Whether the translation has the present behaviour.
    pub fn is_current(&self) -> bool {
        match self.store {
            Store::Unused => false,
            Store::Unavailable => self.has_mark(),
            Store::Available => self.adopt || !self.is_former(),
        }
    }

    /// Whether the services get Docker's lifetimes, names, ports and networks.
    pub fn is_like_docker(&self) -> bool {
        let has_service = |it: &Value| task_of(it)[SERVICE].is_object();
        self.members().any(has_service)
            || (self.knows_services && (self.adopt || self.members().next().is_none()))
    }

    /// The definition that the cluster has of a service, by the last part of its id.
    pub fn member(&self, name: &str) -> Option<&Value> {
        self.deployed.get(name).or(self.deployed_jobs.get(name))
    }

    pub(crate) fn members(&self) -> impl Iterator<Item = &Value> {
        self.deployed.values().chain(self.deployed_jobs.values())
    }

    fn has_mark(&self) -> bool {
        self.members().any(|it| it["labels"][GENERATION_LABEL].is_string())
    }
}

/// The members that say what runs: those of an app, or of the task of a job.
pub fn task_of(definition: &Value) -> &Value {
    definition.get("task").unwrap_or(definition)
}

/// What would change for a service if its project took on the present behaviour.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum Difference {
    /// Its image would be pinned, and the `VOLUME`s of an app would last.
    Pinned,
    /// Its instances would get lasting host names, and Compose's labels.
    Numbered,
    /// It would stay on its machine, because of this path.
    Stays(String),
    /// Its image would be built unless a registry has it.
    Built,
    /// Its published ports would be claimed, on the balancers or else on its machine.
    Ports,
    /// Its networks would be closed to each other, and its names would come from the name server.
    Zoned,
    /// This key would take effect.
    Honoured(&'static str),
    /// Its limit of memory would no longer be reserved.
    LimitOnly,
    /// Its `restart`, its health check and its `depends_on` would work as under Docker.
    Lifetime,
    /// This path would be a volume that gets the user's files.
    Writable(String),
    /// This path would keep its modes and owners.
    AsItIs(String),
}
