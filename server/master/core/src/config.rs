//! Settings and identity of the master.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use allocator::Weight;
use model::roster::Presence;
use model::{Epoch, Role};
use proto::mesos::v1::MasterInfo;

/// The master's settings, which are fixed for its term as leader.
#[derive(Debug, Clone)]
pub struct Config {
    /// This master's identity. Its `id` is new for each term as leader, and prefixes all ids generated in that term.
    pub master: MasterInfo,
    /// The fencing token for this term as leader.
    pub epoch: Epoch,
    /// Interval between pings to an agent. Compat: 3 s, where Mesos uses 15 s.
    pub ping_timeout: Duration,
    /// Number of unanswered pings after which an agent is unreachable.
    pub max_pings: u32,
    /// How long an agent may take to re-register if an earlier leader admitted it. Compat: Ekiden allows 60 s, whereas
    /// Mesos allows 10 min.
    pub agent_reregister_timeout: Duration,
    /// The most that the silence of a machine may come to before its agent is unreachable.
    pub gravest_presence: Presence,
    /// Interval between heartbeats on a framework's stream, as announced in SUBSCRIBED.
    pub heartbeat_interval: Duration,
    /// Maximum number of subscribers of the operator API.
    pub max_subscribers: usize,
    /// Maximum number of completed frameworks to keep.
    pub max_completed_frameworks: usize,
    /// Maximum number of completed tasks to keep for each framework.
    pub max_completed_tasks: usize,
    /// Maximum number of unreachable tasks to keep for each framework.
    pub max_unreachable_tasks: usize,
    /// Maximum number of unreachable agents to keep. The same limit applies to gone agents.
    pub max_unreachable_agents: usize,
    /// How long to keep an unreachable or gone agent.
    pub max_unreachable_age: Duration,
    /// Whether to publish per-framework metrics.
    pub publish_per_framework_metrics: bool,
    /// Whether a framework may run as root.
    pub root_submissions: bool,
    /// The only roles besides `*` that may be used; `None` allows all.
    pub roles: Option<BTreeSet<Role>>,
    /// Initial role weights, used until an operator first changes a weight.
    pub weights: BTreeMap<Role, Weight>,
    /// How long an offer may stay unanswered; `None` means for ever.
    pub offer_timeout: Option<Duration>,
    /// Minimum interval between marking one agent unreachable and marking the next.
    pub removal_interval: Option<Duration>,
    /// How long a framework gets to move its tasks off a draining agent. Applies to frameworks that move their own
    /// tasks.
    pub drain_timeout: Duration,
    /// The allocator's settings.
    pub allocator: allocator::Settings,
}

impl Config {
    /// Creates the default settings for the given master and leadership epoch.
    pub fn new(master: MasterInfo, epoch: Epoch) -> Self {
        Self {
            master,
            epoch,
            ping_timeout: Duration::from_secs(3),
            max_pings: 5,
            agent_reregister_timeout: Duration::from_secs(60),
            gravest_presence: Presence::Lost,
            heartbeat_interval: Duration::from_secs(15),
            max_subscribers: 1_000,
            max_completed_frameworks: 50,
            max_completed_tasks: 1_000,
            max_unreachable_tasks: 1_000,
            max_unreachable_agents: 102_400,
            max_unreachable_age: Duration::from_secs(14 * 24 * 3_600),
            publish_per_framework_metrics: true,
            root_submissions: true,
            roles: None,
            weights: BTreeMap::new(),
            offer_timeout: None,
            removal_interval: None,
            drain_timeout: Duration::from_secs(10 * 60),
            allocator: allocator::Settings::default(),
        }
    }

    /// Whether frameworks and weights may name this role.
    pub fn allows_role(&self, role: &str) -> bool {
        role == "*" || self.roles.as_ref().is_none_or(|roles| roles.contains(&Role::from(role)))
    }

    /// How long an agent may stay silent before it is unreachable.
    pub fn agent_timeout(&self) -> Duration {
        self.ping_timeout.saturating_mul(self.max_pings)
    }
}
