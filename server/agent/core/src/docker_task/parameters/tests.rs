//! Tests every `docker run` option by checking either its effect or its rejection message.

use super::*;
use crate::docker_task::tests::{context, docker};
use crate::fixtures::nginx_task;

fn with(parameters: &[(&str, &str)]) -> Result<ContainerSpec, Unrunnable> {
    let mut task = nginx_task("nginx.1", 31_782);
    let parameter = |(key, value): &(&str, &str)| Parameter {
        key: (*key).to_owned(),
        value: (*value).to_owned(),
    };
    docker(&mut task).parameters = parameters.iter().map(parameter).collect();
    crate::docker_task::container_spec(&task, context())
}

fn refused(key: &str, value: &str) -> String {
    with(&[(key, value)]).expect_err(key).to_string()
}

/// All options of `docker run` in version 28.2, including hidden ones.
const DOCKER_RUN_OPTIONS: &str = "add-host annotation attach blkio-weight blkio-weight-device cap-add \
    cap-drop cgroup-parent cgroupns cidfile cpu-count cpu-percent cpu-period cpu-quota cpu-rt-period cpu-rt-runtime cpu-shares cpus \
    cpuset-cpus cpuset-mems detach detach-keys device device-cgroup-rule device-read-bps device-read-iops device-write-bps \
    device-write-iops disable-content-trust dns dns-opt dns-option dns-search domainname entrypoint env env-file expose gpus \
    group-add health-cmd health-interval health-retries health-start-interval health-start-period health-timeout hostname init \
    interactive io-maxbandwidth io-maxiops ip ip6 ipc isolation kernel-memory label label-file link link-local-ip log-driver log-opt \
    mac-address memory memory-reservation memory-swap memory-swappiness mount name net net-alias network network-alias \
    no-healthcheck oom-kill-disable oom-score-adj pid pids-limit platform privileged publish publish-all pull quiet read-only \
    restart rm runtime security-opt shm-size sig-proxy stop-signal stop-timeout storage-opt sysctl tmpfs tty ulimit use-api-socket \
    user userns uts volume volume-driver volumes-from workdir";

#[test]
fn every_docker_run_option_is_in_exactly_one_list() {
    let partly_supported = PARTLY_SUPPORTED.iter().map(|(key, ..)| *key);
    let refused = REFUSED.iter().map(|(key, _)| *key);
    let supported = SUPPORTED.iter().copied();
    let mut listed: Vec<&str> =
        supported.chain(IGNORED).chain(partly_supported).chain(refused).collect();
    listed.sort_unstable();
    assert_eq!(listed, DOCKER_RUN_OPTIONS.split_whitespace().collect::<Vec<_>>());
    for key in SUPPORTED {
        // The empty value may be refused as invalid, but the option itself must not be refused as unknown.
        let refusal = with(&[(key, "")]).err().map(|refusal| refusal.to_string());
        let is_unknown = refusal.as_ref().is_some_and(|text| text.contains("unknown flag"));
        assert!(!is_unknown, "--{key} is listed but not applied");
    }
}

#[test]
fn ignored_and_partly_supported_options_do_not_change_the_spec() {
    let plain = with(&[]).unwrap();
    for key in IGNORED {
        assert_eq!(with(&[(key, "true")]).unwrap(), plain, "--{key}");
    }
    for (key, accepted, reason) in PARTLY_SUPPORTED {
        for value in accepted {
            assert_eq!(with(&[(key, value)]).unwrap(), plain, "--{key}={value}");
        }
        assert!(refused(key, "other").contains(reason), "--{key}");
    }
}

#[test]
fn relative_paths_are_resolved_against_the_sandbox() {
    let spec = with(&[
        ("env-file", "app.env"),
        ("env-file", "/etc/app.env"),
        ("label-file", "./labels"),
        ("security-opt", "seccomp=profile.json"),
        ("security-opt", "seccomp=unconfined"),
        ("volume", "./conf:/etc/app:ro"),
        ("publish", "127.0.0.9:8080:80"),
    ])
    .unwrap();
    let options = &spec.options;
    assert_eq!(options.environment_files, ["/var/lib/sandbox/app.env", "/etc/app.env"]);
    assert_eq!(options.label_files, ["/var/lib/sandbox/labels"]);
    let profiles = ["seccomp=/var/lib/sandbox/profile.json", "seccomp=unconfined"];
    assert_eq!(options.security_options, profiles);
    assert_eq!(options.binds, ["/var/lib/sandbox/conf:/etc/app:ro"]);
    let ports: Vec<u16> = spec.ports.iter().map(|port| port.host_port).collect();
    assert_eq!(ports, [8_080, 31_782], "the task's own port mappings are kept");
}

#[test]
fn options_are_translated_for_the_engines_api() {
    let spec = with(&[
        ("user", "nobody:nogroup"),
        ("env", "A=1=2"),
        ("volume", "/srv:/data:ro"),
        ("volume", "cache:/cache"),
        ("volume", "/scratch"),
        ("ulimit", "nofile=1024:2048"),
        ("ulimit", "core=-1"),
        ("device", "/dev/fuse"),
        ("device", "/dev/a:/dev/b:r"),
        ("shm-size", "64m"),
        ("memory-swap", "-1"),
        ("memory", "1.5g"),
        ("cpus", "1.5"),
        ("sysctl", "net.core.somaxconn=512"),
        ("tmpfs", "/run:size=1m"),
        ("init", "true"),
        ("entrypoint", "/bin/x"),
        ("expose", "53/udp"),
        ("hostname", "web"),
    ])
    .unwrap();
    let options = &spec.options;
    assert_eq!(options.user.as_deref(), Some("nobody:nogroup"));
    assert_eq!(spec.environment.last().unwrap(), &("A".to_owned(), "1=2".to_owned()));
    assert_eq!(options.binds, ["/srv:/data:ro", "cache:/cache"]);
    assert_eq!(options.anonymous_volumes, ["/scratch"]);
    let limits: Vec<_> = options.ulimits.iter().map(|limit| (limit.soft, limit.hard)).collect();
    assert_eq!(limits, [(1_024, 2_048), (-1, -1)]);
    assert_eq!(options.devices[0].container_path, "/dev/fuse");
    assert_eq!(options.devices[1].permissions, "r");
    assert_eq!(options.shm_bytes, Some(64 << 20));
    assert_eq!(options.memory_swap_bytes, Some(-1));
    assert_eq!(spec.memory_bytes, 3 << 29);
    assert_eq!(options.nano_cpus, Some(1_500_000_000));
    assert_eq!(options.sysctls["net.core.somaxconn"], "512");
    assert_eq!(options.tmpfs["/run"], "size=1m");
    assert_eq!(options.has_init, Some(true));
    assert_eq!(spec.entrypoint, Some(vec!["/bin/x".to_owned()]));
    assert_eq!(options.exposed_ports, ["53/udp"]);
    assert_eq!(spec.hostname.as_deref(), Some("web"));
}

#[test]
fn the_first_network_wins_and_port_mappings_exclude_host_and_none() {
    let spec = with(&[("network", "blue"), ("net", "green"), ("net-alias", "web")]).unwrap();
    assert_eq!(spec.network, Network::Named("blue".to_owned()));
    assert_eq!(spec.options.network_aliases, ["web"]);
    assert_eq!(spec.ports.len(), 1);
    let text = "Port mappings are only supported for bridge and user-defined networks";
    assert!(refused("net", "host").ends_with(text));
    assert!(refused("net", "none").ends_with(text));
}

#[test]
fn errors_name_the_option_and_its_value() {
    for (key, value, reason) in [
        ("volumes", "/a", "unknown flag: --volumes"),
        ("v", "/a", "unknown flag: --v"),
        ("env", "=A", "invalid argument \"=A\" for \"--env\" flag: expected NAME=VALUE"),
        ("init", "", "invalid argument \"\" for \"--init\" flag: expected true or false"),
        ("volume", "relative", "the path must be absolute"),
        ("volume", "~/a:/b", "the source must be a path or the name of a volume"),
        ("mount", "type=bind,target=/a", "a bind mount needs a source"),
        ("publish", "http", "expected [[ADDRESS:]PORT:]PORT[/PROTOCOL]"),
        ("health-interval", "5", "expected a duration such as 1m30s"),
        ("device-read-bps", "sda:1m", "expected /dev/DEVICE:NUMBER"),
        ("restart", "sometimes", "unknown restart policy"),
        ("pull", "now", "expected always, missing or never"),
        ("ulimit", "files=1", "unknown limit"),
        ("ulimit", "nofile", "expected NAME=SOFT[:HARD]"),
        ("ulimit", "nofile=3:2", "the soft limit exceeds the hard limit"),
        ("shm-size", "many", "expected a size such as 512m"),
        ("cpu-shares", "1.5", "expected a whole number"),
        ("cpus", "-1", "expected a number of CPUs"),
        ("device", "sda", "the path must be absolute"),
        ("sysctl", "a", "expected NAME=VALUE"),
        ("add-host", "db", "expected NAME:ADDRESS"),
        ("expose", "0", "expected PORT[-PORT][/PROTOCOL]"),
        ("tmpfs", "run", "the path must be absolute"),
        ("network", "", "expected the name of a network"),
    ] {
        let text = refused(key, value);
        assert!(text.starts_with("Failed to create docker run options: "), "{text}");
        assert!(text.contains(reason), "{key}={value}: {text}");
    }
}

#[test]
fn disallowed_options_are_refused_with_the_reason() {
    for (key, reason) in REFUSED {
        let text = refused(key, "1");
        assert_eq!(text, format!("parameter `{key}` of a Docker task is not allowed: {reason}"));
    }
}
