//! HTTPS requests a second through a domain, beside Traefik and Caddy.
//!
//! Each proxy has the first processor, which ours shares with `ekiden lb`. `wrk` and the one instance share the second. Ours
//! keeps its log of requests, and the others keep none.

use std::path::Path;
use std::process::Stdio;

use anyhow::{Context as _, Result, ensure};
use end2end::balancer::Balancer;
use end2end::clients;
use end2end::cluster::Cluster;
use end2end::curl::{curl, send};
use end2end::pebble::self_signed;
use end2end::waiting::until;
use rustix::thread::{CpuSet, sched_getaffinity, sched_setaffinity};
use serde_json::json;
use tokio::process::{Child, Command};

use super::TIMEOUT;
use crate::{Row, middle};

const HOST: &str = "shop.test";
const ROUNDS: usize = 9;
const NAMES: [&str; 3] = ["Ekiden", "Traefik", "Caddy"];

pub(crate) async fn rows() -> Result<Vec<Row>> {
    let (cluster, folder) =
        (Cluster::start_with(1, &["--containerizers=mesos"]).await?, tempfile::tempdir()?);
    let (upstream, pem) = (start_instance(&cluster).await?, folder.path().join("site.pem"));
    self_signed(&pem, &format!("DNS:{HOST}")).await?;
    let secret =
        format!("--cluster_secret_file={}", cluster.data().join("cluster_secret").display());
    let flags = [&*secret, &format!("--ssl_certs={}", pem.display())];
    let programs = clients::python_with("proxies").await?;
    let addresses = [100, 101, 102]
        .map(|it| format!("{}:{}", cluster.network().address(it), Balancer::HTTPS_PORT));

    let all = sched_getaffinity(None)?;
    let mut first = CpuSet::new();
    first.set(0);
    sched_setaffinity(None, &first)?;
    let balancer = Balancer::start(&cluster, 100, &flags).await;
    let peers = start_peers(&programs, folder.path(), &upstream, &addresses);
    sched_setaffinity(None, &all)?;
    let _running = (balancer?, peers?);

    let urls = addresses.map(|it| format!("https://{it}/"));
    for url in &urls {
        until(url, TIMEOUT, async || {
            ensure!(curl(&["-k", "-H", &format!("Host: {HOST}"), url]).await?.status == 200);
            Ok(())
        })
        .await?;
    }
    let mut rows = Vec::new();
    for (what, connection) in [
        ("on kept connections (goal 2 ×)", "keep-alive"),
        ("with a new connection for each (goal 1 ×)", "close"),
    ] {
        let mut found = [(); 3].map(|()| (Vec::new(), Vec::new()));
        for _ in 0..ROUNDS {
            for (url, (rates, tails)) in urls.iter().zip(&mut found) {
                let (rate, tail) = load(url, connection).await?;
                rates.push(rate);
                tails.push(tail);
            }
        }
        let found = found.map(|(rates, tails)| (middle(&rates), middle(&tails)));
        let text =
            |at: usize| format!("{} {:.0}, p99 {:.1} ms", NAMES[at], found[at].0, found[at].1);
        rows.push(Row {
            what: format!("HTTPS requests of 1 KB a second, {what}"),
            ours: format!("{}: {:.2} ×", text(0), found[0].0 / found[1].0.max(found[2].0)),
            floor: format!("{}; {}", text(1), text(2)),
        });
    }
    Ok(rows)
}

/// Returns its address.
async fn start_instance(cluster: &Cluster) -> Result<String> {
    let folders = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"]
        .map(|it| format!("{it}_temp_path {it};"))
        .join(" ");
    let config = format!(
        "daemon off; master_process off; pid pid; events {{}} http {{ access_log off; keepalive_requests 1000000; {folders} server {{ listen $HOST:$PORT0; return 200 {}; }} }}",
        "x".repeat(1_024)
    );
    let cmd = format!(
        r#"echo "{config}" > nginx.conf; exec taskset -c 1 /usr/sbin/nginx -e stderr -p . -c nginx.conf"#
    );
    let app = json!({"id": "/web", "cmd": cmd, "cpus": 1, "mem": 64, "domains": [{"name": HOST, "https": "own"}]});
    send("POST", &cluster.marathon("/v2/apps"), &app).await?.expect(201)?;
    let task = cluster.settled("web", 1).await?["tasks"][0].take();
    Ok(format!("{}:{}", task["host"].as_str().context("the task has no host")?, task["ports"][0]))
}

/// `programs` is any path beside them.
fn start_peers(
    programs: &Path,
    folder: &Path,
    upstream: &str,
    [_, traefik, caddy]: &[String; 3],
) -> Result<[Child; 2]> {
    let routes = json!({
        "http": {
            "routers": {"web": {"rule": format!("Host(`{HOST}`)"), "service": "web", "tls": {}}},
            "services": {"web": {"loadBalancer": {"servers": [{"url": format!("http://{upstream}")}]}}},
        },
        "tls": {"stores": {"default": {"defaultCertificate": {"certFile": "site.pem", "keyFile": "site.pem"}}}},
    });
    std::fs::write(folder.join("routes.yaml"), routes.to_string())?;
    let (ip, port) = caddy.split_once(':').context("the address has no port")?;
    let site = format!(
        "{{\nadmin off\nauto_https off\ndefault_sni {HOST}\nfallback_sni {HOST}\n}}\nhttps://{HOST}:{port} {{\nbind {ip}\ntls site.pem site.pem\nreverse_proxy {upstream}\n}}\n"
    );
    std::fs::write(folder.join("Caddyfile"), site)?;
    let start = |name: &str, arguments: &[&str]| {
        let mut peer = Command::new(programs.with_file_name(name));
        peer.args(arguments).current_dir(folder).env_clear().env("HOME", folder).kill_on_drop(true);
        peer.stdout(Stdio::null())
            .stderr(Stdio::null())
            .spawn()
            .with_context(|| format!("cannot start {name}"))
    };
    let entry = format!("--entrypoints.web.address={traefik}");
    Ok([
        start(
            "traefik",
            &[&entry, "--providers.file.filename=routes.yaml", "--global.checknewversion=false"],
        )?,
        start("caddy", &["run"])?,
    ])
}

/// The requests a second over 32 connections, and the 99th percentile of their times in milliseconds.
async fn load(url: &str, connection: &str) -> Result<(f64, f64)> {
    let mut wrk = Command::new("taskset");
    wrk.args("-c 1 wrk -t1 -c32 -d2s --latency".split(' '));
    wrk.args(["-H", &format!("Host: {HOST}"), "-H", &format!("Connection: {connection}"), url]);
    let output = wrk.output().await.context("cannot start wrk")?;
    let text = String::from_utf8_lossy(&output.stdout);
    ensure!(output.status.success() && !text.contains("Non-2xx"), "{url}: {output:?}");
    let after = |word: &str| {
        text.split_whitespace()
            .skip_while(|it| *it != word)
            .nth(1)
            .with_context(|| text.to_string())
    };
    let (tail, unit) =
        after("99%")?.split_at(after("99%")?.trim_end_matches(char::is_alphabetic).len());
    let scale = match unit {
        "us" => 1e-3,
        "ms" => 1.0,
        _ => 1e3,
    };
    Ok((after("Requests/sec:")?.parse()?, tail.parse::<f64>()? * scale))
}
