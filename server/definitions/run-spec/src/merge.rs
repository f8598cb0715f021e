//! Partial updates: if a PUT omits a field, the field keeps its value.

use model::{AppId, Role};
use wire::marathon::{Pod, PodContainer, PostedApp};

use super::migrate::{migrate, mode_of};
use super::parse::volumes_of;
use super::service::Service;
use super::{Autoscale, Executor, InvalidDefinition, RunSpec, Violations, limits, schema};
use crate::render;

impl RunSpec {
    /// This definition under another id and role, without instances or domains, and with service ports of its own.
    ///
    /// # Errors
    /// If it is not valid there, for example because of its secrets.
    pub fn copy_as(&self, id: &AppId, role: &Role) -> Result<Self, InvalidDefinition> {
        let copy = self.with_instances(0).without_service_ports(|_| true);
        let (id, role) = (Some(id.to_string()), Some(role.to_string()));
        match render::pod_definition(&copy) {
            Some(pod) => Self::parse_pod(Pod { id, role, ..pod }),
            None => Self::parse(PostedApp { id, role, domains: None, ..render::posted(&copy) }),
        }
    }

    /// Gives the whole new definition of this app the additions that it says nothing about.
    pub fn keep_additions(&self, app: &mut PostedApp) {
        app.on_every_agent.get_or_insert(self.is_on_every_agent);
        app.config_files.get_or_insert_with(|| self.workload().config_files.to_map());
        app.service = app.service.take().or_else(|| self.service().map(Service::to_json));
        app.autoscale = app.autoscale.take().or_else(|| self.autoscale.map(Autoscale::to_json));
        app.domains = app.domains.take().or_else(|| self.domains_json());
        self.keep_permissions(app);
    }

    fn keep_permissions(&self, app: &mut PostedApp) {
        if app.file_permissions.is_none() {
            app.file_permissions = self.workload().file_permissions.kept_in(app);
        }
    }

    /// The same for a pod, whose containers are recognised by their names, or by their places if they are renamed.
    pub fn keep_pod_additions(&self, pod: &mut Pod) {
        pod.on_every_agent.get_or_insert(self.is_on_every_agent);
        let containers = pod.containers.as_deref_mut().unwrap_or_default();
        let is_new = |it: &PodContainer| self.workloads().iter().all(|old| old.name != it.name);
        for (place, workload) in self.workloads().iter().enumerate() {
            let named = containers.iter().position(|it| it.name == workload.name);
            if let Some(at) = named.or(containers.get(place).is_some_and(is_new).then_some(place)) {
                containers[at].config_files.get_or_insert_with(|| workload.config_files.to_map());
            }
        }
    }

    /// Applies a partial update to this definition.
    ///
    /// Each top-level field of the update completely replaces the same field of the definition. `null` counts as
    /// absent, so an update cannot unset a field. The id never changes.
    ///
    /// Compat: when the network mode changes, the ports of the old mode are dropped. The original Marathon keeps those
    /// ports and then rejects the merged definition.
    ///
    /// # Errors
    /// The same as for [`RunSpec::parse`].
    pub fn merged(&self, update: PostedApp) -> Result<Self, InvalidDefinition> {
        if self.is_pod() {
            return Err(InvalidDefinition::rule("/", self.other_kind()));
        }
        schema::check(&update)?;
        let update = migrate(update)?;
        // Otherwise the client would first be told to mend the strategies, in vain.
        if !self.is_resident()
            && volumes_of(&update).any(|it| it.persistent.is_some() && it.host_path.is_none())
        {
            return Err(self.changed_volumes());
        }
        let mut old = render::posted(self);
        let mode = |posted: &PostedApp| posted.networks.as_ref()?.first().map(mode_of);
        if mode(&update).is_some_and(|new| Some(new) != mode(&old)) {
            old.port_definitions = None;
            old.require_ports = None;
            if let Some(container) = &mut old.container {
                container.port_mappings = None;
            }
        }
        // The count and the capacities of an ordinary app would be refused.
        if update.on_every_agent == Some(true) && !self.is_on_every_agent {
            (old.instances, old.upgrade_strategy) = (old.instances.min(Some(1)), None);
        }
        if update.executor.as_deref().is_some_and(Executor::is_built_in) {
            old.executor_resources = None;
        }
        let mut new = overlay(old, update);
        self.keep_permissions(&mut new);
        let spec = Self::parse_without_limits(new)?;
        // The app may already contain values that exceed the length limits, because an earlier release accepted them.
        // Tolerate those values if the update leaves them unchanged. That way the app can still be scaled to 0, and the
        // values can be fixed one at a time.
        too_long(&spec).without(&too_long(self)).or_invalid()?;
        Ok(spec)
    }
}

/// Combines `update` and `old` field by field. Unsupported fields are copied from `update`, so that validation still
/// refuses them.
fn overlay(old: PostedApp, update: PostedApp) -> PostedApp {
    PostedApp {
        id: old.id,
        cmd: update.cmd.or(old.cmd),
        args: update.args.or(old.args),
        user: update.user.or(old.user),
        cpus: update.cpus.or(old.cpus),
        mem: update.mem.or(old.mem),
        disk: update.disk.or(old.disk),
        gpus: update.gpus.or(old.gpus),
        instances: update.instances.or(old.instances),
        executor: update.executor.or(old.executor),
        executor_resources: update.executor_resources.or(old.executor_resources),
        constraints: update.constraints.or(old.constraints),
        container: update.container.or(old.container),
        networks: update.networks.or(old.networks),
        port_definitions: update.port_definitions.or(old.port_definitions),
        require_ports: update.require_ports.or(old.require_ports),
        health_checks: update.health_checks.or(old.health_checks),
        check: update.check.or(old.check),
        readiness_checks: update.readiness_checks.or(old.readiness_checks),
        // If the update sets either `fetch` or `uris`, the old values of both fields are discarded.
        fetch: if update.uris.is_some() { update.fetch } else { update.fetch.or(old.fetch) },
        config_files: update.config_files.or(old.config_files),
        on_every_agent: update.on_every_agent.or(old.on_every_agent),
        service: update.service.or(old.service),
        autoscale: update.autoscale.or(old.autoscale),
        domains: update.domains.or(old.domains),
        env: update.env.or(old.env),
        secrets: update.secrets.or(old.secrets),
        labels: update.labels.or(old.labels),
        dependencies: update.dependencies.or(old.dependencies),
        upgrade_strategy: update.upgrade_strategy.or(old.upgrade_strategy),
        backoff_seconds: update.backoff_seconds.or(old.backoff_seconds),
        backoff_factor: update.backoff_factor.or(old.backoff_factor),
        max_launch_delay_seconds: update.max_launch_delay_seconds.or(old.max_launch_delay_seconds),
        task_kill_grace_period_seconds: update
            .task_kill_grace_period_seconds
            .or(old.task_kill_grace_period_seconds),
        kill_selection: update.kill_selection.or(old.kill_selection),
        unreachable_strategy: update.unreachable_strategy.or(old.unreachable_strategy),
        accepted_resource_roles: update.accepted_resource_roles.or(old.accepted_resource_roles),
        role: update.role.or(old.role),
        tty: update.tty.or(old.tty),
        // Compat: the original Marathon drops the limits if the update omits them, which looks like an oversight.
        resource_limits: update.resource_limits.or(old.resource_limits),
        ..update
    }
}

fn too_long(spec: &RunSpec) -> Violations {
    let mut errors = Violations::default();
    limits::check_arguments(spec, &mut errors);
    limits::check_executor(spec, &mut errors);
    errors
}
