//! Compares two ways to fetch the `/state` of a large, busy cluster: from the master, and from nginx serving the same
//! bytes. Also measures how much these reads slow down writes.
//!
//! A hundred tasks change every second. While apps are posted, the readers stand for other machines, so they get only
//! processor time that nobody else wants.

mod connection;
mod nginx;

use std::net::SocketAddrV4;
use std::process::Command;
use std::thread;
use std::time::Duration;

use anyhow::{Context as _, Result, anyhow, ensure};
use end2end::nodes::Nodes;
use tokio::time::Instant;

use self::connection::Connection;
use self::nginx::Nginx;
use crate::fleet::{self, Master, messages};
use crate::{Row, client, middle};

const AGENTS: usize = 1_000;
const TASKS_EACH: usize = 20;
const CHANGE_INTERVAL: Duration = Duration::from_millis(10);
const READERS: usize = 20;
/// Number of rounds. Each round measures every configuration in turn, so that changes in machine load and app count
/// affect all configurations equally.
const ROUNDS: usize = 5;
const READ_DURATION: Duration = Duration::from_millis(1_200);
const POST_DURATION: Duration = Duration::from_secs(3);
const BETWEEN_POSTS: Duration = Duration::from_millis(8);

pub(crate) async fn rows() -> Result<Vec<Row>> {
    ensure!(
        fleet::raise_file_limit()? >= AGENTS,
        "too few open files for {AGENTS} agents; raise `ulimit -Hn`"
    );
    let nodes = Nodes::prepare()?;
    let master = Master::start(&nodes).await?;
    let (mesos, marathon) = (master.mesos, master.marathon);
    let registrations = messages::registrations(0..AGENTS, TASKS_EACH, TASKS_EACH)?;
    let (mut links, _) = master.admit(&registrations).await?;
    master.ensure_metric("master/tasks_running", AGENTS * TASKS_EACH).await?;
    let start = Instant::now();
    let body = client::request(&mesos.to_string(), "GET", "/state", "").await?;
    let first = Row {
        what: format!("the first `/state` with {} tasks", AGENTS * TASKS_EACH),
        ours: format!("{} ms", start.elapsed().as_millis()),
        floor: format!("{} KiB", body.len() >> 10),
    };
    let nginx = Nginx::start(*mesos.ip(), &body).await?;
    let (servers, sendfile) = ([mesos, nginx.copying, nginx.sendfile], nginx.sendfile);
    let measuring = tokio::task::spawn_blocking(move || {
        anyhow::Ok(vec![
            first,
            compare_reads(servers, 1, 3.0)?,
            compare_reads(servers, READERS, 1.5)?,
            compare_posts(marathon, mesos, sendfile)?,
        ])
    });
    let (mut tick, mut changes) = (tokio::time::interval(CHANGE_INTERVAL), 0_usize);
    while !measuring.is_finished() {
        changes += 1;
        // A prime stride scatters the changes over all tasks.
        let task = changes * 7_919 % (AGENTS * TASKS_EACH);
        let (agent, slot) = (task / TASKS_EACH, task % TASKS_EACH);
        links[agent].send(messages::change(agent, slot, changes))?;
        tick.tick().await;
    }
    // The last few updates may still be in flight.
    master.ensure_metric("master/valid_status_updates", changes * 99 / 100).await?;
    measuring.await?
}

fn compare_reads(servers: [SocketAddrV4; 3], clients: usize, goal: f64) -> Result<Row> {
    let mut samples: [Vec<f64>; 3] = Default::default();
    for _ in 0..ROUNDS {
        for (server, samples) in servers.into_iter().zip(&mut samples) {
            let end = Instant::now() + READ_DURATION;
            let readers = (0..clients).map(|_| thread::spawn(move || read(server, end)));
            samples.extend(join(readers.collect())?);
        }
    }
    let [ours, copying, sendfile] = samples.map(|all| all.iter().sum::<f64>() / all.len() as f64);
    Ok(Row {
        what: format!("`/state` while 100 tasks a second change, mean with {clients} reading"),
        ours: format!("{ours:.1} ms"),
        floor: format!(
            "nginx: {copying:.1} ms, {:.2} x; with sendfile: {sendfile:.1} ms, {:.2} x; goal {goal} x",
            ours / copying,
            ours / sendfile
        ),
    })
}

fn compare_posts(marathon: SocketAddrV4, mesos: SocketAddrV4, nginx: SocketAddrV4) -> Result<Row> {
    let (mut connection, mut apps) = (Connection::open(marathon)?, 0);
    let mut samples: [Vec<f64>; 3] = Default::default();
    let loads = [(mesos, 0), (mesos, READERS), (nginx, READERS)];
    for _ in 0..ROUNDS {
        for ((server, clients), samples) in loads.into_iter().zip(&mut samples) {
            let end = Instant::now() + POST_DURATION;
            let readers =
                (0..clients).map(|_| remote_reader(server, end)).collect::<Result<_>>()?;
            while Instant::now() < end {
                apps += 1;
                let app = format!(
                    r#"{{"id":"app-{apps}","cmd":"true","instances":0,"portDefinitions":[]}}"#
                );
                let request = connection::request(marathon, "POST /v2/apps", &app);
                samples.push(connection.time(&request)?);
                thread::park_timeout(BETWEEN_POSTS);
            }
            join(readers)?;
        }
    }
    ensure!(samples.iter().all(|all| !all.is_empty()), "starting the readers left no time to post");
    let [(base, idle), (loaded, ours), (_, nginx)] = samples.map(|mut all| {
        all.sort_by(f64::total_cmp);
        let p99 = all[all.len() * 99 / 100];
        (p99, format!("{p99:.1} ms (median {:.1}, {} posts)", middle(&all), all.len()))
    });
    Ok(Row {
        what: format!("POST of an app while {READERS} clients read `/state`, p99"),
        ours: format!("{ours}, {:.2} x", loaded / base),
        floor: format!("idle: {idle}; goal 2 x; while they read from nginx: {nginx}"),
    })
}

type Reader = thread::JoinHandle<Result<Vec<f64>>>;

/// Starts a thread that keeps reading `/state`. It runs at idle priority, because a real remote client would not
/// compete with the server for CPU time.
fn remote_reader(server: SocketAddrV4, end: Instant) -> Result<Reader> {
    let (sender, receiver) = std::sync::mpsc::channel();
    let reader = thread::spawn(move || {
        sender.send(rustix::thread::gettid().as_raw_nonzero().to_string())?;
        read(server, end)
    });
    let status = Command::new("chrt").args(["--idle", "--pid", "0"]).arg(receiver.recv()?).status();
    let status = status.context("cannot run `chrt`; install util-linux")?;
    ensure!(status.success(), "`chrt` could not lower the priority of a reader");
    Ok(reader)
}

/// Reads `/state` over and over until `end`, and returns the milliseconds that each request took.
fn read(server: SocketAddrV4, end: Instant) -> Result<Vec<f64>> {
    let request = connection::request(server, "GET /state", "");
    let (mut connection, mut samples) = (Connection::open(server)?, Vec::new());
    while Instant::now() < end {
        samples.push(connection.time(&request)?);
    }
    Ok(samples)
}

fn join(readers: Vec<Reader>) -> Result<Vec<f64>> {
    let mut samples = Vec::new();
    for reader in readers {
        samples.extend(reader.join().map_err(|_| anyhow!("a reader panicked"))??);
    }
    Ok(samples)
}
