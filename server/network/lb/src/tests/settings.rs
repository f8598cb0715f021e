//! The settings of domains, their log, and what changes without a reload, with a real HAProxy.

use std::sync::Mutex;

use axum::Router;
use http::{HeaderMap, Uri};
use serde_json::{Value, json};
use tempfile::TempDir;

use super::domains::with_domains;
use super::haproxy::{add_certificates, curl, program};
use super::*;
use crate::control::Control;
use crate::haproxy::Haproxy;
use crate::requests::{self, Journal};

/// From `openssl passwd -6 -salt salt tiger`.
pub(super) const LOGIN: &str = "ann:$6$salt$1juva0ZmXDOD6B6.n8ivPCwaxjiJLrgne3HYrdePSjcSUqXt.wi3Bi8Te/lWVh9dVbNmT6xViUaX8/9YBwrn91";
const PROXY: &str = "127.0.0.2";

/// A balancer on an address of this process's own, before a server that repeats what it has got.
pub(super) struct Front {
    pub(super) settings: Settings,
    folder: TempDir,
    pub(super) haproxy: Haproxy,
    loaded: Option<Loaded>,
    upstream: u16,
}

impl Front {
    pub(super) async fn new() -> Self {
        let [_, high, middle, low] = std::process::id().to_be_bytes();
        let (ips, folder) =
            (vec![IpAddr::from([127, 128 | high, middle, low])], TempDir::new().unwrap());
        let trusted_proxies = vec![PROXY.to_owned()];
        let settings =
            Settings { ips, http_port: 8880, https_port: 8443, trusted_proxies, ..settings() };
        let control = Control::open(folder.path()).await.unwrap();
        let haproxy = Haproxy::new(program().into(), folder.path().to_owned(), control);
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let upstream = listener.local_addr().unwrap().port();
        let answer = async |uri: Uri, headers: HeaderMap| {
            let names = ["x-real-ip", "x-forwarded-host", "x-forwarded-prefix", "authorization"];
            let values = names.iter().flat_map(|it| headers.get_all(*it));
            values.fold(uri.to_string(), |text, it| format!("{text} {}", it.to_str().unwrap()))
        };
        tokio::spawn(axum::serve(listener, Router::new().fallback(answer)).into_future());
        Self { settings, folder, haproxy, loaded: None, upstream }
    }

    pub(super) fn plan(&self, mut apps: Vec<App>) -> Plan {
        apps.iter_mut()
            .flat_map(|it| &mut it.ports[0].targets)
            .for_each(|it| it.port = self.upstream);
        let hosts = BTreeMap::from([("agent".to_owned(), IpAddr::from([127, 0, 0, 1]))]);
        Plan::new(&self.settings, &Routes { apps, ..Routes::default() }, &hosts)
    }

    /// Returns whether that took a reload.
    pub(super) async fn serve(&mut self, plan: Plan) -> bool {
        let change = self.loaded.as_ref().and_then(|it| it.change_to(&self.settings, &plan));
        let Some((commands, after)) = change else {
            self.haproxy.load(&self.settings, &plan).await.unwrap();
            self.loaded = Some(Loaded::new(plan));
            return true;
        };
        for certificate in self.loaded.replace(after).unwrap().new_certificates(&plan) {
            self.haproxy.control.load_certificate(&certificate).await.unwrap();
        }
        self.haproxy.control.change(&commands).await.unwrap();
        false
    }

    /// `line` is the URL without its port, and then further arguments of curl.
    pub(super) async fn get(&self, line: &str) -> String {
        let mut words = line.split(' ');
        let (url, ip) = (words.next().unwrap(), self.settings.ips[0]);
        let entry = format!("::{ip}:{}", if url.starts_with("https") { 8443 } else { 8880 });
        let own = ["--path-as-is", "--interface", "127.0.0.3", "--connect-to", &entry, url];
        curl(&Vec::from_iter(own.into_iter().chain(words))).await
    }
}

pub(super) fn site(id: &str, domains: &[(&str, Value)]) -> App {
    let mut app = with_domains(id, 0, &Vec::from_iter(domains.iter().map(|it| it.0)));
    app.ports[0].undeclared = Some(80);
    app.domains.iter_mut().zip(domains).for_each(|(own, (_, it))| own.settings = Some(it.clone()));
    app
}

#[tokio::test]
async fn each_setting_holds_for_its_domain_however_a_request_is_spelt() {
    let mut front = Front::new().await;
    let domains = [
        ("a.test", json!({"aliases": ["www.a.test"]})),
        ("a.test/admin", json!({"password": LOGIN, "strip_prefix": true})),
        ("inner.test", json!({"allow": ["203.0.113.0/24"]})),
        ("inner.test/public", json!({})),
        ("slow.test", json!({"rate_limit": 1})),
        ("down.test", json!({"maintenance": "<b>稍后 100% 'ok'; |"})),
        ("later.test", json!({"unknown": true})),
    ];
    let apps = vec![
        site("/api", &[("x.wide.test/api", json!({}))]),
        site("/web", &domains),
        site("/wide", &[("*.wide.test", json!({}))]),
    ];
    front.serve(front.plan(apps)).await;
    let proxied = |client: &str| {
        format!("http://inner.test/ --interface {PROXY} -H X-Forwarded-For:{client}")
    };
    for (line, start, status) in [
        (
            "http://a.test/x?y -H X-Real-IP:forged -H X-Forwarded-Host:forged",
            "/x?y 127.0.0.3 a.test ",
            "200",
        ),
        ("http://www.a.test/x?y -w %{redirect_url}", "http://a.test:8880/x?y", ""),
        ("http://a.test/admin/x", "", "401"),
        ("http://a.test/admin/x -u ann:tiger", "/x 127.0.0.3 a.test /admin 200", ""),
        ("http://a.test/admin -u ann:tiger", "/ ", "200"),
        ("http://a.test/admin -u ann:wrong", "", "401"),
        ("http://a.test//%61dmin/x", "", "401"),
        ("http://a.test/x/../admin", "", "400"),
        ("http://a.test/admin;x/", "", "400"),
        ("http://a.test/;x/admin", "", "400"),
        ("http://a.test/x;jsessionid=1", "/x;jsessionid=1", "200"),
        ("http://a.test/admin -w %header{www-authenticate}", "", r#"Basic realm="a.test/admin""#),
        ("http://a.test/admin/%zz", "", "400"),
        ("http://inner.test/ -H X-Forwarded-For:203.0.113.7", "", "403"),
        ("http://inner.test/public", "/public", "200"),
        (&proxied("203.0.113.7"), "/ 203.0.113.7", "200"),
        (&proxied("203.0.113.7,198.51.100.1"), "", "403"),
        ("http://slow.test/", "/", "200"),
        ("http://slow.test/", "", "429"),
        ("http://slow.test/ --interface 127.0.0.4", "/", "200"),
        ("http://down.test/", "<!doctype", "&lt;b>稍后 100% 'ok'; |</p> 503"),
        ("http://later.test/", "", "503"),
        ("http://x.wide.test/other", "/other", "200"),
    ] {
        let answer = front.get(line).await;
        assert!(answer.starts_with(start) && answer.ends_with(status), "{line}: {answer}");
    }
    // HAProxy 3.2 refuses a slash in `Host` itself, before the domain's rule can.
    let answer = front.get("http://inner.test/ -H Host:inner.test/public").await;
    assert!(answer.ends_with("403") || answer.ends_with("400"), "{answer}");
    front.haproxy.stop().await;
}

#[tokio::test]
async fn a_protected_path_stays_closed_while_its_app_is_missing_or_not_served() {
    let mut front = Front::new().await;
    let (mut broken, mut labelled) = (
        site("/broken", &[("a.test/shop", json!({"password": LOGIN, "unknown": 1}))]),
        site("/old", &[]),
    );
    broken.restricted_domains = std::mem::take(&mut broken.domains);
    labelled.ports[0].undeclared = None;
    labelled.labels.extend(
        [("HAPROXY_GROUP", "external"), ("HAPROXY_0_VHOST", "b.test")]
            .map(|it| (it.0.to_owned(), it.1.to_owned())),
    );
    labelled.ports[0].service_port = 10_077;
    let mut plan = front.plan(vec![
        broken,
        labelled,
        site("/web", &[("a.test", json!({})), ("*.c.test", json!({}))]),
    ]);
    plan.protected.extend(
        ["a.test/admin", "b.test/admin", "inner.c.test"]
            .map(|it| it.to_owned().try_into().unwrap()),
    );
    front.serve(plan).await;
    for url in ["a.test/admin/x", "a.test/shop", "b.test/admin", "inner.c.test/"] {
        assert!(front.get(&format!("http://{url}")).await.ends_with("503"), "{url}");
    }
    for url in ["a.test/x", "b.test/x", "outer.c.test/"] {
        assert!(front.get(&format!("http://{url}")).await.ends_with("200"), "{url}");
    }
}

#[test]
fn a_request_that_comes_before_the_plan_with_its_domain_is_counted() {
    let routes = Routes { apps: vec![site("/web", &[("a.test", json!({}))])], ..Routes::default() };
    let mut journal = Journal::default();
    journal.read("a.test 200 7 9 -- ::1 t1 GET /", 1_000);
    journal.follow(&Plan::new(&settings(), &routes, &BTreeMap::new()));
    assert_eq!(journal.figures(1_000)["a.test"].all.requests(), 1);
}

#[tokio::test]
async fn a_refused_request_is_none_of_the_apps() {
    let mut front = Front::new().await;
    let domains =
        [("a.test", json!({"password": LOGIN})), ("b.test", json!({"allow": ["203.0.113.0/24"]}))];
    let plan = front.plan(vec![site("/web", &domains)]);
    front.serve(plan.clone()).await;
    for line in ["http://a.test/", "http://b.test/", "http://a.test/ -u ann:tiger"] {
        front.get(line).await;
    }
    let mut tally = crate::totals::Tally::default();
    tally.read(1, &front.haproxy.control.current_backends().await.unwrap().1, &plan);
    assert_eq!(tally.totals()["/web"].0.unwrap()[0], 1);
}

#[tokio::test]
async fn browsers_get_http_2_with_large_headers_and_the_log_has_no_query() {
    let mut front = Front::new().await;
    let (log, journal) =
        (requests::listen(&front.haproxy.control).unwrap(), Mutex::<Journal>::default());
    let mut plan = front.plan(vec![site("/web", &[("a.test", json!({"password": LOGIN}))])]);
    add_certificates(&mut plan, &front.folder, &[("a.test", "a.test")]);
    journal.lock().unwrap().follow(&plan);
    front.serve(plan).await;
    // No password is asked for in plain text.
    assert_eq!(front.get("http://a.test/").await, " 308");
    let cookie = format!("-b a={}", "x".repeat(4_000));
    for version in ["2", "1.1"] {
        let padding = format!(" -H X-Pad:{}", "x".repeat(8_000)).repeat(7);
        let line = format!(
            "https://a.test/cart?token=hidden -u ann:tiger --http{version} -w ,%{{http_version}} {cookie}{padding}"
        );
        assert_eq!(
            front.get(&line).await,
            format!("/cart?token=hidden 127.0.0.3 a.test,{version}")
        );
    }
    let mut seen = Vec::new();
    let all = async {
        while seen.len() < 3 {
            seen.extend(journal.lock().unwrap().take_requests());
            tokio::task::yield_now().await;
        }
    };
    let all = tokio::time::timeout(std::time::Duration::from_secs(20), all);
    tokio::select! {
        () = requests::follow(&log, &journal) => {}
        outcome = all => outcome.unwrap(),
    }
    let seen = Vec::from_iter(
        seen.iter().map(|it| (it.status, &*it.path, &*it.client, it.task.as_deref())),
    );
    let served = (200, "/cart", "127.0.0.3", Some("t1"));
    assert_eq!(seen, [(308, "/", "127.0.0.3", None), served, served]);
    front.haproxy.stop().await;
}

#[tokio::test]
async fn domains_notices_and_certificates_change_without_a_reload() {
    let mut front = Front::new().await;
    let with = |front: &Front, domains: &[(&str, Value)], certificates: &[(&str, &str)]| {
        let (mut plan, folder) =
            (front.plan(vec![site("/web", domains)]), TempDir::new_in(&front.folder).unwrap());
        add_certificates(&mut plan, &folder, certificates);
        drop(folder.keep());
        plan
    };
    let issuer = async |front: &Front, host: &str| {
        let answer = front.get(&format!("https://{host}/ -o /dev/null -w %{{certs}}")).await;
        answer
            .lines()
            .find(|it| it.contains("DNS:"))
            .unwrap()
            .rsplit("DNS:")
            .next()
            .unwrap()
            .to_owned()
    };
    let plan = with(
        &front,
        &[("a.test", json!({})), ("old.test", json!({}))],
        &[("first.test", "a.test")],
    );
    assert!(front.serve(plan).await);
    for renewed in ["second.test", "third.test"] {
        let domains = [
            ("a.test", json!({"maintenance": renewed})),
            ("b.test", json!({"aliases": ["c.test"]})),
        ];
        let plan = with(&front, &domains, &[(renewed, "a.test"), ("own.test", "b.test")]);
        assert!(!front.serve(plan).await);
        assert_eq!(
            [issuer(&front, "a.test").await, issuer(&front, "b.test").await],
            [renewed, "own.test"]
        );
        assert!(front.get("https://a.test/").await.ends_with(&format!(">{renewed}</p> 503")));
    }
    assert_eq!(front.get("http://c.test/x -w %{redirect_url}").await, "https://b.test:8443/x");
    assert!(front.get("http://old.test/").await.ends_with(" 503"));
    let plan = with(
        &front,
        &[("a.test", json!({"password": LOGIN}))],
        &[("third.test", "a.test"), ("own.test", "b.test")],
    );
    assert!(front.serve(plan).await);
    front.haproxy.stop().await;
}

#[test]
fn a_label_that_would_protect_nothing_protects_the_domains_or_is_refused() {
    let auth = format!("shop:{LOGIN}");
    let protected = |label: &str, claim| {
        let mut app = site("/web", &[("a.test", json!({}))]);
        app.ports.insert(0, Port { service_port: 10_000, is_tcp: true, claim, ..Port::default() });
        app.domains[0].port_index = 1;
        app.labels.insert(format!("HAPROXY_{label}"), auth.clone());
        plan(vec![app]).services.last().map(|it| it.options.auth.is_some())
    };
    let local = wire::routes::Claim {
        port: 3_000,
        address: Some([127, 0, 0, 1].into()),
        is_on_machine: true,
        is_taken: false,
    };
    assert_eq!(protected("0_AUTH", None), Some(false));
    for (label, claim) in
        [("0_AUTH", Some(local)), ("1_AUTH", None), ("7_AUTH", None), ("AUTH", None)]
    {
        assert_eq!(protected(label, claim), Some(true), "{label}");
    }
    assert_eq!(protected("1_HTTP_FRONTEND_ACL_WITH_AUTH", None), None);
}

#[test]
fn an_undeclared_port_opens_nothing_even_in_the_balancers_group() {
    let mut app = site("/web", &[("a.test", json!({}))]);
    app.labels.insert("HAPROXY_GROUP".to_owned(), "external".to_owned());
    let plan = plan(vec![app]);
    let ports =
        config::binds(&config::text(&settings(), &plan, "list")).into_iter().map(|it| it.port());
    assert_eq!(Vec::from_iter(ports), [80, 9091, 80, 9091]);
    assert!(backends(&plan) == ["web_port80"] && plan.by_app_id().is_empty(), "{plan:?}");
}
