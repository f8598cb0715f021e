//! Marathon's half of the search: apps, groups and jobs.

use console_data::{FindQuery, FindResults, TaskMatch};
use kit::backend::{BackendFuture, ConsoleError};
use marathon_core::Snapshot;
use model::PathId;
use web::auth::policy::Action;

use super::AppsConsole;
use crate::find::{Find, ask, best, best_ids};

impl Find for AppsConsole {
    fn find_own(&self, query: &FindQuery) -> Result<FindResults, ConsoleError> {
        let ((snapshot, _), mut found) = (self.state()?, FindResults::default());
        let groups = snapshot.tree.groups_within(&PathId::root()).map(|(id, _)| id);
        let groups = groups.filter(|id| !id.is_root()).map(PathId::as_str);
        (found.groups, found.more.groups) = best_ids(query, groups);
        (found.jobs, found.more.jobs) =
            best_ids(query, snapshot.jobs.jobs.keys().map(PathId::as_str));
        (found.apps, found.more.apps) = best_ids(query, snapshot.apps.keys().map(PathId::as_str));
        Ok(found)
    }

    fn find(&self, query: FindQuery) -> BackendFuture<'_, FindResults> {
        Box::pin(async move {
            let mut found = self.find_own(&query)?;
            let theirs = ask(self.observer.mesos.as_ref(), &query).await;
            if let Some(theirs) = &theirs {
                (found.agents, found.more.agents) = (theirs.agents.clone(), theirs.more.agents);
            }
            let sees_all = self.observer.caller.may_on_all(Action::ViewFramework)
                && self.observer.caller.may_on_all_tasks(Action::ViewTask);
            (found.tasks, found.more.tasks) = match theirs.filter(|_| sees_all) {
                Some(theirs) => (theirs.tasks, theirs.more.tasks),
                None => instances(&self.state()?.0, &query),
            };
            Ok(found)
        })
    }
}

fn instances(snapshot: &Snapshot, query: &FindQuery) -> (Vec<TaskMatch>, usize) {
    let instances = snapshot.instances.values().flat_map(|it| it.values());
    let runs = instances.filter_map(|it| Some((&it.app, it.run.as_ref()?)));
    let tasks = runs.flat_map(|(app, run)| run.tasks.iter().map(move |task| (app, run, task)));
    let (tasks, more) = best(query, tasks, |pattern, (app, _, task)| {
        pattern.of_task(task.id.as_str(), app.as_str())
    });
    let tasks = tasks.into_iter().map(|(_, run, task)| TaskMatch {
        id: task.id.to_string(),
        host: run.host.to_string(),
        has_ended: task.state.is_some_and(|state| state.is_terminal()),
        ..TaskMatch::default()
    });
    (tasks.collect(), more)
}
