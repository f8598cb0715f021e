//! Shells that show when they have begun, whoever starts them.

use std::time::Duration;

use anyhow::Result;
use tempfile::NamedTempFile;
use tokio::process::Command;
use tokio::time::{Instant, sleep};

/// A file to which each shell adds a byte.
pub(super) struct Shells(NamedTempFile);

impl Shells {
    pub(super) fn new() -> Result<Self> {
        Ok(Self(NamedTempFile::new()?))
    }

    pub(super) fn command(&self) -> String {
        format!("echo >> '{}'; exec sleep 1000", self.0.path().display())
    }

    /// Waits until `count` have begun, and returns the milliseconds since `start`.
    pub(super) async fn begun(&self, count: usize, start: Instant) -> Result<f64> {
        while self.0.as_file().metadata()?.len() < count as u64 {
            sleep(Duration::from_millis(2)).await;
        }
        Ok(start.elapsed().as_secs_f64() * 1e3)
    }

    /// The floor: no sandbox, no limits and no supervisor.
    pub(super) async fn start_directly(self, count: usize) -> Result<f64> {
        let mut shell = Command::new("/bin/sh");
        shell.args(["-c", &self.command()]).env_clear().kill_on_drop(true);
        let start = Instant::now();
        let shells = (0..count).map(|_| shell.spawn()).collect::<Result<Vec<_>, _>>()?;
        let took = self.begun(count, start).await;
        for mut shell in shells {
            shell.kill().await?;
        }
        took
    }
}
