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
pub type Address = Arc<dyn Fn() -> Option<String> + Send + Sync>;

#[derive(Clone)]
pub struct OtherLeader {
    pub leader: Leader,
    pub address: Address,
    pub login: Login,
}

impl std::fmt::Debug for OtherLeader {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_tuple("OtherLeader").field(&self.leader).finish()
    }
}

impl OtherLeader {
    /// Sends `request` to the leader at `address`. The caller sets the time limit.
    pub async fn send(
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
