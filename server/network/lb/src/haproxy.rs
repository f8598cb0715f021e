//! Manages HAProxy in master-worker mode: checks configurations, and starts, reloads and stops the process.
//!
//! Invariant: no HAProxy process outlives the balancer. The kernel signals HAProxy's master process when the thread
//! that started it exits, so only the main thread may call [`Haproxy::load`].

use std::path::PathBuf;
use std::process::Stdio;
use std::time::Duration;

use anyhow::{Context as _, Result, bail};
use host::durable;
use rustix::process::{Pid, Signal, kill_process, kill_process_group};
use tokio::io::AsyncWriteExt as _;
use tokio::process::{Child, Command};
use tokio::time::{Instant, sleep, timeout};

use super::certificates::Served;
use super::config;
use super::control::Control;
use super::plan::{Plan, Settings};

/// The file that lists the certificates of the running configuration.
pub(super) const CERTIFICATES: &str = "haproxy.certs";
const LOAD_TIMEOUT: Duration = Duration::from_secs(60);
const POLL: Duration = Duration::from_millis(20);
/// How long requests may take to finish when the balancer stops.
const SHUTDOWN_GRACE: Duration = Duration::from_secs(5);

/// HAProxy does not accept its configuration, and no app can be blamed for that.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub(super) struct Refused(pub(super) String);

pub(super) struct Haproxy {
    program: PathBuf,
    folder: PathBuf,
    pub(super) control: Control,
    master: Option<Master>,
}

/// The leader of HAProxy's process group.
struct Master {
    child: Child,
    pid: Pid,
}

impl Drop for Master {
    fn drop(&mut self) {
        // Kill the whole process group, because old workers outlive a killed HAProxy master.
        let _ = kill_process_group(self.pid, Signal::KILL);
    }
}

impl Haproxy {
    pub(super) fn new(program: PathBuf, folder: PathBuf, control: Control) -> Self {
        Self { program, folder, control, master: None }
    }

    /// Why HAProxy would refuse this plan; `None` if HAProxy accepts the plan.
    pub(super) async fn rejection_reason(
        &self,
        settings: &Settings,
        plan: &Plan,
    ) -> Result<Option<String>> {
        self.write("check.cfg", "check.certs", settings, plan).await?;
        let mut command = Command::new(&self.program);
        command
            .args(["-c", "-f", "check.cfg"])
            .current_dir(&self.folder)
            .stdin(Stdio::null())
            .kill_on_drop(true);
        let Ok(output) = timeout(LOAD_TIMEOUT, command.output()).await else {
            return Ok(Some("the configuration check timed out".to_owned()));
        };
        let output = output.with_context(|| {
            format!(
                "cannot run {}; install the package haproxy, or set `--haproxy`",
                self.program.display()
            )
        })?;
        let errors = String::from_utf8_lossy(&output.stderr);
        let alert = errors
            .lines()
            .find(|line| line.starts_with("[ALERT]"))
            .and_then(|line| line.split_once(" : "));
        let reason =
            alert.map_or_else(|| output.status.to_string(), |(_, reason)| reason.to_owned());
        Ok((!output.status.success()).then_some(reason))
    }

    /// Starts or reloads HAProxy, and waits until a new worker serves the plan.
    pub(super) async fn load(&mut self, settings: &Settings, plan: &Plan) -> Result<()> {
        self.write("haproxy.cfg", CERTIFICATES, settings, plan).await?;
        let before = if self.master.is_some() {
            let before = self.control.processes().await?;
            // Ignore errors: HAProxy's master drops this connection when it re-executes itself.
            let _ = self.control.master("reload").await;
            Some(before)
        } else {
            self.master = Some(self.start()?);
            None
        };
        let deadline = Instant::now() + LOAD_TIMEOUT;
        while Instant::now() < deadline {
            tokio::select! {
                status = self.ended() => bail!("HAProxy ended with {status}; see HAProxy's messages in the log for the reason"),
                () = sleep(POLL) => {}
            }
            let Ok(now) = self.control.processes().await else { continue };
            let is_new = before.as_ref().is_none_or(|before| now.current != before.current);
            if !is_new && before.as_ref().is_some_and(|before| now.reloads != before.reloads) {
                bail!(Refused(
                    "HAProxy could not reload; see HAProxy's messages in the log for the reason"
                        .to_owned()
                ));
            }
            if is_new && self.control.serving_worker().await == Some(now.current) {
                return Ok(());
            }
        }
        bail!("HAProxy did not load its configuration within {} s", LOAD_TIMEOUT.as_secs())
    }

    fn start(&self) -> Result<Master> {
        let child = Command::new("setpriv")
            .args(["--pdeathsig", "TERM"])
            .arg(&self.program)
            .args(["-W", "-db", "-f", "haproxy.cfg", "-S", "unix@master.sock,mode,600"])
            .current_dir(&self.folder)
            .env_remove("NOTIFY_SOCKET")
            .stdin(Stdio::null())
            .process_group(0)
            .spawn()
            .context("cannot run setpriv, which starts HAProxy; install the package util-linux")?;
        let pid = child.id().and_then(|id| Pid::from_raw(id.cast_signed()));
        Ok(Master { pid: pid.context("HAProxy has no process id")?, child })
    }

    pub(super) fn is_running(&self) -> bool {
        self.master.is_some()
    }

    /// Resolves with the exit status of HAProxy's master process. Never resolves if HAProxy is not running.
    pub(super) async fn ended(&mut self) -> String {
        let Some(master) = &mut self.master else { return std::future::pending().await };
        let status = master.child.wait().await;
        self.master = None;
        status.map_or_else(|error| error.to_string(), |status| status.to_string())
    }

    /// Closes the ports, and gives running requests some time to finish.
    pub(super) async fn stop(&mut self) {
        let Some(mut master) = self.master.take() else { return };
        let _ = timeout(SHUTDOWN_GRACE, async {
            // An HAProxy worker that is stopping normally passes requests on to its successor, as a reload requires. At
            // shutdown there is no successor, so tell the worker to serve the requests itself.
            let _ = self
                .control
                .change(&["experimental-mode on;set var proc.leaving int(1)".to_owned()])
                .await;
            let _ = kill_process(master.pid, Signal::USR1);
            master.child.wait().await
        })
        .await;
    }

    /// Writes the configuration and the certificate list. No fsync is needed: both are rewritten before every use.
    async fn write(&self, file: &str, list: &str, settings: &Settings, plan: &Plan) -> Result<()> {
        for (name, text) in [
            (file, config::text(settings, plan, list)),
            (list, plan.certificates.iter().map(Served::line).collect()),
        ] {
            let path = self.folder.join(name);
            let written = async {
                let mut options = tokio::fs::OpenOptions::new();
                let mut file = options
                    .write(true)
                    .create(true)
                    .truncate(true)
                    .mode(durable::PRIVATE)
                    .open(&path)
                    .await?;
                file.write_all(text.as_bytes()).await?;
                file.flush().await
            };
            written.await.with_context(|| format!("cannot write {}", path.display()))?;
        }
        Ok(())
    }

    /// Makes the file's path relative to the work directory. An absolute path would not be safe: the directory's path may
    /// contain spaces, and HAProxy's certificate list has no way to quote them.
    pub(super) fn relative(&self, served: &Served) -> Served {
        let file = served.file.strip_prefix(&self.folder).unwrap_or(&served.file).to_owned();
        Served { file, ..served.clone() }
    }
}
