//! The role of a top-level group.

use console_data::GroupRole;
use marathon_core::Snapshot;
use marathon_core::roles::role_of_group;
use model::PathId;
use observe::attention::Reader;
use web::auth::policy::Action;

use super::AppsConsole;

impl AppsConsole {
    pub(super) async fn group_role(
        &self,
        snapshot: &Snapshot,
        group: &PathId,
    ) -> Option<GroupRole> {
        let (is_enforced, role) =
            (snapshot.tree.group(group)?.enforces_role, role_of_group(group)?);
        let within = snapshot.tree.apps_within(group);
        let apps = within.filter(|(_, it)| *it.spec.role() == role).count() as u64;
        let may = |action| self.observer.caller.check(action, Some(role.as_str())).is_ok();
        let mut quota = Vec::new();
        if may(Action::ViewRole) && may(Action::GetQuota) {
            quota = self.observer.roles(Reader::Page).await.quota(&role).to_vec();
        }
        Some(GroupRole { name: role.to_string(), is_enforced, apps, quota })
    }
}
