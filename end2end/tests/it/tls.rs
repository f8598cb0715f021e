//! Tests a whole cluster that uses mutual TLS and accounts. Also tests Marathon's own HTTPS port.

use std::fs;
use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use end2end::cluster::{Cluster, program};
use end2end::curl::{self, Reply};
use end2end::nodes::Nodes;
use end2end::waiting::until;
use serde_json::{Value, json};
use tokio::process::Command;

const TIMEOUT: Duration = Duration::from_secs(30);
const PASSWORD: &str = "long enough";

#[tokio::test]
async fn a_cluster_with_tls_runs_apps_fails_over_and_reloads_certificates() -> Result<()> {
    let flags = ["--tls", "--lb", "--dns", "--high_ports", "--containerizers=mesos"];
    let mut cluster = Cluster::prepare(1, &flags)?;
    cluster.set_steady_masters();
    cluster.run().await?;
    fs::write(cluster.data().join("password"), PASSWORD)?;
    user(&cluster, "add ann --role operator").await?;
    Box::pin(refuses_a_removed_user(&cluster)).await?;
    ekiden(&cluster, "ca --dir tls --client brief --valid_for 1secs").await?;
    ekiden(&cluster, "ca --dir other --client stranger").await?;
    let agent = format!("http://{}:5051/state", cluster.agent_host(1));
    for url in [cluster.master("/state"), cluster.marathon("/ping"), agent] {
        let reply = curl::get(&url).await?;
        ensure!(reply.status == 400 && reply.body.contains("https://"), "{url}: {reply:?}");
    }
    runs_an_app(&cluster, 1, "before").await?;

    let members = wait_for_member_list(&cluster, 1, "tls/client-admin", "mesos").await?;
    let leader = members.lines().find(|line| line.contains("mesos")).context("nobody leads")?;
    let leader: u8 = leader[..1].parse()?;
    Box::pin(refuses_frameworks_without_credentials(&cluster, leader)).await?;
    cluster.control("kill", &format!("master-{leader}")).await?;
    let survivor = leader % 3 + 1;
    runs_an_app(&cluster, survivor, "after").await?;
    Box::pin(is_routed_and_resolved(&cluster, "after")).await?;

    wait_for_member_list(&cluster, survivor, "other/client-stranger", "unknown authority").await?;
    wait_for_member_list(&cluster, survivor, "tls/client-brief", "expired at").await?;
    let folder = cluster.data().join("tls/client-brief").display().to_string();
    let (certificate, key) = (format!("{folder}/cert.pem"), format!("{folder}/key.pem"));
    until("the master rejects the expired certificate", TIMEOUT, async || {
        let reply =
            request(&cluster, survivor, "/ping", &["--cert", &certificate, "--key", &key]).await;
        let log = fs::read_to_string(cluster.data().join(format!("logs/master-{survivor}.log")))?;
        ensure!(reply.is_err() && log.contains("its certificate expired at"), "{reply:?}");
        Ok(())
    })
    .await?;
    reloads_its_certificate(&cluster, survivor).await
}

#[tokio::test]
async fn marathon_serves_only_its_https_port_with_a_keystore() -> Result<()> {
    let nodes = Nodes::prepare()?;
    let (plain, dir) = (nodes.marathon(""), nodes.work_dir("ca"));
    let ip = plain.trim_start_matches("http://").trim_end_matches(":8080");
    let output =
        Command::new(program()?).args(["ca", "--master", ip, "--dir"]).arg(&dir).output().await?;
    ensure!(output.status.success(), "{output:?}");
    let read = |name: &str| fs::read(dir.join(format!("master-{ip}/{name}")));
    fs::write(dir.join("keystore.pem"), [read("cert.pem")?, read("key.pem")?].concat())?;
    let keystore = format!("--ssl_keystore_path={}/keystore.pem", dir.display());
    let _master = nodes.master(&[&keystore, "--https_port=8444", "--disable_http"])?;

    let (authority, url) =
        (format!("{}/ca.pem", dir.display()), format!("https://{ip}:8444/v2/info"));
    let info = until("Marathon leads", TIMEOUT, async || {
        let info = curl::curl(&["--cacert", &authority, &url]).await?.expect(200)?;
        ensure!(info["leader"].as_str().is_some_and(|it| it.ends_with(":8444")), "{info}");
        Ok(info)
    });
    let info = info.await.with_context(|| nodes.log("master"))?;
    ensure!(info["http_config"] == json!({"http_port": 8080, "https_port": 8444}), "{info}");
    ensure!(curl::get(&plain).await.is_err(), "port 8080 is open");
    Ok(())
}

async fn refuses_a_removed_user(cluster: &Cluster) -> Result<()> {
    let bob = format!("bob:{PASSWORD}");
    for (args, status) in [("add bob --role viewer", 200), ("remove bob", 401)] {
        user(cluster, args).await?;
        for master in 1..=3 {
            until(args, TIMEOUT, async || {
                request(cluster, master, "/v2/apps", &["--user", &bob]).await?.expect(status)
            })
            .await?;
        }
    }
    Ok(())
}

/// Checks that a framework cannot subscribe with a password alone, or with a client certificate alone.
async fn refuses_frameworks_without_credentials(cluster: &Cluster, leader: u8) -> Result<()> {
    let master = format!("https://{}:5050", cluster.network().address(leader));
    let (authority, login) = (authority(cluster), login());
    let folder = cluster.data().join("tls/client-admin").display().to_string();
    let (certificate, key) = (format!("{folder}/cert.pem"), format!("{folder}/key.pem"));
    let call = r#"{"type":"SUBSCRIBE","subscribe":{"framework_info":{"user":"root","name":"a"}}}"#;
    let url = format!("{master}/api/v1/scheduler");
    for (mut args, status) in
        [(vec!["--user", &login], 403), (vec!["--cert", &certificate, "--key", &key], 401)]
    {
        args.extend([
            "--cacert",
            &authority,
            &url,
            "-H",
            "Content-Type: application/json",
            "-d",
            call,
        ]);
        curl::curl(&args).await?.expect(status)?;
    }
    let url = format!("{master}/flags");
    let flags = curl::curl(&["--cacert", &authority, "--user", &login, &url]).await?.expect(200)?;
    ensure!(flags["flags"]["ssl_enabled"] == "true", "{flags}");
    Ok(())
}

/// Checks that the load balancer routes to the app and the DNS server resolves it. Both can discover the app only over
/// TLS.
async fn is_routed_and_resolved(cluster: &Cluster, id: &str) -> Result<()> {
    let [balancer, name_server] = [221, 231].map(|host| cluster.network().address(host));
    until("the app has a route and a name", TIMEOUT, async || {
        let page =
            curl::curl(&["-H", &format!("Host: {id}"), &format!("http://{balancer}:8000")]).await?;
        ensure!(page.body.contains("42-times"), "{page:?}");
        let hosts =
            curl::get(&format!("http://{name_server}:8123/v1/hosts/{id}.marathon.mesos")).await?;
        ensure!(hosts.body.contains(&cluster.agent_host(1)), "{hosts:?}");
        Ok(())
    })
    .await
}

/// Posts an app, and reads its output in three ways: through Marathon, through the leading master, and through the
/// agent.
async fn runs_an_app(cluster: &Cluster, master: u8, id: &str) -> Result<()> {
    let app = json!({
        "id": id, "cpus": 0.1, "mem": 16,
        "cmd": "echo $((6 * 7))-times | tee index.html; exec busybox httpd -f -p $HOST:$PORT0",
        "portDefinitions": [{"port": 0}],
        "labels": {"HAPROXY_GROUP": "any", "HAPROXY_0_VHOST": id},
    });
    let app = app.to_string();
    until("Marathon has the app", TIMEOUT, async || {
        let extra_args = ["-H", "Content-Type: application/json", "-d", &app];
        let reply = request(cluster, master, "/v2/apps", &extra_args).await?;
        // Accept 409 too: an earlier attempt may have created the app before the failover interrupted that attempt.
        ensure!(matches!(reply.status, 201 | 409), "{reply:?}");
        ensure!(reply.headers.values().all(|value| !value.starts_with("http://")), "{reply:?}");
        Ok(())
    })
    .await?;
    until("its output can be read", TIMEOUT, async || {
        let info = request(cluster, master, "/v2/info", &[]).await?.expect(200)?;
        let app = request(cluster, master, &format!("/v2/apps/{id}"), &[]).await?.expect(200)?;
        let task = &app["app"]["tasks"][0];
        let text = |value: &Value| value.as_str().map(str::to_owned).context("there is no task");
        let path = format!(
            "/ui/api/v1/agents/{}/files/download?path=/frameworks/{}/executors/{}/runs/latest/stdout",
            text(&task["slaveId"])?,
            text(&info["frameworkId"])?,
            text(&task["id"])?
        );
        let reply = request(cluster, master, &path, &[]).await?;
        ensure!(reply.body.contains("42-times"), "{reply:?}");
        Ok(())
    })
    .await
}

async fn reloads_its_certificate(cluster: &Cluster, master: u8) -> Result<()> {
    let (ip, authority) = (cluster.network().address(master), authority(cluster));
    let name = format!("ekiden.example:8080:{ip}");
    let login = login();
    let by_name = [
        "--cacert",
        &authority,
        "--user",
        &login,
        "--resolve",
        &name,
        "https://ekiden.example:8080/v2/apps",
    ];
    ensure!(curl::curl(&by_name).await.is_err(), "the old certificate has the new name");
    ekiden(cluster, &format!("ca --dir tls --master {ip},ekiden.example")).await?;
    until("the new certificate is served", TIMEOUT, async || {
        curl::curl(&by_name).await?.expect(200).map(drop)
    })
    .await
}

/// Waits until the output or the error of `ekiden member list` contains `part`.
async fn wait_for_member_list(
    cluster: &Cluster,
    master: u8,
    folder: &str,
    part: &str,
) -> Result<String> {
    let ip = cluster.network().address(master);
    let args = format!("member list --master https://{ip}:5050 --ssl_dir {folder}");
    until(part, TIMEOUT, async || {
        let text = ekiden(cluster, &args).await.unwrap_or_else(|error| error.to_string());
        ensure!(text.contains(part), "{text}");
        Ok(text)
    })
    .await
}

async fn user(cluster: &Cluster, args: &str) -> Result<String> {
    let ip = cluster.network().address(1);
    ekiden(cluster, &format!("user {args} --master {ip}:5050 --ssl_dir tls/client-admin")).await
}

/// Runs a command as `ann`, with the password on standard input.
async fn ekiden(cluster: &Cluster, args: &str) -> Result<String> {
    let mut command = Command::new(program()?);
    command.envs([("EKIDEN_USER", "ann"), ("EKIDEN_PASSWORD", PASSWORD)]);
    command.stdin(fs::File::open(cluster.data().join("password"))?);
    let output = command.args(args.split(' ')).current_dir(cluster.data()).output().await?;
    ensure!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    Ok(String::from_utf8(output.stdout)?)
}

/// Sends a request to Marathon on `master`. Authenticates as `ann`, unless the curl arguments in `extra_args` name
/// another user.
async fn request(cluster: &Cluster, master: u8, path: &str, extra_args: &[&str]) -> Result<Reply> {
    let url = format!("https://{}:8080{path}", cluster.network().address(master));
    let (authority, login) = (authority(cluster), login());
    let mut args = vec!["--cacert", &authority, "--user", &login, &url];
    args.extend(extra_args);
    curl::curl(&args).await
}

fn authority(cluster: &Cluster) -> String {
    cluster.data().join("tls/ca.pem").display().to_string()
}

fn login() -> String {
    format!("ann:{PASSWORD}")
}
