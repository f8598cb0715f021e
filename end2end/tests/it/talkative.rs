//! With default flags, a task that prints without end harms no neighbour.

use std::path::PathBuf;
use std::process::Command;
use std::time::Duration;

use anyhow::{Result, ensure};
use end2end::cluster::Cluster;
use end2end::waiting::until;

use crate::additions::succeeds;
use crate::command_line::shell::Shell;

/// Each of the two prints as much as the disk holds, and waits for room so that a stalled machine changes nothing.
const FILE: &str = r"id: t
apps:
  - id: command
    cpus: 0.1
    mem: 256
    cmd: &talk |
      for i in $(seq 50); do
        until [ $(stat -f -c %a $MESOS_SANDBOX) -gt 5000 ]; do sleep 0.1; done
        yes $(printf %09999d $i) | head -n 200
      done; echo finished; exec sleep 600
  - {id: container, cpus: 0.7, cmd: *talk, container: {docker: {image: docker.io/busybox}}}
  - {id: quiet, cpus: 0.2, cmd: echo first words; exec sleep 600}";

struct Mounted(PathBuf);

impl Drop for Mounted {
    fn drop(&mut self) {
        let _ = Command::new("umount").arg("--lazy").arg(&self.0).status();
    }
}

#[tokio::test]
async fn old_output_makes_room_and_its_task_is_named() -> Result<()> {
    let mut cluster = Cluster::prepare(1, &[])?;
    cluster.set("MESOS_RESOURCES", "cpus:2;mem:1024;disk:50");
    let (shell, _disk) = (Shell::new(&cluster)?, Mounted(cluster.data().join("agent-1")));
    succeeds(&shell, "mkdir -p $DATA/agent-1; mount -t tmpfs -o size=120m tmpfs $DATA/agent-1")
        .await?;
    cluster.run().await?;
    succeeds(&shell, &format!("ekiden deploy - <<'END'\n{FILE}\nEND")).await?;
    let weights = "cd /sys/fs/cgroup; id=$(cat $DATA/agent-1/meta/identity)
        (cat cpu/ekiden/{commands,agent}-$id/cpu.shares || cat ekiden{,.slice}/cpu.weight) 2> /dev/null |
        xargs | awk '{printf \"%.1f\", $1 / ($1 + $2)}'";
    for (line, words) in [
        ("ekiden logs t/command -n 1", "finished"),
        ("ekiden logs t/container -n 1", "finished"),
        ("ekiden logs t/command --grep ekiden", "Earlier output has been deleted"),
        ("ekiden logs t/container --grep ekiden", "Earlier output has been deleted"),
        ("ekiden logs t/quiet", "first words"),
        ("ekiden status", "The task t_co"),
        (weights, "0.3"),
    ] {
        until(line, Duration::from_secs(120), async || {
            let printed = succeeds(&shell, line).await?;
            ensure!(printed.contains(words), "{printed:.500}");
            Ok(())
        })
        .await?;
    }
    succeeds(&shell, "ekiden app destroy --yes t").await.map(drop)
}
