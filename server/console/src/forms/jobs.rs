//! Turns the forms of the Jobs page into requests to the public API.

mod inputs;

use apps_kit::i18n::definition::phrases::coded;
use axum::http::StatusCode;
use axum::http::request::Parts;
use axum::response::{IntoResponse as _, Redirect, Response};
use axum::{Json, Router};
use console_data::escape;
use console_data::forms::{Accepted, Rejected};
use job_pages::forms::{PAUSE, REMOVE, RESUME, RUN, SAVE, STOP};
use job_pages::i18n::JobWords;
use jobs_core::dialect;
use kit::api::FailedChange;
use kit::boot::{Boot, Lang};
use kit::say;
use serde_json::{Value, json};
use wire::jobs::{PATH, RUNS_PATH};

use super::{Fields, Site, exchange, is_scripted, reject};

pub(super) async fn post(
    marathon: Router,
    site: Site,
    boot: Boot,
    head: Parts,
    action: &str,
    fields: &Fields,
) -> Response {
    let (method, path, body) = request(action, fields);
    let posted: Value = body.as_ref().and_then(|it| it.parse().ok()).unwrap_or_default();
    match exchange(marathon, method, path, body, &head).await {
        Ok(reply) => {
            let reply: Value = reply.parse().unwrap_or_default();
            let id = fields
                .app()
                .unwrap_or_else(|_| reply["id"].as_str().unwrap_or_default().to_owned());
            let next = format!("/ui/jobs{}", if action == REMOVE { "" } else { &id });
            if !is_scripted(&head) {
                return Redirect::to(&next).into_response();
            }
            let done = vec![notice(boot.lang, action, &id)];
            let said = [done, dialect::warnings(&posted), dialect::doubts(boot.lang, &posted)];
            let notice = Some(said.concat().join(" · "));
            Json(Accepted { next: Some(next), notice, ..Accepted::default() }).into_response()
        }
        Err(refusal) => {
            let status = StatusCode::from_u16(refusal.status).unwrap_or(StatusCode::BAD_GATEWAY);
            let why = explain(boot.lang, action, fields, &refusal);
            // A page has no field beside which the message could stand.
            let why = match why.field {
                Some(path) if !is_scripted(&head) => format!("{path}: {}", why.message).into(),
                _ => why,
            };
            reject(site, boot, head, status, why).await
        }
    }
}

fn request(action: &str, fields: &Fields) -> (&'static str, String, Option<String>) {
    let [id, version, run] =
        ["subject", "version", "run"].map(|it| escape(fields.get(it)).replace("%2F", "/"));
    let id = id.trim_start_matches('/');
    let definition = || match fields.get("before").parse() {
        Ok(before) => inputs::apply(&before, &|name| fields.get(name).to_owned()).to_string(),
        Err(_) => fields.get("json").to_owned(),
    };
    match action {
        SAVE if id.is_empty() => ("POST", PATH.to_owned(), Some(definition())),
        SAVE => ("PUT", format!("{PATH}/{id}?version={version}"), Some(definition())),
        RUN => ("POST", format!("{RUNS_PATH}/{id}"), None),
        STOP if run.is_empty() => ("DELETE", format!("{RUNS_PATH}/{id}"), None),
        STOP => ("DELETE", format!("{RUNS_PATH}/{id}?run={run}"), None),
        REMOVE => ("DELETE", format!("{PATH}/{id}?stopRuns=true"), None),
        _ => {
            ("PATCH", format!("{PATH}/{id}"), Some(json!({"paused": action == PAUSE}).to_string()))
        }
    }
}

fn notice(lang: Lang, action: &str, id: &str) -> String {
    match action {
        RUN => say!(lang, "Asked for a run of {id}", "已请求运行 {id}"),
        STOP => say!(lang, "Stopping {id}", "正在停止 {id}"),
        PAUSE => say!(lang, "Paused {id}", "已暂停 {id}"),
        RESUME => say!(lang, "Resumed {id}", "已恢复 {id}"),
        REMOVE => say!(lang, "Removed {id}", "已删除 {id}"),
        _ => say!(lang, "Saved {id}", "已保存 {id}"),
    }
}

/// The `field` of a mistake in a definition is its path.
fn explain(lang: Lang, action: &str, fields: &Fields, refusal: &FailedChange) -> Rejected {
    let (words, id) = (JobWords::of(lang), fields.get("subject"));
    let mistake = refusal.violations.iter().find_map(|it| {
        let text = it.explanations.first().or(it.errors.first())?;
        let text = it
            .codes
            .first()
            .and_then(|it| coded(lang, it))
            .unwrap_or_else(|| worded(lang, &it.path, text));
        Some(Rejected { message: text, field: Some(it.path.clone()) })
    });
    match (action, refusal.status, mistake) {
        (_, _, Some(mistake)) => mistake,
        (SAVE, 409, _) if id.is_empty() => {
            Rejected { message: words.taken.to_owned(), field: Some("/id".to_owned()) }
        }
        (SAVE, 409, _) => words.changed.to_owned().into(),
        (RUN, 409, _) => say!(
            lang,
            "{id} has a run that has not ended. Wait for it, or stop it.",
            "{id} 还有未结束的运行。请等待其结束，或先停止它。"
        )
        .into(),
        _ => refusal.reason().into(),
    }
}

/// The API speaks only English, so in Chinese this says what the member wants.
fn worded(lang: Lang, path: &str, text: &str) -> String {
    match path.rsplit('/').next().and_then(|it| it.split('(').next()) {
        Some("id") => say!(lang, "{text}", "请使用小写字母、数字和连字符，例如 /shop/export。"),
        Some("task") => say!(lang, "{text}", "请填写命令或容器镜像。"),
        Some("cron") => say!(lang, "{text}", "请填写分、时、日、月、星期，例如 30 2 * * *。"),
        Some("every") => say!(lang, "{text}", "请填写周期，例如 90m 或 P1D。"),
        Some("at") => say!(lang, "{text}", "请填写将来的时刻，例如 2030-01-01T09:00。"),
        Some("timezone") => say!(lang, "{text}", "请填写时区，例如 Asia/Shanghai。"),
        Some("after") => say!(lang, "{text}", "请填写已有作业的 ID，且不能构成循环。"),
        _ => text.to_owned(),
    }
}
