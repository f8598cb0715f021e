//! The leading Mesos master and its simulated I/O: links, streams, replies and timers.

use std::collections::BTreeMap;

use coordination::{Election, Fence, Loaded};
use master_core::{Command, Config, Effect, LinkId, Master, Reply, Snapshot, StreamId, record};
use model::{MasterId, RequestId};
use proto::link::MasterFrame;
use proto::link::master_frame::Body;
use proto::mesos::v1::MasterInfo;
use proto::mesos::v1::scheduler::Call;
use runtime::Released;

use crate::driver::Driver;
use crate::event::{Caller, Event, Message, NodeEvent, ProcessId, Side};
use crate::network::Kind;
use crate::world::World;

/// The state of the Mesos master during one term as leader.
#[derive(Debug)]
pub(crate) struct LeadingMaster {
    pub(crate) leadership: u64,
    pub(crate) fence: Fence,
    pub(super) driver: Driver<Master>,
    pub(crate) links: BTreeMap<LinkId, u64>,
    opened_links: u64,
    pub(crate) streams: BTreeMap<StreamId, u64>,
    replies: BTreeMap<RequestId, Caller>,
    requests: u64,
    /// Latest committed state.
    pub(crate) published: Snapshot,
    /// Whether the core has been told that the disk is full.
    was_full: bool,
}

impl World {
    pub(crate) fn lead_mesos(&mut self, node: usize, fence: Fence, state: &Loaded) {
        self.last_id += 1;
        let leadership = self.last_id;
        let id = MasterId::generate(format_args!("M{leadership}"));
        self.check.epochs.elected(id.as_str(), fence.epoch);
        let info = MasterInfo { id: id.to_string(), port: 5_050, ..MasterInfo::default() };
        let config = Config::new(info, fence.epoch);
        let records = state.iter().filter(|(path, _)| path.starts_with(record::PREFIX));
        let records = records.map(|(path, value)| (path, value.as_ref()));
        let recovery = match Master::recover(config, self.now, self.wall(), records) {
            Ok(recovery) => recovery,
            Err(error) => {
                return self.fail("records", format!("the master cannot recover: {error}"));
            }
        };
        let published = recovery.master.snapshot();
        self.nodes[node].master = Some(LeadingMaster {
            leadership,
            fence,
            driver: Driver::new(recovery.master, recovery.effects),
            links: BTreeMap::new(),
            opened_links: 0,
            streams: BTreeMap::new(),
            replies: BTreeMap::new(),
            requests: 0,
            published,
            was_full: false,
        });
        self.disk_changed(node);
    }

    /// Notifies the master when its disk becomes full or has free space again.
    pub(crate) fn report_storage_state(&mut self, node: usize) {
        let is_full = self.nodes[node].disk.is_full;
        let Some(master) = &mut self.nodes[node].master else { return };
        if std::mem::replace(&mut master.was_full, is_full) != is_full {
            self.enqueue_for_master(node, Command::Storage { is_full });
        }
    }

    /// Queues a command for the leading master of a node; the driver applies it in its next turn.
    pub(crate) fn enqueue_for_master(&mut self, node: usize, command: Command) {
        let Some(master) = &mut self.nodes[node].master else { return };
        master.driver.pipeline.push([command]);
        self.wake(node, Election::Mesos);
    }

    pub(super) fn drive_master(&mut self, node: usize) {
        let now = self.clocks();
        let Some(master) = &mut self.nodes[node].master else { return };
        if master.driver.turn(now) {
            let snapshot = master.driver.pipeline.core().snapshot();
            self.check_accounting(&snapshot);
            self.check_roles(&snapshot);
        }
        self.advance_leader(node, Election::Mesos);
    }

    pub(super) fn release_master_batches(&mut self, node: usize, leadership: u64) {
        while self.holds_lease(node, Election::Mesos) {
            let Some(master) =
                self.nodes[node].master.as_mut().filter(|m| m.leadership == leadership)
            else {
                return;
            };
            let Some(Released { snapshot, effects }) = master.driver.pipeline.release() else {
                return;
            };
            master.published = snapshot;
            self.release_master(node, leadership, effects);
        }
    }

    fn release_master(&mut self, node: usize, leadership: u64, effects: Vec<Effect>) {
        for effect in effects {
            if !self.survives_step(ProcessId::Node(node))
                || self.leadership_of(node, Election::Mesos) != Some(leadership)
            {
                return;
            }
            self.perform_master(node, effect);
        }
    }

    fn perform_master(&mut self, node: usize, effect: Effect) {
        let Some(master) = &mut self.nodes[node].master else { return };
        match effect {
            Effect::Persist(_) | Effect::ArmTimer { .. } | Effect::Publish { .. } => {}
            Effect::Reply { to, reply } => {
                if let Some(caller) = master.replies.remove(&to) {
                    let is_ok = matches!(reply, Reply::Accepted | Reply::Done);
                    self.answer_call(caller, is_ok);
                }
            }
            Effect::SendEvent { stream, event } => match master.streams.get(&stream).copied() {
                Some(connection) => self.send(connection, Side::Remote, Message::Event(event)),
                None => self.enqueue_for_master(node, Command::StreamClosed { stream }),
            },
            Effect::CloseStream { stream } => {
                if let Some(connection) = master.streams.remove(&stream) {
                    self.send(connection, Side::Remote, Message::Fin);
                    self.enqueue_for_master(node, Command::StreamClosed { stream });
                }
            }
            Effect::SendFrame { link, frame } => match master.links.get(&link).copied() {
                Some(connection) => {
                    self.trace.note(self.now, || {
                        format!("node {node}: to link {}: {}", link.0, summarize_frame(&frame))
                    });
                    self.send(connection, Side::Remote, Message::Master(frame));
                }
                None => self.enqueue_for_master(node, Command::LinkClosed { link }),
            },
            Effect::CloseLink { link } => {
                if let Some(connection) = master.links.remove(&link) {
                    self.send(connection, Side::Remote, Message::Fin);
                    self.enqueue_for_master(node, Command::LinkClosed { link });
                }
            }
        }
    }

    /// Opens a link between an agent and this node's master, if that master is the leader.
    pub(crate) fn open_link(&mut self, node: usize, machine: usize, number: u64) -> Option<u64> {
        let incarnation = self.machines[machine].incarnation;
        let master = self.nodes[node].master.as_mut()?;
        master.opened_links += 1;
        let (link, leadership) = (LinkId(master.opened_links), master.leadership);
        let kind = Kind::Link { machine, link, connection: number };
        let connection = self.connect(kind, node, leadership, incarnation);
        self.nodes[node].master.as_mut()?.links.insert(link, connection);
        Some(connection)
    }

    pub(crate) fn call_arrives(
        &mut self,
        node: usize,
        caller: Caller,
        stream: StreamId,
        call: Call,
    ) {
        if let Err(problem) = master_core::validation::call(&call) {
            return self.fail("calls", format!("Marathon made an invalid call: {problem}"));
        }
        if !self.nodes[node].is_up {
            return; // A crashed process does not answer.
        }
        let Some(master) = &mut self.nodes[node].master else {
            return self.answer_call(caller, false);
        };
        let request = RequestId(master.requests);
        master.requests += 1;
        master.replies.insert(request, caller);
        self.trace.note(self.now, || {
            format!("node {node}: call {:?} {}", call.r#type(), summarize_call(&call))
        });
        let command = Command::Call {
            request,
            stream: Some(stream),
            call: Box::new(call),
            rules: master_core::Rules::default(),
        };
        self.enqueue_for_master(node, command);
    }

    fn answer_call(&mut self, caller: Caller, is_ok: bool) {
        let Caller { node, incarnation, client, number } = caller;
        let what = NodeEvent::CallAnswered { client, number, is_ok };
        let delay = self.random.micros(30, 2_000);
        self.schedule(self.now + delay, Event::Node { node, incarnation, what });
    }

    /// Closes all connections of a master that is no longer the leader.
    pub(crate) fn close_master_connections(&mut self, node: usize) {
        let Some(master) = &self.nodes[node].master else { return };
        let connections: Vec<u64> =
            master.links.values().chain(master.streams.values()).copied().collect();
        for connection in connections {
            self.send(connection, Side::Remote, Message::Fin);
        }
    }
}

fn summarize_frame(frame: &MasterFrame) -> String {
    match &frame.body {
        Some(Body::RunTask(message)) => format!("run {}", message.task.task_id.value),
        Some(Body::RunGroup(it)) => format!("run a group on {}", it.executor.executor_id.value),
        Some(Body::KillTask(message)) => format!("kill {}", message.task_id.value),
        Some(Body::AcknowledgeUpdate(ack)) => {
            format!("acknowledged {} {:?}", ack.task_id.value, ack.uuid.first())
        }
        Some(Body::Registered(answer)) => format!("registered as {}", answer.agent_id.value),
        Some(Body::Reregistered(answer)) => format!("re-registered as {}", answer.agent_id.value),
        Some(Body::Refused(refused)) => format!("refused: {}", refused.message),
        Some(Body::Ping(ping)) => format!("ping {}", ping.sequence),
        Some(Body::UpdateFramework(_)) => "update the framework".to_owned(),
        Some(Body::ShutdownFramework(_)) => "shut down the framework".to_owned(),
        Some(Body::UpdateDrain(_)) => "update the drain".to_owned(),
        Some(Body::ShutdownExecutor(order)) => {
            format!("shut down executor {}", order.executor_id.value)
        }
        Some(Body::ExecutorMessage(message)) => {
            format!("a message to executor {}", message.executor_id.value)
        }
        Some(Body::ApplyOperation(it)) => format!("apply {:?}", it.operation.info.id),
        Some(Body::AcknowledgeOperation(_)) => "acknowledged an operation".to_owned(),
        Some(Body::Shutdown(_)) => "shut down".to_owned(),
        None => "nothing".to_owned(),
    }
}

/// Summarizes a call for the trace.
fn summarize_call(call: &Call) -> String {
    let mut parts = Vec::new();
    if let Some(accept) = &call.accept {
        let launches = accept.operations.iter().filter_map(|operation| operation.launch.as_ref());
        let tasks = launches.flat_map(|launch| &launch.task_infos);
        parts.extend(tasks.map(|task| task.task_id.value.clone()));
    }
    parts.extend(call.kill.iter().map(|kill| kill.task_id.value.clone()));
    parts.extend(call.acknowledge.iter().map(|ack| ack.task_id.value.clone()));
    parts.extend(call.reconcile.iter().map(|reconcile| format!("{} tasks", reconcile.tasks.len())));
    parts.join(" ")
}
