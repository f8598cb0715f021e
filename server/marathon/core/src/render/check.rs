//! A task's result for its app's `check`.

use wire::marathon;

use crate::health;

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
