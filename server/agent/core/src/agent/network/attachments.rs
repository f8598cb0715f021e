//! Holds a launch until the network is ready for it, and gives its container an address.
//!
//! Ready means that the kernel has a map with the container's instance. That map also has the names of the apps that
//! were deployed with it, which a program may look up once, at its start.
//!
//! The engine would hand out a freed address at once, while other agents still lead connections there. So the agent
//! chooses, and goes round its subnet.

use std::net::Ipv4Addr;
use std::time::Duration;

use model::identity::{app_of, instance_of, is_run, task_of_executor};
use model::protocol::OwnLabel;
use model::{AppId, FrameworkId, InstanceId, Instant, TaskId, copying};
use overlay::{Plan, Range, names};

use super::Network;
use crate::Agent;
use crate::command::{LaunchFailure, Timer};
use crate::container::{self, ContainerName, ContainerSpec, VolumeMount};
use crate::effect::Effect;
use crate::network::{OWN_RESOLV_CONF, RESOLV_CONF, Tenant};
use crate::record::Entry;
use crate::secrets::FOLDER;

const TIMEOUT: Duration = Duration::from_secs(90);

impl Network {
    pub(in crate::agent) fn address_of(&self, name: &ContainerName) -> Option<Ipv4Addr> {
        self.tenants.iter().find(|it| it.name == *name).map(|it| it.address)
    }

    pub(in crate::agent) fn house(&mut self, tenant: Tenant) {
        self.tenants.retain(|it| it.address != tenant.address && it.name != tenant.name);
        self.tenants.push_back(tenant);
    }
}

impl Agent {
    pub(in crate::agent) fn await_network(
        &mut self,
        now: Instant,
        name: &ContainerName,
    ) -> Vec<Effect> {
        let Some(framework) = self.live(name).map(|it| it.framework.clone()) else {
            return Vec::new();
        };
        let is_keeper = self.network.keeper.as_ref() == Some(&framework);
        let has_role = self
            .frameworks
            .get(&framework)
            .is_some_and(|it| it.roles.iter().any(|it| it == copying::ROLE));
        if self.instance_in(name).is_none() || !(is_keeper || has_role) {
            let reason = "it is only for Marathon's apps, pods and jobs, and the master must allow Marathon \
                          the role `marathon`";
            return self.refuse(now, name, reason);
        }
        let mut effects =
            vec![Effect::ArmTimer { at: now + TIMEOUT, timer: Timer::AwaitNetwork(name.clone()) }];
        let keeper = self.keeper_named_by(name).unwrap_or(framework);
        if self.network.keeper.as_ref() != Some(&keeper) {
            if self.has_tenants() || !self.network.waiting.is_empty() {
                return self.refuse(now, name, "this agent is on that of another Marathon; keep the two apart with constraints");
            }
            self.network.follow(Some(keeper.clone()));
            effects.push(Self::journal(Entry::NetworkKeeper(Some(keeper))));
        }
        // `docker network prune` removes a network without containers.
        self.network.is_review_due |= !self.has_tenants() && self.network.waiting.is_empty();
        self.network.waiting.insert(name.clone());
        effects.extend(self.attach_waiting(now));
        effects
    }

    pub(in crate::agent) fn network_overdue(
        &mut self,
        now: Instant,
        name: &ContainerName,
    ) -> Vec<Effect> {
        if !self.network.waiting.remove(name) || self.launches.container_mut(name).is_none() {
            return Vec::new();
        }
        self.refuse(
            now,
            name,
            &format!(
                "it was not ready within {} s; see the logs of Marathon and of this agent",
                TIMEOUT.as_secs()
            ),
        )
    }

    pub(super) fn attach_waiting(&mut self, now: Instant) -> Vec<Effect> {
        let Network { is_busy, is_review_due, condition, .. } = &self.network;
        let is_ready =
            !is_busy && (!is_review_due || self.has_tenants()) && condition.failure().is_none();
        let (plan, mut effects) = (self.network.plan.clone().filter(|_| is_ready), Vec::new());
        for name in self.take_waiting() {
            if let Some((plan, (app, instance))) = plan.as_ref().zip(self.instance_in(&name))
                && plan.map.endpoint(&app, &instance).map(|it| &it.agent) == self.id.as_ref()
            {
                effects.extend(self.attach(now, &name, plan, app));
            } else {
                self.network.waiting.insert(name);
            }
        }
        effects
    }

    pub(super) fn refuse_waiting(&mut self, now: Instant, reason: &str) -> Vec<Effect> {
        self.take_waiting().iter().flat_map(|name| self.refuse(now, name, reason)).collect()
    }

    /// Leaves out the launches that have been cancelled.
    fn take_waiting(&mut self) -> Vec<ContainerName> {
        let all = std::mem::take(&mut self.network.waiting).into_iter();
        all.filter(|it| self.launches.container_mut(it).is_some()).collect()
    }

    fn refuse(&mut self, now: Instant, name: &ContainerName, reason: &str) -> Vec<Effect> {
        let message = format!("cannot join the cluster's network: {reason}");
        self.launch_failed(now, name, LaunchFailure::Failed(message))
    }

    fn attach(
        &mut self,
        now: Instant,
        name: &ContainerName,
        plan: &Plan,
        app: AppId,
    ) -> Vec<Effect> {
        let Some(address) = self.address_for(name, plan.subnet) else {
            return self.refuse(
                now,
                name,
                &format!("all addresses of {} are taken; add an agent", plan.subnet),
            );
        };
        let Some(spec) = self.launches.container_mut(name) else { return Vec::new() };
        spec.network = container::Network::Named(self.settings.site.name.clone());
        let options = &mut spec.options;
        options.ip = Some(address.to_string());
        options.extra_hosts = Vec::from_iter(
            options
                .extra_hosts
                .iter()
                .filter_map(|line| names::aliased(&plan.map, line, (&app, address))),
        );
        let is_overridden = |line: &String| {
            options
                .extra_hosts
                .iter()
                .any(|own| own.split([':', '=']).next() == line.split(':').next())
        };
        let hosts = Vec::from_iter(
            names::hosts(&plan.map, &app).into_iter().filter(|it| !is_overridden(it)),
        );
        options.extra_hosts.extend(hosts);
        // The agent's name server asks those of `--default_container_dns` itself.
        options.dns.retain(|it| !self.settings.upstream_dns().contains(it));
        let ours = plan.map.ranges().name_servers().map(|it| it.to_string());
        let is_member = plan.map.member(&app).is_some();
        if options.dns.is_empty() {
            options.dns.extend(ours);
            if is_member {
                bypass_engine(
                    spec,
                    format!("{}/{FOLDER}/{name}/{OWN_RESOLV_CONF}", self.settings.work_dir),
                );
            }
        } else if is_member {
            // The engine asks three servers at most, and the next one when ours declines.
            let count = ours.len().saturating_sub(options.dns.len()).max(1);
            options.dns = [&ours[..count], &options.dns[..]].concat();
        }
        // The rules have to know the address. Until they do, they drop what comes from it.
        self.network.has_news |= plan.map.has_borders();
        let tenant = Tenant { name: name.clone(), address, app };
        self.network.house(tenant.clone());
        let mut effects = vec![Self::journal(Entry::Attached(tenant))];
        effects.extend(self.wait_for_turn(now, name, vec![address.to_string()]));
        effects
    }

    /// A launch that is repeated after a restart keeps its address, since its container may exist.
    fn address_for(&self, name: &ContainerName, subnet: Range) -> Option<Ipv4Addr> {
        let own = self.network.address_of(name).filter(|it| subnet.contains(*it));
        let last = self.network.tenants.last().map(|it| it.address);
        let mut round = subnet.hosts().filter(|it| Some(*it) > last).chain(subnet.hosts());
        own.or_else(|| round.find(|it| !self.is_occupied(*it)))
    }

    pub(super) fn is_occupied(&self, address: Ipv4Addr) -> bool {
        self.network.tenants.iter().any(|it| it.address == address && self.live(&it.name).is_some())
    }

    pub(super) fn has_tenants(&self) -> bool {
        self.network.tenants.iter().any(|it| self.live(&it.name).is_some())
    }

    /// Jobs are a framework of their own, but are in the map of their Marathon. An app's labels are its user's to choose.
    fn keeper_named_by(&self, name: &ContainerName) -> Option<FrameworkId> {
        self.instance_in(name).filter(|(_, instance)| is_run(instance))?;
        let task = self.own_task(self.members(name).next().map_or(name, |it| &it.name))?;
        FrameworkId::named(OwnLabel::NetworkKeeper.value_in(task.info.labels.as_ref())?)
    }

    /// Marathon names an executor after its task. A hidden holder goes by its member.
    fn instance_in(&self, name: &ContainerName) -> Option<(AppId, InstanceId)> {
        let executor = self.live(name)?;
        let id = if executor.is_hidden() { &self.members(name).next()?.id } else { &executor.id };
        let task = if executor.custom.is_some() && !executor.is_hidden() {
            task_of_executor(id)
        } else {
            id.as_str()
        };
        let (instance, _) = instance_of(&TaskId::named(task)?)?;
        Some((app_of(&instance)?, instance))
    }
}

/// The engine's own name server knows the host names of all containers on the machine, whatever their zones, and so
/// would give one project the `db` of another.
fn bypass_engine(spec: &mut ContainerSpec, source: String) {
    let mounts = spec.options.mounts.iter().map(|it| &it.target);
    let mut targets = spec.volumes.iter().map(|it| &it.target).chain(mounts);
    if !targets.any(|it| it == RESOLV_CONF) {
        let is_writable = spec.options.is_read_only != Some(true);
        spec.volumes.push(VolumeMount { source, target: RESOLV_CONF.to_owned(), is_writable });
    }
}
