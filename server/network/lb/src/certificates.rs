//! The certificates that this balancer serves: its own files, and those in Marathon's replicated state.
//!
//! `follower` syncs a folder of PEM files with both sources, `acme` orders missing certificates, and `policy` decides
//! what to serve, share and order. There is no leader among the balancers: any of them may order a certificate, and all
//! of them answer ACME challenges.

mod acme;
mod advice;
mod certificate_file;
mod dns_challenge;
mod folder;
mod follower;
mod policy;
mod store;

use std::collections::BTreeSet;
use std::net::{IpAddr, SocketAddr};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use anyhow::ensure;
use axum::Router;
use axum::extract::{self, Path};
use axum::routing::get;
use host::cluster_secret::ClusterSecret;
use http::StatusCode;
use net::certificate::seal::Seal;
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;
use tracing::info;
use wire::certificates::State;

use self::acme::{Authority, Choice};
use self::dns_challenge::Publisher;
use self::follower::Follower;
use self::store::Store;
use super::client::Client;

/// How long this balancer delays its response to an ACME challenge if it does not know the challenge's token yet. The
/// CA may send the challenge before this balancer has read the certificate order that contains the token.
const CHALLENGE_WAIT: Duration = Duration::from_secs(4);

/// Where certificates come from.
#[derive(Debug, Clone, Default)]
pub struct Config {
    /// `--ssl_certs`.
    pub files: Vec<PathBuf>,
    /// `--acme_directory`; without it, the authority in the cluster's settings counts.
    pub acme_directory: Option<String>,
    /// `--acme_email`.
    pub acme_email: Option<String>,
    /// `--acme_ca_file`.
    pub acme_ca_file: Option<PathBuf>,
    /// `--acme_dns_port`.
    pub acme_dns_port: u16,
    /// `--acme_dns_program`.
    pub acme_dns_program: Option<PathBuf>,
    /// `--cluster_secret_file`; without it, certificates are not shared between balancers.
    pub cluster_secret_file: Option<PathBuf>,
    /// Where the files for HAProxy are kept.
    pub folder: PathBuf,
}

impl Config {
    /// Checks the flags and the files that they name, without network access.
    pub async fn check(&self) -> anyhow::Result<()> {
        Authority::of(self)?;
        for path in &self.files {
            certificate_file::CertificateFile::load(path).await?;
        }
        Ok(())
    }
}

/// A certificate in HAProxy's list.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Served {
    /// A PEM file, with a name that is derived from its content.
    pub(crate) file: PathBuf,
    /// The hosts for which it is used, and with `!` those that its wildcards must leave to others.
    pub(crate) filters: Vec<String>,
}

impl Served {
    pub(crate) fn line(&self) -> String {
        format!("{} {}\n", self.file.display(), self.filters.join(" "))
    }
}

/// Handle of the tasks that keep the certificates current.
#[derive(Debug, Clone)]
pub(crate) struct Certificates {
    files: watch::Receiver<Vec<Served>>,
    state: watch::Receiver<Arc<State>>,
    vhosts: watch::Sender<BTreeSet<String>>,
    has_own_authority: bool,
}

impl Certificates {
    /// Loads the configured certificates and the cached ones, and follows changes until `stop` is cancelled.
    ///
    /// # Errors
    /// If a flag, a file or the folder cannot be used. It is not an error if Marathon or the certificate authority is
    /// unreachable.
    pub(crate) async fn start(
        config: Config,
        ips: &[IpAddr],
        marathon: Client,
        tracker: &TaskTracker,
        stop: CancellationToken,
    ) -> anyhow::Result<Self> {
        let authority = Authority::of(&config)?;
        let secret = config.cluster_secret_file.as_deref().map(ClusterSecret::read).transpose()?;
        let store = secret.map(|secret| Store { marathon, seal: Seal::new(&secret) });
        let follower = Follower::load(&config, store.clone()).await?;
        let (files, state) = follower.subscribe();
        let vhosts = watch::Sender::default();
        let has_own_authority = authority.is_some();
        ensure!(
            store.is_some() || !has_own_authority,
            "--acme_directory needs --cluster_secret_file with a copy of the masters' secret, which protects the shared keys"
        );
        if let Some(store) = store {
            let choice = Choice::new(authority, config.folder);
            let addresses =
                ips.iter().map(|ip| SocketAddr::new(*ip, config.acme_dns_port)).collect();
            let (publisher, name_server) =
                Publisher::start(config.acme_dns_program, addresses, state.clone());
            tracker.spawn(stop.clone().run_until_cancelled_owned(Box::pin(name_server)));
            let orders = acme::run(choice, store, publisher, state.clone(), vhosts.subscribe());
            tracker.spawn(stop.clone().run_until_cancelled_owned(Box::pin(orders)));
        } else {
            info!(
                "without --cluster_secret_file, this balancer neither shares its certificates nor serves those stored in the cluster"
            );
        }
        tracker.spawn(stop.run_until_cancelled_owned(Box::pin(follower.run(vhosts.subscribe()))));
        Ok(Self { files, state, vhosts, has_own_authority })
    }

    /// The certificates for HAProxy. The first is the default.
    pub(crate) fn files(&self) -> watch::Receiver<Vec<Served>> {
        self.files.clone()
    }

    /// Whether this balancer orders certificates.
    pub(crate) fn has_authority(&self) -> bool {
        self.has_own_authority || self.state.borrow().authority.is_some()
    }

    /// Resolves once the cluster has got an authority, or no longer has one.
    pub(crate) fn other_authority(&self) -> impl Future<Output = ()> + use<> {
        let mut state = self.state.clone();
        let has_one = state.borrow().authority.is_some();
        async move {
            if state.wait_for(|it| it.authority.is_some() != has_one).await.is_err() {
                std::future::pending::<()>().await;
            }
        }
    }

    /// Sets the hosts that need a certificate, and triggers a check for changes in the replicated state.
    pub(crate) fn routes_changed(&self, vhosts: BTreeSet<String>) {
        self.vhosts.send_replace(vhosts.into_iter().map(|vhost| policy::host_of(&vhost)).collect());
    }

    /// Answers HTTP-01 challenges, whichever balancer placed the order.
    pub(crate) fn challenges(&self) -> Router {
        Router::new()
            .route("/.well-known/acme-challenge/{token}", get(challenge))
            .with_state(self.state.clone())
    }
}

/// Answers an HTTP-01 challenge. Never queries Marathon, so that public requests cannot put load on it.
async fn challenge(
    extract::State(mut state): extract::State<watch::Receiver<Arc<State>>>,
    Path(token): Path<String>,
) -> Result<String, StatusCode> {
    let answer = |state: &State| {
        state.orders.values().find_map(|order| order.challenges.get(&token)).cloned()
    };
    let known = async {
        let found = state.wait_for(|state| answer(state).is_some()).await.ok()?;
        answer(&found)
    };
    tokio::time::timeout(CHALLENGE_WAIT, known).await.ok().flatten().ok_or(StatusCode::NOT_FOUND)
}
