//! Certificates of virtual hosts: the list, uploads, and the store that the balancers share.
//!
//! Invariant: private keys are always encrypted with the cluster secret or a balancer's own, both in storage and in responses.

use std::collections::BTreeSet;

use axum::Json;
use axum::extract::Request;
use axum::http::{Method, StatusCode};
use axum::response::{IntoResponse as _, Response};
use marathon_core::command::PutDocument;
use marathon_core::document::{Collection, Document, DocumentKey, Expected};
use marathon_core::effect::Reply;
use marathon_core::{Command, Snapshot};
use model::Timestamp;
use net::certificate::seal::Purpose;
use net::certificate::{digest, names, pem, renewal_ms};
use percent_encoding::percent_decode_str;
use wire::certificates::{self, Condition, List, Record, Summary, Write};

use super::change::unexpected;
use super::error::ApiError;
use super::query::Query;
use super::{Api, body};

/// `/ekiden/v1/certificates`.
pub(super) async fn collection(api: Api, method: Method) -> Result<Response, ApiError> {
    if !matches!(method, Method::GET | Method::HEAD) {
        return Err(ApiError::method_not_allowed());
    }
    let state = read(&api).await?;
    let listed =
        |name: &String| names::acme_host(name).map_or_else(|| name.clone(), names::of_issued);
    let listed: BTreeSet<_> = state.revisions.keys().map(listed).collect();
    let certificates = listed.iter().filter_map(|name| summary(&state, name)).collect();
    Ok(Json(List { certificates }).into_response())
}

/// `/ekiden/v1/certificates/{name}`.
pub(super) async fn member(api: Api, request: Request) -> Result<Response, ApiError> {
    let name = request.uri().path().rsplit('/').next().unwrap_or_default();
    let name = percent_decode_str(name).decode_utf8_lossy().into_owned();
    let method = request.method().clone();
    match method {
        Method::PUT => upload(&api, &name, request).await?,
        Method::GET | Method::HEAD | Method::DELETE => {}
        _ => return Err(ApiError::method_not_allowed()),
    }
    let found = summary(&read(&api).await?, &name)
        .ok_or_else(|| ApiError::not_found(format!("Certificate '{name}' does not exist")))?;
    if method != Method::DELETE {
        return Ok(Json(found).into_response());
    }
    let order = names::acme_host(&name).map(names::of_order);
    for name in order.into_iter().chain([name]) {
        write(&api, Write { name, record: None, condition: Condition::Any }).await?;
    }
    Ok(StatusCode::NO_CONTENT.into_response())
}

/// `/ekiden/v1/certificate_store`.
pub(super) async fn store(api: Api, request: Request) -> Result<Response, ApiError> {
    // A balancer that has joined with a token lacks the cluster's key, which would also open the apps' secrets.
    let seal = match request.extensions().get::<web::machines::BalancerSeal>() {
        Some(own) => own.0.clone(),
        None => api.seal()?.clone(),
    };
    match *request.method() {
        Method::GET | Method::HEAD => {
            let snapshot = api.snapshot().await?;
            let current = tag(&snapshot);
            if !Query::of(request.uri()).all("known").any(|known| known == current) {
                let state = read(&api).await?;
                return Ok(Json(seal.close_message(Purpose::State, &state)).into_response());
            }
        }
        Method::POST => {
            let opened = seal.open_message(Purpose::Write, &body::json(request).await?);
            let message = "the request is not encrypted with this cluster's secret; start the balancer with the masters' --cluster_secret_file";
            write(&api, opened.ok_or_else(|| ApiError::new(StatusCode::FORBIDDEN, message))?)
                .await?;
        }
        _ => return Err(ApiError::method_not_allowed()),
    }
    Ok(StatusCode::NO_CONTENT.into_response())
}

/// Stores an uploaded certificate. Any content type is accepted. This does not open the endpoint to cross-site
/// requests, because browsers send a CORS preflight before every cross-origin PUT.
async fn upload(api: &Api, name: &str, request: Request) -> Result<(), ApiError> {
    let refuse = |reason: String| {
        ApiError::unprocessable(format!("cannot store the certificate '{name}': {reason}"))
    };
    if !names::fits_upload(name) {
        return Err(refuse(format!(
            "a name starts with a letter or digit and has at most {} letters, digits, dots, hyphens and underscores",
            names::MAX_LENGTH
        )));
    }
    let text = web::read(request.into_body(), pem::MAX_BYTES).await?;
    let certificate = pem::parse(&text).map_err(|error| refuse(error.to_string()))?;
    if certificate.not_after_ms <= api.backend.wall().as_millis() {
        return Err(refuse(format!("it expired at {}", time(certificate.not_after_ms))));
    }
    let record = Some(Record::Certificate(certificate));
    write(api, Write { name: name.to_owned(), record, condition: Condition::Any }).await
}

/// Ends the waits after failed orders, which say nothing about another authority.
pub(super) async fn forget_failures(api: &Api) -> Result<(), ApiError> {
    for (name, _) in read(api).await?.orders.into_iter().filter(|it| it.1.error.is_some()) {
        write(api, Write { name, record: None, condition: Condition::Any }).await?;
    }
    Ok(())
}

async fn write(api: &Api, Write { name, record, condition }: Write) -> Result<(), ApiError> {
    let value = match record {
        Some(record) => Some(api.seal()?.close(Purpose::Record(&name), &record).into()),
        None => None,
    };
    let expected = match condition {
        Condition::Any => Expected::Any,
        Condition::Absent => Expected::Absent,
        Condition::Revision(revision) => Expected::Revision(revision),
    };
    let collection = names::source(&name).map_or(Collection::Acme, |_| Collection::Certificates);
    let key = DocumentKey { collection, name };
    api.unfiltered_snapshot().await?;
    let command =
        move |request| Command::PutDocument(PutDocument { request, key, value, expected });
    match api.ask(Box::new(command)).await? {
        Reply::Done => Ok(()),
        Reply::Refused(refusal) => Err(refusal.into()),
        _ => Err(unexpected()),
    }
}

fn documents(snapshot: &Snapshot) -> impl Iterator<Item = (&str, &Document)> {
    snapshot.documents_in(Collection::Certificates).chain(snapshot.documents_in(Collection::Acme))
}

/// Computes a version tag for the certificate store by hashing the random nonces of all its encrypted values, and the settings. A
/// revision number would not work: after a backup is restored, the same number could be reused for different content.
fn tag(snapshot: &Snapshot) -> String {
    let nonces = documents(snapshot).flat_map(|(_, document)| document.value.iter().take(16));
    let settings =
        snapshot.documents_in(Collection::DomainSettings).flat_map(|(_, it)| &it.value[..]);
    digest(&nonces.chain(settings).copied().collect::<Vec<_>>())
}

async fn read(api: &Api) -> Result<certificates::State, ApiError> {
    let snapshot = api.snapshot().await?;
    let seal = api.backend.config().seal.as_ref();
    let (tag, authority) = (tag(&snapshot), snapshot.domain_settings().authority);
    let mut state = certificates::State { tag, authority, ..Default::default() };
    for (name, document) in documents(&snapshot) {
        state.revisions.insert(name.to_owned(), document.revision);
        match seal.and_then(|seal| seal.open(Purpose::Record(name), &document.value)) {
            Some(Record::Certificate(certificate)) => {
                state.certificates.insert(name.to_owned(), certificate);
            }
            Some(Record::Order(order)) => {
                state.orders.insert(name.to_owned(), order);
            }
            Some(Record::Account(account)) => {
                state.accounts.insert(name.to_owned(), account);
            }
            None => {}
        }
    }
    Ok(state)
}

/// Summarizes the certificate `name`; `None` if it neither exists nor has been ordered.
fn summary(state: &certificates::State, name: &str) -> Option<Summary> {
    let (certificate, host) = (state.certificates.get(name), names::acme_host(name));
    let order = host.and_then(|host| state.orders.get(&names::of_order(host)));
    let last_error = match (order, certificate) {
        (Some(order), _) => order.error.clone(),
        (None, Some(_)) => None,
        (None, None) if state.revisions.contains_key(name) => {
            Some("it was stored under another cluster secret; replace or delete it".to_owned())
        }
        (None, None) => return None,
    };
    let renewal = host.and(certificate).map(renewal_ms);
    Some(Summary {
        name: name.to_owned(),
        source: names::source(name)?,
        hosts: match certificate {
            Some(certificate) => certificate.hosts.clone(),
            None => host.into_iter().map(str::to_owned).collect(),
        },
        expires_at: certificate.map(|certificate| time(certificate.not_after_ms)),
        last_error,
        next_order_at: renewal.max(order.map(|order| order.blocked_until_ms)).map(time),
    })
}

fn time(millis: i64) -> String {
    Timestamp::from_millis(millis).to_rfc3339_millis()
}
