//! Responses of `GET /v2/pods/::status` and `GET /v2/pods/{id}::status`.

use serde::{Deserialize, Serialize};

use super::{LocalVolume, Pod, PodResources};

/// A pod with its instances. In an earlier version of a group it has only `id` and `spec`.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct PodStatus {
    pub id: String,
    pub spec: Pod,
    /// `STABLE`, `DEGRADED` or `TERMINAL`.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub status: String,
    #[serde(skip_serializing_if = "String::is_empty")]
    pub status_since: String,
    pub instances: Vec<PodInstanceStatus>,
    /// The last failure, if there was one.
    pub termination_history: Vec<PodTermination>,
    #[serde(skip_serializing_if = "String::is_empty")]
    pub last_updated: String,
    #[serde(skip_serializing_if = "String::is_empty")]
    pub last_changed: String,
}

/// An instance of a pod.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct PodInstanceStatus {
    pub id: String,
    /// `PENDING`, `STAGING`, `STABLE`, `DEGRADED` or `TERMINAL`.
    pub status: String,
    pub status_since: String,
    /// Always empty.
    pub conditions: Vec<StatusCondition>,
    pub agent_hostname: String,
    pub agent_id: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub agent_region: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub agent_zone: Option<String>,
    /// Those of its containers and its executor together.
    pub resources: PodResources,
    pub networks: Vec<NetworkStatus>,
    pub containers: Vec<ContainerStatus>,
    /// The path of the version that it runs.
    pub spec_reference: String,
    pub local_volumes: Vec<LocalVolume>,
    pub last_updated: String,
    pub last_changed: String,
    pub role: String,
}

/// The addresses of an instance.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct NetworkStatus {
    #[serde(skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    pub addresses: Vec<String>,
}

/// A container of an instance.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct ContainerStatus {
    pub name: String,
    /// The state of its task, such as `TASK_RUNNING`.
    pub status: String,
    pub status_since: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub message: Option<String>,
    /// `healthy` if it has a health check, and `check` once its check has a result.
    pub conditions: Vec<StatusCondition>,
    /// The id of its task.
    pub container_id: String,
    pub endpoints: Vec<EndpointStatus>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub resources: Option<PodResources>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub termination: Option<ContainerTermination>,
    pub last_updated: String,
    pub last_changed: String,
}

/// Something that is known about a container.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct StatusCondition {
    pub name: String,
    pub last_changed: String,
    pub last_updated: String,
    pub value: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
}

/// A port of a container.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct EndpointStatus {
    pub name: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub allocated_host_port: Option<u16>,
    /// Only for the endpoint that the health check probes.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub healthy: Option<bool>,
}

/// Why a container has ended.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct ContainerTermination {
    #[serde(skip_serializing_if = "Option::is_none")]
    pub message: Option<String>,
}

/// A run that has failed.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct PodTermination {
    #[serde(rename = "instanceID")]
    pub instance_id: String,
    pub started_at: String,
    pub terminated_at: String,
    pub message: String,
    pub containers: Vec<EndedContainer>,
}

/// The container that made a run fail.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct EndedContainer {
    pub container_id: String,
    pub last_known_state: String,
    pub termination: ContainerTermination,
}
