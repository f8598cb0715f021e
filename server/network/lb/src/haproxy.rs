//! Manages HAProxy in master-worker mode: checks configurations, and starts, reloads and stops the process.

mod process;

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::os::unix::ffi::OsStrExt as _;
use std::path::PathBuf;
use std::process::Stdio;
use std::time::Duration;

use anyhow::{Context as _, Result, bail};
use host::durable;
use tokio::io::AsyncWriteExt as _;
use tokio::process::Command;
use tokio::time::{Instant, sleep, timeout};

pub(super) use self::process::PATIENCE;
use self::process::Process;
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
    master: Option<Process>,
    follows_stdin: bool,
    /// Where an adopted HAProxy listens, until it has been reloaded.
    pub(super) inherited: BTreeSet<SocketAddr>,
}

impl Haproxy {
    pub(super) fn new(program: PathBuf, folder: PathBuf, control: Control) -> Self {
        Self {
            program,
            folder,
            control,
            master: None,
            follows_stdin: false,
            inherited: BTreeSet::new(),
        }
    }

    /// Ties HAProxy's life to the balancer's standard input.
    pub(super) fn following_stdin(self, follows_stdin: bool) -> Self {
        Self { follows_stdin, ..self }
    }

    /// Takes over the HAProxy that an earlier balancer has left in the work directory, and returns whether there is one.
    /// One of another program, or on other addresses, cannot be reloaded into what is wanted, and is stopped.
    pub(super) async fn adopt(&mut self, settings: &Settings) -> bool {
        let Some(pid) = self.control.master_id().await else { return false };
        self.master = Process::adopt(pid).ok();
        let line = tokio::fs::read(format!("/proc/{}/cmdline", pid.as_raw_nonzero())).await;
        let program = self.program.as_os_str().as_bytes();
        let is_same = line.is_ok_and(|it| it.split(|it| *it == 0).next() == Some(program));
        let text = tokio::fs::read_to_string(self.folder.join("haproxy.cfg")).await;
        let binds = config::binds(&text.unwrap_or_default());
        if is_same && settings.addresses(settings.app_id_port).iter().all(|it| binds.contains(it)) {
            self.inherited = binds;
        } else {
            self.stop().await;
        }
        self.is_running()
    }

    /// Lets HAProxy serve on, for the next balancer to adopt.
    pub(super) fn leave(&mut self) {
        if let Some(master) = self.master.take() {
            master.leave();
        }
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
            self.master = Some(Process::start(&self.program, &self.folder, self.follows_stdin)?);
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
                self.inherited.clear();
                return Ok(());
            }
        }
        bail!("HAProxy did not load its configuration within {} s", LOAD_TIMEOUT.as_secs())
    }

    pub(super) fn is_running(&self) -> bool {
        self.master.is_some()
    }

    /// Resolves with the exit status of HAProxy's master process. Never resolves if HAProxy is not running.
    pub(super) async fn ended(&mut self) -> String {
        let Some(master) = &mut self.master else { return std::future::pending().await };
        let status = master.ended().await;
        self.master = None;
        status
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
            master.stop_softly();
            master.ended().await
        })
        .await;
    }

    /// Writes the configuration and the files that it names. No fsync is needed: all are rewritten before every use.
    async fn write(&self, file: &str, list: &str, settings: &Settings, plan: &Plan) -> Result<()> {
        for (name, text) in [
            (file, config::text(settings, plan, list)),
            (list, plan.certificates.iter().map(Served::line).collect()),
            (config::routing::MAP, config::routing::map_text(plan)),
            (config::holding::SCRIPT.0, config::holding::SCRIPT.1.to_owned()),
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
        let file = served.file.trim_prefix(&self.folder).to_owned();
        Served { file, ..served.clone() }
    }
}
