//! Collects metrics for the master itself, for its process and for the host.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use axum::http::StatusCode;
use axum::response::Response;
use host::duration::FlagDuration;
use master_core::view;
use web::auth::Caller;
use web::operator::system;

use super::super::Shared;
use super::responses::{self, Query};
use super::visible;

/// Answers `/metrics/snapshot`.
pub(super) fn snapshot(shared: &Shared, caller: &Caller, query: &Query) -> Response {
    if let Some(timeout) = query.get("timeout")
        && timeout.parse::<FlagDuration>().is_err()
    {
        let problem = format!("Failed to parse 'timeout={timeout}' in query: Invalid duration");
        return responses::text(StatusCode::BAD_REQUEST, problem);
    }
    responses::json(query, &all(shared, caller))
}

/// The metrics that the caller may see. This scans every task, so call it from a thread that may block.
pub(super) fn all(shared: &Shared, caller: &Caller) -> BTreeMap<String, f64> {
    let leading = shared.leading();
    let snapshot = leading.as_ref().map(|leading| leading.snapshot());
    let mut metrics = view::metrics(snapshot.as_deref());
    if let Some(full) = &snapshot {
        let filtered = visible(caller, full);
        if !Arc::ptr_eq(&filtered, full) {
            // Drop only the metrics of the frameworks and roles that the caller may not see. The totals still cover the
            // whole cluster.
            let shown = view::metrics(Some(filtered.as_ref()));
            metrics.retain(|name, _| shown.contains_key(name));
        }
    }
    let uptime = shared.clock.wall().as_secs_f64() - shared.started_at.as_secs_f64();
    metrics.insert("master/uptime_secs".to_owned(), uptime.max(0.0));
    let waiting = leading.as_ref().map_or(0, |leading| leading.handle.waiting());
    metrics.insert("master/event_queue_messages".to_owned(), waiting as f64);
    let hits = leading.as_ref().map_or(0, |leading| leading.state_cache.hits());
    metrics.insert("master/http_cache_hits".to_owned(), hits as f64);
    let subscribers = snapshot.map_or(0, |snapshot| snapshot.subscribers);
    metrics.insert("master/operator_event_stream_subscribers".to_owned(), subscribers as f64);
    let (all, failing) = shared.config.consumers.count(wire::consumers::Kind::NameServer);
    metrics.insert("master/name_servers".to_owned(), all as f64);
    metrics.insert("master/name_servers_failing".to_owned(), failing as f64);
    let backups_fail = shared.config.backups_fail.load(Ordering::Relaxed);
    metrics.insert("master/backups_failing".to_owned(), backups_fail.into());
    metrics.extend(shared.meters.read());
    metrics.extend(system::metrics());
    metrics
}
