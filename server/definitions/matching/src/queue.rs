//! The launch queue: the apps that have instances to launch, and their offer matching statistics.

use std::collections::BTreeMap;
use std::sync::Arc;

use imbl::OrdMap;
use model::{AgentId, AppId, Instant, Timestamp};

pub use crate::RejectReason;
use crate::offer::Offer;

/// An offer that did not fit.
#[derive(Debug, Clone, PartialEq)]
pub struct UnusedOffer {
    /// The offer.
    pub offer: Arc<Offer>,
    /// All the reasons why the offer did not fit. The statistics count only the first reason.
    pub reasons: Vec<RejectReason>,
    /// When the offer was evaluated.
    pub timestamp: Timestamp,
}

/// An app's offer matching statistics since this process became the leader.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct OfferStatistics {
    /// All offers, including those that matched.
    pub processed: u64,
    /// Offers that did not match.
    pub unused: u64,
    /// When an offer was last rejected.
    pub last_unused_at: Option<Timestamp>,
    /// When an offer last matched.
    pub last_used_at: Option<Timestamp>,
    /// The number of rejected offers for each reason. An offer that was rejected for several reasons counts only under
    /// the first reason.
    pub declined: BTreeMap<RejectReason, u64>,
    /// The latest unmatched offer from each agent.
    pub last_unused: OrdMap<AgentId, Arc<UnusedOffer>>,
}

/// One row of the reject summary in `/v2/queue`. The summary treats each reject reason as a filter stage: an offer
/// reaches a stage only if no earlier stage has rejected it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct RejectStep {
    /// The reason.
    pub reason: RejectReason,
    /// Offers rejected at this stage.
    pub declined: u64,
    /// Offers that reached this stage.
    pub processed: u64,
}

impl OfferStatistics {
    /// Counts an offer that was used.
    pub fn matched(&mut self, agent: &AgentId, wall: Timestamp) {
        self.processed += 1;
        self.last_used_at = Some(wall);
        self.last_unused.remove(agent);
    }

    /// Counts an offer that was not used; `reasons` is not empty.
    pub fn rejected(&mut self, unused: UnusedOffer) {
        self.processed += 1;
        self.unused += 1;
        self.last_unused_at = Some(unused.timestamp);
        if let Some(first) = unused.reasons.first() {
            *self.declined.entry(*first).or_default() += 1;
        }
        self.last_unused.insert(unused.offer.agent.clone(), Arc::new(unused));
    }

    /// The reject summary for the latest unmatched offer from each agent.
    pub fn last_offers(&self) -> Vec<RejectStep> {
        let mut declined = BTreeMap::new();
        for unused in self.last_unused.values() {
            if let Some(first) = unused.reasons.first() {
                *declined.entry(*first).or_default() += 1;
            }
        }
        funnel(self.last_unused.len() as u64, &declined)
    }

    /// Counts how many of all processed offers reached each matching stage, and how many were rejected there.
    pub fn launch_attempts(&self) -> Vec<RejectStep> {
        funnel(self.processed, &self.declined)
    }
}

/// Counts how many offers reached each stage of matching, and how many were rejected at that stage. There is one stage
/// for each reject reason.
fn funnel(mut processed: u64, declined: &BTreeMap<RejectReason, u64>) -> Vec<RejectStep> {
    RejectReason::ALL
        .into_iter()
        .map(|reason| {
            let step = RejectStep {
                reason,
                declined: declined.get(&reason).copied().unwrap_or(0),
                processed,
            };
            processed = processed.saturating_sub(step.declined);
            step
        })
        .collect()
}

/// An app with instances that are waiting to be launched or have not reported a status yet.
#[derive(Debug, Clone, PartialEq)]
pub struct QueueEntry {
    /// The app.
    pub app: AppId,
    /// How many instances are waiting for an offer or for their first status update.
    pub count: u32,
    /// When the app entered the queue.
    pub since: Timestamp,
    /// When the back-off ends or ended; `None` if the app has no back-off.
    pub delayed_until: Option<Instant>,
    /// The app's offer matching statistics.
    pub offers: Arc<OfferStatistics>,
}

impl QueueEntry {
    /// Whole seconds of back-off left at `now`.
    pub fn seconds_left(&self, now: Instant) -> u64 {
        self.delayed_until.map_or(0, |until| until.duration_since(now).as_secs())
    }

    /// Whether there is no back-off, or it ended at least one second ago.
    pub fn is_overdue(&self, now: Instant) -> bool {
        self.delayed_until.is_none_or(|until| now.duration_since(until).as_secs() >= 1)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_funnel_counts_each_offer_under_its_first_reason() {
        let mut declined = BTreeMap::new();
        declined.insert(RejectReason::UnfulfilledConstraint, 12);
        declined.insert(RejectReason::InsufficientPorts, 1);
        let steps = funnel(15, &declined);
        assert_eq!(steps.len(), 10);
        let seen = |reason| {
            let step = steps.iter().find(|step| step.reason == reason).unwrap();
            (step.declined, step.processed)
        };
        assert_eq!(seen(RejectReason::UnfulfilledRole), (0, 15));
        assert_eq!(seen(RejectReason::UnfulfilledConstraint), (12, 15));
        assert_eq!(seen(RejectReason::InsufficientPorts), (1, 3));
        assert_eq!(seen(RejectReason::DeclinedScarceResources), (0, 2));
    }

    #[test]
    fn a_delay_is_overdue_one_second_after_its_end() {
        let entry = QueueEntry {
            app: AppId::parse("/a").unwrap(),
            count: 1,
            since: Timestamp::from_millis(0),
            delayed_until: Some(Instant::from_secs(10)),
            offers: Arc::default(),
        };
        assert_eq!(entry.seconds_left(Instant::from_millis(7_500)), 2);
        assert!(!entry.is_overdue(Instant::from_millis(10_999)));
        assert!(entry.is_overdue(Instant::from_secs(11)));
        assert_eq!(entry.seconds_left(Instant::from_secs(11)), 0);
    }
}
