//! Runs `ekiden lb` alongside a test cluster.

use std::{fs, net::Ipv4Addr, path::PathBuf, process::Stdio, time::Duration};

use anyhow::{Context, Result, ensure};
use tempfile::TempDir;
use tokio::process::{Child, Command};

use crate::{
    cluster::{self, Cluster},
    curl::get,
    waiting::until,
};

/// A load balancer for all apps. The process is killed on drop.
#[derive(Debug)]
pub struct Balancer {
    child: Child,
    ip: Ipv4Addr,
    folder: TempDir,
}

impl Balancer {
    /// Unprivileged port for the virtual hosts.
    pub const HTTP_PORT: u16 = 8880;
    /// HTTPS port for the virtual hosts.
    pub const HTTPS_PORT: u16 = 8443;

    /// Starts a balancer on the cluster's network and waits until it is ready. `host` is the last octet of its address.
    /// Entries in `flags`, written as `--name=value`, override this function's defaults.
    pub async fn start(cluster: &Cluster, host: u8, flags: &[&str]) -> Result<Self> {
        let (ip, folder) = (cluster.network().address(host), TempDir::with_prefix("ekiden-lb-")?);
        let log = fs::File::create(folder.path().join("log"))?;
        let child = Command::new(cluster::program()?)
            .args(["lb", "--follow_stdin"])
            .args(flags)
            .env("EKIDEN_CONFIG_ROOT", folder.path())
            .env("EKIDEN_LB_MARATHON", cluster.marathon(""))
            .env("EKIDEN_LB_GROUP", "*")
            .env("EKIDEN_LB_IP", ip.to_string())
            .env("EKIDEN_LB_HTTP_PORT", Self::HTTP_PORT.to_string())
            .env("EKIDEN_LB_HTTPS_PORT", Self::HTTPS_PORT.to_string())
            .env("EKIDEN_LB_WORK_DIR", folder.path().join("work"))
            .stdin(Stdio::piped())
            .stdout(log.try_clone()?)
            .stderr(log)
            .kill_on_drop(true)
            .spawn()
            .context("could not start the balancer")?;
        let balancer = Self { child, ip, folder };
        until("the balancer is healthy", Duration::from_secs(30), async || {
            balancer.admin("/_haproxy_health_check").await
        })
        .await
        .with_context(|| balancer.log())?;
        Ok(balancer)
    }

    /// The address on which it listens.
    pub fn ip(&self) -> Ipv4Addr {
        self.ip
    }

    /// URL of `path` on the given port of the balancer.
    pub fn url(&self, port: u16, path: &str) -> String {
        format!("http://{}:{port}{path}", self.ip)
    }

    /// Fetches `path` from the balancer's admin port and returns the response body.
    pub async fn admin(&self, path: &str) -> Result<String> {
        let reply = get(&self.url(9090, path)).await?;
        ensure!(reply.status == 200, "{path}: {reply:?}");
        Ok(reply.body)
    }

    /// Its work directory.
    pub fn work_dir(&self) -> PathBuf {
        self.folder.path().join("work")
    }

    /// Its log, with HAProxy's messages.
    pub fn log(&self) -> String {
        fs::read_to_string(self.folder.path().join("log")).unwrap_or_default()
    }

    /// Stops the balancer gracefully.
    pub async fn stop(&mut self) -> Result<()> {
        drop(self.child.stdin.take());
        let status = self.child.wait().await?;
        ensure!(status.success(), "the balancer ended with {status}: {}", self.log());
        Ok(())
    }

    /// Sends SIGKILL to `ekiden lb` only, not to HAProxy.
    pub async fn kill(&mut self) -> Result<()> {
        Ok(self.child.kill().await?)
    }
}
