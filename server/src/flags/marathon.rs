//! Flags of Marathon. Times are in milliseconds, as in the original, unless the text says otherwise.

mod standalone;
mod unsupported;

use std::net::IpAddr;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use host::address::{MasterAddress, ZkUrl};
use host::duration::FlagDuration;
use host::log::MarathonLevel;
use marathon_core::{OLD_APP_FORM, Settings};
use marathon_service::{CallbackUrl, MarathonConfig, WebhookConfig};
use model::Role;
use web::AllowedOrigin;
use web::auth::{Credential, Redacted};

use super::declare::flags;
use super::value::{FlagValue, List};

pub(crate) use standalone::ProcessFlags;
pub(super) use unsupported::UNSUPPORTED;

flags! {
    /// Flags of Marathon.
    pub(crate) struct MarathonFlags {
        /// Address of the Mesos master, `zk://HOST:2181/mesos` or `HOST:PORT`. `ekiden marathon` requires it. In
        /// `ekiden master`, Marathon always uses the leading master of its own cluster.
        master: Option<MasterAddress>;
        /// Location of Marathon's leader latch: `zk://HOST:2181/marathon`. `ekiden master` announces its leading
        /// Marathon there, and `ekiden marathon` leads only while it holds the latch. The state stays in the work
        /// directory.
        zk: Option<ZkUrl>;
        /// Name or address under which others reach Marathon. Defaults to the host name of the Mesos master in the same
        /// process, or else to Marathon's address.
        hostname: Option<String>;
        /// Address to listen on. Defaults to the listen address of the Mesos master in the same process. `ekiden
        /// marathon` listens on all addresses if other machines can reach it under `--hostname`, and on 127.0.0.1
        /// otherwise.
        http_address: Option<IpAddr>;
        /// Port of Marathon and its console.
        http_port: u16 = "8080";
        /// PEM file with the certificate chain and private key for `--https_port`. Setting it opens that port.
        ssl_keystore_path: Option<PathBuf> => guard(), variables(&["MESOSPHERE_KEYSTORE_PATH"]);
        /// Address for `--https_port`; by default the same as for `--http_port`.
        https_address: Option<IpAddr>;
        /// Additional port for HTTPS. The default port is opened only if `--ssl_keystore_path`, `--https_address` or
        /// `--disable_http` is set.
        https_port: u16 = "8443";
        /// Closes `--http_port`, so that only `--https_port` is served. This flag must be the same on all masters.
        disable_http: bool = "false";
        /// Accepts any host name in the leader's certificate when forwarding requests to its `--https_port`.
        leader_proxy_ssl_ignore_hostname: bool = "false";
        /// Origins whose pages may read the answers of Marathon and the Mesos master, separated by commas; `*` allows
        /// all origins. An origin that is listed by name, such as `https://dashboard.example.com`, may also make
        /// changes.
        access_control_allow_origin: List<AllowedOrigin> = "";
        /// URL that Mesos uses to link to Marathon's console; built from `--hostname` and `--http_port` by default.
        webui_url: Option<String>;
        /// Name under which Marathon registers with Mesos.
        framework_name: String = "marathon" => free_text();
        /// The `NAME:PASSWORD` that clients must send, unless they have an account.
        http_credentials: Option<Credential> => guard(), secret(), free_text(), variables(&["MESOSPHERE_HTTP_CREDENTIALS"]);
        /// Realm that is sent to clients in the HTTP authentication challenge.
        http_realm: String = "Mesosphere";
        /// Authenticates to the Mesos master as a principal. The master accepts the built-in Marathon even without a
        /// principal.
        mesos_authentication: bool = "false";
        /// The principal for `--mesos_authentication`.
        mesos_authentication_principal: Option<String>;
        /// The password for `--mesos_authentication`.
        mesos_authentication_secret: Option<Redacted> => guard(), secret(), free_text();
        /// A file that contains the password for `--mesos_authentication`.
        mesos_authentication_secret_file: Option<PathBuf> => guard();
        /// User under which an app's command runs if the app specifies no user.
        // Compat: the default in the original is the user that Marathon itself runs as.
        mesos_user: String = "root";
        /// Seconds that tasks keep running without Marathon before Mesos stops them.
        failover_timeout: u64 = "604800";
        /// Maximum number of events to queue for a slow reader of `/v2/events`. Beyond that, the reader's stream is
        /// closed.
        event_stream_max_outstanding_messages: usize = "1024";
        /// With the value `http_callback`, clients can register URLs at `/v2/eventSubscriptions`. Every event is posted
        /// to those URLs.
        event_subscriber: Option<String>;
        /// URLs to which every event is posted, separated by commas.
        http_endpoints: List<CallbackUrl> = "" => secret();
        /// How long a callback URL may take to answer one event.
        http_event_request_timeout: u64 = "10000";
        /// Lowest service port to allocate.
        local_port_min: u16 = "10000";
        /// Highest service port to allocate.
        local_port_max: u16 = "20000";
        /// Maximum time from accepting an offer until the task is running.
        task_launch_timeout: u64 = "300000";
        /// Maximum time from accepting an offer until the first status update.
        task_launch_confirm_timeout: u64 = "300000";
        /// How long a new instance waits for persistent volumes that its agent may not have created; at least a second.
        task_reservation_timeout: u64 = "20000";
        /// How long the persistent volumes of a destroyed or wiped instance are kept.
        keep_volumes_for: FlagDuration = "7days";
        /// Delay between subscribing to Mesos and the second task reconciliation.
        reconciliation_initial_delay: u64 = "15000";
        /// Interval between reconciliations of tasks.
        reconciliation_interval: u64 = "600000";
        /// Maximum number of instances to launch on one offer.
        max_instances_per_offer: usize = "5" => aliases(&["max_tasks_per_offer"]);
        /// How long to decline offers that do not fit any instance.
        decline_offer_duration: u64 = "120000";
        /// Whether instances move off an agent, and are not placed on it, during its maintenance window.
        maintenance_mode: bool = "true";
        /// How many seconds before an agent's maintenance window Marathon starts to move instances off that agent. From
        /// then on, no instances are placed on the agent.
        draining_seconds: u64 = "0";
        /// Whether users with the deployer role may use host and external volumes, privileged containers, and commands that run
        /// outside Docker.
        trust_deployers: bool = "false";
        /// Minimum interval between two calls that revive offers.
        // Compat: the original Marathon's default is 5 s, which can make an app wait that long for offers.
        min_revive_offers_interval: u64 = "200";
        /// Maximum number of deployments that run at the same time.
        max_running_deployments: u32 = "100";
        /// The role of apps and pods that name none, outside the groups that enforce theirs.
        mesos_role: AppRole = "*";
        /// Default network for apps that request a container network without naming it.
        default_network_name: Option<String>;
        /// Addresses for containers on the cluster's network. Each agent gets a /24 of them.
        network_container_range: overlay::Range = "10.64.0.0/12";
        /// Addresses for apps on the cluster's network.
        network_app_range: overlay::Range = "10.80.0.0/16";
        /// Prefix of the variables HOST, PORT, PORTS, PORT0 … that tasks get; other variables keep their names.
        env_vars_prefix: Option<VariablePrefix>;
        /// Deprecated features to enable: `marathon_1_4_fields` adds the Marathon 1.4 fields to apps in API responses.
        deprecated_features: Option<String>;
        /// Maximum number of health and readiness checks that Marathon runs at the same time.
        max_concurrent_marathon_health_checks: usize = "256";
        /// Maximum number of kills that are sent but not yet confirmed.
        kill_chunk_size: usize = "100";
        /// How long to wait for a kill to be confirmed before sending the kill again.
        kill_retry_timeout: u64 = "30000";
        /// Number of recent versions of each app to keep in the log, in addition to the versions in use. Older versions
        /// are kept in the history.
        // Compat: the default is 50 in the original Marathon, which has no separate history in which to keep older
        // versions.
        zk_max_versions: usize = "10";
        /// Lowest severity that is logged for Marathon's messages: `off`, `error`, `warn`, `info`, `debug` or `trace`.
        /// Defaults to the level of the Mesos master in the same process, or else to `info`.
        logging_level: Option<MarathonLevel>;
    }
}

/// Prefix for the names of environment variables.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct VariablePrefix(String);

impl FlagValue for VariablePrefix {
    /// Rejects `=` in the prefix, because the agent would refuse tasks with such a variable name.
    fn parse(text: &str) -> Result<Self, String> {
        if text.contains(['=', '\0']) {
            return Err("the name of a variable cannot contain `=` or a NUL".to_owned());
        }
        Ok(Self(text.to_owned()))
    }

    fn shown(&self) -> String {
        self.0.clone()
    }
}

/// A role in which apps can run.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct AppRole(Role);

impl FlagValue for AppRole {
    fn parse(text: &str) -> Result<Self, String> {
        Role::checked(text).map(Self).map_err(|error| error.to_string())
    }

    fn shown(&self) -> String {
        self.0.to_string()
    }
}

impl MarathonFlags {
    /// Finds flags that contradict each other or are out of range.
    pub(super) fn problems(&self) -> Vec<String> {
        let mut problems = Vec::from_iter(self.mesos_login().err());
        problems.extend(self.network_ranges().overlap());
        let (lowest, highest) = (self.local_port_min, self.local_port_max);
        if lowest > highest {
            problems.push(format!(
                "`--local_port_min` is {lowest}, but must not be greater than `--local_port_max`, which is {highest}"
            ));
        }
        if let Some(other) =
            self.event_subscriber.as_deref().filter(|name| *name != "http_callback")
        {
            problems.push(format!("`--event_subscriber={other}`: expected `http_callback`"));
        }
        if self.http_event_request_timeout == 0 {
            problems.push("`--http_event_request_timeout=0`: must be at least 1".to_owned());
        }
        for (name, number) in [
            ("max_concurrent_marathon_health_checks", self.max_concurrent_marathon_health_checks),
            ("max_instances_per_offer", self.max_instances_per_offer),
            ("event_stream_max_outstanding_messages", self.event_stream_max_outstanding_messages),
            ("kill_chunk_size", self.kill_chunk_size),
        ] {
            if number == 0 {
                problems.push(format!("`--{name}=0`: must be at least 1"));
            }
        }
        problems
    }

    /// Warns about features that are not supported.
    pub(super) fn warnings(&self) -> Vec<String> {
        // Task lists as plain text are always available.
        let is_known = |feature: &&str| matches!(*feature, OLD_APP_FORM | "text_plain_tasks");
        let unknown = self.features().filter(|feature| !is_known(feature));
        let warning = |feature: &str| {
            format!(
                "`--deprecated_features={feature}` has no effect: `{OLD_APP_FORM}` is the only supported feature"
            )
        };
        unknown.map(warning).collect()
    }

    fn features(&self) -> impl Iterator<Item = &str> {
        let all = self.deprecated_features.iter().flat_map(|features| features.split(','));
        all.map(str::trim).filter(|feature| !feature.is_empty())
    }

    /// The ZooKeeper URL at which the leading Marathon is announced. `mesos_zk` is the Mesos master's `--zk`.
    pub(crate) fn announced_in(&self, mesos_zk: Option<&ZkUrl>) -> Option<ZkUrl> {
        // Default to the znode `/marathon` only if Mesos uses `/mesos`. If Mesos uses any other path, the ZooKeeper is
        // probably shared between clusters, and `/marathon` may belong to another cluster.
        let standard = mesos_zk.filter(|url| url.path() == "/mesos");
        self.zk.clone().or_else(|| standard.map(|url| url.with_path("/marathon")))
    }

    /// Whether any flag asks for `--https_port`.
    pub(crate) fn has_https_port(&self) -> bool {
        self.ssl_keystore_path.is_some()
            || self.disable_http
            || self.https_address.is_some()
            || self.https_port != 8443
    }

    /// The port that Marathon announces.
    pub(crate) fn port(&self) -> u16 {
        if self.disable_http { self.https_port } else { self.http_port }
    }

    /// Builds Marathon's configuration. `hostname` is the name at which clients reach this process. `mesos_zk` is the
    /// `--zk` flag of the Mesos master.
    pub(crate) fn config(&self, mesos_zk: Option<&ZkUrl>, hostname: &str) -> MarathonConfig {
        let hostname = self.hostname.as_deref().unwrap_or(hostname);
        let default = MarathonConfig::new(hostname, self.port());
        let master = self.master.as_ref().map(MasterAddress::shown);
        MarathonConfig {
            master: master.or_else(|| mesos_zk.map(ZkUrl::shown)).unwrap_or(default.master),
            zk: self.announced_in(mesos_zk).map_or(default.zk, |url| url.shown()),
            http_port: self.http_port,
            https_port: self.has_https_port().then_some(self.https_port),
            webui_url: self.webui_url.clone(),
            framework_name: self.framework_name.clone(),
            mesos_user: self.mesos_user.clone(),
            failover_timeout: Duration::from_secs(self.failover_timeout),
            allowed_origins: self.access_control_allow_origin.0.clone(),
            event_stream_capacity: self.event_stream_max_outstanding_messages,
            webhooks: WebhookConfig {
                allows_subscriptions: self.event_subscriber.is_some(),
                fixed: self.http_endpoints.0.clone(),
                timeout: Duration::from_millis(self.http_event_request_timeout),
                ..WebhookConfig::default()
            },
            login: self.mesos_login().ok().flatten().unwrap_or_default(),
            core: self.settings(),
            ..default
        }
    }

    fn network_ranges(&self) -> overlay::Ranges {
        overlay::Ranges { containers: self.network_container_range, apps: self.network_app_range }
    }

    /// Settings of the core.
    fn settings(&self) -> Settings {
        let time = Duration::from_millis;
        Settings {
            service_ports: self.local_port_min..=self.local_port_max,
            launch_timeout: time(self.task_launch_timeout),
            launch_confirm_timeout: time(self.task_launch_confirm_timeout),
            reconciliation_initial_delay: time(self.reconciliation_initial_delay),
            reconciliation_interval: time(self.reconciliation_interval),
            max_instances_per_offer: self.max_instances_per_offer,
            decline_offer_duration: time(self.decline_offer_duration),
            maintenance_lead: self
                .maintenance_mode
                .then(|| Duration::from_secs(self.draining_seconds)),
            min_revive_interval: time(self.min_revive_offers_interval),
            max_running_deployments: self.max_running_deployments,
            default_network_name: self.default_network_name.clone(),
            network_ranges: self.network_ranges(),
            env_vars_prefix: Arc::from(
                self.env_vars_prefix.as_ref().map_or("", |prefix| prefix.0.as_str()),
            ),
            old_app_form: self.features().any(|feature| feature == OLD_APP_FORM),
            max_concurrent_probes: self.max_concurrent_marathon_health_checks,
            max_kills_in_flight: self.kill_chunk_size,
            kill_retry: time(self.kill_retry_timeout),
            principal: self
                .mesos_authentication_principal
                .clone()
                .filter(|_| self.mesos_authentication),
            reservation_timeout: time(self.task_reservation_timeout.max(1_000)),
            keep_volumes_for: self.keep_volumes_for.0,
            role: self.mesos_role.0.clone(),
            trusts_deployers: self.trust_deployers,
            has_tls: net::tls::cluster().is_some(),
            kept_versions: self.zk_max_versions,
            ..Settings::default()
        }
    }
}
