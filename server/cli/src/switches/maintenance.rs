//! `ekiden maintenance`.
//!
//! The master identifies a machine by both host name and IP address. If the user gives only one, the other is looked
//! up. The command that adds a window searches the agent list. The other commands search the maintenance schedule,
//! because a machine that is down has no agents.

use std::time::Duration;

use anyhow::{Context as _, Result, anyhow, bail, ensure};
use host::clock::Clock;
use host::duration::FlagDuration;
use http::Method;
use model::Timestamp;
use proto::agent_list::ListedAgent;
use proto::mesos::v1::maintenance::{ClusterStatus, Schedule, Window};
use proto::mesos::v1::{DurationInfo, MachineId, TimeInfo, Unavailability};

use super::agents::{self, is_named};
use super::table;
use crate::Client;
use crate::flags::{Format, MaintenanceCommand};

const NANOS_PER_MILLI: i64 = 1_000_000;
const OUT_OF_RANGE: &str = "the window must lie between the years 1678 and 2262";

pub(super) async fn run(client: &Client, command: MaintenanceCommand) -> Result<String> {
    let agents = agents::list(client).await?;
    let (names, path, outcome) = match command {
        MaintenanceCommand::List(format) => return list(client, &agents, format).await,
        MaintenanceCommand::Add { names, start, duration } => {
            let unavailability = unavailability(&start, duration, Clock.wall())?;
            let known: Vec<_> = agents.iter().map(|agent| agent.machine.clone()).collect();
            let unknown = "has no agent; see `ekiden agents list`, or give HOST/IP";
            let machine_ids = resolve(&names.machines, &known, &agents, unknown)?;
            let window = Window { machine_ids, unavailability };
            client.send(Method::POST, "/ekiden/v1/maintenance/add", &window).await?;
            let outcome = format!("is scheduled for {}", start_of(unavailability));
            return Ok(report(&window.machine_ids, &outcome));
        }
        MaintenanceCommand::Cancel(names) => {
            (names, "/ekiden/v1/maintenance/cancel", "is no longer scheduled")
        }
        MaintenanceCommand::Down(names) => (names, "/machine/down", "is down"),
        MaintenanceCommand::Up(names) => {
            (names, "/machine/up", "is up; its agent may be started again")
        }
    };
    let schedule: Schedule = client.get("/maintenance/schedule").await?;
    let known: Vec<_> = schedule.windows.into_iter().flat_map(|it| it.machine_ids).collect();
    let unknown = "has no window; see `ekiden maintenance list`";
    let machines = resolve(&names.machines, &known, &agents, unknown)?;
    client.send(Method::POST, path, &machines).await?;
    Ok(report(&machines, outcome))
}

async fn list(client: &Client, agents: &[ListedAgent], format: Format) -> Result<String> {
    let mut schedule: Schedule = client.get("/maintenance/schedule").await?;
    let status: ClusterStatus = client.get("/maintenance/status").await?;
    schedule.windows.sort_by_key(|window| window.unavailability.start.nanoseconds);
    let (mut rows, mut machines) = (Vec::new(), Vec::new());
    for Window { machine_ids, unavailability } in schedule.windows {
        let length =
            unavailability.duration.map(|it| Duration::from_nanos(it.nanoseconds.unsigned_abs()));
        for machine in &machine_ids {
            let is_down = status.down_machines.iter().any(|down| is_same(down, machine));
            let here = agents.iter().filter(|agent| is_same(&agent.machine, machine));
            let (count, tasks) =
                (here.clone().count(), here.filter_map(|agent| agent.tasks).sum::<usize>());
            let state = if is_down { "down" } else { "scheduled" };
            let start = start_of(unavailability).to_string();
            machines.push(serde_json::json!({"machine": machine, "state": state, "start": start,
                "duration_seconds": length.map(|it| it.as_secs()), "agents": count, "tasks": tasks}));
            let length = length.map(|length| FlagDuration(length).to_string()).unwrap_or_default();
            rows.push([
                label(machine),
                state.to_owned(),
                start,
                length,
                count.to_string(),
                tasks.to_string(),
            ]);
        }
    }
    format.show(&machines, |_| {
        table(["MACHINE", "STATE", "START", "DURATION", "AGENTS", "TASKS"], rows.into_iter())
    })
}

/// Finds the machine for each name. If a name matches no machine, the error message is that name followed by the text
/// in `unknown`.
fn resolve(
    names: &[String],
    known: &[MachineId],
    agents: &[ListedAgent],
    unknown: &str,
) -> Result<Vec<MachineId>> {
    let resolve_one = |name: &String| -> Result<MachineId> {
        if let Some((host, ip)) = name.split_once('/') {
            return Ok(MachineId { hostname: Some(host.to_owned()), ip: Some(ip.to_owned()) });
        }
        if let Some(agent) = agents.iter().find(|agent| agent.id == *name) {
            ensure!(agent.machine != MachineId::default(), "agent {name} is gone");
            return Ok(agent.machine.clone());
        }
        let mut found = known.iter().filter(|machine| is_named(machine, name));
        let first = found.next().with_context(|| format!("`{name}` {unknown}"))?;
        if let Some(other) = found.find(|other| !is_same(first, other)) {
            bail!(
                "`{name}` could mean {} or {}; specify the machine as HOST/IP",
                label(first),
                label(other)
            );
        }
        Ok(first.clone())
    };
    names.iter().map(resolve_one).collect()
}

fn is_same(one: &MachineId, other: &MachineId) -> bool {
    one.hostname().eq_ignore_ascii_case(other.hostname()) && one.ip() == other.ip()
}

fn label(machine: &MachineId) -> String {
    format!("{}/{}", host::text::inert(machine.hostname()), machine.ip())
}

fn report(machines: &[MachineId], outcome: &str) -> String {
    machines.iter().map(|machine| label(machine) + " " + outcome + "\n").collect()
}

fn start_of(window: Unavailability) -> Timestamp {
    Timestamp::from_millis(window.start.nanoseconds / NANOS_PER_MILLI)
}

/// Parses a maintenance window. A date must include its UTC offset, because operators and their servers are often in
/// different time zones.
fn unavailability(
    start: &str,
    duration: Option<FlagDuration>,
    now: Timestamp,
) -> Result<Unavailability> {
    let length =
        |duration: FlagDuration| i64::try_from(duration.0.as_nanos()).ok().context(OUT_OF_RANGE);
    let since_1970 =
        |time: Timestamp| time.as_millis().checked_mul(NANOS_PER_MILLI).context(OUT_OF_RANGE);
    let now = since_1970(now)?;
    let nanoseconds = if start == "now" {
        now
    } else if let Some(delay) = start.strip_prefix('+') {
        let delay =
            delay.parse::<FlagDuration>().map_err(|problem| anyhow!("--start: {problem}"))?;
        now.checked_add(length(delay)?).context(OUT_OF_RANGE)?
    } else {
        let examples = "`now`, `+2hrs`, `2030-01-12 21:00Z` or `2030-01-12 22:00+01:00`";
        let time = Timestamp::parse(start).ok();
        since_1970(
            time.with_context(|| format!("--start must be like {examples}, not `{start}`"))?,
        )?
    };
    let duration = duration.map(length).transpose()?;
    if let Some(duration) = duration {
        let end = nanoseconds.checked_add(duration).context(OUT_OF_RANGE)?;
        ensure!(end > now, "that window is already over; check --start and --duration");
    }
    let duration = duration.map(|nanoseconds| DurationInfo { nanoseconds });
    Ok(Unavailability { start: TimeInfo { nanoseconds }, duration })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_machine_is_resolved_to_its_host_name_and_address() {
        let agents = agents::tests::agents();
        let known: Vec<_> = agents.iter().map(|agent| agent.machine.clone()).collect();
        for (name, expected) in [
            ("A", "a/10.0.0.1"),
            ("10.0.0.2", "b/10.0.0.2"),
            ("S3", "b/10.0.0.3"),
            ("c/10.0.0.4", "c/10.0.0.4"),
            ("c", "`c` is unknown"),
            ("b", "`b` could mean b/10.0.0.2 or b/10.0.0.3; specify the machine as HOST/IP"),
        ] {
            let found = resolve(&[name.to_owned()], &known, &agents, "is unknown");
            assert_eq!(
                found.map_or_else(|error| error.to_string(), |all| label(&all[0])),
                expected
            );
        }
    }

    #[test]
    fn a_window_starts_now_after_a_delay_or_at_a_time_with_an_offset() {
        let now = Timestamp::parse("2030-01-12T10:00:00Z").unwrap();
        for (start, expected) in [
            ("now", "T10:00:00"),
            ("+90mins", "T11:30:00"),
            ("2030-01-12 22:00+01:00", "T21:00:00"),
            ("2030-01-12 09:30Z", "T09:30:00"),
            ("2030-01-12 22:00", "--start must be like"),
            ("+soon", "not a duration"),
            ("2029-01-12 22:00Z", "already over"),
            ("3030-01-12 22:00Z", OUT_OF_RANGE),
        ] {
            let window = unavailability(start, "1hrs".parse().ok(), now);
            let found =
                window.map_or_else(|error| error.to_string(), |it| start_of(it).to_string());
            assert!(found.contains(expected), "{start}: {found}");
        }
    }
}
