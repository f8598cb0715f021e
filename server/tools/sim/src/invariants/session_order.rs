//! A ZooKeeper client's requests take effect in order and at most once. Its reads never go back in time, even if it
//! switches servers. A read that follows a sync is at least as new as anything seen by any client before the sync was
//! sent.
//!
//! Each client writes 1, 2, 3 and so on to its own znode, without a version check. Every write also increments the
//! znode's version, so a repeated, skipped or reordered write makes the value differ from the version.

use std::collections::BTreeMap;

use crate::Violation;

pub(crate) const NAME: &str = "session order";

/// What one client knows.
#[derive(Debug, Default)]
pub(crate) struct SessionOrder {
    /// The zxid of the latest reply.
    pub(crate) zxid: u64,
    /// The last counter value that the client has sent.
    pub(crate) sent: i32,
    /// The client's last counter value that is known to be stored.
    pub(crate) stored: i32,
    /// Whether the client knows which of its writes were applied. False after a handshake, until it reads its counter.
    pub(crate) is_certain: bool,
    /// The lowest count that a read may return, keyed by the counter's owner.
    floors: BTreeMap<usize, i32>,
}

impl SessionOrder {
    pub(crate) fn replied(&mut self, xid: i32, oldest: i32, zxid: u64) -> Result<(), Violation> {
        Violation::unless(xid == oldest, NAME, || {
            format!("request {xid} was answered before request {oldest}")
        })?;
        let before = std::mem::replace(&mut self.zxid, zxid);
        Violation::unless(zxid >= before, NAME, || {
            format!("the zxid went back from {before:#x} to {zxid:#x}")
        })
    }

    pub(crate) fn written(&mut self, count: i32, version: i32) -> Result<(), Violation> {
        self.stored = count;
        check_version(count, version)
    }

    /// Records that a sync has completed, so later reads of `owner`'s counter must return at least `known`. `known` is
    /// the highest count that any client had seen when the sync was sent.
    pub(crate) fn synced(&mut self, owner: usize, known: i32) {
        let floor = self.floors.entry(owner).or_default();
        *floor = known.max(*floor);
    }

    pub(crate) fn read(&mut self, owner: usize, count: i32, version: i32) -> Result<(), Violation> {
        check_version(count, version)?;
        let floor = self.floors.insert(owner, count).unwrap_or(0);
        Violation::unless(count >= floor, NAME, || {
            format!("counter {owner} shows {count}, but it had already reached {floor}")
        })
    }

    /// Checks a client's read of its own counter. The result must reflect all of the client's earlier writes and none
    /// of its later writes.
    pub(crate) fn read_own(&mut self, count: i32) -> Result<(), Violation> {
        let possible = self.stored..=(if self.is_certain { self.stored } else { self.sent });
        if !std::mem::replace(&mut self.is_certain, true) {
            (self.stored, self.sent) = (count, count);
        }
        Violation::unless(possible.contains(&count), NAME, || {
            format!("its own counter shows {count} instead of {possible:?}")
        })
    }
}

fn check_version(count: i32, version: i32) -> Result<(), Violation> {
    Violation::unless(count == version, NAME, || {
        format!("write number {count} was applied as number {version}")
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_out_of_order_reply_and_an_older_zxid_are_detected() {
        let holds = |(xid, zxid)| {
            SessionOrder { zxid: 5, ..Default::default() }.replied(xid, 1, zxid).is_ok()
        };
        assert_eq!([(1, 5), (2, 5), (1, 4)].map(holds), [true, false, false]);
    }

    #[test]
    fn only_writes_on_a_lost_connection_have_an_uncertain_outcome() {
        for (is_certain, expected) in
            [(true, [false, true, false, false]), (false, [false, true, true, false])]
        {
            let order = || SessionOrder { stored: 2, sent: 3, is_certain, ..Default::default() };
            assert_eq!([1, 2, 3, 4].map(|count| order().read_own(count).is_ok()), expected);
        }
    }
}
