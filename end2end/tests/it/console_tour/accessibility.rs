//! Every kind of page is opened by its address, and checked with axe.

use anyhow::{Result, ensure};
use end2end::{
    axe,
    browser::{Browser, BrowserProfile},
    cluster::Cluster,
    curl::send,
};
use serde_json::json;

use super::{ROUTERS, cluster, expect_missing_pages, routes, seeds};

/// What the tour leaves out, in the order of [`ROUTERS`].
const MORE: [&[&str]; 2] = [
    &[
        "/ui/manual/consoles",
        "/ui/tasks",
        "/ui/manual?q=snapshot",
        "/ui/maintenance?modal=add-window",
    ],
    &[
        "/ui/manual",
        "/ui/apps?modal=new-app",
        "/ui/apps/shop/web?modal=scale",
        "/ui/apps/huge/-/debug",
    ],
];

/// The other journeys check their own pages wide and light.
#[tokio::test]
async fn axe_finds_nothing_on_any_page_narrow_dark_and_in_chinese() -> Result<()> {
    check_every_page(BrowserProfile { window: (390, 844), ..BrowserProfile::CHINESE_DARK }).await
}

mod heavy {
    use super::*;

    #[tokio::test]
    async fn axe_finds_nothing_on_any_page_wide_and_light() -> Result<()> {
        check_every_page(BrowserProfile::ENGLISH).await
    }
}

async fn check_every_page(profile: BrowserProfile) -> Result<()> {
    let cluster = cluster().await?;
    let waiting = json!({"id": "huge", "cmd": "true", "cpus": 1000});
    send("POST", &cluster.marathon("/v2/apps"), &waiting).await?.expect(201)?;
    Browser::run("axe", profile, async |browser| {
        expect_missing_pages(browser).await?;
        let (pages, mut findings) = (addresses(&cluster, browser).await?, Vec::new());
        axe::install(browser).await?;
        for page in &pages {
            browser.go(page).await?;
            browser.find("main h1").await?;
            findings.extend(axe::check(browser).await.err().map(|it| format!("{page}: {it}")));
        }
        ensure!(findings.is_empty(), "{}", findings.join("\n"));
        // The top bar must also fit when the stream of changes breaks, which can happen on any page.
        browser.script("document.querySelector('.live').textContent = '正在重新连接…'").await?;
        axe::check(browser).await
    })
    .await
}

async fn addresses(cluster: &Cluster, browser: &Browser) -> Result<Vec<String>> {
    let (seeds, mut all) = (seeds(cluster, browser).await?, Vec::new());
    for ((origin, router), more) in
        [cluster.master(""), cluster.marathon("")].iter().zip(ROUTERS).zip(MORE)
    {
        browser.go(origin).await?;
        browser.script(include_str!("tour.js")).await?;
        let find = format!(
            "return findPages({}, {seeds}).then(all => all.map(it => it.url))",
            json!(routes(router))
        );
        let found: Vec<String> = serde_json::from_value(browser.script(&find).await?)?;
        all.extend(
            found
                .iter()
                .map(String::as_str)
                .chain(more.iter().copied())
                .map(|path| format!("{origin}{path}")),
        );
    }
    Ok(all)
}
