//! Flags of the commands that manage the cluster of masters.

use std::path::{Path, PathBuf};

use clap::{Args, Subcommand};
use host::address::MasterAddress;
use host::settings_file;

use super::ClientTls;
use crate::flags::whole_number;

/// Commands that manage the cluster of masters.
#[derive(Debug, Subcommand)]
#[command(rename_all = "snake_case")]
pub enum ClusterCommand {
    /// Lists, adds, moves, replaces and removes masters.
    Member {
        #[command(subcommand)]
        command: MemberCommand,
        #[command(flatten)]
        target: Target,
    },
    #[command(flatten)]
    Switch(super::SwitchCommand),
    /// Manages users, their passwords and their tokens.
    User {
        #[command(subcommand)]
        command: super::UserCommand,
        #[command(flatten)]
        target: Target,
    },
    /// Sets, lists and removes the secrets of apps.
    Secret(super::SecretFlags),
    /// Lists, snapshots, restores, moves and removes the persistent volumes of apps.
    Volume(super::VolumeFlags),
    /// Saves the state of a running cluster, or of a stopped master, in a file.
    Backup {
        /// The file to write. It contains the apps' environment variables, so only its owner may read it.
        file: PathBuf,
        /// Reads the work directory of a stopped master instead of asking the cluster.
        #[arg(long)]
        work_dir: Option<PathBuf>,
        #[command(flatten)]
        target: Target,
    },
    /// Makes a stopped master a cluster of its own, after most masters have been lost for good.
    Recover {
        /// The work directory of the master that has survived.
        #[arg(long, default_value = "/var/lib/ekiden/master")]
        work_dir: PathBuf,
        /// Confirms that no other master runs. Without this flag, the command only says what it would do.
        #[arg(long)]
        others_are_gone: bool,
    },
    /// Prepares the first master of a new cluster from a backup.
    Restore {
        /// The file that `ekiden backup` wrote.
        file: PathBuf,
        /// The master's work directory, which must not hold data yet.
        #[arg(long, default_value = "/var/lib/ekiden/master")]
        work_dir: PathBuf,
        /// The master's number.
        #[arg(long, default_value_t = 1, value_parser = master_number)]
        myid: u8,
    },
}

/// What to do with the masters.
#[derive(Debug, Subcommand)]
pub enum MemberCommand {
    /// Shows each master with its role, lag and version.
    List,
    /// Allows a new master to join. It becomes a voter once it has copied the data.
    Add {
        /// Its number: `myid`, or its position in `--zk`.
        #[arg(value_parser = master_number)]
        id: u8,
        /// `HOST`, or `HOST:PORT` if its peer port is not 2888.
        address: String,
    },
    /// Lets a master that has lost its data join again.
    Replace {
        /// Its number.
        #[arg(value_parser = master_number)]
        id: u8,
        /// Its new `HOST` or `HOST:PORT`, if it has moved.
        address: Option<String>,
    },
    /// Changes the address of a master that has kept its data.
    Move {
        /// Its number.
        #[arg(value_parser = master_number)]
        id: u8,
        /// Its new `HOST`, or `HOST:PORT` if its peer port is not 2888.
        address: String,
    },
    /// Removes a master from the cluster. If that master is running, it shuts down.
    Remove {
        /// Its number.
        #[arg(value_parser = master_number)]
        id: u8,
    },
}

fn master_number(text: &str) -> Result<u8, String> {
    whole_number(text, 1..=u8::MAX)
}

// The cluster that a command is for. Not a doc comment, because clap would show it as the command's help.
#[derive(Debug, Args)]
pub struct Target {
    /// Masters to ask: `HOST:PORT,…` or `zk://…`. Defaults to the masters in /etc/mesos/zk, or else to 127.0.0.1:5050;
    /// those are asked with the certificates of this machine's master or agent, if it has any.
    #[arg(long, global = true, env = "MESOS_MASTER", hide_env_values = true, value_parser = MasterAddress::parse)]
    master: Option<MasterAddress>,
    #[command(flatten)]
    tls: ClientTls,
}

impl Target {
    /// The masters to ask. Also turns TLS on, if the flags call for it.
    pub fn masters(self) -> anyhow::Result<MasterAddress> {
        if let Some(masters) = self.master {
            return self.tls.install(masters.is_https(), None).map(|()| masters);
        }
        let root = PathBuf::from(std::env::var_os("EKIDEN_CONFIG_ROOT").unwrap_or_default());
        let root = Path::new("/").join(root);
        self.tls.install(false, own_ssl_dir(&root))?;
        MasterAddress::parse(setting(&root, "etc/mesos/zk").as_deref().unwrap_or("127.0.0.1"))
            .map_err(|problem| anyhow::anyhow!("/etc/mesos/zk: {problem}"))
    }
}

/// The certificates of the master or agent on this machine, if this user may use them.
fn own_ssl_dir(root: &Path) -> Option<PathBuf> {
    let files = ["master", "slave", "agent"].map(|node| format!("etc/mesos-{node}/ssl_dir"));
    let mut folders = files.iter().filter_map(|file| setting(root, file)).map(PathBuf::from);
    folders.find(|folder| std::fs::File::open(folder.join("key.pem")).is_ok())
}

fn setting(root: &Path, file: &str) -> Option<String> {
    let text = settings_file::text(&root.join(file)).ok()?;
    settings_file::settings(&text).next().map(str::to_owned)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn commands_on_a_master_use_its_certificates() {
        let root = tempfile::tempdir().unwrap();
        let folder = root.path().join("etc/mesos-master");
        std::fs::create_dir_all(&folder).unwrap();
        std::fs::write(folder.join("ssl_dir"), format!("{}  # ours\n", root.path().display()))
            .unwrap();
        assert_eq!(own_ssl_dir(root.path()), None);
        std::fs::write(root.path().join("key.pem"), "").unwrap();
        assert_eq!(own_ssl_dir(root.path()).as_deref(), Some(root.path()));
    }
}
