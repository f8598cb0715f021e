//! The consoles never die unnoticed: every page can be entered and left, input outlasts a slow start, and a panic is
//! reported.

mod accessibility;
mod parts;

use std::time::Duration;

use anyhow::{Context, Result, ensure};
use end2end::{
    browser::{Browser, BrowserProfile, hook},
    cluster::Cluster,
    curl::send,
    waiting::until,
};
use serde_json::{Value, json};

use crate::additions::succeeds;
use crate::command_line::shell::Shell;

const ROUTERS: [&str; 2] = [
    include_str!("../../../app/cluster/src/routes.rs"),
    include_str!("../../../app/apps/src/routes.rs"),
];
const TIMEOUT: Duration = Duration::from_secs(60);

#[tokio::test]
async fn every_kind_of_page_is_entered_and_left_by_link_and_by_back() -> Result<()> {
    let cluster = cluster().await?;
    let task = &cluster.app("shop/web").await?["tasks"][0];
    let task = task["id"].as_str().context("the app has no task")?;
    let tables = ROUTERS.map(routes);
    ensure!(ROUTERS.concat().matches("<Route ").count() == tables.concat().len(), "{tables:?}");
    Browser::run("tour", BrowserProfile::ENGLISH, async |browser| {
        browser.go(&cluster.marathon(&format!("/ui/apps/shop/web/-/tasks/{task}"))).await?;
        browser.follow(&hook("executor-link")).await?;
        browser.text("h1", |text| text == task).await?;
        expect_missing_pages(browser).await?;
        let seeds = seeds(&cluster, browser).await?;
        for (start, routes) in [cluster.master("/"), cluster.marathon("/ui")].iter().zip(&tables) {
            browser.go(start).await?;
            tour(browser, routes, &seeds).await.with_context(|| start.clone())?;
        }
        Ok(())
    })
    .await
}

/// The kinds of pages to which the router follows no link.
async fn seeds(cluster: &Cluster, browser: &Browser) -> Result<Value> {
    let task = &cluster.app("shop/web").await?["tasks"][0];
    let task = task["id"].as_str().context("the app has no task")?;
    browser.go(&cluster.marathon(&format!("/ui/tasks/{task}/files/stdout"))).await?;
    let log = browser.script("return location.pathname + location.search").await?;
    Ok(json!([
        log,
        "/ui/nowhere",
        "/ui/do/scale",
        "/ui/group/shop",
        "/ui/users/nobody",
        "/ui/manual/consoles"
    ]))
}

/// Some of the seeds are meant to show the page for what does not exist.
async fn expect_missing_pages(browser: &Browser) -> Result<()> {
    for part in ["/ui/nowhere", "/ui/do/", "/users/nobody"] {
        browser.causes(404, part).await?;
    }
    Ok(())
}

/// The paths in the source of a table of routes.
fn routes(table: &str) -> Vec<&str> {
    table.split("path!(\"").skip(1).filter_map(|rest| rest.split('"').next()).collect()
}

async fn tour(browser: &Browser, routes: &[&str], seeds: &Value) -> Result<()> {
    browser.mark().await?;
    browser.script(include_str!("console_tour/tour.js")).await?;
    let pages = browser.script(&format!("return findPages({}, {seeds})", json!(routes))).await?;
    let pages = pages.as_array().context("no list of pages")?;
    for (at, from) in pages.iter().enumerate() {
        // All pairs would grow with the square. The next page is often of the same part of the console, the far one not.
        let others = [1, pages.len() / 2].map(|step| &pages[(at + step) % pages.len()]);
        let outcome =
            browser.script(&format!("return goAndReturn({from}, {})", json!(others))).await;
        let errors = browser.console_errors().await?;
        ensure!(errors.is_empty(), "from {from}: {errors:#?} {outcome:?}");
        outcome?;
    }
    browser.ensure_not_reloaded().await
}

async fn cluster() -> Result<Cluster> {
    let cluster = Cluster::start_with(1, &["--containerizers=mesos"]).await?;
    let app = json!({"id": "/shop/web", "cmd": "exec sleep 3600", "cpus": 0.1, "mem": 16, "env": {"DB_PASSWORD": "hunter2"}});
    send("POST", &cluster.marathon("/v2/apps"), &app).await?.expect(201)?;
    let job = json!({"id": "/export", "task": {"cmd": "echo done", "cpus": 0.1}});
    send("POST", &cluster.marathon(wire::jobs::PATH), &job).await?.expect(201)?;
    send("POST", &cluster.marathon("/ekiden/v1/runs/export"), &json!({})).await?.expect(201)?;
    cluster.settled("shop/web", 1).await?;
    Ok(cluster)
}

#[tokio::test]
async fn input_is_not_lost_or_misread_and_a_panic_reloads_the_page_once() -> Result<()> {
    let cluster = cluster().await?;
    Browser::run("input", BrowserProfile::ENGLISH, async |browser| {
        paths_and_names_are_understood(&cluster, browser).await.context("paths and names")?;
        a_password_moves_to_a_secret(&cluster, browser).await.context("the password")?;
        parts::are_loaded_when_needed(&cluster, browser).await.context("parts")?;
        a_window_is_added_and_cancelled(&cluster, browser).await.context("maintenance")?;
        early_input_is_kept(&cluster, browser).await.context("early input")?;
        a_panic_reloads_the_page_once(&cluster, browser).await.context("the panic")
    })
    .await
}

async fn expect_value(browser: &Browser, css: &str, wanted: &str) -> Result<()> {
    let value = browser.value(css).await?;
    ensure!(value == wanted, "`{css}` has `{value}` instead of `{wanted}`");
    Ok(())
}

async fn paths_and_names_are_understood(cluster: &Cluster, browser: &Browser) -> Result<()> {
    browser.go(&cluster.marathon("/ui/secrets?modal=set-secret")).await?;
    browser.find("#secret-path:focus").await?;
    browser.keys("/shop/db").await?;
    expect_value(browser, "#secret-path", "/shop/db").await?;
    browser.go(&cluster.marathon("/ui/apps?group=/shop")).await?;
    browser.click(&hook("btn-add")).await?;
    browser.click(&hook("btn-create-app")).await?;
    browser.find("[data-testid=field-appId]:focus").await?;
    browser.keys("basic-0").await?;
    expect_value(browser, &hook("field-appId"), "/shop/basic-0").await?;
    browser.click(&hook("json-toggle")).await?;
    browser.paste(&hook("json-editor"), r#"{"id": "typo", "memory": 512}"#).await?;
    browser.text(&hook("unknown-members"), |text| text.contains("Did you mean “mem”?")).await?;
    browser.click(&hook("dialog-cancel")).await?;
    browser.click(&hook("dialog-discard")).await?;
    browser.gone(&hook("dialog"), TIMEOUT).await
}

async fn a_password_moves_to_a_secret(cluster: &Cluster, browser: &Browser) -> Result<()> {
    browser.go(&cluster.marathon("/ui/apps/shop/web/-/configuration")).await?;
    browser.click(&hook("btn-reveal")).await?;
    browser.text(&hook("configuration"), |text| text.contains("DB_PASSWORD=hunter2")).await?;
    browser.click(&hook("btn-move-to-secret")).await?;
    browser.find(&hook("dialog")).await?;
    browser.keep_screenshot("move-to-secret").await?;
    // The dialog refuses until it has loaded the list of secrets.
    until("the dialog has closed", TIMEOUT, async || {
        let script = "const button = document.querySelector('[data-testid=dialog-confirm]'); button?.click(); return !button";
        ensure!(browser.script(script).await? == true, "it is open");
        Ok(())
    })
    .await?;
    browser
        .text(&hook("configuration"), |text| text.contains("$DB_PASSWORD ← /shop/web.DB_PASSWORD"))
        .await?;
    succeeds(&Shell::new(cluster)?, "ekiden image push busybox shop/tool:1.0").await?;
    browser.go(&cluster.marathon("/ui/apps/shop/web?modal=edit")).await?;
    until("the form offers the image and the secret", TIMEOUT, async || {
        let script = "return [...document.querySelectorAll('input[list]')].map(it => it.list.options[0]?.value)";
        let offered = browser.script(script).await?;
        let wanted = json!(["ekiden.invalid/shop/tool:1.0", "/shop/web.DB_PASSWORD"]);
        ensure!(offered == wanted, "it offers {offered}");
        Ok(())
    })
    .await?;
    cluster.settled("shop/web", 1).await.map(drop)
}

/// The dialog that cancels a window has to load its machines first, because the page may list only some.
async fn a_window_is_added_and_cancelled(cluster: &Cluster, browser: &Browser) -> Result<()> {
    browser.go(&cluster.master("/ui/maintenance")).await?;
    browser.click(&hook("open-add-window")).await?;
    browser.click("input[name=machine]").await?;
    browser.click(&hook("dialog-confirm")).await?;
    browser.gone(&hook("dialog"), TIMEOUT).await?;
    browser.click(&hook("open-cancel-window")).await?;
    browser.find("input[name=machine]:checked").await?;
    browser.click(&hook("dialog-confirm")).await?;
    browser.find(&hook("empty")).await.map(drop)
}

async fn early_input_is_kept(cluster: &Cluster, browser: &Browser) -> Result<()> {
    let hold = "if (location.hash === '#slow') {
        const [start, arrival] = [WebAssembly.instantiateStreaming, new Promise(resolve => window.arrive = resolve)];
        WebAssembly.instantiateStreaming = (...given) => arrival.then(() => start(...given));
    }";
    browser.before_every_page(hold).await?;
    let type_early = async |path: &str, fields: &[(&str, &str)], later: &str| {
        browser.load(&cluster.marathon(&format!("{path}#slow"))).await?;
        for (field, text) in fields {
            browser.type_into(&hook(field), text).await?;
        }
        browser.find("html:not([data-hydrated])").await?;
        browser.script("arrive(); return null").await?;
        browser.find("html[data-hydrated] dialog:modal").await?;
        browser.keys(later).await?;
        browser.click("dialog footer button[type=submit]").await?;
        browser.gone(&hook("dialog"), TIMEOUT).await
    };
    type_early(
        "/ui/apps?modal=new-app",
        &[("field-appId", "early"), ("field-instances", "0"), ("field-cmd", "sleep 1")],
        "00",
    )
    .await?;
    cluster.settled("early", 0).await?;
    type_early("/ui/apps/early?modal=scale", &[("dialog-input", "1")], "2").await?;
    let app = cluster.app("early").await?;
    ensure!(app["cmd"] == "sleep 100" && app["instances"] == 12, "{app}");
    Ok(())
}

/// Hydration panics if the page is not what the server rendered, as when an extension of the browser has changed it.
async fn a_panic_reloads_the_page_once(cluster: &Cluster, browser: &Browser) -> Result<()> {
    let damage = "document.addEventListener('DOMContentLoaded', () => {
        sessionStorage.loads = Number(sessionStorage.loads ?? 0) + 1;
        document.querySelector('header.nav').replaceChildren();
    })";
    browser.before_every_page(damage).await?;
    browser.load(&cluster.marathon("/ui/secrets")).await?;
    browser.text(&hook("stopped"), |text| text.contains("no longer updated")).await?;
    browser.keep_screenshot("stopped").await?;
    let loads = browser.script("return sessionStorage.loads").await?;
    ensure!(loads == "2", "the page was loaded {loads} times");
    Ok(())
}
