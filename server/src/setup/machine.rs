//! This machine's folders, and the settings with which its services would start.

use std::collections::BTreeSet;
use std::fs::File;
use std::net::IpAddr;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, Result, anyhow, ensure};
use net::joining::NodeFolder;
use wire::machines::Service;

use crate::flags::{self, AgentFlags, DnsFlags, LbFlags, MasterNode, Read, Sources, Stop};

const DATA: &str = "var/lib/ekiden";
pub(super) const ROOT_VARIABLE: &str = "EKIDEN_CONFIG_ROOT";

#[derive(Debug, Clone)]
pub(crate) struct Machine {
    /// Stands for `/`.
    pub(crate) root: PathBuf,
}

/// What the settings of every service say.
#[derive(Debug, Clone)]
pub(crate) struct Profile {
    pub(crate) ip: Option<IpAddr>,
    /// Its own ports, by their flags. The first serves HTTP.
    pub(crate) ports: Vec<(&'static str, u16)>,
    pub(crate) work_dir: Option<PathBuf>,
    pub(crate) certificate: Option<PathBuf>,
}

/// The folder with a service's settings, below the root.
pub(crate) fn settings_folder(service: Service) -> &'static str {
    match service {
        Service::Master => "etc/mesos-master",
        Service::Agent => "etc/mesos-slave",
        Service::Lb => "etc/ekiden-lb",
        Service::Dns => "etc/ekiden-dns",
    }
}

impl Machine {
    pub(crate) fn this() -> Result<Self> {
        let root = std::env::var_os(ROOT_VARIABLE).filter(|it| !it.is_empty());
        Ok(Self { root: std::path::absolute(root.unwrap_or_else(|| "/".into()))? })
    }

    pub(super) fn has_other_root(&self) -> bool {
        self.root != Path::new("/")
    }

    pub(crate) fn is_open_to_this_user(&self) -> bool {
        rustix::process::geteuid().is_root() || self.has_other_root()
    }

    /// Checks that this user may set the machine up, and keeps others from doing so until the result is dropped.
    pub(super) fn claim(&self) -> Result<File> {
        ensure!(self.is_open_to_this_user(), "only root may set this machine up; use sudo");
        let path = if self.has_other_root() { self.root.as_path() } else { Path::new("/var/lib") };
        let folder = std::fs::create_dir_all(path)
            .and_then(|()| File::open(path))
            .with_context(|| format!("cannot open {}", path.display()))?;
        folder.try_lock().map_err(|_| {
            anyhow!("another `ekiden init`, `join` or `leave` is running; wait for it")
        })?;
        Ok(folder)
    }

    pub(super) fn data(&self) -> PathBuf {
        self.root.join(DATA)
    }

    pub(super) fn nodes(&self) -> PathBuf {
        self.data().join("nodes")
    }

    pub(crate) fn node(&self, service: Service) -> NodeFolder {
        NodeFolder::at(self.nodes().join(service.name()))
    }

    /// The services that `init` or `join` has set up.
    pub(crate) fn joined(&self) -> BTreeSet<Service> {
        Service::ALL.into_iter().filter(|it| self.node(*it).token_file().exists()).collect()
    }

    /// Whether the work directory of a joined master has been deleted.
    pub(crate) fn has_lost_master(&self) -> bool {
        let secret = || self.master().ok()?.flags.mesos.cluster_secret_file;
        self.joined().contains(&Service::Master) && secret().is_some_and(|path| !path.exists())
    }

    pub(crate) fn master(&self) -> Result<Read<MasterNode>> {
        let mut read = self.read(Service::Master, flags::master)?;
        self.move_below_root(&mut read.flags.mesos.work_dir);
        Ok(read)
    }

    pub(crate) fn agent(&self) -> Result<Read<AgentFlags>> {
        let mut read = self.read(Service::Agent, flags::agent)?;
        self.move_below_root(&mut read.flags.work_dir);
        Ok(read)
    }

    pub(crate) fn lb(&self) -> Result<Read<LbFlags>> {
        let mut read = self.read(Service::Lb, flags::lb)?;
        self.move_below_root(&mut read.flags.work_dir);
        Ok(read)
    }

    fn dns(&self) -> Result<Read<DnsFlags>> {
        self.read(Service::Dns, flags::dns)
    }

    pub(crate) fn profile(&self, service: Service) -> Result<Profile> {
        let (tls, ip, ports, work_dir) = match service {
            Service::Master => {
                let Read { flags, tls, .. } = self.master()?;
                let MasterNode { mesos, marathon, .. } = *flags;
                let mut ports = vec![("port", mesos.port), ("peer_port", mesos.peer_port)];
                ports.extend(mesos.services.has_marathon().then(|| ("http_port", marathon.port())));
                (tls, mesos.ip, ports, Some(mesos.work_dir))
            }
            Service::Agent => {
                let Read { flags, tls, .. } = self.agent()?;
                (tls, flags.ip, vec![("port", flags.port)], Some(flags.work_dir))
            }
            Service::Lb => {
                let Read { flags, tls, .. } = self.lb()?;
                let ports = vec![("admin_port", flags.admin_port), ("http_port", flags.http_port)];
                (tls, flags.ip.0.first().copied(), ports, Some(flags.work_dir))
            }
            Service::Dns => {
                let Read { flags, tls, .. } = self.dns()?;
                (
                    tls,
                    Some(flags.ip),
                    vec![("http_port", flags.http_port), ("port", flags.port)],
                    None,
                )
            }
        };
        let certificate =
            tls.ssl_dir.map(|it| it.join(net::tls::CERTIFICATE_FILE)).or(tls.ssl_cert_file);
        Ok(Profile { ip: ip.filter(|ip| !ip.is_unspecified()), ports, work_dir, certificate })
    }

    /// Leaves out the variables of this shell, which a unit would not see.
    fn read<T>(
        &self,
        service: Service,
        read: fn(&Sources) -> Result<Read<T>, Stop>,
    ) -> Result<Read<T>> {
        // These two cannot be read without a master, which is not known before they have joined.
        let master = matches!(service, Service::Agent | Service::Dns)
            .then(|| "--master=127.0.0.1".to_owned());
        let variables = vec![(ROOT_VARIABLE.to_owned(), self.root.display().to_string())];
        read(&Sources { args: Vec::from_iter(master), variables }).map_err(|stop| match stop {
            Stop::Problems(all) => {
                anyhow!("`ekiden {service}` would not start: {}", all.join("; "))
            }
            Stop::Answer(text) => anyhow!(text),
        })
    }

    fn move_below_root(&self, work_dir: &mut PathBuf) {
        if !work_dir.starts_with(&self.root)
            && let Ok(rest) = work_dir.strip_prefix(Path::new("/").join(DATA))
        {
            *work_dir = self.data().join(rest);
        }
    }
}

impl Profile {
    /// `HOST:PORT` at which this machine reaches one of the service's ports.
    pub(crate) fn local(&self, port: u16) -> String {
        host::address::authority(
            &self.ip.map_or_else(|| "localhost".to_owned(), |ip| ip.to_string()),
            port,
        )
    }

    /// Whether something listens on one of its ports.
    pub(crate) async fn is_running(&self) -> bool {
        let attempts =
            self.ports.iter().map(|(_, port)| super::standing::connect(self.local(*port)));
        futures_util::future::join_all(attempts).await.iter().any(Result::is_ok)
    }
}
