//! Reads a task's log in all the places that the guide shows: at the agent and in both consoles.

use anyhow::{Context, Result, ensure};
use end2end::{
    browser::{Browser, hook, row},
    curl::get,
    waiting::until,
};
use serde_json::Value;

use super::{TIMEOUT, apps_console, cluster_console};

/// One log file of a task.
pub(super) struct Log<'a> {
    pub(super) task: &'a Value,
    pub(super) name: &'a str,
    /// Text that the file must contain.
    pub(super) wanted: &'a str,
}

impl Log<'_> {
    fn id(&self) -> Result<&str> {
        self.task["id"].as_str().context("no task id")
    }

    /// Lists, reads and downloads the file on the agent's port 5051, as the guide's scripts do.
    pub(super) async fn check_on_agent(&self) -> Result<()> {
        let host = self.task["host"].as_str().context("no host")?;
        let agent = format!("http://{host}:5051");
        let state = get(&format!("{agent}/state")).await?.expect(200)?;
        let mut executors = state["frameworks"][0]["executors"].as_array().into_iter().flatten();
        let executor = executors.find(|executor| executor["id"] == self.task["id"]);
        let folder = executor.context("no executor")?["directory"].as_str().context("no folder")?;
        let path = format!("{folder}/{}", self.name);
        let files = get(&format!("{agent}/files/browse?path={folder}")).await?.expect(200)?;
        let mut files = files.as_array().into_iter().flatten();
        files.find(|file| file["path"] == path.as_str()).context("the log is not listed")?;
        until("the log contains the text", TIMEOUT, async || {
            let read = format!("{agent}/files/read?path={path}&offset=0");
            let read = get(&read).await?.expect(200)?;
            let data = read["data"].as_str().unwrap_or_default();
            ensure!(data.contains(self.wanted), "it contains `{data}`");
            let download = get(&format!("{agent}/files/download?path={path}")).await?;
            ensure!(download.status == 200 && download.body.starts_with(data), "{}", download.body);
            Ok(())
        })
        .await
    }

    pub(super) async fn check_in_application_console(
        &self,
        browser: &Browser,
        app: &str,
    ) -> Result<()> {
        browser.go(&apps_console(&format!("/{app}"))).await?;
        let cell = format!(
            "{} {} {}",
            hook("table-instances"),
            row(self.id()?),
            hook(&format!("cell-{}", self.name))
        );
        browser.click(&format!("{cell} a[href*=\"download\"]")).await?;
        browser.download(|content| content.contains(self.wanted)).await?;
        browser.click(&format!("{cell} a:not([href*=\"download\"])")).await?;
        browser.long_text(&hook("log-view"), self.wanted).await?;
        Ok(())
    }

    pub(super) async fn check_in_cluster_console(&self, browser: &Browser) -> Result<()> {
        browser.go(&cluster_console("/")).await?;
        let sandbox = format!("{} {}", row(self.id()?), hook("sandbox-link"));
        browser.click(&format!("{} {sandbox}", hook("table-active-tasks"))).await?;
        let file_row = format!("[data-testid=\"row\"][data-key$=\"/{}\"]", self.name);
        let file = format!("{} {file_row}", hook("table-files"));
        browser.click(&format!("{file} a[href*=\"download\"]")).await?;
        browser.download(|content| content.contains(self.wanted)).await?;
        browser.click(&format!("{file} {} a", hook("cell-name"))).await?;
        browser.long_text(&hook("log-view"), self.wanted).await?;
        Ok(())
    }
}
