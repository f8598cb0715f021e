//! Starts a Docker Engine for the tests if none is running, and stops it afterwards. That engine has its own data, but
//! listens on the default socket, because that is where the tests look for it.

use std::{
    fs,
    path::{Path, PathBuf},
    process::{Child, Command, Stdio},
    time::Duration,
};

use crate::{Failure, Result, command::succeeds, machine, packages, waiting::wait_until};

/// A Docker engine for the tests. If xtask started the engine, it is stopped on drop.
pub(crate) struct Engine {
    _own: Option<OwnEngine>,
}

struct OwnEngine {
    daemon: Child,
}

/// Folders and launch command for a Docker engine that xtask starts.
struct Config<'a> {
    /// Folder for its data and its log.
    state: &'a Path,
    /// Folder for its runtime files.
    run: &'a Path,
    /// Path of its socket.
    socket: &'a Path,
    /// Command prefix for `dockerd`, for example to run it in another network namespace.
    wrapper: &'a [&'a str],
}

impl Engine {
    /// Uses the running engine, or starts one.
    pub(crate) fn ensure() -> Result<Self> {
        if machine::docker_answers() {
            return Ok(Self { _own: None });
        }
        if !machine::is_root() || !machine::has_debian_packages() {
            return Err(Failure::new(
                "no Docker Engine is running, and only root on Debian can start one here; \
                 start it with `sudo systemctl start docker`, or install it with `sudo apt-get install docker.io`",
            ));
        }
        packages::ensure(&["docker.io"], "running containers in the tests")?;
        // Installing the package may have started the engine.
        if machine::docker_answers() {
            return Ok(Self { _own: None });
        }
        let config = Config {
            state: Path::new("/var/lib/ekiden-test-engine"),
            run: Path::new("/run/ekiden-test-engine"),
            socket: Path::new("/var/run/docker.sock"),
            wrapper: &[],
        };
        OwnEngine::start(&config).map(|own| Self { _own: Some(own) })
    }
}

/// Adds a hint to a test failure if the Docker Engine has hung. A hung engine makes every container test time out, and
/// the time-out error does not reveal the cause.
pub(crate) fn explain_if_hung(failure: Failure) -> Failure {
    if succeeds(Command::new("timeout").args(["20s", "docker", "info"])) {
        return failure;
    }
    Failure::new(format!(
        "{failure}; the Docker Engine no longer answers `docker info`, so restart it before the next run \
         (see \"The Docker Engine stops or hangs\" in server/docs/recovery.md)"
    ))
}

impl OwnEngine {
    fn start(config: &Config<'_>) -> Result<Self> {
        let Config { state, run, socket, wrapper } = *config;
        for folder in [state, run] {
            fs::create_dir_all(folder).map_err(|error| Failure::file("create", folder, &error))?;
        }
        // Ignore the machine's Docker settings: they are meant for the system engine, and some conflict with the flags
        // below.
        let settings = state.join("daemon.json");
        fs::write(&settings, "{}\n").map_err(|error| Failure::file("write", &settings, &error))?;
        let log_path = state.join("dockerd.log");
        let log = fs::File::create(&log_path)
            .map_err(|error| Failure::file("write", &log_path, &error))?;
        let errors = log.try_clone().map_err(|error| Failure::file("write", &log_path, &error))?;
        let host = format!("unix://{}", socket.display());
        println!("no Docker Engine is running: starting one on {host}");
        let mut argv = wrapper.iter().map(PathBuf::from).chain([dockerd()]);
        let mut command = Command::new(argv.next().unwrap_or_else(dockerd));
        let daemon = command
            .args(argv)
            .args(["--host", &host])
            .arg("--config-file")
            .arg(&settings)
            .arg("--data-root")
            .arg(state.join("data"))
            .arg("--exec-root")
            .arg(run.join("exec"))
            .arg("--pidfile")
            .arg(run.join("docker.pid"))
            .stdin(Stdio::null())
            .stdout(log)
            .stderr(errors)
            .spawn()
            .map_err(|error| Failure::new(format!("could not start `dockerd`: {error}")))?;
        let mut own = Self { daemon };
        let mut has_exited = false;
        let answers = wait_until(Duration::from_secs(60), || {
            has_exited = matches!(own.daemon.try_wait(), Ok(Some(_)));
            has_exited || succeeds(Command::new("docker").args(["--host", &host, "version"]))
        });
        if answers && !has_exited {
            return Ok(own);
        }
        let tail = last_lines(&log_path, 5);
        Err(Failure::new(format!(
            "the Docker Engine that was started for the tests does not respond; the end of {} is:\n{tail}",
            log_path.display()
        )))
    }
}

impl Drop for OwnEngine {
    fn drop(&mut self) {
        // On SIGTERM, the daemon stops its containers too.
        let _ = succeeds(Command::new("kill").args(["-TERM", &self.daemon.id().to_string()]));
        let _ = self.daemon.wait();
    }
}

fn dockerd() -> PathBuf {
    let sbin = PathBuf::from("/usr/sbin/dockerd");
    if sbin.is_file() { sbin } else { PathBuf::from("dockerd") }
}

fn last_lines(file: &Path, count: usize) -> String {
    let text = fs::read_to_string(file).unwrap_or_default();
    let lines: Vec<&str> = text.lines().collect();
    lines[lines.len().saturating_sub(count)..].join("\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The test starts its engine in a separate network namespace, because two Docker engines in the same namespace
    /// remove each other's bridge.
    #[test]
    fn a_started_engine_responds_until_it_is_dropped() {
        if !machine::is_root() {
            return; // Other users get an error message instead.
        }
        packages::ensure(&["docker.io"], "running containers in the tests").unwrap();
        let folder = std::env::temp_dir().join(format!("ekiden-engine-{}", std::process::id()));
        let (state, run) = (folder.join("state"), folder.join("run"));
        let socket = run.join("docker.sock");
        let config =
            Config { state: &state, run: &run, socket: &socket, wrapper: &["unshare", "--net"] };
        let own = OwnEngine::start(&config).unwrap();
        let host = format!("unix://{}", socket.display());
        let answers = || succeeds(Command::new("docker").args(["--host", &host, "version"]));
        assert!(answers());
        drop(own);
        assert!(!answers());
        fs::remove_dir_all(folder).unwrap();
    }
}
