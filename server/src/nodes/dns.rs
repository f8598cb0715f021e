//! `ekiden dns`: starts the name server and its HTTP API.

use std::net::SocketAddr;
use std::sync::Arc;

use anyhow::Context as _;
use dns::{Server, Settings, follow, http, sockets};
use net::detector::Detector;
use tokio::net::UdpSocket;
use tracing::{info, warn};
use web::auth::{Login, SidePort};
use web::{Access, Site, listen};

use super::Process;
use super::address::{Address, AddressFlags, ThisMachine};
use crate::flags::DnsFlags;

/// Runs the name server until it is told to stop.
pub(crate) async fn dns(flags: DnsFlags) -> anyhow::Result<()> {
    let socket = SocketAddr::new(flags.ip, flags.port);
    let context = || format!("cannot serve DNS on {socket}; choose another --ip or --port");
    let tcp = listen::bind(socket).await.with_context(context)?;
    let socket = tcp.local_addr()?;
    let udp = UdpSocket::bind(socket).await.with_context(context)?;
    let api = listen::bind(SocketAddr::new(flags.ip, flags.http_port)).await?;
    info!("serving the domain {} on {socket}", flags.domain);
    if !flags.ip.is_loopback() && !flags.resolvers.0.is_empty() {
        warn!(
            "the DNS server on {socket} forwards queries for anybody who can reach it; keep it off the internet"
        );
    }

    let address_flags = AddressFlags { ip: Some(flags.ip), ..AddressFlags::default() };
    let server = Arc::new(Server::new(Settings {
        domain: flags.domain.clone(),
        own_ip: Address::choose(&address_flags, &ThisMachine).own,
        ttl: flags.ttl.into(),
        resolvers: flags.resolvers.0.clone(),
        timeout: flags.timeout.0,
    }));
    let process = Process::new(flags.follow_stdin);
    let masters = process.learn_masters(&flags.master, flags.node_dir.clone());
    let zk = flags.master.url().cloned();
    let detector = Detector::start(masters, zk, &process.tracker, &process.stop);
    let login = Login::following(flags.credentials_file.as_deref());
    let following = Arc::clone(&server);
    let (side_port, watching) =
        SidePort::start(move || Vec::from_iter(following.master()), login.clone(), "/health");
    process.spawn(watching);
    let listed_at =
        web::consumers::path_of(wire::consumers::Kind::NameServer, flags.ip, socket.port());
    let stop = process.stop.clone().cancelled_owned();
    process.tracker.spawn(follow::run(Arc::clone(&server), detector, login, listed_at, stop));
    process.spawn(sockets::serve_udp(Arc::clone(&server), udp));
    process.spawn(sockets::serve_tcp(Arc::clone(&server), tcp));
    let (dns, http_port) = (SocketAddr::new(flags.ip, flags.port), flags.http_port);
    let router = http::router(server, &http::Addresses { masters: flags.master, dns, http_port });
    let access = Access::new(flags.ip, flags.allowed_hosts.0, Vec::new());
    process.serve(vec![(api, Site::new(side_port.guard(router), access))]).await
}
