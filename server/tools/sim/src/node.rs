//! A master node: one process that runs a coordination node. The process also runs the Mesos master and Marathon, each
//! for as long as it holds that role's leadership.

pub(crate) mod disk;
pub(crate) mod marathon;
pub(crate) mod master;
pub(crate) mod scheduler;

use std::time::Duration;

use coordination::Election;
use model::{Instant, RecordWrite};

use self::disk::Disk;
use self::marathon::LeadingMarathon;
use self::master::LeadingMaster;
use crate::bug::Bug;
use crate::candidacy::{Candidacy, Change, host_of};
use crate::event::{Event, NodeEvent, ProcessId};
use crate::world::World;

/// A node and its process.
#[derive(Debug, Default)]
pub(crate) struct Node {
    pub(crate) is_up: bool,
    pub(crate) incarnation: u64,
    pub(crate) paused_until: Option<Instant>,
    /// The leading Mesos master, as far as the process knows.
    pub(crate) known_master: Option<usize>,
    pub(crate) disk: Disk,
    /// Number of steps until the process crashes.
    pub(crate) crash_countdown: Option<u64>,
    seats: [Candidacy; 2],
    pub(crate) master: Option<LeadingMaster>,
    pub(crate) marathon: Option<LeadingMarathon>,
}

impl Node {
    pub(crate) fn candidacy(&self, role: Election) -> &Candidacy {
        &self.seats[role as usize]
    }

    /// The writes that this node, as leader of `role`, has not proposed yet.
    fn writes(&mut self, role: Election) -> Option<&mut Vec<RecordWrite>> {
        match role {
            Election::Mesos => Some(&mut self.master.as_mut()?.driver.writes),
            Election::Marathon => Some(&mut self.marathon.as_mut()?.driver.writes),
        }
    }

    fn committed(&mut self, role: Election) {
        match role {
            Election::Mesos => self.master.iter_mut().for_each(|it| it.driver.pipeline.committed()),
            Election::Marathon => {
                self.marathon.iter_mut().for_each(|it| it.driver.pipeline.committed())
            }
        }
    }
}

impl World {
    pub(crate) fn start_node(&mut self, node: usize) {
        let process = &mut self.nodes[node];
        if !std::mem::replace(&mut process.is_up, true) {
            process.incarnation += 1;
            process.crash_countdown = None;
            self.trace.note(self.now, || format!("node {node}: starts"));
            self.masters.start(node);
        }
    }

    /// Crashes the process, which loses everything in memory.
    pub(crate) fn crash_node(&mut self, node: usize, restart_after: Duration) {
        if !self.nodes[node].is_up {
            return;
        }
        self.trace.note(self.now, || format!("node {node}: crashes"));
        self.masters.crash(node);
        self.orphan_connections(ProcessId::Node(node), false);
        let Node { incarnation, disk, .. } = std::mem::take(&mut self.nodes[node]);
        self.nodes[node] = Node { incarnation, disk, ..Node::default() };
        self.client_lost(node, None);
        self.schedule(self.now + restart_after, Event::StartNode(node));
    }

    pub(crate) fn node_event(&mut self, node: usize, what: NodeEvent) {
        match what {
            NodeEvent::Storage => self.report_storage_state(node),
            NodeEvent::Drive { role } if !self.holds_lease(node, role) => {}
            NodeEvent::Drive { role: Election::Mesos } => self.drive_master(node),
            NodeEvent::Drive { role: Election::Marathon } => self.drive_marathon(node),
            NodeEvent::Subscribe { client } => self.subscribe(node, client),
            NodeEvent::CallAnswered { client, number, is_ok } => {
                self.call_answered(node, client, number, is_ok)
            }
            NodeEvent::CallOverdue { client, number } => {
                self.call_answered(node, client, number, false)
            }
        }
    }

    /// Advances the simulation by one tick. Each master process contains a coordination node (a raft member). This
    /// method first advances all those nodes, then lets each process react to the changes in its own node.
    pub(crate) fn tick(&mut self) {
        self.schedule(self.now + self.masters.tick, Event::Tick);
        let violation = self.masters.step().err();
        self.fail_if(violation);
        for node in 0..self.nodes.len() {
            if let Some(reason) = self.masters.failure(node) {
                self.fail("masters", format!("node {node} has stopped: {reason}"));
            }
            let Some(session) =
                self.masters.session(node).filter(|_| self.is_responsive(ProcessId::Node(node)))
            else {
                continue;
            };
            let master = session.election(Election::Mesos).borrow().as_ref().and_then(host_of);
            if std::mem::replace(&mut self.nodes[node].known_master, master) != master {
                self.master_may_have_changed(node);
            }
            for role in Election::ALL {
                while let Some(change) =
                    self.nodes[node].seats[role as usize].poll(&mut self.masters, node, role)
                {
                    self.seat_changed(node, role, change);
                }
                self.advance_leader(node, role);
            }
        }
    }

    fn seat_changed(&mut self, node: usize, role: Election, change: Change) {
        match change {
            Change::Elected { fence, state, state_before_campaign } => {
                self.trace.note(self.now, || {
                    format!("node {node}: leads {role:?}, epoch {}", fence.epoch.0)
                });
                let state = if self.options.bug == Some(Bug::LoadsTooEarly) {
                    state_before_campaign
                } else {
                    state
                };
                match role {
                    Election::Mesos => self.lead_mesos(node, fence, &state),
                    Election::Marathon => self.lead_marathon(node, &state),
                }
            }
            Change::Committed(_) if self.options.bug == Some(Bug::ReleaseBeforeDurable) => {}
            Change::Committed(_) => self.nodes[node].committed(role),
            Change::Deposed => self.end_leadership(node, role),
        }
    }

    /// Advances the leader for `role` on `node`. Proposes the writes that are ready, releases the effects that are
    /// ready, and then schedules the leader's next turn.
    pub(crate) fn advance_leader(&mut self, node: usize, role: Election) {
        let Some(leadership) = self.leadership_of(node, role) else { return };
        self.propose_batch(node, role);
        match role {
            Election::Mesos => self.release_master_batches(node, leadership),
            Election::Marathon => self.release_marathon_batches(node, leadership),
        }
        self.wake(node, role);
    }

    fn wake(&mut self, node: usize, role: Election) {
        let (now, latency, process) = (self.now, self.random.micros(1, 400), &mut self.nodes[node]);
        let delay = match role {
            Election::Mesos => {
                process.master.as_mut().and_then(|it| it.driver.plan_turn(now, latency))
            }
            Election::Marathon => {
                process.marathon.as_mut().and_then(|it| it.driver.plan_turn(now, latency))
            }
        };
        if let Some(delay) = delay {
            self.schedule_node_event(node, delay, NodeEvent::Drive { role });
        }
    }

    /// Proposes the leader's pending batch of writes, if there is one and the disk has room for it.
    fn propose_batch(&mut self, node: usize, role: Election) {
        let Some(writes) = self.nodes[node].writes(role).filter(|writes| !writes.is_empty()) else {
            return;
        };
        let bytes = writes
            .iter()
            .map(|write| write.path.len() + write.value.as_ref().map_or(0, bytes::Bytes::len))
            .sum();
        if !self.nodes[node].disk.try_reserve(bytes) || !self.survives_step(ProcessId::Node(node)) {
            return;
        }
        let writes = self.nodes[node].writes(role).map(std::mem::take).unwrap_or_default();
        self.trace.note(self.now, || {
            format!(
                "node {node}: writes {:?}",
                writes.iter().map(|it| &it.path).collect::<Vec<_>>()
            )
        });
        let unfenced = (self.options.bug == Some(Bug::FenceNotChecked)).then_some(role);
        self.nodes[node].seats[role as usize].propose(&self.masters, node, writes, unfenced);
        if self.options.bug == Some(Bug::ReleaseBeforeDurable) {
            self.nodes[node].committed(role);
        }
    }

    /// Whether a process may currently act as the leader.
    pub(crate) fn holds_lease(&self, node: usize, role: Election) -> bool {
        matches!(
            self.options.bug,
            Some(Bug::LeaseNotChecked | Bug::EpochNotChecked | Bug::FenceNotChecked)
        ) || self.nodes[node].candidacy(role).holds_lease()
    }

    /// The node that really is the leading Mesos master, ignoring deposed leaders.
    pub(crate) fn leading_master(&self) -> Option<usize> {
        host_of(&self.masters.winner(Election::Mesos)?)
    }

    /// Returns the id of the node's current leadership of `role`; `None` if it is not leading.
    pub(crate) fn leadership_of(&self, node: usize, role: Election) -> Option<u64> {
        match role {
            Election::Mesos => self.nodes[node].master.as_ref().map(|master| master.leadership),
            Election::Marathon => {
                self.nodes[node].marathon.as_ref().map(|marathon| marathon.leadership)
            }
        }
    }

    /// Ends a leadership and drops its core; the process then campaigns again.
    pub(crate) fn end_leadership(&mut self, node: usize, role: Election) {
        self.trace.note(self.now, || format!("node {node}: no longer leads {role:?}"));
        match role {
            Election::Mesos => {
                self.close_master_connections(node);
                self.nodes[node].master = None;
            }
            Election::Marathon => {
                self.clients_of(node)
                    .into_iter()
                    .for_each(|it| self.end_subscription(node, it, false));
                let leadership = self.leadership_of(node, Election::Marathon);
                self.client_lost(node, leadership);
                self.nodes[node].marathon = None;
            }
        }
        self.nodes[node].seats[role as usize] = Candidacy::Out;
    }
}

#[cfg(test)]
mod tests {
    use coordination::MemberChange;

    use super::*;
    use crate::Options;
    use crate::masters::number;

    #[test]
    fn agents_and_frameworks_go_on_with_a_master_that_was_recovered_alone() {
        let worlds = (0..).map(|seed| (seed, World::new(seed, Options::default())));
        for (seed, mut world) in worlds.filter(|(_, world)| world.nodes.len() == 3).take(1) {
            world.run_until(world.faults.ends_at + Duration::from_secs(30));
            let survivor = world.masters.raft_leader().unwrap();
            for node in 0..3 {
                world.crash_node(node, Duration::from_secs(if node == survivor { 1 } else { 30 }));
            }
            world.masters.recover(survivor);
            world.run_until(world.now + Duration::from_secs(20));
            for node in (0..3).filter(|node| *node != survivor) {
                world.masters.wipe(node);
                let (cluster, id) = (world.masters.cluster(survivor).unwrap(), number(node));
                let change = MemberChange::Add(id, node.to_string());
                world.masters.spawn(survivor, async move { cluster.change(change).await });
            }
            crate::settle(seed, world).unwrap();
        }
    }
}
