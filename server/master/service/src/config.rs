//! Identity and settings of this master.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use host::cluster_secret::ClusterSecret;
use model::{Epoch, MasterId};
use proto::mesos::v1 as pb;
use proto::mesos::v1::{MasterInfo, master_info};
use web::auth::{Accounts, SchedulerCheck};
use web::build_info::{Build, MESOS_VERSION};
use web::streams::Budget;

/// Settings of the Mesos master.
#[derive(Debug, Clone)]
pub struct MasterConfig {
    /// Address at which agents, frameworks and browsers reach this master.
    pub ip: IpAddr,
    /// Port of the HTTP API.
    pub port: u16,
    /// Host name announced to clients.
    pub hostname: String,
    /// Name of the cluster.
    pub cluster: Option<String>,
    /// Value of every flag, as shown by `/flags`.
    pub flags: BTreeMap<String, String>,
    /// Build information.
    pub build: Build,
    /// Secret shared with agents on other machines; optional for a master that listens on loopback only.
    pub cluster_secret: Option<Arc<ClusterSecret>>,
    /// The user accounts. The master tells its agents whether any exist.
    pub accounts: Option<Accounts>,
    /// Knows the agents that have joined with a token.
    pub machines: Option<web::machines::Machines>,
    /// Checks the logins of schedulers that speak libprocess.
    pub schedulers: Arc<SchedulerCheck>,
    /// For the metrics of the name servers.
    pub consumers: web::consumers::Consumers,
    /// For the metric of the automatic backups.
    pub backups_fail: Arc<AtomicBool>,
    /// How much of the disk with the work directory is in use, in percent.
    pub disk: tokio::sync::watch::Receiver<Option<u32>>,
    /// The memory that event streams may take.
    pub stream_budget: Budget,
    /// The settings of the master's core that come from flags. Within these settings, the epoch and all of `MasterInfo`
    /// but its domain are replaced each time this master becomes the leader.
    pub core: master_core::Config,
}

impl MasterConfig {
    /// Creates the default settings for a master at `ip:port` with the host name `hostname`.
    pub fn new(ip: IpAddr, port: u16, hostname: String, build: Build) -> Self {
        Self {
            ip,
            port,
            hostname,
            cluster: None,
            flags: BTreeMap::new(),
            build,
            cluster_secret: None,
            accounts: None,
            machines: None,
            schedulers: Arc::default(),
            consumers: web::consumers::Consumers::default(),
            backups_fail: Arc::default(),
            disk: tokio::sync::watch::channel(None).1,
            stream_budget: Budget::of_process(),
            core: master_core::Config::new(MasterInfo::default(), Epoch::default()),
        }
    }

    /// `master@<ip>:<port>`.
    pub fn pid(&self) -> String {
        format!("master@{}:{}", self.ip, self.port)
    }

    /// Returns the `MasterInfo` that this master announces during one leadership.
    pub fn info(&self, id: &MasterId) -> MasterInfo {
        let ip = match self.ip {
            // Compat: Mesos reads the network-order bytes as a little-endian integer, so 127.0.0.1 is 16777343.
            IpAddr::V4(ip) => u32::from_le_bytes(ip.octets()),
            IpAddr::V6(_) => 0,
        };
        let capability = |r#type: master_info::capability::Type| master_info::Capability {
            r#type: Some(r#type.into()),
        };
        MasterInfo {
            id: id.to_string(),
            ip,
            port: self.port.into(),
            pid: Some(self.pid()),
            hostname: Some(self.hostname.clone()),
            version: Some(MESOS_VERSION.to_owned()),
            address: Some(pb::Address {
                hostname: Some(self.hostname.clone()),
                ip: Some(self.ip.to_string()),
                port: self.port.into(),
            }),
            // List only implemented capabilities, because frameworks and tools rely on this list.
            capabilities: vec![
                capability(master_info::capability::Type::AgentUpdate),
                capability(master_info::capability::Type::AgentDraining),
                capability(master_info::capability::Type::QuotaV2),
            ],
            domain: self.core.master.domain.clone(),
        }
    }

    /// Returns the core's settings for one leadership.
    pub fn core(&self, id: &MasterId, epoch: Epoch) -> master_core::Config {
        master_core::Config { master: self.info(id), epoch, ..self.core.clone() }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn master_info_encodes_the_ip_address_as_mesos_does() {
        let ip = "127.0.0.1".parse().unwrap();
        let config = MasterConfig::new(ip, 5050, "master1".to_owned(), Build::default());
        let info = config.info(&"m".into());
        assert_eq!((info.ip, info.pid()), (16_777_343, "master@127.0.0.1:5050"));
        let json = serde_json::to_value(&info).unwrap();
        assert_eq!(json["address"]["ip"], "127.0.0.1");
        assert_eq!(
            json["capabilities"],
            serde_json::json!([{"type": "AGENT_UPDATE"}, {"type": "AGENT_DRAINING"}, {"type": "QUOTA_V2"}])
        );
    }
}
