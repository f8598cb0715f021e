//! The client's side of a terminal.
//!
//! Invariant: each direction waits only for its own receiver, so Ctrl-C gets through a flood of output, and the master
//! holds only a few messages of either.

use std::pin::pin;
use std::time::Duration;

use axum::extract::ws::{CloseFrame, Message, close_code};
use bytes::Bytes;
use futures_util::{Sink, SinkExt as _, Stream, StreamExt as _};
use tokio::sync::{Notify, mpsc};
use tokio::time::{MissedTickBehavior, interval, timeout};
use wire::terminal::{End, Event, IDLE_MINUTES, MAX_MESSAGE, Open, Reason, Request};

use super::calls::Input;

const FIRST_MESSAGE_TIMEOUT: Duration = Duration::from_secs(10);
/// Pings keep proxies from closing the connection, and their answers show that the client is still there.
const PING: Duration = Duration::from_secs(20);
const SILENCE: Duration = Duration::from_secs(90);
const IDLE: Duration = Duration::from_mins(IDLE_MINUTES);
const CLOSE_TIMEOUT: Duration = Duration::from_secs(5);

type Received = Result<Message, axum::Error>;

/// Both directions of a WebSocket.
pub(super) trait Socket: Stream<Item = Received> + Sink<Message> + Unpin {}

impl<S: Stream<Item = Received> + Sink<Message> + Unpin> Socket for S {}

/// A message that means something to us.
enum Said {
    Open(Open),
    Input(Input),
}

/// Waits for the client's first message.
pub(super) async fn opening(socket: &mut impl Socket) -> Result<Open, End> {
    match timeout(FIRST_MESSAGE_TIMEOUT, receive(socket)).await.ok().transpose()? {
        Some(Said::Open(open)) => Ok(open),
        Some(Said::Input(_)) | None => Err(End::new(
            Reason::Invalid,
            format!("the first message must be `open`, within {FIRST_MESSAGE_TIMEOUT:?}"),
        )),
    }
}

/// Carries input and output. Succeeds when all output is sent.
pub(super) async fn carry(
    socket: &mut impl Socket,
    input: mpsc::Sender<Input>,
    output: impl Stream<Item = Result<Bytes, End>>,
) -> Result<(), End> {
    let ((mut to_client, mut from_client), activity) = (socket.split(), Notify::new());
    let inbound = async {
        while let Said::Input(next) = receive(&mut from_client).await? {
            activity.notify_one();
            // A program that has ended takes no input, but its last output may still be on the way.
            let _ = input.send(next).await;
        }
        Err(End::new(Reason::Invalid, "only the first message may be `open`"))
    };
    let outbound = async {
        let (mut output, mut pings) = (pin!(output), interval(PING));
        pings.set_missed_tick_behavior(MissedTickBehavior::Delay);
        let mut message = text(&Event::Opened {});
        loop {
            to_client.send(message).await.map_err(|_| gone())?;
            message = tokio::select! {
                _ = pings.tick() => Message::Ping(Bytes::new()),
                bytes = output.next() => {
                    let Some(bytes) = bytes else { return Ok(()) };
                    activity.notify_one();
                    Message::Binary(bytes?)
                }
            };
        }
    };
    let idle = async { while timeout(IDLE, activity.notified()).await.is_ok() {} };
    tokio::select! {
        ended = inbound => ended,
        ended = outbound => ended,
        () = idle => Err(End::new(Reason::Idle, format!("there was no input or output for {IDLE_MINUTES} minutes"))),
    }
}

/// Tells the client how the terminal ended, if it still listens.
pub(super) async fn close(socket: &mut impl Socket, end: End) {
    let frame = CloseFrame { code: close_code::NORMAL, reason: "".into() };
    let farewell = async {
        let _ = socket.send(text(&Event::Ended(end))).await;
        let _ = socket.send(Message::Close(Some(frame))).await;
        // Closing with unread input would reset the connection, and the client could lose the last messages.
        while let Some(Ok(_)) = socket.next().await {}
    };
    let _ = timeout(CLOSE_TIMEOUT, farewell).await;
}

async fn receive(socket: &mut (impl Stream<Item = Received> + Unpin)) -> Result<Said, End> {
    let invalid = |problem| End::new(Reason::Invalid, problem);
    loop {
        let received = timeout(SILENCE, socket.next()).await.ok().flatten().ok_or_else(gone)?;
        let message = received.map_err(|error| {
            invalid(format!("expected a message of at most {MAX_MESSAGE} bytes: {error}"))
        })?;
        return match message {
            Message::Ping(_) | Message::Pong(_) => continue,
            Message::Close(_) => Err(gone()),
            Message::Binary(keys) => Ok(Said::Input(Input::Keys(keys))),
            Message::Text(text) => match serde_json::from_str(&text) {
                Ok(Request::Open(open)) => Ok(Said::Open(open)),
                Ok(Request::Resize(size)) => Ok(Said::Input(Input::Size(size))),
                Err(error) => Err(invalid(format!(
                    "a text message must be `open` or `resize` in JSON, and input must be binary: {error}"
                ))),
            },
        };
    }
}

fn text(event: &Event) -> Message {
    Message::text(serde_json::to_string(event).expect("an event has only texts and numbers"))
}

fn gone() -> End {
    End::new(Reason::Disconnected, "the client has left, or does not answer pings")
}
