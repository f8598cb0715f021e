//! What the commands that read apps print.

use anstyle::Style;
use console_data::{Activity, AppDetail, AppList, AppRow, AppStatus, InstanceRow, Used};
use host::address::authority;
use model::{PathId, Timestamp};
use serde_json::json;
use wire::changes::{Change, Outcome};
use wire::scaling::{MAX, MIN, Step};
use wording::Lang::En;
use wording::attention::brief;
use wording::format::{ago, clipped, mebibytes, number, short_state, task_tag};
use wording::phrases::duration;
use wording::scaling;

use super::wait::summary;
use crate::output::{BOLD, DIM, GREEN, PLAIN, RED, YELLOW, paint};
use crate::table::styled;

pub(super) fn plain(text: impl ToString) -> (Style, String) {
    (PLAIN, text.to_string())
}

/// Without a space, so that scripts can split lines.
fn size(mib: f64) -> String {
    mebibytes(mib).replace([' ', ','], "")
}

fn tone(status: AppStatus) -> Style {
    match status {
        AppStatus::Running => GREEN,
        AppStatus::Deploying | AppStatus::Waiting => YELLOW,
        AppStatus::Delayed | AppStatus::Unscheduled => RED,
        AppStatus::Suspended | AppStatus::Asleep | AppStatus::Ended => DIM,
    }
}

/// A group that has apps directly in it.
#[derive(serde::Serialize)]
pub(super) struct Project {
    id: String,
    is_compose: bool,
    apps: usize,
    running: u32,
    wanted: u32,
    /// `running`, `deploying`, `troubled`, `asleep` or `stopped`.
    status: &'static str,
}

impl Project {
    pub(super) fn new(id: String, rows: &[AppRow]) -> Self {
        let has = |status| rows.iter().any(|it| it.status == status);
        let running = rows.iter().map(|it| it.tally.running).sum();
        let wanted = rows.iter().map(|it| it.tally.wanted.saturating_sub(it.tally.ended)).sum();
        let status = match () {
            () if rows.iter().any(|it| it.concern.is_some()) => "troubled",
            () if rows.iter().any(|it| it.step.is_some()) || running < wanted => "deploying",
            () if running > 0 => "running",
            () if has(AppStatus::Asleep) => "asleep",
            () => "stopped",
        };
        Self {
            id,
            is_compose: rows.iter().any(|it| it.service.is_some()),
            apps: rows.len(),
            running,
            wanted,
            status,
        }
    }
}

pub(super) fn projects(all: &[Project]) -> String {
    let row = |it: &Project| {
        let status =
            if it.status == "troubled" { (RED, it.status.to_owned()) } else { plain(it.status) };
        let kind = if it.is_compose { "compose" } else { "group" };
        [
            plain(&it.id),
            status,
            plain(it.apps.to_string()),
            plain(format!("{}/{}", it.running, it.wanted)),
            plain(kind),
        ]
    };
    styled(["ID", "STATUS", "APPS", "RUNNING", "KIND"], all.iter().map(row))
}

pub(super) fn apps(rows: &[AppRow]) -> String {
    let row = |it: &AppRow| {
        let is_checked = it.tally.healthy + it.tally.unhealthy > 0;
        [
            plain(&it.id),
            (tone(it.status), it.status.name().to_owned()),
            plain(format!("{}/{}", it.tally.running, it.tally.wanted)),
            plain(if is_checked { it.tally.healthy.to_string() } else { String::new() }),
            plain(number(it.cpus)),
            plain(size(it.mem)),
            plain(if it.is_pod { "(pod)" } else { it.image.as_deref().unwrap_or_default() }),
            match (&it.concern, it.activity) {
                (Some(concern), _) => (RED, brief(En, &concern.cause)),
                (None, Some(Activity::AwaitingPromotion)) => plain("waiting for promotion"),
                (None, Some(Activity::Paused)) => plain("paused"),
                (None, _) => match &it.autoscale {
                    Some(rule) => {
                        (DIM, format!("scales itself from {} to {}", rule[MIN], rule[MAX]))
                    }
                    None => plain(""),
                },
            },
        ]
    };
    styled(
        ["ID", "STATUS", "RUNNING", "HEALTHY", "CPUS", "MEM", "IMAGE", "CAUSE"],
        rows.iter().map(row),
    )
}

pub(super) fn app(detail: &AppDetail, now_ms: u64) -> String {
    let row = &detail.row;
    let mut text = fact("App", BOLD, &row.id)
        + &fact("Status", tone(row.status), row.status.name())
        + &fact("Instances", PLAIN, &summary(std::slice::from_ref(row)))
        + &fact("Version", PLAIN, &row.version);
    text.extend(
        row.image.as_ref().or(row.cmd.as_ref()).map(|it| fact("Runs", PLAIN, &clipped(it, 100))),
    );
    text.extend(
        row.per_agent.map(|_| fact("Where", PLAIN, "on every agent that meets its constraints")),
    );
    let rule = row.autoscale.as_ref().and_then(|it| scaling::rule(En, it));
    text.extend(rule.map(|it| fact("Scaling", PLAIN, &format!("by itself: {it}"))));
    let names = detail.addresses.iter().map(|it| &it.network).filter(|it| !it.is_empty());
    text.extend(names.map(|it| fact("Network", PLAIN, &it.join(", "))));
    let ports = detail.addresses.iter().flat_map(|it| &it.ports);
    let addresses = ports.flat_map(|it| {
        let own = it.endpoints.iter().filter(|_| it.is_on_machine);
        it.served_hosts.iter().chain(&it.served_ports).chain(own)
    });
    text.extend(addresses.map(|it| fact("Address", PLAIN, it)));
    let warnings = detail.addresses.iter().flat_map(|it| &it.warnings);
    text.extend(warnings.map(|it| fact("Warning", YELLOW, it)));
    let instance = |it: &InstanceRow| {
        let address =
            it.ports.first().map_or_else(|| it.host.clone(), |port| authority(&it.host, port));
        [
            plain(task_tag(&it.task)),
            plain(short_state(&it.state).to_lowercase()),
            match it.healthy {
                Some(true) => (GREEN, "healthy".to_owned()),
                Some(false) => (RED, "unhealthy".to_owned()),
                None => plain(""),
            },
            plain(match &it.machine {
                Some(name) => format!("{address} ({name})"),
                None => address,
            }),
            plain(&it.version),
            plain(it.started_ms.map(|at| ago(En, now_ms, at)).unwrap_or_default()),
        ]
    };
    let numbered = |it: &InstanceRow| {
        let [task, state, health, address, version, started] = instance(it);
        let number = plain(it.number.map(|number| number.to_string()).unwrap_or_default());
        [task, state, health, address, version, started, number]
    };
    if detail.instances.iter().any(|it| it.number.is_some_and(|number| number > 1)) {
        text += "\n";
        text += &styled(
            ["INSTANCE", "STATE", "HEALTH", "ADDRESS", "VERSION", "STARTED", "NUMBER"],
            detail.instances.iter().map(numbered),
        );
    } else if !detail.instances.is_empty() {
        text += "\n";
        text += &styled(
            ["INSTANCE", "STATE", "HEALTH", "ADDRESS", "VERSION", "STARTED"],
            detail.instances.iter().map(instance),
        );
    }
    text + "\n"
}

pub(super) fn cluster(url: &str, AppList { totals, masters, .. }: &AppList) -> String {
    let mut text = fact("Cluster", BOLD, url);
    if !masters.is_empty() {
        let in_service = masters.iter().filter(|it| it.is_in_service()).count();
        text += &fact("Masters", PLAIN, &format!("{in_service} of {} in service", masters.len()));
    }
    text + &fact("Apps", PLAIN, &totals.apps.to_string())
        + &fact("Instances", PLAIN, &format!("{} of {} running", totals.running, totals.wanted))
        + &fact("Deployments", PLAIN, &totals.deployments.to_string())
        + "\n"
}

fn fact(name: &str, style: Style, value: &str) -> String {
    format!("{DIM}{name:13}{DIM:#}{}\n", paint(style, value))
}

/// Newest first. A step has no version of its own, so its time stands there.
pub(super) fn history(scope: &PathId, changes: &[Change], steps: &[(String, Step)]) -> String {
    let row = |it: &Change| {
        let style = match it.outcome {
            Outcome::Succeeded => GREEN,
            Outcome::Failed | Outcome::RolledBack => RED,
            _ => YELLOW,
        };
        let [kind, outcome] = [json!(it.kind), json!(it.outcome)]
            .map(|it| it.as_str().unwrap_or_default().to_owned());
        [
            plain(&it.version),
            plain(kind),
            (style, outcome),
            plain(it.user.as_deref().or(it.client_ip.as_deref()).unwrap_or_default()),
            plain(it.duration_ms.map(|ms| duration(En, ms).replace(' ', "")).unwrap_or_default()),
            plain(it.reason.as_deref().unwrap_or_default()),
        ]
    };
    let step = |(app, it): &(String, Step)| {
        let at = Timestamp::from_millis(it.at_ms.cast_signed()).to_rfc3339_millis();
        let app = if app == scope.as_str() { String::new() } else { format!("{app}: ") };
        let reason =
            format!("{app}{}. {}", scaling::step(En, it.from, it.to), scaling::reason(En, it));
        [(DIM, at), plain("autoscale"), plain(""), plain(""), plain(""), plain(reason)]
    };
    let mut rows = Vec::from_iter(steps.iter().map(step).chain(changes.iter().map(row)));
    rows.sort_by(|a, b| b[0].1.cmp(&a[0].1));
    styled(["VERSION", "KIND", "OUTCOME", "BY", "TOOK", "REASON"], rows.into_iter())
}

/// What an app or an instance uses, and what it has asked for, in cores and MiB.
#[derive(Debug, serde::Serialize)]
pub(super) struct Use {
    id: String,
    pub(super) cpus_used: Option<f64>,
    cpus: Option<f64>,
    mem_used: Option<f64>,
    mem: Option<f64>,
}

impl Use {
    pub(super) fn new(id: String, used: Option<&Used>, asked: Option<(f64, f64)>) -> Self {
        let (cpus, mem) = asked.unzip();
        Self {
            id,
            cpus_used: used.and_then(|it| it.cpus.now),
            cpus,
            mem_used: used.and_then(|it| it.mem.now),
            mem,
        }
    }
}

pub(super) fn uses(all: &[Use]) -> String {
    let row = |it: &Use| {
        [
            Some(it.id.clone()),
            it.cpus_used.map(number),
            it.cpus.map(number),
            it.mem_used.map(size),
            it.mem.map(size),
        ]
        .map(|it| plain(it.unwrap_or_default()))
    };
    styled(["ID", "CPUS_USED", "CPUS", "MEM_USED", "MEM"], all.iter().map(row))
}
