//! Creates, inspects, scales and destroys a pod in Chromium.

use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use end2end::axe;
use end2end::browser::{Browser, BrowserProfile, hook, row};
use end2end::cluster::Cluster;
use end2end::curl::get;
use end2end::waiting::until;
use serde_json::{Value, json};

use crate::terminal;

const TIMEOUT: Duration = Duration::from_secs(60);
const NAMES: [&str; 2] = ["left", "right"];

#[tokio::test]
async fn a_pod_is_an_app_with_several_containers() -> Result<()> {
    let cluster = Cluster::start(1).await?;
    Browser::run("pods", BrowserProfile::ENGLISH, async |browser| {
        axe::install(browser).await?;
        Box::pin(create(&cluster, browser)).await?;
        Box::pin(look_into_the_containers(&cluster, browser)).await?;
        Box::pin(load_the_definition(&cluster, browser)).await?;
        Box::pin(scale_and_destroy(&cluster, browser)).await?;
        let errors = browser.console_errors().await?;
        ensure!(errors.is_empty(), "the browser's console has errors: {errors:?}");
        Ok(())
    })
    .await
}

/// Waits until so many instances are stable, and returns the first.
async fn stable(cluster: &Cluster, count: usize) -> Result<Value> {
    until("the pod is stable", TIMEOUT, async || {
        let mut status = get(&cluster.marathon("/v2/pods/pair::status")).await?.expect(200)?;
        ensure!(
            status["status"] == "STABLE"
                && status["instances"].as_array().map(Vec::len) == Some(count),
            "{status}"
        );
        Ok(status["instances"][0].take())
    })
    .await
}

async fn create(cluster: &Cluster, browser: &Browser) -> Result<()> {
    let containers = NAMES.map(|name| {
        json!({
            "name": name,
            "image": {"kind": "DOCKER", "id": "busybox"},
            "exec": {"command": {"shell": "trap exit TERM; echo I am $SIDE; sleep 1000 & wait"}},
            "environment": {"SIDE": name},
            "resources": {"cpus": 0.1, "mem": 32},
        })
    });
    browser.go(&cluster.marathon("/ui/apps?modal=new-app&template=json")).await?;
    browser
        .paste(&hook("json-editor"), &json!({"id": "pair", "containers": containers}).to_string())
        .await?;
    browser.find(&hook("only-json")).await?;
    browser.click(&hook("btn-review")).await?;
    browser.long_text(&hook("diff"), "executorResources").await?;
    browser.click(&hook("btn-submit-app")).await?;
    browser.text("h1", |name| name == "pair").await?;
    browser.click(&hook("nav-apps")).await?;
    browser.find(&format!("{} {}", row("/pair"), hook("pod"))).await?;
    browser.click(&format!("{} a.name", row("/pair"))).await?;
    browser
        .text(&hook("containers"), |text| NAMES.iter().all(|name| text.contains(name)))
        .await
        .map(drop)
}

async fn look_into_the_containers(cluster: &Cluster, browser: &Browser) -> Result<()> {
    let instance = stable(cluster, 1).await?;
    let task = |at: usize| instance["containers"][at]["containerId"].as_str().context("no task");
    let terminal = format!("{} {}", row(task(1)?), hook("open-terminal"));
    browser.find(&terminal).await?;
    browser.keep_screenshot("pod-overview").await?;
    axe::check(browser).await?;
    browser.click(&terminal).await?;
    terminal::prompt(browser).await?;
    terminal::run(browser, "echo in $SIDE", "in right").await?;

    browser.click(&hook("task-logs")).await?;
    browser
        .text(&hook("log-lines"), |text| text.contains("I am right") && !text.contains("I am left"))
        .await?;
    browser.click(&format!("{} [data-key='{}']", hook("log-tasks"), task(0)?)).await?;
    browser.text(&hook("log-lines"), |text| text.contains("I am left")).await.map(drop)
}

/// The browser's program can take over these pages only if it writes a pod's JSON just as the server has.
async fn load_the_definition(cluster: &Cluster, browser: &Browser) -> Result<()> {
    for page in ["?modal=edit", "/-/strategy", "/-/configuration"] {
        browser.go(&cluster.marathon(&format!("/ui/apps/pair{page}"))).await?;
    }
    browser.text(&hook("definition"), |text| text.contains("executorResources")).await.map(drop)
}

async fn scale_and_destroy(cluster: &Cluster, browser: &Browser) -> Result<()> {
    browser.click(&hook("btn-scale")).await?;
    browser.type_into(&hook("dialog-input"), "2").await?;
    browser.click(&hook("dialog-confirm")).await?;
    stable(cluster, 2).await?;
    cluster.idle().await?;

    browser.click(&hook("btn-gear")).await?;
    browser.causes(404, "pair").await?;
    browser.click(&hook("btn-destroy")).await?;
    browser.type_into(&hook("dialog-input"), "pair").await?;
    browser.click(&hook("dialog-confirm")).await?;
    browser.text(&hook("empty"), |text| text.contains("No Applications Created")).await.map(drop)
}
