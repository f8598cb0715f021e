//! Visits the guide's pages in Chinese. What the pages do is the same in every language, and is tested in English.

use anyhow::{Context, Result, ensure};
use end2end::{
    browser::{Browser, BrowserProfile, hook, row},
    cluster::Cluster,
    fixture,
};

#[tokio::test]
async fn every_page_of_the_guide_opens_in_chinese() -> Result<()> {
    let cluster = Cluster::start(1).await?;
    cluster.post(&fixture("guide/nginx.json")).await?.expect(201)?;
    let app = cluster.settled("nginx", 1).await?;
    let task = row(app["tasks"][0]["id"].as_str().context("no task id")?);
    Browser::run("guide-in-chinese", BrowserProfile::CHINESE_DARK, async |browser| {
        let shows = async |css: &str, words: &str| {
            browser.text(css, |text| text.contains(words)).await.map(drop)
        };
        let click = async |name: &str, words: &str| {
            shows(&hook(name), words).await?;
            browser.click(&hook(name)).await
        };

        browser.go(&cluster.master("/ui/frameworks")).await?;
        shows("h1", "框架").await?;
        shows(&hook("table-active-frameworks"), "marathon").await?;
        browser.go(&cluster.master("/")).await?;
        shows("main", "活动任务").await?;
        browser.click(&format!("{task} {}", hook("sandbox-link"))).await?;
        browser.click(&format!("[data-key$=\"/stdout\"] {} a", hook("cell-name"))).await?;
        browser.find(&hook("log-view")).await?;

        browser.go(&cluster.marathon("/ui/apps")).await?;
        click("btn-create-app", "创建应用").await?;
        shows(&hook("btn-submit-app"), "创建应用").await?;

        let nginx = cluster.marathon("/ui/apps/nginx");
        browser.go(&nginx).await?;
        browser.find(&format!("{} {task}", hook("table-instances"))).await?;
        click("tab-debug", "调试").await?;
        click("tab-configuration", "配置").await?;
        click("btn-edit", "编辑").await?;
        browser.type_into(&hook("field-mem"), "64").await?;
        click("btn-review", "查看更改").await?;
        shows(&hook("changes"), "64").await?;
        click("btn-submit-app", "更改并部署配置").await?;
        browser.gone(&hook("btn-submit-app"), super::TIMEOUT).await?;
        cluster.settled("nginx", 1).await?;

        browser.go(&nginx).await?;
        click("btn-scale", "扩缩容应用").await?;
        browser.find(&hook("dialog-input")).await?;
        browser.go(&nginx).await?;
        browser.click(&hook("btn-gear")).await?;
        click("btn-destroy", "销毁").await?;
        shows("dialog", "销毁应用").await?;

        let errors = browser.console_errors().await?;
        ensure!(errors.is_empty(), "the browser's console has errors: {errors:?}");
        Ok(())
    })
    .await
}
