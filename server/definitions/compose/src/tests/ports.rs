//! Published ports.

use super::*;

fn service(members: &str) -> Translation {
    of(&file(members))
}

fn inner_ports(app: &Value) -> Vec<u64> {
    let mappings = app["container"]["portMappings"].as_array().unwrap();
    mappings.iter().map(|it| it["containerPort"].as_u64().unwrap()).collect()
}

#[test]
fn every_published_port_becomes_a_claim_that_the_client_does_not_judge() {
    let all = service(
        "ports: ['80:81', '443:443/udp', '127.0.0.1:5432:5432', '82', '9090-9091:90-91', '[::]:80:81', '1-99:1-99']",
    );
    assert_eq!(inner_ports(all.json("a")), [81, 443, 5432, 82, 90, 91, 81]);
    assert_eq!(
        all.json("a")["service"]["ports"]["published"],
        json!([
            {"mapping": 0, "port": 80},
            {"mapping": 1, "port": 443},
            {"mapping": 2, "port": 5432, "address": "127.0.0.1"},
            {"mapping": 4, "port": 9090},
            {"mapping": 5, "port": 9091},
            {"mapping": 6, "port": 80, "address": "::"},
        ])
    );
    assert_eq!((all.parameters("a", "publish"), all.problems()), (vec!["*:1-99:1-99/tcp"], vec![]));
}

#[test]
fn only_a_port_that_says_so_is_balanced_as_http_and_one_of_the_mode_host_stays_on_the_machine() {
    let all = service(
        "ports: ['81:80', '443:80', '82:82', {target: 83, app_protocol: http, mode: host, name: b}, {target: 80, app_protocol: grpc}]",
    );
    let is_http = |index| all.json("a")["labels"][format!("HAPROXY_{index}_MODE")] == "http";
    assert_eq!(
        ([0, 1, 2, 3, 4].map(is_http), all.problems()),
        ([false, false, false, true, false], vec![])
    );
    assert_eq!(
        all.json("a")["service"]["ports"]["published"][3],
        json!({"mapping": 3, "port": 0, "on": "machine"})
    );
}

#[test]
fn a_virtual_host_gets_a_port_that_balancers_can_read() {
    for (ports, index, inner) in [
        ("['443:443', '80:80']", 1, &[443, 80][..]),
        ("['127.0.0.1:81:82']", 1, &[82, 82]),
        ("['8080:82']", 0, &[82]),
    ] {
        let all = service(&format!("ports: {ports}, x-ekiden: {{vhost: a.test}}"));
        assert_eq!(all.json("a")["labels"][format!("HAPROXY_{index}_VHOST")], "a.test", "{ports}");
        assert_eq!(inner_ports(all.json("a")), inner);
    }
}

#[test]
fn a_service_with_only_internal_networks_publishes_nothing_but_its_virtual_host() {
    let on = |members: &str| {
        let text = file(&format!("ports: ['8088:82', '83', '1-99:1-99'], {members}"))
            + "networks: {back: {internal: true}}";
        of(&text)
    };
    for (members, inner) in [
        ("networks: [back]", vec![]),
        ("networks: [back], x-ekiden: {vhost: a.test}", vec![82_u64]),
        ("networks: [back], x-ekiden: {vhost: a.test, port: 83}", vec![83]),
    ] {
        let all = on(members);
        assert_eq!(inner_ports(all.json("a")), inner, "{members}");
        assert_eq!(all.problems(), [Problem::NotPublished]);
        assert!(all.json("a")["service"]["ports"].is_null());
        assert!(all.parameters("a", "publish").is_empty());
    }
    let open = on("networks: [back, default]");
    assert_eq!((inner_ports(open.json("a")), open.problems()), (vec![82, 83], vec![]));
}

#[test]
fn domains_find_their_ports_and_leave_the_rest_of_a_service_alone() {
    let plain = service("ports: ['8000:80']").json("a").clone();
    let mut named = service("ports: ['8000:80'], x-ekiden: {domains: A.test}").json("a").clone();
    let domains = named.as_object_mut().unwrap().remove("domains").unwrap();
    assert_eq!(domains, json!([{"name": "a.test", "port": 80, "https": "auto", "redirect": true}]));
    assert_eq!(named, plain);

    let two = service(
        "expose: [81], x-ekiden: {domains: [a.test, {name: a.test/api, port: 82, https: none}]}",
    );
    let app = two.json("a");
    assert_eq!([&app["domains"][0]["port"], &app["domains"][1]["port"]], [81, 82]);
    assert!(inner_ports(app).is_empty() && app["labels"]["HAPROXY_GROUP"].is_null(), "{app}");
    assert_eq!(two.problems(), []);
    for (flawed, words) in [
        ("x-ekiden: {domains: a.test}", "port: 8080"),
        ("expose: [80], x-ekiden: {domains: 'a b'}", "shop.example.com"),
        ("expose: [80], x-ekiden: {domains: {name: a.test, https: yes}}", "own"),
    ] {
        assert!(service(flawed).error().contains(words), "{flawed}");
    }
}

#[test]
fn a_domain_has_settings_of_its_own_and_no_slip_leaves_it_open() {
    let with = |settings: &str| {
        service(&format!(
            "ports: [{{target: 80, app_protocol: grpc}}], x-ekiden: {{domains: [{{name: a.test/api, {settings}}}]}}"
        ))
    };
    let all = with(
        "aliases: www.a.test, password: 'ann:ti:ger', allow: ['::1'], strip_prefix: yes, rate_limit: 60, maintenance: Soon",
    );
    let login =
        run_spec::hashed_login(&"a.test/api".to_owned().try_into().unwrap(), "ann", "ti:ger");
    let wanted = json!({"aliases": ["www.a.test"], "password": login, "allow": ["::1"], "strip_prefix": true, "rate_limit": 60,
        "maintenance": "Soon", "h2c": true});
    assert_eq!((&all.json("a")["domains"][0]["settings"], all.problems()), (&wanted, vec![]));
    for (slip, words) in [
        ("pasword: 'ann:tiger'", "password"),
        ("password: 'ann:${UNSET}'", "ann:"),
        ("password: null", "ann:"),
        ("allow: []", "203.0.113.0/24"),
        ("allow: '${UNSET}'", "203.0.113.0/24"),
        ("rate_limit: 0", "600"),
    ] {
        assert!(with(slip).error().contains(words), "{slip}");
    }
}

#[test]
fn a_service_starts_first_beside_a_volume_if_it_says_so_or_has_only_folders_but_no_database_does() {
    let order = |it| format!("deploy: {{update_config: {{order: {it}-first}}}}");
    for (members, expected) in [
        (format!("volumes: ['data:/data'], {}", order("start")), json!("always")),
        (
            format!(
                "volumes: ['data:/data'], x-ekiden: {{database: postgres}}, {}",
                order("start")
            ),
            Value::Null,
        ),
        (format!("volumes: ['data:/var/lib/postgresql'], {}", order("start")), Value::Null),
        ("volumes: ['./site:/var/lib/mysql']".to_owned(), Value::Null),
        ("volumes: ['./site:/site']".to_owned(), json!("whileUnwritten")),
        (format!("volumes: ['./site:/site'], {}", order("stop")), Value::Null),
        ("volumes: ['./site:/site', 'data:/data']".to_owned(), Value::Null),
        ("volumes: ['./site:/site', '/srv/data:/data']".to_owned(), Value::Null),
    ] {
        assert_eq!(service(&members).json("a")["service"]["startsFirst"], expected, "{members}");
    }
}

#[test]
fn a_deploy_names_each_port_whose_mode_or_place_changes() {
    let published = json!([{"mapping": 0, "port": 8088, "on": "balancers"}]);
    let old = json!({"container": {"portMappings": [{"containerPort": 80}]}, "labels": {"HAPROXY_0_MODE": "http"},
        "service": {"ports": {"published": published}}});
    let (bytes, moves) = (Problem::PassesBytes(80), Problem::MovesToMachine(8088));
    for (members, expected) in [
        ("ports: [{published: 8088, target: 80, app_protocol: http}]", vec![]),
        ("ports: ['8088:80'], x-ekiden: {domains: [a.test]}", vec![]),
        ("ports: ['8088:80']", vec![bytes.clone()]),
        ("ports: ['8088:80', '8088:80/udp']", vec![bytes.clone(), moves.clone()]),
        ("ports: ['[::]:8088:80']", vec![bytes, moves]),
    ] {
        let all = with(&file(members), &[], |input| {
            drop(input.deployed.insert("a".to_owned(), old.clone()))
        });
        assert_eq!(all.problems(), expected, "{members}");
    }
}

#[test]
fn a_deploy_names_the_added_domains_of_a_service_that_it_removes() {
    for (had, expected) in [("a", 0), ("web", 1)] {
        let all = with(&file("restart: always"), &[], |input| {
            input.deployed.insert(had.to_owned(), json!({}));
            input.added_domains = vec![
                (had.to_owned(), "shop.test".to_owned()),
                ("removed-earlier".to_owned(), "old.test".to_owned()),
            ];
        });
        let left =
            Problem::LeavesDomain { service: had.to_owned(), domain: "shop.test".to_owned() };
        assert_eq!(all.problems(), vec![left; expected]);
    }
}
