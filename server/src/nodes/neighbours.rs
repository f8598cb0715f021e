//! Tells a master's [`Perimeter`] the addresses of the cluster's own machines.

use std::collections::BTreeSet;
use std::net::IpAddr;
use std::time::Duration;

use coordination::{Namespace, Session};
use master_core::record::{AGENTS, Admission, Record};
use web::auth::Perimeter;
use web::machines::Machines;

/// Each pass reads the records of all agents.
const PAUSE: Duration = Duration::from_secs(1);

pub(super) async fn follow(perimeter: Perimeter, session: Session, machines: Machines) {
    tokio::join!(follow_masters(&perimeter, &machines), follow_agents(&perimeter, &session));
}

async fn follow_masters(perimeter: &Perimeter, machines: &Machines) {
    let mut masters = machines.masters();
    masters.mark_changed();
    while masters.changed().await.is_ok() {
        let names = masters.borrow_and_update().as_ref().map(|it| it.on_port(it.port));
        let mut addresses = BTreeSet::new();
        for name in names.unwrap_or_default() {
            addresses.extend(
                tokio::net::lookup_host(name).await.into_iter().flatten().map(|it| it.ip()),
            );
        }
        perimeter.set_masters(addresses);
    }
}

async fn follow_agents(perimeter: &Perimeter, session: &Session) {
    let folder = AGENTS.trim_end_matches('/');
    loop {
        // The first event of a subscription is the present state, so the second is a change after this pass.
        let mut changes = session.subscribe(Namespace::Platform, folder);
        changes.next().await;
        perimeter.set_agents(
            session
                .load(folder)
                .iter()
                .filter_map(|(path, value)| address_in(path, value))
                .collect(),
        );
        tokio::time::sleep(PAUSE).await;
        if changes.next().await.is_none() {
            return;
        }
    }
}

fn address_in(path: &str, value: &[u8]) -> Option<IpAddr> {
    let Record::Agent(agent) = Record::read(path, value).ok()? else { return None };
    let is_member = !matches!(agent.admission, Admission::Gone(_));
    agent.description.address.ip().parse().ok().filter(|_| is_member)
}
