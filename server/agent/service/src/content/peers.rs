//! Fetches the blobs that a root lacks from other agents.

use std::collections::BTreeMap;
use std::io;
use std::sync::{Arc, Mutex, PoisonError, Weak};
use std::time::Duration;

use anyhow::{Context as _, Result, anyhow, ensure};
use bytes::Bytes;
use content_store::{Damaged, Known};
use futures_util::{Stream, StreamExt as _, TryStreamExt as _};
use host::bridge;
use http::Request;
use http_body_util::BodyExt as _;
use model::content::Digest;
use model::content::calls::{Committed, DOWNLOAD, Gap, PATH, TOKEN, VERIFY};
use model::copying::encode;
use net::client;
use net::tls::{self, Role};
use rand::seq::SliceRandom as _;
use tokio::sync::OwnedMutexGuard;
use tokio::time::timeout;

use super::Content;

const CONNECT_TIMEOUT: Duration = Duration::from_secs(3);
/// For the beginning of an answer, and between two of its pieces.
const STALL: Duration = Duration::from_secs(30);
const GAPS_PER_REQUEST: usize = 5_000;

/// A lock for each key.
pub(super) struct Turns<K>(Mutex<BTreeMap<K, Weak<tokio::sync::Mutex<()>>>>);

impl<K> Default for Turns<K> {
    fn default() -> Self {
        Self(Mutex::default())
    }
}

impl<K: Ord> Turns<K> {
    pub(super) fn take(&self, key: K) -> impl Future<Output = OwnedMutexGuard<()>> + use<K> {
        let mut all = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        all.retain(|_, it| it.strong_count() > 0);
        let lock = all.get(&key).and_then(Weak::upgrade).unwrap_or_default();
        all.insert(key, Arc::downgrade(&lock));
        lock.lock_owned()
    }
}

impl Content {
    /// Each source goes on where the one before has stopped.
    pub(super) async fn fetch(
        self: &Arc<Self>,
        root: Digest,
        mut sources: Vec<String>,
    ) -> Result<()> {
        let _turn = self.fetching.take(root).await;
        sources.retain(|it| *it != self.agent.copier.address);
        sources.shuffle(&mut rand::rng());
        let (mut before, mut failure) = (Vec::new(), None);
        while let Some(gaps) = self.gaps_of(root).await? {
            if std::mem::replace(&mut before, gaps.clone()) == gaps {
                let source = sources.pop().unwrap_or_default();
                failure.get_or_insert_with(|| anyhow!("the agent at {source} no longer has it"));
            }
            let Some(source) = sources.last() else {
                return Err(failure.unwrap_or_else(|| anyhow!("no other agent has it")));
            };
            let some = &gaps[..gaps.len().min(GAPS_PER_REQUEST)];
            if let Err(error) = Box::pin(self.download(root, source, some)).await {
                failure = Some(error.context(format!("from the agent at {source}")));
                (_, before) = (sources.pop(), Vec::new());
            }
        }
        Ok(())
    }

    /// Commits a root from its own stage; `None` if it is whole.
    pub(super) async fn gaps_of(self: &Arc<Self>, root: Digest) -> io::Result<Option<Vec<Gap>>> {
        self.blocking(move |Self { store, .. }| {
            match store.commit(root, &root.hex(), Known::All)? {
                Committed::Lacks(gaps) => Ok(Some(gaps)),
                Committed::Whole(_) => {
                    store.discard(&root.hex());
                    Ok(None)
                }
            }
        })
        .await
    }

    async fn download(self: &Arc<Self>, root: Digest, source: &str, gaps: &[Gap]) -> Result<()> {
        let pieces = self.call(source, DOWNLOAD, encode(&gaps)).await?.into_data_stream();
        let received = self.receive(root.hex(), pieces.map_err(io::Error::other)).await;
        let inner = received.as_ref().err().and_then(io::Error::get_ref);
        if let Some(Damaged(blob)) = inner.and_then(|it| it.downcast_ref()) {
            let _told = self.call(source, VERIFY, encode(blob)).await;
        }
        Ok(received?)
    }

    /// Takes a bundle into a stage. That ends with this future, so a cancelled copy stops too.
    pub(super) async fn receive(
        self: &Arc<Self>,
        stage: String,
        pieces: impl Stream<Item = io::Result<Bytes>> + Send + 'static,
    ) -> io::Result<()> {
        let (this, over) = (Arc::clone(self), self.agent.stop.child_token());
        let _guard = over.clone().drop_guard();
        let patient = futures_util::stream::unfold(Box::pin(pieces), async |mut pieces| {
            let piece =
                timeout(STALL, pieces.next()).await.unwrap_or_else(|late| Some(Err(late.into())));
            piece.map(|it| (it, pieces))
        });
        bridge::read_by(patient.take_until(over.cancelled_owned()), move |it| {
            this.store.receive(&stage, it)
        })
        .await
    }

    async fn call(&self, address: &str, name: &str, body: Bytes) -> Result<client::Body> {
        let request =
            Request::post(format!("{PATH}{name}")).header(TOKEN, self.token()).body(body)?;
        let connected =
            timeout(CONNECT_TIMEOUT, tls::connect_with(tls::cluster(), address, Role::Agent));
        let sent =
            async { anyhow::Ok(timeout(STALL, client::send(connected.await??, request)).await??) };
        let response = sent.await.context("no answer")?;
        ensure!(response.status().is_success(), "it has answered {}", response.status());
        Ok(response.into_body())
    }
}
