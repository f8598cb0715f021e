//! `GET /ekiden/v1/agent-link`: upgrades a connection to an agent link.
//!
//! An agent on another machine must prove that it knows the cluster secret. For a local agent the proof is optional. If
//! that agent does send a nonce, both it and the master must prove that they know the secret. An agent that has joined
//! with a token has a secret of its own, and loses its link when it is removed.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use axum::body::Body;
use axum::extract::{ConnectInfo, Request, State};
use axum::http::header::{self, HeaderValue};
use axum::http::{HeaderMap, StatusCode};
use axum::response::Response;
use host::cluster_secret::{ClusterSecret, Nonce, Nonces, PROOF_BYTES, Proof, Side};
use host::local_user::LocalUser;
use hyper_util::rt::TokioIo;
use tokio::io::{AsyncRead, AsyncReadExt as _};
use tracing::{debug, warn};
use web::auth::{Notices, Revocation, WANTS_NOTICES};
use wire::machines::{NODE_HEADER, NodeName, Service};

use super::super::{Shared, links};
use super::responses;

/// How long an agent may take to send its proof.
const PROOF_TIMEOUT: Duration = Duration::from_secs(10);

/// Upgrades the connection if this process leads and the agent may connect.
pub(super) async fn open(State(shared): State<Arc<Shared>>, mut request: Request) -> Response {
    shared.settled().await;
    let Some(leading) = shared.leading() else {
        return responses::not_leading(&shared, proto::link::PATH);
    };
    if !asks_for_link(request.headers()) {
        let message = format!("Expecting 'Upgrade: {}'", proto::link::PROTOCOL);
        let mut response = responses::text(StatusCode::UPGRADE_REQUIRED, message);
        add_upgrade_headers(response.headers_mut());
        return response;
    }
    let peer = request.extensions().get::<ConnectInfo<SocketAddr>>().map(|peer| peer.0);
    let admitted = secret_for(&shared, request.headers()).and_then(|(secret, removal)| {
        let user = request.extensions().get::<web::auth::Sender>().and_then(|it| it.user);
        let is_owners =
            user == Some(LocalUser::Owner) && peer.is_some_and(|it| it.ip().is_loopback());
        Ok((challenge(secret.as_ref(), is_owners, request.headers())?, removal))
    });
    let (challenge, removal) = match admitted {
        Ok(admitted) => admitted,
        Err(reason) => {
            warn!("refused an agent link from {peer:?}: {reason}");
            return responses::text(StatusCode::FORBIDDEN, reason);
        }
    };
    let mut response = Response::new(Body::empty());
    *response.status_mut() = StatusCode::SWITCHING_PROTOCOLS;
    add_upgrade_headers(response.headers_mut());
    response.headers_mut().insert(proto::link::EPOCH, leading.snapshot().config.epoch.0.into());
    response.headers_mut().insert(wire::members::GENERATION_HEADER, shared.generation.into());
    if let Some(challenge) = &challenge {
        challenge.add_headers(response.headers_mut());
    }
    let wants_notices = request.headers().contains_key(WANTS_NOTICES);
    let notices = Notices::new(shared.config.accounts.clone().filter(|_| wants_notices));
    let ends = request.extensions().get().copied();
    let upgrade = hyper::upgrade::on(&mut request);
    let tracker = leading.tracker.clone();
    tracker.spawn(async move {
        let mut connection = match upgrade.await {
            Ok(connection) => TokioIo::new(connection),
            Err(error) => {
                debug!("an agent's connection closed before it was upgraded to a link: {error}");
                return;
            }
        };
        if let Some(challenge) = challenge
            && !challenge.is_met(&mut connection).await
        {
            warn!("an agent at {peer:?} did not prove that it knows the cluster's secret");
            return;
        }
        links::serve(leading, connection, ends, notices, removal).await;
    });
    response
}

/// The secret that the calling agent must know, and the end of its membership.
fn secret_for(
    shared: &Shared,
    headers: &HeaderMap,
) -> Result<(Option<Arc<ClusterSecret>>, Revocation), &'static str> {
    let Some(name) = headers.get(NODE_HEADER) else {
        return Ok((shared.config.cluster_secret.clone(), Revocation::default()));
    };
    let own = || {
        let name =
            NodeName::parse(name.to_str().ok()?).filter(|it| it.service == Service::Agent)?;
        let machines = shared.config.machines.as_ref()?;
        let node = machines.node(name)?;
        let removal = Revocation::new(Box::pin(machines.removed(&node)));
        Some((Some(node.secret), removal))
    };
    own().ok_or("this agent does not belong to the cluster any more; run `ekiden leave`, and join again with a new token")
}

/// The challenge that an agent must answer before it sends its first frame.
struct Challenge {
    secret: Arc<ClusterSecret>,
    nonces: Nonces,
}

impl Challenge {
    fn add_headers(&self, headers: &mut HeaderMap) {
        let proof = self.secret.prove(Side::Master, self.nonces);
        for (name, value) in [
            (proto::link::NONCE, self.nonces.master.to_string()),
            (proto::link::PROOF, proof.to_string()),
        ] {
            let value =
                HeaderValue::from_str(&value).expect("hexadecimal digits are valid in a header");
            headers.insert(name, value);
        }
    }

    async fn is_met(&self, connection: &mut (impl AsyncRead + Unpin)) -> bool {
        let mut proof = [0; PROOF_BYTES];
        let read = tokio::time::timeout(PROOF_TIMEOUT, connection.read_exact(&mut proof)).await;
        matches!(read, Ok(Ok(_))) && self.secret.accepts(Side::Agent, self.nonces, Proof(proof))
    }
}

/// Decides whether the agent must authenticate, which one that the owner of this machine runs on loopback need not. If the agent may not connect at all, returns an error that says why.
fn challenge(
    secret: Option<&Arc<ClusterSecret>>,
    is_owners: bool,
    headers: &HeaderMap,
) -> Result<Option<Challenge>, &'static str> {
    let Some(nonce) = headers.get(proto::link::NONCE) else {
        return if is_owners {
            Ok(None)
        } else {
            Err(
                "an agent on another machine, or of another user, must know the cluster's secret; start it with --cluster_secret_file",
            )
        };
    };
    let secret = secret.ok_or(
        "this master has no cluster secret; start it with the same --cluster_secret_file as the agents",
    )?;
    let agent = nonce
        .to_str()
        .ok()
        .and_then(Nonce::from_hex)
        .ok_or("the agent's nonce is not 32 hexadecimal digits")?;
    let nonces = Nonces { agent, master: Nonce::random() };
    Ok(Some(Challenge { secret: Arc::clone(secret), nonces }))
}

fn asks_for_link(headers: &HeaderMap) -> bool {
    headers.get(header::UPGRADE).is_some_and(|value| {
        value.as_bytes().eq_ignore_ascii_case(proto::link::PROTOCOL.as_bytes())
    })
}

fn add_upgrade_headers(headers: &mut HeaderMap) {
    headers.insert(header::CONNECTION, HeaderValue::from_static("upgrade"));
    headers.insert(header::UPGRADE, HeaderValue::from_static(proto::link::PROTOCOL));
}

#[cfg(test)]
mod tests {
    use super::*;

    const LOCAL: &str = "127.0.0.11:40000";
    const REMOTE: &str = "192.0.2.7:40000";
    const NONCE: &str = "00112233445566778899aabbccddeeff";

    fn secret() -> Arc<ClusterSecret> {
        let folder = tempfile::tempdir().unwrap();
        Arc::new(ClusterSecret::read_or_create(&folder.path().join("secret")).unwrap())
    }

    fn challenge_for(
        secret: Option<&Arc<ClusterSecret>>,
        peer: &str,
        nonce: Option<&str>,
    ) -> Result<Option<Challenge>, &'static str> {
        let mut headers = HeaderMap::new();
        if let Some(nonce) = nonce {
            headers.insert(proto::link::NONCE, nonce.parse().unwrap());
        }
        challenge(secret, peer == LOCAL, &headers)
    }

    #[test]
    fn only_an_agent_on_loopback_may_connect_without_the_secret() {
        let secret = secret();
        assert!(matches!(challenge_for(None, LOCAL, None), Ok(None)));
        assert!(matches!(challenge_for(Some(&secret), LOCAL, None), Ok(None)));
        assert!(challenge_for(Some(&secret), REMOTE, None).is_err());
        assert!(challenge_for(None, REMOTE, None).is_err());
        assert!(challenge_for(Some(&secret), "unknown", None).is_err());
    }

    #[test]
    fn a_nonce_is_refused_if_it_is_malformed_or_the_master_has_no_secret() {
        assert!(challenge_for(None, LOCAL, Some(NONCE)).is_err());
        assert!(challenge_for(Some(&secret()), REMOTE, Some("short")).is_err());
    }

    #[tokio::test]
    async fn a_valid_proof_is_accepted_and_a_wrong_or_truncated_one_is_not() {
        let secret = secret();
        let challenge = challenge_for(Some(&secret), REMOTE, Some(NONCE)).unwrap().unwrap();
        let proof = secret.prove(Side::Agent, challenge.nonces).0;
        assert!(challenge.is_met(&mut proof.as_slice()).await);
        assert!(!challenge.is_met(&mut &proof[..31]).await);
        let master_proof = secret.prove(Side::Master, challenge.nonces).0;
        assert!(!challenge.is_met(&mut master_proof.as_slice()).await);
    }
}
