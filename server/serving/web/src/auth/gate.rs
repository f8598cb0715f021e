//! Middleware that identifies the sender of a request. It rejects a request that needs credentials if the credentials
//! are missing or wrong.
//!
//! A request that is forwarded to the leader keeps its credentials, and the leader checks them again.

use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use axum::body::{Body, HttpBody as _};
use axum::extract::{ConnectInfo, Request, State};
use axum::middleware::Next;
use axum::response::{IntoResponse as _, Redirect, Response};
use futures_util::future::BoxFuture;
use futures_util::{FutureExt as _, StreamExt as _};
use host::clock::Clock;
use host::local_user::LocalUser;
use http::header::{ACCEPT, RETRY_AFTER, WWW_AUTHENTICATE};
use http::request::Parts;
use http::{HeaderValue, StatusCode};
use net::certificate::seal::Seal;
use serde::{Deserialize, Serialize};
use tokio::time::timeout;
use wire::audit::Outcome;

use super::accounts::REVISION;
use super::credentials::Presented;
use super::delegation::Delegation;
use super::realms::{Realm, is_for_owners};
use super::records::{Basis, Records};
use super::{
    Accounts, Caller, HeedsRevocation, Identity, MasterCheck, Revocation, Role, Rules, Sender,
    Service, Trust, failure, proof, sessions, throttle,
};
use crate::ApiError;
use crate::audit::{self, Note};
use crate::machines::{BalancerSeal, Machines};
use crate::relay::Relayed;

const FORWARDED_FOR: &str = "x-forwarded-for";
/// How long the response to an account change may be delayed while this master's replica catches up.
const REPLICATION_TIMEOUT: Duration = Duration::from_secs(2);
/// How often at least to check whether the credentials of an open stream have expired, since the clock can be set.
const EXPIRY_CHECK: Duration = Duration::from_secs(60);

/// Authentication for one port.
#[derive(Debug)]
pub struct Gate {
    pub rules: Rules,
    pub source: Source,
}

/// Where a server gets its account information.
#[derive(Debug)]
pub enum Source {
    Replica(Accounts),
    Master(MasterCheck),
}

/// Why a request failed authentication.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
pub enum Denied {
    #[error("this request needs credentials")]
    Missing,
    #[error("the credentials are wrong or no longer valid")]
    Wrong,
    /// Only the gate of a master says this, since an older agent could not read it in a verdict.
    #[error("the token has expired; create a new one with `ekiden user token`")]
    Expired,
    #[error("too many wrong passwords have come from this address; wait for a minute")]
    Throttled,
    #[error("credentials cannot be checked right now; try again")]
    Unavailable,
    #[error(
        "this cluster has no accounts, and serves only its own machines and their networks; add an account on a master with `ekiden user add`, or start the masters with --open_to={0}"
    )]
    OtherNetwork(IpAddr),
    #[error(
        "this cluster has no accounts, and serves only root, the group `docker` and the user who has started it; ask for an account, which `ekiden user add` makes"
    )]
    OtherUser,
    #[error(
        "without credentials, only root or the cluster's user may do this, on a master's machine; run the command there, or let this browser in at /ui/sign-in?with=code"
    )]
    NotOwner,
    #[error(
        "a session's cookie counts only in the consoles, which add a proof to it; for a script, create a token with `ekiden user token`"
    )]
    Unproven,
}

impl From<Denied> for ApiError {
    fn from(denied: Denied) -> Self {
        let status = match denied {
            Denied::Missing | Denied::Wrong | Denied::Expired | Denied::Unproven => {
                StatusCode::UNAUTHORIZED
            }
            Denied::OtherNetwork(_) | Denied::OtherUser | Denied::NotOwner => StatusCode::FORBIDDEN,
            Denied::Throttled => StatusCode::TOO_MANY_REQUESTS,
            Denied::Unavailable => StatusCode::SERVICE_UNAVAILABLE,
        };
        failure(status, denied.to_string())
    }
}

/// The caller's identity, and a future that resolves when the caller's access ends.
pub(super) type Admitted = (Identity, BoxFuture<'static, ()>);

impl Gate {
    pub(crate) fn has_accounts(&self) -> bool {
        match &self.source {
            Source::Replica(accounts) => accounts.records().has_accounts(),
            Source::Master(master) => master.has_accounts(),
        }
    }

    /// Whether anybody can make changes or start tasks without credentials.
    pub fn is_open(&self) -> bool {
        let is_open = |realm| !self.rules.is_locked(realm, self.has_accounts());
        is_open(Realm::Write)
            || (self.rules.service == Service::Master && is_open(Realm::Frameworks))
    }

    /// Waits until at least one account exists. If `exist` is false, waits until no account exists.
    pub async fn wait_for_accounts(&self, exist: bool) {
        match &self.source {
            Source::Replica(accounts) => {
                accounts.until(|records| records.has_accounts() == exist).await
            }
            Source::Master(master) => master.wait_for_accounts(exist).await,
        }
    }

    fn trust(&self, head: &Parts) -> Trust {
        let Some(&sender) = head.extensions.get::<Sender>() else { return Trust::Owner };
        let perimeter = match &self.source {
            Source::Replica(accounts) => accounts.perimeter(),
            Source::Master(master) => master.perimeter(),
        };
        // The master that has relayed a request has judged its client. Without a cluster secret, its signature proves nothing.
        if head.extensions.get::<Relayed>().is_some()
            && (sender.user.is_none() || perimeter.trust(sender) == Trust::Owner)
        {
            return Trust::Owner;
        }
        perimeter.trust_through(sender, proxied_client(head))
    }

    /// Why this sender needs credentials where others need none.
    fn objection(trust: Trust, realm: Realm, head: &Parts) -> Option<Denied> {
        match trust {
            _ if matches!(realm, Realm::Public | Realm::Agents) => None,
            Trust::Owner => None,
            Trust::Neighbour => {
                is_for_owners(&head.method, head.uri.path()).then_some(Denied::NotOwner)
            }
            Trust::Stranger => Some(match head.extensions.get::<Sender>() {
                Some(Sender { user: Some(LocalUser::Other), is_port_local: true, .. }) => {
                    Denied::OtherUser
                }
                Some(_) | None => Denied::OtherNetwork(
                    proxied_client(head).unwrap_or_else(|| client(head)).to_canonical(),
                ),
            }),
        }
    }

    async fn admit(self: &Arc<Self>, realm: Realm, head: &mut Parts) -> Result<Admitted, Denied> {
        let trust = self.trust(head);
        head.extensions.insert(trust);
        let is_locked = self.rules.is_locked(realm, self.has_accounts());
        match Self::objection(trust, realm, head).filter(|_| !is_locked) {
            Some(objection) => self.check(realm, true, head).await.map_err(|denied| {
                let has_tried = Presented::of(&head.headers).is_some();
                let is_own_reason =
                    denied == Denied::Unproven || (has_tried && denied != Denied::Missing);
                if is_own_reason { denied } else { objection }
            }),
            None => self.check(realm, is_locked, head).await,
        }
    }

    async fn check(
        self: &Arc<Self>,
        realm: Realm,
        is_locked: bool,
        head: &mut Parts,
    ) -> Result<Admitted, Denied> {
        let presented = Presented::of(&head.headers);
        let principals = &self.rules.principals;
        let outcome = match &self.source {
            Source::Replica(accounts) => {
                if let Some(admitted) = accounts.machines().and_then(|it| admit_node(it, head)) {
                    return Ok(admitted);
                }
                // Compat: as in Mesos, ignore the password if the request does not need one. Some clients send a
                // password with every request.
                let presented = presented
                    .filter(|it| is_locked || matches!(it, Presented::Token(_)))
                    .or_else(|| sessions::cookie(head).map(Presented::Session));
                // A code stands for a place, and so does not open what the flags lock for everybody.
                let is_enough = |(identity, _): &(Identity, _)| {
                    *identity != Identity::Anonymous || !self.rules.is_locked(realm, false)
                };
                match presented {
                    Some(Presented::Session(cookie))
                        if !proof::is_given(accounts, &cookie, &head.headers) =>
                    {
                        let owner = accounts.identity(&Basis::Session(cookie.digest()));
                        Err(if owner.is_some() { Denied::Unproven } else { Denied::Wrong })
                    }
                    Some(presented) => accounts
                        .check(&presented, principals, client(head))
                        .await
                        .and_then(|it| Some(it).filter(is_enough).ok_or(Denied::Missing))
                        .map(|(identity, basis)| {
                            (identity.clone(), revoked(accounts.clone(), basis, identity).boxed())
                        })
                        .map_err(|denied| {
                            if accounts.has_expired(&presented) { Denied::Expired } else { denied }
                        }),
                    None => Err(Denied::Missing),
                }
            }
            Source::Master(master) => {
                match presented.filter(|it| is_locked || Delegation::is_claimed(it)) {
                    Some(presented) => {
                        match Box::pin(master.check(presented, principals, head)).await {
                            // A master that needs no credentials is no way around an agent that does.
                            Ok((Identity::Anonymous, _)) => Err(Denied::Missing),
                            outcome => outcome,
                        }
                    }
                    None => Err(Denied::Missing),
                }
            }
        };
        if is_locked || outcome.is_ok() {
            return outcome;
        }
        let gate = Arc::clone(self);
        Ok((Identity::Anonymous, async move { gate.wait_for_accounts(true).await }.boxed()))
    }

    fn refuse(&self, denied: Denied, realm: Realm, head: &Parts) -> Response {
        audit::note(Note::default().ended(Outcome::Refused));
        let mut response = ApiError::from(denied).into_response();
        if denied == Denied::Throttled {
            response.headers_mut().insert(RETRY_AFTER, throttle::WINDOW.as_secs().into());
        }
        let takes_code =
            matches!(denied, Denied::OtherNetwork(_) | Denied::OtherUser | Denied::NotOwner);
        if takes_code && self.rules.service != Service::Agent && wants_page(head) {
            return sessions::redirect_to_sign_in(head, "&with=code");
        }
        if response.status() != StatusCode::UNAUTHORIZED {
            return response;
        }
        if denied == Denied::Unproven {
            return if is_navigation(head) { self.fetch_proof(realm, head) } else { response };
        }
        if self.rules.service != Service::Agent && self.has_accounts() {
            if wants_page(head) {
                return sessions::redirect_to_sign_in(head, "");
            }
            // A `WWW-Authenticate` challenge would make the browser open its own password dialog over the console.
            if crate::is_same_origin(&head.headers) {
                return response;
            }
        }
        if let Ok(challenge) =
            HeaderValue::try_from(format!("Basic realm={:?}", self.rules.name(realm)))
        {
            response.headers_mut().insert(WWW_AUTHENTICATE, challenge);
        }
        response
    }

    /// The sign-in page returns at once with the proof, if the browser has it. It does so for no change, because any site can
    /// send a browser there.
    fn fetch_proof(&self, realm: Realm, head: &Parts) -> Response {
        let cookie =
            sessions::cookie(head).filter(|_| head.method.is_safe() && realm != Realm::Write);
        let session = cookie.and_then(|it| proof::untried_session(&it, &head.headers));
        let session = session.map(|name| format!("&session={name}")).unwrap_or_default();
        let with = if self.has_accounts() { "" } else { "&with=code" };
        sessions::redirect_to_sign_in(head, &format!("{with}{session}"))
    }

    /// Waits until this master's replica of the accounts has reached `revision`, so that the client's next request sees
    /// the change that the client has just made.
    async fn catch_up(&self, revision: Option<u64>) {
        if let (Source::Replica(accounts), Some(revision)) = (&self.source, revision) {
            let _ = timeout(
                REPLICATION_TIMEOUT,
                accounts.until(|records| records.revision >= revision),
            )
            .await;
        }
    }
}

/// Gives the role `balancer` to a balancer or name server that has joined with a token. An agent's token opens nothing here.
fn admit_node(machines: &Machines, head: &mut Parts) -> Option<Admitted> {
    use wire::machines::Service::{Agent, Dns, Lb, Master};
    let node = machines.sender(&head.headers).ok()?;
    match node.name.service {
        Master | Agent => return None,
        Lb => drop(head.extensions.insert(BalancerSeal(Seal::new(&node.secret)))),
        Dns => {}
    }
    let identity = Identity::User { name: node.name.to_string(), role: Role::Balancer };
    Some((identity, machines.removed(&node).boxed()))
}

/// Whether a browser asks for a page of a console.
fn wants_page(head: &Parts) -> bool {
    is_navigation(head) && (head.uri.path() == "/" || head.uri.path().starts_with("/ui"))
}

/// Whether a browser will show the answer.
fn is_navigation(head: &Parts) -> bool {
    let accepted = head.headers.get(ACCEPT).and_then(|kinds| kinds.to_str().ok());
    accepted.is_some_and(|kinds| kinds.contains("text/html"))
}

/// Resolves when the credentials become invalid or the user's role changes. A role change must end any open streams,
/// because they still filter by the old role.
async fn revoked(accounts: Accounts, basis: Basis, admitted: Identity) {
    let is_revoked = |records: &Records| {
        records.identity(&basis, Clock.wall().as_millis()).as_ref() != Some(&admitted)
    };
    let patience = || {
        let left = accounts.records().expires_ms(&basis).map(|at| at - Clock.wall().as_millis());
        left.map_or(EXPIRY_CHECK, |ms| {
            Duration::from_millis(ms.max(1).unsigned_abs()).min(EXPIRY_CHECK)
        })
    };
    while timeout(patience(), accounts.until(is_revoked)).await.is_err() {}
}

pub(super) fn client(head: &Parts) -> IpAddr {
    let peer = head.extensions.get::<ConnectInfo<SocketAddr>>();
    peer.map_or(Ipv4Addr::UNSPECIFIED.into(), |peer| peer.0.ip())
}

/// The client that a proxy in front of this server names. One that is no address counts as unknown, not as absent.
fn proxied_client(head: &Parts) -> Option<IpAddr> {
    let all = head.headers.get_all(FORWARDED_FOR).iter().next_back()?;
    let last = all.to_str().ok().and_then(|it| it.rsplit(',').next()?.trim().parse().ok());
    Some(last.unwrap_or(Ipv4Addr::UNSPECIFIED.into()))
}

/// Puts a [`Caller`] into the request, or refuses it. On a port without a gate, everybody is anonymous.
pub(crate) async fn identify(
    State(gate): State<Option<Arc<Gate>>>,
    request: Request,
    next: Next,
) -> Response {
    let (mut head, body) = request.into_parts();
    audit::arrived(&mut head);
    let Some(gate) = gate else {
        audit::admitted(&head.extensions.get_or_insert_default::<Caller>().identity);
        return next.run(Request::from_parts(head, body)).await;
    };
    let realm = gate.rules.realm(&head.method, head.uri.path());
    let proof = proof::take(&mut head).filter(|_| realm != Realm::Public);
    if let Some(detour) =
        proof.as_ref().and_then(|it| it.detour(&head).filter(|_| is_navigation(&head)))
    {
        return detour;
    }
    let (identity, revoked) = match gate.admit(realm, &mut head).await {
        Ok(admitted) => admitted,
        Err(denied) => return gate.refuse(denied, realm, &head),
    };
    audit::admitted(&identity);
    if let (Source::Replica(accounts), Some(Presented::Token(token))) =
        (&gate.source, Presented::of(&head.headers))
    {
        accounts.note_use(&token);
    }
    let caller = Caller { identity, acls: gate.rules.acls.clone() };
    if !matches!(realm, Realm::Public)
        && let Err(forbidden) = caller.check_balancer(&head.method, head.uri.path())
    {
        if head.method.is_safe() && wants_page(&head) && gate.rules.service != Service::Agent {
            return Redirect::to(&format!("{}?problem=balancer", sessions::PAGE)).into_response();
        }
        return ApiError::from(forbidden).into_response();
    }
    if realm == Realm::Administration
        && let Err(forbidden) = caller.check_administrator(gate.has_accounts())
    {
        return ApiError::from(forbidden).into_response();
    }
    let protection = sessions::Protection::of(&head);
    let revocation = Revocation::new(revoked);
    head.extensions.insert(caller);
    head.extensions.insert(revocation.clone());
    let mut response = next.run(Request::from_parts(head, body)).await;
    protection.apply(response.headers_mut());
    if let Some(proof) = proof.filter(|_| response.status().is_redirection()) {
        proof.pass_on(response.headers_mut());
    }
    let revision = response.headers().get(REVISION).and_then(|it| it.to_str().ok()?.parse().ok());
    gate.catch_up(revision).await;
    // A streamed response is cut off when the caller's access is revoked. The response to an account change is exempt,
    // and is recognised by its revision header. That response must arrive in full even if the change revoked the
    // caller's own access.
    let is_stream = revision.is_none() && response.body().size_hint().exact().is_none();
    let is_heeded = response.extensions().get::<HeedsRevocation>().is_some();
    if !is_stream || is_heeded || matches!(realm, Realm::Public | Realm::Agents) {
        return response;
    }
    response
        .map(|body| Body::from_stream(body.into_data_stream().take_until(revocation.happened())))
}
