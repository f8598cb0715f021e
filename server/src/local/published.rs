//! Passes the published ports of compose projects on from the cluster's first address, which is `localhost`.
//!
//! A project's instructions name `localhost:8000`, and programs such as Django refuse any other host. But the agents and
//! the balancer of a local cluster each have a loopback address of their own.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

use cli::Client;
use host::address::{MasterAddress, PEER_PORT, authority};
use host::tasks::{Tasks, owned};
use tokio::io::copy_bidirectional;
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::watch;
use tokio::time::sleep;
use web::auth::Login;
use wire::routes::{Port, ROUTES_PATH, Routes};

use super::node::{Kind, Plan};
use crate::flags::LocalFlags;

const POLL: Duration = Duration::from_millis(500);
const AFTER_FAILURE: Duration = Duration::from_secs(2);
/// The first master must find these free when it is started again.
const OF_MASTER: [u16; 4] = [2181, PEER_PORT, 5050, 8080];

/// For each port, the addresses at which it is really open.
type Ways = BTreeMap<u16, Vec<String>>;

/// Follows the routes for ever. While no master answers, the ports stay as they are.
pub(super) async fn pass_on(flags: LocalFlags, login: Login) {
    let masters = Client::masters_with(&MasterAddress::of(flags.master_hosts()), login);
    let (plans, (ways, _)) = (Plan::all(&flags), watch::channel(Ways::new()));
    let mut open = BTreeMap::new();
    loop {
        let Some(routes) = read_routes(&masters, &flags).await else {
            sleep(AFTER_FAILURE).await;
            continue;
        };
        let wanted = ways_of(&routes, &plans);
        open.retain(|port, _| wanted.contains_key(port));
        let missing = Vec::from_iter(wanted.keys().copied().filter(|it| !open.contains_key(it)));
        ways.send_replace(wanted);
        for port in missing {
            // Another program may have it for now. The address that `deploy` prints works in any case.
            if let Ok(listener) =
                TcpListener::bind(SocketAddr::from((flags.net.host(1), port))).await
            {
                open.insert(port, owned(accept(listener, port, ways.subscribe())));
            }
        }
        sleep(POLL).await;
    }
}

async fn read_routes(masters: &Client, flags: &LocalFlags) -> Option<Routes> {
    for host in flags.master_hosts() {
        if let Ok(routes) = masters.only(&format!("{host}:8080")).get(ROUTES_PATH).await {
            return Some(routes);
        }
    }
    None
}

/// A port with an address is open only there.
fn ways_of(routes: &Routes, plans: &[Plan]) -> Ways {
    let balancer = plans.iter().find_map(|it| match it.kind {
        Kind::Balancer { http, https } => Some((it.address, http, https)),
        Kind::Master | Kind::Agent | Kind::NameServer { .. } => None,
    });
    let way = |Port { claim, targets, is_tcp, .. }: &Port| {
        let claim = claim.filter(|it| *is_tcp && !it.is_taken && it.address.is_none())?;
        let addresses = if claim.is_on_machine {
            targets.iter().map(|it| authority(&it.host, it.port)).collect()
        } else {
            let (address, http, https) = balancer?;
            let port = match claim.port {
                80 => http,
                443 => https,
                other => other,
            };
            vec![format!("{address}:{port}")]
        };
        (claim.port != 0 && !OF_MASTER.contains(&claim.port)).then_some((claim.port, addresses))
    };
    routes.apps.iter().flat_map(|it| &it.ports).filter_map(way).collect()
}

async fn accept(listener: TcpListener, port: u16, ways: watch::Receiver<Ways>) {
    let connections = Tasks::default();
    loop {
        match listener.accept().await {
            Ok((client, _)) => {
                let addresses = ways.borrow().get(&port).cloned().unwrap_or_default();
                connections.spawn(join(client, addresses));
            }
            // There may be no file descriptor left.
            Err(_) => sleep(POLL).await,
        }
    }
}

async fn join(mut client: TcpStream, addresses: Vec<String>) -> Option<(u64, u64)> {
    for address in addresses {
        if let Ok(mut server) = TcpStream::connect(address).await {
            client.set_nodelay(true).and(server.set_nodelay(true)).ok()?;
            return copy_bidirectional(&mut client, &mut server).await.ok();
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use serde_json::{from_value, json};

    use super::*;

    #[test]
    fn a_port_leads_to_the_balancer_or_the_instances_unless_it_is_not_the_services_to_have() {
        let port = |number: u16, word: &str| {
            let claim = json!({"port": number, "address": (word == "address").then_some("127.0.0.1"),
                "is_on_machine": word == "machine", "is_taken": word == "taken"});
            let target = json!({"task": "t", "host": "127.0.0.11", "port": 10_001, "weight": 1});
            json!({"service_port": 10_001, "is_tcp": word != "udp", "claim": claim, "targets": [target]})
        };
        let words = [
            (80, ""),
            (81, ""),
            (82, "machine"),
            (83, "taken"),
            (84, "address"),
            (85, "udp"),
            (8080, "machine"),
            (0, ""),
        ];
        let app = json!({"id": "/a", "labels": {}, "ports": words.map(|it| port(it.0, it.1))});
        let routes = from_value(json!({"revision": 1, "apps": [app], "draining": []})).unwrap();
        let kind = Kind::Balancer { http: 8000, https: 8443 };
        let balancer =
            Plan { name: String::new(), kind, address: [127, 0, 0, 221].into(), ports: Vec::new() };
        let wanted = [(80, "127.0.0.221:8000"), (81, "127.0.0.221:81"), (82, "127.0.0.11:10001")];
        assert_eq!(
            ways_of(&routes, &[balancer]),
            wanted.map(|it| (it.0, vec![it.1.to_owned()])).into()
        );
    }
}
