//! Handles the cluster console's forms. Each becomes one operator action, which the master checks like an API call.

mod quota;

use std::time::Duration;

use axum::http::StatusCode;
use axum::http::request::Parts;
use axum::response::{IntoResponse, Redirect, Response};
use axum::{Extension, Json};
use cluster_pages::scheduled_notice;
use console_data::forms::Accepted;
use console_data::{MachineName, Zone, escape};
use kit::boot::{Boot, Lang};
use kit::say;
use master_core::Switch;
use master_service::MasterHandle;
use master_service::switches::note;
use model::{AgentId, Role, Timestamp};
use proto::mesos::v1::maintenance::Window;
use proto::mesos::v1::{
    DrainConfig, DurationInfo, MachineId, TimeInfo, Unavailability, WeightInfo,
};
use web::ApiError;
use web::auth::Caller;
use web::auth::policy::Action;

use super::{Fields, is_scripted, reject};
use crate::Site;

/// Handles a form whose origin has already been checked. If JavaScript submitted the form, the response is JSON instead
/// of a page.
pub(super) async fn post(
    master: &MasterHandle,
    site: Site,
    boot: Boot,
    head: Parts,
    action: &str,
    fields: &Fields,
) -> Response {
    let caller = head.extensions.get::<Caller>().cloned().unwrap_or_default();
    let has_quota = |role: &str| {
        let state = master
            .subscribe()
            .borrow()
            .clone()
            .filter(|_| caller.check(Action::UpdateQuota, Some(role)).is_ok());
        state.is_some_and(|it| it.switches.quotas.contains_key(role))
    };
    let asked = switch(boot.lang, action, fields, boot.now_ms)
        .and_then(|it| quota::unless_blind(boot.lang, it, fields, has_quota));
    let (note, outcome) = match asked {
        Ok(switch) => (
            Some(Extension(note(&switch))),
            master.operate(&caller, switch, |it| quota::explain(boot.lang, it)).await,
        ),
        Err(message) => (None, Err(ApiError { status: StatusCode::UNPROCESSABLE_ENTITY, message })),
    };
    let response = match outcome {
        Ok(()) if is_scripted(&head) => {
            let notice = scheduled(boot.lang, fields).filter(|_| action == "add-window");
            Json(Accepted { notice, ..Accepted::default() }).into_response()
        }
        Ok(()) => Redirect::to(&redirect_target(action, fields)).into_response(),
        Err(ApiError { status, message }) => reject(site, boot, head, status, message.into()).await,
    };
    (note, response).into_response()
}

fn scheduled(lang: Lang, fields: &Fields) -> Option<String> {
    let (machines, zone) = (machines(lang, fields).ok()?, Zone::parse(fields.get("zone"))?);
    let names: Vec<_> =
        machines.iter().filter_map(|it| it.hostname.as_deref().or(it.ip.as_deref())).collect();
    Some(scheduled_notice(lang, &names, &fields.get("start").replace('T', " "), zone))
}

/// The URL to redirect to after a form is handled: the page that shows the result of the form's action.
fn redirect_target(action: &str, fields: &Fields) -> String {
    match (action, fields.get("agent")) {
        ("weight" | "quota", _) => "/ui/roles".to_owned(),
        (_, "") => "/ui/maintenance".to_owned(),
        (_, agent) => format!("/ui/agents/{}", escape(agent)),
    }
}

/// Mistakes that a browser lets people make are explained in their language.
fn switch(lang: Lang, action: &str, fields: &Fields, now_ms: u64) -> Result<Switch, String> {
    let agent = || {
        AgentId::parse(fields.get("agent")).map_err(|error| format!("this is no agent: {error}"))
    };
    Ok(match action {
        "mark-gone" | "machines-down" if fields.get("confirmed") != "true" => {
            return Err("tick the box to confirm that tasks will be killed".to_owned());
        }
        "drain" => {
            let max_grace_period = duration(fields.get("grace"), "the grace period", 1.0)?;
            let mark_gone = Some(fields.get("gone") == "true");
            Switch::Drain(agent()?, DrainConfig { max_grace_period, mark_gone })
        }
        "cancel-drain" => Switch::CancelDrain(agent()?),
        "deactivate" => Switch::Deactivate(agent()?),
        "reactivate" => Switch::Reactivate(agent()?),
        "mark-gone" => Switch::MarkGone(agent()?),
        "add-window" => Switch::AddWindow(window(lang, fields, now_ms)?),
        "cancel-window" => Switch::CancelMaintenance(machines(lang, fields)?),
        "machines-down" => Switch::MachinesDown(machines(lang, fields)?),
        "machines-up" => Switch::MachinesUp(machines(lang, fields)?),
        "quota" => Switch::UpdateQuota(quota::read(lang, fields)?),
        "weight" => Switch::UpdateWeights(vec![weight(lang, fields)?]),
        _ => return Err(format!("this console has no form `{action}`")),
    })
}

fn weight(lang: Lang, fields: &Fields) -> Result<WeightInfo, String> {
    let role = fields.get("role").trim();
    Role::checked(role).map_err(|_| {
        say!(
            lang,
            "“{role}” is not a valid role. Use a name such as web or shop/web.",
            "“{role}”不是有效的角色名，请使用 web 或 shop/web 这样的名称。"
        )
    })?;
    let weight = fields.get("weight").trim().parse::<f64>().ok().filter(|weight| *weight > 0.0);
    let weight = weight.ok_or_else(|| {
        say!(lang, "The weight must be a number above 0.", "权重必须是大于 0 的数字。")
    })?;
    Ok(WeightInfo { weight, role: Some(role.to_owned()) })
}

fn window(lang: Lang, fields: &Fields, now_ms: u64) -> Result<Window, String> {
    let text = fields.get("start").trim();
    let zone = fields.get("zone");
    let zone = Zone::parse(zone).ok_or_else(|| {
        format!("the zone is `{zone}`, but must be the minutes east of UTC, such as 480")
    })?;
    let start = Timestamp::parse(&format!("{text}:00.000Z")).ok();
    let start = start.map(|start| start.as_millis() - zone.minutes_east() * 60_000);
    let nanoseconds = start.and_then(|start| start.checked_mul(1_000_000)).ok_or_else(|| {
        say!(
            lang,
            "Give the start as a date and a time before the year 2262.",
            "请填写开始的日期和时间（2262 年之前）。"
        )
    })?;
    let duration = duration(fields.get("hours"), "the duration", 3_600.0)?;
    let end = duration.map(|duration| nanoseconds.saturating_add(duration.nanoseconds));
    if end.is_some_and(|end| i128::from(end / 1_000_000) < i128::from(now_ms)) {
        return Err(say!(
            lang,
            "This window would already be over. Choose a later start.",
            "该维护窗口已经过去，请选择更晚的开始时间。"
        ));
    }
    let unavailability = Unavailability { start: TimeInfo { nanoseconds }, duration };
    Ok(Window { machine_ids: machines(lang, fields)?, unavailability })
}

fn machines(lang: Lang, fields: &Fields) -> Result<Vec<MachineId>, String> {
    let present = |text: String| (!text.is_empty()).then_some(text);
    let mut ids = Vec::new();
    for (_, key) in fields.0.iter().filter(|(name, _)| name == "machine") {
        let name = MachineName::from_key(key)
            .ok_or_else(|| format!("`{key}` is not a machine such as node1@10.0.0.1"))?;
        ids.push(MachineId { hostname: present(name.hostname), ip: present(name.ip) });
    }
    if ids.is_empty() {
        Err(say!(lang, "Select at least one machine.", "请至少选择一台机器。"))
    } else {
        Ok(ids)
    }
}

/// Parses an optional form field that holds a duration. `unit_seconds` is the length of the field's unit in seconds.
/// Returns `None` if the field is empty.
fn duration(text: &str, what: &str, unit_seconds: f64) -> Result<Option<DurationInfo>, String> {
    let text = text.trim();
    if text.is_empty() {
        return Ok(None);
    }
    let seconds = text.parse::<f64>().ok().map(|number| number * unit_seconds);
    let duration = seconds.and_then(|seconds| Duration::try_from_secs_f64(seconds).ok());
    match duration.map(|duration| i64::try_from(duration.as_nanos())) {
        Some(Ok(nanoseconds)) => Ok(Some(DurationInfo { nanoseconds })),
        Some(Err(_)) => {
            Err(format!("{what} is `{text}`, which is too long; leave it empty for no limit"))
        }
        None => Err(format!("{what} is `{text}`, but must be a number, 0 or more")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(action: &str, body: &str) -> Result<Switch, String> {
        switch(Lang::En, action, &Fields::of(body.as_bytes()), 1_795_356_131_000)
    }

    #[test]
    fn a_form_becomes_a_switch() {
        let max_grace_period = Some(DurationInfo { nanoseconds: 1_500_000_000 });
        let config = DrainConfig { max_grace_period, mark_gone: Some(true) };
        assert_eq!(
            read("drain", "agent=S1&grace=1.5&gone=true"),
            Ok(Switch::Drain("S1".into(), config))
        );
        let start = TimeInfo { nanoseconds: 1_893_456_000_000_000_000 };
        let window = Window {
            machine_ids: vec![MachineId { hostname: Some("a".into()), ip: Some("::1".into()) }],
            unavailability: Unavailability { start, duration: None },
        };
        assert_eq!(
            read("add-window", "start=2030-01-01T00:00&hours=&machine=a@::1"),
            Ok(Switch::AddWindow(window))
        );
        let machines = vec![MachineId { hostname: Some("a".into()), ip: None }];
        for (action, expected) in [
            ("deactivate", Switch::Deactivate("S1".into())),
            ("cancel-drain", Switch::CancelDrain("S1".into())),
            ("mark-gone", Switch::MarkGone("S1".into())),
            ("machines-down", Switch::MachinesDown(machines.clone())),
            ("machines-up", Switch::MachinesUp(machines)),
        ] {
            assert_eq!(read(action, "agent=S1&machine=a@&confirmed=true"), Ok(expected));
        }
    }

    #[test]
    fn a_window_is_entered_and_confirmed_in_the_users_zone() {
        let local = "start=2030-01-01T06:00&zone=480&machine=a@";
        assert_eq!(
            read("add-window", local).unwrap(),
            read("add-window", "start=2029-12-31T22:00&machine=a@").unwrap()
        );
        let notice = scheduled(Lang::En, &Fields::of(local.as_bytes())).unwrap();
        assert_eq!(notice, "Maintenance of a is scheduled for 2030-01-01 06:00 UTC+8.");
    }

    #[test]
    fn a_quota_is_replaced_only_by_a_form_that_has_shown_it() {
        let save = |body: &str| {
            quota::unless_blind(
                Lang::En,
                read("quota", body)?,
                &Fields::of(body.as_bytes()),
                |role| role == "db",
            )
        };
        assert!(save("role=db&limit-cpus=1").unwrap_err().contains("already has a quota"));
        assert!(save("role=web").unwrap_err().contains("at least one"));
        assert!(save("role=web&limit-mem=8G").unwrap_err().contains("(MiB)"));
        assert!(save("role=db&edits=true").is_ok() && save("role=web&limit-cpus=1").is_ok());
    }

    #[test]
    fn errors_name_the_invalid_field() {
        for (action, body, expected) in [
            ("drain", "agent=S1&grace=-1", "0 or more"),
            ("drain", "agent=S1&grace=NaN", "0 or more"),
            ("drain", "agent=S1&grace=1e12", "too long"),
            ("mark-gone", "agent=S1", "confirm"),
            ("machines-down", "machine=a@", "confirm"),
            ("machines-up", "machine=a", "not a machine"),
            ("cancel-window", "", "at least one"),
            ("add-window", "start=2030-02-30T00:00&machine=a@", "the start"),
            ("add-window", "start=2300-01-01T00:00&machine=a@", "the start"),
            ("add-window", "start=2020-01-01T00:00&hours=1&machine=a@", "already be over"),
            ("add-window", "start=2030-01-01T00:00&zone=CET&machine=a@", "the zone"),
            ("weight", "role=a&weight=0", "above 0"),
            ("weight", "role=a+b&weight=1", "“a b” is not a valid role"),
            ("quota", "role=a/b", "top-level role"),
            ("quota", "role=a&limit-mem=-1", "0 or more"),
            ("quota", "role=a&limit-cpus=1&guarantee-cpus=2", "above the limit"),
            ("scale", "", "no form"),
        ] {
            let message = read(action, body).unwrap_err();
            assert!(message.contains(expected), "{action} {body}: {message}");
        }
        assert_eq!(machines(Lang::ZhCn, &Fields::of(b"")).unwrap_err(), "请至少选择一台机器。");
    }
}
