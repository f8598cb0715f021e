//! Once all faults have healed, the cluster converges: every app matches its definition, and there are no orphaned
//! containers, unfinished deployments or unacknowledged updates.

use std::collections::BTreeMap;

use coordination::Election;
use marathon_core::Snapshot;
use marathon_core::instance::{Condition, Goal};
use model::TaskId;
use model::identity::instance_of;

use crate::event::ProcessId;
use crate::world::World;

impl World {
    /// Checks that everything has settled; the error says what is still unsettled.
    pub(crate) fn check_converged(&self) -> Result<(), String> {
        let nodes = (0..self.nodes.len()).map(ProcessId::Node);
        let mut processes = nodes.chain((0..self.machines.len()).map(ProcessId::Agent));
        if let Some(process) = processes.find(|process| !self.is_responsive(*process)) {
            return Err(format!("{process:?} is not running"));
        }
        if !self.masters.is_whole() {
            return Err("not all masters are healthy members of the cluster".to_owned());
        }
        let leading =
            |role| (0..self.nodes.len()).filter(move |n| self.leadership_of(*n, role).is_some());
        let (masters, marathons): (Vec<_>, Vec<_>) =
            (leading(Election::Mesos).collect(), leading(Election::Marathon).collect());
        let ([_], [node]) = (masters.as_slice(), marathons.as_slice()) else {
            return Err(format!(
                "expected one leader each, found nodes {masters:?} for the master and {marathons:?} for Marathon"
            ));
        };
        let Some(marathon) = &self.nodes[*node].marathon else {
            return Err("Marathon has no leader".to_owned());
        };
        let published = &marathon.published;
        if let Some(id) = published.deployments.keys().next() {
            return Err(format!("deployment {id} is not finished"));
        }
        // Wait for pending kills too. If a kill did not reach its agent because the agent was disconnected, Marathon
        // sends the kill again after a while.
        let kills = marathon.kills_in_progress();
        if kills > 0 {
            return Err(format!("{kills} tasks have been told to stop but are still running"));
        }
        self.check_runs_settled(published)?;
        self.batch.check_settled()?;
        let mut owned = self.check_instances_settled(published)?;
        let others = self.batch.tasks.iter();
        owned.extend(others.map(|(id, task)| (id.clone(), task.agent.to_string())));
        self.check_containers_settled(&owned)?;
        let pods = published.apps.values().filter(|it| it.definition.spec.is_pod());
        self.check_executors_booked(pods.map(|it| it.wanted() as usize).sum())?;
        self.check_operations_settled()?;
        self.check_volumes_settled(published)?;
        self.check_names_settled(published)?;
        self.check_content_settled(published)?;
        self.check_every_agent_settled(published)?;
        self.check_numbers_settled(published)?;
        self.check_agents_settled()
    }

    /// Checks that the leading master has booked exactly the custom executors that run, and one for each of `pods` instances.
    fn check_executors_booked(&self, pods: usize) -> Result<(), String> {
        let master = self.leading_master().and_then(|node| self.nodes[node].master.as_ref());
        let booked = master.into_iter().flat_map(|master| master.published.executors());
        let (of_pods, custom): (Vec<_>, Vec<_>) =
            booked.partition(|it| it.id.as_str().contains("._pod."));
        if of_pods.len() != pods {
            return Err(format!(
                "{} executors are booked for {pods} instances of pods",
                of_pods.len()
            ));
        }
        let mut booked: Vec<_> = custom.iter().map(|executor| executor.agent.as_str()).collect();
        let containers =
            self.machines.iter().flat_map(|machine| machine.engine.containers.values());
        let running = containers.filter(|it| it.is_running() && it.program.is_some());
        let mut running: Vec<_> =
            running.map(|it| it.spec.labels["ekiden.agent"].as_str()).collect();
        booked.sort_unstable();
        running.sort_unstable();
        if booked != running {
            return Err(format!("executors are booked on {booked:?}, but run on {running:?}"));
        }
        Ok(())
    }

    /// Checks that every app has the desired number of instances, and that all of them are up to date, and either
    /// healthy or ended. Returns the tasks of those instances, each with its agent.
    fn check_instances_settled(
        &self,
        published: &Snapshot,
    ) -> Result<BTreeMap<TaskId, String>, String> {
        let mut owned = BTreeMap::new();
        for (app, possible) in &self.client.apps {
            let desired = published.apps.get(app).map_or(0, |app| app.wanted());
            if possible.len() != 1 {
                return Err(format!("the state of app {app} is uncertain: {possible:?}"));
            }
            let mut count = 0;
            for instance in published.instances_of(app) {
                let runs = instance.condition == Condition::Running;
                if !(runs || instance.has_ended()) || instance.goal != Goal::Running {
                    let (condition, goal) = (instance.condition, instance.goal);
                    return Err(format!(
                        "instance {} is {condition:?}, goal {goal:?}",
                        instance.id
                    ));
                }
                let current =
                    published.apps.get(app).map(|app| app.definition.info.last_config_change_at);
                if current.is_none_or(|current| instance.version < current) {
                    return Err(format!("instance {} runs an old version", instance.id));
                }
                count += 1;
                let spec = published.apps.get(app).map(|app| &app.definition.spec);
                let is_checked = spec.is_some_and(|spec| !spec.health_checks().is_empty());
                if let Some(run) = instance
                    .run
                    .as_ref()
                    .filter(|it| is_checked && it.tasks[0].condition == Condition::Running)
                {
                    self.check_healthy(run.lead(), instance.checks.is_patient)?;
                }
                if let Some(run) = &instance.run {
                    owned.extend(run.live_tasks().map(|it| (it.id.clone(), run.agent.to_string())));
                }
            }
            if count != desired {
                return Err(format!("app {app} has {count} of {desired} instances"));
            }
        }
        Ok(owned)
    }

    /// Checks the task's health: a container that fails its health checks must have been replaced by now.
    fn check_healthy(&self, task: &TaskId, is_patient: bool) -> Result<(), String> {
        let mut containers =
            self.machines.iter().flat_map(|machine| machine.engine.containers.values());
        match containers.find(|it| it.is_unhealthy && it.is_running() && it.task() == *task) {
            // A patient check spares a container that has never passed it. An agent that crashes may lose the first pass.
            Some(spared) if is_patient && spared.passed_checks < 2 => Ok(()),
            Some(unhealthy) => Err(format!("{} of {task} is unhealthy", unhealthy.spec.name)),
            None => Ok(()),
        }
    }

    fn check_containers_settled(&self, owned: &BTreeMap<TaskId, String>) -> Result<(), String> {
        let mut running = 0;
        for (number, machine) in self.machines.iter().enumerate() {
            let containers = &machine.engine.containers;
            for (name, container) in containers {
                let agent = container.spec.labels.get("ekiden.agent");
                if let Some(holder) =
                    container.spec.labels.get("ekiden.holder").filter(|_| container.is_running())
                {
                    let run = TaskId::named(holder.trim_start_matches("marathon-"))
                        .and_then(|it| instance_of(&it));
                    if !owned.keys().any(|task| instance_of(task) == run) {
                        return Err(format!("container {name} holds the network of no task"));
                    }
                }
                for task in container.running_tasks() {
                    if owned.get(&task) != agent {
                        return Err(format!(
                            "container {name} runs task {task} on machine {number}, but it has no owner"
                        ));
                    }
                    running += 1;
                }
            }
        }
        if running == owned.len() {
            Ok(())
        } else {
            Err(format!("{running} containers are running for {} instances", owned.len()))
        }
    }

    fn check_agents_settled(&self) -> Result<(), String> {
        for (number, machine) in self.machines.iter().enumerate() {
            let Some(agent) = &machine.agent else {
                return Err(format!("agent {number} is down"));
            };
            let snapshot = agent.driver.pipeline.core().snapshot();
            if !snapshot.is_registered {
                return Err(format!("agent {number} is not registered"));
            }
            if let Some(task) = snapshot.tasks.values().find(|task| !task.updates.is_empty()) {
                return Err(format!("an update of task {} is not acknowledged", task.key.task));
            }
            if let Some(executor) = snapshot.live_executors().find(|it| it.stop.is_some()) {
                return Err(format!("executor {executor} is still being stopped"));
            }
        }
        Ok(())
    }
}
