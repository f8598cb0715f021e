//! Troubles a living machine in the ways that could pass for its loss, and counts what the masters make of it.

use std::time::Duration;

use anyhow::Result;
use end2end::trio::{Trio, shop};
use rustix::process::Signal;
use serde_json::json;
use tokio::time::sleep;

use crate::Row;

/// Longer than a loss takes to notice, and shorter than an agent may be silent.
const PAUSE: Duration = Duration::from_secs(9);
const PAUSES: usize = 3;
const LOAD: usize = 50;
const LOSSY: &str = "nft 'add table inet lossy
    add chain inet lossy in { type filter hook prerouting priority -400; iifname eth0 numgen random mod 5 0 drop; }
    add chain inet lossy out { type filter hook postrouting priority 400; oifname eth0 numgen random mod 5 0 drop; }'";

/// The load lasts so many minutes, and the loss of packets a tenth of that.
pub(crate) async fn rows(minutes: Option<usize>) -> Result<Vec<Row>> {
    let minutes = u64::try_from(minutes.unwrap_or(30))?;
    let mut trio = Trio::start("", &[]).await?;
    trio.deploy(json!([shop()])).await?;
    let (troubled, mut seen) = ((trio.leaders().await?[0] + 1) % 3, [0; 2]);
    let mut row = |trio: &Trio, what: String| {
        let logs = String::from_iter(trio.machines.iter().map(|it| it.host.machine.log("master")));
        let counts = ["does not answer; it gets no traffic", "seems lost"]
            .map(|it| logs.matches(it).count());
        let ours =
            format!("{} times suspect, {} times lost", counts[0] - seen[0], counts[1] - seen[1]);
        seen = counts;
        Row { what, ours, floor: "goal: never lost".to_owned() }
    };
    let host = &mut trio.machines[troubled].host;
    for _ in 0..PAUSES {
        host.signal("agent", Signal::STOP)?;
        sleep(PAUSE).await;
        host.signal("agent", Signal::CONT)?;
        sleep(PAUSE / 2).await;
        let line = host.end("agent", Signal::KILL).await?;
        sleep(PAUSE).await;
        host.start(&line)?;
        host.machine.wait_for_log("agent", "registered").await?;
    }
    let mut rows =
        vec![row(&trio, format!("an agent frozen and killed for {PAUSE:?}, {PAUSES} times each"))];

    let host = &trio.machines[troubled].host;
    host.run(LOSSY).await?;
    sleep(Duration::from_secs(6 * minutes)).await;
    host.run("nft delete table inet lossy").await?;
    rows.push(row(
        &trio,
        format!("20 % of a machine's packets lost each way, for {} s", 6 * minutes),
    ));

    let spinners =
        (0..LOAD).map(|_| host.spawn("sh -c 'while :; do :; done'")).collect::<Result<Vec<_>>>()?;
    sleep(Duration::from_secs(60 * minutes)).await;
    drop(spinners);
    rows.push(row(
        &trio,
        format!("{LOAD} busy processes beside all three machines, for {minutes} minutes"),
    ));
    Ok(rows)
}
