//! Guards the HTTP port of a balancer or a name server, which knows no accounts and so asks the masters about each token.
//!
//! Passwords are not passed on, since the masters would count a stranger's guesses against this machine.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use axum::Router;
use axum::extract::{Request, State};
use axum::middleware::{Next, from_fn_with_state};
use axum::response::{IntoResponse as _, Response};
use bytes::Bytes;
use host::clock::Clock;
use host::local_user::LocalUser;
use http::header::AUTHORIZATION;
use http::{HeaderMap, StatusCode};
use http_body_util::BodyExt as _;
use model::Instant;
use net::tls;
use serde_json::Value;
use tokio::sync::{Semaphore, watch};
use tokio::time::{sleep, timeout};

use super::{Login, Role, Sender, failure};

/// How long an answer of the masters counts while they can be asked again. While they cannot, it goes on counting, so that
/// monitoring sees just that.
const FRESH: Duration = Duration::from_secs(10);
const RETRY: Duration = Duration::from_secs(1);
const ANSWER_TIMEOUT: Duration = Duration::from_secs(2);
/// So many tokens are asked about at once, however many strangers try one.
const AT_ONCE: usize = 4;

/// The guard; clones share what it knows.
#[derive(Clone)]
pub struct SidePort(Arc<Shared>);

struct Shared {
    masters: Box<dyn Fn() -> Vec<String> + Send + Sync>,
    health_path: &'static str,
    /// `None` until the masters have been asked.
    has_accounts: watch::Sender<Option<bool>>,
    /// By the digests of the tokens that were valid.
    roles: Mutex<BTreeMap<String, (Instant, Role)>>,
    asking: Semaphore,
}

impl std::fmt::Debug for SidePort {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("SidePort").finish_non_exhaustive()
    }
}

/// What the masters say about some credentials.
enum Answer {
    User(Role),
    /// They pass without an account.
    Open,
    Refused,
}

impl SidePort {
    /// `login` is the node's own. Also returns the work that finds out whether there are accounts, which never ends.
    pub fn start(
        masters: impl Fn() -> Vec<String> + Send + Sync + 'static,
        login: Login,
        health_path: &'static str,
    ) -> (Self, impl Future<Output = ()> + Send + 'static) {
        let (has_accounts, roles) = Default::default();
        let asking = Semaphore::new(AT_ONCE);
        let shared = Arc::new(Shared {
            masters: Box::new(masters),
            health_path,
            has_accounts,
            roles,
            asking,
        });
        (Self(Arc::clone(&shared)), async move {
            loop {
                let answer = Box::pin(shared.ask(&login)).await;
                let known = answer.as_ref().map(|it| !matches!(it, Answer::Open));
                // Without credentials, this node could not have served a cluster with accounts.
                let guess = !matches!(login, Login::None);
                shared.has_accounts.send_modify(|it| *it = known.or(*it).or(Some(guess)));
                sleep(if known.is_some() { FRESH } else { RETRY }).await;
            }
        })
    }

    /// With accounts, `router` then needs a viewer's token, and an operator's for a change. Root on this machine needs none.
    pub fn guard(&self, router: Router) -> Router {
        router.layer(from_fn_with_state(self.clone(), admit))
    }
}

impl Shared {
    /// `None` if no master answers.
    async fn ask(&self, login: &Login) -> Option<Answer> {
        for master in (self.masters)() {
            let ask = async {
                let request =
                    login.sign(http::Request::get("/ekiden/v1/whoami").body(Bytes::new()).ok()?);
                // A Marathon of its own may have only an agent's certificate.
                let stream =
                    tls::connect_with(tls::cluster(), &master, tls::Role::Agent).await.ok()?;
                let (head, body) = net::client::send(stream, request).await.ok()?.into_parts();
                match head.status {
                    StatusCode::UNAUTHORIZED | StatusCode::FORBIDDEN => {
                        return Some(Answer::Refused);
                    }
                    StatusCode::OK => {}
                    _ => return None,
                }
                let caller: Value =
                    serde_json::from_slice(&body.collect().await.ok()?.to_bytes()).ok()?;
                match caller["kind"].as_str()? {
                    "user" => serde_json::from_value(caller).ok().map(Answer::User),
                    "cluster" => Some(Answer::User(Role::Operator)),
                    _ => Some(Answer::Open),
                }
            };
            if let Ok(Some(answer)) = timeout(ANSWER_TIMEOUT, Box::pin(ask)).await {
                return Some(answer);
            }
        }
        None
    }

    async fn role_of(&self, headers: &HeaderMap) -> Option<Role> {
        let (scheme, token) = headers.get(AUTHORIZATION)?.to_str().ok()?.split_once(' ')?;
        let login = Login::token(token.trim()).filter(|_| scheme.eq_ignore_ascii_case("bearer"))?;
        let (key, roles) = (net::certificate::digest(token.as_bytes()), || {
            self.roles.lock().unwrap_or_else(PoisonError::into_inner)
        });
        let known = roles().get(&key).cloned();
        if let Some((_, role)) = known.clone().filter(|(at, _)| Clock.now() < *at + FRESH) {
            return Some(role);
        }
        let _turn = self.asking.acquire().await.ok()?;
        let role = match Box::pin(self.ask(&login)).await {
            Some(Answer::User(role)) => Some(role),
            Some(Answer::Open | Answer::Refused) => None,
            None => known.map(|(_, role)| role),
        };
        match &role {
            Some(role) => roles().insert(key, (Clock.now(), role.clone())),
            None => roles().remove(&key),
        };
        role
    }
}

async fn admit(State(SidePort(port)): State<SidePort>, request: Request, next: Next) -> Response {
    let user = request.extensions().get::<Sender>().and_then(|it| it.user);
    if matches!(user, Some(LocalUser::Owner | LocalUser::Service))
        || *port.has_accounts.borrow() == Some(false)
    {
        return next.run(request).await;
    }
    if request.uri().path() == port.health_path {
        let status = next.run(request).await.status();
        return (status, format!("{}\n", status.canonical_reason().unwrap_or_default()))
            .into_response();
    }
    let is_open = port
        .has_accounts
        .subscribe()
        .wait_for(Option::is_some)
        .await
        .is_ok_and(|it| *it == Some(false));
    let (head, body) = request.into_parts();
    let role = if is_open { Some(Role::Operator) } else { port.role_of(&head.headers).await };
    match role {
        Some(Role::Operator) => {}
        Some(Role::Viewer) if head.method.is_safe() => {}
        Some(Role::Viewer | Role::Deployer { .. } | Role::Balancer) => {
            let message = "this port shows all apps, so it needs the role `viewer`, and `operator` for a change";
            return failure(StatusCode::FORBIDDEN, message.to_owned()).into_response();
        }
        None => {
            let message = "this cluster has accounts; send a token from `ekiden user token` as `Authorization: Bearer TOKEN`";
            return failure(StatusCode::UNAUTHORIZED, message.to_owned()).into_response();
        }
    }
    next.run(Request::from_parts(head, body)).await
}
