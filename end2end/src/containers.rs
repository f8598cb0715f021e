//! A cluster's containers as the Docker Engine reports them, through the `docker` command.

use std::collections::BTreeMap;
use std::process::Stdio;

use anyhow::{Context, Result, ensure};
use serde_json::Value;
use tokio::process::Command;

/// Label on every container of a cluster.
pub const CLUSTER_LABEL: &str = "ekiden.cluster";

/// One container, as printed by `docker inspect`.
#[derive(Debug, Clone)]
pub struct Container(Value);

impl Container {
    /// Parses the output of `docker inspect`; the containers are sorted by name.
    pub fn all_of(inspected: &str) -> Result<Vec<Self>> {
        let mut found: Vec<Self> =
            serde_json::from_str::<Vec<Value>>(inspected)?.into_iter().map(Self).collect();
        found.sort_by(|one, other| one.name().cmp(other.name()));
        Ok(found)
    }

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
    if ids.trim().is_empty() {
        return Ok(Vec::new());
    }
    let args: Vec<&str> = ["inspect"].into_iter().chain(ids.split_whitespace()).collect();
    Container::all_of(&docker(&args).await?)
}

/// Runs `docker` and returns its output.
pub async fn docker(args: &[&str]) -> Result<String> {
    let output = Command::new("docker")
        .args(args)
        .stdin(Stdio::null())
        .output()
        .await
        .context("could not start `docker`")?;
    let errors = String::from_utf8_lossy(&output.stderr);
    ensure!(output.status.success(), "`docker {}` failed: {}", args.join(" "), errors.trim());
    Ok(String::from_utf8(output.stdout)?)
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
