//! Converts the result of a rollback dry run into the preview that the rollback dialog shows.

use std::sync::Arc;

use console_data::{AppChange, InstanceCounts, RollbackPreview};
use jobs_core::Definition;
use marathon_core::change::Transition;
use marathon_core::edit::{AppPreview, Preview};
use marathon_core::effect::Refusal;
use marathon_core::project::ProjectChange;
use model::PathId;
use serde_json::Value;
use wire::hidden::{CHANGED, HIDDEN};

use super::difference::{change, json};
use super::records::changed_group;
use super::rows::count;

/// Maximum number of apps that the preview lists by name. The same limit applies to groups. The preview's instance
/// totals include the apps that are not listed.
const MAX_NAMED: usize = 100;

/// Builds the rollback preview for `query` from the result of the dry run.
pub(super) fn describe(query: String, dry_run: Result<Preview, Refusal>) -> RollbackPreview {
    let Preview { mut apps, groups, locked_by, project, .. } = match dry_run {
        Ok(preview) => preview,
        Err(refusal) => {
            return RollbackPreview {
                query,
                refusal: Some(refusal.to_string()),
                ..RollbackPreview::default()
            };
        }
    };
    // Removals come first, so that nobody overlooks them in a long list.
    apps.sort_by_key(|app| app.intent.target.is_some());
    let named = apps.iter().take(MAX_NAMED).map(|app| {
        let before = app.intent.original.as_deref().map(json);
        let after = app.intent.target.as_deref().map(json);
        (
            change(app.intent.app.as_str(), before.as_ref(), after.as_ref()),
            total(std::slice::from_ref(app)),
        )
    });
    let others = beside_apps(&project);
    let unlisted = [apps.len(), groups.len(), others.len()].map(|it| it.saturating_sub(MAX_NAMED));
    let others = others.into_iter().take(MAX_NAMED).map(|it| (it, InstanceCounts::default()));
    RollbackPreview {
        query,
        total: total(&apps),
        apps: named.chain(others).collect(),
        groups: groups.iter().take(MAX_NAMED).map(|(id, group)| changed_group(id, group)).collect(),
        unlisted: count(unlisted.iter().sum::<usize>()),
        locked_by: locked_by.iter().map(ToString::to_string).collect(),
        left_behind: Vec::new(),
        refusal: None,
    }
}

/// The jobs and secrets that go back with a project.
fn beside_apps(project: &ProjectChange) -> Vec<AppChange> {
    let jobs = project.jobs.iter().map(|(id, it)| changed_job(id, it));
    let secrets = project.secrets().map(|(path, [was, is])| {
        let value = |mask: String| serde_json::json!({"secret": mask});
        let (before, after) = (value(HIDDEN.to_owned()), value(CHANGED.to_owned()));
        change(path, was.then_some(&before), is.then_some(&after))
    });
    jobs.chain(secrets).collect()
}

/// The members of its task are compared and hidden as an app's are.
pub(super) fn changed_job(id: &PathId, job: &Transition<Arc<Definition>>) -> AppChange {
    let [before, after] = [&job.before, &job.after].map(|side| {
        let job = &side.as_ref()?.json;
        let mut all = job.task.clone();
        all.extend(serde_json::json!(job).as_object()?.clone());
        all.remove("task");
        Some(Value::Object(all))
    });
    change(id.as_str(), before.as_ref(), after.as_ref())
}

fn total(apps: &[AppPreview]) -> InstanceCounts {
    let sum = |part: fn(&AppPreview) -> usize| count(apps.iter().map(part).sum());
    InstanceCounts {
        kept: sum(|app| app.kept),
        restarted: sum(|app| app.restarted),
        started: sum(|app| app.started),
        stopped: sum(|app| app.stopped),
    }
}
