//! Copies a stream of a task byte for byte, for files and pipes.

use std::io::{Write as _, stderr};
use std::time::Duration;

use anyhow::{Context as _, Result};
use bytes::Bytes;
use http::header::{CONTENT_RANGE, LOCATION, RANGE};
use http::{Method, Response, StatusCode};
use tokio::time::{Instant, sleep};
use wire::logs::Stream;

use crate::apps::Api;
use crate::client::{FAILOVER, Failure, RETRY_PAUSE, request};
use crate::output::print_bytes;

const PIECE_BYTES: u64 = 4 << 20;
const PIECE_TIMEOUT: Duration = Duration::from_secs(120);

pub(super) struct Copier {
    stream: Stream,
    /// Where the file is downloaded from, once the task has a sandbox.
    address: Option<String>,
    pub(super) offset: u64,
    /// How many bytes the agent had deleted before they were read.
    missed: u64,
    /// Why the copy may differ from what the task wrote.
    pub(super) flaw: Option<String>,
}

impl Copier {
    pub(super) fn new(stream: Stream) -> Self {
        Self { stream, address: None, offset: 0, missed: 0, flaw: None }
    }

    /// Copies what is there. Only the last read has to reach the agent, since any other is followed by one more.
    pub(super) async fn advance(
        &mut self,
        api: &Api,
        task: &str,
        is_last_read: bool,
    ) -> Result<()> {
        let mut failing = None;
        loop {
            match self.try_to_advance(api, task, is_last_read).await {
                Err(error) if Failure::has_status(&error, StatusCode::FORBIDDEN) => {
                    return Err(error);
                }
                Err(error) if error.is::<Failure>() && is_last_read => {
                    if !Failure::is_passing(&error)
                        || failing.get_or_insert_with(Instant::now).elapsed() > FAILOVER
                    {
                        self.flaw = Some(format!("its sandbox cannot be read: {error:#}"));
                        return Ok(());
                    }
                    sleep(RETRY_PAUSE).await;
                }
                Err(error) if error.is::<Failure>() => return Ok(()),
                done => return done,
            }
        }
    }

    async fn try_to_advance(&mut self, api: &Api, task: &str, is_last_read: bool) -> Result<()> {
        let address = match &self.address {
            Some(known) => known.clone(),
            None => self.address.insert(locate(api, task, self.stream).await?).clone(),
        };
        // The first answer sets an end, even if the task writes faster than we read.
        let end = self.copy_piece(api, &address).await?;
        while self.offset < end && self.copy_piece(api, &address).await? >= end {}
        if is_last_read && self.stream == Stream::Stdout {
            let mark = request(Method::GET, &format!("{address}.incomplete"), Vec::new())?;
            if api
                .client
                .respond_with(mark, PIECE_TIMEOUT, Some(StatusCode::NOT_FOUND))
                .await?
                .status()
                .is_success()
            {
                self.flaw = Some(
                    "bytes may be missing or altered, because its agent was interrupted or its disk was full"
                        .to_owned(),
                );
            }
        }
        Ok(())
    }

    /// Returns the size of the whole stream.
    async fn copy_piece(&mut self, api: &Api, address: &str) -> Result<u64> {
        let mut piece = request(Method::GET, &format!("{address}&stream=true"), Vec::new())?;
        piece.headers_mut().insert(
            RANGE,
            format!("bytes={}-{}", self.offset, self.offset + PIECE_BYTES - 1).parse()?,
        );
        let piece = api
            .client
            .respond_with(piece, PIECE_TIMEOUT, Some(StatusCode::RANGE_NOT_SATISFIABLE))
            .await?;
        let (first, size) =
            range(&piece).context("the answer with the output has no Content-Range")?;
        let (start, bytes) = first.map_or((size, &[][..]), |it| (it, &piece.body()[..]));
        if start < self.offset {
            self.flaw = Some(format!(
                "the task has emptied the file `{}` in its sandbox",
                self.stream.name()
            ));
            self.offset = 0;
            return Ok(size);
        }
        if start > self.offset {
            self.skip_to(start);
        }
        match self.stream {
            Stream::Stdout => print_bytes(bytes)?,
            Stream::Stderr => drop(stderr().write_all(bytes)),
        }
        self.offset = start + bytes.len() as u64;
        Ok(size)
    }

    fn skip_to(&mut self, start: u64) {
        self.missed += start - std::mem::replace(&mut self.offset, start);
        self.flaw = Some(format!(
            "its agent had deleted {} bytes before they were read; see --max_output_size, and the agent's disk",
            self.missed
        ));
    }
}

async fn locate(api: &Api, task: &str, stream: Stream) -> Result<String> {
    let asked = request(
        Method::GET,
        &format!("{}/{task}/download/{}", wire::status::TASKS_PATH, stream.name()),
        Vec::new(),
    )?;
    let answer = api.client.respond_with(asked, PIECE_TIMEOUT, Some(StatusCode::SEE_OTHER)).await?;
    Ok(answer
        .headers()
        .get(LOCATION)
        .context("the master does not say where the output is")?
        .to_str()?
        .to_owned())
}

/// The offset of the first byte, if there is one, and the size of the stream.
fn range(response: &Response<Bytes>) -> Option<(Option<u64>, u64)> {
    let (part, size) = response
        .headers()
        .get(CONTENT_RANGE)?
        .to_str()
        .ok()?
        .strip_prefix("bytes ")?
        .split_once('/')?;
    Some((part.split('-').next()?.parse().ok(), size.parse().ok()?))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_error_counts_the_bytes_of_all_gaps() {
        let mut copier = Copier::new(Stream::Stdout);
        copier.skip_to(100);
        copier.offset += 50;
        copier.skip_to(170);
        let flaw = copier.flaw.unwrap();
        assert!(flaw.contains("deleted 120 bytes"), "{flaw}");
    }
}
