//! Simulates another machine: a network namespace with non-loopback addresses, in which nodes can run.
//!
//! The addresses are assigned to the namespace's loopback device, so packets sent to them never leave the host.

use std::{
    fs,
    os::fd::AsFd as _,
    path::{Path, PathBuf},
    process::Stdio,
    time::Duration,
};

use anyhow::{Context, Result, ensure};
use rustix::thread::{LinkNameSpaceType, move_into_link_name_space};
use tempfile::TempDir;
use tokio::{
    io::{AsyncBufReadExt, BufReader},
    process::{Child, Command},
};

use crate::{cluster, waiting::until};

/// How long to wait for a node to reach an expected state.
pub const TIMEOUT: Duration = Duration::from_secs(30);

/// A simulated machine. A helper process keeps its network namespace alive until that process's stdin is closed.
#[derive(Debug)]
pub struct IsolatedMachine {
    _holder: Child,
    pid: u32,
    program: PathBuf,
    folder: TempDir,
}

impl IsolatedMachine {
    /// Creates a namespace with these addresses. Use addresses reserved for documentation (RFC 5737), which no real
    /// machine has.
    pub async fn start(addresses: &[&str]) -> Result<Self> {
        let mut setup = "ip link set lo up".to_owned();
        for address in addresses {
            setup += &format!(" && ip address add {address}/32 dev lo");
        }
        let mut holder = Command::new("unshare")
            .args(["--net", "sh", "-c", &format!("{setup} && echo ready && exec cat")])
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .kill_on_drop(true)
            .spawn()
            .context("could not start `unshare`")?;
        let pid = holder.id().context("`unshare` has exited")?;
        let stdout = holder.stdout.take().context("the output of `unshare` is not piped")?;
        let line = BufReader::new(stdout).lines().next_line().await?;
        ensure!(line.as_deref() == Some("ready"), "could not create a network namespace: {line:?}");
        let folder = TempDir::with_prefix("ekiden-")?;
        Ok(Self { _holder: holder, pid, program: cluster::program()?, folder })
    }

    /// Id of the process that holds the namespace.
    pub fn pid(&self) -> u32 {
        self.pid
    }

    /// Moves the calling thread into this namespace, and with it the threads and processes that it starts.
    pub fn visit(&self) -> Result<Visit> {
        let visit = Visit { home: fs::File::open("/proc/thread-self/ns/net")? };
        let namespace = fs::File::open(format!("/proc/{}/ns/net", self.pid))?;
        move_into_link_name_space(namespace.as_fd(), Some(LinkNameSpaceType::Network))?;
        Ok(visit)
    }

    /// Runs a shell command in this namespace.
    pub async fn run(&self, line: &str) -> Result<()> {
        let output = self.command("sh").args(["-ec", line]).output().await?;
        ensure!(output.status.success(), "`{line}`: {}", String::from_utf8_lossy(&output.stderr));
        Ok(())
    }

    /// Path of the program under test.
    pub fn program(&self) -> &Path {
        &self.program
    }

    /// Replaces the program under test on this machine.
    pub fn install(&mut self, program: &Path) {
        self.program = program.to_owned();
    }

    /// A command that runs `program` in this namespace.
    pub fn command(&self, program: impl AsRef<std::ffi::OsStr>) -> Command {
        let mut command = Command::new("nsenter");
        command.arg(format!("--net=/proc/{}/ns/net", self.pid)).arg(program).kill_on_drop(true);
        command
    }

    /// Path of the file `name` in this machine's temporary folder.
    pub fn path(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    /// Starts a node with its own work folder. The node logs to `NAME.log` and stops when the test ends.
    pub fn node(&self, name: &str, program: &Path, args: &[&str]) -> Result<Child> {
        let log = fs::File::create(self.path(&format!("{name}.log")))?;
        let mut command = self.command(program);
        command.args(args).arg(format!("--work_dir={}", self.path(name).display()));
        command.env("EKIDEN_CONFIG_ROOT", self.folder.path());
        command.arg("--follow_stdin").stdin(Stdio::piped()).stdout(log.try_clone()?).stderr(log);
        command.spawn().with_context(|| format!("could not start {name}"))
    }

    /// The log of a node.
    pub fn log(&self, name: &str) -> String {
        fs::read_to_string(self.path(&format!("{name}.log"))).unwrap_or_default()
    }

    /// Waits until the log of a node contains `text`.
    pub async fn wait_for_log(&self, name: &str, text: &str) -> Result<()> {
        until(&format!("{name} logs `{text}`"), TIMEOUT, async || {
            let log = self.log(name);
            ensure!(log.contains(text), "{log}");
            Ok(())
        })
        .await
    }

    /// Sends a request with `curl` from this namespace and returns the status code and the body.
    pub async fn curl(&self, url: &str, args: &[&str]) -> Result<(String, String)> {
        let mut command = self.command("curl");
        command.args(["--silent", "--max-time", "10", "--write-out", "\n%{http_code}"]);
        let output = command.args(args).arg(url).stdin(Stdio::null()).output().await?;
        let text = String::from_utf8_lossy_owned(output.stdout);
        let (body, status) = text.rsplit_once('\n').context("curl printed no status code")?;
        Ok((status.to_owned(), body.to_owned()))
    }
}

/// Takes the thread back to its former network namespace when it is dropped.
#[derive(Debug)]
pub struct Visit {
    home: fs::File,
}

impl Drop for Visit {
    fn drop(&mut self) {
        let _ = move_into_link_name_space(self.home.as_fd(), Some(LinkNameSpaceType::Network));
    }
}
