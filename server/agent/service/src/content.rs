//! The agent's part in the content store: it holds copies for the cluster, and provides images and files to its launches.
//!
//! `content-store` has the disk. Here are the ways in: Marathon's orders in `keeper`, requests on port 5051 in `calls`,
//! the engine's pulls in `registry`, and launches.

mod adoption;
mod calls;
mod folders;
mod heirs;
mod keeper;
mod launches;
mod offsite;
mod peers;
mod registry;
mod watching;

use std::io;
use std::path::PathBuf;
use std::sync::atomic::AtomicU64;
use std::sync::{Arc, Mutex, PoisonError};

use agent_core::{Command, Snapshot};
use anyhow::{Context as _, Result};
use containerizer::Docker;
use content_store::Store;
use model::FrameworkId;
use model::content::Digest;
use model::copying::decode;
use tokio::sync::{Notify, OnceCell, mpsc, oneshot, watch};
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;
use tracing::warn;

pub(crate) use self::adoption::hand_over;
use self::keeper::{Event, Keeper};
pub(crate) use self::launches::Fetches;
use self::peers::Turns;
use self::registry::Registry;
use crate::copying::Copier;
use crate::images::Images;
use crate::until_stopped;

/// Marathon's answer that no agent has what is wanted.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub(crate) struct NoHolder(String);

/// What the store needs of the rest of the agent.
pub(crate) struct Surroundings {
    pub(crate) work_dir: PathBuf,
    pub(crate) docker: Option<Docker>,
    pub(crate) images: Option<Images>,
    pub(crate) copier: Arc<Copier>,
    pub(crate) snapshot: watch::Receiver<Arc<Snapshot>>,
    pub(crate) stop: CancellationToken,
}

pub(crate) struct Content {
    agent: Surroundings,
    folder: PathBuf,
    store: Store,
    /// Unbounded, since each sender waits for its answer, or repeats only every few seconds.
    events: mpsc::UnboundedSender<Event>,
    /// Marathon's latest. It admits to this store and to the others.
    token: Mutex<String>,
    registry: OnceCell<Registry>,
    /// By root.
    fetching: Turns<Digest>,
    /// By folder, or by app for its bequests.
    changing: Turns<PathBuf>,
    /// How many launches have got a volume.
    launches: AtomicU64,
    /// Has the folders looked at now.
    stirred: Notify,
}

impl Content {
    pub(crate) fn start(
        agent: Surroundings,
        inbox: mpsc::Sender<Command>,
        tracker: &TaskTracker,
    ) -> Arc<Self> {
        let (folder, stop) = (agent.work_dir.join(agent_core::content::FOLDER), agent.stop.clone());
        let (events, received) = mpsc::unbounded_channel();
        let (token, registry, fetching, changing, launches, stirred) = Default::default();
        let store = Store::new(folder.clone());
        let this = Arc::new(Self {
            agent,
            folder,
            store,
            events,
            token,
            registry,
            fetching,
            changing,
            launches,
            stirred,
        });
        tracker.spawn(until_stopped(
            Keeper::new(Arc::clone(&this), inbox).run(received),
            stop.clone(),
        ));
        tracker.spawn(until_stopped(Arc::clone(&this).watch(), stop));
        this
    }

    /// Takes a message of Marathon.
    pub(crate) fn request(&self, framework: FrameworkId, data: &[u8]) {
        match decode(data) {
            Some(request) => self.tell(Event::Request(framework, Box::new(request))),
            None => {
                warn!("Marathon has sent the content store a request that this version cannot read")
            }
        }
    }

    /// Makes sure that a root is here, and counts it as used.
    async fn ensure(self: &Arc<Self>, root: Digest) -> Result<()> {
        if self.blocking(move |it| Ok(it.store.touch(root))).await? {
            return Ok(());
        }
        let (reply, sources) = oneshot::channel();
        self.tell(Event::Wanted(root, reply));
        let fetched = async { self.fetch(root, sources.await?.map_err(NoHolder)?).await };
        fetched
            .await
            .with_context(|| format!("cannot get {} from the cluster's store", root.short()))
    }

    /// Reads a root again after something has gone wrong with it. A damaged one is fetched anew next time.
    pub(crate) async fn doubt(self: &Arc<Self>, root: Digest) {
        self.verify(move |store| store.blobs_of(root).map_or(vec![root], Vec::from_iter)).await;
    }

    async fn verify(self: &Arc<Self>, blobs: impl FnOnce(&Store) -> Vec<Digest> + Send + 'static) {
        match self.blocking(move |it| it.store.verify(blobs(&it.store))).await {
            Ok(true) => self.tell(Event::Damaged),
            Ok(false) => {}
            Err(error) => warn!("could not check the content store: {error}"),
        }
    }

    async fn blocking<T: Send + 'static>(
        self: &Arc<Self>,
        work: impl FnOnce(&Self) -> io::Result<T> + Send + 'static,
    ) -> io::Result<T> {
        let this = Arc::clone(self);
        tokio::task::spawn_blocking(move || work(&this)).await?
    }

    fn tell(&self, event: Event) {
        let _stopping = self.events.send(event);
    }

    fn token(&self) -> String {
        self.token.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    fn state(&self) -> Arc<Snapshot> {
        Arc::clone(&self.agent.snapshot.borrow())
    }

    fn docker(&self) -> Result<&Docker> {
        self.agent.docker.as_ref().context("this agent has no Docker engine")
    }
}
