//! Launch back-off: delays between launches of an app whose tasks fail.

use std::collections::BTreeMap;
use std::time::Duration;

use model::{AppId, Instant, Timestamp};

use run_spec::VersionedRunSpec;

/// Back-off state of all apps.
#[derive(Debug, Clone, Default)]
pub struct Backoffs(BTreeMap<AppId, Delay>);

#[derive(Debug, Clone)]
struct Delay {
    /// Version of the app configuration that failed. If the configuration changes, the back-off restarts from the
    /// initial delay.
    configuration: Timestamp,
    delay: Duration,
    /// Time of the most recent event among these: a failure, a launch, or a status update from a live task.
    reference: Instant,
    not_before: Instant,
}

impl Backoffs {
    /// Records a failure and returns the earliest time at which the app may launch again.
    pub fn failed(&mut self, definition: &VersionedRunSpec, now: Instant) -> Instant {
        let backoff = definition.spec.backoff();
        let configuration = definition.info.last_config_change_at;
        let previous = self.0.get(definition.spec.id()).filter(|previous| {
            previous.configuration == configuration && now <= previous.reference + backoff.max
        });
        let delay = match previous {
            Some(previous) => next_delay(previous.delay, backoff.factor).min(backoff.max),
            None => backoff.initial.min(backoff.max),
        };
        let not_before = now + delay;
        let entry = Delay { configuration, delay, reference: now, not_before };
        self.0.insert(definition.spec.id().clone(), entry);
        not_before
    }

    /// Records that a task was launched, or that a live task sent a status update. Failures are remembered for
    /// `maxLaunchDelaySeconds` after the last such event.
    ///
    /// Compat: in the original Marathon, such an event also restarts the back-off delay for the app's other launches.
    /// Ekiden counts the delay from the failure, so one failed instance does not slow down a thousand healthy launches.
    pub fn alive(&mut self, app: &AppId, now: Instant) {
        if let Some(delay) = self.0.get_mut(app) {
            delay.reference = now;
        }
    }

    /// When the back-off of this definition ends; may be in the past.
    pub fn until(&self, definition: &VersionedRunSpec) -> Option<Instant> {
        let delay = self.0.get(definition.spec.id())?;
        (delay.configuration == definition.info.last_config_change_at).then_some(delay.not_before)
    }

    /// Clears the back-off of an app; returns whether there was one.
    pub fn reset(&mut self, app: &AppId) -> bool {
        self.0.remove(app).is_some()
    }
}

fn next_delay(delay: Duration, factor: f64) -> Duration {
    Duration::try_from_secs_f64(delay.as_secs_f64() * factor).unwrap_or(Duration::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;
    use run_spec::RunSpec;

    fn definition(version: i64) -> VersionedRunSpec {
        let posted = serde_json::from_str(
            r#"{"id":"/a","container":{"docker":{"image":"x","network":"BRIDGE"}},"maxLaunchDelaySeconds":3}"#,
        );
        let spec = RunSpec::parse(posted.unwrap()).unwrap();
        VersionedRunSpec::new(spec, Timestamp::from_millis(version))
    }

    #[test]
    fn the_delay_grows_with_each_failure_up_to_the_limit() {
        let (mut backoffs, definition) = (Backoffs::default(), definition(1));
        let mut now = Instant::from_secs(100);
        let mut delays = Vec::new();
        for _ in 0..12 {
            let until = backoffs.failed(&definition, now);
            delays.push(until.duration_since(now).as_millis());
            now = until;
        }
        assert_eq!(delays[..4], [1_000, 1_150, 1_322, 1_520]);
        assert_eq!(delays.last(), Some(&3_000));
    }

    #[test]
    fn a_new_configuration_or_a_long_quiet_period_resets_the_delay() {
        let (mut backoffs, old) = (Backoffs::default(), definition(1));
        backoffs.failed(&old, Instant::from_secs(1));
        let second = backoffs.failed(&old, Instant::from_secs(1));
        assert_eq!(second, Instant::from_millis(2_150));
        assert_eq!(backoffs.until(&definition(2)), None, "another configuration");
        backoffs.alive(old.spec.id(), Instant::from_secs(5));
        let soon = backoffs.failed(&old, Instant::from_secs(8));
        assert!(soon > Instant::from_secs(9), "the earlier failures still count: {soon:?}");
        let later = backoffs.failed(&old, Instant::from_secs(100));
        assert_eq!(later, Instant::from_secs(101));
        assert!(backoffs.reset(old.spec.id()) && !backoffs.reset(old.spec.id()));
    }
}
