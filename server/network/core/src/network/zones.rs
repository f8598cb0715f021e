//! Puts zones, lasting names and the isolation into the map.

use model::AppId;
use overlay::Entry;

use super::Network;
use crate::{Apps, records};

impl Network {
    /// Closes projects and top-level groups to each other, or opens them again.
    pub fn isolate(&mut self, is_isolated: bool) {
        if std::mem::replace(&mut self.snapshot.is_isolated, is_isolated) == is_isolated {
            return;
        }
        self.persist(records::isolation(is_isolated));
        if self.is_founded {
            self.feed.set(Entry::Isolation(is_isolated));
            self.publish_soon();
        }
    }

    pub(super) fn publish_zones(&mut self, app: &AppId, apps: &dyn Apps) {
        let is_attached = self.attached.contains(app);
        self.feed.set(Entry::Member(app.clone(), apps.member_of(app).filter(|_| is_attached)));
        let mut wanted = if is_attached { apps.names_of(app) } else { Default::default() };
        for id in self.feed.map().names().get(app).into_iter().flat_map(|it| it.keys()) {
            wanted.entry(id.clone()).or_default();
        }
        for (id, names) in wanted {
            self.feed.set(Entry::Names(app.clone(), id, names));
        }
    }
}
