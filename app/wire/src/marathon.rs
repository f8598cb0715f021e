//! JSON types of Marathon's REST API (`/v2`, port 8080) and of its event stream.
//!
//! Requests ([`PostedApp`]) accept every format that Marathon 1.4 to 1.10 accepted. Responses ([`App`] and others)
//! include and omit the same members as Marathon 1.10, in the same order. Nothing is validated here: `run-spec`
//! converts a [`PostedApp`] to a run spec or to a list of validation errors.
//!
//! Source: d2iq-archive/marathon: docs/docs/rest-api/public/api/v2/types/*.raml.

pub mod additions;
mod app;
mod check;
mod container;
mod deployment;
mod error;
mod event;
mod fetch;
mod group;
mod health;
mod info;
mod number;
mod pod;
mod pod_status;
mod posted;
mod queue;
mod refusal_code;
mod stats;
mod task;
mod volume;

pub use app::{
    App, AppResponse, Apps, DeploymentRef, ExecutorResources, PortDefinition, TaskFailure,
    UnreachableStrategy, UnreachableWindow, UpgradeStrategy, VersionInfo, Versions,
};
pub use check::{
    Check, CheckResult, CommandCheckResult, ExecCheck, ExecCommand, HttpCheck, HttpCheckResult,
    PostedCheck, PostedExecCheck, PostedHttpCheck, PostedTcpCheck, TcpCheck, TcpCheckResult,
};
pub use container::{
    Container, Docker, IpcInfo, LinuxInfo, Network, Parameter, PortMapping, Seccomp, Volume,
};
pub use deployment::{
    Action, CurrentAction, Deployment, DeploymentPlan, DeploymentResult, DeploymentStep, Rollback,
};
pub use error::{ErrorBody, ErrorDetails, Violation};
pub use event::{
    AddHealthCheck, ApiPost, AppTerminated, DeploymentFailed, DeploymentInfo, DeploymentSuccess,
    Event, EventStreamAttached, FailedHealthCheck, FrameworkMessage, GroupChangeFailed,
    GroupChangeSuccess, HealthStatusChanged, InstanceChanged, InstanceHealthChanged, PodChanged,
    RemoveHealthCheck, SchedulerConnected, StatusUpdate, Subscription, UnhealthyInstanceKill,
    UnknownInstanceTerminated,
};
pub use fetch::{Fetch, PostedFetch};
pub use group::{DryRun, Group, PostedGroup};
pub use health::{
    CheckCommand, HealthCheck, HealthCheckResult, PostedHealthCheck, PostedReadinessCheck,
    ReadinessCheck, ReadinessCheckResult, ReadinessResponse,
};
pub use info::{Info, LeaderResponse};
pub use pod::{
    Pod, PodBackoff, PodCheck, PodConstraint, PodContainer, PodEndpoint, PodExec, PodImage,
    PodLifecycle, PodPlacement, PodProbe, PodResources, PodScaling, PodScheduling, PodVolume,
    PodVolumeMount,
};
pub use pod_status::{
    ContainerStatus, ContainerTermination, EndedContainer, EndpointStatus, NetworkStatus,
    PodInstanceStatus, PodStatus, PodTermination, StatusCondition,
};
pub use posted::{
    PostedApp, PostedContainer, PostedDocker, PostedIpAddress, PostedNetwork, PostedParameter,
    PostedPortDefinition, PostedPortMapping, PostedUnreachableStrategy, PostedUpgradeStrategy,
    PostedVolume,
};
pub use queue::{
    LaunchQueue, OffersSummary, QueueDelay, QueueItem, RejectStep, UnusedOffer, UnusedOfferDetails,
};
pub use refusal_code::RefusalCode;
pub use stats::{LifeTime, Stats, TaskCounts, TaskStats, TaskStatsByVersion};
pub use task::{IpAddress, Task, TaskResponse, Tasks};
pub use volume::{ExternalVolume, LocalVolume, PersistentVolume};

#[cfg(test)]
mod tests;
