//! The files of a release, and the Debian package's scripts in a container without systemd. `heavy::packages` runs both
//! packages under systemd.

use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};
use end2end::{cluster, containers::docker};
use tokio::process::Command;
use xtask::package::{Compression, Staged};
use xtask::{Workspace, release};

/// What `dpkg` does, as functions of the shell.
const DPKG: &str = "
    units=/usr/lib/systemd/system
    install_package() {
        tar -C /package -c etc usr/lib/systemd | tar -C / -x
        /package/DEBIAN/postinst configure
    }
    # Busybox's `rm` lacks this option.
    postrm() { sed 's/ --one-file-system//' /package/DEBIAN/postrm | sh -s $1; }
    remove() { /package/DEBIAN/prerm remove; postrm remove; }
    purge() { rm /etc/mesos/zk /etc/default/ekiden-*; postrm purge; }
";

/// From the installation to the purge. Another package's ZooKeeper arrives in between.
const LIFE: &str = "
    install_package | grep 'ekiden init'
    for name in zookeeper mesos-master marathon; do test $(readlink $units/$name.service) = ekiden-master.service; done
    test $(readlink $units/mesos-slave.service) = ekiden-agent.service
    grep -x KillMode=process $units/ekiden-agent.service
    grep -x RestartPreventExitStatus=3 $units/ekiden-agent.service

    mkdir -p /etc/init.d /var/lib/ekiden/master/log /var/lib/ekiden/agent/volumes/data; touch /etc/init.d/zookeeper
    /package/DEBIAN/postinst triggered
    test ! -L $units/zookeeper.service -a -L $units/marathon.service

    # This folder is no work directory, though a setting names it and it looks like one.
    mkdir -p /var/lib/docker/volumes/data/_data; echo /var/lib/docker > /etc/mesos-slave/docker_store_dir
    remove
    test ! -L $units/marathon.service -a -d /var/lib/ekiden/master -a -f /etc/mesos/zk
    purge
    test ! -e /var/lib/ekiden -a ! -e /etc/mesos -a ! -e /etc/default/ekiden-agent -a -d /var/lib/docker/volumes/data";

/// Puts the text `$DATA` into the file `$FILE`. It must survive with the keys until the printed command is run.
const PURGE: &str = r#"
    install_package
    mkdir -p "${FILE%/*}" /var/lib/ekiden/master
    echo "$DATA" > "$FILE"
    touch /var/lib/ekiden/master/cluster_secret /etc/mesos/cluster_secret
    eval "$SETUP"
    settings=$(cat /etc/mesos/zk /etc/default/ekiden-agent)
    remove | grep 'rm -rf'
    purge > /printed
    test -f "$FILE" -a -f /var/lib/ekiden/master/cluster_secret -a -f /etc/mesos/cluster_secret
    test "$(cat /etc/mesos/zk /etc/default/ekiden-agent)" = "$settings"
    eval "$(tail -n 1 /printed)"
    test ! -e /var/lib/ekiden -a ! -e /etc/mesos -a ! -e /etc/default/ekiden-agent
    case $FILE in /backups/*) test -f "$FILE" ;; *) test ! -e "$FILE" ;; esac"#;

/// A file with data of users, and what else such a machine has.
const PLACES: [(&str, &str); 10] = [
    ("/var/lib/ekiden/agent/volumes/data/a/file", ""),
    ("/var/lib/ekiden/agent/volumes/repositories/a/config", ""),
    ("/var/lib/ekiden/agent/volumes/copies/a/file", ""),
    ("/var/lib/ekiden/agent/left-2026/volumes/data/a/file", ""),
    ("/var/lib/ekiden/master/log/1", "touch /var/lib/ekiden/master/identity"),
    (
        "/var/lib/ekiden/master/snapshots/1",
        r#"touch /var/lib/ekiden/master/identity; echo /marathon-extensions/residences/db > "$FILE""#,
    ),
    (
        "/srv/my work/volumes/data/a/file",
        r#"mkdir '/srv/my work/meta'; echo 'MESOS_WORK_DIR="/srv/my work"' >> /etc/default/ekiden-agent"#,
    ),
    (
        "/srv/agent/volumes/repositories/a/config",
        "mkdir -p /srv/agent/meta /etc/systemd/system/ekiden-agent.service.d
         echo 'ExecStart=ekiden agent --work_dir=/srv/agent/ --port=1' > /etc/systemd/system/ekiden-agent.service.d/a.conf",
    ),
    (
        "/mnt/disk/volumes/data/a/file",
        r#"mkdir /mnt/disk/volumes/descriptions; echo file:///root/disks > /etc/mesos-slave/resources
           echo '[{"disk": {"source": {"mount": {"root": "/mnt/disk"}}}}]' > /root/disks"#,
    ),
    (
        "/backups/a/snapshots/1",
        "mkdir /backups/a/keys; touch /backups/a/config; echo /backups > /etc/mesos-slave/snapshot_repository",
    ),
];

/// Gathers the files of `program`, and lets `pack` write packages of them into `folder`.
pub(crate) async fn staged<T: Send + 'static>(
    program: PathBuf,
    version: &'static str,
    folder: &Path,
    pack: impl FnOnce(&Staged) -> xtask::Result<T> + Send + 'static,
) -> Result<T> {
    let folder = folder.to_owned();
    let pack = move || pack(&Staged::new(&Workspace::locate()?, &program, version, &folder)?);
    Ok(tokio::task::spawn_blocking(pack).await??)
}

async fn shell(folder: &Path, script: &str) -> Result<String> {
    let output = Command::new("sh").current_dir(folder).args(["-ec", script]).output().await?;
    ensure!(output.status.success(), "{script}: {output:?}");
    Ok(String::from_utf8(output.stdout)?)
}

async fn check_files(folder: &Path) -> Result<()> {
    let checked = shell(folder, "sha256sum --check SHA256SUMS").await?;
    ensure!(checked.lines().count() == 3, "{checked}");
    let debian = "dpkg-deb --raw-extract *.deb root; cd root; find etc usr -type f | sort";
    let debian = shell(folder, debian).await?;
    let archive = shell(folder, "tar -tzf *.tar.gz | grep -v '/$' | sort").await?;
    let rpm = "rpm --dbpath=$PWD/none --query --queryformat '[%{FILEMODES:perms} %{FILENAMES}\\n]' --package *.rpm";
    let rpm = shell(folder, &format!("{rpm} | sed -n 's|^-[^ ]* /||p' | sort")).await?;
    ensure!(archive == debian && rpm == debian, "{debian}\n{rpm}\n{archive}");
    for file in [
        "usr/lib/libmesos.so",
        "usr/share/man/man1/ekiden-agent.1.gz",
        "usr/share/doc/ekiden/examples/web.yaml",
        "usr/share/doc/ekiden/examples/clock/.env",
    ] {
        ensure!(debian.lines().any(|it| it == file), "/{file} is missing");
    }
    shell(folder, "root/usr/bin/ekiden --version").await.map(drop)
}

#[tokio::test]
async fn a_release_has_the_same_files_in_each_format_and_purging_spares_the_data_of_users()
-> Result<()> {
    let folder = tempfile::tempdir()?;
    staged(cluster::program()?, "0.1.0~rc.1+9.gaaaaaaa", folder.path(), |staged| {
        staged.check_oldest_system()?;
        release::write(staged, Compression::Fast)
    })
    .await?;
    check_files(folder.path()).await?;

    let mount = format!("--volume={}/root:/package:ro", folder.path().display());
    let run = async |script: &str, file: &str, setup: &str| {
        let variables = [format!("--env=FILE={file}"), format!("--env=SETUP={setup}")];
        let mut args = vec!["run", "--rm", "--network=none", &mount, &variables[0], &variables[1]];
        let script = format!("{DPKG}{script}");
        args.push("--env=DATA=/marathon/volumes/sets/db");
        args.extend(["docker.io/busybox", "sh", "-exc", &script]);
        docker(&args).await
    };
    run(LIFE, "", "").await?;
    for (file, setup) in PLACES {
        run(PURGE, file, setup).await.context(file)?;
    }
    Ok(())
}
