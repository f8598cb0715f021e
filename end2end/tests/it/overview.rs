//! Watches a bad canary behind a real balancer on the app's first page, takes it back, and promotes a good one.

use std::time::Duration;

use anyhow::{Context, Result, ensure};
use end2end::{
    balancer::Balancer,
    browser::{Browser, BrowserProfile, hook},
    cluster::Cluster,
    curl::{get, send},
    waiting::until,
};
use serde_json::{Value, json};

const TIMEOUT: Duration = Duration::from_secs(60);
const PAGE: &str = "/ui/apps/web";

#[tokio::test]
async fn a_canary_is_judged_by_its_requests_and_controlled_on_the_overview() -> Result<()> {
    let cluster = Cluster::start_with(1, &["--containerizers=mesos"]).await?;
    let balancer = Balancer::start(&cluster, 221, &[]).await?;
    let app = json!({"id": "/web", "instances": 2, "cpus": 0.01, "mem": 64, "env": release("first"),
        "cmd": "echo \"release $RELEASE\"; exec /usr/bin/python3 -c \"$PROGRAM\"",
        "portDefinitions": [{"port": 10080}], "labels": {"HAPROXY_0_VHOST": "shop.test"},
        "healthChecks": [{"protocol": "HTTP", "path": "/", "intervalSeconds": 1, "maxConsecutiveFailures": 0}]});
    send("POST", &cluster.marathon("/v2/apps"), &app).await?.expect(201)?;
    let strategy =
        json!({"upgrade": {"type": "canary", "steps": [{"share": 0.25, "wait_seconds": null}]}});
    send("PUT", &cluster.marathon("/ekiden/v1/strategies/web"), &strategy).await?.expect(200)?;
    cluster.settled("web", 2).await?;
    Browser::run("overview", BrowserProfile::ENGLISH, async |browser| {
        browser.go(&cluster.marathon(PAGE)).await?;
        browser.attribute(&hook("live-dot"), "class", "live", TIMEOUT).await?;
        browser.mark().await?;
        browser.find(&format!("{} a[href^=http]", hook("address-vhost"))).await?;
        browser.click(&hook("other-addresses")).await?;
        let address = browser.text(&format!("{} a", hook("address-service")), |_| true).await?;
        ensure!(address == balancer.url(10_080, "/"), "{address}");
        shows(
            browser,
            &hook("address-vhost"),
            &format!("http://shop.test:{}/", Balancer::HTTP_PORT),
        )
        .await?;
        Box::pin(take_back_a_bad_canary(browser, &cluster, &address)).await?;
        browser.ensure_not_reloaded().await?;
        let errors = browser.console_errors().await?;
        ensure!(errors.is_empty(), "the browser's console has errors: {errors:?}");
        Ok(())
    })
    .await?;
    let phone =
        BrowserProfile { has_scripts: false, window: (390, 2400), ..BrowserProfile::CHINESE_DARK };
    Browser::run("overview-phone", phone, async |browser| {
        Box::pin(promote_a_good_canary(browser, &cluster)).await
    })
    .await
}

async fn take_back_a_bad_canary(browser: &Browser, cluster: &Cluster, address: &str) -> Result<()> {
    browser.click(&hook("btn-edit-app")).await?;
    // The variables are sorted by name.
    browser.type_into(&hook("field-env.1.value"), "broken").await?;
    browser.click(&hook("btn-review")).await?;
    shows(browser, &hook("effect"), "canary upgrade: it begins with 25%").await?;
    browser.click(&hook("btn-submit-app")).await?;
    shows(browser, &hook("app-instances"), "2 old, 1 canary with 25% of the traffic").await?;
    let rollout =
        until("the balancer has counted requests to both versions", TIMEOUT, async || {
            get(&format!("{address}shaky")).await?;
            let mut detail = get(&cluster.marathon("/ui/api/v1/app?id=/web")).await?.expect(200)?;
            let rollout = detail["rollout"].take();
            ensure!(rollout["new"]["traffic"]["errors"].as_u64() >= Some(3), "{rollout}");
            Ok(rollout)
        })
        .await?;
    let (old, new) = (&rollout["old"]["traffic"], &rollout["new"]["traffic"]);
    ensure!(old["errors"] == 0 && old["requests"].as_u64() > new["requests"].as_u64(), "{rollout}");
    ensure!(new["total_ms"].as_u64() >= new["requests"].as_u64().map(|it| 200 * it), "{rollout}");
    shows(browser, &format!("{} {}", hook("version-new"), hook("errors")), "100").await?;
    shows(browser, &hook("last-lines"), "release broken").await?;
    shows(browser, &hook("last-lines"), "release first").await?;
    browser.keep_screenshot("overview-canary").await?;
    browser.click(&hook("btn-pause")).await?;
    shows(browser, &hook("waits"), "Paused.").await?;
    browser.click(&hook("btn-rollback")).await?;
    shows(browser, &hook("preview"), "2 instances keep running.").await?;
    browser.click(&hook("dialog-confirm")).await?;
    browser.gone(&hook("rollout"), TIMEOUT).await?;
    shows(browser, &hook("events"), "Rolled back").await?;

    browser.click(&hook("tab-history")).await?;
    shows(browser, &hook("request"), "Pause of a deployment").await?;
    browser.keep_screenshot("overview-history").await?;
    browser.click(&hook("kind-changes")).await?;
    browser.gone(&hook("request"), TIMEOUT).await?;
    browser.type_into(&hook("filter-input"), "release").await?;
    browser
        .text(&hook("timeline"), |text| {
            text.contains("env.RELEASE changed") && !text.contains("Creation")
        })
        .await?;
    Ok(())
}

async fn promote_a_good_canary(browser: &Browser, cluster: &Cluster) -> Result<()> {
    cluster.settled("web", 2).await?;
    send("PUT", &cluster.marathon("/v2/apps/web"), &json!({"env": release("second")}))
        .await?
        .expect(200)?;
    browser.go(&cluster.marathon(PAGE)).await?;
    browser.find_by_reloading(&hook("btn-promote")).await?;
    browser.keep_screenshot("overview-phone").await?;
    let width = browser.script("return document.documentElement.scrollWidth").await?;
    ensure!(width == 390, "the page is {width} pixels wide");
    browser.submit(&hook("btn-promote")).await?;
    browser
        .find_by_reloading(&hook("tab-overview"))
        .await
        .context("the form has led to another page")?;
    cluster.idle().await?;
    let app = cluster.app("web").await?;
    ensure!(app["env"]["RELEASE"] == "second", "{app}");
    Ok(())
}

fn release(name: &str) -> Value {
    json!({"RELEASE": name, "PROGRAM": include_str!("../../clients/echo_app.py")})
}

async fn shows(browser: &Browser, css: &str, part: &str) -> Result<()> {
    let found = browser.text(css, |text| text.contains(part)).await;
    found.map(drop).with_context(|| format!("expected `{part}`"))
}
