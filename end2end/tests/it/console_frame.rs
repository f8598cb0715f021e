//! What the pages of both consoles have in common: navigation, copying, keyboard use, times, live updates through a
//! proxy, and forms that work without JavaScript.

use std::time::Duration;

use anyhow::{Context, Result, ensure};
use end2end::{
    browser::{Browser, BrowserProfile, hook, row},
    cluster::Cluster,
    curl::{get, send},
    reverse_proxy::ReverseProxy,
    waiting::until,
};
use serde_json::json;
use thirtyfour::Key;

const TIMEOUT: Duration = Duration::from_secs(60);
/// Host name of the master in the test's own hosts file.
const MASTER: &str = "cluster.test";

#[tokio::test]
async fn copying_links_search_menus_and_time_formats_work() -> Result<()> {
    let cluster = cluster_with("/shop/web").await?;
    let reader = BrowserProfile::ENGLISH;
    Browser::run_with_hosts("console-frame", reader, cluster.hosts(), async |browser| {
        an_id_is_copied_over_plain_http(browser).await.context("copying")?;
        the_framework_links_to_marathon(&cluster, browser).await.context("marathon")?;
        search_finds_an_app_by_name(browser).await.context("the search")?;
        arrow_keys_navigate_a_menu(browser).await.context("the menu")?;
        the_manual_is_searched(browser).await.context("the manual")?;
        clicking_a_time_toggles_its_format(&cluster, browser).await.context("times")?;
        the_not_found_page_links_back(&cluster, browser).await.context("a wrong address")
    })
    .await
}

/// Starts a cluster with one agent and one app that only sleeps.
async fn cluster_with(app: &str) -> Result<Cluster> {
    let mut cluster = Cluster::prepare(1, &["--containerizers=mesos"])?;
    cluster.name_master(MASTER)?;
    cluster.run().await?;
    let definition = json!({"id": app, "cmd": "exec sleep 3600", "cpus": 0.1, "mem": 16});
    send("POST", &cluster.marathon("/v2/apps"), &definition).await?.expect(201)?;
    cluster.settled(app.trim_start_matches('/'), 1).await?;
    Ok(cluster)
}

/// Waits until the page's scripts are running and connected.
async fn is_live(browser: &Browser) -> Result<()> {
    browser.text(&hook("live-dot"), |text| text == "Live").await.map(drop)
}

/// Browsers offer no clipboard API to a page that another machine serves over plain HTTP. The copy button must work
/// anyway.
async fn an_id_is_copied_over_plain_http(browser: &Browser) -> Result<()> {
    browser.go(&format!("http://{MASTER}:5050/ui/agents")).await?;
    let secure = browser.script("return window.isSecureContext;").await?;
    ensure!(secure == false, "the browser treats this page as secure");
    is_live(browser).await?;
    let id = format!("{} .kid", hook("table-agents"));
    browser.find(&id).await?;
    // The copy button is visible only when its row is hovered or when the button has the focus. The button confirms a
    // copy by changing its `title`, but the change is so brief that polling could miss it. The script therefore records
    // every title.
    let focus_and_record = "
        const button = document.querySelector('.kid .copy');
        window.titles = [];
        new MutationObserver(() => window.titles.push(button.title)).observe(button, {attributeFilter: ['title']});
        button.focus();
        return null;";
    browser.script(focus_and_record).await?;
    browser.press(Key::Enter).await?;
    until("the id is copied", TIMEOUT, async || {
        let titles = browser.script("return window.titles;").await?;
        let titles: Vec<String> = serde_json::from_value(titles)?;
        ensure!(titles.iter().any(|title| title == "Copied!"), "its titles were {titles:?}");
        Ok(())
    })
    .await?;
    browser.click(&hook("filter-input")).await?;
    browser.press(Key::Control + "v").await?;
    let wanted = browser.find(&id).await?.attr("title").await?.context("no title")?;
    let pasted = browser.value(&hook("filter-input")).await?;
    ensure!(pasted == wanted, "`{pasted}` was pasted instead of `{wanted}`");
    Ok(())
}

async fn the_framework_links_to_marathon(cluster: &Cluster, browser: &Browser) -> Result<()> {
    browser.go(&cluster.master("/ui/frameworks")).await?;
    browser.click(&format!("{} {} a", hook("table-active-frameworks"), hook("cell-name"))).await?;
    browser.find(&hook("btn-create-app")).await?;
    // The link leads to the console's start page, whose tab is marked as current.
    browser.attribute(&hook("nav-apps"), "aria-current", "page", TIMEOUT).await
}

async fn search_finds_an_app_by_name(browser: &Browser) -> Result<()> {
    is_live(browser).await?;
    browser.press(Key::Control + "k").await?;
    browser.find(&hook("palette-input")).await?;
    browser.press("web").await?;
    browser.text(&format!("{} .menu", hook("palette")), |text| text.contains("/shop/web")).await?;
    browser.press(Key::Enter).await?;
    browser.find(&hook("btn-scale")).await?;
    browser.gone(&hook("palette"), TIMEOUT).await
}

/// From Ctrl+K to a section, and from there by the manual's own search to another.
async fn the_manual_is_searched(browser: &Browser) -> Result<()> {
    let is_at = async |heading: &str| {
        let script = format!(
            "const top = document.getElementById('{heading}')?.getBoundingClientRect().top ?? -1;
            return top >= 48 && top < innerHeight"
        );
        until(&format!("`{heading}` is on the screen"), TIMEOUT, async || {
            ensure!(browser.script(&script).await? == true);
            Ok(())
        })
        .await?;
        is_live(browser).await
    };
    browser.press(Key::Escape).await?;
    browser.press(Key::Control + "k").await?;
    browser.find(&hook("palette-input")).await?;
    browser.press("host volumes").await?;
    browser.text(&format!("{} .at", hook("palette")), |text| text.contains("Host volumes")).await?;
    browser.press(Key::Enter).await?;
    is_at("host-volumes").await?;
    browser.type_into(&hook("filter-input"), "without javascript").await?;
    browser.press(Key::Enter).await?;
    browser.click("article h2 a[href$='consoles#without-javascript']").await?;
    is_at("without-javascript").await?;
    browser.click(&hook("nav-apps")).await?;
    browser.find(&hook("table-apps")).await?;
    browser.back().await?;
    browser.text("article h1", |text| text == "The consoles").await.map(drop)
}

async fn arrow_keys_navigate_a_menu(browser: &Browser) -> Result<()> {
    browser.click(&hook("btn-gear")).await?;
    browser.press(Key::Down).await?;
    wait_for_focus(browser, "btn-suspend").await?;
    browser.press(Key::Down).await?;
    wait_for_focus(browser, "btn-destroy").await
}

/// Waits until the element with this test hook has the focus.
pub(crate) async fn wait_for_focus(browser: &Browser, wanted: &str) -> Result<()> {
    until(&format!("`{wanted}` has the focus"), TIMEOUT, async || {
        let focused = browser.focused().await?;
        ensure!(focused == wanted, "the focus is on `{focused}`");
        Ok(())
    })
    .await
}

async fn clicking_a_time_toggles_its_format(cluster: &Cluster, browser: &Browser) -> Result<()> {
    browser.go(&cluster.master("/")).await?;
    let time = format!("{} time", hook("sidebar-cluster"));
    browser.text(&time, |text| text.contains("ago") || text == "just now").await?;
    is_live(browser).await?;
    browser.click(&time).await?;
    browser.text(&time, |text| text.len() == 24 && text.contains('T')).await?;
    // The chosen time format persists after navigating to another page.
    browser.go(&cluster.master("/ui/agents")).await?;
    browser.text(&format!("{} time", hook("table-agents")), |text| text.len() == 24).await?;
    Ok(())
}

async fn the_not_found_page_links_back(cluster: &Cluster, browser: &Browser) -> Result<()> {
    browser.causes(404, "/ui/nowhere").await?;
    browser.go(&cluster.marathon("/ui/nowhere")).await?;
    browser.click(&hook("way-back")).await?;
    browser.find(&hook("btn-create-app")).await.map(drop)
}

/// Browsers do not reopen an event stream after a response with a status other than 200, so the page must reopen the
/// stream itself.
#[tokio::test]
async fn the_event_stream_reconnects_after_a_502_from_a_proxy() -> Result<()> {
    let cluster = Cluster::start_with(1, &["--containerizers=mesos"]).await?;
    let marathon = cluster.marathon("");
    let server = marathon.trim_start_matches("http://");
    let proxy = ReverseProxy::start(cluster.network().address(100), server).await?;
    Browser::run("behind-a-proxy", BrowserProfile::ENGLISH, async |browser| {
        browser.go(&proxy.url("/ui/apps")).await?;
        is_live(browser).await?;
        browser.mark().await?;
        proxy.go_down();
        proxy.wait_for_refused_stream().await?;
        browser.text(&hook("live-dot"), |text| text.starts_with("Reconnecting")).await?;
        proxy.recover();
        is_live(browser).await?;
        let definition = json!({"id": "/later", "cmd": "sleep 1000", "cpus": 0.01, "mem": 16});
        send("POST", &cluster.marathon("/v2/apps"), &definition).await?.expect(201)?;
        browser.find(&row("/later")).await?;
        browser.ensure_not_reloaded().await
    })
    .await
}

#[tokio::test]
async fn without_scripts_an_application_is_created_scaled_and_destroyed() -> Result<()> {
    let cluster = Cluster::start_with(1, &["--containerizers=mesos"]).await?;
    let reader = BrowserProfile { has_scripts: false, ..BrowserProfile::ENGLISH };
    Browser::run("forms-without-scripts", reader, async |browser| {
        browser.go(&cluster.marathon("/ui/apps?modal=new-app")).await?;
        let definition = r#"{"id": "tomcat", "cmd": "exec sleep 3600", "cpus": 0.1, "mem": 16}"#;
        browser.find_by_reloading("textarea[name=definition]").await?;
        browser.type_into("textarea[name=definition]", definition).await?;
        browser.submit(".by-hand button[type=submit]").await?;
        browser.find_by_reloading(&hook("tab-instances")).await?;
        cluster.settled("tomcat", 1).await?;
        browser.click(&hook("btn-scale")).await?;
        browser.find_by_reloading(&hook("dialog-leave")).await?;
        browser.click(&hook("dialog-leave")).await?;
        browser.gone(&hook("dialog"), TIMEOUT).await?;
        browser.find_by_reloading(&hook("btn-scale")).await?;
        browser.click(&hook("btn-scale")).await?;
        type_into_dialog(browser, "2").await?;
        browser.submit(&hook("dialog-confirm")).await?;
        // Afterwards the app's own page is shown.
        browser.find_by_reloading(&hook("tab-instances")).await?;
        cluster.settled("tomcat", 2).await?;
        // Typing the wrong name in the confirmation dialog must not destroy the app.
        browser.go(&cluster.marathon("/ui/apps/tomcat?modal=destroy")).await?;
        type_into_dialog(browser, "nginx").await?;
        browser.click(&hook("dialog-confirm")).await?;
        browser.text(&hook("refused"), |text| text.contains("type `tomcat`")).await?;
        browser.go(&cluster.marathon("/ui/apps/tomcat?modal=destroy")).await?;
        type_into_dialog(browser, "tomcat").await?;
        browser.submit(&hook("dialog-confirm")).await?;
        browser.find_by_reloading(&hook("btn-create-app")).await?;
        until("the app is destroyed", TIMEOUT, async || {
            let gone = get(&cluster.marathon("/v2/apps/tomcat")).await?;
            ensure!(gone.status == 404, "the app returns {}", gone.status);
            Ok(())
        })
        .await?;
        browser.gone(&row("/tomcat"), TIMEOUT).await
    })
    .await
}

/// Types into a dialog in a browser without JavaScript. The server may send a page before its data has loaded. Such a
/// page has no dialog, so this reloads the page until the dialog appears.
async fn type_into_dialog(browser: &Browser, text: &str) -> Result<()> {
    browser.find_by_reloading(&hook("dialog-input")).await?;
    browser.type_into(&hook("dialog-input"), text).await
}
