//! The commands that begin something on a volume, and wait for its end.

use std::time::Duration;

use anyhow::{Context as _, Result, bail, ensure};
use host::text::inert;
use http::Method;
use tokio::time::Instant;
use wire::volumes::{Activity, Copies, Move, Problem, Restore, State, Volume};

use super::{choose_all, list, named, number_of, of_group, tables, url};
use crate::Client;
use crate::flags::Lasting;
use crate::progress::Progress;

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

pub(super) async fn begin(client: &Client, of: &Lasting, mut work: Work) -> Result<String> {
    let (all, which) = (list(client, None).await?, &of.chosen.volume);
    if let (Work::Move(_), members @ [_, ..]) = (&work, &of_group(&all, which)[..]) {
        return move_each(client, members, &work, of.no_wait).await;
    }
    let mut chosen = choose_all(all.clone(), which)?;
    // One request covers the volumes that are mounted together, as far as the work does.
    match &mut work {
        Work::Verify | Work::Snapshot { new_repository: true } => {}
        Work::Snapshot { .. } => {
            chosen.sort_by_key(|it| it.copies.protection.schedule());
            chosen.dedup_by_key(|it| it.copies.protection.schedule());
        }
        Work::Move(_) => chosen.truncate(1),
        Work::Restore(restore) => {
            ensure!(
                chosen.len() == 1 || restore.to.is_none(),
                "{which} mounts several volumes; name one by its path"
            );
            restore.together |= chosen.len() > 1 && named(&all, which).is_none();
            chosen.sort_by_key(|it| it.copies.latest.is_none());
            chosen.truncate(1);
            if !restore.together && restore.to.is_none() && restore.app.is_none() {
                chosen.iter().for_each(|it| warn_of_linked(&all, it));
            }
        }
    }
    let mut said = String::new();
    for volume in chosen {
        said += &carry_out(client, &all, volume, &work, of.no_wait).await?;
    }
    Ok(said)
}

/// Moves the volumes of a project. One may have gone along with an earlier one.
async fn move_each(
    client: &Client,
    members: &[&Volume],
    work: &Work,
    no_wait: bool,
) -> Result<String> {
    let (mut said, host) =
        (Vec::new(), if let Work::Move(it) = work { it.host.as_ref() } else { None });
    for member in members.iter().filter(|it| !it.id.is_empty() && host != Some(&it.host)) {
        let all = list(client, None).await?;
        if let Some(it) = all
            .iter()
            .find(|it| it.id == member.id && it.state.is_held() && it.copies.transfer.is_none())
        {
            said.push(carry_out(client, &all, it.clone(), work, no_wait).await?);
        }
    }
    said.dedup();
    Ok(if said.is_empty() { "No volume has to move.\n".to_owned() } else { said.concat() })
}

/// A program would otherwise start on data of two moments without anybody noticing. Lost volumes are restored together anyway.
fn warn_of_linked(all: &[Volume], restored: &Volume) {
    let linked = all.iter().filter(|it| {
        it.state.is_held() && !it.copies.is_lost && it.id != restored.id && is_beside(it, restored)
    });
    for path in linked.filter_map(|it| it.path.as_ref()) {
        crate::output::warn(&format!(
            "{path} is mounted beside this volume, and keeps its present data; --together restores both"
        ));
    }
}

pub(super) async fn carry_out(
    client: &Client,
    all: &[Volume],
    before: Volume,
    work: &Work,
    no_wait: bool,
) -> Result<String> {
    let path = |action| url(&before, "/") + action;
    let post = async |action| client.call(Method::POST, &path(action), Vec::new()).await;
    match work {
        Work::Snapshot { new_repository: false } => post("snapshots").await?,
        Work::Snapshot { new_repository: true } => post("snapshots?new_repository=true").await?,
        Work::Verify => post("verify").await?,
        Work::Move(body) => client.send(Method::POST, &path("move"), body).await?,
        Work::Restore(body) => client.send(Method::POST, &path("restore"), body).await?,
    };
    if no_wait {
        return Ok("It has begun; `ekiden volume list` shows how it goes on.\n".to_owned());
    }
    let (after, mut now) = ended(client, &before, work).await?;
    let is_new = |it: &&Problem| it.of == work.activity() && !before.copies.problems.contains(it);
    if let Some(problem) = after.copies.problems.iter().find(is_new) {
        bail!("{}", inert(&problem.message));
    }
    match work {
        Work::Snapshot { .. } => {
            let taken = after.copies.latest.filter(|it| Some(it) != before.copies.latest.as_ref());
            return Ok(tables::snapshots(&[taken.context("the snapshot has been given up")?]));
        }
        Work::Verify => {
            ensure!(after.state.is_held() && !after.copies.is_lost, "the check has been given up");
            return Ok("All stored snapshots have been read, and are intact.\n".to_owned());
        }
        Work::Move(_) | Work::Restore(_) => {}
    }
    let (app, to) =
        if let Work::Restore(it) = work { (it.app.as_ref(), it.to.as_ref()) } else { (None, None) };
    for it in
        now.iter().filter(|it| it.state.is_held() && it.copies.is_lost && is_beside(it, &before))
    {
        let (None, None, Some(path)) = (app, to, &it.path) else { continue };
        crate::output::warn(&format!(
            "{path} stays on {}, so what mounts it waits. If that machine returns, run `ekiden volume move {path}`; or else go on without its data by `ekiden volume wipe {path}`",
            it.host
        ));
    }
    now.retain(|it| {
        let is_meant = it.app == *app.unwrap_or(&before.app)
            || is_beside(it, &before)
            || to.is_some_and(|to| it.path.as_ref() == Some(to));
        is_meant && all.iter().all(|old| old.id != it.id) && it.state != State::Deleting
    });
    ensure!(!now.is_empty(), "it has been cancelled");
    if let Some(app) = now.iter().find_map(|it| it.mounted_by.first()) {
        let app = inert(app);
        crate::output::note(&format!(
            "The data is in place. `ekiden app status {app}` shows when the app runs on it."
        ));
    }
    Ok(tables::volumes(&now))
}

/// Whether something mounts both volumes.
pub(super) fn is_beside(a: &Volume, b: &Volume) -> bool {
    a.mounted_by.iter().any(|it| b.mounted_by.contains(it))
        && number_of(a).zip(number_of(b)).is_none_or(|(a, b)| a == b)
}

/// Waits until `work` is over for a volume. Returns that, and all volumes.
async fn ended(client: &Client, before: &Volume, work: &Work) -> Result<(Volume, Vec<Volume>)> {
    let id = &before.id;
    let (mut progress, began) = (Progress::new(), Instant::now());
    loop {
        let all = poll(client).await.context("it has begun, but its end could not be awaited")?;
        // After the loss of everything, a restore leaves no record of the old volume.
        let is_replaced = before.copies.is_lost && matches!(work, Work::Restore(_));
        let volume = all
            .iter()
            .find(|it| it.id == *id)
            .or(is_replaced.then_some(before))
            .context("the volume has been deleted")?;
        match all
            .iter()
            .find(|it| (it.id == *id || is_beside(it, volume)) && work.is_under_way(&it.copies))
        {
            Some(it) => progress.show_live(tables::state(it), began.elapsed().as_secs()),
            None => return Ok((volume.clone(), all)),
        }
    }
}

/// The list of all volumes after a pause, also across a failover.
pub(super) async fn poll(client: &Client) -> Result<Vec<Volume>> {
    for _ in 0..MAX_FAILED_POLLS {
        tokio::time::sleep(POLL).await;
        if let Ok(all) = list(client, None).await {
            return Ok(all);
        }
    }
    list(client, None).await
}
