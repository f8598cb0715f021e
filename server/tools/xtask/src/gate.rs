//! `cargo xtask test`: runs every check as CI does, and prints what each step, crate and test has cost.
//!
//! It changes no file in the checkout. It installs missing Debian packages and reports that it did so. Docker and
//! browser tests are never skipped.
//!
//! A run on two cores takes as long as the processor time that it needs. So nothing is compiled twice, and whatever
//! waits runs beside something that computes.

use std::{
    env,
    ffi::OsString,
    fs::{self, File},
    path::PathBuf,
    process::Command,
    time::Duration,
};

use crate::{
    Failure, Result, Workspace,
    command::{run as execute, succeeds},
    compiler, crate_costs,
    crates::Crate,
    engine::{self, Engine},
    images, kernel, libmesos, linters, machine, packages, processor_time, promtool, python,
    side_by_side::side_by_side,
    tidy, web,
    workspace::Profile,
};

mod run;
mod test_costs;

use run::Run;
use test_costs::TestCosts;

/// Debian packages for the tests with a browser or with containers.
const HEAVY_PACKAGES: [&str; 12] = [
    "rpm",
    "conntrack",
    "keepalived",
    "tcpdump",
    "wireguard-go",
    "wireguard-tools",
    "nftables",
    "chromium",
    "chromium-headless-shell",
    "chromium-driver",
    "fonts-wqy-zenhei",
    "docker-registry",
];

/// Debian packages for the other tests.
pub(crate) const PACKAGES: [&str; 15] = [
    "python3-venv",
    "default-jdk-headless",
    "curl",
    "iproute2",
    "busybox-static",
    "zookeeper",
    "python3-kazoo",
    "haproxy",
    "tmux",
    "restic",
    "pebble",
    "bind9-dnsutils",
    "openssl",
    "python3-aiosmtpd",
    "python3-grpcio",
];

/// Debian packages for the frameworks that CI leaves out. Apache's driver is linked with Subversion's library.
const FRAMEWORK_PACKAGES: [&str; 3] = ["golang-go", "golang-github-mesos-mesos-go-dev", "libsvn1"];

/// Cargo arguments that select all packages that are built for the host machine. `frontend` is excluded because it is
/// built for wasm.
pub(crate) const WORKSPACE: [&str; 3] = ["--workspace", "--exclude", "frontend"];

/// Tests that wait for a value make an error in every attempt, and a backtrace for each is slow.
pub(crate) const NO_BACKTRACES: (&str, &str) = ("RUST_LIB_BACKTRACE", "0");

/// The two profiles in `.config/nextest.toml` that share the tests between them.
const WAITING: &str = "waiting";
const COMPUTING: &str = "computing";

/// Which tests a run has.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Scope {
    Ci,
    /// Also those in the modules named `heavy`.
    All,
}

impl Scope {
    /// Ends a run that hangs. CI's tests have a budget of 60 minutes, and the heavy ones take about as long again.
    fn time_limit(self) -> Duration {
        let minutes = match self {
            Self::Ci => 85,
            Self::All => 170,
        };
        Duration::from_secs(minutes * 60)
    }
}

/// Runs the steps, and stops at the first that fails.
pub(crate) fn run(workspace: &Workspace, scope: Scope) -> Result<()> {
    let run = Run::start(workspace, environment(workspace)?, scope.time_limit());
    let (file, mut tests) = (crate_costs_file(workspace), TestCosts::default());
    fs::write(&file, "").map_err(|error| Failure::file("create", &file, &error))?;
    let busy_before = processor_time::of_machine();
    let outcome = steps(&run, scope, &mut tests);
    report(&run, &tests);
    if let Some((before, after)) = busy_before.zip(processor_time::of_machine()) {
        println!("{:>16.1}  of processor time on this machine", (after - before) / 60.0);
    }
    outcome
}

fn crate_costs_file(workspace: &Workspace) -> PathBuf {
    workspace.target().join("crate-costs")
}

fn environment(workspace: &Workspace) -> Result<Vec<(&'static str, OsString)>> {
    let this = env::current_exe()
        .map_err(|error| Failure::new(format!("could not find the path of `xtask`: {error}")))?;
    let own = [
        // Everything is compiled only once, so incremental compilation would just add overhead.
        ("CARGO_INCREMENTAL", "0".into()),
        (crate_costs::VARIABLE, crate_costs_file(workspace).into()),
        (NO_BACKTRACES.0, NO_BACKTRACES.1.into()),
        ("EKIDEN_BUNDLE_DIR", web::folder(workspace, Profile::Dev).into()),
        (libmesos::VARIABLE, libmesos::path(workspace, Profile::Dev).into()),
        ("EKIDEN_PROGRAM", workspace.program(Profile::Dev, "ekiden").into()),
        ("EKIDEN_TEST_KERNEL", kernel::path(workspace).into()),
    ];
    Ok(own.into_iter().chain(compiler::environment(&this)).collect())
}

fn steps(run: &Run<'_>, scope: Scope, costs: &mut TestCosts) -> Result<()> {
    let workspace = run.workspace;
    let _engine = run.step("prerequisites", || prerequisites(workspace))?;
    side_by_side(
        || run.step("format, tidy and ruff", || lints(run)),
        || run.step("images", images::run),
    )?;
    let ((), wasm) = side_by_side(
        || {
            run.step("libraries and tests", || {
                build(run, &["--lib", "--bin", "bundle", "--tests", "--examples"])
            })
        },
        || {
            run.step("clients", || test_materials(workspace))?;
            run.step("rules for Prometheus", || promtool::test_rules(workspace))?;
            run.step("browser code", || {
                web::compile(workspace, Profile::Dev, &|cargo| run.execute(cargo.arg("--quiet")))
            })
        },
    )?;
    run.step("browser bundle", || {
        let bundler = Command::new(workspace.program(Profile::Dev, "bundle"));
        run.execute(&web::bundle(workspace, Profile::Dev, bundler, &wasm))
    })?;
    let programs = run.step("programs", || {
        build(run, &["--bins"])?;
        list_test_programs(run)
    })?;
    let tests = |profile| {
        let mut nextest = workspace.cargo();
        nextest
            .args(["nextest", "run", "--profile", profile, "--binaries-metadata"])
            .arg(&programs);
        nextest
    };
    costs.measure(|| {
        side_by_side(
            || {
                let test = || run.execute(&tests(WAITING)).map_err(engine::explain_if_hung);
                run.step("tests that wait", test)
            },
            || run.step("tests that compute", || run.execute_when_idle(&tests(COMPUTING))),
        )
    })?;
    if scope == Scope::All {
        run.step("links in comments", || run.execute(&documentation(workspace)))?;
        run.step("actionlint and shellcheck", || linters::lint(workspace))?;
        run.step("heavy programs", || heavy_materials(workspace))?;
        costs.measure(|| run.step("heavy tests", || run.execute(&tests("heavy"))))?;
        let newest = workspace.target().join("clients/newest");
        let wrapper = ["python3", "end2end/clients/newest_run.py", &newest.to_string_lossy()];
        run.step("newest Docker, restic and HAProxy", || {
            run.execute_under(&wrapper, &tests("newest"), |_| {})
        })?;
    }
    Ok(())
}

/// Rustdoc reads every trait implementation of every dependency for each crate, which is too slow for CI.
fn documentation(workspace: &Workspace) -> Command {
    let mut cargo = workspace.cargo();
    cargo
        .args(["doc", "--quiet", "--no-deps", "--lib", "--document-private-items"])
        .args(WORKSPACE);
    cargo.env("RUSTDOCFLAGS", "--deny=warnings --allow=rustdoc::private-intra-doc-links");
    cargo
}

fn lints(run: &Run<'_>) -> Result<()> {
    run.execute(run.workspace.cargo().args(["fmt", "--all", "--check"]))?;
    tidy::run(run.workspace)?;
    python::lints(run.workspace).iter().try_for_each(|lint| run.execute(lint))
}

pub(crate) fn prerequisites(workspace: &Workspace) -> Result<Engine> {
    machine::check_compilers()?;
    packages::ensure(&[&PACKAGES[..], &HEAVY_PACKAGES].concat(), "testing")?;
    ensure_nextest(workspace)?;
    python::ensure_ruff(workspace)?;
    Engine::ensure()
}

/// Installs the test runner `cargo-nextest` if it is missing.
pub(crate) fn ensure_nextest(workspace: &Workspace) -> Result<()> {
    if succeeds(workspace.cargo().args(["nextest", "--version"])) {
        return Ok(());
    }
    println!("testing needs cargo-nextest: installing it with cargo");
    let mut install = workspace.cargo();
    // Run outside the checkout, so that the workspace's compiler flags and target do not apply to nextest.
    install.current_dir(env::temp_dir()).args(["install", "cargo-nextest"]);
    execute(&mut install)
}

/// Downloads and prepares what the tests run besides our own programs.
pub(crate) fn test_materials(workspace: &Workspace) -> Result<()> {
    images::run()?;
    images::make_postgres()?;
    install_clients(workspace)
}

/// The same for the tests in modules named `heavy`.
pub(crate) fn heavy_materials(workspace: &Workspace) -> Result<()> {
    packages::ensure(&["docker-compose", "patchelf"], "testing")?;
    images::make_debian()?;
    if cfg!(target_arch = "x86_64") {
        kernel::ensure(workspace)?;
    }
    install_client(workspace, "compose")?;
    install_client(workspace, "stacks")?;
    install_client(workspace, "rclone")?;
    install_client(workspace, "schemathesis")?;
    install_client(workspace, "newest")?;
    install_frameworks(workspace)
}

pub(crate) fn install_frameworks(workspace: &Workspace) -> Result<()> {
    packages::ensure(&FRAMEWORK_PACKAGES, "testing")?;
    install_client(workspace, "spark")
}

/// Installs the clients of Mesos and Marathon that come from PyPI.
pub(crate) fn install_clients(workspace: &Workspace) -> Result<()> {
    for client in ["pymesos", "marathon", "jobs", "mesos_cli", "api"] {
        install_client(workspace, client)?;
    }
    python::ensure_axe(workspace)
}

pub(crate) fn install_client(workspace: &Workspace, client: &str) -> Result<()> {
    let script = workspace.root().join(format!("end2end/clients/{client}_install.py"));
    let folder = workspace.target().join("clients").join(client);
    let install = || execute(Command::new("python3").arg(&script).arg(&folder));
    // A temporary failure of PyPI should not fail the run.
    install().or_else(|_| install()).or_else(|_| install())
}

/// Compiles and lints these targets of the workspace.
fn build(run: &Run<'_>, targets: &[&str]) -> Result<()> {
    let mut cargo = run.workspace.build(Profile::Dev);
    cargo.args(["--timings", "--keep-going"]).args(WORKSPACE).args(targets);
    run.execute(&cargo)
}

/// Writes the list of the test programs that have been built, and returns its path. With it, nextest does not run cargo
/// again.
fn list_test_programs(run: &Run<'_>) -> Result<PathBuf> {
    let path = run.workspace.target().join("test-binaries.json");
    let file = File::create(&path).map_err(|error| Failure::file("create", &path, &error))?;
    let mut list = run.workspace.cargo();
    list.args(["nextest", "list", "--tests"]).args(WORKSPACE);
    list.args(["--list-type", "binaries-only", "--message-format", "json"]);
    run.execute_into(&list, file).map(|()| path)
}

fn report(run: &Run<'_>, tests: &TestCosts) {
    let files = tidy::read(run.workspace).unwrap_or_default();
    let ours = Vec::from_iter(Crate::all(&files).iter().map(|it| it.name));
    let compiled = fs::read_to_string(crate_costs_file(run.workspace)).unwrap_or_default();
    println!("\n== compiling, in processor seconds\n{}", crate_costs::table(&compiled, &ours));
    println!("== the most costly tests, in processor seconds\n{}", tests.table());
    println!("== the steps\n{}", run.minutes());
}
