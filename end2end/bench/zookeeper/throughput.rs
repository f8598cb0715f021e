//! Operations per second, and the servers' CPU time per get.

use std::time::Duration;

use anyhow::{Context, Result};
use end2end::zookeeper::Kind;
use tokio::task::spawn_blocking;
use tokio::time::Instant;

use super::generator::{Generator, Load, Operation};
use super::{Goal, usage, with_servers};

/// The operations to measure. `Create` comes last because it grows the tree. A faster server ends up with a larger
/// tree, which would skew any later measurement.
const OPERATIONS: [(&str, Operation); 5] = [
    ("gets", Operation::Get),
    ("sets", Operation::Set),
    ("multis (check, 2 sets)", Operation::Multi),
    ("watches (get, set, event)", Operation::Watch),
    ("creates", Operation::Create),
];
const IN_FLIGHT: [usize; 3] = [1, 64, 1_000];
const TIME_PER_ROUND: Duration = Duration::from_millis(900);
pub(super) const ROUNDS: usize = 5;

struct Figures {
    per_second: f64,
    /// CPU time per operation, summed over all servers and excluding the JVM's JIT compiler threads.
    server_micros: f64,
    /// CPU usage of the load generator. A value near 100% means that the bottleneck is the generator, not the servers.
    generator_percent: f64,
    /// CPU usage of the JVM's JIT compiler. A high value means that the warm-up was too short.
    compiler_percent: f64,
}

pub(super) async fn table(count: usize) -> Result<String> {
    let ours = measure(Kind::Ekiden, count).await?;
    let apache = measure(Kind::Apache, count).await?;
    let title = if count == 1 { "1 server".to_owned() } else { format!("{count} servers") };
    let mut rates = format!(
        "| {title} | in flight | Ekiden | ZooKeeper | ratio | goal | generator, % of a core | JIT, % of a core |\n|---|--:|--:|--:|--:|---|--:|--:|\n"
    );
    let mut costs = String::new();
    for ((name, load), (ours, apache)) in rows().zip(ours.iter().zip(&apache)) {
        let Load { operation, in_flight, .. } = load;
        let goal = Goal::AtLeast(match (operation, in_flight) {
            (Operation::Get, _) => 1.2,
            (_, 1) if count == 1 => 1.0,
            (_, 1) => 1.1,
            _ => 1.5,
        });
        rates += &format!(
            "| {name} | {in_flight} | {:.0}/s | {:.0}/s | {} | {:.0} / {:.0} | {:.0} |\n",
            ours.per_second,
            apache.per_second,
            goal.cells(ours.per_second / apache.per_second),
            ours.generator_percent,
            apache.generator_percent,
            apache.compiler_percent
        );
        if operation == Operation::Get {
            let (ours, apache) = (ours.server_micros, apache.server_micros);
            let cells = Goal::AtMost(0.5).cells(ours / apache);
            costs += &format!(
                "| server CPU per get | {in_flight} | {ours:.1} µs | {apache:.1} µs | {cells} | | |\n"
            );
        }
    }
    Ok(format!("{rates}{costs}"))
}

pub(super) fn rows() -> impl Iterator<Item = (&'static str, Load)> {
    OPERATIONS.into_iter().flat_map(|(name, operation)| {
        IN_FLIGHT.map(|in_flight| {
            // Limit the number of creates, because on a fast machine the tree would otherwise reach `--tree_max_bytes`.
            let max_operations =
                if operation == Operation::Create { 300_000 / ROUNDS } else { usize::MAX };
            (name, Load { operation, in_flight, max_operations, max_time: TIME_PER_ROUND })
        })
    })
}

async fn measure(kind: Kind, count: usize) -> Result<Vec<Figures>> {
    // JIT warm-up takes longer when several JVMs share a machine. Ekiden has no JIT compiler to warm up.
    let warm_up_time = Duration::from_secs(match (kind, std::env::var("EKIDEN_BENCH_WARM_UP")) {
        (Kind::Ekiden, _) => 2,
        (Kind::Apache, Ok(seconds)) => seconds.parse().with_context(|| {
            format!("EKIDEN_BENCH_WARM_UP must be a number of seconds, but is `{seconds}`")
        })?,
        (Kind::Apache, Err(_)) if count == 1 => 20,
        (Kind::Apache, Err(_)) => 45,
    });
    with_servers(kind, count, async |servers| {
        let (addresses, pids) = (servers.addresses(), servers.pids());
        spawn_blocking(move || {
            let generator = Generator::connect(&addresses)?;
            warm_up(&generator, warm_up_time)?;
            rows().map(|(_, load)| measure_row(&generator, &pids, load)).collect()
        })
        .await?
    })
    .await
}

/// Warms up the servers by running every workload in turn. All workloads are needed, because the JVM discards compiled
/// code when it sees a new kind of request.
pub(super) fn warm_up(generator: &Generator, time: Duration) -> Result<()> {
    let start = Instant::now();
    while start.elapsed() < time {
        for (_, mut load) in rows() {
            load.max_time = Duration::from_millis(150);
            if load.operation == Operation::Create {
                // Limit the number of znodes created during warm-up. A large tree would slow down snapshots during the
                // measurement.
                load.max_operations = 1_000;
            }
            generator.run(load)?;
        }
    }
    Ok(())
}

/// The round with the median rate.
fn measure_row(generator: &Generator, pids: &[u32], load: Load) -> Result<Figures> {
    let mut rounds =
        (0..ROUNDS).map(|_| measure_round(generator, pids, load)).collect::<Result<Vec<_>>>()?;
    rounds.sort_by(|a, b| a.per_second.total_cmp(&b.per_second));
    Ok(rounds.swap_remove(ROUNDS / 2))
}

fn measure_round(generator: &Generator, pids: &[u32], load: Load) -> Result<Figures> {
    let (compiler_before, before) = (usage::compiler_cpu(pids)?, usage::cpu(pids)?);
    let outcome = generator.run(load)?;
    let server_cpu: Duration = usage::cpu_since(pids, &before)?.into_iter().sum();
    let compiler_cpu = usage::compiler_cpu(pids)?.saturating_sub(compiler_before);
    let operations = outcome.operations as f64;
    Ok(Figures {
        per_second: operations / outcome.elapsed.as_secs_f64(),
        server_micros: server_cpu.saturating_sub(compiler_cpu).as_secs_f64() * 1e6 / operations,
        generator_percent: outcome.own_cpu.div_duration_f64(outcome.elapsed) * 100.0,
        compiler_percent: compiler_cpu.div_duration_f64(outcome.elapsed) * 100.0,
    })
}
