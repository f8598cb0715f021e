//! Postpones work that needs a durable write while the replicated log is out of disk space.
//!
//! A command that needs a write would block all later commands until space is available, including status updates,
//! acknowledgements and pings. To avoid this, the master postpones removing timed-out agents and frameworks, and
//! postpones completing drains. If admitting an agent needs a write, the agent is asked to retry later. Everything else
//! continues, and an agent can re-register if its stored record is unchanged. The master's core need not postpone
//! change requests from clients, because the HTTP layer rejects them first.
//!
//! Marathon's core, by contrast, postpones nothing. It must store the end of a task before it acknowledges the status
//! update, and all later work depends on that write.

use std::time::Duration;

use model::AgentId;
use proto::link::{AgentDescription, Refused, agent_frame, master_frame, refused};
use tracing::warn;

use crate::agents::{Agents, with_id};
use crate::command::{LinkId, Timer};
use crate::effect::Effect;
use crate::master::Master;
use crate::record::Admission;

/// How long work is postponed before it is tried again.
const RETRY_DELAY: Duration = Duration::from_secs(5);

impl Master {
    /// Re-arms the timer if its work needs a write and storage is full. Returns whether the work was postponed.
    pub(crate) fn postpone_if_storage_full(&mut self, timer: &Timer) -> bool {
        let needs_write = match timer {
            Timer::Allocate
            | Timer::ResendOutcomes
            | Timer::FiltersExpire { .. }
            | Timer::OfferDeadline { .. }
            | Timer::InverseFilterExpires { .. }
            | Timer::DrainDeadline { .. }
            | Timer::Ping { .. } => false,
            Timer::AgentDeadline { .. }
            | Timer::NextRemoval
            | Timer::ForgetUnreachable
            | Timer::RecoveryDeadline
            | Timer::FailoverDeadline { .. } => true,
        };
        let is_postponed = needs_write && self.is_storage_full;
        if is_postponed {
            self.arm(self.now + RETRY_DELAY, timer.clone());
        }
        is_postponed
    }

    /// Tells a registering agent to retry later if storage is full and admitting the agent would require a write.
    pub(crate) fn refuse_if_storage_full(
        &mut self,
        link: LinkId,
        body: &agent_frame::Body,
    ) -> bool {
        if !self.is_storage_full {
            return false;
        }
        let (id, description) = match body {
            agent_frame::Body::Register(register) => {
                (self.agents.id_of_nonce(&register.nonce), &register.agent)
            }
            agent_frame::Body::Reregister(reregister) => {
                (AgentId::parse(&reregister.agent_id.value).ok(), &reregister.agent)
            }
            // Multi-part re-registrations are reassembled before they reach the core.
            agent_frame::Body::ReregisterPart(_)
            | agent_frame::Body::UpdateStatus(_)
            | agent_frame::Body::ExecutorEnded(_)
            | agent_frame::Body::ExecutorMessage(_)
            | agent_frame::Body::UseReport(_)
            | agent_frame::Body::UpdateOperation(_)
            | agent_frame::Body::Pong(_) => return false,
        };
        if id.is_some_and(|id| self.matches_stored_record(&id, description)) {
            return false;
        }
        warn!(
            "asked an agent at {} to come back later: there is no disk space to store its registration",
            description.info.hostname
        );
        let refused = Refused {
            reason: Some(refused::Reason::Busy.into()),
            message: "the master has no disk space to store the registration".to_owned(),
            retry_after_ms: Some(u64::try_from(RETRY_DELAY.as_millis()).unwrap_or(u64::MAX)),
        };
        self.send_frame(link, master_frame::Body::Refused(refused));
        self.effects.push(Effect::CloseLink { link });
        true
    }

    /// Whether the agent's stored record already marks the agent as admitted and contains this `description`. If so,
    /// nothing has to be written.
    fn matches_stored_record(&self, id: &AgentId, description: &AgentDescription) -> bool {
        if self.agents.gone.contains_key(id) {
            return true; // A gone agent is refused permanently, which needs no write.
        }
        let description = with_id(description.clone(), id);
        let occupant = self.agents.at_address(&Agents::address(&description));
        let is_same = match (self.agents.get(id), self.agents.recovered.get(id)) {
            (Some(agent), _) => *agent.description == description,
            (None, Some(record)) => {
                record.description == description && record.admission == Admission::Admitted
            }
            (None, None) => false,
        };
        is_same && occupant.is_none_or(|other| other == id)
    }
}

#[cfg(test)]
mod tests {
    use model::TaskState;
    use proto::link::{self, agent_frame, master_frame};

    use crate::fixture::{TestMaster, cluster, description, frames, persisted, sent_updates, task};
    use crate::{Command, Effect};

    const TOTAL: &str = "cpus:4;mem:1000";

    fn set_storage_full(cluster: &mut TestMaster, is_full: bool) {
        assert!(cluster.apply(Command::Storage { is_full }).is_empty());
    }

    fn is_told_to_retry(effects: &[Effect]) -> bool {
        let frames = frames(effects);
        let is_refused = matches!(
            frames[..],
            [master_frame::Body::Refused(refused)] if refused.retry_after_ms == Some(5_000)
        );
        is_refused && matches!(effects.last(), Some(Effect::CloseLink { .. }))
    }

    #[test]
    fn on_a_full_disk_a_new_agent_is_told_to_retry_until_there_is_space() {
        let mut cluster = cluster();
        set_storage_full(&mut cluster, true);
        assert!(is_told_to_retry(&cluster.register(TOTAL)));
        assert!(cluster.records.is_empty());
        set_storage_full(&mut cluster, false);
        let effects = cluster.register(TOTAL);
        assert!(matches!(frames(&effects)[..], [master_frame::Body::Registered(_)]));
    }

    #[test]
    fn on_a_full_disk_a_known_agent_reregisters_and_its_tasks_continue() {
        let mut cluster = cluster().agent(TOTAL).framework("F").running("t", "cpus:1");
        set_storage_full(&mut cluster, true);
        let held = [(task("t", "cpus:1"), TaskState::Running)];
        cluster.close_link("m-S0");
        let effects = cluster.reregister("m-S0", TOTAL, &held);
        assert!(matches!(frames(&effects)[0], master_frame::Body::Reregistered(_)));
        assert!(persisted(&effects).is_empty());
        let effects = cluster.update("m-S0", "t", TaskState::Finished, 2);
        assert_eq!(sent_updates(&effects).len(), 1);
        // If an agent re-registers with different resources, it is told to retry, because the master cannot store the
        // change.
        cluster.close_link("m-S0");
        assert!(is_told_to_retry(&cluster.reregister("m-S0", "cpus:5", &held)));
        set_storage_full(&mut cluster, false);
        let effects = cluster.reregister("m-S0", "cpus:5", &held);
        assert_eq!(persisted(&effects).len(), 1);
    }

    #[test]
    fn on_a_full_disk_a_recovered_agent_can_reregister() {
        let mut cluster = cluster().agent(TOTAL).framework("F").running("t", "cpus:1").fail_over();
        set_storage_full(&mut cluster, true);
        let held = [(task("t", "cpus:1"), TaskState::Running)];
        let effects = cluster.reregister("m-S0", TOTAL, &held);
        assert!(matches!(frames(&effects)[0], master_frame::Body::Reregistered(_)));
        assert!(persisted(&effects).is_empty());
    }

    #[test]
    fn on_a_full_disk_agent_and_framework_removals_are_postponed() {
        let mut cluster = cluster().agent(TOTAL).framework("F").running("t", "cpus:1");
        set_storage_full(&mut cluster, true);
        // The agent does not answer pings.
        let silent = cluster.wait(120);
        assert!(persisted(&silent).is_empty() && sent_updates(&silent).is_empty());
        assert!(silent.iter().any(|effect| matches!(effect, Effect::CloseLink { .. })));
        assert!(!cluster.get_agent("m-S0").is_connected());
        cluster.close_stream(0);
        assert!(persisted(&cluster.wait(600)).is_empty());
        set_storage_full(&mut cluster, false);
        let effects = cluster.wait(6);
        assert_eq!(
            persisted(&effects).len(),
            2,
            "the agent is marked unreachable and the framework removed"
        );
        assert!(cluster.master.agents.unreachable.contains_key("m-S0"));
    }

    #[test]
    fn on_a_full_disk_a_missed_registration_reply_is_resent() {
        let mut cluster = cluster().agent(TOTAL);
        cluster.close_link("m-S0");
        set_storage_full(&mut cluster, true);
        let register = link::Register {
            agent: description(5051, TOTAL),
            nonce: "nonce-0".into(),
            ..Default::default()
        };
        let link = cluster.open_link();
        let effects = cluster.first_frame(link, agent_frame::Body::Register(register));
        assert!(matches!(frames(&effects)[0], master_frame::Body::Registered(_)));
        assert!(persisted(&effects).is_empty());
    }
}
