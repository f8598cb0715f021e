//! Every kind of node logs in to a master that requires authentication.

use std::fs;
use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use end2end::curl::{curl, get};
use end2end::nodes::Nodes;
use end2end::waiting::until;

const TIMEOUT: Duration = Duration::from_secs(30);

/// Waits until the JSON at `url` has `wanted` at `pointer`.
async fn shows(url: &str, pointer: &str, wanted: &str) -> Result<()> {
    until(pointer, TIMEOUT, async || {
        let body = curl(&["--user", "reader:r", url]).await?.expect(200)?;
        ensure!(body.pointer(pointer).is_some_and(|found| found == wanted), "{body}");
        Ok(())
    })
    .await
}

#[tokio::test]
async fn agent_marathon_balancer_and_name_server_send_their_credentials() -> Result<()> {
    let (nodes, folder) = (Nodes::prepare()?, tempfile::tempdir()?);
    let flag = |name: &str, content: &str| {
        let path = folder.path().join(name);
        fs::write(&path, content).map(|()| format!("--{name}={}", path.display()))
    };
    let _master = nodes.master(&[
        &flag("credentials", "agent a\nmarathon m\nreader r\n")?,
        "--authenticate_agents",
        "--authenticate_http_frameworks",
        "--authenticate_http_readonly",
        "--http_credentials=reader:r",
        "--mesos_authentication",
        "--mesos_authentication_principal=marathon",
        &flag("mesos_authentication_secret_file", "m")?,
    ])?;
    shows(&nodes.mesos("/state"), "/frameworks/0/principal", "marathon")
        .await
        .with_context(|| nodes.log("master"))?;
    for url in [nodes.mesos(wire::directory::PATH), nodes.marathon(wire::routes::ROUTES_PATH)] {
        get(&url).await?.expect(401)?;
    }

    let master = format!("--master={}:5050", nodes.address(1));
    let agent = |credential: &str| {
        nodes.start(
            "agent",
            11,
            &[&master, "--containerizers=mesos", &flag("credential", credential)?],
        )
    };
    let mut refused = agent("agent wrong")?;
    until("the agent is refused", TIMEOUT, async || {
        let log = nodes.log("agent");
        ensure!(log.contains("the credentials are wrong"), "{log}");
        Ok(())
    })
    .await?;
    refused.kill().await?;
    let _agent = agent("agent a")?;

    let login = flag("credentials_file", "reader:r\n")?;
    let marathon = format!("--marathon={}", nodes.marathon(""));
    let _dns = nodes.start("dns", 31, &[&master, &login, "--port=8053"])?;
    let _balancer =
        nodes.start("lb", 21, &[&marathon, &login, "--http_port=8880", "--https_port=8443"])?;
    let agents = format!("http://{}:8123/v1/hosts/slave.mesos", nodes.address(31));
    shows(&agents, "/0/ip", &nodes.address(11))
        .await
        .with_context(|| nodes.log("agent") + nodes.log("dns").as_str())?;
    let health = format!("http://{}:9090/_haproxy_health_check", nodes.address(21));
    until("the balancer has its routes", TIMEOUT, async || {
        ensure!(get(&health).await?.status == 200, "{}", nodes.log("lb"));
        Ok(())
    })
    .await
}
