//! Validates an app's `check` field, which must have exactly one kind of probe and must refer to a declared port.

use std::time::Duration;

use wire::marathon::{self, PostedApp, PostedCheck};

use super::health::Ports;
use super::unsupported;
use crate::check::{Check, CheckAction, ExecCommand};
use crate::{CheckPort, Scheme, Violations};

const PATH: &str = "/check";

/// Parses the check, if there is one; adds any violations to `errors`.
pub(super) fn parse(
    posted: &PostedApp,
    is_docker: bool,
    ports: &Ports<'_>,
    errors: &mut Violations,
) -> Option<Check> {
    let given = posted.check.as_ref()?;
    errors.forbid(is_docker, "/", "AppDefinition must not use 'checks' if using docker");
    let action = action(given, ports, errors)?;
    Some(Check {
        action,
        interval: seconds(given.interval_seconds, 60),
        timeout: seconds(given.timeout_seconds, 20),
        delay: seconds(given.delay_seconds, 15),
    })
}

fn action(given: &PostedCheck, ports: &Ports<'_>, errors: &mut Violations) -> Option<CheckAction> {
    match (&given.http, &given.tcp, &given.exec) {
        (Some(http), None, None) => {
            // Compat: HTTPS is refused, because a Mesos `CheckInfo` has no field for the scheme. The original Marathon
            // also fails on HTTPS.
            let is_https = Scheme::from_protocol(http.scheme.as_deref()) == Scheme::Https;
            errors.forbid(is_https, format!("{PATH}/http/scheme"), unsupported("HTTPS"));
            let port = port(http.port, http.port_index, ports, errors);
            Some(CheckAction::Http { path: http.path.clone(), port })
        }
        (None, Some(tcp), None) => {
            Some(CheckAction::Tcp { port: port(tcp.port, tcp.port_index, ports, errors) })
        }
        (None, None, Some(exec)) => {
            let command = exec.command.as_ref().and_then(command);
            let error = "must be either a shell command or an argv that names a program";
            errors.forbid(command.is_none(), format!("{PATH}/exec/command"), error);
            command.map(CheckAction::Exec)
        }
        _ => {
            errors.add(PATH, "must be exactly one of http, tcp and exec");
            None
        }
    }
}

/// Returns the port that the check probes. If neither a port number nor a port index is given, the app's first declared
/// port is used. Health checks have the same default.
fn port(
    number: Option<i64>,
    index: Option<i64>,
    ports: &Ports<'_>,
    errors: &mut Violations,
) -> CheckPort {
    if let Some(number) = number.and_then(|number| u16::try_from(number).ok()) {
        return CheckPort::Number(number);
    }
    let index = u32::try_from(index.unwrap_or(0)).unwrap_or(u32::MAX);
    let error =
        "check port index must address an element of the ports array or container port mappings.";
    errors.forbid(index as usize >= ports.count, PATH, error);
    CheckPort::Index(index)
}

pub(crate) fn command(given: &marathon::ExecCommand) -> Option<ExecCommand> {
    match (&given.shell, &given.argv) {
        (Some(shell), None) if !shell.is_empty() => Some(ExecCommand::Shell(shell.clone())),
        (None, Some(argv)) if argv.first().is_some_and(|program| !program.is_empty()) => {
            Some(ExecCommand::Argv(argv.clone()))
        }
        _ => None,
    }
}

fn seconds(given: Option<i64>, default: u64) -> Duration {
    Duration::from_secs(given.map_or(default, |count| u64::try_from(count).unwrap_or(0)))
}
