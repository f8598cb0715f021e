//! What `cargo xtask up` says before its long build: whether the machine will do, and how long the build takes there.

use std::num::NonZero;
use std::path::Path;
use std::process::Command;
use std::thread;

use super::Profile;
use crate::command::{capture, exists};
use crate::{Failure, Result, Workspace};

/// More cores hardly help, because our largest crates are compiled one after another.
const USEFUL_CORES: usize = 6;
/// For linking the program again, and for the cluster's data.
const LATER_GIB: u64 = 1;

/// What a first build takes on a Xeon at 2 GHz.
struct Cost {
    processor_minutes: usize,
    disk_gib: u64,
}

impl Cost {
    fn of(profile: Profile) -> Self {
        match profile {
            Profile::Quick => Self { processor_minutes: 36, disk_gib: 5 },
            Profile::Dev => Self { processor_minutes: 44, disk_gib: 16 },
            Profile::Release | Profile::Package => Self { processor_minutes: 74, disk_gib: 8 },
        }
    }
}

pub(super) fn check_system(system: &str) -> Result<()> {
    if system == "linux" {
        return Ok(());
    }
    Err(Failure::new(format!(
        "Ekiden needs Linux, but this machine runs {system}; use a virtual machine with Debian or Ubuntu"
    )))
}

pub(super) fn run(workspace: &Workspace, profile: Profile) -> Result<()> {
    let (cost, is_first) = (Cost::of(profile), !crate::web::folder(workspace, profile).exists());
    let target = workspace.target();
    // An interrupted build, or that of the tests, has taken a part of the room already.
    let taken = kibibytes("du", "-sk", &workspace.program(profile, ""), 0).unwrap_or(0) >> 20;
    let wanted =
        if is_first { cost.disk_gib.saturating_sub(taken).max(LATER_GIB) } else { LATER_GIB };
    check_disk(target, wanted)?;
    if let Err(failure) = capture(Command::new("docker").arg("version")) {
        let cure = docker_cure(exists("docker"), &failure.to_string());
        println!("Applications with a Docker image cannot run, because {cure}.");
    }
    if is_first {
        println!("{}", forecast(&cost, thread::available_parallelism().map_or(1, NonZero::get)));
    }
    Ok(())
}

fn check_disk(folder: &Path, wanted_gib: u64) -> Result<()> {
    match kibibytes("df", "-Pk", folder, 3) {
        Some(free) if free < wanted_gib << 20 => Err(Failure::new(format!(
            "the build needs {wanted_gib} GiB in {}, but only {} MiB are free there; make room, or set CARGO_TARGET_DIR to a folder on another disk",
            folder.display(),
            free >> 10
        ))),
        Some(_) | None => Ok(()),
    }
}

/// A column of the last line that `program` prints about `folder`.
fn kibibytes(program: &str, flags: &str, folder: &Path, column: usize) -> Option<u64> {
    let printed = capture(Command::new(program).arg(flags).arg(folder)).ok()?;
    printed.lines().last()?.split_whitespace().nth(column)?.parse().ok()
}

fn docker_cure(is_installed: bool, complaint: &str) -> &'static str {
    if !is_installed {
        "Docker is not installed; run `sudo apt-get install docker.io`"
    } else if complaint.contains("permission denied") {
        "you may not use the Docker Engine; run `sudo usermod -aG docker $USER`, and log in again"
    } else {
        "no Docker Engine is running; start one with `sudo systemctl start docker`"
    }
}

fn forecast(cost: &Cost, cores: usize) -> String {
    let minutes = cost.processor_minutes.div_ceil(cores.min(USEFUL_CORES));
    let cores = if cores == 1 { "one core".to_owned() } else { format!("{cores} cores") };
    format!(
        "The first build takes about {minutes} minutes on {cores}, and less on a recent processor. Later starts take seconds."
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn another_system_and_a_small_disk_are_refused_with_the_cure() {
        assert!(check_system("linux").and_then(|()| check_disk(Path::new("/"), 0)).is_ok());
        assert!(check_system("macos").unwrap_err().to_string().contains("runs macos; use"));
        let full = check_disk(Path::new("/"), 1 << 30).unwrap_err().to_string();
        assert!(full.contains("MiB are free there; make room"), "{full}");
    }

    #[test]
    fn a_user_who_may_not_use_docker_is_not_told_to_start_it() {
        let denied = "permission denied while trying to connect to the Docker daemon socket";
        assert!(docker_cure(true, denied).contains("usermod"));
        assert!(docker_cure(true, "Cannot connect to the Docker daemon").contains("systemctl"));
        assert!(docker_cure(false, "").contains("apt-get"));
    }

    #[test]
    fn the_readme_and_the_forecast_name_the_same_time_and_room() {
        let (cost, readme) = (Cost::of(Profile::Quick), include_str!("../../../../../README.md"));
        let forecast = forecast(&cost, 2);
        assert!(readme.contains(forecast.split(',').next().unwrap()), "{forecast}");
        assert!(readme.contains(&format!("{} GiB", cost.disk_gib)));
    }
}
