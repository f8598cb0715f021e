//! The policy for one app: load ÷ target, rounded up, within the bounds.
//!
//! It rises on the latest load, and falls to what the highest load of the whole delay needs. The number follows from the
//! total load and not from the number before, so steps never compound.
//!
//! Invariant: a time without whole figures counts as a time of the highest load.

use std::collections::VecDeque;
use std::mem::discriminant;
use std::time::Duration;

use marathon_core::run_spec::Autoscale;
use model::Instant;
use wire::scaling::{Hindrance, Reason};

use super::load::Load;

/// A load may exceed the target by so many percent before instances are added.
const TOLERANCE: u64 = 10;
/// The load of a time that nobody has seen in full.
const UNKNOWN: u64 = u64::MAX;
/// A load is taken to last until the next look, unless that comes later than this.
const LONGEST_GAP: Duration = Duration::from_secs(60);
/// A hindrance begins and ends once that has lasted for the app's delay, but within these limits.
const PATIENCE: [Duration; 2] = [Duration::from_secs(10), Duration::from_secs(60)];

/// An app at one moment.
#[derive(Debug, Clone)]
pub(super) struct Situation<'a> {
    pub(super) rule: Autoscale,
    /// How many it should have; within the bounds.
    pub(super) instances: u32,
    /// Whether some of them wait for a place. More would only wait too.
    pub(super) is_waiting: bool,
    pub(super) load: Load,
    /// What is known to hinder it.
    pub(super) hindrance: Option<&'a Hindrance>,
}

#[derive(Debug, Clone, PartialEq)]
pub(super) struct Decision {
    /// The new number, and why.
    pub(super) step: Option<(u32, Reason)>,
    pub(super) hindrance: Option<Hindrance>,
}

/// What is remembered of one app.
#[derive(Debug, Default)]
pub(super) struct Watch {
    /// The time of the last look, with the rule and the number after it.
    last: Option<(Instant, Autoscale, u32)>,
    /// The loads of the delay that no later one has reached, each with its end. So the first is the highest.
    peaks: VecDeque<(Instant, u64)>,
    /// What would replace the known hindrance, and since when.
    pending: Option<(Option<Hindrance>, Instant)>,
}

impl Watch {
    pub(super) fn was_seen_at(&self, now: Instant) -> bool {
        self.last.is_some_and(|(at, ..)| at == now)
    }

    pub(super) fn decide(&mut self, now: Instant, situation: &Situation<'_>) -> Decision {
        let &Situation { rule, instances, is_waiting, ref load, .. } = situation;
        let peak = self.note(now, situation);
        let capacity = u64::from(instances) * u64::from(rule.target) * 1_000;
        let is_short = load.total > capacity + capacity * TOLERANCE / 100;
        let wish = |total| rule.bound(needed(rule, total).max(1));
        let basis = if is_short {
            (instances < rule.max && !is_waiting).then_some(load.total)
        } else {
            Some(peak).filter(|it| *it != UNKNOWN && wish(*it) < instances)
        };
        let step = basis.map(|total| (wish(total), reason(rule, total, instances)));
        self.last = Some((now, rule, step.map_or(instances, |(to, _)| to)));
        let held =
            (is_short && instances == rule.max).then(|| Hindrance::Needs(needed(rule, load.total)));
        Decision {
            step,
            hindrance: self.settle(now, situation, held.or_else(|| load.lack.clone())),
        }
    }

    /// Adds the present load, and returns the highest of the delay.
    fn note(
        &mut self,
        now: Instant,
        Situation { rule, instances, load, .. }: &Situation<'_>,
    ) -> u64 {
        // A number that somebody else has set holds for a full delay too.
        let goes_on = self.last.is_some_and(|(at, seen, number)| {
            (seen, number) == (*rule, *instances) && now <= at + LONGEST_GAP
        });
        match self.peaks.back_mut().filter(|_| goes_on) {
            Some((end, _)) => *end = now,
            None => (self.peaks, self.pending) = ([(now, UNKNOWN)].into(), None),
        }
        let total = if load.is_partial { UNKNOWN } else { load.total };
        while self.peaks.pop_back_if(|(_, lower)| *lower <= total).is_some() {}
        while self.peaks.pop_front_if(|(end, _)| *end + rule.delay <= now).is_some() {}
        self.peaks.push_back((now, total));
        self.peaks.front().map_or(total, |(_, peak)| *peak)
    }

    /// The hindrance to show. A moment of overload, or the seconds after a failover, neither begin nor end one.
    fn settle(
        &mut self,
        now: Instant,
        situation: &Situation<'_>,
        found: Option<Hindrance>,
    ) -> Option<Hindrance> {
        let kind = |it: &Option<Hindrance>| it.as_ref().map(discriminant);
        let pending = self.pending.take().filter(|(it, _)| kind(it) == kind(&found));
        let since = pending.map_or(now, |(_, since)| since);
        let patience = situation.rule.delay.clamp(PATIENCE[0], PATIENCE[1]);
        if found.as_ref() == situation.hindrance || now >= since + patience {
            return found;
        }
        self.pending = Some((found, since));
        situation.hindrance.cloned()
    }
}

fn needed(rule: Autoscale, total: u64) -> u32 {
    u32::try_from(total.div_ceil(u64::from(rule.target) * 1_000)).unwrap_or(u32::MAX)
}

fn reason(Autoscale { metric, target, .. }: Autoscale, total: u64, instances: u32) -> Reason {
    let tenths = total as f64 / 100.0 / f64::from(instances);
    Reason { metric, load: tenths.round() / 10.0, target }
}

#[cfg(test)]
mod tests;
