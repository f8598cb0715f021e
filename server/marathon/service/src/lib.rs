//! Marathon's side of the process: leader election, driver, scheduler client, event stream and HTTP API (port 8080).
//!
//! `marathon_core` makes the decisions. This module campaigns for leadership, loads the stored records, and runs the
//! core while this process leads. It sends the core's calls to the Mesos master and delivers the core's events to
//! readers.
#![forbid(unsafe_code)]

mod audit;
mod config;
mod core;
mod detector;
mod event_stream;
mod handle;
pub mod http;
mod leading;
mod log;
mod metrics;
mod prober;
mod scheduler;
mod secrets;
mod webhooks;

use std::collections::BTreeSet;
use std::sync::Arc;

use coordination::{Election, Session};
use store::History;
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;
use tracing::Instrument as _;

pub use config::{MarathonConfig, MoreMetrics};
pub use detector::detect;
pub(crate) use event_stream::{EventStream, Events};
pub(crate) use handle::AskError;
pub use handle::Handle;
pub use webhooks::{CallbackUrl, WebhookConfig};

use driver::members::Backups;
use host::clock::Clock;

use handle::Replies;
use leading::Candidate;

/// A running Marathon.
#[derive(Debug)]
pub struct Service {
    /// Routes to serve on port 8080.
    pub router: axum::Router,
    /// The handle through which the console accesses Marathon.
    pub handle: Handle,
}

/// Starts Marathon, which campaigns for leadership until `stop` is cancelled. The caller must serve the returned
/// router. That router includes the routes for the app history, which read from `history`.
pub fn start(
    session: Session,
    config: MarathonConfig,
    clock: Clock,
    tracker: &TaskTracker,
    stop: CancellationToken,
    history: History,
    backups: Backups,
) -> Service {
    let (core, leading) = watch::channel(None);
    let (replies, events) = (Replies::default(), Events::new(config.event_stream_capacity));
    let leader = session.leader(Election::Marathon);
    let storage = session.storage().clone();
    let handle = Handle::new(
        config.clone(),
        clock,
        leading,
        leader,
        Arc::clone(&replies),
        events.clone(),
        storage,
    );
    let abdication = Arc::default();
    let api = http::Api::new(Arc::new(handle.clone()), stop.clone())
        .with_history(history.clone())
        .with_abdication(Arc::clone(&abdication), backups);
    let metrics = api.metrics.clone();
    let candidate =
        Candidate { session, config, clock, core, replies, events, metrics, abdication, stop };
    // Marathon cannot work without this task, which only ends when `stop` is cancelled.
    tracker.spawn(candidate.campaign().instrument(tracing::info_span!("marathon")));
    Service { router: http::router(api, http::history::routes(history)), handle }
}

/// The volumes that the records place on `agent`. Every master can read these, whichever leads Marathon.
pub fn recorded_volumes(session: &Session, agent: &model::AgentId) -> Vec<model::VolumeId> {
    recorded_sets(session).volumes_on(agent)
}

/// The off-site repositories of volumes, as any master can read them.
pub fn offsite_repositories(session: &Session) -> BTreeSet<String> {
    recorded_sets(session).offsite_repositories().cloned().collect()
}

/// The names of all repositories of volumes.
pub fn repositories(session: &Session) -> BTreeSet<String> {
    recorded_sets(session).repositories().cloned().collect()
}

fn recorded_sets(session: &Session) -> volumes_core::Records {
    let mut records = volumes_core::Records::default();
    // A leader of the previous release may be writing them. In this order, one that is being migrated is not missed.
    let loaded = [migrations::EARLIER_SETS, volumes_core::Records::SETS].map(|it| session.load(it));
    for (path, value) in migrations::as_today(loaded.iter().flat_map(|it| it.iter())) {
        let _reported_by_the_leader = records.add(&path, &value);
    }
    records
}

#[cfg(test)]
mod tests;
