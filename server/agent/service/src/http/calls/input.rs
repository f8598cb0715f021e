//! ATTACH_CONTAINER_INPUT: a stream of calls that carries a session's input and the size of its terminal.
//!
//! The next record is read only when the program has taken the last one, so a client cannot get ahead of it.

use agent_core::session::WindowSize;
use axum::body::{Body, BodyDataStream};
use axum::http::StatusCode;
use axum::http::request::Parts;
use futures_util::StreamExt as _;
use proto::mesos::v1::agent::call::{AttachContainerInput, Type, attach_container_input};
use proto::mesos::v1::agent::process_io::{self, control, data};
use proto::mesos::v1::agent::{Call, ProcessIo};
use proto::recordio::Decoder;
use tokio::io::AsyncWriteExt as _;
use web::BodyError;
use web::auth::policy::{Action, Forbidden};
use web::auth::{Caller, Revocation};
use web::operator::transport::{self, MAX_AGENT_CALL, Media, Rejection};

use super::sessions::{self, invalid};
use super::{required, unsupported};
use crate::http::Api;
use crate::sessions::Entry;

/// Returns when the request or the session has ended. The session's input stays open for another request.
pub(super) async fn attach(api: &Api, head: &Parts, body: Body) -> Result<(), Rejection> {
    transport::require_post(head)?;
    let (media, decoder) = (Media::of_records(&head.headers)?, Decoder::new(MAX_AGENT_CALL));
    let mut calls = Calls { body: body.into_data_stream(), decoder, media };
    let first =
        calls.next().await?.filter(|it| it.r#type() == attach_container_input::Type::ContainerId);
    let id = first.and_then(|first| first.container_id);
    let id = id.ok_or_else(|| {
        invalid("the first record must have the type CONTAINER_ID and a 'container_id'")
    })?;
    if id.parent.is_none() {
        return Err(unsupported(Type::AttachContainerInput));
    }
    let (entry, caller) = (sessions::find(api, &id)?, Caller::of(&head.extensions));
    caller.check_session(Action::AttachContainerInput, &entry.target)?;
    // Not even an operator may type here, because the audit trail names only the owner.
    if entry.owner != caller.identity {
        return Err(Forbidden::ForeignSession.into());
    }
    web::allow_endless_body(&head.extensions);
    tokio::select! {
        fed = feed(&entry, calls) => fed,
        _ = entry.end() => Ok(()),
        () = Revocation::of(&head.extensions).happened() => {
            Err(Rejection::new(StatusCode::UNAUTHORIZED, "the credentials are no longer valid"))
        }
    }
}

async fn feed(entry: &Entry, mut calls: Calls) -> Result<(), Rejection> {
    let Some(handles) = entry.handles().await else { return Ok(()) };
    let mut input = handles.input.try_lock().map_err(|_| {
        Rejection::new(
            StatusCode::CONFLICT,
            "another request is attached to this session's input; end it first",
        )
    })?;
    while let Some(call) = calls.next().await? {
        match Message::of(call)? {
            Message::Heartbeat => {}
            Message::Resize(_) if !entry.has_terminal => {
                return Err(invalid(
                    "this session has no terminal; open it with 'container.tty_info'",
                ));
            }
            Message::Resize(size) => {
                handles.control.resize(size).await.map_err(|it| sessions::failure(&it))?
            }
            // Compat: a terminal ends its input on Ctrl-D alone.
            Message::End if entry.has_terminal => {}
            Message::End => {
                if let Some(mut input) = input.take() {
                    // This fails only if the program has closed its end first.
                    let _ = input.shutdown().await;
                }
            }
            Message::Data(bytes) => {
                // As in a pipeline, a program need not read all of its input.
                if let Some(open) = input.as_mut()
                    && open.write_all(&bytes).await.is_err()
                {
                    *input = None;
                }
            }
        }
    }
    Ok(())
}

/// What a record after the first one says.
enum Message {
    Data(bytes::Bytes),
    End,
    Resize(WindowSize),
    Heartbeat,
}

impl Message {
    fn of(call: AttachContainerInput) -> Result<Self, Rejection> {
        let is_io = call.r#type() == attach_container_input::Type::ProcessIo;
        let message = call.process_io.filter(|_| is_io).ok_or_else(|| {
            invalid("every record but the first must have the type PROCESS_IO and a 'process_io'")
        })?;
        match (message.r#type(), message) {
            (process_io::Type::Data, ProcessIo { data: Some(data), .. })
                if data.r#type() == data::Type::Stdin =>
            {
                let bytes = required(data.data, "process_io.data.data")?;
                Ok(if bytes.is_empty() { Self::End } else { Self::Data(bytes) })
            }
            (process_io::Type::Control, ProcessIo { control: Some(control), .. }) => match control
                .r#type()
            {
                control::Type::Heartbeat => Ok(Self::Heartbeat),
                control::Type::TtyInfo => {
                    let terminal = control.tty_info.filter(|it| it.window_size.is_some());
                    let terminal = required(terminal, "process_io.control.tty_info.window_size")?;
                    WindowSize::parse(&terminal).map(Self::Resize).map_err(invalid)
                }
                control::Type::Unknown => {
                    Err(invalid("'process_io.control.type' must be TTY_INFO or HEARTBEAT"))
                }
            },
            _ => Err(invalid(
                "'process_io' must be DATA with 'data' of the type STDIN, or CONTROL with a 'control'",
            )),
        }
    }
}

/// The records of the request.
struct Calls {
    body: BodyDataStream,
    decoder: Decoder,
    media: Media,
}

impl Calls {
    async fn next(&mut self) -> Result<Option<AttachContainerInput>, Rejection> {
        loop {
            if let Some(record) = self.decoder.next_frame().map_err(invalid)? {
                let call: Call = self.media.decode(&record)?;
                if call.r#type() != Type::AttachContainerInput {
                    let text = "only ATTACH_CONTAINER_INPUT may be sent as 'application/recordio'";
                    return Err(Rejection::new(StatusCode::UNSUPPORTED_MEDIA_TYPE, text));
                }
                return required(call.attach_container_input, "attach_container_input").map(Some);
            }
            match self.body.next().await {
                Some(bytes) => self.decoder.feed(&bytes.map_err(|error| BodyError::of(&error))?),
                None if self.decoder.is_between_frames() => return Ok(None),
                None => return Err(invalid("the body ends in the middle of a record")),
            }
        }
    }
}
