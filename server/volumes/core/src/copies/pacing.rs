//! How long a volume rests between two looks for changes, and between two automatic snapshots.

use std::time::Duration;

/// Leaves half of the promised minute for the snapshot itself.
pub(crate) const SOON: Duration = Duration::from_secs(30);
/// The longest wait after a snapshot has failed.
pub(crate) const RETRY: Duration = Duration::from_secs(300);
const INTERVAL: Duration = Duration::from_secs(900);
/// Copying takes at most one part in so many of the time.
const SHARE: u32 = 20;

/// How much a volume needs its next snapshot.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Urgency {
    /// It has none, or none that is as safe as it could be.
    Unprotected,
    /// The last attempt has stored nothing, so long after the last that has, or after the first. A pause may have failed
    /// only because the machine was busy, so a new volume is tried again soon.
    Failed(Duration),
    /// Only its latest changes are at risk.
    Routine,
}

impl Urgency {
    /// The time from one piece of work to the next, if the first has taken `work`.
    pub(crate) fn rest(self, work: Duration) -> Duration {
        let least = match self {
            Self::Unprotected => SOON,
            Self::Failed(after) => after.clamp(SOON, RETRY),
            Self::Routine => INTERVAL,
        };
        least.max(work.saturating_mul(SHARE))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_volume_that_takes_long_to_copy_is_copied_a_twentieth_of_the_time() {
        let rest = |urgency: Urgency, work| urgency.rest(Duration::from_secs(work)).as_secs();
        assert_eq!(
            [0, 45, 46, 3_600].map(|it| rest(Urgency::Routine, it)),
            [900, 900, 920, 72_000]
        );
        let failed = |after| Urgency::Failed(Duration::from_secs(after));
        assert_eq!([0, 90, 900].map(|it| rest(failed(it), 0)), [30, 90, 300]);
        assert_eq!(rest(failed(900), 60), 1_200);
        assert_eq!([0, 60].map(|it| rest(Urgency::Unprotected, it)), [30, 1_200]);
    }
}
