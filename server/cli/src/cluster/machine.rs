//! The cluster on this machine, as its settings files describe it.

use std::fs::File;
use std::path::{Path, PathBuf};

use anyhow::{Result, anyhow};
use host::address::MasterAddress;
use host::settings_file;
use net::joining::NodeFolder;
use web::auth::Redacted;
use wire::members::MasterList;

use super::{Place, credentials};

/// What the package writes into `/etc/mesos/zk`, also on a machine that is only used to type commands.
const PACKAGED: &str = "zk://localhost:2181/mesos";

#[derive(Debug)]
pub(super) struct Machine {
    pub(super) place: Place,
    /// Whether the files name a cluster.
    pub(super) is_configured: bool,
    pub(super) operator_token: Option<Redacted>,
    pub(super) has_credentials_file: bool,
}

impl Machine {
    pub(super) fn read() -> Result<Self> {
        Self::below(&root())
    }

    fn below(root: &Path) -> Result<Self> {
        let zk = setting(root, "etc/mesos/zk");
        let masters = MasterAddress::parse(zk.as_deref().unwrap_or("127.0.0.1"));
        let masters = masters.map_err(|problem| anyhow!("/etc/mesos/zk: {problem}"))?;
        let work_dir = OwnMaster::below(root).work_dir;
        let is_configured = zk.is_some_and(|it| it != PACKAGED || work_dir.exists());
        let token = settings_file::secret(&work_dir.join("operator_token")).ok();
        let ssl_dir = own_ssl_dir(root);
        let authority =
            Some(root.join("etc/ekiden/ca.pem")).filter(|it| ssl_dir.is_none() && it.exists());
        let is_https = ssl_dir.is_some() || authority.is_some();
        let mut place = Place::of_masters(&masters);
        if let Some(list) = learnt_masters(root) {
            (place.masters, place.marathon) =
                (list.on_port(list.port), list.on_port(list.http_port));
        }
        Ok(Self {
            place: Place { is_https, authority, ssl_dir, ..place },
            is_configured,
            operator_token: token.filter(|_| is_configured).map(Redacted),
            has_credentials_file: credentials::default_file().is_some(),
        })
    }
}

/// What the settings say of this machine's master.
pub(crate) struct OwnMaster {
    pub(crate) work_dir: PathBuf,
    pub(crate) myid: u8,
}

impl OwnMaster {
    pub(crate) fn read() -> Self {
        Self::below(&root())
    }

    fn below(root: &Path) -> Self {
        let work_dir = setting(root, "etc/mesos-master/work_dir");
        Self {
            work_dir: work_dir.map_or_else(|| root.join("var/lib/ekiden/master"), PathBuf::from),
            myid: setting(root, "etc/mesos-master/myid")
                .and_then(|it| it.parse().ok())
                .unwrap_or(1),
        }
    }
}

fn root() -> PathBuf {
    Path::new("/").join(std::env::var_os("EKIDEN_CONFIG_ROOT").unwrap_or_default())
}

/// The masters that a joined node knows by now, if this user may read its folder.
fn learnt_masters(root: &Path) -> Option<MasterList> {
    let files = ["master", "slave"].map(|node| format!("etc/mesos-{node}/node_dir"));
    files.iter().find_map(|file| NodeFolder::at(setting(root, file)?).masters())
}

/// The certificates of the master or agent on this machine, if this user may use them.
fn own_ssl_dir(root: &Path) -> Option<PathBuf> {
    let files = ["master", "slave", "agent"].map(|node| format!("etc/mesos-{node}/ssl_dir"));
    let mut folders = files.iter().filter_map(|file| setting(root, file)).map(PathBuf::from);
    folders.find(|folder| File::open(folder.join("key.pem")).is_ok())
}

fn setting(root: &Path, file: &str) -> Option<String> {
    let text = settings_file::text(&root.join(file)).ok()?;
    settings_file::settings(&text).next().map(str::to_owned)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn commands_on_a_master_use_its_certificates_and_its_token() {
        let root = tempfile::tempdir().unwrap();
        let with = |file: &str, text: &str| {
            let path = root.path().join(file);
            std::fs::create_dir_all(path.parent().unwrap()).unwrap();
            std::fs::write(path, text).unwrap();
            Machine::below(root.path()).unwrap()
        };
        assert!(
            !with("etc/mesos/zk", include_str!("../../../packaging/root/etc/mesos/zk"))
                .is_configured
        );
        assert_eq!(
            with("var/lib/ekiden/master/operator_token", "t\n").operator_token.unwrap().0,
            "t"
        );
        assert!(
            !with("etc/mesos-master/ssl_dir", &format!("{}  # ours\n", root.path().display()))
                .place
                .is_https
        );
        assert!(with("etc/ekiden/ca.pem", "").place.authority.is_some());
        assert_eq!(with("key.pem", "").place.ssl_dir.as_deref(), Some(root.path()));
    }
}
