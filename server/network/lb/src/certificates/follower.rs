//! Keeps HAProxy's PEM files in sync with this balancer's `--ssl_certs` files and with the replicated state.
//!
//! Invariant: a failure never removes a certificate. The last known certificates are served until they are replaced.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context as _, Result};
use host::clock::Clock;
use net::certificate::names;
use tokio::sync::watch;
use tokio::time::{sleep, timeout};
use tracing::{info, warn};
use wire::certificates::{Record, State};

use super::certificate_file::CertificateFile;
use super::folder::Folder;
use super::store::Store;
use super::{Config, Served, policy};

/// How often files and Marathon are checked when no route changes.
const POLL: Duration = Duration::from_secs(2);
/// Minimum interval between two checks, however often the routes change.
const PAUSE: Duration = Duration::from_millis(100);

/// The task that reads, shares and writes certificates.
#[derive(Debug)]
pub(super) struct Follower {
    own: Vec<CertificateFile>,
    store: Option<Store>,
    folder: Folder,
    /// Version tag of the shared state that is cached on disk.
    cached_tag: String,
    /// Publishes the state after every successful exchange with Marathon, even if nothing has changed.
    state: watch::Sender<Arc<State>>,
    files: watch::Sender<Vec<Served>>,
}

impl Follower {
    /// Loads the certificates and writes the initial PEM files for HAProxy.
    pub(super) async fn load(config: &Config, store: Option<Store>) -> Result<Self> {
        let mut own = Vec::new();
        for path in &config.files {
            own.push(CertificateFile::load(path).await?);
        }
        let folder = Folder::open(&config.folder, Clock.now()).await;
        let folder = folder.with_context(|| format!("cannot open {}", config.folder.display()))?;
        let cached = match &store {
            Some(store) => folder.cached(&store.seal).await.unwrap_or_default(),
            None => State::default(),
        };
        let cached_tag = cached.tag.clone();
        let (state, files) = (watch::Sender::new(Arc::new(cached)), watch::Sender::default());
        let mut follower = Self { own, store, folder, cached_tag, state, files };
        // Fetch the certificates now, so that TLS works from the first request. A failure is ignored here, because
        // `run` retries the fetch and logs any error.
        let _ = timeout(POLL, follower.exchange()).await;
        follower.provide().await?;
        Ok(follower)
    }

    /// Returns two watch receivers: one for the list of certificate files that HAProxy loads, and one for the state
    /// that the balancers share.
    pub(super) fn subscribe(&self) -> (watch::Receiver<Vec<Served>>, watch::Receiver<Arc<State>>) {
        (self.files.subscribe(), self.state.subscribe())
    }

    /// Keeps the certificates up to date until the future is dropped. An update of `routes` is a hint that the
    /// replicated state may have changed, and triggers an early check.
    pub(super) async fn run(mut self, mut routes: watch::Receiver<BTreeSet<String>>) {
        let mut reported = None;
        loop {
            for file in &mut self.own {
                file.reload().await;
            }
            let exchanged = self.exchange().await;
            let problem =
                self.provide().await.and(exchanged).err().map(|error| format!("{error:#}"));
            if problem != reported {
                match &problem {
                    Some(problem) => warn!("cannot update the certificates: {problem}"),
                    None => info!("the certificates are up to date again"),
                }
                reported = problem;
            }
            sleep(PAUSE).await;
            tokio::select! {
                Ok(()) = routes.changed() => {}
                () = sleep(POLL) => {}
            }
        }
    }

    /// Reads the certificate state that all load balancers share, and adds this balancer's own certificate files to it.
    async fn exchange(&mut self) -> Result<()> {
        let Some(store) = &self.store else { return Ok(()) };
        let known = Arc::clone(&self.state.borrow());
        let mut state = store.read(&known).await?.map_or(known, Arc::new);
        // Add this balancer's own certificates to the shared state before publishing that state. Otherwise the hosts
        // that these certificates cover would appear to have none, and new certificates would be ordered for those
        // hosts via ACME.
        let shared = share(&mut self.own, store, &mut state).await;
        self.state.send_replace(Arc::clone(&state));
        if self.cached_tag != state.tag {
            self.folder.cache(&store.seal, &state).await?;
            self.cached_tag.clone_from(&state.tag);
        }
        shared
    }

    async fn provide(&mut self) -> Result<()> {
        let state = Arc::clone(&self.state.borrow());
        let own: Vec<_> = self.own.iter().map(|file| &file.certificate).collect();
        let (served, filters): (Vec<_>, Vec<_>) =
            policy::served(&own, &state, Clock.wall()).into_iter().unzip();
        let files = self.folder.provide(&served, Clock.now()).await?.into_iter().zip(filters);
        let files: Vec<_> = files.map(|(file, filters)| Served { file, filters }).collect();
        if *self.files.borrow() != files {
            self.files.send_replace(files);
        }
        Ok(())
    }
}

async fn share(own: &mut [CertificateFile], store: &Store, state: &mut Arc<State>) -> Result<()> {
    for file in own {
        let name = names::of_file(&file.certificate);
        let stored = state.certificates.get(&name);
        if !policy::replaces(&file.certificate, file.is_edited, stored) {
            file.is_edited = false;
            continue;
        }
        if store.swap(state, &name, Record::Certificate(file.certificate.clone())).await? {
            info!(certificate.name = name, "shared the certificate `{name}` with all balancers");
            file.is_edited = false;
        }
        if let Some(newer) = store.read(state).await? {
            *state = Arc::new(newer);
        }
    }
    Ok(())
}
