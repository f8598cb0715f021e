//! Health checks: what to probe, how often, and when to kill the task.

use std::time::Duration;

pub use model::probe::Scheme;

use super::ExecCommand;

/// One element of `healthChecks`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct HealthCheck {
    /// What to probe, and whether Marathon or the agent runs the probe.
    pub probe: Probe,
    /// The initial period during which failures are ignored. The first success ends this period early.
    pub grace_period: Duration,
    /// Time between two probes.
    pub interval: Duration,
    /// Time-out of a probe.
    pub timeout: Duration,
    /// Time before the first probe of a Mesos check.
    pub delay: Duration,
    /// How many consecutive failures are tolerated. For checks that Marathon runs, 0 means unlimited.
    pub max_consecutive_failures: u32,
    /// The IP version that a Mesos check uses.
    pub ip_protocol: IpProtocol,
}

/// What a health check probes.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Probe {
    /// An HTTP request; a status of 200 to 399 is healthy.
    Http {
        /// Who sends the request.
        by: Prober,
        /// HTTP or HTTPS.
        scheme: Scheme,
        /// The path to request; `/` when absent.
        path: Option<String>,
        /// The port to connect to.
        port: CheckPort,
        /// Whether responses with status 100 to 199 are ignored.
        ignore_1xx: bool,
    },
    /// A TCP connection; healthy if it is accepted.
    Tcp {
        /// Whether Marathon or the agent makes the connection.
        by: Prober,
        /// The port to connect to.
        port: CheckPort,
    },
    /// A command that the agent runs in the container; exit code 0 is healthy.
    Command(ExecCommand),
}

/// Who runs a check.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Prober {
    /// Marathon, over the network.
    Marathon,
    /// The agent that runs the task.
    Mesos,
}

/// Which port a check connects to.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum CheckPort {
    /// This port number.
    Number(u16),
    /// The declared port with this index, counted from 0.
    Index(u32),
}

impl CheckPort {
    /// Makes it refer to the same port after so many have been declared before it.
    pub(crate) fn shift(&mut self, ports: u32) {
        if let Self::Index(index) = self {
            *index = index.saturating_add(ports);
        }
    }
}

/// Version of the internet protocol.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum IpProtocol {
    /// `IPv4`.
    #[default]
    V4,
    /// `IPv6`.
    V6,
}

impl IpProtocol {
    /// The IP version's name as written in app definitions.
    pub const fn name(self) -> &'static str {
        match self {
            Self::V4 => "IPv4",
            Self::V6 => "IPv6",
        }
    }

    /// Parses the name, ignoring case.
    pub fn from_name(name: &str) -> Option<Self> {
        [Self::V4, Self::V6].into_iter().find(|protocol| protocol.name().eq_ignore_ascii_case(name))
    }
}

impl HealthCheck {
    /// The port that it probes; `None` for a command.
    pub fn port(&self) -> Option<CheckPort> {
        match &self.probe {
            Probe::Http { port, .. } | Probe::Tcp { port, .. } => Some(*port),
            Probe::Command(_) => None,
        }
    }

    /// The delay between the start of a task and Marathon's first probe of it.
    pub fn first_delay(&self) -> Duration {
        const MAX_DELAY: Duration = Duration::from_secs(5);
        self.interval.min(MAX_DELAY)
    }

    /// Whether Marathon probes, rather than the agent.
    pub fn is_run_by_marathon(&self) -> bool {
        self.prober() == Prober::Marathon
    }

    /// The allowed values of a health check's `protocol` field.
    pub const PROTOCOLS: [&'static str; 7] =
        ["HTTP", "HTTPS", "TCP", "COMMAND", "MESOS_HTTP", "MESOS_HTTPS", "MESOS_TCP"];

    /// The value of the health check's `protocol` field for this probe.
    pub fn protocol(&self) -> &'static str {
        match &self.probe {
            Probe::Http { by: Prober::Marathon, scheme: Scheme::Http, .. } => "HTTP",
            Probe::Http { by: Prober::Marathon, scheme: Scheme::Https, .. } => "HTTPS",
            Probe::Http { by: Prober::Mesos, scheme: Scheme::Http, .. } => "MESOS_HTTP",
            Probe::Http { by: Prober::Mesos, scheme: Scheme::Https, .. } => "MESOS_HTTPS",
            Probe::Tcp { by: Prober::Marathon, .. } => "TCP",
            Probe::Tcp { by: Prober::Mesos, .. } => "MESOS_TCP",
            Probe::Command(_) => "COMMAND",
        }
    }

    /// Who runs the check.
    pub fn prober(&self) -> Prober {
        match &self.probe {
            Probe::Http { by, .. } | Probe::Tcp { by, .. } => *by,
            Probe::Command(_) => Prober::Mesos,
        }
    }
}
