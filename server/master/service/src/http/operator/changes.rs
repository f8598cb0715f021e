//! Converts operator API calls into `Switch` values: operator actions such as draining an agent.

use axum::http::StatusCode;
use master_core::Switch;
use model::AgentId;
use proto::mesos::v1 as pb;
use proto::mesos::v1::master::call::Type;
use proto::mesos::v1::master::{Call, Duration};
use web::operator::transport::Rejection;

use super::required;

/// Extracts the operator action (`Switch`) that the call requests; `None` for other kinds of call.
pub(super) fn take_switch(call: &mut Call) -> Result<Option<Switch>, Rejection> {
    let agent = |id: pb::AgentId| {
        AgentId::parse(&id.value).map_err(|error| {
            Rejection::new(StatusCode::BAD_REQUEST, format!("Invalid agent id: {error}"))
        })
    };
    Ok(Some(match call.r#type() {
        Type::UpdateWeights => Switch::UpdateWeights(
            required(call.update_weights.take(), "update_weights")?.weight_infos,
        ),
        Type::MarkAgentGone => Switch::MarkGone(agent(
            required(call.mark_agent_gone.take(), "mark_agent_gone")?.agent_id,
        )?),
        Type::DeactivateAgent => Switch::Deactivate(agent(
            required(call.deactivate_agent.take(), "deactivate_agent")?.agent_id,
        )?),
        Type::ReactivateAgent => Switch::Reactivate(agent(
            required(call.reactivate_agent.take(), "reactivate_agent")?.agent_id,
        )?),
        Type::DrainAgent => {
            let drain = required(call.drain_agent.take(), "drain_agent")?;
            let max_grace_period = drain.max_grace_period.map(grace_period).transpose()?;
            let config = pb::DrainConfig { max_grace_period, mark_gone: drain.mark_gone };
            Switch::Drain(agent(drain.agent_id)?, config)
        }
        Type::UpdateMaintenanceSchedule => {
            let update = call.update_maintenance_schedule.take();
            Switch::UpdateSchedule(required(update, "update_maintenance_schedule")?.schedule)
        }
        Type::StartMaintenance => Switch::MachinesDown(
            required(call.start_maintenance.take(), "start_maintenance")?.machines,
        ),
        Type::StopMaintenance => {
            Switch::MachinesUp(required(call.stop_maintenance.take(), "stop_maintenance")?.machines)
        }
        _ => return Ok(None),
    }))
}

fn grace_period(period: Duration) -> Result<pb::DurationInfo, Rejection> {
    let total = i128::from(period.seconds()) * 1_000_000_000 + i128::from(period.nanos());
    let nanoseconds = i64::try_from(total).map_err(|_| {
        Rejection::new(
            StatusCode::BAD_REQUEST,
            "'max_grace_period' must be between 0 and 292 years",
        )
    })?;
    Ok(pb::DurationInfo { nanoseconds })
}
