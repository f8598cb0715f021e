//! What the agents report about writable folders: which named volumes are unwritten, and which folders have yet to become
//! volumes.
//!
//! The first is stored, because it decides whether an app may move away from a lost agent. The second matters only for
//! agents that can report it again.

use std::collections::{BTreeMap, BTreeSet};

use model::content::messages::{Copies, Seeded, Writes};
use model::{AgentId, VolumeId};

use super::Content;
use crate::records::{Path, Unwritten};
use crate::{Context, Event};

impl Content {
    /// Forgets which volumes `agent` has reported as unwritten.
    pub fn forget_unwritten(&mut self, cx: &mut Context, agent: &AgentId) {
        if self.snapshot.unwritten.remove(agent).is_some() {
            cx.persist(Path::Unwritten(agent.clone()).delete());
        }
    }

    /// Drops the records of another restore generation. They are from a backup, and the volumes may have been written since.
    pub(super) fn restore_unwritten(
        &mut self,
        cx: &mut Context,
        records: BTreeMap<AgentId, (u64, BTreeSet<VolumeId>)>,
    ) {
        for (agent, (generation, volumes)) in records {
            if generation == self.restore_generation {
                self.snapshot.unwritten.insert(agent, volumes);
            } else {
                cx.persist(Path::Unwritten(agent).delete());
            }
        }
    }

    /// Stores which of the reported `volumes` have no writes.
    pub(super) fn record_unwritten(
        &mut self,
        cx: &mut Context,
        agent: &AgentId,
        volumes: Vec<Seeded>,
    ) {
        let is_relevant = !volumes.is_empty() || self.snapshot.has_unwritten(agent);
        let unwritten = volumes.iter().filter(|volume| volume.state != Writes::Some);
        let unwritten = BTreeSet::from_iter(unwritten.map(|volume| volume.id.clone()));
        if unwritten.is_empty() {
            self.forget_unwritten(cx, agent);
        } else if self.snapshot.unwritten.get(agent) != Some(&unwritten) {
            let record = Unwritten { era: self.restore_generation, volumes: unwritten.clone() };
            cx.persist(Path::Unwritten(agent.clone()).put(record));
            self.snapshot.unwritten.insert(agent.clone(), unwritten);
        }
        if is_relevant {
            cx.emit(Event::Seeded(agent.clone(), volumes));
        }
    }

    /// Replaces what is known of the folders on `agent` that have yet to become volumes.
    pub(super) fn record_folders(
        &mut self,
        cx: &mut Context,
        agent: &AgentId,
        reported: Vec<Copies>,
    ) {
        let Some(apps) = self.agents.folder_apps_mut(agent) else { return };
        let by_app = &mut self.snapshot.copies;
        let known = apps.iter().filter_map(|app| by_app.get(app)?.get(agent));
        if known.eq(&reported) {
            return;
        }
        for app in apps.drain(..) {
            if let Some(by_agent) = by_app.get_mut(&app)
                && by_agent.remove(agent).is_some()
                && by_agent.is_empty()
            {
                by_app.remove(&app);
            }
        }
        for folders in reported {
            apps.push(folders.app.clone());
            by_app.entry(folders.app.clone()).or_default().insert(agent.clone(), folders);
        }
        cx.emit(Event::CopiesReported);
    }
}
