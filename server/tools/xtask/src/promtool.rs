//! Tests the packaged rules for Prometheus with its own `promtool`.
//!
//! The program is unpacked into the target folder, because installing Debian's package would start a server.

use std::{fs, io, path::PathBuf, process::Command};

use crate::{Failure, Result, Workspace, command::run, kernel::find_file};

const RULES: &str = "server/packaging/root/usr/share/ekiden/prometheus-alerts.yml";
const TESTS: &str = "end2end/fixtures/prometheus-alerts.test.yml";

/// Fails unless every rule has a test, and all tests pass.
pub(crate) fn test_rules(workspace: &Workspace) -> Result<()> {
    let read = |name| {
        let file = workspace.root().join(name);
        fs::read_to_string(&file).map_err(|error| Failure::file("read", &file, &error))
    };
    if let Some(rule) = untested(&read(RULES)?, &read(TESTS)?) {
        return Err(Failure::new(format!("the rule {rule} has no test; add one to {TESTS}")));
    }
    run(Command::new(ensure(workspace)?)
        .current_dir(workspace.root())
        .args(["test", "rules", TESTS]))
}

fn untested<'a>(rules: &'a str, tests: &str) -> Option<&'a str> {
    let mut names = rules.lines().filter_map(|line| line.trim().strip_prefix("- alert: "));
    names.find(|name| !tests.contains(&format!("alertname: {name}\n")))
}

fn ensure(workspace: &Workspace) -> Result<PathBuf> {
    let folder = workspace.target().join("prometheus");
    let program = folder.join("promtool");
    if program.exists() {
        return Ok(program);
    }
    println!("testing needs promtool: unpacking Debian's into {}", folder.display());
    let failed = |error: io::Error| Failure::new(format!("{}: {error}", folder.display()));
    let _ = fs::remove_dir_all(&folder);
    fs::create_dir_all(&folder).map_err(failed)?;
    let download = || {
        run(Command::new("apt-get").current_dir(&folder).args([
            "download",
            "--quiet",
            "prometheus",
        ]))
    };
    if download().is_err() {
        // On a new machine the package lists are empty or outdated.
        run(Command::new("apt-get").args(["update", "--quiet", "--quiet"]))?;
        download()?;
    }
    let (archive, unpacked) = (find_file(&folder, "prometheus_")?, folder.join("unpacked"));
    run(Command::new("dpkg-deb").arg("--extract").arg(&archive).arg(&unpacked))?;
    fs::rename(unpacked.join("usr/bin/promtool"), &program).map_err(failed)?;
    fs::remove_dir_all(unpacked).and_then(|()| fs::remove_file(archive)).map_err(failed)?;
    Ok(program)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_rule_is_not_covered_by_the_test_of_a_longer_name() {
        let rules = "  - alert: Disk\n  - alert: DiskFull\n";
        assert_eq!(untested(rules, "alertname: DiskFull\n"), Some("Disk"));
        assert_eq!(untested(rules, "alertname: DiskFull\nalertname: Disk\n"), None);
    }
}
