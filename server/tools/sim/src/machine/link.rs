//! The agent's end of its link: connects, exchanges frames and reconnects, as `server/agent/service/src/link.rs` does.

use std::time::Duration;

use agent_core::{Command, ConnectionId};
use proto::link::{AgentFrame, agent_frame};

use crate::bug::Bug;
use crate::event::{AgentEvent, Event, Message, ProcessId, Side};
use crate::world::World;

const FIRST_RETRY_DELAY: Duration = Duration::from_millis(100);
const MAX_RETRY_DELAY: Duration = Duration::from_secs(2);

/// State of the agent's link task.
#[derive(Debug, Default)]
pub(crate) struct LinkClient {
    /// The two ids of the current connection: the number assigned by the agent, and the id assigned by the simulated
    /// network.
    current: Option<(u64, u64)>,
    last: u64,
    failures: u32,
    frames_received: u64,
}

impl World {
    pub(crate) fn connect_agent(&mut self, machine: usize) {
        let leader = self.leading_master();
        let any = self.random.index(self.nodes.len());
        // The agent may not know the current leader yet.
        let node = leader.filter(|_| self.random.percent(50)).unwrap_or(any);
        let Some(agent) = &self.machines[machine].agent else { return };
        if agent.link.current.is_some() {
            return;
        }
        let number = agent.link.last + 1;
        let answers = self.is_responsive(ProcessId::Node(node));
        let is_reachable = self.machines[machine].is_reachable && !self.is_cut(machine);
        let connection =
            if answers && is_reachable { self.open_link(node, machine, number) } else { None };
        let Some(agent) = &mut self.machines[machine].agent else { return };
        match connection {
            Some(connection) => {
                agent.link.last = number;
                agent.link.current = Some((number, connection));
                agent.link.frames_received = 0;
                let generation = self.masters.session(node).map_or(0, |it| it.generation());
                self.enqueue_for_agent(
                    machine,
                    Command::LinkOpened(ConnectionId(number), generation),
                );
            }
            None => {
                agent.link.failures = agent.link.failures.saturating_add(1);
                self.connect_later(machine, None);
            }
        }
    }

    fn connect_later(&mut self, machine: usize, retry_after: Option<Duration>) {
        let failures = self.machines[machine].agent.as_ref().map_or(0, |agent| agent.link.failures);
        let pause = match (retry_after, failures) {
            (Some(pause), _) => pause,
            (None, 0) => Duration::ZERO,
            (None, _) => {
                let full = FIRST_RETRY_DELAY
                    .saturating_mul(1 << (failures - 1).min(10))
                    .min(MAX_RETRY_DELAY);
                let full = u64::try_from(full.as_micros()).unwrap_or(u64::MAX);
                self.random.micros(full / 2, full)
            }
        };
        let incarnation = self.machines[machine].incarnation;
        let what = AgentEvent::Connect;
        // Time for the round trip to the master.
        let round_trip = self.random.micros(100, 2_000);
        self.schedule(self.now + pause + round_trip, Event::Agent { machine, incarnation, what });
    }

    /// Handles a frame, or the end of the connection.
    pub(crate) fn link_receives(&mut self, machine: usize, number: u64, message: Message) {
        let Some(agent) = &mut self.machines[machine].agent else { return };
        if agent.link.current.is_none_or(|(current, _)| current != number) {
            return;
        }
        if let Message::Master(mut frame) = message {
            agent.link.frames_received += 1;
            if self.options.bug == Some(Bug::EpochNotChecked) {
                frame.epoch = 1;
            }
            self.enqueue_for_agent(machine, Command::FrameArrived(ConnectionId(number), frame));
            return;
        }
        agent.link.current = None;
        // A master that rejects the agent sends exactly one frame, so the link has worked only if more than one frame
        // arrived.
        let has_worked = agent.link.frames_received > 1;
        agent.link.failures = if has_worked { 0 } else { agent.link.failures.saturating_add(1) };
        self.enqueue_for_agent(machine, Command::LinkClosed(ConnectionId(number)));
        self.connect_later(machine, None);
    }

    pub(crate) fn send_frame(
        &mut self,
        machine: usize,
        to: ConnectionId,
        mut frame: Box<AgentFrame>,
    ) {
        let Some(agent) = &mut self.machines[machine].agent else { return };
        let Some((_, connection)) = agent.link.current.filter(|(number, _)| *number == to.0) else {
            return;
        };
        if self.options.bug == Some(Bug::EpochNotChecked) {
            frame.epoch = self.expected_epoch(connection, &frame);
        }
        if self.options.bug == Some(Bug::IncompleteReregistration)
            && let Some(agent_frame::Body::Reregister(reported)) = &mut frame.body
        {
            reported.tasks.pop();
        }
        if self.options.bug == Some(Bug::ResourcesNotReported)
            && let Some(agent_frame::Body::Reregister(reported)) = &mut frame.body
        {
            reported.tasks.iter_mut().for_each(|held| held.task.resources.clear());
        }
        self.trace.note(self.now, || format!("agent {machine}: sends {}", summarize(&frame)));
        self.send(connection, Side::Master, Message::Agent(frame));
    }

    /// Used to inject a bug. Returns the epoch that `frame` needs in order to pass the connected master's epoch check.
    /// With that epoch, the frame is accepted even if the agent follows a different master.
    fn expected_epoch(&self, connection: u64, frame: &AgentFrame) -> u64 {
        match frame.body {
            Some(
                agent_frame::Body::Register(_)
                | agent_frame::Body::Reregister(_)
                | agent_frame::Body::ReregisterPart(_),
            )
            | None => 0,
            Some(
                agent_frame::Body::UpdateStatus(_)
                | agent_frame::Body::ExecutorEnded(_)
                | agent_frame::Body::ExecutorMessage(_)
                | agent_frame::Body::UseReport(_)
                | agent_frame::Body::UpdateOperation(_)
                | agent_frame::Body::Pong(_),
            ) => {
                let node = self.connections.get(&connection).map(|known| known.node);
                let master = node.and_then(|node| self.nodes[node].master.as_ref());
                master.map_or(0, |master| master.fence.epoch.0)
            }
        }
    }

    pub(crate) fn close_link(
        &mut self,
        machine: usize,
        connection: ConnectionId,
        retry_after: Option<Duration>,
    ) {
        let Some(agent) = &mut self.machines[machine].agent else { return };
        let current = agent.link.current.filter(|(number, _)| *number == connection.0);
        let Some((_, wire)) = current else { return };
        agent.link.current = None;
        agent.link.failures = agent.link.failures.saturating_add(1);
        self.send(wire, Side::Master, Message::Fin);
        self.enqueue_for_agent(machine, Command::LinkClosed(connection));
        self.connect_later(machine, retry_after);
    }

    /// Returns the connection of a machine's agent.
    pub(crate) fn link_of(&self, machine: usize) -> Option<u64> {
        let (_, connection) = self.machines[machine].agent.as_ref()?.link.current?;
        Some(connection)
    }
}

fn summarize(frame: &AgentFrame) -> String {
    match &frame.body {
        Some(agent_frame::Body::Register(_)) => "a registration".to_owned(),
        Some(agent_frame::Body::Reregister(reported)) => {
            let held = |held: &proto::link::HeldTask| {
                format!("{} in state {}", held.task.task_id.value, held.task.state)
            };
            let tasks: Vec<_> = reported.tasks.iter().map(held).collect();
            format!("a re-registration of {} with {tasks:?}", reported.agent_id.value)
        }
        Some(agent_frame::Body::UpdateStatus(update)) => format!(
            "an update: {} in state {}, {} {:?}",
            update.status.task_id.value,
            update.status.state,
            update.status.message.as_deref().unwrap_or_default(),
            update.status.uuid.as_ref().map(|uuid| uuid[0])
        ),
        Some(agent_frame::Body::ReregisterPart(_)) => "a part of a re-registration".to_owned(),
        Some(agent_frame::Body::ExecutorEnded(ended)) => {
            format!("the end of executor {}", ended.executor_id.value)
        }
        Some(agent_frame::Body::ExecutorMessage(message)) => {
            format!("a message from executor {}", message.executor_id.value)
        }
        Some(agent_frame::Body::UseReport(_)) => "a report of use".to_owned(),
        Some(agent_frame::Body::UpdateOperation(it)) => {
            format!("the outcome of {:?}", it.status.operation_id)
        }
        Some(agent_frame::Body::Pong(_)) => "a pong".to_owned(),
        None => "nothing".to_owned(),
    }
}
