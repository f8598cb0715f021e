//! Requests from one leader to the other. The Mesos master knows the agents and Marathon the apps, and they may lead on
//! different machines.

use std::sync::Arc;

use axum::http::{Request, StatusCode};
use bytes::Bytes;
use http_body_util::{BodyExt as _, Limited};
use net::tls::{self, Role};
use web::auth::Login;
use wire::attention::Leader;

const MAX_BODY: usize = 64 << 20;

/// Returns the other leader's `host:port`, if there is one.
pub(crate) type Address = Arc<dyn Fn() -> Option<String> + Send + Sync>;

#[derive(Clone)]
pub(crate) struct OtherLeader {
    pub(crate) leader: Leader,
    pub(crate) address: Address,
    pub(crate) login: Login,
}

impl OtherLeader {
    /// Sends `request` to the leader at `address`. The caller sets the time limit.
    pub(crate) async fn send(
        &self,
        address: &str,
        request: Request<Bytes>,
    ) -> anyhow::Result<(StatusCode, Bytes)> {
        let endpoint = match self.leader {
            Leader::Mesos => tls::cluster(),
            Leader::Marathon => tls::marathon(),
        };
        let stream = tls::connect_with(endpoint, address, Role::Master).await?;
        let response = net::client::send(stream, self.login.sign(request)).await?;
        let status = response.status();
        let body = Limited::new(response.into_body(), MAX_BODY).collect().await;
        Ok((status, body.map_err(anyhow::Error::from_boxed)?.to_bytes()))
    }
}
