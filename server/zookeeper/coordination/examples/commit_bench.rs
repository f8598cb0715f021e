//! Measures node start-up time, and compares commit latency with a plain `fdatasync` on the same disk.
//!
//! Usage: `commit_bench [FOLDER] [WRITES] [ENTRIES]`. Prints a Markdown table. Every write is 300 bytes. The baseline
//! ("floor") overwrites zero-filled space, as the raft log does, and its samples are interleaved with the commits.
#![expect(
    clippy::cast_precision_loss,
    clippy::disallowed_methods,
    clippy::print_stdout,
    reason = "a benchmark reads the clock and prints its results"
)]

use std::collections::VecDeque;
use std::error::Error;
use std::fs::File;
use std::net::TcpListener;
use std::os::unix::fs::FileExt as _;
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

use bytes::Bytes;
use coordination::{
    Config, Election, Leadership, Node, NodeId, Role, SNAPSHOT_LOG_BYTES, Session, Tcp,
};
use futures_util::future::try_join_all;
use model::{RecordWrite, Timestamp};

type Outcome<T = ()> = Result<T, Box<dyn Error>>;

const BYTES: usize = 300;
/// Number of commands in one batch. Each command writes a record.
const BATCH: usize = 1_000;

fn main() -> Outcome {
    let mut arguments = std::env::args().skip(1);
    let folder = arguments.next().unwrap_or_else(|| ".".to_owned());
    let writes = arguments.next().map_or(Ok(500), |count| count.parse())?;
    let entries = arguments.next().map_or(Ok(100_000), |count| count.parse())?;
    let folder = tempfile::tempdir_in(folder)?;
    tokio::runtime::Builder::new_multi_thread()
        .worker_threads(2)
        .enable_all()
        .build()?
        .block_on(measure(folder.path(), writes, entries))
}

/// Sorted samples.
struct Samples(Vec<Duration>);

impl Samples {
    fn of(mut samples: Vec<Duration>) -> Self {
        samples.sort_unstable();
        Self(samples)
    }

    /// The latency at the given quantile, in milliseconds.
    fn at(&self, per_mille: usize) -> f64 {
        let sample = self.0.get(self.0.len() * per_mille / 1_000);
        sample.map_or(0.0, |sample| sample.as_secs_f64() * 1e3)
    }

    fn p50(&self) -> f64 {
        self.at(500)
    }

    fn text(&self) -> String {
        let (p50, p99) = (self.p50(), self.at(990));
        format!("p50 {p50:.2} ms, p99 {p99:.2} ms ({} writes)", self.0.len())
    }
}

fn row(what: &str, ours: &str, floor: &str) {
    println!("| {what} | {ours} | {floor} |");
}

/// The baseline for the benchmark: a zero-filled file that is written and synced like the log, but without the log's
/// overhead.
struct Plain {
    file: File,
    offset: u64,
}

impl Plain {
    fn create(folder: &Path, writes: usize) -> Outcome<Self> {
        let file = File::create(folder.join("plain"))?;
        file.write_all_at(&vec![0; writes * 512 + 512], 0)?;
        file.sync_all()?;
        Ok(Self { file, offset: 0 })
    }

    fn write(&mut self) -> Outcome<Duration> {
        let start = Instant::now();
        self.file.write_all_at(&[1; BYTES], self.offset)?;
        self.file.sync_data()?;
        self.offset += 304;
        Ok(start.elapsed())
    }
}

/// Starts a node in the folder and prints how long it took to become the leader.
async fn start_timed(folder: &Path, name: &str, snapshot_log_bytes: u64) -> Outcome<Node> {
    let config = Config::new(NodeId(1), folder, || Timestamp::from_millis(0));
    let start = Instant::now();
    let node = Node::start(Config { snapshot_log_bytes, ..config }).await?;
    row(name, &format!("{} ms", start.elapsed().as_millis()), "");
    Ok(node)
}

fn record(index: usize) -> RecordWrite {
    RecordWrite::put(format!("/bench/{}", index % 10_000), vec![1; BYTES])
}

async fn measure(folder: &Path, writes: usize, entries: usize) -> Outcome {
    println!("| commits | ours | floor, same run |\n|---|---|---|");
    let data = folder.join("node");
    let node = start_timed(&data, "first start, leading", SNAPSHOT_LOG_BYTES).await?;
    let session = node.session();
    let leadership = session.campaign(Election::Mesos, Bytes::new()).await?;
    one_proposer(folder, &session, &leadership, writes).await?;
    for proposers in [64, 1_024] {
        many_proposers(&session, &leadership, proposers, writes * 4).await?;
    }
    drop(leadership);
    node.shutdown().await;
    three_voters(folder, writes).await?;
    restarts(&folder.join("log"), "with the log alone", u64::MAX, entries).await?;
    restarts(&folder.join("snapshot"), "with a snapshot", 4 << 20, entries).await
}

/// Alternates between commits and plain disk syncs, which serve as the baseline, so that background load affects both
/// measurements equally. Also measures batches, where a single log entry holds many commands.
async fn one_proposer(
    folder: &Path,
    session: &Session,
    leadership: &Leadership,
    writes: usize,
) -> Outcome {
    let mut plain = Plain::create(folder, writes)?;
    let (mut floor, mut commits, mut batches) = (Vec::new(), Vec::new(), Vec::new());
    for index in 0..writes {
        floor.push(plain.write()?);
        let start = Instant::now();
        session.write(&leadership.fence, vec![record(index)]).await?;
        commits.push(start.elapsed());
        if index % 20 == 0 {
            let batch = (0..BATCH).map(record).collect();
            let start = Instant::now();
            session.write(&leadership.fence, batch).await?;
            batches.push(start.elapsed());
        }
    }
    let (floor, commits, batches) =
        (Samples::of(floor), Samples::of(commits), Samples::of(batches));
    let goal = 2.0 * floor.p50() + 0.2;
    row(
        "a commit, one proposer",
        &commits.text(),
        &format!("fdatasync {}; goal 2 x p50 + 0.2 ms = {goal:.2} ms", floor.text()),
    );
    row(
        &format!("{BATCH} records in one commit, as a driver writes them for as many commands"),
        &format!("{}, {:.1} x one commit", batches.text(), batches.p50() / commits.p50()),
        "goal 20 x one commit",
    );
    Ok(())
}

/// Three nodes in this process, which talk over TCP and share one disk.
async fn three_voters(folder: &Path, writes: usize) -> Outcome {
    let (mut listeners, mut masters) = (Vec::new(), coordination::Masters::new());
    for node in (1..=3).map(NodeId) {
        let listener = TcpListener::bind("127.0.0.1:0")?;
        masters.insert(node, listener.local_addr()?.to_string());
        listeners.push((node, listener));
    }
    let nodes = try_join_all(listeners.into_iter().map(|(node, listener)| {
        Node::start(Config {
            network: Some(Arc::new(Tcp::new(listener, None))),
            address: masters[&node].clone(),
            masters: masters.clone(),
            ..Config::new(node, folder.join(node.to_string()), Timestamp::default)
        })
    }))
    .await?;
    let members = nodes[0]
        .cluster()
        .members()
        .wait_for(|all| all.iter().filter(|it| it.role.votes()).count() == 3)
        .await?
        .clone();
    for (role, name) in [(Role::Leader, "the raft leader"), (Role::Follower, "a follower")] {
        let session = nodes
            [members.iter().position(|it| it.role == role).ok_or("a role is missing")?]
        .session();
        let leadership = session.campaign(Election::Mesos, Bytes::new()).await?;
        let (mut plain, mut floor, mut commits) =
            (Plain::create(folder, writes)?, Vec::new(), Vec::new());
        for index in 0..writes {
            // Pause before the baseline write. A commit needs only two of the three voters, so the third may still be
            // syncing the last entry to disk, which would slow down the baseline write.
            tokio::time::sleep(Duration::from_millis(1)).await;
            floor.push(plain.write()?);
            let start = Instant::now();
            session.write(&leadership.fence, vec![record(index)]).await?;
            commits.push(start.elapsed());
        }
        let floor = Samples::of(floor);
        let goal = format!(
            "fdatasync {}; goal 3 x p50 + 0.3 ms = {:.2} ms",
            floor.text(),
            3.0 * floor.p50() + 0.3
        );
        row(
            &format!("a commit of three voters, proposed on {name}"),
            &Samples::of(commits).text(),
            &goal,
        );
    }
    Ok(())
}

async fn many_proposers(
    session: &Session,
    leadership: &Leadership,
    proposers: usize,
    writes: usize,
) -> Outcome {
    let start = Instant::now();
    let per_proposer = writes.div_ceil(proposers);
    let tasks = (0..proposers).map(|proposer| async move {
        let mut samples = Vec::with_capacity(per_proposer);
        for index in 0..per_proposer {
            let start = Instant::now();
            session.write(&leadership.fence, vec![record(proposer + index)]).await?;
            samples.push(start.elapsed());
        }
        Ok::<_, Box<dyn Error>>(samples)
    });
    let samples: Vec<_> = try_join_all(tasks).await?.concat();
    let ms_per_write = start.elapsed().as_secs_f64() * 1e3 / samples.len() as f64;
    let text = Samples::of(samples).text();
    row(
        &format!("commits, {proposers} proposers"),
        &format!("{ms_per_write:.3} ms each, {text}"),
        "",
    );
    Ok(())
}

/// Fills a log, then restarts the node and measures how long that takes.
async fn restarts(
    folder: &Path,
    variant: &str,
    snapshot_log_bytes: u64,
    entries: usize,
) -> Outcome {
    let node = Node::start(Config {
        snapshot_log_bytes,
        ..Config::new(NodeId(1), folder, || Timestamp::from_millis(0))
    })
    .await?;
    let session = node.session();
    let leadership = session.campaign(Election::Mesos, Bytes::new()).await?;
    let mut pending = VecDeque::new();
    for index in 0..entries {
        pending.push_back(session.propose(&leadership.fence, vec![record(index)]).await);
        if pending.len() == 256
            && let Some(write) = pending.pop_front()
        {
            write.await?;
        }
    }
    for write in pending {
        write.await?;
    }
    drop(leadership);
    node.shutdown().await;
    let name = format!("restart, {entries} entries, {variant}");
    start_timed(folder, &name, snapshot_log_bytes).await?.shutdown().await;
    Ok(())
}
