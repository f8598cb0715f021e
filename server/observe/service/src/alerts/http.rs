//! The routes of alerts, mutes and receivers. They must be forwarded to Marathon's leader.
//!
//! Everybody reads the alerts of what it may see. Deployers mute their own apps. Receivers are for operators.

use std::sync::Arc;

use axum::body::Bytes;
use axum::extract::{DefaultBodyLimit, Path, RawQuery, State};
use axum::http::StatusCode;
use axum::routing::{delete, get, post, put};
use axum::{Extension, Json, Router};
use model::PathId;
use observe_core::alerts::message::Message;
use observe_core::alerts::{Book, Refusal, is_of_machine};
use serde::de::DeserializeOwned;
use web::ApiError;
use web::audit::{self, Note};
use web::auth::policy::Action;
use web::auth::{Caller, Role};
use wire::alerts::{
    Alert, Answer, List, MUTES_PATH, Mute, MuteRequest, Mutes, PATH, RECEIVERS_PATH, Receiver,
    Receivers, Settings, Target,
};
use wire::attention::Subject;
use wording::Lang;

use super::{Alerts, courier, listing, refused};
use crate::attention::may_see;

const MAX_BODY: usize = 256 << 10;

type Reply<T> = Result<Json<T>, ApiError>;
type Who = Extension<Caller>;

impl Alerts {
    pub fn routes(&self) -> Router {
        Router::new()
            .route(PATH, get(list))
            .route(&format!("{PATH}/{{id}}"), get(show))
            .route(MUTES_PATH, get(mutes).post(mute))
            .route(&format!("{MUTES_PATH}/{{id}}"), delete(unmute))
            .route(RECEIVERS_PATH, get(receivers))
            .route(&format!("{RECEIVERS_PATH}/{{name}}"), put(set).delete(remove))
            .route(&format!("{RECEIVERS_PATH}/{{name}}/test"), post(test))
            .layer(DefaultBodyLimit::max(MAX_BODY))
            .with_state(Arc::new(self.clone()))
    }

    /// The mutes that concern `caller`.
    ///
    /// # Errors
    /// If this process does not lead.
    pub async fn mutes(&self, caller: &Caller) -> Result<Mutes, ApiError> {
        let is_visible = |mute: &Mute| {
            match &mute.target {
            Target::Alert { subject, .. } => may_see(caller, subject, false),
            Target::App { id } => PathId::parse(id).is_ok_and(|id| {
                let is_above = |group: &String| PathId::parse(group).is_ok_and(|it| it.is_within(&id));
                caller.may_see(&id)
                    || matches!(caller.role(), Some(Role::Deployer { groups }) if groups.iter().any(is_above))
            }),
            Target::Host { .. } => caller.may_see(&PathId::root()),
        }
        };
        Ok(Mutes {
            mutes: self.book().await?.mutes.values().filter(|it| is_visible(it)).cloned().collect(),
        })
    }

    /// # Errors
    /// If `caller` is no operator, or this process does not lead.
    pub async fn receivers(&self, caller: &Caller) -> Result<Receivers, ApiError> {
        caller.check(Action::Administer, None)?;
        let book = self.book().await?;
        Ok(Receivers { receivers: book.receivers.values().map(|it| it.shown.clone()).collect() })
    }
}

type Server = State<Arc<Alerts>>;

async fn list(alerts: Server, caller: Who, RawQuery(query): RawQuery) -> Reply<List> {
    alerts.list(&caller, query.as_deref().unwrap_or_default()).await.map(Json)
}

async fn show(alerts: Server, caller: Who, Path(id): Path<String>) -> Reply<Alert> {
    alerts.alert(&caller, number(&id)?).await.map(Json)
}

async fn mutes(alerts: Server, caller: Who) -> Reply<Mutes> {
    alerts.mutes(&caller).await.map(Json)
}

async fn mute(alerts: Server, caller: Who, body: Bytes) -> Reply<Mute> {
    audit::note(Note::new("MUTE_ALERTS"));
    let (request, book): (MuteRequest, _) = (parse(&body)?, alerts.book().await?);
    let target = book.target_of(&request).map_err(refused)?;
    admit(&caller, &book, &target)?;
    let (by, lasts_ms) = (caller.name().map(str::to_owned), u64::from(request.seconds) * 1_000);
    let change =
        alerts.change(move |core, now| core.mute(target, now + lasts_ms, by, now).map_err(refused));
    change.await.map(Json)
}

async fn unmute(
    alerts: Server,
    caller: Who,
    Path(id): Path<String>,
) -> Result<StatusCode, ApiError> {
    audit::note(Note::new("UNMUTE_ALERTS"));
    let (id, book) = (number(&id)?, alerts.book().await?);
    admit(
        &caller,
        &book,
        &book.mutes.get(&id).ok_or_else(|| refused(Refusal::NoMute(id)))?.target,
    )?;
    alerts.change(move |core, now| core.unmute(id, now).map_err(refused)).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Checks that `caller` may mute `target`, and names that in the audit trail.
fn admit(caller: &Caller, book: &Book, target: &Target) -> Result<(), ApiError> {
    let app = match target {
        Target::Alert { id, subject, key } => {
            let alert = book.entries.get(id).map(|it| &it.alert);
            if alert.is_some_and(|it| listing::visible(it, caller).is_none()) {
                return Err(refused(Refusal::NotOpen(*id)));
            }
            match subject {
                Subject::App { id, .. } | Subject::Job { id } if !is_of_machine(key) => Some(id),
                _ => None,
            }
        }
        Target::App { id } => Some(id).filter(|it| *it != "/"),
        Target::Host { .. } => None,
    };
    let name = app.cloned().unwrap_or_else(|| wording::alerts::target(Lang::En, target));
    audit::note(Note::default().with_subject(name));
    match (caller.role(), app) {
        (Some(role), Some(app)) if role.may_deploy(app) => Ok(()),
        _ => caller.check_operator().map_err(|error| {
            ApiError::new(
                StatusCode::FORBIDDEN,
                format!("{error}; deployers may mute their own apps"),
            )
        }),
    }
}

async fn receivers(alerts: Server, caller: Who) -> Reply<Receivers> {
    alerts.receivers(&caller).await.map(Json)
}

fn administer(caller: &Caller, deed: &'static str, name: &str) -> Result<(), ApiError> {
    audit::note(Note::new(deed).with_subject(name));
    Ok(caller.check(Action::Administer, None)?)
}

async fn set(
    alerts: Server,
    caller: Who,
    Path(name): Path<String>,
    body: Bytes,
) -> Reply<Receiver> {
    administer(&caller, "SET_RECEIVER", &name)?;
    let (settings, config): (Settings, _) = (parse(&body)?, alerts.config.clone());
    let change = alerts.change(move |core, _| {
        let (shown, access) = config.settle(core.book(), &name, settings)?;
        core.set_receiver(config.close(shown.clone(), &access)?).map_err(refused)?;
        Ok(shown)
    });
    change.await.map(Json)
}

async fn remove(
    alerts: Server,
    caller: Who,
    Path(name): Path<String>,
) -> Result<StatusCode, ApiError> {
    administer(&caller, "REMOVE_RECEIVER", &name)?;
    alerts.change(move |core, _| core.remove_receiver(&name).map_err(refused)).await?;
    Ok(StatusCode::NO_CONTENT)
}

async fn test(alerts: Server, caller: Who, Path(name): Path<String>, body: Bytes) -> Reply<Answer> {
    administer(&caller, "TEST_RECEIVER", &name)?;
    let settings = if body.trim_ascii().is_empty() { Settings::default() } else { parse(&body)? };
    let book = alerts.book().await?;
    let stored = book.receivers.get(&name).cloned();
    if stored.is_none() && settings.address.is_none() {
        return Err(refused(Refusal::NoReceiver(name)));
    }
    let is_as_stored = serde_json::json!(settings) == serde_json::json!(Settings::default());
    let (shown, access) = alerts.config.settle(&book, &name, settings)?;
    let message = Message::test(&shown, &alerts.config.console);
    let answer = Box::pin(courier::send(&shown, &access, &message)).await;
    // A receiver that has been repaired need not wait for the next alert to show it.
    if let Some(stored) = stored.filter(|_| is_as_stored && answer.is_delivered) {
        let answer = answer.clone();
        let note = move |core: &mut observe_core::alerts::Alerts, now| {
            core.note_answer(&stored, &answer, now);
            Ok(())
        };
        alerts.change(note).await?;
    }
    Ok(Json(answer))
}

fn number(id: &str) -> Result<u64, ApiError> {
    let message = || format!("an id is a number, but this is `{id:.80}`");
    id.parse().map_err(|_| ApiError::new(StatusCode::NOT_FOUND, message()))
}

fn parse<T: DeserializeOwned>(body: &[u8]) -> Result<T, ApiError> {
    serde_json::from_slice(body).map_err(|error| {
        let status = if error.is_data() {
            StatusCode::UNPROCESSABLE_ENTITY
        } else {
            StatusCode::BAD_REQUEST
        };
        ApiError::new(status, format!("the body is not valid: {error}"))
    })
}
