//! Tests `cargo xtask up`: it prints both addresses, Ctrl-C stops everything, data survives a restart, and each missing
//! prerequisite is reported in one sentence.

use std::{fs, net::TcpListener, path::PathBuf, process::Stdio, time::Duration};

use anyhow::{Context, Result, ensure};
use end2end::{cluster::Cluster, curl::get, fixture, waiting::until};
use xtask::Workspace;

#[tokio::test]
async fn an_app_and_its_container_survive_a_cluster_restart() -> Result<()> {
    let mut cluster = Cluster::start(1).await?;
    until("both addresses are printed", Duration::from_secs(60), async || {
        let printed = cluster.printed();
        ensure!(
            printed.contains(&cluster.master("/")) && printed.contains(&cluster.marathon("/ui/")),
            "{printed}"
        );
        Ok(())
    })
    .await?;
    until("the variable for commands is printed", Duration::from_secs(60), async || {
        let line = format!("export EKIDEN_URL={}\n", cluster.marathon(""));
        ensure!(cluster.printed().contains(&line), "{}", cluster.printed());
        Ok(())
    })
    .await?;
    until("the path of libmesos.so is printed", Duration::from_secs(60), async || {
        let line = format!("export MESOS_NATIVE_JAVA_LIBRARY={}", cluster.libmesos().display());
        ensure!(
            cluster.printed().contains(&line) && cluster.libmesos().is_file(),
            "{}",
            cluster.printed()
        );
        Ok(())
    })
    .await?;
    cluster.post(&fixture("guide/nginx.json")).await?.expect(201)?;
    let before = cluster.settled("nginx", 1).await?["tasks"][0]["id"].clone();

    cluster.stop().await?;
    ensure!(get(&cluster.marathon("/ping")).await.is_err(), "Marathon still answers");
    ensure!(cluster.running("docker.io/nginx").await?.len() == 1, "Ctrl-C stopped the container");

    cluster.run().await?;
    let after = cluster.settled("nginx", 1).await?["tasks"][0]["id"].clone();
    ensure!(before == after, "{before} became {after}");
    ensure!(cluster.containers().await?.len() == 1, "another container was started");
    Ok(())
}

#[tokio::test]
async fn the_cluster_restarts_without_its_history_database() -> Result<()> {
    let mut cluster = Cluster::start(1).await?;
    cluster.post(&fixture("guide/nginx.json")).await?.expect(201)?;
    let before = cluster.settled("nginx", 1).await?["tasks"][0]["id"].clone();
    cluster.stop().await?;
    let folder = cluster.data().join("master-1");
    let is_history = |path: &PathBuf| {
        path.file_name().is_some_and(|name| name.to_string_lossy().starts_with("history.sqlite"))
    };
    let files = fs::read_dir(&folder)?.map(|entry| Ok(entry?.path()));
    let files: Vec<PathBuf> = files.collect::<Result<_>>()?;
    let history: Vec<&PathBuf> = files.iter().filter(|path| is_history(path)).collect();
    ensure!(!history.is_empty(), "there is no history among {files:?}");
    for file in history {
        fs::remove_file(file)?;
    }
    cluster.run().await?;
    let after = cluster.settled("nginx", 1).await?["tasks"][0]["id"].clone();
    ensure!(before == after, "{before} became {after}");
    ensure!(cluster.containers().await?.len() == 1, "another container was started");
    Ok(())
}

#[tokio::test]
async fn a_fresh_start_is_empty_and_removes_only_its_own_containers() -> Result<()> {
    let (mut ours, other) = tokio::try_join!(Cluster::start(1), Cluster::start(1))?;
    let of_readme = Workspace::locate()?.root().join("server/docs/examples/web.yaml");
    ours.manage(&["deploy", &of_readme.to_string_lossy()]).await?;
    ensure!(ours.running("docker.io/nginx").await?.len() == 2, "the README's app does not run");
    other.post(&fixture("guide/nginx.json")).await?.expect(201)?;
    other.settled("nginx", 1).await?;
    ours.stop().await?;
    ours.run_fresh().await?;
    ensure!(ours.containers().await?.is_empty(), "containers of the previous cluster still exist");
    let apps = get(&ours.marathon("/v2/apps")).await?.expect(200)?;
    ensure!(
        apps == serde_json::json!({"apps": []}),
        "apps of the previous cluster still exist: {apps}"
    );
    ensure!(
        other.running("docker.io/nginx").await?.len() == 1,
        "another cluster lost its container"
    );
    Ok(())
}

#[tokio::test]
async fn a_port_in_use_is_reported_in_one_line_with_its_address() -> Result<()> {
    let cluster = Cluster::prepare(1, &[])?;
    let agent = cluster.network().address(11);
    let _holder = TcpListener::bind((agent, 5051))?;
    let start = cluster.command()?.stdin(Stdio::null()).output();
    let output =
        tokio::time::timeout(Duration::from_secs(60), start).await.context("it did not exit")??;
    let message = String::from_utf8_lossy_owned(output.stdout)
        + String::from_utf8_lossy(&output.stderr).as_ref();
    ensure!(!output.status.success() && message.contains(&format!("{agent}:5051")), "{message}");
    ensure!(message.trim().lines().count() == 1, "more than one sentence: {message}");
    Ok(())
}

#[tokio::test]
async fn without_docker_the_cluster_starts_with_a_warning() -> Result<()> {
    let cluster = Cluster::start_with(1, &["--docker_socket=/nowhere/docker.sock"]).await?;
    let printed = cluster.printed();
    ensure!(printed.contains("/nowhere/docker.sock") && printed.contains("docker.io"), "{printed}");
    ensure!(get(&cluster.master("/health")).await?.status == 200, "the master is not healthy");
    Ok(())
}
