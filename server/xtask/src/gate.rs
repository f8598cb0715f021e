//! `cargo xtask test`: runs every check as CI does, and prints how long each step took.
//!
//! It changes no file in the checkout. It installs missing Debian packages and reports that it did so. Docker and
//! browser tests are never skipped.

use std::{fs::File, process::Command, thread, time::Duration};

use crate::{
    Failure, Result, Workspace,
    command::{line, run as execute, succeeds},
    engine::{self, Engine},
    images, kernel, machine, packages, tidy,
    waiting::Stopwatch,
    web,
    workspace::Profile,
};

mod slowest;

/// Time limit of the whole run.
const TIME_LIMIT: Duration = Duration::from_secs(60 * 60);

/// Debian packages that the tests use.
const PACKAGES: [&str; 15] = [
    "chromium",
    "chromium-headless-shell",
    "chromium-driver",
    "fonts-wqy-zenhei",
    "python3-venv",
    "curl",
    "iproute2",
    "busybox-static",
    "docker-registry",
    "zookeeper",
    "python3-kazoo",
    "haproxy",
    "pebble",
    "bind9-dnsutils",
    "openssl",
];

/// Cargo arguments that select all packages that are built for the host machine. `frontend` is excluded because it is
/// built for wasm.
const WORKSPACE: [&str; 3] = ["--workspace", "--exclude", "frontend"];

/// Runs all steps in order and stops at the first failure.
pub(crate) fn run(workspace: &Workspace) -> Result<()> {
    // CI compiles everything only once, so incremental compilation would just add overhead.
    let mut environment = vec![("CARGO_INCREMENTAL", "0".to_owned())];
    let wrapper = workspace.root().join("server/xtask/unoptimised-tests.sh");
    environment.push(("RUSTC_WORKSPACE_WRAPPER", wrapper.display().to_string()));
    let mut gate = Gate { workspace, total: Stopwatch::start(), times: Vec::new(), environment };
    let outcome = gate.steps();
    gate.report();
    outcome
}

struct Gate<'a> {
    workspace: &'a Workspace,
    total: Stopwatch,
    times: Vec<(&'static str, Duration)>,
    /// Environment variables for all subsequent commands.
    environment: Vec<(&'static str, String)>,
}

impl Gate<'_> {
    fn steps(&mut self) -> Result<()> {
        let _engine = self.step("prerequisites", |gate| {
            machine::check_compilers()?;
            packages::ensure(&PACKAGES, "testing")?;
            gate.ensure_nextest()?;
            gate.ensure_clients()?;
            Engine::ensure()
        })?;
        if cfg!(target_arch = "x86_64") {
            let kernel = self.step("a kernel for tests", |gate| kernel::ensure(gate.workspace))?;
            self.environment.push(("EKIDEN_TEST_KERNEL", kernel.display().to_string()));
        }
        self.step("format", |gate| {
            gate.execute(gate.workspace.cargo().args(["fmt", "--all", "--check"]))
        })?;
        self.step("tidy", |gate| tidy::run(gate.workspace))?;
        self.build()?;
        self.step("images", |_| {
            images::run()?;
            images::make_debian()
        })?;
        let program = self.workspace.program(Profile::Ci, "ekiden");
        self.environment.push(("EKIDEN_PROGRAM", program.display().to_string()));
        self.step("tests and lints", Self::test_and_lint)
    }

    /// Runs the tests and lints in parallel. The tests mostly wait for clusters and browsers, leaving CPU time free.
    fn test_and_lint(&self) -> Result<()> {
        let mut tests = self.prebuilt_tests()?;
        thread::scope(|scope| {
            let lints = scope.spawn(|| self.lint());
            let tested = self.execute(&mut tests).map_err(engine::explain_if_hung);
            let linted = lints.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic));
            match (tested, linted) {
                (Err(tests), Err(lints)) => Err(Failure::new(format!("{tests}, and {lints}"))),
                (tested, linted) => tested.and(linted),
            }
        })
    }

    /// Returns a command that runs the tests that have already been built. The command builds nothing, so it does not
    /// have to wait while the lints hold the lock on the target folder.
    fn prebuilt_tests(&self) -> Result<Command> {
        let path = self.workspace.target().join("test-binaries.json");
        let file = File::create(&path).map_err(|error| {
            Failure::new(format!("could not create {}: {error}", path.display()))
        })?;
        let mut list = self.workspace.cargo();
        list.args(["nextest", "list", "--cargo-profile", "ci", "--bins", "--tests"])
            .args(WORKSPACE);
        list.args(["--list-type", "binaries-only", "--message-format", "json"]);
        execute(list.envs(self.environment.iter().cloned()).stdout(file))?;
        let mut tests = self.workspace.cargo();
        tests.args(["nextest", "run", "--profile", "ci", "--binaries-metadata"]).arg(path);
        Ok(tests)
    }

    fn lint(&self) -> Result<()> {
        let mut clippy = self.workspace.cargo();
        clippy.args(["clippy", "--profile", "ci", "--all-targets"]).args(WORKSPACE);
        clippy.args(["--", "--deny", "warnings"]);
        let mut docs = self.workspace.cargo();
        docs.args(["doc", "--no-deps", "--profile", "ci"]).args(WORKSPACE);
        docs.env("RUSTDOCFLAGS", "--deny warnings");
        for mut lint in [clippy, web::check(self.workspace, Profile::Ci)?, docs] {
            // Silence cargo, because its progress lines would bury the output of a failing test.
            self.execute_under(&["nice", "-n", "19"], lint.env("CARGO_TERM_QUIET", "true"))?;
        }
        Ok(())
    }

    /// Installs third-party clients from PyPI. Retries twice, so that a temporary PyPI failure does not fail the tests.
    fn ensure_clients(&self) -> Result<()> {
        let script = self.workspace.root().join("end2end/clients/pymesos_install.py");
        let folder = self.workspace.target().join("clients/pymesos");
        let install = || {
            let mut command = Command::new("python3");
            execute(command.arg(&script).arg(&folder))
        };
        install().or_else(|_| install()).or_else(|_| install())
    }

    /// Builds the browser bundle and then the server, which embeds it.
    fn build(&mut self) -> Result<()> {
        let bundle = self.step("browser bundle", |gate| {
            web::build(gate.workspace, Profile::Ci, &|command| gate.execute(command))
        })?;
        self.environment.push(("EKIDEN_BUNDLE_DIR", bundle.display().to_string()));
        self.step("build", |gate| {
            gate.cargo(&["build", "--profile", "ci", "--bins", "--tests", "--timings"])
        })
    }

    /// Runs one step, prints its name and records how long it took.
    fn step<T>(&mut self, name: &'static str, work: impl FnOnce(&Self) -> Result<T>) -> Result<T> {
        println!("\n== {name}");
        let watch = Stopwatch::start();
        let outcome = work(self);
        self.times.push((name, watch.elapsed()));
        outcome.map_err(|failure| Failure::new(format!("{name}: {failure}")))
    }

    /// Runs a cargo command on the workspace.
    fn cargo(&self, command: &[&str]) -> Result<()> {
        self.execute(self.workspace.cargo().args(command).args(WORKSPACE))
    }

    /// Runs `command` with this run's environment variables, and with the remaining time as its time-out.
    fn execute(&self, command: &mut Command) -> Result<()> {
        self.execute_under(&[], command)
    }

    /// Like [`Self::execute`], with a `wrapper` such as `nice` in front of the command.
    fn execute_under(&self, wrapper: &[&str], command: &Command) -> Result<()> {
        let remaining = TIME_LIMIT.saturating_sub(self.total.elapsed()).as_secs().max(1);
        let mut limited = Command::new("timeout");
        // Run in the foreground, so that Ctrl-C still reaches the command.
        limited.args(["--foreground", "--kill-after=30s", &format!("{remaining}s")]);
        limited.args(wrapper).arg(command.get_program()).args(command.get_args());
        for (name, value) in command.get_envs() {
            match value {
                Some(value) => limited.env(name, value),
                None => limited.env_remove(name),
            };
        }
        limited.envs(self.environment.iter().map(|(name, value)| (name, value)));
        limited.current_dir(self.workspace.root());
        let status = limited
            .status()
            .map_err(|error| Failure::new(format!("could not start `timeout`: {error}")))?;
        match status.code() {
            Some(0) => Ok(()),
            Some(124 | 137) if self.total.elapsed() >= TIME_LIMIT => Err(Failure::new(format!(
                "`{}` was stopped: the run has reached its limit of {} minutes",
                line(command),
                TIME_LIMIT.as_secs() / 60
            ))),
            _ => Err(Failure::new(format!("`{}` failed ({status})", line(command)))),
        }
    }

    /// Installs the test runner `cargo-nextest` if it is missing.
    fn ensure_nextest(&self) -> Result<()> {
        if succeeds(self.workspace.cargo().args(["nextest", "--version"])) {
            return Ok(());
        }
        println!("testing needs cargo-nextest: installing it with cargo");
        let mut install = self.workspace.cargo();
        // Omit `--locked`, because a registry mirror that is out of date may not have the exact versions in nextest's
        // lock file. Run outside the checkout, so that the workspace's compiler flags and target do not apply to
        // nextest.
        install.current_dir(std::env::temp_dir()).args(["install", "cargo-nextest"]);
        execute(&mut install)
    }

    fn report(&self) {
        println!("\n== minutes");
        for (name, time) in &self.times {
            println!("{:>7.1}  {name}", time.as_secs_f64() / 60.0);
        }
        println!("{:>7.1}  total", self.total.elapsed().as_secs_f64() / 60.0);
        let slowest = slowest::read(
            &self.workspace.root().join("target/nextest/ci/junit.xml"),
            self.total.elapsed(),
        );
        if !slowest.is_empty() {
            println!("\n== the slowest tests, in seconds");
        }
        for test in slowest {
            println!("{:>7.1}  {}", test.seconds, test.name);
        }
    }
}
