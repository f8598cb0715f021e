//! Deployments: running ones from the snapshot, ended ones from the history.

use std::time::Duration;

use console_data::{
    ActionRow, AppChange, AppStatus, ChangeKind, ChangeRow, ChangeState, DeploymentList,
    DeploymentRow, DeploymentsQuery, EndedDeployment, Operation, Read as _,
};
use marathon_core::access::Scope;
use marathon_core::deployment::{Action, ActionKind, Deployment, Intent};
use marathon_core::instance::{Goal, Instance};
use marathon_core::run_spec::VersionedRunSpec;
use marathon_core::{DeploymentId, Snapshot};
use model::{AppId, Instant, PathId, Timestamp};
use serde_json::Value;
use store::{
    DeploymentFilter, DeploymentRecord, History, Outcome, PageQuery, ReadError, VersionFilter,
};
use wire::marathon::DeploymentStep;

use super::difference::{change, json};
use super::rows::{count, millis, status, tally};
use super::{preview, records, waits};

/// Number of ended deployments per page.
const PAGE_SIZE: u32 = 25;
/// Changes are shown for at most this many applications of a deployment.
const MAX_CHANGED_APPS: usize = 5;
/// How many times to retry reading a deployment from the history, and how long to wait between attempts. Retries are
/// needed because there is a short delay between the end of a deployment and its appearance in the history.
const RETRIES: u32 = 5;
const RETRY_DELAY: Duration = Duration::from_millis(20);

/// Running deployments, oldest first.
pub(super) fn running(
    snapshot: &Snapshot,
    now: Instant,
    query: &DeploymentsQuery,
) -> DeploymentList {
    let running = snapshot.deployments.values();
    let is_requested = |deployment: &&std::sync::Arc<Deployment>| {
        query.id.is_empty() || deployment.plan.id.as_str() == query.id
    };
    let mut rows: Vec<_> = running
        .filter(is_requested)
        .map(|deployment| DeploymentRow {
            changes: changes(deployment),
            ..deployment_row(snapshot, now, deployment)
        })
        .collect();
    rows.sort_by(|a, b| a.started_ms.cmp(&b.started_ms).then_with(|| a.id.cmp(&b.id)));
    let preview = (!query.rollback.is_empty()).then(|| {
        let id = DeploymentId::new(query.rollback.as_str());
        preview::describe(query.to_query(), snapshot.preview_cancel(&id))
    });
    DeploymentList { rows, preview, ..DeploymentList::default() }
}

/// Row of a running deployment, without its `changes`.
pub(super) fn deployment_row(
    snapshot: &Snapshot,
    now: Instant,
    deployment: &Deployment,
) -> DeploymentRow {
    let plan = &deployment.plan;
    let instances = |spec: Option<&std::sync::Arc<VersionedRunSpec>>| {
        spec.map_or(0, |spec| snapshot.instances_for(&spec.spec))
    };
    let action_row = |is_current: bool, action: &Action| {
        let intent = plan.intent_of(&action.app);
        let target = intent.and_then(|intent| intent.target.as_ref());
        let existing = snapshot.instances_of(&action.app).filter(|_| is_current);
        ActionRow {
            action: action.kind.name().to_owned(),
            app: action.app.to_string(),
            tally: snapshot.apps.get(&action.app).map(|app| tally(app)),
            instances: (instances(intent.and_then(|it| it.original.as_ref())), instances(target)),
            ready: count(
                existing
                    .filter(|instance| is_ready(action.kind, target.map(|it| &**it), instance))
                    .count(),
            ),
        }
    };
    let stuck = |id: &&AppId| {
        let status = snapshot.apps.get(*id).map(|app| status(snapshot, now, app));
        matches!(status, Some(AppStatus::Waiting | AppStatus::Delayed))
    };
    let affected = deployment.affected();
    let steps = (1..).zip(&plan.steps).map(|(number, step)| {
        let is_current = number == deployment.current_step;
        step.actions.iter().map(|action| action_row(is_current, action)).collect()
    });
    let rollback = snapshot.rollback_of(&plan.id).unwrap_or_default();
    DeploymentRow {
        id: plan.id.to_string(),
        stuck: affected.iter().copied().filter(stuck).map(ToString::to_string).collect(),
        concerns: Vec::new(),
        apps: affected.into_iter().map(ToString::to_string).collect(),
        started_ms: millis(plan.version),
        steps: steps.collect(),
        current_step: count(deployment.current_step),
        created: rollback.deleted.iter().map(ToString::to_string).collect(),
        changes: Vec::new(),
        is_paused: deployment.is_paused,
        waits: waits::waits(snapshot, now, deployment),
        reason: snapshot.changes.get(&plan.version).and_then(|it| records::reason(snapshot, it)),
        reason_zh: snapshot
            .changes
            .get(&plan.version)
            .and_then(|it| records::reason_zh(snapshot, it)),
    }
}

/// Whether an instance counts as ready in the progress of a deployment action. If the action stops the application,
/// every instance that still exists is counted.
fn is_ready(kind: ActionKind, target: Option<&VersionedRunSpec>, instance: &Instance) -> bool {
    match (kind, target) {
        (ActionKind::Stop, _) | (_, None) => true,
        (ActionKind::Start | ActionKind::Scale, Some(_)) => {
            instance.goal == Goal::Running && instance.has_settled()
        }
        (ActionKind::Restart, Some(target)) => {
            instance.version >= target.info.last_config_change_at && instance.is_ready()
        }
    }
}

/// Changes that a running deployment makes.
fn changes(deployment: &Deployment) -> Vec<AppChange> {
    let value = |definition: &Option<std::sync::Arc<VersionedRunSpec>>| {
        definition.as_ref().map(|definition| json(definition))
    };
    let change = |intent: &Intent| {
        let (before, after) = (value(&intent.original), value(&intent.target));
        change(intent.app.as_str(), before.as_ref(), after.as_ref())
    };
    deployment.plan.intents.iter().take(MAX_CHANGED_APPS).map(change).collect()
}

/// Adds the ended deployments that match `query`.
pub(super) async fn add_ended(
    list: &mut DeploymentList,
    snapshot: &Snapshot,
    history: &History,
    query: &DeploymentsQuery,
    scope: Option<&Scope>,
) {
    match ended(snapshot, history, query, scope).await {
        Ok((rows, next)) => (list.ended, list.next) = (rows, next),
        Err(error) => list.problem = Some(error.to_string()),
    }
}

async fn ended(
    snapshot: &Snapshot,
    history: &History,
    query: &DeploymentsQuery,
    scope: Option<&Scope>,
) -> Result<(Vec<EndedDeployment>, Option<String>), ReadError> {
    let filter = DeploymentFilter {
        id: Some(query.id.clone()).filter(|id| !id.is_empty()),
        ..DeploymentFilter::default()
    };
    let cursor = Some(query.before.clone()).filter(|before| !before.is_empty());
    let page = PageQuery { limit: Some(PAGE_SIZE), cursor };
    let is_running = |record: &DeploymentRecord| {
        let mut running = snapshot.deployments.keys();
        running.any(|id| id.as_str() == record.deployment_id)
    };
    let is_listed = |record: &DeploymentRecord| {
        !is_running(record) && scope.is_none_or(|scope| scope.shows_all(&record.apps))
    };
    let mut found = history.deployments(&filter, &page).await?;
    for _ in 0..RETRIES {
        let mut rows = found.rows.iter();
        if !rows.any(|record| record.outcome == Outcome::Running && is_listed(record)) {
            break;
        }
        tokio::time::sleep(RETRY_DELAY).await;
        found = history.deployments(&filter, &page).await?;
    }
    let mut rows = Vec::new();
    for record in found.rows.into_iter().filter(is_listed) {
        let version = Timestamp::from_millis(record.version_ms);
        let steps = if query.id.is_empty() { Vec::new() } else { steps_of(&record) };
        let row = ended_row(snapshot, history, record, &PathId::root()).await?;
        let row = EndedDeployment { steps, ..row };
        rows.push(with_change_record(snapshot, version, row));
    }
    Ok((rows, found.next))
}

fn steps_of(record: &DeploymentRecord) -> Vec<Vec<(String, String)>> {
    let steps: Vec<DeploymentStep> = serde_json::from_str(&record.steps).unwrap_or_default();
    // The pages have one word for each action, whether it is on an app or on a pod.
    let pair =
        |it: &wire::marathon::Action| (it.action.replace("Pod", "Application"), it.id().to_owned());
    steps.iter().map(|step| step.actions.iter().map(pair).collect()).collect()
}

/// If the deployment has a change record, overrides fields of `row` (which comes from the history) with that record's
/// data. The change record is preferred because it distinguishes more outcomes and survives crashes.
fn with_change_record(
    snapshot: &Snapshot,
    version: Timestamp,
    row: EndedDeployment,
) -> EndedDeployment {
    let found = snapshot.changes.get(&version).filter(|it| it.deployment.as_str() == row.id);
    let Some(change) = found else { return row };
    EndedDeployment {
        change: Some((version.to_rfc3339_millis(), records::state(snapshot, change))),
        reason: records::reason(snapshot, change),
        reason_zh: records::reason_zh(snapshot, change),
        ended_ms: change.end.as_ref().map(|end| millis(end.at)),
        client: records::client(change),
        ..row
    }
}

/// What a deployment did within `scope`, as a change. This is for one whose change record has expired.
pub(super) async fn archived(
    snapshot: &Snapshot,
    history: &History,
    record: DeploymentRecord,
    scope: &PathId,
) -> Result<ChangeRow, ReadError> {
    let version = Timestamp::from_millis(record.version_ms).to_rfc3339_millis();
    // Without the record, `Failed` may also mean stopped, replaced or rolled back.
    let state = match record.outcome {
        Outcome::Succeeded => ChangeState::Succeeded,
        Outcome::Failed => ChangeState::Stopped,
        Outcome::Running | Outcome::Unseen => ChangeState::Unknown,
    };
    let mut row = ended_row(snapshot, history, record, scope).await?;
    let has_only = |kind| !row.changes.is_empty() && row.changes.iter().all(|it| it.kind == kind);
    let only_counts = row
        .changes
        .iter()
        .flat_map(|it| &it.fields)
        .all(|it| matches!(&*it.path, "instances" | "scaling.instances"));
    let operation = match row.actions.as_slice() {
        _ if has_only(ChangeKind::Created) => Operation::Create,
        _ if has_only(ChangeKind::Removed) => Operation::Delete,
        _ if has_only(ChangeKind::Restarted) => Operation::Restart,
        // An update of an app without instances is carried out as a scaling too.
        [only] if only == ActionKind::Scale.name() && only_counts => Operation::Scale,
        _ => Operation::Update,
    };
    if row.changes.is_empty() {
        let named = |app: &String| AppChange { app: app.clone(), ..AppChange::default() };
        row.changes = row.apps.iter().take(MAX_CHANGED_APPS).map(named).collect();
    }
    Ok(ChangeRow {
        version,
        deployment: Some(row.id),
        operation,
        state,
        reason: None,
        reason_zh: None,
        client: row.client,
        started_ms: row.started_ms,
        ended_ms: row.ended_ms,
        unlisted: count(row.apps.len() - row.changes.len()),
        apps: row.changes,
        groups: Vec::new(),
        is_archived: true,
    })
}

async fn ended_row(
    snapshot: &Snapshot,
    history: &History,
    record: DeploymentRecord,
    scope: &PathId,
) -> Result<EndedDeployment, ReadError> {
    let mut apps: Vec<String> = serde_json::from_str(&record.apps).unwrap_or_default();
    apps.retain(|app| AppId::parse(app).is_ok_and(|app| app.is_within(scope)));
    let all_actions = steps_of(&record).concat();
    let mut actions: Vec<String> = Vec::new();
    for (action, _) in &all_actions {
        if !actions.contains(action) {
            actions.push(action.clone());
        }
    }
    let mut changes = Vec::new();
    for app in apps.iter().take(MAX_CHANGED_APPS) {
        let (before, after) = definitions(snapshot, history, app, record.version_ms).await?;
        let has = |kind: ActionKind| {
            all_actions.iter().any(|(action, id)| id == app && action == kind.name())
        };
        // Use the deployment's steps to tell whether the application was created or removed. We cannot infer this from
        // a missing `before` or `after` definition, because the definition may simply have expired from the history.
        let gone = Value::Null;
        changes.extend(match (before, after) {
            _ if has(ActionKind::Start) => Some(change(app, None, None)),
            _ if has(ActionKind::Stop) => Some(change(app, Some(&gone), None)),
            (Some(before), Some(after)) => Some(change(app, Some(&before), Some(&after))),
            _ => None,
        });
    }
    let time = |ms: i64| u64::try_from(ms).unwrap_or(0);
    // If the record still says `Running`, the deployment's end has not been recorded yet, so its outcome is unknown.
    let outcome = if record.outcome == Outcome::Running { Outcome::Unseen } else { record.outcome };
    Ok(EndedDeployment {
        id: record.deployment_id,
        apps,
        actions,
        outcome: outcome.name().to_owned(),
        reason: record.reason,
        reason_zh: None,
        started_ms: time(record.version_ms),
        ended_ms: record.ended_ms.map(time),
        client: record.caller.client_ip,
        changes,
        ..EndedDeployment::default()
    })
}

/// The definitions of `app` before and after the change at `version_ms`, if they are known.
async fn definitions(
    snapshot: &Snapshot,
    history: &History,
    app: &str,
    version_ms: i64,
) -> Result<(Option<Value>, Option<Value>), ReadError> {
    let version = Timestamp::from_millis(version_ms);
    let stored = AppId::parse(app).ok().and_then(|id| snapshot.versions.get(&id));
    if let Some(after) = stored.and_then(|versions| versions.get(&version)) {
        let before = stored.and_then(|versions| versions.range(..version).next_back());
        if let Some((_, before)) = before {
            return Ok((Some(json(&snapshot.as_replaced(before, after))), Some(json(after))));
        }
    }
    let filter = VersionFilter {
        app: Some(app.to_owned()),
        until_ms: Some(version_ms + 1),
        ..VersionFilter::default()
    };
    let page = PageQuery { limit: Some(2), cursor: None };
    let mut known = history.versions(&filter, &page).await?.rows.into_iter().peekable();
    let after = known.next_if(|record| record.version_ms == version_ms);
    let value = |record: store::VersionRecord| serde_json::from_str(&record.definition).ok();
    Ok((known.next().and_then(value), after.and_then(value)))
}
