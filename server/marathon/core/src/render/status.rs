//! Renders apps together with their runtime state: task counts, deployments, tasks and the last task failure.

use wire::marathon::{App, DeploymentRef, TaskFailure};

use super::{definition, readiness_results, tasks_of};
use crate::effect::Deploying;
use crate::snapshot::{self, Snapshot};

/// Which runtime fields the response for an app includes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Embed {
    /// Whether to include `tasks`.
    pub tasks: bool,
    /// Whether to include `tasksStaged` and the other task counts.
    pub counts: bool,
    /// Whether to include `deployments`.
    pub deployments: bool,
    /// Whether to include `readinessCheckResults`, which is reported while a deployment is changing the app.
    pub readiness: bool,
    /// Whether to include `lastTaskFailure`, if a task has failed.
    pub last_task_failure: bool,
    /// Whether to include `taskStats`. The statistics depend on the current time, so the caller adds them after
    /// rendering.
    pub task_stats: bool,
}

impl Embed {
    /// The runtime fields that are always included when listing apps.
    pub const LIST: Self = Self {
        tasks: false,
        counts: true,
        deployments: true,
        readiness: false,
        last_task_failure: false,
        task_stats: false,
    };
    /// The runtime fields that are always included when returning a single app.
    pub const SINGLE: Self = Self {
        tasks: true,
        counts: true,
        deployments: true,
        readiness: false,
        last_task_failure: true,
        task_stats: false,
    };

    /// Enables the fields requested by one `embed` value. Unknown values are ignored.
    #[must_use]
    pub fn with(mut self, name: &str) -> Self {
        let name = name.to_ascii_lowercase();
        let prefixes = ["group.apps.", "apps.", "app."];
        let member = prefixes.iter().find_map(|prefix| name.strip_prefix(prefix));
        match member.unwrap_or(&name) {
            "tasks" => (self.tasks, self.deployments) = (true, true),
            "counts" => self.counts = true,
            "deployments" => self.deployments = true,
            "readiness" => self.readiness = true,
            "lasttaskfailure" => self.last_task_failure = true,
            "failures" => {
                (self.tasks, self.deployments, self.last_task_failure) = (true, true, true);
            }
            // The latest API schema of the original Marathon spells it `tasksStats`.
            "taskstats" | "tasksstats" => self.task_stats = true,
            _ => {}
        }
        self
    }
}

/// An app with the runtime fields that `embed` selects.
pub fn app_with_status(snapshot: &Snapshot, app: &snapshot::App, embed: Embed) -> App {
    let id = app.definition.spec.id();
    let counts = embed.counts.then_some(app.counts);
    let failure = app.last_failure.as_ref().filter(|_| embed.last_task_failure);
    App {
        tasks_staged: counts.map(|counts| counts.staged),
        tasks_running: counts.map(|counts| counts.running),
        tasks_healthy: counts.map(|counts| counts.healthy),
        tasks_unhealthy: counts.map(|counts| counts.unhealthy),
        deployments: embed.deployments.then(|| {
            let lock = snapshot.locks.get(id).into_iter();
            lock.map(|deployment| DeploymentRef { id: deployment.to_string() }).collect()
        }),
        readiness_check_results: (embed.readiness && snapshot.locks.contains_key(id))
            .then(|| readiness_results(snapshot, id)),
        tasks: embed.tasks.then(|| tasks_of(snapshot, id)),
        last_task_failure: failure.map(|failure| task_failure(id, failure)),
        ..super::app(&app.definition)
    }
}

/// Builds the response to a POST that creates an app. The response holds the definition as it was posted, before any
/// service ports were allocated.
///
/// Compat: `versionInfo` and `tasks` are left out, and the task counts are 0.
pub fn created_app(posted: &run_spec::RunSpec, deploying: &Deploying) -> App {
    App {
        version: Some(deploying.version.to_rfc3339_millis()),
        tasks_staged: Some(0),
        tasks_running: Some(0),
        tasks_healthy: Some(0),
        tasks_unhealthy: Some(0),
        deployments: Some(vec![DeploymentRef { id: deploying.id.to_string() }]),
        ..definition(posted)
    }
}

fn task_failure(app: &model::AppId, failure: &snapshot::TaskFailure) -> TaskFailure {
    TaskFailure {
        app_id: app.to_string(),
        host: failure.host.clone(),
        message: failure.message.clone(),
        state: failure.state.name().to_owned(),
        task_id: failure.task.to_string(),
        timestamp: failure.timestamp.to_rfc3339_millis(),
        version: failure.version.to_rfc3339_millis(),
        slave_id: failure.agent.as_ref().map(ToString::to_string),
    }
}
