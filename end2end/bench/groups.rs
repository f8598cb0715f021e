//! Times requests for app groups, on a large and on a small group tree. A request's cost should depend only on the
//! groups that it touches.
//!
//! The apps have no instances, so no agent is needed and every deployment completes immediately.

use std::time::Duration;

use anyhow::{Result, ensure};
use end2end::nodes::Nodes;
use serde_json::json;
use tokio::time::Instant;

use crate::{Row, client, median, middle};

const APPS_PER_GROUP: u32 = 20;
const MANY_GROUPS: u32 = 500;
const FEW_GROUPS: u32 = 5;
const ROUNDS: u32 = 21;
const POLL: Duration = Duration::from_millis(20);
const TIMEOUT: Duration = Duration::from_secs(30);

pub(crate) async fn rows() -> Result<Vec<Row>> {
    let size = |groups: u32| format!("{} apps in {groups} groups", groups * APPS_PER_GROUP);
    let few = measure(FEW_GROUPS).await?;
    let many = measure(MANY_GROUPS).await?;
    Ok(vec![Row {
        what: format!(
            "{}: GET of one group; PUT of one group; `GET /v2/groups`",
            size(MANY_GROUPS)
        ),
        ours: many,
        floor: format!("with {}: {few}", size(FEW_GROUPS)),
    }])
}

/// Fills a new master with `groups` groups, then times three requests: a GET of one group, a PUT of one group, and a
/// full listing.
async fn measure(groups: u32) -> Result<String> {
    let nodes = Nodes::prepare()?;
    let mut master = nodes.master(&[])?;
    let url = nodes.marathon("");
    let authority = url.trim_start_matches("http://");
    let start = Instant::now();
    while let Err(error) = client::request(authority, "GET", "/v2/groups", "").await {
        ensure!(start.elapsed() < TIMEOUT, "{error:#}:\n{}", nodes.log("master"));
        tokio::time::sleep(POLL).await;
    }
    for group in 0..groups {
        put(authority, group, 0).await?;
    }
    let (mut gets, mut puts, mut listings) = (Vec::new(), Vec::new(), Vec::new());
    for round in 1..=ROUNDS {
        puts.push(put(authority, 0, round).await?);
        gets.push(timed(authority, "GET", "/v2/groups/group-0", "").await?);
    }
    for round in 1..=ROUNDS {
        // Change a group before each listing, so that no listing is served from a cache.
        put(authority, 1, round).await?;
        listings.push(timed(authority, "GET", "/v2/groups", "").await?);
    }
    master.kill().await?;
    let per_app = middle(&listings) * 1e3 / f64::from(groups * APPS_PER_GROUP);
    Ok(format!("{}; {}; {per_app:.1} µs per app", median(gets), median(puts)))
}

/// Updates every app in a group. The definitions depend on `round`, so each round is a real change.
async fn put(authority: &str, group: u32, round: u32) -> Result<f64> {
    let (id, cmd) = (format!("/group-{group}"), format!("sleep {round}"));
    let apps: Vec<_> = (0..APPS_PER_GROUP)
        .map(|app| json!({"id": format!("{id}/app-{app}"), "cmd": cmd, "instances": 0}))
        .collect();
    let body = json!({"id": id, "apps": apps}).to_string();
    timed(authority, "PUT", &format!("/v2/groups{id}"), &body).await
}

/// Sends a request and returns the milliseconds until the whole response has arrived.
async fn timed(authority: &str, method: &str, path: &str, body: &str) -> Result<f64> {
    let start = Instant::now();
    client::request(authority, method, path, body).await?;
    Ok(start.elapsed().as_secs_f64() * 1e3)
}
