//! Checks that every flag behaves as its row in the flag table specifies, whichever source sets it.

use super::*;

/// Sample values for flags that have no default.
const SAMPLES: &[(&str, &str)] = &[
    ("access_control_allow_origin", "https://a.example"),
    ("acls", "{}"),
    ("backup_dir", "/srv/backups"),
    ("credential", "ann:password"),
    ("credentials", "ann:password"),
    ("credentials_file", "/nowhere"),
    ("http_credentials", "ann:password"),
    ("mesos_authentication_principal", "marathon"),
    ("mesos_authentication_secret", "password"),
    ("mesos_authentication_secret_file", "/nowhere"),
    ("advertise_ip", "192.0.2.1"),
    ("advertise_port", "5050"),
    ("agent_removal_rate_limit", "1/10mins"),
    ("allowed_hosts", "a.example"),
    ("attributes", "rack:a"),
    ("cluster", "demo"),
    ("cluster_secret_file", "/nowhere/secret"),
    ("config_root", "/nowhere"),
    ("container_logger_max_stderr_size", "10MB"),
    ("container_logger_max_stdout_size", "10MB"),
    ("default_container_dns", "{}"),
    ("default_network_name", "blue"),
    ("deprecated_features", marathon_core::OLD_APP_FORM),
    ("docker_config", "{}"),
    ("docker_log_max_size", "10MB"),
    ("domain", r#"{"fault_domain":{"region":{"name":"eu"},"zone":{"name":"a"}}}"#),
    ("env_vars_prefix", "EKIDEN_"),
    ("event_subscriber", "http_callback"),
    ("executor_environment_variables", "{}"),
    ("exit_after_durable_write", "7"),
    ("fetcher_cache_dir", "/nowhere"),
    ("frameworks_home", "/nowhere"),
    ("hostname", "master-1"),
    ("http_address", "127.0.0.1"),
    ("http_endpoints", "https://a.example/events"),
    ("https_address", "127.0.0.1"),
    ("ip", "127.0.0.1"),
    ("ip_discovery_command", "echo 127.0.0.1"),
    ("log_dir", "/nowhere"),
    ("logging_level", "error"),
    ("master", "zk://127.0.0.1:2181/mesos"),
    ("myid", "1"),
    ("client_port", "2182"),
    ("client_ip", "127.0.0.1"),
    ("node_dir", "/nowhere"),
    ("nvidia_gpu_devices", "0,2"),
    ("offer_timeout", "5mins"),
    ("open_to", "203.0.113.0/24"),
    ("quorum", "1"),
    ("resources", "cpus:4"),
    ("roles", "web,batch"),
    ("sandbox_group", "adm"),
    ("seccomp_config_dir", "/nowhere"),
    ("snapshot_environment", "/nowhere"),
    ("snapshot_repository", "/nowhere"),
    ("ssl_ca_dir", "/nowhere"),
    ("ssl_ca_file", "/nowhere"),
    ("ssl_cert_file", "/nowhere"),
    ("ssl_ciphers", "ECDHE-RSA-AES128-GCM-SHA256"),
    ("ssl_dir", "/nowhere"),
    ("ssl_enabled", "true"),
    ("ssl_fallback_cert_file", "/nowhere"),
    ("ssl_key_file", "/nowhere"),
    ("ssl_keystore_path", "/nowhere"),
    ("ssl_verify_server_cert", "true"),
    ("stall_durable_writes_for", "/nowhere"),
    ("webui_url", "http://master-1"),
    ("weights", "web=2"),
    ("zk", "zk://127.0.0.1:2181/mesos"),
];

/// Returns a test value for an unsupported flag. If Ekiden ignores the flag, this value causes a warning. If Ekiden
/// refuses the flag, this value causes an error.
fn unsupported_value(flag: &Flag) -> &'static str {
    match flag.default {
        Some("true") if flag.is_switch => "false",
        _ if flag.is_switch => "true",
        _ => "other",
    }
}

fn sample(flag: &Flag) -> &'static str {
    let known = SAMPLES.iter().find(|(name, _)| *name == flag.name).map(|(_, value)| *value);
    let default = flag.default.filter(|default| !default.is_empty());
    known.or(default).unwrap_or_else(|| panic!("`{}` needs a sample", flag.name))
}

/// Reads the configuration as `program` would at startup. On success, returns the effective values and the warnings. On
/// failure, returns the problems.
fn outcome(program: &Program, start: &Start) -> Result<(Vec<String>, Vec<String>), Vec<String>> {
    let problems = |stop| match stop {
        Stop::Problems(problems) => problems,
        Stop::Answer(text) => panic!("{text}"),
    };
    if program.name == AGENT.name {
        let read = agent(&start.sources()).map_err(problems)?;
        return Ok((read.effective_values, read.warnings));
    }
    if program.name == MARATHON.name {
        let read = marathon(&start.sources()).map_err(problems)?;
        return Ok((read.effective_values, read.warnings));
    }
    let read = master(&start.sources()).map_err(problems)?;
    Ok((read.effective_values, read.warnings))
}

/// Returns one `Start` for each way of setting the flag: command line, environment variable and file. Each `Start` is
/// paired with the text that identifies that setting in the log.
fn from_each_source(
    program: &Program,
    group: &Group,
    flag: &Flag,
    value: &str,
) -> Vec<(Start, String)> {
    let base = || match flag.name {
        "master" => Start::default(),
        _ if program.name != MASTER.name => Start::with(&["--master=127.0.0.1:5050"]),
        _ => Start::default(),
    };
    let shown = if flag.is_secret { "***" } else { value };
    let mut by_argument = base();
    by_argument.args.push(format!("--{}{}={value}", group.qualifier, flag.name));
    let variable = format!("{}{}", group.variables, flag.name.to_uppercase());
    let by_variable = base().variable(&variable, value);
    let mut all = vec![
        (by_argument, format!("`--{}{}={shown}`", group.qualifier, flag.name)),
        (by_variable, format!("`{variable}={shown}`")),
    ];
    // `config_root` says where the flag files are, so that flag cannot itself be set in a flag file.
    if flag.name != "config_root" {
        let by_file = base().file(&format!("{}/{}", group.folder, flag.name), value);
        all.push((by_file, format!("`{shown}` in ")));
    }
    all
}

fn for_each_flag(check: impl Fn(&Program, &Group, &Flag)) {
    for program in [&MASTER, &AGENT, &MARATHON] {
        for group in program.groups {
            group.flags().for_each(|flag| check(program, group, flag));
        }
    }
}

#[test]
fn supported_flags_take_effect_from_every_source() {
    for_each_flag(|program, group, flag| {
        if flag.state != State::Works {
            return;
        }
        for (start, label) in from_each_source(program, group, flag, sample(flag)) {
            let (effective_values, warnings) = outcome(program, &start)
                .unwrap_or_else(|problems| panic!("{label} does not start: {problems:?}"));
            assert!(
                effective_values.iter().any(|line| line.contains(&label)),
                "{label}: {effective_values:#?}"
            );
            assert!(warnings.is_empty(), "{label}: {warnings:?}");
        }
    });
}

#[test]
fn ignored_flags_cause_one_warning_that_gives_the_reason() {
    for_each_flag(|program, group, flag| {
        if flag.state != State::Ignored {
            return;
        }
        for (start, label) in from_each_source(program, group, flag, unsupported_value(flag)) {
            let (_, warnings) = outcome(program, &start)
                .unwrap_or_else(|problems| panic!("{label} does not start: {problems:?}"));
            assert_eq!(warnings.len(), 1, "{label}: {warnings:?}");
            assert!(warnings[0].starts_with(&label), "{label}: {warnings:?}");
            let reason = format!(" has no effect: {}", flag.sentence());
            assert!(warnings[0].ends_with(&reason), "{label}: {warnings:?}");
        }
    });
}

#[test]
fn refused_flags_prevent_startup_and_give_the_reason() {
    for_each_flag(|program, group, flag| {
        if flag.state != State::Refused {
            return;
        }
        for (start, label) in from_each_source(program, group, flag, unsupported_value(flag)) {
            let problems = outcome(program, &start).expect_err(&label);
            assert_eq!(problems.len(), 1, "{label}: {problems:?}");
            assert!(problems[0].starts_with(&label), "{label}: {problems:?}");
            let reason = format!(" cannot be honoured: {}", flag.sentence());
            assert!(problems[0].ends_with(&reason), "{label}: {problems:?}");
        }
    });
}

#[test]
fn unsupported_flags_accept_the_value_that_matches_actual_behaviour() {
    for_each_flag(|program, group, flag| {
        let Some(default) = flag.default.filter(|_| flag.state != State::Works) else { return };
        for (start, label) in from_each_source(program, group, flag, default) {
            let (_, warnings) = outcome(program, &start)
                .unwrap_or_else(|problems| panic!("{label} does not start: {problems:?}"));
            assert!(warnings.is_empty(), "{label}: {warnings:?}");
        }
    });
}
