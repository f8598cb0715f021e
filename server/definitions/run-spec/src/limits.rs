//! Hard limits that file systems and the Linux kernel impose on every task.
//!
//! A definition that exceeds them would fail at every launch, so it is refused when it is submitted. Stored definitions
//! are exempt, because an older Ekiden release may have accepted them.

use super::{Command, HealthCheck, Probe, RunSpec, Violations};
use crate::EXECUTOR_PREFIX;

/// Longest file name in bytes (`NAME_MAX`). This also limits task ids, because a task's sandbox is a folder named after
/// the task.
const MAX_FILE_NAME: usize = 255;
/// Length of the suffix that follows the app id in a task id: `.instance-<uuid>._app.<run>`. This allows ten digits for
/// the run number.
const TASK_NAME: usize = ".instance-".len() + 36 + "._app.".len() + 10;
/// Longest app id in bytes, without the leading slash.
pub const MAX_ID: usize = MAX_FILE_NAME - TASK_NAME;
/// Maximum length in bytes of a program argument, or of an environment variable written as `NAME=value`. This is
/// `MAX_ARG_STRLEN` minus the terminating zero byte.
pub(super) const MAX_ARGUMENT: usize = (128 << 10) - 1;

/// Reports an error if the app's id is too long. File names are derived from the id, so its length must be limited.
pub(super) fn check_id(spec: &RunSpec, errors: &mut Violations) {
    let length = id_length(spec);
    let error = format!("must have at most {MAX_ID} characters, got {length}");
    errors.forbid(length > MAX_ID, "/id", error);
}

/// Reports an error if the id or the command of the app's custom executor would be too long.
pub(super) fn check_executor(spec: &RunSpec, errors: &mut Violations) {
    let Some(executor) = spec.executor() else { return };
    let (length, max) = (id_length(spec), MAX_ID - EXECUTOR_PREFIX.len());
    let error = format!("needs an app id of at most {max} characters, got {length}");
    errors.forbid(length > max, "/executor", error);
    let length = executor.shell_command(&spec.workload().command).len();
    let error = format!(
        "the command that starts it with `cmd` or `args` must have at most {MAX_ARGUMENT} bytes, got {length}"
    );
    errors.forbid(length > MAX_ARGUMENT, "/executor", error);
}

pub(super) fn id_length(spec: &RunSpec) -> usize {
    spec.id().as_str().trim_start_matches('/').len()
}

/// Reports arguments and variables that are too long to pass to a program.
pub(super) fn check_arguments(spec: &RunSpec, errors: &mut Violations) {
    let mut check = |path: &str, length: usize| {
        if length > MAX_ARGUMENT {
            let error = format!("must have at most {MAX_ARGUMENT} bytes, got {length}");
            errors.add(path, error);
        }
    };
    match &spec.workload().command {
        Command::Shell(shell) => check("/cmd", shell.len()),
        Command::Arguments(arguments) | Command::Program(arguments) => {
            for (index, argument) in arguments.iter().enumerate() {
                check(&format!("/args({index})"), argument.len());
            }
        }
        Command::ImageDefault => {}
    }
    for (name, value) in &spec.workload().env {
        check(&format!("/env/{name}"), name.len() + "=".len() + value.len());
    }
    for (index, HealthCheck { probe, .. }) in spec.health_checks().iter().enumerate() {
        if let Probe::Command(command) = probe {
            check(&format!("/healthChecks({index})/command/value"), command.line().len());
        }
    }
}
