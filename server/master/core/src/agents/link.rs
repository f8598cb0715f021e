//! Connections to agents: frames, pings and disconnection.

use model::AgentId;
use proto::link::{AgentFrame, MasterFrame, Ping, Refused, agent_frame, master_frame, refused};
use tracing::{info, warn};

use crate::agents::Liveness;
use crate::command::{LinkId, Timer};
use crate::effect::Effect;
use crate::master::Master;

impl Master {
    /// Handles a frame from an agent.
    pub(crate) fn agent_frame(&mut self, link: LinkId, frame: AgentFrame) {
        let is_registration = matches!(
            frame.body,
            Some(agent_frame::Body::Register(_) | agent_frame::Body::Reregister(_))
        );
        if is_registration && frame.epoch > self.config.epoch.0 {
            // The agent has seen a newer leader's epoch, so this master has been replaced without knowing it yet.
            let message = format!("agent has seen a newer leader (epoch {})", frame.epoch);
            self.refuse_agent(link, refused::Reason::NotLeading, message);
            return;
        }
        if !is_registration {
            let is_current = frame.epoch == self.config.epoch.0 && frame.link == link.0;
            let Some(agent) = self.agents.of_link(link).filter(|_| is_current) else {
                self.counters.dropped_messages += 1;
                return;
            };
            let id = agent.id.clone();
            if let Some(liveness) = self.agents.liveness.get_mut(&id) {
                liveness.unanswered = 0;
            }
            self.end_doubt(&id);
        }
        if frame.body.as_ref().is_some_and(|body| self.refuse_if_storage_full(link, body)) {
            return;
        }
        match frame.body {
            Some(agent_frame::Body::Register(register)) => self.register(link, register),
            Some(agent_frame::Body::Reregister(reregister)) => self.reregister(link, reregister),
            Some(agent_frame::Body::UpdateStatus(update)) => self.update_status(link, update),
            Some(agent_frame::Body::UpdateOperation(update)) => {
                self.operation_ended(link, update.status)
            }
            Some(agent_frame::Body::Pong(pong)) => self.note_disk(link, pong.disk_used_percent),
            Some(agent_frame::Body::ExecutorEnded(ended)) => self.executor_ended(link, &ended),
            Some(agent_frame::Body::ExecutorMessage(message)) => {
                self.message_framework(link, message);
            }
            // The service joins the parts of re-registrations, and keeps the reports of use.
            Some(agent_frame::Body::ReregisterPart(_) | agent_frame::Body::UseReport(_)) | None => {
                self.counters.dropped_messages += 1
            }
        }
    }

    /// Keeps the figure only while the disk is nearly full, so that the usual pong changes nothing for readers.
    fn note_disk(&mut self, link: LinkId, used_percent: Option<u32>) {
        let nearly_full = used_percent.filter(|used| *used >= wire::attention::NEARLY_FULL);
        let changed = self.agents.of_link(link).filter(|it| it.nearly_full_disk != nearly_full);
        if let Some(id) = changed.map(|agent| agent.id.clone())
            && let Some(agent) = self.agents.get_mut(&id)
        {
            agent.nearly_full_disk = nearly_full;
        }
    }

    /// Makes `link` the agent's current connection and starts pinging.
    pub(crate) fn connect(&mut self, id: &AgentId, link: LinkId) {
        self.cancel_unreachable(id);
        self.end_doubt(id);
        self.track_window(id);
        self.agents.by_link.insert(link, id.clone());
        self.agents.last_links.insert(id.clone(), link);
        self.agents.liveness.insert(id.clone(), Liveness::default());
        let at = self.now + self.config.ping_timeout;
        self.arm(at, Timer::Ping { agent: id.clone(), link });
    }

    /// Sends the next ping, or marks the agent unreachable if it has missed too many pings.
    pub(crate) fn ping_due(&mut self, id: &AgentId, link: LinkId) {
        if self.agents.get(id).is_none_or(|agent| agent.link != Some(link)) {
            return; // The agent has disconnected or reconnected since.
        }
        let Some(liveness) = self.agents.liveness.get_mut(id) else { return };
        if liveness.unanswered >= self.config.max_pings {
            let missed = liveness.unanswered;
            warn!(agent.id = %id, missed_pings = missed, "agent `{id}` missed {missed} pings");
            self.effects.push(Effect::CloseLink { link });
            // Marking the agent unreachable requires a write to the replicated log. If the log is full, do not mark the
            // agent now. The agent's reconnect timer will do so later, because that timer is postponed until the log
            // has space again.
            if !self.is_storage_full {
                self.schedule_unreachable(id);
            }
            self.link_closed(link);
            return;
        }
        liveness.unanswered += 1;
        liveness.sequence += 1;
        let sequence = liveness.sequence;
        self.send_frame(link, master_frame::Body::Ping(Ping { sequence }));
        let at = self.now + self.config.ping_timeout;
        self.arm(at, Timer::Ping { agent: id.clone(), link });
    }

    /// Handles the end of an agent's connection. Rescinds the offers for that agent, and gives the agent time to
    /// reconnect.
    pub(crate) fn link_closed(&mut self, link: LinkId) {
        let Some(id) = self.agents.of_link(link).map(|agent| agent.id.clone()) else {
            self.agents.by_link.remove(&link);
            return; // The agent was never admitted, or has reconnected since.
        };
        self.agents.by_link.remove(&link);
        self.agents.liveness.remove(&id);
        // An agent that has just been marked unreachable has no link any more, and does not get here.
        self.agents.doubts.entry(id.clone()).or_default();
        let wall = self.wall;
        if let Some(agent) = self.agents.get_mut(&id) {
            agent.link = None;
            agent.disconnected_at = Some(wall);
        }
        info!(agent.id = %id, "agent `{id}` disconnected");
        self.allocator.set_agent_active(&id, false);
        self.rescind_agents_offers(&id);
        self.release_operators(&id);
        let at = self.now + self.config.agent_timeout();
        self.arm(at, Timer::AgentDeadline { agent: id, link });
    }

    pub(crate) fn refuse_agent(&mut self, link: LinkId, reason: refused::Reason, message: String) {
        let body = master_frame::Body::Refused(Refused {
            reason: Some(reason.into()),
            message,
            retry_after_ms: None,
        });
        let frame = MasterFrame { epoch: self.config.epoch.0, link: 0, body: Some(body) };
        self.effects.push(Effect::SendFrame { link, frame: Box::new(frame) });
        self.effects.push(Effect::CloseLink { link });
    }
}
