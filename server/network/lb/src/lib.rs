//! `ekiden lb`: a load balancer that keeps HAProxy in sync with Marathon's apps.
//!
//! `feed` fetches routes from Marathon and sends reports to it. `labels`, `plan`, `config` and `servers` do no I/O:
//! they turn routes into a configuration, or into commands for the running HAProxy worker. `balancer` applies the
//! configuration or the commands through `haproxy`.
//!
//! Invariant: a task is reported as drained only if no worker has a connection to it or would choose it for a request.
#![forbid(unsafe_code)]

mod addresses;
mod admin;
mod balancer;
mod certificates;
pub mod client;
mod colours;
mod config;
mod control;
mod domains;
mod feed;
mod haproxy;
mod heartbeat;
mod in_flight;
mod labels;
mod machine;
mod plan;
mod protections;
mod published;
mod refusals;
mod requests;
mod servers;
#[cfg(test)]
mod tests;
mod totals;
mod traffic;
mod tunnel;
mod waiting;

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::path::PathBuf;
use std::sync::Arc;

use http::{HeaderMap, Method};
use tokio::sync::{Notify, watch};
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;
use tracing::info;
use web::AllowedHost;
use wire::consumers::Abilities;
use wire::routes::ROUTES_PATH;

pub use self::addresses::{Unserved, addresses, serving};
use self::admin::{Admin, Status};
use self::balancer::{Balancer, Channels};
use self::certificates::Certificates;
pub use self::certificates::Config as CertificateConfig;
use self::client::Client;
use self::control::Control;
use self::feed::Feed;
use self::haproxy::Haproxy;
use self::heartbeat::Pulse;
pub use self::plan::Settings;
use host::shutdown;
use web::auth::{Login, SidePort};
use web::{Access, Site, listen};

/// How the load balancer is set up.
#[derive(Debug)]
pub struct Config {
    /// URLs of Marathon.
    pub marathon: Vec<String>,
    /// Where the masters that the cluster names are remembered.
    pub masters_file: PathBuf,
    pub credentials_file: Option<PathBuf>,
    /// An absolute path.
    pub work_dir: PathBuf,
    /// The HAProxy program.
    pub haproxy: PathBuf,
    pub settings: Settings,
    pub certificates: CertificateConfig,
    /// Further names under which the admin port is reached.
    pub allowed_hosts: Vec<AllowedHost>,
    /// Whether to stop when standard input closes.
    pub follow_stdin: bool,
}

/// Runs the load balancer until the process is told to stop.
///
/// SIGTERM is how a restart or an upgrade begins, so HAProxy then serves on for a while, as it does after a crash, and the
/// next balancer in the work directory adopts it. SIGINT and the end of standard input stop HAProxy too.
pub async fn run(mut config: Config) -> anyhow::Result<()> {
    config.settings.ips = plan::without_overlap(&config.settings.ips);
    let control = Control::open(&config.work_dir).await?;
    let mut haproxy =
        Haproxy::new(std::path::absolute(&config.haproxy)?, config.work_dir.clone(), control)
            .following_stdin(config.follow_stdin);
    if haproxy.adopt(&config.settings).await {
        info!("taking over the HAProxy that is already running");
    }
    let outcome = Box::pin(serve(config, &mut haproxy)).await;
    // An HAProxy that has served until now gives the next attempt its time.
    if !haproxy.inherited.is_empty() {
        haproxy.leave();
    }
    outcome
}

async fn serve(config: Config, haproxy: &mut Haproxy) -> anyhow::Result<()> {
    let (tracker, stop) = (TaskTracker::new(), CancellationToken::new());
    let (folder, control) = (config.work_dir, haproxy.control.clone());
    let login = Login::following(config.credentials_file.as_deref());
    let (client, lookout) =
        Client::new(&config.marathon)?.with_login(login.clone()).learning(config.masters_file);
    tracker.spawn(stop.clone().run_until_cancelled_owned(lookout));
    let known = client.masters();
    let (side_port, watching) =
        SidePort::start(move || known.addresses(), login, admin::HEALTH_PATH);
    tracker.spawn(stop.clone().run_until_cancelled_owned(watching));
    let abilities = Abilities {
        reads_certificates: config.certificates.cluster_secret_file.is_some(),
        own_authority: config.certificates.acme_directory.clone(),
        holds_requests: true,
        ..Abilities::default()
    };
    let certificates = Box::pin(Certificates::start(
        config.certificates,
        &config.settings.ips,
        client.clone(),
        &tracker,
        stop.clone(),
    ))
    .await?;
    let mut settings = config.settings;
    if abilities.reads_certificates {
        // Serve ACME challenges on their own listener, so that requests forwarded from the public port cannot reach the
        // admin paths.
        let listener = listen::bind((Ipv4Addr::LOCALHOST, 0).into()).await?;
        settings.challenges = Some(listener.local_addr()?);
        let site = Site::new(certificates.challenges(), Access::default());
        tracker.spawn(listen::serve(listener, site, tracker.clone(), stop.clone()));
    }

    let settings = Arc::new(settings);
    let (status, reload) = (watch::Sender::new(Status::default()), Arc::new(Notify::new()));
    let admin = Admin {
        settings: Arc::clone(&settings),
        status: status.subscribe(),
        control: control.clone(),
        reload: Arc::clone(&reload),
    };
    // If `::` is listed, bind only that address. Unlike HAProxy's sockets, an admin socket bound to `::` also accepts
    // IPv4 connections, so it needs no IPv4 address of its own.
    let wildcard = [IpAddr::from(Ipv6Addr::UNSPECIFIED)];
    let ips: &[IpAddr] =
        if settings.ips.contains(&wildcard[0]) { &wildcard } else { &settings.ips };
    for &ip in ips {
        if !haproxy.is_running() {
            Box::pin(check_ports(ip, &settings, &client)).await?;
        }
        let listener = listen::bind(SocketAddr::new(ip, settings.admin_port)).await?;
        let access = Access::new(ip, config.allowed_hosts.clone(), Vec::new());
        let site = Site::new(side_port.guard(admin.clone().router()), access);
        tracker.spawn(listen::serve(listener, site, tracker.clone(), stop.clone()));
    }

    let listed_at = web::consumers::path_of(
        wire::consumers::Kind::Balancer,
        settings.ips[0],
        settings.admin_port,
    );
    let pulse = Pulse::new(Arc::clone(&settings), abilities, control.clone(), status.subscribe())?;
    let (name, closed) =
        (feed::name(&folder, haproxy.is_running()).await, CancellationToken::new());
    let feed = Feed::new(client, &folder, &name, listed_at, status.clone());
    let waiting = control.listen(config::holding::SOCKET)?;
    let (routes, drained) = feed.start((pulse, waiting), &tracker, &stop, closed.clone());
    let mut balancer = Balancer::new(settings, haproxy, certificates);
    let outcome = tokio::select! {
        outcome = Box::pin(balancer.run(Channels { routes, drained, status, reload })) => outcome.map(|()| None),
        cause = shutdown::requested(config.follow_stdin) => cause.map(Some).map_err(Into::into),
    };
    match outcome {
        // The first process of a container takes all others with it.
        Ok(Some("SIGTERM")) if std::process::id() != 1 => {
            info!(
                "the load balancer is stopping because of SIGTERM; HAProxy serves on for {} s, so that a restart loses no request",
                haproxy::PATIENCE.as_secs()
            );
            haproxy.leave();
        }
        Err(_) if !haproxy.inherited.is_empty() => {}
        Ok(_) | Err(_) => {
            if let Ok(Some(cause)) = outcome {
                info!("the load balancer is stopping because of {cause}");
            }
            // Stop HAProxy before this balancer deregisters from Marathon. That way, Marathon keeps delaying task kills
            // for this balancer until HAProxy has finished its last request.
            haproxy.stop().await;
            closed.cancel();
        }
    }
    shutdown::drain(&stop, &tracker).await;
    outcome.map(drop)
}

/// Tests that HAProxy's ports can be bound. This gives a specific error, whereas HAProxy would only report that it cannot
/// start.
async fn check_ports(ip: IpAddr, settings: &Settings, client: &Client) -> anyhow::Result<()> {
    listen::bind(SocketAddr::new(ip, settings.app_id_port)).await?;
    match listen::bind(SocketAddr::new(ip, settings.http_port)).await.map(drop) {
        Err(error) if !is_lent(client, settings.http_port).await => Err(error.into()),
        Ok(()) | Err(_) => Ok(()),
    }
}

/// Whether a service may have this port for want of a balancer. It can hand the port over only to one that runs.
async fn is_lent(client: &Client, port: u16) -> bool {
    let answer = client.send(Method::GET, ROUTES_PATH, HeaderMap::new(), None).await;
    let routes = answer.ok().and_then(|(_, body)| serde_json::from_slice(&body).ok());
    routes.is_some_and(|it| published::is_on_machines(&it, port))
}
