//! Authentication on agents, which store no accounts.
//!
//! The master tells each agent, over the agent link, whether any accounts exist. The agent records this in its work
//! directory, and asks the master to verify each caller. While no master is reachable, the agent admits no users.

use std::net::{IpAddr, SocketAddr};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use arc_swap::ArcSwapOption;
use axum::extract::{ConnectInfo, State};
use axum::routing::post;
use axum::{Json, Router};
use bytes::Bytes;
use futures_util::FutureExt as _;
use host::clock::Clock;
use host::durable;
use http::request::Parts;
use http::{Method, StatusCode, Uri};
use net::{client, tls};
use serde::{Deserialize, Serialize};
use tokio::sync::watch;
use tokio::time::{sleep, timeout};
use tracing::error;

use super::credentials::Presented;
use super::delegation::Delegation;
use super::gate::{self, Admitted, Denied};
use super::perimeter::Neighbours;
use super::revoked::SignedList;
use super::throttle::Throttle;
use super::{Accounts, Credentials, Identity, Perimeter, Redacted, Role};

/// Header that an agent sends to indicate that it supports [`Notice`] messages.
pub const WANTS_NOTICES: &str = "ekiden-account-notices";
pub const CHECK_PATH: &str = "/ekiden/v1/check-caller";
const CHECK_TIMEOUT: Duration = Duration::from_secs(8);
/// How often the credentials of an open stream are revalidated.
const RECHECK: Duration = Duration::from_secs(5);
const TICKET_MS: i64 = 30_000;

/// A message from the master that tells an agent whom to admit.
#[derive(Debug, Serialize, Deserialize)]
pub struct Notice {
    has_accounts: bool,
    /// A token that the agent must present when it asks the master to verify a caller's credentials.
    pass: Redacted,
    /// Whom the agent serves besides, while there are no accounts.
    #[serde(default)]
    neighbours: Neighbours,
    #[serde(default)]
    revoked: Option<SignedList>,
}

impl Notice {
    /// The first byte of an encoded notice. No protobuf message starts with this byte, so a notice cannot be mistaken
    /// for a regular protobuf frame.
    const MARK: u8 = 0;

    /// Decodes a record received on the agent link; `None` if it is not a notice.
    pub fn decode(record: &[u8]) -> Option<Self> {
        serde_json::from_slice(record.strip_prefix(&[Self::MARK])?).ok()
    }
}

/// Produces the notices for one connected agent. `Notices::default()` never produces a notice.
#[derive(Debug, Default)]
pub struct Notices(Option<Sources>);

#[derive(Debug)]
struct Sources {
    accounts: Accounts,
    /// As in the last notice.
    has_accounts: Option<bool>,
    neighbours: watch::Receiver<Neighbours>,
    revoked: watch::Receiver<Option<Arc<SignedList>>>,
}

impl Notices {
    pub fn new(accounts: Option<Accounts>) -> Self {
        Self(accounts.map(|accounts| Sources {
            has_accounts: None,
            neighbours: accounts.perimeter().subscribe(),
            revoked: accounts.revoked().subscribe(),
            accounts,
        }))
    }

    /// Waits until the agent has to be told something, either for the first time or because it has changed. Returns the
    /// encoded notice. Cancel-safe.
    pub async fn changed(&mut self) -> Vec<u8> {
        let Some(Sources { accounts, has_accounts, neighbours, revoked }) = &mut self.0 else {
            return std::future::pending().await;
        };
        if let Some(before) = *has_accounts {
            tokio::select! {
                () = accounts.until(|records| records.has_accounts() != before) => {}
                Ok(()) = neighbours.changed() => {}
                Ok(()) = revoked.changed() => {}
            }
        } else {
            accounts.until(|records| records.key.is_some()).await;
        }
        let notice = Notice {
            has_accounts: *has_accounts.insert(accounts.records().has_accounts()),
            pass: accounts.sign("agent").unwrap_or_default(),
            neighbours: neighbours.borrow_and_update().for_agents(),
            revoked: revoked.borrow_and_update().as_deref().cloned(),
        };
        let mut record = vec![Notice::MARK];
        serde_json::to_writer(&mut record, &notice).expect("a notice always serialises to JSON");
        record
    }
}

#[derive(Clone, Serialize, Deserialize)]
struct IdentityQuery {
    presented: Presented,
    client: IpAddr,
    /// Method, path and query of the request.
    request: String,
}

#[derive(Serialize, Deserialize)]
enum Verdict {
    User { name: String, role: Role },
    Cluster,
    Delegated(Delegation),
    Denied(Denied),
}

impl Verdict {
    fn identity(self) -> Result<Identity, Denied> {
        match self {
            Self::User { name, role } => Ok(Identity::User { name, role }),
            Self::Cluster => Ok(Identity::Cluster),
            Self::Delegated(delegation) => Ok(delegation.identity),
            Self::Denied(denied) => Err(denied),
        }
    }
}

/// The master's route for verifying credentials on behalf of agents.
pub fn check_route(accounts: Accounts, locks_reads: bool) -> Router {
    Router::new().route(CHECK_PATH, post(answer)).with_state((accounts, locks_reads))
}

async fn answer(
    State((accounts, locks_reads)): State<(Accounts, bool)>,
    Json((pass, query)): Json<(Redacted, IdentityQuery)>,
) -> Json<Verdict> {
    if !is_from_an_agent(&accounts, &pass) {
        return Json(Verdict::Denied(Denied::Unavailable));
    }
    let now = Clock.wall().as_millis();
    if let Some(delegation) = Delegation::verify(&query.presented, &accounts, &query.request, now) {
        return Json(Verdict::Delegated(delegation));
    }
    // A ticket shows that the master's console is reading from an agent on a user's behalf. Accept a ticket only if the
    // master itself requires authentication for reads. Otherwise anyone could use the console to bypass the agent's
    // authentication.
    if (locks_reads || accounts.records().has_accounts()) && has_ticket(&accounts, &query) {
        return Json(Verdict::Cluster);
    }
    let outcome = accounts.check(&query.presented, &Credentials::default(), query.client).await;
    Json(match outcome {
        Ok((Identity::User { name, role }, _)) => Verdict::User { name, role },
        Ok((Identity::Cluster, _)) => Verdict::Cluster,
        Ok(_) => Verdict::Denied(Denied::Wrong),
        Err(denied) => Verdict::Denied(denied),
    })
}

/// Whether `pass` is the one that agents get in their notices.
pub(super) fn is_from_an_agent(accounts: &Accounts, pass: &Redacted) -> bool {
    accounts.is_signed("agent", pass)
}

/// Creates a ticket: a short-lived token that allows reading `uri` from an agent.
pub(super) fn ticket(accounts: &Accounts, uri: &Uri) -> Option<String> {
    let expiry = Clock.wall().as_millis() + TICKET_MS;
    let signature =
        accounts.sign(&format!("ticket {expiry} {}", request_line(&Method::GET, uri)))?;
    Some(format!("{expiry}.{}", signature.0))
}

fn has_ticket(accounts: &Accounts, query: &IdentityQuery) -> bool {
    let Presented::Token(token) = &query.presented else { return false };
    let Some((expiry, signature)) = token.0.split_once('.') else { return false };
    expiry.parse::<i64>().is_ok_and(|expiry| Clock.wall().as_millis() < expiry)
        && accounts.is_signed(
            &format!("ticket {expiry} {}", query.request),
            &Redacted(signature.to_owned()),
        )
}

pub(super) fn request_line(method: &Method, uri: &Uri) -> String {
    format!("{method} {}?{}", uri.path(), uri.query().unwrap_or_default())
}

/// Lets an agent authenticate callers by asking the master; cheap to clone.
#[derive(Debug, Clone)]
pub struct MasterCheck(Arc<Shared>);

#[derive(Debug)]
struct Shared {
    perimeter: Perimeter,
    revoked: watch::Sender<Option<Arc<SignedList>>>,
    /// This file exists while the cluster has accounts.
    marker: PathBuf,
    has_accounts: watch::Sender<bool>,
    /// The master's address and the token from the most recent notice that a master sent to this agent.
    master: ArcSwapOption<(String, Redacted)>,
    throttle: Throttle,
}

impl MasterCheck {
    pub fn new(work_dir: &Path) -> Self {
        let marker = work_dir.join("meta").join("has-accounts");
        Self(Arc::new(Shared {
            has_accounts: watch::Sender::new(marker.try_exists().unwrap_or(true)),
            marker,
            perimeter: Perimeter::default(),
            revoked: watch::Sender::default(),
            master: ArcSwapOption::empty(),
            throttle: Throttle::default(),
        }))
    }

    /// Applies a notice from the master at `address`.
    pub async fn learn(&self, address: &str, notice: Notice) {
        let Notice { has_accounts, pass, neighbours, revoked } = notice;
        self.0.master.store(Some(Arc::new((address.to_owned(), pass))));
        self.0.perimeter.replace(neighbours);
        self.0.revoked.send_replace(revoked.map(Arc::new));
        self.0.has_accounts.send_replace(has_accounts);
        let marker = self.0.marker.clone();
        let _ = tokio::task::spawn_blocking(move || {
            let outcome = match (has_accounts, marker.exists()) {
                (true, false) => durable::replace(&marker, b"", durable::PRIVATE).map(drop),
                (false, true) => durable::remove_if_exists(&marker),
                _ => Ok(()),
            };
            if let Err(error) = outcome {
                error!("cannot update the file {}, which records whether the cluster has accounts: {error}", marker.display());
            }
        })
        .await;
    }

    /// Keeps a copy of the cluster's revocations, and brings it to a master that lacks any. Never ends.
    pub async fn keep_revocations(self) {
        let file = self.0.marker.with_file_name("revocations.json");
        super::revoked::keep(&self, self.0.revoked.subscribe(), &file).await;
    }

    pub(super) fn perimeter(&self) -> &Perimeter {
        &self.0.perimeter
    }

    /// Waits for the first notice from a master since this agent started. The notice tells the agent whether any
    /// accounts exist.
    pub async fn wait_for_first_notice(&self) {
        let _ = self.0.has_accounts.subscribe().wait_for(|_| self.0.master.load().is_some()).await;
    }

    /// Whether the cluster has accounts, as last heard from a master.
    pub fn has_accounts(&self) -> bool {
        *self.0.has_accounts.borrow()
    }

    /// Waits until the cluster has accounts, or until it has none.
    pub async fn wait_for_accounts(&self, exist: bool) {
        let _ = self.0.has_accounts.subscribe().wait_for(|current| *current == exist).await;
    }

    pub(super) async fn check(
        &self,
        presented: Presented,
        principals: &Credentials,
        head: &mut Parts,
    ) -> Result<Admitted, Denied> {
        let client = gate::client(head);
        let query =
            IdentityQuery { presented, client, request: request_line(&head.method, &head.uri) };
        let identity = if let Presented::Password(given) = &query.presented {
            self.0.throttle.attempt(client, given, Clock.now())?;
            let identity = if principals.contains(given) {
                Identity::Principal(given.principal.clone())
            } else if self.has_accounts() {
                self.ask(&query).await?
            } else {
                return Err(Denied::Wrong);
            };
            self.0.throttle.refund(client, given);
            identity
        } else {
            match self.verdict(&query).await {
                // The master that passes the request on also ends it when the client's access ends.
                Verdict::Delegated(Delegation { identity, client }) => {
                    head.extensions.insert(ConnectInfo(SocketAddr::new(client, 0)));
                    return Ok((identity, std::future::pending().boxed()));
                }
                verdict => verdict.identity()?,
            }
        };
        if !matches!(identity, Identity::User { .. }) {
            return Ok((identity, std::future::pending().boxed()));
        }
        let (this, admitted) = (self.clone(), identity.clone());
        let revoked = async move {
            sleep(RECHECK).await;
            while this
                .ask(&query)
                .await
                .map_or_else(|denied| denied != Denied::Wrong, |current| current == admitted)
            {
                sleep(RECHECK).await;
            }
        };
        Ok((identity, revoked.boxed()))
    }

    async fn ask(&self, query: &IdentityQuery) -> Result<Identity, Denied> {
        self.verdict(query).await.identity()
    }

    async fn verdict(&self, query: &IdentityQuery) -> Verdict {
        let answer = self.post(CHECK_PATH, query).await;
        let verdict = answer.and_then(|(_, body)| serde_json::from_slice(&body).ok());
        verdict.unwrap_or(Verdict::Denied(Denied::Unavailable))
    }

    /// Sends a question and the agent's pass to the master; `None` if it does not answer.
    pub(super) async fn post(
        &self,
        path: &str,
        question: &impl Serialize,
    ) -> Option<(StatusCode, Bytes)> {
        let master = self.0.master.load_full()?;
        let (address, pass) = &*master;
        let json = serde_json::to_vec(&(pass, question)).ok()?;
        let answer = async {
            let stream = tls::connect(address).await.ok()?;
            client::call(stream, Method::POST, path, json.into()).await.ok()
        };
        timeout(CHECK_TIMEOUT, Box::pin(answer)).await.ok().flatten()
    }
}
