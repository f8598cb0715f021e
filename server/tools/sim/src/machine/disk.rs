//! The disk with a machine's volumes, which outlives the agent's journal. What the data is, `invariants::data` knows.

use std::collections::BTreeMap;

use agent_core::description::Description;
use agent_core::errand::Inspect;
use agent_core::{Agent, Command};
use model::copying::{Findings, Note, OnDisk, Place};

use crate::bug::Bug;
use crate::world::World;

/// The folders, by name.
#[derive(Debug, Default)]
pub(crate) struct Disk(BTreeMap<String, Entry>);

#[derive(Debug, Default)]
struct Entry {
    description: Option<Description>,
    note: Option<Note>,
    is_hidden: bool,
}

impl Disk {
    /// Takes away the folders that exist now, as a disk that is not mounted does, or brings them back.
    pub(crate) fn hide(&mut self, is_hidden: bool) {
        self.0.values_mut().for_each(|it| it.is_hidden = is_hidden);
    }

    pub(crate) fn hides_any(&self) -> bool {
        self.0.values().any(|it| it.is_hidden)
    }

    pub(crate) fn hides(&self, path: &str) -> bool {
        self.entry(path).is_some_and(|it| it.is_hidden)
    }

    /// That of the folder at `path`, or without one, all.
    pub(crate) fn notes_of(&self, path: Option<&String>) -> impl Iterator<Item = &Note> {
        let all = self.0.iter().filter(move |(name, _)| path.is_none_or(|it| it.ends_with(*name)));
        all.filter_map(|(_, it)| it.note.as_ref())
    }

    fn entry(&self, path: &str) -> Option<&Entry> {
        self.0.get(path.rsplit('/').next()?)
    }

    pub(super) fn delete(&mut self, name: &str) {
        self.0.remove(name);
    }

    pub(super) fn describe(&mut self, core: &Agent) {
        let holdings = core.snapshot().holdings;
        let live = holdings.descriptions().map(|(folder, it)| (folder, Some(it)));
        for (folder, description) in live.chain(holdings.kept.keys().map(|it| (it, None))) {
            self.0.entry(folder.name().to_owned()).or_default().description = description;
        }
    }

    pub(super) fn offer_to(&self, core: &mut Agent) {
        let holdings = core.snapshot().holdings;
        let known = Vec::from_iter(
            holdings.folders.values().chain(holdings.kept.keys()).map(|it| it.name()),
        );
        for (name, entry) in
            self.0.iter().filter(|(name, it)| !it.is_hidden && !known.contains(&name.as_str()))
        {
            if let Some(description) = &entry.description {
                core.adopt(None, name, description).expect("the machine has not shrunk");
            }
        }
    }
}

impl World {
    pub(super) fn inspect(&mut self, machine: usize, order: Inspect) {
        let Inspect { framework, inspection, volumes } = order;
        let writes =
            inspection.writes.iter().filter(|_| self.options.bug != Some(Bug::NotesNotWritten));
        let volumes = volumes.into_iter().map(|(folder, volume)| {
            let entry = self.machines[machine].disk.0.entry(folder.name().to_owned()).or_default();
            if entry.is_hidden {
                return OnDisk { is_missing: true, ..volume };
            }
            let write = writes
                .clone()
                .find(|it| it.volume == volume.id && it.replaces(entry.note.as_ref()));
            entry.note = write.map(|it| it.note.clone()).or(entry.note.take());
            OnDisk { note: entry.note.clone(), ..volume }
        });
        let (volumes, place) = (volumes.collect(), Place::Agent(machine.to_string()));
        let held = self.repositories.keys().filter(|(at, _)| *at == place);
        let repositories = held.map(|(_, name)| name.clone()).collect();
        let fitness = Some(model::copying::Fitness::default());
        let findings = Findings {
            id: inspection.id,
            volumes,
            repositories,
            place,
            has_streams: true,
            fitness,
        };
        self.enqueue_for_agent(machine, Command::Inspected(framework, findings));
    }
}
