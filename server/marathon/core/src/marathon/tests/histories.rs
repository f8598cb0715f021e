//! Property tests over random sequences of group changes, strategy changes, pauses, faults and rollbacks.
//!
//! The seed is fixed. Set `PROPTEST_RNG_SEED` to use another seed, and `PROPTEST_CASES` to run more cases.

mod steps;

use std::collections::{BTreeMap, BTreeSet};

use model::{AppId, InstanceId, PathId, TaskId, Timestamp};
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::test_runner::RngSeed;

use super::operator::{cluster, deploying};
use super::world::{World, healthy, id};
use crate::change::{Moment, Outcome, Subtree};
use crate::command::Control;
use crate::edit::Preview;
use crate::effect::{Deploying, Refusal, Reply};
use crate::instance::{Goal, Instance};
use crate::{Marathon, Snapshot};
use steps::{SCOPES, crash, fault, group_step, pick, request, strategy, take, with_setup};

/// If a command has stopped a healthy instance, asserts that the app still meets its `minimumHealthCapacity`. `served`
/// holds the instances that were serving before the command. Every simulated `World` runs this check after each
/// command, except after a client's request to kill tasks.
pub(super) fn assert_minimum_capacity(served: &BTreeSet<InstanceId>, core: &Marathon) {
    let after = &core.state;
    for id in after.instances.keys() {
        let mut leaving =
            after.instances_of(id).filter(|it| it.goal != Goal::Running && it.is_healthy());
        // Ignore instances that belong to a deleted app, even if a new app with the same id is being created. The new
        // app's `minimumHealthCapacity` does not apply to them.
        let creation =
            after.deployment_of(id).filter(|it| it.plan.intent_of(id).unwrap().original.is_none());
        let since = creation.map(|it| it.plan.version).unwrap_or_default();
        if leaving.any(|it| served.contains(&it.id) && it.version >= since)
            && let Some(app) = after
                .apps
                .get(id)
                .filter(|it| !it.definition.spec.is_on_every_agent() && !it.is_asleep)
        {
            let spec = &app.definition.spec;
            let required =
                f64::from(spec.instances()) * spec.upgrade_strategy().minimum_health_capacity;
            let required = if spec.has_exclusive_data() || spec.machine_ports().next().is_some() {
                required.min(f64::from(spec.instances()) - 1.0)
            } else {
                required
            };
            let left = after.instances_of(id).filter(|it| serves(core, it)).count();
            assert!(
                left as f64 + 1e-9 >= required,
                "{id} is left with {left} healthy instances, but {required} are required"
            );
        }
    }
}

pub(super) fn serving(core: &Marathon) -> BTreeSet<InstanceId> {
    let all = core.state.instances.values().flat_map(|instances| instances.values());
    all.filter(|it| serves(core, it)).map(|it| it.id.clone()).collect()
}

fn serves(core: &Marathon, instance: &Instance) -> bool {
    instance.goal == Goal::Running
        && instance.is_healthy()
        && !core.view().is_being_killed(instance)
}

/// Ends all faults. Then keeps resuming and promoting deployments until every app has the requested number of healthy
/// instances.
fn converge(world: &mut World) {
    (world.crashes_after, world.probe_result) = (None, Some(healthy()));
    world.return_agent("S0");
    world.return_agent("S1");
    for _ in 0..200 {
        for deployment in world.deployments() {
            world.control(&deployment.plan.id, Control::Resume);
            world.control(&deployment.plan.id, Control::Promote);
        }
        world.wait(4);
        let state = &world.core.state;
        let wanted = |app: &AppId| state.apps[app].definition.spec.instances() as usize;
        let tasks = |app| wanted(app) * state.apps[app].definition.spec.workloads().len();
        if state.deployments.is_empty()
            && state.apps.keys().all(|app| state.traffic_of(app).len() == wanted(app))
            && world.live_tasks().len() == state.apps.keys().map(tasks).sum::<usize>()
        {
            return;
        }
    }
    panic!("no convergence: {:?}\n{:?}", world.deployments(), world.core.state.instances);
}

/// Asserts that every instance runs its app's current configuration, unless a client stopped the deployment.
fn assert_upgraded(state: &Snapshot) {
    for (id, app) in &state.apps {
        let upgrade = &state.changes[&app.definition.info.last_config_change_at];
        // Check later changes too, because a later deployment may have taken over the upgrade.
        let is_stopped = state.changes.range(upgrade.version..).any(|(_, change)| {
            change.apps.contains_key(id) && change.end.as_ref().unwrap().outcome == Outcome::Stopped
        });
        for instance in state.instances_of(id) {
            let running = &state.definition_of(instance).unwrap().spec;
            assert!(
                is_stopped || !app.definition.spec.is_upgrade_from(running),
                "{} is outdated after {upgrade:?}",
                instance.id
            );
        }
    }
}

/// The part of `tree` within `scope`. Group versions are cleared, because they depend on scaling changes whose records
/// may have been pruned.
fn part(tree: &Subtree, scope: &PathId) -> Subtree {
    let mut tree = tree.clone();
    tree.apps.retain(|id, _| id.is_within(scope));
    tree.groups.retain(|id, _| id.is_within(scope));
    tree.groups.values_mut().for_each(|group| group.version = Timestamp::default());
    tree
}

fn assert_past(state: &Snapshot, model: &BTreeMap<Timestamp, Subtree>) {
    assert!(state.changes.contains_key(&state.root_version), "the history is lost");
    let root = id("/");
    for scope in SCOPES.iter().copied().map(id) {
        for &version in state.changes.keys() {
            let (_, before) = model.range(..version).next_back().unwrap();
            for (moment, tree) in
                [(Moment::Before(version), before), (Moment::After(version), &model[&version])]
            {
                assert_eq!(
                    part(&state.subtree_at(&scope, moment).unwrap(), &root),
                    part(tree, &scope),
                    "{moment:?}"
                );
            }
        }
        for version in state.group_versions(&scope) {
            assert_eq!(
                part(&state.group_at(&scope, version).unwrap(), &root),
                part(&model[&version], &scope)
            );
        }
    }
}

fn tasks(state: &Snapshot, app: &AppId) -> BTreeSet<TaskId> {
    state.live_instances(app).map(|it| it.run.as_ref().unwrap().lead().clone()).collect()
}

fn assert_as_previewed(
    world: &mut World,
    before: &Snapshot,
    preview: &Preview,
    started: &Deploying,
) {
    let after = world.core.snapshot();
    let change = after.changes.get(&started.version);
    let apps = change.iter().flat_map(|it| it.apps.keys());
    assert!(apps.eq(preview.apps.iter().map(|app| &app.intent.app)));
    let groups = change.iter().flat_map(|it| &it.groups).filter(|(_, group)| group.is_structural());
    assert!(groups.map(|(id, _)| id).eq(preview.groups.iter().map(|(id, _)| id)));
    if let Some(deployment) = after.deployments.get(&started.id) {
        assert_eq!(deployment.plan.steps, preview.plan.steps);
    }
    converge(world);
    let end = &world.core.state;
    for app in &preview.apps {
        let id = &app.intent.app;
        assert_eq!(
            end.tree.get(id).map(|it| &it.spec),
            app.intent.target.as_ref().map(|it| &it.spec)
        );
        let (old, new) = (tasks(before, id), tasks(end, id));
        let actual = [&old & &new, &old - &new, &new - &old].map(|tasks| tasks.len());
        assert_eq!(
            actual,
            [app.kept, app.restarted + app.stopped, app.restarted + app.started],
            "{id}"
        );
    }
    for id in before
        .apps
        .keys()
        .filter(|id| preview.plan.intent_of(id).is_none() && !before.locks.contains_key(*id))
    {
        assert!(tasks(before, id).is_subset(&tasks(end, id)), "{id} was not left alone");
    }
}

proptest! {
    #![proptest_config(ProptestConfig {
        cases: 80,
        rng_seed: RngSeed::Fixed(14),
        failure_persistence: None,
        ..ProptestConfig::default()
    })]

    #[test]
    fn every_app_converges_without_dropping_below_its_minimum_capacity(
        strategies in vec(strategy(false), 0..4),
        steps in vec(prop_oneof![12 => request(), 1 => strategy(true), 6 => fault()], 1..40),
    ) {
        let mut world = cluster();
        with_setup([strategies, steps].concat()).for_each(|step| take(&mut world, step));
        converge(&mut world);
        assert_upgraded(&world.core.state);
        world.assert_stored();
        world.assert_nothing_is_left_behind();
    }

    #[test]
    fn reconstructed_past_states_match_a_model_with_full_history(
        (changes, versions) in (1..4_usize, 1..3_usize),
        steps in vec(prop_oneof![6 => request(), 1 => crash()], 1..30),
    ) {
        let mut world = cluster();
        world.keep(changes, versions);
        let now = |world: &World| (world.core.state.root_version, world.core.state.subtree(&id("/")));
        let mut model = BTreeMap::from([now(&world)]);
        for step in with_setup(steps) {
            take(&mut world, step);
            let (version, tree) = now(&world);
            assert_eq!(*model.entry(version).or_insert_with(|| tree.clone()), tree);
            assert_past(&world.core.state, &model);
        }
    }

    #[test]
    fn a_preview_matches_the_actual_deployment(
        strategies in vec(strategy(false), 0..4),
        steps in vec(request(), 0..10),
        last in group_step(),
        cancels in any::<bool>(),
    ) {
        let mut world = cluster();
        with_setup([strategies, steps].concat()).for_each(|step| take(&mut world, step));
        world.wait(1);
        let before = world.core.snapshot();
        let (preview, reply) = if let Some(running) = pick(world.deployments(), 0).filter(|_| cancels) {
            (before.preview_cancel(&running.plan.id), world.try_cancel(running.plan.id.clone(), false))
        } else {
            let (scope, change) = last.request(&before);
            let preview = before.preview(&id(scope), change.clone());
            let locks = preview.as_ref().map(|it| it.locked_by.clone()).unwrap_or_default();
            let mut reply = world.try_group(scope, change.clone(), false);
            if !locks.is_empty() {
                assert_eq!(reply, Some(Reply::Refused(Refusal::Locked(locks))));
                reply = world.try_group(scope, change, true);
            }
            (preview, reply)
        };
        match deploying(reply.unwrap()) {
            Ok(started) => assert_as_previewed(&mut world, &before, &preview.unwrap(), &started),
            Err(refusal) => assert_eq!(preview, Err(refusal)),
        }
    }
}
