//! One run of the checks: gives every command the same environment and deadline, and times every step.

use std::{
    ffi::OsString,
    process::Command,
    sync::{Mutex, PoisonError},
    time::Duration,
};

use crate::{Failure, Result, Workspace, command::line, waiting::Stopwatch};

/// The state that the steps share. Steps may run side by side.
pub(super) struct Run<'a> {
    pub(super) workspace: &'a Workspace,
    environment: Vec<(&'static str, OsString)>,
    time_limit: Duration,
    watch: Stopwatch,
    steps: Mutex<Vec<Step>>,
}

/// A finished step, with its times counted from the start of the run.
struct Step {
    name: &'static str,
    start: Duration,
    end: Duration,
}

impl<'a> Run<'a> {
    pub(super) fn start(
        workspace: &'a Workspace,
        environment: Vec<(&'static str, OsString)>,
        time_limit: Duration,
    ) -> Self {
        let watch = Stopwatch::start();
        Self { workspace, environment, time_limit, watch, steps: Mutex::default() }
    }

    pub(super) fn elapsed(&self) -> Duration {
        self.watch.elapsed()
    }

    /// Runs one step, prints its name and records how long it took.
    pub(super) fn step<T>(
        &self,
        name: &'static str,
        work: impl FnOnce() -> Result<T>,
    ) -> Result<T> {
        println!("\n== {name}");
        let start = self.elapsed();
        let outcome = work();
        let step = Step { name, start, end: self.elapsed() };
        self.steps.lock().unwrap_or_else(PoisonError::into_inner).push(step);
        outcome.map_err(|failure| Failure::new(format!("{name}: {failure}")))
    }

    /// Runs `command` with this run's environment variables, and with the remaining time as its time-out.
    pub(super) fn execute(&self, command: &Command) -> Result<()> {
        self.execute_under(&[], command, |_| {})
    }

    /// Like [`Self::execute`], but the command only gets the processor time that nothing else wants.
    pub(super) fn execute_when_idle(&self, command: &Command) -> Result<()> {
        self.execute_under(&["nice", "-n", "19"], command, |_| {})
    }

    /// Like [`Self::execute`], with the standard output going to `file`.
    pub(super) fn execute_into(&self, command: &Command, file: std::fs::File) -> Result<()> {
        self.execute_under(&[], command, |limited| {
            limited.stdout(file);
        })
    }

    /// Like [`Self::execute`], as the arguments of `wrapper`.
    pub(super) fn execute_under(
        &self,
        wrapper: &[&str],
        command: &Command,
        redirect: impl FnOnce(&mut Command),
    ) -> Result<()> {
        let remaining = self.time_limit.saturating_sub(self.elapsed()).as_secs().max(1);
        let mut limited = Command::new("timeout");
        // Run in the foreground, so that Ctrl-C still reaches the command.
        limited.args(["--foreground", "--kill-after=30s", &format!("{remaining}s")]);
        limited.args(wrapper).arg(command.get_program()).args(command.get_args());
        limited.envs(self.environment.iter().cloned());
        for (name, value) in command.get_envs() {
            match value {
                Some(value) => limited.env(name, value),
                None => limited.env_remove(name),
            };
        }
        redirect(limited.current_dir(self.workspace.root()));
        let status = limited
            .status()
            .map_err(|error| Failure::new(format!("could not start `timeout`: {error}")))?;
        match status.code() {
            Some(0) => Ok(()),
            Some(124 | 137) if self.elapsed() >= self.time_limit => Err(Failure::new(format!(
                "`{}` was stopped: the run has reached its limit of {} minutes",
                line(command),
                self.time_limit.as_secs() / 60
            ))),
            _ => Err(Failure::new(format!("`{}` failed ({status})", line(command)))),
        }
    }

    /// The table of the steps so far.
    pub(super) fn minutes(&self) -> String {
        table(&mut self.steps.lock().unwrap_or_else(PoisonError::into_inner), self.elapsed())
    }
}

/// Lists the steps in the order of their starts. Steps overlap, so their minutes add up to more than the total.
fn table(steps: &mut [Step], total: Duration) -> String {
    let minutes = |time: Duration| time.as_secs_f64() / 60.0;
    steps.sort_by_key(|step| step.start);
    let mut table = String::from("  start  minutes\n");
    for &mut Step { name, start, end } in steps {
        table += &format!("{:>7.1}  {:>7.1}  {name}\n", minutes(start), minutes(end - start));
    }
    table + &format!("{:>16.1}  total", minutes(total))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn overlapping_steps_are_listed_by_their_start() {
        let step = |name, start, end| Step {
            name,
            start: Duration::from_secs(start),
            end: Duration::from_secs(end),
        };
        let mut steps = [step("lints", 90, 120), step("tests", 60, 660)];
        let table = table(&mut steps, Duration::from_secs(660));
        assert_eq!(
            table.lines().collect::<Vec<_>>(),
            [
                "  start  minutes",
                "    1.0     10.0  tests",
                "    1.5      0.5  lints",
                "            11.0  total",
            ]
        );
    }

    #[test]
    fn a_failed_step_is_named_and_still_listed() {
        let workspace = Workspace::locate().unwrap();
        let run = Run::start(&workspace, vec![("STATUS", "3".into())], Duration::from_secs(60));
        let failed =
            run.step("lints", || run.execute(Command::new("sh").args(["-c", "exit $STATUS"])));
        let failure = failed.unwrap_err().to_string();
        assert_eq!(failure, "lints: `sh -c exit $STATUS` failed (exit status: 3)");
        assert!(run.minutes().contains("  lints\n"), "{}", run.minutes());
    }

    #[test]
    fn a_command_is_stopped_at_the_limit_of_its_run() {
        let workspace = Workspace::locate().unwrap();
        let run = Run::start(&workspace, Vec::new(), Duration::ZERO);
        let failure = run.execute(Command::new("sleep").arg("60")).unwrap_err().to_string();
        assert_eq!(failure, "`sleep 60` was stopped: the run has reached its limit of 0 minutes");
    }
}
