//! `/v2/eventSubscriptions`: registers, lists and removes the URLs to which events are posted.

use axum::Json;
use axum::extract::Request;
use axum::http::{Method, StatusCode, Uri};
use axum::response::{IntoResponse as _, Response};
use bytes::Bytes;
use marathon_core::Command;
use marathon_core::command::PutDocument;
use marathon_core::document::{Collection, DocumentKey, Expected};
use marathon_core::effect::Reply;
use serde_json::json;
use wire::marathon::{Event, Subscription};

use super::Api;
use super::change::{remote_ip, unexpected};
use super::error::ApiError;
use super::query::Query;
use crate::CallbackUrl;

/// Maximum number of subscribed URLs. Every event causes one request to each URL.
const MAX_URLS: usize = 100;
const DISABLED: &str = "event subscriptions are disabled: start Marathon with `--event_subscriber http_callback`, or read /v2/events";

/// `/v2/eventSubscriptions`.
pub(super) async fn dispatch(api: Api, request: Request) -> Result<Response, ApiError> {
    let (head, _) = request.into_parts();
    if !matches!(head.method, Method::GET | Method::HEAD | Method::POST | Method::DELETE) {
        return Err(ApiError::method_not_allowed());
    }
    let config = &api.backend.config().webhooks;
    if !config.allows_subscriptions {
        return Err(ApiError::bad_request(DISABLED));
    }
    let known: Vec<_> = config.urls(&*api.snapshot().await?).into_iter().collect();
    if matches!(head.method, Method::GET | Method::HEAD) {
        let urls: Vec<_> = known.iter().map(ToString::to_string).collect();
        return Ok(Json(json!({"callbackUrls": urls})).into_response());
    }
    let url = callback_url(&head.uri)?;
    let subscription = Subscription {
        client_ip: remote_ip(&head.extensions),
        callback_url: url.to_string(),
        timestamp: api.backend.wall().to_rfc3339_millis(),
    };
    let (has_changed, event) = if head.method == Method::POST {
        (subscribe(&api, &known, &url).await?, Event::Subscribe(subscription))
    } else {
        (unsubscribe(&api, &known, &url).await?, Event::Unsubscribe(subscription))
    };
    if has_changed {
        api.backend.publish(event.clone());
    }
    Ok(Json(event).into_response())
}

fn callback_url(uri: &Uri) -> Result<CallbackUrl, ApiError> {
    let query = Query::of(uri);
    let missing = || ApiError::unprocessable("the parameter 'callbackUrl' is missing");
    let url = query.get("callbackUrl").ok_or_else(missing)?.parse::<CallbackUrl>();
    url.map_err(|reason| ApiError::unprocessable(format!("'callbackUrl' is not valid: {reason}")))
}

/// Registers a callback URL, and returns whether it is new.
async fn subscribe(api: &Api, known: &[CallbackUrl], url: &CallbackUrl) -> Result<bool, ApiError> {
    if known.contains(url) {
        return Ok(false);
    }
    if known.len() >= MAX_URLS {
        let message = format!("at most {MAX_URLS} callback URLs can be registered; remove one");
        return Err(ApiError::unprocessable(message));
    }
    store(api, url, Some(Bytes::from_static(b"{}"))).await?;
    Ok(true)
}

/// Removes a callback URL, and returns whether it was registered. Also accepts the URL with its password masked.
async fn unsubscribe(
    api: &Api,
    known: &[CallbackUrl],
    url: &CallbackUrl,
) -> Result<bool, ApiError> {
    let found = known.iter().find(|it| *it == url || it.to_string() == url.as_str());
    let Some(url) = found else { return Ok(false) };
    if api.backend.config().webhooks.fixed.contains(url) {
        let message = format!("'{url}' is set by `--http_endpoints`; remove it there");
        return Err(ApiError::new(StatusCode::CONFLICT, message));
    }
    store(api, url, None).await?;
    Ok(true)
}

async fn store(api: &Api, url: &CallbackUrl, value: Option<Bytes>) -> Result<(), ApiError> {
    let key = DocumentKey { collection: Collection::Subscriptions, name: url.as_str().to_owned() };
    let command = move |request| {
        Command::PutDocument(PutDocument { request, key, value, expected: Expected::Any })
    };
    match api.ask(Box::new(command)).await? {
        Reply::Done => Ok(()),
        Reply::Refused(refusal) => Err(refusal.into()),
        _ => Err(unexpected()),
    }
}
