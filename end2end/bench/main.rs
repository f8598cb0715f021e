//! `cargo xtask bench`: measures typical operations and compares each with a baseline from the same run.
//!
//! Prints Markdown tables, along with a description of the machine and its load. `server/docs/figures.md` lists the
//! results. A result that misses its goal does not make the run fail. Arguments select which [`Journey`]s to run;
//! `swarm=N` runs the comparison with Docker Swarm once, with at most N containers, and `soak=N` and
//! `false-alarms=N` last N minutes.
#![forbid(unsafe_code)]

mod app_list;
mod autoscale;
mod client;
mod commands;
mod compose;
mod consoles;
mod contest;
mod disk_latency;
mod engine;
mod executors;
mod failover;
mod find;
mod first_visit;
mod fleet;
mod front_door;
mod generated_data;
mod groups;
mod idle_agents;
mod jobs;
mod journeys;
mod log_tail;
mod logs;
mod lost_containers;
mod lost_machines;
mod machine;
mod network;
mod open_tab;
mod placement;
mod pods;
mod project_page;
mod release;
mod reregister;
mod restarts;
mod soak;
mod spark;
mod starts;
mod state;
mod swarm;
mod terminal;
mod upgrade;
mod volumes;
mod zookeeper;

use std::path::PathBuf;

use anyhow::{Context as _, Result};
use futures_util::future::LocalBoxFuture;
use futures_util::{FutureExt as _, TryFutureExt as _};

/// One row of the table.
struct Row {
    what: String,
    ours: String,
    floor: String,
}

/// A benchmark that has not begun.
type Journey = LocalBoxFuture<'static, Result<Vec<Row>>>;

/// These need another program or half an hour, so they run only when they are named.
const ON_REQUEST: [&str; 5] = ["false-alarms", "nomad", "soak", "upgrade", "upgrade-hosts"];

/// All benchmarks by name. `size` follows the name after `=`.
fn all(size: Option<usize>) -> Vec<(&'static str, Journey)> {
    vec![
        ("no-op", journeys::no_op_launches().boxed_local()),
        ("floors", contest::floors().boxed_local()),
        ("nomad", contest::with_nomad().boxed_local()),
        ("docker", starts::rows().boxed_local()),
        ("pods", pods::rows().boxed_local()),
        ("agent", journeys::agent_restart().boxed_local()),
        ("log-tail", log_tail::latency().boxed_local()),
        ("losses", lost_machines::rows().boxed_local()),
        ("false-alarms", lost_machines::false_alarms::rows(size).boxed_local()),
        ("removals", lost_containers::replacements().boxed_local()),
        ("swarm", swarm::comparison(size).boxed_local()),
        ("commands", commands::launches().boxed_local()),
        ("executors", executors::rows().boxed_local()),
        ("spark", spark::rows().boxed_local()),
        ("master", restarts::master().boxed_local()),
        ("state", state::rows().boxed_local()),
        ("reregister", reregister::rows().boxed_local()),
        ("idle-agents", idle_agents::rows().boxed_local()),
        ("groups", groups::rows().boxed_local()),
        ("failover", failover::rows().boxed_local()),
        ("bundle", first_visit::bytes().boxed_local()),
        ("consoles", consoles::rows().boxed_local()),
        ("open-tab", open_tab::rows().boxed_local()),
        ("logs", logs::rows().boxed_local()),
        ("terminal", terminal::rows().boxed_local()),
        ("placement", placement::rows().boxed_local()),
        ("find", find::rows().boxed_local()),
        ("app-list", app_list::rows().boxed_local()),
        ("network", network::rows().boxed_local()),
        ("volumes", volumes::rows().boxed_local()),
        ("release", release::rows().boxed_local()),
        ("compose", compose::rows().boxed_local()),
        ("autoscale", autoscale::rows().boxed_local()),
        ("front-door", front_door::rows().boxed_local()),
        ("proxies", front_door::proxies::rows().boxed_local()),
        ("wake", front_door::wake::rows().boxed_local()),
        ("upgrade", upgrade::rows().boxed_local()),
        ("upgrade-hosts", upgrade::hosts::rows().boxed_local()),
        ("soak", soak::rows(size).boxed_local()),
        ("zookeeper", zookeeper::print_tables().map_ok(|()| Vec::new()).boxed_local()),
    ]
}

/// The benchmarks named on the command line, or else the usual ones.
fn chosen(arguments: &[String]) -> Result<Vec<(&'static str, Journey)>> {
    if arguments.is_empty() {
        return Ok(all(None).into_iter().filter(|(name, _)| !ON_REQUEST.contains(name)).collect());
    }
    let find = |argument: &String| {
        let (wanted, size) = match argument.split_once('=') {
            Some((name @ ("false-alarms" | "swarm" | "soak"), size)) => {
                (name, Some(size.parse().with_context(|| format!("`{name}=` needs a number"))?))
            }
            Some(_) | None => (argument.as_str(), None),
        };
        all(size).into_iter().find(|(name, _)| *name == wanted).with_context(|| {
            let names = Vec::from_iter(all(None).into_iter().map(|(name, _)| name)).join(", ");
            format!("unknown benchmark `{wanted}`; the benchmarks are {names}")
        })
    };
    arguments.iter().map(find).collect()
}

/// The version of Ekiden to compare with, or to upgrade from.
fn earlier_program() -> Option<PathBuf> {
    std::env::var_os(xtask::bench::EARLIER).map(PathBuf::from)
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<()> {
    if std::env::args().nth(1).as_deref() == Some(executors::executor::ARGUMENT) {
        return executors::executor::run();
    }
    let journeys = chosen(&Vec::from_iter(std::env::args().skip(1)))?;
    say(&format!("Machine: {}.\n", machine::description()?))?;
    for (name, journey) in journeys {
        let before = machine::load()?;
        let rows = journey.await.with_context(|| format!("could not measure `{name}`"))?;
        if !rows.is_empty() {
            say(&format!("| `{name}` | ours | peer or floor, same run |\n|---|---|---|"))?;
        }
        for Row { what, ours, floor } in rows {
            say(&format!("| {what} | {ours} | {floor} |"))?;
        }
        say(&format!("\nLoad {before} before and {} after.\n", machine::load()?))?;
    }
    Ok(())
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
fn median(samples: Vec<f64>) -> String {
    spread(&samples, "ms")
}

fn spread(samples: &[f64], unit: &str) -> String {
    let (middle, rounds) = (middle(samples), samples.len());
    let [min, max] = [f64::min, f64::max].map(|pick| samples.iter().copied().fold(middle, pick));
    let digits = if middle < 10.0 { 2 } else { 1 };
    match rounds {
        1 => format!("{middle:.digits$} {unit}"),
        _ => format!("{middle:.digits$} {unit} ({min:.digits$}-{max:.digits$}, {rounds} rounds)"),
    }
}
