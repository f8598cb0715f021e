//! Table rows and summaries for the cluster console, built from one snapshot of the master. Pure functions.

use std::collections::BTreeSet;
use std::sync::Arc;

use console_data::{
    AgentCounts, AgentDetail, AgentRow, AgentState, Amount, ClusterResources, FrameworkRow,
    Overview, Reserved, TaskCounts, TaskRow, TaskScope,
};
use master_core::record::AgentRecord;
use master_core::{Agent, Framework, Snapshot, Task, UnreachableAgent};
use model::{AgentId, Resources, Scalar, TaskState, Timestamp};
use observe_core::task_rows::{amount, task_row};
use proto::mesos::v1::{AgentInfo, Attribute};

use super::{ProcessFacts, executors, switches};

/// Number of ended tasks shown on an agent's page.
const COMPLETED_SHOWN: usize = 50;

pub(super) fn ms(time: Timestamp) -> u64 {
    u64::try_from(time.as_millis()).unwrap_or(0)
}

/// Sums each of the four scalar resources. Ranges such as ports are per agent and cannot be summed.
pub(super) fn sum<'a>(all: impl Iterator<Item = &'a Resources>) -> Amount {
    // Add thousandths instead of floats, so that 0.1 + 0.2 is 0.3.
    let add = |sum: Scalar, more: Scalar| sum.checked_add(more).unwrap_or(sum);
    let none = [Scalar::ZERO; 4];
    let [cpus, gpus, mem, disk] = all.fold(none, |[cpus, gpus, mem, disk], more| {
        [
            add(cpus, more.cpus()),
            add(gpus, more.gpus()),
            add(mem, more.mem()),
            add(disk, more.disk()),
        ]
    });
    Amount { cpus: cpus.to_f64(), gpus: gpus.to_f64(), mem: mem.to_f64(), disk: disk.to_f64() }
}

/// The leading master's `host:port`, as clients reach it.
fn leader(snapshot: &Snapshot) -> String {
    let master = &snapshot.config.master;
    let named = master.hostname.clone().filter(|name| !name.is_empty());
    let host =
        named.unwrap_or_else(|| std::net::Ipv4Addr::from(master.ip.to_ne_bytes()).to_string());
    host::address::authority(&host, i32::try_from(master.port).unwrap_or(5050))
}

/// The cluster summary that is shown beside the tables.
pub(super) fn overview(snapshot: &Snapshot, facts: &ProcessFacts) -> Overview {
    let total = sum(snapshot.agents.values().map(|agent| agent.ledger.total()));
    let allocated = sum(snapshot.agents.values().map(|agent| agent.ledger.used()));
    let offered = sum(snapshot.agents.values().map(|agent| agent.ledger.offered()));
    let (disk_full, log_problem) = crate::storage_problem(facts.storage.no_space());
    Overview {
        cluster: facts.cluster.clone(),
        master_id: snapshot.config.master.id.clone(),
        leader: Some(leader(snapshot)),
        server: facts.server.clone(),
        version: facts.version.clone(),
        built_ms: facts.built_ms,
        built_by: facts.built_by.clone(),
        started_ms: facts.started_ms,
        elected_ms: Some(ms(snapshot.elected_at)),
        agents: agent_counts(snapshot),
        tasks: task_counts(snapshot),
        resources: ClusterResources {
            total,
            allocated,
            offered,
            idle: total.minus(allocated).minus(offered),
        },
        open_without_credentials: facts.exposure.lock_command().is_some(),
        history_problem: None,
        masters: crate::masters(facts.masters.as_ref()),
        disk_full,
        log_problem,
    }
}

fn agent_counts(snapshot: &Snapshot) -> AgentCounts {
    let activated = snapshot
        .agents
        .values()
        .filter(|agent| switches::state(snapshot, agent) == AgentState::Active)
        .count() as u64;
    AgentCounts {
        activated,
        deactivated: snapshot.agents.len() as u64 - activated,
        unreachable: snapshot.unreachable_agents.len() as u64,
    }
}

fn task_counts(snapshot: &Snapshot) -> TaskCounts {
    let ended = &snapshot.counters;
    let unreachable = snapshot
        .frameworks
        .values()
        .map(|framework| framework.unreachable_tasks.len() as u64)
        .sum();
    let counts = TaskCounts {
        unreachable,
        finished: ended.tasks_finished,
        killed: ended.tasks_killed,
        failed: ended.tasks_failed,
        lost: ended.tasks_lost,
        error: ended.tasks_error,
        dropped: ended.tasks_dropped,
        gone: ended.tasks_gone + ended.tasks_gone_by_operator,
        ..TaskCounts::default()
    };
    snapshot.tasks().fold(counts, |counts, task| with_live(counts, task.state))
}

fn with_live(mut counts: TaskCounts, state: TaskState) -> TaskCounts {
    match state {
        TaskState::Staging => counts.staging += 1,
        TaskState::Starting => counts.starting += 1,
        TaskState::Running => counts.running += 1,
        TaskState::Killing => counts.killing += 1,
        _ => {}
    }
    counts
}

fn with_ended(mut counts: TaskCounts, state: TaskState) -> TaskCounts {
    match state {
        TaskState::Finished => counts.finished += 1,
        TaskState::Killed => counts.killed += 1,
        TaskState::Failed => counts.failed += 1,
        TaskState::Lost => counts.lost += 1,
        TaskState::Error => counts.error += 1,
        TaskState::Dropped => counts.dropped += 1,
        TaskState::Gone | TaskState::GoneByOperator => counts.gone += 1,
        _ => {}
    }
    counts
}

/// Ended tasks across all frameworks, including those whose final update is still unacknowledged.
pub(super) fn ended(snapshot: &Snapshot) -> impl Iterator<Item = &Arc<Task>> {
    let unacknowledged = snapshot.tasks().filter(|task| task.state.is_terminal());
    let frameworks = snapshot.frameworks.values().chain(&snapshot.completed_frameworks);
    unacknowledged.chain(frameworks.flat_map(|framework| &framework.completed_tasks))
}

/// Rows for the tasks in `scope`, across all frameworks.
pub(super) fn tasks(snapshot: &Snapshot, scope: TaskScope) -> Vec<TaskRow> {
    let row = |task: &Arc<Task>| task_row(snapshot, task);
    match scope {
        TaskScope::Active => {
            snapshot.tasks().filter(|task| !task.state.is_terminal()).map(row).collect()
        }
        TaskScope::Unreachable => snapshot
            .frameworks
            .values()
            .flat_map(|framework| framework.unreachable_tasks.values())
            .map(row)
            .collect(),
        TaskScope::Completed => ended(snapshot).map(row).collect(),
    }
}

/// Returns the rows in `earlier` that are not also in `present`. `earlier` lists the tasks that ended under previous
/// leaders. The two lists can overlap, because unacknowledged terminal updates are resent after a failover.
pub(super) fn earlier(
    snapshot: &Snapshot,
    earlier: &[TaskRow],
    present: &[TaskRow],
) -> Vec<TaskRow> {
    let key = |row: &TaskRow| (row.key(), row.stopped_ms);
    let present: BTreeSet<_> = present.iter().map(key).collect();
    let unknown = earlier.iter().filter(|row| !present.contains(&key(row)));
    let host = |row: &TaskRow| {
        let agent = snapshot.agents.get(row.agent_id.as_str())?;
        Some(agent.hostname().to_owned())
    };
    unknown.map(|row| TaskRow { host: host(row), ..row.clone() }).collect()
}

/// Registered agents, then unreachable ones.
pub(super) fn agents(snapshot: &Snapshot) -> Vec<AgentRow> {
    let registered = snapshot.agents.values().map(|agent| agent_row(snapshot, agent));
    let unreachable =
        snapshot.unreachable_agents.values().map(|agent| unreachable_row(snapshot, agent));
    registered.chain(unreachable).collect()
}

pub(super) fn agent_row(snapshot: &Snapshot, agent: &Agent) -> AgentRow {
    AgentRow {
        id: agent.id.to_string(),
        host: agent.hostname().to_owned(),
        machine: model::v1::machine_name(agent.info()),
        address: host::address::authority(agent.ip(), agent.port()),
        state: switches::state(snapshot, agent),
        switches: switches::of_agent(snapshot, &agent.id, &agent.description),
        attributes: attributes(agent.info()),
        total: amount(agent.ledger.total()),
        allocated: amount(agent.ledger.used()),
        offered: amount(agent.ledger.offered()),
        tasks: agent.tasks.len() as u64,
        registered_ms: Some(ms(agent.registered_at)),
        reregistered_ms: agent.reregistered_at.map(ms),
        unreachable_ms: agent.disconnected_at.map(ms),
        used: None,
    }
}

fn unreachable_row(snapshot: &Snapshot, agent: &UnreachableAgent) -> AgentRow {
    AgentRow {
        unreachable_ms: Some(ms(agent.since)),
        ..absent_row(snapshot, &agent.record, AgentState::Unreachable)
    }
}

/// An agent of which only the stored record is known.
pub(super) fn absent_row(snapshot: &Snapshot, record: &AgentRecord, state: AgentState) -> AgentRow {
    let description = &record.description;
    let host = &description.info.hostname;
    let ip = description.address.ip.as_deref().unwrap_or(host);
    AgentRow {
        id: record.id.to_string(),
        host: host.clone(),
        machine: model::v1::machine_name(&description.info),
        address: host::address::authority(ip, description.address.port),
        state,
        switches: switches::of_agent(snapshot, &record.id, description),
        attributes: attributes(&description.info),
        registered_ms: Some(ms(record.admitted_at)),
        ..AgentRow::default()
    }
}

fn attributes(info: &AgentInfo) -> Vec<String> {
    info.attributes
        .iter()
        .map(|attribute| format!("{}:{}", attribute.name, value(attribute)))
        .collect()
}

fn value(attribute: &Attribute) -> String {
    if let Some(text) = &attribute.text {
        return text.value.clone();
    }
    if let Some(scalar) = &attribute.scalar {
        return scalar.value.to_string();
    }
    let ranges = attribute.ranges.iter().flat_map(|ranges| &ranges.range);
    let ranges: Vec<_> = ranges.map(|range| format!("{}-{}", range.begin, range.end)).collect();
    format!("[{}]", ranges.join(", "))
}

/// Details of one agent; `None` when the master does not know it.
pub(super) fn agent(snapshot: &Snapshot, facts: &ProcessFacts, id: &str) -> Option<AgentDetail> {
    let id = AgentId::named(id)?;
    let Some(agent) = snapshot.agents.get(&id) else { return absent_agent(snapshot, facts, &id) };
    let is_here = |task: &&Arc<Task>| task.agent == id;
    let live: Vec<&Task> = snapshot
        .tasks()
        .filter(is_here)
        .filter(|task| !task.state.is_terminal())
        .map(AsRef::as_ref)
        .collect();
    let mut ended: Vec<&Task> = ended(snapshot).filter(is_here).map(AsRef::as_ref).collect();
    // Sort by end time across all frameworks.
    ended.sort_by(|a, b| ended_at(a).total_cmp(&ended_at(b)));
    let counts =
        live.iter().fold(TaskCounts::default(), |counts, task| with_live(counts, task.state));
    let counts = ended.iter().fold(counts, |counts, task| with_ended(counts, task.state));
    let total = sum(snapshot.agents.values().map(|agent| agent.ledger.total()));
    let executors =
        executors::running(snapshot, snapshot.executors_on(agent), live.iter().copied());
    let hosts_tasks = |framework: &&Arc<Framework>| {
        live.iter().any(|task| task.framework == framework.id)
            || executors.iter().any(|it| it.framework_id == framework.id.as_str())
    };
    let moving = snapshot.frameworks.values().filter(|framework| framework.moves_tasks());
    Some(AgentDetail {
        agent: agent_row(snapshot, agent),
        attention: Default::default(),
        version: agent.description.version.clone(),
        master: Some(leader(snapshot)),
        cluster: facts.cluster.clone(),
        reserved: agent
            .ledger
            .total()
            .by_reservation()
            .into_iter()
            .map(|(role, all)| Reserved {
                role: role.to_string(),
                amount: amount(&all),
                volumes: all.volumes().count(),
            })
            .collect(),
        ports: ports(agent.ledger.total()),
        frameworks: snapshot
            .frameworks
            .values()
            .filter(hosts_tasks)
            .map(|framework| framework_row(framework, total, |agent| *agent == id))
            .collect(),
        tasks: live.into_iter().map(|task| task_row(snapshot, task)).collect(),
        completed: ended
            .into_iter()
            .rev()
            .take(COMPLETED_SHOWN)
            .map(|task| task_row(snapshot, task))
            .collect(),
        counts,
        executors,
        moving_frameworks: moving.map(|framework| framework.id.to_string()).collect(),
        drain_timeout_ms: switches::duration_ms(snapshot.config.drain_timeout),
    })
}

/// Details of an agent that is unreachable or marked gone. For a gone agent, only the id is known.
fn absent_agent(snapshot: &Snapshot, facts: &ProcessFacts, id: &AgentId) -> Option<AgentDetail> {
    let (agent, version) = if snapshot.gone_agents.contains_key(id) {
        let (id, host) = (id.to_string(), kit::format::short_id(id.as_str()));
        (AgentRow { id, host, state: AgentState::Gone, ..AgentRow::default() }, String::new())
    } else {
        let lost = snapshot.unreachable_agents.get(id)?;
        (unreachable_row(snapshot, lost), lost.record.description.version.clone())
    };
    let (cluster, master) = (facts.cluster.clone(), Some(leader(snapshot)));
    Some(AgentDetail { agent, version, cluster, master, ..AgentDetail::default() })
}

/// Time of a task's last status, in seconds since the Unix epoch.
fn ended_at(task: &Task) -> f64 {
    task.statuses.last().and_then(|status| status.timestamp).unwrap_or_default()
}

fn ports(resources: &Resources) -> String {
    let ports = resources.ports();
    let ranges: Vec<_> = ports.pairs().map(|(first, last)| format!("{first}-{last}")).collect();
    if ranges.is_empty() { "-".to_owned() } else { ranges.join(", ") }
}

/// Frameworks that have not ended.
pub(super) fn frameworks(snapshot: &Snapshot) -> Vec<FrameworkRow> {
    let total = sum(snapshot.agents.values().map(|agent| agent.ledger.total()));
    snapshot.frameworks.values().map(|it| row_with_offers(snapshot, it, total, |_| true)).collect()
}

/// Like [`framework_row`], with the resources that are offered to the framework.
pub(super) fn row_with_offers(
    snapshot: &Snapshot,
    framework: &Framework,
    total: Amount,
    is_counted: impl Fn(&AgentId) -> bool,
) -> FrameworkRow {
    let offers = snapshot.offers.values().filter(|offer| offer.framework == framework.id);
    let offered =
        sum(offers.filter(|offer| is_counted(&offer.agent)).map(|offer| &offer.resources));
    FrameworkRow { offered, ..framework_row(framework, total, is_counted) }
}

/// Frameworks that have ended.
pub(super) fn completed_frameworks(snapshot: &Snapshot) -> Vec<FrameworkRow> {
    let ended = snapshot.completed_frameworks.iter();
    ended.map(|framework| framework_row(framework, Amount::default(), |_| true)).collect()
}

/// Builds a framework's row, counting only the agents selected by `is_counted`.
fn framework_row(
    framework: &Framework,
    total: Amount,
    is_counted: impl Fn(&AgentId) -> bool,
) -> FrameworkRow {
    let tasks = || {
        framework.tasks.values().filter(|task| !task.state.is_terminal() && is_counted(&task.agent))
    };
    let executors = framework.executors.values().filter(|it| is_counted(&it.agent));
    let used = sum(tasks().map(|task| &task.resources).chain(executors.map(|it| &it.resources)));
    let info = &framework.info;
    let non_empty = |text: &Option<String>| text.clone().filter(|text| !text.is_empty());
    FrameworkRow {
        id: framework.id.to_string(),
        host: info.hostname.clone().unwrap_or_default(),
        webui_url: non_empty(&info.webui_url),
        user: info.user.clone(),
        name: info.name.clone(),
        roles: framework.roles().iter().map(ToString::to_string).collect(),
        principal: non_empty(&info.principal),
        active: framework.is_connected(),
        tasks: tasks().count() as u64,
        used,
        offered: Amount::default(),
        max_share: max_share(used, total),
        registered_ms: Some(ms(framework.registered_at)),
        reregistered_ms: framework.reregistered_at.map(ms),
        unregistered_ms: framework.unregistered_at.map(ms),
    }
}

/// Largest share of any single resource, from 0 to 1.
pub(super) fn max_share(used: Amount, total: Amount) -> f64 {
    let pairs = [
        (used.cpus, total.cpus),
        (used.gpus, total.gpus),
        (used.mem, total.mem),
        (used.disk, total.disk),
    ];
    let shares =
        pairs.into_iter().filter(|(_, whole)| *whole > 0.0).map(|(part, whole)| part / whole);
    shares.fold(0.0, f64::max)
}
