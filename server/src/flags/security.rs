//! Detects security settings that the flag table does not cover, so that they prevent startup just as refused flags do.
//!
//! Error messages never include a setting's value, because it may be a password.

use host::settings_file;

use super::layers::{TASK_PREFIX, switch_value};
use super::{AGENT, Group, Layers, MARATHON, MASTER, Program, zookeeper};

/// An environment variable counts as a security setting if a word in its name starts with one of these prefixes.
const TOPICS: [&str; 8] =
    ["SSL", "TLS", "KEYSTORE", "AUTHENTICAT", "AUTHORIZ", "CREDENTIAL", "ACL", "SECCOMP"];
/// This variable is ignored rather than refused. Mesos sets it for executors, so a process that runs as a task may
/// inherit it.
const EXECUTOR_TOKEN: &str = "MESOS_EXECUTOR_AUTHENTICATION_TOKEN";
/// The environment variables from which the start scripts of ZooKeeper and Marathon take JVM options.
const JAVA_VARIABLES: [&str; 3] = ["JAVA_OPTS", "JVMFLAGS", "SERVER_JVMFLAGS"];
const JAVA_FILES: [&str; 3] = ["environment", "java.env", "zookeeper-env.sh"];

pub(super) fn problems(layers: &Layers, variables: &[(String, String)]) -> Vec<String> {
    let program = layers.program;
    let replaces_java = [MASTER.name, MARATHON.name].contains(&program.name);
    let mut problems = contradictions(program, variables);
    for (name, value) in variables {
        if let Some(reason) = refusal(program, name, value) {
            problems.push(format!("the variable {name} cannot be honoured: {reason}"));
        } else if replaces_java && JAVA_VARIABLES.contains(&name.as_str()) {
            problems.extend(java_properties(value, name));
        }
    }
    if program.name == MASTER.name {
        for path in JAVA_FILES.map(|name| layers.root.join("etc/zookeeper/conf").join(name)) {
            let text = settings_file::text(&path).unwrap_or_default();
            problems.extend(java_properties(&text, &path.display().to_string()));
        }
    }
    problems
}

fn refusal(program: &Program, name: &str, value: &str) -> Option<&'static str> {
    match (name, value) {
        (_, "" | "0" | "false") | (EXECUTOR_TOKEN, _) => None,
        ("LIBPROCESS_REQUIRE_PEER_ADDRESS_IP_MATCH", _) => Some(
            "members are recognised by the cluster secret and their certificates, not by their addresses; remove it",
        ),
        ("LIBPROCESS_METRICS_SNAPSHOT_ENDPOINT_RATE_LIMIT", _) => {
            Some("requests for metrics are not rate-limited; remove it")
        }
        _ => ((is_about_security(name) || has_security_flag(value)) && is_unknown(program, name)).then_some(
            "it looks like a security setting, but matches no flag in `--help`; correct or remove it",
        ),
    }
}

pub(super) fn is_about_security(name: &str) -> bool {
    name.split('_').any(|word| TOPICS.iter().any(|topic| word.starts_with(topic)))
}

/// Whether a value such as that of `MARATHON_OPTS` is meant to add a security flag to the command line.
fn has_security_flag(value: &str) -> bool {
    let flags =
        value.split_whitespace().filter_map(|word| word.strip_prefix("--")?.split('=').next());
    flags.map(str::to_uppercase).any(|name| is_about_security(&name))
}

/// Whether an environment variable has one of this program's prefixes but matches no flag.
fn is_unknown(program: &Program, name: &str) -> bool {
    let has_prefix = name.starts_with("LIBPROCESS_")
        || program.groups.iter().any(|group| name.starts_with(group.variables));
    has_prefix && !name.starts_with(TASK_PREFIX) && !names_a_flag(program, name)
}

/// Whether an environment variable sets a flag of this program, of the master or of the agent.
pub(super) fn names_a_flag(program: &Program, name: &str) -> bool {
    let knows = |group: &Group| {
        let rest = name.strip_prefix(group.variables);
        rest.is_some_and(|rest| group.find(&rest.to_lowercase()).is_some())
            || group.flags().any(|flag| flag.variables.contains(&name))
    };
    // Also accept any variable that belongs to the master or to the agent. Those two programs use the same `MESOS_`
    // prefix and often share an environment file.
    let mut groups = program.groups.iter().chain(MASTER.groups).chain(AGENT.groups);
    groups.any(knows)
}

/// Finds security settings on which two environment variables disagree: one variable turns the setting on, but a
/// variable with higher precedence turns it off.
fn contradictions(program: &Program, variables: &[(String, String)]) -> Vec<String> {
    let find = |wanted: &&str| {
        let (name, value) = variables.iter().find(|(name, _)| name == wanted)?;
        Some((name, switch_value(false, value) == "true"))
    };
    let switches = program.groups.iter().flat_map(Group::flags).filter(|flag| flag.is_switch);
    switches
        .filter_map(|flag| {
            let mut set = flag.variables.iter().filter_map(find);
            let (off, _) = set.next().filter(|(_, is_on)| !is_on)?;
            let (on, _) = set.find(|(_, is_on)| *is_on)?;
            Some(format!("the variables {on} and {off} contradict each other; remove one of them"))
        })
        .collect()
}

/// The problems with the `-Dname=value` options in `text`.
fn java_properties(text: &str, source: &str) -> Vec<String> {
    let words = settings_file::settings(text).flat_map(|line| line.split([' ', '\t', '"', '\'']));
    words
        .filter_map(|word| word.split_once("-D")?.1.split_once('='))
        .filter_map(|(name, value)| {
            let reason = match name.strip_prefix("zookeeper.") {
                Some("DigestAuthenticationProvider.superDigest") => {
                    "Java's options are not read; set it in zoo.cfg, without `zookeeper.`"
                }
                Some(key) => zookeeper::refusal(key, value)?,
                None if name == "java.security.auth.login.config" => zookeeper::NO_TLS_OR_SASL,
                None => return None,
            };
            Some(format!("`-D{name}` in {source} cannot be honoured: {reason}"))
        })
        .collect()
}
