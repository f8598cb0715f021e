//! An app is told in the Scale dialog to scale itself, follows the requests through a balancer, and says why.

use std::time::Duration;

use anyhow::{Context, Result, ensure};
use end2end::{
    balancer::Balancer,
    browser::{Browser, BrowserProfile, hook},
    cluster::{Cluster, program},
    crowd::Crowd,
    curl::send,
    waiting::until,
};
use tokio::process::Command;

const TIMEOUT: Duration = Duration::from_secs(60);

#[tokio::test]
async fn an_app_follows_its_requests_without_a_version_or_a_failed_request() -> Result<()> {
    let cluster = Cluster::start_with(1, &["--containerizers=mesos"]).await?;
    send("POST", &cluster.marathon("/v2/apps"), &Crowd::app()).await?.expect(201)?;
    let (balancer, _) =
        tokio::try_join!(Balancer::start(&cluster, 100, &[]), cluster.settled("web", 1))?;
    let phone = BrowserProfile { window: (390, 900), ..BrowserProfile::ENGLISH };
    Browser::run("autoscale", phone, async |browser| {
        set_in_the_dialog(&cluster, browser).await?;
        Box::pin(rise_and_fall(&cluster, &balancer)).await.with_context(|| balancer.log())?;
        browser.go(&cluster.marathon("/ui/apps/web/-/history")).await?;
        browser.text(&hook("scaling"), |text| text.contains("Scaled down from")).await?;
        let errors = browser.console_errors().await?;
        ensure!(errors.is_empty(), "the browser's console has errors: {errors:?}");
        Ok(())
    })
    .await?;
    for (command, wanted) in [
        ("history /web", "requests in flight; the target is 10."),
        ("scale /web --max 4", ""),
        ("status /web", "by itself: 1 to 4 instances, at 10 requests in flight each"),
    ] {
        let mut ekiden = Command::new(program()?);
        ekiden.arg("app").args(command.split(' ')).env_clear();
        let output = ekiden.env("EKIDEN_URL", cluster.marathon("")).output().await?;
        let is_shown = String::from_utf8_lossy(&output.stdout).contains(wanted);
        ensure!(output.status.success() && is_shown, "{command}: {output:?}");
    }
    Ok(())
}

async fn set_in_the_dialog(cluster: &Cluster, browser: &Browser) -> Result<()> {
    browser.go(&cluster.marathon("/ui/apps/web?modal=scale")).await?;
    browser.click(&hook("scale-automatic")).await?;
    browser.choose(&hook("scale-metric"), "requestsInFlight").await?;
    for (name, text) in [("max", "3"), ("target", "10"), ("scaleDownAfterSeconds", "3")] {
        browser.type_into(&hook(&format!("scale-{name}")), text).await?;
    }
    browser.keep_screenshot("autoscale-dialog-phone").await?;
    browser.click(&hook("dialog-confirm")).await?;
    browser.text(&hook("autoscale"), |text| text == "Scales itself").await.map(drop)
}

async fn rise_and_fall(cluster: &Cluster, balancer: &Balancer) -> Result<()> {
    let (crowd, first) = (Crowd::new(balancer), cluster.settled("web", 1).await?);
    until("the balancer serves the app", TIMEOUT, async || crowd.is_served().await).await?;
    let follows = async |clients: usize, instances: u64| {
        crowd.resize(clients);
        until(&format!("{instances} instances serve {clients} clients"), TIMEOUT, async || {
            let app = cluster.app("web").await?;
            let counts = ["instances", "tasksRunning", "tasksHealthy"].map(|it| &app[it]);
            ensure!(counts == [instances; 3], "wanted, running and healthy are {counts:?}");
            Ok(app)
        })
        .await
    };
    let last = crowd
        .during(async {
            follows(30, 3).await?;
            follows(6, 1).await
        })
        .await?;
    let (count, failures) = crowd.tally();
    ensure!(count > 30 && failures.is_empty(), "of {count} requests, these failed: {failures:?}");
    ensure!(last["version"] == first["version"], "a step has made a version: {last}");
    Ok(())
}
