//! Asks the other leader for a list, such as its concerns.
//!
//! However many pages ask, there is at most one request under way, and at most one a second. A page waits for a slow
//! answer only if it has nothing else to show.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use axum::http::{Request, StatusCode};
use bytes::Bytes;
use host::tasks::Tasks;
use serde::de::DeserializeOwned;
use tokio::time::{Instant, timeout};
use web::auth::Login;
use wire::attention::{Concern, Leader};

use super::{OWN_PATH, Reader};
use crate::other_leader::{Address, OtherLeader};

/// How long an answer is used without asking again.
const FRESH: Duration = Duration::from_secs(1);
/// How long an answer is used while no newer one can be had. This outlasts a failover.
const STALE: Duration = Duration::from_secs(10);
/// How long a page waits that has a recent answer, or knows that none is coming.
pub(super) const PAGE_PATIENCE: Duration = Duration::from_millis(100);
const REQUEST_TIMEOUT: Duration = Duration::from_secs(4);

/// The other leader; clones share its answers.
#[derive(Clone)]
pub struct Peer<T = Concern> {
    pub other: OtherLeader,
    path: &'static str,
    known: Arc<Mutex<Known<T>>>,
    /// Held across a request, so that those who come meanwhile wait for its answer instead of sending their own.
    turn: Arc<tokio::sync::Mutex<()>>,
    requests: Tasks,
}

struct Known<T> {
    asked: Option<Instant>,
    answer: Option<(Instant, Arc<[T]>)>,
    has_led: bool,
}

impl<T> std::fmt::Debug for Peer<T> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_tuple("Peer").field(&self.other.leader).finish()
    }
}

impl Peer {
    pub fn new(leader: Leader, address: Address, login: Login) -> Self {
        Self::at(OtherLeader { leader, address, login }, OWN_PATH)
    }
}

impl<T: Clone + DeserializeOwned + Send + Sync + 'static> Peer<T> {
    pub(crate) fn at(other: OtherLeader, path: &'static str) -> Self {
        let known = Arc::new(Mutex::new(Known { asked: None, answer: None, has_led: false }));
        Self { other, path, known, turn: Arc::default(), requests: Tasks::default() }
    }

    pub(super) fn leader(&self) -> Leader {
        self.other.leader
    }

    pub(crate) async fn ask(&self, reader: Reader) -> Option<Arc<[T]>> {
        if !self.is_fresh() {
            let peer = self.clone();
            let asking = self.requests.spawn(async move { peer.refresh().await });
            let is_informed =
                self.known().asked.is_some_and(|at| at.elapsed() + PAGE_PATIENCE < STALE);
            let patience = if reader == Reader::Page && is_informed {
                PAGE_PATIENCE
            } else {
                2 * REQUEST_TIMEOUT
            };
            let _ = timeout(patience, asking).await;
        }
        self.known().answer.clone().filter(|(at, _)| at.elapsed() < STALE).map(|(_, list)| list)
    }

    fn known(&self) -> MutexGuard<'_, Known<T>> {
        self.known.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn is_fresh(&self) -> bool {
        self.known().asked.is_some_and(|at| at.elapsed() < FRESH)
    }

    async fn refresh(&self) {
        let _turn = self.turn.lock().await;
        if self.is_fresh() {
            return;
        }
        let address = (self.other.address)();
        let answer = match &address {
            Some(address) => match timeout(REQUEST_TIMEOUT, self.fetch(address)).await {
                Ok(Ok(list)) => Some(list),
                Ok(Err(error)) => {
                    tracing::debug!("cannot ask {address} for {}: {error:#}", self.path);
                    None
                }
                Err(_) => None,
            },
            // A cluster need not run Marathon, so only one that has been seen is missed.
            None => (!self.known().has_led).then(Vec::new),
        };
        let mut known = self.known();
        known.asked = Some(Instant::now());
        known.has_led |= address.is_some();
        if let Some(list) = answer {
            known.answer = Some((Instant::now(), list.into()));
        }
    }

    async fn fetch(&self, address: &str) -> anyhow::Result<Vec<T>> {
        let (status, body) =
            self.other.send(address, Request::get(self.path).body(Bytes::new())?).await?;
        match status {
            StatusCode::OK => {}
            // A Marathon that runs alone may follow Apache Mesos, or a master that it may not administer.
            StatusCode::NOT_FOUND | StatusCode::FORBIDDEN | StatusCode::UNAUTHORIZED
                if self.leader() == Leader::Mesos =>
            {
                return Ok(Vec::new());
            }
            status => anyhow::bail!("it answered {status}"),
        }
        Ok(serde_json::from_slice(&body)?)
    }
}
