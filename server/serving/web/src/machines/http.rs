//! The API of the register. Newcomers and nodes have no accounts, so their handlers check the credentials themselves.

use std::net::SocketAddr;

use axum::extract::rejection::JsonRejection;
use axum::extract::{ConnectInfo, DefaultBodyLimit, Path, State};
use axum::routing::{delete, get, post};
use axum::{Extension, Json, Router};
use host::clock::Clock;
use http::{HeaderMap, StatusCode, Uri};
use net::certificate::seal::Purpose;
use net::joining::JoinToken;
use serde::de::DeserializeOwned;
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;
use wire::machines::{
    Application, CreatedToken, Envelope, JOIN_PATH, NODE_PATH, NewToken, PATH, TERMS_PATH,
    TOKENS_PATH, Tokens,
};
use wire::members::{LEADER_WAIT, LIST_PATH, MasterList};

use super::{Machines, Node, Refusal};
use crate::ApiError;
use crate::audit::{self, Note};
use crate::auth::policy::Action;
use crate::auth::{Caller, Denied, Presented};
use crate::query::Query;

const MAX_BODY: usize = 64 << 10;

type Answer<T> = Result<Json<T>, ApiError>;

impl Machines {
    /// Requests to these routes must be forwarded to the Mesos leader.
    pub fn routes(&self) -> Router {
        Router::new()
            .route(PATH, get(list))
            .route(TOKENS_PATH, get(tokens).post(create_token))
            .route(&format!("{TOKENS_PATH}/{{id}}"), delete(revoke_token))
            .route(TERMS_PATH, post(terms))
            .route(JOIN_PATH, post(join))
            .route(NODE_PATH, post(renew))
            .layer(DefaultBodyLimit::max(MAX_BODY))
            .with_state(self.clone())
    }

    /// The list of masters, which each of them serves itself.
    pub fn masters_route(&self, stop: CancellationToken) -> Router {
        Router::new().route(LIST_PATH, get(masters)).with_state((self.clone(), stop))
    }

    /// The node that has sent a request.
    pub fn sender(&self, headers: &HeaderMap) -> Result<Node, Denied> {
        match Presented::of(headers) {
            Some(Presented::Token(token)) => self.owner_of(&token).ok_or(Denied::Wrong),
            Some(_) | None => Err(Denied::Missing),
        }
    }

    fn open<T: DeserializeOwned>(
        &self,
        path: &str,
        envelope: &Envelope,
    ) -> Result<(JoinToken, T), Refusal> {
        let token = JoinToken::derive(&self.key()?, &envelope.token, None);
        let content = token.open(Purpose::Joining(path), envelope).ok_or(Refusal::Foreign)?;
        Ok((token, content))
    }
}

async fn list(
    machines: State<Machines>,
    caller: Extension<Caller>,
) -> Answer<wire::machines::Machines> {
    caller.check(Action::Administer, None)?;
    Ok(Json(wire::machines::Machines { machines: machines.records().machines() }))
}

async fn tokens(machines: State<Machines>, caller: Extension<Caller>) -> Answer<Tokens> {
    caller.check(Action::Administer, None)?;
    Ok(Json(Tokens { tokens: machines.records().tokens(Clock.wall()) }))
}

async fn create_token(
    machines: State<Machines>,
    caller: Extension<Caller>,
    body: Result<Json<NewToken>, JsonRejection>,
) -> Result<(StatusCode, Json<CreatedToken>), ApiError> {
    Ok((StatusCode::CREATED, Json(machines.create_token(&caller, body?.0).await?)))
}

async fn revoke_token(
    machines: State<Machines>,
    caller: Extension<Caller>,
    id: Path<String>,
) -> Result<StatusCode, ApiError> {
    machines.revoke_token(&caller, &id).await.map(|()| StatusCode::NO_CONTENT)
}

async fn terms(
    machines: State<Machines>,
    ConnectInfo(from): ConnectInfo<SocketAddr>,
    body: Result<Json<Envelope>, JsonRejection>,
) -> Answer<Envelope> {
    let envelope = body?.0;
    let answer = async {
        let (token, services) = machines.open(TERMS_PATH, &envelope)?;
        let terms = machines.terms(&token.id, &services).await?;
        Ok(Json(token.close(Purpose::Answer(&envelope.sealed), &terms)))
    };
    // Most attempts that fail end here. The others get their entry when they apply.
    answer.await.inspect_err(|_| note_attempt(&envelope, from))
}

async fn join(
    machines: State<Machines>,
    ConnectInfo(from): ConnectInfo<SocketAddr>,
    body: Result<Json<Envelope>, JsonRejection>,
) -> Answer<Envelope> {
    let envelope = body?.0;
    note_attempt(&envelope, from);
    let (token, application): (_, Application) = machines.open(JOIN_PATH, &envelope)?;
    let nodes = application.nodes.keys().map(|it| format!("{it}={}", application.address));
    audit::note(Note::default().with_subjects(nodes));
    let admission =
        Box::pin(machines.admit(&token.id, &application, from.ip().to_canonical())).await?;
    Ok(Json(token.close(Purpose::Answer(&envelope.sealed), &admission)))
}

fn note_attempt(Envelope { token, .. }: &Envelope, from: SocketAddr) {
    let token = JoinToken::is_id(token).then(|| format!("token={token}"));
    audit::note(
        Note::new("ADD_MACHINE").with_subject(from.ip().to_canonical()).with_subjects(token),
    );
}

async fn renew(machines: State<Machines>, headers: HeaderMap) -> Result<String, ApiError> {
    audit::note(Note::new("RENEW_CERTIFICATE"));
    let node = machines.sender(&headers)?;
    audit::note(Note::default().with_subject(node.name));
    // A master without a leader may not have heard of a removal.
    machines.members().await?;
    Ok(machines.renew(&node)?)
}

async fn masters(
    State((machines, stop)): State<(Machines, CancellationToken)>,
    uri: Uri,
) -> Answer<MasterList> {
    let (mut list, query) = (machines.masters(), Query::of(&uri));
    let is_news = |list: &Option<MasterList>| {
        list.as_ref().is_none_or(|list| query.all("known").all(|known| known != list.tag))
    };
    let _ = stop.run_until_cancelled(timeout(LEADER_WAIT, list.wait_for(is_news))).await;
    let list = list.borrow().clone();
    list.map(Json).ok_or_else(|| {
        ApiError::new(
            StatusCode::SERVICE_UNAVAILABLE,
            "this master has not heard from a leader yet",
        )
    })
}
