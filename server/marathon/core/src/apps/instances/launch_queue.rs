//! Keeps the launch queue in step with the instances that wait, their back-off and their roles.

use std::collections::BTreeSet;
use std::sync::Arc;

use model::{AppId, Role};

use crate::apps::handlers::InstanceHandler;
use crate::effect::Refusal;
use crate::queue::QueueEntry;
use crate::roles::role_of;

impl InstanceHandler<'_> {
    /// Recomputes whether the app has an instance that can be launched now.
    pub(crate) fn refresh_launchable(&mut self, app: &AppId) {
        let until =
            self.state.apps.get(app).and_then(|app| self.tracking.backoffs.until(&app.definition));
        let delayed = until.is_some_and(|until| until > self.cx.now);
        let roles = if delayed { BTreeSet::new() } else { self.awaited_roles(app) };
        if self.tracking.launches.set_launchable(app, roles) {
            self.cx.want_offers();
        }
    }

    /// The roles whose offers the waiting instances of `app` can use. A volume keeps the role that it was made in.
    fn awaited_roles(&self, app: &AppId) -> BTreeSet<Role> {
        let Some(instances) = self.state.instances.get(app) else { return BTreeSet::new() };
        let waiting = self.tracking.launches.waiting(app).filter_map(|id| instances.get(id));
        // While there is one such role, the first instance speaks for all.
        let is_uniform = self.others.volume_role_count() <= 1
            || !self.state.volumes.sets.contains_key(&volumes_core::Owner::from(app));
        let homes = waiting
            .take(if is_uniform { 1 } else { usize::MAX })
            .filter_map(|it| self.state.volumes_of(it));
        let mut roles: BTreeSet<_> = homes.map(|it| it.role.clone()).collect();
        if roles.is_empty() || !is_uniform {
            let next = self.view().next_unbound(app).and_then(|it| self.state.definition_for(&it));
            roles.extend(next.map(|it| role_of(&it.spec)));
        }
        roles
    }

    /// A deployment that goes on, or is paused, can change the definition with which a waiting instance is launched.
    pub(crate) fn review_role(&mut self, app: &AppId) {
        if self.tracking.launches.waiting(app).next().is_some() {
            self.refresh_launchable(app);
        }
    }

    /// Updates the launch queue entries that may have changed.
    pub(crate) fn update_queue(&mut self) {
        for app in self.tracking.launches.take_stale() {
            let count = self.tracking.tallies.get(&app).map_or(0, |tally| tally.queued);
            let Some(definition) = self.state.apps.get(&app).map(|app| Arc::clone(&app.definition))
            else {
                self.state.queue.remove(&app);
                self.tracking.launches.forget_statistics(&app);
                continue;
            };
            if count == 0 {
                self.state.queue.remove(&app);
                self.tracking.launches.forget_offers_to(&app);
                continue;
            }
            let since = self.state.queue.get(&app).map(|entry| entry.since);
            let entry = QueueEntry {
                app: app.clone(),
                count,
                since: since.unwrap_or(self.cx.wall),
                delayed_until: self.tracking.backoffs.until(&definition),
                offers: self.tracking.launches.statistics(&app),
            };
            self.state.queue.insert(app, Arc::new(entry));
        }
    }

    /// Ends the back-off of an app at a client's request.
    pub(crate) fn reset_delay(&mut self, app: &AppId) -> Result<(), Refusal> {
        if self.tracking.launches.waiting(app).next().is_none() {
            return Err(Refusal::NotQueued(app.clone()));
        }
        self.tracking.backoffs.reset(app);
        self.refresh_launchable(app);
        Ok(())
    }
}
