//! Code that is loaded on demand.

use anyhow::{Result, ensure};
use end2end::{
    browser::{Browser, hook},
    cluster::Cluster,
};
use serde_json::json;
use thirtyfour::Key;

pub(super) async fn are_loaded_when_needed(cluster: &Cluster, browser: &Browser) -> Result<()> {
    let code = r"return performance.getEntriesByType('resource').flatMap(it => /(\w+)-\w+\.(wasm|pack)$/.exec(it.name)?.[1] ?? [])";
    let apps = cluster.marathon("/ui/apps");
    for (start, program) in
        [(&cluster.master("/"), "cluster_console_bg"), (&apps, "apps_console_bg")]
    {
        browser.go(start).await?;
        let loaded = browser.script(code).await?;
        ensure!(loaded == json!([program]), "{start} has loaded {loaded}");
    }

    // In turns, the network fails and a proxy answers. What is typed for the editor meanwhile is kept, and is no shortcut.
    let answer = "(window.isDown = !window.isDown) ? Promise.reject(new TypeError()) : Promise.resolve(new Response('<html>'))";
    create_while_packs(browser, answer).await?;
    browser.text("#unloaded", |text| text.contains("Trying again")).await?;
    browser.find("[data-awaited=dialog]").await?;
    browser.keys(&format!("dropped{}", Key::Escape.value())).await?;
    browser.gone("[data-awaited=dialog]", super::TIMEOUT).await?;
    browser.keys("c").await?;
    browser.find("[data-awaited=dialog]").await?;
    browser
        .keys(&format!(
            "gdx{}-1{}2{}",
            Key::Backspace.value(),
            Key::Tab.value(),
            Key::Enter.value()
        ))
        .await?;
    browser.script("window.fetch = realFetch; return null").await?;
    browser.find("[data-testid=field-appId]:focus").await?;
    browser.keys("0").await?;
    super::expect_value(browser, &hook("field-appId"), "gd-10").await?;
    browser.gone("#unloaded", super::TIMEOUT).await?;
    browser.ensure_not_reloaded().await?;

    // An upgrade has taken the files away.
    browser.go(&apps).await?;
    browser.causes(404, "/former.pack").await?;
    create_while_packs(browser, "realFetch('/ui/assets/former.pack')").await?;
    browser.find("html[data-hydrated] dialog:modal [data-testid=field-appId]").await?;
    ensure!(browser.ensure_not_reloaded().await.is_err(), "the old program has opened the editor");

    // The download of the program itself breaks off.
    let broken = "if (location.hash === '#broken') WebAssembly.instantiateStreaming = () => Promise.reject(new TypeError())";
    browser.before_every_page(broken).await?;
    browser.go(&cluster.master("/#broken")).await
}

async fn create_while_packs(browser: &Browser, answer: &str) -> Result<()> {
    let script = format!(
        "window.realFetch = fetch.bind(window);
        window.fetch = (url, options) => String(url).endsWith('.pack') ? {answer} : realFetch(url, options);
        return null"
    );
    browser.script(&script).await?;
    browser.mark().await?;
    browser.click(&hook("btn-create-app")).await
}
