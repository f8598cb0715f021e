//! Domains, and the totals of their requests, with a real HAProxy.

use wire::consumers::Totals;
use wire::domains::Https;
use wire::routes::Domain;

use super::haproxy::{add_certificates, curl, program, upstream};
use super::*;
use crate::control::Control;
use crate::haproxy::Haproxy;
use crate::totals::Tally;

/// An app without labels.
pub(super) fn with_domains(id: &str, port: u16, names: &[&str]) -> App {
    let domain = |name: &&str| Domain {
        name: (*name).to_owned(),
        port_index: 0,
        https: Https::Auto,
        redirect: true,
        settings: None,
    };
    App {
        labels: BTreeMap::new(),
        domains: names.iter().map(domain).collect(),
        ..app(id, port, &[])
    }
}

#[test]
fn a_domain_opens_nothing_else_of_an_app_without_a_group() {
    let mut app = with_domains("/a", 10_000, &["a.test", "a'b"]);
    app.labels.insert("HAPROXY_0_VHOST".to_owned(), "label.test".to_owned());
    let served = plan(vec![app.clone()]);
    let text = config::text(&settings(), &served, "list") + &config::routing::map_text(&served);
    assert!(text.contains("a.test|a_10000") && served.by_app_id().is_empty(), "{text}");
    assert!(["a'b", "label.test", ":10000"].iter().all(|it| !text.contains(it)), "{text}");
    assert_eq!(warnings(&served).len(), 1);
    let internal = Settings { groups: vec!["internal".to_owned()], ..settings() };
    assert!(plan_with(&internal, vec![app.clone()]).services.is_empty());
    app.labels.insert("HAPROXY_GROUP".to_owned(), "internal".to_owned());
    assert!(plan(vec![app.clone()]).services.is_empty());
    assert_eq!(backends(&plan_with(&internal, vec![app])), ["a_10000"]);
}

#[test]
fn challenges_belong_to_the_apps_until_there_is_an_authority() {
    let with = plan(vec![with_domains("/a", 10_000, &["a.test"])]);
    let without = Plan { lacks_authority: true, ..with.clone() };
    let takes = |plan| config::text(&settings(), plan, "list").contains("acme-challenge");
    assert_eq!([takes(&with), takes(&without)], [true, false]);
    assert!(Loaded::new(without).change_to(&settings(), &with).is_none());
}

#[tokio::test]
async fn requests_follow_domains_and_are_counted_across_reloads() {
    // An address of this process's own, so that the ports are free.
    let [_, high, middle, low] = std::process::id().to_be_bytes();
    let ip = IpAddr::from([127, 128 | high, middle, low]);
    let settings = Settings { ips: vec![ip], http_port: 8880, https_port: 8443, ..settings() };
    let mut apps = vec![
        with_domains("/api", 1, &["a.test/api"]),
        with_domains("/down", 2, &["down.test"]),
        app("/old", 10_003, &[("0_VHOST", "a.test"), ("0_PATH", "/api/old")]),
        with_domains("/web", 4, &["a.test", "secure.test"]),
    ];
    for (at, name) in [(0, "api"), (2, "old"), (3, "web")] {
        apps[at].ports[0].targets[0].port = upstream(name).await;
    }
    apps[1].ports[0].targets.clear();
    let hosts = BTreeMap::from([("agent".to_owned(), IpAddr::from([127, 0, 0, 1]))]);
    let mut plan = Plan::new(&settings, &Routes { apps, ..Routes::default() }, &hosts);
    let folder = tempfile::tempdir().unwrap();
    add_certificates(&mut plan, &folder, &[("secure.test", "secure.test")]);
    let control = Control::open(folder.path()).await.unwrap();
    let mut haproxy = Haproxy::new(program().into(), folder.path().to_owned(), control.clone());
    let mut tally = Tally::default();
    for round in 1..=2 {
        haproxy.load(&settings, &plan).await.unwrap();
        for (host, path, start, status) in [
            ("A.test.", "/", "web", "200"),
            ("a.test", "/apis", "web", "200"),
            ("a.test", "/api", "api", "200"),
            ("a.test", "/api/x?y", "api", "200"),
            ("a.test", "/api/old", "old", "200"),
            ("secure.test", "/", "", "308"),
            ("down.test", "/", "", "503"),
        ] {
            let answer =
                curl(&["-H", &format!("Host: {host}"), &format!("http://{ip}:8880{path}")]).await;
            assert!(
                answer.starts_with(start) && answer.ends_with(status),
                "{host}{path}: {answer}"
            );
        }
        let secure = curl(&["-H", "Host: secure.test", &format!("https://{ip}:8443/")]).await;
        assert!(secure.starts_with("web https"), "{secure}");
        let counts = |it: &Totals| it.0.map(|[requests, errors, _]| (requests, errors));
        let wanted = [(2, 0), (1, 1), (1, 0), (3, 0)].map(|it| Some((it.0 * round, it.1 * round)));
        // HAProxy counts a request just after its answer has left.
        let settled = async {
            while Vec::from_iter(tally.totals().values().map(counts)) != wanted {
                let (worker, table) = control.current_backends().await.unwrap();
                tally.read(worker, &table, &plan);
            }
        };
        let outcome = tokio::time::timeout(std::time::Duration::from_secs(10), settled).await;
        assert!(outcome.is_ok(), "{:?}", tally.totals());
    }
    haproxy.stop().await;
}
