//! ATTACH_CONTAINER_OUTPUT: streams what a task writes from now on, until it ends.
//!
//! The output is read from the sandbox only as fast as the client consumes it, so a slow client does not hold up the
//! task.

use std::io::{self, SeekFrom};
use std::os::unix::fs::MetadataExt as _;
use std::time::Duration;

use axum::body::Body;
use axum::http::{HeaderMap, HeaderName, HeaderValue, header};
use axum::response::Response;
use bytes::{Bytes, BytesMut};
use futures_util::stream;
use proto::mesos::v1::DurationInfo;
use proto::mesos::v1::agent::ProcessIo;
use proto::mesos::v1::agent::process_io::{self, Control, Data, control, data};
use tokio::fs::File;
use tokio::io::{AsyncReadExt as _, AsyncSeekExt as _};
use tokio::time::{Instant, sleep};
use web::files;
use web::operator::transport::{Media, Rejection};

use super::waiting::Watch;
use crate::http::Api;

const RECORDIO: &str = "application/recordio";
const HEARTBEAT_SECONDS: u32 = 30;
/// Polling interval while there is no new output.
const POLL: Duration = Duration::from_millis(100);

fn mentions_recordio(headers: &HeaderMap, name: HeaderName) -> bool {
    headers
        .get(name)
        .and_then(|value| value.to_str().ok())
        .is_some_and(|types| types.contains(RECORDIO))
}

/// Whether the body of a request is a stream of calls.
pub(super) fn is_streamed(headers: &HeaderMap) -> bool {
    mentions_recordio(headers, header::CONTENT_TYPE)
}

/// The encoding of the records, and the matching response headers.
pub(super) struct Encoding {
    media: Media,
    headers: HeaderMap,
}

impl Encoding {
    /// Negotiates the encoding of the response. The encoding is taken from the `Accept` header, or from
    /// `Message-Accept` if `Accept` asks for RecordIO.
    pub(super) fn accepted(request: &HeaderMap) -> Result<Self, Rejection> {
        let mut headers = HeaderMap::new();
        headers.insert("x-accel-buffering", HeaderValue::from_static("no"));
        let (accept, content_type) = if mentions_recordio(request, header::ACCEPT) {
            headers.insert(header::CONTENT_TYPE, HeaderValue::from_static(RECORDIO));
            ("message-accept", "message-content-type")
        } else {
            ("accept", "content-type")
        };
        let wanted: HeaderMap =
            request.get_all(accept).iter().map(|value| (header::ACCEPT, value.clone())).collect();
        let media = Media::accepted(&wanted).ok_or_else(Rejection::not_acceptable)?;
        headers.insert(content_type, media.content_type());
        Ok(Self { media, headers })
    }
}

pub(super) async fn attach(
    api: &Api,
    watch: Watch,
    encoding: Encoding,
) -> Result<Response, Rejection> {
    let mut tails = Vec::new();
    for (kind, name) in [(data::Type::Stdout, "stdout"), (data::Type::Stderr, "stderr")] {
        let path = format!("{}/{name}", watch.executor.sandbox);
        let (file, size) = files::open_if_present(api, &path).await?.unzip();
        tails.push(Tail { kind, path, file, offset: size.unwrap_or(0) });
    }
    let Encoding { media, headers } = encoding;
    let output = Output { api: api.clone(), watch, tails, media, heartbeat_due: Instant::now() };
    let mut response =
        Response::new(Body::from_stream(stream::try_unfold(output, Output::advance)));
    *response.headers_mut() = headers;
    Ok(response)
}

struct Output {
    api: Api,
    watch: Watch,
    tails: Vec<Tail>,
    media: Media,
    heartbeat_due: Instant,
}

impl Output {
    /// Waits for the next records; `None` once the container has ended and all its output is sent.
    async fn advance(mut self) -> io::Result<Option<(Bytes, Self)>> {
        while !self.watch.is_agent_stopping() {
            // Check whether the task has ended first, and read the output second. In the opposite order, the task's
            // final output could be missed.
            let has_ended = self.watch.has_ended();
            let mut records = BytesMut::new();
            if self.heartbeat_due <= Instant::now() {
                self.heartbeat_due = Instant::now() + Duration::from_secs(HEARTBEAT_SECONDS.into());
                self.media.write(&heartbeat(), &mut records);
            }
            for tail in &mut self.tails {
                let bytes = tail.read(&self.api).await?;
                if !bytes.is_empty() {
                    self.media.write(&record(tail.kind, bytes), &mut records);
                }
            }
            if !records.is_empty() {
                return Ok(Some((records.freeze(), self)));
            }
            if has_ended {
                return Ok(None);
            }
            sleep(POLL).await;
        }
        // Fail the stream: closing it normally would make the client think that the container has exited.
        Err(io::Error::other("the agent is stopping"))
    }
}

/// Follows a file that may be created, truncated or rotated while it is being followed.
struct Tail {
    kind: data::Type,
    path: String,
    file: Option<File>,
    offset: u64,
}

impl Tail {
    /// The next bytes; empty if there are none yet.
    async fn read(&mut self, api: &Api) -> io::Result<Vec<u8>> {
        // Reopen the path first, and only then read from the old handle. If the path now names a new file, the old file
        // has already been rotated and gets no more writes. So reading the old handle afterwards cannot miss any of the
        // old file's data.
        let latest = files::open_if_present(api, &self.path).await.map_err(io::Error::other)?;
        let bytes = self.read_open_file().await?;
        let Some((latest, size)) = latest.filter(|_| bytes.is_empty()) else { return Ok(bytes) };
        if let Some(file) = &self.file
            && size >= self.offset
            && file.metadata().await?.ino() == latest.metadata().await?.ino()
        {
            return Ok(bytes);
        }
        (self.file, self.offset) = (Some(latest), 0);
        self.read_open_file().await
    }

    async fn read_open_file(&mut self) -> io::Result<Vec<u8>> {
        let mut bytes = Vec::new();
        if let Some(file) = &mut self.file {
            file.seek(SeekFrom::Start(self.offset)).await?;
            file.take(files::MAX_READ).read_to_end(&mut bytes).await?;
        }
        self.offset += bytes.len() as u64;
        Ok(bytes)
    }
}

fn record(kind: data::Type, bytes: Vec<u8>) -> ProcessIo {
    let data = Data { r#type: Some(kind.into()), data: Some(bytes.into()) };
    ProcessIo { r#type: Some(process_io::Type::Data.into()), data: Some(data), control: None }
}

fn heartbeat() -> ProcessIo {
    let interval = Some(DurationInfo { nanoseconds: i64::from(HEARTBEAT_SECONDS) * 1_000_000_000 });
    let control = Control {
        r#type: Some(control::Type::Heartbeat.into()),
        tty_info: None,
        heartbeat: Some(control::Heartbeat { interval }),
    };
    ProcessIo { r#type: Some(process_io::Type::Control.into()), data: None, control: Some(control) }
}
