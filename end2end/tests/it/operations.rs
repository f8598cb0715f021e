//! Daily work of an operator in the application console: finding out why an app fails, killing instances, and looking
//! at past deployments.

use std::time::Duration;

use anyhow::{Context, Result, ensure};
use end2end::{
    browser::{Browser, BrowserProfile, hook, row},
    cluster::Cluster,
    curl::send,
    waiting::until,
};
use serde_json::{Value, json};

const TIMEOUT: Duration = Duration::from_secs(60);

/// Posts an app that runs a shell command.
async fn post(cluster: &Cluster, id: &str, cmd: &str, instances: u32) -> Result<()> {
    let app = json!({"id": id, "cmd": cmd, "cpus": 0.01, "mem": 16, "instances": instances});
    send("POST", &cluster.marathon("/v2/apps"), &app).await?.expect(201)?;
    Ok(())
}

fn ids(app: &Value) -> Vec<String> {
    let tasks = app["tasks"].as_array().into_iter().flatten();
    tasks.filter_map(|task| task["id"].as_str().map(str::to_owned)).collect()
}

/// Waits until the page's scripts are running and connected.
async fn is_live(browser: &Browser) -> Result<()> {
    browser.attribute(&hook("live-dot"), "class", "live", TIMEOUT).await
}

/// Selects the instance of `task`, clicks `button` and confirms the dialog.
async fn kill(browser: &Browser, task: &str, button: &str) -> Result<()> {
    browser.click(&format!("{} {}", row(task), hook("select"))).await?;
    browser.click(&hook(button)).await?;
    let named = format!("{} li[title=\"{task}\"]", hook("killed"));
    browser.find(&named).await?;
    browser.click(&hook("dialog-confirm")).await?;
    browser.gone(&hook("dialog"), TIMEOUT).await
}

#[tokio::test]
async fn instances_are_killed_and_the_deployment_appears_in_the_history() -> Result<()> {
    let cluster = Cluster::start_with(1, &["--containerizers=mesos"]).await?;
    post(&cluster, "/shop/web", "echo ready; sleep 1000", 3).await?;
    let before = ids(&cluster.settled("shop/web", 3).await?);
    Browser::run("operations", BrowserProfile::ENGLISH, async |browser| {
        // Navigate from the app list to the app as the guide does: open the app's group, then click the app's status.
        browser.go(&cluster.marathon("/ui/apps")).await?;
        is_live(browser).await?;
        browser.mark().await?;
        browser.click(&format!("{} .name", row("/shop"))).await?;
        browser.click(&hook("tab-list")).await?;
        browser.click(&format!("{} {} a", row("/shop/web"), hook("app-status"))).await?;
        browser.click(&hook("all-instances")).await?;

        kill(browser, &before[0], "btn-kill").await?;
        browser.gone(&row(&before[0]), TIMEOUT).await?;
        let now = ids(&cluster.settled("shop/web", 3).await?);
        ensure!(!now.contains(&before[0]) && now.contains(&before[1]), "{before:?} {now:?}");
        kill(browser, &before[1], "btn-kill-scale").await?;

        // The notification links to the deployment, which has ended or is about to.
        browser.click(&format!("{} a", hook("toast"))).await?;
        let changed = |text: &str| text.contains("Succeeded") && text.contains("instances 3 → 2");
        browser.text(&hook("ended-deployment"), changed).await?;
        let scaled = cluster.settled("shop/web", 2).await?;
        ensure!(scaled["instances"] == 2, "{scaled}");
        browser.click(&format!("{} a[href=\"/ui/deployments\"]", hook("breadcrumb"))).await?;
        browser.text(&hook("change"), |text| text.contains("instances 3 → 2")).await?;

        // Check the page of a killed task, then the page and the sandbox of a running task.
        let page = cluster.marathon(&format!("/ui/apps/shop/web/-/tasks/{}", before[0]));
        browser.ensure_not_reloaded().await?;
        browser.go(&page).await?;
        browser.text(&hook("task-state"), |text| text.contains("Killed")).await?;
        browser.click(&format!("{} a[href=\"/ui/apps/shop/web\"]", hook("breadcrumb"))).await?;
        let task = ids(&scaled).pop().context("no task is left")?;
        browser.click(&format!("{} {} .name", row(&task), hook("cell-id"))).await?;
        let host = scaled["tasks"][0]["host"].as_str().context("no host")?;
        let shows_state_and_host = |text: &str| text.contains("Running") && text.contains(host);
        browser.text(&hook("task-facts"), shows_state_and_host).await?;
        browser.click(&hook("sandbox-link")).await?;
        browser.find(&format!("{} [data-key$=\"stdout\"]", hook("table-files"))).await?;
        let errors = browser.console_errors().await?;
        ensure!(errors.is_empty(), "the browser's console has errors: {errors:?}");
        Ok(())
    })
    .await
}

#[tokio::test]
async fn the_console_shows_why_an_app_fails() -> Result<()> {
    let cluster = Cluster::start_with(1, &["--containerizers=mesos"]).await?;
    post(&cluster, "/broken", "echo no such table: users >&2; exit 3", 1).await?;
    let mut sick = json!({"id": "/sick", "cmd": "sleep 1000", "cpus": 0.01, "mem": 16});
    sick["healthChecks"] = json!([{"protocol": "COMMAND", "command": {"value": "exit 7"}, "intervalSeconds": 1,
        "gracePeriodSeconds": 0, "delaySeconds": 0, "maxConsecutiveFailures": 2}]);
    send("POST", &cluster.marathon("/v2/apps"), &sick).await?.expect(201)?;
    Browser::run("why-it-fails", BrowserProfile::ENGLISH, async |browser| {
        browser.go(&cluster.marathon("/ui/apps")).await?;
        let cause = |app: &str| format!("{} {}", row(app), hook("cause"));
        let shows_cause = |text: &str| {
            text.contains("exits with status 3") && text.contains("no such table: users")
        };
        // The tooltip has the full text, because the column may be too narrow for it.
        let tooltip = "Exit status 3\nno such table: users";
        browser.attribute(&cause("/broken"), "title", tooltip, TIMEOUT).await?;
        browser.text(&cause("/sick"), |text| text.contains("health check")).await?;
        browser.go(&cluster.marathon("/ui/apps/broken")).await?;
        browser
            .text(&hook("attention"), |text| shows_cause(text) && text.contains("Attempt "))
            .await?;
        // The app's tasks keep getting killed for failing their health check. The debug page must show that failure
        // even while the next task is starting.
        browser.go(&cluster.marathon("/ui/apps/sick/-/debug")).await?;
        browser.text(&hook("last-failure"), |text| text.contains("health check failed")).await?;
        browser.text(&hook("attention"), |text| text.contains("Attempt ")).await?;
        Ok(())
    })
    .await
}

/// Tabs normally share one event stream, coordinated through the Web Locks API. Browsers disable that API on pages
/// loaded over plain HTTP from a host other than localhost. On such pages, each tab needs its own connection. All tabs
/// must still load, even though a browser allows only six connections per server.
#[tokio::test]
async fn many_tabs_load_over_plain_http() -> Result<()> {
    let mut cluster = Cluster::prepare(1, &["--containerizers=mesos"])?;
    cluster.name_master("master-1.com")?;
    cluster.run().await?;
    post(&cluster, "/web", "sleep 1000", 1).await?;
    cluster.settled("web", 1).await?;
    Browser::run_with_hosts(
        "many-tabs",
        BrowserProfile { has_tabs: true, ..BrowserProfile::ENGLISH },
        cluster.hosts(),
        async |browser| {
            for number in 1..=8 {
                if number > 1 {
                    browser.open_tab().await?;
                }
                let loads = async {
                    browser.go("http://master-1.com:8080/ui/apps").await?;
                    is_live(browser).await
                };
                let loaded = tokio::time::timeout(Duration::from_secs(25), loads).await;
                loaded.with_context(|| format!("tab {number} did not load in time"))??;
            }
            let locks = browser.script("return navigator.locks ? 1 : 0;").await?;
            ensure!(locks == 0, "the page has the Web Locks API, so this test proves nothing");
            // The last tab gets live updates.
            browser.mark().await?;
            post(&cluster, "/later", "sleep 1000", 1).await?;
            browser.find(&row("/later")).await?;
            browser.ensure_not_reloaded().await
        },
    )
    .await
}

/// A long command must not push the instance count under the buttons at the end of the row, where it would be hidden.
#[tokio::test]
async fn the_instance_count_is_visible_on_a_tablet() -> Result<()> {
    let cluster = Cluster::start_with(1, &["--containerizers=mesos"]).await?;
    let long = "echo this command is a good deal longer than its column; sleep 1000";
    post(&cluster, "/web", long, 3).await?;
    cluster.settled("web", 3).await?;
    let reader = BrowserProfile { window: (800, 860), ..BrowserProfile::ENGLISH };
    Browser::run("list-on-a-tablet", reader, async |browser| {
        browser.go(&cluster.marathon("/ui/apps")).await?;
        let cell = format!("{} {}", row("/web"), hook("app-instances"));
        browser.text(&cell, |text| text == "3 of 3").await?;
        // Neither end of the text may be covered by another element.
        let script = format!(
            "const cell = document.querySelector('{cell}');
            const text = document.createRange();
            text.selectNodeContents(cell);
            const at = text.getBoundingClientRect();
            const ends = [at.left + 1, at.right - 1];
            return ends.map(x => cell.contains(document.elementFromPoint(x, at.top + at.height / 2)));"
        );
        let seen = browser.script(&script).await?;
        ensure!(seen == json!([true, true]), "start and end of `3 of 3` are visible: {seen}");
        Ok(())
    })
    .await
}

/// Long lists of instances are split into pages of 50 rows, and unchanged data is not sent again.
#[tokio::test]
async fn long_instance_lists_are_paginated_and_unchanged_data_is_not_resent() -> Result<()> {
    let cluster = Cluster::start_with(2, &["--containerizers=mesos"]).await?;
    post(&cluster, "/many", "sleep 1000", 60).await?;
    cluster.settled("many", 60).await?;
    Browser::run("many-instances", BrowserProfile::ENGLISH, async |browser| {
        browser.go(&cluster.marathon("/ui/apps/many/-/instances")).await?;
        let rows = "return document.querySelectorAll('[data-testid=\"table-instances\"] [data-testid=\"row\"]').length;";
        let wait_for_rows = async |wanted: u32| {
            until(&format!("{wanted} rows are shown"), TIMEOUT, async || {
                let count = browser.script(rows).await?;
                ensure!(count == wanted, "{count} rows");
                Ok(())
            })
            .await
        };
        wait_for_rows(50).await?;
        is_live(browser).await?;
        browser.mark().await?;
        browser.click(&format!("{} a:last-child", hook("pager"))).await?;
        wait_for_rows(10).await?;
        // Creating an unrelated app makes the page request its data again. The page's data has not changed, so the
        // server must answer 304.
        post(&cluster, "/elsewhere", "sleep 1000", 1).await?;
        let count_304s =
            "return performance.getEntriesByType('resource').filter(one => one.responseStatus === 304).length;";
        until("a response has status 304", TIMEOUT, async || {
            ensure!(browser.script(count_304s).await? != 0, "every response was sent in full");
            Ok(())
        })
        .await?;
        browser.ensure_not_reloaded().await
    })
    .await
}
