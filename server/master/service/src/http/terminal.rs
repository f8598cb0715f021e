//! `/ekiden/v1/terminal`: joins a WebSocket to a session in an instance.
//!
//! Invariant: nothing here grants a right. The calls go to the agent in the client's name, so a terminal is allowed,
//! counted and audited like any other session.

mod calls;
mod session;
mod socket;
#[cfg(test)]
mod tests;

use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::extract::ws::{WebSocket, WebSocketUpgrade};
use axum::http::request::Parts;
use axum::routing::get;
use model::AgentId;
use tokio::sync::mpsc;
use tokio::time::timeout;
use tokio_util::task::TaskTracker;
use web::auth::Revocation;
use web::operator::transport::Rejection;
use wire::terminal::{End, MAX_MESSAGE, Open, PATH, Reason};

use self::session::Agent;
use super::relay::{Interruption, Relay, unknown};

/// How long the agent may take to start the program.
const OPEN_TIMEOUT: Duration = Duration::from_secs(20);

/// The route, for Marathon's port. A Marathon that runs alone has no `relay`, and says so to its clients.
pub fn route(relay: Option<Relay>, tracker: TaskTracker) -> Router {
    let relay = relay.map(Arc::new);
    let upgrade = async move |upgrade: WebSocketUpgrade, client: Parts| {
        let upgrade = upgrade.max_message_size(MAX_MESSAGE).max_frame_size(MAX_MESSAGE);
        upgrade.read_buffer_size(4 << 10).on_upgrade(move |mut socket| {
            tracker.track_future(async move {
                let (Ok(end) | Err(end)) = Box::pin(serve(&mut socket, relay, &client)).await;
                socket::close(&mut socket, end).await;
            })
        })
    };
    Router::new().route(PATH, get(upgrade))
}

async fn serve(
    socket: &mut WebSocket,
    relay: Option<Arc<Relay>>,
    client: &Parts,
) -> Result<End, End> {
    let relay = relay.ok_or_else(|| {
        let text = "this Marathon runs alone, so agents do not know its users; open a session through a master";
        End::new(Reason::Standalone, text)
    })?;
    let open = relay.stop.run_until_cancelled(socket::opening(socket)).await;
    let open = open.ok_or(Interruption::Stopping)??;
    let id = AgentId::named(&open.agent).ok_or_else(|| calls::refusal(unknown(&open.agent)))?;
    let revocation = Revocation::of(&client.extensions);
    tokio::select! {
        biased;
        interruption = Arc::clone(&relay).interruption(id.clone(), revocation) => Err(interruption.into()),
        end = run(socket, Agent { relay: &relay, id: &id, client }, &open) => end,
    }
}

/// Runs the program until it ends. Dropping this closes the connection to the agent, which then kills it.
async fn run(socket: &mut WebSocket, agent: Agent<'_>, open: &Open) -> Result<End, End> {
    let (session, output) = timeout(OPEN_TIMEOUT, agent.open(open)).await.map_err(|_| {
        End::new(Reason::AgentLost, format!("the agent did not answer within {OPEN_TIMEOUT:?}"))
    })??;
    let (input, inputs) = mpsc::channel(1);
    tokio::select! {
        carried = socket::carry(socket, input, session::output(output)) => carried?,
        Err(end) = agent.feed(&session, inputs) => return Err(end),
    }
    agent.wait(session).await
}

impl From<Interruption> for End {
    fn from(interruption: Interruption) -> Self {
        let reason = match interruption {
            Interruption::AgentLost(_) => Reason::AgentLost,
            Interruption::Revoked => Reason::Revoked,
            Interruption::Stopping => Reason::Disconnected,
        };
        Self::new(reason, Rejection::from(interruption).text())
    }
}
