//! Measures how long a three-master cluster is unavailable when a leader is killed, partitioned or stopped.

use std::cell::Cell;
use std::time::Duration;

use anyhow::{Context, Result};
use end2end::ensemble::{Ensemble, Fault, Leaders, MASTERS, TIMEOUT, call, get, next};
use runtime::Seeded;
use serde_json::{Value, json};
use tokio::time::{Instant, sleep, timeout};

use crate::{Row, median};

const ROUNDS: usize = 10;
const POLL: Duration = Duration::from_millis(5);
/// Time for a newly started master to become ready to vote, and for the agent to find it.
const SETTLE_TIME: Duration = Duration::from_millis(600);

/// The kinds of master to take down. Each entry has a label and three flags, which say whether the master is the raft
/// leader, the Mesos leader and the Marathon leader.
const VICTIMS: [(&str, [bool; 3]); 4] = [
    ("the raft leader", [true, false, false]),
    ("the Mesos leader", [false, true, false]),
    ("the Marathon leader", [false, false, true]),
    ("the leader of all three", [true, true, true]),
];

struct Bench {
    cluster: Ensemble,
    random: Seeded,
    apps: usize,
}

pub(crate) async fn rows() -> Result<Vec<Row>> {
    let mut bench =
        Bench { cluster: Ensemble::start("noop").await?, random: Seeded::new(1), apps: 0 };
    let mut rows = Vec::new();
    for (fault_name, fault) in [("kill -9 of", Fault::Kill), ("link cut of", Fault::CutLink)] {
        for (victim_name, roles) in VICTIMS {
            let (mut ours, mut floor) = (Vec::new(), Vec::new());
            for _ in 0..ROUNDS {
                let victim = bench.arrange(roles).await?;
                floor.push(bench.launch(next(victim), Instant::now()).await?);
                let start = Instant::now();
                bench.cluster.inject(fault, victim).await?;
                ours.push(bench.launch(next(victim), start).await?);
            }
            let floor = format!("without a fault {}; goal 1 s, at worst 2 s", median(floor));
            rows.push(Row {
                what: format!("{fault_name} {victim_name}, until the next app runs"),
                ours: median(ours),
                floor,
            });
        }
    }
    let (mut stops, mut restarts) = (Vec::new(), Vec::new());
    for _ in 0..ROUNDS {
        let victim = bench.arrange([true; 3]).await?;
        stops.push(longest_gap(next(victim), bench.cluster.inject(Fault::Stop, victim)).await?);
        restarts.push(bench.rolling_restart().await?);
    }
    for (what, gaps, goal) in [
        ("planned stop of the leader of all three", stops, 100),
        ("rolling restart", restarts, 300),
    ] {
        rows.push(Row {
            what: format!("{what}, longest gap between writes"),
            ours: median(gaps),
            floor: format!("goal {goal} ms"),
        });
    }
    Ok(rows)
}

impl Bench {
    /// Forces leader changes until one master's leaderships match `roles`, and returns that master's number. `roles`
    /// says whether the master must lead raft, Mesos and Marathon, in that order.
    async fn arrange(&mut self, roles: [bool; 3]) -> Result<usize> {
        loop {
            let Leaders { raft, mesos, marathon } = self.cluster.heal().await?;
            match MASTERS
                .into_iter()
                .find(|master| [raft == *master, mesos == *master] == roles[..2])
            {
                Some(victim) if (marathon == victim) == roles[2] => {
                    // Add jitter, so that the fault does not always hit at the same point in the heartbeat interval.
                    sleep(SETTLE_TIME + Duration::from_millis(self.random.next_u64() % 100)).await;
                    if self.cluster.leaders().await? == (Leaders { raft, mesos, marathon }) {
                        return Ok(victim);
                    }
                }
                Some(_) => drop(call(marathon, 8080, "DELETE", "/v2/leader", &Value::Null).await),
                None => {
                    self.cluster
                        .inject(Fault::Stop, MASTERS[usize::try_from(self.random.next_u64() % 3)?])
                        .await?
                }
            }
        }
    }

    /// Creates an app through `master`, and returns the milliseconds from `start` until its task runs.
    async fn launch(&mut self, master: usize, start: Instant) -> Result<f64> {
        self.apps += 1;
        let (path, app) = (
            format!("/v2/apps/a{}?force=true", self.apps),
            json!({"cmd": "true", "cpus": 0.01, "mem": 16}),
        );
        let launched = async {
            while call(master, 8080, "PUT", &path, &app).await.is_err() {
                sleep(POLL).await;
            }
            while !get(master, 8080, &path).await.is_ok_and(|it| it["app"]["tasksRunning"] == 1) {
                sleep(POLL).await;
            }
        };
        timeout(TIMEOUT, launched).await.with_context(|| self.cluster.logs())?;
        Ok(start.elapsed().as_secs_f64() * 1e3)
    }

    async fn rolling_restart(&mut self) -> Result<f64> {
        self.cluster.heal().await?;
        let mut longest = 0.0_f64;
        for master in MASTERS {
            let restart = async {
                self.cluster.inject(Fault::Stop, master).await?;
                self.cluster.heal().await.map(drop)
            };
            longest = longest.max(longest_gap(next(master), restart).await?);
        }
        Ok(longest)
    }
}

/// Keeps writing through `master` while `event` runs. Returns the longest gap, in milliseconds, between successful
/// writes.
async fn longest_gap(master: usize, event: impl Future<Output = Result<()>>) -> Result<f64> {
    let is_over = Cell::new(false);
    let writing = async {
        let (mut last, mut longest) = (Instant::now(), Duration::ZERO);
        loop {
            let (was_over, app) =
                (is_over.get(), json!({"cmd": format!("echo '{last:?}'"), "instances": 0}));
            if call(master, 8080, "PUT", "/v2/apps/writes?force=true", &app).await.is_ok() {
                longest = longest.max(std::mem::replace(&mut last, Instant::now()).elapsed());
                if was_over {
                    return longest.as_secs_f64() * 1e3;
                }
            }
        }
    };
    let (outcome, gap) = tokio::join!(
        async { event.await.inspect(|()| is_over.set(true)) },
        timeout(TIMEOUT, writing)
    );
    outcome.and(gap.context("writes did not resume"))
}
