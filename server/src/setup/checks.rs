//! What must hold before a machine is changed. Each error is one sentence with its cure.

use std::io::ErrorKind;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};

use agent_service::Engine;
use anyhow::{Result, anyhow, bail, ensure};
use tokio::net::TcpListener;
use wire::machines::{Service, Terms};

use super::machine::{Machine, settings_folder};
use super::settings::{CLUSTER_SECRET, Plan};
use super::{standing, tell};
use crate::local::containers::{caveat, has_engine};

/// Masters give each other tickets that last 30 s.
const MAX_CLOCK_OFFSET_MS: i64 = 20_000;

/// Checks that the new services have what they need, and no data.
pub(super) fn machine(machine: &Machine, plan: &Plan, is_resumed: bool) -> Result<()> {
    for (service, work_dir) in &plan.services {
        let Some(work_dir) = work_dir else { continue };
        let has_data = match service {
            Service::Master => {
                coordination::stored_node(work_dir).is_some()
                    || (!is_resumed && work_dir.join(CLUSTER_SECRET).exists())
            }
            Service::Agent => agent_service::admitted_ip(work_dir).is_some(),
            Service::Lb | Service::Dns => false,
        };
        ensure!(
            !has_data,
            "{} holds the data of another cluster, or of one that was set up by hand; stop `ekiden {service}` and move that folder away",
            work_dir.display()
        );
    }
    if plan.services.contains_key(&Service::Lb) {
        let haproxy = machine.lb()?.flags.haproxy;
        ensure!(
            haproxy.exists(),
            "--lb needs {}; install it with `apt install haproxy` or `dnf install haproxy`",
            haproxy.display()
        );
    }
    Ok(())
}

/// Without an engine, keeps containers away from a new agent, where they would only fail. Warns if restic is missing.
pub(super) async fn engine(machine: &Machine, plan: &mut Plan) -> Result<()> {
    if !plan.services.contains_key(&Service::Agent) {
        return Ok(());
    }
    let flags = machine.agent()?.flags;
    if !host::restic::is_installed(&flags.restic) {
        tell(
            "warning: this machine has no restic, so its volumes get no snapshots; install the package `restic`",
        );
    }
    if flags.containerizers.value.engine != Engine::Docker {
        return Ok(());
    }
    if has_engine(&flags.docker_socket).await {
        caveat(&flags.docker_socket)
            .await
            .iter()
            .for_each(|it| tell(format_args!("warning: {it}")));
    } else {
        let file = file_of(Service::Agent, "containerizers");
        tell(format_args!(
            "warning: no Docker Engine answers on {}, so this machine will run only commands; for containers, run `apt install docker.io` (on the RHEL family, install `docker-ce`), delete {} and restart the agent",
            flags.docker_socket.display(),
            machine.root.join(&file).display()
        ));
        plan.further.insert(file, "mesos".to_owned());
    }
    Ok(())
}

/// Checks that a new agent or balancer can take part in an encrypted network. `otherwise` is the way to do without.
pub(super) async fn encryption(machine: &Machine, plan: &Plan, otherwise: &str) -> Result<()> {
    // A machine on loopback has no tunnel.
    if plan.address.is_loopback() {
        return Ok(());
    }
    if !plan.services.contains_key(&Service::Agent) {
        ensure!(
            !plan.services.contains_key(&Service::Lb) || machine.joined().contains(&Service::Agent),
            "a balancer reaches the apps through the agent on its machine, since the cluster's network is encrypted; leave out --no-agent, {otherwise}"
        );
        return Ok(());
    }
    let caveat = agent_service::try_wireguard().await;
    let caveat = caveat.map_err(|error| {
        anyhow!("this machine cannot encrypt the cluster's network: {error:#}, {otherwise}")
    })?;
    caveat.iter().for_each(|it| tell(format_args!("warning: {it}")));
    Ok(())
}

/// Checks that the new services' ports are free. Returns those that the cluster must reach, open.
pub(super) fn own_ports(machine: &Machine, plan: &Plan) -> Result<Vec<TcpListener>> {
    let everywhere: IpAddr = if plan.address.is_ipv4() {
        Ipv4Addr::UNSPECIFIED.into()
    } else {
        Ipv6Addr::UNSPECIFIED.into()
    };
    let mut open = Vec::new();
    for &service in plan.services.keys() {
        let is_called = matches!(service, Service::Master | Service::Agent);
        let ip = if is_called && !plan.is_confined { everywhere } else { plan.address };
        for (flag, port) in machine.profile(service)?.ports {
            let file = file_of(service, flag);
            let port = plan.further.get(&file).and_then(|it| it.parse().ok()).unwrap_or(port);
            let listener = bind(machine, &file, (ip, port).into())?;
            open.extend(is_called.then_some(listener));
        }
        if service == Service::Master {
            let flags = machine.master()?.flags.mesos;
            let ip = if plan.is_zookeeper_open { ip } else { plan.loopback() };
            let port =
                if flags.services.has_zookeeper() { flags.client_port.unwrap_or(2181) } else { 0 };
            bind(machine, &file_of(service, "client_port"), (ip, port).into())?;
        }
    }
    Ok(open)
}

/// The file of a flag, below the root.
pub(super) fn file_of(service: Service, flag: &str) -> String {
    match (service, flag) {
        (Service::Master, "http_port") => format!("etc/marathon/conf/{flag}"),
        _ => format!("{}/{flag}", settings_folder(service)),
    }
}

fn bind(machine: &Machine, file: &str, socket: SocketAddr) -> Result<TcpListener> {
    web::listen::open(socket).map_err(|error| match error.kind() {
        ErrorKind::AddrInUse => anyhow!(
            "another program listens on port {}; stop it (`ss -ltnp` names it), or write another port into {}",
            socket.port(),
            machine.root.join(file).display()
        ),
        _ => anyhow!("cannot listen on {socket}: {error}"),
    })
}

/// Checks that the new services reach every master that is up.
pub(super) async fn masters(plan: &Plan, Terms { masters, .. }: &Terms) -> Result<()> {
    let mut needed = masters.on_port(masters.port);
    if plan.services.contains_key(&Service::Lb) {
        needed.extend(masters.on_port(masters.http_port));
    }
    if plan.services.contains_key(&Service::Master) {
        needed.extend(masters.peers.values().cloned());
    }
    for address in needed {
        if let Err(error) = standing::connect(address.clone()).await {
            bail!(
                "cannot connect to the master at {address} ({error}); open that port in the firewall"
            );
        }
    }
    Ok(())
}

pub(super) fn clock(own_ms: i64, masters_ms: i64) -> Result<()> {
    let offset = own_ms - masters_ms;
    ensure!(
        offset.abs() <= MAX_CLOCK_OFFSET_MS,
        "this machine's clock is {} s {} the leading master's; set both, as with `timedatectl set-ntp true`",
        offset.abs() / 1_000,
        if offset > 0 { "ahead of" } else { "behind" }
    );
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_clock_that_is_off_is_refused_with_the_direction_and_the_cure() {
        assert!(clock(100_000, 80_000).is_ok());
        for (own, words) in [(400_000, "300 s ahead of"), (10_000, "90 s behind")] {
            let problem = clock(own, 100_000).unwrap_err().to_string();
            assert!(problem.contains(words) && problem.contains("timedatectl"), "{problem}");
        }
    }
}
