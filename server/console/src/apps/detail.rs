//! Details of one application, limited to the requested part of its page.

use console_data::{AppDetail, AppPart, AppQuery, ListQuery, Read as _, VersionRow};
use marathon_core::{DeploymentId, Snapshot, render};
use model::{AppId, Instant};
use wire::marathon::QueueItem;

use super::deployments::deployment_row;
use super::rows::{app_row, definition, each, millis};
use super::usage::RowUse;
use super::{instances, preview};

/// How many instances the overview lists.
const NEWEST_INSTANCES: u32 = 5;

/// The requested part of an application; `None` when the application does not exist.
pub(super) fn app(
    snapshot: &Snapshot,
    now: Instant,
    id: &AppId,
    query: &AppQuery,
    uses: RowUse<'_>,
) -> Option<AppDetail> {
    let wants = |part| query.part == AppPart::All || query.part == part;
    let app = snapshot.apps.get(id)?;
    let (instance_numbers, instances) = match query.part {
        // Scripts that request neither a part nor a page get every instance.
        AppPart::All if query.instances == ListQuery::default() => {
            instances::all(snapshot, app, uses)
        }
        AppPart::All | AppPart::Instances => instances::page(snapshot, app, &query.instances, uses),
        AppPart::Overview => {
            let newest = ListQuery {
                sort: "updated".to_owned(),
                size: NEWEST_INSTANCES,
                ..ListQuery::default()
            };
            instances::page(snapshot, app, &newest, uses)
        }
        AppPart::Timeline
        | AppPart::Logs
        | AppPart::History
        | AppPart::Configuration
        | AppPart::Strategy
        | AppPart::Debug
        | AppPart::Task(_) => Default::default(),
    };
    let lists_versions =
        wants(AppPart::Configuration) || matches!(query.part, AppPart::History | AppPart::Strategy);
    let max_versions = if lists_versions { AppDetail::VERSIONS } else { 1 };
    let entry = snapshot.queue.get(id).filter(|_| wants(AppPart::Debug));
    let failure = render::Embed { last_task_failure: wants(AppPart::Debug), ..Default::default() };
    let running = snapshot.locks.get(id).and_then(|id| snapshot.deployments.get(id));
    Some(AppDetail {
        is_group: false,
        row: app_row(snapshot, now, app),
        part: query.part.clone(),
        instance_count: snapshot.instances_of(id).filter(|instance| instance.run.is_some()).count()
            as u64,
        instance_numbers,
        instances,
        addresses: None,
        volumes: Vec::new(),
        strategy: snapshot.strategy_of(id).json().clone(),
        versions: snapshot
            .own_versions(id)
            .rev()
            .take(max_versions)
            // Only the definition in force has the present number of an app that scales itself.
            .map(|it| if it.version == app.definition.version { &app.definition } else { it })
            .map(|versioned| VersionRow {
                version: versioned.version.to_rfc3339_millis(),
                version_ms: millis(versioned.version),
                definition: definition(&versioned.spec),
                shared_labels: Vec::new(),
            })
            .collect(),
        timeline: Default::default(),
        last_scaling_ms: millis(app.definition.info.last_scaling_at),
        last_config_change_ms: millis(app.definition.info.last_config_change_at),
        // The copy of the definition would show its passwords to everybody.
        queue: entry.map(|entry| QueueItem {
            app: None,
            pod: None,
            ..render::queue_item(entry, app, now, true)
        }),
        each: each(&app.definition.spec),
        no_place: None,
        attention: Default::default(),
        waiting_since_ms: entry.map(|entry| millis(entry.since)),
        last_failure: render::app_with_status(snapshot, app, failure).last_task_failure,
        deployment: running.map(|deployment| deployment_row(snapshot, now, deployment)),
        rollout: None,
        preview: (!query.rollback.is_empty()).then(|| {
            let cancelled = snapshot.preview_cancel(&DeploymentId::new(query.rollback.as_str()));
            preview::describe(query.to_query(), cancelled)
        }),
        output: None,
        log_tasks: Vec::new(),
        framework: snapshot.framework.as_ref().map(ToString::to_string),
        task: None,
    })
}

/// `versions` begins with the current one.
pub(super) fn hide_values(versions: &mut [VersionRow]) {
    let Some(current) = versions.first().map(|row| row.definition.clone()) else { return };
    for row in versions {
        row.definition = row.definition.masked(&current);
    }
}
