//! Read-only operator API calls, which are answered from the cluster state or from this process's own state.

use std::sync::Arc;

use master_core::Snapshot;
use master_core::view::v1 as view;
use proto::mesos::v1 as pb;
use proto::mesos::v1::master::call::Type;
use proto::mesos::v1::master::{Response, response};
use web::auth::Caller;
use web::operator::logging;

use crate::Shared;
use crate::http::{metrics, visible};

/// Returns an empty response whose type matches the call type `kind`.
pub(super) fn empty(kind: Type) -> Response {
    let r#type = response::Type::from_str_name(kind.as_str_name()).map(i32::from);
    Response { r#type, ..Response::default() }
}

/// Answers a call that reads the state; returns `None` for any other call.
pub(super) fn read(
    kind: Type,
    shared: &Shared,
    caller: &Caller,
    unfiltered: &Arc<Snapshot>,
) -> Option<Response> {
    let snapshot = &visible(caller, unfiltered);
    let mut reply = empty(kind);
    match kind {
        Type::GetHealth => {
            reply.get_health =
                Some(response::GetHealth { healthy: shared.meters.problem().is_none() })
        }
        Type::GetFlags => {
            let flags = shared.config.flags.clone().into_iter();
            let flags = flags.map(|(name, value)| pb::Flag { name, value: Some(value) });
            reply.get_flags = Some(response::GetFlags { flags: flags.collect() });
        }
        Type::GetVersion => {
            reply.get_version =
                Some(response::GetVersion { version_info: shared.config.build.v1() });
        }
        Type::GetMetrics => {
            let all = metrics::all(shared, caller).into_iter();
            let all = all.map(|(name, value)| pb::Metric { name, value: Some(value) });
            reply.get_metrics = Some(response::GetMetrics { metrics: all.collect() });
        }
        Type::GetLoggingLevel => {
            reply.get_logging_level = Some(response::GetLoggingLevel { level: logging::level() });
        }
        Type::GetMaster => {
            reply.get_master = Some(response::GetMaster {
                master_info: Some(snapshot.config.master.clone()),
                start_time: Some(shared.started_at.as_secs_f64()),
                elected_time: Some(snapshot.elected_at.as_secs_f64()),
            });
        }
        Type::GetState => reply.get_state = Some(view::state(snapshot)),
        Type::GetAgents => reply.get_agents = Some(view::agents(snapshot)),
        Type::GetFrameworks => reply.get_frameworks = Some(view::frameworks(snapshot)),
        Type::GetExecutors => reply.get_executors = Some(view::executors(snapshot)),
        Type::GetTasks => reply.get_tasks = Some(view::tasks(snapshot)),
        Type::GetRoles => reply.get_roles = Some(view::roles(snapshot)),
        Type::GetWeights => {
            let weight_infos = snapshot.switches.weight_infos();
            reply.get_weights = Some(response::GetWeights { weight_infos });
        }
        Type::GetMaintenanceStatus => {
            let status = snapshot.maintenance_status();
            reply.get_maintenance_status = Some(response::GetMaintenanceStatus { status });
        }
        Type::GetMaintenanceSchedule => {
            let schedule = snapshot.switches.maintenance.schedule().clone();
            reply.get_maintenance_schedule = Some(response::GetMaintenanceSchedule { schedule });
        }
        Type::GetOperations => reply.get_operations = Some(view::operations(snapshot)),
        Type::GetQuota => {
            reply.get_quota = Some(response::GetQuota { status: view::quota(snapshot) })
        }
        _ => return None,
    }
    Some(reply)
}
