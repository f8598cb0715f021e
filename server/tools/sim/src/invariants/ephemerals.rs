//! Checks that an ephemeral node exists for exactly as long as its session. This must hold both in the replicated state
//! and in the replies that clients receive.

use std::collections::BTreeMap;
use std::sync::Arc;

use zookeeper_core::{SessionId, StateMachine};

use crate::Violation;

const NAME: &str = "ephemerals";
/// Each session creates one ephemeral child of this znode, named after the session.
pub(crate) const MEMBERS: &str = "/members";

#[derive(Debug, Default)]
pub(crate) struct Ephemerals {
    /// For each session, an upper bound on the zxid at which its ephemeral znode was created.
    created: BTreeMap<SessionId, u64>,
    /// For each ended session, an upper bound on the zxid at which the session ended. The key is the name of the
    /// session's ephemeral znode.
    ended: BTreeMap<String, u64>,
}

impl Ephemerals {
    pub(crate) fn created(&mut self, session: SessionId, zxid: u64) {
        self.created.entry(session).or_insert(zxid);
    }

    pub(crate) fn ended(&mut self, session: SessionId, zxid: u64) {
        self.ended.insert(session.to_string(), zxid);
    }

    pub(crate) fn check_state(&self, state: &StateMachine) -> Result<(), Violation> {
        let (tree, zxid) = (state.client(), state.zxid().as_u64());
        for session in state.client_sessions().keys() {
            let is_due = self.created.get(session).is_some_and(|at| *at <= zxid);
            let exists = tree.get(&format!("{MEMBERS}/{session}")).is_some();
            Violation::unless(exists || !is_due, NAME, || {
                format!("session {session} is open at {zxid:#x}, but its node is gone")
            })?;
        }
        tree.get(MEMBERS).map_or(Ok(()), |node| self.check_listing(node.children.iter(), zxid))
    }

    pub(crate) fn check_listing<'a>(
        &self,
        mut names: impl Iterator<Item = &'a Arc<str>>,
        zxid: u64,
    ) -> Result<(), Violation> {
        names.try_for_each(|name| {
            Violation::unless(self.ended.get(&**name).is_none_or(|at| zxid < *at), NAME, || {
                format!("session {name} has ended, but its node is still there at {zxid:#x}")
            })
        })
    }
}
