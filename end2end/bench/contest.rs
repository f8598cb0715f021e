//! The same work for Ekiden and its rivals, each with three masters and one agent that runs plain processes.
//!
//! They take turns, and every round has a new cluster. All of it runs in a network namespace without a route out.

mod clients;
mod ekiden;
mod nomad;
mod shells;

use std::ffi::OsStr;
use std::time::Duration;

use anyhow::{Context as _, Result};
use end2end::cluster::program;
use end2end::isolated_machine::IsolatedMachine;
use rustix::process::{Pid, Signal, kill_process};
use tokio::time::{Instant, sleep, timeout};

use self::ekiden::Ekiden;
use self::nomad::Nomad;
use self::shells::Shells;
use crate::client::request;
use crate::machine::pss_mib;
use crate::zookeeper::usage::{cpu, cpu_since};
use crate::{Row, earlier_program, middle, say, spread};

const ROUNDS: usize = 5;
const APPS: usize = 1_000;
const COMMANDS: usize = 200;
/// Lets the work of starting end.
const SETTLE_TIME: Duration = Duration::from_secs(15);
const IDLE_TIME: Duration = Duration::from_secs(20);
const TIMEOUT: Duration = Duration::from_secs(300);

/// A running cluster. Its masters are numbered from 0.
trait Platform {
    /// Where a POST creates an app.
    const APPS: &str;

    fn definition(name: &str, command: &str, instances: usize) -> String;
    fn address(&self, master: usize) -> String;
    /// The masters' processes, and then the agent's.
    fn pids(&self) -> Result<Vec<u32>>;
    async fn leaders(&self) -> Result<Leaders>;
}

struct Leaders {
    raft: usize,
    /// It creates apps without passing the request on.
    api: usize,
}

/// What was measured, its value and its unit.
type Figure = (&'static str, f64, &'static str);

pub(crate) async fn floors() -> Result<Vec<Row>> {
    Box::pin(compare(None)).await
}

pub(crate) async fn with_nomad() -> Result<Vec<Row>> {
    let program = std::env::var_os(xtask::bench::NOMAD)
        .context("name Nomad's program: `cargo xtask bench nomad --nomad FILE`")?;
    Box::pin(compare(Some(&program))).await
}

/// An earlier version takes part too, if one is given.
async fn compare(nomad: Option<&OsStr>) -> Result<Vec<Row>> {
    let _visit = IsolatedMachine::start(&[]).await?.visit()?;
    let (mut ours, mut earlier, mut nomads) = (Vec::new(), Vec::new(), Vec::new());
    for _ in 0..ROUNDS {
        ours.push(round("Ekiden", &Ekiden::start(program()?).await?).await?);
        if let Some(program) = earlier_program() {
            earlier.push(round("earlier", &Ekiden::start(program).await?).await?);
        }
        if let Some(program) = nomad {
            let nomad = Nomad::start(program).await?;
            let figures = round("Nomad", &nomad).await;
            nomads.push(nomad.stop().await.and(figures)?);
        }
    }
    let row = |(index, &(what, _, unit)): (usize, &Figure)| {
        let values = |rounds: &[Vec<Figure>]| Vec::from_iter(rounds.iter().map(|it| it[index].1));
        let ours = values(&ours);
        let rivals = [("earlier", values(&earlier)), ("Nomad", values(&nomads))];
        let rivals =
            rivals.iter().filter(|(_, theirs)| !theirs.is_empty()).map(|(name, theirs)| {
                let (text, ratio) =
                    (format!("{name} {}", spread(theirs, unit)), middle(&ours) / middle(theirs));
                if ratio.is_finite() { format!("{text}: {ratio:.2} x") } else { text }
            });
        Row {
            what: what.to_owned(),
            ours: spread(&ours, unit),
            floor: Vec::from_iter(rivals).join("; "),
        }
    };
    Ok(ours[0].iter().enumerate().map(row).collect())
}

/// Shows its values at once, since all rounds together take many minutes.
async fn round(name: &str, platform: &impl Platform) -> Result<Vec<Figure>> {
    let figures = measure(platform).await.with_context(|| format!("could not measure {name}"))?;
    say(&format!("{name}: {:.2?}", Vec::from_iter(figures.iter().map(|it| it.1))))?;
    Ok(figures)
}

async fn measure<P: Platform>(platform: &P) -> Result<Vec<Figure>> {
    let pids = platform.pids()?;
    let mut figures = idle(&pids).await?;
    let api = platform.leaders().await?.api;
    let address = platform.address(api);

    let apps = Vec::from_iter((0..APPS).map(|it| P::definition(&format!("app-{it}"), "true", 0)));
    let rate = APPS as f64 / clients::post(&address, P::APPS, &apps)?.as_secs_f64();
    figures.push(("1,000 apps without instances, posted by 8 clients", rate, "a second"));
    figures.push(("memory of that master afterwards (PSS)", pss_mib(pids[api])?, "MiB"));
    sleep(SETTLE_TIME).await;

    let bare = Shells::new()?.start_directly(COMMANDS).await?;
    let ours = launch::<P>(&address, "commands", COMMANDS).await?;
    figures.push(("200 commands, from the POST until all have begun", ours, "ms"));
    figures.push(("the same, beside starting the shells directly", ours / bare, "x"));
    sleep(SETTLE_TIME).await;

    let raft = platform.leaders().await?.raft;
    kill(pids[raft])?;
    let failover = launch::<P>(&platform.address((raft + 1) % 3), "next", 1).await?;
    figures.push(("kill -9 of the raft leader, until a new command has begun", failover, "ms"));
    Ok(figures)
}

fn kill(pid: u32) -> Result<()> {
    Ok(kill_process(Pid::from_raw(pid.try_into()?).context("no process")?, Signal::KILL)?)
}

async fn idle(pids: &[u32]) -> Result<Vec<Figure>> {
    sleep(SETTLE_TIME).await;
    let before = cpu(pids)?;
    sleep(IDLE_TIME).await;
    let percent = |used: Duration| 100.0 * used.div_duration_f64(IDLE_TIME);
    let used = Vec::from_iter(cpu_since(pids, &before)?.into_iter().map(percent));
    let memory = pids.iter().map(pss_mib).collect::<Result<Vec<_>>>()?;
    let most = |values: &[f64]| values[..3].iter().copied().fold(0.0, f64::max);
    Ok(vec![
        ("CPU of an idle master, mean of the three", used[..3].iter().sum::<f64>() / 3.0, "%"),
        ("CPU of the busiest of them", most(&used), "%"),
        ("CPU of an idle agent", used[3], "%"),
        ("memory of the largest idle master (PSS)", most(&memory), "MiB"),
        ("memory of an idle agent (PSS)", memory[3], "MiB"),
    ])
}

/// Posts an app until that succeeds, and returns the milliseconds until all its commands have begun.
async fn launch<P: Platform>(address: &str, name: &str, instances: usize) -> Result<f64> {
    let shells = Shells::new()?;
    let (app, start) = (P::definition(name, &shells.command(), instances), Instant::now());
    let mut refusal = String::new();
    let posting = async {
        while let Err(error) = request(address, "POST", P::APPS, &app).await {
            refusal = format!("; {error}");
            sleep(Duration::from_millis(5)).await;
        }
        std::future::pending().await
    };
    let begun = tokio::select! {
        begun = timeout(TIMEOUT, shells.begun(instances, start)) => begun,
        never = posting => never,
    };
    begun.with_context(|| format!("the commands of `{name}` have not all begun{refusal}"))?
}
