//! Events of `GET /v2/events`.
//!
//! In JSON, every event has `eventType` and `timestamp` in addition to the fields specific to its type.

use serde::{Deserialize, Serialize};

use super::app::App;
use super::deployment::{DeploymentPlan, DeploymentStep};
use super::health::HealthCheck;
use super::task::IpAddress;

/// A Marathon event. Serialising it yields the whole JSON payload, including `eventType`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(tag = "eventType", rename_all = "snake_case")]
pub enum Event {
    /// An app was created or updated by a request.
    #[serde(rename = "api_post_event")]
    ApiPost(Box<ApiPost>),
    /// A pod was created by a request.
    #[serde(rename = "pod_created_event")]
    PodCreated(PodChanged),
    /// A pod was updated by a request.
    #[serde(rename = "pod_updated_event")]
    PodUpdated(PodChanged),
    /// A pod was deleted by a request.
    #[serde(rename = "pod_deleted_event")]
    PodDeleted(PodChanged),
    /// Mesos reported the state of a task.
    #[serde(rename = "status_update_event")]
    StatusUpdate(StatusUpdate),
    /// The condition or the goal of an instance changed.
    #[serde(rename = "instance_changed_event")]
    InstanceChanged(InstanceChanged),
    /// A task that belongs to no known instance has ended.
    #[serde(rename = "unknown_instance_terminated_event")]
    UnknownInstanceTerminated(UnknownInstanceTerminated),
    /// The overall health of an instance changed.
    #[serde(rename = "instance_health_changed_event")]
    InstanceHealthChanged(InstanceHealthChanged),
    /// An app version with a health check was added.
    #[serde(rename = "add_health_check_event")]
    AddHealthCheck(AddHealthCheck),
    /// An app with a health check was removed.
    #[serde(rename = "remove_health_check_event")]
    RemoveHealthCheck(RemoveHealthCheck),
    /// A health check failed outside the grace period.
    #[serde(rename = "failed_health_check_event")]
    FailedHealthCheck(FailedHealthCheck),
    /// The result of one health check of an instance changed.
    #[serde(rename = "health_status_changed_event")]
    HealthStatusChanged(HealthStatusChanged),
    /// An instance is being killed because a health check failed too often.
    #[serde(rename = "unhealthy_instance_kill_event")]
    UnhealthyInstanceKill(UnhealthyInstanceKill),
    /// All instances of a removed app have ended.
    #[serde(rename = "app_terminated_event")]
    AppTerminated(AppTerminated),
    /// The group tree changed.
    GroupChangeSuccess(GroupChangeSuccess),
    /// The group tree could not be changed.
    GroupChangeFailed(GroupChangeFailed),
    /// A deployment step started.
    DeploymentInfo(DeploymentInfo),
    /// A deployment step succeeded.
    DeploymentStepSuccess(DeploymentInfo),
    /// A deployment step failed.
    DeploymentStepFailure(DeploymentInfo),
    /// A deployment succeeded.
    DeploymentSuccess(DeploymentSuccess),
    /// A deployment was cancelled, overridden or rejected.
    DeploymentFailed(DeploymentFailed),
    /// Marathon registered with Mesos for the first time.
    #[serde(rename = "scheduler_registered_event")]
    SchedulerRegistered(SchedulerConnected),
    /// Marathon re-registered with Mesos.
    #[serde(rename = "scheduler_reregistered_event")]
    SchedulerReregistered(SchedulerConnected),
    /// The connection to Mesos was lost.
    #[serde(rename = "scheduler_disconnected_event")]
    SchedulerDisconnected {
        /// Time of the event.
        timestamp: String,
    },
    /// A client subscribed to the event stream.
    EventStreamAttached(EventStreamAttached),
    /// A client disconnected from the event stream.
    EventStreamDetached(EventStreamAttached),
    /// A callback URL was registered.
    #[serde(rename = "subscribe_event")]
    Subscribe(Subscription),
    /// A callback URL was removed.
    #[serde(rename = "unsubscribe_event")]
    Unsubscribe(Subscription),
    /// An executor sent a message to Marathon.
    #[serde(rename = "framework_message_event")]
    FrameworkMessage(FrameworkMessage),
}

impl Event {
    /// The deployment plan, if the event contains one.
    pub fn plan(&self) -> Option<&DeploymentPlan> {
        match self {
            Self::DeploymentInfo(event)
            | Self::DeploymentStepSuccess(event)
            | Self::DeploymentStepFailure(event) => Some(&event.plan),
            Self::DeploymentSuccess(event) => Some(&event.plan),
            Self::DeploymentFailed(event) => Some(&event.plan),
            _ => None,
        }
    }

    /// Like [`Self::plan`], for changing it.
    pub fn plan_mut(&mut self) -> Option<&mut DeploymentPlan> {
        match self {
            Self::DeploymentInfo(event)
            | Self::DeploymentStepSuccess(event)
            | Self::DeploymentStepFailure(event) => Some(&mut event.plan),
            Self::DeploymentSuccess(event) => Some(&mut event.plan),
            Self::DeploymentFailed(event) => Some(&mut event.plan),
            _ => None,
        }
    }

    /// Value of `eventType`, which is also sent as the name of the event.
    pub fn event_type(&self) -> &'static str {
        match self {
            Self::ApiPost(_) => "api_post_event",
            Self::PodCreated(_) => "pod_created_event",
            Self::PodUpdated(_) => "pod_updated_event",
            Self::PodDeleted(_) => "pod_deleted_event",
            Self::StatusUpdate(_) => "status_update_event",
            Self::InstanceChanged(_) => "instance_changed_event",
            Self::UnknownInstanceTerminated(_) => "unknown_instance_terminated_event",
            Self::InstanceHealthChanged(_) => "instance_health_changed_event",
            Self::AddHealthCheck(_) => "add_health_check_event",
            Self::RemoveHealthCheck(_) => "remove_health_check_event",
            Self::FailedHealthCheck(_) => "failed_health_check_event",
            Self::HealthStatusChanged(_) => "health_status_changed_event",
            Self::UnhealthyInstanceKill(_) => "unhealthy_instance_kill_event",
            Self::AppTerminated(_) => "app_terminated_event",
            Self::GroupChangeSuccess(_) => "group_change_success",
            Self::GroupChangeFailed(_) => "group_change_failed",
            Self::DeploymentInfo(_) => "deployment_info",
            Self::DeploymentStepSuccess(_) => "deployment_step_success",
            Self::DeploymentStepFailure(_) => "deployment_step_failure",
            Self::DeploymentSuccess(_) => "deployment_success",
            Self::DeploymentFailed(_) => "deployment_failed",
            Self::SchedulerRegistered(_) => "scheduler_registered_event",
            Self::SchedulerReregistered(_) => "scheduler_reregistered_event",
            Self::SchedulerDisconnected { .. } => "scheduler_disconnected_event",
            Self::EventStreamAttached(_) => "event_stream_attached",
            Self::EventStreamDetached(_) => "event_stream_detached",
            Self::Subscribe(_) => "subscribe_event",
            Self::Unsubscribe(_) => "unsubscribe_event",
            Self::FrameworkMessage(_) => "framework_message_event",
        }
    }
}

/// `pod_created_event`, `pod_updated_event` and `pod_deleted_event`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct PodChanged {
    /// Address of the client.
    pub client_ip: String,
    /// Path of the request.
    pub uri: String,
    /// The pod. The original Marathon does not send this.
    pub pod_id: String,
    /// When it happened.
    pub timestamp: String,
}

/// `api_post_event`.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct ApiPost {
    /// Address of the client.
    pub client_ip: String,
    /// Path of the request.
    pub uri: String,
    /// The stored app, without runtime fields.
    pub app_definition: App,
    /// Time of the event.
    pub timestamp: String,
}

/// `status_update_event`.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct StatusUpdate {
    /// Agent id; `""` if unknown.
    pub slave_id: String,
    /// Task id.
    pub task_id: String,
    /// Task state, such as `TASK_RUNNING`.
    pub task_status: String,
    /// Message of the update; `""` if there is none.
    pub message: String,
    /// App id.
    pub app_id: String,
    /// Host name of the agent.
    pub host: String,
    /// IP addresses of the container.
    pub ip_addresses: Vec<IpAddress>,
    /// Host ports.
    pub ports: Vec<u16>,
    /// Version of the app that the task is running.
    pub version: String,
    /// Time of the event.
    pub timestamp: String,
}

/// `instance_changed_event`.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct InstanceChanged {
    /// Instance id.
    pub instance_id: String,
    /// The new condition: `Scheduled`, `Provisioned`, `Staging`, `Starting`, `Running` and so on.
    pub condition: String,
    /// App id.
    pub run_spec_id: String,
    /// Agent id; `null` if the instance has no agent yet.
    pub agent_id: Option<String>,
    /// Host name of the agent; `null` if the instance has no agent yet.
    pub host: Option<String>,
    /// Version of the app.
    pub run_spec_version: String,
    /// Time of the event.
    pub timestamp: String,
}

/// `unknown_instance_terminated_event`.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct UnknownInstanceTerminated {
    /// Instance id.
    pub instance_id: String,
    /// App id.
    pub run_spec_id: String,
    /// Last condition of the instance.
    pub condition: String,
    /// Time of the event.
    pub timestamp: String,
}

/// `app_terminated_event`.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct AppTerminated {
    /// App id.
    pub app_id: String,
    /// Time of the event.
    pub timestamp: String,
}

/// `instance_health_changed_event`.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct InstanceHealthChanged {
    /// Instance id.
    pub instance_id: String,
    /// App id.
    pub run_spec_id: String,
    /// Whether the instance is now healthy; `null` while any health check has yet to return a result.
    pub healthy: Option<bool>,
    /// Version of the app.
    pub run_spec_version: String,
    /// Time of the event.
    pub timestamp: String,
}

/// `add_health_check_event`.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct AddHealthCheck {
    /// App id.
    pub app_id: String,
    /// The health check.
    pub health_check: HealthCheck,
    /// Time of the event.
    pub timestamp: String,
    /// Version of the app.
    pub version: String,
}

/// `remove_health_check_event`.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct RemoveHealthCheck {
    /// App id.
    pub app_id: String,
    /// Time of the event.
    pub timestamp: String,
}

/// `failed_health_check_event`.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct FailedHealthCheck {
    /// App id.
    pub app_id: String,
    /// The health check.
    pub health_check: HealthCheck,
    /// Compat: despite its name, this field holds the instance id, as in the original Marathon.
    pub task_id: String,
    /// Time of the event.
    pub timestamp: String,
}

/// `health_status_changed_event`.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct HealthStatusChanged {
    /// App id.
    pub app_id: String,
    /// Instance id.
    pub instance_id: String,
    /// Task id, for clients written for Marathon 1.3 or older.
    pub task_id: String,
    /// Version of the app.
    pub version: String,
    /// Whether the health check succeeds now.
    pub alive: bool,
    /// Time of the event.
    pub timestamp: String,
}

/// `unhealthy_instance_kill_event`.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct UnhealthyInstanceKill {
    /// App id.
    pub app_id: String,
    /// Task id.
    pub task_id: String,
    /// Instance id.
    pub instance_id: String,
    /// Version of the app.
    pub version: String,
    /// Reason for the last failure of the health check.
    pub reason: String,
    /// Host name of the agent.
    pub host: String,
    /// Agent id; missing if unknown.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub slave_id: Option<String>,
    /// Time of the event.
    pub timestamp: String,
}

/// `group_change_success`.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct GroupChangeSuccess {
    /// Id of the group that changed or, if the change was to an app, of the app's parent group.
    pub group_id: String,
    /// New version of the root group.
    pub version: String,
    /// Time of the event.
    pub timestamp: String,
}

/// `group_change_failed`.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct GroupChangeFailed {
    /// Id of the group that could not be changed. If the failed change was to an app, this is the id of the app's
    /// group.
    pub group_id: String,
    /// The version that the change would have created.
    pub version: String,
    /// Reason for the failure.
    pub reason: String,
    /// Time of the event.
    pub timestamp: String,
}

/// The body of the events `deployment_info`, `deployment_step_success` and `deployment_step_failure`.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct DeploymentInfo {
    /// The deployment plan.
    pub plan: DeploymentPlan,
    /// The step that the event is about.
    pub current_step: DeploymentStep,
    /// Time of the event.
    pub timestamp: String,
}

/// `deployment_success`.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct DeploymentSuccess {
    /// Deployment id.
    pub id: String,
    /// The deployment plan.
    pub plan: DeploymentPlan,
    /// Time of the event.
    pub timestamp: String,
}

/// `deployment_failed`.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct DeploymentFailed {
    /// Deployment id.
    pub id: String,
    /// The deployment plan.
    pub plan: DeploymentPlan,
    /// Time of the event.
    pub timestamp: String,
    /// Reason for the failure.
    pub reason: String,
}

/// `scheduler_registered_event` and `scheduler_reregistered_event`.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct SchedulerConnected {
    /// Framework id; missing in `scheduler_reregistered_event`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub framework_id: Option<String>,
    /// Address of the Mesos master.
    pub master: String,
    /// Time of the event.
    pub timestamp: String,
}

/// `event_stream_attached` and `event_stream_detached`.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct EventStreamAttached {
    /// Address of the client.
    pub remote_address: String,
    /// Time of the event.
    pub timestamp: String,
}

/// `subscribe_event` and `unsubscribe_event`.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Subscription {
    /// Address of the client.
    pub client_ip: String,
    /// The URL to which events are posted.
    pub callback_url: String,
    /// Time of the event.
    pub timestamp: String,
}

/// `framework_message_event`.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct FrameworkMessage {
    /// Agent id.
    pub slave_id: String,
    /// Executor id.
    pub executor_id: String,
    /// Compat: Marathon sends the message as a list of signed bytes.
    pub message: Vec<i8>,
    /// Time of the event.
    pub timestamp: String,
}
