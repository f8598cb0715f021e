//! A live cluster switches to WireGuard and back, while a capture shows what crosses the wire.

use std::fs;

use anyhow::{Context as _, Result, ensure};
use end2end::engine_hosts::{TIMEOUT, TwoAgents, command, web};
use end2end::hosts::Host;
use end2end::waiting::until;
use rustix::process::Signal;
use serde_json::json;

const EKIDEN: &str = "EKIDEN_URL=http://192.0.2.1:8080 ekiden";
const PAGE: &str = "the-private-page";
const ANSWER: &str = "the-private-answer";

#[tokio::test]
async fn a_live_network_is_encrypted_with_its_balancers_requests_and_breaks_no_connection()
-> Result<()> {
    let mut cluster = TwoAgents::start().await?;
    let mut shop = web("/shop", 12);
    shop["cmd"] =
        json!(format!("mkdir /w; cd /w; yes {PAGE} | head -c 100000 > index.html; exec httpd -f"));
    shop["container"]["portMappings"] = json!([{"containerPort": 80, "hostPort": 0}]);
    shop["labels"] = json!({"HAPROXY_GROUP": "external", "HAPROXY_0_VHOST": "shop.test"});
    let peer = format!("/usr/bin/python3 {}", end2end::fixture("network_peer.py").display());
    cluster
        .marathon()
        .deploy(json!([shop, command("/db", 12, &format!("exec {peer} serve {ANSWER}"))]))
        .await?;
    let flags = "EKIDEN_LB_MARATHON=http://192.0.2.1:8080 EKIDEN_LB_IP=127.0.0.1 EKIDEN_LB_WORK_DIR=$PWD/lb";
    cluster.agents[0].host.start(&format!("{flags} ekiden lb"))?;
    let front = &cluster.agents[0].host;
    ensure!(wire(&cluster, async || is_served(front).await).await?.contains(PAGE));

    // The first agent has no container, and joins only for its balancer.
    a_closed_port_holds_the_switch_up(&cluster).await.context("the firewall")?;
    until("the balancer uses the network", TIMEOUT, async || {
        front.run("curl -s --noproxy '*' 127.0.0.1:9090/_haproxy_getconfig | grep 'server shop.* 10.66.12.'").await
    })
    .await?;
    ensure!(!wire(&cluster, async || is_served(front).await).await?.contains(PAGE));
    cluster.master.run(&format!("{EKIDEN} network decrypt")).await?;

    let answers = front.machine.path("answers");
    let client = command("/client", 11, &format!("exec {peer} tcp db {}", answers.display()));
    cluster.marathon().deploy(json!([client])).await?;
    // The client never connects again.
    let is_answered = async || {
        let length = || fs::metadata(&answers).map_or(0, |it| it.len());
        let known = length();
        until("the open connection is answered", TIMEOUT, async || {
            ensure!(length() > known + 100, "nothing comes");
            Ok(())
        })
        .await
    };
    ensure!(wire(&cluster, is_answered).await?.contains(ANSWER));
    let printed = cluster.master.run(&format!("{EKIDEN} network encrypt")).await?;
    ensure!(printed.contains("is encrypted"), "{printed}");
    ensure!(!wire(&cluster, is_answered).await?.contains(ANSWER));

    the_private_keys_have_stayed_at_home(&cluster).await?;
    a_deleted_key_is_replaced(&cluster).await?;
    is_answered().await.context("with the new key")?;
    cluster.master.stop("master").await?;
    let line = cluster.agents[1].host.end("agent", Signal::KILL).await?;
    is_answered().await.context("without the agent")?;
    cluster.agents[1].host.run("ip link delete $(ip -brief link | grep -o '^ekvw[^ ]*')").await?;
    cluster.agents[1].host.start(&line)?;
    ensure!(!wire(&cluster, is_answered).await?.contains(ANSWER));
    cluster.start_master().await?;
    let status = cluster.master.run(&format!("{EKIDEN} network status")).await?;
    ensure!(status.contains("is encrypted") && !status.contains("problem"), "{status}");
    a_balancer_without_an_agent_is_refused(&mut cluster.master).await
}

async fn a_balancer_without_an_agent_is_refused(master: &mut Host) -> Result<()> {
    let flags = "EKIDEN_LB_MARATHON=http://192.0.2.1:8080 EKIDEN_LB_IP=192.0.2.1 EKIDEN_LB_WORK_DIR=$PWD/lb";
    master.start(&format!("{flags} ekiden lb"))?;
    until("the balancer is named", TIMEOUT, async || {
        let (is_done, _, errors) = master.attempt(&format!("{EKIDEN} network encrypt")).await?;
        ensure!(!is_done && errors.contains("has no agent on its machine"), "{errors}");
        let config = master.run("curl -fs --noproxy '*' 192.0.2.1:9090/_haproxy_getconfig").await?;
        ensure!(!config.contains("server shop"), "{config}");
        Ok(())
    })
    .await
}

async fn is_served(front: &Host) -> Result<()> {
    let line =
        "curl -fsS -m 10 --noproxy '*' -H 'Host: shop.test' 127.0.0.1 | wc -c | grep -x 100000";
    until("the balancer serves the shop", TIMEOUT, async || front.run(line).await.map(drop)).await
}

async fn wire(cluster: &TwoAgents, work: impl AsyncFn() -> Result<()>) -> Result<String> {
    capture(cluster.agents.each_ref().map(|it| &it.host), work).await
}

/// What passes between the hosts at 192.0.2.11 and .12 during some work.
pub(super) async fn capture(
    [one, two]: [&Host; 2],
    work: impl AsyncFn() -> Result<()>,
) -> Result<String> {
    const END: &str = "the-end-of-the-capture";
    two.run("rm -f wire tcpdump.log").await?;
    let _capture = two.spawn(
        "tcpdump -Z root -U --immediate-mode -i eth0 -w wire host 192.0.2.11 2>tcpdump.log",
    )?;
    two.machine.wait_for_log("tcpdump", "listening").await?;
    work().await?;
    until("the capture is written", TIMEOUT, async || {
        one.run(&format!("bash -c 'echo {END} >/dev/udp/192.0.2.12/9'")).await?;
        let text = String::from_utf8_lossy(&fs::read(two.machine.path("wire"))?).into_owned();
        ensure!(text.contains(END), "it has {} bytes", text.len());
        Ok(text)
    })
    .await
}

async fn a_closed_port_holds_the_switch_up(cluster: &TwoAgents) -> Result<()> {
    let (rule, host) = ("INPUT -p udp --dport 61054 -j DROP", &cluster.agents[1].host);
    host.run(&format!("iptables -I {rule}")).await?;
    cluster.master.run(&format!("{EKIDEN} network encrypt --detach")).await?;
    until("the port is named", TIMEOUT, async || {
        let status = cluster.master.run(&format!("{EKIDEN} network status")).await?;
        ensure!(
            status.contains("not encrypted yet") && status.contains("open UDP port 61054"),
            "{status}"
        );
        Ok(())
    })
    .await?;
    is_served(&cluster.agents[0].host).await?;
    host.run(&format!("iptables -D {rule}")).await?;
    cluster.master.run(&format!("{EKIDEN} network encrypt")).await.map(drop)
}

async fn a_deleted_key_is_replaced(cluster: &TwoAgents) -> Result<()> {
    let [one, two] = cluster.agents.each_ref().map(|it| &it.host);
    let show = |what| format!("wg show $(ip -brief link | grep -o '^ekvw[^ ]*') {what}");
    let old = two.run(&show("public-key")).await?;
    two.run("rm var/lib/ekiden/agent-1/meta/wireguard.key").await?;
    until("both agents use the new key", TIMEOUT, async || {
        let (own, known) = (two.run(&show("public-key")).await?, one.run(&show("peers")).await?);
        ensure!(own != old && own == known, "it has {own}, and its peer knows {known}");
        Ok(())
    })
    .await
}

async fn the_private_keys_have_stayed_at_home(cluster: &TwoAgents) -> Result<()> {
    let folders = [&cluster.master, &cluster.agents[0].host, &cluster.agents[1].host]
        .map(|it| it.machine.path("").display().to_string());
    for agent in &cluster.agents {
        let file = "var/lib/ekiden/agent-1/meta/wireguard.key";
        let found = agent
            .host
            .run(&format!(
                "stat -c %a {file}; grep -rlF -D skip -f {file} {} | wc -l",
                folders.join(" ")
            ))
            .await?;
        ensure!(found == "600\n1\n", "its mode, and the files that have it: {found}");
    }
    Ok(())
}
