//! Requests reach apps through `ekiden lb`, whatever happens to the apps, to HAProxy or to Marathon.

use std::{collections::BTreeSet, net::TcpListener, process::Stdio, time::Duration};

use anyhow::{Context, Result, ensure};
use end2end::{
    balancer::Balancer,
    cluster::Cluster,
    curl::{Reply, curl, get, send},
    waiting::until,
};
use rustix::process::{Pid, Signal, kill_process};
use serde_json::{Value, json};
use tokio::{
    io::AsyncReadExt,
    net::TcpStream,
    process::{Child, Command},
};

const TIMEOUT: Duration = Duration::from_secs(40);
/// The service port of `/web`.
const WEB: u16 = 10_080;

fn app(id: &str, port: u16, instances: u64, labels: &Value) -> Value {
    json!({
        "id": id, "instances": instances, "cpus": 0.01, "mem": 64, "labels": labels,
        "cmd": "exec /usr/bin/python3 -c \"$PROGRAM\"",
        "env": release(id)["env"],
        "portDefinitions": [{"port": port}],
        "healthChecks": [{"protocol": "HTTP", "path": "/", "intervalSeconds": 1, "maxConsecutiveFailures": 0}],
        "unreachableStrategy": {"inactiveAfterSeconds": 0, "expungeAfterSeconds": 0},
    })
}

fn release(name: &str) -> Value {
    json!({"env": {"RELEASE": name, "PROGRAM": include_str!("../../clients/echo_app.py")}})
}

fn script(name: &str) -> Command {
    let mut python = Command::new("/usr/bin/python3");
    python.arg(format!("{}/clients/{name}", env!("CARGO_MANIFEST_DIR"))).kill_on_drop(true);
    python
}

async fn post(cluster: &Cluster, app: &Value) -> Result<Value> {
    send("POST", &cluster.marathon("/v2/apps"), app).await?.expect(201)
}

async fn change(cluster: &Cluster, change: &Value, instances: u64) -> Result<Value> {
    send("PUT", &cluster.marathon("/v2/apps/web"), change).await?.expect(200)?;
    cluster.settled("web", instances).await
}

/// Clients that send requests to `/web` continuously.
struct Load(Child);

impl Load {
    async fn start(balancer: &Balancer) -> Result<Self> {
        let mut python = script("steady_load.py");
        python.args([balancer.ip().to_string(), WEB.to_string()]);
        let mut child = python.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn()?;
        child.stdout.as_mut().context("no output")?.read_exact(&mut [0; "ready\n".len()]).await?;
        Ok(Self(child))
    }

    /// Checks that every request was answered, and that the responses came from exactly the app versions in `releases`.
    async fn finish(mut self, releases: &[&str]) -> Result<()> {
        drop(self.0.stdin.take());
        let seen: Value = serde_json::from_slice(&self.0.wait_with_output().await?.stdout)?;
        ensure!(seen["failures"] == json!([]) && seen["releases"] == json!(releases), "{seen:#}");
        Ok(())
    }
}

#[tokio::test]
async fn no_request_fails_while_an_app_is_scaled_upgraded_rolled_back_and_moved() -> Result<()> {
    let mut cluster = Cluster::prepare(3, &["--containerizers=mesos"])?;
    // An agent is declared lost after five missed pings. This ping timeout is short enough that the `lost_agent` step
    // does not wait long, but long enough that a busy machine does not cause a false alarm.
    cluster.set("MESOS_AGENT_PING_TIMEOUT", "2secs");
    cluster.run().await?;
    let mut web = app("/web", WEB, 2, &json!({}));
    web["constraints"] = json!([["hostname", "MAX_PER", "2"]]);
    post(&cluster, &web).await?;
    cluster.settled("web", 2).await?;
    let mut balancer = Balancer::start(&cluster, 100, &[]).await?;
    Box::pin(changes(&cluster, &balancer)).await.with_context(|| balancer.log())?;
    Box::pin(lost_agent(&cluster, &balancer)).await.with_context(|| balancer.log())?;
    balancer.stop().await
}

async fn changes(cluster: &Cluster, balancer: &Balancer) -> Result<()> {
    let first = cluster.app("web").await?;
    let workers = balancer.admin("/_haproxy_getpids").await?;
    let load = Load::start(balancer).await?;
    change(cluster, &json!({"instances": 3}), 3).await?;
    change(cluster, &json!({"instances": 2}), 2).await?;
    ensure!(balancer.admin("/_haproxy_getpids").await? == workers, "scaling reloaded HAProxy");
    // Adding a label makes the balancer reload HAProxy. The background traffic includes an idle keep-alive client,
    // which stays connected to the old HAProxy worker. That worker knows only the old tasks, but the client's next
    // request must still succeed.
    let mut upgrade = release("second");
    upgrade["labels"] = json!({"HAPROXY_0_VHOST": "web.example"});
    change(cluster, &upgrade, 2).await?;
    change(cluster, &json!({"version": first["version"]}), 2).await?;
    load.finish(&["/web", "second"]).await
}

async fn lost_agent(cluster: &Cluster, balancer: &Balancer) -> Result<()> {
    let servers = async |host: &str| -> Result<(usize, usize)> {
        let config = balancer.admin("/_haproxy_getconfig").await?;
        Ok((config.matches("  server web.").count(), config.matches(&format!(" {host}:")).count()))
    };
    // Each agent has room for at most two of the three instances, so at least one instance survives the loss of an
    // agent. The other agents have room for the replacements.
    let app = change(cluster, &json!({"instances": 3}), 3).await?;
    let agent = (1..=3).find(|agent| app["tasks"][0]["host"] == cluster.agent_host(*agent));
    let agent = agent.with_context(|| format!("no agent has the first task: {app}"))?;
    let host = cluster.agent_host(agent);
    until("all instances get requests", TIMEOUT, async || {
        let found = servers(&host).await?;
        ensure!(matches!(found, (3, 1..)), "{found:?}");
        Ok(())
    })
    .await?;
    // Requests in flight to the killed agent's tasks fail. New requests must reach a surviving task, even before
    // Marathon notices the loss.
    cluster.control("kill", &format!("agent-{agent}")).await?;
    let load = Load::start(balancer).await?;
    until("the other agents have taken over", TIMEOUT, async || {
        let found = servers(&host).await?;
        ensure!(found == (3, 0), "{found:?}");
        Ok(())
    })
    .await?;
    load.finish(&["/web"]).await
}

#[tokio::test]
async fn blue_green_switches_all_requests_at_once() -> Result<()> {
    let cluster = Cluster::start_with(1, &["--containerizers=mesos"]).await?;
    post(&cluster, &app("/web", WEB, 2, &json!({}))).await?;
    cluster.settled("web", 2).await?;
    let balancer = Balancer::start(&cluster, 100, &[]).await?;
    Box::pin(blue_green(&cluster, &balancer)).await.with_context(|| balancer.log())
}

async fn blue_green(cluster: &Cluster, balancer: &Balancer) -> Result<()> {
    let strategy =
        json!({"upgrade": {"type": "blue_green", "wait_seconds": null, "keep_seconds": 0}});
    let reply = send("PUT", &cluster.marathon("/ekiden/v1/strategies/web"), &strategy).await?;
    ensure!(reply.status < 300, "{reply:?}");
    let (throughout, before) = tokio::try_join!(Load::start(balancer), Load::start(balancer))?;
    let upgrade =
        send("PUT", &cluster.marathon("/v2/apps/web"), &release("green")).await?.expect(200)?;
    until("both colours are healthy", TIMEOUT, async || {
        let app = cluster.app("web").await?;
        ensure!(app["tasksHealthy"] == 4, "{app}");
        Ok(())
    })
    .await?;
    before.finish(&["/web"]).await?;

    let id = upgrade["deploymentId"].as_str().context("no deployment")?;
    let promote = cluster.marathon(&format!("/ekiden/v1/deployments/{id}/promote"));
    until("the promotion is accepted", TIMEOUT, async || {
        let reply = send("POST", &promote, &json!({})).await?;
        ensure!(reply.status < 300, "{reply:?}");
        Ok(())
    })
    .await?;
    until("green answers", TIMEOUT, async || {
        let body = get(&balancer.url(WEB, "/")).await?.expect(200)?;
        ensure!(body["release"] == "green", "{body}");
        Ok(())
    })
    .await?;
    let after = Load::start(balancer).await?;
    cluster.settled("web", 2).await?;
    tokio::try_join!(after.finish(&["green"]), throughout.finish(&["/web", "green"])).map(drop)
}

#[tokio::test]
async fn labels_route_requests_and_failures_stay_contained() -> Result<()> {
    let cluster = Cluster::start_with(1, &["--containerizers=mesos"]).await?;
    let web = json!({"HAPROXY_0_VHOST": "shop.example", "HAPROXY_0_STICKY": "true"});
    let api = json!({"HAPROXY_0_VHOST": "shop.example", "HAPROXY_0_PATH": "/api", "HAPROXY_0_HTTP_BACKEND_PROXYPASS_PATH": "/api"});
    let tls = json!({"HAPROXY_0_VHOST": "tls.example", "HAPROXY_0_REDIRECT_TO_HTTPS": "true", "HAPROXY_0_PORT": "10089"});
    for app in
        [app("/web", WEB, 2, &web), app("/shop/api", 10_081, 1, &api), app("/tls", 10_082, 0, &tls)]
    {
        post(&cluster, &app).await?;
    }
    cluster.idle().await?;
    // Nothing listens at the first Marathon URL; this is deliberate. The balancer also binds to `::1`. No other test
    // may bind a balancer to that address, because there is only one IPv6 loopback address.
    let ip = cluster.network().address(100);
    let masters = format!("--marathon=http://{ip}:8080,{}", cluster.marathon(""));
    let mut balancer =
        Balancer::start(&cluster, 100, &[&masters, &format!("--ip={ip},::1")]).await?;
    Box::pin(async {
        same_backends_as_an_imitation_of_marathon_lb(&cluster, &balancer).await?;
        routing(&cluster, &balancer).await?;
        Box::pin(guarded_apps(&cluster, &balancer)).await?;
        bad_apps(&cluster, &balancer).await?;
        failures(&cluster, &mut balancer).await
    })
    .await
    .with_context(|| balancer.log())
}

/// Runs the real marathon-lb only if `MARATHON_LB_CHECKOUT` names it.
async fn same_backends_as_an_imitation_of_marathon_lb(
    cluster: &Cluster,
    balancer: &Balancer,
) -> Result<()> {
    let mut python = script("marathon_lb_backends.py");
    python
        .args([cluster.marathon(""), balancer.url(9090, "")])
        .args(std::env::var_os("MARATHON_LB_CHECKOUT"));
    let output = python.output().await?;
    ensure!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    Ok(())
}

async fn shop(balancer: &Balancer, path: &str, extra_args: &[&str]) -> Result<Reply> {
    let url = balancer.url(Balancer::HTTP_PORT, path);
    curl(&[&["-H", "Host: Shop.example:8880", url.as_str()], extra_args].concat()).await
}

async fn routing(cluster: &Cluster, balancer: &Balancer) -> Result<()> {
    let body = shop(balancer, "/api/items?a=1", &[]).await?.expect(200)?;
    ensure!(body["release"] == "/shop/api" && body["path"] == "/items?a=1", "{body}");
    let body = curl(&["-H", "X-Marathon-App-Id: /shop/api", &balancer.url(9091, "/")])
        .await?
        .expect(200)?;
    ensure!(body["release"] == "/shop/api", "{body}");
    let reply =
        curl(&["-H", "Host: tls.example", &balancer.url(Balancer::HTTP_PORT, "/a?b")]).await?;
    ensure!(
        reply.status == 301 && reply.headers["location"] == "https://tls.example:8443/a?b",
        "{reply:?}"
    );

    let client = cluster.network().address(77).to_string();
    let reply =
        shop(balancer, "/", &["--interface", &client, "-H", "X-Forwarded-For: 192.0.2.1"]).await?;
    ensure!(reply.expect(200)?["client"] == json!([client]), "{reply:?}");
    let body = get(&format!("http://[::1]:{WEB}/")).await?.expect(200)?;
    ensure!(body["client"] == json!(["::1"]), "{body}");

    let cookie = reply.headers.get("set-cookie").and_then(|cookie| cookie.split(';').next());
    for (cookie, count) in [(cookie.context("no cookie")?, 1), ("other=1", 2)] {
        let mut tasks = BTreeSet::new();
        for _ in 0..6 {
            tasks.insert(
                shop(balancer, "/", &["--cookie", cookie]).await?.expect(200)?["task"].to_string(),
            );
        }
        ensure!(tasks.len() == count, "{cookie} led to {tasks:?}");
    }
    for path in ["/haproxy?stats;csv", "/metrics", "/_haproxy_getvhostmap", "/_haproxy_getappmap"] {
        let page = balancer.admin(path).await?;
        ensure!(page.contains("shop_api_10081"), "{path}: {page}");
    }
    Ok(())
}

/// Checks the access control labels, on an HTTP port and on a TCP port.
async fn guarded_apps(cluster: &Cluster, balancer: &Balancer) -> Result<()> {
    let [allowed, denied] = [77, 78].map(|host| cluster.network().address(host).to_string());
    let hash = Command::new("openssl").args(["passwd", "-6", "sesame"]).output().await?.stdout;
    let http = json!({
        "HAPROXY_0_AUTH": format!("shop:ann:{}", String::from_utf8(hash)?.trim()),
        "HAPROXY_0_BACKEND_NETWORK_ALLOWED_ACL": allowed,
        "HAPROXY_0_HTTP_BACKEND_REDIR": "/start",
        "HAPROXY_0_USE_HSTS": "true",
    });
    let tcp = json!({"HAPROXY_0_MODE": "tcp", "HAPROXY_0_BACKEND_NETWORK_ALLOWED_ACL": allowed});
    post(cluster, &app("/guarded-http", 10_086, 1, &http)).await?;
    post(cluster, &app("/guarded-tcp", 10_087, 1, &tcp)).await?;
    let request = async |client: &str, login: &str, port: u16, path: &str| {
        curl(&["--interface", client, "--user", login, &balancer.url(port, path)]).await
    };
    until("both apps answer", TIMEOUT, async || {
        let reply = request(&allowed, "ann:sesame", 10_086, "/start").await?;
        ensure!(reply.headers.contains_key("strict-transport-security"), "{reply:?}");
        reply.expect(200)?;
        let body = request(&allowed, ":", 10_087, "/").await?.expect(200)?;
        ensure!(body["client"].is_null(), "a TCP port has added a header: {body}");
        Ok(())
    })
    .await?;
    for (client, login, status) in
        [(&allowed, "ann:sesame", 301), (&allowed, "ann:wrong", 401), (&denied, "ann:sesame", 403)]
    {
        let reply = request(client, login, 10_086, "/").await?;
        ensure!(reply.status == status, "{login} from {client}: {reply:?}");
    }
    ensure!(
        request(&denied, ":", 10_087, "/").await.is_err(),
        "a client outside the ACL reached the TCP port"
    );
    Ok(())
}

async fn bad_apps(cluster: &Cluster, balancer: &Balancer) -> Result<()> {
    let holder = TcpListener::bind((balancer.ip(), 10_083))?;
    let missing = balancer.work_dir().join("missing.pem");
    post(cluster, &app("/taken", 10_083, 0, &json!({}))).await?;
    post(cluster, &app("/typo", 10_084, 0, &json!({"HAPROXY_0_MODE": "htp"}))).await?;
    post(cluster, &app("/keyless", 10_085, 0, &json!({"HAPROXY_0_SSL_CERT": missing}))).await?;
    until("each app has its warning", TIMEOUT, async || {
        let (status, log) = (balancer.admin("/ekiden/v1/status").await?, balancer.log());
        for warning in ["service port 10083 is not open", "HAPROXY_0_MODE must be", "missing.pem"] {
            ensure!(status.contains(warning) && log.contains(warning), "{warning}: {status}");
        }
        Ok(())
    })
    .await?;
    shop(balancer, "/", &[]).await?.expect(200)?;
    drop(holder);
    until("the freed port opens", TIMEOUT, async || get(&balancer.url(10_083, "/")).await.map(drop))
        .await
}

async fn failures(cluster: &Cluster, balancer: &mut Balancer) -> Result<()> {
    cluster.kill_process("master-1").await?;
    shop(balancer, "/", &[]).await?.expect(200)?;
    let workers = until("HAProxy lists its workers", TIMEOUT, async || {
        balancer.admin("/_haproxy_getpids").await
    })
    .await?;
    let current = workers.split_whitespace().last().context("no worker")?;
    kill_process(Pid::from_raw(current.parse()?).context("no process id")?, Signal::KILL)?;
    // The old worker can still answer for a moment after the signal was sent.
    until("HAProxy has a new worker", TIMEOUT, async || {
        let now = balancer.admin("/_haproxy_getpids").await?;
        ensure!(now.split_whitespace().all(|pid| pid != current), "its workers are {now}");
        Ok(())
    })
    .await?;
    until("HAProxy is back", TIMEOUT, async || shop(balancer, "/", &[]).await?.expect(200)).await?;

    balancer.kill().await?;
    until("HAProxy has ended with the balancer", TIMEOUT, async || {
        ensure!(TcpStream::connect((balancer.ip(), WEB)).await.is_err(), "its port is open");
        Ok(())
    })
    .await?;
    let restarted =
        Balancer::start(cluster, 101, &[&format!("--work_dir={}", balancer.work_dir().display())])
            .await?;
    shop(&restarted, "/", &[]).await?.expect(200).map(drop)
}
