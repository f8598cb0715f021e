//! Simulates a full disk. Changes that clients request are rejected before they reach the master's or Marathon's state
//! machine. Writes that a state machine makes on its own initiative use up the remaining space. After that, such writes
//! have to wait.

use model::Instant;

use crate::event::{Event, NodeEvent};
use crate::world::World;

/// Space left for the log.
#[derive(Debug, Default)]
pub(crate) struct Disk {
    pub(crate) is_full: bool,
    /// Bytes left for batches while the disk is full.
    left: usize,
}

impl Disk {
    /// Takes space for a batch; returns false if the batch has to wait.
    pub(super) fn try_reserve(&mut self, bytes: usize) -> bool {
        !self.is_full || self.left.checked_sub(bytes).inspect(|rest| self.left = *rest).is_some()
    }
}

impl World {
    pub(crate) fn fill_disk(&mut self, node: usize, free_at: Instant) {
        self.schedule(free_at, Event::DiskFree(node));
        if self.nodes[node].disk.is_full {
            return;
        }
        let left = self.random.pick(&[0, 300, 3_000, 50_000]).unwrap_or(0);
        self.nodes[node].disk = Disk { is_full: true, left };
        self.disk_changed(node);
    }

    pub(crate) fn free_disk(&mut self, node: usize) {
        if std::mem::take(&mut self.nodes[node].disk).is_full {
            self.trace.note(self.now, || format!("node {node}: disk has free space again"));
            self.disk_changed(node);
        }
    }

    /// After a short delay, notifies the node's process that its disk has become full or has free space again.
    pub(crate) fn disk_changed(&mut self, node: usize) {
        let delay = self.random.micros(1, 2_000);
        self.schedule_node_event(node, delay, NodeEvent::Storage);
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use coordination::Election;

    use super::*;

    #[test]
    fn a_full_disk_accepts_only_writes_that_fit_the_remaining_space() {
        let mut disk = Disk { is_full: true, left: 10 };
        assert!(
            disk.try_reserve(7)
                && !disk.try_reserve(4)
                && disk.try_reserve(3)
                && !disk.try_reserve(1)
        );
        assert!(Disk::default().try_reserve(1 << 20));
    }

    #[test]
    fn a_batch_waits_for_disk_space_without_a_leader_change() {
        let mut world = World::with_one_node();
        while world.nodes[0].marathon.is_none() {
            world.run_until(world.now + Duration::from_millis(10));
        }
        world.nodes[0].disk = Disk { is_full: true, left: 0 };
        let leadership = world.leadership_of(0, Election::Marathon).unwrap();
        let pending = world.client_creates(0, "/held");
        world.run_until(world.now + Duration::from_millis(600));
        assert!(world.client.is_waiting(&pending));

        world.free_disk(0);
        world.run_until(world.now + Duration::from_millis(600));
        assert!(!world.client.is_waiting(&pending));
        assert_eq!(world.leadership_of(0, Election::Marathon), Some(leadership));
    }
}
