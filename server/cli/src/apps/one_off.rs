//! `ekiden run`: has the leader make a one-off container, and attaches to it, which starts it.
//!
//! Nothing depends on this process staying: the agent kills a container whose session ends, and the leader removes its job.

use std::process::ExitCode;
use std::time::Duration;

use anyhow::{Context as _, Result, bail};
use http::Method;
use model::PathId;
use serde_json::json;
use tokio::signal::unix::{Signal, SignalKind, signal};
use tokio::time::{Instant, sleep, timeout};
use wire::jobs::{self, Job, Run};
use wire::sessions::parameter::ATTACH;
use wire::sessions::{ONE_OFFS_PATH, OneOff};

use super::session::console::Console;
use super::session::{Container, with_parameter};
use super::{Api, Interrupted};
use crate::flags::{DeployFlags, MarathonTarget, RunFlags, Tool};
use crate::output::{DIM, note, paint};

const POLL: Duration = Duration::from_millis(50);
/// After this long, the start is slow, and is looked at less often.
const SLOW: Duration = Duration::from_secs(3);
const SLOW_POLL: Duration = Duration::from_millis(500);
/// How long the end waits for the removal, which happens anyway.
const REMOVAL_WAIT: Duration = Duration::from_secs(3);

pub(crate) async fn run(target: MarathonTarget, flags: &RunFlags) -> Result<ExitCode> {
    let (api, id) = (&Api::connect(target.clone()).await?, &flags.of.id);
    let console = Console::of(&flags.program, true)?;
    let wishes = wishes(console, flags)?;
    if let Some(name) = crate::here::tool(id)
        && api.rows(id).await?.is_empty()
    {
        let tool = Tool { name: name.to_owned(), is_alone: flags.no_deps };
        Box::pin(super::deploy::run(target, DeployFlags::for_tool(tool)?)).await?;
    }
    let mut signals = Signals::catch()?;
    let path = format!("{ONE_OFFS_PATH}{id}");
    let job: Job = serde_json::from_slice(&api.client.send(Method::POST, &path, &wishes).await?)?;
    let job = PathId::parse(&job.id)?;
    let status = Box::pin(attend(api, &job, console, &mut signals)).await;
    let path = format!("{}{job}?stopRuns=true", jobs::PATH);
    let _ = timeout(REMOVAL_WAIT, api.client.call(Method::DELETE, &path, Vec::new())).await;
    status.map(ExitCode::from)
}

fn wishes(console: Console, flags: &RunFlags) -> Result<OneOff> {
    let split =
        |line: &String| shlex::split(line).context("--entrypoint has a quote that is not closed");
    Ok(OneOff {
        command: flags.command.clone(),
        entrypoint: flags.entrypoint.as_ref().map(split).transpose()?,
        env: console.variables(&flags.program),
        user: flags.program.user.clone(),
        workdir: flags.program.workdir.clone(),
        tty: console.has_terminal,
    })
}

async fn attend(api: &Api, job: &PathId, console: Console, signals: &mut Signals) -> Result<u8> {
    let interrupted = || Interrupted("The container has been stopped.".to_owned());
    let container = tokio::select! {
        created = Box::pin(created(api, job)) => created?,
        _ = signals.next() => bail!(interrupted()),
    };
    let launch = json!({"container": console.describe(with_parameter(ATTACH, "true"))});
    let (session, output) = tokio::select! {
        biased;
        // An agent that cannot create the container says why only to the job.
        opened = container.open(launch) => match opened {
            Ok(opened) => opened,
            Err(error) => return Err(timeout(SLOW_POLL, failure(api, job)).await.unwrap_or(error)),
        },
        error = async { sleep(SLOW).await; failure(api, job).await } => return Err(error),
        _ = signals.next() => bail!(interrupted()),
    };
    // As the first process of a container, a program ignores the signals that it does not handle. So a second one is for us.
    let pass_on = async {
        let number = signals.next().await;
        tokio::select! {
            Err(_) = session.signal(number) => {}
            _ = signals.next() => {}
        }
    };
    tokio::select! {
        biased;
        status = Box::pin(console.connect(&session, output)) => status,
        () = pass_on => bail!(interrupted()),
    }
}

/// Waits until an agent has the image, and creates the container.
async fn created(api: &Api, job: &PathId) -> Result<Container> {
    let (start, mut said) = (Instant::now(), None);
    loop {
        let run = active_run(api, job).await?;
        let attempt = run.attempts.last();
        if let Some(attempt) = attempt
            && let Some(container) = Container::find(api, &attempt.task).await?
            && container.state == "TASK_STARTING"
        {
            return Ok(container);
        }
        let is_slow = start.elapsed() > SLOW;
        let fetching = attempt.map(|it| format!("{} fetches the image and the files", it.host));
        let reason = run.reason.or(fetching).filter(|_| is_slow);
        if std::mem::replace(&mut said, reason) != said {
            said.iter().for_each(|it| note(&paint(DIM, &format!("Waiting: {it}"))));
        }
        sleep(if is_slow { SLOW_POLL } else { POLL }).await;
    }
}

/// Resolves when the run has ended.
async fn failure(api: &Api, job: &PathId) -> anyhow::Error {
    loop {
        match active_run(api, job).await {
            Ok(_) => sleep(POLL * 4).await,
            Err(error) => return error,
        }
    }
}

async fn active_run(api: &Api, job: &PathId) -> Result<Run> {
    let Job { mut runs, .. } = api.get(&format!("{}{job}", jobs::PATH)).await?;
    let run = runs.pop().context("the job of the container has no run")?;
    if run.ended_ms.is_some() {
        bail!(
            "the container has not started: {}",
            run.reason.as_deref().unwrap_or("it was stopped")
        );
    }
    Ok(run)
}

/// SIGINT and SIGTERM, which no longer end this process.
struct Signals([(i32, Signal); 2]);

impl Signals {
    fn catch() -> Result<Self> {
        let catch = |kind: SignalKind| signal(kind).map(|it| (kind.as_raw_value(), it));
        Ok(Self([catch(SignalKind::interrupt())?, catch(SignalKind::terminate())?]))
    }

    /// Returns its number.
    async fn next(&mut self) -> i32 {
        let [(interrupt, first), (terminate, second)] = &mut self.0;
        tokio::select! {
            _ = first.recv() => *interrupt,
            _ = second.recv() => *terminate,
        }
    }
}
