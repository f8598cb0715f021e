//! Benchmarks Ekiden's ZooKeeper service against Debian's Apache ZooKeeper, using the same load generator.
//!
//! Only one product runs at a time. `EKIDEN_BENCH_PARTS=one,three,memory,idle` selects parts, for profiling.
//! `EKIDEN_BENCH_WARM_UP=SECONDS` sets how long the JVM warms up before its throughput is measured.

mod connection;
mod earlier;
mod generator;
mod idle;
mod memory;
mod packets;
mod throughput;
pub(crate) mod usage;

use anyhow::{Context, Result, bail};
use end2end::zookeeper::{Kind, Servers};

use crate::{earlier_program, machine, say};

const ALL_PARTS: &str = "one,three,memory,idle";
const SETTINGS: [&str; 2] = ["forceSync=yes", "maxClientCnxns=2000"];

/// A part of the benchmark that can be run separately and prints one table.
#[derive(Debug, Clone, Copy)]
enum Part {
    Throughput { servers: usize },
    Memory,
    Idle,
}

impl Part {
    fn parse(name: &str) -> Result<Self> {
        Ok(match name {
            "one" => Self::Throughput { servers: 1 },
            "three" => Self::Throughput { servers: 3 },
            "memory" => Self::Memory,
            "idle" => Self::Idle,
            _ => bail!("unknown part `{name}` in EKIDEN_BENCH_PARTS; the parts are {ALL_PARTS}"),
        })
    }
}

/// Prints each table as soon as it has been measured.
pub(crate) async fn print_tables() -> Result<()> {
    let names = std::env::var("EKIDEN_BENCH_PARTS").unwrap_or_else(|_| ALL_PARTS.to_owned());
    let parts: Vec<Part> = names.split(',').map(Part::parse).collect::<Result<_>>()?;

    for part in parts {
        let table = match part {
            Part::Throughput { servers } => match earlier_program() {
                Some(program) => earlier::table(&program, servers).await?,
                None => throughput::table(servers).await?,
            },
            Part::Memory => memory::tables().await?,
            Part::Idle => idle::table().await?,
        };
        say(&format!("{table}\nLoad afterwards: {}.\n", machine::load()?))?;
    }
    Ok(())
}

/// Runs `measure` on fresh servers. If it fails, the error includes the last lines of the servers' logs.
async fn with_servers<T>(
    kind: Kind,
    count: usize,
    measure: impl AsyncFnOnce(&Servers) -> Result<T>,
) -> Result<T> {
    let servers = Servers::start_for_benchmark(kind, count, &SETTINGS).await?;
    measure(&servers)
        .await
        .with_context(|| format!("the run against {kind:?} failed{}", servers.logs()))
}

/// The target ratio of Ekiden's result to Apache ZooKeeper's.
#[derive(Debug, Clone, Copy)]
enum Goal {
    AtLeast(f64),
    AtMost(f64),
}

impl Goal {
    /// The cells of the columns "ratio" and "goal".
    fn cells(self, ratio: f64) -> String {
        match self {
            Self::AtLeast(goal) => format!("{ratio:.2} | ≥ {goal:.1} {}", verdict(ratio >= goal)),
            Self::AtMost(goal) => format!("{ratio:.2} | ≤ {goal:.1} {}", verdict(ratio <= goal)),
        }
    }
}

fn verdict(holds: bool) -> &'static str {
    if holds { "holds" } else { "**missed**" }
}
