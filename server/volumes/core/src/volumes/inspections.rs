//! Keeps a description beside each volume, and asks the agents what is on their disks.
//!
//! **Invariant:** an instance starts on a set only after an inspection that began when it was waiting already. If the set
//! has replaced another, the disk of that one has been told so too, unless its agent does not answer.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use model::copying::{Findings, Fitness, Inspection, Note, NoteWrite, Place, Room, Stamp};
use model::{AgentId, InstanceId, Instant};

use super::disk_reports::is_new_name;
use crate::disk::Description;
use crate::parts::Timer;
use crate::volumes::copying::Copying;
use crate::volumes::handlers::{CopyHandler, DiskHandler, View};
use crate::{Attachment, Context, Event, VolumeSet};

/// How often the disks of an agent with volumes or automatic snapshots are looked at.
const INTERVAL: Duration = Duration::from_secs(30);
/// The same while an operator may be repairing one, or snapshots have to make room.
const SHORT_INTERVAL: Duration = Duration::from_secs(2);
/// The same while it makes a named volume.
const NEW_INTERVAL: Duration = Duration::from_millis(200);
/// What each set adds to the time between two renewals of a description, so that the masters' writes stay few.
const RENEWAL_PER_SET: Duration = Duration::from_millis(300);
/// How long a launch waits for an agent that does not have the set, or that never answers, as Apache's do.
const LAUNCH_TIMEOUT: Duration = Duration::from_secs(10);

#[derive(Debug, Default)]
pub(super) struct Inspections {
    /// The agents that the master lists.
    pub(super) agents: BTreeMap<AgentId, Inspected>,
    /// Whether the master has listed all.
    pub(super) is_complete: bool,
    /// The sets whose waiting instances may not start yet.
    pub(super) gated: BTreeSet<InstanceId>,
}

#[derive(Debug, Default)]
pub(super) struct Inspected {
    pub(super) host: Arc<str>,
    pub(super) has_answered: bool,
    pub(super) open: Option<Open>,
    fitness: Option<Fitness>,
    /// Whether it is inspected even without volumes.
    is_regular: bool,
    renewal_due: Instant,
}

/// An inspection that has not been answered.
#[derive(Debug, Default)]
pub(super) struct Open {
    /// The sets that wait for it.
    waiting: BTreeSet<InstanceId>,
    /// As it was first sent, with the sets that the agent had by then.
    sent: Option<(Inspection, Vec<InstanceId>)>,
}

impl Inspections {
    pub(super) fn has_answered(&self, agent: &AgentId) -> bool {
        self.agents.get(agent).is_some_and(|it| it.has_answered)
    }

    pub(super) fn fitness(&self, agent: &AgentId) -> Option<&Fitness> {
        self.agents.get(agent)?.fitness.as_ref()
    }

    fn is_awaited_by(&self, set: &VolumeSet) -> bool {
        let open = self.agents.get(&set.agent).and_then(|it| it.open.as_ref());
        open.is_some_and(|it| it.waiting.contains(&set.label))
    }

    pub(super) fn host_of(&self, agent: &AgentId) -> Arc<str> {
        self.agents.get(agent).map(|it| Arc::clone(&it.host)).unwrap_or_default()
    }

    pub(super) fn room_of(&self, agent: &AgentId) -> Room {
        self.fitness(agent).map_or(Room::Ample, |it| it.room)
    }

    /// Asks for an inspection of `agent`. A `waiting` set needs a new one, even if one has been sent already.
    pub(super) fn request(
        &mut self,
        copying: &mut Copying,
        now: Instant,
        agent: &AgentId,
        waiting: Option<&InstanceId>,
    ) {
        let known = self.agents.get_mut(agent);
        let Some(open) = known.map(|it| it.open.get_or_insert_default()) else { return };
        if let Some(label) = waiting {
            open.waiting.insert(label.clone());
            open.sent = None;
            copying.wake(label.clone());
        }
        copying.open_channel(agent, now);
    }

    /// Has `agent` inspected from now on, whether it has volumes or not.
    pub(super) fn request_regularly(
        &mut self,
        copying: &mut Copying,
        now: Instant,
        agent: &AgentId,
    ) {
        let known = self.agents.get_mut(agent);
        if known.is_some_and(|it| !std::mem::replace(&mut it.is_regular, true)) {
            self.request(copying, now, agent, None);
        }
    }
}

impl DiskHandler<'_> {
    /// See [`crate::Volumes::agents_listed`].
    pub(super) fn agents_listed(
        &mut self,
        agents: Vec<(AgentId, Option<Arc<str>>)>,
        is_complete: bool,
    ) {
        let mut silent = Vec::new();
        for (agent, host) in agents {
            match host {
                Some(host) => {
                    self.inspections.agents.entry(agent.clone()).or_default().host = host;
                    self.inspect_new_agent(&agent);
                }
                None => {
                    let known =
                        self.inspections.agents.remove(&agent).filter(|it| !it.has_answered);
                    silent.extend(known.map(|it| (agent.clone(), it.host)));
                    self.inventory.addresses.remove(&agent);
                    self.inventory.obstacles.remove(&agent);
                    for set in self.sets.on(&agent) {
                        self.copying.wake(set.label.clone());
                        self.cx.emit_all(set.owner.instance().map(|(app, _)| Event::Changed(app)));
                    }
                }
            }
        }
        if self.resync.is_under_way() && !silent.is_empty() {
            self.await_agents(silent);
        }
        if !std::mem::replace(&mut self.inspections.is_complete, is_complete) && is_complete {
            self.sets.labels().for_each(|it| self.copying.wake(it.clone()));
        }
    }

    /// Inspects an agent that has appeared, if it may have anything. A mere change of leader asks only those with volumes.
    fn inspect_new_agent(&mut self, agent: &AgentId) {
        let may_bring_any = self.sets.all().next().is_some() || self.resync.was_ever_restored();
        if self.resync.is_under_way() || (self.inspections.is_complete && may_bring_any) {
            self.inspections.request(self.copying, self.cx.now, agent, None);
        }
        self.sets.on(agent).iter().for_each(|it| {
            self.inspections.request(self.copying, self.cx.now, agent, Some(&it.label))
        });
    }

    /// Renews the descriptions of the sets in use too, so that a copy from earlier in the same run shows as outdated.
    pub(super) fn inspect_again(&mut self, agent: &AgentId) {
        self.inspections.request(self.copying, self.cx.now, agent, None);
        let known = self.inspections.agents.get_mut(agent);
        let Some(known) = known.filter(|it| it.has_answered && it.renewal_due <= self.cx.now)
        else {
            return;
        };
        let sets = u32::try_from(self.sets.labels().len()).unwrap_or(u32::MAX);
        known.renewal_due = self.cx.now + INTERVAL.max(RENEWAL_PER_SET * sets);
        for set in self.sets.on(agent) {
            let is_in_use = self.inventory.attachment(&set).is_some_and(Attachment::has_task);
            if is_in_use && set.doubt().is_none() && set.disk.twin.is_none() {
                self.store().renew_description(Arc::unwrap_or_clone(set));
            }
        }
    }

    /// The inspection that belongs in the next request to `agent`.
    pub(super) fn inspection_for(&mut self, agent: &AgentId) -> Option<Inspection> {
        if let Some((sent, _)) = &self.inspections.agents.get(agent)?.open.as_ref()?.sent {
            return Some(sent.clone());
        }
        let mut own = self.sets.on(agent);
        own.retain(|it| it.agent == *agent && it.is_described());
        let writes = own.iter().flat_map(|it| self.writes_for(it)).collect();
        let host_paths = own.iter().filter(|it| it.is_held()).filter_map(|set| {
            let folder = set.folder.as_ref().filter(|it| it.must_exist())?;
            Some((set.volumes.first()?.id.clone(), folder.path.clone()))
        });
        let inspection =
            Inspection { id: self.entropy.next_u64(), writes, host_paths: host_paths.collect() };
        let made = own.iter().filter(|it| it.is_confirmed || it.disk.is_unverified);
        let sent = (inspection.clone(), made.map(|it| it.label.clone()).collect());
        self.inspections.agents.get_mut(agent)?.open.as_mut()?.sent = Some(sent);
        Some(inspection)
    }

    fn writes_for(&self, set: &VolumeSet) -> Vec<NoteWrite> {
        if set.disk.is_frozen() || set.disk.written == set.disk.revision {
            return Vec::new();
        }
        let content = serde_json::json!(self.view().describe(set)).to_string();
        let (note, at_least) = (Note { revision: set.disk.revision, content }, set.disk.written);
        let ids = set.volumes.iter().map(|it| it.id.clone());
        ids.map(|volume| NoteWrite { volume, at_least, note: note.clone() }).collect()
    }

    /// Takes the part of a report that concerns inspections.
    pub(super) fn apply_disk_report(&mut self, agent: &AgentId, findings: &Findings) {
        let Some(known) = self.inspections.agents.get_mut(agent) else { return };

        let is_answered =
            |open: &mut Open| open.sent.as_ref().is_some_and(|(sent, _)| sent.id == findings.id);
        let Some(Open { sent: Some((_, asked)), .. }) = known.open.take_if(is_answered) else {
            return;
        };
        let is_first = !std::mem::replace(&mut known.has_answered, true);
        let is_regular = known.is_regular;
        let room = self.note_fitness(agent, findings.fitness.as_ref());
        if let Place::Agent(address) = &findings.place {
            self.inventory.addresses.insert(agent.clone(), address.clone());
        }
        self.reconcile_disks(agent, &asked, findings);
        if is_first {
            self.snapshots().forget_vanished_copies(agent, findings);
        }
        self.promote_newest_sets();
        self.note_answer(agent);
        let sets = self.sets.on(agent);
        let is_troubled = sets
            .iter()
            .any(|it| it.is_held() && (it.disk.fault.is_some() || it.disk.twin.is_some()));
        if is_regular || !sets.is_empty() {
            let interval = if sets.iter().any(|it| is_new_name(it)) {
                NEW_INTERVAL
            } else if is_troubled || (room == Room::Exhausted && !findings.repositories.is_empty())
            {
                SHORT_INTERVAL
            } else {
                INTERVAL
            };
            self.cx.timers.arm_by(self.cx.now + interval, Timer::Inspection(agent.clone()));
        }
        let labels = sets.iter().map(|it| &it.label).chain(&self.inspections.gated);
        labels.for_each(|it| self.copying.wake(it.clone()));
    }

    /// Returns the room that `agent` has now.
    fn note_fitness(&mut self, agent: &AgentId, fitness: Option<&Fitness>) -> Room {
        let Fitness { obstacle, room } = fitness.cloned().unwrap_or_default();
        if self.inventory.obstacles.get(agent) != obstacle.as_ref() {
            match obstacle {
                Some(obstacle) => self.inventory.obstacles.insert(agent.clone(), obstacle),
                None => self.inventory.obstacles.remove(agent),
            };
        }
        if let Some(known) = self.inspections.agents.get_mut(agent) {
            let before = std::mem::replace(&mut known.fitness, fitness.cloned());
            if known.is_regular && room > before.unwrap_or_default().room {
                self.sets.labels().for_each(|it| self.copying.wake(it.clone()));
            }
        }
        room
    }
}

impl CopyHandler<'_> {
    /// Asks for offers again when a set that has declined them becomes ready.
    pub(super) fn review_gate(&mut self, label: &InstanceId) {
        let awaited = self.sets.get(label).cloned().filter(|it| self.inventory.is_awaited(it));
        if awaited.as_ref().is_some_and(|it| !self.view().is_ready(self.cx, it)) {
            self.inspections.gated.insert(label.clone());
            self.cx.timers.arm_by(self.cx.now + LAUNCH_TIMEOUT, Timer::Copies(label.clone()));
        } else if self.inspections.gated.remove(label) && awaited.is_some() {
            self.cx.want_offers();
        }
    }
}

impl View<'_> {
    fn describe(&self, set: &VolumeSet) -> Description {
        Description {
            framework: self.env.framework.clone(),
            label: set.label.clone(),
            owner: set.owner.clone(),
            role: set.role.clone(),
            volumes: set.volumes.iter().map(|it| (it.id.clone(), it.name.clone())).collect(),
            created_at: set.created_at,
            incarnation: set.incarnation,
            lineage: set.lineage.clone(),
            given_up: set.reason(),
            repository: set.copies.series.as_ref().map(|it| it.id.clone()),
            protection: self.inventory.protection_of(&set.owner),
            folder: set.folder.clone(),
        }
    }

    /// Gives a set that is about to be stored a new revision, if its description changes.
    pub(super) fn revise(&self, set: &mut VolumeSet) {
        let old = self.sets.get(&set.label);
        // A caller's copy may be from before the last change.
        set.disk.revision = set.disk.revision.max(old.map_or(Stamp::ZERO, |it| it.disk.revision));
        let is_decision =
            old.is_some_and(|it| (&it.owner, it.reason()) != (&set.owner, set.reason()));
        set.disk.conflict.take_if(|_| is_decision);
        let has_changed = set.disk.revision == Stamp::ZERO
            || old.is_none_or(|it| {
                it.disk.conflict.is_some() || self.describe(it) != self.describe(set)
            });
        if set.is_described() && (is_decision || (has_changed && !set.disk.is_frozen())) {
            set.disk.revision = self.resync.next(set.disk.revision);
        }
    }

    /// Whether an instance may start on `set` now.
    pub(super) fn is_ready(&self, cx: &Context, set: &VolumeSet) -> bool {
        let is_awaited = |it: &VolumeSet| self.inspections.is_awaited_by(it);
        let may_answer =
            |it: &VolumeSet| self.copying.channels.silence(cx, &it.agent) < LAUNCH_TIMEOUT;
        let replaced = set.lineage.replaces.as_ref().and_then(|it| self.sets.get(it));
        let waits = self.resync.is_under_way()
            || (is_awaited(set) && (set.disk.written != Stamp::ZERO || may_answer(set)))
            || replaced.is_some_and(|it| is_awaited(it) && may_answer(it))
            || self.awaits_lease(set)
            || set.copies.holds_up_sync();
        !waits && set.doubt().is_none()
    }
}
