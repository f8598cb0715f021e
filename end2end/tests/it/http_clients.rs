//! How HTTP clients reach the three servers: which host names are accepted, and whether connections can be reused.

use std::process::Stdio;

use anyhow::{Result, ensure};
use end2end::{cluster::Cluster, curl::curl};
use tokio::process::Command;
use xtask::Workspace;

#[tokio::test]
async fn all_servers_accept_only_private_and_allowed_host_names() -> Result<()> {
    let mut cluster = Cluster::prepare(1, &["--containerizers=mesos"])?;
    cluster.set("MESOS_ALLOWED_HOSTS", "ekiden.example.com");
    cluster.run().await?;
    for url in [
        cluster.master("/state"),
        cluster.master("/ui/api/v1/home"),
        cluster.marathon("/v2/apps"),
        cluster.marathon("/ui/api/v1/apps"),
        format!("http://{}:5051/state", cluster.agent_host(1)),
    ] {
        for (name, status) in [
            ("master1", 200),
            ("marathon.mesos", 200),
            ("ekiden.example.com", 200),
            ("another.example.com", 403),
        ] {
            let reply = curl(&["-H", &format!("Host: {name}"), &url]).await?;
            ensure!(reply.status == status, "{url} as {name}: {} {}", reply.status, reply.body);
            let hint = "--allowed_hosts=another.example.com";
            ensure!(status == 200 || reply.body.contains(hint), "{}", reply.body);
        }
    }
    Ok(())
}

#[tokio::test]
async fn http_clients_from_pythons_standard_library_work() -> Result<()> {
    let cluster = Cluster::start_with(0, &["--containerizers=mesos"]).await?;
    let script = Workspace::locate()?.root().join("end2end/clients/standard_library.py");
    let server = cluster.marathon("").trim_start_matches("http://").to_owned();
    let mut client = Command::new("python3");
    client.arg(script).arg(server).stdin(Stdio::null()).kill_on_drop(true);
    let output = client.output().await?;
    ensure!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    Ok(())
}
