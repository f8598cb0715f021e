//! Benchmark of tasks that do nothing, sent through a custom executor on each of two agents.
//!
//! The framework checkpoints, and its executors answer each LAUNCH with TASK_RUNNING and TASK_FINISHED. Scheduler and
//! executors each speak protobuf over 32 kept-alive connections. The time runs from the first ACCEPT until the last
//! TASK_FINISHED is acknowledged, and each task must finish exactly once. For the floor, the same client makes the four
//! calls of each task to a server that only answers them.
//!
//! The scheduler and the executors are this program. It is built without optimisation and shares the CPUs with the
//! cluster, so it reads and writes only the few protobuf fields that differ between tasks.

mod connections;
pub(crate) mod executor;
mod fields;
mod scheduler;

use std::io::{Read as _, Write as _};
use std::net::{Ipv4Addr, TcpListener, TcpStream};
use std::path::Path;
use std::time::Duration;
use std::{env, fs, thread};

use anyhow::{Context as _, Result, ensure};
use end2end::cluster::Cluster;
use end2end::waiting::until;
use serde_json::Value;
use tokio::task::spawn_blocking;
use tokio::time::Instant;

use self::connections::{CONNECTIONS, Endpoint, Pool};
pub(crate) use self::scheduler::Scheduler;
use crate::{Row, client};

const TASKS: u32 = 10_000;
const AGENTS: u8 = 2;
/// Each agent has room for its executor and a thousand tasks.
const AGENT_RESOURCES: &str = "cpus:11;mem:1256";
const EXECUTOR_RESOURCES: &str = "cpus:1;mem:256";
const TASK_RESOURCES: &str = "cpus:0.01;mem:1";
/// Two updates, and their acknowledgements.
const CALLS_PER_TASK: u32 = 4;
const TIMEOUT: Duration = Duration::from_secs(120);

pub(crate) async fn rows() -> Result<Vec<Row>> {
    let floor = f64::from(TASKS) / spawn_blocking(bare_calls).await??.as_secs_f64();
    let mut cluster = Cluster::prepare(AGENTS, &["--containerizers=mesos"])?;
    cluster.set("MESOS_RESOURCES", AGENT_RESOURCES);
    cluster.run().await?;
    let master = format!("{}:5050", cluster.network().address(1));
    let errors = cluster.data().join("executors.log");
    let command = command(&errors)?;
    let address = master.clone();
    let outcome = spawn_blocking(move || Scheduler::run(&address, &command, TASKS)).await?;
    let (elapsed, agents) = outcome.with_context(|| {
        let errors = fs::read_to_string(errors).unwrap_or_default();
        format!("the executors have written `{errors}`\n{}", cluster.logs())
    })?;
    ensure!(agents == usize::from(AGENTS), "only {agents} agents had tasks");
    until("the master has counted each task once", Duration::from_secs(10), async || {
        let metrics = client::request(&master, "GET", "/metrics/snapshot", "").await?;
        let finished = &serde_json::from_str::<Value>(&metrics)?["master/tasks_finished"];
        ensure!(finished.as_f64() == Some(TASKS.into()), "it has counted {finished}");
        Ok(())
    })
    .await?;
    let rate = f64::from(TASKS) / elapsed.as_secs_f64();
    Ok(vec![Row {
        what: format!(
            "{TASKS} tasks through {AGENTS} custom executors, first ACCEPT to last acknowledged TASK_FINISHED"
        ),
        ours: format!("{rate:.0}/s"),
        floor: format!(
            "goal 2000/s; {CALLS_PER_TASK} bare HTTP calls for each: {floor:.0}/s, {:.2} x",
            rate / floor
        ),
    }])
}

/// The shell command that starts an executor.
pub(crate) fn command(errors: &Path) -> Result<String> {
    let (program, role) = (env::current_exe()?, executor::ARGUMENT);
    Ok(format!("exec '{}' {role} 2>>'{}'", program.display(), errors.display()))
}

/// How long the same client needs for as many calls, if the server does nothing but answer them.
fn bare_calls() -> Result<Duration> {
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
    let endpoint = Endpoint::new(&listener.local_addr()?.to_string(), "/");
    // About the size of an update.
    let request = endpoint.request(&[0; 128]);
    let mut pool = Pool::open(&endpoint)?;
    thread::scope(move |scope| {
        for socket in listener.incoming().take(CONNECTIONS) {
            let (socket, length) = (socket?, request.len());
            scope.spawn(move || answer_calls(socket, length));
        }
        let start = Instant::now();
        for _ in 0..TASKS * CALLS_PER_TASK {
            pool.send(vec![request.clone()])?;
        }
        pool.finish()?;
        Ok(start.elapsed())
    })
}

/// Answers requests of `length` bytes until the client closes the connection.
fn answer_calls(mut socket: TcpStream, length: usize) {
    let mut request = vec![0; length];
    while socket.read_exact(&mut request).is_ok()
        && socket.write_all(b"HTTP/1.1 202 Accepted\r\nContent-Length: 0\r\n\r\n").is_ok()
    {}
}
