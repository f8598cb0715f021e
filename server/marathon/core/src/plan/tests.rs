use std::sync::Arc;

use serde_json::json;

use super::*;
use crate::run_spec::{RunSpec, VersionedRunSpec};

const OLD: Timestamp = Timestamp::from_millis(1);
const NEW: Timestamp = Timestamp::from_millis(2);

fn definition(app: &str, instances: u32, dependencies: &[&str]) -> Arc<VersionedRunSpec> {
    let posted = json!({"id": app, "instances": instances, "dependencies": dependencies,
        "container": {"docker": {"image": "x", "network": "BRIDGE"}}});
    let spec = RunSpec::parse(serde_json::from_value(posted).unwrap()).unwrap();
    Arc::new(VersionedRunSpec::new(spec, OLD))
}

type Change = (Option<Arc<VersionedRunSpec>>, Option<Arc<VersionedRunSpec>>);

/// The plan's steps as text; `kept` are the apps that do not change.
fn steps(
    changes: Vec<Change>,
    kept: &[Arc<VersionedRunSpec>],
) -> Result<Vec<String>, CyclicDependencies> {
    let id = |definition: &Arc<VersionedRunSpec>| definition.spec.id().clone();
    let targets = changes.iter().filter_map(|(_, target)| target.as_ref());
    let mut tree = Tree::new(10_000..=20_000, model::Role::any());
    targets.chain(kept).for_each(|definition| tree.insert(Arc::clone(definition)));
    let intents = changes.iter().map(|(original, target)| Intent {
        app: target.as_ref().or(original.as_ref()).map(id).unwrap(),
        original: original.clone(),
        target: target.clone(),
    });
    let plan = build(DeploymentId::new("d"), NEW, intents.collect(), &tree)?;
    let step = |step: &DeploymentStep| {
        let actions = step.actions.iter();
        let names: Vec<String> =
            actions.map(|action| format!("{}{}", action.kind.name(), action.app)).collect();
        names.join(" ")
    };
    Ok(plan.steps.iter().map(step).collect())
}

#[test]
fn removed_apps_stop_before_new_ones_start() {
    let changes =
        vec![(None, Some(definition("/new", 1, &[]))), (Some(definition("/old", 1, &[])), None)];
    assert_eq!(
        steps(changes, &[]).unwrap(),
        ["StopApplication/old", "StartApplication/new", "ScaleApplication/new"]
    );
}

#[test]
fn a_new_instance_count_scales_and_a_new_definition_restarts() {
    let old = definition("/a", 1, &[]);
    let scaled = Arc::new(old.updated(old.spec.with_instances(3), NEW));
    assert_eq!(
        steps(vec![(Some(old.clone()), Some(scaled))], &[]).unwrap(),
        ["ScaleApplication/a"]
    );
    let restarted = Arc::new(old.restarted(NEW));
    let restart = vec![(Some(old.clone()), Some(restarted))];
    assert_eq!(steps(restart, &[]).unwrap(), ["RestartApplication/a"]);
    let emptied = old.restarted(NEW);
    let emptied = Arc::new(VersionedRunSpec { spec: emptied.spec.with_instances(0), ..emptied });
    let stop = vec![(Some(old), Some(emptied))];
    assert_eq!(steps(stop, &[]).unwrap(), ["ScaleApplication/a"], "nothing is left to restart");
}

#[test]
fn each_dependency_level_gets_its_own_step() {
    let changes = vec![
        (None, Some(definition("/web", 1, &["/backend"]))),
        (None, Some(definition("/backend/api", 1, &["/backend/db"]))),
        (None, Some(definition("/backend/db", 1, &[]))),
        (None, Some(definition("/backend-docs", 1, &[]))),
    ];
    assert_eq!(
        steps(changes, &[]).unwrap(),
        [
            "StartApplication/web StartApplication/backend/api StartApplication/backend/db \
             StartApplication/backend-docs",
            "ScaleApplication/backend/db ScaleApplication/backend-docs",
            "ScaleApplication/backend/api",
            "ScaleApplication/web",
        ]
    );
}

#[test]
fn levels_include_unchanged_apps_and_ignore_unknown_ones() {
    let kept = [definition("/middle", 1, &["/base"])];
    let changes = vec![
        (None, Some(definition("/top", 1, &["/middle", "/nowhere"]))),
        (None, Some(definition("/base", 1, &[]))),
    ];
    let steps = steps(changes, &kept).unwrap();
    assert_eq!(steps[1..], ["ScaleApplication/base", "ScaleApplication/top"]);
}

#[test]
fn dependency_cycles_are_refused() {
    let cycle = vec![
        (None, Some(definition("/a", 1, &["/b"]))),
        (None, Some(definition("/b", 1, &["/c"]))),
        (None, Some(definition("/c", 1, &["/a"]))),
    ];
    let cycle_of = |apps: &[&str]| {
        Err(CyclicDependencies(apps.iter().map(|app| AppId::parse(app).unwrap()).collect()))
    };
    let outside = (None, Some(definition("/0", 1, &["/a"])));
    assert_eq!(steps([vec![outside], cycle].concat(), &[]), cycle_of(&["/a", "/b", "/c"]));
    let itself = vec![(None, Some(definition("/a", 1, &["/a"])))];
    assert_eq!(steps(itself, &[]), cycle_of(&["/a"]));
}

#[test]
fn a_chain_of_ten_thousand_apps_needs_no_deep_stack() {
    let name = |number: usize| format!("/app-{number:05}");
    let chain = (0..10_000_usize).map(|number| {
        let below = number.checked_sub(1).map(name);
        let dependencies: Vec<&str> = below.as_deref().into_iter().collect();
        (None, Some(definition(&name(number), 1, &dependencies)))
    });
    let changes: Vec<Change> = chain.rev().collect();
    let steps = steps(changes, &[]).unwrap();
    assert_eq!(steps.len(), 10_001);
    assert_eq!(steps[1], "ScaleApplication/app-00000");
    assert_eq!(steps[10_000], "ScaleApplication/app-09999");
}

/// Apps `/g/0` … `/g/5`; each depends on the apps whose bits are set in its mask.
fn graph(masks: &[u8]) -> Vec<Arc<VersionedRunSpec>> {
    let name = |number: usize| format!("/g/{number}");
    let dependencies = |mask: u8| (0..masks.len()).filter(move |n| mask & (1 << n) != 0).map(name);
    masks
        .iter()
        .enumerate()
        .map(|(number, mask)| {
            let dependencies: Vec<String> = dependencies(*mask).collect();
            let dependencies: Vec<&str> = dependencies.iter().map(String::as_str).collect();
            definition(&name(number), 1, &dependencies)
        })
        .collect()
}

/// The length of the longest chain of dependencies; `None` if there is a cycle.
fn longest(masks: &[u8], app: usize, left: usize) -> Option<usize> {
    let below = (0..masks.len()).filter(|n| masks[app] & (1 << n) != 0);
    let left = left.checked_sub(1)?;
    below
        .map(|n| longest(masks, n, left).map(|length| length + 1))
        .try_fold(0, |max, length| Some(max.max(length?)))
}

proptest::proptest! {
    #[test]
    fn the_longest_dependency_chain_determines_the_step_of_an_app(
        masks in proptest::collection::vec(0..64_u8, 6),
        changed in proptest::collection::vec(proptest::prelude::any::<bool>(), 6),
    ) {
        let definitions = graph(&masks);
        let is_changed = |number: &usize| changed[*number];
        let kept: Vec<_> =
            (0..6).filter(|n| !is_changed(n)).map(|n| definitions[n].clone()).collect();
        let new: Vec<usize> = (0..6).filter(is_changed).collect();
        let changes = new.iter().map(|n| (None, Some(definitions[*n].clone()))).collect();
        let levels: Option<Vec<usize>> = new.iter().map(|n| longest(&masks, *n, 7)).collect();
        let planned = steps(changes, &kept);
        let Some(levels) = levels else {
            proptest::prop_assert!(planned.is_err());
            return Ok(());
        };
        let mut by_level: BTreeMap<usize, Vec<String>> = BTreeMap::new();
        for (app, level) in new.iter().zip(levels) {
            by_level.entry(level).or_default().push(format!("ScaleApplication/g/{app}"));
        }
        let wanted: Vec<String> = by_level.into_values().map(|step| step.join(" ")).collect();
        let planned = planned.unwrap();
        proptest::prop_assert_eq!(planned.get(1..).unwrap_or_default(), wanted.as_slice());
    }
}
