//! Opens, updates and ends alerts as their concerns come and go.

use std::collections::BTreeMap;
use std::sync::Arc;

use wire::alerts::{Alert, Effect};
use wire::attention::{Cause, Concern, Subject};

use super::findings::{self, Finding, Findings, Sighting};
use super::records::Name;
use super::{Alerts, Book, Entry, PASS_MS, losses};
use crate::attention::failure::has_run;

/// How long a concern must last. It is a little less than a pass, since passes are not exact.
const OPENS_AFTER_MS: u64 = PASS_MS - 1_000;
/// How long it must stay away.
pub(super) const ENDS_AFTER_MS: u64 = 2 * PASS_MS - 1_000;
/// A new leader ends nothing for so long, because it has yet to hear from agents, probes and balancers.
pub(super) const WARM_UP_MS: u64 = 30_000;
/// A concern that comes back within this time continues its alert. By then all masters have the history, too.
pub(super) const KEPT_MS: u64 = 5 * 60_000;
/// How long an alert that has ended waits for a receiver that fails.
pub(super) const OWED_MS: u64 = 24 * 3_600_000;
/// How long a new count or a new detail may stay unstored.
const SAVES_EVERY_MS: u64 = 30_000;

/// More than a machine has apps, and few enough for one record.
const MAX_EFFECTS: usize = 1_000;

/// What a leader remembers between passes.
#[derive(Debug, Default)]
pub(super) struct Tracker {
    /// The latest entry of each key.
    by_key: BTreeMap<String, u64>,
    /// Concerns that have been seen, but not for long enough.
    pending: BTreeMap<String, Alert>,
    /// Since when the concern of an open alert has been away.
    absent: BTreeMap<u64, u64>,
    /// Since when an entry has had details that are not stored.
    changed: BTreeMap<u64, u64>,
    has_looked: bool,
}

impl Tracker {
    pub(super) fn of(book: &Book) -> Self {
        let by_key = book.entries.iter().map(|(id, it)| (it.key.clone(), *id)).collect();
        Self { by_key, ..Self::default() }
    }

    /// Whether the alert has ended, or the latest pass of this leader has found its concern.
    pub(super) fn is_certain(&self, alert: &Alert) -> bool {
        alert.ended_ms.is_some() || (self.has_looked && !self.absent.contains_key(&alert.id))
    }
}

impl Alerts {
    /// Takes in one pass.
    pub fn observe(&mut self, mut sighting: Sighting, now_ms: u64) {
        for concern in &mut sighting.concerns {
            if let Subject::Agent { host, .. } = &concern.subject
                && let Some(open) = self.open(&findings::key_of_machine(host))
            {
                losses::recall(concern, &open.alert);
            }
        }
        self.tracker.has_looked = true;
        let knows_agents = sighting.knows_agents;
        let found = Findings::of(sighting, now_ms);
        self.tracker.pending.retain(|key, _| found.by_key.contains_key(key));
        self.review_absent(&found, knows_agents, now_ms);
        for (key, finding) in found.by_key {
            match self.open(&key).cloned() {
                Some(open) => self.update(&open, finding, now_ms),
                None => self.consider(key, finding, now_ms),
            }
        }
        self.review_mutes(now_ms);
        self.forget_ended(now_ms);
        self.tracker.changed.retain(|id, since| {
            let is_due = now_ms.abs_diff(*since) >= SAVES_EVERY_MS;
            self.unsaved.extend(is_due.then_some(Name::Entry(*id)));
            !self.unsaved.contains(&Name::Entry(*id))
        });
    }

    fn open(&self, key: &str) -> Option<&Arc<Entry>> {
        let latest = self.book.entries.get(self.tracker.by_key.get(key)?);
        latest.filter(|it| it.alert.ended_ms.is_none())
    }

    fn consider(&mut self, key: String, finding: Finding, now_ms: u64) {
        let Some(mut alert) = self.tracker.pending.remove(&key) else {
            self.tracker.pending.insert(key, first_sight(finding, now_ms));
            return;
        };
        merge(&mut alert, finding);
        if now_ms.abs_diff(alert.opened_ms) < OPENS_AFTER_MS {
            self.tracker.pending.insert(key, alert);
        } else if let Some(&id) = self.tracker.by_key.get(&key) {
            self.edit(id, |entry| reopen(entry, alert, now_ms));
        } else {
            let id = self.next_id(now_ms);
            self.tracker.by_key.insert(key.clone(), id);
            let entry = Entry { alert: Alert { id, ..alert }, key, news_ms: now_ms };
            self.book.entries.insert(id, Arc::new(entry));
            self.unsaved.insert(Name::Entry(id));
        }
    }

    fn update(&mut self, before: &Entry, finding: Finding, now_ms: u64) {
        let (id, mut entry) = (before.alert.id, before.clone());
        merge(&mut entry.alert, finding);
        if entry == *before {
            return;
        }
        let is_worse = entry.alert.concern.severity < before.alert.concern.severity;
        // The machine that has the lines may be the next to go.
        let has_first_lines =
            output(&entry.alert.concern).is_some() && output(&before.alert.concern).is_none();
        if is_worse {
            entry.news_ms = now_ms;
        }
        if is_worse || has_first_lines || entry.alert.effects.len() > before.alert.effects.len() {
            self.unsaved.insert(Name::Entry(id));
        }
        self.tracker.changed.entry(id).or_insert(now_ms);
        self.book.entries.insert(id, Arc::new(entry));
    }

    fn review_absent(&mut self, found: &Findings, knows_agents: bool, now_ms: u64) {
        let is_warm = now_ms.abs_diff(self.leads_since_ms) >= WARM_UP_MS;
        let before = std::mem::take(&mut self.tracker.absent);
        for (id, entry) in self.book.entries.clone() {
            let is_there = found.by_key.contains_key(&entry.key)
                || found.folded.contains(&entry.key)
                || (!knows_agents && findings::needs_agents(&entry.alert.concern));
            if is_there || entry.alert.ended_ms.is_some() {
                continue;
            }
            let since = before.get(&id).copied().unwrap_or(now_ms);
            if !is_warm || now_ms.abs_diff(since) < ENDS_AFTER_MS {
                self.tracker.absent.insert(id, since);
                continue;
            }
            self.edit(id, |entry| {
                (entry.alert.ended_ms, entry.news_ms) = (Some(since), now_ms);
                entry.alert.effects.iter_mut().for_each(|it| it.is_over = true);
                if let Cause::AgentLost { apps, .. } = &mut entry.alert.concern.cause {
                    apps.clear();
                }
            });
            self.archive.extend(self.book.entries.get(&id).map(|it| it.alert.clone()));
        }
    }

    fn forget_ended(&mut self, now_ms: u64) {
        for (id, entry) in self.book.entries.clone() {
            let age = entry.alert.ended_ms.map_or(0, |_| now_ms.abs_diff(entry.news_ms));
            if age >= OWED_MS || (age >= KEPT_MS && !self.is_owed(&entry.alert)) {
                self.book.entries.remove(&id);
                self.tracker.by_key.remove(&entry.key);
                self.unsaved.insert(Name::Entry(id));
                self.archive.push(entry.alert.clone());
            }
        }
    }
}

fn first_sight(Finding { concern, mut effects, failures }: Finding, now_ms: u64) -> Alert {
    effects.truncate(MAX_EFFECTS);
    let (count, sent) = (failures.max(1), Vec::new());
    let (ended_ms, muted_until_ms) = (None, None);
    Alert { id: 0, concern, opened_ms: now_ms, ended_ms, count, effects, sent, muted_until_ms }
}

fn reopen(entry: &mut Entry, Alert { concern, effects, count, .. }: Alert, now_ms: u64) {
    merge(&mut entry.alert, Finding { concern, effects, failures: count });
    (entry.alert.ended_ms, entry.news_ms) = (None, now_ms);
}

/// Takes the newer sighting, but keeps the evidence that it lacks.
fn merge(alert: &mut Alert, Finding { mut concern, effects, failures }: Finding) {
    let severity = alert.concern.severity.min(concern.severity);
    if findings::rank(&concern) <= findings::rank(&alert.concern) {
        let old = output(&alert.concern).filter(|_| has_run(&concern.cause)).cloned();
        if let Some(task) = &mut concern.task {
            task.output = task.output.take().or(old);
        }
        let former = std::mem::replace(&mut alert.concern, concern);
        // The master of a machine is missed before its agent is.
        if findings::rank(&former) != findings::rank(&alert.concern) {
            let Concern { subject, cause, .. } = former;
            add_effect(&mut alert.effects, Effect { subject, cause: Some(cause), is_over: true });
        }
    }
    alert.concern.severity = severity;
    alert.count = alert.count.saturating_add(failures);
    alert.effects.iter_mut().for_each(|it| it.is_over = true);
    effects.into_iter().for_each(|it| add_effect(&mut alert.effects, it));
}

fn add_effect(all: &mut Vec<Effect>, effect: Effect) {
    let has_room = all.len() < MAX_EFFECTS;
    match all.iter_mut().find(|it| findings::is_same(&it.subject, &effect.subject)) {
        Some(known) if effect.cause.is_some() => *known = effect,
        Some(_) => {}
        None if has_room => all.push(effect),
        None => {}
    }
}

fn output(concern: &Concern) -> Option<&String> {
    concern.task.as_ref()?.output.as_ref()
}
