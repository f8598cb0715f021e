//! Finds out which masters run, without the help of a leader.

use std::time::Duration;

use futures_util::future::join_all;
use zookeeper_core::NodeId;

use super::{Cluster, Member};
use crate::peer::Message;
use crate::raft::node_of;

impl Cluster {
    /// Asks every master that votes for a sign of life. Returns their ids and addresses, and whether each has answered
    /// within `patience`. Empty while this master is stopping.
    pub async fn roll_call(&self, patience: Duration) -> Vec<(NodeId, String, bool)> {
        let call = self.run(move |replica| async move {
            let (roster, voters, replica) = (replica.roster(), replica.voters(), &replica);
            let seats = roster.seats().filter(|(id, _)| voters.contains(id));
            let seats: Vec<_> = seats.map(|(id, seat)| (id, seat.address.clone())).collect();
            let calls = seats.into_iter().map(|(id, address)| async move {
                let asked =
                    replica.peers.call_within::<Vec<Member>>(id, Message::Members, patience);
                (node_of(id), address, id == replica.identity.id || asked.await.is_ok())
            });
            Ok(join_all(calls).await)
        });
        call.await.unwrap_or_default()
    }
}
