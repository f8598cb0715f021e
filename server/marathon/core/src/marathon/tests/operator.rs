//! Helpers that change and inspect the groups, strategies and deployments of a [`World`], as an operator would.

use std::time::Duration;

use model::{TaskId, TaskState};
use serde_json::{Value, json};

use super::world::{World, app, id, world_with};
use crate::change::{Kind, Outcome};
use crate::command::{BalancerReport, ChangeGroup, Control, GroupChange, GroupUpdate};
use crate::effect::{Deploying, Refusal, Reply};
use crate::identity::DeploymentId;
use crate::instance::Instance;
use crate::run_spec::RunSpec;
use crate::strategy::Strategy;
use crate::{Command, Settings};

/// A test world with three agents, each large enough to run all the test's apps.
pub(super) fn cluster() -> World {
    // Keep the service port range small, because every new core builds a set of all free ports.
    let settings = Settings { service_ports: 10_000..=10_020, ..Settings::default() };
    let mut world = world_with(&["cpus:40;mem:10240;disk:1000;ports:[31000-31099]"; 3], settings);
    world.checks_capacity = false;
    world
}

/// An app with a one-letter `mark` that identifies its configuration.
pub(super) fn marked(id: &str, instances: u32, mark: char) -> RunSpec {
    marked_with(id, instances, mark, json!({}))
}

pub(super) fn marked_with(id: &str, instances: u32, mark: char, mut more: Value) -> RunSpec {
    more["env"] = json!({"MARK": mark});
    app(id, instances, more)
}

pub(super) fn apps(apps: impl IntoIterator<Item = RunSpec>) -> GroupUpdate {
    GroupUpdate { apps: Some(apps.into_iter().collect()), ..GroupUpdate::default() }
}

pub(super) fn groups<const N: usize>(groups: [(&str, GroupUpdate); N]) -> GroupUpdate {
    GroupUpdate {
        groups: Some(groups.map(|(name, group)| (id(name), group)).into()),
        ..GroupUpdate::default()
    }
}

pub(super) fn depending(on: &str, group: GroupUpdate) -> GroupUpdate {
    GroupUpdate { dependencies: Some([id(on)].into()), ..group }
}

/// A canary strategy with one step for each `(share, wait)` pair.
pub(super) fn canary(steps: &[(f64, Option<u32>)]) -> Value {
    let steps: Vec<_> =
        steps.iter().map(|(share, wait)| json!({"share": share, "wait_seconds": wait})).collect();
    json!({"upgrade": {"type": "canary", "steps": steps, "timeout_seconds": 60}})
}

pub(super) fn blue_green(wait: Option<u32>) -> Value {
    json!({"upgrade": {"type": "blue_green", "wait_seconds": wait, "keep_seconds": 10}})
}

impl World {
    pub(super) fn wait(&mut self, seconds: u64) {
        self.settle();
        self.advance(Duration::from_secs(seconds));
    }

    /// Changes how many change records and versions are kept.
    pub(super) fn keep(&mut self, changes: usize, versions: usize) {
        (self.settings.kept_changes, self.settings.kept_versions) = (changes, versions);
        self.core.settings = self.settings.clone();
    }

    /// Creates or replaces an app, then advances time so that the deployment can progress.
    pub(super) fn deploy(&mut self, spec: RunSpec) -> Deploying {
        let deploying = self.put(spec).unwrap();
        self.wait(2);
        deploying
    }

    /// Updates a group, then advances time so that the deployment can progress.
    pub(super) fn deploy_group(&mut self, group: &str, update: GroupUpdate) -> Deploying {
        self.group(group, GroupChange::Update(update)).unwrap()
    }

    /// Applies a group change, then advances time so that the deployment can progress.
    pub(super) fn group(&mut self, group: &str, change: GroupChange) -> Result<Deploying, Refusal> {
        let reply = self.try_group(group, change, false).expect("the process does not crash");
        self.wait(2);
        deploying(reply)
    }

    pub(super) fn try_group(
        &mut self,
        group: &str,
        change: GroupChange,
        force: bool,
    ) -> Option<Reply> {
        self.send_request(|request| {
            Command::ChangeGroup(ChangeGroup {
                request,
                id: id(group),
                change,
                force,
                caller: None,
            })
        })
    }

    pub(super) fn try_cancel(&mut self, deployment: DeploymentId, force: bool) -> Option<Reply> {
        self.send_request(|request| Command::CancelDeployment {
            request,
            deployment,
            force,
            caller: None,
        })
    }

    pub(super) fn control(&mut self, deployment: &DeploymentId, control: Control) -> Option<Reply> {
        self.send_request(|request| Command::ControlDeployment {
            request,
            deployment: deployment.clone(),
            control,
        })
    }

    pub(super) fn set_strategy(&mut self, app: &str, posted: Value) -> Option<Reply> {
        let strategy = Strategy::parse(serde_json::from_value(posted).unwrap()).unwrap();
        self.send_request(|request| Command::SetStrategy { request, app: id(app), strategy })
    }

    /// Sends a report from the load balancer `name`, listing the tasks that it has drained.
    pub(super) fn report(&mut self, name: &str, drained: &[TaskId]) {
        let report = BalancerReport::Alive { drained: drained.to_vec(), address: None };
        self.send_request(|request| Command::Balancer { request, name: name.to_owned(), report });
    }

    /// Starts the tasks that the test has been holding in staging.
    pub(super) fn release(&mut self) {
        for task in self.live_tasks() {
            if self.tasks[&task].state == TaskState::Staging {
                self.set_state(&task, TaskState::Running);
            }
        }
        self.wait(1);
    }

    fn mark_of(&self, instance: &Instance) -> char {
        self.core.state.definition_of(instance).unwrap().spec.workload().env["MARK"]
            .parse()
            .unwrap()
    }

    /// Returns the one-letter `MARK` variable of each of the app's active instances, in alphabetical order. The mark
    /// shows which configuration an instance runs. Instances that have no task are skipped.
    pub(super) fn marks(&self, app: &str) -> String {
        let active = self.instances(app).into_iter().filter(|it| it.condition.is_active());
        let mut marks: Vec<_> = active.map(|it| self.mark_of(&it)).collect();
        marks.sort_unstable();
        marks.into_iter().collect()
    }

    pub(super) fn tasks_of(&self, app: &str, mark: char) -> Vec<TaskId> {
        let marked = self.instances(app).into_iter().filter(|it| self.mark_of(it) == mark);
        marked.filter_map(|it| Some(it.run.as_ref()?.lead().clone())).collect()
    }

    /// Returns a pair for each instance that receives traffic: the one-letter mark that identifies the instance's
    /// configuration, and the instance's weight. The pairs are sorted by mark and then by weight.
    pub(super) fn traffic(&self, app: &str) -> Vec<(char, u16)> {
        let targets = self.core.state.traffic_of(&id(app));
        let mut traffic: Vec<_> =
            targets.iter().map(|it| (self.mark_of(&it.instance), it.weight)).collect();
        traffic.sort_unstable();
        traffic
    }

    /// Lists all groups except the root, followed by all apps.
    pub(super) fn listing(&self) -> Vec<String> {
        let tree = self.core.state.subtree(&id("/"));
        let groups = tree.groups.keys().skip(1).map(|id| format!("{id}/"));
        groups.chain(tree.apps.keys().map(ToString::to_string)).collect()
    }

    pub(super) fn kinds(&self) -> Vec<Kind> {
        self.core.state.changes.values().map(|change| change.kind).collect()
    }

    pub(super) fn outcome(&self, deploying: &Deploying) -> Option<Outcome> {
        self.core.state.changes[&deploying.version].end.clone().map(|end| end.outcome)
    }

    /// Evicts all existing change records. It lowers the number of kept records to one, then creates and deletes a
    /// temporary group.
    pub(super) fn expire_changes(&mut self) {
        self.keep(1, self.settings.kept_versions);
        self.deploy_group("/passing", GroupUpdate::default());
        self.group("/passing", GroupChange::Delete).unwrap();
    }

    /// Deletes all apps and groups, and asserts that the only records left are the framework id, the root version and
    /// the two records of the last change.
    pub(super) fn assert_nothing_is_left_behind(&mut self) {
        self.group("/", GroupChange::Delete).unwrap();
        self.wait(20);
        self.expire_changes();
        assert_eq!(self.records.len(), 4, "{:?}", self.records.keys());
        assert!(self.live_tasks().is_empty() && self.core.state.draining.is_empty());
    }

    /// Asserts that a new leader would recover the same tree, changes and strategies.
    pub(super) fn assert_stored(&self) {
        let (stored, current) = (self.recovered().unwrap().state, &self.core.state);
        assert_eq!(stored.subtree(&id("/")), current.subtree(&id("/")));
        assert_eq!(stored.changes, current.changes);
        assert_eq!(stored.strategies, current.strategies);
    }
}

pub(super) fn deploying(reply: Reply) -> Result<Deploying, Refusal> {
    match reply {
        Reply::Deploying(deploying) => Ok(deploying),
        Reply::Refused(refusal) => Err(refusal),
        Reply::Killing { .. } | Reply::Done | Reply::Job(_) => {
            panic!("unexpected reply: {reply:?}")
        }
    }
}
