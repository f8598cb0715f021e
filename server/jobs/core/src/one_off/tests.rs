use serde_json::from_value;

use super::*;
use crate::jobs::tests::definition;

fn origin(mut app: Value) -> RunSpec {
    app.as_object_mut().unwrap().entry("id").or_insert(json!("/shop/db"));
    RunSpec::parse(from_value(app).unwrap()).unwrap()
}

/// The job's JSON, once it has passed the checks of a job.
fn job(app: Value, wishes: Value) -> Value {
    let origin = Origin { spec: &origin(app), host: Some("node-2") };
    let job = json!(origin.job(&from_value(wishes).unwrap(), 0xab).unwrap());
    definition(job.clone()).unwrap();
    job
}

fn docker(parameters: &[(&str, &str)]) -> Value {
    let all = Vec::from_iter(parameters.iter().map(|(key, it)| json!({"key": key, "value": it})));
    json!({"type": "DOCKER", "docker": {"image": "db", "parameters": all}})
}

fn parameters(job: &Value) -> Vec<String> {
    let all = job["task"]["container"]["docker"]["parameters"].as_array().unwrap();
    let text = |it: &Value| it.as_str().unwrap().to_owned();
    all.iter().map(|it| format!("{}={}", text(&it["key"]), text(&it["value"]))).collect()
}

#[test]
fn it_keeps_what_gives_access_and_drops_what_brings_traffic() {
    let mut container = docker(&[
        ("publish", "80:80"),
        ("label", "traefik.enable=true"),
        ("health-cmd", "true"),
        ("user", "70"),
        ("env", "MODE=slow"),
        ("shm-size", "1g"),
    ]);
    container["portMappings"] =
        json!([{"containerPort": 80, "hostPort": 0, "labels": {"VIP_0": "/db:80"}}]);
    container["volumes"] = json!([
        {"containerPath": "/data", "hostPath": "volume:data", "mode": "RW"},
        {"containerPath": "/run/key", "secret": "key"},
    ]);
    let app = json!({
        "container": container, "args": ["serve"], "instances": 0, "mem": 300,
        "networks": [{"mode": "container", "name": "ekiden"}],
        "env": {"A": "a", "KEY": {"secret": "key"}}, "secrets": {"key": {"source": "/shop/key"}},
        "configFiles": {"/etc/db.conf": "x"}, "labels": {"HAPROXY_GROUP": "external"},
        "constraints": [["hostname", "UNIQUE"], ["rack", "IS", "a"]],
        "healthChecks": [{"protocol": "MESOS_TCP"}], "service": {"dockerDefaults": true},
    });
    let job = job(app, json!({"env": {"MODE": "fast"}, "user": "0", "workdir": "/data"}));
    assert_eq!((&job["id"], &job["oneOff"]), (&json!("/shop/db-run-000000ab"), &json!("/shop/db")));
    assert_eq!(parameters(&job), ["shm-size=1g", "user=0", "workdir=/data", "no-healthcheck=true"]);
    let task = &job["task"];
    assert_eq!(task["env"], json!({"A": "a", "KEY": {"secret": "key"}, "MODE": "fast"}));
    assert_eq!(task["constraints"], json!([["rack", "IS", "a"]]));
    assert_eq!(task["container"]["volumes"][0]["hostPath"], "volume:data");
    assert_eq!(task["container"]["volumes"][1]["secret"], "key");
    assert_eq!((&task["args"], &task["mem"]), (&json!(["serve"]), &json!(300.0)));
    assert_eq!(task["configFiles"]["/etc/db.conf"], "x");
    assert_eq!(task["networks"][0]["name"], "ekiden");
    assert_eq!(task["service"], json!({"dockerDefaults": true}));
    assert!(!job.to_string().contains("HAPROXY") && !job.to_string().contains("Port"), "{job}");
}

#[test]
fn a_command_replaces_the_apps_and_keeps_all_words_of_its_entry_point() {
    let manage = |words: Value| {
        let container = docker(&[("entrypoint", "python")]);
        json!({"container": container, "args": ["manage.py", "serve"], "service": {"entrypointWords": words}})
    };
    let shell = json!({"container": docker(&[]), "cmd": "serve"});
    for (app, wishes, entrypoint, arguments) in [
        (manage(json!(2)), json!({}), Some("python"), json!(["manage.py", "serve"])),
        (
            manage(json!(2)),
            json!({"command": ["check"]}),
            Some("python"),
            json!(["manage.py", "check"]),
        ),
        (manage(Value::Null), json!({"command": ["-V"]}), Some("python"), json!(["-V"])),
        (manage(json!(0)), json!({"command": ["ls", "/"]}), Some("ls"), json!(["/"])),
        (manage(json!(2)), json!({"entrypoint": ["sh", "-l"]}), Some("sh"), json!(["-l"])),
        (manage(json!(2)), json!({"entrypoint": [], "command": ["id"]}), Some("id"), json!([])),
        (shell, json!({"command": ["ls"]}), None, json!(["ls"])),
    ] {
        let job = job(app, wishes.clone());
        let all = parameters(&job);
        let found = all.iter().find_map(|it| it.strip_prefix("entrypoint="));
        let task = &job["task"];
        assert_eq!(
            (found, &task["args"], &task["cmd"]),
            (entrypoint, &arguments, &Value::Null),
            "{wishes}"
        );
    }
    let mesos = json!({"container": {"type": "MESOS", "docker": {"image": "db"}}});
    let job = job(mesos, json!({"command": ["echo", "it's"], "workdir": "/a b", "user": "db"}));
    assert_eq!(job["task"]["cmd"], r"cd '/a b' || exit; exec 'echo' 'it'\''s'");
    assert_eq!(job["task"]["user"], "db");
}

#[test]
fn it_finds_the_data_of_every_kind_of_volume() {
    let with = |volumes: Value| {
        let mut container = docker(&[]);
        container["volumes"] = volumes;
        let task = job(json!({"container": container}), json!({}))["task"].take();
        let all = task["container"]["volumes"].as_array().unwrap().iter();
        let paths = all.map(|it| format!("{} {}", it["hostPath"], it["mode"]).replace('"', ""));
        (Vec::from_iter(paths), task["constraints"].clone())
    };
    let (paths, constraints) = with(json!([
        {"containerPath": "pg", "mode": "RW", "persistent": {"size": 9}},
        {"containerPath": "/pg", "hostPath": "pg", "mode": "RO"},
    ]));
    assert_eq!(paths, ["volume:db/pg RW", "volume:db/pg RO"]);
    assert_eq!(constraints, json!([]));

    let tree = format!("sha256:{}", "a".repeat(64));
    let (paths, constraints) = with(json!([
        {"containerPath": "/srv", "hostPath": "/srv", "mode": "RW"},
        {"containerPath": "/cache", "hostPath": "copy:cache", "mode": "RW"},
        {"containerPath": "/site", "hostPath": format!("copy:site@{tree}"), "mode": "RW"},
    ]));
    assert_eq!(paths, ["/srv RW".to_owned(), format!("files:site@{tree} RO")]);
    assert_eq!(constraints, json!([["hostname", "CLUSTER", "node-2"]]));
}

#[test]
fn what_has_no_single_container_is_refused() {
    let mut resident = docker(&[]);
    resident["volumes"] = json!([{"containerPath": "pg", "mode": "RW", "persistent": {"size": 9}}]);
    for (app, words) in [
        (json!({"cmd": "serve"}), "has no image"),
        (json!({"container": resident, "instances": 2}), "each of the 2 instances"),
        (json!({"id": "/a.b/c", "container": docker(&[])}), "no dot"),
    ] {
        let refusal = Origin { spec: &origin(app), host: None }.job(&OneOff::default(), 1);
        assert!(refusal.unwrap_err().to_string().contains(words), "{words}");
    }
    let long = json!({"id": format!("/a.{}", "b".repeat(60)), "container": docker(&[])});
    assert_eq!(job(long, json!({}))["id"].as_str().unwrap().len(), 64);
}

#[test]
fn a_service_keeps_its_zones_and_its_machine_but_not_its_names() {
    let mut container = docker(&[]);
    container["volumes"] = json!([{"containerPath": "/srv", "hostPath": "/srv", "mode": "RW"}]);
    let mounts = json!({"/srv": {"mustExist": true}});
    let service = json!({
        "identity": {"name": "shop-db", "hostname": "rabbit"}, "lifetime": {"restart": "always"},
        "network": {"zones": {"shop_back": {"aliases": ["sql"], "internal": true}}, "names": ["pg"]},
        "machine": {"stays": true}, "mounts": mounts,
    });
    let networks = json!([{"mode": "container", "name": "ekiden"}]);
    let app = json!({"container": container, "networks": networks, "service": service});
    let job = job(app, json!({}));
    let network = json!({"zones": {"shop_back": {"internal": true}}});
    assert_eq!(
        job["task"]["service"],
        json!({"machine": {"stays": true}, "mounts": mounts, "network": network})
    );
    // Its host affinity places it. The service may have let go of the host of its last instance.
    assert_eq!(job["task"]["constraints"], json!([]));
    assert!(parameters(&job).contains(&"hostname=rabbit".to_owned()));
}
