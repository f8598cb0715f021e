//! What `ekiden volume` prints.

use std::time::Duration;

use host::duration::FlagDuration;
use host::text::inert;
use model::Timestamp;
use wire::volumes::{NEVER_MS, Protection, Snapshot, State, Volume};
use wording::attention::volumes::doubted;

use crate::table;

/// Enough of an id to tell volumes apart.
pub(super) const ID_CHARS: usize = 8;

pub(super) fn volumes(all: &[Volume]) -> String {
    let row = |it: &Volume| {
        let latest = it.copies.latest.as_ref();
        [
            it.id.chars().take(ID_CHARS).collect(),
            it.path.as_ref().unwrap_or(&it.name).clone(),
            if it.path.is_some() { it.mounted_by.join(",") } else { it.app.clone() },
            it.host_path
                .as_ref()
                .map_or_else(|| it.host.clone(), |path| format!("{}:{path}", it.host)),
            it.used.map(|it| format!("{it:.0}")).unwrap_or_default(),
            if it.host_path.is_some() { String::new() } else { it.size.to_string() },
            latest.map(|it| time(it.id)).unwrap_or_default(),
            latest.map(places).unwrap_or_default(),
            state(it),
        ]
    };
    let heading =
        ["ID", "NAME", "APP", "AGENT", "USED_MIB", "SIZE_MIB", "SNAPSHOT", "COPIES", "STATE"];
    let firsts = all.chunk_by(|a, b| a.instance == b.instance).filter_map(<[Volume]>::first);
    table(heading, all.iter().map(row)) + &firsts.map(problems).collect::<String>()
}

pub(super) fn problems(volume: &Volume) -> String {
    let overdue = volume.copies.is_overdue.then(|| "its snapshot is overdue".to_owned());
    let failures = volume
        .copies
        .problems
        .iter()
        .map(|it| format!("{:?} at {}: {}", it.of, time(it.at_ms), inert(&it.message)));
    overdue
        .into_iter()
        .chain(
            volume
                .copies
                .doubt
                .filter(|_| volume.state.is_held())
                .map(|it| doubted(wording::Lang::En, it)),
        )
        .chain(failures)
        .chain(
            volume
                .copies
                .obstacle
                .iter()
                .map(|it| format!("it gets no automatic snapshots: {}", inert(it))),
        )
        .map(|it| format!("! {:.ID_CHARS$}: {it}\n", volume.id))
        .collect()
}

pub(super) fn snapshots(all: &[Snapshot]) -> String {
    let row = |it: &Snapshot| {
        let by = it.user.as_deref().unwrap_or(if it.is_manual { "hand" } else { "automatic" });
        let added = format!("{:.1}", it.added_bytes as f64 / f64::from(1 << 20));
        [it.id.to_string(), time(it.id), by.to_owned(), added, it.pause_ms.to_string(), places(it)]
    };
    table(["SNAPSHOT", "TIME", "BY", "ADDED_MIB", "PAUSE_MS", "COPIES"], all.iter().map(row))
}

pub(super) fn protection(it: &Protection) -> String {
    let duration = |seconds: u32| FlagDuration(Duration::from_secs(seconds.into())).to_string();
    let unscheduled = if it.manual_only { "never" } else { "auto" };
    let row = [
        it.every_seconds.map_or_else(|| unscheduled.to_owned(), duration),
        it.copies.to_string(),
        if it.offsite || it.onsite_only { it.offsite.to_string() } else { "auto".to_owned() },
        duration(it.max_pause_seconds),
        it.move_on_drain.to_string(),
        it.restore_on_loss.to_string(),
        it.restore_after_seconds.map_or_else(|| "off".to_owned(), duration),
        it.max_loss_seconds.map_or_else(|| "off".to_owned(), duration),
    ];
    table(
        [
            "EVERY",
            "COPIES",
            "OFFSITE",
            "MAX_PAUSE",
            "MOVE_ON_DRAIN",
            "RESTORE_ON_LOSS",
            "RESTORE_AFTER",
            "MAX_LOSS",
        ],
        [row].into_iter(),
    )
}

/// The last column, so it may have spaces.
pub(super) fn state(volume: &Volume) -> String {
    let mut parts = vec![match volume.state {
        State::Kept { reason, until_ms, .. } => {
            let end =
                if until_ms == NEVER_MS { "you remove it".to_owned() } else { time(until_ms) };
            format!("kept ({reason:?})").to_lowercase() + &format!(" until {end}")
        }
        State::Waiting if volume.id.is_empty() => "waiting, without an agent".to_owned(),
        State::Suspended if volume.path.is_some() => "not in use".to_owned(),
        other => other.name().to_owned(),
    }];
    parts.extend(volume.wanted_size.map(|it| format!("waits for room to grow to {it} MiB")));
    parts.extend(volume.copies.is_lost.then(|| "its agent is lost".to_owned()));
    parts.extend(volume.copies.doubt.map(|it| format!("{it:?}").to_lowercase()));
    parts.extend(volume.copies.is_checking.then(|| "checking its repositories".to_owned()));
    parts.extend(volume.copies.is_taking.then(|| "taking a snapshot".to_owned()));
    parts.extend(volume.copies.transfer.as_ref().map(|it| {
        let verb = if it.is_import {
            "importing"
        } else if it.snapshot.is_some() {
            "restoring"
        } else {
            "moving"
        };
        let host = it.host.as_ref().map(|it| format!(" to {it}")).unwrap_or_default();
        let percent = it.percent.map(|it| format!(" {it} %")).unwrap_or_default();
        format!("{verb}{host}: {}{percent}", format!("{:?}", it.step).to_lowercase())
    }));
    parts.join(", ")
}

fn places(snapshot: &Snapshot) -> String {
    let hosts = snapshot.hosts.iter().map(String::as_str);
    let all = Vec::from_iter(hosts.chain(snapshot.is_offsite.then_some("off-site")));
    if all.is_empty() { "own-agent".to_owned() } else { all.join(",") }
}

fn time(millis: i64) -> String {
    Timestamp::from_millis(millis).to_rfc3339_millis()
}
