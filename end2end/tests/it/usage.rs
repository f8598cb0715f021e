//! Tasks that burn a known share of a CPU and hold a known amount of memory, and the charts that show it.

use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use end2end::{
    browser::{Browser, BrowserProfile, hook},
    cluster::Cluster,
    curl::{get, send},
    waiting::until,
};
use serde_json::{Value, json};
use thirtyfour::Key;

const TIMEOUT: Duration = Duration::from_secs(150);
/// Holds 40 MiB in a pipe that nobody reads, writes 3 MiB, and spins up to its limit.
const LOAD: &str = "dd if=/dev/zero bs=40M count=1 | sleep 9999 & \
    dd if=/dev/urandom of=$MESOS_SANDBOX/data bs=1M count=3; while :; do :; done";

#[tokio::test]
async fn charts_agree_with_known_loads_and_survive_a_failover() -> Result<()> {
    let mut cluster = Cluster::prepare(1, &[])?;
    cluster.set_steady_masters();
    cluster.run().await?;
    let docker =
        json!({"type": "DOCKER", "docker": {"image": "docker.io/busybox", "network": "BRIDGE"}});
    for (id, container) in [("command", Value::Null), ("docker", docker)] {
        let app = json!({"id": id, "cmd": LOAD, "cpus": 0.05, "mem": 128, "resourceLimits": {"cpus": 0.05},
            "container": container});
        send("POST", &cluster.marathon("/v2/apps"), &app).await?.expect(201)?;
    }
    // A command may use a tenth of a CPU more than it asks for, which is meant for its executor.
    measures(&cluster.marathon("/ui/api/v1/use?app=/command"), 0.15, 1.0).await?;
    let docker = cluster.marathon("/ui/api/v1/use?app=/docker");
    let charts = measures(&docker, 0.05, 1.0).await?;
    ensure!(charts["received"]["now"].is_number() && charts["marks"][0]["count"] == 1, "{charts}");
    measures(&cluster.master("/ui/api/v1/use"), 0.2, 2.0).await?;
    Browser::run("usage", BrowserProfile::ENGLISH, async |browser| {
        Box::pin(read(browser, &cluster)).await
    })
    .await?;
    Box::pin(survive_the_leader(&cluster)).await
}

/// Waits until the present figures are those of so many tasks with [`LOAD`].
async fn measures(url: &str, cpus: f64, tasks: f64) -> Result<Value> {
    until(&format!("{url} shows the load"), TIMEOUT, async || {
        let charts = get(url).await?.expect(200)?;
        for (name, range) in [
            ("cpus", 0.85 * cpus..1.1 * cpus),
            ("mem", 40.0 * tasks..50.0 * tasks),
            ("disk", 3.0 * tasks..3.2 * tasks),
        ] {
            let now = &charts[name]["now"];
            ensure!(
                now.as_f64().is_some_and(|now| range.contains(&now)),
                "`{name}` is {now}, not in {range:?}"
            );
        }
        Ok(charts)
    })
    .await
}

async fn read(browser: &Browser, cluster: &Cluster) -> Result<()> {
    let memory = format!("{} {}", hook("use-memory"), hook("readings"));
    let is_load = |text: &str| text.starts_with("Used 4") && text.ends_with(" MiB");
    browser.go(&cluster.marathon("/ui/apps")).await?;
    browser.mark().await?;
    browser.click(&format!("{} a", hook("head-used"))).await?;
    browser.attribute(&hook("head-used"), "aria-sort", "descending", TIMEOUT).await?;
    browser.text(&hook("cell-used"), |text| text.starts_with("0.1")).await?;
    browser.click("a.name[title='/docker']").await?;
    browser.text(&memory, is_load).await?;
    browser
        .press_in(&format!("{} [role=slider]", hook("use-cpu")), &char::from(Key::Home).to_string())
        .await?;
    browser.text(&memory, |text| text == "Used -").await?;
    browser.press(Key::End).await?;
    let moment = browser.text(&hook("moment"), |text| !text.is_empty()).await?;
    let moved = format!("{} [role=slider]:not([aria-valuenow='239'])", hook("use-cpu"));
    until("the curves move on", TIMEOUT, async || browser.find(&moved).await).await?;
    browser
        .text(&hook("moment"), |text| text == moment)
        .await
        .context("the cursor has left its moment")?;
    browser.press(Key::Escape).await?;
    browser.text(&memory, is_load).await?;
    browser.click(&hook("use-week")).await?;
    browser.attribute(&hook("use"), "data-period", "week", TIMEOUT).await?;
    // The pointer goes to the middle of the week.
    browser.click(&format!("{} [role=slider]", hook("use-disk"))).await?;
    browser.text(&memory, |text| text == "Used -").await?;
    browser.click(&format!("{} a", hook("mark"))).await?;
    browser.attribute(&hook("tab-history"), "aria-current", "page", TIMEOUT).await?;
    browser.ensure_not_reloaded().await?;
    let errors = browser.console_errors().await?;
    ensure!(errors.is_empty(), "the browser's console has errors: {errors:?}");
    Ok(())
}

/// The values of a chart with their times.
fn memory(charts: &Value) -> Vec<(u64, Value)> {
    let times = (0..).map(|step| charts["start_ms"].as_u64().unwrap_or(0) + step * 15_000);
    let values = charts["mem"]["high"].as_array().into_iter().flatten().cloned();
    times.zip(values).filter(|(_, value)| !value.is_null()).collect()
}

async fn survive_the_leader(cluster: &Cluster) -> Result<()> {
    let members = get(&cluster.master("/ekiden/v1/members")).await?.expect(200)?;
    let leader = (1..=3).find(|at| members["members"][usize::from(at - 1)]["leads_mesos"] == true);
    let leader: u8 = leader.context("no master leads")?;
    let url = format!("http://{}:5050/ui/api/v1/use", cluster.network().address(leader % 3 + 1));
    let mut before = memory(&get(&url).await?.expect(200)?);
    // The others copy once a second, so they may lack the latest value.
    let (latest, _) = before.pop().context("there are no values")?;
    ensure!(!before.is_empty(), "there is only one value");
    cluster.control("kill", &format!("master-{leader}")).await?;
    until("the new leader has the old values, and adds its own", TIMEOUT, async || {
        let after = memory(&get(&url).await?.expect(200)?);
        ensure!(after.starts_with(&before), "{before:?} became {after:?}");
        ensure!(after.last().is_some_and(|(at, _)| *at > latest), "{after:?}");
        Ok(())
    })
    .await
}
