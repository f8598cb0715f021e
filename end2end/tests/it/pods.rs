//! A pod of nginx and a sidecar, in a group with a quota, through an upgrade and three kinds of faults.

use std::time::Duration;

use anyhow::{Context, Result, ensure};
use end2end::cluster::Cluster;
use end2end::containers::docker;
use end2end::curl::{curl, delete, get, send};
use end2end::waiting::until;
use serde_json::{Value, json};

use crate::dns::{BALANCER, finds};

const POD: &str = "/v2/pods/shop/site";
const TIMEOUT: Duration = Duration::from_secs(90);

/// The sidecar writes `text` into the server's folder, and publishes what it gets back over `localhost`.
fn site(text: &str) -> Value {
    let script = "echo -n $TEXT $WORD > /out/index.html; trap exit TERM; \
        until wget -qO /out/new localhost:$ENDPOINT_HTTP; do sleep 0.1; done; \
        mv /out/new /out/echo; sleep 600 & wait";
    let resources = json!({"cpus": 0.1, "mem": 32});
    let check = json!({"http": {"endpoint": "http", "path": "/echo"}, "delaySeconds": 0, "intervalSeconds": 1});
    json!({
        "networks": [{"mode": "container/bridge"}], "volumes": [{"name": "pages"}],
        "labels": {"HAPROXY_GROUP": "any"},
        "secrets": {"word": {"source": "/shop/word"}}, "scheduling": {"backoff": {"backoff": 0}},
        "containers": [
            {"name": "web", "resources": resources, "image": {"kind": "DOCKER", "id": "docker.io/nginx"},
             "endpoints": [{"name": "http", "containerPort": 80, "servicePort": 10_080}], "healthCheck": check,
             "volumeMounts": [{"name": "pages", "mountPath": "/usr/share/nginx/html", "readOnly": true}]},
            {"name": "writer", "resources": resources, "image": {"kind": "DOCKER", "id": "docker.io/busybox"},
             "exec": {"command": {"shell": script}}, "environment": {"TEXT": text, "WORD": {"secret": "word"}},
             "volumeMounts": [{"name": "pages", "mountPath": "/out"}]},
        ],
    })
}

/// Where the only instance runs.
#[derive(Debug, PartialEq)]
struct Served {
    host: String,
    port: u64,
    tasks: [String; 2],
}

/// Waits until one instance with other tasks than `before` is stable, and its sidecar has read `text`.
async fn serves(cluster: &Cluster, text: &str, before: Option<&Served>) -> Result<Served> {
    until("the pod serves its page", TIMEOUT, async || {
        let status = get(&cluster.marathon(&format!("{POD}::status"))).await?.expect(200)?;
        let instance = &status["instances"][0];
        ensure!(instance["status"] == "STABLE" && status["instances"][1].is_null(), "{status}");
        ensure!(instance["role"] == "shop", "{status}");
        let string = |value: &Value| value.as_str().unwrap_or_default().to_owned();
        let containers = &instance["containers"];
        let served = Served {
            host: string(&instance["agentHostname"]),
            port: containers[0]["endpoints"][0]["allocatedHostPort"].as_u64().context("no port")?,
            tasks: [0, 1].map(|at| string(&containers[at]["containerId"])),
        };
        ensure!(before.is_none_or(|it| it.tasks != served.tasks), "{served:?} is still there");
        let page = get(&format!("http://{}:{}/echo", served.host, served.port)).await?;
        ensure!(page.body == format!("{text} sesame"), "{}", page.body);
        Ok(served)
    })
    .await
}

#[tokio::test]
async fn a_pod_serves_through_an_upgrade_a_killed_container_a_restart_and_a_lost_agent()
-> Result<()> {
    let mut cluster = Cluster::prepare(2, &["--lb", "--dns", "--high_ports"])?;
    cluster.set("MESOS_AGENT_PING_TIMEOUT", "2secs");
    cluster.run().await?;
    let url = cluster.marathon(POD);
    send("POST", &cluster.marathon("/v2/groups"), &json!({"id": "shop", "enforceRole": true}))
        .await?
        .expect(201)?;
    let secret = cluster.marathon("/ekiden/v1/secrets/shop/word");
    curl(&["-X", "PUT", "-H", "Content-Type: application/octet-stream", "-d", "sesame", &secret])
        .await?
        .expect(200)?;

    // The pod takes 0.3 CPUs with its executor.
    cluster.manage(&["roles", "quota", "shop", "--limit", "cpus:0.2"]).await?;
    send("PUT", &url, &site("one")).await?.expect(200)?;
    until("the pod waits for its quota", TIMEOUT, async || {
        let queue =
            get(&cluster.marathon("/v2/queue?embed=lastUnusedOffers")).await?.expect(200)?;
        ensure!(
            queue["queue"][0]["lastUnusedOffers"][0]["reason"] == json!(["InsufficientCpus"]),
            "{queue}"
        );
        Ok(())
    })
    .await?;
    cluster.manage(&["roles", "quota", "shop", "--limit", "cpus:1"]).await?;
    let first = serves(&cluster, "one", None).await?;
    cluster.idle().await?;

    send("PUT", &url, &site("two")).await?.expect(200)?;
    let upgraded = serves(&cluster, "two", Some(&first)).await?;

    let is_complete =
        |it: &str| it.contains(&format!(" {} site", upgraded.port)) && it.contains(&upgraded.host);
    finds(&cluster, "_http._site-shop._tcp.marathon.mesos SRV", is_complete).await?;
    finds(&cluster, "+short site.shop.marathon.mesos", |it| it == upgraded.host).await?;
    until("the balancer serves the page", TIMEOUT, async || {
        let page = get(&format!("http://{}:10080/", cluster.network().address(BALANCER))).await?;
        ensure!(page.body == "two sesame", "{}", page.body);
        Ok(())
    })
    .await?;

    let all = cluster.containers().await?;
    let writer = all.iter().find(|it| it.label("ekiden.task") == upgraded.tasks[1]);
    docker(&["kill", writer.context("the sidecar has no container")?.name()]).await?;
    let relaunched = serves(&cluster, "two", Some(&upgraded)).await?;

    let agent = if relaunched.host == cluster.agent_host(1) { "agent-1" } else { "agent-2" };
    cluster.kill_process(agent).await?;
    cluster.control("start", agent).await?;
    until("the agent has its tasks again", TIMEOUT, async || {
        let state = get(&format!("http://{}:5051/state", relaunched.host)).await?.expect(200)?;
        let executors = state["frameworks"][0]["executors"].to_string();
        ensure!(relaunched.tasks.iter().all(|it| executors.contains(it)), "{executors}");
        Ok(())
    })
    .await?;
    ensure!(serves(&cluster, "two", None).await? == relaunched, "the restart has ended the pod");

    cluster.control("kill", agent).await?;
    let moved = serves(&cluster, "two", Some(&relaunched)).await?;
    ensure!(moved.host != relaunched.host, "{moved:?}");

    ensure!(delete(&url).await?.status == 202, "the pod was not destroyed");
    until("no container of the pod runs", TIMEOUT, async || {
        let all = cluster.containers().await?;
        ensure!(all.iter().all(|it| it.state() != "running"), "{all:?}");
        Ok(())
    })
    .await
}
