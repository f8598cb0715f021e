//! The concerns that the Mesos master knows: lost agents, drains, agents' disks, and guarantees.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use console_data::app_of_task;
use master_core::{Agent, LinkId, Snapshot, view};
use model::roster::Presence;
use model::{AgentId, FrameworkId, TaskId};
use proto::link::UseReport;
use wire::attention::{Cause, Concern, Fix, Resource, Severity, Shortage, Subject};

use super::{full_disk, millis};

/// A smaller sandbox is not why a disk is full.
const LARGE_SANDBOX_KIB: u64 = 10 << 10;

/// Lists every running drain; the join keeps those that are stuck.
pub fn concerns(snapshot: &Snapshot, reports: &BTreeMap<LinkId, Arc<UseReport>>) -> Vec<Concern> {
    let agents = snapshot.agents.values();
    let disks = agents
        .flat_map(|it| disk(it, it.link.and_then(|link| reports.get(&link)).map(AsRef::as_ref)));
    lost(snapshot)
        .into_iter()
        .chain(silent(snapshot))
        .chain(drains(snapshot))
        .chain(disks)
        .chain(guarantees(snapshot))
        .map(|it| with_name(it, snapshot))
        .collect()
}

fn with_name(mut concern: Concern, snapshot: &Snapshot) -> Concern {
    if let Subject::Agent { id, name, .. } = &mut concern.subject
        && let Some(id) = AgentId::named(id)
    {
        let present = snapshot.agents.get(&id).map(|it| &it.description.info);
        let awaited = || snapshot.recovered_agents.get(&id).map(|it| &it.description.info);
        let lost = || snapshot.unreachable_agents.get(&id).map(|it| &it.record.description.info);
        *name = present.or_else(awaited).or_else(lost).and_then(model::v1::machine_name);
    }
    concern
}

fn disk(agent: &Agent, report: Option<&UseReport>) -> impl Iterator<Item = Concern> + use<> {
    let full = agent.nearly_full_disk.map(|percent| {
        let largest =
            report.into_iter().flat_map(|it| &it.containers).max_by_key(|it| it.used.disk_kib);
        let task = largest.filter(|it| it.used.disk_kib >= Some(LARGE_SANDBOX_KIB));
        Concern {
            raw: task.map(|it| it.executor_id.value.clone()),
            ..full_disk(subject(agent), percent)
        }
    });
    let noisy = report.and_then(|it| it.noisy_task.clone());
    full.into_iter().chain(
        noisy.map(|task| {
            Concern::new(Severity::Warning, subject(agent), Cause::OutputDeleted { task })
        }),
    )
}

/// Names, for each resource, the role for which the most is kept free. The join keeps those that apps wait for.
fn guarantees(snapshot: &Snapshot) -> impl Iterator<Item = Concern> {
    let all = view::kept_free(snapshot);
    [("cpus", Resource::Cpus), ("mem", Resource::Mem), ("disk", Resource::Disk)]
        .into_iter()
        .filter_map(move |(name, resource)| {
            let view::KeptFree { largest: (amount, role), spare, .. } = all.get(name)?;
            let cause = Cause::KeptFree {
                resource,
                amount: amount.to_f64(),
                spare: spare.to_f64(),
                apps: Vec::new(),
            };
            Some(Concern::new(Severity::Warning, Subject::Role { name: role.to_string() }, cause))
        })
}

fn subject(agent: &Agent) -> Subject {
    Subject::Agent { id: agent.id.to_string(), host: agent.hostname().to_owned(), name: None }
}

fn apps<'a>(tasks: impl IntoIterator<Item = &'a TaskId>) -> Vec<String> {
    let apps = tasks.into_iter().filter_map(|task| app_of_task(task.as_str()));
    apps.collect::<BTreeSet<_>>().into_iter().collect()
}

fn lost(snapshot: &Snapshot) -> Vec<Concern> {
    if snapshot.unreachable_agents.is_empty() {
        return Vec::new();
    }
    let mut tasks: BTreeMap<&AgentId, Vec<&TaskId>> = BTreeMap::new();
    for task in snapshot.frameworks.values().flat_map(|it| it.unreachable_tasks.values()) {
        tasks.entry(&task.agent).or_default().push(&task.id);
    }
    // A machine that was set up anew registers under a new id, and nobody misses the old one.
    let present: BTreeSet<_> =
        snapshot.agents.values().map(|it| (it.hostname(), it.port())).collect();
    let concerns = snapshot.unreachable_agents.iter().filter_map(|(id, agent)| {
        let description = &agent.record.description;
        let host = &description.info.hostname;
        if present.contains(&(host.as_str(), description.address.port)) {
            return None;
        }
        let tasks = tasks.remove(id).unwrap_or_default();
        let subject = Subject::Agent { id: id.to_string(), host: host.clone(), name: None };
        let cause = Cause::AgentLost { tasks: tasks.len(), apps: apps(tasks) };
        Some(Concern {
            since_ms: Some(millis(agent.since)),
            fixes: vec![Fix::MarkGone],
            ..Concern::new(Severity::Warning, subject, cause)
        })
    });
    concerns.collect()
}

/// Machines that seem lost before their agents are unreachable. It is too early to suggest giving them up.
fn silent(snapshot: &Snapshot) -> impl Iterator<Item = Concern> {
    snapshot.absences().filter(|(_, it)| *it == Presence::Lost).filter_map(|(id, _)| {
        let agent = snapshot.agents.get(id);
        let awaited = || Some(&*snapshot.recovered_agents.get(id)?.description.info.hostname);
        let host = agent.map(|it| it.hostname()).or_else(awaited)?.to_owned();
        let tasks = Vec::from_iter(agent.iter().flat_map(|it| &it.tasks).map(|(_, task)| task));
        let cause = Cause::AgentLost { tasks: tasks.len(), apps: apps(tasks) };
        Some(Concern::new(
            Severity::Warning,
            Subject::Agent { id: id.to_string(), host, name: None },
            cause,
        ))
    })
}

fn drains(snapshot: &Snapshot) -> impl Iterator<Item = Concern> {
    let timeout = u64::try_from(snapshot.config.drain_timeout.as_millis()).unwrap_or(u64::MAX);
    snapshot.switches.deactivated.iter().filter_map(move |(id, drain)| {
        let since = millis(drain.as_ref().filter(|drain| !drain.is_drained)?.started_at);
        let agent = snapshot.agents.get(id)?;
        let has_volumes = |(framework, task): &&(FrameworkId, TaskId)| {
            let held = snapshot.frameworks.get(framework).and_then(|it| it.tasks.get(task)?.held());
            held.is_some_and(|(_, it)| it.volumes().next().is_some())
        };
        let residents = apps(agent.tasks.iter().filter(has_volumes).map(|(_, task)| task));
        let (apps, why, fixes) = if residents.is_empty() {
            (
                apps(agent.tasks.iter().map(|(_, task)| task)),
                None,
                vec![Fix::CancelDrain, Fix::AddAgent],
            )
        } else {
            let host = agent.hostname().to_owned();
            let why = Shortage::WithData { host: host.clone(), why: None };
            (residents, Some(why), vec![Fix::Move { host }, Fix::CancelDrain])
        };
        let cause = Cause::DrainStuck { deadline_ms: since.saturating_add(timeout), apps, why };
        Some(Concern {
            since_ms: Some(since),
            fixes,
            ..Concern::new(Severity::Warning, subject(agent), cause)
        })
    })
}
