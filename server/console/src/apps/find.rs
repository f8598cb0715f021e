//! Marathon's half of the search: apps, groups, jobs, domains, volumes and the names of secrets.

use console_data::{Closeness, FindQuery, FindResults, TaskMatch, VolumeMatch};
use kit::backend::ConsoleError;
use marathon_core::Snapshot;
use marathon_core::document::Collection;
use model::PathId;
use web::auth::policy::Action;

use super::AppsConsole;
use crate::find::{OwnFindQuery, ask, best, best_ids, within};

/// A shorter beginning of an id matches by chance.
const MIN_ID_PART: usize = 6;

impl AppsConsole {
    /// Searches the kinds of objects that this leader answers for.
    pub(super) async fn find_own(
        &self,
        OwnFindQuery(query): OwnFindQuery,
    ) -> Result<FindResults, ConsoleError> {
        let ((snapshot, _), mut found) = (self.state()?, FindResults::default());
        let groups = snapshot.tree.groups_within(&PathId::root()).map(|(id, _)| id);
        let groups = groups.filter(|id| !id.is_root()).map(PathId::as_str);
        (found.groups, found.more.groups) = best_ids(&query, groups);
        (found.jobs, found.more.jobs) =
            best_ids(&query, snapshot.jobs.jobs.keys().map(PathId::as_str));
        (found.apps, found.more.apps) = best_ids(&query, snapshot.apps.keys().map(PathId::as_str));
        let secrets = snapshot.documents_in(Collection::Secrets).map(|(path, _)| path);
        (found.secrets, found.more.secrets) = best_ids(&query, secrets);
        (found.volumes, found.more.volumes) = volumes(&snapshot, &query);
        (found.domains, found.more.domains) = domains(&snapshot, &query);
        Ok(found)
    }

    /// Searches all kinds, with the help of the other leader.
    pub(super) async fn find(&self, query: FindQuery) -> Result<FindResults, ConsoleError> {
        let mut found = self.find_own(OwnFindQuery(query.clone())).await?;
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
    }
}

fn domains(snapshot: &Snapshot, query: &FindQuery) -> (Vec<String>, usize) {
    let is_within = within(query);
    let visible = snapshot.all_domains().into_iter().filter(|it| is_within(it.app.as_str()));
    let mut names = Vec::from_iter(visible.map(|it| it.name));
    // Labels can give two apps the same name.
    names.dedup();
    best(query, names.into_iter(), |pattern, name| pattern.of_name(name))
}

/// A volume is found by its name, and by the beginning of its id.
fn volumes(snapshot: &Snapshot, query: &FindQuery) -> (Vec<VolumeMatch>, usize) {
    let (is_within, id) = (within(query), query.text.trim());
    let owners = snapshot.volumes.sets.iter().filter(|(it, _)| is_within(it.place().as_str()));
    let all = owners.flat_map(|(_, sets)| sets.values()).flat_map(|set| {
        set.volumes.iter().map(|volume| VolumeMatch {
            id: volume.uuid().to_owned(),
            name: match set.owner.path() {
                Some(path) => path.to_string(),
                None => format!("{} {}", set.owner.place(), volume.name),
            },
            host: set.host.to_string(),
        })
    });
    best(query, all, |pattern, volume| {
        let is_named = id.len() >= MIN_ID_PART && volume.id.starts_with(id);
        pattern.of_name(&volume.name).or(is_named.then_some(Closeness::Beginning))
    })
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
