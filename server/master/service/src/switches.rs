//! Applies operator actions (`Switch`), such as drains. All APIs and consoles use this module, so
//! they share its checks.

mod agent_list;

use axum::http::StatusCode;
use master_core::{Command, InvalidSwitch, Refusal, Reply, Switch};
use proto::mesos::v1::MachineId;

pub(crate) use self::agent_list::agent_list;
use driver::Busy;
use web::ApiError;
use web::audit::Note;
use web::auth::Caller;
use web::auth::policy::{Action, Forbidden};

use super::{MasterHandle, Shared, operations};

impl MasterHandle {
    /// Applies an operator action on behalf of `caller`, and returns once the change has been stored.
    /// `explain` puts a refusal into words.
    ///
    /// # Errors
    /// 403 if the caller lacks permission, 400, 404 or 409 if the action is invalid, and 503 if the disk is full or
    /// this process is not the leader.
    pub async fn operate(
        &self,
        caller: &Caller,
        switch: Switch,
        explain: impl Fn(&InvalidSwitch) -> String,
    ) -> Result<(), ApiError> {
        let shared = self.shared.upgrade().ok_or_else(not_leading)?;
        shared.settled().await;
        shared.operate(caller, switch, explain).await
    }
}

impl Shared {
    /// See [`MasterHandle::operate`].
    pub(super) async fn operate(
        &self,
        caller: &Caller,
        switch: Switch,
        explain: impl Fn(&InvalidSwitch) -> String,
    ) -> Result<(), ApiError> {
        let leading = self.leading().inspect(|it| crate::audit::host_of(&switch, &it.snapshot()));
        check(caller, &switch).map_err(|reason| failure(StatusCode::FORBIDDEN, reason))?;
        let leading = leading.ok_or_else(not_leading)?;
        if let Some(reason) = self.storage.no_space() {
            return Err(unavailable(reason));
        }
        let is_older_quota = matches!(switch, Switch::SetQuota(_));
        match leading.call(|request| Command::Operate { request, switch }).await {
            Ok(Reply::Refused(Refusal::Switch(reason))) => {
                let status = match reason {
                    InvalidSwitch::AgentNotFound(_) => StatusCode::NOT_FOUND,
                    // Compat: only the older call answers this with 409.
                    InvalidSwitch::Overpromised { .. } if is_older_quota => StatusCode::CONFLICT,
                    _ => StatusCode::BAD_REQUEST,
                };
                Err(failure(status, explain(&reason)))
            }
            Ok(Reply::Refused(Refusal::Operation(reason))) => {
                Err(failure(operations::status(&reason), reason))
            }
            Ok(Reply::Refused(reason)) => Err(failure(StatusCode::BAD_REQUEST, reason)),
            Ok(_) => Ok(()),
            Err(Busy::Full) => Err(unavailable("Too many calls are waiting")),
            Err(Busy::Stopped) => {
                Err(unavailable("The leader has changed; check whether the change was made"))
            }
        }
    }
}

/// Describes an operator action for the audit trail. If the operator API has a matching call, the description uses that
/// call's name.
pub fn note(switch: &Switch) -> Note {
    match switch {
        Switch::UpdateWeights(weights) => {
            weights.iter().map(|it| it.role()).fold(Note::new("UPDATE_WEIGHTS"), Note::with_subject)
        }
        Switch::UpdateQuota(update) => {
            Note::new("UPDATE_QUOTA").with_subjects(update.quota_configs.iter().map(|it| &it.role))
        }
        Switch::SetQuota(request) => Note::new("SET_QUOTA").with_subject(request.role()),
        Switch::RemoveQuota(role) => Note::new("REMOVE_QUOTA").with_subject(role),
        Switch::Convert(change) => operations::note(change),
        Switch::MarkGone(agent) => Note::new("MARK_AGENT_GONE").with_subject(agent),
        Switch::Deactivate(agent) => Note::new("DEACTIVATE_AGENT").with_subject(agent),
        Switch::Reactivate(agent) => Note::new("REACTIVATE_AGENT").with_subject(agent),
        Switch::Drain(agent, config) if config.mark_gone == Some(true) => {
            Note::new("DRAIN_AGENT with mark_gone").with_subject(agent)
        }
        Switch::Drain(agent, _) => Note::new("DRAIN_AGENT").with_subject(agent),
        Switch::CancelDrain(agent) => Note::new("CANCEL_DRAIN").with_subject(agent),
        Switch::UpdateSchedule(schedule) => {
            let machines = schedule.windows.iter().flat_map(|window| &window.machine_ids);
            note_machines("UPDATE_MAINTENANCE_SCHEDULE", machines)
        }
        Switch::AddWindow(window) => note_machines("ADD_MAINTENANCE_WINDOW", &window.machine_ids),
        Switch::CancelMaintenance(machines) => note_machines("CANCEL_MAINTENANCE", machines),
        Switch::MachinesDown(machines) => note_machines("START_MAINTENANCE", machines),
        Switch::MachinesUp(machines) => note_machines("STOP_MAINTENANCE", machines),
    }
}

fn note_machines<'a>(action: &str, machines: impl IntoIterator<Item = &'a MachineId>) -> Note {
    let names = machines.into_iter().map(|it| it.hostname.as_deref().unwrap_or(it.ip()));
    names.fold(Note::new(action), Note::with_subject)
}

fn check(caller: &Caller, switch: &Switch) -> Result<(), Forbidden> {
    let actions: &[Action] = match switch {
        Switch::UpdateWeights(weights) if weights.is_empty() => &[Action::UpdateWeight],
        Switch::UpdateWeights(weights) => {
            // The core trims role names, so the ACLs must be checked against the trimmed names.
            let mut roles = weights.iter().map(|weight| weight.role().trim());
            return roles.try_for_each(|role| caller.check(Action::UpdateWeight, Some(role)));
        }
        Switch::UpdateQuota(update) if update.quota_configs.is_empty() => &[Action::UpdateQuota],
        Switch::UpdateQuota(update) => {
            return update
                .quota_configs
                .iter()
                .try_for_each(|it| caller.check(Action::UpdateQuota, Some(&it.role)));
        }
        Switch::SetQuota(request) => {
            return caller.check(Action::UpdateQuota, Some(request.role()));
        }
        Switch::RemoveQuota(role) => return caller.check(Action::UpdateQuota, Some(role)),
        Switch::Convert(change) => return operations::check(caller, &change.operation),
        Switch::MarkGone(_) => &[Action::MarkAgentGone],
        Switch::Deactivate(_) => &[Action::DeactivateAgent],
        Switch::Reactivate(_) => &[Action::ReactivateAgent],
        Switch::Drain(_, config) if config.mark_gone == Some(true) => {
            &[Action::DrainAgent, Action::DeactivateAgent, Action::MarkAgentGone]
        }
        Switch::Drain(..) => &[Action::DrainAgent, Action::DeactivateAgent],
        Switch::CancelDrain(_) => &[Action::DrainAgent, Action::ReactivateAgent],
        Switch::UpdateSchedule(_) | Switch::AddWindow(_) | Switch::CancelMaintenance(_) => {
            &[Action::UpdateMaintenanceSchedule]
        }
        Switch::MachinesDown(_) => &[Action::StartMaintenance],
        Switch::MachinesUp(_) => &[Action::StopMaintenance],
    };
    actions.iter().try_for_each(|action| caller.check(*action, None))
}

fn failure(status: StatusCode, reason: impl ToString) -> ApiError {
    ApiError { status, message: reason.to_string() }
}

fn unavailable(reason: impl ToString) -> ApiError {
    failure(StatusCode::SERVICE_UNAVAILABLE, reason)
}

fn not_leading() -> ApiError {
    unavailable("This master is not the leader")
}
