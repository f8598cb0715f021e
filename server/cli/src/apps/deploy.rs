//! `ekiden deploy`: has the cluster check a definition, shows what changes, and sends it.

use std::collections::{BTreeMap, BTreeSet};
use std::path::absolute;

use anyhow::{Context as _, Result, bail, ensure};

use console_data::{Fit, Review};
use http::{Method, StatusCode};
use model::PathId;
use serde_json::{Value, json};
use wire::changes::Kind::{Create, Delete, Update};
use wire::content::Listing;
use wire::marathon::additions::spell_out;
use wire::volumes::LeftBehind;

use super::content::{self, Release, Trees};
use super::definition::{Definition, Part, Source};
use super::jobs::deploy::{Plan, warn_of_others};
use super::order::Order;
use super::project::{self, Extras};
use super::report::{Change, Report};
use super::wait::Wait;
use super::{Api, Kind, data, diff};
use crate::client::Failure;
use crate::flags::{ComposeFlags, DeployFlags, MarathonTarget};
use crate::output::{note, warn};
use crate::volumes::warnings::has_data;

pub(crate) async fn run(target: MarathonTarget, flags: DeployFlags) -> Result<()> {
    let flags = super::finding::complete(flags)?;
    let sources: Vec<_> = flags.files.iter().map(|it| Source::read(it)).collect::<Result<_>>()?;
    let is_misspelt = |it: &Source<'_>| {
        it.path.file_stem().is_some_and(|it| it == "compose" || it == "docker-compose")
            && Definition::read(it).is_err()
    };
    if sources.iter().any(|it| wire::compose::is_meant(&it.text) || is_misspelt(it)) {
        return Box::pin(super::compose::run(target, &sources, &flags)).await;
    }
    ensure!(
        sources.len() == 1 && flags.compose == ComposeFlags::default(),
        "several files, --project-name, --env-file, --profile and --only are for compose files, but {} has no `services`",
        sources[0].name
    );
    Box::pin(run_plain(target, &sources[0], &flags)).await
}

async fn run_plain(target: MarathonTarget, source: &Source<'_>, flags: &DeployFlags) -> Result<()> {
    let (mut definition, path) = (Definition::read(source)?, absolute(source.path)?);
    let trees = Trees::new(path.parent().unwrap_or(&path).to_owned());
    let local =
        definition.take_local(&trees).with_context(|| format!("cannot read {}", source.name))?;
    definition
        .warnings(flags.allow_unknown_keys)?
        .iter()
        .chain(&local.warnings)
        .for_each(|it| warn(it));
    let api = &Api::connect(target).await?;
    definition.merge_with_stored(api).await?;
    flags.image.iter().try_for_each(|it| definition.set_image(it))?;
    let needs_store = !local.users.is_empty() || definition.unpinned().is_some();
    let listing = if needs_store { content::listing(api).await? } else { Listing::default() };
    let mut release = Release::new(api, &trees, listing);
    release.is_verbose = flags.verbose;
    for (id, kind) in &local.users {
        release.deployed.extend(deployed(api, id, *kind).await?.map(|it| (id.clone(), it)));
    }
    Box::pin(release.refresh_ties()).await;
    definition.settle(&local, &trees, |id| release.deployed.get(id), &release.listing.ties)?;
    release.check(&definition)?;
    let mut wishes = definition.wishes(&local, |id| release.deployed.get(id));
    if let Some(reason) = release.listing.unavailable.as_ref().filter(|_| !wishes.is_empty()) {
        warn(&format!(
            "without the cluster's store, an `image` beside `build` is left to the agents: {reason}"
        ));
        wishes.iter_mut().for_each(|it| it.lacks_store = true);
    }
    let images = Box::pin(release.resolve(&wishes, flags.images, flags.dry_run)).await?;
    let mut built = BTreeMap::new();
    for (wish, image) in wishes.iter().zip(images) {
        let is_new = wish.before.as_ref().is_none_or(|it| it.name != image.name);
        built.extend(image.volumes.filter(|_| is_new).map(|it| (wish.id.clone(), it)));
        if let Some(place) = definition.image_mut(&wish.id) {
            *place = image.name.into();
        }
    }
    definition.pin_pushed(&release.listing);
    Box::pin(release.settle_images(&mut definition, &built, flags.images.pull)).await?;
    release.check(&definition)?;
    release.check_policies(&definition, &flags.folders)?;
    let changes = Box::pin(carry_out(api, &definition, source, flags, &release)).await?;
    let has_image_volumes =
        definition.runnables().any(|(_, it)| !compose::image_volumes(it).is_empty());
    if !flags.dry_run && !flags.waiting.detach && (needs_store || has_image_volumes) {
        Box::pin(release.tell_ties(&definition, &|_| true)).await;
    }
    Report { changes, ..Report::default() }.show(flags)
}

/// A group goes as one project, if the cluster takes that.
async fn carry_out(
    api: &Api,
    definition: &Definition,
    source: &Source<'_>,
    flags: &DeployFlags,
    release: &Release<'_>,
) -> Result<Vec<Change>> {
    let Part { id, kind, .. } = &definition.parts[0];
    let has_contents = ["scaleBy", "version"].iter().all(|it| definition.json[it].is_null());
    let is_project = *kind == Kind::Group && has_contents && !id.is_root();
    if is_project && project::find(api, id).await?.is_some() {
        let source = project::source::of(std::slice::from_ref(source), Vec::new(), &[])?;
        let extras = Extras { source, ..Extras::default() };
        return Box::pin(project::deploy(api, definition, extras, flags, release)).await;
    }
    if !flags.dry_run {
        if release.has_news(definition) {
            check(api, definition, flags).await?;
        }
        release.upload(definition).await?;
    }
    Box::pin(deploy(api, definition, flags, release)).await
}

/// The definition that the cluster has, but for its additions.
pub(super) async fn deployed(api: &Api, id: &PathId, kind: Kind) -> Result<Option<Value>> {
    if kind == Kind::Job {
        return Ok(api.find_job(id).await?.and_then(|it| it.definition).map(|it| json!(it)));
    }
    match api.get::<Value>(&kind.path(id)).await {
        Err(error) if Failure::has_status(&error, StatusCode::NOT_FOUND) => Ok(None),
        json => json.map(|mut it| Some(if kind == Kind::App { it["app"].take() } else { it })),
    }
}

/// Has the cluster check a definition, and prints nothing.
async fn check(api: &Api, definition: &Definition, flags: &DeployFlags) -> Result<()> {
    let Part { id, kind, .. } = &definition.parts[0];
    Box::pin(Plan::of(api, definition.jobs())).await?;
    if *kind != Kind::Job {
        Box::pin(plan(api, definition, flags))
            .await
            .with_context(|| format!("cannot deploy {id}"))?;
    }
    Ok(())
}

/// What the definition names in the store is there, unless this is a dry run.
async fn deploy(
    api: &Api,
    definition: &Definition,
    flags: &DeployFlags,
    release: &Release<'_>,
) -> Result<Vec<Change>> {
    let Part { id, kind, .. } = &definition.parts[0];
    let jobs = Box::pin(Plan::of(api, definition.jobs())).await?;
    Box::pin(check_meaning(api, definition, flags)).await?;
    let (mut diffs, mut left_behind, choice) = (BTreeMap::new(), Vec::new(), flags.data.choice());
    if *kind != Kind::Job {
        (diffs, left_behind) = Box::pin(plan(api, definition, flags))
            .await
            .with_context(|| format!("cannot deploy {id}"))?;
    }
    if flags.dry_run && matches!(kind, Kind::App | Kind::Pod) {
        check_in_group(api, definition).await.with_context(|| format!("cannot deploy {id}"))?;
    }
    if flags.dry_run {
        check_pushed(definition)?;
    }
    let files = Box::pin(release.file_diffs(definition, flags)).await;
    if !flags.dry_run {
        // The user sees what changes in a folder before being asked about it.
        files.lines().for_each(note);
        Box::pin(release.settle(definition, &flags.folders)).await?;
    }
    let changes = Vec::from_iter(diffs.values().map(|it| it.0.clone()).chain(jobs.changes()));
    Box::pin(jobs.carry_out(api, flags)).await?;
    if *kind == Kind::Job {
        return flags.print(if flags.dry_run { &files } else { "" }).map(|()| changes);
    }
    if *kind == Kind::Group {
        warn_of_others(api, id, |job| definition.parts.iter().any(|it| it.id.as_str() == job))
            .await;
    }
    let text: String = diffs.values().map(|it| it.1.as_str()).collect();
    if diffs.is_empty() {
        note(&if *kind == Kind::Group {
            format!("No app of {id} changes.")
        } else {
            format!("{id} is unchanged.")
        });
    } else if !flags.dry_run {
        note(&text);
    }
    Box::pin(data::tell(api, definition, release, (&left_behind, choice))).await;
    Box::pin(warn_of_room(api, definition, &|id| diffs.contains_key(id))).await;
    if flags.dry_run {
        return flags.print(&(text + &files)).map(|()| changes);
    }
    Box::pin(send(api, definition, flags, diffs.into_keys().collect())).await.map(|()| changes)
}

/// Sends the definition, and waits for the apps. `changed` has the ids of those that change.
async fn send(
    api: &Api,
    definition: &Definition,
    flags: &DeployFlags,
    changed: BTreeSet<String>,
) -> Result<()> {
    let Part { id, kind, .. } = &definition.parts[0];
    let whole = if *kind == Kind::App { "&partialUpdate=false" } else { "" };
    let data = data::parameter(api, flags.data.choice());
    let order =
        Order::new(Method::PUT, format!("{}?force={}{whole}{data}", kind.path(id), flags.force))
            .with(&definition.body());
    let mut wait = Wait::new(api, id, flags.waiting);
    wait.apps = definition.apps().map(|it| it.id.to_string()).collect();
    if !changed.is_empty() {
        (wait.apps, wait.rolls_back) = (changed, flags.rollback);
        return wait.carry_out(&order).await;
    }
    let running = api.deployments(id).await?.into_iter().next();
    // The dry run does not tell whether the settings of a group change.
    let own =
        if flags.force || *kind == Kind::Group { Some(order.send(api, id).await?) } else { None };
    if wait.apps.is_empty() && !definition.jobs().is_empty() {
        return Ok(());
    }
    // The request does change apps if the running deployment has been rolled back meanwhile. Otherwise it takes
    // no time, and that one decides.
    let has_changed = own.is_some()
        && api
            .changes(id)
            .await?
            .iter()
            .any(|it| Some(&it.deployment_id) == own.as_ref() && it.duration_ms != Some(0));
    let decisive = if has_changed { own } else { running.or(own.filter(|_| flags.force)) };
    wait.join(decisive.as_deref()).await
}

/// A dry run of the cluster's does not look into its store.
pub(super) fn check_pushed(definition: &Definition) -> Result<()> {
    let (id, Some(name)) = (&definition.parts[0].id, definition.unpinned()) else { return Ok(()) };
    bail!("cannot deploy {id}: no image has been pushed as {name}; use `ekiden image push`")
}

/// Looks for what the cluster accepts, but is hardly meant.
pub(super) async fn check_meaning(
    api: &Api,
    definition: &Definition,
    flags: &DeployFlags,
) -> Result<()> {
    definition.broken_scripts().iter().for_each(|it| warn(it));
    // The cluster ignores such a dependency, so a misspelt migration would be skipped.
    for (other, id) in definition.outer_dependencies() {
        if api.rows(&other).await.is_ok_and(|it| it.is_empty())
            && matches!(api.find_job(&other).await, Ok(None))
        {
            let problem = format!(
                "{id} depends on {other}, where you have no app or job; check its spelling"
            );
            ensure!(flags.force, "{problem}, or deploy with --force");
            warn(&problem);
        }
    }
    Ok(())
}

/// `changes` tells whether an app does.
pub(super) async fn warn_of_room(
    api: &Api,
    definition: &Definition,
    changes: &dyn Fn(&str) -> bool,
) {
    let apps = definition.apps().map(|part| (part.id.as_str(), definition.json_of(part)));
    for (id, json) in Vec::from_iter(apps.filter(|(id, json)| changes(id) && has_data(json))) {
        Box::pin(warn_of_no_room(api, id, json)).await;
    }
}

/// An app with volumes cannot go to another agent for room.
async fn warn_of_no_room(api: &Api, id: &str, json: &Value) {
    let fit = api
        .client
        .read::<Fit>(
            Method::POST,
            &format!("{}?id={id}&whole=true", wire::status::FIT_PATH),
            json.to_string().into(),
        )
        .await;
    for why in fit.iter().flat_map(|it| &it.apps).flat_map(|it| &it.outlook.why) {
        let why = wording::attention::shortage(wording::Lang::En, why);
        warn(&format!(
            "{id} would not fit beside its volumes, so the deployment would wait, and what runs would go on. {why}"
        ));
    }
}

/// The diff of each app that would change, and the data that it would leave behind.
async fn plan(
    api: &Api,
    definition: &Definition,
    flags: &DeployFlags,
) -> Result<(BTreeMap<String, (Change, String)>, Vec<LeftBehind>)> {
    let told = |id: &str, kind, all: &[_]| (Change::of(id, kind, all), diff::render(id, kind, all));
    let (Part { id, kind, .. }, choice) = (&definition.parts[0], flags.data.choice());
    let present: BTreeMap<_, _> =
        api.rows(id).await?.into_iter().map(|it| (it.id.clone(), it)).collect();
    let body = serde_json::to_vec(&definition.body())?;
    let (mut diffs, mut left_behind) = (BTreeMap::new(), Vec::new());
    if *kind == Kind::Group {
        let path = format!("{}?dryRun=true{}", kind.path(id), data::parameter(api, choice));
        let plan: Value = api.client.read(Method::PUT, &path, body).await?;
        let steps = plan["steps"].as_array().into_iter().flatten();
        let actions = steps.filter_map(|it| it["actions"].as_array()).flatten();
        let touched = actions.filter_map(|it| it["app"].as_str().or(it["pod"].as_str()));
        // Whatever the plan touches is destroyed, unless the file has it.
        diffs.extend(touched.map(|id| (id.to_owned(), told(id, Delete, &[]))));
    } else if !present.contains_key(id.as_str()) {
        api.client.read::<Value>(Method::POST, wire::status::REVIEW_PATH, body).await?;
    }
    for part in definition.apps() {
        let (id, json) = (part.id.as_str(), definition.json_of(part));
        let is_touched = diffs.remove(id).is_some() || *kind != Kind::Group;
        let diff = match present.get(id) {
            None => Some(told(id, Create, &diff::between(flags, &json!({}), json))),
            Some(row) if is_touched => {
                ensure!(
                    row.is_pod == (part.kind == Kind::Pod),
                    "{id} exists, but is no {}; destroy it first, or choose another id",
                    part.kind.name()
                );
                let Review { before, after, left_behind: own, .. } = review(api, id, json).await?;
                // Alone, an app seems to leave a volume that the others of its group leave too.
                left_behind.extend(own.into_iter().filter(|_| *kind != Kind::Group));
                let differences = diff::between(flags, &json!(before), &after.json());
                (!differences.is_empty()).then(|| told(id, Update, &differences))
            }
            Some(_) => None,
        };
        diffs.extend(diff.map(|it| (id.to_owned(), it)));
    }
    data::check(&left_behind, choice).map(|()| (diffs, left_behind))
}

/// A review looks at a definition alone. The dry run of its group also finds a taken id, a missing secret or a lack of rights.
async fn check_in_group(api: &Api, definition: &Definition) -> Result<()> {
    let Part { id, kind, .. } = &definition.parts[0];
    let Some(group) = id.parent() else { return Ok(()) };
    let body = json!({(format!("{}s", kind.name())): [definition.body()]});
    let path = format!("{}?dryRun=true", Kind::Group.path(&group));
    api.client.read::<Value>(Method::PUT, &path, serde_json::to_vec(&body)?).await.map(drop)
}

pub(super) async fn review(api: &Api, id: &str, json: &Value) -> Result<Review> {
    let path = format!("{}?id={id}&whole=true", wire::status::REVIEW_PATH);
    let mut json = json.clone();
    spell_out(&mut json);
    api.client.read(Method::POST, &path, serde_json::to_vec(&json)?).await
}
