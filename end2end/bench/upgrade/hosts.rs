//! Three hosts that an earlier version has founded are upgraded one after the other, under a compose project.
//!
//! No commit of its database may be lost, no app may restart, and a request may fail only while
//! the balancer that it has gone to is restarting.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;
use std::path::Path;

use anyhow::{Context as _, Result, ensure};
use end2end::engine_hosts::TIMEOUT;
use end2end::hosts::{Host, Switch, join_line};
use end2end::trio::address;
use end2end::visitor::{Visit, Visitor, now};
use end2end::waiting::until;
use futures_util::future::try_join_all;
use model::formats::LEVEL;
use serde_json::{Value, json};
use wire::members::Member;

use super::machine::Machine;
use crate::{Row, say};

const PROJECT: &str = include_str!("shop.yaml");
const DEPLOY: &str = "ekiden deploy compose.yaml --timeout 3m";
const PUBLISHED_PORT: u16 = 8088;
const WEB_SERVERS: usize = 3;
/// The web servers, two writers and the database.
const INSTANCES: usize = WEB_SERVERS + 3;
/// The least number of commits, and of answers in a row from each balancer, between two steps.
const PROGRESS: usize = 100;
/// So many requests take longer than the visitor's timeout, so all earlier ones have ended by then.
const LAST_REQUESTS: usize = 500;

pub(crate) async fn rows() -> Result<Vec<Row>> {
    let earlier = super::earlier_program()?;
    let (switch, image) =
        (Switch::start().await?, tokio::task::spawn_blocking(xtask::images::make_postgres).await??);
    let mut site = Box::pin(Site::found(&switch, &earlier, image)).await?;
    site.first().write("compose.yaml", PROJECT)?;
    site.first().run(DEPLOY).await?;
    let desk = switch.host(9).await?;
    let visitors = [0, 1, 2].map(|it| Visitor(desk.machine.path(&format!("visits-{it}"))));
    let visit = |it: usize| visitors[it].line(&format!("{}:{PUBLISHED_PORT}", address(it)));
    let _visits: Vec<_> = (0..3).map(|it| desk.spawn(&visit(it))).collect::<Result<_>>()?;
    Box::pin(upgrade(&mut site, &visitors)).await
}

async fn upgrade(site: &mut Site, visitors: &[Visitor; 3]) -> Result<Vec<Row>> {
    site.goes_on(visitors, PROGRESS).await?;
    let (start, before) = (now(), site.instances().await?);
    ensure!(before.len() == 2 * INSTANCES, "the tasks and their containers are {before:#?}");
    let mut restarts = Vec::new();
    for number in 0..3 {
        let level = site.raised_level();
        ensure!(level < Some(LEVEL), "the level is {level:?} beside an earlier master");
        say(&format!("{:.1} s: upgrading {}", now() - start, address(number)))?;
        restarts.push(site.machines[number].upgrade().await?);
        site.goes_on(visitors, PROGRESS).await?;
        site.has(&before).await.with_context(|| format!("after upgrading {}", address(number)))?;
    }
    let level = site.raised_level();
    ensure!(level == Some(LEVEL), "the level is {level:?} after the last master");
    let printed = site.first().run(DEPLOY).await?;
    site.goes_on(visitors, LAST_REQUESTS).await?;
    site.has(&before).await.with_context(|| format!("after the new `{DEPLOY}`: {printed}"))?;

    let same = format!("all {INSTANCES} have the same tasks and containers");
    let mut rows = vec![
        row("feature level", format!("{LEVEL}, once the last earlier master has stopped")),
        row("instances, after the upgrade and a deploy of the unchanged project", same),
        row("commits", site.check_commits().await?),
    ];
    for (number, restart) in restarts.iter().enumerate() {
        let what = format!("requests through the balancer of {}", address(number));
        let figures = check_visits(&visitors[number].since(start), restart, start);
        rows.push(row(&what, figures.with_context(|| what.clone())?));
    }
    Ok(rows)
}

fn row(what: &str, ours: String) -> Row {
    Row { what: what.to_owned(), ours, floor: String::new() }
}

/// Every request that has failed must have been under way during `restart`. Messages count the time from `start`.
fn check_visits(visits: &[Visit], restart: &RangeInclusive<f64>, start: f64) -> Result<String> {
    let (stopped, ready) = (*restart.start(), *restart.end());
    let (failed, answered): (Vec<_>, Vec<_>) = visits.iter().partition(|it| it.page.is_none());
    let others = failed.iter().filter(|it| it.began > ready || it.began + it.took < stopped);
    let others = Vec::from_iter(others.map(|it| it.began - start));
    ensure!(
        others.is_empty(),
        "it restarted from {:.2} to {:.2} s, but requests failed at {others:.2?}",
        stopped - start,
        ready - start
    );
    Ok(format!(
        "{} of {} failed, all within its restart of {:.1} s; the slowest answer took {:.2} s",
        failed.len(),
        visits.len(),
        ready - stopped,
        answered.iter().map(|it| it.took).fold(0.0, f64::max)
    ))
}

/// The cluster.
struct Site {
    machines: Vec<Machine>,
    token: String,
}

impl Site {
    /// Runs `ekiden init` and `ekiden join` of the earlier version.
    async fn found(switch: &Switch, earlier: &Path, image: &str) -> Result<Self> {
        let mut machines =
            try_join_all((1..=3).map(|last| Machine::start(switch, last, earlier, image))).await?;
        let first = &mut machines[0].host;
        first.set_steady()?;
        let printed = first.set_up("ekiden init --lb").await?;
        let make = async || first.run("ekiden user token admin").await;
        let token = until("the master works", TIMEOUT, make).await?.trim().to_owned();
        for Machine { host, .. } in &mut machines[1..] {
            host.set_up(&format!("{} --lb", join_line(&printed, true)?)).await?;
            host.machine.wait_for_log("lb", "the load balancer is ready").await?;
        }
        let this = Self { machines, token };
        this.is_whole().await.map(|()| this)
    }

    fn first(&self) -> &Host {
        &self.machines[0].host
    }

    /// Waits for what the manual asks before the next machine, and for the agents and the deployments.
    async fn is_whole(&self) -> Result<()> {
        until("the cluster is whole and idle", TIMEOUT, async || {
            let masters: Vec<Member> =
                serde_json::from_value(self.first().json("ekiden member list").await?)?;
            ensure!(masters.iter().filter(|it| it.is_in_service()).count() == 3, "{masters:?}");
            let agents = self.first().json("ekiden agents list").await?;
            ensure!((0..3).all(|it| agents[it]["connected"] == true), "{agents}");
            let deployments = self.get("/v2/deployments").await?;
            ensure!(deployments == json!([]), "{deployments}");
            Ok(())
        })
        .await
    }

    /// Waits until the cluster is whole, the database commits, and each balancer answers so many requests in a row.
    async fn goes_on(&self, visitors: &[Visitor; 3], requests: usize) -> Result<()> {
        self.is_whole().await?;
        let goal = self.acknowledged().await?.len() + PROGRESS;
        try_join_all(visitors.iter().map(|it| it.is_served(requests, WEB_SERVERS))).await?;
        until(&format!("{goal} commits are acknowledged"), TIMEOUT, async || {
            let count = self.acknowledged().await?.len();
            ensure!(count >= goal, "only {count} are");
            Ok(())
        })
        .await
    }

    fn raised_level(&self) -> Option<u16> {
        self.machines.iter().filter_map(Machine::raised_level).max()
    }

    async fn get(&self, path: &str) -> Result<Value> {
        let url = format!("https://{}:8080{path}", address(0));
        let token = format!("Authorization: Bearer {}", self.token);
        until(&url, TIMEOUT, async || {
            let (status, body) =
                self.first().machine.curl(&url, &["--insecure", "-H", &token]).await?;
            ensure!(status == "200", "{status} {body}");
            Ok(serde_json::from_str(&body)?)
        })
        .await
    }

    /// The id and the state of each of Marathon's tasks.
    async fn tasks(&self) -> Result<Vec<String>> {
        let all = self.get("/v2/tasks").await?;
        let line = |it: &Value| Some(format!("{} {}", it["id"].as_str()?, it["state"].as_str()?));
        Ok(all["tasks"].as_array().into_iter().flatten().filter_map(line).collect())
    }

    /// A line for each task and each container, also for those that have ended.
    async fn instances(&self) -> Result<BTreeSet<String>> {
        let mut lines = self.tasks().await?;
        for Machine { engine, .. } in &self.machines {
            lines.extend(engine.containers().await?.iter().map(|it| {
                let (task, started) = (it.label("ekiden.task"), it.at("/State/StartedAt"));
                format!("{task} in {}, {} since {started}", it.at("/Id"), it.state())
            }));
        }
        Ok(BTreeSet::from_iter(lines))
    }

    async fn has(&self, before: &BTreeSet<String>) -> Result<()> {
        let after = self.instances().await?;
        ensure!(after == *before, "gone: {:#?}, new: {:#?}", before - &after, &after - before);
        Ok(())
    }

    /// Runs a program in a container of a service. It goes through the engine, and so needs nothing of the cluster.
    async fn exec(&self, service: &str, arguments: &[&str]) -> Result<String> {
        for Machine { engine, .. } in &self.machines {
            let all =
                engine.docker(&["ps", "--format", r#"{{.Label "ekiden.task"}} {{.ID}}"#]).await?;
            let mut own = all.lines().filter(|it| it.starts_with(&format!("shop_{service}.")));
            if let Some((_, id)) = own.next().and_then(|it| it.split_once(' ')) {
                return engine.docker(&[&["exec", id], arguments].concat()).await;
            }
        }
        anyhow::bail!("no container of `{service}` runs")
    }

    async fn acknowledged(&self) -> Result<BTreeSet<String>> {
        let notes = self.exec("writer", &["cat", "/notes/acknowledged"]).await?;
        Ok(notes.lines().map(str::to_owned).collect())
    }

    async fn check_commits(&self) -> Result<String> {
        let ask = async |query| self.exec("db", &["psql", "-h", "localhost", "-Atc", query]).await;
        let acknowledged = self.acknowledged().await?;
        let stored = ask("select n from commits").await?.lines().map(str::to_owned).collect();
        let lost = &acknowledged - &stored;
        ensure!(lost.is_empty(), "acknowledged commits are missing: {lost:?}");
        let pauses = "select max(pause) from \
                      (select extract(epoch from at - lag(at) over (order by at)) pause from commits) pauses";
        let pause: f64 = ask(pauses).await?.trim().parse()?;
        Ok(format!(
            "all {} that were acknowledged are there; the longest pause took {pause:.2} s",
            acknowledged.len()
        ))
    }
}
