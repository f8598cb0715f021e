//! ATTACH_CONTAINER_OUTPUT: streams what a task writes from now on, until it ends.
//!
//! The output is read from the sandbox only as fast as the client consumes it, so a slow client does not hold up the
//! task.

use std::io::{self, SeekFrom};
use std::os::unix::fs::MetadataExt as _;
use std::time::Duration;

use axum::response::Response;
use bytes::{Bytes, BytesMut};
use futures_util::stream;
use proto::mesos::v1::agent::process_io::data;
use tokio::fs::File;
use tokio::io::{AsyncReadExt as _, AsyncSeekExt as _};
use tokio::time::{Instant, sleep};
use web::files;
use web::operator::transport::{Media, Rejection};

use super::process_io::{Encoding, HEARTBEAT, heartbeat, record};
use super::waiting::Watch;
use crate::http::Api;

/// Polling interval while there is no new output.
const POLL: Duration = Duration::from_millis(100);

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
    let (media, heartbeat_due) = (encoding.media, Instant::now());
    let output = Output { api: api.clone(), watch, tails, media, heartbeat_due };
    Ok(encoding.response(stream::try_unfold(output, Output::advance)))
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
                self.heartbeat_due = Instant::now() + HEARTBEAT;
                self.media.write(&heartbeat(), &mut records);
            }
            for tail in &mut self.tails {
                let bytes = tail.read(&self.api).await?;
                if !bytes.is_empty() {
                    self.media.write(&record(tail.kind, bytes.into()), &mut records);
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
