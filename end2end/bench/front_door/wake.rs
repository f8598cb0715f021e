//! How long the first request to an app that sleeps takes, beside the engine's own start of that container.

use anyhow::{Context as _, Result, ensure};
use end2end::plain_http::request;
use end2end::waiting::until;
use serde_json::{Value, json};
use tokio::time::{Instant, sleep};

use super::{POLL, Site, TIMEOUT, container};
use crate::engine::Engine;
use crate::journeys::IMAGE;
use crate::{Row, median};

/// The `autoscale` of an app that sleeps as soon as it can.
pub(super) const RULE: &str =
    r#"{"min": 0, "max": 1, "requestsInFlight": 100, "scaleDownAfterSeconds": 1}"#;
const ROUNDS: usize = 15;

pub(crate) async fn rows() -> Result<Vec<Row>> {
    let (site, mut app) = (Box::pin(Site::start()).await?, container("sleeper", 0.0));
    app["autoscale"] = RULE.parse()?;
    site.put(&app).await?;
    // As the cluster's network, this one has the engine's name server, which the default bridge lacks.
    let (engine, network) = (Engine::local(), format!("ekiden-wake-{}", std::process::id()));
    engine.call("POST", "/networks/create", &json!({"Name": network})).await?;
    let rows = rounds(&site, &app, &network).await;
    engine.call("DELETE", &format!("/networks/{network}"), &Value::Null).await?;
    rows
}

async fn rounds(site: &Site, app: &Value, network: &str) -> Result<Vec<Row>> {
    let (mut ours, mut floor) = (Vec::new(), Vec::new());
    for _ in 0..ROUNDS {
        site.falls_asleep("sleeper").await?;
        until("the container has ended", TIMEOUT, async || {
            ensure!(site.cluster.running(IMAGE).await?.is_empty());
            Ok(())
        })
        .await?;
        floor.push(by_the_engine(&app["args"], network).await?);
        let start = Instant::now();
        ensure!(
            site.status("sleeper.test").await? == 200,
            "the request has failed: {}",
            site.balancer.log()
        );
        ours.push(start.elapsed().as_secs_f64() * 1e3);
    }
    Ok(vec![Row {
        what: "from a request to an app that sleeps until its answer (goal: the engine's time and 100 ms)".to_owned(),
        ours: median(ours),
        floor: format!("the engine creates and starts that container, and it answers: {}", median(floor)),
    }])
}

async fn by_the_engine(command: &Value, network: &str) -> Result<f64> {
    let (engine, start) = (Engine::local(), Instant::now());
    let created = engine
        .call(
            "POST",
            "/containers/create",
            &json!({"Image": IMAGE, "Cmd": command, "HostConfig": {"NetworkMode": network}}),
        )
        .await?;
    let path =
        format!("/containers/{}", created["Id"].as_str().context("the container has no id")?);
    let answered = async {
        engine.call("POST", &format!("{path}/start"), &Value::Null).await?;
        let found = engine.call("GET", &format!("{path}/json"), &Value::Null).await?;
        let address = found["NetworkSettings"]["Networks"][network]["IPAddress"]
            .as_str()
            .context("the container has no address")?;
        while let Err(error) = request(&format!("{address}:80"), "GET", "/", "").await {
            ensure!(start.elapsed() < TIMEOUT, error);
            sleep(POLL / 10).await;
        }
        Ok(start.elapsed().as_secs_f64() * 1e3)
    };
    let time = answered.await;
    engine.call("DELETE", &format!("{path}?force=true"), &Value::Null).await?;
    time
}
