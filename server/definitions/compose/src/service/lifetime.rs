//! Whether a service is kept running or is meant to end.

use std::num::NonZeroU32;

use run_spec::{Database, service as spec};
use serde_json::json;

use super::Reader;
use crate::node::{Node, Part};
use crate::{Problem, Result};

/// The longest pause between two starts, as under Docker.
const MAX_DELAY: u32 = 60;

/// What a service becomes.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Kind {
    #[default]
    App,
    /// A job that runs once for each definition.
    Once,
    /// A step of `pre_start`: a job that runs whenever its service is replaced.
    Step,
    /// A job with a schedule.
    Scheduled,
    /// A job that runs only on request.
    Manual,
}

impl Kind {
    pub fn is_job(self) -> bool {
        self != Self::App
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Restart {
    Never,
    /// Perhaps only so many times.
    OnFailure(Option<u32>),
    Always,
}

impl Restart {
    fn read(node: &Node) -> Result<Self> {
        node.parsed("no | on-failure | on-failure:3 | always | unless-stopped", |text| match text {
            "no" | "none" | "false" => Some(Self::Never),
            "always" | "unless-stopped" | "any" | "" => Some(Self::Always),
            "on-failure" => Some(Self::OnFailure(None)),
            _ => Some(Self::OnFailure(Some(text.strip_prefix("on-failure:")?.parse().ok()?))),
        })
    }
}

impl Reader<'_, '_> {
    pub(super) fn lifetime(&mut self, is_awaited: bool) -> Result<()> {
        let (node, schedules) = (self.node, self.schedules()?);
        let service = &mut self.service;
        let policy = node.at("deploy.restart_policy.condition")?.or(node.at("restart")?);
        // An empty one comes from a variable that is not set.
        let policy = policy.filter(|it| it.text() != Ok(""));
        let restart = policy.map(Restart::read).transpose()?;
        let mode = node.read("deploy.mode", |it| {
            it.parsed("replicated | global | replicated-job", |text| {
                ["replicated", "global", "replicated-job"].into_iter().find(|it| *it == text)
            })
        })?;
        let replicas = node.at("deploy.replicas")?.or(node.at("scale")?);
        service.instances =
            node.either(["scale", "deploy.replicas"], |it| it.count().map(Some))?.unwrap_or(1);
        service.kind = match node.part {
            _ if !schedules.is_empty() => Kind::Scheduled,
            Part::Job => Kind::Manual,
            Part::Step => Kind::Step,
            Part::Service if is_awaited => Kind::Once,
            Part::Service if mode == Some("replicated-job") => Kind::Once,
            Part::Service if self.cx.tools.contains(&service.id) => Kind::Manual,
            Part::Service => Kind::App,
        };
        if !schedules.is_empty() {
            service.own["schedules"] = schedules.into();
        }
        if let Some(delay) = node.read("deploy.restart_policy.delay", Node::seconds)? {
            service.own
                [if service.kind.is_job() { "retryDelaySeconds" } else { "backoffSeconds" }] =
                delay.max(1).into();
        }
        if !service.kind.is_job() {
            service.own["instances"] = service.instances.into();
            if mode == Some("global") {
                service.own["onEveryAgent"] = true.into();
            }
            return self.keep_running(policy, restart);
        }
        if let Some(Restart::OnFailure(times)) = restart {
            let times = node.read("deploy.restart_policy.max_attempts", Node::count)?.or(times);
            service.own["retries"] =
                times.map_or(wire::jobs::UNLIMITED.into(), serde_json::Value::from);
        }
        let only_for_apps = [
            policy.filter(|_| restart == Some(Restart::Always)),
            replicas.filter(|_| service.instances > 1),
            node.at("deploy.mode")?.filter(|_| mode == Some("global")),
        ];
        only_for_apps.iter().flatten().for_each(|it| self.cx.warn(it, Problem::NoEffect));
        self.autoscale().map(drop)
    }

    /// The rest for a service that is no job. `restart` is what `policy` says.
    fn keep_running(&mut self, policy: Option<&Node>, restart: Option<Restart>) -> Result<()> {
        let scales = self.autoscale()?;
        if let Some(given) = self.node.at("x-ekiden.database")? {
            let read = |text: &str| serde_json::from_value::<Database>(text.into()).ok();
            let database = given.parsed("postgres | mysql | mariadb | redis", read)?;
            self.service.task["service"]["database"] = json!(database);
        }
        match policy.filter(|_| restart != Some(Restart::Always)) {
            // An instance that has ended would count, but take no load.
            Some(other) if scales => Err(other.expected("always | unless-stopped")),
            _ => self.restart(restart.or(scales.then_some(Restart::Always))),
        }
    }

    /// A failure is restarted even if the file says nothing, since nobody watches a cluster as one watches a laptop.
    fn restart(&mut self, given: Option<Restart>) -> Result<()> {
        let restart = match given.unwrap_or(Restart::OnFailure(None)) {
            Restart::Never => spec::Restart::No,
            Restart::Always => spec::Restart::Always,
            Restart::OnFailure(times) => {
                let most = self.node.read("deploy.restart_policy.max_attempts", Node::count)?;
                // To Docker, 0 is no limit.
                spec::Restart::OnFailure(most.or(times).and_then(NonZeroU32::new))
            }
        };
        let service = &mut self.service;
        service.task["service"]["lifetime"]["restart"] = json!(restart);
        let first = service.own["backoffSeconds"].as_u64().unwrap_or_default();
        service.own["maxLaunchDelaySeconds"] = first.max(MAX_DELAY.into()).into();
        Ok(())
    }
}
