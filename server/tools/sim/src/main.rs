//! `sim --seeds A..B` runs many seeds and prints those that fail. `sim --seed N` replays one seed and prints its trace
//! if it fails. To switch a bug on, put `--bug NAME` before either option. If the first argument is `consensus`, only
//! the masters are simulated. If it is `zookeeper`, the masters and ZooKeeper clients are simulated. With `copies`, an app's
//! volumes are copied, moved and restored. With `pods`, two of the three apps are pods. With `names`, they are on the
//! cluster's network. With `every-agent`, two run on every agent. With `content`, images are uploaded and
//! swept. With `apps`, there are only plain apps. Without such a word, the seed chooses among jobs, volumes, pods
//! and the network.
#![expect(clippy::print_stdout, reason = "a command-line tool prints to stdout")]

use std::process::ExitCode;

use sim::{Bug, Failure, Mounting, Options, Report, run_with_mounting};

type Simulation = fn(u64, Options) -> Result<Report, Box<Failure>>;

/// Seeds to run by default.
const SEEDS: std::ops::Range<u64> = 0..2_000;

fn main() -> ExitCode {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let args: Vec<&str> = arguments.iter().map(String::as_str).collect();
    let (run, args): (Simulation, _) = match args.as_slice() {
        ["consensus", rest @ ..] => (sim::consensus::run, rest),
        ["zookeeper", rest @ ..] => (sim::consensus::run_with_clients, rest),
        ["alerts", rest @ ..] => (sim::consensus::run_with_alerts, rest),
        ["borrower", rest @ ..] => {
            (|seed, options| Ok(sim::run_with_borrower(seed, options)?.0), rest)
        }
        ["copies", rest @ ..] => (|seed, options| Ok(sim::run_with_copies(seed, options)?.0), rest),
        ["host-path", rest @ ..] => {
            (|seed, options| Ok(run_with_mounting(Mounting::HostPath, seed, options)?.0), rest)
        }
        ["own-volumes", rest @ ..] => {
            (|seed, options| Ok(run_with_mounting(Mounting::OwnVolumes, seed, options)?.0), rest)
        }
        ["folder", rest @ ..] => {
            (|seed, options| Ok(run_with_mounting(Mounting::Folder, seed, options)?.0), rest)
        }
        ["operator", rest @ ..] => {
            (|seed, options| Ok(sim::run_with_operator(seed, options)?.0), rest)
        }
        ["content", rest @ ..] => {
            (|seed, options| Ok(sim::run_with_content(seed, options)?.0), rest)
        }
        ["jobs", rest @ ..] => (|seed, options| Ok(sim::run_with_jobs(seed, options)?.0), rest),
        ["projects", rest @ ..] => {
            (|seed, options| Ok(sim::run_with_projects(seed, options)?.0), rest)
        }
        ["pods", rest @ ..] => (|seed, options| Ok(sim::run_with_pods(seed, options)?.0), rest),
        ["names", rest @ ..] => (|seed, options| Ok(sim::run_with_disks(seed, options)?.0), rest),
        ["ports", rest @ ..] => (|seed, options| Ok(sim::run_with_ports(seed, options)?.0), rest),
        ["losses", rest @ ..] => (|seed, options| Ok(sim::run_with_losses(seed, options)?.0), rest),
        ["protections", rest @ ..] => (sim::run_with_protections, rest),
        ["ties", rest @ ..] => (|seed, options| Ok(sim::run_with_ties(seed, options)?.0), rest),
        ["replicas", rest @ ..] => {
            (|seed, options| Ok(sim::run_with_replicas(seed, options)?.0), rest)
        }
        ["endings", rest @ ..] => {
            (|seed, options| Ok(sim::run_with_endings(seed, options)?.0), rest)
        }
        ["every-agent", rest @ ..] => {
            (|seed, options| Ok(sim::run_on_every_agent(seed, options)?.0), rest)
        }
        ["autoscale", rest @ ..] => {
            (|seed, options| Ok(sim::run_with_autoscale(seed, options)?.0), rest)
        }
        ["apps", rest @ ..] => (sim::run, rest),
        args => (|seed, options| Ok(sim::run_mixed(seed, options)?.0), args),
    };
    let (bug, args) = match args {
        ["--bug", name, rest @ ..] => match Bug::ALL.iter().find(|bug| format!("{bug:?}") == *name)
        {
            Some(bug) => (Some(*bug), rest),
            None => return usage(),
        },
        args => (None, args),
    };
    let options = Options { bug, traces: false };
    match args {
        [] => run_seeds(run, SEEDS, options),
        ["--seeds", range] => match parse_range(range) {
            Some(seeds) => run_seeds(run, seeds, options),
            None => usage(),
        },
        ["--seed", seed] => match seed.parse() {
            Ok(seed) => replay(run, seed, options),
            Err(_) => usage(),
        },
        _ => usage(),
    }
}

fn usage() -> ExitCode {
    let bugs = Bug::ALL.map(|bug| format!("{bug:?}")).join(", ");
    println!(
        "usage: sim [consensus | zookeeper | alerts | apps | copies | operator | host-path | own-volumes | folder | borrower | pods | names | ports | protections | ties | replicas | losses | endings | every-agent | autoscale | jobs | projects | content] [--bug NAME] [--seeds A..B | --seed N]; available bugs: {bugs}"
    );
    ExitCode::FAILURE
}

fn parse_range(text: &str) -> Option<std::ops::Range<u64>> {
    let (from, to) = text.split_once("..")?;
    Some(from.parse().ok()?..to.parse().ok()?)
}

fn run_seeds(run: Simulation, seeds: std::ops::Range<u64>, options: Options) -> ExitCode {
    let (mut failed, mut events, mut slowest) = (0_u64, 0, (std::time::Duration::ZERO, 0));
    let count = seeds.end.saturating_sub(seeds.start);
    for seed in seeds {
        match run(seed, options) {
            Ok(report) => {
                events += report.events;
                slowest = slowest.max((report.healing, seed));
            }
            Err(failure) => {
                failed += 1;
                println!("{failure}");
            }
        }
    }
    let (healing, seed) = slowest;
    println!(
        "{failed} of {count} seeds failed; {events} events; the slowest recovery took {} s (seed {seed})",
        healing.as_secs()
    );
    if failed == 0 { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}

fn replay(run: Simulation, seed: u64, options: Options) -> ExitCode {
    match run(seed, Options { traces: true, ..options }) {
        Ok(report) => {
            println!(
                "seed {seed} passed: {} events, settled {} s after the last fault",
                report.events,
                report.healing.as_secs()
            );
            ExitCode::SUCCESS
        }
        Err(failure) => {
            for line in &failure.trace {
                println!("{line}");
            }
            println!("{failure}");
            ExitCode::FAILURE
        }
    }
}
