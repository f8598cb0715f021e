//! Runs the rounds in which the agents' machines are asked for a sign of life. [`master_core::silence`] judges them.

use std::net::SocketAddr;

use futures_util::future::join_all;
use host::connections::Connections;
use master_core::silence::{MAX_DOUBTS, ROUND, Sounding};
use master_core::{Command, LinkId, Snapshot};
use model::AgentId;
use model::roster::Presence;
use net::liveness::knock;
use tracing::warn;

use super::leading::Leading;

/// Never returns.
pub(crate) async fn keep_sounding(leading: &Leading) {
    if leading.snapshot().config.gravest_presence != Presence::Present {
        match Connections::open() {
            Ok(connections) => loop {
                // Without its lease, the master sends nothing that could be acknowledged.
                leading.handle.lease().held().await;
                let sounding = round(leading, &connections).await;
                if sounding != Sounding::default() {
                    // A core that is too busy for a round only delays the verdict.
                    let _ = leading.call(|request| Command::Sounded { request, sounding }).await;
                }
            },
            Err(error) => warn!(
                "lost machines are noticed only by their pings; allow this master sockets of the family AF_NETLINK: {error}"
            ),
        }
    }
    std::future::pending().await
}

async fn round(leading: &Leading, connections: &Connections) -> Sounding {
    let (mut asked, doubted) = (leading.links.beat(), doubted(&leading.snapshot()));
    // Two, since a lost packet is sent again only after a second.
    let knocks =
        doubted.iter().map(|it| join_all([knock(it.address, ROUND), knock(it.address, ROUND)]));
    let (knocks, ()) = tokio::join!(join_all(Vec::from_iter(knocks)), tokio::time::sleep(ROUND));
    let is_silent = |link: LinkId| {
        let silence = leading.links.unanswered(link).and_then(|it| connections.silence_of(it));
        silence.is_some_and(|it| it >= ROUND)
    };
    asked.retain(|link| doubted.iter().all(|it| it.link != Some(*link)) && is_silent(*link));
    let mut sounding = Sounding { unacknowledged: asked, ..Sounding::default() };
    for (Doubted { id, link, .. }, answers) in doubted.into_iter().zip(knocks) {
        // The queue of a frozen agent's port fills up, and then only its link tells that the machine is there.
        if answers.contains(&Some(true)) || link.is_some_and(|it| !is_silent(it)) {
            sounding.answered.push(id);
        } else if answers.contains(&Some(false)) {
            sounding.silent.push(id);
        }
    }
    sounding
}

struct Doubted {
    id: AgentId,
    address: SocketAddr,
    link: Option<LinkId>,
}

fn doubted(state: &Snapshot) -> Vec<Doubted> {
    let describe = |id: &AgentId| {
        let agent = state.agents.get(id);
        let recovered = || state.recovered_agents.get(id).map(|it| &it.description.address);
        let address = agent.map(|it| it.address()).or_else(recovered)?;
        let address = SocketAddr::new(address.ip().parse().ok()?, address.port.try_into().ok()?);
        Some(Doubted { id: id.clone(), address, link: agent.and_then(|it| it.link) })
    };
    if state.doubts.len() > MAX_DOUBTS {
        return Vec::new();
    }
    state.doubts.keys().filter_map(describe).collect()
}
