//! An operator drains an agent, schedules maintenance and changes a weight in the cluster console.

use std::{cell::Cell, time::Duration};

use anyhow::{Context, Result, ensure};
use end2end::{
    balancer::Balancer,
    browser::{Browser, BrowserProfile, hook, row},
    cluster::Cluster,
    curl::{get, send},
    plain_http::request,
    waiting::until,
};
use serde_json::json;
use thirtyfour::Key;

const TIMEOUT: Duration = Duration::from_secs(40);
const SERVICE_PORT: u16 = 10_080;

#[tokio::test]
async fn an_agent_is_drained_in_the_console_without_a_failed_request() -> Result<()> {
    let cluster = Cluster::start(2).await?;
    let ports = json!([{"containerPort": 80, "hostPort": 0, "servicePort": SERVICE_PORT}]);
    let web = json!({
        "id": "/web", "instances": 2, "cpus": 0.1, "mem": 32, "taskKillGracePeriodSeconds": 10,
        "container": {"type": "DOCKER", "docker": {"image": "docker.io/nginx", "network": "BRIDGE", "portMappings": ports}},
        "healthChecks": [{"protocol": "HTTP", "path": "/", "intervalSeconds": 1, "maxConsecutiveFailures": 0}],
    });
    send("POST", &cluster.marathon("/v2/apps"), &web).await?.expect(201)?;
    let app = cluster.settled("web", 2).await?;
    let agent = app["tasks"][0]["slaveId"].as_str().context("the task has no agent")?;
    let mut balancer = Balancer::start(&cluster, 100, &[]).await?;
    let address = format!("{}:{SERVICE_PORT}", balancer.ip());
    until("nginx answers", TIMEOUT, async || request(&address, "GET", "/", "").await).await?;
    Box::pin(Browser::run("switches", BrowserProfile::ENGLISH, async |browser| {
        under_load(&address, Box::pin(drain(browser, &cluster, agent))).await?;
        Box::pin(reactivate_and_schedule(browser)).await?;
        Box::pin(change_a_weight_and_a_quota(browser, &cluster)).await?;
        browser.ensure_not_reloaded().await?;
        Box::pin(page_through_many_roles(browser, &cluster)).await?;
        Box::pin(add_a_machine(browser, &cluster)).await?;
        let errors = browser.console_errors().await?;
        ensure!(errors.is_empty(), "the browser reported {errors:?}");
        Ok(())
    }))
    .await?;
    let phone =
        BrowserProfile { has_scripts: false, window: (390, 1400), ..BrowserProfile::CHINESE_DARK };
    Box::pin(Browser::run("switches-without-scripts", phone, async |browser| {
        browser.go(&cluster.master("/ui/maintenance")).await?;
        browser.find_by_reloading(&hook("cell-window")).await?;
        browser.keep_screenshot("maintenance-narrow-chinese").await?;
        browser.click(&hook("open-cancel-window")).await?;
        browser.find_by_reloading(&hook("dialog-confirm")).await?;
        browser.submit(&hook("dialog-confirm")).await?;
        browser.text_by_reloading(&hook("empty"), |text| text.contains("没有维护计划")).await?;
        browser.go(&cluster.master("/ui/agents?modal=add-machine")).await?;
        browser.click("[name=master]").await?;
        browser.submit(&hook("dialog-confirm")).await?;
        browser.text(&hook("command"), |line| line.ends_with(" --master")).await.map(drop)
    }))
    .await?;
    balancer.stop().await
}

async fn add_a_machine(browser: &Browser, cluster: &Cluster) -> Result<()> {
    browser.go(&cluster.master("/ui/agents")).await?;
    browser.click(&hook("open-add-machine")).await?;
    browser.click("[name=dns]").await?;
    browser.click(&hook("dialog-confirm")).await?;
    let line = browser.text(&hook("command"), |line| line.ends_with(" --dns")).await?;
    browser.keep_screenshot("add-a-machine").await?;
    end2end::hosts::join_on_loopback(&line, cluster.network().address(50)).await?;
    let listed = get(&cluster.master("/ekiden/v1/machines")).await?.expect(200)?;
    ensure!(listed["machines"][0]["services"] == json!(["agent", "dns"]), "{listed}");
    browser.press(Key::Escape).await?;
    browser.gone(&hook("command"), TIMEOUT).await
}

/// Sends requests to `address` until `work` is done. Fails if any request fails.
async fn under_load(address: &str, work: impl Future<Output = Result<()>>) -> Result<()> {
    let is_done = Cell::new(false);
    let load = async {
        let mut pace = tokio::time::interval(Duration::from_millis(10));
        let mut answered = 0;
        while !is_done.get() {
            pace.tick().await;
            request(address, "GET", "/", "")
                .await
                .with_context(|| format!("a request failed after {answered} responses"))?;
            answered += 1;
        }
        ensure!(answered >= 20, "only {answered} requests were made");
        anyhow::Ok(())
    };
    tokio::try_join!(load, async { work.await.map(|()| is_done.set(true)) }).map(drop)
}

async fn drain(browser: &Browser, cluster: &Cluster, agent: &str) -> Result<()> {
    browser.go(&cluster.master("/ui/agents")).await?;
    shows(browser, "live-dot", "Live").await?;
    browser.mark().await?;
    browser.click(&format!("{} {}", row(agent), hook("row-menu"))).await?;
    browser.keep_screenshot("agents-menu").await?;
    browser.click(&format!("{} {}", row(agent), hook("open-drain"))).await?;
    shows(browser, "drain-preview", "Moves, and keeps serving").await?;
    browser.type_into("#field-grace", "5").await?;
    browser.keep_screenshot("drain-dialog").await?;
    confirm(browser).await?;
    browser.keep_screenshot("agent-draining").await?;
    until("the agent is drained", TIMEOUT, async || shows(browser, "agent-head", "Drained").await)
        .await?;
    until("both instances run on the other agent", TIMEOUT, async || {
        let app = cluster.app("web").await?;
        let has_left = (0..2_usize).all(|at| app["tasks"][at]["slaveId"] != agent);
        ensure!(has_left && app["tasksHealthy"] == 2, "{app}");
        Ok(())
    })
    .await
}

async fn reactivate_and_schedule(browser: &Browser) -> Result<()> {
    browser.click(&hook("open-reactivate")).await?;
    browser.click(&hook("dialog-confirm")).await?;
    browser.gone(&hook("dialog"), TIMEOUT).await?;
    shows(browser, "agent-head", "Active").await?;
    browser.click(&hook("open-add-window")).await?;
    // 768 hours are 32 days, so the maintenance window always extends into the next month.
    browser.type_into("#field-hours", "768").await?;
    browser.keep_screenshot("window-dialog").await?;
    confirm(browser).await?;
    shows(browser, "cell-state", "Scheduled").await?;
    browser.keep_screenshot("maintenance").await?;
    let month = browser.text("#month", |text| !text.is_empty()).await?;
    browser.click(&hook("next-month")).await?;
    browser.text("#month", |text| text != month).await?;
    browser.find(&hook("calendar-window")).await.map(drop)
}

async fn change_a_weight_and_a_quota(browser: &Browser, cluster: &Cluster) -> Result<()> {
    browser.click(&hook("nav-more")).await?;
    browser.click(&hook("nav-roles")).await?;
    browser.click(&format!("{} {}", hook("row"), hook("open-weight"))).await?;
    browser.type_into("#field-weight", "2.5").await?;
    confirm(browser).await?;
    shows(browser, "cell-weight", "2.5").await?;
    let roles = get(&cluster.master("/roles")).await?.expect(200)?;
    ensure!(roles["roles"][0]["weight"] == json!(2.5), "{roles}");
    browser.click(&hook("open-quota")).await?;
    browser.type_into("#field-role", "db").await?;
    browser.type_into("[name=limit-cpus]", "1.5").await?;
    confirm(browser).await?;
    shows(browser, "cell-limit", "1.5").await?;
    browser.keep_screenshot("roles").await.map(drop)
}

async fn page_through_many_roles(browser: &Browser, cluster: &Cluster) -> Result<()> {
    let names = (0..400).map(|n| format!("team-{n:03}")).chain(["a".repeat(200)]);
    let weights = names.map(|role| json!({"role": role, "weight": 7})).collect();
    let reply = send("PUT", &cluster.master("/weights"), &weights).await?;
    ensure!(reply.status == 200, "{}", reply.body);
    browser.go(&cluster.master("/ui/roles?modal=weight&subject=team-399")).await?;
    browser.find("dialog:modal #field-weight:focus").await?;
    ensure!(browser.value("#field-weight").await? == "7", "the weight of a role on another page");
    browser.keys("3").await?;
    confirm(browser).await?;
    let widths =
        "return Math.max(...[...document.querySelectorAll('td.head')].map(it => it.offsetWidth))";
    let widest = browser.script(widths).await?;
    ensure!(widest.as_u64().is_some_and(|it| it < 700), "a long name takes {widest} px");

    browser.type_into(&hook("filter-input"), "team").await?;
    shows(browser, "pager", "1-50 of 400").await?;
    browser.click(&format!("{} a:last-of-type", hook("pager"))).await?;
    shows(browser, "pager", "351-400 of 400").await?;
    browser.find(&format!("{} [aria-current]:focus", hook("pager"))).await?;
    let last = format!("tr:last-child {}", hook("cell-weight"));
    browser.text(&last, |text| text == "3").await.map(drop)
}

async fn confirm(browser: &Browser) -> Result<()> {
    browser.press(Key::Enter).await?;
    browser.gone(&hook("dialog"), TIMEOUT).await
}

async fn shows(browser: &Browser, name: &str, wanted: &str) -> Result<()> {
    browser.text(&hook(name), |text| text.contains(wanted)).await.map(drop)
}
