//! `cargo xtask bench`: builds Ekiden in the same way as `cargo xtask up`, then benchmarks Ekiden and the systems that
//! it is compared with.

use crate::{Result, Workspace, command, images, packages, up, web};

/// The benchmarks that run without a cluster, each with its package and its example.
const ALONE: [[&str; 3]; 2] =
    [["commits", "coordination", "commit_bench"], ["allocator", "allocator", "cycle"]];
/// The benchmark that needs Debian's ZooKeeper.
const ZOOKEEPER: &str = "zookeeper";
/// The benchmark that needs Debian's nginx.
const STATE: &str = "state";
/// The benchmark that needs Java.
const SPARK: &str = "spark";
/// The benchmark that needs restic.
const VOLUMES: &str = "volumes";
const WITH_A_BROWSER: [&str; 3] = ["consoles", "bundle", "open-tab"];
const WITHOUT_DOCKER: [&str; 7] =
    [ZOOKEEPER, STATE, SPARK, "reregister", "executors", "placement", "find"];

/// Runs the benchmarks named in `journeys`, or all benchmarks if `journeys` is empty. Prints the results as tables for
/// `end2end/bench/README.md`.
pub(crate) fn run(workspace: &Workspace, journeys: &[String]) -> Result<()> {
    let with_a_cluster: Vec<_> =
        journeys.iter().filter(|journey| ALONE.iter().all(|[name, ..]| name != journey)).collect();
    let is_selected = |is_named: bool| journeys.is_empty() || is_named;
    if is_selected(!with_a_cluster.is_empty()) {
        if is_selected(
            with_a_cluster.iter().any(|journey| !WITHOUT_DOCKER.contains(&journey.as_str())),
        ) {
            images::run()?;
        }
        if is_selected(journeys.iter().any(|journey| journey == ZOOKEEPER)) {
            packages::ensure(&["zookeeper"], "the comparison with ZooKeeper")?;
        }
        if is_selected(journeys.iter().any(|journey| journey == STATE)) {
            packages::ensure(&["nginx"], "the comparison with nginx")?;
        }
        if is_selected(journeys.iter().any(|journey| journey == SPARK)) {
            packages::ensure(&["python3-venv", "default-jdk-headless"], "Spark")?;
        }
        if is_selected(journeys.iter().any(|journey| journey == "network")) {
            packages::ensure(
                &["conntrack", "curl", "iperf3", "iproute2", "nftables"],
                "the cluster's network",
            )?;
        }
        if is_selected(journeys.iter().any(|journey| journey == VOLUMES)) {
            packages::ensure(&["restic"], "copying volumes")?;
        }
        if is_selected(journeys.iter().any(|journey| WITH_A_BROWSER.contains(&journey.as_str()))) {
            packages::ensure(
                &["chromium-driver", "chromium-headless-shell", "python3"],
                "the consoles",
            )?;
        }
        let program = up::build(workspace, up::Profile::Release)?;
        let mut cargo = workspace.cargo();
        cargo.args(["run", "--quiet", "--package", "end2end", "--example", "bench"]);
        cargo.args(["--profile", up::Profile::Dev.name(), "--"]).args(with_a_cluster);
        cargo.env("EKIDEN_PROGRAM", program);
        cargo.env("EKIDEN_BUNDLE_DIR", web::folder(workspace, up::Profile::Release));
        command::run(&mut cargo)?;
    }
    for [name, package, example] in ALONE {
        if !is_selected(journeys.iter().any(|journey| journey == name)) {
            continue;
        }
        let mut cargo = workspace.cargo();
        cargo.args(["run", "--quiet", "--package", package, "--example", example]);
        cargo.args(["--profile", up::Profile::Release.name(), "--"]).arg(workspace.target());
        command::run(&mut cargo)?;
    }
    Ok(())
}
