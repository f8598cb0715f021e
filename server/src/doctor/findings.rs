//! Judges what has been measured. No I/O.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::time::Duration;

use driver::members::Schedule;
use model::Timestamp;
use net::joining::renewal_time;
use proto::agent_list::{AgentState, ListedAgent};
use serde::Serialize;
use wire::machines::{Machine, Service};
use wire::members::{Member, Role};

const DAY_MS: i64 = 86_400_000;
/// A `Date` header has only whole seconds, and may be one old.
const MAX_CLOCK_OFFSET_MS: i64 = 5_000;
/// How late a renewal or a backup may be.
const SLACK_MS: i64 = 15 * 60_000;
/// How many machines one finding names.
const MAX_NAMES: usize = 5;
pub(super) const NO_MAJORITY: &str =
    "start more than half of the masters; if they are lost, see `ekiden recover --help`";

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum Level {
    Ok,
    Warning,
    Problem,
}

impl Level {
    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Ok => "ok",
            Self::Warning => "warning",
            Self::Problem => "PROBLEM",
        }
    }
}

#[derive(Debug, Clone, Serialize)]
pub(super) struct Finding {
    pub(super) level: Level,
    pub(super) topic: &'static str,
    pub(super) text: String,
    pub(super) cure: Option<String>,
}

pub(super) fn ok(topic: &'static str, text: impl ToString) -> Finding {
    Finding { level: Level::Ok, topic, text: text.to_string(), cure: None }
}

pub(super) fn warning(topic: &'static str, text: impl ToString, cure: impl ToString) -> Finding {
    Finding { level: Level::Warning, cure: Some(cure.to_string()), ..ok(topic, text) }
}

pub(super) fn problem(topic: &'static str, text: impl ToString, cure: impl ToString) -> Finding {
    Finding { level: Level::Problem, ..warning(topic, text, cure) }
}

/// What a master or an agent has answered.
#[derive(Debug, Clone)]
pub(super) struct Greeting {
    pub(super) address: String,
    /// By how much its clock is ahead of this machine's, at the least.
    pub(super) ahead_ms: i64,
    pub(super) version: Option<String>,
}

pub(super) fn disk(folder: &Path, used_percent: u32) -> Finding {
    let text = format!("the disk of {} is {used_percent} % full", folder.display());
    let cure = "make room on it, or enlarge it; `du -xh --max-depth=2` shows what fills it";
    match used_percent {
        ..85 => ok("disk", text),
        85..95 => warning("disk", text, cure),
        95.. => problem("disk", text, cure),
    }
}

pub(super) fn certificate(
    service: Service,
    term: (Timestamp, Timestamp),
    renews_itself: bool,
    now: Timestamp,
) -> Finding {
    let (topic, expiry) = ("certificates", term.1.to_string());
    let text = format!("the certificate of the {service} is valid until {expiry:.10}");
    let (is_due, cure) = match renews_itself {
        true => (
            now.as_millis() > renewal_time(term).as_millis() + SLACK_MS,
            format!(
                "a running node renews it; `journalctl -u ekiden-{service}` says why this one has not"
            ),
        ),
        false => (
            term.1.as_millis() - now.as_millis() < 30 * DAY_MS,
            "issue a new one, as with `ekiden ca --renew`, and copy it here".to_owned(),
        ),
    };
    match is_due {
        _ if term.1 <= now => {
            problem(topic, format!("the certificate of the {service} expired at {expiry}"), cure)
        }
        true => warning(topic, text, cure),
        false => ok(topic, text),
    }
}

/// `age` is that of the master's data.
pub(super) fn backups(
    schedule: &Schedule,
    latest: Option<Timestamp>,
    age: Duration,
    now: Timestamp,
) -> Finding {
    let (topic, folder) = ("backups", schedule.folder.display());
    let millis = |span: Duration| i64::try_from(span.as_millis()).unwrap_or(i64::MAX);
    let cure =
        "run `ekiden backup FILE` now; `journalctl -u ekiden-master` says why the master does not";
    match latest {
        _ if schedule.kept == 0 => warning(
            topic,
            "this master takes no backups",
            "remove --max_backups=0, or run `ekiden backup FILE` regularly",
        ),
        Some(at) if now.as_millis() - at.as_millis() - SLACK_MS > millis(schedule.interval) => {
            problem(topic, format!("the latest backup in {folder} is from {at}"), cure)
        }
        Some(at) => ok(topic, format!("the latest backup in {folder} is from {at}")),
        None if millis(age) < SLACK_MS => {
            ok(topic, "the first backup is due five minutes after the master's start")
        }
        None => problem(topic, format!("there is no backup in {folder}"), cure),
    }
}

pub(super) fn clocks(greetings: &[Greeting]) -> Finding {
    let off = greetings.iter().filter(|it| it.ahead_ms.abs() > MAX_CLOCK_OFFSET_MS);
    let off: Vec<_> =
        off.map(|it| format!("{} by {:+} s", it.address, it.ahead_ms / 1_000)).collect();
    if off.is_empty() {
        return ok("clocks", "the clocks of all nodes that answer agree with this machine's");
    }
    let text = format!("these clocks differ from this machine's: {}", some_of(&off));
    problem("clocks", text, "run `timedatectl set-ntp true` here and there")
}

pub(super) fn versions(greetings: &[Greeting], own: &str) -> Finding {
    let mut others: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for greeting in greetings.iter().filter(|it| it.version.as_deref() != Some(own)) {
        let version = greeting.version.as_deref().unwrap_or("an unknown version");
        others.entry(version).or_default().push(greeting.address.clone());
    }
    if others.is_empty() {
        return ok("versions", format!("all nodes that answer run {own}, like this program"));
    }
    let others: Vec<_> =
        others.iter().map(|(version, all)| format!("{version} runs on {}", some_of(all))).collect();
    let text = format!("this program is {own}, but {}", others.join("; "));
    warning("versions", text, "install the same package everywhere, on the masters first")
}

pub(super) fn masters(members: &[Member]) -> Vec<Finding> {
    let voters: Vec<_> = members.iter().filter(|it| it.role != Role::Observer).collect();
    let ailing = voters.iter().filter(|it| !it.is_in_service()).map(|Member { id, address, status, .. }| {
        let text = |state| format!("master {id} at {address} {state}");
        match status {
            Some(status) if status.disk_full => problem("masters", text("has a full disk"), "make room on it"),
            Some(_) => warning("masters", text("is catching up"), "wait, and run this command again"),
            None => problem(
                "masters",
                text("has no contact with the leader"),
                format!("run `ekiden doctor` there; if it is lost, `ekiden machine remove ADDRESS` or `ekiden member remove {id}`"),
            ),
        }
    });
    let up = voters.iter().filter(|it| it.is_in_service()).count();
    let text = format!("masters up: {up} of {}", voters.len());
    let count = match up.checked_sub(voters.len() / 2 + 1) {
        Some(spare @ 1..) => {
            ok("masters", format!("{text}; the cluster survives the loss of {spare}"))
        }
        Some(0) | None => warning(
            "masters",
            format!("{text}; the loss of one stops all changes"),
            "have three running; `ekiden token create --for master` prints the line that adds one",
        ),
    };
    ailing.chain([count]).collect()
}

/// `failure` is a master's address, with the reason why it gave no greeting.
pub(super) fn silent_master(failure: &str) -> Finding {
    let known = [
        ("(503", "masters", NO_MAJORITY),
        ("(403", "certificates", "run `ekiden leave`, and join again with a new token"),
        (
            "expired",
            "clocks",
            "compare `date` here and there; if both are right, renew that certificate",
        ),
        ("not valid yet", "clocks", "run `timedatectl set-ntp true` here and there"),
        (
            "TLS",
            "certificates",
            "use the cluster's authority, with `ekiden login` or --ssl_ca_file",
        ),
        (
            "(400",
            "certificates",
            "use the cluster's authority, with `ekiden login` or --ssl_ca_file",
        ),
    ];
    let otherwise = ("", "ports", "start the master there, and open that port in the firewall");
    let (_, topic, cure) =
        known.into_iter().find(|(sign, ..)| failure.contains(sign)).unwrap_or(otherwise);
    problem(topic, format!("cannot use the master at {failure}"), cure)
}

/// `joined` also has the machines whose agents have never started.
pub(super) fn agents(listed: &[ListedAgent], joined: &[Machine]) -> Vec<Finding> {
    let hosts = |is_meant: fn(&&ListedAgent) -> bool| -> Vec<_> {
        listed.iter().filter(is_meant).map(|it| it.machine.hostname().to_owned()).collect()
    };
    let (mut lost, idle) = (hosts(|it| !it.connected), hosts(|it| it.state != AgentState::Active));
    let known: BTreeSet<_> = listed.iter().map(|it| it.machine.ip()).collect();
    let expected = joined.iter().filter(|it| it.services.contains(&Service::Agent));
    lost.extend(
        expected.map(|it| it.address.to_string()).filter(|it| !known.contains(it.as_str())),
    );
    let mut all = vec![match (listed.len(), lost.is_empty()) {
        (0, true) => warning(
            "agents",
            "there is no agent, so nothing can run",
            "`ekiden token create` prints the line that adds one",
        ),
        (count, true) => ok("agents", format!("agents connected: {count} of {count}")),
        (_, false) => problem(
            "agents",
            format!("these agents are not connected: {}", some_of(&lost)),
            "run `ekiden doctor` there; if one is lost, `ekiden machine remove ADDRESS` or `ekiden agents gone NAME`",
        ),
    }];
    all.extend((!idle.is_empty()).then(|| {
        let cure = "finish `ekiden leave` there, or run `ekiden agents cancel-drain NAME` or `reactivate NAME`";
        warning("agents", format!("these agents take no new tasks: {}", some_of(&idle)), cure)
    }));
    all
}

pub(super) fn some_of(names: &[String]) -> String {
    let more = names.len().checked_sub(MAX_NAMES).filter(|more| *more > 0);
    names[..names.len().min(MAX_NAMES)].join(", ")
        + &more.map(|it| format!(" and {it} more")).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::Level::{Ok, Problem, Warning};
    use super::*;

    fn day(number: i64) -> Timestamp {
        Timestamp::from_millis(number * DAY_MS)
    }

    #[test]
    fn a_disk_is_reported_before_it_is_full() {
        assert_eq!(
            [84, 85, 95].map(|used| disk(Path::new("/"), used).level),
            [Ok, Warning, Problem]
        );
    }

    #[test]
    fn a_certificate_is_reported_once_its_renewal_is_overdue() {
        let levels = |renews| {
            [29, 31, 61, 90]
                .map(|now| certificate(Service::Agent, (day(0), day(90)), renews, day(now)).level)
        };
        assert_eq!(levels(true), [Ok, Warning, Warning, Problem]);
        assert_eq!(levels(false), [Ok, Ok, Warning, Problem]);
    }

    #[test]
    fn backups_are_missed_only_when_they_were_due() {
        let interval = Duration::from_secs(86_400);
        for (kept, latest, age, level) in [
            (7, Some(9), interval, Ok),
            (7, Some(8), interval, Problem),
            (7, None, Duration::ZERO, Ok),
            (7, None, interval, Problem),
            (0, None, interval, Warning),
        ] {
            let schedule = Schedule { folder: "/b".into(), interval, kept };
            assert_eq!(
                backups(&schedule, latest.map(day), age, day(10)).level,
                level,
                "{latest:?}"
            );
        }
    }

    #[test]
    fn only_a_master_that_cannot_be_reached_is_blamed_on_its_port() {
        let reasons = [
            "m (503 Service Unavailable)",
            "m (TLS: its certificate is not valid yet)",
            "m:5030 (timed out)",
        ];
        assert_eq!(reasons.map(|it| silent_master(it).topic), ["masters", "clocks", "ports"]);
    }

    #[test]
    fn other_clocks_and_versions_are_named_up_to_a_few() {
        let greeting = |n: i64| Greeting {
            address: format!("n{n}"),
            ahead_ms: n * -4_000,
            version: (n < 2).then(|| "1".to_owned()),
        };
        let all: Vec<_> = (0..10).map(greeting).collect();
        assert_eq!([clocks(&all[..2]).level, versions(&all[..2], "1").level], [Ok, Ok]);
        assert!(clocks(&all[..3]).text.ends_with(": n2 by -8 s"));
        assert!(versions(&all, "1").text.ends_with("runs on n2, n3, n4, n5, n6 and 3 more"));
    }
}
