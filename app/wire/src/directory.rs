//! The addresses of a cluster's leader, agents, frameworks and tasks. The leading master streams them to `ekiden dns`.

use std::net::{IpAddr, SocketAddr};

use serde::{Deserialize, Serialize};

/// `GET` streams one [`Update`] per line, twice a second, for as long as the responding master is the leader.
pub const PATH: &str = "/ekiden/v1/directory";

/// One line of the stream, listing the directory changes since the previous line.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Update {
    /// Whether this is the first line, which lists everything that the master knows.
    pub is_first: bool,
    /// Added, updated and removed entries. `None` removes the entry with that key, if it exists.
    pub changes: Vec<(Key, Option<Entry>)>,
    /// Agents that have not re-registered since the leader changed. The master does not know their tasks yet.
    pub awaited_agents: Vec<String>,
}

/// Identifies an entry.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Key {
    /// The leading master.
    Leader,
    /// The agent with this id.
    Agent(String),
    /// The framework with this id.
    Framework(String),
    /// A task, identified by framework id and task id.
    Task(String, String),
}

/// A master, agent, framework or task with its address.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Entry {
    /// The API of the leading master.
    Leader(SocketAddr),
    /// The API of an agent.
    Agent(SocketAddr),
    /// A framework.
    Framework {
        /// The name that the framework subscribed with.
        name: String,
        /// Host name or address of the scheduler's machine; may be empty.
        hostname: String,
    },
    /// A running task.
    Task(Box<Task>),
}

/// A running task.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Task {
    /// Its id.
    pub id: String,
    /// Its name.
    pub name: String,
    /// The name of its framework.
    pub framework: String,
    /// The id of its agent.
    pub agent_id: String,
    /// The address of its agent.
    pub agent_ip: IpAddr,
    /// The addresses of its container.
    pub container_ips: Vec<IpAddr>,
    /// The agent ports allocated to the task.
    pub host_ports: Vec<u16>,
    /// The name in its `DiscoveryInfo`.
    pub discovery_name: Option<String>,
    /// The ports in its `DiscoveryInfo`.
    pub discovery_ports: Vec<Port>,
}

/// A port that a task advertises for service discovery.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Port {
    /// Its number.
    pub number: u16,
    /// Its name; may be empty.
    pub name: String,
    /// Usually `tcp` or `udp`; empty for both.
    pub protocol: String,
}
