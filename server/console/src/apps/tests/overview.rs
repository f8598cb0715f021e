//! An app's first tab, and how its head describes a deployment.

use observe::attention::edge::Edge;
use web::consumers::Consumers;
use wire::consumers::{Balancer, Traffic, UpgradeTraffic};

use super::ended::router_for;
use super::timeline::{assert_shows, canary_of, shop, upgrade, web};
use super::*;

const PAGE: &str = "/ui/apps/shop/web";

/// A console that has heard from these balancers.
fn balanced(core: &Arc<Core>, balancers: Vec<Balancer>) -> Router {
    let consumers = Consumers::default();
    for (number, balancer) in balancers.into_iter().enumerate() {
        consumers.describe(&format!("lb-{number}:9090"), balancer);
    }
    let mut observer = core.observer();
    observer.edge = Some(Edge::new(consumers, None, String::new()));
    router_for(AppsConsole::new(observer))
}

fn balancer(group: &str, upgrades: Vec<UpgradeTraffic>) -> Balancer {
    let (ips, groups) = (vec![[0, 0, 0, 0].into()], vec![group.to_owned()]);
    Balancer { ips, groups, upgrades, ..Balancer::default() }
}

#[tokio::test]
async fn a_canary_is_called_one_and_is_controlled_where_it_is_watched() {
    let core = canary_of(0.1, None);
    core.run_on("S1");
    let page = get(core.router(), PAGE, &[]).await;
    assert_has(
        &page,
        &[
            "2 old, 1 canary<",
            "3 running, no health check",
            "Promote to 100%",
            "btn-pause",
            "modal=rollback",
            "Only the new version",
        ],
    );
    assert_eq!(page.body.matches("data-testid=\"side\"").count(), 1, "one row is marked");
    for wrong in ["is stopping", "Over-capacity", "data-testid=\"share\"", "data-testid=\"rate\""] {
        assert!(!page.body.contains(wrong), "{wrong}");
    }
    let other_tab = get(core.router(), &format!("{PAGE}/-/instances"), &[]).await;
    assert_has(
        &other_tab,
        &["data-testid=\"side\"", "btn-promote", "name=\"app\" value=\"/shop/web\""],
    );
    let id = &core.snapshot().unwrap().locks[&web()];
    let dialog = get(core.router(), &format!("{PAGE}?modal=rollback&app={id}"), &[]).await;
    assert_has(
        &dialog,
        &["/shop/web returns to its previous version.", "2 instances keep running."],
    );
    assert_shows(&core, "/ui/apps?group=/shop&tab=list", &["waiting for promotion"]).await;
}

#[tokio::test]
async fn the_figures_of_all_balancers_are_added_but_not_those_of_an_earlier_upgrade() {
    let core = canary_of(0.1, None);
    core.run_on("S1");
    let version = core.snapshot().unwrap().apps[&web()].definition.version.to_rfc3339_millis();
    let report = |version: &str, new| {
        let (app, version) = ("/shop/web".to_owned(), version.to_owned());
        balancer("*", vec![UpgradeTraffic { app, version, old: Traffic::default(), new }])
    };
    let some = Traffic { per_minute: 60, requests: 100, errors: 5, total_ms: 1_000 };
    let more = Traffic { per_minute: 90, requests: 100, errors: 0, total_ms: 3_000 };
    let router = balanced(
        &core,
        vec![report(&version, some), report(&version, more), report("earlier", some)],
    );
    let page = get(router, PAGE, &[]).await;
    assert_has(&page, &["2 old, 1 canary with 10% of the traffic"]);
    let (_, new) = page.body.split_once("version-new").unwrap();
    for (figure, value) in [("rate", "2.5"), ("errors", "2.5"), ("response-time", "20")] {
        let shown = new
            .split_once(&format!("data-testid=\"{figure}\""))
            .unwrap()
            .1
            .split_once("<dd>")
            .unwrap()
            .1;
        assert!(shown.starts_with(&format!("{value}<")), "{figure}: {shown:.40}");
    }
}

#[tokio::test]
async fn the_address_is_a_link_or_says_what_is_missing() {
    let core = shop();
    let port = core.snapshot().unwrap().apps[&web()].definition.spec.service_ports()[0];
    let closed =
        Balancer { closed: [format!("shop_web_{port}")].into(), ..balancer("*", Vec::new()) };
    for (balancers, expected) in [
        (vec![], "No balancer runs.".to_owned()),
        (vec![balancer("external", Vec::new())], "HAPROXY_GROUP to external.".to_owned()),
        (vec![closed], "A balancer cannot serve this port.".to_owned()),
        (vec![balancer("*", Vec::new())], format!("href=\"http://lb-0:{port}/\"")),
    ] {
        let page = get(balanced(&core, balancers), PAGE, &[]).await;
        assert_has(&page, &[&expected, "href=\"http://host-S0:31"]);
    }
}

#[tokio::test]
async fn a_canary_does_not_stand_in_for_a_missing_instance_of_its_folder() {
    let core = canary_of(0.1, None);
    core.run_on("S1");
    core.create(&command("/shop/waiting"), 1);
    let list: serde_json::Value =
        json(&get(core.router(), "/ui/api/v1/apps?group=/", &[]).await.body);
    let tally: console_data::Tally = json(&list["groups"][0]["tally"].to_string());
    assert_eq!(tally.running + 1, tally.wanted, "{list}");
}

#[tokio::test]
async fn the_address_of_a_udp_port_is_no_link() {
    let core = Core::new();
    core.create(
        br#"{"id": "/dns", "cmd": "x", "portDefinitions": [{"port": 0, "protocol": "udp"}]}"#,
        1,
    );
    core.run_on("S0");
    assert_has(&get(core.router(), "/ui/apps/dns", &[]).await, &["<span>host-S0:31"]);
}

#[tokio::test]
async fn the_page_of_a_destroyed_app_leads_to_its_history() {
    let page = get(Core::new().router(), "/ui/apps/former", &[]).await;
    assert_has(&page, &["/ui/changes?scope=%2Fformer"]);
}

#[tokio::test]
async fn the_overview_of_a_large_app_has_its_newest_instances_and_events() {
    let core = Core::new();
    core.create(&command("/web"), 40);
    let tasks: Vec<_> = (0..8).flat_map(|_| core.run_on("S0")).collect();
    for task in &tasks[..5] {
        core.fail("S0", task, "Command exited with status 3");
    }
    core.advance(60);
    core.run_on("S1");
    let answer = get(core.router(), "/ui/api/v1/app?id=/web&show=overview", &[]).await;
    let detail: AppDetail = json(&answer.body);
    assert_eq!(Vec::from_iter(detail.instances.iter().map(|it| &it.host)), ["host-S1"; 5]);
    let page = get(core.router(), "/ui/apps/web", &[]).await;
    assert_has(
        &page,
        &["All instances (40)", "Replaced on host-S1", "Its agent has not answered yet."],
    );
}

#[tokio::test]
async fn the_list_and_the_head_say_what_a_deployment_is_doing() {
    let core = shop();
    upgrade(&core);
    assert_has(&get(core.router(), PAGE, &[]).await, &["Rolling upgrade", "2 old, 2 new"]);
    core.run_on("S1");
    assert_shows(&core, "/ui/apps?group=/shop&tab=list", &["replacing 2 instances"]).await;
    core.scale("/other", 0);
    assert_shows(&core, "/ui/apps/other", &["stopping 1 instance"]).await;
}

#[tokio::test]
async fn the_strategy_is_in_the_editor_and_at_its_own_address_and_never_twice() {
    for (tab, forms) in [
        ("configuration", 0),
        ("configuration?modal=edit", 1),
        ("strategy", 1),
        ("strategy?modal=edit", 1),
    ] {
        let page = get(shop().router(), &format!("{PAGE}/-/{tab}"), &[]).await;
        assert_eq!(page.body.matches(" id=\"strategy-drain\"").count(), forms, "{tab}");
        assert!(!page.body.contains("http-equiv=\"refresh\""), "a reload would empty the form");
    }
}

#[tokio::test]
async fn a_running_app_without_checks_has_one_line_and_shows_no_settings_as_labels() {
    let core = Core::new();
    let labels =
        r#"{"team": "web", "HAPROXY_GROUP": "external", "EKIDEN_DOCKER_DEFAULTS": "true"}"#;
    core.create(format!(r#"{{"id": "/web", "cmd": "serve", "labels": {labels}}}"#).as_bytes(), 1);
    core.run_on("S0");
    for path in ["/ui/apps", "/ui/apps/web"] {
        let page = get(core.router(), path, &[]).await;
        assert_has(&page, &["title=\"team:web\""]);
        assert!(!["title=\"HAPROXY_", "title=\"EKIDEN_"].iter().any(|it| page.body.contains(it)));
        assert_eq!(page.body.contains(">No health check<"), path == "/ui/apps/web");
        assert_eq!(page.body.contains("\"health-bar\""), path == "/ui/apps");
    }
}
