//! Completes what is known about a lost agent. A new Mesos leader knows none of the tasks of an agent that it has never
//! heard from, but Marathon or the open alert may.

use std::collections::BTreeMap;

use marathon_core::Snapshot;
use wire::attention::{Cause, Concern, Subject};

use super::Sighting;
use super::view::app_of;
use crate::attention::millis;

/// By so much the clocks of the two leaders may differ.
const SLACK_MS: u64 = 60_000;

impl Sighting {
    /// Adds the apps that Marathon has seen lose an instance with each lost agent.
    pub fn add_losses(&mut self, snapshot: &Snapshot) {
        if !self.concerns.iter().any(|it| matches!(it.cause, Cause::AgentLost { .. })) {
            return;
        }
        let mut by_host = BTreeMap::<&str, Vec<(&str, u64)>>::new();
        for (id, app) in &snapshot.apps {
            for loss in app.setbacks.iter().filter(|it| it.is_loss()) {
                by_host.entry(&loss.host).or_default().push((id.as_str(), millis(loss.timestamp)));
            }
        }
        for concern in &mut self.concerns {
            let Subject::Agent { host, .. } = &concern.subject else { continue };
            let since_ms = concern.since_ms.unwrap_or(0);
            let losses = by_host.get(host.as_str()).into_iter().flatten();
            let apps =
                losses.filter(|(_, at_ms)| at_ms + SLACK_MS >= since_ms).map(|(app, _)| *app);
            extend(&mut concern.cause, 0, apps);
        }
    }
}

/// Adds what the open alert of its machine has recorded.
pub(super) fn recall(concern: &mut Concern, alert: &wire::alerts::Alert) {
    let tasks = if let Cause::AgentLost { tasks, .. } = alert.concern.cause { tasks } else { 0 };
    extend(&mut concern.cause, tasks, alert.effects.iter().filter_map(|it| app_of(&it.subject)));
}

fn extend<'a>(cause: &mut Cause, known_tasks: usize, more: impl Iterator<Item = &'a str>) {
    if let Cause::AgentLost { tasks, apps } = cause {
        apps.extend(more.map(str::to_owned));
        apps.sort();
        apps.dedup();
        *tasks = known_tasks.max(*tasks).max(apps.len());
    }
}
