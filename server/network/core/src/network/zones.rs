//! Puts zones and lasting names into the map.

use model::AppId;
use overlay::Entry;

use super::Network;
use crate::Apps;

impl Network {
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
