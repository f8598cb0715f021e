//! Change records and previews.

use std::sync::Arc;

use model::{PathId, Timestamp};
use serde_json::Value;
use wire::changes as json;
use wire::marathon::DryRun;

use crate::change::{Change, Kind, Outcome, Transition};
use crate::difference::{self, Compare};
use crate::edit::{AppPreview, Preview};
use crate::run_spec::VersionedRunSpec;
use crate::snapshot::Snapshot;
use crate::tree::{Group, within};

/// Which part of the list of changes to render. The default is all of it.
#[derive(Debug, Clone, Copy, Default)]
pub struct ChangePage {
    /// Only changes before this one.
    pub before: Option<Timestamp>,
    /// The most changes.
    pub limit: Option<usize>,
    /// The most apps, and the most groups, of each change.
    pub max_apps: Option<usize>,
}

/// The changes that touched `scope`, newest first. Each change lists only the apps and groups within `scope`.
pub fn changes(snapshot: &Snapshot, scope: &PathId, page: ChangePage) -> json::Changes {
    let is_older = |change: &Change| page.before.is_none_or(|before| change.version < before);
    let mut found = snapshot.changes.values().rev().filter(|it| is_older(it) && it.touches(scope));
    let shown = found.by_ref().take(page.limit.unwrap_or(usize::MAX));
    let max_apps = page.max_apps.unwrap_or(usize::MAX);
    let changes: Vec<_> = shown.map(|change| summary(change, scope, max_apps)).collect();
    let next = found.next().and(changes.last()).map(|last| last.version.clone());
    json::Changes { changes, next }
}

/// Renders the part of a change that lies within `scope`, including a diff for each app.
pub fn change(
    snapshot: &Snapshot,
    change: &Change,
    scope: &PathId,
    compare: Compare,
) -> json::Change {
    let mut shown = summary(change, scope, usize::MAX);
    for (app, (id, versions)) in shown.apps.iter_mut().zip(within(&change.apps, scope)) {
        let stored = |version: Option<Timestamp>| snapshot.version_of(id, version?);
        let (before, after) = (stored(versions.before), stored(versions.after));
        let replaced = before.zip(after).map(|(old, new)| Arc::new(snapshot.as_replaced(old, new)));
        app.diff = Some(diff(replaced.as_ref().or(before), after, compare));
    }
    shown
}

/// The preview of a rollback.
pub fn preview(preview: &Preview) -> json::Preview {
    json::Preview {
        left_behind: Vec::new(),
        apps: preview.apps.iter().map(|app| app_preview(app, difference::between)).collect(),
        groups: preview.groups.iter().map(|(id, group)| group_change(id, group)).collect(),
        jobs: super::project::jobs(&preview.project),
        secrets: super::project::secrets(&preview.project),
        steps: dry_run(preview).steps,
        locked_by: preview.locked_by.iter().map(ToString::to_string).collect(),
    }
}

/// Renders a preview in the original Marathon's dry-run format.
pub fn dry_run(preview: &Preview) -> DryRun {
    DryRun { steps: super::deployment::steps(&preview.plan).collect() }
}

fn summary(change: &Change, scope: &PathId, max_apps: usize) -> json::Change {
    let (outcome, reason) = match change.end.as_ref().map(|end| &end.outcome) {
        None => (json::Outcome::Running, None),
        Some(Outcome::Succeeded) => (json::Outcome::Succeeded, None),
        Some(Outcome::Stopped) => (json::Outcome::Stopped, None),
        Some(Outcome::Superseded) => (json::Outcome::Superseded, None),
        Some(Outcome::RolledBack) => (json::Outcome::RolledBack, None),
        Some(Outcome::Failed(reason, _)) => (json::Outcome::Failed, Some(reason.clone())),
        Some(Outcome::Unknown) => (json::Outcome::Unknown, None),
    };
    let ended = change.end.as_ref().map(|end| end.at);
    let mut all_apps = within(&change.apps, scope);
    let apps = all_apps.by_ref().take(max_apps).map(|(id, app)| json::AppChange {
        id: id.to_string(),
        before: app.before.map(Timestamp::to_rfc3339_millis),
        after: app.after.map(Timestamp::to_rfc3339_millis),
        diff: None,
    });
    let mut groups = within(&change.groups, scope).filter(|(_, group)| group.is_structural());
    json::Change {
        version: change.version.to_rfc3339_millis(),
        deployment_id: change.deployment.to_string(),
        kind: match change.kind {
            Kind::Create => json::Kind::Create,
            Kind::Update => json::Kind::Update,
            Kind::Scale => json::Kind::Scale,
            Kind::Restart => json::Kind::Restart,
            Kind::Delete => json::Kind::Delete,
            Kind::Rollback => json::Kind::Rollback,
        },
        user: change.caller.as_ref().and_then(|caller| caller.user.clone()),
        client_ip: change.caller.as_ref().map(|caller| caller.ip.clone()),
        uri: change.caller.as_ref().map(|caller| caller.uri.clone()),
        outcome,
        reason,
        cause: change.failure().and_then(|(_, cause)| cause.cloned()),
        ended_at: ended.map(Timestamp::to_rfc3339_millis),
        duration_ms: ended.map(|at| at.as_millis().abs_diff(change.version.as_millis())),
        apps: apps.collect(),
        groups: groups.by_ref().take(max_apps).map(|(id, group)| group_change(id, group)).collect(),
        omitted: Some(all_apps.count() + groups.count()).filter(|count| *count > 0),
    }
}

fn group_change(id: &PathId, group: &Transition<Group>) -> json::GroupChange {
    let settings = |group: &Group| json::GroupSettings {
        dependencies: group.dependencies.iter().map(ToString::to_string).collect(),
        enforce_role: group.enforces_role,
    };
    json::GroupChange {
        id: id.to_string(),
        before: group.before.as_ref().map(settings),
        after: group.after.as_ref().map(settings),
    }
}

pub(super) fn app_preview(app: &AppPreview, compare: Compare) -> json::AppPreview {
    let (before, after) = (app.intent.original.as_ref(), app.intent.target.as_ref());
    json::AppPreview {
        id: app.intent.app.to_string(),
        kind: match (before, after) {
            (None, _) => json::Kind::Create,
            (_, None) => json::Kind::Delete,
            (Some(old), Some(new))
                if new.spec.is_upgrade_from(&old.spec)
                    || new.spec.domains() != old.spec.domains() =>
            {
                json::Kind::Update
            }
            (Some(_), Some(_)) => json::Kind::Scale,
        },
        kept: app.kept,
        restarted: app.restarted,
        started: app.started,
        stopped: app.stopped,
        diff: diff(before, after, compare),
    }
}

/// Compares two versions of an app. For a created or deleted app, the diff contains the whole definition.
fn diff(
    before: Option<&Arc<VersionedRunSpec>>,
    after: Option<&Arc<VersionedRunSpec>>,
    compare: Compare,
) -> Vec<json::Difference> {
    let [before, after] = [before, after].map(|definition| match definition {
        Some(definition) => difference::json(definition),
        None => Value::Object(serde_json::Map::new()),
    });
    compare(&before, &after)
}
