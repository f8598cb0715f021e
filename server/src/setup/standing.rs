//! Asks whether a node of this machine does its work.

use std::io;
use std::time::Duration;

use anyhow::Result;
use bytes::Bytes;
use host::text::inert;
use http::{Method, StatusCode};
use net::client;
use net::joining::{NodeFolder, Reply};
use net::tls::Stream;
use tokio::time::timeout;
use wire::machines::Service;

use super::machine::Machine;

const TIMEOUT: Duration = Duration::from_secs(5);

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Standing {
    Works,
    /// With the reason.
    Idle(String),
    Removed,
}

pub(crate) async fn of(machine: &Machine, service: Service) -> Result<Standing> {
    let (profile, folder) = (machine.profile(service)?, machine.node(service));
    let standing =
        if folder.token_file().exists() { in_cluster(&folder).await } else { Standing::Works };
    let path = match (service, &standing) {
        (Service::Lb, Standing::Works) => "/_haproxy_health_check",
        (Service::Dns, Standing::Works) => "/health",
        _ => return Ok(standing),
    };
    let answer = async {
        let stream = connect(profile.local(profile.ports[0].1)).await?;
        timeout(TIMEOUT, client::call(stream, Method::GET, path, Bytes::new())).await?
    };
    Ok(match answer.await {
        Ok((StatusCode::OK, _)) => Standing::Works,
        Ok((_, why)) => {
            Standing::Idle(format!("{:.300}", inert(String::from_utf8_lossy(&why).trim())))
        }
        Err(error) => Standing::Idle(error.to_string()),
    })
}

/// Whether any of the masters that a node knows is there.
pub(super) async fn is_answered(folder: &NodeFolder) -> bool {
    folder.ask(Method::GET, "").await.is_ok()
}

/// What the masters say.
pub(super) async fn in_cluster(folder: &NodeFolder) -> Standing {
    match folder.ask(Method::GET, "").await {
        Ok(Reply::Accepted(StatusCode::NO_CONTENT, _)) => Standing::Works,
        Ok(Reply::Accepted(status, body)) => Standing::Idle(client::message(status, &body)),
        Ok(Reply::Refused(reason)) => Standing::Idle(reason),
        Ok(Reply::Unknown) => Standing::Removed,
        Err(error) => Standing::Idle(format!("{error:#}")),
    }
}

/// Opens a connection without TLS, and gives up soon.
pub(crate) async fn connect(address: String) -> io::Result<Stream> {
    timeout(TIMEOUT, Stream::connect_plain(&address)).await?
}
