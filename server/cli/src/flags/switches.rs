//! Flags of `ekiden agents`, `ekiden maintenance` and `ekiden roles`.

use std::collections::BTreeMap;

use clap::{Args, Subcommand};
use host::duration::FlagDuration;

use super::{Format, Target};

// This enum and the `Args` structs below have no doc comments, because clap would show such comments as the help text
// of the parent command.
#[derive(Debug, Subcommand)]
pub enum SwitchCommand {
    /// Lists, drains, deactivates and removes agents.
    Agents {
        #[command(subcommand)]
        command: AgentsCommand,
        #[command(flatten)]
        target: Target,
    },
    /// Plans maintenance windows, and takes machines down and up.
    Maintenance {
        #[command(subcommand)]
        command: MaintenanceCommand,
        #[command(flatten)]
        target: Target,
    },
    /// Shows whether the balancers, name servers and webhooks can do their work.
    Consumers {
        #[command(subcommand)]
        command: ConsumersCommand,
        #[command(flatten)]
        target: Target,
    },
    /// Lists the roles of frameworks, and sets their weights and quotas.
    Roles {
        #[command(subcommand)]
        command: RolesCommand,
        #[command(flatten)]
        target: Target,
    },
}

/// What to do with the balancers, name servers and webhooks.
#[derive(Debug, Subcommand)]
pub enum ConsumersCommand {
    /// Shows each with its problem, if it has one.
    List(Format),
    /// Takes a balancer or name server off the list, after its machine has gone for good.
    Forget {
        /// Its name in the list.
        name: String,
    },
}

/// What to do with the agents.
#[derive(Debug, Subcommand)]
pub enum AgentsCommand {
    /// Shows every agent with its state.
    List(Format),
    /// Stops offering an agent's resources, moves Marathon's instances off the agent, and kills its other tasks.
    Drain {
        #[command(flatten)]
        name: AgentName,
        /// Limits how long each task may take to stop, such as `30secs`.
        #[arg(long = "max_grace_period", value_name = "DURATION")]
        max_grace_period: Option<FlagDuration>,
        /// Marks the agent gone once it is empty. That cannot be undone.
        #[arg(long = "mark_gone")]
        mark_gone: bool,
        /// Waits until the agent is empty.
        #[arg(long)]
        wait: bool,
    },
    /// Ends a drain and offers the agent's resources again. Tasks that have left do not move back.
    CancelDrain(AgentName),
    /// Stops offering an agent. Its tasks keep running.
    Deactivate(AgentName),
    /// Offers a deactivated or drained agent again.
    Reactivate(AgentName),
    /// Declares that an agent will never return. That cannot be undone.
    Gone {
        #[command(flatten)]
        name: AgentName,
        /// Shuts the agent down even if it is connected and runs tasks.
        #[arg(long)]
        force: bool,
    },
}

#[derive(Debug, Args)]
pub struct AgentName {
    /// The agent's id, host name or IP address.
    pub agent: String,
}

/// What to do with the maintenance schedule.
#[derive(Debug, Subcommand)]
pub enum MaintenanceCommand {
    /// Shows every machine that has a maintenance window.
    List(Format),
    /// Adds a maintenance window, and asks frameworks to vacate the machines before the window starts.
    Add {
        #[command(flatten)]
        names: MachineNames,
        /// `now`, a delay such as `+2hrs`, or a time with its offset from UTC such as `2030-01-12 22:00+01:00`.
        #[arg(long, value_name = "TIME")]
        start: String,
        /// How long the window lasts, such as `90mins`. By default it has no end.
        #[arg(long)]
        duration: Option<FlagDuration>,
    },
    /// Removes machines from the schedule. The machines must not be down.
    Cancel(MachineNames),
    /// Shuts down the agents on scheduled machines and keeps those agents out of the cluster. This kills their tasks.
    Down(MachineNames),
    /// Lets the agents on the given machines rejoin the cluster, and removes the machines from the schedule.
    Up(MachineNames),
}

#[derive(Debug, Args)]
pub struct MachineNames {
    /// A host name, an IP address, `HOST/IP`, or the id of an agent.
    #[arg(required = true, value_name = "MACHINE")]
    pub machines: Vec<String>,
}

/// What to do with the roles.
#[derive(Debug, Subcommand)]
pub enum RolesCommand {
    /// Shows every role, its weight, the resources that it uses or is offered, and its quota.
    List(Format),
    /// Sets a role's share of the cluster relative to other roles.
    Weight {
        /// The role's name.
        role: String,
        /// A positive number. Roles start with 1.
        #[arg(allow_negative_numbers = true, value_parser = positive_number)]
        weight: f64,
    },
    /// Sets what is kept free for a top-level role, the most that it gets, or both.
    #[command(group = clap::ArgGroup::new("bounds").required(true).multiple(true))]
    Quota {
        /// The role's name.
        role: String,
        /// Replaces the guarantees: `cpus:2,mem:4096`, with memory and disk in MiB. An empty value removes them.
        #[arg(long, group = "bounds", value_parser = amounts)]
        guarantee: Option<BTreeMap<String, f64>>,
        /// Replaces the limits, in the same form.
        #[arg(long, group = "bounds", value_parser = amounts)]
        limit: Option<BTreeMap<String, f64>>,
        /// Also if the cluster is too small for the guarantees, or the role is already beyond a limit.
        #[arg(long)]
        force: bool,
    },
    /// Removes a role's guarantees and limits.
    RemoveQuota {
        /// The role's name.
        role: String,
    },
}

fn amounts(text: &str) -> Result<BTreeMap<String, f64>, String> {
    let mut all = BTreeMap::new();
    for part in text.split([',', ';']).map(str::trim).filter(|part| !part.is_empty()) {
        let (name, amount) = part.split_once([':', '=']).unwrap_or_default();
        let amount = amount.trim().parse::<f64>().ok().filter(|it| it.is_finite() && *it >= 0.0);
        let amount = amount.ok_or_else(|| {
            format!("`{part}` is not a resource with a number, such as cpus:2 or mem:4096 (in MiB)")
        })?;
        if all.insert(name.trim().to_owned(), (amount * 1_000.0).round() / 1_000.0).is_some() {
            return Err(format!("`{name}` is listed twice"));
        }
    }
    Ok(all)
}

fn positive_number(text: &str) -> Result<f64, String> {
    let number = text.parse::<f64>().ok().filter(|number| number.is_finite() && *number > 0.0);
    number.ok_or_else(|| "expected a positive number, such as 2 or 0.5".to_owned())
}
