//! Stores the isolation and the encryption, and takes over from the agents what a restore of the masters has lost.
//!
//! **Invariants:**
//! * An agent whose settings are later gets no update until they have been taken over.
//! * Nothing that an agent says opens or decrypts anything.

use model::AgentId;
use overlay::Entry;
use overlay::messages::Notice;
use overlay::settings::{Isolation, Revisions, Settings};

use super::Network;
use crate::records::Path;
use crate::{Apps, Context, Encryption, Event};

impl Network {
    /// Says which projects and top-level groups are closed to each other.
    pub fn isolate(&mut self, cx: &mut Context, isolation: Isolation) {
        self.set_isolation(cx, isolation);
        self.set_revisions(
            cx,
            Revisions { isolation: self.after(cx, self.revisions.isolation), ..self.revisions },
        );
    }

    /// An agent answers [`Notice::SendSettings`].
    pub fn adopt(&mut self, cx: &mut Context, agent: &AgentId, theirs: &Settings, apps: &dyn Apps) {
        let own = self.revisions;
        if theirs.revisions.isolation > own.isolation {
            self.set_isolation(cx, self.snapshot.isolation.and(&theirs.isolation));
        }
        if let Some(stage) =
            theirs.encryption.filter(|_| theirs.revisions.encryption > own.encryption)
        {
            self.store_encryption(
                cx,
                Encryption { is_wanted: true, stage: stage.max(self.snapshot.encryption.stage) },
            );
            self.are_invitations_stale = true;
            cx.emit(Event::Reroute);
        }
        if theirs.revisions.is_ahead_of(own) {
            tracing::warn!(
                "agent `{agent}` has later settings of the network than the masters, which keep the stricter ones"
            );
            self.set_revisions(
                cx,
                Revisions {
                    isolation: own.isolation.max(theirs.revisions.isolation),
                    encryption: own.encryption.max(theirs.revisions.encryption),
                },
            );
            self.publish(cx, apps);
        }
        cx.send(agent, Notice::RollCall);
    }

    pub(super) fn set_encryption(&mut self, cx: &mut Context, encryption: Encryption) {
        self.store_encryption(cx, encryption);
        self.set_revisions(
            cx,
            Revisions { encryption: self.after(cx, self.revisions.encryption), ..self.revisions },
        );
    }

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

    fn set_isolation(&mut self, cx: &mut Context, isolation: Isolation) {
        if self.snapshot.isolation != isolation {
            cx.persist(Path::Isolation.write(Some(&isolation)));
            self.snapshot.isolation = isolation;
        }
    }

    fn store_encryption(&mut self, cx: &mut Context, encryption: Encryption) {
        if std::mem::replace(&mut self.snapshot.encryption, encryption) != encryption {
            cx.persist(
                Path::Encryption.write(Some(encryption).filter(|it| *it != Encryption::default())),
            );
        }
    }

    /// Runs after the writes of the settings, so that no stored revision stands for one that a crash has lost.
    fn set_revisions(&mut self, cx: &mut Context, revisions: Revisions) {
        self.revisions = revisions;
        cx.persist(Path::Revisions.write(Some(revisions)));
        if self.is_founded {
            self.publish_settings();
            self.publish_soon(cx);
        }
    }

    fn after(&self, cx: &Context, revision: i64) -> i64 {
        revision.saturating_add(1).max(cx.wall.as_millis())
    }
}
