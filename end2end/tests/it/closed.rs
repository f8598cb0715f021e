//! Who gets into a cluster that nobody has secured, and what a restore cannot take back.

use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use end2end::cluster::Cluster;
use end2end::curl::{curl, send};
use end2end::hosts::{Host, Switch};
use end2end::waiting::until;
use serde_json::json;

const TIMEOUT: Duration = Duration::from_secs(90);
const AS_NOBODY: &str = "setpriv --reuid=65534 --regid=65534 --clear-groups";
const PAGES: [&str; 3] = ["5050/state", "5051/state", "8080/v2/apps"];

async fn answers(host: &Host, curl: &str, url: &str, wanted: u16) -> Result<()> {
    until(&format!("`{curl} {url}` gets {wanted}"), TIMEOUT, async || {
        let answer = host.run(&format!("{curl} -sS -w '\\n%{{http_code}}' {url}")).await?;
        ensure!(answer.ends_with(&wanted.to_string()), "{answer}");
        Ok(())
    })
    .await
}

async fn has_zookeeper(host: &Host, prefix: &str, address: &str) -> Result<bool> {
    let line = format!("echo srvr | {prefix} curl -s --max-time 20 telnet://{address}:2181");
    Ok(host.attempt(&line).await?.1.contains("Mode"))
}

fn start(host: &mut Host, address: &str, more: &str) -> Result<()> {
    host.start(&format!("MESOS_IP={address} MESOS_WORK_DIR=$PWD/master {more} ekiden master"))?;
    let agent = format!(
        "MESOS_IP={address} MESOS_MASTER={address}:5050 MESOS_WORK_DIR=$PWD/agent MESOS_CONTAINERIZERS=mesos"
    );
    let secret = if more.is_empty() { "" } else { "MESOS_CLUSTER_SECRET_FILE=$PWD/secret" };
    host.start(&format!("{agent} {secret} ekiden agent"))
}

#[tokio::test]
async fn a_cluster_without_accounts_serves_its_own_network_and_no_other() -> Result<()> {
    let switch = Switch::start().await?;
    let (mut master, other) = (switch.host(1).await?, switch.host(2).await?);
    master.write("secret", &"5a".repeat(16))?;
    master.run("chmod 600 secret; ip route add default via 192.0.2.2").await?;
    other.run("for last in 7 8; do ip address add 203.0.113.$last/32 dev eth0; done").await?;
    start(
        &mut master,
        "192.0.2.1",
        "MESOS_OPEN_TO=203.0.113.8 MESOS_CLUSTER_SECRET_FILE=$PWD/secret",
    )?;
    let (stranger, invited) = ("curl --interface 203.0.113.7", "curl --interface 203.0.113.8");
    for url in PAGES.map(|it| format!("192.0.2.1:{it}")) {
        for (curl, wanted) in [("curl", 200), (invited, 200), (stranger, 403)] {
            answers(&other, curl, &url, wanted).await?;
        }
    }
    let backup = "192.0.2.1:5050/ekiden/v1/backup -o /dev/null";
    answers(&other, "curl", backup, 403).await?;
    answers(&master, &format!("{AS_NOBODY} curl"), backup, 403).await?;
    answers(&master, "curl", backup, 200).await?;

    let code = master.run("ekiden user code --master 192.0.2.1:5050").await?;
    let browser = format!("{stranger} -L -b cookies -c cookies -H Accept:text/html");
    ensure!(
        other
            .run(&format!("{browser} -s 192.0.2.1:8080/ui/apps"))
            .await?
            .contains("ekiden user code")
    );
    let enter = format!("-s -o /dev/null -w '%{{url_effective}}' -d code={}", code.trim());
    let page = other.run(&format!("{browser} {enter} 192.0.2.1:8080/ui/do/sign-in")).await?;
    let (_, proof) = page.trim().split_once('?').context("the page's address has no proof")?;
    let with_cookie = format!("{stranger} -b cookies");
    answers(&other, &with_cookie, "192.0.2.1:5050/state", 401).await?;
    answers(&other, &with_cookie, &format!("192.0.2.1:5050/state?{proof}"), 200).await?;

    ensure!(has_zookeeper(&other, "", "192.0.2.1").await?);
    other.run("ip route add 192.0.2.1 dev eth0 src 203.0.113.7").await?;
    ensure!(!has_zookeeper(&other, "", "192.0.2.1").await?);
    Ok(())
}

#[tokio::test]
async fn a_cluster_on_loopback_serves_its_tasks_and_no_other_user() -> Result<()> {
    let mut host = Switch::start().await?.host(1).await?;
    start(&mut host, "127.0.0.1", "")?;
    let nobody = format!("{AS_NOBODY} curl");
    for url in PAGES.map(|it| format!("127.0.0.1:{it}")) {
        answers(&host, "curl", &url, 200).await?;
        answers(&host, &nobody, &url, 403).await?;
    }
    ensure!(
        has_zookeeper(&host, "", "127.0.0.1").await?
            && !has_zookeeper(&host, AS_NOBODY, "127.0.0.1").await?
    );
    let link = format!(
        "-H Connection:upgrade -H Upgrade:{} 127.0.0.1:5050{}",
        proto::link::PROTOCOL,
        proto::link::PATH
    );
    answers(&host, &nobody, &link, 403).await?;

    let create = r#"curl -sf -X PUT -H Content-Type:application/json -d '{"cmd":"true","instances":0}' 127.0.0.1:8080/v2/apps/made"#;
    let app = json!({"id": "/task", "cmd": format!("{AS_NOBODY} {create}; exec sleep 600"), "cpus": 0.1, "mem": 32});
    host.write("task.json", &app.to_string())?;
    host.run("ekiden deploy task.json --master 127.0.0.1:5050").await?;
    answers(&host, "curl", "127.0.0.1:8080/v2/apps/made", 200).await
}

#[tokio::test]
async fn a_cluster_on_loopback_serves_the_group_docker_our_units_and_the_caller_of_sudo()
-> Result<()> {
    let mut host = Switch::start().await?.host(1).await?;
    let users = [("docker", 200), ("ekiden-lb", 200), ("sudoer", 200), ("stranger", 403)];
    let lines = |line: fn(u32, &str) -> String| {
        String::from_iter((7_001..).zip(users).map(|(id, it)| line(id, it.0)))
    };
    host.write("passwd", &lines(|id, name| format!("{name}:x:{id}:{id}::/:/bin/sh\n")))?;
    host.write("group", &lines(|id, name| format!("{name}:x:{id}:\n")))?;
    let accounts = r#"for it in passwd group; do mount --bind $it /etc/$it; done; exec "$@""#;
    let settings = "SUDO_UID=7003 MESOS_IP=127.0.0.1 MESOS_WORK_DIR=$PWD/master";
    host.start(&format!("{settings} unshare --mount sh -ec '{accounts}' sh ekiden master"))?;
    for (id, (name, wanted)) in (7_001..).zip(users) {
        let curl = format!("setpriv --reuid={id} --regid={id} --clear-groups curl");
        answers(&host, &curl, "127.0.0.1:8080/v2/apps", wanted).await.context(name)?;
    }
    Ok(())
}

#[tokio::test]
async fn restored_masters_remove_again_the_user_and_the_token_that_were_removed() -> Result<()> {
    let mut cluster = Cluster::prepare(1, &["--containerizers=mesos"])?;
    cluster.run().await?;
    let users = cluster.master("/ekiden/v1/users");
    let user = |name, role| json!({"name": name, "role": role, "password": "long enough"});
    ensure!(send("POST", &users, &user("ann", "operator")).await?.status == 201);
    let as_ann = async |args: &[&str]| {
        curl(&[&["-u", "ann:long enough", "-H", "Content-Type: application/json"], args].concat())
            .await
    };
    ensure!(as_ann(&["-d", &user("bob", "viewer").to_string(), &users]).await?.status == 201);
    let (ci, backup) = (format!("{users}/ann/tokens/ci"), cluster.data().join("test.backup"));
    let token = as_ann(&["-X", "POST", &ci]).await?.expect(201)?;
    let token = format!("Authorization: Bearer {}", token["token"].as_str().context("no token")?);
    let mut download = tokio::process::Command::new("curl");
    download.args(["-sf", "-u", "ann:long enough", &cluster.master("/ekiden/v1/backup"), "-o"]);
    ensure!(download.arg(&backup).status().await?.success());
    for url in [ci, format!("{users}/bob")] {
        ensure!(as_ann(&["-X", "DELETE", &url]).await?.status == 204);
    }
    let file = cluster.data().join("agent-1/meta/revocations.json");
    until("the agent has heard of it", TIMEOUT, async || {
        ensure!(std::fs::read_to_string(&file)?.contains("bob"));
        Ok(())
    })
    .await?;

    cluster.control("kill", "agent-1").await?;
    cluster.restore_master(&backup).await?;
    let url = cluster.master("/ekiden/v1/whoami");
    let both_get = async |wanted: u16| {
        for login in [["-u", "bob:long enough"], ["-H", &token]] {
            curl(&[login[0], login[1], &url]).await?.expect(wanted)?;
        }
        anyhow::Ok(())
    };
    until("the backup has brought them back", TIMEOUT, async || both_get(200).await).await?;
    cluster.control("start", "agent-1").await?;
    until("they are refused again", TIMEOUT, async || both_get(401).await).await?;
    as_ann(&[&url]).await?.expect(200).map(drop)
}
