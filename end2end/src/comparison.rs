//! Runs the cases of `fixtures/compose/cases` on Ekiden or on Docker Compose, and reports all that fail.
//!
//! The `README.md` of that folder's parent describes the cases, their verbs and the variables that are read here.

mod case;
mod side;

use std::path::{Path, PathBuf};
use std::time::Duration;
use std::{env, fs};

use anyhow::{Context as _, Result, bail, ensure};
use futures_util::{StreamExt as _, stream};
use tokio::signal::unix::{SignalKind, signal};
use tokio::time::Instant;

pub use case::{Case, Mark};
pub use side::compose_program;

use self::case::{Kind, Step};
use self::side::{Setup, Side};
use crate::engine_hosts::TIMEOUT;
use crate::waiting::until;

/// How many cases run at a time, beside one of those that are marked `serial`.
const AT_A_TIME: usize = 3;
/// A forgotten cluster ends after this time.
const LONGEST_HOLD: Duration = Duration::from_secs(1_200);

/// Runs cases on Ekiden, with one cluster for each kind that they need.
pub async fn on_ekiden() -> Result<()> {
    let (cases, mut failures) = (chosen()?, Vec::new());
    for setup in [Setup::Usual, Setup::WithoutBalancer] {
        let cases = Vec::from_iter(cases.iter().filter(|it| Setup::of(it) == setup));
        if !cases.is_empty() {
            let mut side = Box::pin(Side::ekiden(setup, folder())).await?;
            if cases.iter().any(|it| it.has(Mark::NeedsCompose)) {
                side.add_compose().await?;
            }
            failures.extend(run_until_signal(&side, &cases).await?);
        }
    }
    report(&failures, cases.len())
}

/// Runs all cases on Docker Compose, which shows that they expect the right things.
pub async fn on_compose() -> Result<()> {
    let cases = chosen()?;
    let mut side = Box::pin(Side::compose(folder())).await?;
    side.add_compose().await?;
    report(&run_until_signal(&side, &Vec::from_iter(&cases)).await?, cases.len())
}

fn folder() -> PathBuf {
    env::var_os("EKIDEN_CASES_FOLDER").map_or_else(|| crate::fixture("compose"), PathBuf::from)
}

/// All cases, by name.
fn all() -> Result<Vec<Case>> {
    let mut cases = Vec::new();
    for entry in fs::read_dir(folder().join("cases"))? {
        cases.push(Case::read(&entry?.path())?);
    }
    cases.sort_by(|one, other| one.name.cmp(&other.name));
    Ok(cases)
}

/// The cases that `EKIDEN_CASES` names by prefixes or by paths, or else the usual ones.
fn chosen() -> Result<Vec<Case>> {
    let mut all = all()?;
    let Ok(wanted) = env::var("EKIDEN_CASES") else {
        return Ok(all);
    };
    let mut cases = Vec::new();
    for word in wanted.split([',', ' ']).filter(|it| !it.is_empty()) {
        if word.contains('/') {
            cases.push(Case::read(Path::new(word))?);
        } else {
            cases.extend(all.extract_if(.., |it| it.name.starts_with(word)));
            let is_known = cases.iter().any(|it| it.name.starts_with(word));
            ensure!(is_known, "EKIDEN_CASES has `{word}`, but no case's name begins with that");
        }
    }
    ensure!(!cases.is_empty(), "EKIDEN_CASES is empty; give it prefixes, such as `net,life-check`");
    Ok(cases)
}

/// A signal becomes an error, so that the engines and their containers are removed.
async fn run_until_signal(side: &Side, cases: &[&Case]) -> Result<Vec<String>> {
    let mut terminate = signal(SignalKind::terminate())?;
    tokio::select! {
        failures = Box::pin(run_all(side, cases)) => failures,
        _ = terminate.recv() => bail!("terminated"),
        _ = tokio::signal::ctrl_c() => bail!("interrupted"),
    }
}

/// Returns a description of each failure.
async fn run_all(side: &Side, cases: &[&Case]) -> Result<Vec<String>> {
    let door = env::var_os("EKIDEN_CASES_HOLD").map(PathBuf::from);
    let is_held = door.is_some();
    let lane = |is_serial: bool, width: usize| {
        let cases = cases.iter().filter(move |it| it.has(Mark::Serial) == is_serial);
        let outcomes = stream::iter(cases).map(move |case| run(side, case, is_held));
        outcomes.buffer_unordered(width).collect::<Vec<_>>()
    };
    let (serial, others) = tokio::join!(lane(true, 1), lane(false, AT_A_TIME));
    if let Some(door) = door {
        side.write_door(&door)?;
        eprintln!("run `{} CASE 'LINE'`, and delete that file to end the test", door.display());
        until("the file is deleted", LONGEST_HOLD, async || {
            ensure!(!door.exists(), "{} is still there", door.display());
            Ok(())
        })
        .await?;
    }
    Ok(serial.into_iter().chain(others).flatten().collect())
}

/// Returns the failure, if there is one. A project that `is_held` stays, unless the next case needs its ports.
async fn run(side: &Side, case: &Case, is_held: bool) -> Option<String> {
    let began = Instant::now();
    let outcome = Box::pin(play(side, case)).await;
    let failure = outcome.err().map(|error| format!("FAILED {}: {error:#}", case.name));
    match &failure {
        Some(failure) => eprintln!("{failure}\n"),
        None => eprintln!("ok {} ({} s)", case.name, began.elapsed().as_secs()),
    }
    if !is_held || (case.has(Mark::Serial) && failure.is_none()) {
        // What is left over can only make later cases fail, which report it.
        let _ = side.attempt(&case.name, "clean_up").await;
    }
    failure
}

async fn play(side: &Side, case: &Case) -> Result<()> {
    side.prepare(case)?;
    for step in case.steps(side.name())? {
        let outcome = match step.kind {
            Kind::Once | Kind::Refused => take(side, case, &step).await,
            Kind::Repeated => {
                until("repeated", TIMEOUT, async || take(side, case, &step).await).await
            }
        };
        outcome.with_context(|| format!("line {}, `{}`", step.number, step.line))?;
    }
    Ok(())
}

async fn take(side: &Side, case: &Case, step: &Step) -> Result<()> {
    let (is_success, output, errors) = side.attempt(&case.name, &step.line).await?;
    step.judge(is_success, &output, &errors)
}

fn report(failures: &[String], total: usize) -> Result<()> {
    let firsts = Vec::from_iter(failures.iter().filter_map(|it| it.lines().next()));
    ensure!(failures.is_empty(), "{} of {total} cases:\n{}", failures.len(), firsts.join("\n"));
    Ok(())
}
