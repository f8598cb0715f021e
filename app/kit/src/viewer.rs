//! The current user's permissions, which decide the actions that a page offers. The server still checks every request.

use leptos::prelude::*;
use serde::{Deserialize, Serialize};
use wire::accounts::Role;

use crate::boot::Boot;

/// A user with an account.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct User {
    pub name: String,
    pub role: Role,
}

fn role() -> Role {
    Boot::here().role()
}

/// Whether `name` is the current user's own account.
pub fn is(name: &str) -> bool {
    Boot::here().user.is_some_and(|user| user.name == name)
}

/// Whether the current user may change the cluster itself, which requires the operator role.
pub fn may_operate() -> bool {
    role() == Role::Operator
}

/// Whether the current user may change this app, group or secret.
pub fn may_deploy(id: &str) -> bool {
    role().may_deploy(id)
}

/// Whether the current user may change at least some apps. Such a user may change every app that they can see. This
/// holds even for a deployer, who can change only the apps in their own groups but also sees only those apps.
pub fn may_deploy_any() -> bool {
    role() != Role::Viewer
}

/// The default group for a new app or secret: the group being viewed (`open`) if the user may deploy there, otherwise
/// one of the user's own groups.
pub fn group_for_new(open: &str) -> String {
    match role() {
        Role::Deployer { groups } if !may_deploy(open) => {
            let prefix = format!("{open}/");
            let below = groups.iter().find(|group| group.starts_with(&prefix));
            below.or(groups.first()).cloned().unwrap_or_default()
        }
        _ => open.to_owned(),
    }
}

/// Renders its children only if [`may_deploy_any`] returns true.
#[component]
pub fn ForDeployers(children: Children) -> impl IntoView {
    may_deploy_any().then(children)
}
