//! The OpenAPI descriptions against a real cluster.

use std::fs;

use anyhow::{Context as _, Result, ensure};
use end2end::{clients, cluster::Cluster, curl::get};
use openapi::Port;
use tokio::process::Command;

#[tokio::test]
async fn the_descriptions_have_every_route_and_fit_every_answer() -> Result<()> {
    let mut cluster = Cluster::prepare(2, &["--lb", "--high_ports"])?;
    cluster.set("RUST_LOG", "info,ekiden::nodes::parts=debug");
    cluster.set("MARATHON_EVENT_SUBSCRIBER", "http_callback");
    cluster.run().await?;
    every_route_is_described(&cluster)?;
    the_consoles_commands_work(&cluster).await.context("curl")?;
    let (host, token) =
        (cluster.network().address(1).to_string(), cluster.data().join("master-1/operator_token"));
    for script in ["api/generated.py", "api/walk.py"] {
        let mut python = Command::new(clients::python_with("api").await?);
        succeeds(python.arg("-B").arg(clients::file(script)?).arg(&host).arg(&token))
            .await
            .context(script)?;
    }
    Ok(())
}

#[tokio::test]
async fn the_scripts_are_type_checked() -> Result<()> {
    let mut mypy = Command::new(clients::python_with("api").await?);
    mypy.args(["-B", "-m", "mypy", "--strict", "--cache-dir=/dev/null"]);
    succeeds(mypy.arg(clients::file("api")?)).await.map(drop)
}

/// Marathon's own routes are behind a fallback. The tests of its service list those.
fn every_route_is_described(cluster: &Cluster) -> Result<()> {
    let log = fs::read_to_string(cluster.data().join("logs/master-1.log"))?;
    let routers = Vec::from_iter(log.lines().filter(|it| it.contains("a port has these routes")));
    ensure!(routers.len() == 2, "{log}");
    for (port, routes) in [Port::Mesos, Port::Marathon].into_iter().zip(routers) {
        let missing = port.description().lacks(routes);
        ensure!(
            routes.contains("/ekiden/v1/whoami") && missing.is_empty(),
            "{port:?}: {missing:#?}"
        );
    }
    Ok(())
}

/// Pastes commands from the page into a shell.
async fn the_consoles_commands_work(cluster: &Cluster) -> Result<()> {
    let page = get(&cluster.master("/ui/manual/api-8080-apps")).await?.body;
    let mut printed = Vec::new();
    for id in ["createapp", "listapps"] {
        let section = page.split_once(&format!(" id=\"{id}\"")).context(id)?.1;
        let block =
            section.split_once("language-curl\">").and_then(|it| it.1.split_once("</code>"));
        let line = block.context("no command")?.0.replace("&quot;", "\"").replace("&amp;", "&");
        printed.push(
            succeeds(
                Command::new("sh").arg("-c").arg(format!("{} --fail-with-body", line.trim_end())),
            )
            .await?,
        );
    }
    let created: serde_json::Value = serde_json::from_str(&printed[0])?;
    let id = created["id"].as_str().context("no id")?;
    ensure!(printed[1].contains(id), "{printed:?}");
    cluster.manage(&["app", "destroy", "--yes", id]).await.map(drop)
}

async fn succeeds(command: &mut Command) -> Result<String> {
    let output = command.kill_on_drop(true).output().await?;
    let [printed, errors] =
        [output.stdout, output.stderr].map(|it| String::from_utf8_lossy(&it).into_owned());
    ensure!(output.status.success(), "{printed}{errors}");
    Ok(printed)
}
