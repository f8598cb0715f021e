//! What the agents say about writable folders: which named volumes are unwritten, and which have yet to become volumes.
//!
//! The first is stored, because it matters when an agent can no longer say it. The second matters only for agents that can.

use std::collections::{BTreeMap, BTreeSet};

use model::content::messages::{Copies, Seeded, Writes};
use model::{AgentId, VolumeId};

use super::Content;
use crate::Context;
use crate::Event;
use crate::records::{Path, Unwritten};

impl Content {
    /// What was recorded in another era is from a backup, and may have been written to since.
    pub(super) fn restore_unwritten(
        &mut self,
        cx: &mut Context,
        all: BTreeMap<AgentId, (u64, BTreeSet<VolumeId>)>,
    ) {
        for (agent, (recorded, volumes)) in all {
            if recorded == self.era {
                self.state.unwritten.insert(agent, volumes);
            } else {
                cx.persist(Path::Unwritten(agent).delete());
            }
        }
    }

    /// None of the volumes that `agent` has reported is of any interest now.
    pub fn forget_unwritten(&mut self, cx: &mut Context, agent: &AgentId) {
        if self.state.unwritten.remove(agent).is_some() {
            cx.persist(Path::Unwritten(agent.clone()).delete());
        }
    }

    pub(super) fn note_volumes(&mut self, cx: &mut Context, agent: &AgentId, volumes: Vec<Seeded>) {
        let is_news = !volumes.is_empty() || self.state.unwritten.contains_key(agent);
        let unwritten = volumes.iter().filter(|it| it.state != Writes::Some);
        let unwritten = BTreeSet::from_iter(unwritten.map(|it| it.id.clone()));
        if unwritten.is_empty() {
            self.forget_unwritten(cx, agent);
        } else if self.state.unwritten.get(agent) != Some(&unwritten) {
            let record = Unwritten { era: self.era, volumes: unwritten.clone() };
            cx.persist(Path::Unwritten(agent.clone()).put(record));
            self.state.unwritten.insert(agent.clone(), unwritten);
        }
        cx.emit_all(is_news.then(|| Event::Seeded(agent.clone(), volumes)));
    }

    pub(super) fn note_copies(&mut self, cx: &mut Context, agent: &AgentId, copies: Vec<Copies>) {
        let (Some(peer), all) = (self.peers.get_mut(agent), &mut self.state.copies) else { return };
        if peer.apps.iter().filter_map(|app| all.get(app)?.get(agent)).eq(&copies) {
            return;
        }
        for app in
            std::mem::replace(&mut peer.apps, copies.iter().map(|it| it.app.clone()).collect())
        {
            if all.get_mut(&app).is_some_and(|it| it.remove(agent).is_some() && it.is_empty()) {
                all.remove(&app);
            }
        }
        for it in copies {
            all.entry(it.app.clone()).or_default().insert(agent.clone(), it);
        }
        cx.emit(Event::CopiesReported);
    }
}
