//! What goes into a session: keys or data, and the size of the terminal.

use std::convert::Infallible;
use std::time::Duration;

use anyhow::{Context as _, Result};
use base64::prelude::{BASE64_STANDARD, Engine as _};
use crossterm::terminal;
use futures_util::stream;
use http::Request;
use http::header::CONTENT_TYPE;
use http_body_util::StreamBody;
use hyper::body::Frame;
use proto::recordio;
use serde_json::{Value, json};
use tokio::io::AsyncReadExt as _;
use tokio::signal::unix::{SignalKind, signal};
use tokio::sync::mpsc::{self, Sender};

use crate::Client;
use crate::flags::ExecFlags;

/// While it exists, every key goes to the session, Ctrl-C too.
pub(super) struct RawMode;

impl RawMode {
    pub(super) fn enter() -> Result<Self> {
        terminal::enable_raw_mode().context("cannot take over the terminal").map(|()| Self)
    }
}

impl Drop for RawMode {
    fn drop(&mut self) {
        let _ = terminal::disable_raw_mode();
    }
}

pub(super) fn tty_info() -> Value {
    let (columns, rows) = terminal::size().unwrap_or((80, 24));
    json!({"window_size": {"rows": rows, "columns": columns}})
}

/// Sends input until that or the session ends.
pub(super) async fn attach(
    masters: &Client,
    path: &str,
    session: &Value,
    flags: &ExecFlags,
) -> Result<()> {
    let (sender, mut receiver) = mpsc::channel(2);
    sender.send(json!({"type": "CONTAINER_ID", "container_id": session})).await?;
    let frame = |input: Value| {
        let call = json!({"type": "ATTACH_CONTAINER_INPUT", "attach_container_input": input});
        Ok::<_, Infallible>(Frame::data(recordio::encode(call.to_string().as_bytes())))
    };
    let body = StreamBody::new(stream::poll_fn(move |context| {
        receiver.poll_recv(context).map(|it| it.map(frame))
    }));
    let request = Request::post(path).header(CONTENT_TYPE, "application/recordio");
    let request = request.header("message-content-type", "application/json").body(body)?;
    tokio::try_join!(masters.stream(request, Duration::MAX), read(sender, flags)).map(drop)
}

async fn read(sender: Sender<Value>, flags: &ExecFlags) -> Result<()> {
    let data = |bytes: &[u8]| json!({"type": "DATA", "data": {"type": "STDIN", "data": BASE64_STANDARD.encode(bytes)}});
    let send = async |io: Value| sender.send(json!({"type": "PROCESS_IO", "process_io": io})).await;
    let (mut stdin, mut buffer) = (tokio::io::stdin(), vec![0; 64 << 10]);
    let mut resized = signal(SignalKind::window_change())?;
    loop {
        let io = tokio::select! {
            count = stdin.read(&mut buffer), if flags.interactive => match count.context("cannot read standard input")? {
                0 => break,
                count => data(&buffer[..count]),
            },
            _ = resized.recv(), if flags.tty => json!({"type": "CONTROL", "control": {"type": "TTY_INFO", "tty_info": tty_info()}}),
            else => break,
        };
        send(io).await?;
    }
    // Empty data ends the input, so that a program which reads it does not wait for ever.
    Ok(send(data(&[])).await?)
}
