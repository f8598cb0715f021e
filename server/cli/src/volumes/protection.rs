//! `ekiden volume protect`, for a volume, an app, a project or the volumes to come.

use std::collections::BTreeMap;

use anyhow::{Context as _, Result};
use http::Method;
use model::PathId;
use volumes_core::copies::check_protection;
use wire::volumes::{DEFAULT_PROTECTION_PATH, PROTECTION_PATH, Protection, Volume};

use super::{list, named, of_group, or_project, tables, unknown, url};
use crate::Client;
use crate::flags::{Protect, Schedule};

pub(super) async fn run(client: &Client, change: &Protect) -> Result<String> {
    if change.default {
        return of_one(client, change, DEFAULT_PROTECTION_PATH).await;
    }
    let which = &or_project(change.app.clone())?;
    let all = list(client, None).await?;
    let members = of_group(&all, which);
    if members.is_empty() {
        let path = match named(&all, which) {
            Some(volume) => url(volume, "/protection"),
            None => format!(
                "{PROTECTION_PATH}{}",
                PathId::parse(which).ok().with_context(|| unknown(which))?
            ),
        };
        return of_one(client, change, &path).await;
    }
    let place = |it: &Volume| match &it.path {
        Some(path) => (path.clone(), url(it, "/protection")),
        None => (it.app.clone(), format!("{PROTECTION_PATH}{}", it.app)),
    };
    let (names, paths): (Vec<_>, Vec<_>) =
        BTreeMap::from_iter(members.into_iter().map(place)).into_iter().unzip();
    let new = BTreeMap::from_iter(names.into_iter().zip(apply(client, change, &paths).await?));
    change.format.show(&new, |all| {
        all.iter().map(|(name, it)| format!("{name}\n{}", tables::protection(it))).collect()
    })
}

async fn of_one(client: &Client, change: &Protect, path: &str) -> Result<String> {
    change.format.show(&apply(client, change, &[path.to_owned()]).await?[0], tables::protection)
}

/// Returns what holds at each path afterwards. All are checked before the first changes.
async fn apply(client: &Client, change: &Protect, paths: &[String]) -> Result<Vec<Protection>> {
    let mut all = Vec::new();
    for path in paths {
        all.push(changed(&client.get(path).await?, change));
    }
    // The volumes of one app may differ, so what the first has says nothing of the others.
    let switches = [change.offsite, change.move_on_drain, change.restore_on_loss];
    let times = [change.restore_after, change.max_loss];
    if switches.iter().any(Option::is_some)
        || times.iter().any(Option::is_some)
        || change.every.is_some()
        || change.copies.or(change.max_pause).is_some()
    {
        all.iter().try_for_each(check_protection)?;
        for (path, new) in paths.iter().zip(&all) {
            client.send(Method::PUT, path, new).await?;
        }
    }
    Ok(all)
}

fn changed(old: &Protection, change: &Protect) -> Protection {
    let (every_seconds, manual_only) = match change.every {
        Some(Schedule::Automatic) => (None, false),
        Some(Schedule::Every(seconds)) => (Some(seconds), false),
        Some(Schedule::Never) => (None, true),
        None => old.schedule(),
    };
    Protection {
        every_seconds,
        manual_only,
        copies: change.copies.unwrap_or(old.copies),
        offsite: change.offsite.unwrap_or(old.offsite),
        onsite_only: change.offsite.map_or(old.onsite_only, |it| !it),
        max_pause_seconds: change.max_pause.unwrap_or(old.max_pause_seconds),
        move_on_drain: change.move_on_drain.unwrap_or(old.move_on_drain),
        restore_on_loss: change.restore_on_loss.unwrap_or(old.restore_on_loss),
        restore_after_seconds: change.restore_after.map_or(old.restore_after_seconds, |it| it.0),
        max_loss_seconds: change.max_loss.map_or(old.max_loss_seconds, |it| it.0),
    }
}
