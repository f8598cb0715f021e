//! The groups, change records and strategies in a data folder.

use anyhow::{Context, Result};
use serde_json::{Value, json};

use super::SUSPENDED_APP;
use crate::{
    cluster::Cluster,
    curl::{get, send},
};

/// Creates an empty group that depends on another group, and sets a strategy.
pub(super) async fn create(cluster: &Cluster, name: &str) -> Result<()> {
    let group = json!({"id": name, "dependencies": ["/shop"]});
    send("POST", &cluster.marathon("/v2/groups"), &group).await?.expect(201)?;
    let steps = json!([{"share": 0.25, "wait_seconds": 60}, {"share": 0.5}]);
    let strategy = json!({"upgrade": {"type": "canary", "steps": steps}, "rebalance": true, "drain_seconds": 5});
    send("PUT", &strategy_url(cluster), &strategy).await?.expect(200)?;
    Ok(())
}

/// Returns a JSON description of the group tree, the strategy of `SUSPENDED_APP`, and every recorded change, including
/// its diff.
pub(super) async fn describe(cluster: &Cluster) -> Result<Value> {
    let tree = get(&cluster.marathon("/v2/groups?embed=group.groups")).await?.expect(200)?;
    let strategy = get(&strategy_url(cluster)).await?.expect(200)?;
    let url = cluster.marathon("/ekiden/v1/changes");
    let listed = get(&url).await?.expect(200)?;
    let mut changes = Vec::new();
    for change in listed["changes"].as_array().context("the response has no list `changes`")? {
        let version = change["version"].as_str().context("a change has no version")?;
        changes.push(get(&format!("{url}/{version}")).await?.expect(200)?);
    }
    Ok(json!({"tree": tree, "strategy": strategy, "changes": changes}))
}

fn strategy_url(cluster: &Cluster) -> String {
    cluster.marathon(&format!("/ekiden/v1/strategies/{SUSPENDED_APP}"))
}
