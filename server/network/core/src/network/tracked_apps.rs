//! Which apps are attached to the network, and which have changed since the map was last updated.

use std::collections::BTreeSet;

use model::AppId;

use crate::Apps;

/// What the network remembers of the apps between two updates of the map.
#[derive(Debug, Default)]
pub(super) struct TrackedApps {
    /// The apps that were on the network at the last update.
    attached: BTreeSet<AppId>,
    /// The apps whose entries in the map may be outdated.
    stale: BTreeSet<AppId>,
}

impl TrackedApps {
    pub(super) fn is_attached(&self, app: &AppId) -> bool {
        self.attached.contains(app)
    }

    pub(super) fn has_attached(&self) -> bool {
        !self.attached.is_empty()
    }

    pub(super) fn has_stale(&self) -> bool {
        !self.stale.is_empty()
    }

    pub(super) fn mark_stale(&mut self, apps: impl IntoIterator<Item = AppId>) {
        self.stale.extend(apps);
    }

    /// Starts over for an empty map, in which every app is stale.
    pub(super) fn reset(&mut self, apps: &dyn Apps) {
        self.attached.clear();
        self.stale.extend(apps.ids());
    }

    /// Looks up which of the stale apps are attached now, and returns the apps whose entries have to be rewritten.
    pub(super) fn refresh(&mut self, apps: &dyn Apps) -> BTreeSet<AppId> {
        let had_attached = self.has_attached();
        for app in &self.stale {
            if apps.is_attached(app) {
                self.attached.insert(app.clone());
            } else {
                self.attached.remove(app);
            }
        }
        // VIPs exist only while there can be clients for them, so the first and the last attached app affect all others.
        if had_attached != self.has_attached() {
            self.stale.extend(apps.ids());
        }
        std::mem::take(&mut self.stale)
    }
}
