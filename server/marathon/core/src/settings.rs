//! Marathon's settings. The defaults match those of the original Marathon's flags.

use std::ops::RangeInclusive;
use std::sync::Arc;
use std::time::Duration;

use model::Role;

/// The value of `--deprecated_features` that switches [`Settings::old_app_form`] on.
pub const OLD_APP_FORM: &str = "marathon_1_4_fields";

/// Limits and time-outs of orchestration.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Settings {
    /// `--local_port_min` and `--local_port_max`: service ports to allocate from.
    pub service_ports: RangeInclusive<u16>,
    /// `--max_instances_per_offer`.
    pub max_instances_per_offer: usize,
    /// `--decline_offer_duration`: how long the master withholds the resources of declined offers.
    pub decline_offer_duration: Duration,
    /// Maximum number of match attempts (one app against one offer) per batch of offers.
    ///
    /// Compat: Marathon stops after `--offer_matching_timeout`. Limiting attempts instead of time keeps the core
    /// deterministic.
    pub max_match_attempts: usize,
    /// When offer matching stops early, an offer is declined before every app has been tried against it. This is how
    /// long the master should then withhold the offer's resources. The value equals Mesos' default filter duration.
    pub short_decline_duration: Duration,
    /// Minimum time between two REVIVE calls to the master.
    ///
    /// Compat: the original Marathon waits for `--min_revive_offers_interval` (5 s). Waiting that long would slow down
    /// every launch.
    pub min_revive_interval: Duration,
    /// `--draining_seconds`: how long before a maintenance window Marathon starts moving tasks off the agent. `None`
    /// unless `--maintenance_mode` is set.
    pub maintenance_lead: Option<Duration>,
    /// `--trust_deployers`: whether users who have the deployer role may define apps with access to the agent's host.
    pub trusts_deployers: bool,
    /// Whether the masters and agents talk over TLS.
    pub has_tls: bool,
    /// `--mesos_role`: the role of what names none, outside the groups that enforce theirs.
    pub role: Role,
    /// The principal of `--mesos_authentication`, which reservations must name too.
    pub principal: Option<String>,
    /// `--task_reservation_timeout`: how long a new instance waits for a reservation that its agent may not have made.
    pub reservation_timeout: Duration,
    /// `--keep_volumes_for`: how long the volumes of a destroyed or wiped instance are kept.
    pub keep_volumes_for: Duration,
    /// `--max_running_deployments`.
    pub max_running_deployments: u32,
    /// How long a kill may stay unconfirmed before it is sent again.
    pub kill_retry: Duration,
    /// Maximum number of unconfirmed kills.
    pub max_kills_in_flight: usize,
    /// `--task_launch_confirm_timeout`: how long to wait for a task's first status update after accepting an offer.
    pub launch_confirm_timeout: Duration,
    /// `--task_launch_timeout`: longest time in Staging or Starting.
    pub launch_timeout: Duration,
    /// How long Marathon waits after subscribing to the master before it applies launch time-outs. The wait is needed
    /// because status updates may still be in transit.
    pub overdue_initial_delay: Duration,
    /// Time before unanswered reconcile requests are repeated; doubles each time, up to
    /// `reconciliation_initial_delay`.
    pub confirmation_delay: Duration,
    /// `--reconciliation_initial_delay`: the delay between subscribing and the second task reconciliation. The first
    /// reconciliation happens on subscribing.
    pub reconciliation_initial_delay: Duration,
    /// `--reconciliation_interval`.
    pub reconciliation_interval: Duration,
    /// How long a write may be deferred if nothing depends on it being durable.
    pub write_behind: Duration,
    /// `--default_network_name`: the default for container networks that a definition leaves unnamed.
    pub default_network_name: Option<String>,
    /// `--network_container_range` and `--network_app_range`.
    pub network_ranges: overlay::Ranges,
    /// `--env_vars_prefix`: prefix added to the names of the port variables and of `HOST`; empty by default.
    pub env_vars_prefix: Arc<str>,
    /// Whether app responses also include the Marathon 1.4 fields, such as `ports`, `uris` and
    /// `container.docker.portMappings`.
    pub old_app_form: bool,
    /// `--max_concurrent_marathon_health_checks`: maximum number of probes in flight.
    pub max_concurrent_probes: usize,
    /// How many recent versions of each app to keep. Older versions are also kept while they are in use.
    pub kept_versions: usize,
    /// How many change records are kept. The limit applies separately to scaling changes and to all other changes, so
    /// frequent scaling never evicts the records of other changes.
    pub kept_changes: usize,
    /// Maximum number of apps per record when a deployment is stored.
    pub apps_per_record: usize,
    /// Maximum number of instances that one command may decommission or flush to storage. The next command handles the
    /// rest. This keeps each command's writes well below the log's size limit.
    pub max_instances_per_command: usize,
    /// Maximum number of tasks that one request may kill. The decision to kill each of these tasks is stored before the
    /// request is answered.
    pub max_kills_per_request: usize,
}

impl Default for Settings {
    fn default() -> Self {
        Self {
            service_ports: 10_000..=20_000,
            max_instances_per_offer: 5,
            decline_offer_duration: Duration::from_secs(120),
            max_match_attempts: 20_000,
            short_decline_duration: Duration::from_secs(5),
            min_revive_interval: Duration::from_millis(200),
            maintenance_lead: Some(Duration::ZERO),
            trusts_deployers: false,
            has_tls: false,
            role: Role::any(),
            principal: None,
            reservation_timeout: Duration::from_secs(20),
            keep_volumes_for: Duration::from_secs(7 * 86_400),
            max_running_deployments: 100,
            kill_retry: Duration::from_secs(30),
            max_kills_in_flight: 100,
            launch_confirm_timeout: Duration::from_secs(300),
            launch_timeout: Duration::from_secs(300),
            overdue_initial_delay: Duration::from_secs(30),
            confirmation_delay: Duration::from_millis(500),
            reconciliation_initial_delay: Duration::from_secs(15),
            reconciliation_interval: Duration::from_secs(600),
            write_behind: Duration::from_millis(100),
            default_network_name: None,
            network_ranges: overlay::Ranges::default(),
            env_vars_prefix: Arc::from(""),
            old_app_form: false,
            max_concurrent_probes: 256,
            kept_versions: 10,
            kept_changes: 50,
            apps_per_record: 256,
            max_instances_per_command: 10_000,
            max_kills_per_request: 50_000,
        }
    }
}

impl Settings {
    pub(crate) fn of_volumes(&self) -> volumes_core::Settings {
        volumes_core::Settings {
            principal: self.principal.clone(),
            reservation_timeout: self.reservation_timeout,
            keep_volumes_for: self.keep_volumes_for,
            maintenance_lead: self.maintenance_lead,
        }
    }
}
