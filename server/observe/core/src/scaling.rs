//! How many instances the load of an app needs.
//!
//! `load` adds up the figures of one app, `policy` decides about it, and [`Scaler`] chooses the apps to look at. A quiet app
//! is looked at only when new figures of CPU arrive, and an app without `autoscale` never. The last instance is left to
//! [`Idleness`].

mod idleness;
mod load;
mod policy;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use marathon_core::Snapshot;
use marathon_core::scaling::Order;
use model::{AppId, Instant, TaskId};
use wire::consumers::Balancer;
use wire::scaling::Metric;

pub use self::idleness::Idleness;
use self::policy::{Situation, Watch};

/// All apps are looked at this often, even if no figures of CPU arrive.
const ROUND: Duration = Duration::from_secs(20);

/// Every balancer that may carry requests, with its report if that is fresh.
pub type Balancers = BTreeMap<String, Option<Arc<Balancer>>>;

/// What has been measured.
pub struct Figures<'a> {
    pub balancers: Balancers,
    /// The thousandths of a CPU that a task uses, if that is known and fresh.
    pub millicpus: &'a dyn Fn(&TaskId) -> Option<u64>,
    /// Changes whenever new figures of CPU have arrived.
    pub cpu_revision: u64,
}

impl std::fmt::Debug for Figures<'_> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_tuple("Figures").field(&self.balancers).finish_non_exhaustive()
    }
}

/// Watches the load for one leadership of Marathon. It stores nothing: a new one scales down only after a full delay.
#[derive(Debug, Default)]
pub struct Scaler {
    watches: BTreeMap<AppId, Watch>,
    /// The apps that scale by requests, and may have to fall although they have none.
    raised: BTreeSet<AppId>,
    heard: Balancers,
    /// When all apps were last looked at, and the revision of CPU then.
    round: Option<(Instant, u64)>,
}

impl Scaler {
    /// What Marathon should do now. The next `state` must be from after it has done that.
    pub fn decide(&mut self, now: Instant, state: &Snapshot, figures: &Figures<'_>) -> Vec<Order> {
        let has_news = !is_same(&self.heard, &figures.balancers);
        self.heard.clone_from(&figures.balancers);
        if self.round.is_none_or(|(at, seen)| now >= at + ROUND || seen != figures.cpu_revision) {
            self.round = Some((now, figures.cpu_revision));
            let orders =
                state.courses.keys().filter_map(|it| self.look(now, state, figures, it)).collect();
            self.watches.retain(|_, it| it.was_seen_at(now));
            self.raised.retain(|it| self.watches.contains_key(it));
            return orders;
        }
        if !has_news {
            return Vec::new();
        }
        let counts = figures.balancers.values().flatten().flat_map(|it| &it.in_flight).flatten();
        let busy =
            counts.filter(|(_, count)| **count > 0).filter_map(|(id, _)| AppId::parse(id).ok());
        let due = BTreeSet::from_iter(busy.chain(self.raised.iter().cloned()));
        due.iter().filter_map(|it| self.look(now, state, figures, it)).collect()
    }

    fn look(
        &mut self,
        now: Instant,
        state: &Snapshot,
        figures: &Figures<'_>,
        id: &AppId,
    ) -> Option<Order> {
        let app = state.apps.get(id).filter(|it| !it.is_asleep)?;
        let (rule, from) = (app.definition.spec.active_autoscale()?, app.wanted());
        let hindrance = state.courses.get(id)?.hindrance.as_ref();
        let load = match rule.metric {
            Metric::CpuPercent => load::of_cpu(state, app, state.wall(now), figures.millicpus),
            Metric::RequestsInFlight => load::of_requests(app, &figures.balancers),
        };
        let is_waiting =
            app.counts.running < from && state.instances_of(id).any(|it| it.waits_for_launch());
        let situation = Situation { rule, instances: from, is_waiting, load, hindrance };
        let decision = self.watches.entry(id.clone()).or_default().decide(now, &situation);
        let to = decision.step.map_or(from, |(to, _)| to);
        if rule.metric == Metric::RequestsInFlight && (to > rule.bound(1) || hindrance.is_some()) {
            self.raised.insert(id.clone());
        } else {
            self.raised.remove(id);
        }
        (to != from || decision.hindrance.as_ref() != hindrance).then(|| Order {
            app: id.clone(),
            rule,
            from,
            step: decision.step,
            hindrance: decision.hindrance,
        })
    }
}

/// Whether no report has arrived or grown stale. Their contents may be long, and are not compared.
fn is_same(before: &Balancers, after: &Balancers) -> bool {
    let address = |it: &Option<Arc<Balancer>>| it.as_ref().map(Arc::as_ptr);
    before.keys().eq(after.keys()) && before.values().map(address).eq(after.values().map(address))
}
