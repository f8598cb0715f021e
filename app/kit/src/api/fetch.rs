//! Sends same-origin JSON requests through the browser's `fetch` API.

use std::cell::RefCell;

use leptos::wasm_bindgen::{JsCast, JsValue};
use send_wrapper::SendWrapper;
use serde::de::DeserializeOwned;
use wasm_bindgen_futures::JsFuture;
use web_sys::Response;

use super::Pending;
use super::etag_cache::EtagCache;
use crate::api::FailedChange;
use crate::backend::ConsoleError;
use crate::boot::Lang;
use crate::i18n::{AccountWords, ShellWords};
use crate::session;

thread_local! {
    static CACHE: RefCell<EtagCache> = RefCell::default();
}

/// Loads JSON from `path`. On failure, returns the [`ConsoleError`] in the body, or one based on the HTTP status.
pub fn json<T: DeserializeOwned + Send + 'static>(path: String) -> Pending<T> {
    // This is compiled once for each type, so all that does not depend on the type is in functions of its own.
    let loading = successful_body(path.clone());
    Box::pin(async move {
        let body = loading.await?;
        wire::lean::from_str(&body).map_err(|error| unexpected_reply(&path, &error))
    })
}

fn successful_body(path: String) -> Pending<String> {
    Box::pin(SendWrapper::new(async move {
        let (status, body) = text(&path).await.map_err(|reason| offline(&reason))?;
        if (200..300).contains(&status) {
            return Ok(body);
        }
        Err(wire::lean::from_str(&body)
            .unwrap_or_else(|_| FailedChange::from_body(status, &body).into()))
    }))
}

fn unexpected_reply(path: &str, error: &serde_json::Error) -> ConsoleError {
    ConsoleError::Unavailable { reason: format!("unexpected reply from {path}: {error}") }
}

/// Loads a number; `None` for any other answer. Unlike [`json`], this adds no reader to the start page.
pub(crate) async fn number(path: &str) -> Option<u64> {
    text(path).await.ok().filter(|(status, _)| *status == 200)?.1.parse().ok()
}

/// Whether anything answers at `url`, which may belong to another origin.
pub(crate) async fn answers(url: &str) -> bool {
    let options = web_sys::RequestInit::new();
    options.set_mode(web_sys::RequestMode::NoCors);
    options.set_credentials(web_sys::RequestCredentials::Omit);
    options.set_cache(web_sys::RequestCache::NoStore);
    JsFuture::from(leptos::prelude::window().fetch_with_str_and_init(url, &options)).await.is_ok()
}

async fn text(path: &str) -> Result<(u16, String), JsValue> {
    let window = web_sys::window().ok_or(JsValue::NULL)?;
    let cached = CACHE.with_borrow(|cache| cache.get(path));
    let options = web_sys::RequestInit::new();
    let headers = web_sys::Headers::new()?;
    if let Some(cached) = &cached {
        headers.set("If-None-Match", &cached.tag)?;
    }
    options.set_headers(&headers);
    let fetched =
        JsFuture::from(window.fetch_with_str_and_init(&session::with_proof(path), &options))
            .await?;
    let response: Response = fetched.dyn_into()?;
    if session::observe(&response) {
        return Ok(signed_out());
    }
    if let Some(cached) = cached.filter(|_| response.status() == 304) {
        return Ok((200, cached.body.to_string()));
    }
    let body = JsFuture::from(response.text()?).await?.as_string().unwrap_or_default();
    if let Some(tag) = response.headers().get("ETag")?.filter(|_| response.ok()) {
        CACHE.with_borrow_mut(|cache| cache.insert(path, &tag, &body));
    }
    Ok((response.status(), body))
}

/// Builds a 401 response that tells the user that their session has ended. This response replaces the server's own
/// message, which is written for API clients.
fn signed_out() -> (u16, String) {
    (401, serde_json::json!({"message": AccountWords::of(page_language()).ended}).to_string())
}

fn offline(reason: &JsValue) -> ConsoleError {
    let message = reason.dyn_ref::<js_sys::Error>().map(|error| String::from(error.message()));
    ConsoleError::Offline { reason: message.unwrap_or_default() }
}

/// Sends a write request. Returns the status and body, or a message for the user if there was no response.
pub async fn send(method: &str, path: &str, body: Option<&str>) -> Result<(u16, String), String> {
    send_as("application/json", method, path, body).await
}

/// Like [`send`], for a body of any media type.
pub async fn send_as(
    media_type: &str,
    method: &str,
    path: &str,
    body: Option<&str>,
) -> Result<(u16, String), String> {
    let response =
        SendWrapper::new(async move { send_request(media_type, method, path, body).await }).await;
    // The browser's own message, "Failed to fetch", would not help the user.
    response.map_err(|_| ShellWords::of(page_language()).unreachable.to_owned())
}

fn page_language() -> Lang {
    let root = web_sys::window().and_then(|window| window.document()?.document_element());
    let tag = root.and_then(|root| root.get_attribute("lang")).unwrap_or_default();
    Lang::from_tag(&tag).unwrap_or_default()
}

async fn send_request(
    media_type: &str,
    method: &str,
    path: &str,
    body: Option<&str>,
) -> Result<(u16, String), JsValue> {
    let window = web_sys::window().ok_or(JsValue::NULL)?;
    let options = web_sys::RequestInit::new();
    options.set_method(method);
    let headers = web_sys::Headers::new()?;
    headers.set("Accept", "application/json")?;
    if let Some(body) = body {
        headers.set("Content-Type", media_type)?;
        options.set_body(&JsValue::from_str(body));
    }
    options.set_headers(&headers);
    let response: Response =
        JsFuture::from(window.fetch_with_str_and_init(&session::with_proof(path), &options))
            .await?
            .dyn_into()?;
    if session::observe(&response) {
        return Ok(signed_out());
    }
    let text = JsFuture::from(response.text()?).await?;
    Ok((response.status(), text.as_string().unwrap_or_default()))
}
