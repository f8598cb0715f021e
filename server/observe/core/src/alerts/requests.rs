//! The HTTP request that each kind of receiver expects, and what its answer means.

use std::borrow::Cow;
use std::cmp::Reverse;

use base64::prelude::{BASE64_STANDARD, Engine as _};
use hmac::{Hmac, KeyInit as _, Mac as _};
use percent_encoding::percent_decode_str;
use serde_json::{Value, json};
use sha2::Sha256;
use url::Url;
use wire::alerts::{Answer, Kind};
use wording::format::clipped;

use super::message::{Message, link};
use super::receiver::Access;

/// The header with the signature of a webhook's body.
pub const SIGNATURE: &str = "x-ekiden-signature";
/// The most alerts in the JSON of a webhook.
const MAX_ALERTS: usize = 1_000;
const MAX_ANSWER_CHARS: usize = 300;
/// Shorter parts of an address are words such as `hook`, and no tokens.
const MIN_TOKEN: usize = 8;
/// The same where a token is expected. Anything shorter would also match the status of the answer.
const MIN_LAST: usize = 5;

/// A `POST` with JSON, or a `GET` without a body.
pub struct Request {
    pub url: Url,
    pub body: Option<String>,
    pub signature: Option<String>,
}

impl std::fmt::Debug for Request {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Request").finish_non_exhaustive()
    }
}

impl Request {
    /// # Errors
    /// If the address is not valid.
    pub fn new(
        kind: Kind,
        access: &Access,
        message: &Message,
        now_ms: u64,
    ) -> Result<Self, String> {
        let (mut url, text) = (access.url()?, &message.text);
        let secret = access.secret.as_ref().map(|it| &*it.0);
        let body = match kind {
            Kind::Heartbeat | Kind::Mail => None,
            Kind::Webhook => Some(webhook(message)),
            Kind::Slack => Some(json!({"text": text, "mrkdwn": false, "unfurl_links": false})),
            Kind::WeCom | Kind::DingTalk => {
                if let Some(secret) = secret.filter(|_| kind == Kind::DingTalk) {
                    let signature = sign(secret, &format!("{now_ms}\n{secret}"));
                    let pairs = [("timestamp", now_ms.to_string()), ("sign", signature)];
                    url.query_pairs_mut().extend_pairs(pairs);
                }
                Some(json!({"msgtype": "text", "text": {"content": text}}))
            }
            Kind::Feishu => {
                let mut body = json!({"msg_type": "text", "content": {"text": text}});
                if let Some(secret) = secret {
                    let seconds = now_ms / 1_000;
                    body["timestamp"] = seconds.to_string().into();
                    body["sign"] = sign(&format!("{seconds}\n{secret}"), "").into();
                }
                Some(body)
            }
        };
        let body = body.map(|it| it.to_string());
        let signed = secret.zip(body.as_deref()).filter(|_| kind == Kind::Webhook);
        Ok(Self { url, signature: signed.map(|(key, body)| sign(key, body)), body })
    }
}

fn webhook(Message { title, text, url, alerts }: &Message) -> Value {
    let listed = alerts.iter().take(MAX_ALERTS).map(|(alert, sentence)| {
        let mut json = json!(alert);
        json["state"] = if alert.ended_ms.is_some() { "ended" } else { "open" }.into();
        (json["summary"], json["url"]) = (sentence.as_str().into(), link(url, alert).into());
        json
    });
    json!({
        "type": if alerts.is_empty() { "test" } else { "alerts" },
        "title": title,
        "text": text,
        "url": url,
        "alerts": Vec::from_iter(listed),
        "omitted": alerts.len().saturating_sub(MAX_ALERTS),
    })
}

fn sign(key: &str, text: &str) -> String {
    let mut mac = Hmac::<Sha256>::new_from_slice(key.as_bytes()).expect("HMAC takes any key");
    mac.update(text.as_bytes());
    BASE64_STANDARD.encode(mac.finalize().into_bytes())
}

/// Whether a message has arrived. Three of the services answer a refusal with 200, and a code in the body.
pub fn is_delivered(kind: Kind, status: u16, body: &str) -> bool {
    let is_zero = |member: &str| {
        serde_json::from_str::<Value>(body).is_ok_and(|it| it[member].as_i64() == Some(0))
    };
    (200..300).contains(&status)
        && match kind {
            Kind::DingTalk | Kind::WeCom => is_zero("errcode"),
            Kind::Feishu => is_zero("code") || is_zero("StatusCode"),
            Kind::Webhook | Kind::Slack | Kind::Heartbeat | Kind::Mail => true,
        }
}

/// The answer as one short line. Servers like to repeat what they were asked, so the secrets are taken out.
pub fn answer(is_delivered: bool, text: &str, access: &Access) -> Answer {
    let mut text = text.split_whitespace().collect::<Vec<_>>().join(" ");
    text.retain(|c| !c.is_control());
    let url = access.url().ok();
    let host = url.as_ref().and_then(Url::host_str).unwrap_or_default();
    let parts = access.address.0.split(['/', '?', '&', '=', ':', '@']);
    let tokens = parts.filter(|it| it.len() >= MIN_TOKEN && *it != host).map(str::to_owned);
    let mut secrets = Vec::from_iter(tokens.chain(access.secret.as_ref().map(|it| it.0.clone())));
    if let Some(url) = &url {
        // A token of any length stands last in the path, or in the query.
        let last = url.path().rsplit('/').find(|it| !it.is_empty());
        let whole = [Some(url.path()).filter(|it| *it != "/"), url.query(), url.password()];
        let short = last.into_iter().map(Cow::from).chain(url.query_pairs().map(|(_, it)| it));
        let all = short
            .filter(|it| it.len() >= MIN_LAST)
            .chain(whole.into_iter().flatten().map(Cow::from));
        secrets.extend(all.flat_map(|it| {
            [percent_decode_str(&it).decode_utf8_lossy().into_owned(), it.into_owned()]
        }));
    }
    secrets.sort_by_key(|it| Reverse(it.len()));
    for secret in secrets.iter().filter(|it| !it.is_empty()) {
        text = text.replace(secret, "***");
    }
    Answer { is_delivered, answer: clipped(&text, MAX_ANSWER_CHARS) }
}
