//! `ekiden deploy`: has the cluster check a definition, shows what changes, and sends it.

use std::collections::BTreeMap;

use anyhow::{Context as _, Result, bail, ensure};
use console_data::{AppRow, Fit, Review};
use http::Method;
use marathon_core::difference::between;
use serde_json::{Value, json};
use wire::changes::Kind::{Create, Delete, Update};
use wire::marathon::additions::spell_out;

use super::definition::{Definition, Part, Source};
use super::jobs::deploy::{Plan, warn_of_others};
use super::order::Order;
use super::wait::Wait;
use super::{Api, Kind, diff};
use crate::flags::{ComposeFlags, DeployFlags, MarathonTarget};
use crate::output::{note, print, warn};
use crate::volumes::warnings::{before_deploy, has_data};

const FIT: &str = "/ui/api/v1/fit";
const REVIEW: &str = "/ui/api/v1/app/review";

pub(crate) async fn run(target: MarathonTarget, flags: DeployFlags) -> Result<()> {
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
        "several files, --project-name, --env-file and --profile are for compose files, but {} has no `services`",
        sources[0].name
    );
    let mut definition = Definition::read(&sources[0])?;
    definition.warnings().iter().for_each(|it| warn(it));
    let api = Api::connect(target).await?;
    definition.merge_with_stored(&api).await?;
    flags.image.iter().try_for_each(|it| definition.set_image(it))?;
    deploy(&api, &definition, &flags).await
}

/// Has the cluster check a group, and prints nothing.
pub(super) async fn check(api: &Api, definition: &Definition) -> Result<()> {
    Box::pin(Plan::of(api, definition.jobs())).await?;
    Box::pin(plan(api, definition))
        .await
        .map(drop)
        .with_context(|| format!("cannot deploy {}", definition.parts[0].id))
}

pub(super) async fn deploy(api: &Api, definition: &Definition, flags: &DeployFlags) -> Result<()> {
    let Part { id, kind, .. } = &definition.parts[0];
    definition.broken_scripts().iter().for_each(|it| warn(it));
    let jobs = Box::pin(Plan::of(api, definition.jobs())).await?;
    Box::pin(warn_of_missing(api, definition)).await;
    if *kind == Kind::Job {
        return Box::pin(jobs.carry_out(api, flags.dry_run)).await;
    }
    let diffs =
        Box::pin(plan(api, definition)).await.with_context(|| format!("cannot deploy {id}"))?;
    if flags.dry_run && *kind != Kind::Group {
        check_in_group(api, definition).await.with_context(|| format!("cannot deploy {id}"))?;
    }
    Box::pin(jobs.carry_out(api, flags.dry_run)).await?;
    if *kind == Kind::Group {
        warn_of_others(api, id, |job| definition.parts.iter().any(|it| it.id.as_str() == job))
            .await;
    }
    let text: String = diffs.values().map(String::as_str).collect();
    if diffs.is_empty() {
        note(&if *kind == Kind::Group {
            format!("No app of {id} changes.")
        } else {
            format!("{id} is unchanged.")
        });
    } else if !flags.dry_run {
        note(&text);
    }
    let apps = Vec::from_iter(definition.apps().map(|it| (&it.id, definition.json_of(it))));
    Box::pin(before_deploy(&api.client, (*kind == Kind::Group).then_some(id), &apps)).await;
    for (id, json) in apps.iter().filter(|(id, it)| diffs.contains_key(id.as_str()) && has_data(it))
    {
        Box::pin(warn_of_no_room(api, id.as_str(), json)).await;
    }
    if flags.dry_run {
        return print(&text);
    }
    let whole = if *kind == Kind::App { "&partialUpdate=false" } else { "" };
    let order = Order::new(Method::PUT, format!("{}?force={}{whole}", kind.path(id), flags.force))
        .with(&definition.body());
    let mut wait = Wait::new(api, id, flags.waiting);
    wait.apps = definition.apps().map(|it| it.id.to_string()).collect();
    if !diffs.is_empty() {
        (wait.apps, wait.rolls_back) = (diffs.into_keys().collect(), flags.rollback);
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

/// An app with volumes cannot go to another agent for room.
async fn warn_of_no_room(api: &Api, id: &str, json: &Value) {
    let fit = api
        .client
        .read::<Fit>(Method::POST, &format!("{FIT}?id={id}&whole=true"), json.to_string().into())
        .await;
    for why in fit.iter().flat_map(|it| &it.apps).flat_map(|it| &it.outlook.why) {
        let why = wording::attention::shortage(wording::Lang::En, why);
        warn(&format!(
            "{id} would not fit beside its volumes, so the deployment would wait, and what runs would go on. {why}"
        ));
    }
}

/// The cluster ignores such a dependency, so a misspelt migration would be skipped.
async fn warn_of_missing(api: &Api, definition: &Definition) {
    for (other, id) in definition.outer_dependencies() {
        if api.rows(&other).await.is_ok_and(|it| it.is_empty())
            && matches!(api.find_job(&other).await, Ok(None))
        {
            warn(&format!(
                "{id} depends on {other}, where you have no app or job; check its spelling"
            ));
        }
    }
}

/// The diff of each app that would change.
async fn plan(api: &Api, definition: &Definition) -> Result<BTreeMap<String, String>> {
    let Part { id, kind, .. } = &definition.parts[0];
    let present: BTreeMap<_, _> =
        api.rows(id).await?.into_iter().map(|it| (it.id.clone(), it)).collect();
    let body = serde_json::to_vec(&definition.body())?;
    let mut diffs = BTreeMap::new();
    if *kind == Kind::Group {
        let plan: Value =
            api.client.read(Method::PUT, &format!("{}?dryRun=true", kind.path(id)), body).await?;
        let steps = plan["steps"].as_array().into_iter().flatten();
        let actions = steps.filter_map(|it| it["actions"].as_array()).flatten();
        let touched = actions.filter_map(|it| it["app"].as_str().or(it["pod"].as_str()));
        // Whatever the plan touches is destroyed, unless the file has it.
        diffs.extend(touched.map(|id| (id.to_owned(), diff::render(id, Delete, &[]))));
    } else if !present.contains_key(id.as_str()) {
        api.client.read::<Value>(Method::POST, REVIEW, body).await?;
    }
    for part in definition.apps() {
        let (id, json) = (part.id.as_str(), definition.json_of(part));
        let is_touched = diffs.remove(id).is_some() || *kind != Kind::Group;
        let diff = match present.get(id) {
            None => Some(diff::render(id, Create, &between(&json!({}), json))),
            Some(row) if is_touched => update(api, row, part.kind, json).await?,
            Some(_) => None,
        };
        diffs.extend(diff.map(|it| (id.to_owned(), it)));
    }
    Ok(diffs)
}

/// A review looks at a definition alone. The dry run of its group also finds a taken id, a missing secret or a lack of rights.
async fn check_in_group(api: &Api, definition: &Definition) -> Result<()> {
    let Part { id, kind, .. } = &definition.parts[0];
    let Some(group) = id.parent() else { return Ok(()) };
    let body = json!({(format!("{}s", kind.name())): [definition.body()]});
    let path = format!("{}?dryRun=true", Kind::Group.path(&group));
    api.client.read::<Value>(Method::PUT, &path, serde_json::to_vec(&body)?).await.map(drop)
}

async fn update(
    api: &Api,
    AppRow { id, is_pod, .. }: &AppRow,
    kind: Kind,
    json: &Value,
) -> Result<Option<String>> {
    if *is_pod != (kind == Kind::Pod) {
        bail!("{id} exists, but is no {}; destroy it first, or choose another id", kind.name());
    }
    let path = format!("{REVIEW}?id={id}&whole=true");
    let mut json = json.clone();
    spell_out(&mut json);
    let Review { before, after, .. } =
        api.client.read(Method::POST, &path, serde_json::to_vec(&json)?).await?;
    let differences = between(&json!(before), &after.json());
    Ok((!differences.is_empty()).then(|| diff::render(id, Update, &differences)))
}
