//! Tasks that are plain commands.

use std::time::Duration;

use model::TaskState;

use super::harness::*;
use crate::container::{ContainerName, Exit, Inspection, ProcessExit};
use crate::fixtures::{nginx_task, settings, shell_task};
use crate::{Command, Effect, Settings};

pub(super) fn launched(container: ContainerName) -> Command {
    Command::ContainerLaunched(container, Inspection::default())
}

#[test]
fn a_command_runs_as_a_process_and_its_exit_is_reported_as_in_mesos() {
    let mut harness = Harness::admitted();
    let Begun { container, spec, .. } = process(&harness.run_info(shell_task("basic-0.1")));
    assert_eq!(spec.name, container.as_str());
    assert!(spec.name.starts_with("process-S5."));
    harness.prepared(&container);
    harness.acknowledge_head("basic-0.1");
    let running = update(&harness.apply(launched(container.clone())));
    assert_eq!((state_of(&running), running.status.data), (TaskState::Running, None));
    harness.acknowledge_head("basic-0.1");
    let exit = Exit::Process(ProcessExit::Exited(7));
    let effects = harness.apply(Command::ContainerEnded(container.clone(), exit));
    let failed = update(&effects);
    assert_eq!(failed.status.message.as_deref(), Some("Command exited with status 7"));
    assert_eq!(state_of(&failed), TaskState::Failed);
    assert!(
        effects.contains(&Effect::Remove(container)),
        "its output is in the sandbox: {effects:?}"
    );
}

#[test]
fn a_killed_command_gets_the_executors_grace_period() {
    let mut harness = Harness::admitted();
    let Begun { container, .. } = process(&harness.run_info(shell_task("t")));
    harness.prepared(&container);
    harness.apply(launched(container));
    let effects = harness.kill("t", None);
    let grace = effects.iter().find_map(|effect| match effect {
        Effect::Stop { grace, .. } => Some(*grace),
        _ => None,
    });
    assert_eq!(grace, Some(Duration::from_secs(3)));
}

#[test]
fn a_task_without_its_containerizer_is_refused() {
    for (task, name) in [
        (shell_task("t"), "the mesos containerizer"),
        (nginx_task("t", 31_000), "the docker containerizer"),
    ] {
        let mut harness =
            Harness::with(Settings { runs_docker: false, runs_processes: false, ..settings() });
        let refused = update(&harness.run_info(task));
        assert_eq!(state_of(&refused), TaskState::Error);
        assert!(refused.status.message.unwrap().contains(name));
    }
}
