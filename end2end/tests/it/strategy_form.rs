//! Reads an app's addresses and sets its strategy in the browser, with and without JavaScript.

use anyhow::{Result, ensure};
use end2end::{
    browser::{Browser, BrowserProfile, hook},
    cluster::Cluster,
    curl::{get, send},
};
use serde_json::{Value, json};
use thirtyfour::Key;

use crate::console_frame::wait_for_focus;

const PAGE: &str = "/ui/apps/web";
const STRATEGY: &str = "/ekiden/v1/strategies/web";

#[tokio::test]
async fn the_console_shows_addresses_and_edits_the_strategy() -> Result<()> {
    let cluster = Cluster::start_with(1, &["--containerizers=mesos"]).await?;
    let app = json!({"id": "/web", "cmd": "exec sleep 3600", "cpus": 0.1, "mem": 16,
        "portDefinitions": [{"port": 10080}],
        "labels": {"HAPROXY_GROUP": "external", "HAPROXY_0_VHOST": "shop.test"}});
    send("POST", &cluster.marathon("/v2/apps"), &app).await?.expect(201)?;
    cluster.settled("web", 1).await?;
    Browser::run("strategy", BrowserProfile::ENGLISH, async |browser| {
        addresses_are_shown(&cluster, browser, "addresses-desktop").await?;
        a_canary_is_typed(&cluster, browser).await?;
        let errors = browser.console_errors().await?;
        ensure!(errors.is_empty(), "the browser's console has errors: {errors:?}");
        Ok(())
    })
    .await?;
    let phone =
        BrowserProfile { has_scripts: false, window: (390, 1400), ..BrowserProfile::CHINESE_DARK };
    Browser::run("strategy-unscripted", phone, async |browser| {
        addresses_are_shown(&cluster, browser, "addresses-phone-chinese").await?;
        blue_green_is_submitted(&cluster, browser).await
    })
    .await
}

async fn addresses_are_shown(cluster: &Cluster, browser: &Browser, picture: &str) -> Result<()> {
    browser.go(&cluster.marathon(PAGE)).await?;
    browser.find_by_reloading(&hook("addresses")).await?;
    let host = cluster.agent_host(1);
    browser.click(&hook("other-addresses")).await?;
    for (kind, wanted) in [
        ("endpoint", host.as_str()),
        ("service", "10080"),
        ("vhost", "shop.test"),
        ("service", "ekiden lb"),
        ("dns", "web.marathon.mesos"),
    ] {
        browser.text(&hook(&format!("address-{kind}")), |text| text.contains(wanted)).await?;
    }
    browser.keep_screenshot(picture).await.map(drop)
}

async fn a_canary_is_typed(cluster: &Cluster, browser: &Browser) -> Result<()> {
    browser.text(&hook("live-dot"), |text| text == "Live").await?;
    browser.click(&hook("tab-configuration")).await?;
    browser.click(&field("link")).await?;
    browser.click(&field("blue_green")).await?;
    fill(browser, &[("wait", "15"), ("keep", "20")]).await?;
    browser.click(&field("canary")).await?;
    fill(browser, &[("share-0", "12.5"), ("wait-0", "45"), ("share-1", "10")]).await?;
    fill(browser, &[("timeout", "90"), ("drain", "12")]).await?;
    browser.press(Key::Tab).await?;
    browser.press(" ").await?;

    // Change the strategy through the API. This must not overwrite what the user has already typed into the form. Then
    // scale the app, to detect when the page has updated: once the page shows the new instance count, it has also
    // loaded the new strategy.
    send("PUT", &cluster.marathon(STRATEGY), &json!({"drain_seconds": 99})).await?.expect(200)?;
    send("PUT", &cluster.marathon("/v2/apps/web"), &json!({"instances": 2})).await?.expect(200)?;
    browser.text(&hook("tab-instances"), |text| text.contains('2')).await?;
    browser.gone(&hook("app-deployment"), std::time::Duration::from_secs(60)).await?;

    browser.press(Key::Enter).await?;
    wait_for_focus(browser, "strategy-share-1").await?;
    browser.text("#strategy-share-1-note", |text| text.contains("above 12.5")).await?;
    browser.keep_screenshot("strategy-desktop").await?;
    fill(browser, &[("share-1", "50")]).await?;
    browser.press(Key::Enter).await?;
    browser.text(&field("state"), |text| text.contains("in effect")).await?;
    let steps = json!([{"share": 0.125, "wait_seconds": 45}, {"share": 0.5, "wait_seconds": null}]);
    is_stored(cluster, json!({"type": "canary", "steps": steps, "timeout_seconds": 90})).await
}

async fn blue_green_is_submitted(cluster: &Cluster, browser: &Browser) -> Result<()> {
    browser.go(&cluster.marathon(&format!("{PAGE}/-/strategy"))).await?;
    browser.find_by_reloading(&field("share-2")).await?;
    browser.keep_screenshot("strategy-phone-chinese").await?;
    browser.click(&field("blue_green")).await?;
    fill(browser, &[("wait", "15"), ("keep", "long")]).await?;
    browser.press(Key::Enter).await?;
    browser.text("#strategy-keep-note", |text| text.contains("整数")).await?;
    fill(browser, &[("keep", "20")]).await?;
    browser.press(Key::Enter).await?;
    browser.text(&field("state"), |text| text.contains("已生效")).await?;
    let upgrade = json!({"type": "blue_green", "wait_seconds": 15, "keep_seconds": 20, "timeout_seconds": 90});
    is_stored(cluster, upgrade).await
}

fn field(name: &str) -> String {
    hook(&format!("strategy-{name}"))
}

async fn fill(browser: &Browser, texts: &[(&str, &str)]) -> Result<()> {
    for (name, text) in texts {
        browser.type_into(&field(name), text).await?;
    }
    Ok(())
}

async fn is_stored(cluster: &Cluster, upgrade: Value) -> Result<()> {
    let stored = get(&cluster.marathon(STRATEGY)).await?.expect(200)?;
    let wanted = json!({"upgrade": upgrade, "rebalance": true, "drain_seconds": 12});
    ensure!(stored == wanted, "the strategy is {stored} instead of {wanted}");
    Ok(())
}
