//! Converts a posted definition to a run spec: checks the schema, converts old formats, checks the
//! rules and fills in the defaults.

mod check;
mod constraints;
mod container;
mod content;
mod docker;
mod executor;
mod fetch;
mod health;
mod linux;
mod networking;
mod resource_limits;
mod secrets;
pub(crate) mod volumes;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use model::content::COPY_PREFIX;
use model::{AppId, PathId, Role, Scalar};
use serde_json::Value;
use wire::marathon::RefusalCode;
use wire::marathon::{PostedApp, PostedUnreachableStrategy, PostedVolume};

use super::service::{self, Service};
use super::{
    Autoscale, Backoff, Body, Command, ConfigFiles, FilePermissions, InvalidDefinition,
    KillSelection, Message, RunSpec, UnreachableStrategy, UpgradeStrategy, Violations, Workload,
    autoscale, config_files, domains, every_agent, limits, migrate, schema,
};

pub(super) use check::command as exec_command;
pub(super) use container::is_docker;
pub(super) use linux::parse as linux;
pub(super) use networking::default_port_mapping;
pub(super) use secrets::check_count as check_secret_count;

/// Label of apps that must never run more than one instance.
const SINGLE_INSTANCE: &str = "MARATHON_SINGLE_INSTANCE_APP";
/// Names that an app cannot have because they would collide with API paths.
const RESERVED: [&str; 5] = ["restart", "tasks", "versions", ".", ".."];
const ID_GRAMMAR: &str = r"^(([a-z0-9]|[a-z0-9][a-z0-9\-]*[a-z0-9])\.)*([a-z0-9]|[a-z0-9][a-z0-9\-]*[a-z0-9])|(\.|\.\.)$";

impl RunSpec {
    /// Checks all rules and fills in the defaults. Validation stops after the first phase that fails, and reports all
    /// violations from that phase.
    ///
    /// Accepts the formats of Marathon 1.4 and of 1.5 and later. Ignores `version` and the runtime fields, which the
    /// caller handles.
    ///
    /// # Errors
    /// If the definition violates the schema or a rule, asks for something that is not supported, or can never run.
    pub fn parse(posted: PostedApp) -> Result<Self, InvalidDefinition> {
        Self::parse_part(posted)?.check_network()
    }

    /// Like [`Self::parse`], for an app that stands for a part of a pod.
    pub(super) fn parse_part(posted: PostedApp) -> Result<Self, InvalidDefinition> {
        let spec = Self::parse_without_limits(posted)?;
        let mut errors = Violations::default();
        limits::check_id(&spec, &mut errors);
        limits::check_arguments(&spec, &mut errors);
        limits::check_executor(&spec, &mut errors);
        errors.or_invalid()?;
        Ok(spec)
    }

    /// Like [`Self::parse`], but without the size limits, because an earlier release may have accepted oversized apps.
    pub(super) fn parse_without_limits(posted: PostedApp) -> Result<Self, InvalidDefinition> {
        schema::check(&posted)?;
        let mut posted = migrate::migrate(posted)?;
        // Compat: as in Marathon, a command in a network of its own gets a container, which has its port mappings.
        if posted.networks.iter().flatten().any(|it| migrate::mode_of(it) != "host") {
            posted.container.get_or_insert_with(migrate::plain_container);
        }
        schema::check(&posted)?;
        let mut errors = Violations::default();
        let spec = assemble(&posted, &mut errors);
        errors.or_invalid()?;
        Ok(spec)
    }

    /// Whether a label limits the app to one instance.
    pub fn is_single_instance(&self) -> bool {
        self.labels.get(SINGLE_INSTANCE).is_some_and(|value| value.eq_ignore_ascii_case("true"))
    }
}

/// Builds a run spec even if the client's input is invalid. Records a violation in `errors` for each part of the input
/// that cannot be accepted as given.
fn assemble(posted: &PostedApp, errors: &mut Violations) -> RunSpec {
    let id = id_of(posted, errors);
    let command = command_of(posted, errors);
    let container = container::parse(posted, errors);
    let role = role_of(posted, errors);
    let networking = networking::parse(posted, errors);
    let names = networking.declared_ports().into_iter().map(|(_, name)| name);
    let ports = health::Ports { count: names.len(), names: names.flatten().collect() };
    let health_checks = health::health_checks(posted, &ports, errors);
    let is_docker = posted.container.as_ref().is_some_and(is_docker);
    let check = check::parse(posted, is_docker, &ports, errors);
    let readiness_check = health::readiness_check(posted, &ports, errors);
    let selection = posted.kill_selection.as_deref().and_then(KillSelection::from_name);
    let secrets = secrets::parse(posted, id.as_ref(), errors);
    let gpus = posted.gpus.map_or(0, |count| u32::try_from(count).unwrap_or(u32::MAX));
    // Compat: a DOCKER container asks for GPUs with the parameter `gpus`.
    let error = "GPU resources only work with the Mesos containerizer";
    errors.forbid(gpus > 0 && is_docker, "/", error);
    let executor = executor::parse(posted, errors);
    let workload = Workload {
        name: None,
        command,
        user: posted.user.clone().filter(|user| !user.is_empty()),
        cpus: quantity(posted.cpus, 1.0),
        mem: quantity(posted.mem, 128.0),
        disk: quantity(posted.disk, 0.0),
        gpus,
        resource_limits: resource_limits::parse(posted, errors),
        container,
        shared_volumes: Vec::new(),
        fetch: fetch::parse(posted, errors),
        config_files: ConfigFiles::of(posted),
        file_permissions: FilePermissions::parse(posted, errors),
        check,
        env: env_of(posted),
        secrets,
        labels: BTreeMap::new(),
        kill_grace_period: posted.task_kill_grace_period_seconds.map(seconds),
        has_tty: posted.tty.unwrap_or(false),
        ports: 0..ports.count,
        health_checks: 0..health_checks.len(),
    };
    let (instances, autoscale) = scaling_of(posted, errors);
    let spec = RunSpec {
        id: id.unwrap_or_else(PathId::root),
        body: Body::App { workload, executor, readiness_check },
        instances,
        autoscale,
        domains: domains::parse(posted, errors),
        is_on_every_agent: posted.on_every_agent == Some(true),
        constraints: constraints::parse(posted.constraints.as_deref().unwrap_or_default(), errors),
        health_checks,
        networking,
        labels: posted.labels.clone().unwrap_or_default(),
        backoff: backoff_of(posted),
        upgrade_strategy: upgrade_strategy_of(posted),
        dependencies: dependencies_of(posted, errors),
        kill_selection: selection.unwrap_or_default(),
        unreachable_strategy: unreachable_strategy_of(posted, errors),
        accepted_resource_roles: accepted_roles_of(posted, &role),
        role,
        service: Service::parse(posted, errors),
    };
    check_whole(&spec, posted, errors);
    spec
}

/// The rules that concern several members.
fn check_whole(spec: &RunSpec, posted: &PostedApp, errors: &mut Violations) {
    service::check(spec, errors);
    check_single_instance(spec, errors);
    config_files::check(spec.workloads(), errors);
    every_agent::check(spec, errors);
    autoscale::check(spec, errors);
    crate::sleep::check(spec, errors);
    domains::check(spec, errors);
    volumes::check(spec, posted, errors);
    content::check_own_copies(spec, errors);
}

fn scaling_of(posted: &PostedApp, errors: &mut Violations) -> (u32, Option<Autoscale>) {
    let instances = posted.instances.map_or(1, |count| u32::try_from(count).unwrap_or(u32::MAX));
    let autoscale = Autoscale::parse(posted, errors);
    (autoscale.map_or(instances, |it| it.bound(instances)), autoscale)
}

/// The error for a malformed id.
pub fn invalid_id_message() -> Message {
    Message::explained(
        format!("must fully match regular expression '{ID_GRAMMAR}'"),
        "must be lower-case letters, digits, inner `-` and `.`, with `/` between groups",
    )
    .coded(RefusalCode::InvalidId)
}

/// The error returned for an invalid id in a request path.
pub fn invalid_id() -> InvalidDefinition {
    InvalidDefinition::rule("/id", invalid_id_message())
}

fn id_of(posted: &PostedApp, errors: &mut Violations) -> Option<AppId> {
    let Some(text) = &posted.id else {
        errors.add("/id", Message::missing("id"));
        return None;
    };
    match PathId::parse(text) {
        Ok(id) => {
            errors.forbid(id.is_root(), "/", "must not be root");
            let is_reserved = id.name().is_some_and(|name| RESERVED.contains(&name));
            let error = format!(
                "must not end with any of the following reserved keywords: {}",
                RESERVED.join(", ")
            );
            errors.forbid(is_reserved, "/id", error);
            Some(id)
        }
        Err(_) => {
            errors.add("/id", invalid_id_message());
            None
        }
    }
}

/// Parses the command. Exactly one of `cmd` and `args` must be set, though an app with an image may omit both.
fn command_of(posted: &PostedApp, errors: &mut Violations) -> Command {
    let args = posted.args.clone().unwrap_or_default();
    let is_invalid = match (&posted.cmd, args.is_empty()) {
        (Some(_), false) => true,
        (None, true) => !posted.container.as_ref().is_some_and(container::has_image),
        (Some(_), true) | (None, false) => false,
    };
    let error = Message::explained(
        "AppDefinition must either contain one of 'cmd' or 'args', and/or a 'container'.",
        "must have `cmd`, `args` or a container image with its own command, but not both `cmd` and `args`",
    );
    errors.forbid(is_invalid, "/", error.coded(RefusalCode::NoCommand));
    match &posted.cmd {
        Some(shell) => Command::Shell(shell.clone()),
        None if args.is_empty() => Command::ImageDefault,
        None => Command::Arguments(args),
    }
}

pub(super) fn quantity(given: Option<f64>, default: f64) -> Scalar {
    Scalar::from_f64(given.unwrap_or(default)).unwrap_or_default()
}

fn seconds(count: i64) -> Duration {
    Duration::from_secs(u64::try_from(count).unwrap_or(0))
}

fn env_of(posted: &PostedApp) -> BTreeMap<String, String> {
    let pairs = posted.env.iter().flatten();
    pairs.filter_map(|(name, value)| Some((name.clone(), value.as_str()?.to_owned()))).collect()
}

fn backoff_of(posted: &PostedApp) -> Backoff {
    let default = Backoff::default();
    Backoff {
        initial: posted.backoff_seconds.map_or(default.initial, seconds),
        factor: posted.backoff_factor.unwrap_or(default.factor),
        max: posted.max_launch_delay_seconds.map_or(default.max, seconds),
    }
}

fn upgrade_strategy_of(posted: &PostedApp) -> UpgradeStrategy {
    let has_data = |it: &PostedVolume| {
        it.persistent.is_some()
            || it.external.is_some()
            || it.host_path.as_ref().is_some_and(|it| it.starts_with(COPY_PREFIX))
    };
    let default = if is_single_instance(posted) {
        UpgradeStrategy { minimum_health_capacity: 0.0, maximum_over_capacity: 0.0 }
    } else if posted.on_every_agent == Some(true) {
        every_agent::UPGRADE
    } else if volumes_of(posted).any(has_data) {
        UpgradeStrategy { minimum_health_capacity: 0.5, maximum_over_capacity: 0.0 }
    } else {
        UpgradeStrategy::default()
    };
    let Some(given) = &posted.upgrade_strategy else { return default };
    UpgradeStrategy {
        minimum_health_capacity: given
            .minimum_health_capacity
            .unwrap_or(default.minimum_health_capacity),
        maximum_over_capacity: given.maximum_over_capacity.unwrap_or(default.maximum_over_capacity),
    }
}

pub(super) fn volumes_of(posted: &PostedApp) -> impl Iterator<Item = &PostedVolume> {
    posted.container.iter().flat_map(|it| it.volumes.iter().flatten())
}

fn is_single_instance(posted: &PostedApp) -> bool {
    let label = posted.labels.as_ref().and_then(|labels| labels.get(SINGLE_INSTANCE));
    label.is_some_and(|value| value.eq_ignore_ascii_case("true"))
}

fn check_single_instance(spec: &RunSpec, errors: &mut Violations) {
    let is_single = spec.is_single_instance();
    let error = "Single instance app may only have one instance";
    errors.forbid(is_single && spec.instances > 1, "/", error);
    let strategy = spec.upgrade_strategy;
    let is_zero = strategy.minimum_health_capacity <= 0.0 && strategy.maximum_over_capacity <= 0.0;
    let error = "a single instance app must set both upgradeStrategy capacities to 0";
    errors.forbid(is_single && !is_zero, "/upgradeStrategy", error);
}

fn unreachable_strategy_of(posted: &PostedApp, errors: &mut Violations) -> UnreachableStrategy {
    let is_exclusive = |it: &PostedVolume| {
        it.persistent.is_some() || it.external.as_ref().is_some_and(|it| it.shared != Some(true))
    };
    let (inactive, expunge) = match &posted.unreachable_strategy {
        None if volumes_of(posted).any(is_exclusive) => {
            return UnreachableStrategy::Disabled;
        }
        None => return UnreachableStrategy::default(),
        Some(PostedUnreachableStrategy::Text(_)) => return UnreachableStrategy::Disabled,
        Some(PostedUnreachableStrategy::Window {
            inactive_after_seconds,
            expunge_after_seconds,
        }) => (inactive_after_seconds.unwrap_or(0), expunge_after_seconds.unwrap_or(0)),
    };
    let error = format!(
        "inactiveAfterSeconds ({inactive}) must be less or equal to expungeAfterSeconds, which is {expunge}"
    );
    errors.forbid(inactive > expunge, "/unreachableStrategy/inactiveAfterSeconds", error);
    UnreachableStrategy::Window {
        inactive_after: seconds(inactive),
        expunge_after: seconds(expunge),
    }
}

fn dependencies_of(posted: &PostedApp, errors: &mut Violations) -> BTreeSet<PathId> {
    let mut dependencies = BTreeSet::new();
    for (index, text) in posted.dependencies.iter().flatten().enumerate() {
        // Relative ids are resolved against the app's group.
        let group = posted
            .id
            .as_deref()
            .and_then(|id| PathId::parse(id).ok()?.parent())
            .unwrap_or_else(PathId::root);
        match PathId::resolve_dependency(text, &group) {
            Ok(id) => {
                dependencies.insert(id);
            }
            Err(_) => errors.add(format!("/dependencies({index})"), invalid_id_message()),
        }
    }
    dependencies
}

/// Which roles the app may have depends on its group, so that is checked with the change.
fn role_of(posted: &PostedApp, errors: &mut Violations) -> Role {
    Role::checked(posted.role.as_deref().unwrap_or("*")).unwrap_or_else(|invalid| {
        errors.add("/role", invalid.to_string());
        Role::any()
    })
}

/// Compat: no offer can have resources of another role than `*` and the app's own. Marathon 1.4 kept such roles, 1.9
/// drops them, and 1.10 refuses them. Dropping them runs the definitions that were written for any of these.
fn accepted_roles_of(posted: &PostedApp, role: &Role) -> Option<BTreeSet<Role>> {
    let given = posted.accepted_resource_roles.as_ref()?.iter().map(|it| Role::new(it.as_str()));
    let usable: BTreeSet<Role> = given.filter(|it| it == role || *it == Role::any()).collect();
    Some(if usable.is_empty() { [Role::any()].into() } else { usable })
}

/// The message for something that is not supported.
fn unsupported(what: &str) -> String {
    format!("{what} is not supported yet")
}

/// Whether a field is effectively unset: absent, empty, or the default of its type.
pub(super) fn is_blank(value: &Value) -> bool {
    match value {
        Value::Null | Value::Bool(false) => true,
        Value::Bool(true) => false,
        Value::Number(number) => number.as_f64().is_some_and(|number| number == 0.0),
        Value::String(text) => text.is_empty(),
        Value::Array(elements) => elements.is_empty(),
        Value::Object(members) => members.is_empty(),
    }
}
