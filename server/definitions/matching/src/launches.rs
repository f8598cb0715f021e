//! Tracks the instances that wait for an offer, and which app to try next.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use model::{AppId, InstanceId, Role};

use crate::pass::Turns;
use crate::queue::OfferStatistics;

/// The state from which the launch queue is derived. Every change marks the app's queue entry as stale.
#[derive(Debug, Default)]
pub struct Launches {
    waiting: BTreeMap<AppId, BTreeSet<InstanceId>>,
    /// Apps in `waiting` whose back-off is over, by the role whose offers they use.
    launchable: BTreeMap<Role, Turns>,
    /// Under which roles each app of `launchable` is.
    roles: BTreeMap<AppId, BTreeSet<Role>>,
    statistics: BTreeMap<AppId, Arc<OfferStatistics>>,
    /// Apps whose queue entry may have changed.
    stale: BTreeSet<AppId>,
}

impl Launches {
    /// Lets an instance wait for an offer.
    pub fn add(&mut self, app: &AppId, instance: &InstanceId) {
        self.waiting.entry(app.clone()).or_default().insert(instance.clone());
        self.mark_stale(app);
    }

    /// Ends the wait of an instance.
    pub fn remove(&mut self, app: &AppId, instance: &InstanceId) {
        let Some(waiting) = self.waiting.get_mut(app) else { return };
        waiting.remove(instance);
        if waiting.is_empty() {
            self.waiting.remove(app);
            self.set_launchable(app, BTreeSet::new());
        }
        self.mark_stale(app);
    }

    /// The apps with instances that wait.
    pub fn apps(&self) -> impl Iterator<Item = &AppId> {
        self.waiting.keys()
    }

    /// The instances of `app` that wait.
    pub fn waiting(&self, app: &AppId) -> impl Iterator<Item = &InstanceId> {
        self.waiting.get(app).into_iter().flatten()
    }

    /// Records whose offers `app` can use now. Returns true if it could not use all of those before.
    pub fn set_launchable(&mut self, app: &AppId, roles: BTreeSet<Role>) -> bool {
        self.mark_stale(app);
        for old in self.roles.remove(app).unwrap_or_default().difference(&roles) {
            self.turns(old).apps.remove(app);
        }
        let added = roles.iter().filter(|role| self.turns(role).apps.insert(app.clone())).count();
        if !roles.is_empty() {
            self.roles.insert(app.clone(), roles);
        }
        added > 0
    }

    /// The apps that could use the offers of some role now.
    pub fn launchable(&self) -> impl Iterator<Item = &AppId> {
        self.roles.keys()
    }

    /// Which app may try the offers for `role` next.
    pub fn turns(&mut self, role: &Role) -> &mut Turns {
        self.launchable.entry(role.clone()).or_default()
    }

    /// Returns true if no app could use an offer for `role` now.
    pub fn is_idle(&self, role: &Role) -> bool {
        self.launchable.get(role).is_none_or(|it| it.apps.is_empty())
    }

    /// The roles whose offers some app could use now.
    pub fn busy_roles(&self) -> impl Iterator<Item = &Role> {
        self.launchable.iter().filter(|(_, it)| !it.apps.is_empty()).map(|(role, _)| role)
    }

    /// How the offers have suited `app` so far.
    pub fn statistics(&self, app: &AppId) -> Arc<OfferStatistics> {
        self.statistics.get(app).cloned().unwrap_or_default()
    }

    /// The statistics of `app`, to count an offer in them.
    pub fn statistics_mut(&mut self, app: &AppId) -> &mut OfferStatistics {
        self.mark_stale(app);
        Arc::make_mut(self.statistics.entry(app.clone()).or_default())
    }

    /// Forgets what an agent that no longer takes tasks has offered to the apps that wait.
    pub fn forget_offers_of(&mut self, agent: &model::AgentId) {
        for app in self.waiting.keys() {
            let statistics = self.statistics.get_mut(app);
            if let Some(statistics) = statistics.filter(|it| it.last_unused.contains_key(agent)) {
                Arc::make_mut(statistics).last_unused.remove(agent);
                self.stale.insert(app.clone());
            }
        }
    }

    /// Keeps only the counts of an app that waits no more. Otherwise every app would hold an offer of every agent that it
    /// has ever refused, and would show those at its next launch.
    pub fn forget_offers_to(&mut self, app: &AppId) {
        if let Some(statistics) = self.statistics.get_mut(app) {
            Arc::make_mut(statistics).last_unused.clear();
        }
    }

    /// Forgets an app that no longer exists.
    pub fn forget_statistics(&mut self, app: &AppId) {
        self.statistics.remove(app);
    }

    /// Notes that the queue entry of `app` may have changed.
    pub fn mark_stale(&mut self, app: &AppId) {
        self.stale.insert(app.clone());
    }

    /// The apps that were marked since the last call.
    pub fn take_stale(&mut self) -> BTreeSet<AppId> {
        std::mem::take(&mut self.stale)
    }
}
