//! The master's consent to a session in a task.
//!
//! Invariant: an agent opens no session before a master has made its audit entry. The master also applies its own
//! flags, since a session can do whatever its task can, and an agent's port may be less protected than the master's.

use std::net::IpAddr;
use std::sync::Arc;

use axum::extract::State;
use axum::http::request::Parts;
use axum::routing::post;
use axum::{Json, Router};
use http::StatusCode;
use model::TaskId;
use model::identity::{app_of, instance_of};
use serde::{Deserialize, Serialize};

use super::agents::is_from_an_agent;
use super::policy::{Forbidden, SessionTarget};
use super::realms::Realm;
use super::{Accounts, Caller, Identity, MasterCheck, Redacted, Rules, gate};
use crate::audit::{self, Note};
use crate::operator::transport::Rejection;

pub const ADMIT_PATH: &str = "/ekiden/v1/admit-session";
const ACTION: &str = "LAUNCH_NESTED_CONTAINER_SESSION";

/// Somebody's attempt to open a session, as an agent reports it.
#[derive(Debug, Serialize, Deserialize)]
struct Attempt {
    identity: Identity,
    client: IpAddr,
    /// The agent's host name.
    agent: String,
    target: SessionTarget,
    /// Whether the agent has refused it, so that it only needs to be recorded.
    is_refused: bool,
}

impl MasterCheck {
    /// Checks that the sender of `request` may open a session on the agent with this host name, and has the attempt
    /// audited.
    pub async fn admit_session(
        &self,
        request: &Parts,
        agent: &str,
        target: &SessionTarget,
    ) -> Result<(), Rejection> {
        let caller = Caller::of(&request.extensions);
        let checked = caller.check_opening(target);
        let attempt = Attempt {
            identity: caller.identity,
            client: gate::client(request),
            agent: agent.to_owned(),
            target: target.clone(),
            is_refused: checked.is_err(),
        };
        let answer = self.post(ADMIT_PATH, &attempt).await;
        checked?;
        let cure = match answer {
            Some((StatusCode::OK, _)) => return Ok(()),
            Some((StatusCode::FORBIDDEN, reason)) => {
                return Err(Rejection::new(
                    StatusCode::FORBIDDEN,
                    String::from_utf8_lossy(&reason),
                ));
            }
            Some((StatusCode::NOT_FOUND | StatusCode::UNAUTHORIZED, _)) => {
                "the leading master is too old; upgrade it to 0.4.0"
            }
            _ => "this agent reaches none; try again",
        };
        let text = format!("a master must record each session in the audit trail, but {cure}");
        Err(Rejection::new(StatusCode::SERVICE_UNAVAILABLE, text))
    }
}

/// What a master goes by when it admits sessions.
#[derive(Debug)]
pub struct Admission {
    pub accounts: Accounts,
    /// The rules of the master's own port.
    pub rules: Rules,
    /// Whether other machines can connect to that port.
    pub is_exposed: bool,
    /// `--trust_deployers`.
    pub trusts_deployers: bool,
}

impl Admission {
    /// The route at which agents ask.
    pub fn route(self) -> Router {
        Router::new().route(ADMIT_PATH, post(answer)).with_state(Arc::new(self))
    }

    fn check(&self, Attempt { identity, client, target, .. }: &Attempt) -> Result<(), Forbidden> {
        if *identity == Identity::Anonymous && !self.is_open_to(*client) {
            return Err(Forbidden::AnonymousSession);
        }
        let caller = Caller { identity: identity.clone(), acls: self.rules.acls.clone() };
        caller.check_opening(target)?;
        caller.check_host_access(target, self.trusts_deployers)
    }

    /// Whether this client could run anything through the master anyway, without credentials.
    fn is_open_to(&self, client: IpAddr) -> bool {
        let is_locked = |realm| self.rules.is_locked(realm, self.accounts.records().has_accounts());
        (self.is_exposed || client.to_canonical().is_loopback())
            && !is_locked(Realm::Write)
            && !is_locked(Realm::Frameworks)
    }
}

async fn answer(
    State(admission): State<Arc<Admission>>,
    Json((pass, attempt)): Json<(Redacted, Attempt)>,
) -> Result<StatusCode, Rejection> {
    if !is_from_an_agent(&admission.accounts, &pass) {
        return Err(Rejection::new(
            StatusCode::SERVICE_UNAVAILABLE,
            "only this cluster's agents may ask",
        ));
    }
    let task = &attempt.target.task;
    let app = TaskId::named(task).and_then(|task| app_of(&instance_of(&task)?.0));
    audit::reported(&attempt.identity, attempt.client, "POST /api/v1");
    audit::note(Note::new(ACTION).with_subjects(app).with_subjects([task, &attempt.agent]));
    admission.check(&attempt)?;
    Ok(if attempt.is_refused { StatusCode::FORBIDDEN } else { StatusCode::OK })
}
