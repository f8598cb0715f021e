//! Flags of the commands that manage the cluster of masters.

use std::path::PathBuf;

use clap::{Args, Subcommand};
use host::address::MasterAddress;

use super::{ClientTls, Format};
use crate::flags::whole_number;

/// Commands that manage the cluster of masters.
#[derive(Debug, Subcommand)]
#[command(rename_all = "snake_case")]
pub enum ClusterCommand {
    /// Creates, lists and revokes the tokens with which machines join; those of scripts are in `user`.
    Token {
        #[command(subcommand)]
        command: super::TokenCommand,
        #[command(flatten)]
        target: Target,
    },
    /// Sends the masters' backups to an off-site repository, and ends the rehearsal of a restored cluster.
    Offsite {
        #[command(subcommand)]
        command: super::OffsiteCommand,
        #[command(flatten)]
        target: MarathonTarget,
    },
    /// Lists and removes the machines that have joined.
    Machine {
        #[command(subcommand)]
        command: super::MachineCommand,
        #[command(flatten)]
        target: Target,
    },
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
        /// The work directory of the master that has survived; by default that in this machine's settings.
        #[arg(long)]
        work_dir: Option<PathBuf>,
        /// Confirms that no other master runs. Without this flag, the command only says what it would do.
        #[arg(long)]
        others_are_gone: bool,
    },
    /// Prepares the first master of a new cluster from a backup.
    Restore {
        /// The file that `ekiden backup` wrote, or the work directory of an agent that keeps the masters' backup.
        file: PathBuf,
        /// The recovery key, for an agent's backup. The variable `EKIDEN_RECOVERY_KEY` may have it instead.
        #[arg(long, value_name = "FILE")]
        key_file: Option<PathBuf>,
        /// The master's work directory, which must not hold data yet; by default that in this machine's settings.
        #[arg(long)]
        work_dir: Option<PathBuf>,
        /// The master's number; by default that in /etc/mesos-master/myid, or else 1.
        #[arg(long, value_parser = master_number)]
        myid: Option<u8>,
    },
}

/// What to do with the masters.
#[derive(Debug, Subcommand)]
pub enum MemberCommand {
    /// Shows each master with its role, lag and version.
    List(Format),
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
#[derive(Debug, Clone, Args)]
pub struct Target {
    /// Masters to ask: `HOST:PORT,…` or `zk://…`. Otherwise EKIDEN_URL, MESOS_MASTER, `ekiden login` or /etc/mesos/zk
    /// names the cluster, or else it is 127.0.0.1.
    #[arg(long, global = true, help_heading = "Cluster", value_parser = MasterAddress::parse)]
    pub(crate) master: Option<MasterAddress>,
    /// Asks this cluster of `ekiden context`.
    #[arg(long, global = true, help_heading = "Cluster", conflicts_with = "master")]
    pub(crate) context: Option<String>,
    #[command(flatten)]
    pub(crate) tls: ClientTls,
}

// The same for a command that asks Marathon.
#[derive(Debug, Clone, Args)]
pub struct MarathonTarget {
    #[command(flatten)]
    pub(crate) target: Target,
    /// Marathon's port on the masters, if it is not 8080.
    #[arg(long = "http_port", global = true, help_heading = "Cluster")]
    #[arg(value_parser = |text: &str| whole_number(text, 1..=u16::MAX))]
    pub(crate) http_port: Option<u16>,
}
