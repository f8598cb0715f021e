//! Copies a container's output to the files `stdout` and `stderr` in its sandbox: every byte once and in order.
//!
//! The agent attaches to the live output before the container starts ([`super::live`]), so copying does not depend on
//! the log driver or on free disk space for the engine's logs. Output is missed while the agent or the engine restarts,
//! or while the sandbox cannot be written. Missed output is read from the engine's log, as far as that reaches back
//! ([`super::log`]). Copying resumes at the number of bytes already written, or in a large log at the last of those bytes
//! ([`Overlap`]). Without a usable log, copying continues with the live output. Whenever `stdout` may then differ from what
//! the container wrote, a file beside it says so.

use std::path::{Path, PathBuf};
use std::pin::pin;
use std::time::Duration;

use bytes::Bytes;
use futures_util::{Stream, StreamExt};
use http::{Method, Response};
use http_body_util::BodyExt;
use net::client;
use tokio::time::Instant;

use super::frames::{Frames, Piece};
use super::live::Live;
use super::log::{self, LogCoverage, MAX_ENTRY_BYTES};
use super::overlap::{Overlap, TAIL_BYTES};
use super::rotation::{KeptOutput, OutputFile, OutputLimit};
use super::{Backoff, Docker, chain, exchange, unknown_container};
use crate::Error;

/// Maximum number of output chunks per write. Only chunks that have already arrived are batched.
const MAX_CHUNKS_PER_WRITE: usize = 256;

/// Restarting or replacing the Docker Engine is assumed to take at least this long.
const MIN_RESTART_TIME: Duration = Duration::from_millis(500);

/// The outcome of reading a log.
#[derive(Debug, PartialEq, Eq)]
enum Read {
    /// The log was read to its end.
    Complete,
    /// The engine could not read the rest of the log. The string gives the reason.
    Truncated(String),
}

/// Notes in a sandbox that `stdout` may lack bytes.
pub async fn mark_incomplete(sandbox: &Path) {
    let path = sandbox.to_owned();
    if let Ok(Err(error)) =
        tokio::task::spawn_blocking(move || executor::sandbox::mark_incomplete(&path)).await
    {
        tracing::warn!(
            "cannot note that the output in `{}` may be incomplete: {error}",
            sandbox.display()
        );
    }
}

impl Docker {
    pub(super) async fn copy_until_ended(&self, name: &str, sandbox: &Path) -> Result<(), Error> {
        let live = self.take_live(name);
        // A busy engine reports an exit late, which is no interruption.
        let mut was_away = live.is_none();
        if let Some(live) = live {
            self.copy_live(live, name, sandbox, false).await?;
            if self.closed_by_exit(name).await {
                return Ok(());
            }
        }
        let mut backoff = Backoff::up_to(self.config.retry_pause);
        loop {
            let attempt_start = Instant::now();
            match self.catch_up(name, sandbox, was_away).await {
                Ok(true) | Err(Error::UnknownContainer { .. }) => return Ok(()),
                Ok(false) => {}
                Err(error @ Error::Sandbox { .. }) => return Err(error),
                Err(error) => {
                    was_away = true;
                    tracing::debug!(container.name = %name, "could not read the output of `{name}`, trying again: {error}");
                }
            }
            backoff.next(attempt_start.elapsed()).await;
        }
    }

    /// Returns true if the container's output stream closed because the container ended. In that case, no output was
    /// missed. Returns false if the stream closed because the engine restarted.
    async fn closed_by_exit(&self, name: &str) -> bool {
        let closed_at = Instant::now();
        let mut backoff = Backoff::up_to(MIN_RESTART_TIME);
        loop {
            let Ok(output_state) = self.output_state(name).await else { return false };
            if output_state.has_ended || closed_at.elapsed() > MIN_RESTART_TIME {
                return output_state.has_ended && closed_at.elapsed() <= MIN_RESTART_TIME;
            }
            backoff.next(Duration::ZERO).await;
        }
    }

    /// Copies any missed output, then the live output. Returns whether the container has ended and everything is
    /// copied.
    async fn catch_up(&self, name: &str, sandbox: &Path, was_away: bool) -> Result<bool, Error> {
        let output_state = self.output_state(name).await?;
        if output_state.is_one_off {
            return Ok(true);
        }
        if output_state.log == LogCoverage::Part {
            if was_away {
                mark_incomplete(sandbox).await;
            }
        } else {
            let mut copy = Copies::open(self, name, sandbox).await?;
            let is_text = if output_state.is_log_unlimited {
                copy.skip_copied(output_state.log).await?
            } else {
                copy.begin_search(output_state.log).await?;
                self.copy_log(name, &mut copy, output_state.has_terminal, false).await?;
                copy.end_search(output_state.log).await?
            };
            if was_away && !is_text && !output_state.has_ended {
                mark_incomplete(sandbox).await;
            }
            // Follow the log only if the output is text. The engine stores its log as text, so binary output is
            // corrupted there. For binary output, read the existing log and then attach to the container. A line
            // written between those two steps may be lost.
            let follows = !output_state.has_ended && is_text;
            match self.copy_log(name, &mut copy, output_state.has_terminal, follows).await? {
                // The log stream has ended, but the container may have exited before its last lines were read. Return
                // false, so that the caller reads the log again.
                Read::Complete if follows => return Ok(false),
                Read::Complete => {}
                Read::Truncated(why) => {
                    mark_incomplete(sandbox).await;
                    tracing::warn!(
                    container.name = %name,
                    "part of the output of `{name}` is missing from its sandbox, since the Docker engine cannot read the rest of its log: {why}"
                    );
                }
            }
        }
        if output_state.has_ended {
            return Ok(true);
        }
        let live = self.attach(name, output_state.has_terminal).await?;
        self.copy_live(live, name, sandbox, true).await?;
        Ok(self.closed_by_exit(name).await)
    }

    /// Copies live output until the container ends or the engine disconnects.
    async fn copy_live(
        &self,
        live: Live,
        name: &str,
        sandbox: &Path,
        mut follows_gap: bool,
    ) -> Result<(), Error> {
        let mut copy = Copies::open(self, name, sandbox).await?;
        let mut frames = Frames::new(live.has_terminal);
        let mut pieces = pin!(live.pieces().ready_chunks(MAX_CHUNKS_PER_WRITE));
        while let Some(arrived) = pieces.next().await {
            arrived.iter().for_each(|piece| frames.feed(piece));
            for piece in frames.by_ref() {
                match piece {
                    Piece::Stdout(bytes) => copy.stdout.take(&bytes),
                    Piece::Stderr(bytes) => copy.stderr.take(&bytes),
                    Piece::Failure(_) => {}
                }
            }
            if !copy.stdout.pending.is_empty() && std::mem::take(&mut follows_gap) {
                mark_incomplete(sandbox).await;
            }
            copy.write().await?;
        }
        Ok(())
    }

    /// Copies output from the engine's log to the sandbox's output files, skipping anything that those files already
    /// contain. If `follows` is set, keeps following the log.
    async fn copy_log(
        &self,
        name: &str,
        copy: &mut Copies<'_>,
        has_terminal: bool,
        follows: bool,
    ) -> Result<Read, Error> {
        let operation = format!("read the output of container `{name}`");
        let limit = self.config.call_timeout;
        let version = self.api(&operation, limit).await?;
        let path = format!("/containers/{name}/logs?stdout=1&stderr=1&follow={follows}");
        let request = exchange::request(version, Method::GET, &path, Bytes::new());
        let read = async |response: Response<client::Body>| {
            let status = response.status();
            let broken = |error: hyper::Error| self.unreachable(&operation, chain(&error));
            if !status.is_success() {
                let body = response.into_body().collect().await.map_err(broken)?.to_bytes();
                return Err(unknown_container(name)(self.refused(&operation, status, &body)));
            }
            let pieces = response.into_body().into_data_stream();
            copy.read_log(pieces.map(|piece| piece.map_err(broken)), has_terminal).await
        };
        self.exchange(&operation, limit, request, read).await
    }
}

/// The sandbox's `stdout` and `stderr`, open for writing.
struct Copies<'a> {
    stdout: Copy<'a>,
    stderr: Copy<'a>,
    sandbox: PathBuf,
    /// At most how large the log is, if it can drop files.
    logged: Option<u64>,
}

impl<'a> Copies<'a> {
    async fn open(docker: &Docker, name: &'a str, sandbox: &Path) -> Result<Self, Error> {
        let (stdout, stderr) = (docker.config.stdout_limit, docker.config.stderr_limit);
        Ok(Self {
            stdout: Copy::open(name, sandbox, "stdout", stdout).await?,
            stderr: Copy::open(name, sandbox, "stderr", stderr).await?,
            sandbox: sandbox.to_owned(),
            logged: None,
        })
    }

    /// Skips the part of the log that the sandbox's `stdout` and `stderr` files already contain. Returns whether the
    /// skipped output was all text.
    async fn skip_copied(&mut self, log: LogCoverage) -> Result<bool, Error> {
        Ok(self.stdout.skip_copied(log).await? & self.stderr.skip_copied(log).await?)
    }

    /// Until [`Self::end_search`], the log is only searched.
    async fn begin_search(&mut self, log: LogCoverage) -> Result<(), Error> {
        self.stdout.begin_search(&self.sandbox, "stdout", log).await?;
        self.stderr.begin_search(&self.sandbox, "stderr", log).await
    }

    /// Like [`Self::skip_copied`], with what the search has found.
    async fn end_search(&mut self, log: LogCoverage) -> Result<bool, Error> {
        let stored = self.stdout.end_search() + self.stderr.end_search();
        self.logged = Some(stored);
        // The replaced bytes can be counted only in the newest file.
        let can_count =
            [&self.stdout, &self.stderr].iter().all(|it| it.is_text || !it.file.is_rotated());
        if stored < log::SURELY_WHOLE_BYTES && can_count {
            return self.skip_copied(log).await;
        }
        Ok(self.stdout.is_text && self.stderr.is_text)
    }

    /// Whether the bytes that wait for `stdout` may not be the very next that the container wrote.
    fn is_doubtful(&mut self) -> bool {
        let pending = &self.stdout.pending;
        self.logged = self.logged.map(|it| it + pending.len() as u64);
        let may_have_gap = !pending.is_empty() && self.logged >= Some(log::SURELY_WHOLE_BYTES);
        self.stdout.search.is_none()
            && (may_have_gap || memchr::memmem::find(pending, "\u{fffd}".as_bytes()).is_some())
    }

    async fn write(&mut self) -> Result<(), Error> {
        self.stdout.write().await?;
        self.stderr.write().await
    }

    async fn read_log(
        &mut self,
        pieces: impl Stream<Item = Result<Bytes, Error>>,
        has_terminal: bool,
    ) -> Result<Read, Error> {
        let (mut frames, mut is_marked) = (Frames::new(has_terminal), false);
        let mut pieces = pin!(pieces.ready_chunks(MAX_CHUNKS_PER_WRITE));
        while let Some(arrived) = pieces.next().await {
            let mut broken = None;
            for piece in arrived {
                match piece {
                    Ok(bytes) => frames.feed(&bytes),
                    Err(error) => broken = Some(error),
                }
            }
            let mut truncated = None;
            for piece in frames.by_ref() {
                match piece {
                    Piece::Stdout(bytes) => self.stdout.take_logged(&bytes, has_terminal),
                    Piece::Stderr(bytes) => self.stderr.take_logged(&bytes, has_terminal),
                    Piece::Failure(why) => {
                        truncated = Some(why);
                        break;
                    }
                }
            }
            if self.stdout.has_moved || self.stderr.has_moved {
                return Ok(Read::Truncated(
                    "the log drops files faster than it can be read".to_owned(),
                ));
            }
            if !is_marked && self.is_doubtful() {
                mark_incomplete(&self.sandbox).await;
                is_marked = true;
            }
            self.write().await?;
            if let Some(why) = truncated {
                return Ok(Read::Truncated(String::from_utf8_lossy(&why).trim().to_owned()));
            }
            if let Some(error) = broken {
                return Err(error);
            }
        }
        Ok(Read::Complete)
    }
}

/// Either `stdout` or `stderr`, open for writing.
struct Copy<'a> {
    container: &'a str,
    path: String,
    file: OutputFile,
    /// How many bytes of the log are already in the file.
    skip: u64,
    /// Whether the last log entry came without its newline.
    lacks_newline: bool,
    pending: Vec<u8>,
    search: Option<Overlap>,
    /// Whether the end of the file is the same in a text log.
    is_text: bool,
    /// What the log must go on with for `skip` to be right.
    head: Vec<u8>,
    has_moved: bool,
}

impl<'a> Copy<'a> {
    async fn open(
        container: &'a str,
        sandbox: &Path,
        stream: &str,
        limit: Option<OutputLimit>,
    ) -> Result<Self, Error> {
        let path = sandbox.join(stream);
        let shown = path.display().to_string();
        let failed =
            |source| Error::Sandbox { name: container.to_owned(), path: shown.clone(), source };
        let file = OutputFile::open(path, limit).await.map_err(failed)?;
        Ok(Self {
            container,
            path: shown,
            file,
            skip: 0,
            lacks_newline: false,
            pending: Vec::new(),
            search: None,
            is_text: true,
            head: Vec::new(),
            has_moved: false,
        })
    }

    async fn begin_search(
        &mut self,
        sandbox: &Path,
        stream: &'static str,
        log: LogCoverage,
    ) -> Result<(), Error> {
        let sandbox = sandbox.to_owned();
        let read = tokio::task::spawn_blocking(move || tail(&sandbox, stream)).await;
        let tail = read.unwrap_or_else(|it| Err(it.into())).map_err(|it| self.failed(it))?;
        let logged = if log == LogCoverage::Text { log::as_text(&tail) } else { tail.clone() };
        (self.is_text, self.search) =
            (logged == tail, Some(Overlap::new(&logged, self.file.position())));
        Ok(())
    }

    /// Returns at most how much of the engine's disk the stream takes.
    fn end_search(&mut self) -> u64 {
        let search = self.search.take().unwrap_or_default();
        (self.skip, self.lacks_newline) = (search.copied(), false);
        self.head = if self.skip > 0 { search.head } else { Vec::new() };
        search.stored
    }

    async fn skip_copied(&mut self, log: LogCoverage) -> Result<bool, Error> {
        let extra_bytes = match log {
            LogCoverage::Text => {
                self.file.read(log::extra_bytes).await.map_err(|source| self.failed(source))?
            }
            LogCoverage::Bytes | LogCoverage::Part => 0,
        };
        self.skip = self.file.position() + extra_bytes;
        Ok(extra_bytes == 0)
    }

    fn failed(&self, source: std::io::Error) -> Error {
        Error::Sandbox { name: self.container.to_owned(), path: self.path.clone(), source }
    }

    fn take(&mut self, message: &[u8]) {
        let known = self.head.len().min(message.len());
        self.has_moved |= self.head.drain(..known).as_slice() != &message[..known];
        let skipped = usize::try_from(self.skip).unwrap_or(usize::MAX).min(message.len());
        self.skip -= skipped as u64;
        self.pending.extend_from_slice(&message[skipped..]);
    }

    /// Processes one log entry: a line, a piece of a long line, or a last line without a newline.
    ///
    /// Compat: in the `local` log, engines before 23.0 omit the newline after the last piece of a long line. That
    /// newline is restored when another entry follows. Source: moby/moby: daemon/logger/local/read.go.
    fn take_logged(&mut self, entry: &[u8], has_terminal: bool) {
        if self.lacks_newline {
            self.take(b"\n");
        }
        self.take(entry);
        self.lacks_newline =
            !has_terminal && entry.len() < MAX_ENTRY_BYTES && !entry.ends_with(b"\n");
    }

    async fn write(&mut self) -> Result<(), Error> {
        if self.pending.is_empty() {
            return Ok(());
        }
        match &mut self.search {
            Some(search) => search.feed(&self.pending),
            None => self.file.write(&self.pending).await.map_err(|source| self.failed(source))?,
        }
        self.pending.clear();
        Ok(())
    }
}

/// The end of a stream in a sandbox, from the beginning of a line if one is near.
fn tail(sandbox: &Path, stream: &str) -> std::io::Result<Vec<u8>> {
    let kept = KeptOutput::open(sandbox, stream)?;
    let range = kept.range();
    let start = range.start.max(range.end.saturating_sub(TAIL_BYTES));
    let mut bytes = vec![0; usize::try_from(range.end - start).unwrap_or(0)];
    kept.read_exact_at(&mut bytes, start)?;
    let cut = memchr::memchr(b'\n', &bytes[..bytes.len() / 2]).filter(|_| start > 0);
    Ok(bytes.split_off(cut.map_or(0, |it| it + 1)))
}

#[cfg(test)]
mod tests {
    use futures_util::stream::iter;
    use tempfile::TempDir;

    use super::*;
    use crate::DockerConfig;

    fn frame(kind: u8, text: &[u8]) -> Result<Bytes, Error> {
        let length = u32::try_from(text.len()).unwrap().to_be_bytes();
        Ok([&[kind, 0, 0, 0], &length[..], text].concat().into())
    }

    async fn read(sandbox: &Path, frames: Vec<Result<Bytes, Error>>) -> Result<Read, Error> {
        let docker = Docker::new(DockerConfig::default());
        let mut copy = Copies::open(&docker, "x", sandbox).await.unwrap();
        copy.skip_copied(LogCoverage::Text).await.unwrap();
        copy.read_log(iter(frames), false).await
    }

    #[tokio::test]
    async fn a_log_read_error_is_not_copied_as_output() {
        let folder = TempDir::new().unwrap();
        let truncated =
            [frame(1, b"said\n"), frame(3, b"Error grabbing logs: bad\n"), frame(1, b"x")];
        for _ in 0..2 {
            let outcome = read(folder.path(), vec![]).await;
            assert!(matches!(outcome, Ok(Read::Complete)));
            let again = truncated.iter().map(|frame| Ok(frame.as_ref().unwrap().clone())).collect();
            let Ok(Read::Truncated(why)) = read(folder.path(), again).await else {
                panic!("the log was read to its end")
            };
            assert_eq!(why, "Error grabbing logs: bad");
        }
        assert_eq!(std::fs::read(folder.path().join("stdout")).unwrap(), b"said\n");
    }

    #[tokio::test]
    async fn the_newline_that_old_engines_omit_is_restored() {
        let folder = TempDir::new().unwrap();
        let long = vec![b'a'; MAX_ENTRY_BYTES];
        let frames =
            vec![frame(1, &long), frame(1, b"end"), frame(1, b"next\n"), frame(1, b"last")];
        assert!(matches!(read(folder.path(), frames).await, Ok(Read::Complete)));
        let written = std::fs::read(folder.path().join("stdout")).unwrap();
        assert_eq!(&written[MAX_ENTRY_BYTES..], b"end\nnext\nlast");
    }
}
