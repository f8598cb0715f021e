//! How long the server takes to render the page of a project with many services.

use anyhow::{Result, ensure};
use end2end::cluster::Cluster;
use serde_json::json;
use tokio::time::Instant;

use crate::journeys::authority;
use crate::{Row, client, median};

const SERVICES: usize = 50;

pub(crate) async fn rows() -> Result<Vec<Row>> {
    let cluster = Cluster::start_with(1, &["--containerizers=mesos"]).await?;
    let marathon = authority(&cluster)?;
    // A tree, in which each service uses the one above it. Every fifth has a domain.
    let app = |it: usize| {
        let door = json!({"HAPROXY_GROUP": "external", "HAPROXY_0_VHOST": format!("s{it}.test")});
        json!({"id": format!("s{it}"), "cmd": "exec sleep 9999", "cpus": 0.001, "mem": 16,
            "dependencies": Vec::from_iter((it > 0).then(|| format!("/shop/s{}", (it - 1) / 4))),
            "labels": if it % 5 == 4 { door } else { json!({}) },
            "env": {"LOG_LEVEL": "info", "API_URL": "http://s0:8080/api"}})
    };
    let body = json!({"group": {"apps": Vec::from_iter((0..SERVICES).map(app))}}).to_string();
    client::request(&marathon, "PUT", "/ekiden/v1/projects/shop", &body).await?;
    cluster.idle().await?;
    Ok(vec![Row {
        what: format!("the graph of a project with {SERVICES} services"),
        ours: time(&marathon, "overview").await?,
        floor: format!("goal 100 ms; its list {}", time(&marathon, "list").await?),
    }])
}

async fn time(marathon: &str, tab: &str) -> Result<String> {
    let (path, mut samples) = (format!("/ui/apps?group=/shop&tab={tab}"), Vec::new());
    for _ in 0..21 {
        let start = Instant::now();
        let page = client::request(marathon, "GET", &path, "").await?;
        samples.push(start.elapsed().as_secs_f64() * 1e3);
        let shown = page.matches("data-key=\"/shop/s").count();
        ensure!(shown == SERVICES, "the {tab} has {shown} services, not {SERVICES}");
    }
    Ok(median(samples))
}
