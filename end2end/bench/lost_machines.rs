//! Pulls the cable of each of three machines in turn, under steady requests through the balancers and by name.
//!
//! Each machine is a network namespace with a master, an agent, a balancer and `keepalived`, and the app has three
//! instances. One visitor asks the shared address, and one app asks by name, each 50 times a second on a new connection.

pub(crate) mod false_alarms;
mod swarm;

use std::time::Duration;

use anyhow::{Context as _, Result, bail, ensure};
use end2end::engine_hosts::{TIMEOUT, command};
use end2end::trio::{Trio, address, shop};
use end2end::visitor::{Visit, Visitor, now};
use end2end::waiting::until;
use host::clock::Clock;
use model::Timestamp;
use rustix::process::Signal;
use serde_json::{Value, json};
use tokio::time::sleep;

use crate::{Row, middle, spread};

const ROUNDS: usize = 5;
/// A request that takes longer, in seconds, has met the lost machine.
const SLOW: f64 = 0.5;
/// By then, every request that began during the loss has ended or timed out.
const AFTERMATH: Duration = Duration::from_secs(12);

/// What one loss has cost.
struct Loss {
    /// Through the balancers, and by name.
    traffic: [Harm; 2],
    /// Seconds until the last replacement was launched.
    launched: f64,
    /// Seconds from when a replacement listened until it had answered a visitor.
    first_request: f64,
}

struct Harm {
    /// Seconds until the last request began that failed or was slow.
    lasted: f64,
    failed: f64,
    slow: f64,
}

pub(crate) async fn rows() -> Result<Vec<Row>> {
    let mut trio = Trio::start("", &[]).await?;
    let (mut of_leaders, mut of_others, mut last) = (Vec::new(), Vec::new(), 0);
    while of_leaders.len() < ROUNDS || of_others.len() < ROUNDS {
        let leaders = trio.leaders().await?;
        let idle = (last + 1..=last + 3).map(|it| it % 3).find(|it| !leaders.contains(it));
        let (lost, losses) = match idle.filter(|_| of_others.len() <= of_leaders.len()) {
            Some(idle) => (idle, &mut of_others),
            None => (leaders[0], &mut of_leaders),
        };
        losses.push(
            lose(&mut trio, lost).await.with_context(|| format!("losing {}", address(lost)))?,
        );
        last = lost;
    }
    let restart = restart_balancer(&mut trio).await?;
    trio.send("DELETE", "8080/v2/groups?force=true", &Value::Null).await?;
    let [swarm_other, swarm_leader] = swarm::replacements(&mut trio, ROUNDS).await?;
    let first = Vec::from_iter(of_others.iter().chain(&of_leaders).map(|it| it.first_request));
    let mut rows = report("a machine lost", &of_others, [2, 5], &swarm_other);
    rows.extend(report("the leader's machine lost", &of_leaders, [3, 6], &swarm_leader));
    let what = "from an instance listening until it has served a visitor, with a default check (goal: 0.5 s)";
    rows.extend([
        Row { what: what.to_owned(), ours: spread(&first, "s"), floor: String::new() },
        restart,
    ]);
    Ok(rows)
}

fn report(title: &str, losses: &[Loss], [out, launched]: [u8; 2], swarm: &[f64]) -> Vec<Row> {
    let all = |pick: &dyn Fn(&Loss) -> f64| Vec::from_iter(losses.iter().map(pick));
    let ways =
        ["through the shared address", "by name"].into_iter().enumerate().map(|(at, way)| Row {
            what: format!("{title}, until no request {way} goes there (goal: {out} s)"),
            ours: format!(
                "{}; of 50 requests a second, {} failed and {} were slow",
                spread(&all(&|it| it.traffic[at].lasted), "s"),
                middle(&all(&|it| it.traffic[at].failed)),
                middle(&all(&|it| it.traffic[at].slow)),
            ),
            floor: String::new(),
        });
    let replaced = Row {
        what: format!("{title}, until the replacements are launched (goal: {launched} s)"),
        ours: spread(&all(&|it| it.launched), "s"),
        floor: format!("Docker Swarm: {}", spread(swarm, "s")),
    };
    ways.chain([replaced]).collect()
}

/// Starts the shop anew, so that it is spread again, and a client on a machine that will stay.
async fn prepare(trio: &Trio, lost: usize) -> Result<Visitor> {
    let (by_name, mut shop) = (Visitor(trio.desk.machine.path("by-name")), shop());
    shop["env"] = json!({"ROUND": now().to_string()});
    let client = command(
        "/client",
        u8::try_from((lost + 1) % 3 + 1)?,
        &format!("exec {}", by_name.line("shop")),
    );
    trio.deploy(json!([shop, client])).await?;
    tokio::try_join!(trio.visitor.is_served(50, 3), by_name.is_served(50, 3))?;
    Ok(by_name)
}

async fn lose(trio: &mut Trio, lost: usize) -> Result<Loss> {
    let (by_name, before) = 'spread: {
        for _ in 0..5 {
            let (by_name, tasks) = (prepare(trio, lost).await?, trio.tasks("shop").await?);
            if tasks.iter().any(|it| it["host"] == address(lost)) {
                break 'spread (by_name, tasks);
            }
        }
        bail!("no instance comes to that machine");
    };
    let (cut, cut_wall) = (now(), Clock.wall());
    trio.set_plugged(lost, false).await?;
    sleep(AFTERMATH).await;
    let new = until("the instances are replaced", TIMEOUT, async || {
        let mut tasks = trio.tasks("shop").await?;
        ensure!(
            tasks.len() == 3 && tasks.iter().all(|it| it["host"] != address(lost)),
            "{tasks:?}"
        );
        tasks.retain(|it| before.iter().all(|old| old["id"] != it["id"]));
        Ok(tasks)
    });
    let new = new.await?;
    trio.visitor.is_served(50, 3).await?;
    let staged = new.iter().filter_map(|it| Timestamp::parse(it["stagedAt"].as_str()?).ok()).max();
    let launched =
        (staged.context("no task has a time")?.as_millis() - cut_wall.as_millis()) as f64 / 1e3;
    let visits = [trio.visitor.since(cut - SLOW), by_name.since(cut - SLOW)];
    let first_request = visits[0].iter().find_map(|it| {
        let listened =
            it.page.as_ref()?.split(' ').next()?.parse().ok().filter(|it: &f64| *it > cut)?;
        Some(it.began + it.took - listened)
    });
    trio.set_plugged(lost, true).await?;
    trio.is_whole().await?;
    Ok(Loss {
        traffic: visits.map(|it| harm(&it, cut)),
        launched,
        first_request: first_request.context("no replacement has served")?,
    })
}

fn harm(visits: &[Visit], cut: f64) -> Harm {
    let hurt = Vec::from_iter(visits.iter().filter(|it| it.page.is_none() || it.took > SLOW));
    let failed = hurt.iter().filter(|it| it.page.is_none()).count();
    let lasted = hurt.iter().map(|it| it.began - cut).fold(0.0, f64::max);
    Harm { lasted, failed: failed as f64, slow: (hurt.len() - failed) as f64 }
}

async fn restart_balancer(trio: &mut Trio) -> Result<Row> {
    prepare(trio, 0).await?;
    let (front, start) = (trio.front().await?, now());
    for _ in 0..ROUNDS {
        let host = &mut trio.machines[front].host;
        let line = host.end("lb", Signal::TERM).await?;
        host.start(&line)?;
        host.machine.wait_for_log("lb", "the load balancer is ready").await?;
        trio.visitor.is_served(100, 3).await?;
    }
    let visits = trio.visitor.since(start);
    let Harm { failed, slow, .. } = harm(&visits, start);
    Ok(Row {
        what: format!(
            "{ROUNDS} restarts of the balancer that has the shared address (goal: none fails)"
        ),
        ours: format!("of {} requests, {failed} failed and {slow} were slow", visits.len()),
        floor: String::new(),
    })
}
