//! Counters per framework, role and task status reason.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use allocator::Share;
use imbl::OrdMap;
use model::{FrameworkId, Instant, TaskState};
use proto::mesos::v1::offer::operation;
use proto::mesos::v1::scheduler::{Call, Event, call, event};
use proto::mesos::v1::task_status::{Reason, Source};
use proto::mesos::v1::{OfferId, TaskStatus};

use crate::command::StreamId;
use crate::master::Master;

/// Up to this many framework/role pairs, the allocator's metrics are sampled after every batch. Above that, the metrics
/// are sampled once per [`SAMPLE_INTERVAL`].
const FEW_SHARES: usize = 8;
const SAMPLE_INTERVAL: Duration = Duration::from_secs(1);

/// A kind of per-framework counter.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Counted {
    Call(call::Type),
    Event(event::Type),
    Operation(operation::Type),
    Ended(TaskState),
    OffersSent,
    OffersAccepted,
    OffersDeclined,
}

/// What the allocator knows about one framework in one role.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct ShareSample {
    pub(crate) share: Share,
    pub(crate) is_suppressed: bool,
    pub(crate) filters: usize,
}

/// Counters per framework, role and reason. Cloning costs O(1).
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(crate) struct Details {
    /// Counters of the frameworks that have not been removed.
    pub(crate) frameworks: OrdMap<FrameworkId, Arc<BTreeMap<Counted, usize>>>,
    pub(crate) reasons: OrdMap<(TaskState, Source, Reason), u64>,
    pub(crate) shares: Arc<Vec<ShareSample>>,
    next_sample: Option<Instant>,
}

impl Details {
    pub(super) fn add(&mut self, framework: &FrameworkId, counter: Counted, count: usize) {
        let counts = self.frameworks.entry(framework.clone()).or_default();
        *Arc::make_mut(counts).entry(counter).or_default() += count;
    }

    /// Increments the counter for the reason why a task has ended. Does nothing if the status is not terminal or gives
    /// no reason.
    pub(crate) fn count_reason(&mut self, status: &TaskStatus) {
        let state = TaskState::from_number(status.state).filter(|state| state.is_terminal());
        let reason = status.reason.and_then(|reason| Reason::try_from(reason).ok());
        if let (Some(state), Some(reason)) = (state, reason) {
            *self.reasons.entry((state, status.source(), reason)).or_default() += 1;
        }
    }
}

impl Master {
    /// The number of allocation cycles so far. When the driver times a piece of work, it uses this number to tell
    /// whether that work included an allocation cycle.
    pub const fn allocation_runs(&self) -> u64 {
        self.counters.allocation_runs
    }

    /// Counts a scheduler call. Must run before the call is carried out, because accepted and declined offers are
    /// counted only if they are still outstanding.
    pub(crate) fn count_call(&mut self, framework: &FrameworkId, call: &Call) {
        let (offers, counters, kind) = (&self.offers, &mut self.counters, call.r#type());
        let outstanding = |ids: &[OfferId]| {
            let known = ids.iter().filter_map(|id| offers.get(&model::OfferId::named(&id.value)?));
            known.filter(|offer| offer.framework == *framework).count()
        };
        let mut add = |counter, count| counters.details.add(framework, counter, count);
        add(Counted::Call(kind), 1);
        match (kind, &call.accept, &call.decline) {
            (call::Type::Accept, Some(accept), _) => {
                add(Counted::OffersAccepted, outstanding(&accept.offer_ids));
                for operation in &accept.operations {
                    add(Counted::Operation(operation.r#type()), 1);
                }
            }
            (call::Type::Decline, _, Some(decline)) => {
                add(Counted::OffersDeclined, outstanding(&decline.offer_ids));
            }
            (call::Type::ReconcileOperations, ..) => counters.messages_reconcile_operations += 1,
            (call::Type::AcknowledgeOperationStatus, ..) => {
                counters.messages_operation_status_update_acknowledgement += 1;
            }
            _ => {}
        }
    }

    /// Counts an event that is sent to a framework.
    pub(crate) fn count_event(&mut self, stream: &StreamId, event: &Event) {
        let Some(framework) = self.frameworks.by_stream.get(stream) else { return };
        let details = &mut self.counters.details;
        details.add(framework, Counted::Event(event.r#type()), 1);
        if let Some(offers) = &event.offers {
            details.add(framework, Counted::OffersSent, offers.offers.len());
        }
        if event.subscribed.is_some() {
            details.add(framework, Counted::Call(call::Type::Subscribe), 1);
        }
    }

    /// Copies the allocator state that the metrics need, because snapshots do not include the allocator.
    pub(crate) fn sample_shares(&mut self) {
        if self.counters.details.next_sample.is_some_and(|at| self.now < at) {
            return;
        }
        let mut samples = Vec::new();
        for framework in self.frameworks.known.values() {
            for role in framework.roles() {
                let share = Share { framework: framework.id.clone(), role };
                let is_suppressed = self.allocator.is_suppressed(&share);
                let filters = self.allocator.active_filters(&share);
                samples.push(ShareSample { share, is_suppressed, filters });
            }
        }
        let details = &mut self.counters.details;
        details.next_sample = (samples.len() > FEW_SHARES).then_some(self.now + SAMPLE_INTERVAL);
        details.shares = Arc::new(samples);
    }
}
