//! The HTTP request that each kind of receiver expects, and what its answer means.

use std::borrow::Cow;
use std::cmp::Reverse;

use base64::prelude::{BASE64_STANDARD, Engine as _};
use hmac::{Hmac, KeyInit as _, Mac as _};
use percent_encoding::percent_decode_str;
use serde_json::{Value, json};
use sha2::Sha256;
use url::Url;
use wire::alerts::Kind;
use wording::format::clipped;

use super::message::{Message, link};
use super::receiver::Access;

/// The header with the signature of a webhook's body.
pub const SIGNATURE: &str = "x-ekiden-signature";
/// The most alerts in the JSON of a webhook.
const MAX_ALERTS: usize = 1_000;
/// The most bytes of that JSON, which is just below what nginx takes by default.
const MAX_WEBHOOK_BYTES: usize = 1_000_000;
/// The flag `SUPPRESS_EMBEDS`.
const DISCORD_NO_PREVIEWS: u8 = 4;
const MAX_ANSWER_CHARS: usize = 300;
/// Shorter parts of an address are words such as `hook`, and no tokens.
const MIN_TOKEN: usize = 8;
/// The same where a token is expected. Anything shorter would also match the status of the answer.
const MIN_LAST: usize = 5;

/// A `POST`, or a `GET` without a body.
pub struct Request {
    pub url: Url,
    pub body: Option<String>,
    /// A later one takes the place of an earlier one of the same name.
    pub headers: Vec<(String, String)>,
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
        let (mut url, secret) = (access.url()?, access.secret.as_ref().map(|it| &*it.0));
        url_pairs(kind, secret, message, now_ms).into_iter().for_each(|(name, value)| {
            url.query_pairs_mut().append_pair(name, &value);
        });
        let (media, body) = match kind {
            Kind::Ntfy => ("text/plain; charset=utf-8", Some(message.body().to_owned())),
            _ => (
                "application/json",
                json(kind, &url, secret, message, now_ms).map(|it| it.to_string()),
            ),
        };
        let proof = secret.zip(body.as_deref()).and_then(|(secret, body)| match kind {
            Kind::Webhook => Some((SIGNATURE, sign(secret, body))),
            Kind::Ntfy => Some(("authorization", format!("Bearer {secret}"))),
            Kind::Gotify => Some(("x-gotify-key", secret.to_owned())),
            _ => None,
        });
        let ours =
            body.as_ref().map(|_| ("content-type", media.to_owned())).into_iter().chain(proof);
        let own = access.headers.iter().map(|(name, value)| (name.clone(), value.0.clone()));
        let headers = ours.map(|(name, value)| (name.to_owned(), value)).chain(own).collect();
        Ok(Self { url, body, headers })
    }
}

fn url_pairs(
    kind: Kind,
    secret: Option<&str>,
    message: &Message,
    now_ms: u64,
) -> Vec<(&'static str, String)> {
    match (kind, secret) {
        (Kind::DingTalk, Some(secret)) => {
            vec![
                ("timestamp", now_ms.to_string()),
                ("sign", sign(secret, &format!("{now_ms}\n{secret}"))),
            ]
        }
        (Kind::Ntfy, _) => {
            let priority = if message.is_critical { "high" } else { "default" }.to_owned();
            vec![
                ("title", message.title.clone()),
                ("click", message.url.clone()),
                ("priority", priority),
            ]
        }
        _ => Vec::new(),
    }
}

fn json(
    kind: Kind,
    url: &Url,
    secret: Option<&str>,
    message: &Message,
    now_ms: u64,
) -> Option<Value> {
    let text = &message.text;
    Some(match kind {
        Kind::Heartbeat | Kind::Mail | Kind::Ntfy => return None,
        Kind::Webhook => webhook(message),
        Kind::Slack => json!({"text": text, "mrkdwn": false, "unfurl_links": false}),
        Kind::WeCom | Kind::DingTalk => json!({"msgtype": "text", "text": {"content": text}}),
        Kind::Feishu => {
            let mut body = json!({"msg_type": "text", "content": {"text": text}});
            if let Some(secret) = secret {
                let seconds = now_ms / 1_000;
                body["timestamp"] = seconds.to_string().into();
                body["sign"] = sign(&format!("{seconds}\n{secret}"), "").into();
            }
            body
        }
        Kind::Discord => {
            json!({"content": text, "allowed_mentions": {"parse": []}, "flags": DISCORD_NO_PREVIEWS})
        }
        Kind::Telegram => {
            let mut body = json!({"text": text, "link_preview_options": {"is_disabled": true}});
            body["chat_id"] = json!(url.query_pairs().find(|it| it.0 == "chat_id")?.1);
            body
        }
        Kind::Teams => card(message),
        Kind::Gotify => json!({
            "title": message.title,
            "message": message.body(),
            "priority": if message.is_critical { 8 } else { 5 },
            "extras": {"client::notification": {"click": {"url": message.url}}},
        }),
    })
}

/// A workflow of Teams accepts any JSON, but shows only an adaptive card. A `TextRun` is the one element without Markdown.
fn card(Message { text, url, .. }: &Message) -> Value {
    let lines = text.lines().filter(|it| !it.is_empty()).map(|it| {
        let spacing = if it.starts_with([' ', '.']) { "None" } else { "Default" };
        json!({"type": "RichTextBlock", "spacing": spacing, "inlines": [{"type": "TextRun", "text": it}]})
    });
    let content = json!({
        "$schema": "http://adaptivecards.io/schemas/adaptive-card.json",
        "type": "AdaptiveCard",
        "version": "1.4",
        "body": Vec::from_iter(lines),
        "actions": [{"type": "Action.OpenUrl", "title": "Ekiden", "url": url}],
        "msteams": {"width": "full"},
    });
    let card = json!({"contentType": "application/vnd.microsoft.card.adaptive", "contentUrl": null, "content": content});
    json!({"type": "message", "attachments": [card]})
}

fn webhook(Message { title, text, url, alerts, count, short_text, .. }: &Message) -> Value {
    let kind = if *count == 0 { "test" } else { "alerts" };
    let mut body = json!({"type": kind, "title": title, "text": text, "url": url, "alerts": [], "omitted": count});
    let mut left = MAX_WEBHOOK_BYTES.saturating_sub(body.to_string().len());
    if *count == 0 && short_text.is_some() {
        body["padding"] = " ".repeat(left.saturating_sub(r#","padding":"""#.len())).into();
    }
    let listed = Vec::from_iter(alerts.iter().take(MAX_ALERTS).map_while(|(alert, sentence)| {
        let mut json = json!(alert);
        json["state"] = if alert.ended_ms.is_some() { "ended" } else { "open" }.into();
        (json["summary"], json["url"]) = (sentence.as_str().into(), link(url, alert).into());
        left = left.checked_sub(json.to_string().len() + 1)?;
        Some(json)
    }));
    (body["omitted"], body["alerts"]) = ((count - listed.len()).into(), listed.into());
    body
}

fn sign(key: &str, text: &str) -> String {
    let mut mac = Hmac::<Sha256>::new_from_slice(key.as_bytes()).expect("HMAC takes any key");
    mac.update(text.as_bytes());
    BASE64_STANDARD.encode(mac.finalize().into_bytes())
}

/// What has become of one attempt.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Outcome {
    Delivered,
    /// The receiver objects to this message, so a shorter one may pass.
    Refused,
    /// No message would pass now.
    Failed,
}

/// Reads the answer to a request. Three of the services answer a refusal with 200, and a code in the body.
pub fn outcome(kind: Kind, status: u16, body: &str) -> Outcome {
    let code = |member: &str| serde_json::from_str::<Value>(body).ok()?[member].as_i64();
    let code = match kind {
        Kind::DingTalk | Kind::WeCom => code("errcode"),
        Kind::Feishu => code("code").or_else(|| code("StatusCode")),
        _ => Some(0),
    };
    match (status, code) {
        (200..300, Some(0)) => Outcome::Delivered,
        (200..300, Some(_)) | (400 | 413 | 414 | 422 | 431, _) if kind != Kind::Heartbeat => {
            Outcome::Refused
        }
        _ => Outcome::Failed,
    }
}

/// The answer as one short line. Servers like to repeat what they were asked, so the secrets are taken out.
pub fn discreet(text: &str, access: &Access) -> String {
    let mut text = text.split_whitespace().collect::<Vec<_>>().join(" ");
    text.retain(|c| !c.is_control());
    let url = access.url().ok();
    let host = url.as_ref().and_then(Url::host_str).unwrap_or_default();
    let parts = access.address.0.split(['/', '?', '&', '=', ':', '@']);
    let tokens = parts.filter(|it| it.len() >= MIN_TOKEN && *it != host).map(str::to_owned);
    let mut secrets = Vec::from_iter(tokens.chain(access.secret.as_ref().map(|it| it.0.clone())));
    let words = access.headers.iter().flat_map(|(_, value)| value.0.split(' '));
    secrets.extend(words.filter(|it| it.len() >= MIN_LAST).map(str::to_owned));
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
    clipped(&text, MAX_ANSWER_CHARS)
}
