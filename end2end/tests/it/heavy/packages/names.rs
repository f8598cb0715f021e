//! The names that the original packages give to the services.

use anyhow::{Result, ensure};
use end2end::{debian_machine::DebianMachine, waiting::until};

use super::{Format, TIMEOUT, main_pid, settings};

/// The service names used in the guide, and the systemd units they refer to.
const ALIASES: [(&str, &str); 4] = [
    ("zookeeper", "ekiden-master"),
    ("mesos-master", "ekiden-master"),
    ("marathon", "ekiden-master"),
    ("mesos-slave", "ekiden-agent"),
];

/// Fails unless `systemctl status` shows this state for every name of `unit`, and succeeds only if that is `active`.
async fn all_names_are(machine: &DebianMachine, unit: &str, state: &str) -> Result<()> {
    for (name, _) in ALIASES.iter().filter(|(_, of)| *of == unit) {
        let status =
            machine.run(&format!("systemctl status {name} && echo succeeded || true")).await?;
        ensure!(status.contains(&format!("Active: {state} ")), "{name} is not {state}: {status}");
        ensure!(status.trim_end().ends_with("succeeded") == (state == "active"), "{status}");
    }
    Ok(())
}

#[tokio::test]
async fn the_original_names_control_the_units_and_show_their_true_state() -> Result<()> {
    let (machine, _) = Format::Rpm.installed().await?;
    machine.run(&settings(&machine)).await?;
    for (name, unit) in ALIASES {
        // As `ekiden init` does it.
        machine.run(&format!("systemctl start {unit}")).await?;
        all_names_are(&machine, unit, "active").await?;
        let first = main_pid(&machine, unit).await?;
        machine.run(&format!("systemctl restart {name}")).await?;
        let second = main_pid(&machine, unit).await?;
        ensure!(second != 0 && first != second, "{name}: {first}, {second}");
        machine.run(&format!("systemctl stop {name}")).await?;
        all_names_are(&machine, unit, "inactive").await?;

        let switch = |verb| format!("systemctl {verb} {name}; systemctl is-enabled {unit} || true");
        ensure!(machine.run(&switch("enable")).await?.trim() == "enabled", "{name}");
        ensure!(machine.run(&switch("disable")).await?.trim() == "disabled", "{name}");
    }

    // After a crash, systemd keeps trying to start a master with the first setting, and gives up with the second.
    machine.run("systemctl start mesos-master; echo 2 > /etc/mesos-master/quorum").await?;
    for (script, state) in [
        ("systemctl kill --signal=KILL mesos-master", "activating"),
        ("echo none > /etc/mesos-master/port", "failed"),
    ] {
        machine.run(script).await?;
        until(script, TIMEOUT, async || all_names_are(&machine, "ekiden-master", state).await)
            .await?;
    }
    ensure!(machine.run("systemctl start mesos-master").await.is_err(), "it starts without a port");
    until("the journal has both logs under the original names", TIMEOUT, async || {
        let master = "journalctl --unit=mesos-master | grep /etc/mesos-master/port";
        machine.run(&format!("{master}; journalctl --unit=mesos-slave | grep 5051")).await
    })
    .await
    .map(drop)
}

/// Gives `mesos-master` a unit of its own, as earlier packages did, and starts the master with it. Another unit refers
/// to the name, so that systemd never forgets it.
const EARLIER_UNIT: &str = "
    cd /usr/lib/systemd/system
    rm mesos-master.service
    mkdir ekiden-master.service.d
    printf '[Unit]\\nPartOf=mesos-master.service\\n' > ekiden-master.service.d/mesos-master.conf
    printf '%s\\n' '# Part of the package ekiden: the name' '[Unit]' Requires=ekiden-master.service \
        '[Service]' Type=oneshot RemainAfterExit=yes 'ExecStart=systemctl start ekiden-master.service' \
        '[Install]' WantedBy=multi-user.target > mesos-master.service
    printf '[Unit]\\nAfter=mesos-master.service\\n[Service]\\nExecStart=sleep 100000\\n' > framework.service
    systemctl daemon-reload
    systemctl enable --now mesos-master
    systemctl start framework";

#[tokio::test]
async fn an_upgrade_turns_the_units_of_earlier_packages_into_aliases() -> Result<()> {
    let (machine, package) = Format::Debian.installed().await?;
    machine.run(&settings(&machine)).await?;
    machine.run(EARLIER_UNIT).await?;
    let before = main_pid(&machine, "ekiden-master").await?;
    machine.run(&Format::Debian.install(&package)).await?;
    let after = main_pid(&machine, "mesos-master").await?;
    ensure!(before != 0 && after != 0 && before != after, "{before}, {after}");
    all_names_are(&machine, "ekiden-master", "active").await?;
    all_names_are(&machine, "ekiden-agent", "inactive").await?;
    machine.run("systemctl is-enabled ekiden-master; test ! -e /usr/lib/systemd/system/ekiden-master.service.d").await.map(drop)
}

/// Builds stand-ins for a package like Debian's `zookeeperd`, whose service has an init script but no systemd unit.
const ZOOKEEPERD: &str = "
    mkdir -p /root/zookeeperd/DEBIAN /root/zookeeperd/etc/init.d
    cd /root/zookeeperd
    printf '#!/bin/sh\\n### BEGIN INIT INFO\\n# Provides: zookeeper\\n### END INIT INFO\\n' > etc/init.d/zookeeper
    chmod 755 etc/init.d/zookeeper
    printf 'Package: zookeeperd\\nVersion: 1\\nArchitecture: all\\nMaintainer: a <a@b.example>\\nDescription: a\\n' > DEBIAN/control
    dpkg-deb --build . /root/Debian
    printf '%s\\n' 'Name: zookeeperd' 'Version: 1' 'Release: 1' 'Summary: a' 'License: a' 'BuildArch: noarch' %description \
        %install 'cp -r /root/zookeeperd/etc %{buildroot}' %files /etc/init.d/zookeeper > /root/zookeeperd.spec
    rpmbuild --quiet -bb /root/zookeeperd.spec
    mv /root/rpmbuild/RPMS/noarch/zookeeperd-* /root/Rpm";

#[tokio::test]
async fn another_packages_zookeeper_service_is_not_shadowed() -> Result<()> {
    for format in [Format::Debian, Format::Rpm] {
        let (machine, package) = format.installed().await?;
        let is_ours = async || -> Result<bool> {
            let unit = machine.run("systemctl show --property=Id --value zookeeper").await?;
            Ok(unit.trim() == "ekiden-master.service")
        };
        machine.run(ZOOKEEPERD).await?;
        ensure!(is_ours().await?, "{format:?}: the name is free, but not used");
        machine.run(&format.install(&format!("/root/{format:?}"))).await?;
        ensure!(!is_ours().await?, "{format:?}: the alias hides the service that came later");
        machine.run(format.remove()).await?;
        machine.run(&format.install(&package)).await?;
        ensure!(!is_ours().await?, "{format:?}: the alias hides the service that was there before");
    }
    Ok(())
}
