//! Pods: several containers that run together, and share a network and volumes.
//!
//! A pod is checked as if it were apps: one for how it is scheduled, and one for each container. So both kinds obey the
//! same rules. `as_apps` makes those apps, and `shape` has the rules that only pods have.

mod as_apps;
mod shape;

use std::time::Duration;

use model::Scalar;
use wire::marathon::{self, PodContainer, PodResources};

use super::parse::{self, exec_command, quantity};
use super::{
    Body, Command, ExecutorResources, InvalidDefinition, Limit, Linux, Networking, Probe,
    ResourceLimits, RunSpec, SharedVolume, Violations, Volume, Workload,
};

/// The most containers of one pod.
pub const MAX_CONTAINERS: usize = 100;

/// What a pod has in place of an app's single workload.
#[derive(Debug, Clone, PartialEq)]
pub struct Pod {
    pub(crate) workloads: Vec<Workload>,
    /// Each has its name as its path.
    pub(crate) persistent_volumes: Vec<Volume>,
    pub(crate) executor_resources: ExecutorResources,
    linux: Linux,
    /// The members of its JSON that have no counterpart in an app, with their defaults filled in.
    pub(crate) contents: marathon::Pod,
}

impl Pod {
    /// The IPC namespace that its containers may share.
    pub fn linux(&self) -> &Linux {
        &self.linux
    }
}

impl RunSpec {
    /// Why a request that creates something, or is meant for the other kind of definition, cannot have this id.
    pub fn other_kind(&self) -> String {
        let (kind, path) = if self.is_pod() { ("a pod", "pods") } else { ("an app", "apps") };
        let id = self.id();
        format!("'{id}' is {kind} that exists already; change or delete it at /v2/{path}{id}")
    }

    /// Like [`RunSpec::parse`], for a pod.
    ///
    /// # Errors
    /// If the definition violates the schema or a rule, or can never run.
    pub fn parse_pod(posted: marathon::Pod) -> Result<Self, InvalidDefinition> {
        Self::assemble_pod(posted)?.check_network()
    }

    pub(super) fn assemble_pod(mut posted: marathon::Pod) -> Result<Self, InvalidDefinition> {
        shape::check(&posted)?;
        shape::fill_in(&mut posted);
        let mut spec = as_apps::whole(&posted)?;
        let mut errors = Violations::default();
        shape::check_names(&posted, &spec, &mut errors);
        errors.forbid(
            posted.autoscale.as_ref().is_some_and(|it| !parse::is_blank(it)),
            "/autoscale",
            "is only for apps; scale a pod with `scaling.instances`",
        );
        errors.forbid(
            posted.domains.as_ref().is_some_and(|it| !parse::is_blank(it)),
            "/domains",
            "is only for apps; give a pod its domains with `ekiden domain add`",
        );
        let linux = parse::linux(posted.linux_info.as_ref(), "/linuxInfo", &mut errors);
        errors.forbid(
            linux.seccomp.is_some(),
            "/linuxInfo/seccomp",
            "can only be set for a container",
        );
        errors.or_invalid()?;

        let mut workloads = Vec::<Workload>::new();
        for (index, container) in posted.containers.iter().flatten().enumerate() {
            let first_port = workloads.last().map_or(0, |it| it.ports.end);
            let app = as_apps::container(&posted, index, container, spec.id())?;
            workloads.push(spec.adopt(&posted, container, &app, first_port));
        }
        let mut errors = Violations::default();
        crate::config_files::check(&workloads, &mut errors);
        parse::check_secret_count(workloads.iter().map(|it| &it.secrets), &mut errors);
        errors.or_invalid()?;
        if posted.legacy_shared_cgroups == Some(true) {
            share_memory(&mut workloads);
        }
        spec.take_exact_values(&posted);
        let PodResources { cpus, mem, disk, .. } =
            posted.executor_resources.clone().unwrap_or_default();
        let [cpus, mem, disk] = [cpus, mem, disk].map(|it| quantity(it, 0.0));
        spec.body = Body::Pod(Box::new(Pod {
            workloads,
            persistent_volumes: spec.volumes().cloned().collect(),
            executor_resources: ExecutorResources { cpus, mem, disk },
            linux,
            contents: contents_of(posted),
        }));
        let mut errors = Violations::default();
        parse::volumes::check_mounts(&spec, "/volumes", &mut errors);
        errors.forbid(
            spec.has_mounts() && spec.is_on_every_agent(),
            "/onEveryAgent",
            "does not go with a named volume; use a host volume",
        );
        errors.or_invalid()?;
        Ok(spec)
    }

    /// Takes over the health check of `app`, which stands for `container`, and returns its workload.
    fn adopt(
        &mut self,
        pod: &marathon::Pod,
        container: &PodContainer,
        app: &Self,
        first_port: usize,
    ) -> Workload {
        let mut workload = app.workload().clone();
        let offset = u32::try_from(first_port).unwrap_or(u32::MAX);
        workload.name.clone_from(&container.name);
        workload.labels = container.labels.clone().unwrap_or_default();
        workload.ports = first_port..first_port + workload.ports.len();
        let grace = container.lifecycle.as_ref().and_then(|it| it.kill_grace_period_seconds);
        workload.kill_grace_period = grace.map(Duration::from_secs_f64);
        let overrides = container.exec.as_ref().and_then(|it| it.override_entrypoint);
        if let (Command::Arguments(words), Some(true)) = (&workload.command, overrides) {
            workload.command = Command::Program(words.clone());
        }
        let mounts = as_apps::mounts(pod, container);
        let shared = mounts.filter(|(_, volume)| volume.host.is_none() && volume.secret.is_none());
        workload.shared_volumes = Vec::from_iter(shared.map(|(mount, _)| SharedVolume {
            name: mount.name.clone().unwrap_or_default(),
            container_path: mount.mount_path.clone().unwrap_or_default(),
            is_writable: mount.read_only != Some(true),
        }));
        if let Some(port) = workload.check.as_mut().and_then(|it| it.action.port_mut()) {
            port.shift(offset);
        }
        let first_check = self.health_checks.len();
        for mut check in app.health_checks.iter().cloned() {
            match &mut check.probe {
                Probe::Http { port, .. } | Probe::Tcp { port, .. } => port.shift(offset),
                Probe::Command(command) => {
                    let exec = container.health_check.as_ref().and_then(|it| it.exec.as_ref());
                    let given = exec.and_then(|it| exec_command(it.command.as_ref()?));
                    *command = given.unwrap_or_else(|| command.clone());
                }
            }
            self.health_checks.push(check);
        }
        workload.health_checks = first_check..self.health_checks.len();
        workload
    }

    /// Sets what an app cannot say: fractions of seconds, and host ports that differ from the service ports.
    fn take_exact_values(&mut self, pod: &marathon::Pod) {
        if let Some(given) = pod.scheduling.as_ref().and_then(|it| it.backoff.as_ref()) {
            let backoff = &mut self.backoff;
            backoff.initial = given.backoff.map_or(backoff.initial, Duration::from_secs_f64);
            backoff.max = given.max_launch_delay.map_or(backoff.max, Duration::from_secs_f64);
        }
        if let Networking::Host { port_definitions, .. } = &mut self.networking {
            for (definition, endpoint) in port_definitions.iter_mut().zip(as_apps::endpoints(pod)) {
                let port = endpoint.host_port.and_then(|port| u16::try_from(port).ok());
                definition.host_port = port.filter(|port| *port != 0);
            }
        }
    }
}

/// Compat: in Mesos, such containers are in one cgroup. Here each has its own, with room for the memory of all.
fn share_memory(workloads: &mut [Workload]) {
    let total = workloads.iter().map(|it| it.mem).fold(Scalar::ZERO, Scalar::saturating_add);
    for workload in workloads {
        workload.resource_limits = Some(ResourceLimits { cpus: None, mem: Some(Limit::At(total)) });
    }
}

fn contents_of(mut posted: marathon::Pod) -> marathon::Pod {
    for container in posted.containers.iter_mut().flatten() {
        container.endpoints.iter_mut().flatten().for_each(|it| it.service_port = None);
        container.config_files = None;
    }
    marathon::Pod {
        user: posted.user,
        environment: posted.environment,
        containers: posted.containers,
        volumes: posted.volumes,
        executor_resources: posted.executor_resources,
        linux_info: posted.linux_info,
        legacy_shared_cgroups: posted.legacy_shared_cgroups,
        ..marathon::Pod::default()
    }
}
