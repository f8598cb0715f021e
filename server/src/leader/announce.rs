//! Shows the winner of one of our elections in the ZooKeeper that `--zk` names, for as long as it leads.

use std::time::Duration;

use coordination::{Election, Leader, Session};
use tokio::time::sleep;

use crate::discovery::{Role, ZooKeeper};

/// How often a leader that is loading or suspended is asked whether it is ready.
const READY_POLL: Duration = Duration::from_millis(50);
/// How often an announced leader is asked.
const LEASE_POLL: Duration = Duration::from_secs(1);

/// Announces every leadership of this process. `is_ready` tells whether the service runs here and holds its lease.
pub(crate) async fn announce(
    zookeeper: ZooKeeper,
    election: Election,
    session: Session,
    is_ready: impl Fn() -> bool + Send + Sync,
) {
    let role = match election {
        Election::Mesos => Role::Master,
        Election::Marathon => Role::Marathon,
    };
    let mut leaders = session.election(election);
    loop {
        let leader = leaders.borrow_and_update().clone();
        let (epoch, id) = (leader.as_ref().map(|leader| leader.epoch), session.id());
        let announced = async {
            if let Some(own) = leader.filter(|leader| leader.session == Some(id)) {
                loop {
                    while !is_ready() {
                        sleep(READY_POLL).await;
                    }
                    tokio::select! {
                        () = zookeeper.announce(role, &own.content, id.0) => break,
                        () = suspended(&is_ready) => {}
                    }
                }
            }
            std::future::pending().await
        };
        let is_other = |now: &Option<Leader>| now.as_ref().map(|now| now.epoch) != epoch;
        tokio::select! {
            () = announced => {}
            changed = leaders.wait_for(is_other) => {
                if changed.is_err() {
                    return;
                }
            }
        }
    }
}

/// Resolves when the lease is missing twice in a row. A leader that is cut off from the other masters never learns that
/// it was replaced, and its node would hide its successor's.
async fn suspended(is_ready: &(impl Fn() -> bool + Sync)) {
    let mut misses = 0;
    while misses < 2 {
        sleep(LEASE_POLL).await;
        misses = if is_ready() { 0 } else { misses + 1 };
    }
}
