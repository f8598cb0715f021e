//! A project in the browser: it is seen, edited, changed by its file and removed as one.

use std::time::Duration;

use anyhow::{Result, ensure};
use end2end::axe;
use end2end::browser::{Browser, BrowserProfile, hook, row};
use end2end::cluster::Cluster;
use end2end::curl::{get, send};
use serde_json::json;
use thirtyfour::Key;

const TIMEOUT: Duration = Duration::from_secs(30);
const SHOP: &str = "
services:
  web:
    image: busybox
    command: sh -c 'echo web at $$LEVEL; exec sleep 999'
    environment: {LEVEL: info, DB_HOST: db}
    stop_signal: SIGKILL
  db:
    image: busybox
    command: sh -c 'echo db is ready; exec sleep 999'
    environment: {PASSWORD: '${DB_PASSWORD}'}
    volumes: ['data:/data']
    stop_signal: SIGKILL
  report:
    image: busybox
    command: 'true'
    x-ekiden: {schedule: '30 2 * * *'}
volumes:
  data:
    x-ekiden: {size: 16m}
";

#[tokio::test]
async fn a_project_is_seen_edited_changed_by_its_file_and_removed() -> Result<()> {
    let cluster = Cluster::start(1).await?;
    let pasted = json!({"text": SHOP, "group": "/shop", "variables": {"DB_PASSWORD": "sesame"}});
    let plan = send("POST", &cluster.marathon("/ui/api/v1/compose"), &pasted).await?.expect(200)?;
    let request = plan["requests"][0][1].as_str().ok_or_else(|| anyhow::anyhow!("{plan}"))?;
    let project = cluster.marathon("/ekiden/v1/projects/shop");
    send("PUT", &project, &serde_json::from_str(request)?).await?.expect(200)?;
    Browser::run("project-page", BrowserProfile::ENGLISH, async |browser| {
        axe::install(browser).await?;
        browser.go(&cluster.marathon("/ui/apps")).await?;
        Box::pin(see(browser)).await?;
        Box::pin(edit(browser, &cluster)).await?;
        Box::pin(change_the_file(browser, &cluster)).await?;
        Box::pin(destroy(browser)).await
    })
    .await?;
    let left = get(&project).await?.expect(200)?;
    let left = json!([left["jobs"], left["volumes"], left["secrets"]]);
    ensure!(left == json!([[], ["/shop/data"], ["/shop/db-password"]]), "{left} is left");
    Ok(())
}

async fn see(browser: &Browser) -> Result<()> {
    browser.click(&format!("{} .name", row("/shop"))).await?;
    shows(browser, &hook("contents"), "2 applications, 1 job, 1 volume").await?;
    shows(browser, &hook("project-status"), "2 of 2 running").await?;
    shows(browser, &row("/shop/db"), "No snapshot").await?;
    shows(browser, &row("/shop/report"), "02:30 (UTC)").await?;
    shows(browser, &hook("last-lines"), "db is ready").await?;

    browser.click(&hook("tab-logs")).await?;
    shows(browser, &hook("log-lines"), "web at info").await?;
    browser.type_into(&hook("filter-input"), "ready").await?;
    browser.text(&hook("log-lines"), |it| it.contains("db") && !it.contains("web")).await?;
    axe::check(browser).await
}

async fn edit(browser: &Browser, cluster: &Cluster) -> Result<()> {
    browser.click(&hook("tab-overview")).await?;
    browser.find(&format!("{} a", row("/shop/db"))).await?.send_keys(Key::Left).await?;
    browser.find(&format!("{} a:focus", row("/shop/web"))).await?;
    browser.press(Key::Enter).await?;
    browser.find("#chosen-title:focus").await?;
    browser.paste(&hook("edit-mem"), "48").await?;
    axe::check(browser).await?;
    browser.click(&hook("tab-variables")).await?;
    browser.paste(&format!("{} [data-variable=LEVEL] input", row("/shop/web")), "debug").await?;
    shows(browser, &hook("draft"), "2 changes").await?;
    axe::check(browser).await?;

    // These arrive rendered, with the free-form members of a service.
    for page in ["/-/configuration", "?modal=edit"] {
        browser.go(&cluster.marathon(&format!("/ui/apps/shop/db{page}"))).await?;
    }
    browser.go(&cluster.marathon("/ui/apps/shop")).await?;
    shows(browser, &row("/shop/web"), "Edited").await?;
    browser.click(&hook("btn-review")).await?;
    shows(browser, &hook("changes"), "LEVEL changed").await?;
    // Somebody else deploys while the review is open.
    send("PUT", &cluster.marathon("/v2/apps/shop/web"), &json!({"mem": 40})).await?.expect(200)?;
    cluster.idle().await?;
    browser.causes(409, "projects/shop").await?;
    browser.click(&hook("dialog-confirm")).await?;
    shows(browser, &hook("form-errors"), "nothing was deployed").await?;
    shows(browser, &hook("changes"), "memory 40 → 48 MiB").await?;
    shows(browser, &hook("overtaken"), "→ 40 MiB").await?;
    axe::check(browser).await?;
    ensure!(cluster.app("shop/web").await?["mem"] == 40.0, "the other change was overwritten");
    browser.click(&hook("dialog-confirm")).await?;
    browser.gone(&hook("draft"), TIMEOUT).await?;
    shows(browser, &hook("last-lines"), "web at debug").await?;
    cluster.idle().await
}

async fn change_the_file(browser: &Browser, cluster: &Cluster) -> Result<()> {
    browser.click(&hook("btn-edit-file")).await?;
    browser.paste(&hook("file-text"), &SHOP.replace("30 2", "45 3")).await?;
    axe::check(browser).await?;
    browser.click(&hook("btn-review-file")).await?;
    shows(browser, &hook("undone"), "web: LEVEL changed").await?;
    browser.text(&hook("changes"), |it| it.contains("45 3") && !it.contains("db")).await?;
    browser.click(&hook("dialog-confirm")).await?;
    browser.gone(&hook("dialog"), TIMEOUT).await?;
    browser.click(&hook("tab-history")).await?;
    shows(browser, &hook("timeline"), "LEVEL changed").await?;
    cluster.idle().await
}

async fn destroy(browser: &Browser) -> Result<()> {
    browser.click(&hook("folder-menu")).await?;
    browser.click(&hook("destroy-group")).await?;
    for fate in ["report\nJobs: removed", "data\nVolumes: stay", "db-password\nSecrets: stay while"]
    {
        shows(browser, &hook("data-fate"), fate).await?;
    }
    axe::check(browser).await?;
    browser.type_into(&hook("dialog-input"), "shop").await?;
    browser.click(&hook("dialog-confirm")).await?;
    shows(browser, "h1", "Applications").await
}

async fn shows(browser: &Browser, css: &str, wanted: &str) -> Result<()> {
    browser.text(css, |text| text.contains(wanted)).await.map(drop)
}
