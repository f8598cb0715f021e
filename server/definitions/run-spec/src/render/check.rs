//! Renders an app's `check` field.

use wire::marathon;

use crate::{Check, CheckAction, CheckPort, ExecCommand};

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
