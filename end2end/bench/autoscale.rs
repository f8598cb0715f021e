//! How soon an app answers a tenfold load, whether a request fails meanwhile, and what the watching costs.

mod quiet;

use std::time::Duration;

use anyhow::{Result, ensure};
use end2end::balancer::Balancer;
use end2end::cluster::Cluster;
use end2end::crowd::Crowd;
use end2end::waiting::until;
use serde_json::{Value, json};
use tokio::time::{Instant, sleep};

use crate::{Row, client, spread};

const ROUNDS: usize = 5;
const FEW_CLIENTS: usize = 5;
const TARGET: u64 = 10;
/// What ten times [`FEW_CLIENTS`] need.
const NEEDED: u64 = 5;
const TIMEOUT: Duration = Duration::from_secs(60);
const POLL: Duration = Duration::from_millis(25);

pub(crate) async fn rows() -> Result<Vec<Row>> {
    let mut rows = Box::pin(tenfold()).await?;
    rows.extend(Box::pin(quiet::rows()).await?);
    Ok(rows)
}

async fn tenfold() -> Result<Vec<Row>> {
    let cluster = Cluster::start_with(1, &["--containerizers=mesos"]).await?;
    let web = Web(cluster.marathon("").trim_start_matches("http://").to_owned());
    web.put(&Crowd::app()).await?;
    cluster.settled("web", 1).await?;
    let balancer = Balancer::start(&cluster, 100, &[]).await?;
    let (by_hand, by_itself) = (Crowd::new(&balancer), Crowd::new(&balancer));
    until("the balancer serves the app", TIMEOUT, async || by_hand.is_served().await).await?;
    let floor = by_hand.during(web.rounds(&by_hand, true)).await?;
    let rule = json!({"max": 20, "requestsInFlight": TARGET, "scaleDownAfterSeconds": 5});
    web.put(&json!({"autoscale": rule})).await?;
    let ours = by_itself.during(web.rounds(&by_itself, false)).await?;
    let failed = |crowd: &Crowd| {
        let (count, failures) = crowd.tally();
        let first =
            failures.first().map(|it| format!("; the first: {it:.200}")).unwrap_or_default();
        format!("{} of {count}{}", failures.len(), first.replace('\n', " "))
    };
    Ok(vec![
        Row {
            what: format!(
                "requests in flight rise from {FEW_CLIENTS} to {}, until {NEEDED} instances run (goal 10 s)",
                FEW_CLIENTS * 10
            ),
            ours: spread(&ours, "s"),
            floor: format!("scaled by hand at that moment {}", spread(&floor, "s")),
        },
        Row {
            what: "requests that failed on the way up and down (goal 0)".to_owned(),
            ours: failed(&by_itself),
            floor: format!("scaled by hand {}", failed(&by_hand)),
        },
    ])
}

/// The app, at the Marathon with this address.
struct Web(String);

impl Web {
    /// The seconds of each rise.
    async fn rounds(&self, crowd: &Crowd, is_by_hand: bool) -> Result<Vec<f64>> {
        let mut rises = Vec::new();
        for round in 0..ROUNDS {
            crowd.resize(FEW_CLIENTS);
            // A fall ends just after a heartbeat, so the rises would all begin at the same point between two.
            sleep(Duration::from_secs(3).mul_f64(1.0 + round as f64 / ROUNDS as f64)).await;
            let start = Instant::now();
            crowd.resize(FEW_CLIENTS * 10);
            if is_by_hand {
                self.put(&json!({"instances": NEEDED})).await?;
            }
            self.reaches("tasksRunning", |it| it >= NEEDED).await?;
            rises.push(start.elapsed().as_secs_f64());
            self.reaches("tasksHealthy", |it| it >= NEEDED).await?;
            // The new instances get requests before they are stopped again.
            sleep(Duration::from_secs(2)).await;
            crowd.resize(FEW_CLIENTS);
            if is_by_hand {
                self.put(&json!({"instances": 1})).await?;
            }
            self.reaches("tasksRunning", |it| it == 1).await?;
        }
        Ok(rises)
    }

    async fn put(&self, update: &Value) -> Result<()> {
        client::request(&self.0, "PUT", "/v2/apps/web?force=true", &update.to_string())
            .await
            .map(drop)
    }

    async fn reaches(&self, count: &str, is_reached: impl Fn(u64) -> bool) -> Result<()> {
        let start = Instant::now();
        loop {
            let text = client::request(&self.0, "GET", "/v2/apps/web", "").await?;
            let found = serde_json::from_str::<Value>(&text)?["app"][count].as_u64();
            if found.is_some_and(&is_reached) {
                return Ok(());
            }
            ensure!(start.elapsed() < TIMEOUT, "`{count}` stays at {found:?}");
            sleep(POLL).await;
        }
    }
}
