//! Describes the masters in ZooKeeper's terms.

use zookeeper_core::sessions::Mode;

use crate::cluster::Role;
use crate::raft::node_of;
use crate::replica::Replica;

impl Replica {
    /// This server's role; `None` while it cannot serve.
    pub(super) fn mode(&self) -> Option<Mode> {
        let members = self.members.borrow();
        let own = members.iter().find(|member| member.node == self.config.node);
        Some(match own?.role {
            Role::Leader if members.len() == 1 => Mode::Standalone,
            Role::Leader => Mode::Leader,
            Role::Follower => Mode::Follower,
            Role::Observer | Role::Learner | Role::Invited => Mode::Observer,
        })
    }

    /// The lines of `mntr` that describe the ensemble.
    pub(super) fn ensemble_metrics(&self) -> Vec<(&'static str, u64)> {
        let members = self.members.borrow().clone();
        let mut metrics =
            vec![("quorum_size", members.iter().filter(|it| it.role.votes()).count() as u64)];
        if self.mode() == Some(Mode::Leader) {
            let healthy = |role| {
                members.iter().filter(|it| it.role == role && it.is_healthy()).count() as u64
            };
            let [followers, observers, learners] =
                [Role::Follower, Role::Observer, Role::Learner].map(healthy);
            let uptime =
                self.tenure().map_or(0, |tenure| self.now().as_millis() - tenure.since.as_millis());
            metrics.extend([
                ("learners", followers + observers + learners),
                ("followers", followers + observers + learners),
                ("synced_followers", followers),
                ("synced_observers", observers),
                ("synced_non_voting_followers", learners),
                // Ekiden handles `sync` as an ordinary write, so the leader has no queue of pending syncs.
                ("pending_syncs", 0),
                ("leader_uptime", uptime),
            ]);
        }
        metrics
    }

    /// The `server.N` lines for `/zookeeper/config`. As in ZooKeeper, there are no such lines if the cluster has only
    /// one server.
    pub(super) fn server_lines(&self) -> String {
        let roster = self.roster();
        let lines = roster.seats().map(|(id, seat)| {
            let role = if seat.is_observer() { "observer" } else { "participant" };
            // ZooKeeper lists a separate election port, but Ekiden uses the peer port for elections too.
            let port = seat.address.rsplit(':').next().unwrap_or_default();
            format!("server.{}={}:{port}:{role}\n", node_of(id), seat.address)
        });
        if roster.seats().count() > 1 { lines.collect() } else { String::new() }
    }
}
