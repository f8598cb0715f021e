//! Tests that a secret reaches a Docker task and a command task, and does not leak anywhere else. Secrets work without
//! any extra configuration of the master.

use std::{fs, os::unix::fs::PermissionsExt as _, path::Path, time::Duration};

use anyhow::{Context, Result, ensure};
use end2end::{
    cluster,
    curl::{delete, get, send},
    nodes::Nodes,
    waiting::until,
};
use serde_json::json;
use tokio::process::Command;

const TIMEOUT: Duration = Duration::from_secs(60);
/// The common prefix of all secret values, as text and in Base64.
const TRACES: [&str; 2] = ["open-sesame-", "b3Blbi1zZXNhbWUt"];
/// Prints the secret variable and the secret file in upper case. The test later searches for leaked secrets, and upper
/// case keeps that search from matching this output.
const SCRIPT: &str = r#"echo "$DB $(cat $MESOS_SANDBOX/keys/db)" | tr a-z A-Z; trap exit TERM; for i in $(seq 900); do sleep 0.2; done"#;

#[tokio::test]
async fn tasks_get_a_secret_and_nobody_else_does() -> Result<()> {
    let nodes = Nodes::prepare()?;
    let _running = (nodes.master(&[])?, nodes.agent()?);
    let apps = nodes.marathon("/v2/apps");
    until("Marathon answers", TIMEOUT, async || get(&apps).await?.expect(200)).await?;
    secret(&nodes, &["set", "/team/db"], "open-sesame-1").await?;
    let docker =
        json!({"type": "DOCKER", "docker": {"image": "docker.io/busybox", "network": "HOST"}});
    for (id, mut container) in
        [("/team/docker", docker), ("/team/command", json!({"type": "MESOS"}))]
    {
        container["volumes"] = json!([{"containerPath": "keys/db", "secret": "db"}]);
        let app = json!({"id": id, "cmd": SCRIPT, "cpus": 0.1, "mem": 32, "container": container,
            "env": {"DB": {"secret": "db"}}, "secrets": {"db": {"source": "/team/db"}}});
        send("POST", &apps, &app).await?.expect(201)?;
    }
    until("the first value arrives", TIMEOUT, async || both_print(&nodes, "OPEN-SESAME-1").await)
        .await?;
    secret(&nodes, &["set", "/team/db", "--restart"], "open-sesame-2").await?;
    let agent = until("the second value arrives", TIMEOUT, async || {
        both_print(&nodes, "OPEN-SESAME-2").await
    })
    .await?;

    ensure!(secret(&nodes, &["list"], "").await?.contains("/team/command, /team/docker"));
    ensure!(
        secret(&nodes, &["remove", "/team/db"], "").await.is_err(),
        "a secret that is in use was removed"
    );
    search_responses(&nodes, &agent).await?;
    let work_dir = nodes.work_dir("agent");
    search_files(&work_dir.join("slaves")).await?;
    ensure!(fs::metadata(work_dir.join("secrets"))?.permissions().mode() & 0o777 == 0o700);

    delete(&nodes.marathon("/v2/groups/team")).await?.expect(200)?;
    until("no container, log or data file has the value", TIMEOUT, async || {
        ensure!(nodes.containers().await?.is_empty(), "a container is left");
        search_files(work_dir.parent().context("no parent folder")?).await
    })
    .await?;
    until("the secret is removed", TIMEOUT, async || {
        secret(&nodes, &["remove", "/team/db"], "").await
    })
    .await?;
    Ok(())
}

/// Runs `ekiden secret` with one line of input, and returns its output.
async fn secret(nodes: &Nodes, args: &[&str], line: &str) -> Result<String> {
    let input = tempfile::NamedTempFile::new()?;
    fs::write(&input, format!("{line}\n"))?;
    let master = nodes.mesos("").replace("http://", "--master=");
    let mut command = Command::new(cluster::program()?);
    let output =
        command.arg("secret").args(args).arg(master).stdin(input.reopen()?).output().await?;
    ensure!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    Ok(String::from_utf8(output.stdout)?)
}

/// Checks that both apps are deployed and have printed the secret `value`. Returns the URL of their agent.
async fn both_print(nodes: &Nodes, value: &str) -> Result<String> {
    let apps = get(&nodes.marathon("/v2/apps?embed=apps.lastTaskFailure")).await?.body;
    ensure!(get(&nodes.marathon("/v2/deployments")).await?.expect(200)? == json!([]), "{apps}");
    let agents = get(&nodes.mesos("/slaves")).await?.expect(200)?;
    let agent =
        agents["slaves"][0]["pid"].as_str().context("no agent")?.replace("slave(1)@", "http://");
    let state = get(&format!("{agent}/state")).await?.expect(200)?;
    for index in 0..2_usize {
        let sandbox =
            state["frameworks"][0]["executors"][index]["directory"].as_str().context("no task")?;
        let download = format!("{agent}/files/download?path={sandbox}");
        let output = get(&format!("{download}/stdout")).await?.body;
        ensure!(output.contains(&format!("{value} {value}\n")), "{sandbox}: {output}");
        let file = get(&format!("{download}/keys/db")).await?.body;
        ensure!(file.is_empty(), "the file API shows {file}");
    }
    Ok(agent)
}

async fn search_responses(nodes: &Nodes, agent: &str) -> Result<()> {
    let openapi = get(&nodes.marathon("/ekiden/v1/openapi.json")).await?.expect(200)?;
    let paths = openapi["paths"].as_object().context("no paths")?.keys();
    let paths =
        paths.map(|path| path.replace("{app}", "team/docker").replace("{secret}", "team/db"));
    let paths = paths.filter(|path| !path.contains('{') && path != "/v2/events");
    let mut urls: Vec<_> = paths.map(|path| nodes.marathon(&path)).collect();
    urls.extend(
        ["/state", "/tasks", "/frameworks", "/ekiden/v1/history/tasks"].map(|it| nodes.mesos(it)),
    );
    urls.extend(["/state", "/containers"].map(|path| format!("{agent}{path}")));
    let mut responses = Vec::new();
    for url in urls {
        responses.push((get(&url).await?.body, url));
    }
    for url in [nodes.mesos("/api/v1"), format!("{agent}/api/v1")] {
        let state = send("POST", &url, &json!({"type": "GET_STATE"})).await?.expect(200)?;
        responses.push((state.to_string(), url));
    }
    for (body, url) in responses {
        ensure!(!TRACES.iter().any(|trace| body.contains(trace)), "{url} shows the value: {body}");
    }
    Ok(())
}

async fn search_files(folder: &Path) -> Result<()> {
    let found = Command::new("grep")
        .args(["-rlF", "-e", TRACES[0], "-e", TRACES[1]])
        .arg(folder)
        .output()
        .await?;
    ensure!(found.status.code() == Some(1), "the value was found, or grep failed: {found:?}");
    Ok(())
}
