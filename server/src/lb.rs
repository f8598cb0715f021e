//! `ekiden lb`: a load balancer that keeps HAProxy in sync with Marathon's apps.
//!
//! `feed` fetches routes from Marathon and sends reports to it. `labels`, `plan`, `config` and `servers` do no I/O:
//! they turn routes into a configuration, or into commands for the running HAProxy worker. `balancer` applies the
//! configuration or the commands through `haproxy`.
//!
//! Invariant: a task is reported as drained only if no worker has a connection to it or would choose it for a request.

mod addresses;
mod admin;
mod balancer;
mod certificates;
pub(crate) mod client;
mod config;
mod control;
mod feed;
mod haproxy;
mod labels;
mod machine;
mod plan;
mod servers;
#[cfg(test)]
mod tests;

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::sync::Arc;

use tokio::sync::{Notify, watch};
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;
use tracing::info;

pub(crate) use self::addresses::addresses;
use self::admin::{Admin, Status};
use self::balancer::{Balancer, Channels};
use self::certificates::Certificates;
use self::client::Client;
use self::control::Control;
use self::feed::Feed;
use self::haproxy::Haproxy;
use self::plan::Settings;
use crate::auth::Login;
use crate::flags::LbFlags;
use crate::shutdown;
use crate::web::{Access, Site, listen};

/// Runs the load balancer until the process is told to stop.
pub(crate) async fn run(flags: LbFlags) -> anyhow::Result<()> {
    let (tracker, stop) = (TaskTracker::new(), CancellationToken::new());
    let folder = std::path::absolute(&flags.work_dir)?;
    let control = Control::open(&folder)?;
    let login = Login::following(flags.credentials_file.as_deref());
    let client = Client::new(&flags.marathon.0)?.with_login(login);
    let config = certificates::Config {
        files: flags.ssl_certs.0.clone(),
        acme_directory: flags.acme_directory.clone(),
        acme_email: flags.acme_email.clone(),
        acme_ca_file: flags.acme_ca_file.clone(),
        cluster_secret_file: flags.cluster_secret_file.clone(),
        folder: folder.join("certificates"),
    };
    let certificates = Box::pin(Certificates::start(config, client.clone(), stop.clone())).await?;
    let mut settings = settings(&flags);
    if flags.acme_directory.is_some() {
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
        // Test that HAProxy's ports can be bound. This gives a specific error, whereas HAProxy would only report that
        // it cannot start.
        for port in [settings.http_port, settings.app_id_port] {
            listen::bind(SocketAddr::new(ip, port)).await?;
        }
        let listener = listen::bind(SocketAddr::new(ip, settings.admin_port)).await?;
        let access = Access::new(ip, flags.allowed_hosts.0.clone(), Vec::new());
        let site = Site::new(admin.clone().router(), access);
        tracker.spawn(listen::serve(listener, site, tracker.clone(), stop.clone()));
    }

    let (routes, drained) = Feed::new(client, &folder, status.clone()).start(&tracker, &stop);
    let haproxy = Haproxy::new(std::path::absolute(&flags.haproxy)?, folder, control);
    let mut balancer = Balancer::new(settings, haproxy, certificates);
    let outcome = tokio::select! {
        outcome = Box::pin(balancer.run(Channels { routes, drained, status, reload })) => outcome,
        cause = shutdown::requested(flags.follow_stdin) => {
            cause.map(|cause| info!("the load balancer is stopping because of {cause}")).map_err(Into::into)
        }
    };
    // Stop HAProxy before this balancer deregisters from Marathon. That way, Marathon keeps delaying task kills for
    // this balancer until HAProxy has finished its last request.
    balancer.stop().await;
    shutdown::drain(&stop, &tracker).await;
    outcome
}

fn settings(flags: &LbFlags) -> Settings {
    Settings {
        groups: flags.group.0.clone(),
        ips: plan::without_overlap(&flags.ip.0),
        http_port: flags.http_port,
        https_port: flags.https_port,
        admin_port: flags.admin_port,
        app_id_port: flags.app_id_port,
        allows_raw_labels: flags.allow_raw_labels,
        challenges: None,
    }
}
