//! Managing sixty apps in the console: folders, the label filter and bulk actions.

use std::time::Duration;

use anyhow::{Result, ensure};
use end2end::{
    browser::{Browser, BrowserProfile, hook, row},
    cluster::Cluster,
    curl::{get, send},
    waiting::until,
};
use serde_json::{Value, json};
use thirtyfour::Key;

const TIMEOUT: Duration = Duration::from_secs(30);

#[tokio::test]
async fn sixty_apps_are_managed_in_folders_that_survive_a_restart() -> Result<()> {
    let cluster = Cluster::start_with(1, &["--containerizers=mesos"]).await?;
    send("PUT", &cluster.marathon("/v2/apps"), &sixty_apps()).await?.expect(200)?;
    cluster.idle().await?;
    Browser::run("folders-failed", BrowserProfile::ENGLISH, async |browser| {
        open(browser, &cluster.marathon("/ui/apps")).await?;
        browser.mark().await?;
        Box::pin(manage_groups(browser, &cluster)).await?;
        Box::pin(act_on_a_selection(browser, &cluster)).await?;
        browser.ensure_not_reloaded().await?;
        let mut errors = browser.console_errors().await?;
        errors.retain(|error| !error.contains("status of 409"));
        ensure!(errors.is_empty(), "the browser's console has errors: {errors:?}");
        Ok(())
    })
    .await?;

    cluster.control("kill", "master-1").await?;
    cluster.control("start", "master-1").await?;
    until("Marathon answers again", TIMEOUT, async || {
        get(&cluster.marathon("/v2/apps")).await?.expect(200)
    })
    .await?;
    Box::pin(on_a_phone_in_chinese(&cluster)).await?;
    Box::pin(without_javascript(&cluster)).await
}

/// Six apps in each of ten groups. Only `/shop/eu/web` has an instance.
fn sixty_apps() -> Value {
    let mut apps = Vec::new();
    for group in "shop shop/eu shop/us blog chat mail maps search old old/v1".split(' ') {
        for name in ["api", "cache", "cron", "db", "queue", "web"] {
            let id = format!("/{group}/{name}");
            let tier = if name == "web" { "front" } else { "back" };
            apps.push(json!({"id": id, "cmd": "sleep 1000", "cpus": 0.01, "mem": 16,
                "instances": u8::from(id == "/shop/eu/web"), "labels": {"tier": tier}}));
        }
    }
    apps.into()
}

async fn manage_groups(browser: &Browser, cluster: &Cluster) -> Result<()> {
    shows(browser, &row("/shop"), "18 applications").await?;
    browser.keep_screenshot("folders-desktop").await?;
    browser.click(&in_row("/old", "row-menu")).await?;
    browser.click(&in_row("/old", "destroy-group")).await?;
    shows(browser, &hook("subjects"), "12 applications, 1 subgroup").await?;
    browser.keep_screenshot("folders-destroy").await?;
    browser.causes(404, "old").await?;
    submit_dialog(browser, "old").await?;
    browser.gone(&row("/old"), TIMEOUT).await?;

    browser.click(&format!("{} .name", row("/shop"))).await?;
    browser.click(&hook("tab-list")).await?;
    browser.click(&hook("folder-menu")).await?;
    browser.click(&hook("scale-group")).await?;
    submit_dialog(browser, "2").await?;
    cluster.settled("shop/eu/web", 2).await?;
    shows(browser, &row("/shop/eu"), "2 of 2").await?;

    browser.click(&hook("btn-add")).await?;
    browser.click(&hook("btn-create-group")).await?;
    submit_dialog(browser, "asia").await?;
    browser.click(&format!("{} .name", row("/shop/asia"))).await?;
    shows(browser, &hook("empty"), "This group is empty").await?;
    browser.press("c").await?;
    let id = browser.value(&hook("field-appId")).await?;
    ensure!(id == "/shop/asia/", "the new app's id starts as `{id}`");
    browser.click(&hook("dialog-cancel")).await?;
    browser.click(&format!("{} a[href=\"/ui/apps?group=/shop\"]", hook("breadcrumb"))).await?;
    shows(browser, "h1", "shop").await?;
    browser.click(&hook("tab-list")).await
}

async fn act_on_a_selection(browser: &Browser, cluster: &Cluster) -> Result<()> {
    browser.click(&format!("{}[title=\"tier:front\"]", hook("filter-label"))).await?;
    for app in ["/shop/eu/web", "/shop/us/web", "/shop/web"] {
        browser.press_in(&in_row(app, "select"), " ").await?;
    }
    shows(browser, &hook("pager"), "1-3 of 3").await?;

    // Somebody else starts a deployment that cannot finish.
    let too_large = json!({"instances": 1, "cpus": 1000});
    send("PUT", &cluster.marathon("/v2/apps/shop/us/web"), &too_large).await?.expect(200)?;
    shows(browser, &row("/shop/us/web"), "0 of 1").await?;
    shows(browser, &hook("selected"), "3 selected").await?;
    browser.keep_screenshot("folders-selection").await?;

    browser.click(&hook("btn-suspend-apps")).await?;
    browser.click(&hook("dialog-confirm")).await?;
    shows(browser, &hook("form-errors"), "Accepted for 2 of 3").await?;
    shows(browser, &hook("form-errors"), "/shop/us/web: A running deployment").await?;
    browser.keep_screenshot("folders-partial-failure").await?;
    browser.click(&hook("dialog-confirm")).await?;
    browser.gone(&hook("dialog"), TIMEOUT).await?;
    shows(browser, &hook("totals"), "0 of 0 instances").await?;
    let query = browser.script("return location.search;").await?;
    ensure!(query == "?group=/shop&label=tier:front", "the address ends in {query}");
    Ok(())
}

async fn on_a_phone_in_chinese(cluster: &Cluster) -> Result<()> {
    let reader = BrowserProfile { window: (390, 844), ..BrowserProfile::CHINESE_DARK };
    Browser::run("folders-phone-failed", reader, async |browser| {
        open(browser, &cluster.marathon("/ui/group/shop")).await?;
        shows(browser, &row("/shop/asia"), "0 / 0").await?;
        browser.click(&hook("select-all")).await?;
        shows(browser, &hook("selected"), "已选择 6 个").await?;
        browser.keep_screenshot("folders-phone-zh").await?;
        let width = browser.script("return document.documentElement.scrollWidth;").await?;
        ensure!(width == 390, "the page is {width} pixels wide");
        browser.click(&hook("btn-destroy-apps")).await?;
        shows(browser, &hook("subjects"), "6 个应用").await?;
        browser.keep_screenshot("folders-phone-dialog-zh").await.map(drop)
    })
    .await
}

async fn without_javascript(cluster: &Cluster) -> Result<()> {
    let reader = BrowserProfile { has_scripts: false, ..BrowserProfile::ENGLISH };
    Browser::run("folders-unscripted-failed", reader, async |browser| {
        browser.go(&cluster.marathon("/ui/apps?group=/blog&tab=list")).await?;
        browser.find_by_reloading(&in_row("/blog/api", "select")).await?.click().await?;
        browser.click(&in_row("/blog/db", "select")).await?;
        browser.click(&hook("btn-destroy-apps")).await?;
        browser.find_by_reloading(&hook("dialog-input")).await?.send_keys("destroy").await?;
        browser.submit(&hook("dialog-confirm")).await?;
        browser.text_by_reloading(&hook("pager"), |text| text.contains("1-4 of 4")).await
    })
    .await
}

/// Loads a page and waits until its scripts are running.
async fn open(browser: &Browser, address: &str) -> Result<()> {
    browser.go(address).await?;
    until("the page is live", TIMEOUT, async || {
        let live = browser
            .script("return !!document.querySelector('[data-testid=live-dot][class=live]');")
            .await?;
        ensure!(live == true, "the page is not connected");
        Ok(())
    })
    .await
}

/// Fills in and confirms the open dialog by keyboard.
async fn submit_dialog(browser: &Browser, text: &str) -> Result<()> {
    browser.find(&format!("{}:focus", hook("dialog-input"))).await?.send_keys(text).await?;
    browser.press(Key::Enter).await?;
    browser.gone(&hook("dialog"), TIMEOUT).await
}

async fn shows(browser: &Browser, css: &str, wanted: &str) -> Result<()> {
    browser.text(css, |text| text.contains(wanted)).await.map(drop)
}

fn in_row(key: &str, name: &str) -> String {
    format!("{} {}", row(key), hook(name))
}
