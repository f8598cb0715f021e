//! Posts events to one URL, one after the other.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use bytes::Bytes;
use coordination::Lease;
use host::tasks;
use reqwest::header::CONTENT_TYPE;
use reqwest::redirect::Policy;
use reqwest::{Client, ClientBuilder, StatusCode};
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc};
use tokio_util::task::AbortOnDropHandle;
use tracing::{Instrument as _, info, warn};
use web::consumers::Consumers;
use wire::consumers::Kind;

use super::CallbackUrl;
use crate::event_stream::Form;

/// Maximum total size of the events queued for one URL. A larger event is accepted only if the queue is empty.
pub(super) const QUEUE_BYTES: u32 = 64 << 20;

/// How long to wait before the second attempt and before the third.
const PAUSES: [Duration; 2] = [Duration::from_millis(250), Duration::from_secs(1)];

const TOO_SLOW: &str = "it is too slow, so some of its events are dropped";
/// How many events in a row a receiver may refuse. Some refuse the kinds that they do not handle.
const MAX_REFUSALS: u64 = 100;

/// The receiver's answer, if it is not a success.
#[derive(Debug, thiserror::Error)]
#[error("the receiver returned {0}")]
struct Answer(StatusCode);

/// Whether the receiver is there and does not want the event, so that another attempt would end the same way.
fn is_refused(outcome: &anyhow::Result<()>) -> bool {
    let answer = outcome.as_ref().err().and_then(|error| error.downcast_ref());
    answer.is_some_and(|Answer(status)| {
        status.is_client_error() && !matches!(status.as_u16(), 408 | 429)
    })
}

/// Configures the HTTP client so that it posts only to the registered URL, without redirects or proxies.
pub(super) fn builder(timeout: Duration) -> ClientBuilder {
    net::tls::algorithms::install();
    Client::builder().timeout(timeout).redirect(Policy::none()).no_proxy().user_agent("ekiden")
}

/// A client that trusts this machine's certificate authorities. Their certificates are read from disk.
pub(super) fn client(timeout: Duration) -> reqwest::Result<Client> {
    builder(timeout).build().or_else(|_| {
        warn!("cannot post events to webhooks over https: this machine trusts no certificate authority");
        builder(timeout).tls_certs_only([]).build()
    })
}

/// State shared by all deliveries.
#[derive(Clone)]
pub(super) struct Courier {
    pub(super) client: Client,
    pub(super) form: Form,
    pub(super) lease: Lease,
    pub(super) consumers: Consumers,
}

/// The events queued for one URL. Dropping the queue stops the delivery.
pub(super) struct Queue {
    sender: mpsc::Sender<(Bytes, OwnedSemaphorePermit)>,
    free_bytes: Arc<Semaphore>,
    name: String,
    consumers: Consumers,
    /// Whether an event was dropped since the queue was last empty.
    has_overflowed: Arc<AtomicBool>,
    _task: AbortOnDropHandle<()>,
}

impl Queue {
    /// Adds an event, or drops it if the queue is full.
    pub(super) fn push(&mut self, body: Bytes) {
        let size = u32::try_from(body.len()).unwrap_or(u32::MAX).min(QUEUE_BYTES);
        let permit = Arc::clone(&self.free_bytes).try_acquire_many_owned(size);
        let is_queued = permit.is_ok_and(|permit| self.sender.try_send((body, permit)).is_ok());
        if !is_queued && !self.has_overflowed.swap(true, Ordering::Relaxed) {
            self.consumers.report(Kind::Webhook, &self.name, Some(TOO_SLOW.to_owned()));
        }
    }
}

impl Courier {
    /// Starts delivering to `url`, with room for `capacity` waiting events.
    pub(super) fn start(&self, url: &CallbackUrl, capacity: usize) -> Queue {
        let (sender, events) = mpsc::channel(capacity);
        let has_overflowed = Arc::<AtomicBool>::default();
        self.consumers.report(Kind::Webhook, &url.name(), None);
        let deliver = self.clone().deliver(url.clone(), events, Arc::clone(&has_overflowed));
        let task = tasks::owned(deliver.in_current_span());
        Queue {
            sender,
            free_bytes: Arc::new(Semaphore::new(QUEUE_BYTES as usize)),
            name: url.name(),
            consumers: self.consumers.clone(),
            has_overflowed,
            _task: task,
        }
    }

    async fn deliver(
        self,
        url: CallbackUrl,
        mut events: mpsc::Receiver<(Bytes, OwnedSemaphorePermit)>,
        has_overflowed: Arc<AtomicBool>,
    ) {
        let (name, mut missed, mut refusals) = (url.name(), 0_u64, 0_u64);
        while let Some((body, permit)) = events.recv().await {
            drop(permit);
            let mut outcome = self.post(&url, &body).await;
            for pause in PAUSES {
                // Do not retry this event if the previous event could not be delivered either. Two failures in a row
                // suggest that the receiver is down, and time spent on retries would only let stale events pile up in
                // the queue.
                if outcome.is_ok() || is_refused(&outcome) || missed > 0 {
                    break;
                }
                tokio::time::sleep(pause).await;
                outcome = self.post(&url, &body).await;
            }
            refusals = if is_refused(&outcome) { refusals + 1 } else { 0 };
            let failure = outcome.err().filter(|_| !(1..MAX_REFUSALS).contains(&refusals));
            if failure.is_none() && missed > 0 {
                info!("the webhook {name} has recovered; it missed {missed} events");
            }
            missed = if failure.is_none() { 0 } else { missed + 1 };
            let is_slow = has_overflowed.fetch_and(!events.is_empty(), Ordering::Relaxed)
                && !events.is_empty();
            let problem = failure
                .map(|error| format!("{}; repair it, or remove its URL", error.root_cause()))
                .or(is_slow.then(|| TOO_SLOW.to_owned()));
            self.consumers.report(Kind::Webhook, &name, problem);
        }
    }

    /// Makes one attempt. The error does not contain the URL.
    pub(super) async fn post(&self, url: &CallbackUrl, body: &Bytes) -> anyhow::Result<()> {
        self.lease.held().await;
        let request = self.client.post(url.as_str()).header(CONTENT_TYPE, "application/json");
        let response = request.body(body.clone()).send().await;
        let status = response.map_err(reqwest::Error::without_url)?.status();
        anyhow::ensure!(status.is_success(), Answer(status));
        Ok(())
    }
}
