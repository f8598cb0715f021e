//! The create dialog with a pasted file. Its services have no network, since this cluster is in the machine's namespace.

use std::time::Duration;

use anyhow::{Result, ensure};
use end2end::axe;
use end2end::browser::{Browser, BrowserProfile, hook};
use end2end::cluster::Cluster;
use end2end::containers::make_image_with_volume;
use end2end::curl::send;
use serde_json::json;

use crate::additions::succeeds;
use crate::command_line::shell::Shell;

const FILE: &str = r#"name: blog
services:
  api:
    image: ekiden-test-pasted
    network_mode: none
    command: sleep 1000
    environment: {DB_PASSWORD: "${DB_PASSWORD:?}"}
    volumes: ["./app.conf:/app.conf", "./cache:/cache"]
    cpu_percent: 5
    stop_signal: SIGKILL
    depends_on: {migrate: {condition: service_completed_successfully}}
  migrate: {image: busybox, network_mode: none}
"#;

#[tokio::test]
async fn a_pasted_file_is_completed_shown_and_created() -> Result<()> {
    make_image_with_volume("ekiden-test-pasted").await?;
    let cluster = Cluster::start(1).await?;
    Browser::run("compose", BrowserProfile::ENGLISH, async |browser| {
        axe::install(browser).await?;
        let paste = async |text| {
            browser.go(&cluster.marathon("/ui/apps?modal=new-compose")).await?;
            browser.paste(&hook("json-editor"), text).await
        };
        let shows =
            async |words: &str| browser.text(&hook("compose-plan"), |it| it.contains(words)).await;
        let create = async || {
            browser.click(&hook("btn-submit-app")).await?;
            browser.gone(&hook("compose-plan"), Duration::from_secs(30)).await
        };
        paste(FILE).await?;
        shows("DB_PASSWORD needs a value").await?;
        browser.type_into("[data-file='app.conf']", "hello").await?;
        browser.type_into("[data-variable=DB_PASSWORD]", "tiger").await?;
        for words in [
            "/blog/db-password",
            "deployment waits for",
            "services.api.cpu_percent",
            "Line 9",
            "Fits on",
        ] {
            shows(words).await?;
        }
        browser.keep_screenshot("compose").await?;
        axe::check(browser).await?;
        create().await?;

        paste("docker run -d --name api --net none busybox sleep 1000").await?;
        browser.type_into(&hook("compose-group"), "/blog").await?;
        shows("/blog/api exists").await?;
        browser.paste(&hook("compose-group"), "/other").await?;
        create().await
    })
    .await?;
    cluster.settled("blog/api", 1).await?;
    cluster.settled("other/api", 1).await?;
    let line = "ekiden exec blog/api -- sh -c 'cat /app.conf; echo $DB_PASSWORD'; ekiden app get blog; ekiden job list; ekiden source blog";
    let printed = succeeds(&Shell::new(&cluster)?, line).await?;
    ensure!(
        printed.contains("hellotiger")
            && printed.matches("tiger").count() == 1
            && printed.contains("succeeded")
            && printed.contains("cpu_percent"),
        "{printed}"
    );
    let line = "ekiden exec blog/api -- sh -c 'echo one >/data/a; echo two >/cache/b'
        ekiden app restart blog/api >/dev/null 2>&1; ekiden exec blog/api -- cat /data/a /cache/b";
    let printed = succeeds(&Shell::new(&cluster)?, line).await?;
    ensure!(printed == "one\ntwo\n", "the data has not lasted: {printed}");
    replicas_stay_with_the_written_folder(&cluster).await
}

async fn replicas_stay_with_the_written_folder(cluster: &Cluster) -> Result<()> {
    let files = json!({"compose.yaml": FILE.replace("cpu_percent: 5", "scale: 2")});
    let file = json!({"source": {"files": files, "given": ["compose.yaml"]}, "variables": {}, "others": {}});
    let draft = json!({"group": "/blog", "change": {"file": file}, "lang": "en"});
    let proposal = send("POST", &cluster.marathon("/ui/api/v1/project/proposal"), &draft)
        .await?
        .expect(200)?;
    ensure!(proposal["request"].to_string().contains("volume:folder.cache@"), "{proposal}");
    Ok(())
}
