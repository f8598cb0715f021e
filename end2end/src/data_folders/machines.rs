//! The joined machines in a data folder.

use anyhow::{Context as _, Result, ensure};
use serde_json::{Value, json};

use crate::cluster::Cluster;
use crate::curl::{get, send};
use crate::hosts::join_on_loopback;

/// Leaves a token that soon expires, a machine at `last`, and the revoked key of that machine's earlier agent.
pub(super) async fn create(cluster: &Cluster, last: u8) -> Result<()> {
    let new = json!({"valid_for_seconds": 60});
    let created =
        send("POST", &cluster.master("/ekiden/v1/join-tokens"), &new).await?.expect(201)?;
    let (line, address) =
        (created["command"].as_str().context("no command")?, cluster.network().address(last));
    let replaced = join_on_loopback(line, address).await?;
    ensure!(join_on_loopback(line, address).await? != replaced, "the agent was not replaced");
    Ok(())
}

pub(super) async fn describe(cluster: &Cluster) -> Result<Value> {
    get(&cluster.master("/ekiden/v1/machines")).await?.expect(200)
}
