//! Handles the forms of mutes and receivers. Each becomes a request to the public API.
//!
//! Invariant: an address or a secret that was typed is in no URL. It is in an answer only where a browser without
//! JavaScript gets its own form back, and that answer is not cached.

mod settings;

use alert_pages::Form;
use alert_pages::i18n::{AlertWords, tested};
use axum::body::Body;
use axum::extract::Request;
use axum::http::StatusCode;
use axum::http::header::CACHE_CONTROL;
use axum::http::request::Parts;
use axum::response::{IntoResponse as _, Redirect, Response};
use axum::{Json, Router};
use console_data::escape;
use console_data::forms::{Accepted, Rejected};
use kit::boot::{Boot, Lang, Refused};
use kit::i18n::AccountWords;
use serde_json::{Value, json};
use wire::alerts::{Answer, MUTES_PATH, PAGE, RECEIVERS_PATH};

use super::{Fields, exchange, is_scripted, reject};
use crate::{Site, pages};

/// Why a form has changed nothing.
type Failure = (StatusCode, Rejected);

/// Handles a form whose origin has already been checked.
pub(super) async fn post(
    marathon: Router,
    site: Site,
    boot: Boot,
    head: Parts,
    form: Form,
    fields: Fields,
) -> Response {
    let outcome = Sender { marathon, head: &head, lang: boot.lang }.run(form, &fields).await;
    let page = match fields.get("alert").parse::<u64>() {
        Ok(id) => format!("{PAGE}?alert={id}"),
        Err(_) => PAGE.to_owned(),
    };
    let keeps_input = matches!(form, Form::Set | Form::Test) && !is_scripted(&head);
    let (status, why, accepted) = match outcome {
        Ok(notice) if is_scripted(&head) => {
            return Json(Accepted { notice, ..Accepted::default() }).into_response();
        }
        Ok(None) => return Redirect::to(&page).into_response(),
        Ok(Some(notice)) => (StatusCode::OK, notice.into(), Some(Accepted::default())),
        Err((status, why)) if keeps_input && status != StatusCode::FORBIDDEN => (status, why, None),
        Err((status, why)) => {
            return reject(site, Boot { refused_form: Some(page), ..boot }, head, status, why)
                .await;
        }
    };
    let fault = ("fault".to_owned(), why.field.unwrap_or_default());
    let again = Some([fault].into_iter().chain(fields.0).collect());
    let boot = Boot { refused: Some(Refused { message: why.message, again }), accepted, ..boot };
    let page = pages::render(site, boot, Request::from_parts(head, Body::empty())).await;
    (status, [(CACHE_CONTROL, "no-store")], page).into_response()
}

/// An objection to one input.
fn fault(field: &str, message: &str) -> Failure {
    let why = Rejected { message: message.to_owned(), field: Some(field.to_owned()) };
    (StatusCode::UNPROCESSABLE_ENTITY, why)
}

/// The text of an input that may not be empty.
fn needed<'a>(lang: Lang, fields: &'a Fields, name: &str) -> Result<&'a str, Failure> {
    let text = Some(fields.get(name).trim()).filter(|it| !it.is_empty());
    text.ok_or_else(|| fault(name, AlertWords::of(lang).needed))
}

/// Calls the API as the user who has submitted a form.
struct Sender<'a> {
    marathon: Router,
    head: &'a Parts,
    lang: Lang,
}

impl Sender<'_> {
    /// Returns what a test has found.
    async fn run(&self, form: Form, fields: &Fields) -> Result<Option<String>, Failure> {
        let path = |base, name: &str| format!("{base}/{}", escape(name));
        let (method, path, body) = match form {
            Form::Mute => ("POST", MUTES_PATH.to_owned(), Some(mute(self.lang, fields)?)),
            Form::Unmute => ("DELETE", path(MUTES_PATH, needed(self.lang, fields, "mute")?), None),
            Form::Remove => {
                ("DELETE", path(RECEIVERS_PATH, needed(self.lang, fields, "existing")?), None)
            }
            Form::Set | Form::Test => {
                let path = path(RECEIVERS_PATH, self.name(fields).await?);
                let body = Some(settings::of(self.lang, fields)?);
                if form == Form::Set { ("PUT", path, body) } else { ("POST", path + "/test", body) }
            }
        };
        let reply = self.send(method, path, body).await?;
        if form != Form::Test {
            return Ok(None);
        }
        let answer: Answer = serde_json::from_value(reply).unwrap_or_default();
        let text = tested(self.lang, &answer);
        if answer.is_delivered && answer.problem.is_none() {
            Ok(Some(text))
        } else {
            Err((StatusCode::UNPROCESSABLE_ENTITY, text.into()))
        }
    }

    /// The API would change a receiver that has the name of a new one.
    async fn name<'a>(&self, fields: &'a Fields) -> Result<&'a str, Failure> {
        if let Ok(name) = needed(self.lang, fields, "existing") {
            return Ok(name);
        }
        let all = self.send("GET", RECEIVERS_PATH.to_owned(), None).await?;
        let name = needed(self.lang, fields, "name")?;
        if all["receivers"].as_array().into_iter().flatten().any(|it| it["name"] == name) {
            return Err(fault("name", AlertWords::of(self.lang).taken));
        }
        Ok(name)
    }

    async fn send(
        &self,
        method: &str,
        path: String,
        body: Option<Value>,
    ) -> Result<Value, Failure> {
        let body = body.map(|it| it.to_string());
        let reply = exchange(self.marathon.clone(), method, path, body, self.head).await;
        reply.map(|it| it.parse().unwrap_or_default()).map_err(|refusal| {
            let status = StatusCode::from_u16(refusal.status).unwrap_or(StatusCode::BAD_GATEWAY);
            let forbidden = AccountWords::of(self.lang).forbidden.to_owned();
            (
                status,
                if status == StatusCode::FORBIDDEN { forbidden } else { refusal.message }.into(),
            )
        })
    }
}

/// `target` is `KIND:VALUE`, or the name of the input that has the value. The API checks both.
fn mute(lang: Lang, fields: &Fields) -> Result<Value, Failure> {
    let target = fields.get("target");
    let (kind, value) = match target.split_once(':') {
        Some(both) => both,
        None if target == "host" => ("host", needed(lang, fields, "host")?),
        None => ("app", needed(lang, fields, "app")?),
    };
    let value = if kind == "alert" { json!(value.parse::<u64>().ok()) } else { json!(value) };
    Ok(json!({kind: value, "seconds": fields.get("seconds").parse::<u32>().unwrap_or(0)}))
}
