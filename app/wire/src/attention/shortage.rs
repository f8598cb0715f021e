//! Why an instance finds no place.

use serde::{Deserialize, Serialize};

use super::Resource;

/// Why no agent takes an instance.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(remote = "Self", rename_all = "snake_case")]
pub enum Shortage {
    /// No agent that is otherwise suitable has enough of a resource.
    TooLittle {
        /// Which.
        resource: Resource,
        /// What one instance needs.
        needed: f64,
        /// The most that one of them has free.
        most: f64,
        /// That agent.
        host: String,
        /// The other resources of which that agent has too little.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        also: Vec<Resource>,
    },
    /// An agent would have the disk, if the volumes that are kept there were deleted.
    KeptVolumes {
        /// That agent.
        host: String,
        /// What they take.
        size: f64,
    },
    /// No agent has free disks of the types and sizes that the persistent volumes need.
    NoDisk,
    /// An instance can run only where its volumes are.
    WithData {
        /// That agent.
        host: String,
        /// What it lacks there; `None` if the agent does not offer the volumes.
        why: Option<Box<Shortage>>,
    },
    /// Every agent should run an instance, and this one does not.
    MissingOn {
        /// That agent.
        host: String,
        /// What it lacks; `None` if it offers nothing.
        why: Option<Box<Shortage>>,
    },
    /// No agent offers a port that the app insists on.
    PortOutside {
        /// The port.
        port: u64,
        /// The lowest and the highest port on offer.
        offered: (u64, u64),
    },
    /// A port that the app insists on is taken on every agent.
    PortTaken {
        /// The port.
        port: u64,
    },
    /// Too few ports are free.
    Ports,
    /// The app allows one instance on each host, and each has one.
    OnEveryHost,
    /// No agent meets the constraints.
    Constraints {
        /// All of the app's, such as `rack:LIKE:b`.
        constraints: Vec<String>,
    },
    /// No agent has resources of a role that the app accepts.
    Role,
    /// With one more instance, its role would consume more than its quota allows.
    QuotaLimit {
        /// The role.
        role: String,
        /// The name of the resource, such as `cpus`.
        resource: String,
        /// What one instance needs.
        needed: f64,
        /// The most that the role gets.
        limit: f64,
    },
    /// The master does not let Marathon use its role.
    RoleRefused {
        /// The role.
        role: String,
    },
    /// No agent that is otherwise suitable has enough free GPUs.
    Gpus,
    /// The suitable agents have free GPUs, and the app's label keeps it away from those.
    SparesGpus,
    /// It needs a Docker engine, and no agent has one.
    NoDockerEngine,
    /// It runs a command without an image, and no agent does that.
    NoMesosContainerizer,
    /// The agents are more than one release older than the masters.
    AgentTooOld,
    /// A volume that it mounts does not exist, or not on the agent of its others.
    #[serde(rename = "no_lender")]
    NoVolume {
        /// The path of the volume, or the app that should have it.
        app: String,
    },
    /// It uses the network of an app that has no running instance where it could run itself.
    NoNetworkOf {
        /// That app.
        app: String,
    },
    /// The agents cannot set up the cluster's network.
    NoClusterNetwork,
    /// The agents are in another region than the master, and no constraint names a region.
    RemoteRegion,
    /// The only suitable agents are being drained, or are due for maintenance.
    Maintenance,
    /// No agent offers anything that the app may use.
    NoOffer,
}
crate::tagged!(Shortage, "kind");
