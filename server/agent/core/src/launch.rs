//! What the steps of a launch work on, and how it follows from what an executor's container runs.

mod mounting;
mod sources;
mod volumes;

use std::fmt;

use model::AgentId;
use model::hooks::Hook;
use model::protocol::OwnLabel;
use proto::mesos::v1::{FrameworkInfo, TaskInfo};

pub(crate) use self::sources::borrowed;
use crate::container::{ContainerName, ContainerSpec, Kind, Limits, ProcessSpec};
use crate::content::{self, ContentMount, Source};
use crate::docker_task::{self, Unrunnable};
use crate::engine_options::Gpus;
use crate::executor::Executor;
use crate::fetch::FetchItem;
use crate::holdings::{Folder, Holdings};
use crate::secrets::{self, SecretFile};
use crate::settings::Settings;
use crate::{check, environment, hooks, image_task, process_task};

/// Docker parameters that would contradict limits that follow the tasks.
const LIMIT_PARAMETERS: [&str; 7] = [
    "cpu-period",
    "cpu-quota",
    "cpu-shares",
    "cpus",
    "memory",
    "memory-reservation",
    "memory-swap",
];

/// One step of a launch. Each can be repeated, so a restarted agent begins again with the first.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Step {
    /// Create the sandbox and fetch the files into it. They come first, because they may include the registry's
    /// credentials.
    Prepare,
    /// Make sure that the image is present.
    Pull,
    /// Write the secret files, and create the container.
    Create,
    /// Start the container.
    Start,
}

/// A container to start.
#[derive(Clone, PartialEq, Eq)]
pub struct Launch {
    /// The container.
    pub name: ContainerName,
    /// Files to fetch into the sandbox first.
    pub fetch: Vec<FetchItem>,
    /// Files that `spec` mounts. They are removed with the container.
    pub secret_files: Vec<SecretFile>,
    /// What `spec` mounts from the content store.
    pub content: Vec<ContentMount>,
    /// The folders of the persistent volumes that `spec` mounts.
    pub volumes: Vec<String>,
    /// If a program has written to those, the containers of this app have to end before it starts.
    pub yields_to: Option<model::AppId>,
    /// Folders to create in the sandbox of its default executor, for any user to write to.
    pub shared_folders: Vec<String>,
    /// What to run.
    pub spec: Spec,
    /// What runs in the container once it has started.
    pub post_start: Vec<Hook>,
    /// Whether it runs a custom executor, which gets a token to prove who it is.
    pub needs_token: bool,
}

/// The specification of a container, for the containerizer that runs it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Spec {
    /// A container with an image.
    Docker(Box<ContainerSpec>),
    /// A command without one.
    Process(Box<ProcessSpec>),
    /// Nothing but the sandbox at this path, for a default executor without a holder. [`Step::Prepare`] is its only step.
    Sandbox(String),
}

impl Spec {
    /// Adds an environment variable, or replaces one of the same name.
    pub fn set_variable(&mut self, name: &str, value: String) {
        let all = match self {
            Self::Docker(spec) => &mut spec.environment,
            Self::Process(spec) => &mut spec.environment,
            Self::Sandbox(_) => return,
        };
        all.retain(|(known, _)| known != name);
        all.push((name.to_owned(), value));
    }

    fn set_limits(&mut self, limits: Limits) {
        let Limits { cpu_shares, cpu_quota, memory_bytes, memory_reservation_bytes } = limits;
        let signed = |amount: u64| i64::try_from(amount).unwrap_or(i64::MAX);
        match self {
            Self::Docker(spec) => {
                (spec.cpu_shares, spec.cpu_quota) = (signed(cpu_shares), cpu_quota.map(signed));
                spec.memory_bytes = memory_bytes.map_or(0, signed);
                spec.memory_reservation_bytes = memory_reservation_bytes.map(signed);
            }
            Self::Process(spec) => {
                (spec.cpu_shares, spec.cpu_quota) = (cpu_shares, cpu_quota);
                (spec.memory_bytes, spec.memory_reservation_bytes) =
                    (memory_bytes, memory_reservation_bytes);
            }
            Self::Sandbox(_) => {}
        }
    }

    /// Hands over the GPUs with these numbers. They take the place of those that a Docker parameter selects.
    fn set_gpus(&mut self, numbers: &[u32]) {
        let devices: Vec<_> = numbers.iter().map(u32::to_string).collect();
        if let Self::Docker(spec) = self {
            let asked = spec.options.gpus.take().unwrap_or_default();
            spec.options.gpus = Some(Gpus { count: None, devices, ..asked });
        } else {
            self.set_variable("NVIDIA_VISIBLE_DEVICES", devices.join(","));
            self.set_variable("CUDA_VISIBLE_DEVICES", devices.join(","));
            // CUDA would otherwise number the devices by their speed.
            self.set_variable("CUDA_DEVICE_ORDER", "PCI_BUS_ID".to_owned());
        }
    }
}

impl fmt::Debug for Launch {
    // The environment may contain secrets.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Launch").field("name", &self.name).finish_non_exhaustive()
    }
}

/// What a launch depends on, besides the program that it starts.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Context<'a> {
    pub(crate) executor: &'a Executor,
    pub(crate) agent: &'a AgentId,
    pub(crate) settings: &'a Settings,
    /// The executor's framework, if it is known.
    pub(crate) framework: Option<&'a FrameworkInfo>,
    /// The default executor of a member.
    pub(crate) parent: Option<&'a Executor>,
}

impl Launch {
    /// The launch of `program`, which includes the values of its secrets.
    pub(crate) fn of(
        mut program: TaskInfo,
        context: Context<'_>,
        holdings: &Holdings,
        lent: &[Folder],
    ) -> Result<Self, Unrunnable> {
        let Context { executor, settings, .. } = context;
        let name = executor.name.clone();
        check::validate(&program).map_err(Unrunnable::Unsupported)?;
        let folder = format!("{}/{}/{name}", settings.work_dir, secrets::FOLDER);
        let secret_files = secrets::take_files(&mut program, &folder)?;
        let folder =
            format!("{}/{}/{}/{name}", settings.work_dir, content::FOLDER, content::MOUNTS);
        let content = content::take_mounts(&mut program, &folder)?;
        let (mut volumes, mut shared_folders) = (Vec::new(), Vec::new());
        if let Some(parent) = context.parent {
            sources::join(&mut program, parent)?;
            let listing = format!("{}/tasks/{}", parent.sandbox, executor.id);
            shared_folders.extend((!parent.is_hidden()).then_some(listing));
        }
        if executor.is_default() {
            let mut given = program.container.iter().filter(|_| !executor.is_hidden());
            given.try_for_each(image_task::check_default)?;
        } else {
            let folders = sources::resolve(&mut program, context, holdings)?;
            volumes = volumes::mount(&mut program, holdings, &settings.work_dir)?;
            volumes.extend(folders.persistent);
            shared_folders.extend(folders.shared);
        }
        volumes.extend(lent.iter().map(|it| it.path(&settings.work_dir)));
        let mut spec = spec_of(&program, context)?;
        crate::one_off::apply(&program, &mut spec);
        mounting::apply(&program, &mut spec, &settings.work_dir)?;
        let post_start = hooks::of(&program)?.post_start;
        if let Spec::Docker(spec) = &mut spec {
            let has_tree = |folder: &String| {
                content
                    .iter()
                    .any(|it| matches!(&it.source, Source::Volume(own, _) if own == folder))
            };
            let is_own = |path: &String| {
                lent.iter().any(|it| it.is_of_instance() && it.path(&settings.work_dir) == *path)
            };
            let fills_all = OwnLabel::DockerDefaults.is_on_in(program.labels.as_ref());
            let of_image = volumes.iter().filter(|it| !has_tree(it) && (fills_all || is_own(it)));
            spec.options.seeded_folders.extend(of_image.cloned());
        }
        let fetch = FetchItem::all_of(program.command.as_ref())
            .map_err(|invalid| Unrunnable::Unsupported(invalid.to_string()))?;
        let custom = executor.custom.as_ref().filter(|_| !executor.is_default());
        if let Some(custom) = custom {
            spec.set_limits(custom.demand.limits(settings.limits_cpu));
        }
        if !executor.gpus.is_empty() {
            spec.set_gpus(&executor.gpus);
        }
        let needs_token = custom.is_some();
        let yields = OwnLabel::SoleWriterOnceWritten.is_on_in(program.labels.as_ref());
        Ok(Self {
            name,
            yields_to: crate::agent::app_of_task(&program.task_id.value).filter(|_| yields),
            fetch,
            secret_files,
            content,
            volumes,
            shared_folders,
            spec,
            post_start,
            needs_token,
        })
    }

    /// Absolute path of the sandbox.
    #[must_use]
    pub fn sandbox(&self) -> &str {
        match &self.spec {
            Spec::Docker(spec) => &spec.sandbox,
            Spec::Process(spec) => &spec.sandbox,
            Spec::Sandbox(path) => path,
        }
    }

    /// Whether it asks for the cluster's network, and has no address there yet.
    #[must_use]
    pub fn wants_network(&self) -> bool {
        matches!(&self.spec, Spec::Docker(spec) if spec.network.mode() == overlay::NAME)
    }

    /// Whether [`Step::Pull`] is among its steps.
    pub(crate) fn pulls(&self) -> bool {
        let is_stored = |image| model::content::ImageName::of(image).is_some();
        matches!(&self.spec, Spec::Docker(spec) if !spec.options.never_pulls || is_stored(&spec.image))
    }
}

fn spec_of(program: &TaskInfo, context: Context<'_>) -> Result<Spec, Unrunnable> {
    let Context { executor, settings, .. } = context;
    let missing = |what: &str, containerizer: &str| {
        Err(Unrunnable::Unsupported(format!(
            "the task {what}, and this agent was started without the {containerizer} containerizer \
             (--containerizers)"
        )))
    };
    match executor.name.kind() {
        _ if executor.has_no_container() => {
            process_task::refuse_unsupported(program)?;
            Ok(Spec::Sandbox(executor.sandbox.clone()))
        }
        Kind::Docker if settings.runs_docker => {
            Ok(Spec::Docker(Box::new(container_spec(program, context)?)))
        }
        Kind::Docker if executor.is_default() => missing("needs a namespace of its own", "docker"),
        Kind::Docker if image_task::image_of(program).is_some() => {
            missing("has an image", "docker")
        }
        Kind::Docker => missing("has a DOCKER container", "docker"),
        Kind::Process if settings.runs_processes => {
            Ok(Spec::Process(Box::new(process_task::process_spec(program, context)?)))
        }
        Kind::Process => missing("is a command without a container", "mesos"),
    }
}

fn container_spec(program: &TaskInfo, context: Context<'_>) -> Result<ContainerSpec, Unrunnable> {
    let Context { executor, agent, settings, .. } = context;
    let role = match &executor.custom {
        Some(_) if executor.is_default() => "ekiden.holder",
        Some(_) => "ekiden.executor",
        None => "ekiden.task",
    };
    let labels = [
        ("ekiden.cluster", settings.cluster.as_str()),
        ("ekiden.agent-dir", settings.directory_id.as_str()),
        ("ekiden.agent", agent.as_str()),
        ("ekiden.framework", executor.framework.as_str()),
        (role, executor.id.as_str()),
    ];
    let surroundings = docker_task::LaunchContext {
        container_name: executor.name.as_str(),
        address: &settings.ip,
        sandbox: &executor.sandbox,
        sandbox_mount: &settings.sandbox_mount,
        labels: &labels,
        limits_cpu: settings.limits_cpu,
        dns: &settings.container_dns,
    };
    let image = image_task::image_of(program);
    let mut spec = match image {
        _ if executor.is_default() => {
            return image_task::holder_spec(program, context, surroundings);
        }
        Some(image) => image_task::container_spec(program, image, context, surroundings)?,
        None => docker_task::container_spec(program, surroundings)?,
    };
    let Some(custom) = &executor.custom else {
        let inherited = image.map(|_| environment::of_executor(context, settings.kill_grace));
        spec.environment.splice(..0, inherited.unwrap_or_default());
        return Ok(spec);
    };
    let docker = program.container.iter().flat_map(|container| &container.docker);
    let mut parameters = docker.flat_map(|docker| &docker.parameters);
    if let Some(fixed) = parameters.find(|it| LIMIT_PARAMETERS.contains(&it.key.as_str())) {
        return Err(Unrunnable::Unsupported(format!(
            "parameter `{}` of an executor is not allowed: its limits follow its own resources and those of its tasks",
            fixed.key
        )));
    }
    let grace = custom.requested_grace().unwrap_or(settings.kill_grace);
    spec.environment.splice(..0, environment::of_executor(context, grace));
    Ok(spec)
}
