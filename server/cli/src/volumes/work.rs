//! The commands that begin something on a volume, and wait for its end.

use std::time::Duration;

use anyhow::{Context as _, Result, bail, ensure};
use host::text::inert;
use http::Method;
use wire::volumes::{Activity, Copies, Move, PATH, Problem, Restore, State, Volume};

use super::{choose, list, tables};
use crate::Client;
use crate::flags::Lasting;

const POLL: Duration = Duration::from_millis(500);
/// How many polls in a row may fail, as they do during a failover.
const MAX_FAILED_POLLS: u32 = 60;

pub(super) enum Work {
    Snapshot { new_repository: bool },
    Verify,
    Move(Move),
    Restore(Restore),
}

impl Work {
    const fn activity(&self) -> Activity {
        match self {
            Self::Snapshot { .. } => Activity::Snapshot,
            Self::Verify => Activity::Check,
            Self::Move(_) => Activity::Move,
            Self::Restore(_) => Activity::Restore,
        }
    }

    const fn is_under_way(&self, copies: &Copies) -> bool {
        match self {
            Self::Snapshot { .. } => copies.is_taking,
            Self::Verify => copies.is_checking,
            Self::Move(_) | Self::Restore(_) => copies.transfer.is_some(),
        }
    }
}

pub(super) async fn begin(client: &Client, of: &Lasting, work: Work) -> Result<String> {
    let all = list(client, None).await?;
    let before = choose(all.clone(), &of.chosen.volume)?;
    let path = |action| format!("{PATH}/{}/{action}", before.id);
    let post = async |action| client.call(Method::POST, &path(action), Vec::new()).await;
    match &work {
        Work::Snapshot { new_repository: false } => post("snapshots").await?,
        Work::Snapshot { new_repository: true } => post("snapshots?new_repository=true").await?,
        Work::Verify => post("verify").await?,
        Work::Move(body) => client.send(Method::POST, &path("move"), body).await?,
        Work::Restore(body) => client.send(Method::POST, &path("restore"), body).await?,
    };
    if of.no_wait {
        return Ok("It has begun; `ekiden volume list` shows how it goes on.\n".to_owned());
    }
    let (after, mut now) = ended(client, &before.id, &work).await?;
    let is_new = |it: &&Problem| it.of == work.activity() && !before.copies.problems.contains(it);
    if let Some(problem) = after.copies.problems.iter().find(is_new) {
        bail!("{}", inert(&problem.message));
    }
    let app = match work {
        Work::Snapshot { .. } => {
            let taken = after.copies.latest.filter(|it| Some(it) != before.copies.latest.as_ref());
            return Ok(tables::snapshots(&[taken.context("the snapshot has been given up")?]));
        }
        Work::Verify => {
            ensure!(after.state.is_held() && !after.copies.is_lost, "the check has been given up");
            return Ok("All stored snapshots have been read, and are intact.\n".to_owned());
        }
        Work::Move(_) => before.app,
        Work::Restore(restore) => restore.app.unwrap_or(before.app),
    };
    now.retain(|it| {
        it.app == app && all.iter().all(|old| old.id != it.id) && it.state != State::Deleting
    });
    ensure!(!now.is_empty(), "it has been cancelled");
    Ok(tables::volumes(&now))
}

/// Waits until `work` is over for a volume. Returns that, and all volumes.
async fn ended(client: &Client, id: &str, work: &Work) -> Result<(Volume, Vec<Volume>)> {
    let mut failures = 0;
    loop {
        tokio::time::sleep(POLL).await;
        let all = match list(client, None).await {
            Ok(all) => all,
            Err(_) if failures < MAX_FAILED_POLLS => {
                failures += 1;
                continue;
            }
            Err(error) => {
                return Err(error.context("it has begun, but its end could not be awaited"));
            }
        };
        failures = 0;
        let volume = all.iter().find(|it| it.id == id).context("the volume has been deleted")?;
        if !work.is_under_way(&volume.copies) {
            return Ok((volume.clone(), all));
        }
    }
}
