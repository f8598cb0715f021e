//! Carries one message to one receiver, by HTTP or by SMTP.
//!
//! Invariants: it follows no redirect and uses no proxy. No answer has the address or the secret.

use std::time::Duration;

use anyhow::Context as _;
use lettre::message::header::ContentType;
use lettre::message::{Mailbox, MessageBuilder};
use lettre::transport::smtp::authentication::Credentials;
use lettre::transport::smtp::client::{Certificate, CertificateStore, Tls, TlsParameters};
use lettre::{AsyncSmtpTransport, AsyncTransport as _, Tokio1Executor};
use observe_core::alerts::message::Message;
use observe_core::alerts::receiver::{Access, Security};
use observe_core::alerts::requests::{self, Request, SIGNATURE};
use reqwest::header::CONTENT_TYPE;
use reqwest::redirect::Policy;
use wire::alerts::{Answer, Kind, Receiver};

use super::now_ms;

const TIMEOUT: Duration = Duration::from_secs(15);
/// So much of an answer is read.
const MAX_ANSWER: usize = 4_096;

/// Checks what only the libraries can.
pub(super) fn check(receiver: &Receiver, access: &Access) -> Result<(), String> {
    if let Some(pem) = &access.ca {
        let all = reqwest::Certificate::from_pem_bundle(pem.as_bytes()).unwrap_or_default();
        if all.is_empty() || pem.contains("PRIVATE KEY") {
            return Err("`ca` must have certificates as PEM, and no private key".to_owned());
        }
    }
    if receiver.kind == Kind::Mail { envelope(receiver).map(drop) } else { Ok(()) }
}

pub(super) async fn send(receiver: &Receiver, access: &Access, message: &Message) -> Answer {
    net::tls::algorithms::install();
    let attempt = async {
        match receiver.kind {
            Kind::Mail => Box::pin(mail(receiver, access, message)).await,
            kind => Box::pin(post(kind, access, message)).await,
        }
    };
    let (is_delivered, text) = match tokio::time::timeout(TIMEOUT, attempt).await {
        Ok(Ok(answer)) => answer,
        Ok(Err(error)) => (false, format!("{}: {}", receiver.host, error.root_cause())),
        Err(_) => (false, format!("{} has not answered within {TIMEOUT:?}", receiver.host)),
    };
    requests::answer(is_delivered, &text, access)
}

async fn post(kind: Kind, access: &Access, message: &Message) -> anyhow::Result<(bool, String)> {
    let Request { url, body, signature } =
        Request::new(kind, access, message, now_ms()).map_err(anyhow::Error::msg)?;
    let mut client =
        reqwest::Client::builder().redirect(Policy::none()).no_proxy().user_agent("ekiden");
    if access.ca.is_some() || url.scheme() == "http" {
        let pem = access.ca.as_deref().unwrap_or_default();
        client = client.tls_certs_only(reqwest::Certificate::from_pem_bundle(pem.as_bytes())?);
    }
    // It reads the machine's authorities from disk.
    let client = tokio::task::spawn_blocking(move || client.build()).await??;
    let mut request = match body {
        Some(body) => client.post(url).header(CONTENT_TYPE, "application/json").body(body),
        None => client.get(url),
    };
    if let Some(signature) = signature {
        request = request.header(SIGNATURE, signature);
    }
    let mut response = request.send().await.map_err(reqwest::Error::without_url)?;
    let (status, mut body) = (response.status(), Vec::new());
    while body.len() < MAX_ANSWER
        && let Ok(Some(chunk)) = response.chunk().await
    {
        body.extend_from_slice(&chunk[..chunk.len().min(MAX_ANSWER)]);
    }
    let body = String::from_utf8_lossy(&body);
    let hint = if status.is_redirection() { " (redirects are not followed)" } else { "" };
    Ok((requests::is_delivered(kind, status.as_u16(), &body), format!("{status}{hint} {body}")))
}

fn envelope(receiver: &Receiver) -> Result<MessageBuilder, String> {
    let mailbox = |text: &String| {
        let parsed = text.trim().parse::<Mailbox>();
        parsed.map_err(|_| format!("`{text:.80}` is no e-mail address, such as ops@example.com"))
    };
    let from = mailbox(receiver.from.as_ref().ok_or("mail needs a sender in `from`")?)?;
    // Some providers refuse mail without an id.
    let id = format!("<{}.{:x}@{}>", now_ms(), rand::random::<u64>(), from.email.domain());
    let builder = lettre::Message::builder().message_id(Some(id)).from(from);
    receiver.to.iter().try_fold(builder, |builder, to| Ok(builder.to(mailbox(to)?)))
}

async fn mail(
    receiver: &Receiver,
    access: &Access,
    message: &Message,
) -> anyhow::Result<(bool, String)> {
    let smtp = access.smtp().map_err(anyhow::Error::msg)?;
    let mail = envelope(receiver).map_err(anyhow::Error::msg)?.subject(&message.title);
    let mail = mail.header(ContentType::TEXT_PLAIN).body(message.text.clone())?;
    let mut tls = TlsParameters::builder(smtp.host.clone());
    if let Some(pem) = &access.ca {
        tls = tls.certificate_store(CertificateStore::None);
        tls = tls.add_root_certificate(Certificate::from_pem(pem.as_bytes())?);
    }
    let parameters = async || tokio::task::spawn_blocking(|| tls.build()).await?.context("no TLS");
    let tls = match smtp.security {
        Security::StartTls => Tls::Required(parameters().await?),
        Security::Tls => Tls::Wrapper(parameters().await?),
        Security::None => Tls::None,
    };
    let mut transport =
        AsyncSmtpTransport::<Tokio1Executor>::builder_dangerous(smtp.host).port(smtp.port).tls(tls);
    if let Some((user, password)) = smtp.login {
        transport = transport.credentials(Credentials::new(user, password.0));
    }
    Ok(match transport.build::<Tokio1Executor>().send(mail).await {
        Ok(reply) => (true, format!("{} {}", reply.code(), reply.first_line().unwrap_or_default())),
        Err(error) => (false, format!("{}: {error}", receiver.host)),
    })
}
