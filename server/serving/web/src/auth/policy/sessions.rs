//! Who may open a session in a task, and act on it afterwards.

use serde::{Deserialize, Serialize};

use super::{Action, Caller, Forbidden, Role};

/// What the right to a session depends on.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SessionTarget {
    /// The task's id. For the custom executor of a framework other than Marathon, the executor's.
    pub task: String,
    /// The OS user of the task, if it is known.
    pub task_user: Option<String>,
    /// The OS user that the session asks for in place of the task's.
    pub user: Option<String>,
    /// The setting that lets the task reach beyond its container, if there is one.
    pub host_access: Option<String>,
    /// Whether it copies files, which the engine does as root.
    #[serde(default)]
    pub is_copy: bool,
}

impl Caller {
    /// Checks everything about opening a session but [`SessionTarget::host_access`], for which an agent does not know
    /// the flag.
    pub fn check_opening(&self, target: &SessionTarget) -> Result<(), Forbidden> {
        self.check_session(Action::OpenSessionIn, target)?;
        if target.user.is_some() && self.check_operator().is_err() {
            return Err(Forbidden::SessionUser);
        }
        let user = target.user.as_deref().or(target.task_user.as_deref());
        let user = if target.is_copy { Some("root") } else { user };
        self.check_task(Action::OpenSessionAs, &target.task, user)
    }

    /// Keeps deployers to the tasks that they could have defined themselves.
    pub fn check_host_access(
        &self,
        target: &SessionTarget,
        trusts_deployers: bool,
    ) -> Result<(), Forbidden> {
        match &target.host_access {
            Some(setting) if !trusts_deployers && self.check_operator().is_err() => {
                Err(Forbidden::SessionWithHostAccess(setting.clone()))
            }
            _ => Ok(()),
        }
    }

    /// Checks an action that only operators and the task's deployers may perform.
    pub fn check_session(&self, action: Action, target: &SessionTarget) -> Result<(), Forbidden> {
        if let (Some(name), Some(role @ (Role::Viewer | Role::Balancer))) =
            (self.name(), self.role())
        {
            return Err(Forbidden::NoSessions { name: name.to_owned(), role: role.clone() });
        }
        self.check_task(action, &target.task, target.task_user.as_deref())
    }
}
