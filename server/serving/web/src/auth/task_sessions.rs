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
use bytes::Bytes;
use http::StatusCode;
use model::TaskId;
use model::identity::{app_of, instance_of};
use serde::{Deserialize, Serialize};
use wire::audit::Outcome;

use super::agents::is_from_an_agent;
use super::policy::{Forbidden, SessionTarget};
use super::realms::Realm;
use super::{Accounts, Caller, Identity, MasterCheck, Redacted, Rules, gate};
use crate::audit::{self, Note};
use crate::operator::transport::Rejection;

pub const ADMIT_PATH: &str = "/ekiden/v1/admit-session";

/// Somebody's call about a session, as an agent reports it.
#[derive(Debug, Serialize, Deserialize)]
struct Report {
    identity: Identity,
    client: IpAddr,
    /// The agent's host name.
    agent: String,
    /// The call's type.
    call: String,
    target: SessionTarget,
    /// The agent's answer; `None` if it asks for consent.
    status: Option<u16>,
}

/// A call about a session that an agent has received.
#[derive(Debug)]
pub struct SessionCall<'a> {
    pub master: &'a MasterCheck,
    /// The agent's host name.
    pub agent: &'a str,
    pub request: &'a Parts,
    /// What the audit trail calls it.
    pub name: &'static str,
    pub target: SessionTarget,
}

impl SessionCall<'_> {
    async fn send(&self, status: Option<StatusCode>) -> Option<(StatusCode, Bytes)> {
        let report = Report {
            identity: Caller::of(&self.request.extensions).identity,
            client: gate::client(self.request),
            agent: self.agent.to_owned(),
            call: self.name.to_owned(),
            target: self.target.clone(),
            status: status.map(|status| status.as_u16()),
        };
        self.master.post(ADMIT_PATH, &report).await
    }

    /// Has what the agent has decided by itself audited, if a master answers, and returns it.
    pub async fn audited<T>(&self, outcome: Result<T, Rejection>) -> Result<T, Rejection> {
        self.send(Some(outcome.as_ref().map_or_else(Rejection::status, |_| StatusCode::OK))).await;
        outcome
    }

    /// Asks the master for its consent to open the session. The master audits its own answer.
    pub async fn admit(&self) -> Result<(), Rejection> {
        let cure = match self.send(None).await {
            Some((StatusCode::OK, _)) => return Ok(()),
            Some((StatusCode::FORBIDDEN, reason)) => {
                return Err(Rejection::new(
                    StatusCode::FORBIDDEN,
                    String::from_utf8_lossy(&reason),
                ));
            }
            Some((StatusCode::NOT_FOUND | StatusCode::UNAUTHORIZED, _)) => {
                "the leading master does not take this agent's report; run `ekiden doctor`"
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

    fn check(&self, Report { identity, client, target, .. }: &Report) -> Result<(), Forbidden> {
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
    Json((pass, report)): Json<(Redacted, Report)>,
) -> Result<StatusCode, Rejection> {
    if !is_from_an_agent(&admission.accounts, &pass) {
        return Err(Rejection::new(
            StatusCode::SERVICE_UNAVAILABLE,
            "only this cluster's agents may ask",
        ));
    }
    let task = &report.target.task;
    let app = TaskId::named(task).and_then(|task| app_of(&instance_of(&task)?.0));
    audit::reported(&report.identity, report.client, "POST /api/v1");
    audit::note(Note::new(&report.call).with_subjects(app).with_subjects([task, &report.agent]));
    let Some(status) = report.status else {
        return Ok(admission.check(&report).map(|()| StatusCode::OK)?);
    };
    let status = StatusCode::from_u16(status).unwrap_or(StatusCode::BAD_REQUEST);
    if !status.is_success() && status != StatusCode::FORBIDDEN {
        // The status alone would make a limit look like a missing permission, or leave the outcome open.
        audit::note(Note::default().ended(Outcome::Failed));
    }
    // The entry takes its status from this answer.
    Ok(status)
}
