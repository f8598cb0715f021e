//! Random requests and faults, and how they are applied to a test world.

use model::TaskState;
use proptest::prelude::*;
use proptest::sample::select;
use serde_json::{Value, json};

use crate::change::Moment;
use crate::command::{AfterKill, AppChange, Control, GroupChange, KillTasks, TaskSelection};
use crate::health::Outcome;
use crate::marathon::tests::operator::{apps, blue_green, canary, depending, groups, marked_with};
use crate::marathon::tests::world::{World, healthy, id, pod};
use crate::run_spec::RunSpec;
use crate::{Command, Snapshot};

/// `/g/h` is sometimes an app and sometimes a group; `/g-x` sorts between `/g` and its contents; `/g/b` is a pod.
const APPS: &[&str] = &["/g/a", "/g/a", "/g/b", "/g/h/c", "/g/h", "/g-x"];
pub(super) const SCOPES: &[&str] = &["/", "/g", "/g/h", "/g/a"];

/// The parameters of a generated app. `min` and `over` are its `minimumHealthCapacity` and `maximumOverCapacity`, in
/// units of 0.5.
#[derive(Debug, Clone, Copy)]
pub(super) struct Shape {
    instances: u32,
    mark: char,
    min: u8,
    over: u8,
}

#[derive(Debug, Clone)]
pub(super) enum GroupStep {
    Put(Shape),
    Empty,
    ScaleBy(&'static str, f64),
    Delete(&'static str),
    Version(&'static str, usize),
    Before(&'static str, usize),
    After(&'static str, usize),
}

/// A request or fault in a random history. In request variants, the boolean is the `force` parameter.
#[derive(Debug, Clone)]
pub(super) enum Step {
    Put(&'static str, Shape, bool),
    Scale(&'static str, u32, bool),
    Restart(&'static str, bool),
    Group(GroupStep, bool),
    Cancel(usize, bool),
    Control(usize, Control),
    Strategy(&'static str, Value),
    Wait(u64),
    Fail(usize),
    Kill(usize, AfterKill),
    Agent(&'static str, bool),
    Health(bool),
    Balancer,
    CrashAfter(usize),
}

fn shape() -> impl Strategy<Value = Shape> {
    (0..5_u32, select(vec!['a', 'b', 'c']), 0..=2_u8, 0..=2_u8)
        .prop_map(|(instances, mark, min, over)| Shape { instances, mark, min, over })
}

pub(super) fn group_step() -> impl Strategy<Value = GroupStep> {
    let past = || (select(SCOPES), 0..8_usize);
    prop_oneof![
        6 => shape().prop_map(GroupStep::Put),
        1 => Just(GroupStep::Empty),
        2 => (select(SCOPES), select(vec![0.5, 1.2])).prop_map(|(id, by)| GroupStep::ScaleBy(id, by)),
        1 => select(SCOPES).prop_map(GroupStep::Delete),
        1 => past().prop_map(|(id, number)| GroupStep::Version(id, number)),
        2 => past().prop_map(|(id, number)| GroupStep::Before(id, number)),
        2 => past().prop_map(|(id, number)| GroupStep::After(id, number)),
    ]
}

pub(super) fn request() -> impl Strategy<Value = Step> {
    let force = any::<bool>;
    let controls = select(vec![Control::Pause, Control::Resume, Control::Promote]);
    prop_oneof![
        3 => (select(APPS), shape(), force()).prop_map(|(id, shape, force)| Step::Put(id, shape, force)),
        3 => (select(APPS), 0..5_u32, force()).prop_map(|(id, count, force)| Step::Scale(id, count, force)),
        1 => (select(APPS), force()).prop_map(|(id, force)| Step::Restart(id, force)),
        6 => (group_step(), force()).prop_map(|(step, force)| Step::Group(step, force)),
        1 => (0..4_usize, force()).prop_map(|(number, force)| Step::Cancel(number, force)),
        3 => (0..4_usize, controls).prop_map(|(number, control)| Step::Control(number, control)),
        8 => (0..7_u64).prop_map(Step::Wait),
    ]
}

pub(super) fn strategy(rebalance: bool) -> impl Strategy<Value = Step> {
    let strategies = vec![
        json!({}),
        canary(&[(0.25, None)]),
        canary(&[(0.3, Some(2)), (0.8, Some(4))]),
        blue_green(None),
        blue_green(Some(1)),
    ];
    (select(APPS), select(strategies)).prop_map(move |(app, mut strategy)| {
        strategy["rebalance"] = rebalance.into();
        Step::Strategy(app, strategy)
    })
}

pub(super) fn crash() -> impl Strategy<Value = Step> {
    (0..30_usize).prop_map(Step::CrashAfter)
}

pub(super) fn fault() -> impl Strategy<Value = Step> {
    let after = select(vec![AfterKill::Relaunch, AfterKill::Wipe]);
    prop_oneof![
        (0..20_usize).prop_map(Step::Fail),
        (0..20_usize, after).prop_map(|(number, after)| Step::Kill(number, after)),
        (select(vec!["S0", "S1"]), any::<bool>())
            .prop_map(|(agent, is_up)| Step::Agent(agent, is_up)),
        any::<bool>().prop_map(Step::Health),
        Just(Step::Balancer),
        crash(),
    ]
}

/// Prefixes `steps` with setup steps that start three apps in two groups.
pub(super) fn with_setup(steps: Vec<Step>) -> impl Iterator<Item = Step> {
    let shape = Shape { instances: 2, mark: 'a', min: 2, over: 2 };
    [Step::Group(GroupStep::Put(shape), false), Step::Wait(1)].into_iter().chain(steps)
}

pub(super) fn pick<T>(mut items: Vec<T>, number: usize) -> Option<T> {
    Some(items.swap_remove(number.checked_rem(items.len())?))
}

impl Shape {
    fn of(self, app: &str) -> RunSpec {
        let mut more = json!({"maxLaunchDelaySeconds": 2, "upgradeStrategy": {
            "minimumHealthCapacity": f64::from(self.min) / 2.0, "maximumOverCapacity": f64::from(self.over) / 2.0}});
        if app == "/g/b" {
            let scheduling =
                json!({"upgrade": more["upgradeStrategy"], "backoff": {"maxLaunchDelay": 2}});
            return pod(
                app,
                self.instances,
                json!({"environment": {"MARK": self.mark}, "scheduling": scheduling}),
            );
        }
        if self.mark == 'b' {
            more["unreachableStrategy"] =
                json!({"inactiveAfterSeconds": 2, "expungeAfterSeconds": 60});
        } else if self.mark == 'c' {
            more["healthChecks"] = json!([{"intervalSeconds": 4, "timeoutSeconds": 1}]);
        }
        marked_with(app, self.instances, self.mark, more)
    }
}

impl GroupStep {
    pub(super) fn request(&self, state: &Snapshot) -> (&'static str, GroupChange) {
        let change = |number| {
            pick(state.changes.keys().rev().copied().collect(), number).unwrap_or_default()
        };
        match *self {
            Self::Put(shape) => {
                let mut update = groups([("/g/h", depending("/g/a", apps([shape.of("/g/h/c")])))]);
                update.apps = Some(vec![shape.of("/g/a")]);
                update.pods = Some(vec![shape.of("/g/b")]);
                ("/g", GroupChange::Update(update))
            }
            Self::Empty => ("/g/h", GroupChange::Update(depending("/g-x", apps([])))),
            Self::ScaleBy(scope, factor) => (scope, GroupChange::ScaleBy(factor)),
            Self::Delete(scope) => (scope, GroupChange::Delete),
            Self::Version(scope, number) => (
                scope,
                GroupChange::Version(
                    pick(state.group_versions(&id(scope)), number).unwrap_or_default(),
                ),
            ),
            Self::Before(scope, number) => {
                (scope, GroupChange::Rollback(Moment::Before(change(number))))
            }
            Self::After(scope, number) => {
                (scope, GroupChange::Rollback(Moment::After(change(number))))
            }
        }
    }
}

pub(super) fn take(world: &mut World, step: Step) {
    match step {
        Step::Put(app, shape, force) => {
            let spec = Box::new(shape.of(app));
            world.try_change(vec![AppChange::Put { spec, based_on: None }], force);
        }
        Step::Scale(app, instances, force) => {
            world.try_change(vec![AppChange::Scale { app: id(app), instances }], force);
        }
        Step::Restart(app, force) => {
            drop(world.try_change(vec![AppChange::Restart(id(app))], force))
        }
        Step::Group(step, force) => {
            let (scope, change) = step.request(&world.core.state);
            world.try_group(scope, change, force);
        }
        Step::Cancel(number, force) => {
            let Some(deployment) = pick(world.deployments(), number) else { return };
            world.try_cancel(deployment.plan.id.clone(), force);
        }
        Step::Control(number, control) => {
            let Some(deployment) = pick(world.deployments(), number) else { return };
            world.control(&deployment.plan.id, control);
        }
        Step::Strategy(app, strategy) => drop(world.set_strategy(app, strategy)),
        Step::Wait(seconds) => world.wait(seconds),
        Step::Fail(number) => {
            let Some(task) = pick(world.live_tasks(), number) else { return };
            world.set_state(&task, TaskState::Failed);
        }
        Step::Kill(number, after) => {
            let tasks =
                TaskSelection::Named(pick(world.live_tasks(), number).into_iter().collect());
            world.send_request(|request| {
                Command::KillTasks(KillTasks { request, tasks, after, force: false, caller: None })
            });
        }
        Step::Agent(agent, true) => world.return_agent(agent),
        Step::Agent(agent, false) => world.lose_agent(agent),
        Step::Health(true) => world.probe_result = Some(healthy()),
        Step::Health(false) => world.probe_result = Some(Outcome::Failed("refused".to_owned())),
        Step::Balancer => world.report("balancer", &[]),
        Step::CrashAfter(count) => world.crashes_after = Some(world.performed + count),
    }
}
