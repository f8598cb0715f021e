//! Decides whether an upgrade starts a new instance beside the old one, although both mount the same volumes.

use std::time::Duration;

use crate::apps::Timer;
use crate::apps::handlers::AppsHandler;
use crate::deployment::Intent;
use crate::instance::Condition;
use crate::run_spec::service::StartsFirst;

/// Both have to run on the agent with the volumes. If that has no room for both within this time, the old instance makes way.
const PLACEMENT_TIMEOUT: Duration = Duration::from_secs(10);

impl AppsHandler<'_> {
    pub(crate) fn starts_first(&mut self, Intent { app, original, target }: &Intent) -> bool {
        let Some((old, new)) = original.as_ref().zip(target.as_ref()) else { return false };
        let is_unwritten = || {
            self.state
                .volumes
                .sets_named_in(&new.spec)
                .iter()
                .all(|it| self.state.is_unwritten_set(it))
        };
        let is_allowed = new
            .spec
            .starts_first_after(&old.spec)
            .is_some_and(|it| it == StartsFirst::Always || is_unwritten());
        if !is_allowed || self.agents.vacating.concerns(app) {
            return false;
        }
        let unplaced =
            self.state.instances_of(app).filter(|it| it.condition == Condition::Scheduled);
        let until = unplaced
            .map(|it| self.state.clock.instant_of(it.since, self.cx.now) + PLACEMENT_TIMEOUT)
            .min();
        until
            .filter(|it| self.cx.now < *it)
            .into_iter()
            .for_each(|it| self.cx.timers.arm(it, Timer::App(app.clone())));
        until.is_none_or(|it| self.cx.now < it)
    }
}
