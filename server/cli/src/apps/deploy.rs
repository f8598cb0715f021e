//! `ekiden deploy`: reads a file, has the cluster plan it, uploads what it needs, shows the plan, sends it and waits.
//!
//! Apps, pods, jobs, groups and compose projects all go through [`carry_out`]. Only the cluster works out what changes.

mod request;
mod send;
mod show;

use std::collections::BTreeMap;
use std::path::absolute;

use anyhow::{Context as _, Result, anyhow, bail, ensure};
use http::StatusCode;
use model::PathId;
use serde_json::{Value, json};
use wire::content::Listing;
use wire::projects::Plan;

pub(super) use self::request::{Extras, Request};
use self::send::Sender;
use super::content::{self, Release, Trees};
use super::definition::{Definition, Part, Source};
use super::report::{Change, Report};
use super::{Api, Kind, data, project};
use crate::client::Failure;
use crate::flags::{ComposeFlags, DeployFlags, MarathonTarget};
use crate::output::{note, warn};

const OLDER_CLUSTER: &str = "the cluster's leader runs an earlier release, which cannot plan a deploy, so nothing has changed; upgrade all masters, or use the cluster's own `ekiden`";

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
    let api = &connect(target).await?;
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
    let request = Box::pin(request_for(api, &definition, source)).await?;
    let changes = Box::pin(carry_out(api, &request, flags, &release)).await?;
    let has_image_volumes =
        definition.runnables().any(|(_, it)| !compose::image_volumes(it).is_empty());
    if !flags.dry_run && !flags.waiting.detach && (needs_store || has_image_volumes) {
        Box::pin(release.tell_ties(&definition, &|_| true)).await;
    }
    Report { changes, ..Report::default() }.show(flags)
}

/// Connects to a cluster that can plan deploys. Any other is refused before an image is built or pushed.
pub(super) async fn connect(target: MarathonTarget) -> Result<Api> {
    let api = Api::connect(target).await?;
    ensure!(!api.client.is_cluster_older(), OLDER_CLUSTER);
    Ok(api)
}

/// During an upgrade, a master of this release passes requests on to an older leader, which lacks the newer routes.
pub(super) fn explain_missing_route(error: anyhow::Error) -> anyhow::Error {
    let is_missing = Failure::has_status(&error, StatusCode::NOT_FOUND)
        && error.to_string().starts_with("URI not found");
    if is_missing { anyhow!(OLDER_CLUSTER) } else { error }
}

/// A group goes as one project, if the cluster takes that from this user.
async fn request_for<'a>(
    api: &Api,
    definition: &'a Definition,
    source: &Source<'_>,
) -> Result<Request<'a>> {
    let Part { id, kind, .. } = &definition.parts[0];
    let has_contents = ["scaleBy", "version"].iter().all(|key| definition.json[key].is_null());
    let is_project = *kind == Kind::Group && has_contents && !id.is_root();
    if is_project && project::find(api, id).await?.is_some() {
        let source = project::source::of(std::slice::from_ref(source), Vec::new(), &[])?;
        return Ok(Request::project(definition, Extras { source, ..Extras::default() }));
    }
    Ok(Request::plain(definition))
}

/// The plan comes first, so that a deploy which is going to be refused uploads nothing.
pub(super) async fn carry_out(
    api: &Api,
    request: &Request<'_>,
    flags: &DeployFlags,
    release: &Release<'_>,
) -> Result<Vec<Change>> {
    let definition = request.definition;
    let plan = Box::pin(request.plan(api, flags.show_values)).await?;
    check(request, &plan, flags)?;
    let files = Box::pin(release.file_diffs(definition, flags)).await;
    if !flags.dry_run {
        release.upload(definition).await?;
        // The user sees what changes in a folder before being asked about it.
        files.lines().for_each(note);
        Box::pin(release.settle(definition, &flags.folders)).await?;
    }
    let text = show::plan(request, &plan, flags)?;
    if !flags.dry_run && !text.is_empty() {
        note(&text);
    }
    Box::pin(data::tell(api, definition, release, (&plan.left_behind, flags.data.choice()))).await;
    Box::pin(show::lack_of_room(api, definition, &plan)).await;
    if flags.dry_run {
        flags.print(&(text + &files))?;
    } else {
        Sender { api, request, plan: &plan, flags }.send_and_wait().await?;
    }
    Ok(show::changes(definition, &plan))
}

/// Stores a job if it has changed, and prints nothing.
pub(super) async fn store_job(api: &Api, job: &Definition) -> Result<()> {
    let plan = Box::pin(Request::plain(job).plan(api, false)).await?;
    Box::pin(send::store_jobs(api, job, &plan)).await.map(drop)
}

/// Refuses a plan that needs a flag which the user has not given.
fn check(request: &Request<'_>, plan: &Plan, flags: &DeployFlags) -> Result<()> {
    let (definition, id) = (request.definition, request.id());
    data::check(&plan.left_behind, flags.data.choice())?;
    definition.broken_scripts().iter().for_each(|warning| warn(warning));
    // The cluster ignores such a dependency, so a misspelt migration would be skipped.
    for (dependency, member) in &plan.unknown_dependencies {
        let problem = format!(
            "{member} depends on {dependency}, where you have no app or job; check its spelling"
        );
        ensure!(flags.force, "{problem}, or deploy with --force");
        warn(&problem);
    }
    // The plan is made before the upload, so it does not look into the store. Only the real request would.
    if let Some(name) = definition.unpinned().filter(|_| flags.dry_run) {
        bail!("cannot deploy {id}: no image has been pushed as {name}; use `ekiden image push`");
    }
    if flags.dry_run { Ok(()) } else { check_unlocked(id, plan, flags.force) }
}

pub(super) fn check_unlocked(id: &PathId, plan: &Plan, is_forced: bool) -> Result<()> {
    ensure!(
        is_forced || plan.locked_by.is_empty(),
        "another deployment is changing {id}; wait for it, or replace it with --force"
    );
    Ok(())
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
