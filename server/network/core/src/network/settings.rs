//! Stores the settings for isolation and encryption. After a restore from a backup, recovers newer ones from the agents.
//!
//! **Invariants:**
//! * An agent whose settings are newer gets no update until they have been merged.
//! * Settings from an agent can only tighten isolation and encryption.

use model::AgentId;
use overlay::Entry;
use overlay::messages::Notice;
use overlay::settings::{Isolation, Revisions, Settings};

use super::{Network, publish_soon};
use crate::records::Path;
use crate::{Apps, Context, Encryption, Event};

impl Network {
    /// Sets which projects and top-level groups are closed to each other.
    pub fn isolate(&mut self, cx: &mut Context, isolation: Isolation) {
        self.store_isolation(cx, isolation);
        let revision = next_revision(cx, self.revisions.isolation);
        self.set_revisions(cx, Revisions { isolation: revision, ..self.revisions });
    }

    /// Merges the settings with which an agent answers [`Notice::SendSettings`].
    pub fn adopt(&mut self, cx: &mut Context, agent: &AgentId, theirs: &Settings, apps: &dyn Apps) {
        let own = self.revisions;
        if theirs.revisions.isolation > own.isolation {
            self.store_isolation(cx, self.snapshot.isolation.and(&theirs.isolation));
        }
        if let Some(their_stage) = theirs.encryption
            && theirs.revisions.encryption > own.encryption
        {
            let stage = their_stage.max(self.snapshot.encryption.stage);
            self.store_encryption(cx, Encryption { is_wanted: true, stage });
            self.are_invitations_stale = true;
            cx.emit(Event::Reroute);
        }
        if theirs.revisions.is_ahead_of(own) {
            tracing::warn!(
                "agent `{agent}` has later settings of the network than the masters, which keep the stricter ones"
            );
            let merged = Revisions {
                isolation: own.isolation.max(theirs.revisions.isolation),
                encryption: own.encryption.max(theirs.revisions.encryption),
            };
            self.set_revisions(cx, merged);
            self.publish(cx, apps);
        }
        cx.send(agent, Notice::RollCall);
    }

    pub(super) fn set_encryption(&mut self, cx: &mut Context, encryption: Encryption) {
        self.store_encryption(cx, encryption);
        let revision = next_revision(cx, self.revisions.encryption);
        self.set_revisions(cx, Revisions { encryption: revision, ..self.revisions });
    }

    /// Writes the settings into the map.
    pub(super) fn publish_settings(&mut self) {
        let (isolation, encryption) = (self.snapshot.isolation.clone(), self.snapshot.encryption);
        self.feed.set(Entry::Isolation(isolation.is_complete()));
        self.feed.set(Entry::Stage(encryption.stage));
        let encryption = encryption.is_wanted.then_some(encryption.stage);
        self.feed.set(Entry::Settings(Settings {
            isolation,
            encryption,
            revisions: self.revisions,
        }));
    }

    fn store_isolation(&mut self, cx: &mut Context, isolation: Isolation) {
        if self.snapshot.isolation != isolation {
            cx.persist(Path::Isolation.write(Some(&isolation)));
            self.snapshot.isolation = isolation;
        }
    }

    fn store_encryption(&mut self, cx: &mut Context, encryption: Encryption) {
        if self.snapshot.encryption != encryption {
            let record = (encryption != Encryption::default()).then_some(encryption);
            cx.persist(Path::Encryption.write(record));
            self.snapshot.encryption = encryption;
        }
    }

    /// Must follow the writes of the settings, so that a crash cannot leave a new revision with an old setting.
    fn set_revisions(&mut self, cx: &mut Context, revisions: Revisions) {
        self.revisions = revisions;
        cx.persist(Path::Revisions.write(Some(revisions)));
        if self.is_initialized {
            self.publish_settings();
            publish_soon(cx);
        }
    }
}

/// Revisions follow the wall clock, so that a change after a restore is newer than those that the restore has lost.
fn next_revision(cx: &Context, revision: i64) -> i64 {
    revision.saturating_add(1).max(cx.wall.as_millis())
}
