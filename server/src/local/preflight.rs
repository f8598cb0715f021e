//! Runs checks before a local cluster starts, and waits until the cluster is ready.

use std::net::Ipv4Addr;
use std::time::Duration;

use anyhow::Context as _;
use bytes::Bytes;
use cli::flags::MemberCommand;
use cli::{Client, members};
use host::address::MasterAddress;
use http::Method;
use net::client;
use net::tls::{self, Role};
use tokio::net::TcpStream;
use web::auth::Login;
use web::listen;
use wire::members::Member;
use wire::network::{ISOLATION_PATH, Isolation};

use super::node::{DNS_API_PORT, Kind, Plan};
use crate::flags::LocalFlags;

const POLL: Duration = Duration::from_millis(50);

/// Fails if an address that a node needs is in use.
pub(super) async fn check_ports_free(plans: &[Plan]) -> anyhow::Result<()> {
    for plan in plans {
        for socket in plan.sockets() {
            let hint = if socket.port() < 1024 { " without --high_ports" } else { "" };
            listen::bind(socket)
                .await
                .with_context(|| format!("{} cannot start{hint}", plan.name))?;
        }
    }
    Ok(())
}

/// Waits until all masters are voters, all services respond and every agent has registered. `existing` lists the
/// masters that already had data at startup. While waiting, this function adds the remaining masters to the cluster.
pub(super) async fn ready(flags: LocalFlags, existing: Vec<u8>, login: Login) {
    while is_ready(&flags, &existing, &login).await != Some(true) {
        tokio::time::sleep(POLL).await;
    }
}

async fn is_ready(flags: &LocalFlags, existing: &[u8], login: &Login) -> Option<bool> {
    let masters = Client::masters_with(&MasterAddress::of(flags.master_hosts()), login.clone());
    let members = members::list(&masters).await.ok()?;
    let is_new =
        |id: u8| !existing.contains(&id) && members.iter().all(|member| member.id != u64::from(id));
    if let Some((id, host)) = (1..).zip(flags.master_hosts()).find(|(id, _)| is_new(*id)) {
        members::member(&masters, MemberCommand::Add { id, address: host.to_string() })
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
    if flags.isolate {
        let (marathon, wanted) = (
            masters.only(&format!("{leader}:8080")),
            Isolation { isolated: true, open_groups: Vec::new() },
        );
        marathon.send(Method::PUT, ISOLATION_PATH, &wanted).await.ok()?;
    }
    for plan in Plan::all(flags) {
        match plan.kind {
            Kind::Master | Kind::Agent => {}
            Kind::Balancer { http, .. } => {
                drop(TcpStream::connect((plan.address, http)).await.ok()?)
            }
            Kind::NameServer { .. } => {
                drop(get(plan.address, DNS_API_PORT, "/v1/hosts/leader.mesos").await?)
            }
        }
    }
    let leader = Client::masters_with(&MasterAddress::of(std::iter::once(leader)), login.clone());
    let metrics: serde_json::Value = leader.get("/metrics/snapshot").await.ok()?;
    let has_agents = metrics["master/slaves_active"].as_f64()? >= f64::from(flags.agents);
    Some(has_agents && (members.len() == 1 || members.iter().all(Member::is_in_service)))
}

async fn get(host: Ipv4Addr, port: u16, path: &str) -> Option<Bytes> {
    let endpoint = tls::cluster().filter(|_| port != DNS_API_PORT);
    let stream = tls::connect_with(endpoint, &format!("{host}:{port}"), Role::Master).await.ok()?;
    let (status, body) = client::call(stream, Method::GET, path, Bytes::new()).await.ok()?;
    status.is_success().then_some(body)
}
