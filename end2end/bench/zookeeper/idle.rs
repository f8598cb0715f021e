//! The CPU time that a server spends on sessions that only ping.

use std::time::Duration;

use anyhow::Result;
use end2end::zookeeper::{Kind, Servers};
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use tokio::time::{Instant, interval};

use super::connection::Connection;
use super::{packets, usage, verdict, with_servers};

const SESSIONS: usize = 1_000;
const TIMEOUT_MS: i32 = 10_000;
/// The Java and C clients ping after a third of the time-out.
const PING_PERIOD: Duration = Duration::from_millis(TIMEOUT_MS as u64 / 3);
const WARM_UP_ROUNDS: usize = 10;
/// Three rounds of pings take ten seconds. The kernel counts CPU time in 10 ms ticks, so a ten-second measurement has a
/// resolution of 0.1 % of a core.
const MEASURED_ROUNDS: usize = 3;

pub(super) async fn table() -> Result<String> {
    // The usual soft limit of 1,024 open files is too tight.
    let limit = getrlimit(Resource::Nofile);
    setrlimit(Resource::Nofile, Rlimit { current: limit.maximum, ..limit })?;
    let mut table = format!(
        "| {SESSIONS} idle sessions | servers | Ekiden | ZooKeeper | ratio | goal |\n|---|--:|--:|--:|--:|---|\n"
    );
    for count in [1, 3] {
        let ours = with_servers(Kind::Ekiden, count, percent_of_a_core).await?;
        let apache = with_servers(Kind::Apache, count, percent_of_a_core).await?;
        table += &format!(
            "| CPU of the busiest server | {count} | {ours:.1} % | {apache:.1} % | {:.2} | < 1 % of a core {} |\n",
            ours / apache,
            verdict(ours < 1.0)
        );
    }
    Ok(table)
}

async fn percent_of_a_core(servers: &Servers) -> Result<f64> {
    let (sessions, pids, ping) = (open_sessions(servers)?, servers.pids(), packets::ping());
    for _ in 0..WARM_UP_ROUNDS {
        ping_all(&sessions)?;
    }
    // Spread the pings evenly over time. Real clients are not synchronised, so each of their pings wakes the server
    // separately, and the benchmark should do the same.
    let mut pace = interval(PING_PERIOD / u32::try_from(SESSIONS)?);
    let (start, before) = (Instant::now(), usage::cpu(&pids)?);
    for session in sessions.iter().cycle().take(MEASURED_ROUNDS * SESSIONS) {
        pace.tick().await;
        session.call(&ping)?;
    }
    let busiest = usage::cpu_since(&pids, &before)?.into_iter().max().unwrap_or_default();
    Ok(busiest.div_duration_f64(start.elapsed()) * 100.0)
}

fn open_sessions(servers: &Servers) -> Result<Vec<Connection>> {
    let (mut sessions, mut pinged) = (Vec::new(), Instant::now());
    for address in servers.addresses().into_iter().cycle().take(SESSIONS) {
        sessions.push(Connection::open(address, TIMEOUT_MS)?);
        // Ping the sessions opened so far. On a slow disk, they would otherwise expire before the rest are open.
        if pinged.elapsed() > PING_PERIOD {
            ping_all(&sessions)?;
            pinged = Instant::now();
        }
    }
    Ok(sessions)
}

fn ping_all(sessions: &[Connection]) -> Result<()> {
    let ping = packets::ping();
    sessions.iter().try_for_each(|session| session.call(&ping).map(drop))
}
