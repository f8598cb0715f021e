//! Flags of every subcommand, with the names they have in Mesos and Marathon.
//!
//! `ekiden master` and `ekiden agent` accept every flag of the Mesos master, the Mesos agent and Marathon. One table
//! defines whether each flag is supported, is ignored with a warning, or prevents startup. That table is the source for
//! `--help`, validation, `/flags` and the manual page `server/docs/flags.md`. Values are read before any port is bound,
//! and nothing reads the environment afterwards.

mod agent;
mod auth;
mod bytes;
mod command_line;
mod container_dns;
mod declare;
mod defaults;
mod dns;
mod file;
mod flag;
mod help;
mod image_gc;
mod isolation;
mod layers;
mod lb;
mod level;
mod local;
mod marathon;
mod master;
mod overview;
mod packaged;
mod reasons;
mod reference;
mod security;
mod services;
mod shell_file;
mod tls;
mod topology;
mod value;
mod zookeeper;

pub(crate) use agent::AgentFlags;
pub(crate) use bytes::FlagBytes;
pub(crate) use container_dns::FlagContainerDns;
pub(crate) use declare::FlagSet;
pub(crate) use dns::{DnsFlags, dns};
pub(crate) use flag::{Flag, Group, Program, State};
pub(crate) use image_gc::FlagImageGc;
pub(crate) use isolation::Isolation;
pub(crate) use layers::{Layers, Reader, Sources};
pub(crate) use lb::{LB, LbFlags, lb};
pub(crate) use local::{LocalCommand, LocalFlags};
pub(crate) use marathon::{MarathonFlags, ProcessFlags};
pub(crate) use master::MasterFlags;
pub(crate) use overview::grouped;
pub(crate) use reference::{completions, write_manual_pages};
pub(crate) use tls::TlsFlags;
pub(crate) use topology::Topology;

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::path::PathBuf;

use clap::{Args, Parser, Subcommand};
use cli::flags::{CaFlags, ClusterCommand, DailyCommand, ZkFlags};
use host::address::MasterAddress;
use net::joining::NodeFolder;
use tracing::{info, warn};

/// Mesos, ZooKeeper and Marathon in one program.
#[derive(Debug, Parser)]
#[command(name = "ekiden", version, about, disable_help_subcommand = true)]
pub(crate) struct Cli {
    /// The subcommand to run.
    #[command(subcommand)]
    pub(crate) command: Command,
}

/// The subcommands.
#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    #[command(flatten)]
    Setup(crate::setup::SetupCommand),
    /// Checks this machine and its cluster, and names the cure for each finding.
    Doctor(crate::doctor::DoctorFlags),
    /// Runs a master node: ZooKeeper on 2181, the Mesos master on 5050 and Marathon on 8080.
    #[command(disable_help_flag = true)]
    Master(RawArgs),
    /// Runs an agent, which starts containers on this machine for a master.
    #[command(disable_help_flag = true)]
    Agent(RawArgs),
    /// Runs a name server for the cluster's tasks. It serves the same names as Mesos-DNS.
    #[command(disable_help_flag = true)]
    Dns(RawArgs),
    /// Runs Marathon alone, as a framework of the master that `--master` names.
    #[command(disable_help_flag = true)]
    Marathon(RawArgs),
    /// Runs a load balancer: HAProxy, configured from Marathon's apps.
    #[command(disable_help_flag = true)]
    Lb(RawArgs),
    /// Runs a whole cluster on this machine, with one loopback address for each node.
    Local(LocalFlags),
    #[command(flatten)]
    Daily(DailyCommand),
    #[command(flatten)]
    Cluster(ClusterCommand),
    /// Creates the cluster's certificate authority, and issues or renews certificates for TLS.
    Ca(CaFlags),
    /// Reads, changes, watches and imports ZooKeeper nodes.
    Zk(ZkFlags),
    /// Writes `libmesos.so`, which Spark and other frameworks on the JVM load, and prints its path.
    Libmesos {
        /// An existing directory.
        #[arg(default_value = ".")]
        folder: PathBuf,
    },
    /// Prints the completion script for a shell.
    #[command(
        after_help = "Examples:\n  source <(ekiden completions bash)\n  ekiden completions fish | source"
    )]
    Completions {
        /// The shell that reads the script.
        shell: clap_complete::Shell,
    },
    /// Writes a manual page for each command into a directory. Used for packaging.
    #[command(hide = true)]
    ManualPages {
        /// An existing directory.
        folder: PathBuf,
    },
}

/// Arguments that are parsed with the flag table instead of clap.
#[derive(Debug, Args)]
pub(crate) struct RawArgs {
    /// Flags of Mesos and Marathon, as `--name=value`.
    #[arg(trailing_var_arg = true, allow_hyphen_values = true, value_name = "FLAG")]
    pub(crate) words: Vec<String>,
}

/// `ekiden master`: the Mesos master and Marathon in one process.
pub(crate) static MASTER: Program = Program {
    name: "ekiden master",
    about: "Runs a master node: the Mesos master and Marathon, each with its console.",
    zk_file_sets: "zk",
    groups: &[
        Group {
            title: "the Mesos master",
            variables: "MESOS_",
            folder: "etc/mesos-master",
            negations: &["no-"],
            qualifier: "mesos_",
            flags: &[MasterFlags::FLAGS, master::UNSUPPORTED, TlsFlags::FLAGS, tls::UNSUPPORTED],
        },
        MARATHON_GROUP,
    ],
};

const MARATHON_GROUP: Group = Group {
    title: "Marathon",
    variables: "MARATHON_",
    folder: "etc/marathon/conf",
    negations: &["disable_", "no-", "no_"],
    qualifier: "marathon_",
    flags: &[MarathonFlags::FLAGS, marathon::UNSUPPORTED],
};

/// `ekiden marathon`.
pub(crate) static MARATHON: Program = Program {
    name: "ekiden marathon",
    about: "Runs Marathon alone, as a framework of the master that `--master` names.",
    zk_file_sets: "master",
    groups: &[Group {
        flags: &[
            ProcessFlags::FLAGS,
            MarathonFlags::FLAGS,
            marathon::UNSUPPORTED,
            TlsFlags::FLAGS,
            tls::UNSUPPORTED,
        ],
        ..MARATHON_GROUP
    }],
};

/// `ekiden agent`.
pub(crate) static AGENT: Program = Program {
    name: "ekiden agent",
    about: "Runs an agent, which starts containers and commands on this machine for a master.",
    zk_file_sets: "master",
    groups: &[Group {
        title: "the Mesos agent",
        variables: "MESOS_",
        folder: "etc/mesos-slave",
        negations: &["no-"],
        qualifier: "mesos_",
        flags: &[AgentFlags::FLAGS, agent::UNSUPPORTED, TlsFlags::FLAGS, tls::UNSUPPORTED],
    }],
};

/// Configuration of `ekiden master`.
#[derive(Debug, Clone)]
pub(crate) struct MasterNode {
    pub(crate) mesos: MasterFlags,
    pub(crate) marathon: MarathonFlags,
    pub(crate) topology: Topology,
    pub(crate) zookeeper: zookeeper::ZooKeeperFiles,
}

/// Configuration of `ekiden marathon`.
#[derive(Debug, Clone)]
pub(crate) struct MarathonNode {
    pub(crate) process: ProcessFlags,
    pub(crate) marathon: MarathonFlags,
    /// `--master`, which is required here.
    pub(crate) master: MasterAddress,
}

/// The validated flags, plus messages about them that are held back until logging is set up.
#[derive(Debug)]
pub(crate) struct Read<T> {
    pub(crate) flags: Box<T>,
    pub(crate) tls: Box<TlsFlags>,
    effective_values: Vec<String>,
    warnings: Vec<String>,
}

impl<T> Read<T> {
    /// Logs each effective value with its source, and one warning for each flag that has no effect. Returns the flags.
    pub(crate) fn logged(self) -> T {
        for line in &self.effective_values {
            info!("{line}");
        }
        for warning in &self.warnings {
            warn!("{warning}");
        }
        *self.flags
    }
}

/// Why the program does not start.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Stop {
    /// Help or version text that was requested.
    Answer(String),
    /// All problems found in the flags.
    Problems(Vec<String>),
}

/// Reads the flags of `ekiden master` from all sources.
pub(crate) fn master(sources: &Sources) -> Result<Read<MasterNode>, Stop> {
    read(&MASTER, sources, |layers| {
        let mesos = MasterFlags::read(&mut layers.reader(0));
        let marathon = MarathonFlags::read(&mut layers.reader(1));
        let mut zookeeper =
            zookeeper::read(&layers.root, &mut layers.problems, &mut layers.warnings);
        layers.problems.extend(mesos.iter().flat_map(MasterFlags::problems));
        layers.problems.extend(marathon.iter().flat_map(MarathonFlags::problems));
        layers.warnings.extend(marathon.iter().flat_map(MarathonFlags::warnings));
        let mut mesos = mesos?;
        mesos.settle_timeouts(|name| layers.is_given(0, name));
        topology::replace_wildcard(&mesos, &mut zookeeper);
        let learnt = Topology::learnt(&mesos);
        // A joined master that has lost its data must not found a cluster, which would have no accounts.
        mesos.join |= learnt.is_some();
        let topology =
            learnt.unwrap_or_else(|| Topology::new(&mesos, &zookeeper, &mut layers.problems));
        layers.warnings.extend(topology.warning());
        mesos.quorum.get_or_insert(topology.quorum());
        Some(MasterNode { mesos, marathon: marathon?, topology, zookeeper })
    })
}

/// Reads the flags of `ekiden agent` from all sources.
pub(crate) fn agent(sources: &Sources) -> Result<Read<AgentFlags>, Stop> {
    read(&AGENT, sources, |layers| {
        let mut flags = AgentFlags::read(&mut layers.reader(0))?;
        if let Some(node) = flags.node_dir.clone().map(NodeFolder::at) {
            layers.replace_by_node_dir(
                "cluster_secret_file",
                &mut flags.cluster_secret_file,
                node.secret_file(),
            );
        }
        layers.problems.extend(flags.problems());
        layers.warnings.extend(flags.warnings());
        Some(flags)
    })
}

/// Reads the flags of `ekiden marathon` from all sources.
pub(crate) fn marathon(sources: &Sources) -> Result<Read<MarathonNode>, Stop> {
    read(&MARATHON, sources, |layers| {
        let process = ProcessFlags::read(&mut layers.reader(0));
        let marathon = MarathonFlags::read(&mut layers.reader(0))?;
        layers.problems.extend(marathon.problems());
        layers.warnings.extend(marathon.warnings());
        if marathon.master.is_none() {
            let problem = "`--master` is missing: give `zk://HOST:2181/mesos` or `HOST:PORT`";
            layers.problems.push(problem.to_owned());
        }
        Some(MarathonNode { process: process?, master: marathon.master.clone()?, marathon })
    })
}

fn read<T>(
    program: &'static Program,
    sources: &Sources,
    parse: impl FnOnce(&mut Layers) -> Option<T>,
) -> Result<Read<T>, Stop> {
    if let Some(answer) = help::help_or_version(program, &sources.args) {
        return Err(Stop::Answer(answer));
    }
    let mut layers = Layers::read(program, sources);
    let security_problems = security::problems(&layers, &layers.variables);
    layers.problems.extend(security_problems);
    let flags = parse(&mut layers);
    match flags.zip(TlsFlags::read(&mut layers.reader(0))) {
        Some((flags, tls)) if layers.problems.is_empty() => Ok(Read {
            flags: Box::new(flags),
            tls: Box::new(tls),
            effective_values: layers.effective_values(),
            warnings: layers.warnings,
        }),
        Some(_) | None => Err(Stop::Problems(layers.problems)),
    }
}

/// The values that `/flags` shows: the effective settings and the listen address. If Ekiden ignores a flag, `/flags`
/// shows the value that matches Ekiden's actual behaviour.
pub(crate) fn shown(
    program: &Program,
    supported: &impl FlagSet,
    listen: IpAddr,
) -> BTreeMap<String, String> {
    let ip = ("ip".to_owned(), listen.to_string());
    let unsupported = program.groups[0].flags().filter(|flag| flag.state != State::Works);
    let unsupported =
        unsupported.filter_map(|flag| Some((flag.name.to_owned(), flag.default?.to_owned())));
    unsupported.chain(supported.shown()).chain(tls::installed()).chain([ip]).collect()
}

#[cfg(test)]
mod tests;
