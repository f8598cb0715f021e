//! A volume that outgrows its size takes no room from its neighbour.

use anyhow::{Context as _, Result, ensure};
use end2end::cluster::Cluster;
use end2end::small_disk::SmallDisk;
use end2end::waiting::until;

use super::TIMEOUT;
use crate::additions::succeeds;
use crate::command_line::shell::Shell;

/// `hog` comes close to what `db` has reserved at once, and then writes on slowly, so that a stalled machine changes nothing.
/// Its files count as its memory.
const FILE: &str = r"id: t
apps:
  - id: db
    cmd: exec sleep 600
    container: {type: MESOS, volumes: [{containerPath: v, hostPath: 'volume:db', mode: RW, persistent: {size: 200}}]}
  - id: hog
    dependencies: [db]
    mem: 512
    cmd: head -c 176M /dev/zero > v/large; while sleep 0.1; do head -c 100K /dev/zero >> v/log; done
    container: {type: MESOS, volumes: [{containerPath: v, hostPath: 'volume:hog', mode: RW, persistent: {size: 10}}]}";

#[tokio::test]
async fn a_task_is_paused_while_it_would_take_the_room_of_another_volume() -> Result<()> {
    let mut cluster = Cluster::prepare(1, &[])?;
    cluster.set("MESOS_RESOURCES", "cpus:2;mem:1024;disk:300");
    let (shell, _disk) =
        (Shell::new(&cluster)?, SmallDisk::mount(&cluster.data().join("agent-1"), 400)?);
    cluster.run().await?;
    succeeds(&shell, &format!("ekiden deploy - <<'END'\n{FILE}\nEND")).await?;
    let is_paused = async |expected: bool| {
        until("the status tells of the pause", TIMEOUT * 2, async || {
            let status = succeeds(&shell, "ekiden status").await?;
            ensure!(
                status.contains("is paused, because its volume hog is full") == expected,
                "{status}"
            );
            Ok(())
        })
        .await
        .with_context(|| cluster.logs())
    };
    is_paused(true).await?;
    let volumes = "cd $DATA/agent-1/volumes/roles/marathon";
    succeeds(
        &shell,
        &format!("{volumes}; (cd *#db#*; head -c 195M /dev/zero > all; rm all); rm *#hog#*/large"),
    )
    .await?;
    is_paused(false).await?;
    let grows = "cd *#hog#*; old=$(stat -c %s log); until [ $(stat -c %s log) -gt $old ]; do sleep 0.1; done";
    succeeds(&shell, &format!("{volumes}; {grows}; ekiden app destroy --yes t")).await.map(drop)
}

mod heavy {
    use super::*;

    #[tokio::test]
    async fn a_folder_that_fits_into_the_store_but_not_into_its_volume_stops_no_instance()
    -> Result<()> {
        let mut cluster = Cluster::prepare(1, &[])?;
        cluster.set("MESOS_RESOURCES", "cpus:2;mem:1024;disk:5000");
        let (shell, _disk) =
            (Shell::new(&cluster)?, SmallDisk::mount(&cluster.data().join("agent-1"), 400)?);
        cluster.run().await?;
        let file = "{name: t, services: {web: {image: busybox, network_mode: none, command: sleep 600, stop_signal: SIGKILL, volumes: [./data:/data]}}}";
        succeeds(
            &shell,
            &format!("mkdir data; echo a > data/a; echo '{file}' > compose.yaml; ekiden deploy"),
        )
        .await?;
        let before = cluster.settled("t/web", 1).await?["tasks"][0]["id"].take();
        let refusal = shell.run("head -c 200M /dev/urandom > data/large; EKIDEN_URL=http://$HOST:8080 ekiden deploy").await?;
        ensure!(refusal.contains("do not fit on") && refusal.contains("status: 1"), "{refusal}");
        ensure!(cluster.settled("t/web", 1).await?["tasks"][0]["id"] == before);
        succeeds(&shell, "ekiden app destroy --yes /t").await.map(drop)
    }
}
