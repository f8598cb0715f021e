//! Caches the rendered JSON fragments of `/state` and `/frameworks` between requests.
//!
//! Each request supplies the snapshot from which it is answered, so a response is never stale. Requests are handled one
//! at a time, and those with the same snapshot share one rendering.

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use master_core::Snapshot;
use master_core::view::{Cache, Facts};
use web::fragments::Fragment;

/// Interval between sweeps. A sweep clears the cache if it has not been used since the previous sweep. Monitoring tools
/// usually poll at least once a minute, which is often enough to keep the cache.
const SWEEP: Duration = Duration::from_secs(90);

/// A response that can be cached.
#[derive(Debug, PartialEq)]
pub enum Document {
    State(Box<Facts>),
    Frameworks,
}

/// The response cache for one leadership term.
#[derive(Debug, Default)]
pub struct StateCache {
    contents: Mutex<Contents>,
    /// Whether there has been a request since the last sweep.
    is_used: AtomicBool,
    hits: AtomicU64,
}

#[derive(Debug, Default)]
struct Contents {
    cache: Cache<Fragment>,
    /// The snapshot from which `bodies` were rendered.
    snapshot: Option<Arc<Snapshot>>,
    bodies: Vec<(Document, Vec<Fragment>)>,
}

impl StateCache {
    /// Renders a document. This may block until other requests have finished with the cache, so call it only from a
    /// thread that is allowed to block.
    pub fn render(&self, document: Document, snapshot: &Arc<Snapshot>) -> Vec<Fragment> {
        self.is_used.store(true, Ordering::Relaxed);
        let mut contents = self.contents();
        if !contents.snapshot.as_ref().is_some_and(|known| Arc::ptr_eq(known, snapshot)) {
            contents.bodies.clear();
            contents.snapshot = Some(Arc::clone(snapshot));
        }
        if let Some((_, body)) = contents.bodies.iter().find(|(known, _)| *known == document) {
            self.hits.fetch_add(1, Ordering::Relaxed);
            return body.clone();
        }
        let body = match &document {
            Document::State(facts) => contents.cache.state(snapshot, facts),
            Document::Frameworks => contents.cache.frameworks(snapshot),
        };
        contents.bodies.push((document, body.clone()));
        body
    }

    /// How many requests were answered without rendering anything.
    pub(crate) fn hits(&self) -> u64 {
        self.hits.load(Ordering::Relaxed)
    }

    /// Periodically empties the cache if there have been no recent requests. Never returns.
    pub(crate) async fn drop_when_idle(self: &Arc<Self>) {
        loop {
            tokio::time::sleep(SWEEP).await;
            let cache = Arc::clone(self);
            let _ = tokio::task::spawn_blocking(move || cache.sweep()).await;
        }
    }

    /// Empties the cache unless it was used since the last sweep.
    pub(super) fn sweep(&self) {
        if !self.is_used.swap(false, Ordering::Relaxed) {
            *self.contents() = Contents::default();
        }
    }

    fn contents(&self) -> MutexGuard<'_, Contents> {
        self.contents.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
