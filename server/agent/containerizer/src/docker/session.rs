//! A session in a container: `docker exec` with its streams attached.
//!
//! The engine lets such a command run on when its client leaves, and cannot send a signal to the session. So the agent signals the
//! process itself (see [`super::hung`]), and notes each session in a file in case it crashes.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use agent_core::session::{SessionSpec, WindowSize};
use bollard::exec::ResizeExecOptions;
use bollard::models::ExecConfig;
use bytes::Bytes;
use executor::Identity;
use futures_util::future::{BoxFuture, join_all};
use futures_util::{FutureExt as _, StreamExt as _, stream};
use http::{HeaderValue, Method, Response, StatusCode, header};
use http_body_util::BodyExt as _;
use hyper::upgrade::Upgraded;
use hyper_util::rt::TokioIo;
use net::client;
use tokio::io::{AsyncReadExt as _, ReadHalf};
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc};
use tokio::time::{Instant, timeout};

use super::frames::{Frames, Piece};
use super::hung::{self, ExecGuard};
use super::{Backoff, Docker, chain, exchange};
use crate::{Error, Output, Session, SessionControl, Signal, WaitStatus};

/// The engine detaches on Ctrl-P Ctrl-Q, and so holds every Ctrl-P back until the next key. That cannot be switched off,
/// but the keys can be replaced with some that nobody types.
pub(super) const DETACH_KEYS: &str = r"ctrl-^,ctrl-@,ctrl-_,ctrl-@,ctrl-^,ctrl-_,ctrl-@,ctrl-^";
/// The most bytes that are read at once.
const PIECE: usize = 32 << 10;
/// How many bytes of output may wait for the client.
const WINDOW: usize = 4 * PIECE;
/// What a piece counts for at least, since even a single byte takes memory to keep.
const MIN_COST: usize = 256;
/// How many more may wait once the program has ended. The engine drops what it cannot deliver within two seconds of the
/// end, so we take all that it can hold: up to 2 MB, and a few pipes and sockets.
const TAIL: usize = 4 << 20;
/// How often to look for the program's end while the client does not read.
const END_CHECK: Duration = Duration::from_millis(200);

pub(super) type Connection = TokioIo<Upgraded>;
pub(super) type Waiting = (Output, OwnedSemaphorePermit);

impl Docker {
    pub(super) async fn open_session(
        &self,
        name: &str,
        spec: &SessionSpec,
    ) -> Result<Session, Error> {
        let operation = format!("open a session in container `{name}`");
        let has_terminal = spec.terminal.is_some();
        // The engine cannot give a program another name than its path.
        let line = [&spec.program].into_iter().chain(spec.arguments.iter().skip(1));
        let config = ExecConfig {
            attach_stdin: Some(true),
            tty: Some(has_terminal),
            console_size: spec.terminal.map(|size| vec![size.rows.into(), size.columns.into()]),
            detach_keys: Some(DETACH_KEYS.to_owned()),
            user: spec.user.clone(),
            working_dir: spec.workdir.clone(),
            ..super::task_access::exec_config(line.cloned().collect(), &spec.environment)
        };
        let id = self.create_exec(&operation, name, config).await?;
        let guard = ExecGuard::new(self, name, &id).noted().await;
        let (mut reader, input) =
            tokio::io::split(self.start_exec(&operation, &id, has_terminal).await?);
        let mut frames = Frames::new(has_terminal);
        let Some((pid, container)) = self.started(&operation, &id).await? else {
            guard.disarm();
            return Err(start_failure(&mut reader, &mut frames).await);
        };
        let process = Identity::of(pid).ok();
        let exec =
            Arc::new(Exec { docker: self.clone(), id, container, pid, process, has_terminal });
        if let Some(size) = spec.terminal.filter(|size| *size != WindowSize::default()) {
            // Engines before version 23 ignore `console_size`.
            exec.resize(size).await?;
        }
        let (sender, mut receiver) = mpsc::unbounded_channel::<Waiting>();
        let output = stream::poll_fn(move |context| receiver.poll_recv(context));
        let control = Box::new(Arc::clone(&exec));
        let end = async move {
            pass_on(|| exec.is_alive(), reader, frames, sender).await;
            let status = exec.finish().await?;
            guard.disarm();
            Ok(status)
        };
        let output = output.map(|(piece, _room)| piece).boxed();
        Ok(Session { input: Box::new(input), output, control, end: end.boxed() })
    }

    /// Kills the sessions that an earlier process has left running. It finds them before it returns, so later sessions
    /// are safe from it.
    pub fn end_abandoned_sessions(&self) -> impl Future<Output = ()> + use<> {
        let notes =
            self.config.session_notes.iter().flat_map(std::fs::read_dir).flatten().flatten();
        let ids: Vec<_> = notes.filter_map(|note| note.file_name().into_string().ok()).collect();
        let docker = self.clone();
        async move {
            join_all(ids.iter().map(async |id| {
                match id.strip_prefix(super::one_off::NOTE) {
                    Some(container) => docker.kill_one_off(container).await,
                    None => docker.kill_exec(id).await,
                }
                docker.remove_note(id);
            }))
            .await;
        }
    }

    /// Starts the command, and takes over the connection for its streams.
    async fn start_exec(
        &self,
        operation: &str,
        id: &str,
        has_terminal: bool,
    ) -> Result<Connection, Error> {
        // bollard guesses from the bytes whether they come in frames, which garbles the output of some terminals.
        let body = Bytes::from(format!(r#"{{"Detach":false,"Tty":{has_terminal}}}"#));
        self.take_over(operation, &format!("/exec/{id}/start"), body).await
    }

    /// Sends a request, and takes over its connection.
    pub(super) async fn take_over(
        &self,
        operation: &str,
        path: &str,
        body: Bytes,
    ) -> Result<Connection, Error> {
        let limit = self.config.call_timeout;
        let version = self.api(operation, limit).await?;
        let request = exchange::request(version, Method::POST, path, body);
        let request = request.map(|mut request| {
            request.headers_mut().insert(header::CONNECTION, HeaderValue::from_static("Upgrade"));
            request.headers_mut().insert(header::UPGRADE, HeaderValue::from_static("tcp"));
            request
        });
        let broken = |error: hyper::Error| self.unreachable(operation, chain(&error));
        let take_over = async |response: Response<client::Body>| match response.status() {
            StatusCode::SWITCHING_PROTOCOLS => {
                client::upgrade(response).await.map(TokioIo::new).map_err(broken)
            }
            status => {
                let body = response.into_body().collect().await.map_err(broken)?;
                Err(self.refused(operation, status, &body.to_bytes()))
            }
        };
        self.exchange(operation, limit, request, take_over).await
    }

    /// Waits for the command's pid and the id of its container; `None` if it could not be started.
    async fn started(&self, operation: &str, id: &str) -> Result<Option<(u32, String)>, Error> {
        let limit = self.config.call_timeout;
        let started = async {
            let mut backoff = Backoff::up_to(self.config.retry_pause);
            loop {
                let attempt_start = Instant::now();
                let found = self.inspect_exec(operation, id).await?;
                let pid = found.pid.and_then(|pid| u32::try_from(pid).ok()).filter(|pid| *pid > 0);
                if pid.is_some() || found.exit_code.is_some() {
                    return Ok(pid.zip(found.container_id));
                }
                backoff.next(attempt_start.elapsed()).await;
            }
        };
        timeout(limit, started).await.map_err(|_| self.timed_out(operation, limit))?
    }
}

/// The engine writes the reason why a command did not start as that command's output.
async fn start_failure(reader: &mut ReadHalf<Connection>, frames: &mut Frames) -> Error {
    let mut bytes = Vec::new();
    // Whatever has arrived is better than nothing.
    let _ =
        timeout(Duration::from_secs(5), reader.take(PIECE as u64).read_to_end(&mut bytes)).await;
    frames.feed(&bytes);
    let text = frames.flat_map(|(Piece::Stdout(it) | Piece::Stderr(it) | Piece::Failure(it))| it);
    let reason = String::from_utf8_lossy(&text.collect::<Vec<_>>()).trim().to_owned();
    Error::Exec { message: format!("the Docker engine could not start the program: {reason}") }
}

/// Passes the output on as fast as it is taken, until the engine closes the connection.
pub(super) async fn pass_on(
    is_alive: impl Fn() -> bool,
    mut reader: ReadHalf<Connection>,
    mut frames: Frames,
    sender: mpsc::UnboundedSender<Waiting>,
) {
    let (room, mut has_ended) = (Arc::new(Semaphore::new(WINDOW)), false);
    let mut buffer = vec![0; PIECE];
    while let Ok(length @ 1..) = reader.read(&mut buffer).await {
        frames.feed(&buffer[..length]);
        for piece in frames.by_ref() {
            let (size, piece) = match piece {
                Piece::Stdout(bytes) => (bytes.len(), Output::Stdout(bytes)),
                Piece::Stderr(bytes) | Piece::Failure(bytes) => {
                    (bytes.len(), Output::Stderr(bytes))
                }
            };
            let wanted = u32::try_from(size.clamp(MIN_COST, WINDOW)).unwrap_or(u32::MAX);
            let taken = loop {
                match timeout(END_CHECK, Arc::clone(&room).acquire_many_owned(wanted)).await {
                    Ok(taken) => break taken.expect("nobody closes the semaphore"),
                    Err(_) if has_ended || is_alive() => {}
                    Err(_) => {
                        has_ended = true;
                        room.add_permits(TAIL);
                    }
                }
            };
            if size > 0 {
                // If nobody wants the output any more, it is still read, so that the program can end.
                let _ = sender.send((piece, taken));
            }
        }
    }
}

/// A command that the engine has started.
struct Exec {
    docker: Docker,
    id: String,
    /// The engine's id of the container.
    container: String,
    pid: u32,
    /// `None` if it had ended at once, or if the agent cannot see the engine's processes.
    process: Option<Identity>,
    has_terminal: bool,
}

impl Exec {
    fn is_alive(&self) -> bool {
        self.process.as_ref().is_some_and(Identity::is_alive)
    }

    /// Waits for the exit code, and kills what the program has left behind.
    async fn finish(&self) -> Result<WaitStatus, Error> {
        let code = match self.docker.exit_code("wait for the end of a session", &self.id).await {
            // The container is gone, and its end has killed the program.
            Err(Error::Refused { status: 404, .. }) => {
                return Ok(WaitStatus::Signaled(Signal::KILL.as_raw()));
            }
            other => other?,
        };
        let (pid, container) = (self.pid, self.container.clone());
        let _ = tokio::task::spawn_blocking(move || hung::kill_orphans(pid, &container)).await;
        Ok(WaitStatus::Exited(i32::try_from(code).unwrap_or(-1)))
    }
}

impl SessionControl for Arc<Exec> {
    fn resize(&self, size: WindowSize) -> BoxFuture<'_, Result<(), Error>> {
        async move {
            if !self.has_terminal {
                return Ok(());
            }
            let options = ResizeExecOptions { height: size.rows, width: size.columns };
            let (docker, limit) = (&self.docker, self.docker.config.call_timeout);
            let resize =
                async |client: bollard::Docker| client.resize_exec(&self.id, options).await;
            let resized = docker.call("resize the terminal of a session", limit, resize).await;
            // The engine refuses if the program has just ended.
            if self.is_alive() { resized } else { Ok(()) }
        }
        .boxed()
    }

    fn signal(&self, signal: Signal) -> BoxFuture<'_, Result<(), Error>> {
        async move {
            let operation = "send a signal to the session";
            let (pid, container) = (self.pid, self.container.clone());
            let send = move || match signal {
                Signal::KILL => hung::kill(pid, &container),
                _ => hung::send(pid, &container, signal),
            };
            let is_sent =
                self.is_alive() && tokio::task::spawn_blocking(send).await.unwrap_or(false);
            let has_ended = async || {
                let found = self.docker.inspect_exec("inspect a session", &self.id).await;
                found.is_ok_and(|found| found.running != Some(true))
            };
            if is_sent || (self.process.is_some() && !self.is_alive()) || has_ended().await {
                return Ok(());
            }
            let cure = "the agent must run as root, and see the processes of the Docker engine";
            Err(Error::Session { operation, source: io::Error::other(cure) })
        }
        .boxed()
    }
}
