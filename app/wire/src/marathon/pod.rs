//! A pod, in requests and responses alike: containers that run together on one agent, and share a network and volumes.
//!
//! Every member is optional in a request, `null` counts as absent, and unknown members are ignored.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::number::whole;
use super::{
    ExecCommand, LinuxInfo, PersistentVolume, PostedFetch, PostedNetwork,
    PostedUnreachableStrategy, PostedUpgradeStrategy,
};

/// Body of `POST /v2/pods` and `PUT /v2/pods/{id}`, and their answer.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct Pod {
    #[serde(skip_serializing_if = "Option::is_none")]
    pub id: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub labels: Option<BTreeMap<String, String>>,
    /// Set by the server and ignored in requests.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub version: Option<String>,
    /// The user of the containers that name none.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub user: Option<String>,
    /// Variables of all containers. Each value is a string or `{"secret": name}`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub environment: Option<BTreeMap<String, Value>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub containers: Option<Vec<PodContainer>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub secrets: Option<Value>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub volumes: Option<Vec<PodVolume>>,
    /// The host's by default.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub networks: Option<Vec<PostedNetwork>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub scaling: Option<PodScaling>,
    /// Whether every agent that meets the constraints runs one instance. One of the [`additions`](super::additions).
    #[serde(skip_serializing_if = "Option::is_none")]
    pub on_every_agent: Option<bool>,
    /// Refused, since only apps scale themselves.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub autoscale: Option<Value>,
    /// Refused, since the domains of a pod are added to it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub domains: Option<Value>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub scheduling: Option<PodScheduling>,
    /// Apps, pods or groups that must be running first. The original Marathon has this only for apps.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub dependencies: Option<Vec<String>>,
    /// What an instance takes besides its containers.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub executor_resources: Option<PodResources>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub role: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub linux_info: Option<LinuxInfo>,
    /// Whether each container may use the memory of the whole pod.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub legacy_shared_cgroups: Option<bool>,
}

/// An element of a pod's `containers`.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct PodContainer {
    #[serde(skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    /// Without it, the image's own command runs.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub exec: Option<PodExec>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub resources: Option<PodResources>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub resource_limits: Option<Value>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub endpoints: Option<Vec<PodEndpoint>>,
    /// Without it, the command runs on the agent itself.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub image: Option<PodImage>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub environment: Option<BTreeMap<String, Value>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub user: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub health_check: Option<PodCheck>,
    /// Its result is only reported.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub check: Option<PodCheck>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub volume_mounts: Option<Vec<PodVolumeMount>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub artifacts: Option<Vec<PostedFetch>>,
    /// The text of each config file, by its path. One of the [`additions`](super::additions).
    #[serde(skip_serializing_if = "Option::is_none")]
    pub config_files: Option<BTreeMap<String, String>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub labels: Option<BTreeMap<String, String>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub lifecycle: Option<PodLifecycle>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub tty: Option<bool>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub linux_info: Option<LinuxInfo>,
}

/// The command of a container or of a check.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct PodExec {
    #[serde(skip_serializing_if = "Option::is_none")]
    pub command: Option<ExecCommand>,
    /// Whether `argv` replaces the image's entrypoint instead of following it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub override_entrypoint: Option<bool>,
}

/// Amounts of resources. Memory and disk are in MiB.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct PodResources {
    #[serde(skip_serializing_if = "Option::is_none")]
    pub cpus: Option<f64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub mem: Option<f64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub disk: Option<f64>,
    #[serde(deserialize_with = "whole", skip_serializing_if = "Option::is_none")]
    pub gpus: Option<i64>,
}

/// A port of a container.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct PodEndpoint {
    /// Unique within the pod.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    #[serde(deserialize_with = "whole", skip_serializing_if = "Option::is_none")]
    pub container_port: Option<i64>,
    /// 0 means any port from the offer.
    #[serde(deserialize_with = "whole", skip_serializing_if = "Option::is_none")]
    pub host_port: Option<i64>,
    /// The port at the load balancers; 0 lets Marathon assign one. The original Marathon has this only for apps.
    #[serde(deserialize_with = "whole", skip_serializing_if = "Option::is_none")]
    pub service_port: Option<i64>,
    /// `tcp`, `udp`, or both.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub protocol: Option<Vec<String>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub labels: Option<BTreeMap<String, String>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub network_names: Option<Vec<String>>,
}

/// The image of a container.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct PodImage {
    /// `DOCKER`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub kind: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub id: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub force_pull: Option<bool>,
    /// `{"secret": name}`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub pull_config: Option<Value>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub labels: Option<BTreeMap<String, String>>,
}

/// A health check or a check, with one of `http`, `tcp` and `exec`.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct PodCheck {
    #[serde(skip_serializing_if = "Option::is_none")]
    pub http: Option<PodProbe>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub tcp: Option<PodProbe>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub exec: Option<PodExec>,
    /// Only for a health check.
    #[serde(deserialize_with = "whole", skip_serializing_if = "Option::is_none")]
    pub grace_period_seconds: Option<i64>,
    #[serde(deserialize_with = "whole", skip_serializing_if = "Option::is_none")]
    pub interval_seconds: Option<i64>,
    /// Only for a health check.
    #[serde(deserialize_with = "whole", skip_serializing_if = "Option::is_none")]
    pub max_consecutive_failures: Option<i64>,
    #[serde(deserialize_with = "whole", skip_serializing_if = "Option::is_none")]
    pub timeout_seconds: Option<i64>,
    #[serde(deserialize_with = "whole", skip_serializing_if = "Option::is_none")]
    pub delay_seconds: Option<i64>,
}

/// Where a check connects.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct PodProbe {
    /// The name of one of the container's endpoints.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub endpoint: Option<String>,
    /// Only for HTTP.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub path: Option<String>,
    /// `HTTP` or `HTTPS`; only for HTTP.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub scheme: Option<String>,
}

/// Where a container sees a volume of its pod.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct PodVolumeMount {
    #[serde(skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub mount_path: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub read_only: Option<bool>,
}

/// A volume of a pod. With only a name, it is an empty folder that lasts as long as one run of an instance.
///
/// Compat: Marathon ignores unknown members here too, so that a misspelt `persistent` loses the data.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default, deny_unknown_fields)]
pub struct PodVolume {
    #[serde(skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    /// A path on the agent.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub host: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub persistent: Option<PersistentVolume>,
    /// The name of a secret, which is mounted as a file.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub secret: Option<String>,
}

/// `lifecycle` of a container.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct PodLifecycle {
    /// Time between SIGTERM and SIGKILL.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub kill_grace_period_seconds: Option<f64>,
}

/// `scaling` of a pod.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct PodScaling {
    /// `fixed`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub kind: Option<String>,
    #[serde(deserialize_with = "whole", skip_serializing_if = "Option::is_none")]
    pub instances: Option<i64>,
}

/// `scheduling` of a pod.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct PodScheduling {
    #[serde(skip_serializing_if = "Option::is_none")]
    pub backoff: Option<PodBackoff>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub upgrade: Option<PostedUpgradeStrategy>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub placement: Option<PodPlacement>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub kill_selection: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub unreachable_strategy: Option<PostedUnreachableStrategy>,
}

/// The delay between launches after failures, in seconds.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct PodBackoff {
    #[serde(skip_serializing_if = "Option::is_none")]
    pub backoff: Option<f64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub backoff_factor: Option<f64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub max_launch_delay: Option<f64>,
}

/// Where the instances of a pod may run.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct PodPlacement {
    #[serde(skip_serializing_if = "Option::is_none")]
    pub constraints: Option<Vec<PodConstraint>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub accepted_resource_roles: Option<Vec<String>>,
}

/// A placement constraint.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct PodConstraint {
    #[serde(skip_serializing_if = "Option::is_none")]
    pub field_name: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub operator: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub value: Option<String>,
}
