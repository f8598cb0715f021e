//! An account in a data folder, with a token that has expired, one that will, and one that never does.
//!
//! An account locks the cluster, so it is the last thing that a folder gets, and the first that a test removes.

use std::fs;

use anyhow::{Result, ensure};
use serde_json::{Value, json};

use crate::{
    cluster::Cluster,
    curl::{Reply, curl},
};

async fn ask(cluster: &Cluster, method: &str, path: &str, body: &Value) -> Result<Reply> {
    let token = fs::read_to_string(cluster.data().join("master-1/operator_token"))?;
    let (url, body) = (cluster.master(&format!("/ekiden/v1/users{path}")), body.to_string());
    curl(&["--oauth2-bearer", token.trim(), "-X", method, "--json", &body, &url]).await
}

/// Returns the list of users. Nobody learns the password or the tokens.
pub(super) async fn lock(cluster: &Cluster) -> Result<Value> {
    let password = fs::read_to_string("/proc/sys/kernel/random/uuid")?;
    let user = json!({"name": "ann", "role": "operator", "password": password});
    let added = ask(cluster, "POST", "", &user).await?;
    ensure!(added.status == 201, "{}", added.body);
    for (label, seconds) in [("ended", Some(1)), ("ending", Some(300_000_000)), ("endless", None)] {
        let wish = json!({"valid_for_seconds": seconds});
        ask(cluster, "POST", &format!("/ann/tokens/{label}"), &wish).await?.expect(201)?;
    }
    ask(cluster, "GET", "", &json!({})).await?.expect(200)
}

/// Compares the accounts with the recorded ones, if the folder has any, and opens the cluster.
pub async fn unlock(cluster: &Cluster, recorded: &Value) -> Result<()> {
    let Some(recorded) = recorded.get("accounts") else { return Ok(()) };
    let users = ask(cluster, "GET", "", &json!({})).await?.expect(200)?;
    ensure!(users == *recorded, "accounts: {users}\nrecorded: {recorded}");
    let removed = ask(cluster, "DELETE", "/ann?open_cluster=true", &json!({})).await?;
    ensure!(removed.status == 204, "{}", removed.body);
    Ok(())
}
