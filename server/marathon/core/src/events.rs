//! Converts the core's internal types into events for Marathon's event stream.

use matching::ports;
use model::{AppId, InstanceId, Timestamp};
use wire::marathon::{
    AddHealthCheck, ApiPost, AppTerminated, DeploymentFailed, DeploymentSuccess, Event,
    FailedHealthCheck, GroupChangeFailed, GroupChangeSuccess, HealthStatusChanged, InstanceChanged,
    InstanceHealthChanged, PodChanged, RemoveHealthCheck, SchedulerConnected, StatusUpdate,
    UnhealthyInstanceKill, UnknownInstanceTerminated,
};

use crate::command::{self, Caller};
use crate::deployment::{DeploymentPlan, Intent};
use crate::instance::{Condition, Instance, Run};
use crate::render;
use crate::run_spec::{HealthCheck, VersionedRunSpec};

pub(crate) fn deployment_success(plan: &DeploymentPlan, at: Timestamp) -> Event {
    let (id, plan, timestamp) = (plan.id.to_string(), render::plan(plan), at.to_string());
    Event::DeploymentSuccess(DeploymentSuccess { id, plan, timestamp })
}

pub(crate) fn deployment_failed(plan: &DeploymentPlan, reason: &str, at: Timestamp) -> Event {
    let (id, plan, timestamp) = (plan.id.to_string(), render::plan(plan), at.to_string());
    let reason = reason.to_owned();
    Event::DeploymentFailed(DeploymentFailed { id, plan, timestamp, reason })
}

pub(crate) fn group_change_success(group: &AppId, version: Timestamp, at: Timestamp) -> Event {
    Event::GroupChangeSuccess(GroupChangeSuccess {
        group_id: group.to_string(),
        version: version.to_string(),
        timestamp: at.to_string(),
    })
}

pub(crate) fn group_change_failed(
    group: &AppId,
    version: Timestamp,
    reason: &str,
    at: Timestamp,
) -> Event {
    Event::GroupChangeFailed(GroupChangeFailed {
        group_id: group.to_string(),
        version: version.to_string(),
        reason: reason.to_owned(),
        timestamp: at.to_string(),
    })
}

pub(crate) fn api_post(caller: &Caller, stored: &VersionedRunSpec, at: Timestamp) -> Event {
    Event::ApiPost(Box::new(ApiPost {
        client_ip: caller.ip.clone(),
        uri: caller.uri.clone(),
        app_definition: render::app(stored),
        timestamp: at.to_string(),
    }))
}

pub(crate) fn pod_changed(caller: &Caller, intent: &Intent, at: Timestamp) -> Event {
    let event = match (&intent.original, &intent.target) {
        (None, _) => Event::PodCreated,
        (_, None) => Event::PodDeleted,
        (Some(_), Some(_)) => Event::PodUpdated,
    };
    event(PodChanged {
        client_ip: caller.ip.clone(),
        uri: caller.uri.clone(),
        pod_id: intent.app.to_string(),
        timestamp: at.to_string(),
    })
}

pub(crate) fn app_terminated(app: &AppId, at: Timestamp) -> Event {
    Event::AppTerminated(AppTerminated { app_id: app.to_string(), timestamp: at.to_string() })
}

pub(crate) fn instance_changed(instance: &Instance, at: Timestamp) -> Event {
    Event::InstanceChanged(InstanceChanged {
        instance_id: instance.id.to_string(),
        condition: instance.condition.name().to_owned(),
        run_spec_id: instance.app.to_string(),
        agent_id: instance.agent().map(ToString::to_string),
        host: instance.host().map(ToOwned::to_owned),
        run_spec_version: instance.version.to_string(),
        timestamp: at.to_string(),
    })
}

pub(crate) fn unknown_instance_terminated(
    instance: &InstanceId,
    app: &AppId,
    condition: Condition,
    at: Timestamp,
) -> Event {
    Event::UnknownInstanceTerminated(UnknownInstanceTerminated {
        instance_id: instance.to_string(),
        run_spec_id: app.to_string(),
        condition: condition.name().to_owned(),
        timestamp: at.to_string(),
    })
}

pub(crate) fn status_update(
    instance: &Instance,
    run: &Run,
    update: &command::StatusUpdate,
    at: Timestamp,
) -> Event {
    Event::StatusUpdate(StatusUpdate {
        slave_id: update.agent.as_ref().unwrap_or(&run.agent).to_string(),
        task_id: update.task.to_string(),
        task_status: update.state.name().to_owned(),
        message: update.message.clone().unwrap_or_default(),
        app_id: instance.app.to_string(),
        host: run.host.to_string(),
        ip_addresses: render::addresses(run),
        ports: ports::host_ports(&run.ports),
        version: instance.version.to_string(),
        timestamp: at.to_string(),
    })
}

pub(crate) fn scheduler_connected(
    framework: Option<String>,
    master: &str,
    at: Timestamp,
) -> SchedulerConnected {
    SchedulerConnected {
        framework_id: framework,
        master: master.to_owned(),
        timestamp: at.to_string(),
    }
}

pub(crate) fn add_health_check(
    definition: &VersionedRunSpec,
    check: &HealthCheck,
    at: Timestamp,
) -> Event {
    Event::AddHealthCheck(AddHealthCheck {
        app_id: definition.spec.id().to_string(),
        health_check: render::health_check(check),
        timestamp: at.to_string(),
        version: definition.version.to_string(),
    })
}

pub(crate) fn remove_health_check(app: &AppId, at: Timestamp) -> Event {
    Event::RemoveHealthCheck(RemoveHealthCheck {
        app_id: app.to_string(),
        timestamp: at.to_string(),
    })
}

pub(crate) fn failed_health_check(
    instance: &Instance,
    check: &HealthCheck,
    at: Timestamp,
) -> Event {
    Event::FailedHealthCheck(FailedHealthCheck {
        app_id: instance.app.to_string(),
        health_check: render::health_check(check),
        task_id: instance.id.to_string(),
        timestamp: at.to_string(),
    })
}

pub(crate) fn health_status_changed(instance: &Instance, alive: bool, at: Timestamp) -> Event {
    let run = instance.run.as_ref().map(|run| run.lead().to_string());
    Event::HealthStatusChanged(HealthStatusChanged {
        app_id: instance.app.to_string(),
        instance_id: instance.id.to_string(),
        task_id: run.unwrap_or_default(),
        version: instance.version.to_string(),
        alive,
        timestamp: at.to_string(),
    })
}

pub(crate) fn instance_health_changed(instance: &Instance, at: Timestamp) -> Event {
    Event::InstanceHealthChanged(InstanceHealthChanged {
        instance_id: instance.id.to_string(),
        run_spec_id: instance.app.to_string(),
        healthy: instance.healthy,
        run_spec_version: instance.version.to_string(),
        timestamp: at.to_string(),
    })
}

pub(crate) fn unhealthy_instance_kill(
    instance: &Instance,
    run: &Run,
    reason: &str,
    at: Timestamp,
) -> Event {
    Event::UnhealthyInstanceKill(UnhealthyInstanceKill {
        app_id: instance.app.to_string(),
        task_id: run.lead().to_string(),
        instance_id: instance.id.to_string(),
        version: instance.version.to_string(),
        reason: reason.to_owned(),
        host: run.host.to_string(),
        slave_id: Some(run.agent.to_string()),
        timestamp: at.to_string(),
    })
}
