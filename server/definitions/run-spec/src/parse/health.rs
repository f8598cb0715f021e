//! Health and readiness checks: defaults, and rules that depend on the declared ports.

use std::time::Duration;

use wire::marathon::{PostedApp, PostedHealthCheck, PostedReadinessCheck};

use super::container::is_docker;
use crate::{
    CheckPort, ExecCommand, HealthCheck, IpProtocol, Probe, Prober, ReadinessCheck, Scheme,
    Violations,
};

/// The ports to which the checks of an app may refer.
pub(super) struct Ports<'a> {
    /// How many ports are declared.
    pub(super) count: usize,
    /// The names of the declared ports.
    pub(super) names: Vec<&'a str>,
}

/// Parses the health checks; adds any violations to `errors`.
pub(super) fn health_checks(
    posted: &PostedApp,
    ports: &Ports<'_>,
    errors: &mut Violations,
) -> Vec<HealthCheck> {
    let given = posted.health_checks.iter().flatten().enumerate();
    let checks: Vec<HealthCheck> =
        given.map(|(index, check)| health_check(index, check, posted, ports, errors)).collect();
    // Compat: COMMAND checks do not count, although the agent runs only the first of all its checks.
    let counts = |check: &&HealthCheck| {
        check.prober() == Prober::Mesos && !matches!(check.probe, Probe::Command(_))
    };
    let error = "AppDefinition can contain at most one Mesos health check";
    errors.forbid(checks.iter().filter(counts).count() > 1, "/", error);
    checks
}

fn health_check(
    index: usize,
    given: &PostedHealthCheck,
    posted: &PostedApp,
    ports: &Ports<'_>,
    errors: &mut Violations,
) -> HealthCheck {
    let path = format!("/healthChecks({index})");
    let protocol = given.protocol.as_deref().unwrap_or("HTTP").to_ascii_uppercase();
    let probe = probe(given, &protocol, &path, ports, errors);
    let ip_protocol = given.ip_protocol.as_deref().and_then(IpProtocol::from_name);
    let is_v6 = ip_protocol == Some(IpProtocol::V6);
    let is_docker = posted.container.as_ref().is_some_and(is_docker);
    let error =
        "IPv6 can only be used for container type DOCKER and Mesos http/https/tcp health checks";
    errors.forbid(is_v6 && !(is_docker && protocol.starts_with("MESOS_")), &path, error);
    HealthCheck {
        probe,
        grace_period: seconds(given.grace_period_seconds, 300),
        interval: seconds(given.interval_seconds, 60),
        timeout: seconds(given.timeout_seconds, 20),
        delay: seconds(given.delay_seconds, 15),
        max_consecutive_failures: given
            .max_consecutive_failures
            .map_or(3, |count| u32::try_from(count).unwrap_or(u32::MAX)),
        ip_protocol: ip_protocol.unwrap_or_default(),
    }
}

/// Parses the protocol-specific part of a health check.
///
/// Compat: as in Marathon, fields that do not apply to the protocol are dropped, such as `path` in a TCP check.
fn probe(
    given: &PostedHealthCheck,
    protocol: &str,
    path: &str,
    ports: &Ports<'_>,
    errors: &mut Violations,
) -> Probe {
    let is_command = protocol == "COMMAND";
    let command = given.command.as_ref().map(|command| command.value.clone());
    let error = "a command is required with protocol COMMAND and not allowed with any other";
    errors.forbid(command.is_some() != is_command, format!("{path}/command"), error);
    if is_command {
        return Probe::Command(ExecCommand::Shell(command.unwrap_or_default()));
    }
    let port = match given.port.and_then(|port| u16::try_from(port).ok()) {
        Some(number) => CheckPort::Number(number),
        None => {
            let index = given.port_index.unwrap_or(0);
            let index = u32::try_from(index).unwrap_or(u32::MAX);
            let error = "Health check port indices must address an element of the ports array or container port mappings.";
            errors.forbid(index as usize >= ports.count, path, error);
            CheckPort::Index(index)
        }
    };
    let by = if protocol.starts_with("MESOS_") { Prober::Mesos } else { Prober::Marathon };
    match protocol.trim_start_matches("MESOS_") {
        "TCP" => Probe::Tcp { by, port },
        scheme => Probe::Http {
            by,
            scheme: Scheme::from_protocol(Some(scheme)),
            path: given.path.clone(),
            port,
            // Compat: the final release of the original Marathon ignores `ignoreHttp1xx`, but earlier releases honour
            // it.
            ignore_1xx: by == Prober::Marathon && given.ignore_http1xx.unwrap_or(false),
        },
    }
}

/// Parses the readiness check, if there is one; adds any violations to `errors`.
pub(super) fn readiness_check(
    posted: &PostedApp,
    ports: &Ports<'_>,
    errors: &mut Violations,
) -> Option<ReadinessCheck> {
    let given = posted.readiness_checks.as_deref().unwrap_or_default();
    errors.forbid(given.len() > 1, "/readinessChecks", "only one readiness check is supported");
    let check = readiness(given.first()?);
    let path = "/readinessChecks(0)";
    let error = format!("No port definition reference for portName {}", check.port_name);
    let is_known = ports.names.contains(&check.port_name.as_str());
    errors.forbid(!is_known, format!("{path}/portName"), error);
    let (timeout, interval) = (check.timeout.as_secs(), check.interval.as_secs());
    let error = format!("got {timeout}, expected less than {interval}");
    errors.forbid(timeout >= interval, format!("{path}/timeoutSeconds"), error);
    Some(check)
}

fn readiness(given: &PostedReadinessCheck) -> ReadinessCheck {
    let text =
        |given: &Option<String>, default: &str| given.clone().unwrap_or_else(|| default.to_owned());
    let statuses = given.http_status_codes_for_ready.as_ref();
    ReadinessCheck {
        name: text(&given.name, "readinessCheck"),
        scheme: Scheme::from_protocol(given.protocol.as_deref()),
        path: text(&given.path, "/"),
        port_name: text(&given.port_name, "http-api"),
        interval: seconds(given.interval_seconds, 30),
        timeout: seconds(given.timeout_seconds, 10),
        ready_statuses: match statuses {
            Some(given) => given.iter().filter_map(|code| u16::try_from(*code).ok()).collect(),
            None => [200].into(),
        },
        preserve_last_response: given.preserve_last_response.unwrap_or(false),
    }
}

fn seconds(given: Option<i64>, default: u64) -> Duration {
    Duration::from_secs(given.map_or(default, |count| u64::try_from(count).unwrap_or(0)))
}
