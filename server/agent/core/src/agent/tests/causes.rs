//! The cause that the last update of a task names.

use model::TaskState;
use model::cause::EndCause;

use super::harness::*;
use crate::container::{ContainerName, Exit, FoundContainer, FoundState, Kind, ProcessExit};
use crate::fixtures::shell_task;
use crate::{Command, LaunchFailure};

fn booted() -> Harness {
    let mut harness = Harness::new();
    harness.boot("first", usize::MAX);
    harness.admit();
    harness
}

impl Harness {
    pub(super) fn cause(&self, task: &str) -> Option<EndCause> {
        EndCause::named_in(self.agent.snapshot().tasks[&key(task)].statuses.last().unwrap())
    }

    /// Starts the agent again, which finds the container in this state.
    fn returns(&mut self, boot: &str, container: &ContainerName, state: FoundState) {
        self.boot(boot, usize::MAX);
        let found = FoundContainer { name: container.to_string(), labels: [].into(), state };
        self.apply(Command::ContainersFound(container.kind(), vec![found]));
    }
}

#[test]
fn what_a_reboot_has_ended_was_lost_with_its_machine_whatever_its_status() {
    for (status, state) in [(137, TaskState::Failed), (0, TaskState::Finished)] {
        let mut harness = booted();
        let container = harness.running("t");
        harness.returns("second", &container, FoundState::Exited);
        harness.ended(&container, status);
        assert_eq!((harness.state("t"), harness.cause("t")), (state, Some(EndCause::MachineLost)));
    }
}

#[test]
fn a_reboot_is_also_the_cause_for_commands_launches_and_vanished_containers() {
    let mut harness = booted();
    let command = begun(&harness.run_info(shell_task("command"))).name;
    harness.prepared(&command);
    harness.running("vanished");
    harness.run("launching");
    harness.returns("second", &command, FoundState::Exited);
    harness.apply(Command::ContainerEnded(command, Exit::Process(ProcessExit::Unknown)));
    let effects = harness.apply(Command::ContainersFound(Kind::Docker, Vec::new()));
    for effect in effects {
        if let crate::Effect::Discard(name) = effect {
            harness.apply(Command::ContainerDiscarded(name));
        }
    }
    for task in ["command", "vanished", "launching"] {
        assert_eq!(harness.cause(task), Some(EndCause::MachineLost), "{task}");
    }
}

#[test]
fn a_crash_is_the_task_s_own_unless_a_reboot_can_have_caused_it() {
    for (boot, found, out_of_memory, cause) in [
        ("first", FoundState::Exited, false, EndCause::Exited(137)),
        ("second", FoundState::Running, false, EndCause::Exited(137)),
        ("second", FoundState::Exited, true, EndCause::OutOfMemory),
    ] {
        let mut harness = booted();
        let container = harness.running("t");
        harness.returns(boot, &container, found);
        let exit = Exit::Exited { status: 137, out_of_memory };
        harness.apply(Command::ContainerEnded(container, exit));
        assert_eq!(harness.cause("t"), Some(cause), "{boot} {found:?}");
    }
}

#[test]
fn a_failed_launch_names_its_cause_whatever_its_message_says() {
    let (text, missing) =
        (|| "Failed to fetch `a`".to_owned(), EndCause::ImageNotFound("b".into()));
    for (failure, cause) in [
        (LaunchFailure::Because(missing.clone(), text()), missing),
        (LaunchFailure::Failed(text()), EndCause::LaunchFailed),
    ] {
        let mut harness = booted();
        let container = launch(&harness.run("t")).container;
        harness.apply(Command::LaunchFailed(container, failure));
        harness.restart();
        assert_eq!(harness.cause("t"), Some(cause));
    }
}
