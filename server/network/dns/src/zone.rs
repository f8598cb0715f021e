//! All DNS records of the domain. Cloning the zone is O(1), and applying an update takes time proportional to the size
//! of that update.
//!
//! Invariant: a master failover does not remove any names. A new leader learns of tasks only when their agents
//! re-register. So while the new leader is waiting for an agent, the zone keeps that agent's existing records.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, Ipv4Addr};
use std::sync::Arc;

use imbl::{OrdMap, OrdSet};
use wire::directory::{Entry, Key, Update};

use super::Domain;
use super::names::{Data, NAME_SERVER, Records};

#[derive(Debug, Clone)]
pub(super) struct Zone {
    domain: Domain,
    entries: OrdMap<Key, Arc<Entry>>,
    /// Entries that were received on an earlier connection to a master, and have not yet been received again on the
    /// current connection.
    unconfirmed: OrdSet<Key>,
    /// The DNS records of masters and schedulers. To build these records, the host names of the masters and schedulers
    /// must first be resolved.
    hosts: Arc<BTreeSet<(String, Data)>>,
    /// Reference count of each record. Names are stored with reversed labels, so subdomains sort after their parent.
    records: OrdMap<(String, Data), usize>,
    serial: u32,
}

impl Zone {
    pub(super) fn new(domain: Domain, own_ip: IpAddr) -> Self {
        let mut own = Records::new(&domain);
        own.addresses(NAME_SERVER, &[own_ip]);
        let own = own.all;
        let (entries, unconfirmed, hosts, records) = Default::default();
        let mut zone = Self { domain, entries, unconfirmed, hosts, records, serial: 0 };
        zone.replace_records(&BTreeSet::new(), &own, 0);
        zone
    }

    /// Applies a line of the leader's stream. `now` is in seconds since 1970.
    pub(super) fn apply(&mut self, update: &Update, now: u32) {
        if update.is_first {
            self.unconfirmed = self.entries.keys().cloned().collect();
        }
        // Only the last change of each entry counts.
        let changes: BTreeMap<_, _> = update.changes.iter().map(|(key, new)| (key, new)).collect();
        for (key, entry) in changes {
            self.set(key, entry.as_ref(), now);
        }
        let awaited: BTreeSet<_> = update.awaited_agents.iter().collect();
        for key in &self.unconfirmed.clone() {
            let is_awaited = match (key, self.entries.get(key).map(Arc::as_ref)) {
                (Key::Agent(id), _) => awaited.contains(id),
                (_, Some(Entry::Task(task))) => awaited.contains(&task.agent_id),
                _ => false,
            };
            if !is_awaited {
                self.set(key, None, now);
            }
        }
    }

    /// Replaces the records of masters and schedulers.
    pub(super) fn set_hosts(&mut self, hosts: BTreeSet<(String, Data)>, now: u32) {
        self.replace_records(&Arc::clone(&self.hosts), &hosts, now);
        self.hosts = Arc::new(hosts);
    }

    fn set(&mut self, key: &Key, new: Option<&Entry>, now: u32) {
        self.unconfirmed.remove(key);
        let old = self.entries.get(key).map(Arc::as_ref);
        if old == new {
            return;
        }
        let [before, after] = [old, new]
            .map(|entry| entry.map(|it| Records::of(it, &self.domain).all).unwrap_or_default());
        self.replace_records(&before, &after, now);
        match new {
            Some(entry) => self.entries.insert(key.clone(), Arc::new(entry.clone())),
            None => self.entries.remove(key),
        };
    }

    fn replace_records(
        &mut self,
        old: &BTreeSet<(String, Data)>,
        new: &BTreeSet<(String, Data)>,
        now: u32,
    ) {
        for (name, data) in old.difference(new) {
            let key = (reversed(name), data.clone());
            if let Some(count @ 2..) = self.records.remove(&key) {
                self.records.insert(key, count - 1);
            }
        }
        for (name, data) in new.difference(old) {
            *self.records.entry((reversed(name), data.clone())).or_insert(0) += 1;
        }
        if old != new {
            self.serial = self.serial.max(now);
        }
    }

    /// Whether data has ever been received from a master. Until then, the server cannot know which names exist.
    pub(super) fn is_loaded(&self) -> bool {
        !self.entries.is_empty()
    }

    pub(super) fn leader(&self) -> Option<IpAddr> {
        let Entry::Leader(address) = **self.entries.get(&Key::Leader)? else { return None };
        Some(address.ip())
    }

    /// The zone's serial number: the time at which the records last changed.
    pub(super) fn serial(&self) -> u32 {
        self.serial
    }

    /// The records of a name.
    pub(super) fn find(&self, name: &str) -> Vec<&Data> {
        let name = reversed(name);
        let found = self.starting_at(name.clone()).take_while(|(found, _)| *found == name);
        found.map(|(_, data)| data).collect()
    }

    /// Whether `name` or any of its subdomains has records.
    pub(super) fn has(&self, name: &str) -> bool {
        let name = reversed(name);
        self.starting_at(name.clone()).next().is_some_and(|(found, _)| found.starts_with(&name))
    }

    fn starting_at(&self, reversed: String) -> impl Iterator<Item = &(String, Data)> {
        let lowest = Data::Address(Ipv4Addr::UNSPECIFIED.into());
        self.records.range((reversed, lowest)..).map(|(record, _)| record)
    }

    pub(super) fn records(&self) -> impl Iterator<Item = (String, &Data)> {
        self.records.keys().map(|(name, data)| (reversed(name), data))
    }

    /// The id, name and host name of each framework.
    pub(super) fn frameworks(&self) -> impl Iterator<Item = (&str, &str, &str)> {
        let entries = self.entries.range(Key::Framework(String::new())..);
        entries.map_while(|(key, entry)| match (key, &**entry) {
            (Key::Framework(id), Entry::Framework { name, hostname }) => {
                Some((id.as_str(), name.as_str(), hostname.as_str()))
            }
            _ => None,
        })
    }

    pub(super) fn tasks_of(&self, framework: &str) -> impl Iterator<Item = &Entry> {
        let entries = self.entries.range(Key::Task(framework.to_owned(), String::new())..);
        entries.map_while(move |(key, entry)| {
            matches!(key, Key::Task(id, _) if id == framework).then_some(&**entry)
        })
    }
}

/// Reverses the labels of a name: `nginx.marathon.mesos.` becomes `mesos.marathon.nginx.`.
fn reversed(name: &str) -> String {
    name.rsplit_terminator('.').flat_map(|label| [label, "."]).collect()
}
