//! Health checks and report-only checks (`TaskInfo.check`): what is probed, how often, and how failures are counted.
//!
//! A failing health check can kill its task; a report-only check never does. This module parses both kinds from the
//! `TaskInfo`, and `HealthCount` counts failures. It performs no I/O and does not read the clock.

pub(crate) mod patient;

use std::time::Duration;

use proto::mesos::v1;

use crate::container::ContainerName;
use crate::task::TaskKey;

/// One of the two checks that a task can have.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum CheckKind {
    /// `TaskInfo.health_check`.
    Health,
    /// `TaskInfo.check`.
    Status,
}

/// A request to run a task's check once. The driver reports the result with `Command::Probed`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Probe {
    /// The task.
    pub task: TaskKey,
    /// The container that runs the task.
    pub name: ContainerName,
    /// The check that the probe belongs to.
    pub kind: CheckKind,
    /// Sequence number of the probe, unique within this agent process.
    pub number: u64,
    /// What to probe.
    pub action: ProbeAction,
    /// How long to wait for the answer; `None` means no limit.
    pub timeout: Option<Duration>,
}

/// The action of a probe: a command in the task's container, or an HTTP or TCP request in the container's network.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ProbeAction {
    /// Runs a command. The result is its exit code.
    Command {
        /// The command line, starting with the program.
        line: Vec<String>,
        /// Environment variables in addition to the task's own.
        environment: Vec<(String, String)>,
    },
    /// Sends a GET request to loopback. The result is the HTTP status. Redirects are followed, and certificates are not
    /// verified.
    Http {
        /// Whether to use TLS.
        is_tls: bool,
        /// The task's port.
        port: u16,
        /// The path, beginning with `/`.
        path: String,
        /// Whether to use IPv6.
        is_v6: bool,
    },
    /// Tries to open a TCP connection to the loopback address.
    Tcp {
        /// The task's port.
        port: u16,
        /// Whether to use IPv6.
        is_v6: bool,
    },
}

/// The outcome of a probe.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Outcome {
    /// The command exited with this code.
    Exited(i32),
    /// The server answered with this HTTP status.
    Responded(u16),
    /// The connection was accepted.
    Connected,
    /// The task did not respond to the probe. Contains the reason.
    Failed(String),
    /// The probe could not be run, so the task's health is unknown. Contains the reason.
    NotRun(String),
}

/// How a check is performed.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct Plan {
    pub(crate) action: ProbeAction,
    pub(crate) delay: Duration,
    pub(crate) interval: Duration,
    pub(crate) timeout: Option<Duration>,
    pub(crate) grace: Duration,
    pub(crate) max_failures: u32,
}

impl Plan {
    /// Parses a health check; the error says what is wrong with it.
    pub(crate) fn of_health(check: &v1::HealthCheck) -> Result<Self, String> {
        use v1::health_check::Type;
        let action = match check.r#type() {
            Type::Command => command(check.command.as_ref())?,
            Type::Http => {
                let http = check.http.as_ref().ok_or("the HTTP health check has no `http`")?;
                let is_tls = match http.scheme.as_deref() {
                    None | Some("http") => false,
                    Some("https") => true,
                    Some(other) => return Err(format!("unknown scheme `{other}`")),
                };
                let is_v6 = http.protocol() == v1::network_info::Protocol::IPv6;
                ProbeAction::Http {
                    is_tls,
                    port: port(http.port)?,
                    path: path(http.path.as_deref()),
                    is_v6,
                }
            }
            Type::Tcp => {
                let tcp = check.tcp.as_ref().ok_or("the TCP health check has no `tcp`")?;
                let is_v6 = tcp.protocol() == v1::network_info::Protocol::IPv6;
                ProbeAction::Tcp { port: port(tcp.port)?, is_v6 }
            }
            Type::Unknown => {
                return Err("the health check has a missing or unknown `type`".to_owned());
            }
        };
        Ok(Self {
            action,
            delay: seconds(check.delay_seconds())?,
            interval: interval(check.interval_seconds())?,
            timeout: Some(seconds(check.timeout_seconds())?).filter(|limit| !limit.is_zero()),
            grace: seconds(check.grace_period_seconds())?,
            max_failures: check.consecutive_failures(),
        })
    }

    /// Parses a `TaskInfo.check`, whose result is reported but never kills the task.
    pub(crate) fn of_check(check: &v1::CheckInfo) -> Result<Self, String> {
        use v1::check_info::Type;
        let action = match check.r#type() {
            Type::Command => {
                let command_info = check.command.as_ref().map(|check| &check.command);
                command(command_info)?
            }
            Type::Http => {
                let http = check.http.as_ref().ok_or("the HTTP check has no `http`")?;
                let (port, path) = (port(http.port)?, path(http.path.as_deref()));
                ProbeAction::Http { is_tls: false, port, path, is_v6: false }
            }
            Type::Tcp => {
                let tcp = check.tcp.as_ref().ok_or("the TCP check has no `tcp`")?;
                ProbeAction::Tcp { port: port(tcp.port)?, is_v6: false }
            }
            Type::Unknown => return Err("the check has a missing or unknown `type`".to_owned()),
        };
        Ok(Self {
            action,
            delay: seconds(check.delay_seconds())?,
            interval: interval(check.interval_seconds())?,
            timeout: Some(seconds(check.timeout_seconds())?).filter(|limit| !limit.is_zero()),
            grace: Duration::ZERO,
            max_failures: 0,
        })
    }
}

/// Validates the checks of a task, and logs the fields that are ignored.
pub(crate) fn validate(task: &v1::TaskInfo) -> Result<(), String> {
    if let Some(check) = &task.health_check {
        Plan::of_health(check)?;
    }
    if let Some(check) = &task.check {
        Plan::of_check(check)?;
    }
    for field in ignored(task) {
        let task = &task.task_id.value;
        tracing::warn!(task.id = %task, "ignoring `{field}` of task `{task}`, as Mesos does");
    }
    Ok(())
}

/// The names of the fields that are set in the task's checks but have no effect.
///
/// Compat: Mesos ignores these fields too. A check command runs with its task's settings, and any HTTP status from 200
/// to 399 is a success.
fn ignored(task: &v1::TaskInfo) -> Vec<&'static str> {
    let (health, status) = (task.health_check.as_ref(), task.check.as_ref());
    let has_user =
        |command: &v1::CommandInfo| command.user.as_ref().is_some_and(|it| !it.is_empty());
    let has_uris = |command: &v1::CommandInfo| !command.uris.is_empty();
    let health_command = health.and_then(|check| check.command.as_ref());
    let status_command =
        status.and_then(|check| check.command.as_ref()).map(|check| &check.command);
    let http = health.and_then(|check| check.http.as_ref());
    let given = [
        ("health_check.http.statuses", http.is_some_and(|http| !http.statuses.is_empty())),
        ("health_check.command.user", health_command.is_some_and(has_user)),
        ("health_check.command.uris", health_command.is_some_and(has_uris)),
        ("check.command.user", status_command.is_some_and(has_user)),
        ("check.command.uris", status_command.is_some_and(has_uris)),
    ];
    given.into_iter().filter(|(_, is_given)| *is_given).map(|(field, _)| field).collect()
}

fn command(command: Option<&v1::CommandInfo>) -> Result<ProbeAction, String> {
    let command = command.ok_or("the COMMAND check has no `command`")?;
    let value = command.value.clone().ok_or("the COMMAND check has no `command.value`")?;
    let line = if command.shell.unwrap_or(true) {
        vec!["/bin/sh".to_owned(), "-c".to_owned(), value]
    } else {
        // As with tasks, `arguments` starts with `argv[0]`. Skip it, because `value` already names the program.
        let given = command.arguments.iter().skip(1).cloned();
        std::iter::once(value).chain(given).collect()
    };
    let variables = command.environment.iter().flat_map(|environment| &environment.variables);
    let environment = variables.map(variable).collect::<Result<Vec<_>, _>>()?;
    let has_nul = |text: &String| text.contains('\0');
    if line.iter().any(has_nul)
        || environment.iter().any(|(name, value)| has_nul(name) || has_nul(value))
    {
        return Err("the command of a check contains a NUL".to_owned());
    }
    Ok(ProbeAction::Command { line, environment })
}

fn variable(variable: &v1::environment::Variable) -> Result<(String, String), String> {
    use v1::environment::variable::Type;
    let name = &variable.name;
    if variable.secret.is_some() || variable.r#type.is_some_and(|kind| kind == Type::Secret as i32)
    {
        return Err(format!("secret environment variable `{name}` of a check is not supported"));
    }
    if name.is_empty() || name.contains('=') {
        return Err(format!("'{name}' is not a valid name for an environment variable of a check"));
    }
    Ok((name.clone(), variable.value.clone().unwrap_or_default()))
}

fn port(number: u32) -> Result<u16, String> {
    let port = u16::try_from(number).ok().filter(|port| *port > 0);
    port.ok_or_else(|| format!("{number} is not a valid port number"))
}

fn path(given: Option<&str>) -> String {
    let given = given.unwrap_or_default();
    if given.starts_with('/') { given.to_owned() } else { format!("/{given}") }
}

fn seconds(number: f64) -> Result<Duration, String> {
    Duration::try_from_secs_f64(number)
        .map_err(|_| format!("{number} is not a valid number of seconds"))
}

/// Converts a check interval, given in seconds, to a duration.
///
/// Compat: if the interval is 0, Mesos probes without any pause. Here the minimum interval is 100 ms.
fn interval(number: f64) -> Result<Duration, String> {
    const MIN_INTERVAL: Duration = Duration::from_millis(100);
    Ok(seconds(number)?.max(MIN_INTERVAL))
}

/// Counts the consecutive failures of a health check during one launch of a task.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct HealthCount {
    failures: u32,
    /// Whether no probe has succeeded yet.
    is_initial: bool,
}

/// The verdict on a probe result.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Verdict {
    /// Nothing to report.
    NoChange,
    /// The task has become healthy.
    Healthy,
    /// The task is unhealthy. If `kills` is set, the task must be killed.
    Unhealthy {
        /// Whether the limit of consecutive failures has been reached.
        kills: bool,
    },
}

impl HealthCount {
    /// Creates the failure counter from the task's last reported health. `reported` is `None` for a task that has just
    /// started.
    ///
    /// The exact failure count is lost when the agent restarts. If the task was last reported unhealthy, the count
    /// resumes at 1.
    pub(crate) fn resumed(reported: Option<bool>) -> Self {
        Self { failures: u32::from(reported == Some(false)), is_initial: reported.is_none() }
    }

    /// Counts a success.
    pub(crate) fn success(&mut self) -> Verdict {
        let is_change = self.is_initial || self.failures > 0;
        *self = Self { failures: 0, is_initial: false };
        if is_change { Verdict::Healthy } else { Verdict::NoChange }
    }

    /// Counts a failure; `elapsed` is the time since the checks began.
    ///
    /// Source: apache/mesos: src/checks/health_checker.cpp (`HealthCheckerProcess::failure`): a failure is ignored only
    /// if no probe has succeeded yet and the grace period (including its last moment) is not over.
    pub(crate) fn failure(&mut self, plan: &Plan, elapsed: Duration) -> Verdict {
        if self.is_initial && !plan.grace.is_zero() && elapsed <= plan.grace {
            return Verdict::NoChange;
        }
        self.failures = self.failures.saturating_add(1);
        Verdict::Unhealthy { kills: self.failures >= plan.max_failures }
    }
}

impl Outcome {
    /// Interprets the outcome for a health check: success, or failure with a reason. `None` if it is inconclusive.
    pub(crate) fn health_result(&self) -> Option<Result<(), String>> {
        Some(match self {
            Outcome::Exited(0) | Outcome::Connected => Ok(()),
            Outcome::Exited(code) => Err(format!("Command returned {code}")),
            Outcome::Responded(status) if (200..400).contains(status) => Ok(()),
            Outcome::Responded(status) => Err(format!("Unexpected HTTP response code: {status}")),
            Outcome::Failed(cause) => Err(cause.clone()),
            // Compat: unlike Ekiden, Mesos counts a probe as failed if the engine does not answer.
            Outcome::NotRun(_) => return None,
        })
    }

    /// Converts the outcome to the status of a `TaskInfo.check`. The result field is unset if the probe got no answer.
    pub(crate) fn status(&self, action: &ProbeAction) -> v1::CheckStatusInfo {
        use v1::check_info::Type;
        use v1::check_status_info::{Command, Http, Tcp};
        let (kind, mut reported) = match action {
            ProbeAction::Command { .. } => {
                let exit_code = match self {
                    Outcome::Exited(code) => Some(*code),
                    Outcome::Responded(_)
                    | Outcome::Connected
                    | Outcome::Failed(_)
                    | Outcome::NotRun(_) => None,
                };
                let command = Some(Command { exit_code });
                (Type::Command, v1::CheckStatusInfo { command, ..Default::default() })
            }
            ProbeAction::Http { .. } => {
                let status_code = match self {
                    Outcome::Responded(status) => Some(u32::from(*status)),
                    Outcome::Exited(_)
                    | Outcome::Connected
                    | Outcome::Failed(_)
                    | Outcome::NotRun(_) => None,
                };
                let http = Some(Http { status_code });
                (Type::Http, v1::CheckStatusInfo { http, ..Default::default() })
            }
            ProbeAction::Tcp { .. } => {
                let tcp = Some(Tcp { succeeded: Some(*self == Outcome::Connected) });
                (Type::Tcp, v1::CheckStatusInfo { tcp, ..Default::default() })
            }
        };
        reported.r#type = Some(kind.into());
        reported
    }
}

#[cfg(test)]
mod tests;
