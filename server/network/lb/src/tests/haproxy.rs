//! What a real HAProxy says to the configuration, and does with it. `EKIDEN_TEST_HAPROXY` names another version.

use std::collections::BTreeSet;
use std::net::{SocketAddr, TcpListener};
use std::process::Command;

use axum::Router;
use http::HeaderMap;
use tempfile::TempDir;

use super::*;
use crate::certificates::Served;
use crate::control::Control;
use crate::haproxy::Haproxy;

/// Values that marathon-lb takes. Each line is the labels of one app.
const LABELS: &[&[(&str, &str)]] = &[
    &[],
    &[("0_RETRY_LOST", "true"), ("0_MODE", "http")],
    &[("0_RETRY_LOST", "true"), ("0_MODE", "tcp")],
    &[
        ("0_VHOST", ""),
        ("0_PATH", ""),
        ("0_SSL_CERT", ""),
        ("0_BIND_OPTIONS", ""),
        ("0_BALANCE", ""),
        ("0_STICKY", ""),
    ],
    &[("0_VHOST", "one,two,one:9000"), ("0_PATH", "-i /shop /cart"), ("0_BACKEND_WEIGHT", "+3")],
    &[
        ("0_VHOST", "*.Example.org"),
        ("0_PATH", "-m end .php /a%20b#c$d"),
        ("0_REDIRECT_TO_HTTPS", "Y"),
        ("0_USE_HSTS", "True"),
    ],
    &[
        ("0_MODE", "HTTP"),
        ("0_BALANCE", "hdr(host) use_domain_only"),
        ("0_BIND_ADDR", "0.0.0.0"),
        ("0_STICKY", "yes"),
    ],
    &[("0_BALANCE", "url_param userid check_post"), ("0_AUTH", "My Shop:ann:$6$salt$hash")],
    &[("0_BALANCE", "uri depth 2"), ("0_HTTP_BACKEND_REDIR", "https://a.example/%[src]?b=c")],
    &[
        ("0_HTTP_BACKEND_PROXYPASS_PATH", "/a+b(/"),
        ("0_HTTP_BACKEND_REVPROXY_PATH", "/100%"),
        ("0_VHOST", "*.a,b"),
    ],
    &[
        ("0_BALANCE", "source"),
        ("0_BACKEND_NETWORK_ALLOWED_ACL", "10.0.0.0/255.0.0.0 ::1"),
        ("0_BACKEND_HEALTHCHECK_PORT_INDEX", ""),
    ],
    &[(
        "0_BACKEND_SERVER_OPTIONS",
        "  server {serverName} {host_ipv4}:{port}{cookieOptions} ssl verify none{healthCheckOptions}{otherOptions}\n",
    )],
];

pub(super) fn program() -> String {
    std::env::var("EKIDEN_TEST_HAPROXY").unwrap_or_else(|_| "/usr/sbin/haproxy".to_owned())
}

/// Writes a certificate for each name, and makes the plan use it with these filters.
pub(super) fn add_certificates(plan: &mut Plan, folder: &TempDir, all: &[(&str, &str)]) {
    for (number, (name, filters)) in all.iter().enumerate() {
        let file = folder.path().join(format!("{number}.pem"));
        std::fs::write(&file, fixtures::tls::self_signed(name).concat()).unwrap();
        plan.certificates
            .push(Served { file, filters: filters.split(' ').map(str::to_owned).collect() });
    }
}

#[test]
fn haproxy_takes_every_value_of_marathon_lb_without_a_warning() {
    let folder = tempfile::tempdir().unwrap();
    let settings = Settings { trusted_proxies: vec!["10.0.0.0/8".to_owned()], ..settings() };
    let both = [false, true]
        .into_iter()
        .flat_map(|sleeps| LABELS.iter().map(move |labels| (labels, sleeps)));
    let apps = both
        .zip(1..)
        .map(|((labels, sleeps), port)| App { sleeps, ..app(&format!("/{sleeps}"), port, labels) });
    let mut plan = plan_with(&settings, apps.collect());
    assert_eq!(plan.services.len(), 2 * LABELS.len());
    assert!(
        warnings(&plan).iter().all(|it| it.contains("claims the same route")),
        "{:?}",
        warnings(&plan)
    );
    add_certificates(&mut plan, &folder, &[("*.a", "*.a !b.a")]);
    let text = config::text(&settings, &plan, "list");
    std::fs::write(folder.path().join("list"), plan.certificates[0].line()).unwrap();
    std::fs::write(folder.path().join("a.cfg"), &text).unwrap();
    std::fs::write(folder.path().join(config::holding::SCRIPT.0), config::holding::SCRIPT.1)
        .unwrap();
    let output = Command::new(program())
        .args(["-c", "-dW", "-f", "a.cfg"])
        .current_dir(&folder)
        .output()
        .unwrap();
    assert!(output.status.success(), "{}\n{text}", String::from_utf8_lossy(&output.stderr));

    // HAProxy 2.6 takes this, 3.2 warns, and 3.3 refuses it.
    let names: Vec<_> = text
        .lines()
        .filter_map(|line| line.strip_prefix("frontend ").or(line.strip_prefix("backend ")))
        .collect();
    assert_eq!(
        BTreeSet::from_iter(&names).len(),
        names.len(),
        "a frontend has a backend's name: {names:?}"
    );
}

/// Starts a server that answers with `name` and the forwarding headers that it got.
pub(super) async fn upstream(name: &'static str) -> u16 {
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let port = listener.local_addr().unwrap().port();
    let answer = async move |headers: HeaderMap| {
        let values =
            ["x-forwarded-proto", "x-forwarded-for"].iter().flat_map(|name| headers.get_all(*name));
        values.fold(name.to_owned(), |text, value| format!("{text} {}", value.to_str().unwrap()))
    };
    tokio::spawn(axum::serve(listener, Router::new().fallback(answer)).into_future());
    port
}

pub(super) async fn curl(args: &[&str]) -> String {
    let output = tokio::process::Command::new("curl")
        .args(["-sk", "--noproxy", "*", "-m", "20", "-w", " %{http_code}"])
        .args(args)
        .output();
    let output = output.await.unwrap();
    String::from_utf8([output.stdout, output.stderr].concat()).unwrap()
}

#[tokio::test]
async fn requests_follow_wildcards_ports_proxies_and_certificates() {
    // An address of this process's own, so that the ports are free.
    let [_, high, middle, low] = std::process::id().to_be_bytes();
    let ip = IpAddr::from([127, 128 | high, middle, low]);
    drop(TcpListener::bind(SocketAddr::new(ip, 8880)).unwrap());
    let settings = Settings {
        ips: vec![ip],
        http_port: 8880,
        https_port: 8443,
        trusted_proxies: vec!["127.0.0.2".to_owned()],
        ..settings()
    };
    let mut apps = Vec::new();
    for (id, labels) in [
        ("/wide", &[("0_VHOST", "*.test")][..]),
        ("/narrow", &[("0_VHOST", "*.shop.test"), ("0_PATH", "-i /Cart /商店")]),
        ("/exact", &[("0_VHOST", "www.shop.test"), ("0_REDIRECT_TO_HTTPS", "true")]),
        ("/port", &[("0_VHOST", "www.shop.test:9000")]),
    ] {
        let port = upstream(id).await;
        let mut app = app(id, port, labels);
        app.ports[0].targets[0].port = port;
        apps.push(app);
    }
    let tls = fixtures::tls::serve("127.0.0.1").await;
    apps.push(app("/tls", 10_001, &[("0_MODE", "http"), LABELS[LABELS.len() - 1][0]]));
    apps[4].ports[0].targets[0].port = tls;
    let hosts = BTreeMap::from([("agent".to_owned(), IpAddr::from([127, 0, 0, 1]))]);
    let (mut plan, folder) = (
        Plan::new(&settings, &Routes { apps, ..Routes::default() }, &hosts),
        tempfile::tempdir().unwrap(),
    );
    add_certificates(
        &mut plan,
        &folder,
        &[("first.test", "*.shop.test !www.shop.test"), ("second.test", "www.shop.test")],
    );
    let mut haproxy = Haproxy::new(
        program().into(),
        folder.path().to_owned(),
        Control::open(folder.path()).await.unwrap(),
    );
    haproxy.load(&settings, &plan).await.unwrap();
    haproxy.load(&settings, &plan).await.unwrap();

    let get = async |client: &str, host: &str, path: &str| {
        let forged = ["-H", "X-Forwarded-Proto: https", "-H", "X-Forwarded-For: 203.0.113.7"];
        let (host, url) = (format!("Host: {host}"), format!("http://{ip}:8880{path}"));
        curl(&[&forged[..], &["--interface", client, "-H", &host, &url]].concat()).await
    };
    assert_eq!(get("127.0.0.3", "a.b.test", "/").await, "/wide http 127.0.0.3 200");
    assert_eq!(get("127.0.0.3", "A.shop.test:80", "/cart/1").await, "/narrow http 127.0.0.3 200");
    assert_eq!(
        get("127.0.0.3", "a.shop.test.", "/%E5%95%86%E5%BA%97").await,
        "/narrow http 127.0.0.3 200"
    );
    assert_eq!(get("127.0.0.3", "www.shop.test:9000", "/").await, "/port http 127.0.0.3 200");
    assert_eq!(get("127.0.0.3", "www.shop.test", "/cart").await, " 301");
    assert_eq!(
        get("127.0.0.2", "www.shop.test", "/").await,
        "/exact https 203.0.113.7 127.0.0.2 200"
    );
    assert_eq!(
        curl(&["-H", &format!("Host: 127.0.0.1:{tls}"), &format!("http://{ip}:10001/")]).await,
        " 204"
    );
    for (host, certificate) in [("a.shop.test", 0), ("www.shop.test", 1)] {
        let file = &plan.certificates[certificate].file;
        let key = Command::new("openssl")
            .args(["x509", "-pubkey", "-noout", "-in"])
            .arg(file)
            .output()
            .unwrap();
        std::fs::write(folder.path().join("pinned"), key.stdout).unwrap();
        let (pinned, address) = (folder.path().join("pinned"), format!("{host}:8443:{ip}"));
        let answer = curl(&[
            "--pinnedpubkey",
            pinned.to_str().unwrap(),
            "--resolve",
            &address,
            &format!("https://{host}:8443/cart"),
        ])
        .await;
        assert!(answer.ends_with(" 200"), "{host}: {answer}");
    }

    // A task comes and goes without a reload, with its id.
    let mut next = plan.clone();
    let servers = next.servers.get_mut("tls_10001").unwrap();
    let server = servers.remove("t1").unwrap();
    servers.insert("t2".to_owned(), crate::plan::Server { id: server.id + 1, ..server });
    haproxy
        .control
        .change(&Loaded::new(plan).change_to(&settings, &next).unwrap().0)
        .await
        .unwrap();
    assert_eq!(
        curl(&["-H", &format!("Host: 127.0.0.1:{tls}"), &format!("http://{ip}:10001/")]).await,
        " 204"
    );

    next.services[0].options.balance = Some("nonsense".to_owned());
    assert!(haproxy.load(&settings, &next).await.unwrap_err().is::<crate::haproxy::Refused>());
    next.services[0].options.balance = None;
    haproxy.load(&settings, &next).await.unwrap();
    haproxy.stop().await;
}
