//! Tests the cluster console's ZooKeeper page with znodes created by a real client.

use std::time::Duration;

use anyhow::{Context, Result, ensure};
use end2end::{
    browser::{Browser, BrowserProfile, hook, row},
    waiting::until,
    zookeeper::{Kind, Servers},
};
use thirtyfour::Key;
use zookeeper_client::{Acls, Client, CreateMode};

const TIMEOUT: Duration = Duration::from_secs(60);
const ODD_NAME: &str = "a b+%2F 100%?#&配置<img src=x>";

#[tokio::test]
async fn a_tree_with_100_000_children_can_be_browsed() -> Result<()> {
    let servers = Servers::start(Kind::Ekiden, 1, &[]).await?;
    let address = servers.address(0);
    let client =
        Client::connector().with_session_timeout(TIMEOUT).connect(&address.to_string()).await?;
    fill(&client).await?;
    let page = format!("http://{}:5050/ui/zookeeper", address.ip());
    Browser::run("zookeeper", BrowserProfile::ENGLISH, async |browser| {
        page_and_filter(browser, &page).await.context("many children")?;
        follow_an_ephemeral(browser, &page, &client).await.context("an ephemeral node")?;
        let errors = browser.console_errors().await?;
        ensure!(errors.is_empty(), "the browser reported {errors:?}");
        keep_screenshots(browser, &page, "desktop").await
    })
    .await?;
    let phone =
        BrowserProfile { has_scripts: false, window: (390, 1400), ..BrowserProfile::ENGLISH };
    Browser::run("zookeeper-without-scripts", phone, async |browser| {
        use_the_forms(browser, &page).await?;
        keep_screenshots(browser, &page, "narrow").await
    })
    .await
}

async fn fill(client: &Client) -> Result<()> {
    let open = CreateMode::Persistent.with_acls(Acls::anyone_all());
    client.create("/jobs", r#"{"queue": "订单", "workers": 8}"#.as_bytes(), &open).await?;
    for first in (0..100_000).step_by(1_000) {
        let mut multi = client.new_multi_writer();
        for number in first..first + 1_000 {
            multi.add_create(&format!("/jobs/job-{number:05}"), b"", &open)?;
        }
        multi.commit().await?;
    }
    client.create("/locks", b"", &CreateMode::Container.with_acls(Acls::anyone_all())).await?;
    client.auth("digest", b"ann:password").await?;
    let private = CreateMode::Persistent.with_acls(Acls::creator_all());
    client.create("/private", b"secret", &private.with_ttl(Duration::from_secs(3_600))).await?;
    Ok(())
}

async fn shows(browser: &Browser, name: &str, wanted: &str) -> Result<()> {
    browser.text(&hook(name), |text| text.contains(wanted)).await.map(drop)
}

async fn open_live(browser: &Browser, url: &str) -> Result<()> {
    browser.go(url).await?;
    shows(browser, "live-dot", "Live").await?;
    browser.mark().await
}

async fn page_and_filter(browser: &Browser, page: &str) -> Result<()> {
    open_live(browser, page).await?;
    browser.click(&hook("nav-more")).await?;
    browser.attribute(&hook("nav-zookeeper"), "aria-current", "page", TIMEOUT).await?;
    browser.click(&hook("nav-more")).await?;
    browser.click(&format!("{} a", row("/jobs"))).await?;
    shows(browser, "pager", "1-50 of 100,000").await?;
    browser.click(&format!("{} a:last-of-type", hook("pager"))).await?;
    browser.find(&row("/jobs/job-99999")).await?;
    browser.press("/").await?;
    browser.press("JOB-5432").await?;
    browser.text(&hook("pager"), |text| text == "1-10 of 10").await?;
    browser.find(&row("/jobs/job-54321")).await?;
    browser.ensure_not_reloaded().await
}

async fn follow_an_ephemeral(browser: &Browser, page: &str, client: &Client) -> Result<()> {
    open_live(browser, &format!("{page}?path=/locks")).await?;
    shows(browser, "znode-kind", "Container").await?;
    let path = format!("/locks/{ODD_NAME}");
    client
        .create(&path, b"<b>mine</b>", &CreateMode::Ephemeral.with_acls(Acls::anyone_all()))
        .await?;
    browser.click(&format!("{} a", row(&path))).await?;
    browser.text("h1", |text| text == ODD_NAME).await?;
    shows(browser, "znode-owner", &client.session_id().to_string()).await?;
    shows(browser, "znode-data", "<b>mine</b>").await?;
    browser.click(&hook("format-hex")).await?;
    shows(browser, "znode-data", "3c 62 3e").await?;
    client.set_data(&path, &[0xfe; 40_000], None).await?;
    shows(browser, "znode-data", "fe fe fe").await?;
    let focused = browser.focused().await?;
    ensure!(focused == "format-hex", "an update moved the focus to `{focused}`");
    browser.keep_screenshot("zookeeper-ephemeral").await?;
    client.delete(&path, None).await?;
    shows(browser, "znode-missing", "does not exist").await?;
    browser.ensure_not_reloaded().await
}

async fn use_the_forms(browser: &Browser, page: &str) -> Result<()> {
    browser.go(&format!("{page}?path=/jobs")).await?;
    submit(browser, "filter-input", "54321").await?;
    browser.find_by_reloading(&row("/jobs/job-54321")).await?;
    submit(browser, "znode-path", "private").await?;
    browser.find_by_reloading(&hook("znode-protected")).await?;
    shows(browser, "znode-kind", "TTL 3,600 s").await?;
    shows(browser, "znode-acl", "digest:ann:x").await?;
    ensure!(browser.has_scripts_disabled().await?, "JavaScript was not disabled");
    Ok(())
}

/// Types `text` into a field and presses Enter. Then waits for the next page to load, so that a later reload cannot
/// cancel the form submission.
async fn submit(browser: &Browser, field: &str, text: &str) -> Result<()> {
    browser.find_by_reloading(&hook(field)).await?;
    browser.type_into(&hook(field), text).await?;
    browser.press(Key::Enter).await?;
    until("the form is submitted", TIMEOUT, async || {
        let query = browser.script("return location.search;").await?;
        ensure!(query.to_string().contains(text), "the query is {query}");
        Ok(())
    })
    .await
}

/// Takes a screenshot in each language, and checks for horizontal overflow.
async fn keep_screenshots(browser: &Browser, page: &str, size: &str) -> Result<()> {
    let overflowing = "
        return [...document.querySelectorAll('.shell, .panel, .scroll, .bottom')]
            .filter(it => it.scrollWidth > it.clientWidth + 1).map(it => it.className).join();";
    browser.go(&format!("{page}?path=/jobs&size=8&page=5000")).await?;
    for (language, heading) in [("en", "Children"), ("zh-CN", "子 ZNode")] {
        if language != "en" {
            browser.click(&hook("lang-toggle")).await?;
        }
        browser.attribute("html", "lang", language, TIMEOUT).await?;
        browser.find_by_reloading(&hook("table-children")).await?;
        shows(browser, "table-children", heading).await?;
        let too_wide = browser.script(overflowing).await?;
        browser.keep_screenshot(&format!("zookeeper-{size}-{language}")).await?;
        ensure!(too_wide == "", "the content of {too_wide} is too wide in {language}");
    }
    Ok(())
}
