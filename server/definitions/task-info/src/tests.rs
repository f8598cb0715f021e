mod content;

use std::sync::Arc;

use model::protocol::OwnLabel;
use model::{AgentId, InstanceId, Role, Timestamp, identity};
use run_spec::{RunSpec, VersionedRunSpec};
use serde_json::{Value, json};

use super::*;

fn variables_of(launch: &Launch) -> BTreeMap<String, String> {
    environment::variables(launch, launch.lead(), launch.spec().workload())
}

pub(super) fn launch(posted: Value, ports: &[u16]) -> Launch {
    let spec = RunSpec::parse(serde_json::from_value(posted).unwrap()).unwrap();
    let id = InstanceId::from("web_nginx.instance-c0caec0a-863a-11e9-915b-c610fee06dff");
    let version = Timestamp::parse("2023-11-27T08:15:02.417Z").unwrap();
    let definition = VersionedRunSpec::new(spec, version);
    Launch {
        tasks: vec![identity::task_of(&id, 1)],
        instance: id,
        incarnation: 1,
        agent: AgentId::from("M-S0"),
        host: Arc::from("10.0.0.11"),
        role: Role::any(),
        ports: ports.to_vec(),
        has_enforced_role: false,
        standing: Default::default(),
        mounted: None,
        synced: std::collections::BTreeSet::new(),
        resources: matching::wanted(&definition, ports),
        definition: Arc::new(definition),
        env_vars_prefix: Arc::from(""),
    }
}

fn nginx() -> Value {
    json!({"id": "/web/nginx", "cpus": 0.2, "mem": 32.0,
        "labels": {"HAPROXY_GROUP": "external", "a.b--c": "d"},
        "env": {"HOST": "mine"}, "taskKillGracePeriodSeconds": 3,
        "container": {"type": "DOCKER", "docker": {"image": "docker.io/nginx", "network": "BRIDGE",
            "portMappings": [{"containerPort": 80, "hostPort": 31030, "servicePort": 33180,
                "protocol": "tcp", "name": "http"},
                {"containerPort": 0, "protocol": "udp,tcp"}]}}})
}

#[test]
fn a_mesos_health_check_probes_the_container_port() {
    let check_info = |check: Value, network: Value| {
        let mut posted = nginx();
        posted.as_object_mut().unwrap().extend(network.as_object().unwrap().clone());
        posted["healthChecks"] = json!([{"path": "/marathon"}, check]);
        let info = task_info(&launch(posted, &[31_030, 31_500])).unwrap();
        serde_json::to_value(info.health_check).unwrap()
    };
    let http = check_info(
        json!({"protocol": "MESOS_HTTPS", "path": "/up", "delaySeconds": 1, "intervalSeconds": 2,
        "timeoutSeconds": 3, "maxConsecutiveFailures": 4, "gracePeriodSeconds": 5}),
        json!({}),
    );
    assert_eq!(
        http,
        json!({"type": "HTTP", "delay_seconds": 1.0, "interval_seconds": 2.0, "timeout_seconds": 3.0,
            "consecutive_failures": 4, "grace_period_seconds": 5.0,
            "http": {"protocol": "IPv4", "scheme": "https", "port": 80, "path": "/up"}})
    );
    let same = check_info(json!({"protocol": "MESOS_TCP", "portIndex": 1}), json!({}));
    assert_eq!(
        same["tcp"],
        json!({"protocol": "IPv4", "port": 31500}),
        "the container port is the host port"
    );
    let host = json!({"container": {"docker": {"image": "a", "network": "HOST"}},
        "portDefinitions": [{"port": 0}, {"port": 0}]});
    let host = check_info(json!({"protocol": "MESOS_TCP", "portIndex": 1}), host);
    assert_eq!(host["tcp"]["port"], 31_500);
    let command =
        check_info(json!({"protocol": "COMMAND", "command": {"value": "true"}}), json!({}));
    assert_eq!(
        (&command["type"], &command["command"]["value"]),
        (&json!("COMMAND"), &json!("true"))
    );
}

#[test]
fn a_general_check_probes_the_task_port_and_adds_no_health_check() {
    let check_info = |check: Value| {
        let posted = json!({"id": "/a", "cmd": "sleep 1", "check": check,
            "portDefinitions": [{"port": 10_000}, {"port": 10_001}]});
        let info = task_info(&launch(posted, &[31_030, 31_500])).unwrap();
        assert_eq!(info.health_check, None);
        serde_json::to_value(info.check).unwrap()
    };
    assert_eq!(
        check_info(json!({"http": {"portIndex": 1, "path": "/up"}, "delaySeconds": 1,
            "intervalSeconds": 2, "timeoutSeconds": 3})),
        json!({"type": "HTTP", "delay_seconds": 1.0, "interval_seconds": 2.0,
            "timeout_seconds": 3.0, "http": {"port": 31_500, "path": "/up"}})
    );
    let times = json!({"delay_seconds": 15.0, "interval_seconds": 60.0, "timeout_seconds": 20.0});
    for (check, kind, expected) in [
        (json!({"http": {}}), "HTTP", json!({"http": {"port": 31_030}})),
        (json!({"http": {"port": 80}}), "HTTP", json!({"http": {"port": 80}})),
        (json!({"tcp": {}}), "TCP", json!({"tcp": {"port": 31_030}})),
        (
            json!({"exec": {"command": {"shell": "test -e up"}}}),
            "COMMAND",
            json!({"command": {"command": {"shell": true, "value": "test -e up"}}}),
        ),
        // As with tasks, the first argument is the name of the program.
        (
            json!({"exec": {"command": {"argv": ["test", "-e", "up"]}}}),
            "COMMAND",
            json!({"command": {"command":
                {"shell": false, "value": "test", "arguments": ["test", "-e", "up"]}}}),
        ),
    ] {
        let mut wanted = times.clone();
        let members = wanted.as_object_mut().unwrap();
        members.insert("type".to_owned(), kind.into());
        members.extend(expected.as_object().unwrap().clone());
        assert_eq!(check_info(check.clone()), wanted, "{check}");
    }
    assert_eq!(check_info(Value::Null), Value::Null);
}

#[test]
fn the_task_info_of_a_bridge_task_has_its_ports_and_docker_options() {
    let info = task_info(&launch(nginx(), &[31_030, 31_500])).unwrap();
    assert_eq!(info.name, "nginx.web");
    let json = serde_json::to_value(&info).unwrap();
    assert_eq!(json["container"]["docker"]["network"], "BRIDGE");
    assert_eq!(
        json["container"]["docker"]["port_mappings"],
        json!([{"host_port": 31030, "container_port": 80, "protocol": "tcp"},
            {"host_port": 31500, "container_port": 31500, "protocol": "udp"},
            {"host_port": 31500, "container_port": 31500, "protocol": "tcp"}])
    );
    let parameter = &json["container"]["docker"]["parameters"][0];
    assert_eq!(parameter["key"], "label");
    assert_eq!(parameter["value"], format!("MESOS_TASK_ID={}", info.task_id.value));
    assert_eq!(json["kill_policy"]["grace_period"]["nanoseconds"], 3_000_000_000_i64);
    assert_eq!(json["command"]["shell"], false);
    assert_eq!(json["discovery"]["name"], "nginx.web");
    assert_eq!(json["discovery"]["ports"]["ports"][0]["number"], 31_030);
    assert_eq!(json["discovery"]["ports"]["ports"][0]["name"], "http");
    let names: Vec<_> = info.resources.iter().map(|resource| resource.name.as_str()).collect();
    assert_eq!(names, ["cpus", "mem", "ports"]);
    assert!(info.executor.is_none());
}

#[test]
fn a_command_without_a_container_names_its_program() {
    let info = task_info(&launch(json!({"id": "/a", "cmd": "sleep 1"}), &[31_000])).unwrap();
    let command = info.command.unwrap();
    assert_eq!((command.shell, command.value.as_deref()), (Some(true), Some("sleep 1")));
    assert_eq!(info.container, None);
    let arguments = json!({"id": "/a", "args": ["sleep", "1"]});
    let launch = launch(arguments, &[31_000]);
    let command = task_info(&launch).unwrap().command.unwrap();
    assert_eq!((command.shell, command.value.as_deref()), (Some(false), Some("sleep")));
    assert_eq!(command.arguments, ["sleep", "1"]);
    let variables = variables_of(&launch);
    assert_eq!(variables.get("MARATHON_APP_DOCKER_IMAGE"), None);
    assert_eq!(variables.get("PORT_DEFAULT").map(String::as_str), Some("31000"));
}

#[test]
fn a_mesos_container_carries_only_its_volumes() {
    let posted = json!({"id": "/a", "args": ["sleep", "1"], "container": {"type": "MESOS", "volumes": [
        {"containerPath": "data", "hostPath": "/srv/data", "mode": "RO"},
        {"containerPath": "/opt/own", "hostPath": "own", "mode": "RW"}]}});
    let launch = launch(posted, &[31_000]);
    let info = task_info(&launch).unwrap();
    let command = info.command.as_ref().unwrap();
    assert_eq!((command.shell, command.value.as_deref()), (Some(false), Some("sleep")));
    assert_eq!(
        serde_json::to_value(&info.container).unwrap(),
        json!({"type": "MESOS", "volumes": [
            {"mode": "RO", "container_path": "data", "host_path": "/srv/data"},
            {"mode": "RW", "container_path": "/opt/own", "host_path": "own"}]})
    );
    let variables = variables_of(&launch);
    assert_eq!(variables.get("MARATHON_APP_DOCKER_IMAGE"), None);
}

#[test]
fn the_environment_names_the_app_its_ports_and_its_labels() {
    let launch = launch(nginx(), &[31_030, 31_500]);
    let variables = variables_of(&launch);
    let expected = [
        ("MARATHON_APP_ID", "/web/nginx"),
        ("MARATHON_APP_VERSION", "2023-11-27T08:15:02.417Z"),
        ("MARATHON_APP_DOCKER_IMAGE", "docker.io/nginx"),
        ("MARATHON_APP_RESOURCE_CPUS", "0.2"),
        ("MARATHON_APP_RESOURCE_MEM", "32.0"),
        ("MARATHON_APP_RESOURCE_DISK", "0.0"),
        ("MARATHON_APP_RESOURCE_GPUS", "0"),
        ("MARATHON_APP_LABELS", "A_B_C HAPROXY_GROUP"),
        ("MARATHON_APP_LABEL_A_B_C", "d"),
        ("PORT0", "31030"),
        ("PORT1", "31500"),
        ("PORT", "31030"),
        ("PORTS", "31030,31500"),
        ("PORT_80", "31030"),
        ("PORT_31500", "31500"),
        ("PORT_HTTP", "31030"),
        ("HOST", "mine"),
    ];
    for (name, value) in expected {
        assert_eq!(variables.get(name).map(String::as_str), Some(value), "{name}");
    }
}

#[test]
fn dockers_defaults_leave_port_to_the_image_and_need_no_shell_for_a_check() {
    for has_defaults in [false, true] {
        let mut posted = nginx();
        posted["labels"][OwnLabel::DockerDefaults.key()] = has_defaults.to_string().into();
        posted["healthChecks"] =
            json!([{"protocol": "COMMAND", "command": {"value": r#"["/check", "a b"]"#}}]);
        let launch = launch(posted, &[31_030, 31_500]);
        let check = task_info(&launch).unwrap().health_check.unwrap().command.unwrap();
        assert_eq!(check.arguments == ["/check", "a b"] && !check.shell(), has_defaults);
        assert_eq!(variables_of(&launch).contains_key("PORT"), !has_defaults);
    }
}

#[test]
fn the_prefix_applies_only_to_the_host_and_port_variables() {
    let plain = launch(nginx(), &[31_030, 31_500]);
    let prefixed = Launch { env_vars_prefix: Arc::from("EKIDEN_"), ..plain.clone() };
    let variables = variables_of;
    let mut expected = variables(&plain);
    // The app's own variables keep their names.
    expected.insert("EKIDEN_HOST".to_owned(), "10.0.0.11".to_owned());
    for name in ["PORT", "PORTS", "PORT0", "PORT1", "PORT_80", "PORT_31500", "PORT_HTTP"] {
        let value = expected.remove(name).unwrap();
        expected.insert(format!("EKIDEN_{name}"), value);
    }
    assert_eq!(expected["HOST"], "mine");
    assert_eq!(variables(&prefixed), expected);
    let sent = task_info(&prefixed).unwrap().command.unwrap().environment.unwrap().variables;
    assert!(sent.iter().any(|variable| variable.name == "EKIDEN_PORT0"));
}

#[test]
fn host_networking_names_ports_by_their_definition() {
    let posted = json!({"id": "/a", "cmd": "sleep 1", "container": {"docker": {"image": "busybox"}},
        "networks": [{"mode": "host"}],
        "portDefinitions": [{"port": 10000, "name": "default", "protocol": "tcp"}]});
    let launch = launch(posted, &[31_007]);
    let variables = variables_of(&launch);
    for name in ["PORT", "PORT0", "PORTS", "PORT_10000", "PORT_DEFAULT"] {
        assert_eq!(variables.get(name).map(String::as_str), Some("31007"), "{name}");
    }
    let json = serde_json::to_value(task_info(&launch).unwrap()).unwrap();
    assert_eq!(json["container"]["docker"]["network"], "HOST");
    assert_eq!(json["command"]["value"], "sleep 1");
    assert_eq!(json["command"]["shell"], true);
}

#[test]
fn a_task_in_a_named_network_uses_both_host_and_container_ports() {
    let posted = json!({"id": "/a", "networks": [{"name": "blue", "labels": {"k": "v"}}],
        "container": {"docker": {"image": "busybox", "privileged": true,
                "parameters": [{"key": "hostname", "value": "web"}]},
            "volumes": [{"containerPath": "/a", "hostPath": "b", "mode": "RO"}],
            "portMappings": [{"containerPort": 80, "name": "http"},
                {"containerPort": 81, "hostPort": 0}, {"containerPort": 0}]}});
    let launch = launch(posted, &[0, 31_500, 0]);
    let variables = variables_of(&launch);
    let own = variables["PORT2"].parse::<u16>().unwrap();
    assert!(own >= 1_025);
    let own = own.to_string();
    let ports: Vec<(&str, &str)> = variables
        .iter()
        .filter(|(name, _)| name.starts_with("PORT"))
        .map(|(name, value)| (name.as_str(), value.as_str()))
        .collect();
    let (all, own_name) = (format!("80,31500,{own}"), format!("PORT_{own}"));
    let mut expected = [
        ("PORT", "80"),
        ("PORT0", "80"),
        ("PORT1", "31500"),
        ("PORT2", own.as_str()),
        ("PORTS", all.as_str()),
        ("PORT_80", "80"),
        ("PORT_81", "31500"),
        ("PORT_HTTP", "80"),
        (own_name.as_str(), own.as_str()),
    ];
    expected.sort_unstable();
    assert_eq!(ports, expected);
    let json = serde_json::to_value(task_info(&launch).unwrap()).unwrap();
    let container = &json["container"];
    assert_eq!(container["docker"]["network"], "USER");
    assert_eq!(container["network_infos"][0]["name"], "blue");
    assert_eq!(container["network_infos"][0]["labels"]["labels"][0]["key"], "k");
    assert_eq!(
        container["docker"]["port_mappings"],
        json!([{"host_port": 31500, "container_port": 81, "protocol": "tcp"}])
    );
    assert_eq!(container["docker"]["privileged"], true);
    assert_eq!(container["docker"]["parameters"][0], json!({"key": "hostname", "value": "web"}));
    assert_eq!(container["volumes"][0]["mode"], "RO");
    assert_eq!(container["volumes"][0]["host_path"], "b");
    let discovered = json["discovery"]["ports"]["ports"].as_array().unwrap().clone();
    let numbers: Vec<_> = discovered.iter().map(|port| port["number"].to_string()).collect();
    assert_eq!(numbers, ["80", "31500", own.as_str()]);
    let scope = |index: usize| {
        let labels = discovered[index]["labels"]["labels"].as_array().unwrap();
        labels.iter().find(|label| label["key"] == "network-scope").unwrap()["value"].clone()
    };
    assert_eq!([scope(0), scope(1)], ["container", "host"]);
    let ranges = json["resources"].as_array().unwrap().iter().find(|it| it["name"] == "ports");
    assert_eq!(ranges.unwrap()["ranges"]["range"], json!([{"begin": 31500, "end": 31500}]));
}

/// The ports in the discovery info of the task.
fn discovered(posted: Value, ports: &[u16]) -> Value {
    let info = task_info(&launch(posted, ports)).unwrap();
    serde_json::to_value(info.discovery.unwrap().ports.unwrap()).unwrap()["ports"].clone()
}

/// A port in the discovery info of a task, with its labels in order.
fn port(number: u16, name: Option<&str>, protocol: &str, labels: &[(&str, &str)]) -> Value {
    let labels: Vec<Value> =
        labels.iter().map(|(key, value)| json!({"key": key, "value": value})).collect();
    let mut port = json!({"number": number, "protocol": protocol, "labels": {"labels": labels}});
    if let Some(name) = name {
        port["name"] = name.into();
    }
    port
}

#[test]
fn discovery_info_lists_the_labels_and_network_scope_of_each_port() {
    let mappings = json!([
        {"containerPort": 80, "name": "http", "labels": {"VIP_0": "/web:80", "zone": "a"}},
        {"containerPort": 53, "hostPort": 0, "protocol": "udp,tcp", "labels": {"a": "b"}},
        {"containerPort": 81},
    ]);
    let app = |network: Value| {
        json!({"id": "/a", "networks": [network],
            "container": {"docker": {"image": "busybox"}, "portMappings": mappings}})
    };
    let host = ("network-scope", "host");
    let [network, scope] = [("network-name", "blue"), ("network-scope", "container")];
    assert_eq!(
        discovered(app(json!({"name": "blue"})), &[0, 31_500, 0]),
        json!([
            port(80, Some("http"), "tcp", &[("VIP_0", "/web:80"), network, scope, ("zone", "a")]),
            port(31_500, None, "udp", &[("a", "b"), host]),
            port(31_500, None, "tcp", &[("a", "b"), host]),
            port(81, None, "tcp", &[network, scope]),
        ])
    );
    assert_eq!(
        discovered(app(json!({"mode": "container/bridge"})), &[31_001, 31_500, 31_002]),
        json!([
            port(31_001, Some("http"), "tcp", &[("VIP_0", "/web:80"), host, ("zone", "a")]),
            port(31_500, None, "udp", &[("a", "b"), host]),
            port(31_500, None, "tcp", &[("a", "b"), host]),
            port(31_002, None, "tcp", &[host]),
        ])
    );
    let definitions = json!({"id": "/a", "cmd": "sleep 1", "portDefinitions": [
        {"port": 0, "name": "x", "protocol": "udp", "labels": {"a": "b"}}, {"port": 0}]});
    assert_eq!(
        discovered(definitions, &[31_001, 31_002]),
        json!([
            port(31_001, Some("x"), "udp", &[("a", "b"), host]),
            port(31_002, None, "tcp", &[host]),
        ])
    );
}

#[test]
fn a_port_mapped_for_tcp_and_udp_is_published_and_listed_for_both() {
    let posted = json!({"id": "/a", "networks": [{"mode": "container/bridge"}],
        "container": {"docker": {"image": "busybox"}, "portMappings": [
            {"containerPort": 53, "hostPort": 31_053, "protocol": "tcp"},
            {"containerPort": 53, "hostPort": 31_053, "protocol": "udp"}]}});
    let info = task_info(&launch(posted.clone(), &[31_053, 31_053])).unwrap();
    let json = serde_json::to_value(&info).unwrap();
    assert_eq!(
        json["container"]["docker"]["port_mappings"],
        json!([{"host_port": 31053, "container_port": 53, "protocol": "tcp"},
            {"host_port": 31053, "container_port": 53, "protocol": "udp"}])
    );
    let ranges = json["resources"].as_array().unwrap().iter().find(|it| it["name"] == "ports");
    assert_eq!(ranges.unwrap()["ranges"]["range"], json!([{"begin": 31053, "end": 31053}]));
    let host = ("network-scope", "host");
    assert_eq!(
        discovered(posted, &[31_053, 31_053]),
        json!([port(31_053, None, "tcp", &[host]), port(31_053, None, "udp", &[host])])
    );
}

#[test]
fn labels_become_variables_unless_they_are_too_long() {
    let posted = json!({"id": "/a", "container": {"docker": {"image": "busybox"}}, "labels": {
        "a.b": "1", "a-b": "2", "x".repeat(492): "fits", "y".repeat(493): "too long",
        "long": "v".repeat(512), "fits": "v".repeat(511)}});
    let launch = launch(posted, &[31_000]);
    let variables = variables_of(&launch);
    let names = &variables["MARATHON_APP_LABELS"];
    assert_eq!(*names, format!("A_B FITS {}", "X".repeat(492)));
    assert_eq!(variables["MARATHON_APP_LABEL_A_B"], "1");
    assert!(!variables.contains_key("MARATHON_APP_LABEL_LONG"));
}

#[test]
fn a_task_without_ports_gets_no_port_variables() {
    let posted = json!({"id": "/a", "args": ["-x"], "networks": [{"mode": "container/bridge"}],
        "container": {"docker": {"image": "busybox"}, "portMappings": []}});
    let launch = launch(posted, &[]);
    let variables = variables_of(&launch);
    assert!(!variables.keys().any(|name| name.starts_with("PORT")));
    let json = serde_json::to_value(task_info(&launch).unwrap()).unwrap();
    assert_eq!(json["command"]["arguments"], json!(["-x"]));
}

#[test]
fn limits_go_to_mesos_and_unlimited_is_infinite() {
    let mut posted = nginx();
    assert!(task_info(&launch(posted.clone(), &[31_030, 31_500])).unwrap().limits.is_empty());
    posted["resourceLimits"] = json!({"cpus": 1.5, "mem": "unlimited"});
    let limits = task_info(&launch(posted, &[31_030, 31_500])).unwrap().limits;
    let numbers: Vec<_> = limits.iter().map(|(name, limit)| (name.as_str(), limit.value)).collect();
    assert_eq!(numbers, [("cpus", 1.5), ("mem", f64::INFINITY)]);
}

#[test]
fn bridge_network_labels_appear_in_the_task_info() {
    let mut posted = nginx();
    let infos = |posted: &Value| {
        task_info(&launch(posted.clone(), &[31_030, 31_500]))
            .unwrap()
            .container
            .unwrap()
            .network_infos
    };
    assert_eq!(infos(&posted), []);
    let container = posted["container"]["docker"].as_object_mut().unwrap();
    let mappings =
        [container.remove("portMappings").unwrap(), container.remove("network").unwrap()];
    posted["container"]["portMappings"] = mappings[0].clone();
    posted["networks"] = json!([{"mode": "container/bridge", "labels": {"a": "b"}}]);
    let found = infos(&posted);
    assert_eq!((found.len(), &found[0].name), (1, &None));
    assert_eq!(found[0].labels.as_ref().unwrap().labels[0].key, "a");
}

#[test]
fn a_custom_executor_gets_the_command_the_container_and_its_own_resources() {
    let mut app = nginx();
    app["cmd"] = json!("--port $PORT0");
    app["healthChecks"] = json!([{"protocol": "MESOS_HTTP"}]);
    app["secrets"] = json!({"db": {"source": "/web/db"}});
    app["env"]["DB"] = json!({"secret": "db"});
    let plain = task_info(&launch(app.clone(), &[31030, 31031])).unwrap();
    app["executor"] = json!("/opt/run");
    app["executorResources"] = json!({"cpus": 0.3});
    let info = task_info(&launch(app, &[31030, 31031])).unwrap();

    let executor = info.executor.clone().unwrap();
    assert_eq!(executor.executor_id.value, format!("marathon-{}", info.task_id.value));
    assert_eq!(
        json!(executor.labels),
        json!({"labels": [{"key": "ekiden.enforce-kills", "value": "true"}]})
    );
    let own = model::v1::resources_from_v1(&executor.resources).unwrap();
    assert_eq!(own, Resources::parse("cpus:0.3;mem:32;disk:10").unwrap());
    let line = "[ -x '/opt/run' ] || chmod ug+rx '/opt/run' && exec '/opt/run' --port $PORT0";
    let command =
        v1::CommandInfo { value: Some(line.to_owned()), ..plain.command.clone().unwrap() };
    assert_eq!((executor.command, executor.container), (Some(command), plain.container.clone()));
    let data: Value = serde_json::from_slice(info.data.as_ref().unwrap()).unwrap();
    assert_eq!((&data["id"], &data["env"]["DB"]), (&json!("/web/nginx"), &json!({"secret": "db"})));
    assert_eq!(
        v1::TaskInfo { executor: None, data: None, ..info },
        v1::TaskInfo { command: None, container: None, ..plain }
    );
}

#[test]
fn the_path_and_the_arguments_of_an_executor_stay_single_words() {
    let app = json!({"id": "/web/nginx", "executor": "it's", "args": ["a b", "$c"]});
    let executor = task_info(&launch(app, &[31030])).unwrap().executor.unwrap();
    assert_eq!(executor.resources, []);
    let command = executor.command.unwrap();
    assert!(command.value().ends_with(r"&& exec './it'\''s' 'a b' '$c'"), "{command:?}");
    assert_eq!((command.shell, command.arguments), (Some(true), Vec::new()));
}
