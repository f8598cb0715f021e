//! Webhooks: the leader posts every event to the URLs from `--http_endpoints` and `/v2/eventSubscriptions`.
//!
//! Each URL has its own bounded queue and its own delivery task. So each URL receives its events in order, and a slow
//! URL cannot delay the others. Subscriptions are persistent, but queued events are dropped when this process stops
//! being the leader.

mod callback_url;
mod delivery;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use coordination::Lease;
use marathon_core::Snapshot;
use marathon_core::document::Collection;
use tokio::sync::{mpsc, watch};
use tracing::error;
use web::consumers::Consumers;

pub use self::callback_url::CallbackUrl;
use self::delivery::{Courier, Queue};
use super::MarathonConfig;
use super::event_stream::{Form, Published};

/// Number of events that can wait for one URL.
const QUEUE: usize = 10_000;

/// Where events are posted.
#[derive(Debug, Clone)]
pub struct WebhookConfig {
    /// `--event_subscriber`.
    pub allows_subscriptions: bool,
    /// `--http_endpoints`.
    pub fixed: Vec<CallbackUrl>,
    /// `--http_event_request_timeout`.
    pub timeout: Duration,
    /// The list in which each URL has its state.
    pub consumers: Consumers,
}

impl Default for WebhookConfig {
    fn default() -> Self {
        let (timeout, consumers) = (Duration::from_secs(10), Consumers::default());
        Self { allows_subscriptions: false, fixed: Vec::new(), timeout, consumers }
    }
}

impl WebhookConfig {
    /// All URLs that get events.
    pub(super) fn urls(&self, snapshot: &Snapshot) -> BTreeSet<CallbackUrl> {
        let stored =
            snapshot.documents_in(Collection::Subscriptions).filter(|_| self.allows_subscriptions);
        let stored = stored.filter_map(|(url, _)| url.parse::<CallbackUrl>().ok());
        stored.chain(self.fixed.iter().cloned()).collect()
    }
}

/// Delivers `events` until the future is dropped. This function must never return, because returning would make
/// Marathon give up leadership.
pub(super) async fn run(
    config: &MarathonConfig,
    events: mpsc::UnboundedReceiver<Arc<Published>>,
    stored: watch::Receiver<Arc<Snapshot>>,
    lease: Lease,
) {
    match courier(config, lease).await {
        Some(courier) => distribute(&config.webhooks, &courier, events, stored).await,
        None => drop(events),
    }
    std::future::pending::<()>().await;
}

/// Creates the state shared by all webhook deliveries; `None` if no events can be posted.
async fn courier(config: &MarathonConfig, lease: Lease) -> Option<Courier> {
    if !config.webhooks.allows_subscriptions && config.webhooks.fixed.is_empty() {
        return None;
    }
    let timeout = config.webhooks.timeout;
    let client = tokio::task::spawn_blocking(move || delivery::client(timeout)).await.ok()?;
    let client =
        client.inspect_err(|error| error!("cannot post events to webhooks: {error}")).ok()?;
    let form = Form { is_light: false, has_old_apps: config.core.old_app_form };
    Some(Courier { client, form, lease, consumers: config.webhooks.consumers.clone() })
}

async fn distribute(
    config: &WebhookConfig,
    courier: &Courier,
    mut events: mpsc::UnboundedReceiver<Arc<Published>>,
    mut stored: watch::Receiver<Arc<Snapshot>>,
) {
    let mut queues: BTreeMap<CallbackUrl, Queue> = BTreeMap::new();
    stored.mark_changed();
    while let Some(event) = events.recv().await {
        // Refresh the webhook URLs before each event. When a client subscribes, the snapshot with the new subscription
        // is published before the client gets its reply. The new URL is therefore seen here in time for every event
        // that follows the reply.
        if stored.has_changed().unwrap_or(false) {
            let snapshot = Arc::clone(&stored.borrow_and_update());
            let urls = config.urls(&snapshot);
            for (url, _) in queues.extract_if(.., |url, _| !urls.contains(url)) {
                courier.consumers.forget(wire::consumers::Kind::Webhook, &url.name());
            }
            for url in urls {
                queues.entry(url).or_insert_with_key(|url| courier.start(url, QUEUE));
            }
        }
        if queues.is_empty() {
            continue;
        }
        let body = Bytes::from(event.json(courier.form).await);
        for queue in queues.values_mut() {
            queue.push(body.clone());
        }
    }
}

#[cfg(test)]
mod tests;
