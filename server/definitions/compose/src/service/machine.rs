//! What keeps a service on a machine: its paths there, and the namespaces of another service.

use std::path::PathBuf;

use run_spec::service::{Need, is_tying, machine_path, overlap};
use serde_json::json;
use wire::marathon::additions::SERVICE;

use super::{Reader, Service, id_of};
use crate::context::Context;
use crate::node::Node;
use crate::order::Services;
use crate::{Kind, Problem, Result};

/// Docker refuses these keys in a container that has no network of its own.
const OF_OWN_NETWORK: [&str; 8] =
    ["dns", "expose", "extra_hosts", "hostname", "links", "mac_address", "networks", "ports"];

/// The members of `machine` that name the service whose namespaces are used.
const SHARED: [&str; 3] = ["networkOf", "pidOf", "ipcOf"];

impl Reader<'_, '_> {
    pub(super) fn share_network(&mut self, mode: &Node) -> Result<()> {
        let name = self.share("network", mode)?;
        for key in OF_OWN_NETWORK {
            if let Some(node) = self.node.at(key)?.filter(|it| it.depth() > 0 || it.text().is_ok())
            {
                return Err(node.place.has(Problem::NetworkOf(name)));
            }
        }
        self.service.task["portDefinitions"] = json!([]);
        // Old and new would listen in one namespace.
        self.service.stops_first = true;
        Ok(())
    }

    /// Uses the `network`, `pid` or `ipc` of `service:NAME`, or of `container:NAME` with the `container_name` of a service.
    /// Returns the name of that service.
    pub(super) fn share(&mut self, namespace: &str, mode: &Node) -> Result<String> {
        let services = self.root.members_at("services")?;
        let (name, _) = match mode.text()?.split_once(':') {
            Some(("service", name)) => {
                *services.iter().find(|it| it.0 == name).ok_or_else(|| {
                    mode.place.has(Problem::Unknown { name: name.to_owned(), list: "services" })
                })?
            }
            Some(("container", name)) => {
                let has_name = |it: &Node| {
                    it.has("container_name")
                        && it.read("container_name", Node::text) == Ok(Some(name))
                };
                let found = services.iter().find(|it| has_name(it.1));
                *found.ok_or_else(|| mode.place.has(Problem::Unsupported))?
            }
            _ => return Err(mode.place.has(Problem::Unsupported)),
        };
        let id = id_of(name);
        // Two other services may be on two machines.
        if self.service.guest_of().is_some_and(|it| it != id) {
            return Err(mode.place.has(Problem::Unsupported));
        }
        // As under Compose, it waits for the other to start, unless `depends_on` asks for more.
        if self.service.kind != Kind::Scheduled
            && !self.node.at("depends_on")?.is_some_and(|it| it.has(name))
        {
            self.service.task[SERVICE]["lifetime"]["dependsOn"][&id] = json!(Need::Started);
        }
        self.service.task[SERVICE]["machine"][format!("{namespace}Of")] = id.into();
        Ok(name.to_owned())
    }
}

impl Service {
    fn guest_of(&self) -> Option<&str> {
        SHARED.iter().find_map(|it| self.task[SERVICE]["machine"][*it].as_str())
    }

    fn is_global(&self) -> bool {
        self.own.get("onEveryAgent").is_some()
    }

    /// Whether the cluster will keep it to one machine.
    fn can_stay(&self) -> bool {
        let spreads = |it: &Vec<String>| matches!(&*it[1], "UNIQUE" | "MAX_PER" | "GROUP_BY");
        !self.is_global() && (self.instances < 2 || !self.constraints.iter().any(spreads))
    }

    fn tying_paths(&self) -> impl Iterator<Item = PathBuf> {
        self.volumes.iter().filter(|_| self.can_stay()).filter_map(|it| {
            machine_path(it["hostPath"].as_str()?).filter(|path| is_tying(path, it["mode"] == "RW"))
        })
    }
}

/// Runs when all services have been read, and before their order is.
pub(crate) fn settle_machines(all: &mut Services, cx: &mut Context<'_>) -> Result<()> {
    let tied = Vec::from_iter(all.values().flat_map(Service::tying_paths));
    let keys = Vec::from_iter(
        all.values().filter(|it| it.can_stay()).map(|it| format!("{}.", it.place.key)),
    );
    cx.warnings.retain(|it| {
        let Problem::OnAgent(path) = &it.problem else { return true };
        let is_tied = machine_path(path).is_some_and(|own| tied.iter().any(|it| overlap(it, &own)));
        !(is_tied && keys.iter().any(|key| it.place.key.starts_with(key)))
    });
    for at in 0..all.len() {
        all[at].task[SERVICE]["machine"]["stays"] = true.into();
        let service = &all[at];
        let Some(name) = service.guest_of() else { continue };
        let unknown = || Problem::Unknown { name: name.to_owned(), list: "services" };
        let other = all.get(name).ok_or_else(|| service.place.has(unknown()))?;
        if other.kind.is_job() || (service.is_global() && !other.is_global()) {
            return Err(service.place.has(Problem::NoNetworkToShare(name.to_owned())));
        }
        let other = other.id.clone();
        all[at].dependencies.insert(other);
    }
    Ok(())
}
