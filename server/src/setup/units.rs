//! Starts and stops the services with systemd, or says how to do that without it.

use std::collections::BTreeSet;
use std::path::Path;
use std::time::Duration;

use anyhow::{Context as _, Result, bail, ensure};
use tokio::process::Command;
use tokio::time::{Instant, sleep};
use wire::machines::Service;

use super::machine::{Machine, ROOT_VARIABLE};
use super::standing::{self, Standing};
use super::{print, tell};

const START_TIMEOUT: Duration = Duration::from_secs(120);
const PAUSE: Duration = Duration::from_millis(250);

pub(super) struct Units<'a> {
    machine: &'a Machine,
    /// Whether systemd runs, and has the package's units.
    pub(super) exist: bool,
}

impl<'a> Units<'a> {
    pub(super) async fn of(machine: &'a Machine) -> Self {
        let exist = !machine.has_other_root()
            && Path::new("/run/systemd/system").exists()
            && run("systemctl", &["cat", "ekiden-master.service"]).await.is_ok();
        Self { machine, exist }
    }

    /// Has `services` read where the masters are now. An agent's tasks keep running.
    pub(super) async fn restart(&self, services: &BTreeSet<Service>) -> Result<()> {
        for service in services {
            if self.exist {
                run("systemctl", &["try-restart", &format!("ekiden-{service}")]).await?;
            } else {
                print(format_args!("The masters have moved, so restart `ekiden {service}`."));
            }
        }
        Ok(())
    }

    /// Starts all joined services, and waits until each works.
    pub(super) async fn start(&self) -> Result<()> {
        for service in self.machine.joined().into_iter().filter(|_| self.exist) {
            let unit = format!("ekiden-{service}");
            if matches!(service, Service::Lb | Service::Dns) {
                let folder = self.machine.node(service).path().display().to_string();
                run("chown", &["--recursive", "--from=root", &format!("{unit}:"), &folder]).await?;
            }
            let cure = format!("`journalctl -u {unit}` says why; then run this command again");
            ensure!(
                run("systemctl", &["enable", "--now", &unit]).await.is_ok(),
                "{unit} did not start: {cure}"
            );
            let deadline = Instant::now() + START_TIMEOUT;
            loop {
                match Box::pin(standing::of(self.machine, service)).await? {
                    Standing::Works => break,
                    Standing::Idle(_) if Instant::now() < deadline => sleep(PAUSE).await,
                    Standing::Idle(reason) => bail!("{unit} does not work yet ({reason}): {cure}"),
                    Standing::Removed => {
                        bail!("{unit} was removed from the cluster; run `ekiden leave`")
                    }
                }
            }
            tell(format_args!("{unit} is working"));
        }
        Ok(())
    }

    pub(super) async fn stop(&self, service: Service) -> Result<()> {
        if self.exist {
            let unit = format!("ekiden-{service}");
            run("systemctl", &["disable", "--now", &unit]).await?;
            // A removed master exits with an error. This is refused for a unit that has not failed.
            let _ = run("systemctl", &["reset-failed", &unit]).await;
        }
        Ok(())
    }

    /// Prints how to start the services that neither run nor have units.
    pub(super) async fn print_lines(&self) -> Result<()> {
        let root = self.machine.root.to_string_lossy();
        let variable = format!("{ROOT_VARIABLE}={} ", shlex::try_quote(&root)?);
        let variable = if self.machine.has_other_root() { variable.as_str() } else { "" };
        let mut lines = String::new();
        for service in self.machine.joined().into_iter().filter(|_| !self.exist) {
            if !self.machine.profile(service)?.is_running().await {
                lines += &format!("\n  {variable}ekiden {service}");
            }
        }
        if !lines.is_empty() {
            print(format_args!(
                "There are no systemd units to start, so run each of these and keep it running:\n{lines}"
            ));
        }
        Ok(())
    }
}

async fn run(program: &str, args: &[&str]) -> Result<()> {
    let output = Command::new(program).args(args).output().await;
    let output = output.with_context(|| format!("cannot run `{program}`"))?;
    let problem = String::from_utf8_lossy(&output.stderr);
    ensure!(output.status.success(), "`{program} {}` failed: {}", args.join(" "), problem.trim());
    Ok(())
}
