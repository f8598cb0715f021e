//! Operator tasks: replacing, removing, adding and backing up masters, and growing a cluster from one master to three.

use end2end::data_folders;

use super::*;

/// Waits until the output of `ekiden member list` satisfies `wanted`. The first answer may be out of date: if the Raft
/// leader is slow to respond, a master answers with the last member list that it knows.
async fn lists(cluster: &Ensemble, wanted: impl Fn(&str) -> bool) -> Result<()> {
    until("the list of members is as expected", TIMEOUT, async || {
        let list = cluster.ekiden(&["member", "list"]).await?;
        ensure!(wanted(&list), "{list}");
        Ok(())
    })
    .await
}

#[tokio::test]
async fn a_master_is_replaced_removed_and_added_again() -> Result<()> {
    let mut cluster = Ensemble::prepare_steady().await?;
    cluster.start_all("noop").await?;
    put(1, "web", &sleeper(1)).await?;
    let tasks = running(1, "web", 1).await?;
    let refused = cluster.ekiden(&["member", "replace", "1"]).await.unwrap_err().to_string();
    ensure!(refused.contains("master 1 is running"), "{refused}");

    cluster.ekiden(&["member", "add", "4", "192.0.2.4"]).await?;
    lists(&cluster, |list| list.contains("192.0.2.4:2888")).await?;
    cluster.ekiden(&["member", "remove", "4"]).await?;
    lists(&cluster, |list| !list.contains("192.0.2.4")).await?;

    cluster.inject(Fault::Kill, 1).await?;
    fs::remove_dir_all(cluster.work_dir(1))?;
    cluster.start_master(1)?;
    let log = cluster.exited(1).await?;
    ensure!(log.contains("run `ekiden member replace 1`"), "{log}");
    until("the master is replaced", TIMEOUT, async || {
        cluster.ekiden(&["member", "replace", "1"]).await
    })
    .await?;

    let leader = cluster.heal().await?.raft;
    cluster.ekiden(&["member", "remove", &leader.to_string()]).await?;
    let log = cluster.exited(leader).await?;
    ensure!(log.contains("was removed from the cluster"), "{log}");
    fs::remove_dir_all(cluster.work_dir(leader))?;
    cluster.start_master(leader)?;
    let command = format!("member add {leader} 192.0.2.{leader}:2888");
    cluster.machine(leader).wait_for_log("node", &command).await?;
    until("the others have elected a leader, which adds the master", TIMEOUT, async || {
        cluster.ekiden(&command.split(' ').collect::<Vec<_>>()).await
    })
    .await?;
    cluster.leaders().await?;
    cluster.inject(Fault::Kill, next(leader)).await?;
    ensure!(running(leader, "web", 1).await? == tasks);
    Ok(())
}

#[tokio::test]
async fn a_backup_starts_a_new_cluster_that_takes_over_the_running_tasks() -> Result<()> {
    let mut cluster = Ensemble::prepare_steady().await?;
    cluster.start_all("noop").await?;
    put(1, "web", &sleeper(2)).await?;
    let tasks = running(1, "web", 2).await?;
    let file = cluster.machine(0).path("backup").display().to_string();
    cluster.ekiden(&["backup", &file]).await?;

    let leader = cluster.leaders().await?.marathon;
    let abdicate = async |name: &str| {
        let path =
            format!("/v2/leader?backup=file://{}/{name}", cluster.work_dir(leader).display());
        call(next(leader), 8080, "DELETE", &path, &Value::Null).await
    };
    ensure!(
        abdicate("backups/../identity").await.is_err_and(|error| error.to_string().contains("422"))
    );
    abdicate("backups/one").await?;
    let written = fs::read(cluster.work_dir(leader).join("backups/one"))?;
    // Force a failover, so that the agent has seen a higher epoch than any in the backup.
    cluster.inject(Fault::Stop, cluster.leaders().await?.mesos).await?;
    cluster.heal().await?;
    for master in MASTERS {
        cluster.inject(Fault::Kill, master).await?;
    }

    let work_dir = format!("--work_dir={}", cluster.work_dir(2).display());
    let restore =
        async |file: &str| cluster.ekiden(&["restore", file, &work_dir, "--myid=2"]).await;
    let other = format!("{file}.other");
    for (content, message) in
        [(&written[..], "already holds"), (&written[..written.len() - 1], "ends too early")]
    {
        fs::write(&other, content)?;
        let refused = restore(&other).await.unwrap_err().to_string();
        ensure!(refused.contains(message), "{refused}");
    }
    for master in MASTERS {
        fs::remove_dir_all(cluster.work_dir(master))?;
        cluster.configure(master, "etc/mesos-master/join", "true")?;
    }
    restore(&file).await?;
    cluster.heal().await?;
    cluster.inject(Fault::Kill, 2).await?;
    put(1, "web", &json!({"instances": 3})).await?;
    let now = running(3, "web", 3).await.with_context(|| cluster.logs())?;
    ensure!(tasks.iter().all(|task| now.contains(task)), "{tasks:?} {now:?}");
    Ok(())
}

#[tokio::test]
async fn an_old_single_master_data_folder_grows_to_three_masters() -> Result<()> {
    let recorded = data_folders::recorded_state("0.1.0")?;
    let mut cluster = data_folders::unpack("0.1.0").await?;
    cluster.set_masters(3);
    cluster.run().await?;
    cluster.control("kill", "master-1").await?;
    let url = format!(
        "http://{}:8080/v2/apps/{}?force=true",
        cluster.network().address(3),
        data_folders::COMMAND_APP
    );
    until("another master scales the app", TIMEOUT, async || {
        curl::send("PUT", &url, &json!({"instances": 2})).await?.expect(200)
    })
    .await?;
    cluster.control("start", "master-1").await?;
    cluster.settled(data_folders::COMMAND_APP, 2).await?;
    ensure!(
        curl::get(&cluster.marathon("/v2/info")).await?.expect(200)?["frameworkId"]
            == recorded["framework"]
    );
    Ok(())
}
