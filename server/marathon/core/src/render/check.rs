//! Renders an app's `check` field and a task's result for that check.

use wire::marathon;

use crate::health;
use crate::run_spec::{Check, CheckAction, CheckPort, ExecCommand};

/// The check as shown in responses.
pub(super) fn check(check: &Check) -> marathon::Check {
    let base = marathon::Check {
        interval_seconds: check.interval.as_secs(),
        timeout_seconds: check.timeout.as_secs(),
        delay_seconds: check.delay.as_secs(),
        ..marathon::Check::default()
    };
    let (port, port_index) = match check.action.port() {
        Some(CheckPort::Number(number)) => (Some(number), None),
        Some(CheckPort::Index(index)) => (None, Some(index)),
        None => (None, None),
    };
    match &check.action {
        CheckAction::Http { path, .. } => {
            let (path, scheme) = (path.clone(), "HTTP".to_owned());
            let http = Some(marathon::HttpCheck { port, port_index, path, scheme });
            marathon::Check { http, ..base }
        }
        CheckAction::Tcp { .. } => {
            marathon::Check { tcp: Some(marathon::TcpCheck { port, port_index }), ..base }
        }
        CheckAction::Exec(command) => {
            let command = match command {
                ExecCommand::Shell(shell) => {
                    marathon::ExecCommand { shell: Some(shell.clone()), argv: None }
                }
                ExecCommand::Argv(argv) => {
                    marathon::ExecCommand { shell: None, argv: Some(argv.clone()) }
                }
            };
            marathon::Check { exec: Some(marathon::ExecCheck { command }), ..base }
        }
    }
}

/// The last result of the check.
///
/// Compat: as in Marathon, the result is empty if the probe got no response.
pub(super) fn check_result(result: health::CheckResult) -> marathon::CheckResult {
    use health::CheckResult::{Command, Http, Tcp};
    let empty = marathon::CheckResult::default();
    match result {
        Http { status } => marathon::CheckResult {
            http: status.map(|status_code| marathon::HttpCheckResult { status_code }),
            ..empty
        },
        Tcp { succeeded } => marathon::CheckResult {
            tcp: succeeded.map(|succeeded| marathon::TcpCheckResult { succeeded }),
            ..empty
        },
        Command { exit_code } => marathon::CheckResult {
            command: exit_code.map(|exit_code| marathon::CommandCheckResult { exit_code }),
            ..empty
        },
    }
}
