//! Tests how routes are turned into plans, HAProxy configurations and runtime commands.

mod domains;
mod haproxy;
mod holding;
mod published;
mod settings;

use std::collections::BTreeMap;
use std::net::IpAddr;

use wire::routes::{App, Port, Routes, Target};

use super::config;
use super::control::Processes;
use super::plan::{Plan, Settings, without_overlap};
use super::refusals::Refusals;
use super::servers::Loaded;

fn ips(text: &str) -> Vec<IpAddr> {
    text.split(' ').map(|ip| ip.parse().unwrap()).collect()
}

fn settings() -> Settings {
    Settings {
        groups: vec!["external".to_owned()],
        ips: ips("127.0.0.1 ::1"),
        http_port: 80,
        https_port: 443,
        admin_port: 9090,
        app_id_port: 9091,
        allows_raw_labels: false,
        trusted_proxies: Vec::new(),
        challenges: Some("127.0.0.1:4000".parse().unwrap()),
    }
}

fn target(task: &str, weight: u16) -> Target {
    Target {
        task: task.to_owned(),
        host: "agent".to_owned(),
        port: 31000,
        weight,
        inside: None,
        alias: None,
    }
}

pub(crate) fn app(id: &str, service_port: u16, labels: &[(&str, &str)]) -> App {
    let labels = [("GROUP", "external")].iter().chain(labels);
    App {
        id: id.to_owned(),
        labels: labels
            .map(|(name, value)| (format!("HAPROXY_{name}"), (*value).to_owned()))
            .collect(),
        ports: vec![Port {
            service_port,
            is_tcp: true,
            targets: vec![target("t1", 1)],
            ..Port::default()
        }],
        ..App::default()
    }
}

fn plan_with(settings: &Settings, apps: Vec<App>) -> Plan {
    let hosts = BTreeMap::from([("agent".to_owned(), "fd00::7".parse().unwrap())]);
    Plan::new(settings, &Routes { apps, ..Routes::default() }, &hosts)
}

fn plan(apps: Vec<App>) -> Plan {
    plan_with(&settings(), apps)
}

fn backends(plan: &Plan) -> Vec<&str> {
    plan.services.iter().map(|service| service.backend.as_str()).collect()
}

fn warnings(plan: &Plan) -> Vec<String> {
    plan.warnings
        .iter()
        .map(|warning| format!("{}: {}", warning.subject, warning.message))
        .collect()
}

#[test]
fn groups_select_ports_and_backends_are_named_as_in_marathon_lb() {
    let apps = vec![
        app("/shop/web", 1, &[]),
        app("/b", 2, &[("0_GROUP", "internal")]),
        app("/c", 3, &[("GROUP", "internal, external"), ("0_PORT", "7")]),
        app("/d", 4, &[("0_ENABLED", "false")]),
    ];
    assert_eq!(backends(&plan(apps.clone())), ["shop_web_1", "c_7"]);
    let all = Settings { groups: vec!["*".to_owned()], ..settings() };
    assert_eq!(backends(&plan_with(&all, apps)), ["shop_web_1", "b_2", "c_7"]);
}

#[test]
fn an_invalid_label_affects_only_its_app_and_is_named_in_a_warning() {
    let names = "PATH PORT MODE BALANCE AUTH SSL_CERT BIND_ADDR BACKEND_WEIGHT BACKEND_HEAD \
                 BACKEND_NETWORK_ALLOWED_ACL HTTP_BACKEND_REDIR PROXY_PROTOCOL";
    for name in names.split(' ') {
        for value in ["/a\nglobal", "a'b", "/a }", "-f", "/a\\ b"] {
            let plan =
                plan(vec![app("/bad", 1, &[(&format!("0_{name}"), value)]), app("/good", 2, &[])]);
            assert_eq!(backends(&plan), ["good_2"], "{name}={value:?}");
            let warning = warnings(&plan).concat();
            assert!(
                warning.starts_with(&format!("/bad: port 0 is not served: HAPROXY_0_{name} ")),
                "{warning}"
            );
            assert!(!warning.contains('\n'), "{warning}");
        }
    }
}

#[test]
fn no_label_is_ignored_silently() {
    for name in [
        "0_VHOTS",
        "1_VHOST",
        "0_PATH",
        "00_GROUP",
        "DEPLOYMENT_GRUPPE",
        "0_BACKEND_SERVER_OPTIONS",
    ] {
        let plan = plan(vec![app("/a", 1, &[(name, "/x")])]);
        assert_eq!(backends(&plan), ["a_1"]);
        assert!(
            warnings(&plan).concat().starts_with(&format!("/a: HAPROXY_{name} has no effect")),
            "{plan:?}"
        );
    }
}

#[test]
fn a_label_cannot_take_the_port_of_another_app_or_of_the_balancer() {
    let plan = plan(vec![app("/a", 1, &[("0_PORT", "2")]), app("/b", 2, &[]), app("/c", 80, &[])]);
    assert_eq!(
        plan.services.iter().map(|service| service.binds.len()).collect::<Vec<_>>(),
        [0, 2, 0]
    );
    assert_eq!(
        warnings(&plan)[0],
        "/a: service port 2 is not open: /b uses it; choose another port"
    );
}

#[test]
fn rules_are_tried_by_weight_and_then_by_the_length_of_the_path() {
    let host = ("0_VHOST", "Shop.example");
    let plan = plan(vec![
        app("/a", 1, &[host]),
        app("/b", 2, &[host, ("0_PATH", "/api")]),
        app("/c", 3, &[host, ("0_PATH", "/api/v2")]),
        app("/d", 4, &[host, ("0_PATH", "/api"), ("0_BACKEND_WEIGHT", "5")]),
    ]);
    assert_eq!(plan.rules().iter().map(|rule| rule.service.port).collect::<Vec<_>>(), [4, 3, 2, 1]);
    assert_eq!(
        warnings(&plan),
        ["/b: requests for shop.example/api go to /d, which claims the same route"]
    );
}

#[test]
fn placeholders_in_raw_labels_are_filled_in_if_raw_labels_are_allowed() {
    let settings = Settings { allows_raw_labels: true, ..settings() };
    let plan = plan_with(
        &settings,
        vec![app("/a", 1, &[("0_BACKEND_HEAD", "backend {backend}\n  mode {mode}\n")])],
    );
    let text = config::text(&settings, &plan, "list");
    assert!(text.contains("backend a_1\n  mode tcp\n  server t1 [fd00::7]:31000 id "), "{text}");
}

#[test]
fn servers_change_without_a_reload_and_new_ones_are_enabled_first() {
    let with = |target| {
        let mut app = app("/a", 1, &[("0_PROXY_PROTOCOL", "v2")]);
        app.ports[0].targets = vec![target];
        plan(vec![app])
    };
    let (commands, loaded) =
        Loaded::new(with(target("t1", 1))).change_to(&settings(), &with(target("t2", 1))).unwrap();
    let id = loaded.plan.servers["a_1"]["t2"].id;
    let added = format!("add server a_1/t2 [fd00::7]:31000 id {id} weight 1 send-proxy-v2");
    assert_eq!(commands, [&added, "enable server a_1/t2", "disable server a_1/t1"]);
    let (commands, loaded) = loaded.change_to(&settings(), &with(target("t1", 9))).unwrap();
    assert_eq!(commands, ["set weight a_1/t1 9", "enable server a_1/t1", "disable server a_1/t2"]);
    assert!(loaded.change_to(&settings(), &loaded.plan).unwrap().0.is_empty());
    assert!(loaded.change_to(&settings(), &with(Target { port: 5, ..target("t1", 9) })).is_none());
    assert!(loaded.change_to(&settings(), &plan(vec![app("/a", 1, &[])])).is_none());
}

#[test]
fn a_wildcard_replaces_the_addresses_that_it_covers() {
    assert_eq!(without_overlap(&ips(":: 10.0.0.1 ::1")), ips("0.0.0.0 ::"));
    assert_eq!(without_overlap(&ips("::1 0.0.0.0 10.0.0.1 ::1")), ips("0.0.0.0 ::1"));
}

#[test]
fn old_workers_are_distinguished_from_the_current_one() {
    let text =
        "7 master 2 [failed: 1] 3s\n# workers\n9 worker 1 1s\n# old workers\n8 worker 2 3s\n";
    assert_eq!(Processes::parse(text), Some(Processes { reloads: 2, current: 9, old: vec![8] }));
    let failed =
        "7 master 2 [failed: 1] 3s\n# workers\n# old workers\n9 worker 1 1s\n8 worker 2 3s\n";
    assert_eq!(Processes::parse(failed), Processes::parse(text));
    assert_eq!(Processes::parse("7 master 0\n# workers\n"), None);
}

#[test]
fn unchanged_services_follow_their_tasks_while_a_reload_is_impossible() {
    let loaded = Loaded::new(plan(vec![app("/a", 1, &[]), app("/b", 2, &[])]));
    let mut apps = vec![app("/a", 1, &[]), app("/b", 2, &[("0_MODE", "http")]), app("/c", 3, &[])];
    for app in &mut apps {
        app.ports[0].targets.clear();
    }
    let (commands, loaded) = loaded.change_towards(&settings(), &plan(apps)).unwrap();
    assert_eq!(commands, ["disable server a_1/t1"]);
    assert_eq!(backends(&loaded.plan), ["a_1", "b_2"]);
}

#[tokio::test]
async fn a_certificate_is_judged_without_haproxy_and_again_when_it_changes() {
    let (folder, mut refusals) = (tempfile::tempdir().unwrap(), Refusals::default());
    let file = folder.path().join("a.pem");
    let mut verdict = async |file: &str| {
        let mut plan = plan(vec![app("/a", 1, &[("0_SSL_CERT", file)]), app("/b", 2, &[])]);
        refusals.review(&plan).await.unwrap();
        refusals.remove_from(&mut plan);
        assert_eq!(backends(&plan).len() + warnings(&plan).len(), 2, "{plan:?}");
        warnings(&plan).concat()
    };
    assert!(verdict("/dev/null").await.ends_with("must be a regular file or a folder"));
    assert!(verdict("/etc/passwd").await.ends_with("must hold a certificate and its key as PEM"));
    assert!(verdict(file.to_str().unwrap()).await.contains("cannot be read"));
    std::fs::write(&file, fixtures::tls::self_signed("a").concat()).unwrap();
    assert_eq!(verdict(file.to_str().unwrap()).await, "");
}

#[test]
fn a_doubtful_value_causes_a_warning_and_the_port_is_served() {
    for (labels, expected) in [
        (&[("0_STICKY", "1")][..], "HAPROXY_0_STICKY counts as false"),
        (&[("0_VHOST", "<ELB>\nglobal, shop")], "HAPROXY_0_VHOST has an item without effect"),
        (&[("DEPLOYMENT_STARTED_AT", "昨天")], "counts as the older one"),
        (&[("0_BACKEND_HEALTHCHECK_PORT_INDEX", "7")], "that port has no health check"),
        (&[("0_BACKEND_NETWORK_ALLOWED_ACL", " ")], "every network may connect"),
        (&[("0_MODE", "TCP"), ("0_VHOST", "shop")], "HAPROXY_0_VHOST has no effect while"),
        (
            &[("0_BACKEND_SERVER_OPTIONS", "server {serverName} ssl ca-file /a")],
            "--allow_raw_labels",
        ),
    ] {
        let plan = plan(vec![app("/a", 1, labels)]);
        assert_eq!(backends(&plan), ["a_1"]);
        assert!(
            matches!(&warnings(&plan)[..], [one] if one.contains(expected) && !one.contains('\n')),
            "{plan:?}"
        );
    }
}

#[test]
fn only_hashes_that_haproxy_can_check_quickly_are_accepted() {
    let is_served = |hash: &str| {
        !plan(vec![app("/a", 1, &[("0_AUTH", &format!("r:u:{hash}"))])]).services.is_empty()
    };
    for hash in
        ["$6$s$h", "$5$rounds=5000$s$h", "$1$s$h", "$2y$05$h", "$y$j9T$s$h", "abcdefghijklm"]
    {
        assert!(is_served(hash), "{hash}");
    }
    for hash in [
        "$6$rounds=656000$s$h",
        "$6$rounds=656000$s",
        "$2b$12$h",
        "$y$jFT$s$h",
        "$apr1$s$h",
        "$7$h",
        "plain",
    ] {
        assert!(!is_served(hash), "{hash}");
    }
}

#[test]
fn a_server_keeps_its_place_in_the_ring_whatever_other_servers_there_are() {
    let id = |tasks: &[&str]| {
        let mut app = app("/a", 1, &[("0_BALANCE", "source")]);
        app.ports[0].targets = tasks.iter().map(|task| target(task, 1)).collect();
        let text = config::text(&settings(), &plan(vec![app]), "list");
        text.lines()
            .find(|line| line.starts_with("  server t3 ") && line.contains(" id "))
            .unwrap()
            .to_owned()
    };
    assert_eq!(id(&["t3"]), id(&["t1", "t2", "t3", "t4"]));
}

#[test]
fn hosts_are_not_multiplied_by_paths() {
    let size = |count: usize| {
        let list = |start: &str| {
            (0..count).map(|n| format!("{start}{n:03}")).collect::<Vec<_>>().join(",")
        };
        let labels = [("0_VHOST", &*list("host")), ("0_PATH", &list("/path"))];
        let plan = plan(vec![app("/a", 1, &labels), app("/b", 2, &labels)]);
        assert_eq!(plan.warnings.len(), 1);
        config::text(&settings(), &plan, "list").len()
    };
    assert!(size(1_000) < 10 * size(100));
}

#[test]
fn apps_of_one_deployment_group_are_served_as_one() {
    let colour = |id: &str, at: &str, tasks: &[&str]| {
        let labels = [
            ("DEPLOYMENT_GROUP", "a"),
            ("DEPLOYMENT_STARTED_AT", at),
            ("DEPLOYMENT_TARGET_INSTANCES", "2"),
            ("0_PORT", "9"),
            ("0_VHOST", "a"),
        ];
        let mut app = app(id, 1, &labels);
        app.ports[0].targets = tasks.iter().map(|task| target(task, 1)).collect();
        app
    };
    let served = |blue: &[&str], green: &[&str], green_id| {
        let plan = plan(vec![
            colour("/a-blue", "2016-02-01T14:13:42.499089", blue),
            colour(green_id, "2016-02-02T00:00:00Z", green),
        ]);
        (plan.servers["a_9"].keys().cloned().collect::<Vec<_>>().join(" "), plan.warnings.len())
    };
    assert_eq!(served(&["b1", "b2"], &[], "/a-green"), ("b1 b2".to_owned(), 0));
    assert_eq!(served(&["b1", "b2"], &["g1"], "/a-green"), ("b2 g1".to_owned(), 0));
    assert_eq!(served(&["b1", "b2"], &["g1", "g2"], "/a-green"), ("g1 g2".to_owned(), 0));
    assert_eq!(served(&[], &["g1"], "/a-green"), ("g1".to_owned(), 0));
    assert_eq!(served(&["b1", "b2"], &["g1"], "/other-team/a-green"), ("b1 b2".to_owned(), 1));
}

#[test]
fn deployment_groups_with_different_names_stay_apart() {
    let apps = [("/shop", "商店"), ("/pay", "支付")]
        .map(|(id, group)| app(id, 1, &[("DEPLOYMENT_GROUP", group)]));
    assert_eq!(plan(apps.into()).servers.len(), 2);
}

#[test]
fn only_an_app_that_is_counted_and_served_has_a_figure_and_only_once_it_has_been_read() {
    let counted = |it: App| App { is_counted: true, ..it };
    let elsewhere = counted(app("/c", 10_002, &[("GROUP", "internal")]));
    let apps = vec![counted(app("/a", 10_000, &[])), app("/b", 10_001, &[]), elsewhere];
    let (mut gauge, now) = (crate::in_flight::Gauge::default(), model::Instant::ZERO);
    gauge.read(now, &[]);
    gauge.follow(&Routes { apps: apps.clone(), ..Routes::default() }, &plan(apps));
    assert_eq!(gauge.figures(now), None);
    gauge.read(now, &["a_10000,BACKEND,0,0,3\nb_10001,BACKEND,0,0,4\n".to_owned()]);
    assert_eq!(gauge.figures(now), Some([("/a".to_owned(), 3_000)].into()));
}
