//! What an agent's errands and its guard do. Data is only counted: a folder's content is the runs that have written to it.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use agent_core::Command;
use agent_core::errand::{Errand, News};
use agent_core::holdings::Folder;
use model::Instant;
use model::copying::{Listed, Order, Outcome, Place, Stored};

use crate::bug::Bug;
use crate::event::{AgentEvent, Event};
use crate::invariants::data::folder_on;
use crate::world::World;

/// How often the guard looks at the clock.
const GUARD_TICK: Duration = Duration::from_millis(200);

/// When the lease on each folder of a machine ends, by the folder's path.
pub(crate) type Leases = BTreeMap<String, Instant>;

pub(crate) fn path_of(machine: usize, folder: &Folder) -> String {
    folder.path(&format!("/machine{machine}"))
}

impl World {
    pub(super) fn begin_errand(&mut self, machine: usize, errand: Arc<Errand>) {
        let (at, incarnation) =
            (self.now + self.random.millis(5, 1_500), self.machines[machine].incarnation);
        self.schedule(at, Event::Agent { machine, incarnation, what: AgentEvent::Errand(errand) });
    }

    /// An errand does all its work at its end. A cancelled one too, as a real one may have by then.
    pub(super) fn end_errand(&mut self, machine: usize, errand: &Errand) {
        let own = errand.folders.first().map(|it| path_of(machine, it)).unwrap_or_default();
        let host_path = errand.job.host_paths.values().next();
        let folder =
            host_path.map_or(own.clone(), |it| folder_on(machine, &it.path.to_string_lossy()));
        let is_taken =
            host_path.is_some() && self.check.data.iter().any(|it| it.has_files(&folder));
        let had_users = self.users_of(machine, &folder).next().is_some();
        let result = match &errand.job.order {
            _ if !self.faults.is_over && self.random.percent(3) => {
                Err("the disk is full".to_owned())
            }
            _ if self.machines[machine].disk.hides(&own) => Err("no such folder".to_owned()),
            Order::Fill { .. } if is_taken => Err("the path has files".to_owned()),
            Order::List { at, .. } => Ok(self.list(&errand.job.repository, at)),
            Order::Import | Order::Export { .. } => Err("this agent has no streams".to_owned()),
            Order::Fingerprint => {
                let of = |it| self.check.copies.fingerprint(&path_of(machine, it));
                let volumes = errand.job.volumes.iter().cloned();
                Ok(Outcome::Fingerprints(volumes.zip(errand.folders.iter().map(of)).collect()))
            }
            Order::Hold => Ok(Outcome::Held(Place::Agent(machine.to_string()))),
            Order::Discard
            | Order::Thin { .. }
            | Order::Check { .. }
            | Order::AwaitIdle
            | Order::Fill { is_final: false, .. } => Ok(Outcome::Done),
            Order::Take { to, .. } => {
                for news in [News::Pausing, News::Resumed { had_users }] {
                    self.enqueue_for_agent(machine, Command::ErrandNews(errand.id, news));
                }
                let copies = to
                    .iter()
                    .map(|place| (place.clone(), self.store(&folder, place, false)))
                    .collect();
                Ok(Outcome::Copied { pause_ms: 1, copies })
            }
            Order::Send { to, after } => {
                if after.is_some() && had_users {
                    self.fail(
                        "copies",
                        format!("the last copy of {folder} is made while it is in use"),
                    );
                }
                let stored = self.store(&folder, to, after.is_some());
                stored.map(|it| Outcome::Copied { pause_ms: 0, copies: vec![(to.clone(), Ok(it))] })
            }
            Order::Fill { from, .. } => match from.iter().find(|(place, _)| self.answers(place)) {
                _ if had_users => {
                    return self.fail("copies", format!("{folder} is filled while it is in use"));
                }
                Some((_, parts)) => {
                    self.check.data.iter_mut().for_each(|it| it.filled(&folder, &parts[0]));
                    self.check.copies.filled(folder, &parts[0]);
                    Ok(Outcome::Done)
                }
                None => Err("no answer".to_owned()),
            },
        };
        result.iter().for_each(|it| self.update_repositories(machine, errand, it));
        self.trace
            .note(self.now, || format!("agent {machine}: {} ends: {result:?}", errand.job.id));
        self.enqueue_for_agent(machine, Command::ErrandNews(errand.id, News::Ended(result)));
    }

    fn list(&self, repository: &str, places: &[Place]) -> Outcome {
        let list = |place: &Place| {
            let found = self.repositories.get(&(place.clone(), repository.to_owned()));
            (
                place.clone(),
                found.filter(|_| self.answers(place)).cloned().ok_or("no answer".to_owned()),
            )
        };
        Outcome::Listed(places.iter().map(list).collect())
    }

    fn update_repositories(&mut self, machine: usize, errand: &Errand, outcome: &Outcome) {
        let key = |place: &Place| (place.clone(), errand.job.repository.clone());
        match (&errand.job.order, outcome) {
            (Order::Take { snapshot, tags, .. }, Outcome::Copied { copies, .. }) => {
                for (place, stored) in
                    copies.iter().filter_map(|(at, it)| Some((at, it.as_ref().ok()?)))
                {
                    let all = self.repositories.entry(key(place)).or_default();
                    all.retain(|it| it.snapshot != *snapshot);
                    all.push(Listed {
                        snapshot: *snapshot,
                        tags: tags.clone(),
                        parts: stored.parts.clone(),
                    });
                }
            }
            (Order::Thin { at, forget, .. }, _) => {
                for place in at {
                    self.repositories
                        .entry(key(place))
                        .or_default()
                        .retain(|it| !forget.contains(&it.parts[0]));
                }
            }
            (Order::Discard, _) => {
                drop(self.repositories.remove(&key(&Place::Agent(machine.to_string()))))
            }
            _ => {}
        }
    }

    fn store(&mut self, folder: &str, place: &Place, is_final: bool) -> Result<Stored, String> {
        if !self.answers(place) {
            return Err("no answer".to_owned());
        }
        let part = self.check.copies.stored(folder, is_final);
        self.check.data.iter_mut().for_each(|it| it.stored(folder, &part, is_final));
        Ok(Stored { parts: vec![part], ..Stored::default() })
    }

    fn answers(&self, place: &Place) -> bool {
        let Place::Agent(machine) = place else { return true };
        machine.parse().is_ok_and(|it: usize| {
            self.machines[it].is_reachable && self.machines[it].agent.is_some()
        })
    }

    pub(super) fn guard(&mut self, machine: usize, folder: Folder, until: Instant) {
        self.machines[machine].leases.insert(path_of(machine, &folder), until);
        self.schedule(until + GUARD_TICK, Event::GuardLooks(machine));
        self.enqueue_for_agent(machine, Command::Guarded(folder, Ok(())));
    }

    /// The guard needs neither the agent nor the engine.
    pub(crate) fn guard_looks(&mut self, machine: usize) {
        if self.options.bug == Some(Bug::LeaseNotGuarded) {
            return;
        }
        let ended = self.machines[machine].leases.iter().filter(|(_, until)| **until <= self.now);
        let users: Vec<_> =
            ended.flat_map(|(folder, _)| self.users_of(machine, folder)).cloned().collect();
        users.iter().for_each(|name| self.end_container(machine, name, 137));
    }

    /// The names of the running containers that have a folder.
    pub(crate) fn users_of<'a>(
        &'a self,
        machine: usize,
        folder: &'a str,
    ) -> impl Iterator<Item = &'a String> {
        let running =
            self.machines[machine].engine.containers.iter().filter(|(_, it)| it.is_running());
        running
            .filter(move |(_, it)| {
                it.spec.volumes.iter().any(|it| folder_on(machine, &it.source) == folder)
            })
            .map(|(name, _)| name)
    }
}
