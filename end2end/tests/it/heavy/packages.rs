//! Tests the Debian package and the RPM on a machine with systemd: installs them, upgrades them while tasks are running,
//! and removes them.

use std::time::Duration;

use anyhow::{Context, Result, ensure};
use end2end::{
    builds::Installed,
    cluster, commands,
    curl::{get, send},
    debian_machine::{DOCKER_SOCKET, DebianMachine},
    hosts::{Switch, join_line},
    waiting::until,
};
use serde_json::json;

mod data;
mod format;
mod names;

use format::Format;

const TIMEOUT: Duration = Duration::from_secs(60);

/// Writes the settings as an administrator would, in files and variables, using the test's own addresses.
fn settings(machine: &DebianMachine) -> String {
    let (master, agent) = (machine.network().address(1), machine.network().address(11));
    format!(
        "echo zk://{master}:2181/mesos > /etc/mesos/zk
         echo {master} > /etc/mesos-master/ip
         echo {agent} > /etc/mesos-slave/ip
         echo {} > /etc/mesos-slave/work_dir
         echo {DOCKER_SOCKET} > /etc/mesos-slave/docker_socket
         echo MESOS_CLUSTER_LABEL={} >> /etc/default/ekiden-agent",
        machine.agent_folder().display(),
        machine.label()
    )
}

/// URL of `path` on the machine's Mesos master (5050) or Marathon (8080).
fn url(machine: &DebianMachine, port: u16, path: &str) -> String {
    format!("http://{}:{port}{path}", machine.network().address(1))
}

/// The PID of a systemd unit's main process; 0 if the unit is not running.
async fn main_pid(machine: &DebianMachine, unit: &str) -> Result<u32> {
    let shown = machine.run(&format!("systemctl show --property=MainPID --value {unit}")).await?;
    Ok(shown.trim().parse()?)
}

/// What runs on the machine, as the Docker Engine and the operating system see it.
#[derive(Debug, PartialEq, Eq)]
struct Running {
    containers: Vec<String>,
    commands: Vec<u32>,
}

async fn running(machine: &DebianMachine) -> Result<Running> {
    let containers = machine.containers().await?;
    let containers = containers.iter().filter(|container| container.state() == "running");
    let id = |container: &end2end::containers::Container| container.at("/Id").to_string();
    Ok(Running {
        containers: containers.map(id).collect(),
        commands: commands::running(machine.folder()),
    })
}

/// Waits until the agent is active and Marathon reports one running task of each app; returns the address of nginx.
async fn serves(machine: &DebianMachine) -> Result<String> {
    let serves = until("nginx is served and the command runs", TIMEOUT, async || {
        let slaves = get(&url(machine, 5050, "/slaves")).await?.expect(200)?;
        ensure!(slaves["slaves"][0]["active"] == true, "{slaves}");
        let tasks = get(&url(machine, 8080, "/v2/tasks")).await?.expect(200)?;
        let tasks = tasks["tasks"].as_array().context("no tasks")?;
        let is_running = tasks.iter().filter(|task| task["state"] == "TASK_RUNNING").count() == 2;
        let nginx = tasks.iter().find(|task| task["appId"] == "/nginx");
        let nginx = nginx.filter(|_| is_running).with_context(|| format!("{tasks:?}"))?;
        let address =
            format!("http://{}:{}/", nginx["host"].as_str().unwrap_or_default(), nginx["ports"][0]);
        let page = get(&address).await?;
        ensure!(page.status == 200 && page.body.contains("nginx"), "{address}: {page:?}");
        Ok(address)
    });
    let log = async || machine.run("journalctl --no-pager --lines=100 --unit='ekiden-*'").await;
    match serves.await {
        Ok(address) => Ok(address),
        Err(error) => Err(error.context(log().await?)),
    }
}

/// Starts the services with the commands from the deployment guide: first the master's services and then the agent, all
/// on the same machine. Then posts two apps.
async fn start(machine: &DebianMachine) -> Result<()> {
    machine.run(&settings(machine)).await?;
    machine
        .run(
            "systemctl enable zookeeper && systemctl enable mesos-master && systemctl enable marathon
             systemctl start zookeeper && systemctl start mesos-master && systemctl start marathon
             systemctl disable mesos-slave
             systemctl start mesos-slave && systemctl enable mesos-slave",
        )
        .await?;
    let nginx = json!({
        "id": "/nginx", "cpus": 0.1, "mem": 32, "instances": 1,
        "container": {"type": "DOCKER", "docker": {"image": "docker.io/nginx", "network": "BRIDGE",
            "portMappings": [{"containerPort": 80, "hostPort": 0}]}},
    });
    let command = json!({
        "id": "/command", "cpus": 0.1, "mem": 16, "instances": 1, "cmd": "exec sleep 100000",
    });
    for app in [nginx, command] {
        until("Marathon accepts an app", TIMEOUT, async || {
            let reply = send("POST", &url(machine, 8080, "/v2/apps"), &app).await?;
            // 409 means that an earlier attempt created the app but was not acknowledged.
            ensure!(matches!(reply.status, 201 | 409), "{reply:?}");
            Ok(())
        })
        .await?;
    }
    Ok(())
}

/// Copies the host's HAProxy.
async fn install_haproxy(machine: &DebianMachine) -> Result<()> {
    let folder = machine.folder().display();
    let copy = format!("cp /usr/sbin/haproxy $(ldd /usr/sbin/haproxy | grep -o '/[^ ]*') {folder}");
    let copied = tokio::process::Command::new("sh").args(["-c", &copy]).output().await?;
    ensure!(copied.status.success(), "{copied:?}");
    machine
        .run(&format!("cp {folder}/haproxy /usr/sbin; cp {folder}/lib*.so* /usr/lib"))
        .await
        .map(drop)
}

/// Starts the load balancer and name server units on unused ports below 1024.
async fn start_balancer_and_name_server(machine: &DebianMachine) -> Result<()> {
    install_haproxy(machine).await?;
    let ip = machine.network().address(221);
    let script = format!(
        "echo {} > /etc/ekiden-lb/marathon
         echo {ip} | tee /etc/ekiden-lb/ip /etc/ekiden-dns/ip
         echo 980 > /etc/ekiden-lb/http_port; echo 954 > /etc/ekiden-dns/port
         systemctl enable --now ekiden-lb ekiden-dns || {{ journalctl --lines=50 >&2; false; }}",
        url(machine, 8080, "")
    );
    machine.run(&script).await?;
    for unit in ["ekiden-lb", "ekiden-dns"] {
        let process = main_pid(machine, unit).await?;
        let user = machine.run(&format!("stat --format=%U /proc/{process}")).await?;
        ensure!(user.trim() == unit, "{unit} runs as {user}");
    }
    until("both units answer", TIMEOUT, async || {
        let found = get(&format!("http://{ip}:8123/v1/hosts/nginx.marathon.mesos")).await?;
        ensure!(
            found.expect(200)?[0]["ip"] == machine.network().address(11).to_string(),
            "{found:?}"
        );
        get(&format!("http://{ip}:980/")).await.map(drop)
    })
    .await
}

/// Installs a package, starts tasks, upgrades it and removes it. Returns the machine with what is left.
async fn upgrade_and_remove(format: Format) -> Result<DebianMachine> {
    let machine = format.machine().await?;
    let earlier = Installed::earlier()?;
    let earlier = format.pack(earlier.path(), "0.1.0+9.gaaaaaaa", &machine).await?;
    let later = format.pack(cluster::program()?, "0.1.0+10.gbbbbbbb", &machine).await?;

    let output = machine.run(&format.install(&earlier)).await?;
    ensure!(output.contains("systemctl enable --now ekiden-master"), "{output}");
    for unit in ["ekiden-master", "ekiden-agent", "ekiden-lb", "ekiden-dns"] {
        machine.run(&format!("systemd-analyze verify --man=no {unit}.service")).await?;
        ensure!(main_pid(&machine, unit).await? == 0, "the installation has started {unit}");
    }
    // Every JVM searches `/usr/lib`, for any user.
    let library =
        "cmp $(ekiden libmesos /root) /usr/lib/libmesos.so && stat -c %a /usr/lib/libmesos.so";
    ensure!(machine.run(library).await?.trim() == "644", "the library cannot be read by all");
    start(&machine).await?;
    serves(&machine).await?;
    let before = running(&machine).await?;
    ensure!(before.containers.len() == 1 && !before.commands.is_empty(), "{before:?}");

    let master = main_pid(&machine, "ekiden-master").await?;
    let output = machine.run(&format.install(&later)).await?;
    ensure!(
        !output.contains("ekiden:"),
        "the upgrade speaks as an installation or removal: {output}"
    );
    machine.run("systemctl is-enabled ekiden-master; grep ^MESOS_CLUSTER_LABEL /etc/default/ekiden-agent").await?;
    let restarted = main_pid(&machine, "mesos-master").await?;
    ensure!(restarted != master && restarted != 0, "the master was not restarted");
    let nginx = serves(&machine).await?;
    ensure!(
        running(&machine).await? == before,
        "the upgrade stopped or replaced some of {before:?}"
    );
    start_balancer_and_name_server(&machine).await?;

    machine.run(format.remove()).await?;
    ensure!(get(&url(&machine, 5050, "/health")).await.is_err(), "the master still runs");
    ensure!(get(&nginx).await?.status == 200 && running(&machine).await? == before, "{before:?}");
    machine.run("test -d /var/lib/ekiden/master && test -f /etc/mesos-master/ip").await?;
    Ok(machine)
}

#[tokio::test]
async fn tasks_keep_running_when_the_rpm_is_upgraded_and_erased() -> Result<()> {
    let machine = upgrade_and_remove(Format::Rpm).await?;
    let left = "find /usr /etc/systemd -name '*ekiden*' -o -name '*mesos*' -o -name 'marathon*' -o -name 'zookeeper*'";
    let left = machine.run(left).await?;
    ensure!(left.trim().is_empty(), "{left}");
    machine.run("grep ^MESOS_CLUSTER_LABEL /etc/default/ekiden-agent.rpmsave").await.map(drop)
}

#[tokio::test]
async fn tasks_keep_running_when_the_debian_package_is_upgraded_and_removed() -> Result<()> {
    let machine = upgrade_and_remove(Format::Debian).await?;
    machine.run("dpkg --purge ekiden").await?;
    let find_leftovers = "find / -xdev -path '*ekiden*' ! -path '/proc/*' ! -path '/tmp/*'; \
                          ls -d /etc/mesos* /etc/marathon* || true";
    ensure!(
        machine.run(find_leftovers).await?.trim().is_empty(),
        "{}",
        machine.run(find_leftovers).await?
    );
    ensure!(machine.agent_folder().is_dir(), "a folder that was set by a flag is gone");
    Ok(())
}

#[tokio::test]
async fn init_and_join_start_the_units_and_leave_undoes_it() -> Result<()> {
    let switch = Switch::start().await?;
    let (first, second) =
        tokio::try_join!(DebianMachine::start_at(&switch, 1), DebianMachine::start_at(&switch, 2))?;
    let package = Format::Debian.pack(cluster::program()?, "0.1.0", &first).await?;
    for machine in [&first, &second] {
        std::fs::hard_link(&package, machine.folder().join("a.deb"))?;
        machine.run(&format!("dpkg --install {}/a.deb", machine.folder().display())).await?;
    }
    let output = first
        .run("echo 2secs > /etc/mesos-master/election_timeout; ekiden init --no-agent")
        .await?;
    let settings = "find /etc/mesos* /etc/ekiden* /etc/marathon -type f -exec md5sum {} + | sort";
    let (before, join) =
        (second.run(settings).await?, format!("{} --lb --dns", join_line(&output, true)?));
    let refusal = second.run(&join).await.err().context("it has joined without HAProxy")?;
    ensure!(format!("{refusal:#}").contains("apt install haproxy"), "{refusal:#}");
    ensure!(format!("{refusal:#}").contains("dnf install haproxy"), "{refusal:#}");
    install_haproxy(&second).await?;
    let refusal = second.run(&join).await.err().context("it has joined without WireGuard")?;
    ensure!(format!("{refusal:#}").contains("run `ekiden network decrypt`"), "{refusal:#}");
    first.run("ekiden network decrypt").await?;
    second.run(&join).await?;

    // Nothing here waits, because the commands have.
    let units = "ekiden-master ekiden-agent ekiden-lb ekiden-dns";
    let states = format!("systemctl is-enabled {units} | uniq; systemctl is-active {units} | uniq");
    ensure!(second.run(&states).await?.split_whitespace().eq(["enabled", "active"]));
    ensure!(first.run("ekiden agents list").await?.contains("192.0.2.2  active  yes"));
    first
        .run(r#"echo '{"id": "a", "cmd": "sleep 1000", "cpus": 0.1, "mem": 16}' | ekiden deploy -"#)
        .await?;
    let master = main_pid(&second, "ekiden-master").await?;
    second.run(&join).await?;
    ensure!(main_pid(&second, "ekiden-master").await? == master, "the master was restarted");
    until("the confined units have written to their folders", TIMEOUT, async || {
        second
            .run(
                "cd /var/lib/ekiden/nodes; grep :8080 lb/masters.json; grep :5050 dns/masters.json",
            )
            .await
    })
    .await?;

    ensure!(first.run("ekiden init").await?.contains("Added to this machine: agent."));
    second.run("ekiden leave").await?;
    ensure!(second.run(&states).await?.split_whitespace().eq(["disabled", "inactive"]));
    ensure!(second.run(settings).await? == before, "the settings are not as before");
    let app = first.run("ekiden app status a").await?;
    ensure!(app.contains("192.0.2.1"), "the task has not moved: {app}");
    let left = first.run("ekiden machine list; ekiden member list; ekiden consumers list").await?;
    ensure!(!left.contains("192.0.2.2"), "{left}");
    first
        .run("ekiden leave --force; test -f /var/lib/ekiden/master/left-*/ca-key.pem")
        .await
        .map(drop)
}

#[tokio::test]
async fn an_agent_that_is_marked_gone_is_not_restarted() -> Result<()> {
    let (machine, _) = Format::Debian.installed().await?;
    machine.run(&settings(&machine)).await?;
    machine.run("systemctl start ekiden-master ekiden-agent").await?;
    let gone = format!("ekiden agents gone {} --force", machine.network().address(11));
    until("the agent is marked gone", TIMEOUT, async || machine.run(&gone).await).await?;
    until("its unit has stopped for good", TIMEOUT, async || {
        let state = machine.run("systemctl is-active mesos-slave || true").await?;
        ensure!(state.trim() == "inactive", "the unit is {state}");
        Ok(())
    })
    .await
}
