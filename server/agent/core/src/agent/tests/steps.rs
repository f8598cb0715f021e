//! The order of a launch's steps, and how launches take turns.

use model::TaskState;

use super::harness::*;
use crate::container::ContainerName;
use crate::fixtures::{nginx_task, shell_task};
use crate::{Command, Effect, LaunchFailure, Step};

fn steps(effects: &[Effect]) -> Vec<(ContainerName, Step)> {
    let step = |effect: &Effect| match effect {
        Effect::Launch(step, launch) => Some((launch.name.clone(), *step)),
        _ => None,
    };
    effects.iter().filter_map(step).collect()
}

#[test]
fn a_container_is_pulled_and_inspected_but_a_command_is_not() {
    use Step::{Create, Prepare, Pull, Start};
    for (task, expected, state) in [
        (nginx_task("t", 31_000), &[Prepare, Pull, Create, Start][..], TaskState::Starting),
        (shell_task("t"), &[Prepare, Create, Start], TaskState::Running),
    ] {
        let mut harness = Harness::admitted();
        let (mut effects, mut taken) = (harness.run_info(task), Vec::new());
        while let Some((name, step)) = steps(&effects).pop() {
            taken.push(step);
            effects = harness.apply(Command::StepTaken(name, step));
        }
        assert_eq!((&taken[..], harness.state("t")), (expected, state));
        assert_eq!(matches!(effects[..], [Effect::Describe(_)]), state == TaskState::Starting);
    }
}

#[test]
fn sixteen_containers_start_at_a_time_and_do_not_hold_up_commands() {
    let mut harness = Harness::admitted();
    let names: Vec<_> = (0..19).map(|n| launch(&harness.run(&format!("t{n}"))).container).collect();
    let effects: Vec<_> = names.iter().flat_map(|name| harness.prepared(name)).collect();
    assert_eq!(steps(&effects).iter().filter(|(_, step)| *step == Step::Create).count(), 16);

    let command = process(&harness.run_info(shell_task("command"))).container;
    assert_eq!(steps(&harness.prepared(&command)), [(command, Step::Create)]);

    harness.kill("t16", None);
    assert_eq!(harness.state("t16"), TaskState::Killed, "nothing of it is in the engine");
    harness.apply(Command::StepTaken(names[0].clone(), Step::Create));
    let started = harness.apply(Command::StepTaken(names[0].clone(), Step::Start));
    assert_eq!(steps(&started), [(names[17].clone(), Step::Create)]);
    let failed = Command::LaunchFailed(names[1].clone(), LaunchFailure::Failed("no".to_owned()));
    assert_eq!(steps(&harness.apply(failed)), [(names[18].clone(), Step::Create)]);
}

#[test]
fn an_image_that_keeps_disappearing_is_pulled_three_times() {
    let mut harness = Harness::admitted();
    let name = launch(&harness.run("t")).container;
    let gone = Command::LaunchFailed(name.clone(), LaunchFailure::ImageGone("gone".to_owned()));
    for _ in 0..2 {
        harness.prepared(&name);
        assert_eq!(steps(&harness.apply(gone.clone())), [(name.clone(), Step::Pull)]);
    }
    harness.prepared(&name);
    assert_eq!(harness.apply(gone), [Effect::Discard(name)]);
}
