//! The role of a top-level group, and what the master says about the roles of apps that wait.

use console_data::GroupRole;
use marathon_core::Snapshot;
use marathon_core::roles::role_of_group;
use model::{Instant, PathId};
use web::auth::policy::Action;

use super::AppsConsole;
use crate::attention::Reader;
use crate::attention::apps::Diagnosis;
use crate::roles::Roles;

impl AppsConsole {
    pub(super) async fn roles(&self, reader: Reader) -> Roles {
        let Some(master) = &self.standings else { return Roles::default() };
        Roles {
            all: master.ask(reader).await.unwrap_or_default(),
            framework: self.marathon.framework_name(),
        }
    }

    /// Asks the master only if something waits.
    pub(super) async fn diagnosis<'a>(
        &self,
        snapshot: &'a Snapshot,
        now: Instant,
        reader: Reader,
    ) -> Diagnosis<'a> {
        let roles =
            if snapshot.queue.is_empty() { Roles::default() } else { self.roles(reader).await };
        Diagnosis::new(snapshot, now, roles)
    }

    pub(super) async fn group_role(
        &self,
        snapshot: &Snapshot,
        group: &PathId,
    ) -> Option<GroupRole> {
        let (is_enforced, role) =
            (snapshot.tree.group(group)?.enforces_role, role_of_group(group)?);
        let within = snapshot.tree.apps_within(group);
        let apps = within.filter(|(_, it)| *it.spec.role() == role).count() as u64;
        let may = |action| self.caller.check(action, Some(role.as_str())).is_ok();
        let mut quota = Vec::new();
        if may(Action::ViewRole) && may(Action::GetQuota) {
            quota = self.roles(Reader::Page).await.quota(&role).to_vec();
        }
        Some(GroupRole { name: role.to_string(), is_enforced, apps, quota })
    }
}
