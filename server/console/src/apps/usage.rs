//! The charts of an app or an instance, and the use of the rows of the lists.

use console_data::{Charts, MarkedEvent, TimelineEntry, UseOf, UseQuery, Used};
use kit::backend::ConsoleError;
use marathon_core::Snapshot;
use marathon_core::instance::Instance;
use marathon_core::run_spec::{Limit, RunSpec};
use marathon_core::snapshot::App;
use model::identity::{app_of, container_of, instance_of};
use model::{AppId, TaskId};
use observe::usage::{Asked, Key, Request, Usage};
use wire::attention::Cause;

use super::rows::millis;
use super::{AppsConsole, timeline};

/// Each instance's series is read on its own, so versions get curves of their own only up to so many instances.
const MAX_COMPARED: usize = 24;

/// Finds the use of rows. The default finds none.
#[derive(Clone, Copy, Default)]
pub(super) struct RowUse<'a>(Option<(&'a Usage, &'a str)>);

impl RowUse<'_> {
    pub(super) fn of_app(self, app: &str) -> Option<Used> {
        let (usage, framework) = self.0?;
        usage.used(Key::app_total(framework, app))
    }

    pub(super) fn of_task(self, task: &str) -> Option<Used> {
        let (usage, framework) = self.0?;
        usage.used(Key::instance(framework, task))
    }
}

/// The id under which the use of the whole instance is recorded: that of its task, or for a pod its own.
pub(super) fn series_of(instance: &Instance) -> Option<&str> {
    let lead = instance.run.as_ref()?.lead();
    Some(if container_of(lead).is_some() { instance.id.as_str() } else { lead.as_str() })
}

impl AppsConsole {
    pub(super) fn row_use<'a>(&'a self, snapshot: &'a Snapshot) -> RowUse<'a> {
        RowUse(self.usage.as_ref().zip(snapshot.framework.as_ref().map(|it| it.as_str())))
    }

    pub(crate) async fn charts(&self, query: UseQuery) -> Result<Option<Charts>, ConsoleError> {
        let (snapshot, _) = self.state()?;
        let (name, task) = match &query.of {
            UseOf::App(app) => (app, None),
            UseOf::Task { app, task } => (app, Some(task.as_str())),
            UseOf::Cluster | UseOf::Agent(_) | UseOf::Executor { .. } => {
                let message =
                    "give `app`; the use of the cluster and its agents is on the master's port";
                return Err(ConsoleError::Refused { message: message.to_owned() });
            }
        };
        let app = AppId::parse(name).ok().and_then(|id| snapshot.apps.get(&id));
        let app = app.ok_or_else(|| ConsoleError::NotFound { what: format!("app `{name}`") })?;
        let spec = &app.definition.spec;
        let owner = |task| app_of(&instance_of(&TaskId::named(task)?)?.0);
        if let Some(task) = task.filter(|task| owner(task).as_ref() != Some(spec.id())) {
            return Err(ConsoleError::NotFound { what: format!("task `{task}` of `{name}`") });
        }
        let Some((usage, framework)) = self.row_use(&snapshot).0 else { return Ok(None) };
        let entries =
            timeline::of_app(&snapshot, self.observer.history.as_ref(), spec.id()).await.entries;
        let events = entries.into_iter().filter_map(|entry| event(entry, task)).collect();
        let (key, asked) = match task {
            Some(task) => (Key::instance(framework, task), None),
            // The sum of a pod does not tell which container should change.
            None => {
                (Key::app(framework, spec.id().as_str()), (!spec.is_pod()).then(|| asked(spec)))
            }
        };
        let is_whole_app = task.is_none();
        let sides = sides(&snapshot, app, framework).filter(|_| is_whole_app);
        let mut charts = usage.charts(Request { query, key, events, asked }).await;
        if let Some(sides) = sides {
            usage
                .compare(&mut charts, millis(app.definition.info.last_config_change_at), sides)
                .await;
        }
        if let Some(traffic) = self.traffic.as_ref().filter(|_| is_whole_app) {
            let is_balanced =
                self.addresses(&snapshot, spec.id()).is_some_and(|it| it.is_balanced());
            traffic.add_to(&mut charts, spec.id().as_str(), is_balanced).await;
        }
        Ok(Some(charts))
    }
}

/// The series of the old and of the new instances during a canary or blue/green upgrade.
fn sides(snapshot: &Snapshot, app: &App, framework: &str) -> Option<[Vec<Key>; 2]> {
    let id = app.definition.spec.id();
    snapshot.deployment_of(id)?.staged.get(id)?;
    let mut sides = [Vec::new(), Vec::new()];
    for instance in snapshot.instances_of(id) {
        let is_new = instance.version >= app.definition.info.last_config_change_at;
        sides[usize::from(is_new)]
            .extend(series_of(instance).map(|it| Key::instance(framework, it)));
    }
    let [old, new] = sides.each_ref().map(Vec::len);
    (old > 0 && new > 0 && old + new <= MAX_COMPARED).then_some(sides)
}

/// The charts of a task mark only its own failure.
fn event(entry: TimelineEntry, task: Option<&str>) -> Option<(u64, MarkedEvent)> {
    match entry {
        TimelineEntry::Change(it) => {
            Some((it.started_ms, MarkedEvent::Deployment(Some(it.operation))))
        }
        TimelineEntry::Failure(it) if task.is_none_or(|task| task == it.task) => {
            let cause = it.cause.unwrap_or(Cause::Unreachable { instances: 1 });
            Some((it.at_ms, MarkedEvent::Failure(Some(cause))))
        }
        TimelineEntry::Scaling { step, .. } => Some((step.at_ms, MarkedEvent::Scaling(step.to))),
        TimelineEntry::Failure(_)
        | TimelineEntry::Move(_)
        | TimelineEntry::Version { .. }
        | TimelineEntry::Request(_) => None,
    }
}

fn asked(spec: &RunSpec) -> Asked {
    let mem_limit = match spec.workload().resource_limits.and_then(|limits| limits.mem) {
        Some(Limit::At(limit)) => Some(limit.to_f64()),
        Some(Limit::Unlimited) => None,
        None => Some(spec.footprint()[1].to_f64()).filter(|mem| *mem > 0.0),
    };
    Asked { cpus: spec.cpus().to_f64(), mem: spec.mem().to_f64(), mem_limit }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn the_mark_of_an_instance_on_a_lost_machine_does_not_blame_the_app() {
        let lost = json!({"task": "web.1", "state": "TASK_UNREACHABLE", "host": "a", "message": "", "at_ms": 7});
        let lost = serde_json::from_value(lost).unwrap();
        let mark = MarkedEvent::Failure(Some(Cause::Unreachable { instances: 1 }));
        assert_eq!(event(TimelineEntry::Failure(lost), None), Some((7, mark)));
    }
}
