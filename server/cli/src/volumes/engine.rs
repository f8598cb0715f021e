//! A volume of the local Docker engine as a tar stream.
//!
//! The engine copies files only into and out of containers. So this makes one from an empty image, and never starts it.

use std::io::{self, Read, Write};
use std::process::{Child, Command, Stdio};

const AT: &str = "/volume";

/// Dropping it removes the container and the image.
pub(super) struct EngineVolume {
    container: String,
}

impl EngineVolume {
    /// Opens a volume that exists, and that no running container has.
    pub(super) fn open(name: &str) -> io::Result<Self> {
        docker(&["volume", "inspect", "--", name])?;
        let users = docker(&["ps", "--format={{.Names}}", &format!("--filter=volume={name}")])?;
        if let Some(user) = users.lines().next() {
            return Err(io::Error::other(format!(
                "the container `{user}` may be writing to the Docker volume `{name}`; stop it first"
            )));
        }
        let this = Self { container: format!("ekiden-copy-{}", uuid::Uuid::new_v4()) };
        feed(&["import", "-", &this.container], &mut &[0_u8; 1_024][..])?;
        docker(&[
            "create",
            "--name",
            &this.container,
            &format!("--volume={name}:{AT}"),
            &this.container,
            "none",
        ])?;
        Ok(this)
    }

    /// Fails if the engine has a volume with this name.
    pub(super) fn check_absent(name: &str) -> io::Result<()> {
        if docker(&["volume", "ls", "--quiet"])?.lines().any(|it| it == name) {
            return Err(io::Error::other(format!(
                "the Docker volume `{name}` exists already; remove it, or choose another name"
            )));
        }
        Ok(())
    }

    pub(super) fn read(&self, to: &mut dyn Write) -> io::Result<()> {
        let mut child = start(&["cp", &format!("{}:{AT}/.", self.container), "-"])?;
        let copied = child.stdout.take().map(|mut it| io::copy(&mut it, to)).transpose();
        copied.and(finish(child)).map(drop)
    }

    /// Makes a new volume, or none if that fails.
    pub(super) fn create(name: &str, from: &mut dyn Read) -> io::Result<()> {
        docker(&["volume", "create", "--", name])?;
        let filled = Self::open(name).and_then(|it| {
            // The engine leaves the folder that it copies into as it is, so the archive has to begin above that.
            let mut child = start(&["cp", "-", &format!("{}:/", it.container)])?;
            let copied = child
                .stdin
                .take()
                .map(|mut to| host::archive::nest(from, &AT[1..], &mut to))
                .transpose();
            finish(child).and(copied).map(drop)
        });
        filled.inspect_err(|_| drop(docker(&["volume", "rm", "--", name])))
    }
}

impl Drop for EngineVolume {
    fn drop(&mut self) {
        drop(["rm", "rmi"].map(|it| docker(&[it, &self.container])));
    }
}

fn docker(arguments: &[&str]) -> io::Result<String> {
    finish(start(arguments)?)
}

fn feed(arguments: &[&str], from: &mut dyn Read) -> io::Result<()> {
    let mut child = start(arguments)?;
    let copied = child.stdin.take().map(|mut it| io::copy(from, &mut it)).transpose();
    finish(child).and(copied).map(drop)
}

fn start(arguments: &[&str]) -> io::Result<Child> {
    let started = Command::new("docker")
        .args(arguments)
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn();
    started
        .map_err(|error| io::Error::other(format!("--docker needs the program `docker`: {error}")))
}

fn finish(child: Child) -> io::Result<String> {
    let output = child.wait_with_output()?;
    if !output.status.success() {
        return Err(io::Error::other(format!(
            "docker: {}",
            String::from_utf8_lossy(&output.stderr).trim()
        )));
    }
    Ok(String::from_utf8_lossy_owned(output.stdout))
}
