//! What a deploy says about data before it changes anything: what would be left behind, and what starts empty.

use anyhow::{Result, bail};
use compose::{Mount, carried_volumes};
use model::{PathId, VolumePath};
use wire::volumes::{DATA_PARAMETER, DataChoice, LeftBehind};
use wording::Lang;
use wording::left_behind::{fate, refusal};

use super::content::Release;
use super::definition::{Definition, Part};
use super::{Api, Kind};
use crate::output::{inert_lines, note};
use crate::volumes::warnings::before_deploy;

/// Refuses a deploy for which `choice` is not enough.
pub(super) fn check(left_behind: &[LeftBehind], choice: DataChoice) -> Result<()> {
    match refusal(left_behind, choice, ["--keep-data", "--start-empty"]) {
        Some(why) => bail!("nothing is deployed.\n{}", inert_lines(&why).trim_end()),
        None => Ok(()),
    }
}

/// What is added to the query of the request. The previous release refuses a parameter that it does not know.
pub(super) fn parameter(api: &Api, choice: DataChoice) -> String {
    if api.client.is_cluster_older() {
        String::new()
    } else {
        format!("&{DATA_PARAMETER}={}", choice.name())
    }
}

/// Says which data comes along, and which volumes are new.
pub(super) async fn tell(
    api: &Api,
    definition: &Definition,
    release: &Release<'_>,
    (left_behind, choice): (&[LeftBehind], DataChoice),
) {
    let Part { id: group, kind, .. } = &definition.parts[0];
    let apps = Vec::from_iter(definition.apps().map(|part| (&part.id, definition.json_of(part))));
    let volume = |app: &PathId, mount: Mount<'_>| VolumePath::new(app.parent()?, mount.name).ok();
    let mut explained = Vec::new();
    for (app, json) in &apps {
        let carried = release.deployed.get(app).map(|before| carried_volumes(before, json));
        for (path, mount) in carried.into_iter().flatten() {
            note(&inert_lines(&format!("The data of {app} in {path} comes along.")));
            explained.extend(volume(app, mount));
        }
        let own = left_behind.iter().filter(|data| data.app == app.as_str());
        explained.extend(own.filter_map(|data| volume(app, Mount::at(json, &data.path)?)));
    }
    left_behind.iter().for_each(|data| note(&inert_lines(&fate(Lang::En, data, choice))));
    Box::pin(before_deploy(
        &api.client,
        (*kind == Kind::Group).then_some(group),
        &apps,
        &explained,
    ))
    .await;
}
