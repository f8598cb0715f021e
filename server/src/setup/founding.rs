//! Writes the first data of a cluster, with a master that runs inside this process and opens no port. So there is no
//! moment at which the cluster serves anybody without TLS and an account.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context as _, Result, anyhow};
use bytes::Bytes;
use coordination::{Config, Election, Node, NodeId, Timing};
use host::clock::Clock;
use host::cluster_secret::ClusterSecret;
use http::StatusCode;
use net::tls::Fingerprint;
use net::tls::authority::Authority;
use tokio::time::{Instant, sleep};
use web::ApiError;
use web::auth::users::NewUser;
use web::auth::{Accounts, Caller, Identity, Redacted, Registrar};
use web::machines::Machines;
use web::offsite::Offsite;
use wire::machines::{Admission, Application, NewToken, Scope, Service};

use super::machine::Machine;
use super::origin::Origin;
use super::settings::CLUSTER_SECRET;
use crate::nodes::register;

pub(super) const USER: &str = "admin";
const TIMEOUT: Duration = Duration::from_secs(60);
const PAUSE: Duration = Duration::from_millis(50);

/// A cluster that is ready to start.
pub(super) struct Founded {
    pub(super) cluster: String,
    pub(super) authority: Fingerprint,
    pub(super) admission: Admission,
    /// `None` if a backup has brought the accounts.
    pub(super) password: Option<String>,
    /// `None` for a restored cluster, whose operator has just given it.
    pub(super) recovery_key: Option<String>,
    /// The lines that join a master and an agent.
    pub(super) lines: [String; 2],
}

/// How the cluster's network begins.
#[derive(Debug, Clone, Copy, clap::Args)]
pub(crate) struct NetworkFlags {
    /// Closes the groups that are open in the backup of --from. A new cluster has none.
    #[arg(long)]
    pub(super) isolate: bool,
    /// Carries the network between machines over WireGuard. That is the default, except with --from.
    #[arg(long)]
    pub(super) encrypt: bool,
    /// Carries it in plain text.
    #[arg(long, alias = "no_encrypt", conflicts_with_all = ["encrypt", "from"])]
    pub(super) no_encrypt: bool,
}

impl NetworkFlags {
    /// A restored cluster goes on as it was, since its agents may still run.
    pub(super) const fn encrypts(self, is_restored: bool) -> bool {
        self.encrypt || !(self.no_encrypt || is_restored)
    }
}

pub(super) async fn found(
    machine: &Machine,
    application: &Application,
    origin: Option<&Origin>,
    network: NetworkFlags,
) -> Result<Founded> {
    let settings = machine.master()?.flags;
    let (flags, folder) = (&settings.mesos, machine.node(Service::Master).path().to_owned());
    host::private::master_folder(&flags.work_dir)?;
    origin.iter().try_for_each(|it| it.restore_authority(&folder))?;
    let authority = Authority::open(&folder, Clock.wall())?.fingerprint();
    let config = Config {
        address: SocketAddr::new(application.address, flags.peer_port).to_string(),
        timing: Timing { election_timeout: flags.election_timeout.0 },
        ..Config::new(NodeId(1), &flags.work_dir, || Clock.wall())
    };
    let has_accounts = match origin {
        Some(origin) => Box::pin(origin.restore(&config)).await?,
        None => false,
    };
    let secret = Arc::new(ClusterSecret::read_or_create(&flags.work_dir.join(CLUSTER_SECRET))?);
    let node = tokio::time::timeout(TIMEOUT, Box::pin(Node::start(config))).await.ok();
    let node = node.with_context(|| {
        format!("cannot write to {}; make room on its disk", flags.work_dir.display())
    })??;
    let accounts = Accounts::new(node.session(), Arc::clone(&secret), Default::default());
    let registrar = Registrar { accounts, election: Election::Mesos };
    let offsite = Offsite::new(&node, Some(Arc::clone(&secret)), &flags.work_dir);
    let machines = Machines::new(
        &node,
        register::config(&settings, application.address, Some(secret), Some(folder)),
    );
    let written = async {
        if network.isolate {
            let record = marathon_core::records::isolation();
            Box::pin(preset(&node, record)).await.context("cannot store --isolate")?;
        }
        if network.encrypts(origin.is_some()) {
            let record = marathon_core::records::encryption();
            Box::pin(preset(&node, record)).await.context("cannot store the encryption")?;
        } else if network.no_encrypt {
            let record = marathon_core::records::no_encryption();
            Box::pin(preset(&node, record)).await.context("cannot store --no-encrypt")?;
        }
        let key = Box::pin(as_leader(|| offsite.fetch_key())).await?.recovery_key.0;
        let founded =
            Box::pin(write_records(&registrar, &machines, application, authority, has_accounts))
                .await?;
        Ok(Founded { recovery_key: origin.is_none().then_some(key), ..founded })
    };
    let founded = tokio::select! {
        error = Box::pin(lead(&node)) => Err(error),
        founded = Box::pin(written) => founded,
    };
    Box::pin(node.shutdown()).await;
    founded
}

/// Stands again whenever a stall of the machine has ended the leadership.
async fn lead(node: &Node) -> anyhow::Error {
    loop {
        match node.session().campaign(Election::Mesos, Bytes::new()).await {
            Ok(leadership) => leadership.lost().await,
            Err(error) => return error.into(),
        }
    }
}

/// Writes Marathon's record in its place, and again if a stall of the machine ends the leadership.
async fn preset(node: &Node, record: model::RecordWrite) -> Result<()> {
    let (session, deadline) = (node.session(), Instant::now() + TIMEOUT);
    let attempt = async || {
        let leadership = session.campaign(Election::Marathon, Bytes::new()).await?;
        session.write(&leadership.fence, vec![record.clone()]).await?;
        leadership.resign().await;
        anyhow::Ok(())
    };
    loop {
        match attempt().await {
            Err(_) if Instant::now() < deadline => sleep(PAUSE).await,
            outcome => return outcome,
        }
    }
}

async fn write_records(
    registrar: &Registrar,
    machines: &Machines,
    application: &Application,
    authority: Fingerprint,
    has_accounts: bool,
) -> Result<Founded> {
    let caller = Caller { identity: Identity::Cluster, acls: None };
    let line = async |scope| {
        let new = NewToken { scope, valid_for_seconds: None };
        as_leader(|| machines.create_token(&caller, new)).await.map(|created| created.command.0)
    };
    let lines = [line(Scope::Master).await?, line(Scope::Agent).await?];
    let password = format!("{:.20}", net::certificate::digest(uuid::Uuid::new_v4().as_bytes()));
    let user = || NewUser {
        name: USER.to_owned(),
        password: Redacted(password.clone()),
        role: "operator".to_owned(),
        groups: Vec::new(),
    };
    if !has_accounts {
        as_leader(async || Ok(registrar.add(&caller, user()).await?)).await?;
    }
    let admission = as_leader(|| machines.admit_founder(application)).await?;
    let cluster = machines.cluster_name().map_err(|error| anyhow!(error.message))?;
    Ok(Founded {
        cluster,
        authority,
        admission,
        password: (!has_accounts).then_some(password),
        recovery_key: None,
        lines,
    })
}

async fn as_leader<T>(change: impl AsyncFn() -> Result<T, ApiError>) -> Result<T> {
    let deadline = Instant::now() + TIMEOUT;
    loop {
        match change().await {
            Err(error)
                if error.status == StatusCode::SERVICE_UNAVAILABLE && Instant::now() < deadline =>
            {
                sleep(PAUSE).await
            }
            outcome => return outcome.map_err(|error| anyhow!(error.message)),
        }
    }
}
