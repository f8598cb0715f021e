//! The handlers of apps on their own, without the scheduler and the other parts.

use std::sync::Arc;
use std::time::Duration;

use model::standing::Standing;
use model::{RecordWrite, Resources, Role, TaskId, TaskState, Timestamp};
use runtime::{Effect as PartEffect, Hosted, Now};
use serde_json::json;

use super::handlers::AppsHandler;
use super::*;
use crate::command::{AppChange, BalancerReport, StatusUpdate};
use crate::edit::Edit;
use crate::effect::{Call, Effect, Refusal};
use crate::offer::Offer;
use crate::run_spec::RunSpec;
use crate::{Settings, Snapshot};

/// A cluster without volumes or a network of its own.
struct NoOthers;

impl OtherParts for NoOthers {
    fn is_published(&self, _: &AppId) -> bool {
        false
    }

    fn volume_role_count(&self) -> usize {
        0
    }

    fn was_paused_since(&self, _: &InstanceId, _: Instant) -> bool {
        false
    }

    fn is_resyncing(&self) -> bool {
        false
    }

    fn users_at(&self, _: &AgentId) -> Vec<AppId> {
        Vec::new()
    }

    fn moving_volumes(&self) -> Vec<(&AppId, &AgentId)> {
        Vec::new()
    }
}

struct Harness {
    apps: Hosted<Apps>,
    state: Snapshot,
    settings: Settings,
    now: Instant,
    /// The effects since they were last taken.
    effects: Vec<runtime::EffectOf<Apps>>,
}

fn web() -> AppId {
    AppId::parse("/web").unwrap()
}

fn create(instances: u32) -> AppChange {
    let posted = json!({"id": "/web", "cmd": "serve", "cpus": 0.1, "instances": instances});
    AppChange::Create(RunSpec::parse(serde_json::from_value(posted).unwrap()).unwrap())
}

impl Harness {
    fn new() -> Self {
        let settings = Settings { service_ports: 10_000..=10_010, ..Settings::default() };
        let tree = crate::tree::Tree::new(settings.service_ports.clone(), settings.role.clone());
        let state = Snapshot { tree, ..Snapshot::default() };
        let (apps, now) = (Hosted::new(Apps::new(1)), Instant::from_secs(1));
        Self { apps, state, settings, now, effects: Vec::new() }
    }

    /// An app whose deployment has ended, and its tasks.
    fn running(instances: u32) -> (Self, Vec<TaskId>) {
        let mut harness = Self::new();
        harness.change(create(instances)).unwrap();
        let tasks = Vec::from_iter((0..instances).map(|_| harness.launch()));
        tasks.iter().for_each(|task| harness.report(task, TaskState::Running));
        harness.effects.clear();
        (harness, tasks)
    }

    /// Runs `command`, and then reconciles as the scheduler does.
    fn run<T>(&mut self, command: impl FnOnce(&mut AppsHandler<'_>) -> T) -> T {
        let wall = Timestamp::from_millis(self.now.as_millis().cast_signed());
        self.apps.set_clock(Now { instant: self.now, wall }, true);
        let (answer, effects) = self.apps.run(|apps, cx| {
            apps.tracking.pending.begin_command(usize::MAX);
            let mut apps = apps.handler(cx, &mut self.state, &self.settings, &NoOthers);
            let answer = command(&mut apps);
            while apps.cx.timers.next().is_some_and(|at| at <= apps.cx.now) {
                apps.fire_timer();
            }
            settle(&mut apps);
            answer
        });
        self.effects.extend(effects);
        answer
    }

    fn wait(&mut self, seconds: u64) {
        self.now = self.now + Duration::from_secs(seconds);
        self.run(|_| ());
    }

    fn change(&mut self, change: AppChange) -> Result<(), Refusal> {
        let edit = Edit::of_apps(vec![change]);
        self.run(|apps| apps.deployments().start_change(&edit, false, None)).map(drop)
    }

    /// Launches the next instance that waits.
    fn launch(&mut self) -> TaskId {
        let offer = Offer {
            id: "O1".into(),
            agent: "S1".into(),
            host: "host".into(),
            attributes: Arc::default(),
            role: Role::any(),
            resources: Resources::default(),
            unavailability: None,
        };
        let launch = self.run(|apps| {
            let instance = apps.view().next_unbound(&web()).unwrap();
            let launching = Launching {
                definition: &apps.state.definition_for(&instance).unwrap(),
                offer: &offer,
                ports: vec![31_000],
                resources: Resources::default(),
                standing: Standing::default(),
                mounted: None,
            };
            apps.placement().provision(Arc::unwrap_or_clone(instance), launching)
        });
        launch.instance.run.as_ref().unwrap().lead().clone()
    }

    fn report(&mut self, task: &TaskId, state: TaskState) {
        let update = StatusUpdate::concluded(task, &"S1".into(), state, "", String::new());
        self.run(|apps| apps.instances().status_update(&update));
    }

    fn take_kills(&mut self) -> Vec<TaskId> {
        let killed = |effect| {
            let PartEffect::Emit(Event::Output(Effect::Call(Call::Kill { task, .. }))) = effect
            else {
                return None;
            };
            Some(task)
        };
        self.effects.drain(..).filter_map(killed).collect()
    }

    fn has_emitted(&self, is_meant: impl Fn(&Event) -> bool) -> bool {
        self.effects
            .iter()
            .any(|effect| matches!(effect, PartEffect::Emit(event) if is_meant(event)))
    }
}

fn settle(apps: &mut AppsHandler<'_>) {
    loop {
        if let Some(app) = apps.tracking.pending.next_touched() {
            if let Some(step) = apps.next_step(&app) {
                apps.stop_instances(&app, &step);
                apps.start_instances(&app, &step);
            }
        } else if let Some(deployment) = apps.rollouts.next_due() {
            apps.deployments().advance(&deployment);
        } else {
            return;
        }
    }
}

#[test]
fn a_definition_is_written_ahead_of_its_commit_and_announced_to_the_other_parts() {
    let mut harness = Harness::new();
    harness.change(create(1)).unwrap();
    let is_version = |write: &RecordWrite| write.path.contains("web");
    assert!(
        harness
            .effects
            .iter()
            .any(|it| matches!(it, PartEffect::PersistAhead(write) if is_version(write)))
    );
    assert!(harness.has_emitted(|event| matches!(event, Event::Commit(_))));
    assert!(
        harness.has_emitted(|event| matches!(event, Event::Defined(app, Some(_)) if *app == web()))
    );
    assert!(harness.effects.iter().any(|effect| matches!(effect, PartEffect::WantOffers)));
}

#[test]
fn a_deployment_locks_its_app_until_all_instances_run() {
    let mut harness = Harness::new();
    harness.change(create(2)).unwrap();
    let [first, second] = [harness.launch(), harness.launch()];
    harness.report(&first, TaskState::Running);
    let scale = || AppChange::Scale { app: web(), instances: 3 };
    assert!(matches!(harness.change(scale()), Err(Refusal::Locked(_))));
    harness.report(&second, TaskState::Running);
    assert!(harness.has_emitted(|event| matches!(event, Event::DeploymentEnded(..))));
    harness.change(scale()).unwrap();
}

#[test]
fn a_failed_instance_is_launchable_again_only_after_its_back_off() {
    let (mut harness, tasks) = Harness::running(1);
    harness.report(&tasks[0], TaskState::Failed);
    assert!(harness.has_emitted(|event| matches!(event, Event::TaskEnded(_))));
    assert_eq!(harness.apps.tracking.launches.launchable().count(), 0);
    harness.wait(5);
    assert_eq!(harness.apps.tracking.launches.launchable().count(), 1);
    assert_ne!(harness.launch(), tasks[0]);
}

#[test]
fn a_kill_waits_for_the_balancer_and_is_repeated_until_the_task_has_ended() {
    let (mut harness, tasks) = Harness::running(1);
    let report = |harness: &mut Harness, drained| {
        let report = BalancerReport::Alive { drained, address: None };
        harness.run(|apps| apps.instances().balancer_reported("lb", report)).unwrap();
    };
    report(&mut harness, Vec::new());
    harness.change(AppChange::Delete(web())).unwrap();
    assert_eq!(harness.take_kills(), []);
    report(&mut harness, tasks.clone());
    assert_eq!(harness.take_kills(), tasks);
    harness.wait(harness.settings.kill_retry.as_secs() + 1);
    assert_eq!(harness.take_kills(), tasks);
    harness.report(&tasks[0], TaskState::Killed);
    assert!(harness.state.instances.is_empty());
    assert!(harness.has_emitted(|event| matches!(event, Event::Forgotten(app) if *app == web())));
}

#[test]
fn a_task_that_no_instance_owns_is_killed_and_reported() {
    let (mut harness, _) = Harness::running(1);
    let stray = TaskId::from("gone.instance-1._app.1");
    harness.report(&stray, TaskState::Running);
    assert!(harness.has_emitted(|event| matches!(event, Event::StrayTask { is_alive: true, .. })));
    assert_eq!(harness.take_kills(), [stray]);
}
