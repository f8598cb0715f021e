//! The API of the off-site repository.

use axum::extract::rejection::JsonRejection;
use axum::extract::{DefaultBodyLimit, State};
use axum::routing::{get, post};
use axum::{Extension, Json, Router};
use http::StatusCode;
use model::Timestamp;
use wire::offsite::{
    Accepted, BACKUPS_PATH, CONFIRM_PATH, Confirmation, KEY_PATH, PATH, Recovery, Settings, Status,
};

use super::Offsite;
use crate::ApiError;
use crate::audit::{self, Note};
use crate::auth::Caller;
use crate::auth::policy::Action;

const MAX_BODY: usize = 64 << 10;

type Answer<T> = Result<Json<T>, ApiError>;
type Body<T> = Result<Json<T>, JsonRejection>;

#[derive(Debug, thiserror::Error)]
pub(super) enum Refusal {
    #[error("the cluster has no off-site repository; name one with `ekiden offsite set`")]
    Unset,
    #[error(
        "this cluster has been restored, and only reads the repository; if the old cluster is gone, run `ekiden offsite confirm` first"
    )]
    Rehearsal,
    #[error(
        "the old cluster has made a backup at {0}, after this one was restored, so it may still run and has newer data; stop it and restore again, or use --force"
    )]
    Alive(Timestamp),
    #[error(
        "the repository cannot say whether the old cluster still runs ({0:#}); if you are sure, use --force"
    )]
    Unread(anyhow::Error),
    #[error(
        "nothing was changed, because no backup could be stored there; check the location and the credentials: {0:#}"
    )]
    Unusable(anyhow::Error),
    #[error(
        "the off-site backup has failed; `ekiden offsite set` replaces the credentials, and makes a missing repository anew: {0:#}"
    )]
    Failed(anyhow::Error),
    #[error("the masters have no cluster secret; give each the same --cluster_secret_file")]
    NoSecret,
    #[error(
        "the settings were stored with another cluster secret; bring that back, or run `ekiden offsite set` again"
    )]
    OtherSecret,
    #[error("the time between two backups must be 10 seconds to 1 day, not {0} seconds")]
    Interval(u32),
    #[error("{0:#}")]
    Invalid(anyhow::Error),
}

impl From<Refusal> for ApiError {
    fn from(refusal: Refusal) -> Self {
        let status = match refusal {
            Refusal::Unset => StatusCode::NOT_FOUND,
            Refusal::Interval(_) | Refusal::Invalid(_) | Refusal::Unusable(_) => {
                StatusCode::UNPROCESSABLE_ENTITY
            }
            Refusal::Rehearsal
            | Refusal::Alive(_)
            | Refusal::Unread(_)
            | Refusal::Failed(_)
            | Refusal::NoSecret
            | Refusal::OtherSecret => StatusCode::CONFLICT,
        };
        Self::new(status, refusal.to_string())
    }
}

impl Offsite {
    /// Requests to these routes must be forwarded to the Mesos leader.
    pub fn routes(&self) -> Router {
        Router::new()
            .route(PATH, get(show).put(set).delete(switch_off))
            .route(BACKUPS_PATH, post(back_up))
            .route(CONFIRM_PATH, post(confirm))
            .route(KEY_PATH, post(fetch_key))
            .layer(DefaultBodyLimit::max(MAX_BODY))
            .with_state(self.clone())
    }
}

fn admit(caller: &Caller, deed: &'static str) -> Result<(), ApiError> {
    audit::note(Note::new(deed));
    Ok(caller.check(Action::Administer, None)?)
}

async fn show(offsite: State<Offsite>, caller: Extension<Caller>) -> Answer<Status> {
    caller.check(Action::Administer, None)?;
    Ok(Json(offsite.record()?.status))
}

async fn set(
    offsite: State<Offsite>,
    caller: Extension<Caller>,
    body: Body<Settings>,
) -> Answer<Accepted> {
    admit(&caller, "SET_OFFSITE")?;
    offsite.set(body?.0).await.map(Json)
}

async fn switch_off(
    offsite: State<Offsite>,
    caller: Extension<Caller>,
) -> Result<StatusCode, ApiError> {
    admit(&caller, "REMOVE_OFFSITE")?;
    offsite.switch_off().await.map(|()| StatusCode::NO_CONTENT)
}

async fn back_up(offsite: State<Offsite>, caller: Extension<Caller>) -> Answer<Status> {
    admit(&caller, "BACK_UP_OFFSITE")?;
    offsite.back_up().await.map(Json)
}

async fn fetch_key(offsite: State<Offsite>, caller: Extension<Caller>) -> Answer<Recovery> {
    admit(&caller, "FETCH_RECOVERY_KEY")?;
    offsite.fetch_key().await.map(Json)
}

async fn confirm(
    offsite: State<Offsite>,
    caller: Extension<Caller>,
    body: Body<Confirmation>,
) -> Answer<Status> {
    admit(&caller, "END_REHEARSAL")?;
    offsite.confirm(body?.force).await.map(Json)
}
