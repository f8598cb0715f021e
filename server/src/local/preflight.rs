//! Checks before a local cluster starts, and the wait until it is ready.

use std::net::Ipv4Addr;
use std::time::Duration;

use anyhow::Context as _;
use bytes::Bytes;
use http::Method;
use tokio::net::TcpStream;
use wire::members::Member;

use super::node::Plan;
use crate::flags::{LocalFlags, MasterAddress, MemberCommand};
use crate::members::commands;
use crate::web::{client, listen};

const POLL: Duration = Duration::from_millis(50);

/// Fails if an address that a node needs is in use.
pub(super) async fn ports_are_free(plans: &[Plan]) -> anyhow::Result<()> {
    for plan in plans {
        for socket in plan.sockets() {
            listen::bind(socket).await.with_context(|| format!("{} cannot start", plan.name))?;
        }
    }
    Ok(())
}

/// Returns when all masters vote, both consoles answer and every agent has registered. `existing` are the masters that
/// had data at the start; the others are added to their cluster.
pub(super) async fn ready(flags: LocalFlags, existing: Vec<u8>) {
    while is_ready(&flags, &existing).await != Some(true) {
        tokio::time::sleep(POLL).await;
    }
}

async fn is_ready(flags: &LocalFlags, existing: &[u8]) -> Option<bool> {
    let masters = MasterAddress::of(flags.master_hosts());
    let members = commands::list(&masters).await.ok()?;
    let is_new =
        |id: u8| !existing.contains(&id) && members.iter().all(|member| member.id != u64::from(id));
    if let Some((id, host)) = (1..).zip(flags.master_hosts()).find(|(id, _)| is_new(*id)) {
        commands::member(&masters, MemberCommand::Add { id, address: host.to_string() })
            .await
            .ok()?;
        return Some(false);
    }
    let leader =
        flags.net.host(members.iter().find(|member| member.leads_mesos)?.id.try_into().ok()?);
    let host_of = |member: &Member| Some(flags.net.host(member.id.try_into().ok()?));
    for host in members.iter().filter_map(host_of) {
        get(host, 8080, "/ping").await?;
    }
    let metrics: serde_json::Value =
        serde_json::from_slice(&get(leader, 5050, "/metrics/snapshot").await?).ok()?;
    let has_agents = metrics["master/slaves_active"].as_f64()? >= f64::from(flags.agents);
    Some(has_agents && (members.len() == 1 || members.iter().all(Member::is_in_service)))
}

async fn get(host: Ipv4Addr, port: u16, path: &str) -> Option<Bytes> {
    let stream = TcpStream::connect((host, port)).await.ok()?;
    let (status, body) = client::call(stream, Method::GET, path, Bytes::new()).await.ok()?;
    status.is_success().then_some(body)
}
