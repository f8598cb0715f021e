//! What only a restic newer than Debian's can do.

use anyhow::{Result, ensure};
use end2end::clients;
use end2end::cluster::Cluster;

use crate::additions::succeeds;
use crate::command_line::shell::Shell;

#[tokio::test]
async fn a_sparse_file_stays_sparse_through_a_move() -> Result<()> {
    let restic = clients::python_with("rclone").await?.with_file_name("restic");
    let mut cluster = Cluster::prepare(2, &[])?;
    cluster.set("MESOS_RESTIC", &restic.to_string_lossy());
    cluster.run().await?;
    let line = "echo 'services: {vm: {image: busybox, network_mode: none, command: sleep 1000, volumes: [/v]}}' > compose.yaml
        ekiden deploy -p lab compose.yaml; ekiden exec lab/vm -- truncate -s 200M /v/disk
        ekiden volume move /lab/vm; ekiden app restart lab/vm; ekiden exec lab/vm -- stat -c '%s in %b blocks' /v/disk";
    let printed = succeeds(&Shell::new(&cluster)?, line).await?;
    ensure!(printed.contains("209715200 in 0 blocks"), "{printed}");
    Ok(())
}
