//! What becomes of volumes when a package is removed. `crate::packages` has a case for each place where data can be.

use anyhow::{Context, Result, ensure};
use end2end::{debian_machine::DebianMachine, waiting::until};

use super::{Format, TIMEOUT, settings};

/// Starts a master and an agent, and makes a volume with one file in it. Returns the path of that file.
async fn fill_a_volume(machine: &DebianMachine) -> Result<String> {
    // The work directory is named only in a file that the package manager takes away.
    let moved = "echo MESOS_WORK_DIR=$(cat /etc/mesos-slave/work_dir) >> /etc/default/ekiden-agent
                 rm /etc/mesos-slave/work_dir";
    machine
        .run(&format!("{}\n{moved}\nsystemctl start ekiden-master ekiden-agent", settings(machine)))
        .await?;
    let volumes = machine.agent_folder().join("volumes/data");
    let create =
        format!("ekiden volume create /shop/data --size 16M; ls -d {}/*", volumes.display());
    let folder = until("the volume exists", TIMEOUT, async || machine.run(&create).await).await?;
    let file = format!("{}/orders", folder.lines().last().context("no folder")?);
    machine.run(&format!("echo 42 > {file}")).await.map(|_| file)
}

fn printed_command(output: &str) -> Result<&str> {
    output
        .lines()
        .rfind(|line| line.contains("rm -rf"))
        .with_context(|| format!("no command: {output}"))
}

#[tokio::test]
async fn a_purge_keeps_volumes_and_keys_which_the_next_installation_finds() -> Result<()> {
    let (machine, package) = Format::Debian.installed().await?;
    let file = fill_a_volume(&machine).await?;
    let read = format!("cat {file}; md5sum /var/lib/ekiden/master/cluster_secret /etc/mesos/zk");
    let before = machine.run(&read).await?;
    printed_command(&machine.run("dpkg --purge ekiden").await?)?;
    ensure!(machine.run(&read).await? == before, "the data or its key has changed");

    machine.run(&format!("dpkg --install --force-confold {package}")).await?;
    machine.run("systemctl start ekiden-master ekiden-agent").await?;
    let agent = machine.network().address(11);
    let found = format!("ekiden volume list | grep /shop/data | grep {agent}");
    until("the volume is listed again", TIMEOUT, async || machine.run(&found).await).await?;

    // This is now a master whose cluster has its volumes on other machines. A container has a part of a Docker volume.
    let elsewhere = format!(
        "systemctl stop ekiden-agent; rm -r {}
         mkdir -p /srv/docker-volume /var/lib/ekiden/agent/subpaths/a; touch /srv/docker-volume/file
         mount --bind /srv/docker-volume /var/lib/ekiden/agent/subpaths/a",
        machine.agent_folder().display()
    );
    machine.run(&elsewhere).await?;
    let output = machine.run("dpkg --purge ekiden").await?;
    machine.run("test -f /var/lib/ekiden/master/cluster_secret").await?;
    machine.run(printed_command(&output)?).await?;
    machine
        .run("test ! -e /var/lib/ekiden -a ! -e /etc/mesos -a -f /srv/docker-volume/file")
        .await
        .map(drop)
}

#[tokio::test]
async fn erasing_the_rpm_keeps_volumes_until_the_printed_command_is_run() -> Result<()> {
    let (machine, _) = Format::Rpm.installed().await?;
    let file = fill_a_volume(&machine).await?;
    let output = machine.run("rpm --erase ekiden").await?;
    machine.run(&format!("test -f {file} -a -f /var/lib/ekiden/master/cluster_secret")).await?;
    machine.run(printed_command(&output)?).await?;
    let gone = format!("test ! -e {file} -a ! -e /var/lib/ekiden -a ! -e /etc/mesos");
    machine.run(&gone).await.map(drop)
}
