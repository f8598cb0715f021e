//! Posts events to one URL, one after the other.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use coordination::Lease;
use host::tasks;
use reqwest::header::CONTENT_TYPE;
use reqwest::redirect::Policy;
use reqwest::{Client, ClientBuilder};
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc};
use tokio_util::task::AbortOnDropHandle;
use tracing::{Instrument as _, info, warn};

use super::CallbackUrl;
use crate::event_stream::Form;

/// Maximum total size of the events queued for one URL. A larger event is accepted only if the queue is empty.
pub(super) const QUEUE_BYTES: u32 = 64 << 20;

/// How long to wait before the second attempt and before the third.
const PAUSES: [Duration; 2] = [Duration::from_millis(250), Duration::from_secs(1)];

/// Configures the HTTP client so that it posts only to the registered URL, without redirects or proxies.
pub(super) fn builder(timeout: Duration) -> ClientBuilder {
    // This fails only if a provider is already installed.
    let _ = rustls::crypto::ring::default_provider().install_default();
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
}

/// The events queued for one URL. Dropping the queue stops the delivery.
pub(super) struct Queue {
    sender: mpsc::Sender<(Bytes, OwnedSemaphorePermit)>,
    free_bytes: Arc<Semaphore>,
    origin: String,
    /// Whether an event was dropped since the queue was last empty.
    has_overflowed: bool,
    _task: AbortOnDropHandle<()>,
}

impl Queue {
    /// Adds an event, or drops it if the queue is full.
    pub(super) fn push(&mut self, body: Bytes) {
        self.has_overflowed &= self.sender.capacity() < self.sender.max_capacity();
        let size = u32::try_from(body.len()).unwrap_or(u32::MAX).min(QUEUE_BYTES);
        let permit = Arc::clone(&self.free_bytes).try_acquire_many_owned(size);
        let is_queued = permit.is_ok_and(|permit| self.sender.try_send((body, permit)).is_ok());
        if !is_queued && !self.has_overflowed {
            self.has_overflowed = true;
            warn!(
                "the webhook at {} is too slow, so some of its events are being dropped",
                self.origin
            );
        }
    }
}

impl Courier {
    /// Starts delivering to `url`, with room for `capacity` waiting events.
    pub(super) fn start(&self, url: &CallbackUrl, capacity: usize) -> Queue {
        let (sender, events) = mpsc::channel(capacity);
        let task = tasks::owned(self.clone().deliver(url.clone(), events).in_current_span());
        Queue {
            sender,
            free_bytes: Arc::new(Semaphore::new(QUEUE_BYTES as usize)),
            origin: url.origin(),
            has_overflowed: false,
            _task: task,
        }
    }

    async fn deliver(
        self,
        url: CallbackUrl,
        mut events: mpsc::Receiver<(Bytes, OwnedSemaphorePermit)>,
    ) {
        let origin = url.origin();
        let mut missed = 0_u64;
        while let Some((body, permit)) = events.recv().await {
            drop(permit);
            let mut outcome = self.post(&url, &body).await;
            for pause in PAUSES {
                // Do not retry this event if the previous event could not be delivered either. Two failures in a row
                // suggest that the receiver is down, and time spent on retries would only let stale events pile up in
                // the queue.
                if outcome.is_ok() || missed > 0 {
                    break;
                }
                tokio::time::sleep(pause).await;
                outcome = self.post(&url, &body).await;
            }
            match (&outcome, missed) {
                (Err(error), 0) => {
                    warn!("cannot deliver events to the webhook at {origin}: {error:#}")
                }
                (Ok(()), 1..) => {
                    info!("the webhook at {origin} has recovered; it missed {missed} events")
                }
                _ => {}
            }
            missed = if outcome.is_ok() { 0 } else { missed + 1 };
        }
    }

    /// Makes one attempt. The error does not contain the URL.
    pub(super) async fn post(&self, url: &CallbackUrl, body: &Bytes) -> anyhow::Result<()> {
        self.lease.held().await;
        let request = self.client.post(url.as_str()).header(CONTENT_TYPE, "application/json");
        let response = request.body(body.clone()).send().await;
        let status = response.map_err(reqwest::Error::without_url)?.status();
        anyhow::ensure!(status.is_success(), "the receiver returned {status}");
        Ok(())
    }
}
