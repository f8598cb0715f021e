//! What a page needs to know when masters fail: where the others are, and whether enough of them run.

use std::time::Duration;

use axum::Json;
use axum::extract::State;
use console_data::{Quorum, Voter};
use kit::boot::ConsoleKind;
use net::tls;

use super::Site;

/// How long another master may take to give a sign of life.
const PATIENCE: Duration = Duration::from_millis(500);

/// `GET /ui/api/v1/quorum`.
pub(super) async fn get(State(site): State<Site>) -> Json<Quorum> {
    Json(quorum(&site).await)
}

/// Calls the other masters, but only while this one has no contact with a leader.
pub(super) async fn quorum(site: &Site) -> Quorum {
    let cluster = site.config.masters.as_ref().filter(|it| it.members().borrow().is_empty());
    let Some(cluster) = cluster else { return Quorum::default() };
    let voters = cluster.roll_call(PATIENCE).await.into_iter();
    let voters =
        voters.map(|(node, address, answers)| Voter { id: node.0, host: host(&address), answers });
    Quorum { voters: voters.collect() }
}

/// The origins of this console on all masters, provided that they use the same port. Empty if there is only one.
pub(super) fn origins(site: &Site, quorum: &Quorum) -> Vec<String> {
    let (scheme, port) = match site.kind {
        ConsoleKind::Cluster => (tls::scheme(), site.config.cluster_port),
        ConsoleKind::Apps => (tls::marathon_scheme(), site.config.apps_port),
    };
    let members = super::masters(site.config.masters.as_ref());
    let hosts = members.iter().map(|member| host(&member.address));
    let hosts = hosts.chain(quorum.voters.iter().map(|voter| voter.host.clone()));
    // The origins become part of the content security policy.
    let hosts = hosts.filter(|host| super::request::host_name(host) == host);
    let mut origins: Vec<_> = hosts.map(|host| format!("{scheme}://{host}:{port}")).collect();
    origins.sort();
    origins.dedup();
    if origins.len() > 1 { origins } else { Vec::new() }
}

fn host(address: &str) -> String {
    address.rsplit_once(':').map_or(address, |(host, _)| host).to_owned()
}
