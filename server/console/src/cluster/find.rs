//! The master's half of the search: agents, and the tasks of all frameworks.

use std::collections::BTreeSet;

use console_data::{
    AgentMatch, FindQuery, FindResults, MoreMatches, TaskMatch, app_of_task, executor_path,
    shortened,
};
use kit::backend::ConsoleError;
use master_core::{Snapshot, Task};
use web::auth::policy::Action;

use super::{ClusterConsole, rows};
use crate::find::{OwnFindQuery, ask, best, best_ids};

impl ClusterConsole {
    /// Searches the kinds of objects that this leader answers for.
    pub(super) async fn find_own(
        &self,
        OwnFindQuery(query): OwnFindQuery,
    ) -> Result<FindResults, ConsoleError> {
        let (snapshot, mut found) = (self.visible()?, FindResults::default());
        (found.agents, found.more.agents) = agents(&snapshot, &query);
        (found.tasks, found.more.tasks) = tasks(&snapshot, &query);
        Ok(found)
    }

    /// Searches all kinds, with the help of the other leader.
    pub(super) async fn find(&self, query: FindQuery) -> Result<FindResults, ConsoleError> {
        let mut found = self.find_own(OwnFindQuery(query.clone())).await?;
        if let Some(theirs) = self.ask_marathon(&query).await {
            let more =
                MoreMatches { agents: found.more.agents, tasks: found.more.tasks, ..theirs.more };
            found = FindResults { agents: found.agents, tasks: found.tasks, more, ..theirs };
        } else {
            let snapshot = self.visible()?;
            let tasks = snapshot.tasks().filter(|task| !task.state.is_terminal());
            let apps: BTreeSet<_> = tasks.filter_map(|it| app_of_task(it.id.as_str())).collect();
            (found.apps, found.more.apps) = best_ids(&query, apps.iter().map(String::as_str));
        }
        Ok(found)
    }

    async fn ask_marathon(&self, query: &FindQuery) -> Option<FindResults> {
        let sees_apps = [Action::ViewFramework, Action::ViewTask]
            .into_iter()
            .all(|it| self.caller.may_on_all(it));
        let within = self.caller.role().map(|role| role.groups().to_vec()).unwrap_or_default();
        ask(self.marathon.as_ref().filter(|_| sees_apps), &FindQuery { within, ..query.clone() })
            .await
    }
}

fn agents(snapshot: &Snapshot, query: &FindQuery) -> (Vec<AgentMatch>, usize) {
    let present = snapshot.agents.iter().map(|(id, it)| (id, it.info()));
    let lost = snapshot.unreachable_agents.iter().map(|(id, it)| (id, &it.record.description.info));
    let all = present.chain(lost).map(|(id, info)| match model::v1::machine_name(info) {
        Some(name) => (id, format!("{name} ({})", info.hostname)),
        None => (id, info.hostname.clone()),
    });
    let (agents, more) =
        best(query, all, |pattern, (id, host)| pattern.of_agent(id.as_str(), host));
    let agents = agents.into_iter().map(|(id, host)| AgentMatch { id: id.to_string(), host });
    (agents.collect(), more)
}

fn tasks(snapshot: &Snapshot, query: &FindQuery) -> (Vec<TaskMatch>, usize) {
    let live = snapshot.tasks().filter(|task| !task.state.is_terminal());
    let lost = snapshot.frameworks.values().flat_map(|it| it.unreachable_tasks.values());
    let (tasks, more) =
        best(query, live.chain(lost).chain(rows::ended(snapshot)), |pattern, task| {
            let id = task.id.as_str();
            // Only its id finds a task that has ended, or a crashing app would bury everything else.
            if task.state.is_terminal() {
                return pattern.of_task(id, "");
            }
            pattern.of_task(id, app_of_task(id).as_deref().unwrap_or(task.name()))
        });
    (tasks.into_iter().map(|task| described(snapshot, task)).collect(), more)
}

fn described(snapshot: &Snapshot, task: &Task) -> TaskMatch {
    let id = task.id.to_string();
    let (name, executor) = match app_of_task(&id) {
        Some(_) => Default::default(),
        None => (
            shortened(task.name()),
            executor_path(
                task.agent.as_str(),
                task.framework.as_str(),
                observe_core::task_rows::executor_of(task),
            ),
        ),
    };
    let host = snapshot.agents.get(&task.agent).map(|it| it.hostname().to_owned());
    TaskMatch {
        id,
        name,
        host: host.unwrap_or_default(),
        has_ended: task.state.is_terminal(),
        executor,
    }
}
