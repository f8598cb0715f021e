//! At most one process holds an election's lease. The lease must end before any master deletes the lease holder's
//! election znode from its copy of the state.

use coordination::{Election, Leadership, Lease, Session};
use model::Epoch;

use crate::Violation;

#[derive(Debug, Default)]
pub(crate) struct Leases(Vec<(Election, Epoch, Lease)>);

impl Leases {
    pub(crate) fn watch(&mut self, election: Election, leadership: &Leadership) {
        self.0.push((election, leadership.epoch, leadership.lease()));
    }

    /// Checks that every lease that is still held belongs to the current leader, as seen by `newest`. `newest` is the
    /// session of the master that has applied the most log entries.
    pub(crate) fn check(&self, newest: &Session) -> Result<(), Violation> {
        for (election, epoch, _) in self.0.iter().filter(|(.., lease)| lease.is_held()) {
            let leader = newest.election(*election).borrow().as_ref().map(|leader| leader.epoch);
            Violation::unless(leader == Some(*epoch), "leases", || {
                format!(
                    "the {election:?} leader of {epoch:?} holds its lease, but the leader is now {leader:?}"
                )
            })?;
        }
        Ok(())
    }
}
