//! Finds out why this master cannot do its work, and tells the log and [`crate::Session::problem`].
//!
//! Every election and restart interrupts the work for a moment, so only trouble that lasts is a problem.

use std::sync::Arc;

use host::trouble::Trouble;
use tokio::time::{Instant, sleep};
use tracing::{info, warn};

use crate::cluster::Role;
use crate::raft::send_if_changed;
use crate::replica::Replica;

/// Runs until the future is dropped.
pub(crate) async fn watch(replica: Arc<Replica>) {
    let (timing, node) = (replica.config.timing, replica.config.node);
    let (mut trouble, mut since) = (Trouble::default(), None);
    loop {
        let found = replica.problem();
        since = found.as_ref().map(|_| since.unwrap_or_else(Instant::now));
        let problem =
            found.filter(|_| since.is_some_and(|at| at.elapsed() >= timing.stall_timeout()));
        match &problem {
            Some(reason) if trouble.failed(reason) => {
                warn!("master {node} is out of service: {reason}")
            }
            None if trouble.ended() => info!("master {node} is in service again"),
            Some(_) | None => {}
        }
        send_if_changed(&replica.published.problem, problem);
        sleep(timing.election_timeout).await;
    }
}

impl Replica {
    fn problem(&self) -> Option<String> {
        if let Some(reason) = self.log.storage().no_space() {
            return Some(reason.to_string());
        }
        let (members, node) = (self.members.borrow(), self.config.node);
        let Some(leader) = members.iter().find(|member| member.role == Role::Leader) else {
            if self.roster().seats().count() == 1 {
                return Some(
                    "it is still reading its log, or is short of processor time or disk speed"
                        .to_owned(),
                );
            }
            return Some(format!(
                "no leader reaches it; more than half of the masters must run and reach each other{}",
                self.advice_to_move()
            ));
        };
        let own = members.iter().find(|member| member.node == node)?;
        if own.progress.is_none() {
            let (leader, address) = (leader.node, &own.address);
            return Some(format!(
                "master {leader} leads, but cannot reach it at {address}{}",
                self.advice_to_move()
            ));
        }
        let has_session = self.published.state().sessions().any(|(_, it)| it.node == node);
        (!has_session).then(|| {
            "it has no session, because it is behind the log or too few masters have joined"
                .to_owned()
        })
    }

    /// The cure if the cluster knows this master under another address than its own.
    fn advice_to_move(&self) -> String {
        let (node, own) = (self.config.node, &self.config.address);
        match self.roster().addresses().get(&node) {
            Some(stored) if stored != own => {
                format!("; if it has moved from {stored}, run `ekiden member move {node} {own}`")
            }
            Some(_) | None => String::new(),
        }
    }
}
