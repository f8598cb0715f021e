//! Reads from the repositories which snapshots exist, when the records may be behind.

use std::collections::BTreeSet;
use std::time::Duration;

use model::AgentId;
use model::copying::{Findings, Listed, Order, Outcome, Place};
use wire::volumes::{Activity, Reason};

use crate::copies::{Duty, Holder, Reading, Series, SnapshotRequest, Taken};
use crate::parts::Timer;
use crate::volumes::handlers::SnapshotHandler;
use crate::{Conflict, VolumeSet};

/// The wait before a place that has not answered is tried again.
const RETRY: Duration = Duration::from_secs(60);
/// The wait for an agent that can list.
const POLL: Duration = Duration::from_secs(1);

impl SnapshotHandler<'_> {
    /// Remembers who holds which repository, since a holder may have been chosen after the backup.
    pub(in crate::volumes) fn note_repositories(&mut self, agent: &AgentId, findings: &Findings) {
        for name in findings.repositories.iter().filter(|_| self.resync.was_ever_restored()) {
            let holders = self.copying.found_holders.entry(name.clone()).or_default();
            holders.insert(findings.place.clone(), agent.clone());
        }
    }

    /// A machine that has been set up anew has a new agent at the place of a holder, without its repositories. The records of
    /// a lost volume stay, since the old disk may yet return with the only copy.
    pub(in crate::volumes) fn forget_vanished_copies(
        &mut self,
        agent: &AgentId,
        findings: &Findings,
    ) {
        let place = &findings.place;
        let is_replaced = |it: &Holder| it.agent != *agent && it.place.as_ref() == Some(place);
        let has_vanished = |it: &Series| {
            it.holders.iter().any(is_replaced) && !findings.repositories.contains(&it.id)
        };
        let concerned = self.sets.all().filter(|set| {
            set.copies.series.as_ref().is_some_and(has_vanished)
                && set.is_held()
                && !self.inventory.is_lost(set)
        });
        for set in Vec::from_iter(concerned.cloned()) {
            self.store().change_series(&set, |series| {
                adopt(series, place, Vec::new());
                series.holders.retain(|it| !is_replaced(it));
            });
        }
    }

    /// Returns whether the set has to wait for a listing.
    pub(super) fn begin_due_listing(&mut self, set: &VolumeSet) -> bool {
        let Some(mut series) = set.copies.series.clone() else { return false };
        let is_due = series.awaits_listing
            || (!series.unlisted.is_empty()
                && self.jobs().has_elapsed(&set.label, series.listed_at, RETRY));
        if !is_due || self.resync.is_under_way() {
            return is_due;
        }
        for (place, agent) in self.copying.found_holders.get(&series.id).into_iter().flatten() {
            if series.awaits_listing
                && series.holders.iter().all(|it| it.place.as_ref() != Some(place))
            {
                let (host, duty) =
                    (self.inspections.host_of(agent), Duty::Active { failing_since: None });
                series.holders.push(Holder {
                    agent: agent.clone(),
                    host,
                    place: Some(place.clone()),
                    duty,
                });
                series.unlisted.push(place.clone());
            }
        }
        let is_held =
            |place: &Place| series.holders.iter().any(|it| it.place.as_ref() == Some(place));
        series.unlisted.retain(|it| *it == Place::Offsite || is_held(it));
        (series.reading, series.listed_at) = (Some(Reading::List), self.cx.wall.as_millis());
        self.store().change_copies(set, |it| it.series = Some(series));
        true
    }

    pub(super) fn list_snapshots(&mut self, set: &VolumeSet, series: &Series) {
        let Some(result) = self.ask_for_list(set, series) else { return };
        let failed = |problem: String| {
            series.unlisted.iter().map(|it| (it.clone(), Err(problem.clone()))).collect()
        };
        let answers = match result {
            Ok(Outcome::Listed(answers)) => answers,
            other => failed(other.err().unwrap_or_default()),
        };
        let (mut set, mut problem) = (set.clone(), None);
        let mut series = Series { reading: None, awaits_listing: false, ..series.clone() };
        for (place, answer) in answers {
            match answer {
                Ok(listed) => adopt(&mut series, &place, listed),
                Err(why) if place == Place::Offsite => problem = Some(why),
                Err(why) => {
                    tracing::warn!(
                        "could not list the snapshots of {} in {place}: {why}",
                        set.owner
                    )
                }
            }
        }
        if set.is_held() && series.generation > set.lineage.generation {
            set.disk.conflict.get_or_insert(Conflict::Superseded(Reason::Lost));
        }
        self.store()
            .finish_activity(&set, Activity::Listing, problem, |it| it.series = Some(series));
    }

    /// Any agent can list, so the set's own machine may be lost.
    fn ask_for_list(
        &mut self,
        set: &VolumeSet,
        series: &Series,
    ) -> Option<Result<Outcome, String>> {
        let agents = &self.inspections.agents;
        let (own, others) =
            (agents.get_key_value(&set.agent), agents.iter().filter(|it| *it.0 != set.agent));
        let all = own.filter(|_| !self.inventory.is_lost(set)).into_iter().chain(others).chain(own);
        let mut answering = all.filter(|(id, _)| !self.view().is_fenced(self.cx, id));
        match answering.next().map(|(id, it)| (id.clone(), it.has_answered)) {
            Some((agent, true)) => {
                let order = Order::List { at: series.unlisted.clone(), parts: set.volumes.len() };
                let id = format!("{}/list-{}-{}", series.id, series.listed_at, set.label);
                let (host, job) =
                    (self.inspections.host_of(&agent), super::job(id, &series.id, None, order));
                return self.jobs().run_job(&set.label, (&agent, &host), job);
            }
            Some((agent, false)) => {
                self.inspections.request(self.copying, self.cx.now, &agent, None)
            }
            None if agents.is_empty() => {}
            None => {
                return Some(Err("no agent answers; start one".to_owned()));
            }
        }
        self.cx.timers.arm_by(self.cx.now + POLL, Timer::Copies(set.label.clone()));
        None
    }
}

/// Makes `series` say of `place` exactly what has been found there.
fn adopt(series: &mut Series, place: &Place, listed: Vec<Listed>) {
    let known = BTreeSet::from_iter(series.taken.iter().map(|it| it.request.id));
    series.unlisted.retain(|it| it != place);
    series.unwanted.take(std::slice::from_ref(place));
    series.taken.iter_mut().for_each(|it| it.copies.retain(|(at, _)| at != place));
    for Listed { snapshot: id, tags, parts } in listed {
        if !known.contains(&id) {
            let request =
                SnapshotRequest { id, is_manual: tags.is_manual, ..SnapshotRequest::default() };
            series.taken.push(Taken { request, added_bytes: 0, pause_ms: 0, copies: Vec::new() });
        }
        if let Some(taken) = series.taken.iter_mut().find(|it| it.request.id == id) {
            taken.copies.push((place.clone(), parts));
        }
        if Some(&id) > known.last() {
            series.base = series.base.max(Some(id));
        }
        series.generation = series.generation.max(tags.generation);
        series.last_id = series.last_id.max(id);
    }
    series.taken.retain(|it| !it.copies.is_empty());
    series.taken.sort_by_key(|it| it.request.id);
}
