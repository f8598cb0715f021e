//! Runs two pieces of work at the same time.

use std::{panic, thread};

use crate::{Failure, Result};

/// Waits for both, even if one fails, so that no command is left running. If both fail, the error names both.
pub(crate) fn side_by_side<A, B: Send>(
    one: impl FnOnce() -> Result<A>,
    other: impl FnOnce() -> Result<B> + Send,
) -> Result<(A, B)> {
    thread::scope(|scope| {
        let other = scope.spawn(other);
        match (one(), other.join().unwrap_or_else(|panic| panic::resume_unwind(panic))) {
            (Err(one), Err(other)) => Err(Failure::new(format!("{one}; and {other}"))),
            (one, other) => Ok((one?, other?)),
        }
    })
}

#[cfg(test)]
mod tests {
    use std::sync::Barrier;

    use super::*;

    #[test]
    fn both_run_at_the_same_time() {
        let meeting = Barrier::new(2);
        let meet = || Ok(meeting.wait().is_leader());
        let (one, other) = side_by_side(meet, meet).unwrap();
        assert_ne!(one, other);
    }

    #[test]
    fn no_failure_is_lost() {
        let fail = |name: &'static str| move || Err::<(), _>(Failure::new(name));
        let message = |outcome: Result<((), ())>| outcome.unwrap_err().to_string();
        assert_eq!(message(side_by_side(fail("tests"), || Ok(()))), "tests");
        assert_eq!(message(side_by_side(|| Ok(()), fail("lints"))), "lints");
        assert_eq!(message(side_by_side(fail("tests"), fail("lints"))), "tests; and lints");
    }
}
