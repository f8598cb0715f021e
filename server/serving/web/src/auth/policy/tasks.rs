//! Authorizes access to tasks and their sandboxes. Shared by masters, agents and consoles.

use std::path::Path;

use model::TaskId;
use model::identity::{app_of, instance_of, is_run};

use super::{Action, Caller, Forbidden, Role};

/// The part of a path that names a sandbox.
#[derive(Debug, Clone, Copy)]
pub struct Sandbox<'a> {
    pub framework: &'a str,
    pub task: &'a str,
    /// `None` stands for the task's latest run.
    pub container: Option<&'a str>,
}

impl Caller {
    /// Whether the action is allowed on every task.
    pub fn may_on_all_tasks(&self, action: Action) -> bool {
        !matches!(self.role(), Some(Role::Deployer { .. })) && self.may_on_all(action)
    }

    /// Checks whether the caller may perform `action` on a task that runs as `user`. If `user` is `None`, the ACLs must
    /// allow the action for all users.
    pub fn check_task(
        &self,
        action: Action,
        task: &str,
        user: Option<&str>,
    ) -> Result<(), Forbidden> {
        if let Some(role @ Role::Deployer { .. }) = self.role() {
            let instance = TaskId::named(task).and_then(|task| instance_of(&task));
            let app = instance.and_then(|(instance, _)| app_of(&instance));
            if !app.is_some_and(|app| self.may_see(&app)) {
                return Err(Forbidden::ForeignTask { role: role.clone(), task: task.to_owned() });
            }
        }
        // The output of a job is often its result, such as a dump.
        if matches!(action, Action::AccessSandbox | Action::AttachContainerOutput)
            && !self.sees_values()
            && is_of_job(task)
        {
            return Err(Forbidden::OnlyOutput);
        }
        match user {
            Some(_) => self.check(action, user),
            None => self.check_on_all(action),
        }
    }

    /// Whether the caller may see a task in the history. The check is made without an OS user, because the history does
    /// not record which user the task ran as.
    pub fn may_see_recorded_task(&self, task: &str) -> bool {
        self.may_on_all(Action::ViewFramework)
            && self.check_task(Action::ViewTask, task, None).is_ok()
    }

    /// Checks access to a path on an agent. `user_of` returns the OS user of a sandbox, if it is known.
    ///
    /// The path may match the sandbox layout in several places. Only the agent can tell which match is the real
    /// sandbox, because only the agent knows its work directory. The caller therefore needs access to every sandbox
    /// that matches. The agent ensures that the rest of the path stays inside the sandbox.
    pub fn check_file<'a>(
        &self,
        path: &str,
        user_of: impl Fn(Sandbox<'_>) -> Option<&'a str>,
    ) -> Result<(), Forbidden> {
        self.check_sandboxes(path, |it| {
            self.check_task(Action::AccessSandbox, it.task, user_of(it))
        })
    }

    /// Like [`Self::check_file`], but `check` decides about each sandbox. The folder of a custom executor is not named
    /// after a task, so the caller has to look one up.
    pub fn check_sandboxes(
        &self,
        path: &str,
        check: impl Fn(Sandbox<'_>) -> Result<(), Forbidden>,
    ) -> Result<(), Forbidden> {
        let parts: Vec<&str> = Path::new(path).iter().filter_map(|part| part.to_str()).collect();
        let mut is_in_sandbox = false;
        for at in 0..parts.len() {
            if let ["frameworks", framework, "executors", task, "runs", run, ref rest @ ..] =
                parts[at..]
            {
                if !self.sees_values() && (is_of_job(task) || !is_output(rest)) {
                    return Err(Forbidden::OnlyOutput);
                }
                let container = (run != "latest").then_some(run);
                check(Sandbox { framework, task, container })?;
                is_in_sandbox = true;
            }
        }
        // The log is the only other file that an agent serves.
        if is_in_sandbox { Ok(()) } else { self.check(Action::AccessLog, None) }
    }
}

fn is_of_job(task: &str) -> bool {
    TaskId::named(task).and_then(|it| instance_of(&it)).is_some_and(|(it, _)| is_run(&it))
}

/// Whether a path within a sandbox is a stream of output, a rotated part of one, the mark of a gap in one, or that of a task
/// in a group.
fn is_output(path: &[&str]) -> bool {
    let (["tasks", _, file] | [file]) = path else { return false };
    let (stream, part) = file.split_once('.').unwrap_or((file, "0"));
    !path.contains(&"..")
        && matches!(stream, "stdout" | "stderr")
        && (part == "incomplete" || part.parse::<u32>().is_ok())
}
