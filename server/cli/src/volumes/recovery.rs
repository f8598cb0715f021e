//! The volumes' part in the recovery from the loss of everything.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use anyhow::{Result, ensure};
use host::text::inert;
use http::Method;
use marathon_core::run_spec::service::{ENGINE_VOLUMES, holds_data};
use model::Timestamp;
use tokio::time::Instant;
use wire::content::{Listing, Tie};
use wire::volumes::{Activity, List, PATH, Restore, Volume};

use super::{list, tables, url, work};
use crate::output::{confirm, note, warn};
use crate::progress::Progress;
use crate::{Client, table};

/// How long the next repository may take to be listed. Without an agent, none ever is.
const LISTING: Duration = Duration::from_secs(120);
/// How many restores run at a time.
const AT_ONCE: usize = 8;
const MAX_NAMED: usize = 10;

fn name(volume: &Volume) -> String {
    inert(volume.path.as_ref().unwrap_or(&volume.app)).to_string()
}

/// Names the data that does not go off site.
pub(crate) async fn warn_of_local_volumes(client: &Client) {
    let volumes: List = client.get(PATH).await.unwrap_or_default();
    let ties =
        client.get::<Listing>(wire::content::PATH).await.map(|it| it.ties).unwrap_or_default();
    let left_out = left_out(&volumes, &ties);
    let is_pending = |it: &&Volume| {
        it.state.is_held()
            && !has_declined(it)
            && it.copies.latest.as_ref().is_some_and(|it| !it.is_offsite)
    };
    let pending = Vec::from_iter(volumes.volumes.iter().filter(is_pending));
    if let Some(first) = pending.first() {
        warn(&format!(
            "the latest snapshot is not off site yet for {} of the volumes, such as {}; `ekiden offsite show` says when all have arrived",
            pending.len(),
            name(first)
        ));
    }
    left_out.iter().take(MAX_NAMED).for_each(|it| warn(it));
    if left_out.len() > MAX_NAMED {
        warn(&format!("so would {} more", left_out.len() - MAX_NAMED));
    }
}

const fn has_declined(Volume { copies, .. }: &Volume) -> bool {
    copies.protection.onsite_only || copies.protection.manual_only
}

fn left_out(List { volumes, .. }: &List, ties: &[Tie]) -> BTreeSet<String> {
    let declined = volumes.iter().filter(|it| it.state.is_held() && has_declined(it));
    let declined = declined.filter_map(|volume| {
        let name = name(volume);
        let cure = format!("run `ekiden volume protect {name} --every auto --offsite`");
        let Some(path) = &volume.host_path else {
            return Some(format!("{name} would be lost with the cluster; {cure}"));
        };
        let cure = if path.starts_with(ENGINE_VOLUMES) { "back it up yourself" } else { &cure };
        let what = format!("{path} on {}", volume.host);
        holds_data(path.as_ref())
            .then(|| format!("{} would be lost with that machine; {cure}", inert(&what)))
    });
    let copies = ties.iter().filter_map(|it| Some((&it.app, &it.host, it.folder.as_ref()?)));
    let paths = copies.map(|(app, host, path)| {
        let what = format!("{path} on {host}, which {app} has written to,");
        format!("{} would be lost with that machine; back it up yourself, or keep the data in a named volume", inert(&what))
    });
    declined.chain(paths).collect()
}

/// Takes a snapshot of each volume that goes off site, since a new location has none. Marathon does so too, but the
/// operator has to know the outcome before giving up the old location. Without one, only the volumes count that must go off site.
pub(crate) async fn fill_new_location(client: &Client, has_old: bool) -> Result<()> {
    let (all, mut instances) = (list(client, None).await?, BTreeSet::new());
    let is_concerned = |it: &&Volume| {
        let is_there = has_old && it.copies.goes_offsite && it.copies.latest.is_some();
        it.state.is_held() && (is_there || it.copies.protection.offsite) && !it.id.is_empty()
    };
    for volume in all.iter().filter(is_concerned).filter(|it| instances.insert(&it.instance)) {
        note(&format!("Taking a snapshot of {} for the new location.", name(volume)));
        if let Err(error) = work::carry_out(
            client,
            &all,
            volume.clone(),
            &work::Work::Snapshot { new_repository: false },
            false,
        )
        .await
        {
            warn(&format!(
                "{error:#}; keep the old location until `ekiden volume snapshot {:.8}` succeeds. To restore this volume, set the old location again first",
                volume.id
            ));
        }
    }
    Ok(())
}

/// One volume for each name and each instance whose machine is lost.
fn lost(mut all: Vec<Volume>) -> Vec<Volume> {
    let mut instances = BTreeSet::new();
    all.retain(|it| {
        it.state.is_held() && it.copies.is_lost && instances.insert(it.instance.clone())
    });
    all
}

/// Restores every lost volume from its newest snapshot. It can be interrupted, and run again.
pub(super) async fn restore_all(client: &Client, is_confirmed: bool) -> Result<String> {
    // A wrong address or password is no failover to wait for.
    list(client, None).await?;
    let planned = listed(client).await?;
    if planned.is_empty() {
        return Ok("No volume is on a lost machine, so there is nothing to restore.\n".to_owned());
    }
    let row = |it: &Volume| {
        [
            name(it),
            it.host.clone(),
            it.copies
                .latest
                .as_ref()
                .map_or_else(|| "none".to_owned(), |it| Timestamp::from_millis(it.id).to_string()),
        ]
    };
    note(table(["VOLUME", "WAS ON", "NEWEST SNAPSHOT"], planned.iter().map(row)).trim_end());
    if !is_confirmed {
        confirm(
            "Later writes will be missing, and those machines must be off or belong to the old cluster. Restore?",
            "later writes will be missing, and those machines must be off or belong to the old cluster; confirm that with --yes",
        )?;
    }
    let (mut tried, mut progress, began) = (BTreeMap::new(), Progress::new(), Instant::now());
    let body = Restore { machine_is_off: true, ..Restore::default() };
    let ids = BTreeSet::from_iter(planned.iter().map(|it| &it.id));
    let (mut all, left) = loop {
        let all = work::poll(client).await?;
        let left = Vec::from_iter(
            all.iter().filter(|it| ids.contains(&it.id) && it.state.is_held()).cloned(),
        );
        let busy = left.iter().filter(|it| it.copies.transfer.is_some()).count();
        // A restore takes linked volumes along, so the list is read again after each.
        let next = left.iter().find(|it| {
            it.copies.is_lost && it.copies.transfer.is_none() && !tried.contains_key(&it.id)
        });
        match next.filter(|_| busy < AT_ONCE) {
            Some(it) => drop(tried.insert(
                it.id.clone(),
                client.send(Method::POST, &url(it, "/restore"), &body).await.err(),
            )),
            None if busy == 0 => break (all, lost(left)),
            None => {}
        }
        progress.show_live(
            format!("{} of {} restored", ids.len() - left.len(), ids.len()),
            began.elapsed().as_secs(),
        );
    };
    let failure = |it: &Volume| {
        let problem = it
            .copies
            .problems
            .iter()
            .find(|it| matches!(it.of, Activity::Restore | Activity::Listing));
        let why = match (problem, tried.get(&it.id)) {
            (Some(it), _) if it.of == Activity::Listing => {
                format!("{}; its repository is read again every minute", it.message)
            }
            (Some(problem), _) => problem.message.clone(),
            _ if it.copies.latest.is_none() => {
                format!("it has no snapshot; `ekiden volume wipe {:.8}` lets it start empty", it.id)
            }
            (None, Some(Some(refusal))) => format!("{refusal:#}"),
            (None, _) => "the restore has been cancelled".to_owned(),
        };
        format!("\n  {}: {}", name(it), inert(&why))
    };
    ensure!(
        left.is_empty(),
        "{} of {} volumes are restored. These are not:{}",
        ids.len() - left.len(),
        ids.len(),
        String::from_iter(left.iter().map(failure))
    );
    all.retain(|it| it.state.is_held());
    Ok(tables::volumes(&all))
}

/// The lost volumes, once the repositories have said which snapshots they have.
async fn listed(client: &Client) -> Result<Vec<Volume>> {
    let (mut progress, began) = (Progress::new(), Instant::now());
    let (mut least, mut since) = (usize::MAX, began);
    loop {
        let all = lost(work::poll(client).await?);
        match all.iter().filter(|it| it.copies.is_listing).count() {
            0 => return Ok(all),
            count if count < least => (least, since) = (count, Instant::now()),
            _ => ensure!(
                since.elapsed() < LISTING,
                "no agent has read the repositories; `ekiden agents list` must show one that is active"
            ),
        }
        progress
            .show_live(format!("repositories left to read: {least}"), began.elapsed().as_secs());
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_paths_of_machines_and_volumes_that_have_declined_are_left_out() {
        let volume = |app: &str, protection| {
            json!({"id": app, "name": "data", "persistence_id": app, "app": app, "instance": app, "agent": "S", "host": "h",
                "size": 1.0, "used": null, "state": "in_use", "copies": {"protection": protection}})
        };
        let of_machine = |path: &str| {
            let mut volume = volume("/shop/web", json!({"manual_only": true}));
            (volume["host"], volume["host_path"]) = ("node-2".into(), path.into());
            volume
        };
        let list = json!({"volumes": [
            volume("/db", json!({})), volume("/cache", json!({"manual_only": true})), of_machine("/srv/shop"), of_machine("/run/docker.sock"),
        ]});
        let lines = Vec::from_iter(left_out(&serde_json::from_value(list).unwrap(), &[]));
        assert!(
            matches!(&lines[..], [cache, path] if cache.starts_with("/cache would be lost") && path.starts_with("/srv/shop on node-2")),
            "{lines:?}"
        );
    }
}
