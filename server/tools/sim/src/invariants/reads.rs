//! A read served from a leader's local state reflects every write that any leader has acknowledged.

use crate::Violation;

pub(crate) fn check(read: u64, acknowledged: u64) -> Result<(), Violation> {
    Violation::unless(read >= acknowledged, "reads", || {
        format!("a client reads {read} after {acknowledged} was acknowledged")
    })
}
