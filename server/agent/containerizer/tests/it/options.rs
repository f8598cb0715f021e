//! Tests every option of a Docker task by inspecting the container that the engine creates for it.
#![expect(clippy::unwrap_used, reason = "a test cannot continue if the engine does not answer")]

use std::collections::BTreeSet;
use std::time::Duration;

use agent_core::container::ContainerSpec;
use agent_core::docker_task::{self, LaunchContext};
use containerizer::Containerizer;
use proto::mesos::v1::TaskInfo;
use serde_json::{Value, json};

use crate::engine::{Fixture, LABEL, docker};
use crate::mock_engine::{MockEngine, TIMEOUT, json as json_answer};

/// Builds the container specification for a task that has this `container` and `command`.
fn spec(fixture: &Fixture, name: &str, container: Value, command: &Value) -> ContainerSpec {
    let mut container = container;
    container["docker"]["image"] = json!(fixture.image);
    container["type"] = json!("DOCKER");
    let task: TaskInfo = serde_json::from_value(json!({
        "name": name, "task_id": {"value": name}, "agent_id": {"value": "S0"},
        "command": command, "container": container,
        "resources": [
            {"name": "cpus", "type": "SCALAR", "scalar": {"value": 0.5}},
            {"name": "mem", "type": "SCALAR", "scalar": {"value": 64.0}},
            {"name": "ports", "type": "RANGES", "ranges": {"range": [{"begin": 31900, "end": 31999}]}},
        ],
    }))
    .unwrap();
    let labels = [(LABEL, fixture.id.as_str())];
    let name = format!("mesos-{}.{name}", fixture.id);
    let sandbox = fixture.sandbox.path().display().to_string();
    let context = LaunchContext {
        container_name: &name,
        address: "127.0.0.77",
        sandbox: &sandbox,
        sandbox_mount: "/mnt/mesos/sandbox",
        labels: &labels,
        limits_cpu: true,
        dns: &[],
    };
    docker_task::container_spec(&task, context).unwrap()
}

/// Creates the container and returns the engine's description of it.
async fn create_and_inspect(fixture: &Fixture, spec: &ContainerSpec) -> Value {
    fixture.docker.create(spec).await.unwrap();
    inspected(spec)
}

fn inspected(spec: &ContainerSpec) -> Value {
    let all: Value = serde_json::from_str(&docker(&["inspect", &spec.name])).unwrap();
    all[0].clone()
}

/// Each entry holds an option's name, the value to give it, the affected field in the engine's inspect output, and the
/// value expected in that field. If the field is a list, it must contain the expected value.
fn options() -> Vec<(&'static str, &'static str, &'static str, Value)> {
    vec![
        ("add-host", "db:10.0.0.9", "/HostConfig/ExtraHosts", json!(["db:10.0.0.9"])),
        ("cgroup-parent", "/ekiden-test", "/HostConfig/CgroupParent", json!("/ekiden-test")),
        ("cgroupns", "host", "/HostConfig/CgroupnsMode", json!("host")),
        ("cap-add", "NET_ADMIN", "/HostConfig/CapAdd", json!(["NET_ADMIN"])),
        ("cap-drop", "ALL", "/HostConfig/CapDrop", json!(["ALL"])),
        ("cpu-shares", "77", "/HostConfig/CpuShares", json!(77)),
        ("cpu-period", "50000", "/HostConfig/CpuPeriod", json!(50_000)),
        ("cpu-quota", "25000", "/HostConfig/CpuQuota", json!(25_000)),
        ("cpus", "1.5", "/HostConfig/NanoCpus", json!(1_500_000_000)),
        ("cpuset-cpus", "0", "/HostConfig/CpusetCpus", json!("0")),
        ("cpuset-mems", "0", "/HostConfig/CpusetMems", json!("0")),
        (
            "device",
            "/dev/null:/dev/nothing:r",
            "/HostConfig/Devices",
            json!([
            {"PathOnHost": "/dev/null", "PathInContainer": "/dev/nothing", "CgroupPermissions": "r"}]),
        ),
        ("device-cgroup-rule", "c 1:3 r", "/HostConfig/DeviceCgroupRules", json!(["c 1:3 r"])),
        ("dns", "10.0.0.53", "/HostConfig/Dns", json!(["10.0.0.53"])),
        ("dns-opt", "ndots:2", "/HostConfig/DnsOptions", json!(["ndots:2"])),
        ("dns-option", "ndots:3", "/HostConfig/DnsOptions", json!(["ndots:3"])),
        ("dns-search", "example.org", "/HostConfig/DnsSearch", json!(["example.org"])),
        ("domainname", "example.org", "/Config/Domainname", json!("example.org")),
        ("env", "A=by parameter", "/Config/Env", json!("A=by parameter")),
        ("env-file", "variables", "/Config/Env", json!("B=by file")),
        ("entrypoint", "/bin/cat", "/Config/Entrypoint", json!(["/bin/cat"])),
        ("expose", "53/udp", "/Config/ExposedPorts", json!({"53/udp": {}})),
        ("gpus", "2", "/HostConfig/DeviceRequests/0/Count", json!(2)),
        ("gpus", "all", "/HostConfig/DeviceRequests/0/Capabilities", json!([["gpu"]])),
        ("group-add", "audio", "/HostConfig/GroupAdd", json!(["audio"])),
        ("health-cmd", "true", "/Config/Healthcheck/Test", json!(["CMD-SHELL", "true"])),
        ("health-interval", "5s", "/Config/Healthcheck/Interval", json!(5_000_000_000_i64)),
        ("health-retries", "4", "/Config/Healthcheck/Retries", json!(4)),
        ("health-start-period", "1m", "/Config/Healthcheck/StartPeriod", json!(60_000_000_000_i64)),
        ("health-timeout", "500ms", "/Config/Healthcheck/Timeout", json!(500_000_000)),
        ("hostname", "web", "/Config/Hostname", json!("web")),
        ("interactive", "true", "/Config/OpenStdin", json!(true)),
        ("init", "true", "/HostConfig/Init", json!(true)),
        ("ipc", "host", "/HostConfig/IpcMode", json!("host")),
        ("label", "team=blue", "/Config/Labels/team", json!("blue")),
        ("label-file", "labels", "/Config/Labels/by", json!("file")),
        ("log-driver", "local", "/HostConfig/LogConfig/Type", json!("local")),
        ("log-opt", "labels=team", "/HostConfig/LogConfig/Config/labels", json!("team")),
        ("memory", "48m", "/HostConfig/Memory", json!(48 << 20)),
        ("memory-reservation", "40m", "/HostConfig/MemoryReservation", json!(40 << 20)),
        ("memory-swap", "96m", "/HostConfig/MemorySwap", json!(96 << 20)),
        ("memory-swappiness", "10", "/HostConfig/MemorySwappiness", json!(10)),
        (
            "mount",
            "type=tmpfs,target=/run,tmpfs-size=1m",
            "/HostConfig/Mounts",
            json!({"Type": "tmpfs", "Target": "/run", "TmpfsOptions": {"SizeBytes": 1 << 20}}),
        ),
        ("no-healthcheck", "true", "/Config/Healthcheck/Test", json!(["NONE"])),
        ("net", "none", "/HostConfig/NetworkMode", json!("none")),
        ("network", "bridge", "/HostConfig/NetworkMode", json!("bridge")),
        ("oom-kill-disable", "true", "/HostConfig/OomKillDisable", json!(true)),
        ("oom-score-adj", "100", "/HostConfig/OomScoreAdj", json!(100)),
        ("pid", "host", "/HostConfig/PidMode", json!("host")),
        ("pids-limit", "50", "/HostConfig/PidsLimit", json!(50)),
        ("privileged", "true", "/HostConfig/Privileged", json!(true)),
        (
            "publish",
            "127.0.0.77:31910:80",
            "/HostConfig/PortBindings/80~1tcp",
            json!([{"HostIp": "127.0.0.77", "HostPort": "31910"}]),
        ),
        ("publish-all", "true", "/HostConfig/PublishAllPorts", json!(true)),
        ("read-only", "true", "/HostConfig/ReadonlyRootfs", json!(true)),
        ("runtime", "runc", "/HostConfig/Runtime", json!("runc")),
        (
            "security-opt",
            "no-new-privileges",
            "/HostConfig/SecurityOpt",
            json!(["no-new-privileges"]),
        ),
        ("shm-size", "16m", "/HostConfig/ShmSize", json!(16 << 20)),
        ("stop-signal", "SIGQUIT", "/Config/StopSignal", json!("SIGQUIT")),
        ("stop-timeout", "7", "/Config/StopTimeout", json!(7)),
        (
            "sysctl",
            "net.core.somaxconn=99",
            "/HostConfig/Sysctls",
            json!({"net.core.somaxconn": "99"}),
        ),
        ("tmpfs", "/run:size=1m", "/HostConfig/Tmpfs", json!({"/run": "size=1m"})),
        ("tty", "true", "/Config/Tty", json!(true)),
        (
            "ulimit",
            "nofile=100:200",
            "/HostConfig/Ulimits",
            json!([{"Name": "nofile", "Soft": 100, "Hard": 200}]),
        ),
        ("user", "65534:65534", "/Config/User", json!("65534:65534")),
        ("userns", "host", "/HostConfig/UsernsMode", json!("host")),
        ("uts", "host", "/HostConfig/UTSMode", json!("host")),
        ("volume", "/etc:/host:ro", "/HostConfig/Binds", json!(["/etc:/host:ro"])),
        ("volume", "/scratch", "/Config/Volumes", json!({"/scratch": {}})),
        ("volume-driver", "local", "/HostConfig/VolumeDriver", json!("local")),
        ("workdir", "/tmp", "/Config/WorkingDir", json!("/tmp")),
    ]
}

/// Options for joining a named network.
const NETWORK_OPTIONS: [(&str, &str); 6] = [
    ("mac-address", "02:42:0a:d5:4d:07"),
    ("link-local-ip", "169.254.77.7"),
    ("net-alias", "shop"),
    ("network-alias", "web"),
    ("ip", "10.213.77.7"),
    ("ip6", "fd00:e:77::7"),
];

/// Options that refer to another container.
const CONTAINER_REF_OPTIONS: [&str; 2] = ["link", "volumes-from"];

/// Options that some kernels and storage drivers do not support. Each entry includes a word that the error message must
/// contain if the option is unsupported.
const HOST_DEPENDENT_OPTIONS: [(&str, &str, &str, &str); 9] = [
    ("blkio-weight", "300", "/HostConfig/BlkioWeight", "blkio"),
    ("blkio-weight-device", "/dev/null:300", "/HostConfig/BlkioWeightDevice", "weight"),
    ("cpu-rt-period", "900000", "/HostConfig/CpuRealtimePeriod", "real-time"),
    ("cpu-rt-runtime", "1000", "/HostConfig/CpuRealtimeRuntime", "real-time"),
    ("device-read-bps", "/dev/null:1m", "/HostConfig/BlkioDeviceReadBps", "blkio"),
    ("device-read-iops", "/dev/null:99", "/HostConfig/BlkioDeviceReadIOps", "blkio"),
    ("device-write-bps", "/dev/null:1m", "/HostConfig/BlkioDeviceWriteBps", "blkio"),
    ("device-write-iops", "/dev/null:99", "/HostConfig/BlkioDeviceWriteIOps", "blkio"),
    ("storage-opt", "size=1G", "/HostConfig/StorageOpt", "storage-opt"),
];

/// Options that were introduced in engine versions 23.0 and 25.0.
const NEWER_ENGINE_OPTIONS: [(&str, &str); 2] =
    [("annotation", "team=blue"), ("health-start-interval", "1s")];

/// Options that are implemented by the agent rather than by Docker. They are covered by the agent's tests and by the
/// tests below.
const AGENT_OPTIONS: [&str; 4] = ["platform", "pull", "restart", "rm"];

#[test]
fn every_supported_option_is_covered_by_these_tests() {
    let mut covered: BTreeSet<&str> = options().into_iter().map(|(key, ..)| key).collect();
    covered.extend(NETWORK_OPTIONS.map(|(key, _)| key));
    covered.extend(CONTAINER_REF_OPTIONS);
    covered.extend(HOST_DEPENDENT_OPTIONS.map(|(key, ..)| key));
    covered.extend(NEWER_ENGINE_OPTIONS.map(|(key, _)| key));
    covered.extend(AGENT_OPTIONS);
    let supported: BTreeSet<&str> = docker_task::PARAMETERS.iter().copied().collect();
    assert_eq!(covered, supported);
}

#[tokio::test]
async fn options_that_name_another_container_reach_the_engine() {
    let fixture = Fixture::new();
    let other = fixture.shell("other", "sleep 1");
    fixture.docker.create(&other).await.unwrap();
    let link = format!("{}:db", other.name);
    let values = CONTAINER_REF_OPTIONS
        .map(|key| if key == "link" { link.as_str() } else { other.name.as_str() });
    let parameters: Vec<Value> = CONTAINER_REF_OPTIONS
        .iter()
        .zip(values)
        .map(|(key, value)| json!({"key": key, "value": value}))
        .collect();
    let container = json!({"docker": {"network": "BRIDGE", "parameters": parameters}});
    let spec = spec(&fixture, "linked", container, &json!({"value": "true"}));
    let description = create_and_inspect(&fixture, &spec).await;
    let linked = format!("/{}:/{}/db", other.name, spec.name);
    assert_eq!(description["HostConfig"]["Links"], json!([linked]));
    assert_eq!(description["HostConfig"]["VolumesFrom"], json!([other.name]));
}

#[tokio::test]
async fn host_dependent_options_behave_as_with_the_docker_cli() {
    let fixture = Fixture::new();
    for (key, value, pointer, word) in HOST_DEPENDENT_OPTIONS {
        let option = format!("--{key}={value}");
        let label = format!("{LABEL}={}", fixture.id);
        let name = format!("mesos-{}.client-{key}", fixture.id);
        docker(&["create", "--name", &name, "--label", &label, &option, &fixture.image, "/bin/sh"]);
        let by_client: Value = serde_json::from_str(&docker(&["inspect", &name])).unwrap();
        let parameters = json!([{"key": key, "value": value}]);
        let container = json!({"docker": {"network": "HOST", "parameters": parameters}});
        let spec = spec(&fixture, key, container, &json!({"value": "true"}));
        match (by_client.pointer(&format!("/0{pointer}")), fixture.docker.create(&spec).await) {
            (Some(by_client), Ok(_)) => {
                assert_eq!(inspected(&spec).pointer(pointer), Some(by_client), "{option}");
            }
            (None, Err(error)) => assert!(error.to_string().contains(word), "{option}: {error}"),
            (by_client, ours) => panic!("{option}: expected {by_client:?}, got {ours:?}"),
        }
    }
}

#[tokio::test]
async fn an_option_too_new_for_the_engine_is_refused_rather_than_ignored() {
    let versions = r#"{"ApiVersion":"1.41","MinAPIVersion":"1.12"}"#;
    let engine = MockEngine::with_versions(versions, |_, _| json_answer("200 OK", "{}"));
    let fixture = Fixture::new();
    for (key, value) in NEWER_ENGINE_OPTIONS {
        let parameters = json!([{"key": key, "value": value}]);
        let container = json!({"docker": {"network": "HOST", "parameters": parameters}});
        let spec = spec(&fixture, key, container, &json!({"value": "true"}));
        let message = engine.docker().create(&spec).await.unwrap_err().to_string();
        assert!(message.starts_with(&format!("--{key} needs version 1.4")), "{message}");
    }
}

#[tokio::test]
async fn an_image_of_another_platform_is_refused() {
    let fixture = Fixture::new();
    let parameters = json!([{"key": "platform", "value": "linux/s390x"}]);
    let container = json!({"docker": {"network": "HOST", "parameters": parameters}});
    let spec = spec(&fixture, "platform", container, &json!({"value": "true"}));
    let message = fixture.docker.create(&spec).await.unwrap_err().to_string();
    assert!(message.contains("platform"), "{message}");
}

#[tokio::test]
async fn an_overlong_variable_is_rejected_before_the_container_is_created() {
    let fixture = Fixture::new();
    let mut spec = fixture.shell("long", "true");
    spec.environment.push(("LONG".to_owned(), "x".repeat(200_000)));
    let message = fixture.docker.create(&spec).await.unwrap_err().to_string();
    assert!(message.starts_with("the environment variable `LONG` is too long"), "{message}");
    // The longest allowed variable works.
    spec.environment = vec![("LONG".to_owned(), "x".repeat(32 * 4_096 - "LONG=".len() - 1))];
    fixture.docker.create(&spec).await.unwrap();
    fixture.docker.start(&spec.name).await.unwrap();
    let exit = fixture.docker.wait(&spec.name).await;
    assert_eq!(exit, agent_core::container::Exit::Exited { status: 0, out_of_memory: false });
}

#[tokio::test]
async fn every_option_reaches_the_engine() {
    let fixture = Fixture::new();
    std::fs::write(fixture.sandbox.path().join("variables"), "B=by file\n").unwrap();
    std::fs::write(fixture.sandbox.path().join("labels"), "by=file\n").unwrap();
    let mut mismatches = Vec::new();
    for (index, (key, value, pointer, expected)) in options().into_iter().enumerate() {
        let docker = json!({"network": "HOST", "parameters": [{"key": key, "value": value}]});
        let command = json!({"shell": false, "arguments": ["sleep", "1"]});
        let spec = spec(&fixture, &format!("option-{index}"), json!({"docker": docker}), &command);
        let description = create_and_inspect(&fixture, &spec).await;
        let found = description.pointer(pointer).cloned().unwrap_or_default();
        let is_listed = found.as_array().is_some_and(|list| list.contains(&expected));
        if found != expected && !is_listed {
            mismatches.push(format!("--{key}={value}: {pointer} is {found}, not {expected}"));
        }
    }
    assert!(mismatches.is_empty(), "{}", mismatches.join("\n"));
}

#[tokio::test]
async fn task_fields_other_than_parameters_reach_the_engine() {
    let fixture = Fixture::new();
    let container = json!({
        "hostname": "web",
        "docker": {
            "network": "BRIDGE", "privileged": true,
            "port_mappings": [
                {"host_port": 31900, "container_port": 80, "protocol": "tcp"},
                {"host_port": 31901, "container_port": 53, "protocol": "UDP"},
                {"host_port": 31901, "container_port": 53, "protocol": "tcp"},
            ],
        },
        "volumes": [
            {"mode": "RO", "host_path": "/etc", "container_path": "/host/etc"},
            {"mode": "RW", "host_path": "made", "container_path": "/made"},
            {"mode": "RW", "host_path": "/tmp", "container_path": "inside"},
        ],
    });
    let command =
        json!({"value": "true", "environment": {"variables": [{"name": "A", "value": "1"}]}});
    let spec = spec(&fixture, "plain", container, &command);
    let description = create_and_inspect(&fixture, &spec).await;
    let sandbox = fixture.sandbox.path().display().to_string();
    let bound = |port: &str| json!([{"HostIp": "127.0.0.77", "HostPort": port}]);
    for (pointer, expected) in [
        ("/Config/Hostname", json!("web")),
        ("/Config/Entrypoint", json!(["/bin/sh"])),
        ("/Config/Cmd", json!(["-c", "true"])),
        ("/HostConfig/CpuShares", json!(512)),
        ("/HostConfig/CpuQuota", json!(50_000)),
        ("/HostConfig/Memory", json!(64 << 20)),
        ("/HostConfig/Privileged", json!(true)),
        ("/HostConfig/LogConfig/Type", json!("json-file")),
        ("/HostConfig/LogConfig/Config/max-size", json!("10m")),
        ("/HostConfig/PortBindings/80~1tcp", bound("31900")),
        ("/HostConfig/PortBindings/53~1udp", bound("31901")),
        ("/HostConfig/PortBindings/53~1tcp", bound("31901")),
        (
            "/HostConfig/Binds",
            json!([
                "/etc:/host/etc:ro",
                format!("{sandbox}/made:/made:rw"),
                "/tmp:/mnt/mesos/sandbox/inside:rw",
            ]),
        ),
        ("/HostConfig/Mounts/0/Source", json!(sandbox)),
        ("/HostConfig/Mounts/0/Target", json!("/mnt/mesos/sandbox")),
    ] {
        assert_eq!(description.pointer(pointer), Some(&expected), "{pointer}");
    }
    let environment = description["Config"]["Env"].as_array().unwrap();
    let name = format!("MESOS_CONTAINER_NAME={}", spec.name);
    for variable in ["A=1", "MESOS_SANDBOX=/mnt/mesos/sandbox", "MESOS_ALLOCATION_ROLE=*", &name] {
        assert!(environment.contains(&json!(variable)), "{variable}: {environment:?}");
    }
}

#[tokio::test]
async fn a_container_joins_a_network_by_its_name() {
    let fixture = Fixture::new();
    let network = format!("net-{}", fixture.id);
    let subnets = ["--ipv6", "--subnet", "10.213.77.0/24", "--subnet", "fd00:e:77::/64"];
    docker(&[&["network", "create"][..], &subnets, &[network.as_str()]].concat());
    let parameters = NETWORK_OPTIONS.map(|(key, value)| json!({"key": key, "value": value}));
    let container = json!({
        "network_infos": [{"name": network}],
        "docker": {
            "network": "USER",
            "port_mappings": [{"host_port": 31902, "container_port": 80}],
            "parameters": parameters,
        },
    });
    let spec = spec(&fixture, "named", container, &json!({"value": "sleep 60"}));
    let description = create_and_inspect(&fixture, &spec).await;
    fixture.docker.start(&spec.name).await.unwrap();
    let inspection = fixture.docker.inspect(&spec.name).await.unwrap();
    let running = inspected(&spec);
    docker(&["rm", "-f", &spec.name]);
    docker(&["network", "rm", &network]);
    assert_eq!(description["HostConfig"]["NetworkMode"], json!(network));
    assert_eq!(inspection.addresses, ["10.213.77.7", "fd00:e:77::7"]);
    let endpoint = &running["NetworkSettings"]["Networks"][&network];
    assert_eq!(endpoint["MacAddress"], "02:42:0a:d5:4d:07");
    assert_eq!(endpoint["IPAMConfig"]["LinkLocalIPs"], json!(["169.254.77.7"]));
    for alias in ["web", "shop"] {
        assert!(endpoint["Aliases"].as_array().unwrap().contains(&json!(alias)), "{endpoint}");
    }
    let bound = &running["NetworkSettings"]["Ports"]["80/tcp"];
    assert_eq!(*bound, json!([{"HostIp": "127.0.0.77", "HostPort": "31902"}]));
}

#[tokio::test]
async fn a_missing_host_folder_is_created() {
    let fixture = Fixture::new();
    let folder = fixture.sandbox.path().join("elsewhere/www");
    let container = json!({
        "docker": {"network": "NONE"},
        "volumes": [
            {"mode": "RW", "host_path": folder, "container_path": "/www"},
            {"mode": "RO", "host_path": "conf", "container_path": "/conf"},
        ],
    });
    let script =
        "echo written > /www/page; echo x > /conf/page && exit 1; test -d /mnt/mesos/sandbox/conf";
    let spec = spec(&fixture, "folders", container, &json!({"value": script}));
    fixture.docker.create(&spec).await.unwrap();
    fixture.docker.start(&spec.name).await.unwrap();
    let exit = fixture.docker.wait(&spec.name).await;
    assert_eq!(exit, agent_core::container::Exit::Exited { status: 0, out_of_memory: false });
    assert_eq!(std::fs::read_to_string(folder.join("page")).unwrap(), "written\n");
}

#[tokio::test]
async fn an_oom_kill_is_reported_in_the_exit() {
    let fixture = Fixture::new();
    // The engine watches for OOM kills only after it has finished starting the container. So the script waits for the
    // file `go` before it uses up its memory. Also, if the container exited at once, the engine might learn of the exit
    // before it learnt of the OOM kill. So the script uses up the memory in a subshell, and only that subshell is
    // killed. The script then waits for the file `end`, and exits with the subshell's status.
    let script = "cd /mnt/mesos/sandbox; until [ -e go ]; do sleep 0.05; done; \
        (x=0123456789; while true; do x=$x$x; done); status=$?; \
        until [ -e end ]; do sleep 0.05; done; exit $status";
    let mut spec = fixture.shell("greedy", script);
    spec.options.memory_swap_bytes = Some(spec.memory_bytes);
    fixture.docker.create(&spec).await.unwrap();
    fixture.docker.start(&spec.name).await.unwrap();
    std::fs::write(fixture.sandbox.path().join("go"), "").unwrap();
    let container = format!("--filter=container={}", spec.name);
    let oom_events =
        ["events", "--since=10m", "--until=0s", "--filter=event=oom", container.as_str()];
    let noticed = tokio::time::timeout(TIMEOUT, async {
        while docker(&oom_events).is_empty() {
            tokio::time::sleep(Duration::from_millis(100)).await;
        }
    });
    noticed.await.expect("the engine must notice the OOM kill");
    std::fs::write(fixture.sandbox.path().join("end"), "").unwrap();
    let exit = fixture.docker.wait(&spec.name).await;
    assert_eq!(exit, agent_core::container::Exit::Exited { status: 137, out_of_memory: true });
}
