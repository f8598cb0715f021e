//! `GET /ekiden/v1/leader?after=EPOCH`: answers as soon as this master knows of a leader with an epoch above `EPOCH`.
//!
//! Agents long-poll this endpoint to learn of a failover. They cannot rely on their link to the old leader, because
//! that connection stays open if the leader's machine dies.

use axum::extract::Query;
use axum::http::StatusCode;
use axum::response::{IntoResponse as _, Response};
use axum::routing::get;
use axum::{Json, Router};
use coordination::{Election, Session};
use serde::Deserialize;
use tokio_util::sync::CancellationToken;
use wire::members::{LEADER_PATH, LEADER_WAIT, Leader};

#[derive(Deserialize)]
struct Known {
    #[serde(default)]
    after: u64,
}

pub(crate) fn route(session: Session, stop: CancellationToken) -> Router {
    Router::new().route(LEADER_PATH, get(move |Query(known)| answer(session, stop, known)))
}

async fn answer(session: Session, stop: CancellationToken, known: Known) -> Response {
    let newer = async {
        let mut election = session.election(Election::Mesos);
        let leader =
            election.wait_for(|leader| leader.as_ref().is_some_and(|it| it.epoch.0 > known.after));
        let leader = leader.await.ok()?.clone()?;
        let address = net::discovery::master_address(&leader.content)?;
        Some(Leader {
            generation: session.generation(),
            epoch: leader.epoch.0,
            address,
            is_here: leader.session == Some(session.id()),
        })
    };
    tokio::select! {
        Some(leader) = newer => Json(leader).into_response(),
        () = tokio::time::sleep(LEADER_WAIT) => StatusCode::NO_CONTENT.into_response(),
        () = stop.cancelled() => StatusCode::SERVICE_UNAVAILABLE.into_response(),
    }
}
