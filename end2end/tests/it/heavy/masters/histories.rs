//! Clients read and write one label through all masters while masters fail. The history of these operations must be
//! linearizable.

use std::cell::{Cell, RefCell};
use std::time::Duration;

use end2end::linearizability::{Operation, check};
use futures_util::future::join_all;
use tokio::time::{Instant, interval, timeout};

use super::*;

/// Number of writes that must succeed during each fault.
const WRITES: usize = 20;

struct Recorder {
    started_at: Instant,
    last_value: Cell<u64>,
    acknowledged: Cell<usize>,
    history: RefCell<Vec<Operation>>,
    /// The same history of operations, as a buggy client would have recorded it. Whenever a master cannot answer, the
    /// buggy client reports the last value that it read. The test uses this history to show that the linearizability
    /// check detects stale reads.
    with_cache: RefCell<Vec<Operation>>,
}

impl Recorder {
    fn record(&self, operation: Operation) {
        self.history.borrow_mut().push(operation);
        self.with_cache.borrow_mut().push(operation);
    }

    async fn write(&self, master: usize) {
        let (value, start) =
            (self.last_value.replace(self.last_value.get() + 1), self.started_at.elapsed());
        let change = json!({"labels": {"value": value.to_string()}});
        let is_stored =
            call(master, 8080, "PUT", "/v2/apps/register?force=true", &change).await.is_ok();
        self.acknowledged.update(|count| count + usize::from(is_stored));
        self.record(Operation {
            is_write: true,
            value,
            start,
            end: if is_stored { self.started_at.elapsed() } else { Duration::MAX },
        });
    }

    async fn read(&self, master: usize, cache: &mut Option<u64>) {
        let start = self.started_at.elapsed();
        let app = timeout(Duration::from_secs(1), get(master, 8080, "/v2/apps/register")).await;
        let read =
            |value| Operation { is_write: false, value, start, end: self.started_at.elapsed() };
        match app.ok().and_then(|app| app.ok()?["app"]["labels"]["value"].as_str()?.parse().ok()) {
            Some(value) => self.record(read(*cache.insert(value))),
            None => self.with_cache.borrow_mut().extend(cache.map(read)),
        }
    }

    async fn client(&self, master: usize, is_writer: bool, is_over: &Cell<bool>) {
        let (mut pace, mut cache) =
            (interval(Duration::from_millis(if is_writer { 60 } else { 20 })), None);
        pace.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
        while !is_over.get() {
            pace.tick().await;
            if is_writer { self.write(master).await } else { self.read(master, &mut cache).await }
        }
    }

    /// Injects every fault at least once, and keeps injecting faults until `time` has passed.
    async fn inject_faults(&self, cluster: &mut Ensemble, time: Duration) -> Result<()> {
        for (round, fault) in Fault::ALL.into_iter().cycle().enumerate() {
            let (leaders, cycle) = (cluster.heal().await?, round / Fault::ALL.len());
            if cycle > 0 && self.started_at.elapsed() >= time {
                break;
            }
            cluster
                .inject(fault, [leaders.marathon, leaders.raft, leaders.mesos][cycle % 3])
                .await?;
            let goal = self.acknowledged.get() + WRITES;
            let written = until("writes continue", TIMEOUT, async || {
                (self.acknowledged.get() >= goal).then_some(()).context("too few writes")
            });
            written.await.with_context(|| format!("{fault:?}: {}", cluster.logs()))?;
        }
        Ok(())
    }
}

/// Set `EKIDEN_HISTORY_SECONDS` to run this test for longer.
#[tokio::test]
async fn histories_are_linearizable_and_stale_reads_would_be_detected() -> Result<()> {
    let seconds = std::env::var("EKIDEN_HISTORY_SECONDS").map_or(Ok(0), |text| text.parse())?;
    let mut cluster = Ensemble::start("noop").await?;
    put(1, "register", &sleeper(0)).await?;
    let (last_value, acknowledged, history, with_cache) = Default::default();
    let (recorder, is_over) = (
        Recorder { started_at: Instant::now(), last_value, acknowledged, history, with_cache },
        Cell::new(false),
    );
    let clients = MASTERS.into_iter().flat_map(|master| {
        [true, false].map(|is_writer| recorder.client(master, is_writer, &is_over))
    });
    let faults = async {
        let outcome = recorder.inject_faults(&mut cluster, Duration::from_secs(seconds)).await;
        is_over.set(true);
        outcome
    };
    tokio::join!(faults, join_all(clients)).0?;
    let history = recorder.history.take();
    println!("{} operations, {} acknowledged writes", history.len(), recorder.acknowledged.get());
    check(&history).map_err(anyhow::Error::msg)?;
    ensure!(check(&recorder.with_cache.take()).is_err(), "the planted bug was not found");
    Ok(())
}
