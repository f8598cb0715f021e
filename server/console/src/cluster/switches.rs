//! Drains, maintenance and roles for the cluster console, built from one snapshot of the master. Pure functions.

#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use console_data::{
    AgentState, AgentSwitches, Amount, CalendarDay, FrameworkAnswer, ListQuery, MachineName,
    MachineRow, MaintenancePlan, MaintenanceQuery, Page, Period, QuotaRow, RoleList, RoleRow,
    RunningDrain, Zone,
};
use master_core::{Agent, Machine, Snapshot};
use model::{AgentId, FrameworkId};
use proto::link::AgentDescription;
use proto::mesos::v1::Unavailability;
use serde_json::Value;

use super::rows::{max_share, ms, sum};
use crate::lists::page_start;

/// Maximum number of machines listed in the dialog for a new maintenance window.
const UNSCHEDULED_SHOWN: usize = 200;
/// Maximum number of windows named on one day of the calendar.
const WINDOWS_SHOWN: usize = 3;

/// The state of a registered agent. A state set by an operator takes precedence over the connection state.
pub(super) fn state(snapshot: &Snapshot, agent: &Agent) -> AgentState {
    match snapshot.switches.deactivated.get(&agent.id) {
        Some(Some(drain)) if drain.is_drained => AgentState::Drained,
        Some(Some(_)) => AgentState::Draining,
        Some(None) => AgentState::Deactivated,
        None if snapshot.is_in_touch(&agent.id) => AgentState::Active,
        None => AgentState::Disconnected,
    }
}

/// The settings that an operator has applied to a registered or unreachable agent, such as a drain.
pub(super) fn of_agent(
    snapshot: &Snapshot,
    id: &AgentId,
    agent: &AgentDescription,
) -> AgentSwitches {
    let switches = &snapshot.switches;
    let drain = switches.drain(id).filter(|drain| !drain.is_drained).map(|drain| RunningDrain {
        deadline_ms: ms(drain.started_at)
            .saturating_add(duration_ms(snapshot.config.drain_timeout)),
        max_grace_ms: drain.max_grace_period.map(|period| nanos_to_ms(period.nanoseconds)),
        mark_gone: drain.mark_gone,
    });
    AgentSwitches {
        is_deactivated: switches.is_deactivated(id),
        drain,
        machine: name(&Machine::of(agent)),
        window: switches.maintenance.window_of(agent).map(period),
    }
}

/// Data for the maintenance page, limited to machines whose host name or address contains the query's filter.
pub(super) fn maintenance(snapshot: &Snapshot, query: MaintenanceQuery) -> MaintenancePlan {
    let filter = query.list.q.trim().to_lowercase();
    let mut machines: BTreeMap<Machine, Vec<&Agent>> = BTreeMap::new();
    for agent in snapshot.agents.values() {
        machines.entry(Machine::of(&agent.description)).or_default().push(agent);
    }
    let (maintenance, mut answers) = (&snapshot.switches.maintenance, answers(snapshot));
    let mut scheduled = Vec::new();
    for (machine, window) in maintenance.windows() {
        let agents = machines.remove(machine).unwrap_or_default();
        scheduled.push(MachineRow {
            name: name(machine),
            window: period(*window),
            is_down: maintenance.down().contains(machine),
            agents: agents.iter().map(|agent| agent.id.to_string()).collect(),
            tasks: agents.iter().map(|agent| agent.tasks.len() as u64).sum(),
            answers: agents
                .iter()
                .filter_map(|agent| answers.remove(&agent.id))
                .flatten()
                .collect(),
        });
    }
    scheduled.retain(|row| row.name.key().contains(&filter));
    scheduled.sort_by_key(|row| row.window);
    let mut others = machines.keys().map(name).filter(|name| name.key().contains(&filter));
    let days = query.from.into_iter().flat_map(|first| first..first.saturating_add(31));
    let calendar = days.filter_map(|day| calendar_day(&scheduled, day, query.zone)).collect();
    let window = scheduled.iter().find(|row| row.name.key() == query.subject).map(|row| row.window);
    let same_window = scheduled.iter().filter(|row| Some(row.window) == window).cloned().collect();
    let page = page_on_request(scheduled, &query.list);
    MaintenancePlan {
        numbers: page.numbers(),
        scheduled: page.rows,
        calendar,
        subject: query.subject,
        same_window,
        unscheduled: others.by_ref().take(UNSCHEDULED_SHOWN).collect(),
        has_more: others.next().is_some(),
        removal_interval_ms: snapshot.config.removal_interval.map(duration_ms),
    }
}

/// The windows of a day, if it has any. `rows` are sorted by window.
fn calendar_day(rows: &[MachineRow], day: u64, zone: Zone) -> Option<CalendarDay> {
    let mut all = rows
        .chunk_by(|a, b| a.window == b.window)
        .filter(|rows| rows[0].window.covers_day(day, zone));
    let shown = all.by_ref().take(WINDOWS_SHOWN);
    let windows: Vec<_> =
        shown.map(|rows| (rows[0].window, rows[0].name.clone(), rows.len() - 1)).collect();
    (!windows.is_empty()).then(|| CalendarDay { day, windows, more: all.count() })
}

/// For each agent, the frameworks that were asked to vacate it, and their answers. Resending an inverse offer does not
/// reset the answer.
fn answers(snapshot: &Snapshot) -> BTreeMap<AgentId, Vec<FrameworkAnswer>> {
    let mut asked = BTreeMap::new();
    for offer in snapshot.inverse_offers.values() {
        asked.insert((&offer.agent, &offer.framework), None);
    }
    for ((agent, framework), answer) in &snapshot.inverse_offer_answers {
        asked.insert((agent, framework), Some(answer.is_accepted));
    }
    let mut answers: BTreeMap<AgentId, Vec<FrameworkAnswer>> = BTreeMap::new();
    for ((agent, framework), is_accepted) in asked {
        if let Some(framework) = framework_name(snapshot, framework) {
            answers
                .entry(agent.clone())
                .or_default()
                .push(FrameworkAnswer { framework, is_accepted });
        }
    }
    answers
}

/// Lists the same roles as the master's `/roles` endpoint. Scripts get pages only on request.
pub(super) fn roles(snapshot: &Snapshot, query: &ListQuery, subject: &str) -> RoleList {
    let total = sum(snapshot.agents.values().map(|agent| agent.ledger.total()));
    let row = |role: &Value| {
        let [cpus, gpus, mem, disk] = ["cpus", "gpus", "mem", "disk"]
            .map(|name| role["allocated"][name].as_f64().unwrap_or(0.0));
        let (name, allocated) = (role["name"].as_str()?, Amount { cpus, gpus, mem, disk });
        let ids = role["frameworks"].as_array()?.iter().filter_map(Value::as_str);
        Some(RoleRow {
            name: name.to_owned(),
            weight: role["weight"].as_f64()?,
            is_allowed: snapshot.config.allows_role(name),
            frameworks: ids
                .filter_map(|id| framework_name(snapshot, &FrameworkId::named(id)?))
                .collect(),
            allocated,
            max_share: max_share(allocated, total),
        })
    };
    let listed = master_core::view::roles(snapshot);
    let (all, needle) =
        (listed["roles"].as_array().into_iter().flatten(), query.q.trim().to_lowercase());
    let subject = all.clone().find(|it| it["name"] == subject);
    let found: Vec<_> = all
        .filter(|it| it["name"].as_str().is_some_and(|name| name.to_lowercase().contains(&needle)))
        .collect();
    let page = page_on_request(found, query);
    RoleList {
        rows: page.rows.iter().copied().filter_map(row).collect(),
        quotas: page.rows.iter().copied().flat_map(quota_rows).collect(),
        subject: subject.and_then(row),
        subject_quotas: subject.into_iter().flat_map(quota_rows).collect(),
        numbers: page.numbers(),
        allowed: snapshot.config.roles.iter().flatten().map(ToString::to_string).collect(),
        total,
        is_restricted: snapshot.config.roles.is_some(),
        offer_timeout_ms: snapshot.config.offer_timeout.map(duration_ms),
    }
}

fn page_on_request<T>(all: Vec<T>, query: &ListQuery) -> Page<T> {
    let matching = all.len() as u64;
    let size = if (query.page, query.size) == (0, 0) { u32::MAX } else { query.page_size() };
    let (page, before) = page_start(matching, query);
    let rows = all.into_iter().skip(before).take(size as usize).collect();
    Page { rows, matching, page, size, ..Page::default() }
}

fn quota_rows(role: &Value) -> impl Iterator<Item = QuotaRow> {
    let (quota, reserved) = (&role["quota"], &role["reserved"]);
    let parts = [&quota["guarantee"], &quota["limit"], reserved];
    let names: BTreeSet<_> =
        parts.into_iter().filter_map(Value::as_object).flat_map(|it| it.keys()).collect();
    names.into_iter().map(move |name| QuotaRow {
        role: role["name"].as_str().unwrap_or_default().to_owned(),
        resource: name.clone(),
        consumed: quota["consumed"][name].as_f64().unwrap_or(0.0),
        reserved: reserved[name].as_f64(),
        guarantee: quota["guarantee"][name].as_f64(),
        limit: quota["limit"][name].as_f64(),
    })
}

fn framework_name(snapshot: &Snapshot, id: &FrameworkId) -> Option<String> {
    snapshot.frameworks.get(id).map(|framework| framework.info.name.clone())
}

fn name(machine: &Machine) -> MachineName {
    let id = machine.id();
    MachineName { hostname: id.hostname.unwrap_or_default(), ip: id.ip.unwrap_or_default() }
}

fn period(window: Unavailability) -> Period {
    let start = window.start.nanoseconds;
    let end = window.duration.map(|duration| start.saturating_add(duration.nanoseconds));
    Period { start_ms: nanos_to_ms(start), end_ms: end.map(nanos_to_ms) }
}

fn nanos_to_ms(nanoseconds: i64) -> u64 {
    u64::try_from(nanoseconds / 1_000_000).unwrap_or(0)
}

pub(super) fn duration_ms(duration: Duration) -> u64 {
    u64::try_from(duration.as_millis()).unwrap_or(u64::MAX)
}
