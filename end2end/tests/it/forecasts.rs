//! The consoles say before the click where instances fit, and the cluster then does what they said.

use std::time::Duration;

use anyhow::{Context, Result, ensure};
use end2end::{
    browser::{Browser, BrowserProfile, hook},
    cluster::Cluster,
    curl::{get, send},
    waiting::until,
};
use serde_json::{Value, json};
use thirtyfour::Key;

const TIMEOUT: Duration = Duration::from_secs(40);

#[tokio::test]
async fn create_edit_scale_and_drain_say_what_fits_and_the_cluster_agrees() -> Result<()> {
    let mut cluster = Cluster::prepare(3, &["--containerizers=mesos"])?;
    cluster.set("MESOS_RESOURCES", "cpus:4;mem:1024");
    cluster.run().await?;
    let unique = [["hostname", "UNIQUE"]];
    create(&cluster, json!({"id": "/nginx", "mem": 128, "instances": 3, "constraints": unique}))
        .await?;
    cluster.settled("nginx", 3).await?;
    Box::pin(Browser::run("forecasts", BrowserProfile::ENGLISH, async |browser| {
        Box::pin(before_changes(browser, &cluster)).await?;
        Box::pin(before_a_drain(browser, &cluster)).await?;
        let errors = browser.console_errors().await?;
        ensure!(errors.is_empty(), "the browser reported {errors:?}");
        browser.ensure_not_reloaded().await
    }))
    .await?;
    let phone =
        BrowserProfile { has_scripts: false, window: (390, 1400), ..BrowserProfile::CHINESE_DARK };
    Box::pin(Browser::run("forecasts-without-scripts", phone, async |browser| {
        browser.go(&cluster.master("/ui/agents/map?q=%2Fdb")).await?;
        browser.find_by_reloading(&hook("lane-host")).await?;
        browser.click(&hook("lane-host")).await?;
        browser
            .text_by_reloading(&hook("verdict"), |text| text.contains("2 个实例中有 1 个"))
            .await?;
        browser.keep_screenshot("map-narrow-chinese").await.map(drop)
    }))
    .await
}

async fn create(cluster: &Cluster, mut app: Value) -> Result<()> {
    (app["cmd"], app["cpus"]) = (json!("exec sleep 3600"), json!(0.1));
    send("POST", &cluster.marathon("/v2/apps"), &app).await?.expect(201).map(drop)
}

async fn before_changes(browser: &Browser, cluster: &Cluster) -> Result<()> {
    browser.go(&cluster.marathon("/ui/apps?modal=new-app")).await?;
    shows(browser, "fit", "Fits on 3 of 3 agents.").await?;
    browser.type_into(&hook("field-mem"), "600").await?;
    browser.find(&format!("{}:not([aria-busy])", hook("fit"))).await?;
    // The answer follows the cluster while nothing is typed.
    create(cluster, json!({"id": "/db", "mem": 512})).await?;
    shows(browser, "fit", "Fits on 2 of 3 agents.").await?;
    browser.type_into(&hook("field-instances"), "3").await?;
    shows(browser, "fit", "Only 2 of 3 new instances have a place. An instance needs 600 MiB")
        .await?;
    browser.keep_screenshot("create-fit").await?;
    browser.click(&hook("dialog-cancel")).await?;
    browser.click(&hook("dialog-discard")).await?;

    browser.go(&cluster.marathon("/ui/apps/nginx?modal=edit")).await?;
    shows(browser, "live-dot", "Live").await?;
    browser.type_into(&hook("field-mem"), "300").await?;
    shows(browser, "fit", "Fits on 3 of 3 agents. The 3 new instances").await?;
    browser.type_into(&hook("field-mem"), "1000").await?;
    shows(browser, "fit", "The upgrade would not finish.").await?;
    browser.click(&hook("btn-review")).await?;
    browser.find(&hook("review")).await?;
    shows(browser, "fit", "No new instance has a place (3 needed).").await?;
    browser.keep_screenshot("review-fit").await?;
    browser.click(&hook("dialog-cancel")).await?;
    browser.click(&hook("dialog-discard")).await?;

    browser.go(&cluster.marathon("/ui/apps/nginx?modal=scale")).await?;
    shows(browser, "fit", "No new instance needs a place.").await?;
    browser.type_into(&hook("dialog-input"), "4").await?;
    shows(browser, "fit", "The new instance has no place. Every available agent already runs one")
        .await?;
    browser.keep_screenshot("scale-fit").await.map(drop)
}

async fn before_a_drain(browser: &Browser, cluster: &Cluster) -> Result<()> {
    let db = cluster.settled("db", 1).await?;
    let agent = db["tasks"][0]["slaveId"].as_str().context("the task has no agent")?;
    browser.go(&cluster.master("/ui/agents")).await?;
    shows(browser, "live-dot", "Live").await?;
    browser.mark().await?;
    browser.click(&hook("view-map")).await?;
    shows(browser, "map-summary", "3 agents · 896 MiB of 3 GiB allocated").await?;
    let lane = format!("{}[data-key='{agent}']", hook("lane"));
    let share = format!(
        "const width = css => document.querySelector(`{lane} ${{css}}`).offsetWidth; return width('.block') / width('.room');"
    );
    let share = browser.script(&share).await?.as_f64().context("the lane has no block")?;
    ensure!((share - 0.5).abs() < 0.01, "512 of 1,024 MiB take {share} of the lane");

    browser
        .press_in(&format!("{lane} {}", hook("lane-host")), &Key::Enter.value().to_string())
        .await?;
    shows(browser, "verdict", "1 of 2 instances finds a new place. 1 does not.").await?;
    shows(browser, "what-if", "Moves, with a gap").await?;
    browser.find("#whatif:focus").await?;
    browser.text(".block.arrives", |text| text == "+ db").await?;
    browser.keep_screenshot("map").await?;
    browser.press(Key::Escape).await?;
    browser.gone("#whatif", TIMEOUT).await?;
    browser.back().await?;

    browser.click(&hook("open-drain")).await?;
    browser.text("dialog .verdict", |text| text.contains("for lack of a place: /nginx")).await?;
    shows(browser, "drain-preview", "Moves, and keeps serving").await?;
    browser.keep_screenshot("drain-forecast").await?;
    browser.click(&hook("dialog-confirm")).await?;
    browser.gone(&hook("dialog"), TIMEOUT).await?;
    until("the database has moved, and nginx holds the agent", TIMEOUT, async || {
        let (db, concerns) =
            (cluster.app("db").await?, get(&cluster.master("/ekiden/v1/attention")).await?);
        let cause = &concerns.expect(200)?["concerns"][0]["cause"];
        ensure!(db["tasksRunning"] == 1 && db["tasks"][0]["slaveId"] != agent, "{db}");
        ensure!(
            cause["apps"] == json!(["/nginx"]) && cause["why"]["kind"] == "on_every_host",
            "{cause}"
        );
        Ok(())
    })
    .await
}

async fn shows(browser: &Browser, name: &str, wanted: &str) -> Result<()> {
    browser.text(&hook(name), |text| text.contains(wanted)).await.map(drop)
}
