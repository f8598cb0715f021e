//! A cluster in which everything is wrong at once. The start pages name each cause, and lead to its fix.

use std::time::Duration;

use anyhow::{Context, Result, ensure};
use end2end::{
    balancer::Balancer,
    browser::{Browser, BrowserProfile, hook},
    cluster::Cluster,
    curl::{curl, get, get_from_leader, send},
    registry::Registry,
    small_disk::SmallDisk,
    waiting::until,
};
use serde_json::{Value, json};

const TIMEOUT: Duration = Duration::from_secs(120);
/// What the start page of the applications must say, once its rows are unfolded.
const OF_APPS: [&str; 16] = [
    "/hungry runs out of memory at 32 MiB",
    "/broken exits with status 3",
    "no such table: users",
    "/done ends with status 0",
    "/imageless cannot find its image",
    "/unfetched cannot fetch /nowhere/app.tgz",
    "/sick fails its health check on 1 instance",
    "/slow is starting, and has not passed its health check yet",
    "/huge has no place for 1 instance",
    "It needs 999 CPUs. The most that is free is",
    "It had 1 task. Still short of instances: /stranded.",
    "No other place for /pinned.",
    "The version before it runs. The new one: Exit status 1.",
    "is out of contact",
    "Certificate shop expires in 5 days",
    "More about machines: ",
];
/// The same for that of the cluster.
const OF_MACHINES: [&str; 5] = [
    "It had 1 task. Still short of instances: /stranded.",
    "No other place for /pinned.",
    "% of its disk",
    "Masters in service: 2; the cluster needs 2.",
    "More about applications: ",
];

#[tokio::test]
async fn every_cause_is_read_on_the_start_pages_and_fixed_in_three_clicks() -> Result<()> {
    let mut cluster = Cluster::prepare(3, &[])?;
    cluster.set_steady_masters();
    let disk = SmallDisk::mount(&cluster.data().join("agent-2"), 1_024)?;
    cluster.run().await?;
    let registry = Registry::start().await?;
    let [_, drained, lost] = lose_a_master(&cluster).await?;
    Box::pin(start_what_will_suffer(&cluster)).await?;
    Balancer::start(&cluster, 221, &[]).await?.kill().await?;
    cluster.control("kill", "agent-3").await?;
    Box::pin(start_what_fails(&cluster, &registry)).await?;
    upload_an_old_certificate(&cluster).await?;
    std::fs::write(cluster.data().join("agent-2/filler"), vec![7; 32 << 20])?;
    disk.shrink_to(93)?;

    let desk = BrowserProfile { window: (1440, 900), ..BrowserProfile::ENGLISH };
    Browser::run("attention", desk, async |browser| {
        browser.go(&cluster.master(&format!("/ui/agents/{drained}?modal=drain"))).await?;
        browser.click(&hook("dialog-confirm")).await?;
        shows(browser, &["cannot finish its drain", "% of its disk"]).await?;
        browser.go(&cluster.master("/")).await?;
        browser.mark().await?;
        shows(browser, &OF_MACHINES).await?;
        browser.ensure_not_reloaded().await?;
        let errors = browser.console_errors().await?;
        ensure!(errors.is_empty(), "the browser's console has errors: {errors:?}");
        browser.go(&cluster.marathon("/ui/apps")).await?;
        shows(browser, &OF_APPS).await?;
        browser.keep_screenshot("attention").await?;
        Box::pin(the_lists_begin_on_the_first_screen(browser, &cluster)).await?;
        Box::pin(a_muted_row_leaves_the_page(browser, &cluster)).await?;
        Box::pin(scripts_read_the_same_on_both_ports(&cluster)).await?;
        Box::pin(causes_stand_where_they_belong(browser, &cluster)).await?;
        Box::pin(fix(browser, &cluster, [&drained, &lost])).await
    })
    .await
}

async fn agent_ids(cluster: &Cluster) -> Result<[String; 3]> {
    let agents = get_from_leader(&cluster.master("/slaves")).await?.expect(200)?;
    let id = |number| {
        let mut all = agents["slaves"].as_array().into_iter().flatten();
        let agent = all.find(|it| it["hostname"] == cluster.agent_host(number));
        agent.and_then(|it| Some(it["id"].as_str()?.to_owned())).context("an agent is missing")
    };
    Ok([id(1)?, id(2)?, id(3)?])
}

/// Creates an app that is bound to an agent.
async fn create(cluster: &Cluster, id: &str, agent: u8, more: Value) -> Result<()> {
    let mut app = json!({"id": id, "cmd": "sleep 1000", "cpus": 0.01, "mem": 32, "backoffSeconds": 20,
        "constraints": [["hostname", "IS", cluster.agent_host(agent)]]});
    for (name, value) in more.as_object().into_iter().flatten() {
        app[name] = value.clone();
    }
    send("POST", &cluster.marathon("/v2/apps"), &app).await?.expect(201).map(drop)
}

async fn start_what_will_suffer(cluster: &Cluster) -> Result<()> {
    for (id, agent) in [("/canary", 1), ("/pinned", 2), ("/stranded", 3)] {
        create(cluster, id, agent, json!({})).await?;
    }
    for id in ["canary", "pinned", "stranded"] {
        cluster.settled(id, 1).await?;
    }
    let strategy = json!({"upgrade": {"type": "canary", "steps": [{"share": 0.5}]}});
    send("PUT", &cluster.marathon("/ekiden/v1/strategies/canary"), &strategy).await?.expect(200)?;
    send("PUT", &cluster.marathon("/v2/apps/canary"), &json!({"cmd": "exit 1"}))
        .await?
        .expect(200)?;
    Ok(())
}

async fn start_what_fails(cluster: &Cluster, registry: &Registry) -> Result<()> {
    let check = |grace: u32| {
        json!({"healthChecks": [{"protocol": "HTTP", "path": "/health", "intervalSeconds": 2, "timeoutSeconds": 1,
            "gracePeriodSeconds": grace, "maxConsecutiveFailures": 0}]})
    };
    let image = json!({"type": "DOCKER", "docker": {"image": registry.image("nobody")}});
    for (id, more) in [
        // A command may use 32 MiB more than it asks for, which are meant for its executor.
        (
            "/hungry",
            json!({"cmd": "python3 -c 'import time; held = b\"x\" * (68 << 20); time.sleep(1000)'"}),
        ),
        ("/broken", json!({"cmd": "echo no such table: users >&2; exit 3"})),
        ("/done", json!({"cmd": "echo done"})),
        ("/imageless", json!({"container": image})),
        ("/unfetched", json!({"fetch": [{"uri": "/nowhere/app.tgz"}]})),
        ("/sick", check(0)),
        ("/slow", check(900)),
        ("/huge", json!({"cpus": 999})),
    ] {
        create(cluster, id, 1, more).await?;
    }
    Ok(())
}

async fn upload_an_old_certificate(cluster: &Cluster) -> Result<()> {
    let mut params = rcgen::CertificateParams::new(["shop.test".to_owned()])?;
    let now = std::time::UNIX_EPOCH.elapsed()?;
    params.not_before = rcgen::date_time_ymd(2020, 1, 1);
    params.not_after = rcgen::date_time_ymd(1970, 1, 1) + now + Duration::from_secs(132 * 3_600);
    let key = rcgen::KeyPair::generate()?;
    let file = cluster.data().join("shop.pem");
    std::fs::write(&file, [params.self_signed(&key)?.pem(), key.serialize_pem()].concat())?;
    let url = cluster.marathon("/ekiden/v1/certificates/shop");
    let reply = curl(&["-T", &file.to_string_lossy(), &url]).await?;
    ensure!(reply.json()?["name"] == "shop", "{reply:?}");
    Ok(())
}

/// Kills the third master, and waits until the others have taken over whatever it led. Returns the agents' ids.
async fn lose_a_master(cluster: &Cluster) -> Result<[String; 3]> {
    cluster.control("kill", "master-3").await?;
    until("the other masters lead", TIMEOUT, async || {
        let members = get(&cluster.master("/ekiden/v1/members")).await?.expect(200)?;
        for leads in ["leads_mesos", "leads_marathon"] {
            ensure!([0, 1].iter().any(|at| members["members"][at][leads] == true), "{members}");
        }
        get(&cluster.marathon("/v2/apps")).await?.expect(200)?;
        agent_ids(cluster).await
    })
    .await
}

/// A start page shows only three rows at once, and one line of each.
async fn unfold(browser: &Browser) -> Result<()> {
    let script = "for (const it of document.querySelectorAll('.issues-more, .unfold')) it.open = true; return null";
    browser.script(script).await.map(drop)
}

async fn shows(browser: &Browser, parts: &[&str]) -> Result<()> {
    until("the panel names every cause", TIMEOUT, async || {
        unfold(browser).await?;
        let text = browser.text(&hook("attention"), |_| true).await?;
        let missing = parts.iter().find(|part| !text.contains(*part));
        missing.map_or(Ok(()), |part| Err(anyhow::anyhow!("`{part}` is missing in:\n{text}")))
    })
    .await
}

async fn the_lists_begin_on_the_first_screen(browser: &Browser, cluster: &Cluster) -> Result<()> {
    for (page, table) in
        [(cluster.marathon("/ui/apps"), "table-apps"), (cluster.master("/"), "table-active-tasks")]
    {
        browser.go(&page).await?;
        browser.find(".issues-more").await?;
        let script = format!(
            "return [innerHeight - document.querySelector('{} tbody tr:nth-child(3)').getBoundingClientRect().bottom,
                Math.max(...Array.from(document.querySelectorAll('.attention > .issues > li'), it => it.offsetHeight))]",
            hook(table)
        );
        let [room, tallest]: [f64; 2] = serde_json::from_value(browser.script(&script).await?)?;
        ensure!(room > 0.0, "the third row of {table} ends {} px below the screen", -room);
        ensure!(tallest < 45.0, "a row above {table} is {tallest} px high");
        browser.keep_screenshot(table).await?;
    }
    ensure!(!browser.text(&hook("attention"), |_| true).await?.contains("/hungry"));
    browser.click(&hook("nav-tasks")).await?;
    browser.text("h1", |text| text == "Tasks").await?;
    browser.text(&hook("table-completed-tasks"), |text| text.contains("broken")).await.map(drop)
}

async fn a_muted_row_leaves_the_page(browser: &Browser, cluster: &Cluster) -> Result<()> {
    browser.go(&cluster.marathon("/ui/apps")).await?;
    unfold(browser).await?;
    browser.click(&format!("{} a[href*=alert-mute]", concern("/done"))).await?;
    browser.click(&hook("dialog-confirm")).await?;
    browser.text(&hook("mutes"), |text| text.contains("/done")).await?;
    for page in [cluster.master("/"), cluster.marathon("/ui/apps")] {
        browser.go(&page).await?;
        shows(browser, &["Muted: 1"]).await?;
    }
    browser.gone(&concern("/done"), TIMEOUT).await
}

/// The kind of each concern, by the name of its subject.
async fn kinds(url: &str) -> Result<Vec<(String, String)>> {
    let attention = get(url).await?.expect(200)?;
    ensure!(attention["unanswered"].is_null(), "{attention}");
    let all = attention["concerns"].as_array().into_iter().flatten().map(|it| {
        let subject = &it["subject"];
        let name = ["host", "name", "id"].iter().find_map(|key| subject[key].as_str());
        (
            name.unwrap_or_default().to_owned(),
            it["cause"]["kind"].as_str().unwrap_or_default().to_owned(),
        )
    });
    Ok(all.collect())
}

async fn scripts_read_the_same_on_both_ports(cluster: &Cluster) -> Result<()> {
    let path = "/ekiden/v1/attention";
    until("both ports agree", TIMEOUT, async || {
        let (mesos, marathon) =
            (kinds(&cluster.master(path)).await?, kinds(&cluster.marathon(path)).await?);
        ensure!(
            mesos == marathon && mesos.contains(&(cluster.agent_host(3), "agent_lost".to_owned())),
            "{mesos:?} {marathon:?}"
        );
        Ok(())
    })
    .await?;
    let one = kinds(&cluster.master(&format!("{path}?app=/hungry"))).await?;
    ensure!(one == [("/hungry".to_owned(), "out_of_memory".to_owned())], "{one:?}");
    Ok(())
}

async fn causes_stand_where_they_belong(browser: &Browser, cluster: &Cluster) -> Result<()> {
    browser.go(&cluster.marathon("/ui/apps/pinned")).await?;
    shows(browser, &["cannot finish its drain", "What is left is killed in"]).await?;
    browser.go(&cluster.marathon("/ui/apps/slow")).await?;
    browser.click(&format!("{} .more a", concern("/slow"))).await?;
    browser.find(&hook("task-facts")).await?;
    shows(browser, &["/health on", "Failures count in"]).await?;
    browser.go(&cluster.marathon("/ui/deployments")).await?;
    browser.text(&concern("/sick"), |text| text.contains("fails its health check")).await?;
    browser.go(&cluster.marathon("/ui/apps/stranded/-/timeline")).await?;
    browser
        .text(&hook("timeline"), |text| text.contains("was lost, and the instance with it"))
        .await?;
    Ok(())
}

fn concern(key: &str) -> String {
    format!("[data-concern=\"{key}\"]")
}

async fn fix(browser: &Browser, cluster: &Cluster, [drained, lost]: [&str; 2]) -> Result<()> {
    let (submit, apps, home) =
        (hook("btn-submit-app"), cluster.marathon("/ui/apps"), cluster.master("/"));
    for (page, key, confirm) in [
        (&apps, "/hungry".to_owned(), &submit),
        (&apps, "/huge place".to_owned(), &submit),
        (&home, format!("{drained} drain"), &hook("dialog-confirm")),
        (&home, lost.to_owned(), &hook("dialog-confirm")),
    ] {
        browser.go(page).await?;
        unfold(browser).await?;
        browser.click(&format!("{} {}", concern(&key), hook("fix"))).await?;
        if key == lost {
            // The machine has only just gone silent, so the row leads to its page first.
            browser.click(&hook("open-mark-gone")).await?;
            browser.click("dialog [name=confirmed]").await?;
        }
        browser.click(confirm).await?;
        // The third click: the deployment that is stuck has to give way.
        until("the dialog has closed", TIMEOUT, async || {
            let button = browser.script("return document.querySelector('dialog [type=submit]:enabled')?.textContent ?? null").await?;
            if button.as_str().is_some_and(|text| text.contains("Stop Current")) {
                browser.click(confirm).await?;
            }
            browser.gone("dialog[open]", Duration::from_secs(1)).await
        })
        .await?;
        browser.go(page).await?;
        unfold(browser).await?;
        browser.gone(&concern(&key), TIMEOUT).await?;
    }
    ensure!(cluster.app("hungry").await?["mem"] == 64.0, "the memory was not raised");
    Ok(())
}
