use std::sync::Arc;

use model::{AgentId, AppId, Attributes, InstanceId, Role, Timestamp, identity};
use serde_json::json;

use super::*;
use crate::instance::Run;
use crate::run_spec::{RunSpec, VersionInfo};

const OLD: Timestamp = Timestamp::from_millis(1_000);
const NEW: Timestamp = Timestamp::from_millis(2_000);

fn target(instances: u32, min: f64, over: f64) -> VersionedRunSpec {
    let posted = json!({"id": "/a", "instances": instances,
        "container": {"docker": {"image": "x", "network": "BRIDGE"}},
        "upgradeStrategy": {"minimumHealthCapacity": min, "maximumOverCapacity": over}});
    let spec = RunSpec::parse(serde_json::from_value(posted).unwrap()).unwrap();
    let info = VersionInfo { last_scaling_at: NEW, last_config_change_at: NEW };
    VersionedRunSpec { spec, version: NEW, info }
}

/// Builds instances from `(count, version, condition)` groups, oldest first.
fn instances(groups: &[(usize, Timestamp, Condition)]) -> Instances {
    let mut all = Instances::new();
    for (count, version, condition) in groups {
        for _ in 0..*count {
            let number = all.len();
            let id = InstanceId::generate(format_args!("a.instance-{number:04}"));
            all.insert(id.clone(), Arc::new(instance(id, number, *version, *condition)));
        }
    }
    all
}

fn instance(id: InstanceId, number: usize, version: Timestamp, condition: Condition) -> Instance {
    let at = Timestamp::from_millis(10_000 + i64::try_from(number).unwrap());
    let run = Run {
        agent: AgentId::from("S0"),
        host: "h".into(),
        attributes: Arc::new(Attributes::default()),
        role: Role::any(),
        staged_at: at,
        standing: Default::default(),
        started_at: Some(at),
        ports: Vec::new(),
        addresses: Vec::new(),
        tasks: vec![crate::instance::Task::new(identity::task_of(&id, 1), condition, None, at)],
    };
    Instance {
        id,
        app: AppId::parse("/a").unwrap(),
        version,
        goal: Goal::Running,
        condition,
        since: at,
        incarnation: 1,
        run: (condition != Condition::Scheduled).then_some(run),
        healthy: None,
        exits: Default::default(),
        checks: Default::default(),
        volumes: Vec::new(),
        data_since: None,
    }
}

fn numbers(ids: &[InstanceId]) -> Vec<usize> {
    ids.iter().map(|id| id.as_str()[11..].parse().unwrap()).collect()
}

#[test]
fn a_restart_kills_and_starts_as_many_instances_as_marathon() {
    // Input columns: instance count, `minimumHealthCapacity`, `maximumOverCapacity`, running old instances. Expected
    // columns: how many instances are killed immediately, and how many are started immediately.
    let table = [
        (10, 1.0, 1.0, 10, 0, 10),
        (10, 0.1, 1.0, 10, 9, 10),
        (2, 0.5, 0.0, 2, 1, 0),
        (1, 0.5, 0.0, 1, 0, 1),
        (1, 0.5, 0.0, 0, 0, 1),
        (10, 0.1, 0.0, 1, 0, 9),
        (4, 0.0, 0.0, 4, 4, 0),
        (3, 0.7, 0.0, 3, 0, 1),
        (5, 1.0, 1.0, 8, 3, 2),
    ];
    for (wanted, min, over, running, killed, started) in table {
        let observed = instances(&[(running, OLD, Condition::Running)]);
        let next = next_actions(ActionKind::Restart, Some(&target(wanted, min, over)), &observed);
        let case = format!("{wanted} {min}/{over} with {running}");
        assert_eq!(next.decommission.len(), killed, "{case}");
        assert_eq!(next.schedule, started, "{case}");
        assert!(!next.is_done, "{case}");
    }
}

#[test]
fn one_old_instance_is_killed_for_each_ready_new_instance() {
    let target = target(3, 1.0, 1.0);
    let new = |ready| (ready, NEW, Condition::Running);
    for ready in 0..=3 {
        let starting = (3 - ready, NEW, Condition::Starting);
        let observed = instances(&[(3, OLD, Condition::Running), new(ready), starting]);
        let next = next_actions(ActionKind::Restart, Some(&target), &observed);
        assert_eq!((next.decommission.len(), next.schedule), (ready, 0));
    }
    let done = next_actions(ActionKind::Restart, Some(&target), &instances(&[new(3)]));
    assert_eq!(done, NextActions { is_done: true, ..NextActions::default() });
}

/// Builds running instances from `(count, version, healthy)` groups, for an app that has a health check.
fn checked(groups: &[(usize, Timestamp, bool)]) -> Instances {
    let mut all = Instances::new();
    for (count, version, healthy) in groups {
        for _ in 0..*count {
            let number = all.len();
            let id = InstanceId::generate(format_args!("a.instance-{number:04}"));
            let mut instance = instance(id.clone(), number, *version, Condition::Running);
            instance.checks.results = vec![None];
            instance.healthy = Some(*healthy);
            all.insert(id, Arc::new(instance));
        }
    }
    all
}

#[test]
fn unhealthy_old_instances_add_no_capacity_and_are_killed_first() {
    // Input columns: instance count, `minimumHealthCapacity`, `maximumOverCapacity`, (old healthy, old unhealthy, new
    // healthy). Expected columns: (instances killed, how many of them were unhealthy), instances started.
    let table = [
        (3, 0.5, 0.0, (2, 1, 0), (1, 1), 0),
        (3, 0.3, 1.0, (2, 1, 0), (1, 1), 3),
        (2, 1.0, 1.0, (0, 2, 0), (0, 0), 2),
        (2, 1.0, 1.0, (0, 2, 1), (1, 1), 1),
        (2, 1.0, 1.0, (0, 2, 2), (2, 2), 0),
        (2, 1.0, 1.0, (1, 1, 1), (1, 1), 1),
        // An unhealthy instance has to be killed to make room for a new instance.
        (2, 1.0, 0.0, (0, 2, 0), (1, 1), 0),
        (2, 0.5, 0.0, (0, 2, 0), (1, 1), 0),
    ];
    for (wanted, min, over, (healthy, unhealthy, new), (killed, killed_unhealthy), started) in table
    {
        let observed = checked(&[(healthy, OLD, true), (unhealthy, OLD, false), (new, NEW, true)]);
        let target = target(wanted, min, over);
        let next = next_actions(ActionKind::Restart, Some(&target), &observed);
        let case = format!("{wanted} {min}/{over} of {healthy} + {unhealthy} + {new}");
        assert_eq!((next.decommission.len(), next.schedule), (killed, started), "{case}");
        let victims = numbers(&next.decommission);
        let victims =
            victims.iter().filter(|number| (healthy..healthy + unhealthy).contains(number));
        assert_eq!(victims.count(), killed_unhealthy, "{case}");
    }
}

#[test]
fn old_instances_that_are_not_running_are_killed_immediately() {
    let observed = instances(&[(1, OLD, Condition::Staging), (1, OLD, Condition::Failed)]);
    let next = next_actions(ActionKind::Restart, Some(&target(2, 1.0, 0.0)), &observed);
    assert_eq!(numbers(&next.decommission), [0, 1]);
    assert_eq!(next.schedule, 1, "the staging instance still counts");
}

#[test]
fn scaling_down_kills_waiting_then_outdated_then_youngest_instances() {
    let observed = instances(&[
        (1, NEW, Condition::Running),
        (1, OLD, Condition::Running),
        (2, NEW, Condition::Running),
        (1, NEW, Condition::Failed),
        (1, NEW, Condition::Scheduled),
    ]);
    let first = |wanted| {
        let next = next_actions(ActionKind::Scale, Some(&target(wanted, 1.0, 1.0)), &observed);
        numbers(&next.decommission)
    };
    let mut waiting = first(4);
    waiting.sort_unstable();
    assert_eq!(waiting, [4, 5]);
    assert_eq!(first(3)[2], 1, "the old configuration");
    assert_eq!(first(2)[3], 3, "the youngest");
    assert_eq!(first(1)[4], 2);
}

#[test]
fn scaling_down_keeps_groups_even() {
    let mut target = target(3, 1.0, 1.0);
    let posted = json!({"id": "/a", "instances": 3, "constraints": [["hostname", "GROUP_BY"]],
        "container": {"docker": {"image": "x", "network": "BRIDGE"}}});
    target.spec = RunSpec::parse(serde_json::from_value(posted).unwrap()).unwrap();
    let mut observed = instances(&[(6, NEW, Condition::Running)]);
    // Three instances run on one host and two on another; the youngest is alone on a third host.
    for (number, host) in ["a", "a", "a", "b", "b", "c"].into_iter().enumerate() {
        let id = InstanceId::generate(format_args!("a.instance-{number:04}"));
        let instance = Arc::make_mut(observed.get_mut(&id).unwrap());
        instance.run.as_mut().unwrap().host = host.into();
    }
    let next = next_actions(ActionKind::Scale, Some(&target), &observed);
    assert_eq!(numbers(&next.decommission), [2, 4, 1]);
}

#[test]
fn scaling_up_schedules_the_missing_instances_and_ends_when_all_run() {
    let target = target(3, 1.0, 1.0);
    let next = |groups: &[_]| next_actions(ActionKind::Scale, Some(&target), &instances(groups));
    assert_eq!(next(&[(1, NEW, Condition::Running)]).schedule, 2);
    assert!(!next(&[(2, NEW, Condition::Running), (1, NEW, Condition::Failed)]).is_done);
    assert!(next(&[(3, NEW, Condition::Running)]).is_done);
    let replaced = [(1, NEW, Condition::UnreachableInactive), (2, NEW, Condition::Running)];
    assert_eq!(next(&replaced).schedule, 1);
}

#[test]
fn an_app_that_is_removed_or_scaled_to_zero_is_stopped() {
    let observed =
        instances(&[(1, NEW, Condition::Running), (1, NEW, Condition::UnreachableInactive)]);
    for (kind, target) in [
        (ActionKind::Stop, None),
        (ActionKind::Scale, None),
        (ActionKind::Scale, Some(target(0, 1.0, 1.0))),
    ] {
        let next = next_actions(kind, target.as_ref(), &observed);
        assert_eq!((next.decommission.len(), next.is_done), (2, false));
        assert!(next_actions(kind, target.as_ref(), &Instances::new()).is_done);
    }
}
