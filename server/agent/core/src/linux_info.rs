//! Applies `container.linux_info`, and a member's place in its group, to an image or a command.
//!
//! The parent of a member is its default executor, and that of anything else is the host. A default executor that shares
//! its own parent's namespace passes the host's on to its members.

use proto::mesos::v1::capability_info::Capability;
use proto::mesos::v1::linux_info::IpcMode;
use proto::mesos::v1::{ContainerInfo, LinuxInfo};

use crate::container::{ContainerSpec, Ipc, Network, Surroundings};
use crate::docker_task::{Unrunnable, unsupported};
use crate::executor::group::has_own_network;
use crate::launch::Context;

/// Whether a container shares its parent's namespaces; `None` if it does not say.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Sharing {
    pub(crate) ipc: Option<bool>,
    pub(crate) pid: Option<bool>,
}

impl Sharing {
    pub(crate) fn of(container: Option<&ContainerInfo>) -> Self {
        let Some(linux) = linux_of(container) else { return Self::default() };
        let ipc = match linux.ipc_mode() {
            IpcMode::Unknown => None,
            IpcMode::Private => Some(false),
            IpcMode::ShareParent => Some(true),
        };
        Self { ipc, pid: linux.share_pid_namespace }
    }
}

/// The namespaces that a container enters. Each is the holder's, the host's (`Some(None)`), or not shared.
struct Shared<'a> {
    network: Option<&'a str>,
    ipc: Option<Option<&'a str>>,
    pid: Option<Option<&'a str>>,
}

fn linux_of(container: Option<&ContainerInfo>) -> Option<&LinuxInfo> {
    container?.linux_info.as_deref()
}

fn shared<'a>(
    container: Option<&ContainerInfo>,
    context: Context<'a>,
) -> Result<Shared<'a>, Unrunnable> {
    let wanted = Sharing::of(container);
    if wanted.ipc != Some(false) && linux_of(container).is_some_and(|it| it.shm_size.is_some()) {
        return unsupported("`linux_info.shm_size` needs `linux_info.ipc_mode` to be PRIVATE");
    }
    let theirs = context.parent.and_then(|it| it.custom.as_ref()?.info.container.as_ref());
    let of_parent = |is_wanted: Option<bool>, is_passed_on: Option<bool>| match context.parent {
        _ if is_wanted != Some(true) => Ok(None),
        Some(parent) if is_passed_on != Some(true) && !parent.is_hidden() => {
            if parent.has_no_container() {
                return unsupported(
                    "the task shares a namespace that its running executor was not started with; start a new executor for it",
                );
            }
            Ok(Some(Some(parent.name.as_str())))
        }
        Some(_) | None => Ok(Some(None)),
    };
    Ok(Shared {
        network: context.parent.filter(|_| has_own_network(theirs)).map(|it| it.name.as_str()),
        ipc: of_parent(wanted.ipc, Sharing::of(theirs).ipc)?,
        pid: of_parent(wanted.pid, Sharing::of(theirs).pid)?,
    })
}

/// Sets the options of a container that the engine runs.
pub(crate) fn apply(
    spec: &mut ContainerSpec,
    container: &ContainerInfo,
    context: Context<'_>,
) -> Result<(), Unrunnable> {
    let Shared { network, ipc, pid } = shared(Some(container), context)?;
    let mode = |it: Option<&str>| it.map_or("host".to_owned(), |it| format!("container:{it}"));
    let options = &mut spec.options;
    if network.is_some() {
        spec.network = Network::Named(mode(network));
        // The name servers are the holder's, and the engine refuses others.
        (options.dns, options.dns_search, options.dns_options) = Default::default();
    }
    (options.ipc, options.pid) = (ipc.map(mode), pid.map(mode));
    let Some(linux) = &container.linux_info else { return Ok(()) };
    options.shm_bytes = linux.shm_size.map(|mebibytes| i64::from(mebibytes) << 20);
    options.security_options.extend(seccomp(linux, context)?.map(|it| format!("seccomp={it}")));
    if let Some(names) = capabilities(linux, options.user.as_deref())? {
        (options.dropped_capabilities, options.added_capabilities) =
            (vec!["ALL".to_owned()], names);
    }
    Ok(())
}

/// The value of the engine's option `seccomp`; `None` for its default profile.
fn seccomp(linux: &LinuxInfo, context: Context<'_>) -> Result<Option<String>, Unrunnable> {
    let Some(seccomp) = &linux.seccomp else { return Ok(None) };
    match (seccomp.profile_name.as_deref(), &context.settings.seccomp_folder) {
        (None, _) => Ok(seccomp.unconfined().then(|| "unconfined".to_owned())),
        (Some(_), _) if seccomp.unconfined() => unsupported(
            "`linux_info.seccomp` can have `profile_name` or be `unconfined`, but not both",
        ),
        (Some(name), _) if name.contains('/') || matches!(name, "" | "." | "..") => {
            unsupported(format!(
                "the seccomp profile `{name}` must be the name of a file in --seccomp_config_dir"
            ))
        }
        (Some(name), Some(folder)) => Ok(Some(format!("{folder}/{name}"))),
        (Some(name), None) => unsupported(format!(
            "the task needs the seccomp profile `{name}`, and this agent has no profiles; start it with --seccomp_config_dir"
        )),
    }
}

/// The only capabilities of the container; `None` for the engine's defaults.
///
/// The engine has one set. Root has all of it, as it has the whole bounding set in Mesos, and other users have none.
fn capabilities(linux: &LinuxInfo, user: Option<&str>) -> Result<Option<Vec<String>>, Unrunnable> {
    let effective = linux.effective_capabilities.as_ref().or(linux.capability_info.as_ref());
    let Some(bounding) = linux.bounding_capabilities.as_ref().or(effective) else {
        return Ok(None);
    };
    let effective = effective.map_or(&[][..], |it| &it.capabilities);
    if !effective.iter().all(|it| bounding.capabilities.contains(it)) {
        return unsupported(
            "`linux_info.effective_capabilities` must all be among `linux_info.bounding_capabilities`",
        );
    }
    if let Some(user) =
        user.filter(|it| model::users::acl_name(it) != "root" && !effective.is_empty())
    {
        return unsupported(format!(
            "the Docker Engine gives effective capabilities only to root, and the task runs as `{user}`; run it as root"
        ));
    }
    let name = |number: &i32| match Capability::try_from(*number) {
        Ok(known) if known != Capability::Unknown => Ok(known.as_str_name().to_owned()),
        Ok(_) | Err(_) => unsupported("`linux_info` names an unknown capability"),
    };
    bounding.capabilities.iter().map(name).collect::<Result<_, _>>().map(Some)
}

/// What a command without an image is surrounded by. It always sees the host's processes, and has no seccomp profile.
pub(crate) fn surroundings(
    container: Option<&ContainerInfo>,
    context: Context<'_>,
) -> Result<Surroundings, Unrunnable> {
    let Shared { network, ipc, pid } = shared(container, context)?;
    let linux = linux_of(container).cloned().unwrap_or_default();
    let refused = [
        ("capability_info", linux.capability_info.is_some()),
        ("effective_capabilities", linux.effective_capabilities.is_some()),
        ("bounding_capabilities", linux.bounding_capabilities.is_some()),
        (
            "seccomp.profile_name",
            linux.seccomp.as_ref().is_some_and(|it| it.profile_name.is_some()),
        ),
        (
            "share_pid_namespace",
            linux.share_pid_namespace == Some(false) || pid.flatten().is_some(),
        ),
    ];
    if let Some((field, _)) = refused.into_iter().find(|(_, is_set)| *is_set) {
        return unsupported(format!(
            "`container.linux_info.{field}` cannot be applied to a command without an image; give the task an image"
        ));
    }
    let hidden = context.parent.filter(|it| it.is_hidden()).map(|it| it.name.as_str());
    Ok(Surroundings {
        holder: network.or(ipc.flatten()).or(hidden).map(str::to_owned),
        engine_volumes: Vec::new(),
        holder_pid: None,
        joins_network: network.is_some(),
        ipc: match ipc {
            Some(Some(_)) => Ipc::Holder,
            None if linux.ipc_mode() == IpcMode::Private => Ipc::Private(linux.shm_size),
            Some(None) | None => Ipc::Host,
        },
        has_terminal: container.is_some_and(|it| it.tty_info.is_some()),
    })
}
