//! The subcommands that take the originals' flags, and the checks that they pass before any socket is opened.

use std::path::Path;

use agent_service::JavaLibrary;
use anyhow::Context as _;
use host::cluster_secret::ClusterSecret;
use host::log::LogConfig;
use net::joining::{NodeFolder, Renewal};
use net::tls::Role;
use web::auth::Login;

use crate::flags::{AgentFlags, DnsFlags, LbFlags, LocalFlags, MarathonNode, MasterNode, Read};
use crate::{local, nodes};

/// A subcommand that runs until it is stopped, with its flags.
pub(crate) enum Service {
    Master(Read<MasterNode>),
    Agent(Read<AgentFlags>),
    Dns(Read<DnsFlags>),
    Marathon(Read<MarathonNode>),
    Lb(Read<LbFlags>),
    Local(LocalFlags),
}

impl Service {
    pub(crate) fn log_config(&self) -> LogConfig {
        match self {
            Self::Master(read) => LogConfig::from(&*read.flags),
            Self::Agent(read) => LogConfig::from(&*read.flags),
            Self::Marathon(read) => LogConfig::from(&*read.flags),
            Self::Dns(_) | Self::Lb(_) | Self::Local(_) => LogConfig::default(),
        }
    }

    /// Turns TLS on, and checks the other files with secrets that the flags name.
    pub(crate) async fn open_secrets(&self) -> anyhow::Result<()> {
        self.node_folder().map(|folder| folder.name()).transpose()?;
        match self {
            Self::Master(Read { flags, tls, .. }) => {
                check(flags.mesos.cluster_secret_file.as_deref(), None)?;
                tls.install_with_marathon(Role::Master, &flags.marathon)
            }
            Self::Marathon(Read { flags, tls, .. }) => {
                check(None, flags.process.credentials_file.as_deref())?;
                // It uses the agent's TLS role: it serves a port, but need not be trusted as a master.
                tls.install_with_marathon(Role::Agent, &flags.marathon)
            }
            Self::Agent(Read { flags, tls, .. }) => {
                check(flags.cluster_secret_file.as_deref(), None)?;
                nodes::check_offsite(flags)?;
                tls.install(Role::Agent, flags.master.is_https())
            }
            Self::Dns(Read { flags, tls, .. }) => {
                check(None, flags.credentials_file.as_deref())?;
                tls.install(Role::Client, flags.master.is_https())
            }
            Self::Lb(Read { flags, tls, .. }) => {
                check(flags.cluster_secret_file.as_deref(), flags.credentials_file.as_deref())?;
                flags.certificates().check().await?;
                let is_https = flags.marathon.0.iter().any(|url| url.starts_with("https://"));
                tls.install(Role::Client, is_https)
            }
            Self::Local(_) => Ok(()),
        }
    }

    fn node_folder(&self) -> Option<NodeFolder> {
        let folder = match self {
            Self::Master(read) => &read.flags.mesos.node_dir,
            Self::Agent(read) => &read.flags.node_dir,
            Self::Dns(read) => &read.flags.node_dir,
            Self::Lb(read) => &read.flags.node_dir,
            Self::Marathon(_) | Self::Local(_) => &None,
        };
        folder.clone().map(NodeFolder::at)
    }

    fn renewal(&self) -> Option<Renewal> {
        Some(match self {
            Self::Master(read) => {
                Renewal::Own(self.node_folder()?, read.flags.mesos.certificate_lifetime.0)
            }
            _ => Renewal::FromMasters(self.node_folder()?),
        })
    }

    fn close_work_dir(&self) -> anyhow::Result<()> {
        let folder = match self {
            Self::Master(read) => &read.flags.mesos.work_dir,
            Self::Marathon(read) => &read.flags.process.work_dir,
            Self::Agent(_) | Self::Dns(_) | Self::Lb(_) | Self::Local(_) => return Ok(()),
        };
        host::private::by_default();
        host::private::master_folder(folder)
            .with_context(|| format!("cannot use {} as --work_dir", folder.display()))
    }

    pub(crate) async fn run(self, library: Option<JavaLibrary>) -> anyhow::Result<()> {
        if let Some(renewal) = self.renewal() {
            renewal.replace_expired().await;
        }
        self.open_secrets().await?;
        let _renewing = self.renewal().map(|renewal| host::tasks::owned(renewal.run()));
        self.close_work_dir()?;
        match self {
            Self::Master(read) => {
                Box::pin(nodes::master(read.tls.ssl_dir.clone(), read.logged())).await
            }
            Self::Agent(read) => nodes::agent(read.logged(), library).await,
            Self::Dns(read) => Box::pin(nodes::dns(read.logged())).await,
            Self::Marathon(read) => Box::pin(nodes::marathon(read.logged())).await,
            Self::Lb(read) => Box::pin(lb::run(read.logged().config()?)).await,
            Self::Local(flags) => local::run(flags, library).await,
        }
    }
}

fn check(cluster_secret: Option<&Path>, credentials: Option<&Path>) -> anyhow::Result<()> {
    cluster_secret.map(ClusterSecret::read).transpose()?;
    // The credentials may be written later, once the cluster has accounts.
    let written = credentials.filter(|path| !matches!(path.try_exists(), Ok(false)));
    written.map(Login::read).transpose().map(drop)
}
