//! Clusters that are set up with one command on each host, and without systemd.

use std::{fs, time::Duration};

use anyhow::{Context as _, Result, ensure};
use end2end::{
    hosts::{Host, Switch, join_line},
    waiting::until,
};
use serde_json::{Value, json};

const TIMEOUT: Duration = Duration::from_secs(90);
const CURL: &str = "curl --silent --show-error --max-time 10 --cacert etc/ekiden/ca.pem";

/// Waits until exactly these masters are up and these agents connected, by the last parts of their addresses.
async fn has_nodes(master: &Host, masters: &[u8], agents: &[u8]) -> Result<()> {
    let hosts = |list: Value, pointer: &str, counts: fn(&Value) -> bool| {
        let counted = list.as_array().into_iter().flatten().filter(|it| counts(it));
        let last = counted
            .filter_map(|it| it.pointer(pointer)?.as_str()?.split(['.', ':']).nth(3)?.parse().ok());
        let mut all: Vec<u8> = last.collect();
        all.sort_unstable();
        all
    };
    until("the cluster has its nodes", TIMEOUT, async || {
        let is_up = |it: &Value| it["status"]["lacks_session"] == false && it["role"] != "learner";
        let up = hosts(master.json("ekiden member list").await?, "/address", is_up);
        ensure!(up == masters, "the masters are {up:?}");
        let connected = hosts(master.json("ekiden agents list").await?, "/machine/ip", |it| {
            it["connected"] == true
        });
        ensure!(connected == agents, "the agents are {connected:?}");
        Ok(())
    })
    .await
}

async fn prints(host: &Host, line: &str, words: &str) -> Result<()> {
    until(line, TIMEOUT, async || {
        let (_, output, errors) = host.attempt(line).await?;
        ensure!(output.contains(words), "expected `{words}` in: {output}{errors}");
        Ok(())
    })
    .await
}

/// Deploys a web server that answers with `page`, on one of the hosts that match `hosts`.
async fn deploy(from: &Host, page: &str, hosts: &str) -> Result<()> {
    let app = json!({
        "id": "/shop", "cpus": 0.1, "mem": 32, "constraints": [["hostname", "LIKE", format!("192.0.2.{hosts}")]],
        "cmd": format!("echo {page} > index.html; exec busybox httpd -f -p $PORT0"),
        "labels": {"HAPROXY_GROUP": "external", "HAPROXY_0_VHOST": "shop.test"},
    });
    from.write("shop.json", &app.to_string())?;
    from.run("ekiden deploy shop.json --timeout 90s").await.map(drop)
}

async fn serves(client: &Host, page: &str) -> Result<()> {
    let line = "curl --silent --show-error --max-time 5 --cacert shop.crt --resolve shop.test:443:192.0.2.4 https://shop.test/";
    prints(client, line, page).await
}

#[tokio::test]
async fn six_commands_make_a_secure_cluster_that_outlives_its_first_master() -> Result<()> {
    let switch = Switch::start().await?;
    let (mut first, mut second, mut third) =
        (switch.host(1).await?, switch.host(2).await?, switch.host(3).await?);
    let (mut edge, mut fifth, mut sixth) =
        (switch.host(4).await?, switch.host(5).await?, switch.host(6).await?);
    first.set_steady()?;
    first.write("etc/mesos-master/certificate_lifetime", "60secs")?;
    let output = first.set_up("ekiden init").await?;
    let (for_masters, for_agents) = (join_line(&output, true)?, join_line(&output, false)?);
    has_nodes(&first, &[1], &[1]).await?;
    // These two know only the first master, and have to learn of the others.
    edge.set_up(&format!("{for_agents} --lb --dns")).await?;
    fifth.set_up(for_agents).await?;
    second.set_up(for_masters).await?;
    third.set_up(for_masters).await?;
    sixth.set_up(for_agents).await?;
    let certificates = [(&second, "master"), (&edge, "agent"), (&edge, "lb"), (&edge, "dns")]
        .map(|(host, node)| host.machine.path(&format!("var/lib/ekiden/nodes/{node}/cert.pem")))
        .map(|path| (fs::read(&path).ok(), path));
    has_nodes(&first, &[1, 2, 3], &[1, 2, 3, 4, 5, 6]).await?;
    Box::pin(is_closed_to_strangers(&first, &edge)).await?;
    Box::pin(sign_in_and_serve(&sixth, &output)).await?;
    for (host, line) in [(&first, "ekiden init"), (&second, for_masters), (&fifth, for_agents)] {
        let before = host.files().await?;
        ensure!(
            host.run(line).await?.contains("already") && host.files().await? == before,
            "{line}"
        );
    }
    let mut seventh = switch.host(7).await?;
    Box::pin(bad_tokens_are_refused(&switch, &second, &seventh, for_agents)).await?;

    drop(first);
    fifth.stop("agent").await?;
    fifth.start("ekiden agent")?;
    seventh.refuses(for_agents, "name another master").await?;
    has_nodes(&second, &[2, 3], &[2, 3, 4, 5, 6]).await?;
    seventh
        .refuses(&for_masters.replace("@192.0.2.1", "@192.0.2.3"), "two masters have joined")
        .await?;
    seventh.set_up(&second.run("ekiden token create --for master").await?).await?;
    has_nodes(&second, &[2, 3, 7], &[2, 3, 4, 5, 6, 7]).await?;
    deploy(&sixth, "second", "7").await?;
    serves(&sixth, "second").await?;
    prints(&sixth, "dig +short @192.0.2.4 shop.marathon.mesos", "192.0.2.7").await?;
    prints(&second, "ekiden doctor", "master 1 at 192.0.2.1:2888 has no contact").await?;
    second.run("ekiden machine remove 192.0.2.1 --force").await?;
    prints(&seventh, "ekiden doctor", "masters up: 3 of 3").await?;
    Box::pin(a_removed_machine_is_locked_out(&second, &mut fifth, for_agents)).await?;
    for (first, path) in certificates {
        until("the certificate is renewed", TIMEOUT, async || {
            ensure!(Some(fs::read(&path)?) != first, "{}", path.display());
            Ok(())
        })
        .await?;
    }
    third.run("ekiden leave").await?;
    has_nodes(&second, &[2, 7], &[2, 4, 5, 6, 7]).await?;
    ensure!(third.run("find . -name cluster_secret -o -name '*.pem'").await?.is_empty());
    edge.stop("lb").await?;
    Box::pin(a_backup_is_restored(&mut second, &mut seventh)).await
}

/// The restored master must work alone, or it could not let the others join.
async fn a_backup_is_restored(master: &mut Host, other: &mut Host) -> Result<()> {
    master.run("ekiden backup all").await?;
    tokio::try_join!(master.stop("master"), other.stop("master"))?;
    other.run("rm -r var/lib/ekiden/master").await?;
    prints(other, "ekiden doctor", "has lost its data").await?;
    master.run("find var/lib/ekiden/master -mindepth 1 ! -name cluster_secret -delete; ekiden restore all").await?;
    master.start("ekiden master")?;
    has_nodes(master, &[2], &[2, 4, 5, 6, 7]).await?;
    other.run("ekiden leave --force").await?;
    other.set_up(&master.run("ekiden token create --for master").await?).await?;
    has_nodes(master, &[2, 7], &[2, 4, 5, 6, 7]).await
}

async fn is_closed_to_strangers(first: &Host, agent: &Host) -> Result<()> {
    for url in ["192.0.2.1:5050/state", "192.0.2.2:8080/v2/apps", "192.0.2.5:5051/state"] {
        prints(agent, &format!("{CURL} https://{url}"), "needs credentials").await?;
        prints(agent, &format!("{CURL} http://{url}"), "requires TLS").await?;
    }
    let ask = |host| format!("echo srvr | busybox nc -w 5 {host} 2181");
    prints(first, &ask("127.0.0.1"), "Mode").await?;
    for master in ["192.0.2.1", "192.0.2.2"] {
        ensure!(
            agent.attempt(&ask(master)).await?.2.contains("refused"),
            "port 2181 of {master} is open"
        );
    }
    let sums = agent
        .run("find etc var/lib/ekiden/nodes -type f ! -name '*.new' -exec sha256sum {} +")
        .await?;
    for key in ["master/cluster_secret", "nodes/master/ca-key.pem"] {
        let sum = first.run(&format!("sha256sum var/lib/ekiden/{key}")).await?;
        ensure!(!sums.contains(&sum[..64]), "an agent has {key}");
    }
    let readable =
        first.run("find var/lib/ekiden/nodes -type f ! -name '*.new' -perm /077").await?;
    ensure!(readable.is_empty(), "{readable}");
    Ok(())
}

/// Uses the password and the line that `ekiden init` has printed, on a host that has no credentials of its own.
async fn sign_in_and_serve(host: &Host, output: &str) -> Result<()> {
    let line =
        |start| output.lines().map(str::trim).find(|it| it.starts_with(start)).context(start);
    let password = line("password")?.split_whitespace().nth(1).context("no password")?;
    host.run(&format!("EKIDEN_PASSWORD={password} {}", line("ekiden login")?)).await?;
    let upload = format!(
        "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=shop.test \
           -addext subjectAltName=DNS:shop.test -keyout shop.key -out shop.crt
         cat shop.crt shop.key > shop.both
         {CURL} --fail --user admin:{password} -T shop.both https://192.0.2.2:8080/ekiden/v1/certificates/shop"
    );
    host.run(&upload).await?;
    deploy(host, "first", "6").await?;
    serves(host, "first").await
}

async fn bad_tokens_are_refused(
    switch: &Switch,
    master: &Host,
    newcomer: &Host,
    for_agents: &str,
) -> Result<()> {
    let expiring = master.run("ekiden token create --valid-for 1s").await?;
    let revoked = master.json("ekiden token create").await?;
    master.run(&format!("ekiden token revoke {}", revoked["id"])).await?;
    newcomer
        .refuses(revoked["command"].as_str().context("no command")?, "has been revoked")
        .await?;
    newcomer.refuses(&format!("{for_agents} --master"), "cannot make a master").await?;
    newcomer.refuses(&format!("{for_agents} --lb --no-agent"), "leave out --no-agent").await?;
    until("only the tokens of `ekiden init` are left", TIMEOUT, async || {
        let listed = master.run("ekiden token list").await?;
        ensure!(listed.lines().count() == 3, "{listed}");
        Ok(())
    })
    .await?;
    newcomer.refuses(&expiring, "the token expired at").await?;

    let mut stranger = switch.host(9).await?;
    stranger.set_up("ekiden init --no-agent --no-encrypt").await?;
    has_nodes(&stranger, &[9], &[]).await?;
    for words in ["groups are closed to each other", "is encrypted"] {
        prints(master, "ekiden network status", words).await?;
    }
    newcomer.refuses(&for_agents.replace("@192.0.2.1", "@192.0.2.9"), "nothing was sent").await?;
    stranger.refuses(for_agents, "belongs to another cluster").await?;
    stranger.refuses("ekiden leave", "add --force").await
}

async fn a_removed_machine_is_locked_out(
    master: &Host,
    host: &mut Host,
    for_agents: &str,
) -> Result<()> {
    let folder = "var/lib/ekiden/nodes/agent";
    let ask = format!(
        "{CURL} --cert {folder}/cert.pem --key {folder}/key.pem https://192.0.2.3:5050/version"
    );
    prints(host, &ask, "1.11").await?;
    master.run("ekiden machine remove 192.0.2.5").await?;
    prints(host, &ask, "removed from the cluster").await?;
    let line = for_agents.replace("@192.0.2.1", "@192.0.2.2");
    host.refuses(&line, "run `ekiden leave` first").await?;
    host.run("ekiden leave").await?;
    ensure!(host.files().await?.lines().count() == 1, "{}", host.files().await?);
    host.set_up(&line).await.map(drop)
}

#[tokio::test]
async fn a_cluster_that_was_set_up_by_hand_grows_with_tokens() -> Result<()> {
    let switch = Switch::start().await?;
    let (mut first, mut old) = (switch.host(1).await?, switch.host(4).await?);
    first.set_steady()?;
    first.write("etc/mesos-master/hostname", "192.0.2.1")?;
    for (host, folder, service) in [(&first, "master", "master"), (&old, "slave", "agent")] {
        let work_dir = host.machine.path(&format!("var/lib/ekiden/{service}"));
        host.write(&format!("etc/mesos-{folder}/work_dir"), &work_dir.to_string_lossy())?;
        host.write("etc/mesos/zk", "zk://192.0.2.1:2181/mesos")?;
    }
    first.start("ekiden master")?;
    has_nodes(&first, &[1], &[]).await?;
    let secret = first.machine.path("var/lib/ekiden/master/cluster_secret");
    old.write("etc/mesos-slave/cluster_secret_file", &secret.to_string_lossy())?;
    old.write("etc/mesos-slave/containerizers", "mesos")?;
    old.start("ekiden agent")?;
    has_nodes(&first, &[1], &[4]).await?;
    let line = first.run("ekiden token create --for master").await?;
    first.refuses("ekiden init", "holds the data of another cluster").await?;
    old.refuses(&line, "holds the data of another cluster").await?;

    let (mut second, mut third) = (switch.host(2).await?, switch.host(3).await?);
    let taken = "ekiden dns --master=192.0.2.1 --ip=192.0.2.2 --http_port=5051 --domain dns";
    second.start(taken)?;
    prints(&second, "ss -ltn", ":5051").await?;
    second.refuses(&line, "another program listens on port 5051").await?;
    second.stop("dns").await?;
    for (rule, words) in
        [("dport 2888", "the master at 192.0.2.1:2888"), ("sport 5051", "port 5051 of 192.0.2.2")]
    {
        second.run(&format!("ip rule add ipproto tcp {rule} prohibit")).await?;
        second.refuses(&line, words).await?;
        second.run(&format!("ip rule delete ipproto tcp {rule} prohibit")).await?;
    }
    let (_, _, warnings) = second.attempt(&line).await?;
    ensure!(warnings.contains("apt install docker.io"), "{warnings}");
    ensure!(warnings.contains("RHEL family, install `docker-ce`"), "{warnings}");
    second.set_up(&line).await?;
    third.set_up(&line).await?;
    has_nodes(&first, &[1, 2, 3], &[2, 3, 4]).await?;
    old.machine.wait_for_log("agent", "192.0.2.2:5050, 192.0.2.3:5050").await?;
    prints(&second, "ekiden doctor", "the cluster has no TLS").await?;
    drop(first);
    has_nodes(&second, &[2, 3], &[2, 3, 4]).await?;
    Box::pin(only_force_removes_a_machine_with_data(&switch, &second)).await
}

async fn only_force_removes_a_machine_with_data(switch: &Switch, master: &Host) -> Result<()> {
    let mut host = switch.host(5).await?;
    host.set_up(&master.run("ekiden token create").await?).await?;
    let app = json!({
        "id": "/db", "cpus": 0.1, "mem": 32, "cmd": "echo kept > data/row; exec sleep 1000",
        "constraints": [["hostname", "CLUSTER", "192.0.2.5"]],
        "container": {"type": "MESOS", "volumes": [{"containerPath": "data", "mode": "RW", "persistent": {"size": 1}}]},
    });
    master.write("db.json", &app.to_string())?;
    master.run("ekiden deploy db.json --timeout 90s").await?;
    host.refuses("ekiden leave", "has persistent volumes").await?;

    host.stop("agent").await?;
    master.refuses("ekiden machine remove 192.0.2.5", "db#data#").await?;
    until("the agent is lost", TIMEOUT, async || {
        let agents = master.run("ekiden agents list").await?;
        agents.contains("lost").then_some(()).context(agents)
    })
    .await?;
    master.refuses("ekiden machine remove 192.0.2.5", "db#data#").await?;
    master.run("ekiden machine remove 192.0.2.5 --force").await?;
    host.start("ekiden agent")?;
    host.machine.wait_for_log("agent", "does not belong to the cluster").await?;
    host.stop("agent").await?;
    let tasks = || end2end::commands::running(&host.machine.path("var/lib/ekiden"));
    ensure!(!tasks().is_empty(), "the task has ended without its agent");
    host.run("ekiden leave; grep -r kept var/lib/ekiden/agent/left-*/volumes").await?;
    until("the task has ended", TIMEOUT, async || {
        tasks().is_empty().then_some(()).context("it runs")
    })
    .await
}
