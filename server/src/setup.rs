//! `ekiden init`, `join` and `leave`: make this machine a part of a cluster, and undo that.
//!
//! They write the ordinary settings files, and read them with the code of the services themselves.
//!
//! Invariant: nothing on the machine changes before all checks have passed, and an interrupted command can be run again.

mod address;
mod checks;
mod exchange;
mod founding;
mod init;
mod install;
mod join;
mod journal;
mod leave;
pub(crate) mod machine;
mod origin;
mod settings;
pub(crate) mod standing;
mod units;

use std::collections::BTreeSet;
use std::fmt::Display;
use std::io::Write as _;
use std::net::IpAddr;
use std::process::ExitCode;

use anyhow::{Result, ensure};
use clap::{Args, Subcommand};
use wire::machines::Service;

use self::machine::Machine;

/// The commands that set this machine up.
#[derive(Debug, Subcommand)]
pub(crate) enum SetupCommand {
    /// Founds a cluster on this machine, with TLS and an operator's account, and prints how others join it.
    #[command(
        after_help = "Examples:\n  ekiden init\n  ekiden init --lb --dns --name cluster.example.com\n  ekiden init --ip 10.0.0.1 --no-agent\n  ekiden init --from s3:s3.example.com/backups --environment s3.env --key-file recovery.key"
    )]
    Init {
        #[command(flatten)]
        wishes: Wishes,
        #[command(flatten)]
        origin: origin::OriginFlags,
        #[command(flatten)]
        network: founding::NetworkFlags,
    },
    /// Makes this machine a part of a cluster.
    #[command(
        after_help = "Examples:\n  ekiden join TOKEN@10.0.0.1\n  ekiden join TOKEN@10.0.0.1 --master\n  ekiden join TOKEN@10.0.0.1 --no-agent --lb"
    )]
    Join {
        /// From `ekiden init` or `ekiden token create`. HOST may be any master.
        // Parsed later, because clap would print a mistyped secret.
        #[arg(value_name = "TOKEN@HOST", env = "EKIDEN_JOIN", hide_env_values = true)]
        invitation: String,
        /// Also runs a master. Needs a token for masters.
        #[arg(long)]
        master: bool,
        #[command(flatten)]
        wishes: Wishes,
    },
    /// Moves this machine's tasks away, and undoes its `join` or `init`. Its data is kept.
    #[command(after_help = "Examples:\n  ekiden leave\n  ekiden leave --force")]
    Leave {
        /// Kills the tasks, and leaves even if no master answers or this is the last one.
        #[arg(long)]
        force: bool,
    },
}

// What the machine is to be. Not a doc comment, because clap would show it as the command's help.
#[derive(Debug, Clone, Default, Args)]
pub(crate) struct Wishes {
    /// Runs no tasks on this machine.
    #[arg(long, alias = "no_agent")]
    no_agent: bool,
    /// Also runs a load balancer. Needs HAProxy.
    #[arg(long)]
    lb: bool,
    /// Also runs a name server.
    #[arg(long)]
    dns: bool,
    /// This machine's address in the cluster, and then the only one that it listens on. By default, its routes decide.
    #[arg(long)]
    ip: Option<IpAddr>,
    /// A further name or address under which people reach this master, for its certificate. Can be repeated.
    #[arg(long = "name", value_name = "NAME", value_delimiter = ',')]
    names: Vec<String>,
    /// Opens this master's ZooKeeper, port 2181, to other machines. That port has neither accounts nor TLS.
    #[arg(long, alias = "open_zookeeper")]
    open_zookeeper: bool,
}

impl Wishes {
    fn services(&self, has_master: bool) -> Result<BTreeSet<Service>> {
        ensure!(
            has_master || (self.names.is_empty() && !self.open_zookeeper),
            "--name and --open-zookeeper are for a master; add --master, or leave them out"
        );
        let wanted = Service::ALL.into_iter().zip([has_master, !self.no_agent, self.lb, self.dns]);
        let services: BTreeSet<_> =
            wanted.filter_map(|(it, is_wanted)| is_wanted.then_some(it)).collect();
        ensure!(
            !services.is_empty(),
            "with --no-agent, nothing would run here; add --master, --lb or --dns"
        );
        Ok(services)
    }
}

#[tokio::main]
pub(crate) async fn run(command: SetupCommand) -> ExitCode {
    host::private::by_default();
    match Box::pin(carry_out(command)).await {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            tell(format_args!("error: {error:#}"));
            ExitCode::FAILURE
        }
    }
}

async fn carry_out(command: SetupCommand) -> Result<()> {
    let machine = Machine::this()?;
    let _only_one = machine.claim()?;
    match command {
        SetupCommand::Init { wishes, origin, network } => {
            Box::pin(init::run(&machine, &wishes, &origin, network)).await
        }
        SetupCommand::Join { invitation, master, wishes } => {
            let invitation = invitation.parse().map_err(anyhow::Error::msg)?;
            Box::pin(join::run(&machine, invitation, &wishes.services(master)?, &wishes)).await
        }
        SetupCommand::Leave { force } => Box::pin(leave::run(&machine, force)).await,
    }
}

/// Prints a result. The work goes on if nobody reads it.
fn print(text: impl Display) {
    let _ = writeln!(std::io::stdout(), "{text}");
}

/// Reports progress or a problem.
fn tell(text: impl Display) {
    let _ = writeln!(std::io::stderr(), "{text}");
}

fn listed(services: &BTreeSet<Service>) -> String {
    services.iter().map(|it| it.name()).collect::<Vec<_>>().join(", ")
}
