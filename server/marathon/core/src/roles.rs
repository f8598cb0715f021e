//! The Mesos role of an app or a pod: Marathon's own, or the name of its top-level group, which can have a quota.
//!
//! Source: d2iq-archive/marathon: RoleSettings.

use model::{AppId, PathId, Role};
use wire::marathon::{Pod, PostedApp};

use crate::deployment::Intent;
use crate::effect::Refusal;
use crate::run_spec::default_bridge::{bridge_by_default, bridge_pod_by_default};
use crate::run_spec::{RunSpec, name_networks, name_pod_networks};
use crate::tree::Tree;

/// The role whose offers `spec` runs on.
pub fn role_of(spec: &RunSpec) -> Role {
    if spec.is_resident() { volumes_core::role_within(spec.role()) } else { spec.role().clone() }
}

/// The top-level group above `app`.
fn top_of(app: &AppId) -> Option<PathId> {
    let mut segments = app.segments();
    PathId::parse(segments.next().filter(|_| segments.next().is_some())?).ok()
}

/// The role that is named after a top-level group; `None` if it cannot have one.
pub fn role_of_group(group: &PathId) -> Option<Role> {
    let name = group.as_str().strip_prefix('/').filter(|name| !name.contains('/'))?;
    Role::checked(name).ok()
}

/// What a posted definition gets where it says nothing.
#[derive(Debug, Clone, Copy)]
pub struct Defaults<'a> {
    /// The present apps and groups.
    pub tree: &'a Tree,
    /// As in [`crate::Settings`].
    pub network: Option<&'a str>,
    /// Whether the caller may not use the host's network.
    pub is_confined: bool,
}

impl Defaults<'_> {
    /// Completes the whole definition of an app.
    pub fn fill_in(self, app: &mut PostedApp) {
        app.role = app.role.take().or_else(|| self.role(app.id.as_deref()));
        self.network.iter().for_each(|name| name_networks(app, name));
        if self.is_confined {
            bridge_by_default(app);
        }
        if let Some(present) = self.present(app.id.as_deref()) {
            present.keep_additions(app);
        }
    }

    /// Completes a pod.
    pub fn fill_in_pod(self, pod: &mut Pod) {
        pod.role = pod.role.take().or_else(|| self.role(pod.id.as_deref()));
        self.network.iter().for_each(|name| name_pod_networks(pod, name));
        if self.is_confined {
            bridge_pod_by_default(pod);
        }
        if let Some(present) = self.present(pod.id.as_deref()) {
            present.keep_pod_additions(pod);
        }
    }

    fn present(&self, id: Option<&str>) -> Option<&RunSpec> {
        Some(&self.tree.get(&AppId::parse(id?).ok()?)?.spec)
    }

    fn role(self, id: Option<&str>) -> Option<String> {
        Some(self.tree.default_role(&AppId::parse(id?).ok()?).to_string())
    }
}

impl Tree {
    /// The role that the group of `app` insists on.
    pub fn enforced_role(&self, app: &AppId) -> Option<Role> {
        role_of_group(
            &top_of(app).filter(|top| self.group(top).is_some_and(|it| it.enforces_role))?,
        )
    }

    /// The role of a definition for `app` that names none.
    pub fn default_role(&self, app: &AppId) -> Role {
        let present = self.get(app).map(|it| it.spec.role().clone());
        present.or_else(|| self.enforced_role(app)).unwrap_or_else(|| self.role.clone())
    }

    /// The role of something new in `group`.
    pub fn role_in(&self, group: &PathId) -> Role {
        PathId::resolve("new", group)
            .ok()
            .and_then(|it| self.enforced_role(&it))
            .unwrap_or_else(|| self.role.clone())
    }

    /// Checks the role that `intent` gives its app. One that it had before stays valid.
    pub(crate) fn check_role(&self, intent: &Intent) -> Result<(), Refusal> {
        let Intent { app, original, target: Some(target) } = intent else { return Ok(()) };
        let role = target.spec.role();
        let is_kept = original.as_ref().is_some_and(|it| it.spec.role() == role);
        let own = top_of(app).and_then(|top| role_of_group(&top));
        let is_enforced = self.enforced_role(app).is_some();
        if is_kept || own.as_ref() == Some(role) || (!is_enforced && *role == self.role) {
            return Ok(());
        }
        let allowed = match own {
            Some(own) if is_enforced => format!("`{own}`, which its group enforces"),
            Some(own) => format!("`{}` (--mesos_role) or `{own}` (its top-level group)", self.role),
            None => {
                format!("`{}` (--mesos_role), or in a top-level group that group's name", self.role)
            }
        };
        Err(Refusal::Role(app.clone(), role.clone(), allowed))
    }
}
