//! Apps reach each other by name, through the real kernel and real engines.

use std::fs;

use anyhow::{Context as _, Result, ensure};
use end2end::engine_hosts::{EngineHost, IMAGE, Marathon, TIMEOUT, TwoAgents, command, web};
use end2end::hosts::Switch;
use end2end::waiting::until;
use serde_json::{Value, json};

const WEB: &str = "shop/web";
const VIPS: &str = "marathon.l4lb.thisdcos.directory";

fn peer() -> String {
    format!("/usr/bin/python3 {}", end2end::fixture("network_peer.py").display())
}

/// It declares no port, and only its agent can run its check.
fn database(name: &str, last: u8) -> Value {
    let mut app = command("/shop/db", last, &format!("exec {} serve {name}", peer()));
    app["healthChecks"] = json!([{"protocol": "TCP", "port": 5432,
        "intervalSeconds": 2, "timeoutSeconds": 1, "maxConsecutiveFailures": 0}]);
    app
}

/// An app of today, on Docker's own bridge.
fn bridged(last: u8) -> Value {
    let mut app = web("/old", last);
    app["networks"] = json!([{"mode": "container/bridge"}]);
    app["container"]["portMappings"] =
        json!([{"containerPort": 80, "labels": {"VIP_0": "/old:81"}}]);
    app
}

async fn entry(marathon: Marathon<'_>, id: &str) -> Result<Value> {
    let network = marathon.get(wire::network::PATH).await?;
    let found = network["apps"].as_array().into_iter().flatten().find(|it| it["id"] == id);
    found.cloned().with_context(|| format!("{id} is not in {network}"))
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

/// Waits for a new answer with these words on the socket that `/shop/client` opened at its start.
async fn is_answered(host: &EngineHost, by: &str, words: &str) -> Result<()> {
    let answers = || fs::read_to_string(host.host.machine.path(by)).unwrap_or_default();
    let known = answers().len();
    until(&format!("{by} is answered with `{words}`"), TIMEOUT, async || {
        ensure!(
            answers()[known..].contains(words),
            "the last answer is {:?}",
            answers().lines().last()
        );
        Ok(())
    })
    .await
}

async fn jobs_use_the_same_names(cluster: &TwoAgents) -> Result<()> {
    for container in [Value::Null, json!({"docker": {"image": IMAGE}})] {
        let task = json!({"cmd": "echo | busybox nc db 5432", "cpus": 0.1, "container": container, "networks": [{"name": "ekiden"}]});
        cluster.marathon().send("PUT", "/ekiden/v1/jobs/shop/ask", &json!({"task": task})).await?;
        let (_, printed, notes) = cluster.master.attempt("export EKIDEN_URL=http://192.0.2.1:8080; ekiden job run shop/ask; ekiden job remove --yes shop/ask").await?;
        ensure!(printed.contains("first"), "{printed}{notes}");
    }
    Ok(())
}

async fn are_wired_as(cluster: &TwoAgents, wanted: &[String; 2]) -> Result<()> {
    let found = [cluster.agents[0].wiring().await?, cluster.agents[1].wiring().await?];
    ensure!(found == *wanted, "{found:?}\nwanted: {wanted:?}");
    Ok(())
}

async fn names_lead_to_ready_instances(cluster: &TwoAgents) -> Result<()> {
    let (marathon, [one, two]) = (cluster.marathon(), &cluster.agents);
    let asks = ["tcp", "udp"]
        .map(|by| format!("{} {by} db {}", peer(), one.host.machine.path(by).display()));
    let mut blog = web("/blog/db", 12);
    let labels = json!({"VIP_0": "/blog/db:8080", "VIP_1": "10.200.0.1:82"});
    blog["container"]["portMappings"] =
        json!([{"containerPort": 80, "hostPort": 31_999, "labels": labels}]);
    blog["healthChecks"] = json!([{"port": 80, "path": "/ready",
        "intervalSeconds": 2, "timeoutSeconds": 1, "maxConsecutiveFailures": 0}]);
    marathon
        .put(json!([database("first", 12), blog, command("/shop/client", 11, &asks.join(" & "))]))
        .await?;

    one.sees(WEB, "wget -qO- tasks.db.blog.ekiden", "/blog/db").await?;
    let own = two.exec("blog/db", "echo $EKIDEN_INSTANCE_NAME").await?;
    one.sees(WEB, &format!("wget -qO- {own}"), "/blog/db").await?;
    one.sees(WEB, "wget -qO- db.blog.ekiden", "Connection refused").await?;
    one.sees(WEB, "wget -qO- 10.200.0.1:82", "Connection refused").await?;
    two.exec("blog/db", "touch /w/ready").await?;
    marathon.idle().await?;
    for (line, words) in [
        ("echo | nc db 5432", "first"),
        ("wget -qO- db.blog.ekiden/large | wc -c", "1000000"),
        (&format!("wget -qO- blogdb.{VIPS}:8080"), "/blog/db"),
        ("wget -qO- 10.200.0.1:82", "/blog/db"),
        (&format!("wget -qO- old.{VIPS}:81"), "/old"),
        ("wget -qO- 192.0.2.12:31999", "/blog/db"),
        ("nslookup -type=a leader.mesos", "192.0.2.1"),
        ("nslookup -type=a old.", "NXDOMAIN"),
        ("nslookup -type=a refused.test", "SERVFAIL"),
    ] {
        one.sees(WEB, line, words).await?;
    }
    two.sees("blog/db", "wget -qO- db", "/blog/db").await?;
    two.sees("blog/db", &format!("wget -qO- old.{VIPS}:81"), "/old").await?;
    let client = entry(marathon, "/shop/client").await?;
    for by in ["tcp", "udp"] {
        is_answered(one, by, &format!("first {}\n", text(&client["instances"][0]["address"])))
            .await?;
    }
    let from_machine = one.host.run("curl -sm 30 $(dig +short @10.81.0.1 db.blog.ekiden)").await?;
    ensure!(from_machine == "/blog/db\n", "{from_machine}");
    let page = marathon.get("/ui/apps/shop/db").await?;
    ensure!(text(&page).contains(">db.shop.ekiden<"), "the app's page lacks its name");
    let status =
        cluster.master.run("EKIDEN_URL=http://192.0.2.1:8080 ekiden app status shop/db").await?;
    ensure!(status.contains("db, db.shop.ekiden") && !status.contains(".12:0"), "{status}");
    Ok(())
}

/// The master's host sends a container one ping by a route, and one through a tunnel of its own.
async fn strangers_stay_out(cluster: &TwoAgents) -> Result<()> {
    let [one, two] = &cluster.agents;
    let address = one.exec(WEB, "hostname -i").await?;
    let script = format!(
        "ip route add {address} via 192.0.2.11; ! busybox ping -c1 -W1 {address}
         ip link add fake up type vxlan id {} remote 192.0.2.11 dstport 4789; ip address add 10.66.12.200 dev fake
         ip neighbour add {address} lladdr 02:65:6b:0a:42:0b dev fake; ip route replace {address} dev fake
         busybox ping -c1 -W1 {address} || true",
        0x0a_40_00
    );
    cluster.master.run(&script).await?;
    two.exec("blog/db", &format!("ping -c1 {address}")).await?;
    let count = r#"awk '/^Icmp:/ { if (at) print $at; for (i = 1; i <= NF; i++) if ($i == "InEchos") at = i }' /proc/net/snmp"#;
    let pings = one.exec(WEB, count).await?;
    ensure!(pings == "1", "{pings} pings have arrived");
    Ok(())
}

async fn restarts_break_nothing(cluster: &mut TwoAgents) -> Result<()> {
    // Both names are newer than this container, and so not in its hosts file. Lookups that wait for a time-out would
    // not finish.
    let lookups =
        "for _ in $(seq 50); do echo | nc db 5432 | grep first; wget -qO- db.blog.ekiden; done";
    cluster.master.stop("master").await?;
    let [one, two] = &mut cluster.agents;
    one.host.stop("agent").await?;
    one.exec(WEB, lookups).await.context("through the other agent")?;
    two.host.stop("agent").await?;
    two.exec("blog/db", "wget -qO- db").await.context("without any agent")?;

    let vandalism = "ip link delete ekvc000020c13bb; nft delete table inet ekiden_c000020c13bb
                     iptables -S DOCKER-USER | sed -n '/ACCEPT/s/^-A/iptables -D/p' | sh";
    two.host.run(vandalism).await?;
    one.host.start("ekiden agent")?;
    one.sees(WEB, "nslookup -type=a db.", "10.81.").await?;
    two.host.start("ekiden agent")?;
    is_answered(one, "tcp", "first").await?;
    one.exec(WEB, lookups).await.context("from the journal")?;
    cluster.start_master().await
}

/// The second agent is not on the network yet.
async fn zones_keep_their_names_without_their_only_agent(machine: &EngineHost) -> Result<()> {
    let member = |id: &str| {
        let mut app = web(id, 11);
        app["service"] = json!({"network": {"zones": {"site_default": {}}}});
        app
    };
    Marathon(&machine.host, "127.0.0.1").deploy(json!([member("/site/web")])).await?;
    Marathon(&machine.host, "127.0.0.1").deploy(json!([member("/site/db")])).await?;
    machine.sees("site/web", "cat /etc/hosts", "db.site.ekiden").await?;
    machine.sees("site/web", "wget -qO- db", "/site/db").await?;
    a_published_port_answers_at_localhost(machine).await?;
    machine.host.run("ekiden local kill agent-1 --process_only --data=local").await?;
    machine.exec("site/web", "wget -qO- db").await?;
    machine.host.run("ekiden local start agent-1 --data=local").await.map(drop)
}

async fn a_published_port_answers_at_localhost(machine: &EngineHost) -> Result<()> {
    let mut app = web("/site/front", 12);
    app["container"]["portMappings"] = json!([{"containerPort": 80, "hostPort": 0}]);
    app["service"] = json!({"ports": {"published": [{"mapping": 0, "port": 8000}]}});
    Marathon(&machine.host, "127.0.0.1").deploy(json!([app])).await?;
    until("localhost answers", TIMEOUT, async || {
        let page = machine.host.run("curl -fsS --noproxy '*' localhost:8000").await?;
        ensure!(page.contains("/site/front"), "{page}");
        Ok(())
    })
    .await
}

#[tokio::test]
async fn a_local_cluster_has_names_too_and_leaves_a_network_of_the_same_name_alone() -> Result<()> {
    let switch = Switch::start().await?;
    let mut machine = EngineHost::start(&switch, 1).await?;
    let untouched = machine.wiring().await?;
    let start = format!(
        "ekiden local --agents=2 --docker_socket={} --data=local --fresh",
        machine.engine.socket().display()
    );
    machine.host.start(&format!(
        "MESOS_ELECTION_TIMEOUT={} {start}",
        end2end::cluster::STEADY_ELECTION_TIMEOUT
    ))?;
    let marathon = Marathon(&machine.host, "127.0.0.1");
    marathon.idle().await?;
    zones_keep_their_names_without_their_only_agent(&machine).await.context("one agent")?;
    let app = web("/shop/pod", 12);
    let container = json!({"name": "a", "resources": {"cpus": 0.1, "mem": 32}, "image": {"id": IMAGE},
        "exec": {"command": {"shell": app["cmd"]}}});
    let constraint = json!({"fieldName": "hostname", "operator": "LIKE", "value": ".*12"});
    let pod = json!({"id": app["id"], "networks": app["networks"], "containers": [container],
        "scheduling": {"placement": {"constraints": [constraint]}}});
    marathon.send("POST", "/v2/pods", &pod).await?;
    marathon.deploy(json!([web(WEB, 11), bridged(12)])).await?;
    machine.sees(WEB, "wget -qO- pod", "/shop/pod").await?;
    machine.sees("shop/pod", "wget -qO- web", "/shop/web").await?;
    let to_other_group = format!("wget -qO- old.{VIPS}:81");
    machine.sees(WEB, &to_other_group, "Connection refused").await?;
    machine.host.run("EKIDEN_URL=http://127.0.0.1:8080 ekiden network open").await?;
    machine.sees(WEB, &to_other_group, "/old").await?;

    machine.engine.docker(&["network", "create", "--subnet=10.9.9.0/24", "ekiden"]).await?;
    marathon.deploy(json!([web("/own", 11)])).await?;
    machine.sees("own", "hostname -i", "10.9.9.").await?;

    machine.host.stop("--fresh").await?;
    machine.host.start(&start)?;
    Marathon(&machine.host, "127.0.0.1").idle().await?;
    machine.engine.docker(&["network", "remove", "ekiden"]).await?;
    let found = machine.wiring().await?;
    ensure!(found == untouched, "{found}");
    Ok(())
}

mod heavy {
    use super::*;

    #[tokio::test]
    async fn apps_reach_each_other_across_machines_whatever_restarts() -> Result<()> {
        let mut cluster = TwoAgents::start().await?;
        cluster.agents[0].host.run("ip route add 10.80.7.0/24 dev eth0").await?;
        let untouched = [cluster.agents[0].wiring().await?, cluster.agents[1].wiring().await?];
        cluster.marathon().put(json!([bridged(12), web(WEB, 11)])).await?;
        until("the collision is reported", TIMEOUT, async || {
            let app = cluster.marathon().get("/v2/apps/shop/web").await?;
            let words = "route to 10.80.7.0/24; start the masters with another --network_app_range";
            ensure!(text(&app["app"]["lastTaskFailure"]["message"]).ends_with(words), "{app}");
            let (_, status, _) =
                cluster.master.attempt("EKIDEN_URL=http://192.0.2.1:8080 ekiden status").await?;
            ensure!(
                status.contains("192.0.2.11 has a problem") && status.contains(words),
                "{status}"
            );
            Ok(())
        })
        .await?;
        are_wired_as(&cluster, &untouched).await?;
        // As a failed `docker network create` leaves it.
        cluster.agents[1].host.run("ip link add ekbc000020c13bb type bridge; ip address add 10.66.12.1/24 dev ekbc000020c13bb").await?;
        cluster.master.stop("master").await?;
        cluster.master.write("etc/marathon/conf/network_app_range", "10.81.0.0/16")?;
        cluster.start_master().await?;

        names_lead_to_ready_instances(&cluster).await.context("names")?;
        jobs_use_the_same_names(&cluster).await.context("jobs")?;
        strangers_stay_out(&cluster).await.context("strangers")?;
        restarts_break_nothing(&mut cluster).await.context("restarts")?;

        let (marathon, one) = (cluster.marathon(), &cluster.agents[0]);
        let address = entry(marathon, "/shop/db").await?["address"].take();
        marathon.deploy(json!([database("second", 11)])).await?;
        is_answered(one, "udp", "second").await?;
        one.sees(WEB, &format!("echo | nc {} 5432", text(&address)), "second").await?;

        marathon.send("DELETE", "/v2/groups?force=true", &Value::Null).await?;
        until("the agents have cleaned up", TIMEOUT, async || {
            are_wired_as(&cluster, &untouched).await
        })
        .await
    }
}
