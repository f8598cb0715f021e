//! The Debian package's files and scripts, in a container without systemd. `heavy::packages` runs its units.

use std::path::{Path, PathBuf};

use anyhow::{Result, ensure};
use end2end::{cluster, containers::docker};
use tokio::process::Command;
use xtask::Workspace;
use xtask::package::{Compression, Staged};

/// What `dpkg` does from the installation to the purge. Another package's ZooKeeper arrives in between.
const LIFE: &str = "
    units=/usr/lib/systemd/system
    tar -C /package -c etc usr/share/ekiden usr/lib/systemd | tar -C / -x
    /package/DEBIAN/postinst configure | grep 'ekiden init'
    for name in zookeeper mesos-master marathon; do grep -x Requires=ekiden-master.service $units/$name.service; done
    grep -x Requires=ekiden-agent.service $units/mesos-slave.service
    grep -x KillMode=process $units/ekiden-agent.service
    grep -x RestartPreventExitStatus=3 $units/ekiden-agent.service

    mkdir -p /etc/init.d /var/lib/ekiden/master; touch /etc/init.d/zookeeper
    /package/DEBIAN/postinst triggered
    test ! -e $units/zookeeper.service -a -f $units/marathon.service

    /package/DEBIAN/prerm remove; /package/DEBIAN/postrm remove
    test ! -e $units/marathon.service -a -d /var/lib/ekiden/master -a -f /etc/mesos/zk
    # Busybox's `rm` lacks this option.
    sed 's/ --one-file-system//' /package/DEBIAN/postrm | sh -s purge
    test ! -e /var/lib/ekiden -a ! -e /etc/mesos";

/// Builds a Debian package of `program` in `folder`, which the test machine can read. Returns the package's path.
pub(crate) async fn pack(program: PathBuf, version: &'static str, folder: &Path) -> Result<String> {
    let folder = folder.to_owned();
    let pack = move || {
        let workspace = Workspace::locate()?;
        Staged::new(&workspace, &program, version, &folder)?.into_package(Compression::Fast)
    };
    Ok(tokio::task::spawn_blocking(pack).await??.display().to_string())
}

#[tokio::test]
async fn the_package_has_its_files_yields_a_taken_name_and_keeps_data_until_it_is_purged()
-> Result<()> {
    let folder = tempfile::tempdir()?;
    let package = pack(cluster::program()?, "0.1.0", folder.path()).await?;
    let root = folder.path().join("root");
    let unpacked =
        Command::new("dpkg-deb").args(["--raw-extract", &package]).arg(&root).output().await?;
    ensure!(unpacked.status.success(), "{unpacked:?}");
    let version = Command::new(root.join("usr/bin/ekiden")).arg("--version").output().await?;
    ensure!(version.status.success(), "{version:?}");
    for file in [
        "lib/libmesos.so",
        "share/man/man1/ekiden-agent.1.gz",
        "share/doc/ekiden/examples/web.yaml",
        "share/doc/ekiden/examples/clock/.env",
    ] {
        ensure!(root.join("usr").join(file).is_file(), "/usr/{file} is missing");
    }
    let mount = format!("--volume={}:/package:ro", root.display());
    docker(&["run", "--rm", "--network=none", &mount, "docker.io/busybox", "sh", "-exc", LIFE])
        .await
        .map(drop)
}
