//! The charts of the cluster, an agent or an executor.

use console_data::{Charts, ExecutorQuery, MarkedEvent, TaskRow, UseOf, UseQuery};
use kit::backend::ConsoleError;
use master_core::Snapshot;
use model::TaskState;
use observe::usage::{Key, Request};
use store::{DeploymentFilter, PageQuery};
use web::auth::policy::Action;

use super::{ClusterConsole, executors, no_agent, rows};

/// The most deployments that are marked.
const MAX_DEPLOYMENTS: u32 = 200;

impl ClusterConsole {
    pub(crate) async fn charts(&self, query: UseQuery) -> Result<Option<Charts>, ConsoleError> {
        let snapshot = self.visible()?;
        let request = self.request(&snapshot, query)?;
        let Some((usage, mut request)) = self.usage.as_ref().zip(request) else {
            return Ok(None);
        };
        if request.query.of == UseOf::Cluster {
            request.events.extend(self.deployments().await);
        }
        Ok(Some(usage.charts(request).await))
    }

    /// Sums would tell about the tasks that are hidden from the caller.
    pub(super) fn sees_all_tasks(&self) -> bool {
        self.caller.may_on_all(Action::ViewFramework)
            && self.caller.may_on_all_tasks(Action::ViewTask)
    }

    fn request(
        &self,
        snapshot: &Snapshot,
        query: UseQuery,
    ) -> Result<Option<Request>, ConsoleError> {
        let mut ended = self.completed(snapshot);
        let key = match &query.of {
            UseOf::Cluster | UseOf::Agent(_) if !self.sees_all_tasks() => return Ok(None),
            UseOf::Cluster => Key::cluster(),
            UseOf::Agent(id) => {
                rows::agent(snapshot, &self.facts, id).ok_or_else(|| no_agent(id))?;
                ended.retain(|task| task.agent_id == *id);
                Key::agent(id)
            }
            UseOf::Executor { agent, framework, executor } => {
                let page = ExecutorQuery {
                    agent: agent.clone(),
                    framework: framework.clone(),
                    executor: executor.clone(),
                    lists: String::new(),
                };
                let page = executors::executor(snapshot, ended, &page)?;
                ended = page.completed.rows;
                let task = page.active.rows.iter().chain(&page.queued.rows).chain(&ended).next();
                Key::container(framework, agent, executor, task.map(|it| it.id.as_str()))
            }
            UseOf::App(_) | UseOf::Task { .. } => {
                let message = "the use of apps is on Marathon's port".to_owned();
                return Err(ConsoleError::Refused { message });
            }
        };
        let has_failed = |task: &TaskRow| task.state == TaskState::Failed.name();
        let failures = ended.into_iter().filter(has_failed).filter_map(|task| task.stopped_ms);
        let events = failures.map(|at_ms| (at_ms, MarkedEvent::Failure(None))).collect();
        Ok(Some(Request { query, key, events, asked: None }))
    }

    async fn deployments(&self) -> Vec<(u64, MarkedEvent)> {
        let Some(history) = &self.history else { return Vec::new() };
        let page = PageQuery { limit: Some(MAX_DEPLOYMENTS), cursor: None };
        // The home page tells about a history that cannot be used.
        let found = history.deployments(&DeploymentFilter::default(), &page).await;
        let times =
            found.into_iter().flat_map(|page| page.rows).map(|it| it.version_ms.unsigned_abs());
        times.map(|at_ms| (at_ms, MarkedEvent::Deployment(None))).collect()
    }
}
