//! Checks that an app is never lost once its creation has been acknowledged, and never reappears once its deletion has
//! been acknowledged.
//!
//! Marathon stores a definition before it replies, and clients read their own writes.

use marathon_core::Snapshot;
use model::AppId;

use crate::client::AppState;
use crate::world::World;

impl World {
    fn app_state(&self, snapshot: &Snapshot, app: &AppId) -> AppState {
        snapshot.apps.get(app).map(|app| {
            let spec = &app.definition.spec;
            let mark = spec.workload().env.get("MARK").cloned().unwrap_or_default();
            (self.known_number(spec.instances()), mark)
        })
    }

    /// Checks the result of a client's read against the responses that the client has already received. The two must be
    /// consistent, because the responding process is the leader, or was the leader until just now.
    pub(crate) fn check_read(&mut self, node: usize, app: &AppId) {
        let Some(marathon) = &self.nodes[node].marathon else { return };
        let found = self.app_state(&marathon.published, app);
        let Some(possible) = self.client.apps.get(app) else { return };
        if !possible.contains(&found) {
            let found = format!("a client read app {app} as {found:?}, but expected {possible:?}");
            self.fail("definitions", found);
        }
    }

    /// Compares the state published by the leading Marathon with the answers that clients have received.
    pub(crate) fn check_apps(&mut self, node: usize) {
        let Some(marathon) = &self.nodes[node].marathon else { return };
        let published = &marathon.published;
        let mut problem = None;
        for app in self.client.apps.keys().cloned().collect::<Vec<_>>() {
            let found = self.app_state(published, &app);
            let is_waiting = self.client.is_waiting(&app);
            let Some(possible) = self.client.apps.get_mut(&app) else { continue };
            if !possible.contains(&found) {
                problem = Some(format!("app {app} is {found:?}, but clients expect {possible:?}"));
            } else if !is_waiting {
                *possible = vec![found];
            }
        }
        if let Some(found) = problem {
            self.fail("definitions", found);
        }
    }
}
