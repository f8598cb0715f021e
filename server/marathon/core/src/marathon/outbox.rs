//! Gathers the writes and effects of a command, and puts them in a safe order.
//!
//! A crash may leave any prefix of a command's writes. So definitions are written first, then the record that commits their
//! change, and then all that follows from it, which recovery can redo. Other effects come after the writes, since any of them
//! may depend on those.

use model::{Instant, RecordWrite, RequestId};
use wire::marathon::Event as ApiEvent;

use crate::effect::{Call, Effect, Refusal, Reply};

/// When a record is written. The stages run in the order listed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Stage {
    /// Records that no other record refers to yet: app definitions, change records and deployment parts.
    Definition,
    /// The record that commits a change, or a step of its deployment.
    Commit,
    /// What follows from a committed change or from an event.
    FollowUp,
}

/// What the present command has asked for so far.
#[derive(Debug, Default)]
pub(super) struct Outbox {
    writes: Vec<(Stage, RecordWrite)>,
    effects: Vec<Effect>,
    /// The time in the last [`Effect::WakeAt`], until it has come.
    wakes_at: Option<Instant>,
}

impl Outbox {
    pub(super) fn write(&mut self, stage: Stage, write: RecordWrite) {
        self.writes.push((stage, write));
    }

    pub(super) fn push(&mut self, effect: Effect) {
        self.effects.push(effect);
    }

    pub(super) fn call(&mut self, call: Call) {
        self.push(Effect::Call(call));
    }

    pub(super) fn publish(&mut self, event: ApiEvent) {
        self.push(Effect::Publish(Box::new(event)));
    }

    pub(super) fn reply(&mut self, to: RequestId, outcome: Result<Reply, Refusal>) {
        self.push(Effect::Reply { to, reply: outcome.unwrap_or_else(Reply::Refused) });
    }

    /// Replies to a request that has no result.
    pub(super) fn confirm(&mut self, to: RequestId, outcome: Result<(), impl Into<Refusal>>) {
        self.reply(to, outcome.map(|()| Reply::Done).map_err(Into::into));
    }

    /// Asks the driver for a [`Command::Tick`](crate::Command::Tick) at `time`, unless it has been asked for that already.
    pub(super) fn wake_at(&mut self, time: Option<Instant>) {
        if std::mem::replace(&mut self.wakes_at, time) != time {
            self.effects.extend(time.map(Effect::WakeAt));
        }
    }

    /// The tick has come.
    pub(super) fn woken(&mut self) {
        self.wakes_at = None;
    }

    /// Removes everything, in the order in which it has to be carried out.
    pub(super) fn take(&mut self) -> Vec<Effect> {
        // The sort is stable, so the writes of a stage keep their order.
        self.writes.sort_by_key(|(stage, _)| *stage);
        let writes =
            std::mem::take(&mut self.writes).into_iter().map(|(_, write)| Effect::Persist(write));
        writes.chain(std::mem::take(&mut self.effects)).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn definitions_are_written_before_the_commit_and_all_else_comes_after_it() {
        let mut outbox = Outbox::default();
        outbox.reply(RequestId(1), Ok(Reply::Done));
        for (stage, path) in [
            (Stage::FollowUp, "pointer"),
            (Stage::Commit, "step 1"),
            (Stage::Definition, "version"),
            (Stage::Commit, "step 2"),
            (Stage::FollowUp, "end"),
        ] {
            outbox.write(stage, RecordWrite::delete(path.to_owned()));
        }
        let name = |effect| {
            if let Effect::Persist(write) = effect { write.path } else { "reply".to_owned() }
        };
        let order = Vec::from_iter(outbox.take().into_iter().map(name));
        assert_eq!(order, ["version", "step 1", "step 2", "pointer", "end", "reply"]);
        assert!(outbox.take().is_empty());
    }
}
