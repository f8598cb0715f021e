//! A web server with config files on every agent: deployed, edited in the browser, rolled back and drained.

use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use end2end::browser::{Browser, BrowserProfile, hook};
use end2end::cluster::Cluster;
use end2end::curl::get;
use end2end::fixture;
use end2end::waiting::until;

use crate::command_line::shell::Shell;

const TIMEOUT: Duration = Duration::from_secs(60);

#[tokio::test]
async fn an_app_with_config_files_follows_the_agents() -> Result<()> {
    let cluster = Cluster::start(2).await?;
    let shell = Shell::new(&cluster)?;
    succeeds(&shell, &format!("cp -r '{}' .", fixture("additions").display())).await?;
    succeeds(&shell, "ekiden deploy additions/edge.yaml").await?;
    serves(&cluster, "first\n", &[1]).await?;
    files_are_read_only(&shell).await?;

    Browser::run("additions", BrowserProfile::ENGLISH, async |browser| {
        edit(&cluster, browser).await
    })
    .await?;
    serves(&cluster, "第二\n<b>", &[1, 2]).await?;
    let printed = succeeds(&shell, "ekiden app get /edge > saved.json; echo third > additions/index.html; echo 'onEveryAgent: true' >> additions/edge.yaml; sed -i /^constraints/d additions/edge.yaml; ekiden deploy --show-values additions/edge.yaml").await?;
    ensure!(printed.contains("+    1 third") && printed.contains("-    2 <b>"), "{printed}");
    serves(&cluster, "third\n", &[1, 2]).await?;
    let printed = succeeds(&shell, "ekiden app rollback /edge; ekiden deploy saved.json").await?;
    ensure!(printed.contains("/edge is unchanged"), "{printed}");
    serves(&cluster, "第二\n<b>", &[1, 2]).await?;

    let (master, agent) =
        (format!("--master={}:5050", cluster.network().address(1)), cluster.agent_host(2));
    succeeds(&shell, &format!("ekiden agents drain {agent} --wait {master}")).await?;
    serves(&cluster, "第二\n<b>", &[1]).await?;
    left_last(&cluster).await?;
    succeeds(&shell, &format!("ekiden agents reactivate {agent} {master}")).await?;
    serves(&cluster, "第二\n<b>", &[1, 2]).await?;
    troubles_are_explained(&shell, &agent).await
}

async fn troubles_are_explained(shell: &Shell, host: &str) -> Result<()> {
    for (id, members, words) in [
        (
            "large",
            format!("mem: 9999999, constraints: [[hostname, IS, {host}]]"),
            format!("cannot start on {host}"),
        ),
        (
            "nowhere",
            "constraints: [[rack, IS, z]]".to_owned(),
            "No available agent meets rack:IS:z".to_owned(),
        ),
        (
            "folder",
            "configFiles: {/etc: x}".to_owned(),
            "the config or secret file `/etc`".to_owned(),
        ),
    ] {
        succeeds(shell, &format!("echo '{{id: {id}, cmd: sleep 60, cpus: 0.1, onEveryAgent: true, {members}}}' | ekiden deploy --detach -")).await?;
        until("the cause is shown", TIMEOUT, async || {
            let printed = succeeds(shell, &format!("ekiden app status {id}")).await?;
            ensure!(printed.contains(&words), "{printed}");
            Ok(())
        })
        .await?;
    }
    Ok(())
}

pub(crate) async fn succeeds(shell: &Shell, line: &str) -> Result<String> {
    let printed =
        shell.run(&format!("set -e; export EKIDEN_URL=http://$HOST:8080; {line}")).await?;
    ensure!(!printed.contains("[exit status"), "{line}\n{printed}");
    Ok(printed)
}

/// Waits until exactly these agents answer with `page`.
async fn serves(cluster: &Cluster, page: &str, agents: &[u8]) -> Result<()> {
    until("the agents serve the page", TIMEOUT, async || {
        for agent in [1, 2] {
            let found = get(&format!("http://{}:31080/", cluster.agent_host(agent)))
                .await
                .ok()
                .map(|it| it.body);
            ensure!(
                found.as_deref() == agents.contains(&agent).then_some(page),
                "agent {agent}: {found:?}"
            );
        }
        Ok(())
    })
    .await?;
    cluster.idle().await
}

/// `/script` is a command on the second agent, which runs its config file.
async fn files_are_read_only(shell: &Shell) -> Result<()> {
    succeeds(shell, "ekiden deploy additions/script.yaml").await?;
    for (app, path) in [("/edge", "/usr/share/nginx/html/index.html"), ("/script", "bin/run")] {
        let printed =
            succeeds(shell, &format!("! ekiden exec {app} -- sh -c 'echo > {path}'")).await?;
        ensure!(printed.contains("Read-only file system"), "{printed}");
    }
    Ok(())
}

async fn edit(cluster: &Cluster, browser: &Browser) -> Result<()> {
    browser.go(&cluster.marathon("/ui/apps/edge")).await?;
    browser.text(&hook("live-dot"), |text| text == "Live").await?;
    browser.click(&hook("tab-configuration")).await?;
    browser.text(&hook("config-files"), |text| text.contains("index.html\n•••")).await?;
    browser.click(&hook("btn-reveal")).await?;
    browser.text(&hook("config-files"), |text| text.contains("index.html\nfirst")).await?;
    browser.click(&hook("btn-edit")).await?;
    browser.click(&hook("field-onEveryAgent")).await?;
    browser.type_into(&hook("field-constraints"), "hostname:LIKE:.*").await?;
    browser.type_into(&hook("field-configFiles.0.text"), "第二\n<b>").await?;
    browser.click(&hook("add-configFiles")).await?;
    browser.type_into(&hook("field-configFiles.1.path"), "/etc/").await?;
    browser.click(&hook("btn-review")).await?;
    browser.attribute(&hook("field-configFiles.1.path"), "aria-invalid", "true", TIMEOUT).await?;
    browser.type_into(&hook("field-configFiles.1.path"), "/etc/empty").await?;
    browser.text(&hook("fit"), |text| text.contains("2 of 2")).await?;
    browser.keep_screenshot("config-files-form").await?;
    browser.click(&hook("btn-review")).await?;
    browser
        .text(".review .diff:last-child", |text| text.contains("•••") && !text.contains("first"))
        .await?;
    browser.click(&hook("btn-show-values")).await?;
    browser
        .text(".review .diff:last-child", |text| text.contains("first") && text.contains("<b>"))
        .await?;
    browser.keep_screenshot("config-files-review").await?;
    browser.click(&hook("btn-submit-app")).await?;
    browser.find(&hook("on-every-agent")).await?;
    browser.text(&hook("app-instances"), |text| text.contains("2 of 2")).await.map(drop)
}

/// The script takes a second to stop, and nginx no time.
async fn left_last(cluster: &Cluster) -> Result<()> {
    let state = get(&cluster.master("/state")).await?.expect(200)?;
    let ended =
        state["frameworks"][0]["completed_tasks"].as_array().context("no task has ended")?;
    let end = |name: &str| {
        let statuses = ended
            .iter()
            .filter(|it| it["name"] == name)
            .filter_map(|it| it["statuses"].as_array()?.last());
        statuses.filter_map(|it| it["timestamp"].as_f64()).reduce(f64::max)
    };
    ensure!(end("script").is_some() && end("script") < end("edge"), "{ended:?}");
    Ok(())
}
