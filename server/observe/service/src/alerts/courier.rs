//! Carries one message to one receiver, and a shorter one if that is refused.
//!
//! Invariants: it follows no redirect and uses no proxy. No answer has the address or the secret.

mod mail;

use std::time::Duration;

use net::tls::Trust;
use observe_core::alerts::message::Message;
use observe_core::alerts::receiver::Access;
use observe_core::alerts::requests::{self, Outcome, Request, discreet};
use reqwest::header::{HeaderMap, HeaderName};
use reqwest::redirect::Policy;
use wire::alerts::{Answer, Kind, Receiver};

use super::now_ms;

const TIMEOUT: Duration = Duration::from_secs(15);
/// So much of an answer is read.
const MAX_ANSWER: usize = 4_096;
/// Anything shorter is sent before a server can object.
const LONG_BODY: usize = 16 << 10;

/// What has become of one message.
struct Attempt {
    outcome: Outcome,
    answer: String,
    /// The recipients of mail that were refused, each with the reason.
    refused: Vec<String>,
}

/// Checks what only the libraries can.
pub(super) fn check(receiver: &Receiver, access: &Access) -> Result<(), String> {
    if access.ca.as_ref().is_some_and(|it| Trust::of(it).is_err() || it.contains("PRIVATE KEY")) {
        return Err("`ca` must have certificates as PEM, and no private key".to_owned());
    }
    if receiver.kind == Kind::Mail { mail::envelope(receiver).map(drop) } else { Ok(()) }
}

pub(super) async fn send(receiver: &Receiver, access: &Access, message: &Message) -> Answer {
    net::tls::algorithms::install();
    let mut last = attempt(receiver, access, message).await;
    let mut problems = Vec::new();
    for shorter in message.shorter() {
        if last.outcome != Outcome::Refused {
            break;
        }
        let next = attempt(receiver, access, &shorter).await;
        if next.outcome == Outcome::Delivered {
            problems.push(format!(
                "only a shortened message was accepted; a longer one got: {}",
                last.answer
            ));
        }
        last = next;
    }
    let is_delivered = last.outcome == Outcome::Delivered;
    problems.splice(..0, last.refused);
    let problem =
        (is_delivered && !problems.is_empty()).then(|| discreet(&problems.join("; "), access));
    Answer { is_delivered, answer: discreet(&last.answer, access), problem }
}

async fn attempt(receiver: &Receiver, access: &Access, message: &Message) -> Attempt {
    let attempt = async {
        match receiver.kind {
            Kind::Mail => Box::pin(mail::send(receiver, access, message)).await,
            kind => Box::pin(post(kind, access, message)).await,
        }
    };
    let answer = match tokio::time::timeout(TIMEOUT, attempt).await {
        Ok(Ok(attempt)) => return attempt,
        Ok(Err(error)) => format!("{}: {}", receiver.host, error.root_cause()),
        Err(_) => format!("{} has not answered within {TIMEOUT:?}", receiver.host),
    };
    Attempt { outcome: Outcome::Failed, answer, refused: Vec::new() }
}

async fn post(kind: Kind, access: &Access, message: &Message) -> anyhow::Result<Attempt> {
    let Request { url, body, headers } =
        Request::new(kind, access, message, now_ms()).map_err(anyhow::Error::msg)?;
    let client =
        reqwest::Client::builder().redirect(Policy::none()).no_proxy().user_agent("ekiden");
    let client = match &access.ca {
        Some(pem) => client.tls_backend_preconfigured(Trust::of(pem)?.client()?),
        None if url.scheme() == "http" => client.tls_certs_only([]),
        None => client,
    };
    // It reads the machine's authorities from disk.
    let client = tokio::task::spawn_blocking(move || client.build()).await??;
    let mut all = HeaderMap::new();
    for (name, value) in headers {
        all.insert(HeaderName::try_from(name)?, value.try_into()?);
    }
    let is_long = body.as_ref().is_some_and(|it| it.len() > LONG_BODY);
    let request = match body {
        Some(body) => client.post(url).body(body),
        None => client.get(url),
    };
    let mut response = match request.headers(all).send().await.map_err(reqwest::Error::without_url)
    {
        Ok(response) => response,
        // Many servers hang up on a body that is too long, before their answer can be read.
        Err(error) if !error.is_connect() && is_long => {
            let answer = anyhow::Error::new(error).root_cause().to_string();
            return Ok(Attempt { outcome: Outcome::Refused, answer, refused: Vec::new() });
        }
        Err(error) => return Err(error.into()),
    };
    let (status, mut body) = (response.status(), Vec::new());
    while body.len() < MAX_ANSWER
        && let Ok(Some(chunk)) = response.chunk().await
    {
        body.extend_from_slice(&chunk[..chunk.len().min(MAX_ANSWER)]);
    }
    let body = String::from_utf8_lossy(&body);
    let hint = if status.is_redirection() { " (redirects are not followed)" } else { "" };
    let outcome = requests::outcome(kind, status.as_u16(), &body);
    Ok(Attempt { outcome, answer: format!("{status}{hint} {body}"), refused: Vec::new() })
}
