//! Schema rules for single fields: ranges, lengths, patterns, enumerations.
//!
//! The original Marathon checks these rules before any others, and reports a violation as "Invalid JSON". Source:
//! d2iq-archive/marathon: docs/docs/rest-api/public/api/v2/types/*.raml.

mod check;
mod health;

use std::fmt::Display;

use serde_json::Value;
use wire::marathon::{
    PostedApp, PostedContainer, PostedPortDefinition, PostedPortMapping, PostedUnreachableStrategy,
    PostedVolume,
};

use super::{Executor, InvalidDefinition, KillSelection, Message, Protocol, Violations};

/// The rules for single fields, published to clients as a JSON Schema. Tests keep the schema in sync with the parser.
pub const APP_SCHEMA: &str = include_str!("schema/app.json");
/// JSON Schema of a group. Its references to itself and to the app schema have the form `#/definitions/NAME`.
pub const GROUP_SCHEMA: &str = include_str!("schema/group.json");

/// The minimum value of `cpus`.
const MIN_CPUS: f64 = 0.001;
/// Maximum value of the fields that Marathon stores as 32-bit integers.
pub(super) const MAX_INT: i64 = i32::MAX as i64;
/// Maximum instance count. No cluster runs more tasks than this, so a larger number must be a typo.
pub const MAX_INSTANCES: u32 = 200_000;
/// Larger quantities cannot be represented exactly to three decimal places.
pub(super) const MAX_QUANTITY: f64 = 9.0e12;
/// The rule for ids, as shown in messages.
const ID_RULE: &str = "lower-case letters, digits, inner `-` and `.`, with `/` between groups";
/// The rule for names of ports and networks, as shown in messages.
pub(super) const NAME_RULE: &str = "lower-case letters, digits and inner `-`";

/// Checks each field on its own; absent ones are valid.
pub(super) fn check(posted: &PostedApp) -> Result<(), InvalidDefinition> {
    let mut errors = Violations::default();
    if let Some(id) = &posted.id {
        check_id(&mut errors, id);
    }
    not_empty(&mut errors, "/cmd", posted.cmd.as_deref());
    if let Some(path) = &posted.executor {
        check_executor(&mut errors, path);
    }
    not_empty(&mut errors, "/role", posted.role.as_deref());
    within(&mut errors, "/cpus", posted.cpus, MIN_CPUS, MAX_QUANTITY);
    within(&mut errors, "/mem", posted.mem, 0.0, MAX_QUANTITY);
    within(&mut errors, "/disk", posted.disk, 0.0, MAX_QUANTITY);
    within(&mut errors, "/backoffFactor", posted.backoff_factor, 1.0, f64::MAX);
    for (path, number) in [
        ("/gpus", posted.gpus),
        ("/backoffSeconds", posted.backoff_seconds),
        ("/maxLaunchDelaySeconds", posted.max_launch_delay_seconds),
        ("/taskKillGracePeriodSeconds", posted.task_kill_grace_period_seconds),
    ] {
        within(&mut errors, path, number, 0, MAX_INT);
    }
    // Compat: the original Marathon accepts any 32-bit instance count, and runs out of memory if the count is huge.
    within(&mut errors, "/instances", posted.instances, 0, MAX_INSTANCES.into());
    if let Some(strategy) = &posted.upgrade_strategy {
        let path = |name| format!("/upgradeStrategy/{name}");
        let over = strategy.maximum_over_capacity;
        within(&mut errors, path("maximumOverCapacity"), over, 0.0, 1.0);
        let healthy = strategy.minimum_health_capacity;
        within(&mut errors, path("minimumHealthCapacity"), healthy, 0.0, 1.0);
    }
    one_of(&mut errors, "/killSelection", &KillSelection::NAMES, posted.kill_selection.as_deref());
    check_unreachable(&mut errors, posted.unreachable_strategy.as_ref());
    let no_roles = posted.accepted_resource_roles.as_ref().is_some_and(Vec::is_empty);
    errors.forbid(no_roles, "/acceptedResourceRoles", Message::empty());
    check_env(&mut errors, posted);
    check_secrets(&mut errors, posted);
    check_networks(&mut errors, posted);
    for (index, definition) in posted.port_definitions.iter().flatten().enumerate() {
        check_port_definition(&mut errors, index, definition);
    }
    for (index, port) in posted.ports.iter().flatten().enumerate() {
        within(&mut errors, format!("/ports({index})"), Some(*port), 0, 65_535);
    }
    if let Some(container) = &posted.container {
        check_container(&mut errors, container);
    }
    health::check(&mut errors, posted);
    if let Some(given) = &posted.check {
        check::check(&mut errors, given);
    }
    errors.or_schema()
}

pub(super) fn within<T: PartialOrd + Display>(
    errors: &mut Violations,
    path: impl Into<String>,
    value: Option<T>,
    min: T,
    max: T,
) {
    let Some(value) = value else { return };
    if value < min {
        errors.add(path, Message::too_small(min, value));
    } else if value > max {
        errors.add(path, Message::too_large(max, value));
    }
}

fn not_empty(errors: &mut Violations, path: impl Into<String>, text: Option<&str>) {
    errors.forbid(text.is_some_and(str::is_empty), path, Message::empty());
}

/// Checks that `given` is one of the values in `allowed`, ignoring case.
pub(super) fn one_of(
    errors: &mut Violations,
    path: impl Into<String>,
    allowed: &[&str],
    given: Option<&str>,
) {
    let Some(given) = given else { return };
    if !allowed.iter().any(|value| value.eq_ignore_ascii_case(given)) {
        errors.add(path, Message::not_one_of(allowed, given));
    }
}

/// Checks the syntax of a whole app id. `..` is allowed as a path segment.
fn check_id(errors: &mut Violations, id: &str) {
    not_empty(errors, "/id", Some(id));
    let is_label = |label: &str| {
        !label.is_empty()
            && label.bytes().all(|b| matches!(b, b'a'..=b'z' | b'0'..=b'9' | b'-'))
            && !label.starts_with('-')
            && !label.ends_with('-')
    };
    let fits = id
        .split('/')
        .all(|segment| segment.is_empty() || segment == ".." || segment.split('.').all(is_label));
    if !fits {
        errors.add("/id", Message::no_match(ID_RULE, id));
    }
}

fn check_executor(errors: &mut Violations, path: &str) {
    let mut names = path.trim_prefix('/').split('/');
    let is_path = names.all(|name| !name.is_empty() && !name.contains('\0'));
    if !is_path && !Executor::is_built_in(path) {
        let rule = "`//cmd`, or a path without `//` that does not end with `/`";
        errors.add("/executor", Message::no_match(rule, path));
    }
}

fn check_unreachable(errors: &mut Violations, strategy: Option<&PostedUnreachableStrategy>) {
    match strategy {
        Some(PostedUnreachableStrategy::Text(text)) => {
            one_of(errors, "/unreachableStrategy", &["disabled"], Some(text));
        }
        Some(PostedUnreachableStrategy::Window {
            inactive_after_seconds,
            expunge_after_seconds,
        }) => {
            let path = |name| format!("/unreachableStrategy/{name}");
            within(errors, path("inactiveAfterSeconds"), *inactive_after_seconds, 0, MAX_INT);
            within(errors, path("expungeAfterSeconds"), *expunge_after_seconds, 0, MAX_INT);
        }
        None => {}
    }
}

fn check_secrets(errors: &mut Violations, posted: &PostedApp) {
    for (name, secret) in posted.secrets.iter().filter_map(Value::as_object).flatten() {
        let error = match secret.get("source").map(Value::as_str) {
            None => Message::missing("source"),
            Some(None) => Message::explained("error.expected.jsstring", "must be text"),
            Some(Some("")) => Message::empty(),
            Some(Some(_)) => continue,
        };
        errors.add(format!("/secrets/{name}/source"), error);
    }
}

fn check_env(errors: &mut Violations, posted: &PostedApp) {
    for (name, value) in posted.env.iter().flatten() {
        if name.is_empty() {
            let nameless = Message::explained("error.minLength", "a variable must have a name");
            errors.add("/env/", nameless);
        }
        let is_secret = value.get("secret").is_some_and(Value::is_string);
        if !value.is_string() && !is_secret {
            // Compat: numbers are not converted to strings.
            let explanation = match value.is_f64() {
                // It may have been written as 1.10.
                true => "must be text: put it in quotes".to_owned(),
                false => format!("must be text: write it as {:?}", value.to_string()),
            };
            let no_text = Message::explained("error.expected.jsstring", explanation);
            errors.add(format!("/env/{name}"), no_text);
        }
    }
}

fn check_networks(errors: &mut Violations, posted: &PostedApp) {
    let modes = ["host", "container/bridge", "container"];
    for (index, network) in posted.networks.iter().flatten().enumerate() {
        one_of(errors, format!("/networks({index})/mode"), &modes, network.mode.as_deref());
        if let Some(name) = &network.name
            && (!is_name(name, "-_") || name.len() > 63)
        {
            let rule = "at most 63 lower-case letters, digits and inner `-` or `_`";
            errors.add(format!("/networks({index})/name"), Message::no_match(rule, name));
        }
    }
}

fn check_container(errors: &mut Violations, container: &PostedContainer) {
    one_of(errors, "/container/type", &["DOCKER", "MESOS"], container.kind.as_deref());
    for (index, mapping) in container.port_mappings.iter().flatten().enumerate() {
        check_port_mapping(errors, &format!("/container/portMappings({index})"), mapping);
    }
    for (index, volume) in container.volumes.iter().flatten().enumerate() {
        check_volume(errors, &format!("/container/volumes({index})"), volume);
    }
    let Some(docker) = &container.docker else { return };
    for (index, parameter) in docker.parameters.iter().flatten().enumerate() {
        let path = format!("/container/docker/parameters({index})");
        errors.forbid(parameter.key.is_none(), format!("{path}/key"), Message::missing("key"));
        errors.forbid(
            parameter.value.is_none(),
            format!("{path}/value"),
            Message::missing("value"),
        );
    }
    let is_mesos = container.kind.as_deref().is_some_and(|kind| kind.eq_ignore_ascii_case("MESOS"));
    let no_image = docker.image.is_none() && !is_mesos;
    errors.forbid(no_image, "/container/docker/image", Message::missing("image"));
    let networks = ["BRIDGE", "HOST", "USER", "NONE"];
    one_of(errors, "/container/docker/network", &networks, docker.network.as_deref());
    for (index, mapping) in docker.port_mappings.iter().flatten().enumerate() {
        check_port_mapping(errors, &format!("/container/docker/portMappings({index})"), mapping);
    }
}

/// A host volume needs `containerPath`, `hostPath` and `mode`; other kinds of volume have their own rules.
fn check_volume(errors: &mut Violations, path: &str, volume: &PostedVolume) {
    one_of(errors, format!("{path}/mode"), &["RO", "RW"], volume.mode.as_deref());
    if let Some(persistent) = &volume.persistent {
        let field = |name| format!("{path}/persistent/{name}");
        one_of(errors, field("type"), &["root", "path", "mount"], persistent.kind.as_deref());
        errors.forbid(persistent.size.is_none(), field("size"), Message::missing("size"));
        within(errors, field("size"), persistent.size, 1, MAX_INT);
        within(errors, field("maxSize"), persistent.max_size, 1, MAX_INT);
    }
    let is_other =
        volume.persistent.is_some() || volume.external.is_some() || volume.secret.is_some();
    for (name, is_missing) in [
        ("containerPath", volume.container_path.is_none()),
        ("hostPath", volume.host_path.is_none() && !is_other),
        ("mode", volume.mode.is_none() && !is_other),
    ] {
        errors.forbid(is_missing, format!("{path}/{name}"), Message::missing(name));
    }
}

fn check_port_mapping(errors: &mut Violations, path: &str, mapping: &PostedPortMapping) {
    within(errors, format!("{path}/containerPort"), mapping.container_port, 0, 65_535);
    within(errors, format!("{path}/hostPort"), mapping.host_port, 0, 65_535);
    within(errors, format!("{path}/servicePort"), mapping.service_port, 0, 65_535);
    check_port_name_and_protocol(
        errors,
        path,
        mapping.name.as_deref(),
        mapping.protocol.as_deref(),
    );
}

fn check_port_definition(errors: &mut Violations, index: usize, definition: &PostedPortDefinition) {
    let path = format!("/portDefinitions({index})");
    within(errors, format!("{path}/port"), definition.port, 0, 65_535);
    check_port_name_and_protocol(
        errors,
        &path,
        definition.name.as_deref(),
        definition.protocol.as_deref(),
    );
}

fn check_port_name_and_protocol(
    errors: &mut Violations,
    path: &str,
    name: Option<&str>,
    protocol: Option<&str>,
) {
    if let Some(name) = name.filter(|name| !is_name(name, "-")) {
        errors.add(format!("{path}/name"), Message::no_match(NAME_RULE, name));
    }
    if let Some(protocol) = protocol.filter(|protocol| Protocol::from_name(protocol).is_none()) {
        let unknown = Message::not_one_of(&["tcp", "udp", "udp,tcp"], protocol);
        errors.add(format!("{path}/protocol"), unknown);
    }
}

/// Whether `name` matches `^[a-z0-9]([-a-z0-9]*[a-z0-9])?$`, with the characters of `inner` in place of the hyphen.
pub(super) fn is_name(name: &str, inner: &str) -> bool {
    let is_outer = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit();
    name.starts_with(is_outer)
        && name.ends_with(is_outer)
        && name.chars().all(|c| is_outer(c) || inner.contains(c))
}
