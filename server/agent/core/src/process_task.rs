//! Converts a `TaskInfo` without an image into a process specification, or rejects it with a reason. Also converts the
//! command's exit into a status update.
//!
//! As with Docker tasks, a field that could change how the task runs is never silently ignored: either it is applied,
//! or the task is rejected with a reason that names the field.
//!
//! The environment, limits and messages match those of the Mesos command executor and the Mesos containerizer.

mod volumes;

use std::time::Duration;

use model::cause::EndCause;
use model::{Scalar, TaskState};
use proto::mesos::v1::container_info::Type as ContainerType;
use proto::mesos::v1::r_limit_info::{RLimit, r_limit};
use proto::mesos::v1::task_status::Reason;
use proto::mesos::v1::{
    CommandInfo, ContainerInfo, NetworkInfo, Resource, TaskInfo, TaskResourceLimitation, value,
};

use crate::container::{ProcessExit, ProcessLimit, ProcessSpec, Surroundings};
use crate::docker_task::{Unrunnable, unsupported};
use crate::launch::Context;
use crate::task::{StatusChange, grace};
use crate::{environment, linux_info, secrets};

/// The executor's allowance: resources that Mesos adds to a command task's request to cover its executor.
///
/// Compat: our executor runs outside the task's limits, but we add the same amounts so that any command that fits its
/// limits in Mesos also fits them here.
/// Source: apache/mesos: src/slave/constants.hpp (`DEFAULT_EXECUTOR_CPUS`, `DEFAULT_EXECUTOR_MEM`).
const ALLOWANCE_CPUS_THOUSANDTHS: i64 = 100;
const ALLOWANCE_MEM_THOUSANDTHS: i64 = 32_000;

/// Source: apache/mesos: src/slave/containerizer/mesos/isolators/cgroups/constants.hpp.
const MIN_MEMORY: u64 = 32 << 20;
const MIN_CPU_SHARES: u64 = 2;
const MIN_CPU_QUOTA: u64 = 1_000;

/// The default `PATH` of a command task.
///
/// Source: apache/mesos: 3rdparty/stout/include/stout/os/posix/… (`host_default_path`).
const PATH: &str = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";

/// Whether the task is a plain command: its container, if any, is of type MESOS and has no image.
#[must_use]
pub(crate) fn is_command(task: &TaskInfo) -> bool {
    let is_plain = |container: &ContainerInfo| {
        let mesos = container.mesos.as_ref();
        container.r#type == ContainerType::Mesos as i32
            && mesos.is_none_or(|mesos| mesos.image.is_none())
    };
    task.container.as_ref().is_none_or(is_plain)
}

/// Builds the specification of the command.
///
/// Fails if the task needs something that is not supported, or is invalid.
pub(crate) fn process_spec(
    task: &TaskInfo,
    context: Context<'_>,
) -> Result<ProcessSpec, Unrunnable> {
    refuse_unsupported(task)?;
    let Some(command) = &task.command else {
        return unsupported("the task has neither a command nor a container");
    };
    let (program, arguments) = program(command)?;
    let environment = environment(task, command, context)?;
    let limits = task.container.as_ref().and_then(|container| container.rlimit_info.as_ref());
    let limits = limits.into_iter().flat_map(|info| &info.rlimits).map(limit);
    let memory = mib_to_bytes(thousandths(task, "mem", ALLOWANCE_MEM_THOUSANDTHS));
    let memory_bytes = match bound(task, "mem", ALLOWANCE_MEM_THOUSANDTHS)? {
        None => Some(memory),
        Some(Bound::AtMost(max_amount)) => Some(mib_to_bytes(max_amount)),
        Some(Bound::Unlimited) => None,
    };
    let container = task.container.as_ref();
    let surroundings = Surroundings {
        engine_volumes: volumes::held(container, context.parent.is_some_and(|it| it.is_hidden()))?,
        ..linux_info::surroundings(container, context)?
    };
    let spec = ProcessSpec {
        name: context.executor.name.to_string(),
        program,
        arguments,
        environment,
        user: user(command, context),
        sandbox: context.executor.sandbox.clone(),
        cpu_shares: (cpus(task) * 1_024 / 1_000).max(MIN_CPU_SHARES),
        cpu_quota: cpu_quota(task, context.settings.limits_cpu)?,
        memory_bytes,
        memory_reservation_bytes: Some(memory).filter(|request| Some(*request) != memory_bytes),
        max_processes: context.settings.max_processes,
        volumes: volumes::bound(container)?,
        limits: limits.collect::<Result<_, _>>()?,
        surroundings,
    };
    refuse_nul(&spec)?;
    Ok(spec)
}

pub(crate) fn refuse_unsupported(task: &TaskInfo) -> Result<(), Unrunnable> {
    let empty = ContainerInfo::default();
    let container = task.container.as_ref().unwrap_or(&empty);
    if container.docker.is_some() {
        return unsupported("`container.docker` needs a container of type DOCKER");
    }
    let fields = [
        ("container.hostname", container.hostname.as_ref().is_some_and(|name| !name.is_empty())),
        ("container.network_infos", container.network_infos.iter().any(|it| !is_host_network(it))),
    ];
    match fields.into_iter().find(|(_, is_set)| *is_set) {
        Some((field, _)) => unsupported(format!(
            "`{field}` of a command is not supported here; it needs an image, or a task with a named network"
        )),
        None => Ok(()),
    }
}

/// Whether a network asks for nothing that the host's lacks.
fn is_host_network(network: &NetworkInfo) -> bool {
    let has_address = network.ip_addresses.iter().any(|it| it.ip_address.is_some());
    matches!(network.name(), "" | "host")
        && network.port_mappings.is_empty()
        && network.groups.is_empty()
        && !has_address
}

/// Arguments and variables are passed as NUL-terminated strings, so they cannot contain a NUL.
fn refuse_nul(spec: &ProcessSpec) -> Result<(), Unrunnable> {
    let variables = spec.environment.iter().flat_map(|(name, value)| [name, value]);
    let mut all = spec.arguments.iter().chain([&spec.program]).chain(&spec.user).chain(variables);
    match all.find(|text| text.contains('\0')) {
        Some(text) => unsupported(format!("`{}` contains a NUL", text.escape_debug())),
        None => Ok(()),
    }
}

fn program(command: &CommandInfo) -> Result<(String, Vec<String>), Unrunnable> {
    let value = command.value.clone().filter(|value| !value.is_empty());
    if command.shell.unwrap_or(true) {
        let Some(line) = value else {
            return unsupported("Shell specified but no command value provided");
        };
        return Ok(("/bin/sh".to_owned(), vec!["sh".to_owned(), "-c".to_owned(), line]));
    }
    let Some(program) = value else {
        return unsupported("the command has no program (`value`)");
    };
    // The first argument is `argv[0]`. If there are no arguments, `argv[0]` is the program itself.
    let arguments = match command.arguments.as_slice() {
        [] => vec![program.clone()],
        given => given.to_vec(),
    };
    Ok((program, arguments))
}

pub(crate) fn user(command: &CommandInfo, context: Context<'_>) -> Option<String> {
    let framework_user = || context.framework.map(|framework| framework.user.clone());
    let user = command.user.clone().filter(|user| !user.is_empty()).or_else(framework_user);
    user.filter(|user| context.settings.switches_user && !user.is_empty())
}

/// Builds the environment. As in Mesos, the agent's variables are set first, then the executor's, the task's own, and
/// the containerizer's. Later variables override earlier ones.
fn environment(
    task: &TaskInfo,
    command: &CommandInfo,
    context: Context<'_>,
) -> Result<Vec<(String, String)>, Unrunnable> {
    let settings = context.settings;
    let requested_grace = match &context.executor.custom {
        Some(custom) => custom.requested_grace(),
        None => task.kill_policy.as_ref().and_then(grace).map(|own| own + Duration::from_secs(2)),
    };
    let mut all: Vec<(String, String)> = Vec::new();
    let mut set = |name: &str, value: &str| {
        all.retain(|(known, _)| known != name);
        all.push((name.to_owned(), value.to_owned()));
    };
    set("PATH", PATH);
    set("LIBPROCESS_IP", &settings.ip);
    // Containers are not told: the file is outside of them, and their images may name a library of their own.
    if let Some(path) = &settings.java_library {
        set("MESOS_NATIVE_JAVA_LIBRARY", path);
    }
    for (name, value) in
        environment::of_executor(context, requested_grace.unwrap_or(settings.kill_grace))
    {
        set(&name, &value);
    }
    let given = command.environment.iter().flat_map(|environment| &environment.variables);
    for variable in given {
        if variable.name.is_empty() || variable.name.contains('=') {
            let text = "is not a valid name for an environment variable";
            return unsupported(format!("'{}' {text}", variable.name));
        }
        set(&variable.name, &secrets::value_of(variable)?);
    }
    set("MESOS_SANDBOX", &context.executor.sandbox);
    set("MESOS_ALLOCATION_ROLE", allocation_role(task));
    Ok(all)
}

/// The role to which the task's resources were allocated.
fn allocation_role(task: &TaskInfo) -> &str {
    let mut roles =
        task.resources.iter().filter_map(|it| it.allocation_info.as_ref()?.role.as_deref());
    roles.next().unwrap_or("*")
}

/// Translates a limit such as `RLMT_NOFILE`.
pub(crate) fn limit(given: &RLimit) -> Result<ProcessLimit, Unrunnable> {
    let kind = given.r#type.and_then(|number| r_limit::Type::try_from(number).ok());
    let name = kind.and_then(|kind| kind.as_str_name().strip_prefix("RLMT_").map(str::to_owned));
    let Some(name) = name else {
        return unsupported("`container.rlimit_info` contains an unknown type of limit");
    };
    if given.soft.is_some() != given.hard.is_some() {
        return unsupported(format!(
            "limit `{name}` needs both a soft and a hard value, or neither"
        ));
    }
    Ok(ProcessLimit { name, soft: given.soft, hard: given.hard })
}

/// An upper limit on a resource. A task may set such a limit in addition to the amount that it requests.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Bound {
    /// The limit in thousandths of the resource's unit. It includes the extra amount that is allowed for the executor.
    AtMost(u64),
    /// No limit.
    Unlimited,
}

/// The limit that the task sets for a resource, plus the executor's `allowance`; `None` if the task sets no limit.
///
/// Source: apache/mesos: src/slave/slave.cpp (Mesos also adds the executor's resources to the limit).
fn bound(task: &TaskInfo, name: &str, allowance: i64) -> Result<Option<Bound>, Unrunnable> {
    let unknown = task.limits.keys().find(|name| !matches!(name.as_str(), "cpus" | "mem"));
    if let Some(unknown) = unknown {
        return unsupported(format!(
            "`limits` of a command contains `{unknown}`, but only `cpus` and `mem` can be limited"
        ));
    }
    let Some(limit) = task.limits.get(name) else { return Ok(None) };
    if limit.value.is_infinite() && limit.value.is_sign_positive() {
        return Ok(Some(Bound::Unlimited));
    }
    match Scalar::from_f64(limit.value).map(Scalar::thousandths) {
        Ok(amount) if amount >= thousandths_of(task, name) => {
            let max_amount = amount.saturating_add(allowance);
            Ok(Some(Bound::AtMost(u64::try_from(max_amount).unwrap_or_default())))
        }
        Ok(_) | Err(_) => {
            let value = limit.value;
            unsupported(format!("limit {value} of `{name}` is below the task's request"))
        }
    }
}

fn cpu_quota(task: &TaskInfo, limits_cpu: bool) -> Result<Option<u64>, Unrunnable> {
    let max_amount = match bound(task, "cpus", ALLOWANCE_CPUS_THOUSANDTHS)? {
        None => limits_cpu.then(|| cpus(task)),
        Some(Bound::AtMost(max_amount)) => Some(max_amount),
        Some(Bound::Unlimited) => None,
    };
    Ok(max_amount.map(|max_amount| (max_amount * 100).max(MIN_CPU_QUOTA)))
}

/// Converts thousandths of a mebibyte to bytes; the result is at least [`MIN_MEMORY`].
fn mib_to_bytes(thousandths: u64) -> u64 {
    (thousandths.saturating_mul(1_048_576) / 1_000).max(MIN_MEMORY)
}

fn cpus(task: &TaskInfo) -> u64 {
    thousandths(task, "cpus", ALLOWANCE_CPUS_THOUSANDTHS)
}

/// The amount of a scalar resource, including the executor's allowance.
fn thousandths(task: &TaskInfo, name: &str, allowance: i64) -> u64 {
    u64::try_from(thousandths_of(task, name).saturating_add(allowance)).unwrap_or_default()
}

/// The sum of a scalar resource over all its entries; entries with an invalid amount are skipped.
fn thousandths_of(task: &TaskInfo, name: &str) -> i64 {
    let amounts = task.resources.iter().filter(|resource| resource.name == name);
    let amounts = amounts
        .filter_map(|resource| Scalar::from_f64(resource.scalar.as_ref()?.value).ok())
        .map(Scalar::thousandths);
    amounts.fold(0, i64::saturating_add)
}

/// Builds the terminal status update for a task whose command has ended.
pub(crate) fn ending(exit: &ProcessExit, is_killed: bool) -> StatusChange {
    let state = |otherwise| if is_killed { TaskState::Killed } else { otherwise };
    match exit {
        ProcessExit::Exited(0) => StatusChange::from_executor(state(TaskState::Finished))
            .with_message("Command exited with status 0")
            .exited(0),
        ProcessExit::Exited(status) => StatusChange::from_executor(state(TaskState::Failed))
            .with_message(format!("Command exited with status {status}"))
            .exited((*status).into()),
        ProcessExit::Signaled(signal) => StatusChange {
            wait_status: Some(*signal),
            ..StatusChange::from_executor(state(TaskState::Failed))
                .with_message(format!("Command terminated with signal {}", signal_name(*signal)))
                .because(EndCause::Signaled(signal_name(*signal)))
        },
        ProcessExit::OutOfMemory { limit, used, statistics } => StatusChange {
            limitation: Some(TaskResourceLimitation { resources: vec![memory(*limit)] }),
            cause: Some(EndCause::OutOfMemory),
            ..StatusChange::from_agent(
                state(TaskState::Failed),
                Reason::ContainerLimitationMemory,
                format!(
                    "Memory limit exceeded: Requested: {} Maximum Used: {}\n\nMEMORY STATISTICS: \n{statistics}\n",
                    bytes(*limit),
                    bytes(*used)
                ),
            )
        },
        ProcessExit::OutOfProcesses { end, limit, refused } => {
            let change = ending(end, is_killed);
            let message = change.message.clone().unwrap_or_default();
            // Compat: Mesos never reports that a task has run out of processes, because Mesos does not limit the number
            // of processes in a task's cgroup.
            change.with_message(format!(
                "{message}; starting another process or thread failed {refused} times, because a task may \
                 have at most {limit} (--max_processes_per_task)"
            ))
        }
        ProcessExit::Failed(message) => StatusChange::from_agent(
            state(TaskState::Failed),
            Reason::ContainerLaunchFailed,
            format!("Failed to launch container: {message}"),
        ),
        ProcessExit::Unknown => StatusChange::from_agent(
            state(TaskState::Failed),
            Reason::ExecutorTerminated,
            "The executor ended before the command did",
        ),
    }
}

fn memory(bytes: u64) -> Resource {
    // `bytes` is below 2^53, so the conversion is exact.
    #[expect(clippy::cast_precision_loss, reason = "no machine has that much memory")]
    let mebibytes = bytes as f64 / f64::from(1 << 20);
    Resource {
        name: "mem".to_owned(),
        r#type: value::Type::Scalar as i32,
        scalar: Some(value::Scalar { value: mebibytes }),
        ..Resource::default()
    }
}

/// Formats a number of bytes as Mesos does: in the largest unit that gives a whole number.
///
/// Source: apache/mesos: 3rdparty/stout/include/stout/bytes.hpp.
fn bytes(amount: u64) -> String {
    let mut amount = amount;
    for unit in ["B", "KB", "MB", "GB"] {
        if amount == 0 || !amount.is_multiple_of(1_024) {
            return format!("{amount}{unit}");
        }
        amount /= 1_024;
    }
    format!("{amount}TB")
}

/// Describes a signal as the C library does.
///
/// Source: strsignal(3) of the GNU C library, which Mesos prints.
pub(crate) fn signal_name(signal: i32) -> String {
    const NAMES: [&str; 31] = [
        "Hangup",
        "Interrupt",
        "Quit",
        "Illegal instruction",
        "Trace/breakpoint trap",
        "Aborted",
        "Bus error",
        "Floating point exception",
        "Killed",
        "User defined signal 1",
        "Segmentation fault",
        "User defined signal 2",
        "Broken pipe",
        "Alarm clock",
        "Terminated",
        "Stack fault",
        "Child exited",
        "Continued",
        "Stopped (signal)",
        "Stopped",
        "Stopped (tty input)",
        "Stopped (tty output)",
        "Urgent I/O condition",
        "CPU time limit exceeded",
        "File size limit exceeded",
        "Virtual timer expired",
        "Profiling timer expired",
        "Window changed",
        "I/O possible",
        "Power failure",
        "Bad system call",
    ];
    let index = usize::try_from(signal - 1).ok();
    match index.and_then(|index| NAMES.get(index)) {
        Some(name) => (*name).to_owned(),
        // Real-time signals begin at 34; the C library reserves 32 and 33 for itself.
        None if (34..=64).contains(&signal) => format!("Real-time signal {}", signal - 34),
        None => format!("Unknown signal {signal}"),
    }
}

#[cfg(test)]
mod tests;
