//! Converts operator API calls into `Switch` values: operator actions such as draining an agent.

use axum::http::StatusCode;
use master_core::{OperatorOperation, Switch};
use model::AgentId;
use model::v1::operations;
use proto::mesos::v1 as pb;
use proto::mesos::v1::master::call::Type;
use proto::mesos::v1::master::{Call, Duration};
use web::auth::Caller;
use web::operator::transport::Rejection;

use super::required;

/// Extracts the operator action (`Switch`) that the call requests; `None` for other kinds of call.
pub(super) fn take_switch(call: &mut Call, caller: &Caller) -> Result<Option<Switch>, Rejection> {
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
        Type::UpdateQuota => {
            Switch::UpdateQuota(required(call.update_quota.take(), "update_quota")?)
        }
        Type::SetQuota => {
            Switch::SetQuota(required(call.set_quota.take(), "set_quota")?.quota_request)
        }
        Type::RemoveQuota => {
            Switch::RemoveQuota(required(call.remove_quota.take(), "remove_quota")?.role)
        }
        _ => {
            let Some((id, operation)) = take_operation(call)? else { return Ok(None) };
            Switch::Convert(Box::new(OperatorOperation {
                agent: agent(id)?,
                operation,
                principal: caller.name().map(str::to_owned),
            }))
        }
    }))
}

fn take_operation(
    call: &mut Call,
) -> Result<Option<(pb::AgentId, pb::offer::Operation)>, Rejection> {
    Ok(Some(match call.r#type() {
        Type::ReserveResources => {
            let it = required(call.reserve_resources.take(), "reserve_resources")?;
            (it.agent_id, operations::rereserve(it.source, it.resources))
        }
        Type::UnreserveResources => {
            let it = required(call.unreserve_resources.take(), "unreserve_resources")?;
            (it.agent_id, operations::unreserve(it.resources))
        }
        Type::CreateVolumes => {
            let it = required(call.create_volumes.take(), "create_volumes")?;
            (it.agent_id, operations::create(it.volumes))
        }
        Type::DestroyVolumes => {
            let it = required(call.destroy_volumes.take(), "destroy_volumes")?;
            (it.agent_id, operations::destroy(it.volumes))
        }
        Type::GrowVolume => {
            let it = required(call.grow_volume.take(), "grow_volume")?;
            (
                required(it.agent_id, "grow_volume.agent_id")?,
                operations::grow(it.volume, it.addition),
            )
        }
        Type::ShrinkVolume => {
            let it = required(call.shrink_volume.take(), "shrink_volume")?;
            (
                required(it.agent_id, "shrink_volume.agent_id")?,
                operations::shrink(it.volume, it.subtract),
            )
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
