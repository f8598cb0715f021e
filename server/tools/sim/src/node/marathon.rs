//! The leading Marathon and its simulated I/O: replies to clients and calls to the master.

use coordination::{Election, Loaded};
use marathon_core::effect::{Call, Reply};
use marathon_core::{Command, Effect, Framework, Marathon, Settings, Snapshot, Start, records};
use model::RequestId;
use runtime::Released;

use super::scheduler::Scheduler;
use crate::bug::Bug;
use crate::driver::Driver;
use crate::event::ProcessId;
use crate::world::World;

/// The state of Marathon during one term as leader.
#[derive(Debug)]
pub(crate) struct LeadingMarathon {
    pub(crate) leadership: u64,
    pub(super) driver: Driver<Marathon>,
    pub(crate) schedulers: Vec<Scheduler>,
    /// Latest committed state.
    pub(crate) published: Snapshot,
}

impl LeadingMarathon {
    pub(crate) fn kills_in_progress(&self) -> usize {
        self.driver.pipeline.core().kills_in_progress()
    }

    /// Its state with what has not been committed yet.
    pub(crate) fn decided(&self) -> Snapshot {
        self.driver.pipeline.core().snapshot()
    }
}

impl World {
    pub(crate) fn lead_marathon(&mut self, node: usize, state: &Loaded) {
        self.last_id += 1;
        let leadership = self.last_id;
        let seed = u128::from(self.random.next()) << 64 | u128::from(self.random.next());
        let mut settings =
            Settings { keep_volumes_for: crate::residents::KEPT_FOR, ..Settings::default() };
        if self.check.content.is_some() {
            (settings.kept_versions, settings.kept_changes) = (2, 4);
        }
        let generation = self.masters.session(node).map_or(0, |it| it.generation());
        let start = Start { settings, seed, now: self.now, wall: self.wall(), generation };
        let own =
            state.iter().filter(|(path, _)| records::FOLDERS.iter().any(|it| path.starts_with(it)));
        let mut stored = Vec::from_iter(own.map(|(path, value)| (path, value.clone())));
        if self.options.bug == Some(Bug::ReasonMisread) {
            stored.iter_mut().for_each(|(_, value)| misread(value));
        }
        let recovered = Marathon::recover(start, stored.iter().map(|(path, value)| (*path, value)));
        let core = match recovered {
            Ok(core) => core,
            Err(error) => return self.fail("records", format!("Marathon cannot recover: {error}")),
        };
        let published = core.snapshot();
        let mut driver = Driver::new(core, Vec::new());
        driver.pipeline.push([Command::Resume]);
        self.nodes[node].marathon =
            Some(LeadingMarathon { leadership, driver, schedulers: Vec::new(), published });
        if self.nodes[node].candidacy(Election::Marathon).holds_lease() {
            self.check_apps(node);
        }
        self.enqueue_for_marathon(node, Command::WallClockRead(self.wall()));
        self.start_scheduler(node, leadership, Framework::Apps);
    }

    pub(crate) fn enqueue_for_marathon(&mut self, node: usize, command: Command) {
        let Some(marathon) = &mut self.nodes[node].marathon else { return };
        marathon.driver.pipeline.push([command]);
        self.wake(node, Election::Marathon);
    }

    pub(super) fn drive_marathon(&mut self, node: usize) {
        let now = self.clocks();
        if let Some(marathon) = &mut self.nodes[node].marathon {
            marathon.driver.turn(now);
            self.advance_leader(node, Election::Marathon);
        }
    }

    pub(super) fn release_marathon_batches(&mut self, node: usize, leadership: u64) {
        while self.holds_lease(node, Election::Marathon) {
            let Some(marathon) =
                self.nodes[node].marathon.as_mut().filter(|m| m.leadership == leadership)
            else {
                return;
            };
            let Some(Released { snapshot, effects }) = marathon.driver.pipeline.release() else {
                return;
            };
            let before = std::mem::replace(&mut marathon.published, snapshot);
            if marathon.published.jobs.is_in_use() && marathon.schedulers.len() == 1 {
                self.last_id += 1;
                self.start_scheduler(node, self.last_id, Framework::Jobs);
            }
            self.check_marathon(node, &before);
            for effect in effects {
                if !self.survives_step(ProcessId::Node(node))
                    || self.leadership_of(node, Election::Marathon) != Some(leadership)
                {
                    return;
                }
                self.perform_marathon(node, effect);
            }
        }
    }

    fn perform_marathon(&mut self, node: usize, effect: Effect) {
        match effect {
            Effect::Persist(_) | Effect::WakeAt(_) => {}
            Effect::Publish(event) => {
                self.trace.note(self.now, || format!("node {node}: event {}", event.event_type()));
            }
            Effect::Reply { to, reply } => self.reply_to_client(node, to, &reply),
            Effect::Probe(order) => {
                let outcome = self.answer_marathon(&order);
                self.enqueue_for_marathon(node, Command::Probed { probe: order.id, outcome });
            }
            Effect::Call(call) => self.queue_call(node, Framework::Apps, call),
            Effect::JobsCall(call) => self.queue_call(node, Framework::Jobs, call),
        }
    }

    fn queue_call(&mut self, node: usize, kind: Framework, call: Call) {
        let is_terminal = |world: &Self| match &call {
            Call::Acknowledge { uuid, .. } => world.check.updates.is_terminal(uuid),
            _ => false,
        };
        if self.options.bug == Some(Bug::AcknowledgementDropped) && is_terminal(self) {
            return;
        }
        if self.options.bug == Some(Bug::KillDropped) && matches!(call, Call::Kill { .. }) {
            return;
        }
        if let Call::Acknowledge { uuid, task, .. } = &call {
            self.check.terminal.acknowledged(&self.check.updates, task, uuid);
        }
        let Some(marathon) = &mut self.nodes[node].marathon else { return };
        let Some(scheduler) = marathon.schedulers.iter_mut().find(|it| it.kind == kind) else {
            return;
        };
        scheduler.calls.push_back(call);
        let client = scheduler.id;
        self.send_next_call(node, client);
    }

    fn reply_to_client(&mut self, node: usize, to: RequestId, reply: &Reply) {
        self.trace.note(self.now, || {
            let text = match reply {
                Reply::Deploying(deploying) => format!("deploying {}", deploying.id),
                Reply::Killing { instances, .. } => format!("killing {}", instances.len()),
                Reply::Done | Reply::Job(_) => "done".to_owned(),
                Reply::Refused(refusal) => format!("refused: {refusal}"),
            };
            format!("node {node}: answer to request {}: {text}", to.0)
        });
        self.client_answered(to, reply);
    }
}

fn misread(record: &mut bytes::Bytes) {
    if let Some(at) = record.windows(8).position(|it| it == b"replaced") {
        *record = [&record[..at], b"restored", &record[at + 8..]].concat().into();
    }
}
