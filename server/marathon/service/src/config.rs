//! Configuration of Marathon.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use marathon_core::Snapshot;
use model::Timestamp;
use net::certificate::seal::Seal;
use net::discovery::Latch;
use tokio::sync::watch;
use web::AllowedOrigin;
use web::auth::Login;
use web::operator::prometheus::Exposition;

use super::WebhookConfig;

/// Marathon's configuration. The defaults match the flag defaults of the original Marathon.
#[derive(Debug, Clone)]
pub struct MarathonConfig {
    /// `--hostname`: the name by which others reach this process.
    pub hostname: String,
    /// The advertised port: `--http_port`, or `--https_port` if HTTP is disabled.
    pub port: u16,
    /// `--http_port`. `/v2/info` shows this port even if the port is closed.
    pub http_port: u16,
    /// `--https_port`, if HTTPS is enabled.
    pub https_port: Option<u16>,
    /// `--master`, as shown in `/v2/info`.
    pub master: String,
    /// `--zk`, as shown in `/v2/info`.
    pub zk: String,
    /// `--webui_url`; `http://<hostname>:<port>` when absent.
    pub webui_url: Option<String>,
    /// `--framework_name`.
    pub framework_name: String,
    /// `--mesos_user`.
    pub mesos_user: String,
    /// Credentials for the Mesos master.
    pub login: Login,
    /// `--failover_timeout`.
    pub failover_timeout: Duration,
    /// `--access_control_allow_origin`, as shown in `/v2/info`.
    pub allowed_origins: Vec<AllowedOrigin>,
    /// `--event_stream_max_outstanding_messages`.
    pub event_stream_capacity: usize,
    /// Where events are posted.
    pub webhooks: WebhookConfig,
    /// `MasterInfo` of the leading Mesos master; set only if that master is outside this process's cluster.
    pub leading_master: Option<watch::Receiver<Option<Bytes>>>,
    /// The latch that this Marathon must hold to lead.
    pub latch: Option<Latch>,
    /// Protects secrets and private keys; `None` without a cluster secret.
    pub seal: Option<Seal>,
    /// `None` for a Marathon that runs alone.
    pub offsite: Option<web::offsite::Offsite>,
    /// What others add to the metrics for Prometheus.
    pub more_metrics: Option<MoreMetrics>,
    /// Settings of the core.
    pub core: marathon_core::Settings,
}

/// Adds samples about a snapshot, which is the part of the state that the scraper may see.
#[derive(Clone)]
pub struct MoreMetrics(pub Arc<AddSamples>);

type AddSamples = dyn Fn(&Snapshot, Timestamp, &mut Exposition) + Send + Sync;

impl std::fmt::Debug for MoreMetrics {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("MoreMetrics").finish_non_exhaustive()
    }
}

impl MarathonConfig {
    /// The defaults for a process reached as `hostname:http_port`.
    pub fn new(hostname: impl Into<String>, http_port: u16) -> Self {
        Self {
            hostname: hostname.into(),
            port: http_port,
            http_port,
            https_port: None,
            master: "zk://localhost:2181/mesos".to_owned(),
            zk: "zk://localhost:2181/marathon".to_owned(),
            webui_url: None,
            framework_name: "marathon".to_owned(),
            mesos_user: "root".to_owned(),
            login: Login::None,
            failover_timeout: Duration::from_secs(604_800),
            allowed_origins: Vec::new(),
            event_stream_capacity: 1_024,
            webhooks: WebhookConfig::default(),
            leading_master: None,
            latch: None,
            seal: None,
            offsite: None,
            more_metrics: None,
            core: marathon_core::Settings::default(),
        }
    }

    /// `host:port`: the content of this process's election node, and the value of `/v2/leader`.
    pub fn address(&self) -> String {
        format!("{}:{}", self.hostname, self.port)
    }

    /// URL to which the Mesos console links.
    pub fn webui_url(&self) -> String {
        self.webui_url
            .clone()
            .unwrap_or_else(|| format!("{}://{}", net::tls::marathon_scheme(), self.address()))
    }
}
