//! Stops raft's timer while leases are being renewed.
//!
//! The timer ticks 25 times in each election time-out, and waking up is most of what an idle master does. It has two
//! jobs: heartbeats and elections. A renewal makes both needless, since it means that a quorum has just answered the leader.

use std::sync::Arc;

use tokio::time::timeout;

use crate::replica::Replica;

/// Runs until the future is dropped.
pub(crate) async fn pause_while_renewing(replica: Arc<Replica>) {
    // A lost heartbeat is repeated before the leader's lease ends, and the earliest election is later still.
    let patience = replica.config.timing.renewal_interval() * 2;
    let raft = &replica.raft;
    loop {
        let is_renewed = timeout(patience, replica.renewed.notified()).await.is_ok();
        // The only voter asks nobody, so its observers would not hear from it.
        let owes_heartbeats = raft.voter_ids().count() == 1 && raft.learner_ids().next().is_some();
        raft.runtime_config().tick(!is_renewed || owes_heartbeats);
    }
}
