//! Uses the consoles on a follower master while the leader fails.

use std::net::SocketAddr;

use end2end::browser::{Browser, BrowserProfile, hook, row};
use end2end::hosts_file::HostsFile;
use thirtyfour::Key;

use super::*;

#[tokio::test]
async fn a_followers_console_stays_live_and_keeps_form_input_during_a_failover() -> Result<()> {
    let mut cluster = Ensemble::prepare().await?;
    // Each master allows only its own host name in requests.
    let name = |master: usize| format!("m{master}.ekiden.test");
    for master in MASTERS {
        cluster.configure(master, "etc/mesos-master/allowed_hosts", &name(master))?;
    }
    let leader = cluster.start_all("mesos").await?.marathon;
    let (follower, gate) = (next(leader), cluster.machine(0).path("healthy"));
    let mut app = sleeper(2);
    let command = json!({"value": format!("test -e {}", gate.display())});
    app["healthChecks"] = json!([{"protocol": "COMMAND", "command": command, "delaySeconds": 0, "intervalSeconds": 2, "timeoutSeconds": 1}]);
    put(follower, "web", &app).await?;
    let status = |app| format!("{} {}", row(app), hook("app-status"));
    let ip = address(follower, 8080).parse::<SocketAddr>()?.ip();
    let hosts = HostsFile::new(&[(name(follower).as_str(), ip)])?;
    Browser::run_with_hosts("failover", BrowserProfile::ENGLISH, Some(&hosts), async |browser| {
        browser.go(&format!("http://{}:8080/ui/apps", name(follower))).await?;
        browser.attribute(&hook("live-dot"), "class", "live", TIMEOUT).await?;
        browser.attribute(&status("/web"), "data-status", "deploying", TIMEOUT).await?;
        browser.gone(&hook("masters"), TIMEOUT).await?;
        browser.mark().await?;
        browser.click(&hook("btn-create-app")).await?;
        browser.type_into(&hook("field-appId"), "typed").await?;

        browser.causes(503, "/ui/api/").await?;
        cluster.inject(Fault::Pause, leader).await?;
        // After a slow failover, the first notification says that the page has reconnected.
        browser.text(".toasts", |text| text.contains("Another master has taken over")).await?;
        fs::write(&gate, "")?;
        browser.type_into(&hook("field-cmd"), "sleep 1000").await?;
        browser.press(Key::Control + Key::Enter).await?;
        browser.text("h1", |name| name == "typed").await?;
        browser.click(&hook("nav-apps")).await?;
        for app in ["/web", "/typed"] {
            browser.attribute(&status(app), "data-status", "running", TIMEOUT).await?;
        }
        browser
            .text(&hook("masters"), |text| text.contains("2 / 3") && text.contains("Unreachable"))
            .await?;
        browser.keep_screenshot("failover").await?;
        browser.ensure_not_reloaded().await
    })
    .await?;
    a_phone_shows_the_loss_of_the_mesos_leader(&mut cluster).await
}

async fn a_phone_shows_the_loss_of_the_mesos_leader(cluster: &mut Ensemble) -> Result<()> {
    let leader = cluster.heal().await?.mesos;
    Browser::run(
        "failover-on-a-phone",
        BrowserProfile { window: (390, 844), ..BrowserProfile::CHINESE_DARK },
        async |browser| {
            browser.go(&format!("http://{}/", address(next(leader), 5050))).await?;
            browser.attribute(&hook("live-dot"), "class", "live", TIMEOUT).await?;
            browser.mark().await?;
            browser.causes(503, "/ui/api/").await?;
            cluster.inject(Fault::Kill, leader).await?;
            browser
                .text(&hook("masters"), |text| text.contains("2 / 3") && text.contains("失联"))
                .await?;
            let width = browser.script("return document.documentElement.scrollWidth").await?;
            ensure!(width == 390, "the page is {width} pixels wide");
            browser.keep_screenshot("failover-on-a-phone").await?;
            browser.ensure_not_reloaded().await
        },
    )
    .await
}

#[tokio::test]
async fn a_tab_leaves_a_silent_master_and_explains_a_lost_quorum() -> Result<()> {
    let mut cluster = Ensemble::prepare().await?;
    let first = cluster.start_all("mesos").await?.mesos;
    Browser::run("outage", BrowserProfile::ENGLISH, async |browser| {
        browser.go(&format!("http://{}/", address(first % 3 + 1, 5050))).await?;
        browser.text(&hook("leader-strip"), |text| text.contains("does not lead")).await?;
        browser.go(&format!("http://{}/?q=kept", address(first, 5050))).await?;
        browser.attribute(&hook("live-dot"), "class", "live", TIMEOUT).await?;
        // The page moves on by itself, so it records the notice, and hands it over in the window's name.
        let record = "new MutationObserver(() => {
            const notice = document.querySelector('[data-testid=no-answer]');
            if (notice) window.name = notice.textContent + getComputedStyle(document.querySelector('.shell')).filter;
        }).observe(document.body, {subtree: true, childList: true}); return null";
        browser.script(record).await?;
        browser.causes(503, "/ui/").await?;
        // Like a machine that has died, a suspended process closes no connection.
        cluster.inject(Fault::Pause, first).await?;
        let survivor = until("the page has moved", TIMEOUT, async || {
            let here = browser.script("return location.href").await?;
            let is_there = |master: &usize| here == format!("http://{}/?q=kept", address(*master, 5050));
            MASTERS.into_iter().filter(|master| *master != first).find(is_there).with_context(|| here.to_string())
        })
        .await?;
        let notice = browser.script("return window.name").await?.to_string();
        ensure!(["does not answer", " s old", "grayscale"].iter().all(|it| notice.contains(it)), "{notice}");
        browser.text(&hook("masters"), |text| text.contains("2 / 3")).await?;

        cluster.inject(Fault::Kill, 6 - first - survivor).await?;
        let explains = |text: &str| {
            text.contains("1 of 3 masters runs, 2 are needed") && text.matches("Does not answer").count() == 2
        };
        browser.text(&hook("no-quorum"), explains).await?;
        browser.keep_screenshot("no-quorum").await?;
        browser.go(&format!("http://{}/ui/apps", address(survivor, 8080))).await?;
        browser.text(&hook("no-quorum"), explains).await?;
        browser.text(&hook("live-dot"), |text| text == "No quorum").await?;
        browser.mark().await?;
        let record = "new MutationObserver(() => window.told ||= document.body.textContent.includes('Reconnected.'))
            .observe(document.body, {subtree: true, childList: true}); return null";
        browser.script(record).await?;
        cluster.heal().await?;
        browser.gone(&hook("no-quorum"), TIMEOUT).await?;
        ensure!(browser.script("return window.told").await? == true, "the end of the outage was not announced");

        // A dialog covers the page's notice, and keeps the page from moving.
        browser.click(&hook("btn-create-app")).await?;
        browser.find(&hook("dialog")).await?;
        cluster.inject(Fault::Pause, survivor).await?;
        browser.find(&format!("{} {}", hook("dialog"), hook("no-answer"))).await?;
        browser.ensure_not_reloaded().await
    })
    .await
}
