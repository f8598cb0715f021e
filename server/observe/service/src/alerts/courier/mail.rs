//! Sends one mail. The dialogue is our own, since the library's neither names a refused recipient nor trusts one certificate.

use anyhow::{Context as _, Error, Result};
use lettre::message::header::ContentType;
use lettre::message::{Mailbox, MessageBuilder};
use lettre::transport::smtp::authentication::{Credentials, DEFAULT_MECHANISMS};
use lettre::transport::smtp::client::{AsyncSmtpConnection, CertificateStore, TlsParameters};
use lettre::transport::smtp::commands::{Data, Mail, Rcpt};
use lettre::transport::smtp::extension::{ClientId, Extension, MailParameter};
use lettre::{Address, address::Envelope};
use net::tls::Trust;
use observe_core::alerts::message::Message;
use observe_core::alerts::receiver::{Access, Security};
use observe_core::alerts::requests::Outcome;
use wire::alerts::Receiver;

use super::{Attempt, now_ms};

pub(super) fn envelope(receiver: &Receiver) -> Result<MessageBuilder, String> {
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

pub(super) async fn send(
    receiver: &Receiver,
    access: &Access,
    message: &Message,
) -> Result<Attempt> {
    let mail = envelope(receiver).map_err(Error::msg)?.subject(&message.title);
    let mail = mail.header(ContentType::TEXT_PLAIN).body(message.text.clone())?;
    let sender = mail.envelope().from().context("mail needs a sender in `from`")?;
    let mut server = connect(access, sender).await?;
    let attempt = hand_over(&mut server, mail.envelope(), &mail.formatted()).await;
    // Whatever the server says now changes nothing.
    drop(server.quit().await);
    attempt
}

async fn connect(access: &Access, sender: &Address) -> Result<AsyncSmtpConnection> {
    let smtp = access.smtp().map_err(Error::msg)?;
    // Relays hang up on an address of loopback, and many on a name without a dot.
    let own = host::name::own().filter(|it| it.contains('.') && !it.starts_with("localhost"));
    let hello = ClientId::Domain(own.unwrap_or_else(|| sender.domain().to_owned()));
    let trust = access.ca.as_deref().map(Trust::of).transpose()?;
    let mut tls = TlsParameters::builder(smtp.host.clone());
    if trust.is_some() {
        // The handshake still proves that the server has the certificate's key. The certificate is judged below.
        tls = tls.certificate_store(CertificateStore::None).dangerous_accept_invalid_certs(true);
        tls = tls.dangerous_accept_invalid_hostnames(true);
    }
    let tls = match smtp.security {
        Security::None => None,
        Security::StartTls | Security::Tls => {
            Some(tokio::task::spawn_blocking(|| tls.build()).await??)
        }
    };
    let from_the_start = tls.clone().filter(|_| smtp.security == Security::Tls);
    let address = (smtp.host.as_str(), smtp.port);
    let mut server =
        AsyncSmtpConnection::connect_tokio1(address, None, &hello, from_the_start, None).await?;
    if let Some(tls) = tls.filter(|_| smtp.security == Security::StartTls) {
        server.starttls(tls, &hello).await?;
    }
    if let Some(trust) = trust.filter(|_| smtp.security != Security::None) {
        trust.check(server.certificate_chain()?, &smtp.host)?;
    }
    if let Some((user, password)) = smtp.login {
        let login = server.auth(DEFAULT_MECHANISMS, &Credentials::new(user, password.0)).await;
        login.map_err(whole)?;
    }
    Ok(server)
}

async fn hand_over(
    server: &mut AsyncSmtpConnection,
    envelope: &Envelope,
    mail: &[u8],
) -> Result<Attempt> {
    let is_international =
        !mail.is_ascii() && server.server_info().supports_feature(Extension::SmtpUtfEight);
    let options = Vec::from_iter(is_international.then_some(MailParameter::SmtpUtfEight));
    server.command(Mail::new(envelope.from().cloned(), options)).await.map_err(whole)?;
    let mut refused = Vec::new();
    for to in envelope.to() {
        match server.command(Rcpt::new(to.clone(), Vec::new())).await {
            Ok(_) => {}
            Err(error) if error.status().is_some() => {
                refused.push(format!("{to} is refused: {error}"))
            }
            Err(error) => return Err(error.into()),
        }
    }
    if refused.len() == envelope.to().len() {
        return Ok(Attempt {
            outcome: Outcome::Failed,
            answer: refused.join("; "),
            refused: Vec::new(),
        });
    }
    server.command(Data).await.map_err(whole)?;
    let (outcome, answer) = match server.message(mail).await {
        Ok(reply) => (
            Outcome::Delivered,
            format!("{} {}", reply.code(), reply.first_line().unwrap_or_default()),
        ),
        Err(error) if error.is_permanent() => (Outcome::Refused, error.to_string()),
        Err(error) => (Outcome::Failed, error.to_string()),
    };
    Ok(Attempt { outcome, answer, refused })
}

/// Only the innermost cause is shown, and that of a refusal would lack its code.
fn whole(error: lettre::transport::smtp::Error) -> Error {
    Error::msg(error.to_string())
}
