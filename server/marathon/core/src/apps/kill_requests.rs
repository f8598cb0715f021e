//! Carries out a client's request to kill tasks, which may also scale their apps down.

use std::collections::BTreeMap;
use std::sync::Arc;

use model::identity::{app_of, instance_of};
use model::{AppId, TaskId};

use crate::apps::Event;
use crate::apps::handlers::AppsHandler;
use crate::command::{AfterKill, AppChange, KillTasks, TaskSelection};
use crate::edit::Edit;
use crate::effect::{Deploying, Refusal, Reply};
use crate::instance::{Condition, Instance};

impl AppsHandler<'_> {
    /// Handles a client's request to kill tasks.
    pub(crate) fn kill_tasks(&mut self, kill: &KillTasks) -> Result<Reply, Refusal> {
        let selected = self.select(&kill.tasks)?;
        let limit = self.settings.max_kills_per_request;
        if selected.len() > limit {
            return Err(Refusal::TooManyKills { count: selected.len(), limit });
        }
        let deployment = match kill.after {
            AfterKill::Relaunch | AfterKill::Wipe => None,
            AfterKill::Scale => Some(self.scale_down_by(kill, &selected)?),
        };
        for instance in &selected {
            match kill.after {
                AfterKill::Relaunch => self.instances().kill_or_forget(instance),
                AfterKill::Wipe => {
                    self.cx.emit(Event::Wiped(instance.id.clone()));
                    self.instances().decommission(&instance.id);
                }
                // Otherwise the reconciler might pick different instances when it scales down.
                AfterKill::Scale => self.instances().decommission(&instance.id),
            }
        }
        Ok(Reply::Killing { instances: selected, deployment })
    }

    fn select(&self, tasks: &TaskSelection) -> Result<Vec<Arc<Instance>>, Refusal> {
        Ok(match tasks {
            TaskSelection::OfApp { app, host } => {
                self.state.require_app(app)?;
                let is_selected = |it: &Arc<Instance>| {
                    it.host().is_some_and(|own| host.as_deref().is_none_or(|host| own == host))
                };
                self.state.listed_instances(app).filter(is_selected).collect()
            }
            TaskSelection::One { app, task } => {
                self.state.require_app(app)?;
                let found = self.listed_instance(task).filter(|found| found.app == *app);
                vec![found.ok_or_else(|| Refusal::TaskUnknown(task.clone()))?]
            }
            TaskSelection::Named(tasks) => {
                let found = tasks.iter().filter_map(|task| self.listed_instance(task));
                // Deduplicate by instance, because several of the requested task ids may belong to the same instance.
                let by_id = found.map(|instance| (instance.id.clone(), instance));
                by_id.collect::<BTreeMap<_, _>>().into_values().collect()
            }
        })
    }

    /// The instance that has or had this task, which may be a suspended one.
    fn listed_instance(&self, task: &TaskId) -> Option<Arc<Instance>> {
        if let Some(instance) = self.state.instance_named_by(task) {
            return instance.run.is_some().then(|| Arc::clone(instance));
        }
        let (id, _) = instance_of(task)?;
        let set = self.state.volumes.of_instance(&app_of(&id)?, &id)?;
        set.is_held().then(|| Arc::new(Instance::stopped(set)))
    }

    /// Starts one deployment that takes the selected instances off the numbers of their apps.
    fn scale_down_by(
        &mut self,
        kill: &KillTasks,
        selected: &[Arc<Instance>],
    ) -> Result<Deploying, Refusal> {
        let mut kill_counts: BTreeMap<AppId, u32> = BTreeMap::new();
        for instance in
            selected.iter().filter(|i| i.is_wanted() && i.condition != Condition::Killing)
        {
            *kill_counts.entry(instance.app.clone()).or_default() += 1;
        }
        let is_fixed =
            |app: &&AppId| self.state.tree.get(app).is_some_and(|it| it.spec.is_on_every_agent());
        if let Some(app) = kill_counts.keys().find(is_fixed) {
            return Err(Refusal::OnEveryAgent(app.clone(), "scaling"));
        }
        let changes = kill_counts.iter().filter_map(|(app, killed)| {
            let wanted = self.state.apps.get(app)?.definition.spec.instances();
            let instances = wanted.saturating_sub(*killed);
            Some(AppChange::Scale { app: app.clone(), instances })
        });
        let edit = Edit::of_apps(changes.collect());
        self.deployments().start_change(&edit, kill.force, kill.caller.as_ref())
    }
}
