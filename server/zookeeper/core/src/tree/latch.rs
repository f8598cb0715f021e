//! Marathon's leader latch, which clients may use while no built-in Marathon does; see [`crate::LATCH_IS_FREE`].

use std::sync::Arc;

use bytes::Bytes;

use super::{Author, Stamp, Tree};
use crate::mutation::Mutation;
use crate::ownership::{LATCH, MARATHON};
use crate::{Change, CreateMode, LATCH_IS_FREE, Operation, SessionId, belongs_to_platform, parent};

impl Tree {
    /// Whether clients may use `/marathon/leader-curator`.
    pub fn is_latch_free(&self) -> bool {
        self.get(MARATHON).is_some_and(|node| node.bytes() == LATCH_IS_FREE)
    }

    /// Whether clients must leave the node at `path` alone.
    pub(super) fn is_reserved(&self, path: &str) -> bool {
        belongs_to_platform(path) && !(path.starts_with(LATCH) && self.is_latch_free())
    }

    /// If `next` enters the built-in Marathon into a free latch, first takes the latch back. Whatever clients have put
    /// there is deleted, because it could block the election for ever.
    pub(super) fn reclaim_latch(
        &mut self,
        stamp: Stamp<'_>,
        next: &Mutation,
        changes: &mut Vec<Change>,
    ) {
        let is_candidate =
            matches!(next, Mutation::Create(new) if parent(&new.path) == Some(LATCH));
        if !(matches!(stamp.author, Author::Platform) && is_candidate && self.is_latch_free()) {
            return;
        }
        let lent: Vec<Arc<str>> = self.under(LATCH).map(|(path, _)| path.into()).collect();
        changes.extend(lent.iter().rev().filter_map(|path| self.remove(stamp.zxid, path)));
        for operation in [
            Operation::SetData { path: MARATHON.into(), data: Bytes::new(), version: None },
            Operation::Create {
                path: LATCH.into(),
                data: Bytes::new(),
                mode: CreateMode::Persistent,
            },
        ] {
            // Neither can fail, and neither needs a session.
            let done = self.perform(stamp, &Mutation::of(operation, SessionId(0)));
            changes.extend(done.ok().and_then(|(_, change)| change));
        }
    }
}
