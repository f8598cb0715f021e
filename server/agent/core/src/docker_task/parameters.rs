//! `container.docker.parameters`: options of `docker run`, translated for the engine's API.
//!
//! Mesos passes each parameter to `docker run` as `--key=value`. Here the parameters are applied after the task's own
//! settings, so they take precedence, as they would on the command line. If `net` or `network` is given more than once,
//! the first value wins. Keys are the long option names without the leading dashes. [`option_lists`] lists how each
//! option of `docker run` is handled; any other key is rejected as unknown.

mod grammar;
mod mount;
mod option_lists;
mod ports;

use proto::mesos::v1::{Parameter, TaskInfo};

pub use self::option_lists::SUPPORTED;
use self::option_lists::{IGNORED, PARTLY_SUPPORTED, REFUSED};
use super::{LaunchContext, Unrunnable};
use crate::container::DISPOSABLE_LABEL;
use crate::container::{ContainerSpec, Network};
use crate::engine_options::EngineOptions;

/// Applies the parameters to `spec`, in their order.
pub(super) fn apply(
    spec: &mut ContainerSpec,
    context: LaunchContext<'_>,
    parameters: &[Parameter],
) -> Result<(), Unrunnable> {
    let mut network = None;
    for Parameter { key, value } in parameters {
        if matches!(key.as_str(), "net" | "network") {
            network.get_or_insert(value.as_str());
            continue;
        }
        let is_applied = spec_option(spec, key, value)?
            || text(&mut spec.options, key, value)
            || list(&mut spec.options, key, value)
            || pair(&mut spec.options, key, value)?
            || number(spec, key, value)?
            || switch(spec, key, value)?
            || health(&mut spec.options, key, value)?
            || rate(&mut spec.options, key, value)?
            || network_option(spec, context, key, value)?
            || file(spec, key, value)?
            || special(spec, key, value)?;
        if !is_applied && !IGNORED.contains(&key.as_str()) {
            refuse(key, value)?;
        }
    }
    if let Some(name) = network {
        spec.network = Network::from_name(name)
            .ok_or_else(|| invalid("network", name, "expected the name of a network"))?;
    }
    Ok(())
}

/// Whether the task's container is removed as soon as it has ended (`--rm`).
pub(crate) fn is_auto_removed(task: &TaskInfo) -> bool {
    let docker = task.container.as_ref().and_then(|container| container.docker.as_ref());
    let parameters = docker.map(|docker| docker.parameters.as_slice()).unwrap_or_default();
    let last = parameters.iter().rfind(|parameter| parameter.key == "rm");
    last.is_some_and(|parameter| parse_bool(&parameter.value) == Some(true))
}

fn refuse(key: &str, value: &str) -> Result<(), Unrunnable> {
    let refused = |what: &str, reason: &str| {
        Unrunnable::Unsupported(format!("parameter `{key}` of a Docker task {what}: {reason}"))
    };
    if let Some((_, accepted, reason)) = PARTLY_SUPPORTED.iter().find(|(name, ..)| *name == key) {
        return match accepted.contains(&value) {
            true => Ok(()),
            false => Err(refused(&format!("cannot be `{value}`"), reason)),
        };
    }
    Err(match REFUSED.iter().find(|(name, _)| *name == key) {
        Some((_, reason)) => refused("is not allowed", reason),
        None => Unrunnable::Options(format!("unknown flag: --{key}")),
    })
}

fn invalid(key: &str, value: &str, reason: &str) -> Unrunnable {
    Unrunnable::Options(format!("invalid argument \"{value}\" for \"--{key}\" flag: {reason}"))
}

/// Returns an absolute path on the host. A path that begins with a dot is relative to the sandbox, because that is
/// where Mesos runs `docker`.
fn host_path(path: &str, sandbox: &str) -> Option<String> {
    let in_sandbox = |path: &str| format!("{sandbox}/{path}");
    match path {
        _ if path.starts_with('/') => Some(path.to_owned()),
        "." => Some(sandbox.to_owned()),
        _ => path.strip_prefix("./").map(in_sandbox),
    }
}

/// Applies an option that maps to a field of `ContainerSpec` itself, such as `hostname` or `env`.
fn spec_option(spec: &mut ContainerSpec, key: &str, value: &str) -> Result<bool, Unrunnable> {
    match key {
        "hostname" => spec.hostname = Some(value.to_owned()).filter(|name| !name.is_empty()),
        "entrypoint" => spec.entrypoint = Some(vec![value.to_owned()]),
        "env" => match value.split_once('=') {
            Some((name, value)) if !name.is_empty() => {
                spec.environment.push((name.to_owned(), value.to_owned()));
            }
            // `docker run` would first look into its own environment, but the agent's is not for tasks.
            None if !value.is_empty() => spec.options.unset_variables.push(value.to_owned()),
            Some(_) | None => return Err(invalid(key, value, "expected NAME=VALUE")),
        },
        "label" => {
            let (name, value) = value.split_once('=').unwrap_or((value, ""));
            // Ignore labels that start with `ekiden.`, because the agent uses them to recognise its containers.
            if !name.starts_with("ekiden.") {
                spec.labels.insert(name.to_owned(), value.to_owned());
            }
        }
        _ => return Ok(false),
    }
    Ok(true)
}

fn text(options: &mut EngineOptions, key: &str, value: &str) -> bool {
    let option = match key {
        "user" => &mut options.user,
        "workdir" => &mut options.working_directory,
        "domainname" => &mut options.domain_name,
        "stop-signal" => &mut options.stop_signal,
        "platform" => &mut options.platform,
        "ip" => &mut options.ip,
        "ip6" => &mut options.ip6,
        "mac-address" => &mut options.mac_address,
        "ipc" => &mut options.ipc,
        "pid" => &mut options.pid,
        "uts" => &mut options.uts,
        "userns" => &mut options.user_namespace,
        "cgroup-parent" => &mut options.cgroup_parent,
        "runtime" => &mut options.runtime,
        "cpuset-cpus" => &mut options.cpuset_cpus,
        "cpuset-mems" => &mut options.cpuset_mems,
        "volume-driver" => &mut options.volume_driver,
        "log-driver" => &mut options.log_driver,
        _ => return false,
    };
    *option = Some(value.to_owned());
    true
}

fn list(options: &mut EngineOptions, key: &str, value: &str) -> bool {
    let option = match key {
        "dns" => &mut options.dns,
        "dns-search" => &mut options.dns_search,
        "dns-opt" | "dns-option" => &mut options.dns_options,
        "cap-add" => &mut options.added_capabilities,
        "cap-drop" => &mut options.dropped_capabilities,
        "group-add" => &mut options.groups,
        "link" => &mut options.links,
        "link-local-ip" => &mut options.link_local_ips,
        "volumes-from" => &mut options.volumes_from,
        "net-alias" | "network-alias" => &mut options.network_aliases,
        "device-cgroup-rule" => &mut options.device_rules,
        _ => return false,
    };
    option.push(value.to_owned());
    true
}

/// Applies an option whose value has the form `name=value`.
fn pair(options: &mut EngineOptions, key: &str, value: &str) -> Result<bool, Unrunnable> {
    let option = match key {
        "sysctl" => &mut options.sysctls,
        "log-opt" => &mut options.log_options,
        "storage-opt" => &mut options.storage_options,
        "annotation" => &mut options.annotations,
        _ => return Ok(false),
    };
    let (name, text) =
        value.split_once('=').ok_or_else(|| invalid(key, value, "expected NAME=VALUE"))?;
    option.insert(name.to_owned(), text.to_owned());
    Ok(true)
}

fn number(spec: &mut ContainerSpec, key: &str, value: &str) -> Result<bool, Unrunnable> {
    let integer =
        || value.parse::<i64>().map_err(|_| invalid(key, value, "expected a whole number"));
    let size =
        || grammar::bytes(value).ok_or_else(|| invalid(key, value, "expected a size such as 512m"));
    let options = &mut spec.options;
    match key {
        "cpu-shares" => spec.cpu_shares = integer()?,
        "cpu-quota" => spec.cpu_quota = Some(integer()?),
        "cpu-period" => options.cpu_period = Some(integer()?),
        "cpu-rt-period" => options.realtime_period = Some(integer()?),
        "cpu-rt-runtime" => options.realtime_runtime = Some(integer()?),
        "cpus" => {
            let amount =
                value.parse::<f64>().ok().and_then(|cpus| model::Scalar::from_f64(cpus).ok());
            let amount = amount.ok_or_else(|| invalid(key, value, "expected a number of CPUs"))?;
            // The engine accepts either a CPU quota or `nano_cpus`, not both.
            spec.cpu_quota = None;
            options.nano_cpus = Some(amount.thousandths().saturating_mul(1_000_000));
        }
        "memory" => spec.memory_bytes = size()?,
        "memory-reservation" => spec.memory_reservation_bytes = Some(size()?),
        "memory-swap" if value == "-1" => options.memory_swap_bytes = Some(-1),
        "memory-swap" => options.memory_swap_bytes = Some(size()?),
        "shm-size" => options.shm_bytes = Some(size()?),
        "memory-swappiness" => options.memory_swappiness = Some(integer()?),
        "pids-limit" => options.pids_limit = Some(integer()?),
        "oom-score-adj" => options.oom_score_adjustment = Some(integer()?),
        "stop-timeout" => options.stop_timeout = Some(integer()?),
        "blkio-weight" => {
            let weight = value.parse().map_err(|_| invalid(key, value, "expected a weight"))?;
            options.block_io_weight = Some(weight);
        }
        _ => return Ok(false),
    }
    Ok(true)
}

/// Parses a boolean as Go does.
fn parse_bool(value: &str) -> Option<bool> {
    match value {
        "1" | "t" | "T" | "true" | "TRUE" | "True" => Some(true),
        "0" | "f" | "F" | "false" | "FALSE" | "False" => Some(false),
        _ => None,
    }
}

fn switch(spec: &mut ContainerSpec, key: &str, value: &str) -> Result<bool, Unrunnable> {
    let is_on = || parse_bool(value).ok_or_else(|| invalid(key, value, "expected true or false"));
    let options = &mut spec.options;
    match key {
        "privileged" => spec.privileged = is_on()?,
        "init" => options.has_init = Some(is_on()?),
        "read-only" => options.is_read_only = Some(is_on()?),
        "oom-kill-disable" => options.oom_kill_disable = Some(is_on()?),
        "tty" => options.has_terminal = is_on()?,
        "interactive" => options.has_stdin = is_on()?,
        "publish-all" => options.publishes_all = Some(is_on()?),
        "no-healthcheck" => options.health.is_disabled = is_on()?,
        // The agent removes the container itself: see [`is_auto_removed`].
        "rm" if is_on()? => drop(spec.labels.insert(DISPOSABLE_LABEL.to_owned(), String::new())),
        "rm" => drop(spec.labels.remove(DISPOSABLE_LABEL)),
        _ => return Ok(false),
    }
    Ok(true)
}

/// Applies an option for Docker's built-in health check. The agent ignores the results of that check.
fn health(options: &mut EngineOptions, key: &str, value: &str) -> Result<bool, Unrunnable> {
    let health = &mut options.health;
    let time = match key {
        "health-cmd" => {
            health.command = Some(value.to_owned()).filter(|command| !command.is_empty());
            return Ok(true);
        }
        "health-retries" => {
            let retries =
                value.parse().map_err(|_| invalid(key, value, "expected a whole number"))?;
            health.retries = Some(retries);
            return Ok(true);
        }
        "health-interval" => &mut health.interval,
        "health-timeout" => &mut health.timeout,
        "health-start-period" => &mut health.start_period,
        "health-start-interval" => &mut health.start_interval,
        _ => return Ok(false),
    };
    let duration = grammar::nanoseconds(value);
    *time = Some(duration.ok_or_else(|| invalid(key, value, "expected a duration such as 1m30s"))?);
    Ok(true)
}

/// Applies an option that sets the I/O weight or rate limit of one block device.
fn rate(options: &mut EngineOptions, key: &str, value: &str) -> Result<bool, Unrunnable> {
    let option = match key {
        "blkio-weight-device" => &mut options.block_io_weights,
        "device-read-bps" => &mut options.read_bytes,
        "device-write-bps" => &mut options.write_bytes,
        "device-read-iops" => &mut options.read_operations,
        "device-write-iops" => &mut options.write_operations,
        _ => return Ok(false),
    };
    let parse = if key.ends_with("-bps") { grammar::bytes } else { |text: &str| text.parse().ok() };
    let rate = grammar::device_rate(value, parse).map_err(|reason| invalid(key, value, reason))?;
    option.push(rate);
    Ok(true)
}

/// Applies an option that concerns ports or additional host names.
fn network_option(
    spec: &mut ContainerSpec,
    context: LaunchContext<'_>,
    key: &str,
    value: &str,
) -> Result<bool, Unrunnable> {
    let bad_value = |reason: &str| invalid(key, value, reason);
    match key {
        "publish" => {
            spec.ports.extend(ports::published(value, context.address).map_err(bad_value)?)
        }
        "expose" => {
            spec.options.exposed_ports.extend(ports::exposed(value).map_err(bad_value)?);
        }
        "add-host" => {
            let pair = value.split_once(['=', ':']);
            let pair = pair.filter(|(name, ip)| !name.is_empty() && !ip.is_empty());
            let (name, ip) = pair.ok_or_else(|| bad_value("expected NAME:ADDRESS"))?;
            spec.options.extra_hosts.push(format!("{name}:{ip}"));
        }
        _ => return Ok(false),
    }
    Ok(true)
}

/// Applies an option that refers to a file or device on the host. This includes the options for environment files and
/// label files.
fn file(spec: &mut ContainerSpec, key: &str, value: &str) -> Result<bool, Unrunnable> {
    let bad_value = |reason: &str| invalid(key, value, reason);
    let sandbox = spec.sandbox.as_str();
    // Mesos runs `docker` in the sandbox, so relative paths start there.
    let path = || host_path(value, sandbox).unwrap_or_else(|| format!("{sandbox}/{value}"));
    let options = &mut spec.options;
    match key {
        "env-file" => options.environment_files.push(path()),
        "label-file" => options.label_files.push(path()),
        "volume" => volume(options, value, sandbox).map_err(bad_value)?,
        "mount" => {
            options.mounts.push(mount::mount(value, sandbox).map_err(|reason| bad_value(&reason))?);
        }
        "tmpfs" => {
            let (path, mount_options) = value.split_once(':').unwrap_or((value, ""));
            if !path.starts_with('/') {
                return Err(bad_value("the path must be absolute"));
            }
            options.tmpfs.insert(path.to_owned(), mount_options.to_owned());
        }
        "device" => options.devices.push(grammar::device(value).map_err(bad_value)?),
        _ => return Ok(false),
    }
    Ok(true)
}

/// Applies an option whose value needs a dedicated parser.
fn special(spec: &mut ContainerSpec, key: &str, value: &str) -> Result<bool, Unrunnable> {
    let bad_value = |reason: &str| invalid(key, value, reason);
    let options = &mut spec.options;
    match key {
        "ulimit" => options.ulimits.push(grammar::ulimit(value).map_err(bad_value)?),
        "gpus" => options.gpus = Some(grammar::gpus(value).map_err(bad_value)?),
        "pull" => match value {
            "always" => spec.force_pull = true,
            "missing" => {}
            "never" => options.never_pulls = true,
            _ => return Err(bad_value("expected always, missing or never")),
        },
        // The restart policy is validated but never applied. Restarting is the framework's job, and if the engine
        // restarted the container, the framework would not learn that the task had exited.
        "restart" => {
            let policy = value.split(':').next().unwrap_or_default();
            if !["no", "always", "on-failure", "unless-stopped", ""].contains(&policy) {
                return Err(bad_value("unknown restart policy"));
            }
        }
        "cgroupns" => match value {
            "host" | "private" | "" => options.cgroup_namespace = Some(value.to_owned()),
            _ => return Err(bad_value("expected host or private")),
        },
        "security-opt" => {
            let profile = value.strip_prefix("seccomp=").or_else(|| value.strip_prefix("seccomp:"));
            let option = match profile {
                None | Some("unconfined" | "builtin") => value.to_owned(),
                Some(path) => {
                    let sandbox = &spec.sandbox;
                    let path =
                        host_path(path, sandbox).unwrap_or_else(|| format!("{sandbox}/{path}"));
                    format!("seccomp={path}")
                }
            };
            options.security_options.push(option);
        }
        _ => return Ok(false),
    }
    Ok(true)
}

fn volume(options: &mut EngineOptions, value: &str, sandbox: &str) -> Result<(), &'static str> {
    match value.split_once(':') {
        None if value.starts_with('/') => options.anonymous_volumes.push(value.to_owned()),
        None => return Err("the path must be absolute"),
        Some((source, _)) if source.is_empty() || source.starts_with(['~', '.']) => {
            let (source, rest) = value.split_once(':').unwrap_or_default();
            let source = host_path(source, sandbox)
                .ok_or("the source must be a path or the name of a volume")?;
            options.binds.push(format!("{source}:{rest}"));
        }
        Some(_) => options.binds.push(value.to_owned()),
    }
    Ok(())
}

#[cfg(test)]
mod tests;
