//! Tests that security settings are never ignored. The tests in `table` already check that a flag behaves the same
//! wherever it is set.

use super::*;

const TLS: &str = "ssl_enabled ssl_support_downgrade ssl_cert_file ssl_key_file ssl_ca_file ssl_ca_dir ssl_verify_cert
    ssl_require_cert ssl_verify_ipadd ssl_verification_depth ssl_ciphers ssl_ecdh_curves ssl_hostname_validation_scheme
    ssl_enable_ssl_v3 ssl_enable_tls_v1_0 ssl_enable_tls_v1_1 ssl_enable_tls_v1_2 ssl_enable_tls_v1_3";
const MESOS: &str = "acls authenticate_http_readonly authenticate_http_readwrite firewall_rules hooks http_authenticators";
const MASTER_ONLY: &str = "authenticate_agents authenticate_frameworks authenticate_http_frameworks authenticators
    authorizers credentials http_framework_authenticators rate_limits roles root_submissions whitelist";
const AGENT_ONLY: &str = "allowed_devices authenticate_http_executors authenticatee authorizer bounding_capabilities
    credential default_container_info disallow_sharing_agent_ipc_namespace disallow_sharing_agent_pid_namespace
    effective_capabilities enforce_container_ports http_credentials jwt_secret_key seccomp_config_dir
    seccomp_profile_name secret_resolver switch_user";
const MARATHON_ONLY: &str = "access_control_allow_origin disable_http http_credentials http_max_concurrent_requests
    https_address https_port mesos_authentication mesos_authentication_principal mesos_authentication_secret
    mesos_authentication_secret_file mesos_user plugin_conf plugin_dir ssl_keystore_password ssl_keystore_path";

#[test]
fn every_security_flag_works_or_is_refused() {
    for (program, lists) in [
        (&MASTER, vec![TLS, MESOS, MASTER_ONLY, MARATHON_ONLY]),
        (&AGENT, vec![TLS, MESOS, AGENT_ONLY]),
        (&MARATHON, vec![TLS, MARATHON_ONLY]),
    ] {
        for name in lists.into_iter().flat_map(str::split_whitespace) {
            let (_, flag, _) = program.find(name).expect(name);
            assert_ne!(flag.state, State::Ignored, "`{} --{name}`", program.name);
        }
    }
}

#[test]
fn unsupported_security_settings_prevent_startup_without_leaking_values() {
    let variable = |name: &str, value: &str| Start::default().variable(name, value);
    let zookeeper =
        |name: &str, text: &str| Start::default().file(&format!("etc/zookeeper/conf/{name}"), text);
    for (start, reason) in [
        (variable("LIBPROCESS_SSL_KEY_PASSWORD", "hunter2"), "matches no flag"),
        (variable("MESOS_AUTHENTICATE_HTTP_READ_WRITE", "true"), "matches no flag"),
        (variable("MARATHON_SSL_TRUSTSTORE_PATH", "/a"), "matches no flag"),
        (variable("MARATHON_SSL_DIR", "/a"), "matches no flag"),
        (variable("MESOSPHERE_KEYSTORE_PASS", "hunter2"), "without a password"),
        (variable("LIBPROCESS_REQUIRE_PEER_ADDRESS_IP_MATCH", "1"), "cluster secret"),
        (variable("LIBPROCESS_METRICS_SNAPSHOT_ENDPOINT_RATE_LIMIT", "2/1secs"), "rate-limited"),
        (variable("SSL_REQUIRE_CERT", "1").variable("SSL_REQUIRE_CLIENT_CERT", "0"), "contradict"),
        (variable("JAVA_OPTS", "-Xmx1g -Dzookeeper.client.secure=true"), "neither TLS"),
        (
            variable("JVMFLAGS", "-Dzookeeper.DigestAuthenticationProvider.superDigest=hunter2"),
            "zoo.cfg",
        ),
        (zookeeper("java.env", "JVMFLAGS=\"-Djava.security.auth.login.config=/a\""), "nor SASL"),
        (zookeeper("zoo.cfg", "ssl.keyStore.password: hunter2"), "neither TLS"),
        (zookeeper("zoo.cfg", "DigestAuthenticationProvider.digestAlg=SHA-256"), "SHA-1"),
        (zookeeper("zoo.cfg", "DigestAuthenticationProvider.enabled=false"), "SHA-1"),
        (zookeeper("zoo.cfg", "audit.enable=true"), "not audited"),
        (zookeeper("zoo.cfg", "enforceQuota=true"), "maxClientCnxns"),
    ] {
        let problems = start.problems().join("\n");
        assert!(problems.contains(reason) && !problems.contains("hunter2"), "{reason}: {problems}");
    }
    for isolator in ["linux/seccomp", "namespaces/pid", "cgroups/devices", "org_example_Jail"] {
        let start = Start::with(&["--master=a", &format!("--isolation=disk/du,{isolator}")]);
        assert!(problems_of(agent(&start.sources()))[0].contains("more rights"), "{isolator}");
    }
}

#[test]
fn variables_of_other_programs_do_not_prevent_startup() {
    for (name, value) in [
        ("SSL_CERT_DIR", "/etc/ssl/certs"),
        ("MESOS_SECCOMP_PROFILE_NAME", "of-the-agent"),
        ("MESOS_EXECUTOR_AUTHENTICATION_TOKEN", "a"),
        ("MARATHON_APP_LABEL_HAPROXY_0_SSL_CERT", "/a"),
        ("JAVA_OPTS", "-Djavax.net.ssl.trustStore=/a -Dzookeeper.sasl.client=false"),
    ] {
        assert!(Start::default().variable(name, value).warnings().is_empty(), "{name}");
    }
}

#[test]
fn a_security_variable_in_a_file_works_or_prevents_startup() {
    let line = "export MARATHON_HTTP_CREDENTIALS='a:hunter2'\nexport SSL_ENABLED=\"0\"\n";
    for path in ["etc/default/mesos", "etc/default/marathon", "etc/sysconfig/marathon"] {
        assert!(Start::default().file(path, line).master().marathon.rules().locks_writes);
        let master = Start::default()
            .file(path, "export MESOS_CLUSTER=a MARATHON_HTTP_CREDENTIALS=a:b")
            .master();
        assert!(
            master.marathon.rules().locks_writes && master.mesos.cluster.as_deref() == Some("a")
        );
        for useless in [
            "MESOS_ACLS=$(fetch hunter2)",
            "export MESOS_SSL_PASSWORD=hunter2",
            "export MESOS_ACLS=",
            "declare -x MESOS_ACLS=hunter2",
            "A=\"open\nMESOS_ACLS=hunter2",
            "MESOS_ACLS＝hunter2",
            "M\0E\0",
            "MARATHON_OPTS='--http_credentials a:hunter2'",
        ] {
            let [problem] = Start::default().file(path, useless).problems().try_into().unwrap();
            assert!(!problem.contains("hunter2"), "{problem}");
        }
    }
    assert!(Start::default().file("etc/default/mesos-slave", line).warnings().is_empty());
}

#[test]
fn each_authentication_flag_locks_its_own_realm() {
    let locks = |rules: web::auth::Rules| {
        [rules.locks_reads, rules.locks_writes, rules.locks_frameworks, rules.acls.is_some()]
    };
    for (arg, expected, is_for_agents) in [
        ("--authenticate_http_readonly", [true, false, false, false], true),
        ("--authenticate_http_readwrite", [false, true, false, false], true),
        ("--authenticate_frameworks", [false, false, true, false], false),
        (r#"--acls={"permissive": false}"#, [false, false, false, true], true),
    ] {
        let master = Start::with(&[arg]).master();
        assert_eq!(locks(master.mesos.rules(&master.marathon)), expected, "{arg}");
        if is_for_agents {
            assert_eq!(locks(Start::with(&["--master=a", arg]).agent().rules()), expected, "{arg}");
        }
    }
}
