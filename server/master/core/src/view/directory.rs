//! Builds the updates for `/ekiden/v1/directory` by comparing two snapshots. The snapshots share their unchanged data
//! in memory, so the comparison skips unchanged tasks.

use std::net::SocketAddr;
use std::sync::Arc;

use imbl::OrdMap;
use imbl::ordmap::DiffItem;
use model::{Ranges, TaskId, TaskState};
use proto::mesos::v1 as pb;
use wire::directory::{self, Entry, Key, Port, Update};

use crate::{Framework, Snapshot, Task};

/// Maximum number of ports listed per task. A task may hold a whole range, and each port becomes several DNS records.
const MAX_PORTS: usize = 256;

/// Returns the changes between two snapshots from the same leader term, or the full directory if `before` is `None`.
pub fn directory(before: Option<&Snapshot>, current: &Snapshot) -> Update {
    let mut changes = Vec::new();
    if before.is_none() {
        let address = current.config.master.address.as_ref();
        changes.push((Key::Leader, address.and_then(socket).map(Entry::Leader)));
    }
    if before.is_none_or(|before| !before.agents.ptr_eq(&current.agents)) {
        let known = before.iter().flat_map(|before| before.agents.keys());
        let gone = known.filter(|id| !current.agents.contains_key(*id));
        changes.extend(gone.map(|id| (Key::Agent(id.to_string()), None)));
        for (id, agent) in &current.agents {
            let old = before.and_then(|before| before.agents.get(id));
            if old.is_none_or(|old| old.address() != agent.address()) {
                changes
                    .push((Key::Agent(id.to_string()), socket(agent.address()).map(Entry::Agent)));
            }
        }
    }
    for old in before.iter().flat_map(|before| before.frameworks.values()) {
        if current.frameworks.get(&old.id).is_none_or(|new| entry(new) != entry(old)) {
            let tasks = old.tasks.keys().map(|id| Key::Task(old.id.to_string(), id.to_string()));
            let keys = tasks.chain([Key::Framework(old.id.to_string())]);
            changes.extend(keys.map(|key| (key, None)));
        }
    }
    for new in current.frameworks.values() {
        let old = before.and_then(|before| before.frameworks.get(&new.id));
        let old = old.filter(|old| entry(old) == entry(new));
        if old.is_none() {
            changes.push((Key::Framework(new.id.to_string()), Some(entry(new))));
        }
        for (id, task) in changed(old.map(|old| &old.tasks), &new.tasks) {
            let entry = task.and_then(|task| running(&task, new, current));
            changes.push((Key::Task(new.id.to_string(), id), entry));
        }
    }
    let awaited_agents = current.recovered_agents.keys().map(ToString::to_string).collect();
    Update { is_first: before.is_none(), changes, awaited_agents }
}

fn changed(
    before: Option<&OrdMap<TaskId, Arc<Task>>>,
    current: &OrdMap<TaskId, Arc<Task>>,
) -> Vec<(String, Option<Arc<Task>>)> {
    let empty = OrdMap::new();
    let changes = before.unwrap_or(&empty).diff(current).map(|item| match item {
        DiffItem::Add(key, value) | DiffItem::Update { new: (key, value), .. } => {
            (key.to_string(), Some(Arc::clone(value)))
        }
        DiffItem::Remove(key, _) => (key.to_string(), None),
    });
    changes.collect()
}

fn socket(address: &pb::Address) -> Option<SocketAddr> {
    Some(SocketAddr::new(address.ip().parse().ok()?, address.port.try_into().ok()?))
}

fn entry(framework: &Framework) -> Entry {
    let info = &framework.info;
    Entry::Framework { name: info.name.clone(), hostname: info.hostname().to_owned() }
}

fn running(task: &Task, framework: &Framework, snapshot: &Snapshot) -> Option<Entry> {
    if task.state != TaskState::Running {
        return None;
    }
    let container = task.statuses.iter().rev().find_map(|status| status.container_status.as_ref());
    let networks = container.into_iter().flat_map(|container| &container.network_infos);
    let addresses = networks.flat_map(|network| &network.ip_addresses);
    let discovery = task.description.discovery.as_ref().filter(|info| !info.name().is_empty());
    let ports = discovery.into_iter().flat_map(|info| &info.ports).flat_map(|ports| &ports.ports);
    let port = |port: &pb::Port| {
        let (name, protocol) = (port.name().to_owned(), port.protocol().to_owned());
        Some(Port { number: port.number.try_into().ok()?, name, protocol })
    };
    // The host ports of a task in a group belong to its executor.
    let is_on_host = |port: &&pb::Port| {
        let mut labels = port.labels.iter().flat_map(|it| &it.labels);
        labels.any(|it| it.key == "network-scope" && it.value() == "host")
    };
    let lent = ports.clone().filter(is_on_host).map(|it| (it.number.into(), it.number.into()));
    let held = Ranges::from_pairs(task.resources.ports().pairs().chain(lent));
    Some(Entry::Task(Box::new(directory::Task {
        id: task.id.to_string(),
        name: task.name().to_owned(),
        framework: framework.info.name.clone(),
        agent_id: task.agent.to_string(),
        agent_ip: socket(snapshot.agents.get(&task.agent)?.address())?.ip(),
        container_ips: addresses.filter_map(|address| address.ip_address().parse().ok()).collect(),
        host_ports: held.iter().take(MAX_PORTS).filter_map(|port| port.try_into().ok()).collect(),
        discovery_name: discovery.map(|info| info.name().to_owned()),
        discovery_ports: ports.take(MAX_PORTS).filter_map(port).collect(),
    })))
}
