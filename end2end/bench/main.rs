//! `cargo xtask bench`: measures typical operations and compares each with a baseline from the same run.
//!
//! Prints one Markdown table, along with a description of the machine and its load. `end2end/bench/README.md` lists the
//! results. A result that misses its goal does not make the run fail. Arguments select which [`Journey`]s to run;
//! `swarm=N` runs the comparison with Docker Swarm once, with at most N containers.
#![forbid(unsafe_code)]

mod app_list;
mod client;
mod commands;
mod consoles;
mod disk_latency;
mod engine;
mod executors;
mod failover;
mod find;
mod first_visit;
mod fleet;
mod generated_data;
mod groups;
mod jobs;
mod journeys;
mod log_tail;
mod logs;
mod lost_containers;
mod machine;
mod network;
mod open_tab;
mod placement;
mod pods;
mod reregister;
mod restarts;
mod spark;
mod starts;
mod state;
mod swarm;
mod terminal;
mod upgrade;
mod volumes;
mod zookeeper;

use anyhow::{Context as _, Result};

/// One row of the table.
struct Row {
    what: String,
    ours: String,
    floor: String,
}

/// A benchmark that can be run on its own.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Journey {
    NoOp,
    Docker,
    Pods,
    Agent,
    LogTail,
    Losses,
    /// The comparison with Docker Swarm. If a container limit is given, only one round is run.
    Swarm(Option<usize>),
    Commands,
    Executors,
    Spark,
    Master,
    State,
    Reregister,
    Groups,
    Failover,
    Bundle,
    Consoles,
    OpenTab,
    Logs,
    Terminal,
    Placement,
    Find,
    AppList,
    Network,
    Volumes,
    /// This benchmark runs only when it is named on the command line, because it needs an older build to upgrade from.
    Upgrade,
    /// The comparison with Apache ZooKeeper, which prints separate tables instead of adding rows to the main table.
    ZooKeeper,
}

impl Journey {
    const ALL: [Self; 26] = [
        Self::NoOp,
        Self::Docker,
        Self::Pods,
        Self::Agent,
        Self::LogTail,
        Self::Losses,
        Self::Swarm(None),
        Self::Commands,
        Self::Executors,
        Self::Spark,
        Self::Master,
        Self::State,
        Self::Reregister,
        Self::Groups,
        Self::Failover,
        Self::Bundle,
        Self::Consoles,
        Self::OpenTab,
        Self::Logs,
        Self::Terminal,
        Self::Placement,
        Self::Find,
        Self::AppList,
        Self::Network,
        Self::Volumes,
        Self::ZooKeeper,
    ];

    const fn name(self) -> &'static str {
        match self {
            Self::NoOp => "no-op",
            Self::Docker => "docker",
            Self::Pods => "pods",
            Self::Agent => "agent",
            Self::LogTail => "log-tail",
            Self::Losses => "losses",
            Self::Swarm(_) => "swarm",
            Self::Commands => "commands",
            Self::Executors => "executors",
            Self::Spark => "spark",
            Self::Master => "master",
            Self::State => "state",
            Self::Reregister => "reregister",
            Self::Groups => "groups",
            Self::Failover => "failover",
            Self::Bundle => "bundle",
            Self::Consoles => "consoles",
            Self::OpenTab => "open-tab",
            Self::Logs => "logs",
            Self::Terminal => "terminal",
            Self::Placement => "placement",
            Self::Find => "find",
            Self::AppList => "app-list",
            Self::Network => "network",
            Self::Volumes => "volumes",
            Self::Upgrade => "upgrade",
            Self::ZooKeeper => "zookeeper",
        }
    }

    async fn measure(self) -> Result<Vec<Row>> {
        match self {
            Self::NoOp => journeys::no_op_launches().await,
            Self::Docker => starts::rows().await,
            Self::Pods => pods::rows().await,
            Self::Agent => journeys::agent_restart().await,
            Self::LogTail => log_tail::latency().await,
            Self::Losses => lost_containers::replacements().await,
            Self::Swarm(max_containers) => swarm::comparison(max_containers).await,
            Self::Commands => commands::launches().await,
            Self::Executors => executors::rows().await,
            Self::Spark => spark::rows().await,
            Self::Master => restarts::master().await,
            Self::State => state::rows().await,
            Self::Reregister => reregister::rows().await,
            Self::Groups => groups::rows().await,
            Self::Failover => failover::rows().await,
            Self::Bundle => first_visit::bytes().await,
            Self::Consoles => consoles::rows().await,
            Self::OpenTab => Box::pin(open_tab::rows()).await,
            Self::Logs => Box::pin(logs::rows()).await,
            Self::Terminal => Box::pin(terminal::rows()).await,
            Self::Placement => Box::pin(placement::rows()).await,
            Self::Find => Box::pin(find::rows()).await,
            Self::AppList => Box::pin(app_list::rows()).await,
            Self::Network => Box::pin(network::rows()).await,
            Self::Volumes => Box::pin(volumes::rows()).await,
            Self::Upgrade => upgrade::rows().await,
            Self::ZooKeeper => zookeeper::print_tables().await.map(|()| Vec::new()),
        }
    }
}

/// The benchmarks named on the command line, or all of them.
fn chosen(names: impl Iterator<Item = String>) -> Result<Vec<Journey>> {
    let chosen: Vec<Journey> = names
        .map(|name| {
            if let Some(max_containers) = name.strip_prefix("swarm=") {
                return Ok(Journey::Swarm(Some(max_containers.parse()?)));
            }
            if name == Journey::Upgrade.name() {
                return Ok(Journey::Upgrade);
            }
            let journey = Journey::ALL.into_iter().find(|journey| journey.name() == name);
            journey.with_context(|| {
                format!(
                    "unknown benchmark `{name}`; the benchmarks are {}",
                    Journey::ALL.map(Journey::name).join(", ")
                )
            })
        })
        .collect::<Result<_>>()?;
    Ok(if chosen.is_empty() { Journey::ALL.to_vec() } else { chosen })
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<()> {
    if std::env::args().nth(1).as_deref() == Some(executors::executor::ARGUMENT) {
        return executors::executor::run();
    }
    let journeys = chosen(std::env::args().skip(1))?;
    let before = machine::load()?;
    let mut rows = Vec::new();
    for journey in journeys {
        rows.extend(
            journey.measure().await.with_context(|| format!("could not measure {journey:?}"))?,
        );
    }
    if rows.is_empty() {
        return Ok(());
    }
    let after = machine::load()?;
    let mut table = format!(
        "Machine: {}; load {before} before and {after} after.\n\n| journey | ours | floor, same run |\n|---|---|---|\n",
        machine::description()?
    );
    for Row { what, ours, floor } in rows {
        table += &format!("| {what} | {ours} | {floor} |\n");
    }
    say(&table)
}

fn say(text: &str) -> Result<()> {
    use std::io::Write as _;
    Ok(writeln!(std::io::stdout(), "{text}")?)
}

fn middle(samples: &[f64]) -> f64 {
    let mut sorted = samples.to_vec();
    sorted.sort_by(f64::total_cmp);
    sorted[sorted.len() / 2]
}

/// Median and range of the samples, in milliseconds.
fn median(mut samples: Vec<f64>) -> String {
    samples.sort_by(f64::total_cmp);
    let middle = samples[samples.len() / 2];
    match (samples.first(), samples.last()) {
        (Some(min), Some(max)) if samples.len() > 1 => {
            format!("{middle:.1} ms ({min:.1}-{max:.1}, {} rounds)", samples.len())
        }
        _ => format!("{middle:.1} ms"),
    }
}
