//! Published ports: in a plan, in the addresses that users are told, and on a real HAProxy.

use std::net::{SocketAddr, TcpListener};

use tempfile::TempDir;
use wire::consumers::Balancer;
use wire::routes::Claim;

use super::haproxy::{add_certificates, curl, program, upstream};
use super::*;
use crate::control::Control;
use crate::haproxy::Haproxy;
use crate::machine::close_taken_ports;

fn service(id: &str, spare: u16, claim: Claim, labels: &[(&str, &str)]) -> App {
    let mut app = app(id, spare, labels);
    (app.ports[0].is_of_service, app.ports[0].claim) = (true, Some(claim));
    app
}

fn claim(port: u16) -> Claim {
    Claim { port, ..Claim::default() }
}

fn on_machine(port: u16) -> Claim {
    Claim { is_on_machine: true, ..claim(port) }
}

fn at(port: u16, mut app: App) -> App {
    app.ports[0].targets[0].port = port;
    app
}

/// A balancer on an address of this process's own.
struct Rig {
    ip: IpAddr,
    settings: Settings,
    folder: TempDir,
    haproxy: Haproxy,
    running: Option<Plan>,
}

impl Rig {
    /// Each test has its own `base`, from which its ports count.
    async fn new(base: u16) -> Self {
        let [_, high, middle, low] = std::process::id().to_be_bytes();
        let (ip, folder) = (IpAddr::from([127, 128 | high, middle, low]), TempDir::new().unwrap());
        let settings = Settings {
            ips: vec![ip],
            http_port: base,
            https_port: base + 1,
            app_id_port: base + 2,
            challenges: Some(([127, 0, 0, 1], upstream("acme").await).into()),
            ..settings()
        };
        let control = Control::open(folder.path()).await.unwrap();
        let haproxy = Haproxy::new(program().into(), folder.path().to_owned(), control);
        Self { ip, settings, folder, haproxy, running: None }
    }

    async fn serve(&mut self, apps: &[App], certificates: &[(&str, &str)]) -> Plan {
        let hosts = BTreeMap::from([("agent".to_owned(), IpAddr::from([127, 0, 0, 1]))]);
        let routes = Routes { apps: apps.to_vec(), ..Routes::default() };
        let mut plan = Plan::new(&self.settings, &routes, &hosts);
        add_certificates(&mut plan, &self.folder, certificates);
        close_taken_ports(
            &self.settings,
            &mut plan,
            self.running.as_ref(),
            &self.haproxy.inherited,
        )
        .await;
        self.haproxy.load(&self.settings, &plan).await.unwrap();
        self.running.insert(plan).clone()
    }

    /// Asks for `url`, whose host is this balancer.
    async fn get(&self, url: &str) -> String {
        let host = url.split('/').nth(2).unwrap();
        let resolve = format!("{host}:{}", self.ip);
        curl(&["--interface", "127.0.0.3", "--resolve", &resolve, url]).await
    }
}

#[tokio::test]
async fn port_80_gets_what_no_virtual_host_claims_and_the_challenges_of_others() {
    let mut rig = Rig::new(7100).await;
    let apps = [
        at(upstream("caddy").await, service("/caddy", 7110, claim(80), &[])),
        at(upstream("shop").await, app("/shop", 7111, &[("0_VHOST", "shop.test")])),
    ];
    rig.serve(&apps, &[]).await;
    for (host, path, answerer) in [
        ("shop.test", "", "shop"),
        ("blog.test", "", "caddy"),
        ("shop.test", ".well-known/acme-challenge/a", "acme"),
        ("blog.test", ".well-known/acme-challenge/a", "caddy"),
    ] {
        let answer = rig.get(&format!("http://{host}:7100/{path}")).await;
        assert_eq!(answer, format!("{answerer} http 127.0.0.3 200"), "{host}/{path}");
    }
    rig.haproxy.stop().await;
}

#[tokio::test]
async fn port_443_passes_tls_through_while_virtual_hosts_keep_their_certificates() {
    let mut rig = Rig::new(7200).await;
    let own_tls = fixtures::tls::serve("127.0.0.1").await;
    let shop = at(upstream("shop").await, app("/shop", 7211, &[("0_VHOST", "shop.test,*.a.test")]));
    let apps = [shop, at(own_tls, service("/caddy", 7210, claim(443), &[]))];
    let (certificates, of_shop) = ([("shop.test", "shop.test")], "shop https 127.0.0.3 200");
    // This server speaks only TLS, and answers only for its own address.
    let of_caddy = async |rig: &Rig| {
        let (host, resolve) =
            (format!("Host: 127.0.0.1:{own_tls}"), format!("b.test:7201:{}", rig.ip));
        curl(&["-H", &host, "--resolve", &resolve, "https://b.test:7201/"]).await
    };
    rig.serve(&apps[..1], &certificates).await;
    assert!(of_caddy(&rig).await.ends_with(" 503"));

    rig.serve(&apps, &certificates).await;
    assert_eq!(of_caddy(&rig).await, " 204");
    assert_eq!(rig.get("https://shop.test:7201/").await, of_shop);
    assert_eq!(rig.get("https://x.a.test:7201/").await, of_shop);

    rig.serve(&apps, &[]).await;
    assert_eq!(of_caddy(&rig).await, " 204");
    assert_eq!(rig.get("https://shop.test:7201/").await, " 000");
    rig.haproxy.stop().await;
}

#[tokio::test]
async fn a_port_that_a_program_has_leaves_the_spare_and_is_opened_once_it_is_free() {
    let mut rig = Rig::new(7300).await;
    let programs = [7300, 7320].map(|it| TcpListener::bind(SocketAddr::new(rig.ip, it)).unwrap());
    let apps = [
        at(upstream("a").await, service("/a", 7310, claim(7320), &[("0_MODE", "http")])),
        at(upstream("b").await, service("/b", 7311, claim(80), &[])),
    ];
    let plan = rig.serve(&apps, &[]).await;
    assert_eq!(plan.published_ports(), [(80, false), (7320, false)].into());
    assert!(warnings(&plan)[0].starts_with("/a: published port 7320 is not open"), "{plan:?}");
    assert_eq!(rig.get("http://x:7310/").await, "a http 127.0.0.3 200");

    drop(programs);
    for _ in 0..2 {
        let plan = rig.serve(&apps, &[]).await;
        assert_eq!(plan.published_ports(), [(80, true), (7320, true)].into());
    }
    assert_eq!(rig.get("http://x:7320/").await, "a http 127.0.0.3 200");
    assert_eq!(rig.get("http://x:7300/").await, "b http 127.0.0.3 200");
    rig.haproxy.stop().await;
}

#[test]
fn a_published_port_wins_over_labels_but_not_over_the_balancer_or_a_machine() {
    let plan = plan(vec![
        app("/a", 1, &[("0_PORT", "81")]),
        service("/b", 2, claim(81), &[]),
        service("/c", 3, claim(9090), &[]),
        service("/d", 4, on_machine(8080), &[]),
        service("/e", 5, on_machine(9091), &[("0_VHOST", "e")]),
        service("/f", 6, Claim { is_taken: true, ..claim(80) }, &[]),
    ]);
    assert_eq!(plan.published_ports(), [(81, true), (9090, false)].into());
    let binds = plan.services.iter().map(|it| (it.app.as_str(), it.binds.len()));
    assert_eq!(Vec::from_iter(binds), [("/a", 0), ("/b", 2), ("/c", 2), ("/e", 0), ("/f", 2)]);
    assert_eq!(plan.warnings.len(), 2, "{plan:?}");
}

#[test]
fn only_services_may_answer_slowly_and_keep_their_connections_through_reloads() {
    let text = |app| config::text(&settings(), &plan(vec![app]), "list");
    let patient = text(service("/a", 1, claim(81), &[("0_VHOST", "a")]));
    let plain = text(app("/a", 1, &[("0_VHOST", "a")]));
    for lines in ["hard-stop-after 24d", "mode http\n  timeout server 1d\n  timeout tunnel 24d"] {
        assert!(patient.contains(lines) && !plain.contains(lines), "{lines}");
    }
}

#[test]
fn users_are_told_the_port_that_is_really_open() {
    let told = |app: &App, published: Option<&[(u16, bool)]>| {
        let balancer = Balancer {
            ips: ips("192.0.2.1"),
            groups: vec!["*".to_owned()],
            http_port: 80,
            https_port: 443,
            published: published.map(|it| it.iter().copied().collect()),
            ..Balancer::default()
        };
        let mut all = crate::addresses(app, &[("lb", &balancer)]);
        let port = all.ports.remove(0);
        let shown = if port.served_ports.is_empty() { port.endpoints } else { port.served_ports };
        (shown.concat(), all.warnings.concat(), port.awaits_balancer)
    };
    let (web, spare) = (service("/a", 10_000, claim(443), &[]), "192.0.2.1:10000");
    let lost = service("/a", 10_000, Claim { is_taken: true, ..claim(81) }, &[]);
    let moved = at(10_000, service("/a", 10_000, on_machine(9090), &[]));
    let local = Claim { address: Some([127, 0, 0, 1].into()), ..on_machine(5432) };
    let local = at(5432, service("/a", 10_000, local, &[]));
    for (app, published, address, warning, awaits) in [
        (&web, Some(&[(443, true)][..]), "https://192.0.2.1/", "", false),
        (&web, Some(&[(443, false)]), spare, "443 is taken on the balancer 192.0.2.1", true),
        (&web, Some(&[]), spare, "", true),
        (&lost, Some(&[(81, true)]), "http://192.0.2.1:10000/", "another app", false),
        (&moved, Some(&[]), "agent:10000", "9090 is taken on agent, so use port 10000", false),
        (&local, Some(&[]), "127.0.0.1:5432 on agent", "", false),
    ] {
        let found = told(app, published);
        assert_eq!((found.0.as_str(), found.2), (address, awaits), "{found:?}");
        assert!(found.1.contains(warning) && found.1.is_empty() == warning.is_empty(), "{found:?}");
    }
}
