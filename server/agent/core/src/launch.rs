//! What the steps of a launch work on, and how it follows from what an executor's container runs.

mod volumes;

use std::fmt;

use model::AgentId;
use proto::mesos::v1::{FrameworkInfo, TaskInfo};

use crate::container::{ContainerName, ContainerSpec, Kind, Limits, ProcessSpec};
use crate::docker_task::{self, Unrunnable};
use crate::executor::Executor;
use crate::fetch::FetchItem;
use crate::holdings::Holdings;
use crate::secrets::{self, SecretFile};
use crate::settings::Settings;
use crate::{check, environment, process_task};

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
    /// The folders of the persistent volumes that `spec` mounts.
    pub volumes: Vec<String>,
    /// What to run.
    pub spec: Spec,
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
}

impl Spec {
    /// Adds an environment variable, or replaces one of the same name.
    pub fn set_variable(&mut self, name: &str, value: String) {
        let all = match self {
            Self::Docker(spec) => &mut spec.environment,
            Self::Process(spec) => &mut spec.environment,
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
}

impl Launch {
    /// The launch of `program`, which includes the values of its secrets.
    pub(crate) fn of(
        mut program: TaskInfo,
        context: Context<'_>,
        holdings: &Holdings,
    ) -> Result<Self, Unrunnable> {
        let (name, settings) = (context.executor.name.clone(), context.settings);
        check::validate(&program).map_err(Unrunnable::Unsupported)?;
        let folder = format!("{}/{}/{name}", settings.work_dir, secrets::FOLDER);
        let secret_files = secrets::take_files(&mut program, &folder)?;
        let volumes = volumes::mount(&mut program, holdings, &settings.work_dir)?;
        let missing = |what: &str, containerizer: &str| {
            Err(Unrunnable::Unsupported(format!(
                "the task {what}, and this agent was started without the {containerizer} containerizer \
                 (--containerizers)"
            )))
        };
        let mut spec = match name.kind() {
            Kind::Docker if !settings.runs_docker => {
                return missing("has a DOCKER container", "docker");
            }
            Kind::Process if !settings.runs_processes => {
                return missing("is a command without a container", "mesos");
            }
            Kind::Docker => Spec::Docker(Box::new(container_spec(&program, context)?)),
            Kind::Process => {
                Spec::Process(Box::new(process_task::process_spec(&program, context)?))
            }
        };
        let fetch = FetchItem::all_of(program.command.as_ref())
            .map_err(|invalid| Unrunnable::Unsupported(invalid.to_string()))?;
        if let Some(custom) = &context.executor.custom {
            spec.set_limits(custom.demand.limits(settings.limits_cpu));
        }
        Ok(Self {
            name,
            fetch,
            secret_files,
            volumes,
            spec,
            needs_token: context.executor.custom.is_some(),
        })
    }

    /// Absolute path of the sandbox.
    #[must_use]
    pub fn sandbox(&self) -> &str {
        match &self.spec {
            Spec::Docker(spec) => &spec.sandbox,
            Spec::Process(spec) => &spec.sandbox,
        }
    }

    /// Whether [`Step::Pull`] is among its steps.
    pub(crate) fn pulls(&self) -> bool {
        matches!(&self.spec, Spec::Docker(spec) if !spec.options.never_pulls)
    }
}

fn container_spec(program: &TaskInfo, context: Context<'_>) -> Result<ContainerSpec, Unrunnable> {
    let Context { executor, agent, settings, .. } = context;
    let labels = [
        ("ekiden.cluster", settings.cluster.as_str()),
        ("ekiden.agent-dir", settings.directory_id.as_str()),
        ("ekiden.agent", agent.as_str()),
        ("ekiden.framework", executor.framework.as_str()),
        (
            if executor.custom.is_some() { "ekiden.executor" } else { "ekiden.task" },
            executor.id.as_str(),
        ),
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
    let mut spec = docker_task::container_spec(program, surroundings)?;
    let Some(custom) = &executor.custom else { return Ok(spec) };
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
