//! Turns the forms of the Jobs page into requests to the public API.

use axum::http::StatusCode;
use axum::http::request::Parts;
use axum::response::{IntoResponse as _, Redirect, Response};
use axum::{Json, Router};
use console_data::escape;
use console_data::forms::{Accepted, Rejected};
use job_pages::i18n::JobWords;
use job_pages::job_form::{self, Input, PAUSE, REMOVE, RESUME, RUN, SAVE, STOP};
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
            reject(site, boot, head, status, why).await
        }
    }
}

fn request(action: &str, fields: &Fields) -> (&'static str, String, Option<String>) {
    let [id, version, run] =
        ["subject", "version", "run"].map(|it| escape(fields.get(it)).replace("%2F", "/"));
    let id = id.trim_start_matches('/');
    let definition = || match fields.get("before").parse() {
        Ok(before) => job_form::apply(&before, &|name| fields.get(name).to_owned()).to_string(),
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

/// The API speaks only English, so in Chinese an input's own help says what it wants.
fn explain(lang: Lang, action: &str, fields: &Fields, refusal: &FailedChange) -> Rejected {
    let (words, id, has_inputs) =
        (JobWords::of(lang), fields.get("subject"), !fields.get("before").is_empty());
    let mut mistakes = refusal
        .violations
        .iter()
        .filter_map(|it| Some((&it.path, it.explanations.first().or(it.errors.first())?)));
    let at_input = mistakes
        .clone()
        .find_map(|(path, text)| Some((Input::at(path).filter(|_| has_inputs)?, text)));
    match (action, refusal.status, at_input) {
        (_, _, Some((input, text))) => {
            let help = input.help(lang);
            Rejected {
                message: say!(lang, "{text}", "输入有误。{help}"),
                field: Some(input.name.to_owned()),
            }
        }
        (SAVE, 409, _) if id.is_empty() => Rejected {
            message: words.taken.to_owned(),
            field: has_inputs.then(|| "job".to_owned()),
        },
        (SAVE, 409, _) => words.changed.to_owned().into(),
        (RUN, 409, _) => say!(
            lang,
            "{id} has a run that has not ended. Wait for it, or stop it.",
            "{id} 还有未结束的运行。请等待其结束，或先停止它。"
        )
        .into(),
        _ => mistakes
            .next()
            .map_or_else(|| refusal.reason(), |(path, text)| format!("{path}: {text}"))
            .into(),
    }
}
