//! `cargo xtask pictures`: takes the README's screenshots of a cluster that runs a small shop. It needs a quarter of an hour,
//! because the charts show real requests. `cargo xtask pictures tutorial` takes those of the tutorial.

#![expect(clippy::print_stdout, reason = "a command-line tool prints to stdout")]

mod tutorial;

use std::{env, fs, path::Path, time::Duration};

use anyhow::{Context as _, Result, bail, ensure};
use end2end::{
    balancer::Balancer,
    browser::{Browser, BrowserProfile, hook},
    cluster::Cluster,
    curl::{curl, send},
    waiting::until,
};
use serde_json::{Value, json};

/// Size limit of a screenshot in the repository.
const MAX_BYTES: u64 = 200 * 1024;
const TIMEOUT: Duration = Duration::from_secs(120);
const LIGHT: BrowserProfile = BrowserProfile { window: (1280, 900), ..BrowserProfile::ENGLISH };

// The browser's client enters the network namespace of the tutorial's host together with this one thread.
#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<()> {
    match &Vec::from_iter(env::args().skip(1))[..] {
        [] => Box::pin(take_those_of_the_readme()).await,
        [only] if only == "tutorial" => Box::pin(tutorial::take_all()).await,
        other => bail!("expected `tutorial` or no argument, got `{}`", other.join(" ")),
    }
}

async fn take_those_of_the_readme() -> Result<()> {
    let mut cluster = Cluster::prepare(3, &["--containerizers=mesos"])?;
    cluster.set("MESOS_RESOURCES", "cpus:2;mem:2048");
    cluster.run().await?;
    let balancer = Balancer::start(&cluster, 221, &[]).await?;
    let shop = balancer.url(10_080, "/");
    let agent = open_shop(&cluster).await?;
    visit(&shop, 10).await?;
    let canary =
        json!({"upgrade": {"type": "canary", "steps": [{"share": 0.25, "wait_seconds": null}]}});
    send("PUT", &cluster.marathon("/ekiden/v1/strategies/shop/web"), &canary).await?.expect(200)?;
    send("PUT", &cluster.marathon("/v2/apps/shop/web"), &json!({"env": {"RELEASE": "2.1"}}))
        .await?
        .expect(200)?;
    visit(&shop, 4).await?;
    take("overview", LIGHT, &cluster.marathon("/ui/apps/shop/web"), &hook("rollout")).await?;

    let map = cluster.master(&format!("/ui/agents/map?without={agent}"));
    take("placement-in-chinese", BrowserProfile::CHINESE_DARK, &map, &hook("verdict")).await?;

    cause_trouble(&cluster).await?;
    take("attention", LIGHT, &cluster.marathon("/ui/apps"), &hook("attention")).await
}

async fn post(cluster: &Cluster, app: Value) -> Result<()> {
    send("POST", &cluster.marathon("/v2/apps"), &app).await?.expect(201).map(drop)
}

/// Returns the id of the agent that has the database.
async fn open_shop(cluster: &Cluster) -> Result<String> {
    let web = json!({"id": "/shop/web", "instances": 3, "cpus": 0.1, "mem": 32, "env": {"RELEASE": "2.0"},
        "cmd": "exec /usr/bin/python3 -m http.server --bind $HOST $PORT0",
        "portDefinitions": [{"port": 10_080}], "healthChecks": [{"protocol": "HTTP", "intervalSeconds": 5}]});
    post(cluster, web).await?;
    let (spread, anywhere) = (json!([["hostname", "UNIQUE"]]), json!([]));
    for (id, instances, mem, constraints) in [
        ("shop/cache", 3, 256, &spread),
        ("shop/search", 2, 512, &spread),
        ("shop/orders", 4, 192, &anywhere),
        ("shop/db", 1, 448, &anywhere),
    ] {
        let app = json!({"id": id, "instances": instances, "cpus": 0.2, "mem": mem, "constraints": constraints,
            "cmd": "exec sleep 9999"});
        post(cluster, app).await?;
        cluster.settled(id, instances).await?;
    }
    cluster.settled("shop/web", 3).await?;
    let db = cluster.app("shop/db").await?;
    Ok(db["tasks"][0]["slaveId"].as_str().context("the database has no agent")?.to_owned())
}

/// Sends requests at a rate that rises and falls.
async fn visit(url: &str, minutes: u32) -> Result<()> {
    let mut seconds = tokio::time::interval(Duration::from_secs(1));
    for second in 0..60 * minutes {
        seconds.tick().await;
        let rate = 40 + (second % 400).abs_diff(200);
        curl(&[&format!("{url}?item=[1-{rate}]")]).await?;
    }
    Ok(())
}

async fn cause_trouble(cluster: &Cluster) -> Result<()> {
    let hungry = "exec /usr/bin/python3 -c 'pixels = b\"x\" * 2**28'";
    post(cluster, json!({"id": "/shop/thumbnails", "cpus": 0.1, "mem": 64, "cmd": hungry})).await?;
    post(cluster, json!({"id": "/reports", "cpus": 64, "cmd": "exec sleep 9999"})).await?;
    until("both apps need attention", TIMEOUT, async || {
        let causes = curl(&[&cluster.master("/ekiden/v1/attention")]).await?.body;
        ensure!(causes.contains("out_of_memory") && causes.contains("no_place"), "{causes}");
        Ok(())
    })
    .await
}

async fn take(name: &str, profile: BrowserProfile, url: &str, css: &str) -> Result<()> {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("evidence");
    fs::create_dir_all(&folder)?;
    let file = folder.join(format!("{name}.png"));
    Browser::run(name, profile, async |browser| {
        browser.go(url).await?;
        browser.find(css).await?;
        browser.picture(&file).await
    })
    .await?;
    let bytes = fs::metadata(&file)?.len();
    ensure!(
        bytes <= MAX_BYTES,
        "{} has {bytes} bytes, more than the limit of {MAX_BYTES}",
        file.display()
    );
    println!("{} ({} KiB)", file.display(), bytes / 1024);
    Ok(())
}
