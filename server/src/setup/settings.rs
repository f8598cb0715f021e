//! Decides what goes into the settings files. No I/O.

use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv4Addr};
use std::path::{Path, PathBuf};

use serde_json::json;
use wire::machines::{Admission, Service};
use wire::members::MasterList;

use super::machine::{Machine, settings_folder};

/// Lets every user's commands verify the masters.
pub(super) const AUTHORITY: &str = "etc/ekiden/ca.pem";
pub(super) const MASTERS: &str = "etc/mesos/zk";
pub(super) const CLUSTER_SECRET: &str = "cluster_secret";

/// The content of files, by their paths below the root.
pub(super) type Files = BTreeMap<String, String>;

/// What has been decided for a machine.
#[derive(Debug, Clone)]
pub(super) struct Plan {
    pub(super) address: IpAddr,
    /// Whether master and agent listen on that address alone.
    pub(super) is_confined: bool,
    pub(super) is_zookeeper_open: bool,
    /// The new services, with their work directories.
    pub(super) services: BTreeMap<Service, Option<PathBuf>>,
    /// Whether the agent's settings already give variables to executors.
    pub(super) has_executor_variables: bool,
    /// Further names for a master's certificate.
    pub(super) hosts: Vec<String>,
    /// Other settings, such as those that a new master takes over.
    pub(super) further: Files,
    /// Whether the list of masters names another ZooKeeper, or serves a master that is here already.
    pub(super) keeps_list: bool,
}

impl Plan {
    /// Where a closed ZooKeeper listens.
    pub(super) fn loopback(&self) -> IpAddr {
        if self.address.is_loopback() { self.address } else { Ipv4Addr::LOCALHOST.into() }
    }

    pub(super) fn files(&self, admission: &Admission, machine: &Machine) -> Files {
        let mut files = self.further.clone();
        if !self.keeps_list {
            files.insert(MASTERS.to_owned(), zookeeper_url(&admission.masters));
        }
        let has_tls = admission.authority.is_some();
        files.extend(
            self.services.keys().filter_map(|it| masters_setting(*it, &admission.masters, has_tls)),
        );
        files.extend(
            admission.authority.as_ref().map(|it| (AUTHORITY.to_owned(), it.trim_end().to_owned())),
        );
        if admission.authority.is_some()
            && self.services.contains_key(&Service::Agent)
            && !self.has_executor_variables
        {
            // Without these, a custom executor such as Spark's would call its agent in plain text.
            let variables = json!({"LIBPROCESS_SSL_ENABLED": "true", "LIBPROCESS_SSL_CA_FILE": machine.root.join(AUTHORITY).to_string_lossy()});
            let file =
                format!("{}/executor_environment_variables", settings_folder(Service::Agent));
            files.insert(file, variables.to_string());
        }
        for (service, work_dir) in &self.services {
            let flags =
                self.flags(*service, work_dir.as_deref(), admission, machine.node(*service).path());
            let folder = settings_folder(*service);
            files.extend(
                flags
                    .into_iter()
                    .filter_map(|(name, value)| Some((format!("{folder}/{name}"), value?))),
            );
        }
        files
    }

    fn flags(
        &self,
        service: Service,
        work_dir: Option<&Path>,
        admission: &Admission,
        node: &Path,
    ) -> Vec<(&'static str, Option<String>)> {
        let text = |path: &Path| path.display().to_string();
        let address = self.address.to_string();
        let has_tls = admission.authority.is_some();
        // Other programs often have ports 53 and 80 on the machine's other addresses.
        let is_confined = self.is_confined || matches!(service, Service::Lb | Service::Dns);
        let mut flags = vec![
            ("node_dir", Some(text(node))),
            ("ssl_dir", has_tls.then(|| text(node))),
            ("work_dir", work_dir.map(text)),
            ("ip", is_confined.then(|| address.clone())),
        ];
        match service {
            Service::Master => flags.extend([
                ("hostname", Some(address)),
                ("myid", admission.master.as_ref().map(|it| it.number.to_string())),
                ("cluster_secret_file", work_dir.map(|it| text(&it.join(CLUSTER_SECRET)))),
                ("client_ip", (!self.is_zookeeper_open).then(|| self.loopback().to_string())),
            ]),
            Service::Agent => flags.push(("hostname", Some(address))),
            Service::Lb | Service::Dns => {}
        }
        flags
    }
}

pub(super) fn zookeeper_url(list: &MasterList) -> String {
    format!("zk://{}/mesos", list.on_port(2181).join(","))
}

/// The file that tells `service` where the masters are, and its content.
pub(super) fn masters_setting(
    service: Service,
    list: &MasterList,
    has_tls: bool,
) -> Option<(String, String)> {
    let (flag, value) = match service {
        Service::Master => return None,
        Service::Agent | Service::Dns => ("master", list.on_port(list.port)),
        Service::Lb => {
            let scheme = if has_tls { "https" } else { "http" };
            (
                "marathon",
                list.on_port(list.http_port).iter().map(|it| format!("{scheme}://{it}")).collect(),
            )
        }
    };
    Some((format!("{}/{flag}", settings_folder(service)), value.join(",")))
}
