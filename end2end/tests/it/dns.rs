//! Runs `dig` against the name server and `curl` against the load balancer. Both servers are started by `ekiden local
//! --lb --dns`.

use std::time::Duration;

use anyhow::{Context, Result, ensure};
use end2end::{
    cluster::Cluster,
    curl::{curl, delete, get, send},
    waiting::until,
};
use serde_json::json;
use tokio::process::Command;

const TIMEOUT: Duration = Duration::from_secs(30);
/// Last octets of the load balancer's and the name server's IP addresses.
pub(super) const BALANCER: u8 = 221;
const NAME_SERVER: u8 = 231;
const WEB: &str = "web-shop.marathon.mesos";
const SERVICE: &str = "_web-shop._tcp.marathon.mesos";

async fn dig(cluster: &Cluster, args: &str) -> Result<String> {
    let server = format!("@{}", cluster.network().address(NAME_SERVER));
    let mut dig = Command::new("dig");
    dig.args(["-r", &server, "-p", "8053", "+tries=1"]).args(args.split(' '));
    let output = dig.output().await.context("could not start `dig`")?;
    let printed = String::from_utf8(output.stdout)?;
    ensure!(output.status.success(), "`dig {args}`: {printed}");
    Ok(printed.trim().to_owned())
}

fn log(cluster: &Cluster, node: &str) -> String {
    std::fs::read_to_string(cluster.data().join(format!("logs/{node}.log"))).unwrap_or_default()
}

/// Waits until the output of `dig` satisfies `predicate`.
pub(super) async fn finds(
    cluster: &Cluster,
    args: &str,
    predicate: impl Fn(&str) -> bool,
) -> Result<String> {
    let found = until(args, TIMEOUT, async || {
        let printed = dig(cluster, args).await?;
        ensure!(predicate(&printed), "dig prints `{printed}`");
        Ok(printed)
    });
    found.await.with_context(|| log(cluster, "dns-1"))
}

async fn start() -> Result<Cluster> {
    let flags = ["--lb", "--dns", "--high_ports", "--containerizers=mesos"];
    let mut cluster = Cluster::prepare(1, &flags)?;
    cluster.set_steady_masters();
    cluster.run().await?;
    let app = json!({
        "id": "/shop/web", "cpus": 0.1, "mem": 16,
        "cmd": "echo hello > index.html && exec busybox httpd -f -p $HOST:$PORT0",
        "portDefinitions": [{"port": 0, "name": "http"}],
        "labels": {"HAPROXY_GROUP": "any", "HAPROXY_0_VHOST": "shop.test"},
    });
    send("POST", &cluster.marathon("/v2/apps"), &app).await?.expect(201)?;
    Ok(cluster)
}

async fn the_app_is_found(cluster: &Cluster) -> Result<()> {
    let app = cluster.settled("shop/web", 1).await?;
    let (agent, port) = (cluster.agent_host(1), app["tasks"][0]["ports"][0].to_string());
    for name in [WEB, "+tcp WEB.Shop.marathon.mesos", "+noedns slave.mesos"] {
        finds(cluster, &format!("+short {name}"), |it| it == agent).await?;
    }
    let is_complete = |it: &str| it.contains(&format!(" {port} web-shop-")) && it.contains(&agent);
    finds(cluster, &format!("_http.{SERVICE} SRV"), is_complete).await?;
    finds(cluster, "+short master.mesos", |it| it.lines().count() == 3).await?;
    finds(cluster, "elsewhere.test", |it| it.contains("status: REFUSED")).await?;

    let api = format!("http://{}:8123/v1", cluster.network().address(NAME_SERVER));
    for (path, pointer, wanted) in [
        (format!("hosts/{WEB}"), "/0/ip", agent.as_str()),
        (format!("services/{SERVICE}"), "/0/port", port.as_str()),
        ("enumerate".to_owned(), "/frameworks/0/tasks/0/name", "web.shop"),
        ("axfr".to_owned(), "/Records/As/slave.mesos./0", agent.as_str()),
        ("config".to_owned(), "/Domain", "mesos"),
    ] {
        let found = get(&format!("{api}/{path}")).await?.expect(200)?;
        ensure!(found.pointer(pointer) == Some(&json!(wanted)), "{path}: {found}");
    }
    let foreign = curl(&["-H", "Host: elsewhere.example", &format!("{api}/config")]).await?;
    ensure!((400..500).contains(&foreign.status), "{foreign:?}");
    Ok(())
}

async fn the_app_is_served(cluster: &Cluster) -> Result<()> {
    let url = format!("http://{}:8000/", cluster.network().address(BALANCER));
    ensure!(cluster.printed().contains(&url), "{}", cluster.printed());
    let served = until("the balancer serves the app", TIMEOUT, async || {
        let page = curl(&["-H", "Host: shop.test", &url]).await?;
        ensure!(page.body.trim() == "hello", "{page:?}");
        Ok(())
    });
    served.await.with_context(|| log(cluster, "lb-1"))
}

#[tokio::test]
async fn dig_finds_an_app_through_failovers_and_the_balancer_serves_it() -> Result<()> {
    let cluster = start().await?;
    the_app_is_found(&cluster).await?;
    the_app_is_served(&cluster).await?;
    cluster.control("stop", "lb-1").await?;

    let (web, agent) = (format!("+short {WEB}"), cluster.agent_host(1));
    cluster.control("kill", "dns-1").await?;
    cluster.control("start", "dns-1").await?;
    finds(&cluster, &web, |it| it == agent).await?;

    let node = |ip: &str| format!("master-{}", ip.rsplit('.').next().unwrap_or_default());
    let first = finds(&cluster, "+short leader.mesos", |it| !it.is_empty()).await?;
    cluster.control("kill", &node(&first)).await?;
    let second = finds(&cluster, "+short leader.mesos", |it| !it.is_empty() && it != first).await?;
    ensure!(dig(&cluster, &web).await? == agent, "the failover has removed the name");
    cluster.control("kill", &node(&second)).await?;
    ensure!(dig(&cluster, &web).await? == agent, "the name is gone while there is no leader");

    cluster.control("start", &node(&first)).await?;
    until("the app is destroyed", TIMEOUT, async || {
        let reply = delete(&format!("http://{first}:8080/v2/apps/shop/web")).await?;
        ensure!([200, 404].contains(&reply.status), "{reply:?}");
        Ok(())
    })
    .await?;
    finds(&cluster, WEB, |it| it.contains("status: NXDOMAIN")).await.map(drop)
}
