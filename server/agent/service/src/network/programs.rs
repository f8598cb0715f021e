//! Runs the programs that configure the kernel.

use std::env;
use std::fs::File;
use std::os::unix::fs::FileExt as _;
use std::path::PathBuf;
use std::process::Stdio;
use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use rustix::fs::{MemfdFlags, memfd_create};
use serde::de::DeserializeOwned;
use tokio::process::Command;

const TIMEOUT: Duration = Duration::from_secs(60);

pub(super) const IP: Program = Program { name: "ip", package: "iproute2" };
pub(super) const BRIDGE: Program = Program { name: "bridge", package: "iproute2" };
pub(super) const NFT: Program = Program { name: "nft", package: "nftables" };
pub(super) const IPTABLES: Program = Program { name: "iptables", package: "iptables" };
pub(super) const MODPROBE: Program = Program { name: "modprobe", package: "kmod" };
pub(super) const NSENTER: Program = Program { name: "nsenter", package: "util-linux" };
pub(super) const CONNTRACK: Program = Program { name: "conntrack", package: "conntrack" };
pub(super) const WG: Program = Program { name: "wg", package: "wireguard-tools" };
pub(super) const WIREGUARD_GO: Program = Program { name: "wireguard-go", package: "wireguard-go" };

#[derive(Clone, Copy)]
pub(super) struct Program {
    name: &'static str,
    package: &'static str,
}

impl Program {
    pub(super) fn find(self) -> Result<PathBuf> {
        let (Self { name, package }, folders) = (self, env::var_os("PATH").unwrap_or_default());
        let found = env::split_paths(&folders).map(|it| it.join(name)).find(|it| it.is_file());
        found.with_context(|| {
            format!("`{name}` is not in the agent's PATH; install the package {package}")
        })
    }

    /// Returns its output. Spaces separate the `arguments`.
    pub(super) async fn run(self, arguments: &str) -> Result<String> {
        self.exchange(arguments, "").await
    }

    pub(super) async fn json<T: DeserializeOwned>(self, arguments: &str) -> Result<T> {
        let output = self.run(&format!("-json {arguments}")).await?;
        serde_json::from_str(&output)
            .with_context(|| format!("cannot read the output of `{} {arguments}`", self.name))
    }

    /// Has it carry out a script, unless that is empty. `flag` is the one that names a file of commands.
    pub(super) async fn script(self, flag: &str, script: &str) -> Result<()> {
        if !script.is_empty() {
            self.exchange(&format!("{flag} -"), script).await?;
        }
        Ok(())
    }

    pub(super) async fn exchange(self, arguments: &str, input: &str) -> Result<String> {
        let line = format!("`{} {arguments}`", self.name);
        let mut command = Command::new(self.find()?);
        command.args(arguments.split(' ')).kill_on_drop(true);
        command.stdin(whole(input)?).stdout(Stdio::piped()).stderr(Stdio::piped());
        let output = tokio::time::timeout(TIMEOUT, command.output()).await;
        let output = output
            .with_context(|| format!("{line} hangs"))?
            .with_context(|| format!("cannot run {line}"))?;
        let errors = String::from_utf8_lossy(&output.stderr);
        ensure!(
            output.status.success(),
            "{line} failed: {:.300}",
            Vec::from_iter(errors.lines().take(2).map(str::trim)).join(": ")
        );
        Ok(String::from_utf8_lossy_owned(output.stdout))
    }
}

/// A file in memory. Through a pipe, the agent's death could cut a script short, and its first half would be carried out.
fn whole(input: &str) -> std::io::Result<File> {
    let file = File::from(memfd_create("script", MemfdFlags::CLOEXEC)?);
    file.write_all_at(input.as_bytes(), 0).map(|()| file)
}
