//! Sessions that copy the files of a container, as `docker cp` does. The engine packs and unpacks, so the image needs no
//! program, and links are resolved within the container.
//!
//! The engine locks the container meanwhile: it starts no command in it, and cannot stop it. So a copy that stalls is
//! given up, and the checks of the task do not count while one lasts.

use std::io;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use agent_core::session::Transfer;
use base64::prelude::{BASE64_STANDARD, Engine as _};
use bytes::Bytes;
use futures_util::{FutureExt as _, StreamExt as _, stream};
use http::{Method, Request, Response, StatusCode, header};
use http_body_util::{BodyExt as _, StreamBody};
use hyper::body::Frame;
use net::client::{self, Body};
use serde::Deserialize;
use tokio::io::{AsyncWrite, DuplexStream};
use tokio::net::UnixStream;
use tokio::sync::mpsc::{self, Sender};
use tokio::time::timeout;
use tokio_util::io::ReaderStream;
use tokio_util::sync::CancellationToken;
use wire::sessions::PathFacts;

use super::exchange::{self, encoded};
use super::{Docker, chain};
use crate::session::Stop;
use crate::{Error, Output, Session, Signal, WaitStatus};

/// How long the client may send or take nothing.
const STALL: Duration = Duration::from_secs(60);
const STALLED: &str = "the copy has stood still for 60 s, and has been given up";
const PIECE: usize = 256 << 10;
const STAT_HEADER: &str = "x-docker-container-path-stat";
/// Source: golang/go: src/io/fs/fs.go (`ModeDir`).
const FOLDER: u32 = 1 << 31;

/// The names of the containers whose files are being copied, once for each copy.
#[derive(Debug, Clone, Default)]
pub(super) struct Copies(Arc<Mutex<Vec<String>>>);

/// A place among the [`Copies`].
struct Listed(Copies, String);

impl Copies {
    pub(super) fn has(&self, name: &str) -> bool {
        self.names().iter().any(|it| it == name)
    }

    fn add(&self, name: &str) -> Listed {
        self.names().push(name.to_owned());
        Listed(self.clone(), name.to_owned())
    }

    fn names(&self) -> MutexGuard<'_, Vec<String>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Drop for Listed {
    fn drop(&mut self) {
        let mut names = self.0.names();
        if let Some(at) = names.iter().position(|it| *it == self.1) {
            names.swap_remove(at);
        }
    }
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Stat {
    mode: u32,
    link_target: String,
}

impl Docker {
    pub(super) async fn open_transfer(
        &self,
        name: &str,
        transfer: &Transfer,
    ) -> Result<Session, Error> {
        let (sender, mut receiver) = mpsc::channel(2);
        let (listed, pieces) = (self.copies.add(name), sender.clone());
        let mut input: Box<dyn AsyncWrite + Send + Unpin> = Box::new(tokio::io::sink());
        let work = match transfer {
            Transfer::Stat(path) => {
                let json = serde_json::json!(self.stat(name, path).await.map_err(for_client)?);
                async move { send(&pieces, json.to_string().into()).await }.boxed()
            }
            Transfer::Read(path) => {
                pass_on(self.pack(name, path).await.map_err(for_client)?, pieces).boxed()
            }
            Transfer::Write { path, is_for_user } => {
                let (ours, theirs) = tokio::io::duplex(PIECE);
                input = Box::new(theirs);
                let options = format!("&noOverwriteDirNonDir=true&copyUIDGID={is_for_user}");
                self.clone().unpack(address(name, path) + &options, path.clone(), ours).boxed()
            }
        };
        let stop = CancellationToken::new();
        let control = Box::new(Stop(stop.clone()));
        let end = async move {
            let outcome = stop.run_until_cancelled(work).await;
            drop(listed);
            match outcome {
                None => Ok(WaitStatus::Signaled(Signal::KILL.as_raw())),
                Some(Ok(())) => Ok(WaitStatus::Exited(0)),
                Some(Err(message)) => {
                    // The status says enough to a client that takes nothing.
                    let _ = sender.try_send(Output::Stderr(format!("{message}\n").into()));
                    Ok(WaitStatus::Exited(1))
                }
            }
        };
        let output = stream::poll_fn(move |context| receiver.poll_recv(context)).boxed();
        Ok(Session { input, output, control, end: end.boxed() })
    }

    async fn stat(&self, name: &str, path: &str) -> Result<Option<PathFacts>, Error> {
        let (operation, limit) = (format!("look up `{path}`"), self.config.call_timeout);
        let version = self.api(&operation, limit).await?;
        let request = exchange::request(version, Method::HEAD, &address(name, path), Bytes::new());
        let read = async |response: Response<Body>| match response.status() {
            StatusCode::NOT_FOUND => Ok(None),
            status => {
                let text = response.headers().get(STAT_HEADER);
                let json = text.and_then(|it| BASE64_STANDARD.decode(it).ok()).unwrap_or_default();
                let Stat { mode, link_target } = serde_json::from_slice(&json).map_err(|_| {
                    self.refused(
                        &operation,
                        status,
                        b"a part of the path is no folder, or cannot be read",
                    )
                })?;
                let link_target = Some(link_target).filter(|it| !it.is_empty());
                Ok(Some(PathFacts { is_folder: mode & FOLDER != 0, link_target }))
            }
        };
        self.exchange(&operation, limit, request, read).await
    }

    async fn pack(&self, name: &str, path: &str) -> Result<Body, Error> {
        let (operation, limit) = (format!("copy `{path}`"), self.config.call_timeout);
        let version = self.api(&operation, limit).await?;
        let request = exchange::request(version, Method::GET, &address(name, path), Bytes::new());
        let read = async |response: Response<Body>| self.accepted(&operation, response).await;
        self.exchange(&operation, limit, request, read).await
    }

    async fn unpack(
        self,
        address: String,
        path: String,
        input: DuplexStream,
    ) -> Result<(), String> {
        self.upload((Method::PUT, &address), &format!("copy into `{path}`"), input).await.map(drop)
    }

    /// Sends a tar archive while it is written, and returns the body of the answer.
    pub(super) async fn upload(
        &self,
        (method, address): (Method, &str),
        operation: &str,
        input: DuplexStream,
    ) -> Result<Body, String> {
        let broken =
            |error: &dyn std::error::Error| format!("cannot {operation}: {}", chain(error));
        let version =
            self.api(operation, self.config.call_timeout).await.map_err(|it| it.to_string())?;
        let pieces =
            stream::unfold(ReaderStream::with_capacity(input, PIECE), async |mut input| {
                let stalled = |_| Some(Err(io::Error::other(STALLED)));
                let piece = timeout(STALL, input.next()).await.unwrap_or_else(stalled)?;
                Some((piece.map(Frame::data), input))
            });
        let mut request = Request::builder()
            .method(method)
            .uri(format!("/v{version}{address}"))
            .header(header::HOST, "docker")
            .header(header::CONTENT_TYPE, "application/x-tar")
            .body(StreamBody::new(pieces.boxed()))
            .map_err(|it| broken(&it))?;
        self.config.names.redirect(request.uri_mut());
        let engine = UnixStream::connect(&self.config.socket).await.map_err(|it| broken(&it))?;
        let response = client::start(engine, request).await.map_err(|it| broken(&it))?;
        self.accepted(operation, response).await.map_err(|it| it.to_string())
    }
}

fn address(name: &str, path: &str) -> String {
    format!("/containers/{name}/archive?path={}", encoded(path))
}

/// The engine gives a wrong path all sorts of statuses, and none of them means that the agent is at fault.
fn for_client(error: Error) -> Error {
    if error.is_engine_response() { Error::Exec { message: error.to_string() } } else { error }
}

async fn pass_on(archive: Body, output: Sender<Output>) -> Result<(), String> {
    let mut pieces = archive.into_data_stream().ready_chunks(8);
    while let Some(arrived) = pieces.next().await {
        let arrived: Result<Vec<_>, _> = arrived.into_iter().collect();
        let arrived = arrived.map_err(|it| format!("the engine has broken off: {}", chain(&it)))?;
        send(&output, arrived.concat().into()).await?;
    }
    Ok(())
}

async fn send(output: &Sender<Output>, bytes: Bytes) -> Result<(), String> {
    if bytes.is_empty() {
        return Ok(());
    }
    output.send_timeout(Output::Stdout(bytes), STALL).await.map_err(|_| STALLED.to_owned())
}
