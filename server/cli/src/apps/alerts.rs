//! `ekiden alert`: what has gone wrong while nobody looked, and mutes.

mod receivers;

use anyhow::{Context as _, Result, ensure};
use host::text::inert;
use http::Method;
use model::{PathId, Timestamp};
use serde_json::Value;
use wire::alerts::{Alert, List, MUTES_PATH, Mute, MuteRequest, Mutes, PATH, Target};
use wording::Lang::En;
use wording::alerts;

use super::Api;
use super::causes::{self, now_ms};
use crate::flags::{AlertCommand, Muted};
use crate::output::{print, warn};
use crate::table::table;

pub(crate) async fn run(api: &Api, command: AlertCommand) -> Result<()> {
    let text = match command {
        AlertCommand::List { id, since, open, format } => {
            let since_ms = now_ms().saturating_sub(u64::from(since) * 1_000);
            let filter =
                if open { "state=open".to_owned() } else { format!("since_ms={since_ms}") };
            format.show(&list(api, &format!("app={id}&{filter}")).await?[..], listed)?
        }
        AlertCommand::Show { alert, format } => {
            format.show(&api.get(&format!("{PATH}/{alert}")).await?, shown)?
        }
        AlertCommand::Mute { target, seconds } => {
            let request = MuteRequest { seconds, ..request(target) };
            let mute: Mute = serde_json::from_slice(
                &api.client.send(Method::POST, MUTES_PATH, &request).await?,
            )?;
            match &mute.target {
                Target::App { id } => warn_unless_known(api, id).await,
                Target::Host { host } => warn_unless_machine(api, host).await,
                Target::Alert { .. } => {}
            }
            format!("Muted until {}: {}\n", time(mute.until_ms), name(&mute.target))
        }
        AlertCommand::Unmute(target) => unmute(api, request(target)).await?,
        AlertCommand::Mutes(format) => {
            format.show(&api.get::<Mutes>(MUTES_PATH).await?.mutes[..], mutes)?
        }
        AlertCommand::Receiver(command) => receivers::run(api, command).await?,
    };
    print(&text)
}

async fn list(api: &Api, filter: &str) -> Result<Vec<Alert>> {
    let (mut all, mut cursor) = (Vec::new(), String::new());
    loop {
        let page: List = api.get(&format!("{PATH}?{filter}&limit=1000{cursor}")).await?;
        all.extend(page.alerts);
        if let Some(problem) = page.problem {
            warn(&format!("alerts that have ended may be missing: {problem}"));
        }
        let Some(next) = page.next else { return Ok(all) };
        cursor = format!("&cursor={next}");
    }
}

/// What does not exist yet may be meant, but a typo would go unnoticed for months.
async fn warn_unless_known(api: &Api, id: &str) {
    let Ok(id) = PathId::parse(id) else { return };
    if Box::pin(api.find(&id)).await.is_err() && matches!(api.find_job(&id).await, Ok(None)) {
        warn(&format!("there is no app, job or group {id} at present"));
    }
}

async fn warn_unless_machine(api: &Api, host: &str) {
    let Ok(state) = api.cluster.masters().get::<Value>("/slaves").await else { return };
    let agents =
        state["slaves"].as_array().into_iter().flatten().filter_map(|it| it["hostname"].as_str());
    let masters = api.overview.masters.iter().filter_map(|it| Some(it.address.rsplit_once(':')?.0));
    let hosts = Vec::from_iter(agents.chain(masters));
    if !hosts.contains(&host) {
        let some = hosts[..hosts.len().min(3)].join(", ");
        warn(&format!("no machine in service has that host name; they have names like {some}"));
    }
}

fn request(Muted { what, host }: Muted) -> MuteRequest {
    let alert = what.as_ref().and_then(|it| it.parse().ok());
    MuteRequest { alert, app: what.filter(|_| alert.is_none()), host, seconds: 0 }
}

async fn unmute(api: &Api, wanted: MuteRequest) -> Result<String> {
    let app = wanted.app.as_deref().map(PathId::parse).transpose().context("cannot unmute that")?;
    let mut all = api.get::<Mutes>(MUTES_PATH).await?.mutes;
    all.retain(|mute| {
        wanted.alert == Some(mute.id)
            || match &mute.target {
                Target::Alert { id, .. } => wanted.alert == Some(*id),
                Target::App { id } => app.as_ref().is_some_and(|it| it.as_str() == id),
                Target::Host { host } => wanted.host.as_ref() == Some(host),
            }
    });
    ensure!(
        !all.is_empty(),
        "that has no mute of its own; `ekiden alert mutes` shows those in force"
    );
    let mut text = String::new();
    for mute in all {
        api.client.call(Method::DELETE, &format!("{MUTES_PATH}/{}", mute.id), Vec::new()).await?;
        text += &format!("No longer muted: {}\n", name(&mute.target));
    }
    Ok(text)
}

fn time(ms: u64) -> String {
    let exact = Timestamp::from_millis(ms.cast_signed()).to_rfc3339_millis();
    exact.split_once('.').map_or_else(|| exact.clone(), |(seconds, _)| format!("{seconds}Z"))
}

fn name(target: &Target) -> String {
    inert(&alerts::target(En, target)).to_string()
}

fn listed(all: &[Alert]) -> String {
    if all.is_empty() {
        return "No alerts.\n".to_owned();
    }
    let row = |it: &Alert| {
        let mut told = Vec::from_iter(it.sent.iter().map(|it| it.receiver.as_str()));
        told.sort_unstable();
        told.dedup();
        told.extend(it.muted_until_ms.map(|_| "(muted)"));
        [
            it.id.to_string(),
            alerts::severity(En, it.concern.severity).to_lowercase(),
            time(it.opened_ms),
            it.ended_ms.map(time).unwrap_or_default(),
            it.count.to_string(),
            told.join(","),
            alerts::headline(En, it, now_ms()),
        ]
    };
    table(["ID", "SEVERITY", "OPENED", "ENDED", "COUNT", "SENT TO", "WHAT"], all.iter().map(row))
}

fn shown(alert: &Alert) -> String {
    let mut text = causes::one(&alert.concern, alert.ended_ms.unwrap_or_else(now_ms));
    let effects = alert.effects.iter().map(|it| alerts::effect(En, it, now_ms()));
    text.extend(effects.map(|it| format!("  {}\n", inert(&it))));
    if alert.ended_ms.is_none() {
        text += &causes::cure(&alert.concern);
    }
    text += &format!("\nopened   {}\n", time(alert.opened_ms));
    text.extend(alert.ended_ms.map(|at| format!("ended    {}\n", time(at))));
    text += &format!("count    {}\n", alert.count);
    text.extend(alert.muted_until_ms.map(|at| format!("muted    until {}\n", time(at))));
    for sent in &alert.sent {
        let what = if sent.is_over { "that it is over" } else { "that it is open" };
        text += &format!("told     {} at {} {what}\n", inert(&sent.receiver), time(sent.at_ms));
    }
    text
}

fn mutes(all: &[Mute]) -> String {
    let row = |it: &Mute| {
        let by = it.by.clone().unwrap_or_default();
        [it.id.to_string(), time(it.until_ms), by, alerts::target(En, &it.target)]
    };
    if all.is_empty() {
        "Nothing is muted.\n".to_owned()
    } else {
        table(["ID", "UNTIL", "BY", "WHAT"], all.iter().map(row))
    }
}
