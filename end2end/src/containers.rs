//! A cluster's containers as the Docker Engine reports them, through the `docker` command.

use std::collections::BTreeMap;
use std::process::{Output, Stdio};

use anyhow::{Context, Result, ensure};
use serde_json::Value;
use tokio::process::Command;

/// Label on every container of a cluster.
pub const CLUSTER_LABEL: &str = "ekiden.cluster";

/// One container, as printed by `docker inspect`.
#[derive(Debug, Clone)]
pub struct Container(Value);

impl Container {
    /// The name without Docker's leading slash.
    pub fn name(&self) -> &str {
        self.text("/Name").trim_start_matches('/')
    }

    /// The state, such as `running` or `exited`.
    pub fn state(&self) -> &str {
        self.text("/State/Status")
    }

    /// The image name that the container was created with.
    pub fn image(&self) -> &str {
        self.text("/Config/Image")
    }

    /// Value of a label, empty if it is not set.
    pub fn label(&self, name: &str) -> &str {
        self.0
            .pointer("/Config/Labels")
            .and_then(|labels| labels.get(name))
            .and_then(Value::as_str)
            .unwrap_or_default()
    }

    /// Host address and port where `port` (such as `80/tcp`) is published.
    pub fn published(&self, port: &str) -> Option<(String, u16)> {
        let binding = self.0.pointer("/HostConfig/PortBindings")?.get(port)?.get(0)?;
        Some((
            binding.get("HostIp")?.as_str()?.to_owned(),
            binding.get("HostPort")?.as_str()?.parse().ok()?,
        ))
    }

    /// The value at a JSON pointer, or null if there is none.
    pub fn at(&self, pointer: &str) -> &Value {
        self.0.pointer(pointer).unwrap_or(&Value::Null)
    }

    /// The environment variables by name.
    pub fn environment(&self) -> BTreeMap<&str, &str> {
        let variables = self.at("/Config/Env").as_array().map(Vec::as_slice).unwrap_or_default();
        variables.iter().filter_map(|variable| variable.as_str()?.split_once('=')).collect()
    }

    fn text(&self, pointer: &str) -> &str {
        self.0.pointer(pointer).and_then(Value::as_str).unwrap_or_default()
    }
}

/// All containers with `label` set to `value`, including exited ones, sorted by name.
pub async fn labelled(label: &str, value: &str) -> Result<Vec<Container>> {
    let filter = format!("label={label}={value}");
    let ids = docker(&["ps", "--all", "--quiet", "--no-trunc", "--filter", &filter]).await?;
    inspect(&[], &ids).await
}

/// The containers whose ids `docker ps` has printed, sorted by name. An agent may have removed some since, which are left
/// out. `engine` holds the flags that choose the engine.
pub async fn inspect(engine: &[&str], ids: &str) -> Result<Vec<Container>> {
    if ids.trim().is_empty() {
        return Ok(Vec::new());
    }
    let mut args = [engine, &["container", "inspect"]].concat();
    args.extend(ids.split_whitespace());
    let output = output_of(&args).await?;
    let errors = String::from_utf8_lossy(&output.stderr);
    ensure!(
        output.status.success() || errors.lines().all(|it| it.contains("No such container")),
        "`docker {}` failed: {}",
        args.join(" "),
        errors.trim()
    );
    let found: Vec<Value> = serde_json::from_slice(&output.stdout)?;
    let mut found = Vec::from_iter(found.into_iter().map(Container));
    found.sort_by(|one, other| one.name().cmp(other.name()));
    Ok(found)
}

/// Makes the image `name` from `busybox`, with a `VOLUME` at `/data`.
pub async fn make_image_with_volume(name: &str) -> Result<()> {
    let base = docker(&["create", "busybox", "sh"]).await?;
    docker(&["commit", "--change=VOLUME /data", base.trim(), name]).await?;
    docker(&["rm", base.trim()]).await.map(drop)
}

/// Runs `docker` and returns its output.
pub async fn docker(args: &[&str]) -> Result<String> {
    let output = output_of(args).await?;
    let errors = String::from_utf8_lossy(&output.stderr);
    ensure!(output.status.success(), "`docker {}` failed: {}", args.join(" "), errors.trim());
    Ok(String::from_utf8(output.stdout)?)
}

async fn output_of(args: &[&str]) -> Result<Output> {
    let output = Command::new("docker").args(args).stdin(Stdio::null()).output().await;
    output.context("could not start `docker`")
}

/// Removes what the agent at `address` has set up on this machine for the cluster's network. Blocks, and ignores errors.
pub fn remove_network_of(address: std::net::Ipv4Addr) {
    const SCRIPT: &str = r#"docker network rm "ekiden_$0"; nft delete table inet "ekiden_$0"
        for table in raw filter; do
            iptables -t $table -S | sed -n "/ek[bv]$0/s/^-A/-D/p" | xargs -rL1 iptables -t $table
        done"#;
    let site = format!("{:08x}{:04x}", address.to_bits(), 5051);
    if std::path::Path::new(&format!("/sys/class/net/ekb{site}")).exists() {
        let _ = std::process::Command::new("sh").args(["-c", SCRIPT, &site]).output();
    }
}

/// Removes the containers with this label at the end of a test. Blocks, and ignores errors.
pub fn remove_labelled(label: &str, value: &str) {
    let filter = format!("label={label}={value}");
    let Ok(found) = std::process::Command::new("docker")
        .args(["ps", "--all", "--quiet", "--filter", &filter])
        .output()
    else {
        return;
    };
    // Remove the containers one at a time. Docker 20.10 can deadlock when several containers stop at once, and that
    // would fail every later test.
    for id in String::from_utf8_lossy(&found.stdout).split_whitespace() {
        let _ =
            std::process::Command::new("docker").args(["rm", "--force", "--volumes", id]).output();
    }
}
