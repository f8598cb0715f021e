//! Many acknowledgements in one request. A task needs two before it runs, and a request costs more than all else about them.
//!
//! They do not depend on each other, and repeating one does no harm. So the first failure stands for all.

use axum::body::Body;
use axum::http::StatusCode;
use axum::http::request::Parts;
use axum::response::{IntoResponse as _, Response};
use futures_util::future::join_all;
use master_core::Reply;
use proto::mesos::v1::scheduler::{Call, call};
use proto::recordio::Decoder;
use web::auth::Caller;
use web::operator::transport::{MAX_ACKNOWLEDGEMENTS, Media, Rejection, require_post};

use super::{Leading, MAX_CALL, admit, responses, status, stream_id, submit};

pub(super) async fn take(
    leading: &Leading,
    head: &Parts,
    body: Body,
) -> Result<Response, Rejection> {
    require_post(head)?;
    let mut calls = decode(&web::full_disk::read_once(head, body, MAX_CALL).await?)?;
    let (caller, stream) = (Caller::of(&head.extensions), stream_id(&head.headers));
    calls.iter_mut().try_for_each(|call| admit(call, &caller, &leading.snapshot()))?;
    let replies =
        calls.into_iter().map(|call| submit(leading, &caller, stream.clone(), Box::new(call)));
    let failure = join_all(replies).await.into_iter().find_map(|reply| match reply {
        Ok(Reply::Refused(refusal)) => Some(responses::text(status(&refusal), refusal.to_string())),
        Ok(Reply::Accepted | Reply::Done | Reply::Operations(_)) => None,
        Err(busy) => Some(responses::unavailable(busy)),
    });
    Ok(failure.unwrap_or_else(|| StatusCode::ACCEPTED.into_response()))
}

fn decode(body: &[u8]) -> Result<Vec<Call>, Rejection> {
    let bad = |problem| Rejection::new(StatusCode::BAD_REQUEST, problem);
    let (mut decoder, mut calls) = (Decoder::new(MAX_CALL), Vec::new());
    decoder.feed(body);
    while let Some(record) = decoder.next_frame().map_err(|error| bad(error.to_string()))? {
        let call: Call = Media::Protobuf.decode(&record)?;
        if call.r#type() != call::Type::Acknowledge {
            let kind = call.r#type().as_str_name();
            return Err(bad(format!(
                "Only ACKNOWLEDGE calls can share a request; send {kind} by itself"
            )));
        }
        if calls.len() == MAX_ACKNOWLEDGEMENTS {
            return Err(bad(format!("A request may have at most {MAX_ACKNOWLEDGEMENTS} calls")));
        }
        calls.push(call);
    }
    match decoder.is_between_frames() {
        true => Ok(calls),
        false => Err(bad("The request ends in the middle of a call".to_owned())),
    }
}
