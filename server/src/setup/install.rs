//! Makes the keys of a machine's new nodes, and puts what the cluster answers onto its disk.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::net::IpAddr;

use anyhow::{Context as _, Result, anyhow};
use host::cluster_secret::ClusterSecret;
use host::durable::PRIVATE;
use host::private;
use net::joining::{holder, node_token};
use net::tls::authority::{AUTHORITY_KEY_FILE, HOLDER_FILE};
use net::tls::request::NewKey;
use net::tls::{AUTHORITY_FILE, CERTIFICATE_FILE, KEY_FILE};
use wire::machines::{Admission, Application, NodeName, Service};
use wire::members::MasterList;

use super::Wishes;
use super::journal::{Journal, write};
use super::machine::Machine;
use super::settings::{CLUSTER_SECRET, Files, MASTERS, Plan, masters_setting, zookeeper_url};
use crate::nodes::address::{System as _, ThisMachine};

/// The plan for adding `services`, as far as this machine decides it.
pub(super) fn plan(
    machine: &Machine,
    address: IpAddr,
    services: &BTreeSet<Service>,
    wishes: &Wishes,
) -> Result<Plan> {
    holder(Service::Master, address, &wishes.names)
        .map_err(|problem| anyhow!("--name: {problem}"))?;
    let own_name = ThisMachine
        .own_name()
        .filter(|name| holder(Service::Master, address, std::slice::from_ref(name)).is_ok());
    let work_dirs = services.iter().map(|it| Ok((*it, machine.profile(*it)?.work_dir)));
    let has_master = machine
        .master()
        .is_ok_and(|it| coordination::stored_node(&it.flags.mesos.work_dir).is_some());
    Ok(Plan {
        address,
        is_confined: wishes.ip.is_some() || address.is_loopback(),
        is_zookeeper_open: wishes.open_zookeeper,
        services: work_dirs.collect::<Result<_>>()?,
        hosts: wishes.names.iter().cloned().chain(own_name).collect(),
        has_executor_variables: machine
            .agent()
            .is_ok_and(|it| it.flags.executor_environment_variables.is_some()),
        further: Files::new(),
        keeps_list: has_master,
    })
}

/// Leads the services of this machine to the masters in `list`, if they know none of them. That is so after the masters
/// have been restored at other addresses. Returns the services that have to be restarted for it.
pub(super) async fn follow_masters(
    machine: &Machine,
    journal: &mut Journal,
    list: &MasterList,
) -> Result<BTreeSet<Service>> {
    let (new, mut lost) = (list.on_port(list.port), machine.joined());
    lost.retain(|service| {
        let known = machine.node(*service).masters().map(|it| it.on_port(it.port));
        *service != Service::Master && known.is_some_and(|it| it.iter().all(|it| !new.contains(it)))
    });
    for service in &lost {
        let setting = masters_setting(*service, list, journal.authority.is_some());
        let files = setting.into_iter().chain([(MASTERS.to_owned(), zookeeper_url(list))]);
        journal.write(machine, &files.collect())?;
        net::masters::remember(machine.node(*service).masters_file(), list.clone()).await?;
    }
    Ok(lost)
}

/// Nodes that have keys, but are not on the disk yet.
pub(super) struct Newcomer {
    pub(super) plan: Plan,
    keys: BTreeMap<Service, NewKey>,
}

impl Newcomer {
    pub(super) fn new(plan: Plan) -> Result<Self> {
        let keys =
            plan.services.keys().map(|it| Ok((*it, NewKey::generate()?))).collect::<Result<_>>()?;
        Ok(Self { plan, keys })
    }

    pub(super) fn application(&self, ports: Vec<u16>) -> Application {
        Application {
            address: self.plan.address,
            name: ThisMachine.own_name().unwrap_or_default(),
            hosts: self.plan.hosts.clone(),
            ports,
            nodes: self.keys.iter().map(|(service, key)| (*service, key.request.clone())).collect(),
        }
    }

    pub(super) async fn install(
        &self,
        machine: &Machine,
        journal: &mut Journal,
        admission: &Admission,
    ) -> Result<()> {
        journal.write(machine, &self.plan.files(admission, machine))?;
        // The master comes last: until its folder is complete, `ekiden init` starts over.
        for (&service, key) in self.keys.iter().rev() {
            let (folder, address) = (machine.node(service), self.plan.address);
            let put =
                |name: &str, text: &str| write(&folder.path().join(name), text.as_bytes(), PRIVATE);
            let given = admission
                .nodes
                .get(&service)
                .with_context(|| format!("the master sent no keys for the {service}"))?;
            fs::create_dir_all(folder.path())?;
            if let Some((authority, certificate)) =
                admission.authority.as_ref().zip(given.certificate.as_ref())
            {
                put(AUTHORITY_FILE, authority)?;
                put(KEY_FILE, &key.key.0)?;
                put(CERTIFICATE_FILE, certificate)?;
            }
            if let (Service::Master, Some(master), Some(work_dir)) =
                (service, &admission.master, &self.plan.services[&service])
            {
                private::master_folder(work_dir)?;
                write(&work_dir.join(CLUSTER_SECRET), &master.cluster_secret.0, PRIVATE)?;
                master.authority_key.iter().try_for_each(|key| put(AUTHORITY_KEY_FILE, &key.0))?;
                let holder =
                    holder(service, address, &self.plan.hosts).map_err(anyhow::Error::msg)?;
                put(HOLDER_FILE, &serde_json::to_string(&holder)?)?;
            }
            net::masters::remember(folder.masters_file(), admission.masters.clone()).await?;
            write(&folder.secret_file(), &given.secret.0, PRIVATE)?;
            let token = node_token(
                NodeName { service, address },
                &ClusterSecret::from_bytes(given.secret.0),
            );
            write(&folder.token_file(), token.as_bytes(), PRIVATE)?;
        }
        Ok(())
    }
}
