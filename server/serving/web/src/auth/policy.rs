//! Decides what a caller may do. A request must be allowed both by the caller's role and by the ACLs.

mod acls;
mod action;
mod requests;
pub mod samples;
mod sessions;
mod tasks;
#[cfg(test)]
mod tests;
pub mod values;

use std::sync::Arc;

use model::PathId;
use serde::{Deserialize, Serialize};
pub use wire::accounts::Role;

pub use self::acls::Acls;
pub use self::action::Action;
pub use self::sessions::SessionTarget;
pub use self::tasks::Sandbox;

/// Who has sent a request.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Identity {
    /// The request has no credentials, and the server does not require any.
    #[default]
    Anonymous,
    /// A principal whose credentials were configured through a command-line flag. It has no account and therefore no
    /// role, so role restrictions do not apply.
    Principal(String),
    /// A user with an account.
    User { name: String, role: Role },
    /// A process of this cluster. Nothing restricts it.
    Cluster,
}

/// The identity behind a request, together with the ACLs of the server that received the request.
#[derive(Debug, Clone, Default)]
pub struct Caller {
    pub identity: Identity,
    pub acls: Option<Arc<Acls>>,
}

/// Why a request is answered with 403.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Forbidden {
    #[error("only operators may do this, and `{name}` is a {role}")]
    NotAnOperator { name: String, role: Role },
    #[error("`{0}` has no account; use an operator's account for this")]
    NoAccount(String),
    #[error("the ACLs do not allow this; see `{}` in --acls", .0.key())]
    ByAcls(Action),
    #[error("a {role} has no access to the task `{task}`")]
    ForeignTask { role: Role, task: String },
    #[error(
        "a viewer may read only `stdout` and `stderr` of a sandbox, and not those of a job; ask an operator for the role `deployer`"
    )]
    OnlyOutput,
    #[error(
        "browsers must use POST to change the log level, because any site can make them send a GET"
    )]
    ToggleFromPage,
    #[error("`{0}` is a balancer, and may only do what `ekiden lb` and `ekiden dns` need")]
    OnlyABalancer(String),
    #[error("only operators and deployers may use sessions, and `{name}` is a {role}")]
    NoSessions { name: String, role: Role },
    #[error(
        "only operators may open a session as another user than the task's; leave out 'command.user'"
    )]
    SessionUser,
    #[error(
        "the task has {0}, which can give access to the agent; only operators may open a session in it, unless Marathon runs with --trust_deployers"
    )]
    SessionWithHostAccess(String),
    #[error("this session belongs to somebody else; open one of your own")]
    ForeignSession,
    #[error(
        "a session needs credentials, because the masters do not let everybody run tasks; create an account with `ekiden user add`, and send its credentials"
    )]
    AnonymousSession,
}

impl Caller {
    /// The name that ACLs and the audit trail use.
    pub fn name(&self) -> Option<&str> {
        match &self.identity {
            Identity::Principal(name) | Identity::User { name, .. } => Some(name),
            Identity::Anonymous | Identity::Cluster => None,
        }
    }

    pub fn role(&self) -> Option<&Role> {
        match &self.identity {
            Identity::User { role, .. } => Some(role),
            _ => None,
        }
    }

    /// Whether `name` is the caller's own account. A principal from a flag such as `--credentials` owns none, even if it
    /// has the same name.
    pub fn owns(&self, name: &str) -> bool {
        self.role().is_some() && self.name() == Some(name)
    }

    /// Checks whether the caller may perform an action on a master or agent. `object` is the role, user, principal or
    /// path that the action concerns.
    pub fn check(&self, action: Action, object: Option<&str>) -> Result<(), Forbidden> {
        if !action.is_open_to_all_roles() {
            self.check_operator()?;
        }
        let Some(acls) = self.applicable_acls() else { return Ok(()) };
        let by_default = match action {
            // Deny callers that have no account, unless an ACL rule allows the action. If such callers were allowed by
            // default, they could create an account for themselves and so escape the ACLs that restrict them.
            Action::Administer => self.role().is_some(),
            _ => acls.is_permissive,
        };
        let is_allowed = acls.decide(action, self.name(), object).unwrap_or(by_default);
        if is_allowed { Ok(()) } else { Err(Forbidden::ByAcls(action)) }
    }

    /// Whether the action is allowed on every object, so that a list needs no filtering.
    pub fn may_on_all(&self, action: Action) -> bool {
        self.check(action, None).is_ok()
            && self.applicable_acls().is_none_or(|acls| acls.allows_all(action, self.name()))
    }

    /// Checks permission for an action when its target object is unknown. The check passes only if the action is
    /// allowed on every object.
    pub fn check_on_all(&self, action: Action) -> Result<(), Forbidden> {
        self.check(action, None)?;
        if self.may_on_all(action) { Ok(()) } else { Err(Forbidden::ByAcls(action)) }
    }

    /// Rejects viewers and deployers, without consulting the ACLs.
    pub fn check_operator(&self) -> Result<(), Forbidden> {
        match &self.identity {
            Identity::User { name, role } if *role != Role::Operator => {
                Err(Forbidden::NotAnOperator { name: name.clone(), role: role.clone() })
            }
            _ => Ok(()),
        }
    }

    /// Once user accounts exist, a principal that is defined by a credentials flag needs an ACL rule to administer the
    /// cluster. Without this restriction, any agent's or framework's credential could be used to reset an operator's
    /// password. This function rejects such a principal when no ACLs are configured. If there are ACLs, [`Self::check`]
    /// decides.
    pub(super) fn check_administrator(&self, has_accounts: bool) -> Result<(), Forbidden> {
        match &self.identity {
            Identity::Principal(name) if has_accounts && self.acls.is_none() => {
                Err(Forbidden::NoAccount(name.clone()))
            }
            _ => Ok(()),
        }
    }

    /// Whether the caller may see an app, or a group with everything in it.
    pub fn may_see(&self, id: &PathId) -> bool {
        self.role().is_none_or(|role| {
            matches!(role, Role::Viewer | Role::Balancer) || role.may_deploy(id.as_str())
        })
    }

    /// Whether the caller gets the values of variables and the contents of files, in the apps that it may see.
    pub fn sees_values(&self) -> bool {
        !matches!(self.role(), Some(Role::Viewer | Role::Balancer))
    }

    fn applicable_acls(&self) -> Option<&Acls> {
        self.acls.as_deref().filter(|_| self.identity != Identity::Cluster)
    }
}
