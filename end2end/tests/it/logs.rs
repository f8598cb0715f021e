//! Reads, follows, searches and downloads the lines of an app that goes from commands to containers, while an agent hangs.

use std::path::Path;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use end2end::{
    browser::{Browser, BrowserProfile, hook},
    cluster::Cluster,
    curl::{delete, get, send},
    waiting::until,
};
use serde_json::{Value, json};
use tokio::process::Command;

const TIMEOUT: Duration = Duration::from_secs(60);
const API: &str = "/ekiden/v1/logs?app=/shop/web";
const TAB: &str = "/ui/apps/shop/web/-/logs";
const LINES: &str = "[data-testid='log-lines']";

#[tokio::test]
async fn the_lines_of_all_instances_are_merged_followed_searched_linked_and_downloaded()
-> Result<()> {
    let mut cluster = Cluster::prepare(2, &[])?;
    // The agent that hangs must not be given up meanwhile.
    cluster.set("MESOS_MAX_AGENT_PING_TIMEOUTS", "100");
    cluster.set("MESOS_CONTAINER_LOGGER_MAX_STDOUT_SIZE", "16KB");
    cluster.run().await?;
    let app = json!({"id": "/shop/web", "instances": 2, "cpus": 0.1, "mem": 32, "constraints": [["hostname", "UNIQUE"]],
        "upgradeStrategy": {"minimumHealthCapacity": 0, "maximumOverCapacity": 0},
        "cmd": r"seq 150; printf '\033[31mERROR\033[0m <b>结账</b> failed\n' >&2; exec sleep 9999"});
    send("POST", &cluster.marathon("/v2/apps"), &app).await?.expect(201)?;
    let followed = cluster.data().join("followed");
    let mut follower = Command::new("curl")
        .args(["-sSfN", &cluster.marathon(&format!("{API}&follow=true&since=1h"))])
        .stdout(std::fs::File::create(&followed)?)
        .kill_on_drop(true)
        .spawn()?;
    cluster.settled("shop/web", 2).await?;
    Browser::run("logs", BrowserProfile::ENGLISH, async |browser| {
        Box::pin(follow_an_upgrade(browser, &cluster)).await?;
        Box::pin(search_and_link(browser)).await?;
        Box::pin(outlast_an_agent(browser, &cluster, &followed)).await?;
        browser.ensure_not_reloaded().await?;
        let errors = browser.console_errors().await?;
        ensure!(errors.is_empty(), "the browser's console has errors: {errors:?}");
        Ok(())
    })
    .await?;
    let phone =
        BrowserProfile { has_scripts: false, window: (390, 844), ..BrowserProfile::CHINESE_DARK };
    Browser::run("logs-phone", phone, async |browser| {
        Box::pin(read_without_scripts(browser, &cluster)).await
    })
    .await?;

    delete(&cluster.marathon("/v2/apps/shop/web")).await?.expect(200)?;
    ensure!(tokio::time::timeout(TIMEOUT, follower.wait()).await??.success(), "the stream broke");
    every_line_came_once(&std::fs::read_to_string(followed)?)
}

async fn follow_an_upgrade(browser: &Browser, cluster: &Cluster) -> Result<()> {
    browser.go(&cluster.marathon(TAB)).await?;
    browser.mark().await?;
    browser.long_text(LINES, "ERROR <b>结账</b> failed").await?;
    // The first 5,000 lines fill more than one file.
    let update = json!({"cmd": "seq 5000; n=5000; while sleep 0.2; do n=$((n+1)); echo $n; done",
        "container": {"type": "DOCKER", "docker": {"image": "docker.io/busybox", "network": "HOST"}}});
    send("PUT", &cluster.marathon("/v2/apps/shop/web"), &update).await?.expect(200)?;
    cluster.settled("shop/web", 2).await?;
    browser
        .text(&format!("{LINES} li:last-child samp"), |text| text.parse().unwrap_or(0) > 5_000)
        .await?;
    browser.text(&hook("log-tasks"), |text| text.matches("Killed").count() == 2).await?;
    browser.keep_screenshot("logs-following").await?;
    browser.script(&format!("document.querySelector(\"{LINES}\").scrollTop = -500")).await?;
    browser.text(&hook("logs-state"), |text| text == "Not following.").await.map(drop)
}

async fn search_and_link(browser: &Browser) -> Result<()> {
    let finds = async |count| browser.text(&hook("logs-count"), |text| text == count).await;
    browser.type_into(&hook("filter-input"), "error <b>结账").await?;
    finds("2 lines").await?;
    browser.keep_screenshot("logs-search").await?;
    browser.click(&hook("logs-download")).await?;
    browser
        .download(|text| text.matches(" stderr ERROR <b>结账</b> failed\n").count() == 2)
        .await?;
    browser.click(&hook("logs-period")).await?;
    browser.click(&hook("since-deployment")).await?;
    finds("0 lines").await?;
    browser.click(&format!("{} a", hook("empty"))).await?;
    finds("2 lines").await?;
    browser.press_in(&format!("{} > :last-child .facet", hook("log-tasks")), " ").await?;
    finds("1 line").await?;
    browser.click(&format!("{LINES} a.when")).await?;
    is_in_view(browser, LINES, "li.at.e").await?;
    browser.long_text(LINES, "stdout\n99").await?;
    browser.keep_screenshot("logs-link").await?;
    browser.type_into(&hook("filter-input"), "149").await?;
    finds("1 line").await?;
    browser.press(thirtyfour::Key::Escape).await?;
    browser.long_text(LINES, "stdout\n99").await?;
    browser.click(&hook("tab-overview")).await?;
    browser.click(&format!("{} .panel-head a", hook("last-lines"))).await?;
    browser.text(&hook("logs-state"), |text| text.starts_with("Following")).await.map(drop)
}

async fn outlast_an_agent(browser: &Browser, cluster: &Cluster, followed: &Path) -> Result<()> {
    let (host, other) = (cluster.agent_host(2), cluster.agent_host(1));
    let is_agent = |pid: &u32| {
        std::fs::read_to_string(format!("/proc/{pid}/cmdline")).is_ok_and(|it| it.contains(&host))
    };
    let pid = cluster.nodes()?.into_iter().find(is_agent).context("the agent has no process")?;
    let signal =
        async |name: &str| Command::new("kill").args([name, &pid.to_string()]).status().await;
    signal("-STOP").await?;
    let named = async {
        browser.text(&hook("logs-unanswered"), |text| text.contains(&host)).await?;
        browser.keep_screenshot("logs-unanswered").await?;
        until("only the other agent's lines come", TIMEOUT, async || {
            let page = get(&cluster.marathon(&format!("{API}&since=2s"))).await?.expect(200)?;
            ensure!(
                page["unanswered"][0]["host"] == host && page["lines"][0]["host"] == other,
                "{page}"
            );
            let stream = std::fs::read_to_string(followed)?;
            let last: Vec<_> = stream.lines().rev().take(6).collect();
            ensure!(
                stream.contains("event: unanswered"),
                "the stream names no agent, and ends in {last:?}"
            );
            Ok(())
        })
        .await?;
        let partial = cluster.manage(&["logs", "/shop/web", "--tail=1"]).await;
        let error = partial.err().context("`logs` succeeds although an agent has not answered")?;
        ensure!(error.to_string().contains("lines of /shop/web are missing"), "{error}");
        Ok(())
    };
    let read = async {
        named.await?;
        // WebDriver cannot scroll up in a list that is laid out from the bottom.
        browser.script(&format!("document.querySelector(`{}`).click()", hook("older"))).await?;
        browser.find("a.when:focus").await?.id().await?.context("the line has no id")
    };
    let read = read.await;
    signal("-CONT").await?;
    browser.gone(&hook("logs-unanswered"), TIMEOUT).await?;
    is_in_view(browser, LINES, &format!("#{}", read?))
        .await
        .context("the reader has lost their place")
}

async fn read_without_scripts(browser: &Browser, cluster: &Cluster) -> Result<()> {
    let line = until("the search has found its line", TIMEOUT, async || {
        let mut page =
            get(&cluster.marathon(&format!("{API}&q=4321&limit=1"))).await?.expect(200)?;
        Ok(serde_json::from_value::<wire::logs::Line>(page["lines"][0].take())?)
    })
    .await?;
    browser.go(&cluster.marathon(&format!("{TAB}?line={}", line.id))).await?;
    browser.text_by_reloading("li.at samp", |text| text == "4321").await?;
    is_in_view(browser, LINES, "li.at").await?;
    browser.go(&cluster.marathon(TAB)).await?;
    browser.find_by_reloading(&format!("{LINES} samp")).await?;
    is_in_view(browser, LINES, "li:last-child").await?;
    browser.keep_screenshot("logs-phone").await?;
    let width = browser.script("return document.documentElement.scrollWidth").await?;
    ensure!(width == 390, "the page is {width} pixels wide");
    browser.go(&cluster.marathon(&format!("/ui/tasks/{}/files/stdout", line.task))).await?;
    browser.find_by_reloading(".crumbs a[href='/ui/apps/shop/web']").await?;
    is_in_view(browser, ".log .lines", "p:last-of-type").await
}

async fn is_in_view(browser: &Browser, frame: &str, line: &str) -> Result<()> {
    let script = format!(
        "const [frame, line] = [`{frame}`, `{frame} {line}`].map(css => document.querySelector(css).getBoundingClientRect());
         return line.bottom > frame.top && line.top < frame.bottom;"
    );
    until(&format!("`{line}` is in view"), TIMEOUT, async || {
        ensure!(browser.script(&script).await? == true, "it is scrolled away");
        Ok(())
    })
    .await
}

/// Each of the four tasks counts from 1.
fn every_line_came_once(stream: &str) -> Result<()> {
    let mut counts = std::collections::BTreeMap::<String, u64>::new();
    for data in stream.lines().filter_map(|line| line.strip_prefix("data: ")) {
        let line: Value = serde_json::from_str(data)?;
        if line["stream"] == "stdout" {
            let count = counts.entry(line["task"].to_string()).or_default();
            *count += 1;
            ensure!(line["text"].as_str() == Some(&count.to_string()), "expected {count}: {line}");
        }
    }
    let mut counts: Vec<_> = counts.into_values().collect();
    counts.sort_unstable();
    ensure!(matches!(counts[..], [150, 150, (5_001..), (5_001..)]), "{counts:?}");
    Ok(())
}
