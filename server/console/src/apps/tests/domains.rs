//! The list of domains with their checks, and the addresses of an app that has some.

use std::net::IpAddr;

use axum::Extension;
use console_data::domains::{DomainRow, Domains};
use futures_util::future::BoxFuture;
use marathon_core::command::PutDocument;
use marathon_core::document::{Collection, DocumentKey, Expected};
use marathon_core::domains::{DomainChange, settings_document};
use net::certificate::seal::{Purpose, Seal};
use observe::attention::edge::Edge;
use observe::names::Names;
use serde_json::json;
use web::auth::policy::samples::{deployer, user};
use web::consumers::Consumers;
use wire::certificates::{Certificate, Confidential, Order, Record};
use wire::consumers::{Abilities, Balancer};
use wire::domains::checks::Leg;
use wire::domains::requests::Figures;
use wire::domains::{Domain, Name, PATH};

use super::ended::router_for;
use super::*;

const DAY_MS: i64 = 86_400_000;
const NOW_MS: i64 = 1_795_356_000_000;

fn resolve(host: String) -> BoxFuture<'static, Vec<IpAddr>> {
    let last: &[u8] = match host.split('.').next() {
        Some("nowhere") => &[],
        Some("astray") => &[99],
        Some("partly") => &[1, 99],
        _ => &[1],
    };
    Box::pin(std::future::ready(last.iter().map(|it| IpAddr::from([192, 0, 2, *it])).collect()))
}

fn seal() -> Seal {
    Seal::new(&host::cluster_secret::ClusterSecret::of_masters(None, 1))
}

fn balancer() -> Balancer {
    let abilities = Abilities {
        reads_certificates: true,
        has_http: true,
        has_https: true,
        ..Abilities::default()
    };
    let (ips, groups) = (vec![[192, 0, 2, 1].into()], vec!["external".to_owned()]);
    Balancer {
        ips,
        groups,
        http_port: 80,
        https_port: 443,
        abilities: Some(abilities),
        ..Balancer::default()
    }
}

impl Core {
    fn add_domain(&self, name: &str, app: &str) {
        let (app, domain) = (AppId::parse(app).unwrap(), Domain::named(Name::parse(name).unwrap()));
        let change = DomainChange::Put { app, domain: Box::new(domain), force: false };
        self.apply(Command::ChangeDomain { request: RequestId(3), change });
    }

    fn store(&self, (key, value): (DocumentKey, bytes::Bytes)) {
        let put =
            PutDocument { request: RequestId(3), key, value: Some(value), expected: Expected::Any };
        self.apply(Command::PutDocument(put));
    }

    fn seal(&self, collection: Collection, name: &str, record: &Record) {
        let value = seal().close(Purpose::Record(name), record).into();
        self.store((DocumentKey { collection, name: name.to_owned() }, value));
    }

    fn upload(&self, host: &str, days_left: i64) {
        let not_after_ms = NOW_MS + days_left * DAY_MS + DAY_MS / 2;
        let (hosts, pem) = (vec![host.to_owned()], Confidential("sesame".to_owned()));
        let certificate =
            Certificate { hosts, not_before_ms: NOW_MS - 80 * DAY_MS, not_after_ms, pem };
        self.seal(
            Collection::Certificates,
            &host.replace('*', "any"),
            &Record::Certificate(certificate),
        );
    }

    fn behind(self: &Arc<Self>, balancers: &[Balancer]) -> Router {
        let consumers = Consumers::default();
        for (number, balancer) in balancers.iter().enumerate() {
            consumers.describe(&format!("lb-{number}:9090"), balancer.clone());
        }
        let mut observer = self.observer();
        let (names, lookups) = Names::start(resolve);
        tokio::spawn(lookups);
        observer.edge = Some(Edge::new(consumers, Some(seal()), String::new()).with_names(names));
        router_for(AppsConsole::new(observer))
    }
}

/// A core in which `/shop/web` runs.
fn shop(more: &serde_json::Value) -> Arc<Core> {
    let (core, mut web) = (Core::new(), json!({"id": "/shop/web", "cmd": "a", "cpus": 0.1}));
    more.as_object().into_iter().flatten().for_each(|(name, it)| web[name] = it.clone());
    core.create(web.to_string().as_bytes(), 1);
    core.run_on("S0");
    core
}

async fn checked(router: Router, name: &str) -> DomainRow {
    json::<Domains>(&get(router, &format!("{PATH}?domain={name}"), &[]).await.body).chosen.unwrap()
}

async fn assert_leg(router: Router, name: &str, leg: Leg, (is_broken, words): (bool, &str)) {
    let row = checked(router, name).await;
    let finding = wording::domains::finding(kit::boot::Lang::En, &row.checks, leg);
    assert!(
        finding.contains(words) && (row.broken == Some(leg)) == is_broken,
        "{finding}\n{row:?}"
    );
}

#[tokio::test]
async fn the_name_is_compared_with_the_balancers_or_with_the_public_addresses() {
    let core = shop(&json!({}));
    for (name, expected) in [
        ("right.test", (false, "Leads to 192.0.2.1.")),
        ("astray.test", (true, "Leads to 192.0.2.99, where")),
        ("partly.test", (false, "Also leads to 192.0.2.99")),
        ("nowhere.test", (true, "no address")),
    ] {
        core.add_domain(name, "/shop/web");
        assert_leg(core.behind(&[balancer()]), name, Leg::Name, expected).await;
    }
    core.store(settings_document(
        &serde_json::from_value(json!({"public_addresses": ["192.0.2.99"]})).unwrap(),
    ));
    assert_leg(core.behind(&[balancer()]), "astray.test", Leg::Name, (false, "192.0.2.99.")).await;
    let page = get(core.behind(&[balancer()]), "/ui/domains?domain=nowhere.test", &[]).await;
    assert_has(&page, &["The name has no address", "data-testid=\"records\"", "Public address"]);
}

#[tokio::test]
async fn a_balancer_that_does_not_serve_a_domain_is_named() {
    let core = shop(&json!({"labels": {"HAPROXY_0_VHOST": "label.test"}}));
    core.add_domain("a.test", "/shop/web");
    let blocked = balancer().abilities.map(|it| Abilities { has_http: false, ..it });
    let (blocked, internal) = (
        Balancer { abilities: blocked, ..balancer() },
        Balancer { groups: vec!["internal".to_owned()], ..balancer() },
    );
    let all = Balancer { groups: vec!["*".to_owned()], ..balancer() };
    for (balancers, name, expected) in [
        (vec![], "a.test", (true, "None runs")),
        (vec![internal.clone()], "a.test", (true, "the group external")),
        (vec![blocked.clone()], "a.test", (true, "another program has port")),
        (vec![balancer(), blocked], "a.test", (false, "lb-1:9090")),
        (vec![balancer(), balancer(), internal], "a.test", (false, "All 2 serve it")),
        (vec![balancer()], "label.test", (true, "no label HAPROXY_GROUP")),
        (vec![all], "label.test", (false, "One serves it")),
    ] {
        assert_leg(core.behind(&balancers), name, Leg::Balancers, expected).await;
    }
}

#[tokio::test]
async fn a_certificate_is_followed_from_its_order_to_its_end() {
    let core = shop(&json!({}));
    core.add_domain("a.test", "/shop/web");
    let is = async |expected| {
        assert_leg(core.behind(&[balancer()]), "a.test", Leg::Certificate, expected).await
    };
    is((true, "agreed to an authority's terms")).await;
    let authority = json!({"authority": {"directory": "https://ca.test", "agrees_to_terms": true}});
    core.store(settings_document(&serde_json::from_value(authority).unwrap()));
    is((false, "Is being ordered")).await;
    let order = Order { error: Some("<no>".to_owned()), ..Order::default() };
    core.seal(Collection::Acme, "order:a.test", &Record::Order(order));
    is((true, "The order has failed")).await;
    assert_has(
        &get(core.behind(&[balancer()]), "/ui/domains", &[]).await,
        &["&lt;no&gt;", "Order again now"],
    );
    for (days, expected) in
        [(70, (false, "Valid for 70 days")), (9, (false, "Expires in 9")), (-1, (true, "Expired"))]
    {
        core.upload("*.test", days);
        is(expected).await;
    }
}

#[tokio::test]
async fn an_app_that_cannot_answer_is_the_broken_leg() {
    let core = shop(&json!({"domains": [{"name": "a.test", "https": "none"}]}));
    assert_leg(core.behind(&[balancer()]), "a.test", Leg::App, (false, "1 of 1")).await;
    core.add_domain("b.test", "/shop/web");
    core.upload("b.test", 70);
    core.scale("/shop/web", 0);
    assert_leg(core.behind(&[balancer()]), "a.test", Leg::App, (true, "suspended")).await;
    let changes = vec![AppChange::Delete(AppId::parse("/shop/web").unwrap())];
    core.apply(Command::ChangeApps(ChangeApps {
        request: RequestId(4),
        changes,
        force: true,
        caller: None,
    }));
    assert_leg(core.behind(&[balancer()]), "b.test", Leg::App, (true, "does not exist")).await;
}

#[tokio::test]
async fn the_page_of_an_app_shows_its_best_address_and_folds_the_rest() {
    let core =
        shop(&json!({"labels": {"HAPROXY_GROUP": "external", "HAPROXY_0_VHOST": "label.test"}}));
    core.upload("label.test", 70);
    let page = get(core.behind(&[balancer()]), "/ui/apps/shop/web", &[]).await.body;
    let (shown, folded) = page.split_once("data-testid=\"other-addresses\"").unwrap();
    assert!(
        shown.contains("href=\"https://label.test/\"")
            && shown.contains("/ui/domains?app=/shop/web")
    );
    for hook in ["address-service", "address-endpoint", "address-dns"] {
        assert!(folded.contains(hook) && !shown.contains(hook), "{hook}");
    }
}

#[tokio::test]
async fn a_deployer_sees_only_its_domains_and_the_answer_is_as_described() {
    let core = shop(&json!({}));
    core.create(&command("/bank/vault"), 1);
    core.add_domain("a.test", "/shop/web");
    core.add_domain("bank.test", "/bank/vault");
    core.upload("a.test", 70);
    let authority = json!({"authority": {"directory": "https://ca.test", "email": "ops@bank", "agrees_to_terms": true}});
    core.store(settings_document(&serde_json::from_value(authority).unwrap()));
    let router = core.behind(&[balancer()]).layer(Extension(deployer()));
    for path in [format!("{PATH}?domain=bank.test&targets="), "/ui/domains".to_owned()] {
        let body = get(router.clone(), &path, &[]).await.body;
        assert!(body.contains("https://a.test/") && body.contains("/shop/web"), "{body}");
        assert!(
            ["bank", "sesame", "open-domain-settings"].iter().all(|it| !body.contains(it)),
            "{body}"
        );
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn every_dialog_is_rendered_by_the_server() {
    let core = shop(&json!({}));
    core.add_domain("a.test", "/shop/web");
    for name in [
        "domain-change",
        "domain-remove",
        "certificate-upload",
        "certificate-order",
        "domain-settings",
    ] {
        let page =
            get(core.behind(&[]), &format!("/ui/domains?modal={name}&subject=a.test"), &[]).await;
        assert_has(&page, &[&format!("action=\"/ui/do/{name}\"")]);
    }
}

#[tokio::test]
async fn the_list_shows_a_domain_in_place_of_the_endpoint() {
    let core = shop(&json!({}));
    ["broken.test", "www.shop.test"].iter().for_each(|it| core.add_domain(it, "/shop/web"));
    core.upload("www.shop.test", 60);
    let console = core.behind(&[Balancer { https_port: 8443, ..balancer() }]);
    let page = get(console, "/ui/apps?q=web", &[]).await;
    assert_has(&page, &["href=\"https://www.shop.test:8443/\"", ">www.shop.test:8443<"]);
}

#[tokio::test]
async fn the_search_finds_a_domain_once_and_only_in_the_groups_asked_for() {
    let core = shop(&json!({"labels": {"HAPROXY_0_VHOST": "www.shop.test"}}));
    let bank =
        json!({"id": "/bank/web", "cmd": "a", "labels": {"HAPROXY_0_VHOST": "www.shop.test"}});
    core.create(bank.to_string().as_bytes(), 2);
    core.add_domain("www.bank.test", "/bank/web");
    for (query, expected) in [
        ("q=www", &["www.bank.test", "www.shop.test"][..]),
        ("q=www&within=/shop", &["www.shop.test"]),
    ] {
        let answer = get(core.router(), &format!("/ui/api/v1/find?{query}"), &[]).await;
        assert_eq!(json::<console_data::FindResults>(&answer.body).domains, expected);
    }
}

#[tokio::test]
async fn an_added_domain_keeps_its_card_while_no_balancer_runs() {
    let core = shop(&json!({}));
    core.add_domain("a.test", "/shop/web");
    let page = get(core.behind(&[]), "/ui/apps?group=/shop", &[]).await;
    assert_has(&page, &["1 domain", "data-key=\"a.test\"", "No balancer"]);
}

#[tokio::test]
async fn among_many_domains_the_broken_and_the_chosen_one_are_found() {
    let core = shop(&json!({}));
    (0..12).for_each(|it| core.add_domain(&format!("n{it}.shop.test"), "/shop/web"));
    core.add_domain("z.test", "/shop/web");
    core.upload("*.shop.test", 70);
    let console = || core.behind(&[balancer()]);
    let broken: Domains = json(&get(console(), &format!("{PATH}?state=broken"), &[]).await.body);
    assert_eq!(Vec::from_iter(broken.page.rows.into_iter().map(|it| it.name)), ["z.test"]);
    let page = get(console(), "/ui/domains?domain=z.test", &[]).await.body;
    assert!(page.find("id=\"way\"").unwrap() < page.find("table-domains").unwrap());
    assert_has(&get(console(), "/ui/apps?group=/shop", &[]).await, &["13 domains"]);
}

#[tokio::test]
async fn only_errors_and_broken_legs_that_last_need_attention() {
    let core = shop(&json!({}));
    core.add_domain("a.test", "/shop/web");
    let snapshot = core.observer().state().unwrap().0;
    let kinds_after = |seconds: i64, errors: u64| {
        let (consumers, figures) =
            (Consumers::default(), Figures { latest: [20, errors], ..Figures::default() });
        consumers.describe(
            "lb:9090",
            Balancer { domains: [("a.test".to_owned(), figures)].into(), ..balancer() },
        );
        let edge = Edge::new(consumers, Some(seal()), String::new());
        let at = |second| {
            edge.domain_concerns(&snapshot, Timestamp::from_millis(NOW_MS + second * 1_000), |_| {
                true
            })
        };
        let all = (0..=seconds).map(at).fold(Vec::new(), |_, later| later);
        Vec::from_iter(all.iter().map(|it| json!(it.cause)["kind"].clone()))
    };
    assert!(kinds_after(89, 20).is_empty());
    // It lacks a certificate, and nobody orders one.
    assert_eq!(kinds_after(90, 4), ["domain_broken"]);
    assert_eq!(kinds_after(90, 5), ["domain_broken", "requests_failing"]);
}

#[tokio::test]
async fn a_viewer_does_not_get_the_hash_of_a_password() {
    let domain = json!({"name": "a.test", "settings": {"password": "ann:$6$salt$sesame"}});
    let core = shop(&json!({"domains": [domain]}));
    let viewer = || core.behind(&[balancer()]).layer(Extension(user(web::auth::Role::Viewer)));
    for path in [&format!("{PATH}?domain=a.test"), "/ui/domains?domain=a.test", "/ui/apps/shop/web"]
    {
        let body = get(viewer(), path, &[]).await.body;
        assert!(body.contains("a.test") && !body.contains("sesame"), "{path}: {body}");
    }
}
