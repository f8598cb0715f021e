//! Pauses, promotes and rolls back upgrades in the console, and checks that their history survives a master restart.

use std::time::Duration;

use anyhow::{Context, Result, ensure};
use end2end::{
    browser::{Browser, BrowserProfile, hook, row},
    cluster::Cluster,
    curl::send,
    waiting::until,
};
use serde_json::{Value, json};
use thirtyfour::Key;

use crate::console_frame::wait_for_focus;

const TIMEOUT: Duration = Duration::from_secs(60);
const TIMELINE: &str = "/ui/apps/shop/web/-/timeline";
const BROKEN: &str = "echo no such table >&2; exit 3";

#[tokio::test]
async fn failed_paused_and_canary_upgrades_stay_in_the_timeline_after_a_restart() -> Result<()> {
    let cluster = Cluster::start_with(1, &["--containerizers=mesos"]).await?;
    // The app needs a health check. Without one, an upgrade to a command that fails immediately could still count as
    // successfully deployed.
    let check = json!({"protocol": "COMMAND", "command": {"value": "test -e ready"}, "intervalSeconds": 1, "delaySeconds": 0});
    let app = json!({"id": "/shop/web", "cmd": "touch ready; sleep 1000", "cpus": 0.01, "mem": 16, "instances": 2,
        "healthChecks": [check]});
    send("POST", &cluster.marathon("/v2/apps"), &app).await?.expect(201)?;
    Browser::run("timeline-failed", BrowserProfile::ENGLISH, async |browser| {
        open(browser, &cluster, TIMELINE).await?;
        browser.mark().await?;
        Box::pin(roll_back_a_failing_upgrade(browser, &cluster)).await?;
        Box::pin(pause_a_canary(browser, &cluster)).await?;
        browser.ensure_not_reloaded().await?;
        has_no_errors(browser).await?;

        browser.go("about:blank").await?;
        cluster.control("kill", "master-1").await?;
        cluster.control("start", "master-1").await?;
        until("Marathon leads again", TIMEOUT, async || cluster.app("shop/web").await).await?;
        Box::pin(finish_the_canary(browser, &cluster)).await?;
        Box::pin(read_the_timeline(browser, &cluster)).await
    })
    .await?;
    let phone =
        BrowserProfile { has_scripts: false, window: (390, 844), ..BrowserProfile::CHINESE_DARK };
    Browser::run("timeline-phone-failed", phone, async |browser| {
        Box::pin(roll_back_the_group(browser, &cluster)).await
    })
    .await
}

async fn roll_back_a_failing_upgrade(browser: &Browser, cluster: &Cluster) -> Result<()> {
    upgrade(cluster, BROKEN).await?;
    until("an instance has failed", TIMEOUT, async || {
        let app = cluster.app("shop/web").await?;
        ensure!(app["lastTaskFailure"].is_object(), "{app}");
        Ok(())
    })
    .await?;
    shows(browser, "change", &["exit 3"]).await?;
    browser.find(&hook("btn-pause")).await?.send_keys(Key::Enter).await?;
    shows(browser, "waits", &["Paused."]).await?;
    wait_for_focus(browser, "btn-resume").await?;
    browser.press(Key::Enter).await?;
    browser.gone(&hook("waits"), TIMEOUT).await?;
    browser.click(&hook("btn-rollback")).await?;
    shows(browser, "preview", &["2 instances keep running.", "→ touch ready; sleep 1000"]).await?;
    browser.keep_screenshot("timeline-preview").await?;
    browser.click(&hook("dialog-confirm")).await?;
    shows(browser, "timeline", &["Rolled back"]).await
}

/// Runs three canary upgrades: the first is promoted automatically, the second fails, and the third is paused while it
/// awaits promotion.
async fn pause_a_canary(browser: &Browser, cluster: &Cluster) -> Result<()> {
    set_canary(cluster, json!(1)).await?;
    upgrade(cluster, "touch ready; sleep 2000").await?;
    shows(browser, "change", &["→ touch ready; sleep 2000", "Succeeded"]).await?;
    set_canary(cluster, Value::Null).await?;
    upgrade(cluster, BROKEN).await?;
    shows(browser, "timeline", &["Automatic rollback"]).await?;
    upgrade(cluster, "touch ready; sleep 3000").await?;
    shows(browser, "waits", &["Canary at 50%", "Waiting for promotion."]).await?;
    browser.keep_screenshot("timeline-canary").await?;
    browser.click(&hook("btn-pause")).await?;
    shows(browser, "waits", &["Paused."]).await
}

async fn finish_the_canary(browser: &Browser, cluster: &Cluster) -> Result<()> {
    open(browser, cluster, "/ui/deployments").await?;
    shows(browser, "waits", &["Paused.", "Canary at 50%"]).await?;
    browser.click(&hook("btn-resume")).await?;
    // Wait for the pause button to reappear, which shows that the deployment has resumed. On resuming, Marathon
    // evaluates the canary stage again, and it refuses a promotion until that evaluation is done.
    browser.find(&hook("btn-pause")).await?;
    browser.click(&hook("btn-promote")).await?;
    cluster.idle().await
}

async fn read_the_timeline(browser: &Browser, cluster: &Cluster) -> Result<()> {
    open(browser, cluster, TIMELINE).await?;
    shows(
        browser,
        "timeline",
        &["Rollback", "Instance failed", "sleep 1000 → touch ready; sleep 2000"],
    )
    .await?;
    shows(browser, "reason", &["a new instance of /shop/web failed"]).await?;
    browser.keep_screenshot("timeline").await?;
    browser.click(&hook("open-change")).await?;
    shows(browser, "change-head", &["Update", "Succeeded", "by 127."]).await?;
    shows(browser, "diff", &["sleep 2000", "sleep 3000"]).await?;
    browser.keep_screenshot("timeline-change").await?;
    browser.click(&hook("restore-after")).await?;
    shows(browser, "preview", &["Nothing would change"]).await?;
    has_no_errors(browser).await?;
    open(browser, cluster, TIMELINE).await?;
    browser.click(&hook("stderr")).await?;
    browser.gone(&hook("timeline"), TIMEOUT).await?;
    browser.text("main", |text| text.contains("no such table")).await.map(drop)
}

async fn roll_back_the_group(browser: &Browser, cluster: &Cluster) -> Result<()> {
    browser.go(&cluster.marathon(TIMELINE)).await?;
    fits_a_phone(browser, "timeline").await?;
    shows(browser, "timeline", &["已回滚", "自动回滚", "实例失败"]).await?;
    browser.click(&hook("open-change")).await?;
    fits_a_phone(browser, "diff").await?;
    browser.click(&format!("{} {}", row("/shop"), hook("restore-before"))).await?;
    fits_a_phone(browser, "preview").await?;
    shows(browser, "preview", &["2 个实例将重启"]).await?;
    browser.submit(&hook("dialog-confirm")).await?;
    let parts = ["回滚", "sleep 3000 → touch ready; sleep 2000"];
    let is_rollback = |text: &str| parts.iter().all(|part| text.contains(part));
    browser.text_by_reloading(&hook("change"), is_rollback).await?;
    browser.keep_screenshot("timeline-phone-changes").await?;
    let app = cluster.app("shop/web").await?;
    ensure!(app["cmd"] == "touch ready; sleep 2000", "{app}");
    Ok(())
}

async fn upgrade(cluster: &Cluster, cmd: &str) -> Result<()> {
    cluster.settled("shop/web", 2).await?;
    send("PUT", &cluster.marathon("/v2/apps/shop/web"), &json!({"cmd": cmd})).await?.expect(200)?;
    Ok(())
}

async fn set_canary(cluster: &Cluster, wait_seconds: Value) -> Result<()> {
    let strategy = json!({"upgrade": {"type": "canary", "steps": [{"share": 0.5, "wait_seconds": wait_seconds}]}});
    send("PUT", &cluster.marathon("/ekiden/v1/strategies/shop/web"), &strategy)
        .await?
        .expect(200)?;
    Ok(())
}

/// Loads a page and waits until its live-update connection is established.
async fn open(browser: &Browser, cluster: &Cluster, path: &str) -> Result<()> {
    browser.go(&cluster.marathon(path)).await?;
    browser.attribute(&hook("live-dot"), "class", "live", TIMEOUT).await
}

async fn shows(browser: &Browser, name: &str, parts: &[&str]) -> Result<()> {
    let found =
        browser.text(&hook(name), |text| parts.iter().all(|part| text.contains(part))).await;
    found.map(drop).with_context(|| format!("expected {parts:?}"))
}

async fn fits_a_phone(browser: &Browser, name: &str) -> Result<()> {
    browser.find_by_reloading(&hook(name)).await?;
    browser.keep_screenshot(&format!("timeline-phone-{name}")).await?;
    let width = browser.script("return document.documentElement.scrollWidth").await?;
    ensure!(width == 390, "the page with `{name}` is {width} pixels wide");
    Ok(())
}

async fn has_no_errors(browser: &Browser) -> Result<()> {
    let errors = browser.console_errors().await?;
    ensure!(errors.is_empty(), "the browser's console has errors: {errors:?}");
    Ok(())
}
