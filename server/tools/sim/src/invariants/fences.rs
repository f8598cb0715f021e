//! Once a leader's successor has loaded the state, none of the old leader's writes are applied.

use std::collections::BTreeMap;

use coordination::Zxid;
use model::Epoch;

use crate::Violation;

/// For each epoch of Mesos or Marathon, the log position at which that epoch's leader loaded the state.
#[derive(Debug, Default)]
pub(crate) struct Fences(BTreeMap<Epoch, Zxid>);

impl Fences {
    pub(crate) fn loaded(&mut self, epoch: Epoch, at: Zxid) {
        self.0.insert(epoch, at);
    }

    pub(crate) fn check(&self, writer: Epoch, at: Zxid) -> Result<(), Violation> {
        let is_in_time = self.0.range(writer..).skip(1).all(|(_, loaded)| at <= *loaded);
        Violation::unless(is_in_time, "fences", || {
            format!("the leader of {writer:?} wrote at {at:?}, after it was replaced")
        })
    }
}
