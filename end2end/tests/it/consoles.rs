//! Tests what every page of both consoles must do: update live, use the user's language and colour scheme, show the
//! server's error messages, and show content without JavaScript.

use std::time::Duration;

use anyhow::{Result, ensure};
use end2end::{
    browser::{Browser, BrowserProfile, hook, row},
    cluster::Cluster,
    curl::delete,
    fixture,
};

#[tokio::test]
async fn pages_update_explain_follow_the_reader_and_work_without_scripts() -> Result<()> {
    let cluster = Cluster::start(1).await?;
    Browser::run("live-consoles", BrowserProfile::ENGLISH, async |browser| {
        a_task_comes_and_goes_in_the_cluster_console_without_reloading(&cluster, browser).await?;
        the_form_shows_the_servers_validation_errors(&cluster, browser).await
    })
    .await?;
    cluster.idle().await?;
    cluster.post(&fixture("guide/nginx.json")).await?.expect(201)?;
    Box::pin(without_scripts_every_page_can_be_read(&cluster)).await?;
    Box::pin(both_consoles_follow_the_browsers_language_and_dark_mode(&cluster)).await
}

async fn both_consoles_follow_the_browsers_language_and_dark_mode(cluster: &Cluster) -> Result<()> {
    Browser::run("chinese-in-the-dark", BrowserProfile::CHINESE_DARK, async |browser| {
        for address in [cluster.master("/"), cluster.marathon("/ui/apps")] {
            browser.go(&address).await?;
            browser.find(&hook("navbar")).await?;
            let language = browser.script("return document.documentElement.lang;").await?;
            ensure!(language == "zh-CN", "the language of {address} is {language}");
            let text = browser.text("body", |text| text.chars().any(is_chinese)).await?;
            ensure!(
                !text.contains("Applications") && !text.contains("Active Tasks"),
                "some text is still English: {text}"
            );
            // Sum of the red, green and blue values of the page's background.
            let background =
                browser.script("return getComputedStyle(document.body).backgroundColor;").await?;
            let sum: u32 = background
                .as_str()
                .unwrap_or_default()
                .split(|c: char| !c.is_ascii_digit())
                .filter_map(|n| n.parse::<u32>().ok())
                .take(3)
                .sum();
            ensure!(sum < 200, "the background of {address} is not dark: {background}");
        }
        browser.find(&row("/nginx")).await?;
        Ok(())
    })
    .await
}

fn is_chinese(letter: char) -> bool {
    ('\u{4e00}'..='\u{9fff}').contains(&letter)
}

async fn a_task_comes_and_goes_in_the_cluster_console_without_reloading(
    cluster: &Cluster,
    browser: &Browser,
) -> Result<()> {
    browser.go(&cluster.master("/")).await?;
    browser.find(&hook("live-dot")).await?;
    browser.mark().await?;
    cluster.post(&fixture("guide/nginx.json")).await?.expect(201)?;
    let task = cluster.settled("nginx", 1).await?["tasks"][0]["id"].clone();
    let task = row(task.as_str().unwrap_or_default());
    browser.find(&format!("{} {task}", hook("table-active-tasks"))).await?;
    delete(&cluster.marathon("/v2/apps/nginx")).await?.expect(200)?;
    browser.find(&format!("{} {task}", hook("table-completed-tasks"))).await?;
    browser
        .gone(&format!("{} {task}", hook("table-active-tasks")), Duration::from_secs(60))
        .await?;
    browser.ensure_not_reloaded().await
}

async fn the_form_shows_the_servers_validation_errors(
    cluster: &Cluster,
    browser: &Browser,
) -> Result<()> {
    browser.go(&cluster.marathon("/ui/apps")).await?;
    browser.click(&hook("btn-create-app")).await?;
    browser.click(&hook("json-toggle")).await?;
    browser
        .paste(
            &hook("json-editor"),
            r#"{"id": "/x", "constraints": [["hostname", "NEAR"]], "cmd": "sleep 1"}"#,
        )
        .await?;
    browser.click(&hook("btn-submit-app")).await?;
    browser
        .text(&hook("form-errors"), |text| {
            text.contains("constraints(0)") && text.contains("operator must be one of")
        })
        .await?;
    Ok(())
}

async fn without_scripts_every_page_can_be_read(cluster: &Cluster) -> Result<()> {
    let task = cluster.settled("nginx", 1).await?["tasks"][0]["id"].clone();
    let reader = BrowserProfile { has_scripts: false, ..BrowserProfile::ENGLISH };
    Browser::run("without-scripts", reader, async |browser| {
        let task = row(task.as_str().unwrap_or_default());
        browser.go(&cluster.master("/")).await?;
        browser.find(&format!("{} {task}", hook("table-active-tasks"))).await?;
        // The sandbox and the log are reached by plain links.
        browser.click(&format!("{task} {}", hook("sandbox-link"))).await?;
        let file = format!("[data-key$=\"stdout\"] {} a", hook("cell-name"));
        browser.find(&file).await?;
        browser.click(&file).await?;
        browser.find(&hook("log-view")).await?;
        browser.go(&cluster.master("/ui/agents")).await?;
        browser.find(&format!("{} {}", hook("table-agents"), hook("row"))).await?;
        browser.go(&cluster.marathon("/ui/apps")).await?;
        browser.find(&row("/nginx")).await?;
        browser
            .attribute(
                &format!("{} {}", row("/nginx"), hook("app-status")),
                "data-status",
                "running",
                Duration::from_secs(60),
            )
            .await?;
        browser.go(&cluster.marathon("/ui/apps/nginx")).await?;
        browser.find(&format!("{} {}", hook("table-instances"), hook("row"))).await?;
        ensure!(browser.has_scripts_disabled().await?, "JavaScript was not disabled");
        Ok(())
    })
    .await
}
