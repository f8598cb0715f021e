//! The `POST` routes below `/ui/api/v1` that say what a change would do, without making it.

use std::sync::Arc;

use axum::body::Bytes;
use axum::extract::RawQuery;
use axum::http::StatusCode;
use axum::response::{IntoResponse as _, Response};
use axum::routing::post;
use axum::{Extension, Json, Router};
use console_data::compose::Pasted;
use console_data::project::Draft;
use console_data::{ConsoleError, Fit, FitQuery, LossQuery, Review};

use super::AppsConsole;
use super::review::Rules;
use crate::api::{params, refusal, reply};
use crate::forecast::LOSS_PATH;

type Scoped = Extension<Arc<AppsConsole>>;

pub(crate) fn routes() -> Router {
    let post_review = |console: Scoped, RawQuery(query): RawQuery, update: Bytes| async move {
        review(&console, &query.unwrap_or_default(), &update)
            .unwrap_or_else(|error| refusal(&error))
    };
    let post_fit = |console: Scoped, RawQuery(query): RawQuery, body: Bytes| async move {
        reply(fit(&console, &query.unwrap_or_default(), &body).await)
    };
    let post_compose = |console: Scoped, Json(pasted): Json<Pasted>| async move {
        reply(console.plan_for(pasted).await)
    };
    let post_proposal = |console: Scoped, Json(draft): Json<Draft>| async move {
        reply(console.propose(draft).await)
    };
    let post_loss = |console: Scoped, Json(query): Json<LossQuery>| async move {
        reply(console.forecast_loss(&query).await)
    };
    Router::new()
        .route("/app/review", post(post_review))
        .route("/fit", post(post_fit))
        .route("/compose", post(post_compose))
        .route("/project/proposal", post(post_proposal))
        .route(LOSS_PATH, post(post_loss))
}

/// The definition before and after `update`. If Marathon would reject the update, the response is Marathon's own.
pub(crate) fn review(
    console: &AppsConsole,
    query: &str,
    update: &[u8],
) -> Result<Response, ConsoleError> {
    let params = params(query);
    let (id, is_whole) = (params.text("id"), params.get("whole") == Some("true"));
    let observer = &console.observer;
    let (snapshot, _) = console.state()?;
    let settings = observer.marathon.settings();
    let rules = Rules::of(&settings, observer.scope.is_some());
    Ok(match super::review::review(&snapshot, rules, &id, update, is_whole) {
        Ok(review) if observer.caller.sees_values() => Json(review).into_response(),
        Ok(review) => Json(without_values(review)).into_response(),
        Err((status, error)) => {
            let status = StatusCode::from_u16(status).unwrap_or(StatusCode::BAD_REQUEST);
            (status, Json(error)).into_response()
        }
    })
}

/// Each side is masked against itself, because a mark on what has changed would tell a viewer whether a guess is right.
fn without_values(review: Review) -> Review {
    Review {
        before: review.before.as_ref().map(|before| before.masked(before)),
        after: review.after.masked(&review.after),
        ..review
    }
}

/// Where the instances would go that the change in `body` needs.
pub(crate) async fn fit(
    console: &AppsConsole,
    query: &str,
    body: &[u8],
) -> Result<Fit, ConsoleError> {
    let query = FitQuery::from_query(query).map_err(|message| ConsoleError::Refused { message })?;
    console.forecast_fit(&query, body).await
}
