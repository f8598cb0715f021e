//! While this process is the leader of a service, announces that leader in the ZooKeeper named by `--zk`.

use std::time::Duration;

use coordination::{Election, Leader, Session};
use net::discovery::{Role, ZooKeeper};
use tokio::time::sleep;

/// How often to check whether the leader is ready, while it is loading its state or is suspended.
const READY_POLL: Duration = Duration::from_millis(50);
/// Interval between lease checks once the leader has been announced.
const LEASE_POLL: Duration = Duration::from_secs(1);

/// Announces this process in ZooKeeper whenever it is elected leader. `is_ready` returns true while the service is
/// running in this process and holds its leader lease.
pub async fn announce(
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
        let is_other =
            |current: &Option<Leader>| current.as_ref().map(|current| current.epoch) != epoch;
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

/// Resolves when two consecutive checks find that the lease is not held. The leader must then remove its own znode, or
/// clients would not find the new leader. It cannot wait to be told, because a partitioned leader never learns that it
/// was replaced.
async fn suspended(is_ready: &(impl Fn() -> bool + Sync)) {
    let mut misses = 0;
    while misses < 2 {
        sleep(LEASE_POLL).await;
        misses = if is_ready() { 0 } else { misses + 1 };
    }
}
