//! A one-off container: a session has the streams of its own program, as with `docker run`.
//!
//! The start waits at a gate until a session has attached, so that no byte is lost and the input's end is seen.
//!
//! **Invariant:** such a container never runs without its session, except between a crash of the agent and its return.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use agent_core::session::WindowSize;
use bollard::query_parameters::StartContainerOptions;
use bytes::Bytes;
use executor::Identity;
use futures_util::future::BoxFuture;
use futures_util::{FutureExt as _, StreamExt as _, stream};
use http::{Method, Response};
use http_body_util::BodyExt as _;
use net::client::Body;
use tokio::runtime::Handle;
use tokio::sync::{Notify, mpsc, oneshot};
use tokio::time::timeout;

use super::exchange::{self, encoded};
use super::frames::Frames;
use super::session::{DETACH_KEYS, Waiting, pass_on};
use super::{Docker, chain, unknown_container};
use crate::{Error, Session, SessionControl, Signal, WaitStatus};

/// Begins the name of a note that is about a container.
pub(super) const NOTE: &str = "container-";
/// How long a created container waits for its client. That is longer than a failover of the masters takes.
const CLIENT_WAIT: Duration = Duration::from_secs(30);

/// Tells a session whether the engine has started its container.
type Started = oneshot::Sender<Result<(), String>>;

/// The one-off containers that wait for their clients; cheap to clone.
#[derive(Debug, Clone, Default)]
pub struct Gates {
    waiting: Arc<Mutex<BTreeMap<String, oneshot::Sender<Started>>>>,
    arrivals: Arc<Notify>,
}

impl Gates {
    /// Waits until a session has attached; `None` if none has come, or it has left again.
    async fn wait(&self, name: &str) -> Option<Started> {
        let (gate, opened) = oneshot::channel();
        self.waiting().insert(name.to_owned(), gate);
        self.arrivals.notify_waiters();
        let session = timeout(CLIENT_WAIT, opened).await;
        self.waiting().remove(name);
        session.ok()?.ok()
    }

    /// Waits until the container is at its gate. Only one caller gets it.
    async fn take(&self, name: &str) -> oneshot::Sender<Started> {
        loop {
            let arrival = self.arrivals.notified();
            let gate = self.waiting().remove(name);
            match gate {
                Some(gate) => return gate,
                None => arrival.await,
            }
        }
    }

    fn waiting(&self) -> MutexGuard<'_, BTreeMap<String, oneshot::Sender<Started>>> {
        self.waiting.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Docker {
    /// Those of this client, for another one.
    #[must_use]
    pub fn gates(&self) -> Gates {
        self.config.gates.clone()
    }

    pub(super) async fn start_one_off(&self, name: &str) -> Result<(), Error> {
        let left = || Error::Refused {
            operation: format!("start container `{name}`"),
            status: 409,
            message: "no client is attached to this one-off container".to_owned(),
        };
        let session = self.config.gates.wait(name).await.ok_or_else(left)?;
        let (operation, limit) = (format!("start container `{name}`"), self.config.call_timeout);
        let start = async |client: bollard::Docker| {
            client.start_container(name, None::<StartContainerOptions>).await
        };
        let started = self.call(&operation, limit, start).await.map_err(unknown_container(name));
        // A launch that fails has its container removed.
        let told = session.send(started.as_ref().map(|_| ()).map_err(ToString::to_string));
        started.and(told.map_err(|_| left()))
    }

    pub(super) async fn attach_to_one_off(
        &self,
        name: &str,
        size: Option<WindowSize>,
    ) -> Result<Session, Error> {
        let refused = |message: &str| Error::Exec { message: message.to_owned() };
        let gate = timeout(self.config.call_timeout, self.config.gates.take(name)).await;
        let gate =
            gate.map_err(|_| refused("this task is no one-off container that waits for a client"))?;
        let frames = Frames::new(self.inspect_created(name).await?.has_terminal);
        let (operation, keys) = (format!("attach to container `{name}`"), encoded(DETACH_KEYS));
        let path = format!(
            "/containers/{name}/attach?stream=1&stdin=1&stdout=1&stderr=1&detachKeys={keys}"
        );
        let (reader, input) =
            tokio::io::split(self.take_over(&operation, &path, Bytes::new()).await?);
        let exit = self.next_exit(name).await?;
        let container = Container { docker: self.clone(), name: name.to_owned() };
        let mut guard = Guard::noted(container.clone()).await;
        let (started, outcome) = oneshot::channel();
        // If the gate has closed meanwhile, `started` goes with it.
        drop(gate.send(started));
        let outcome =
            outcome.await.map_err(|_| refused("the container has stopped waiting; try again"))?;
        outcome.map_err(|message| refused(&message))?;
        if let Some(size) = size.filter(|it| *it != WindowSize::default()) {
            container.resize(size).await?;
        }
        let process = self.pid(name).await.ok().and_then(|it| Identity::of(it).ok());
        let (sender, mut receiver) = mpsc::unbounded_channel::<Waiting>();
        let output = stream::poll_fn(move |context| receiver.poll_recv(context));
        let end = async move {
            let is_alive = || process.as_ref().is_some_and(Identity::is_alive);
            pass_on(is_alive, reader, frames, sender).await;
            let status = guard.container.exit_status(exit).await?;
            guard.disarm();
            Ok(status)
        };
        let output = output.map(|(piece, _room)| piece).boxed();
        Ok(Session {
            input: Box::new(input),
            output,
            control: Box::new(container),
            end: end.boxed(),
        })
    }

    /// An answer that ends with the exit status. It is asked for in advance, since an ended container is removed at once.
    async fn next_exit(&self, name: &str) -> Result<Body, Error> {
        let (operation, limit) = (format!("wait for container `{name}`"), self.config.call_timeout);
        let version = self.api(&operation, limit).await?;
        let path = format!("/containers/{name}/wait?condition=next-exit");
        let request = exchange::request(version, Method::POST, &path, Bytes::new());
        let read = async |response: Response<Body>| self.accepted(&operation, response).await;
        self.exchange(&operation, limit, request, read).await
    }

    /// Tries until the engine answers.
    pub(super) async fn kill_one_off(&self, name: &str) {
        while self.kill(name).await.is_err_and(|it| it.is_retryable()) {
            tokio::time::sleep(self.config.retry_pause).await;
        }
    }
}

#[derive(Clone)]
struct Container {
    docker: Docker,
    name: String,
}

impl Container {
    async fn exit_status(&self, answer: Body) -> Result<WaitStatus, Error> {
        let operation = format!("wait for container `{}`", self.name);
        let answer = answer.collect().await;
        let answer =
            answer.map_err(|it| self.docker.unreachable(&operation, chain(&it)))?.to_bytes();
        let json: serde_json::Value = serde_json::from_slice(&answer).unwrap_or_default();
        let code = json["StatusCode"].as_i64().and_then(|it| i32::try_from(it).ok());
        code.map(WaitStatus::Exited).ok_or_else(|| Error::Malformed {
            operation,
            message: exchange::error_message(&answer),
        })
    }

    /// The engine refuses if the container has just ended, which is no failure.
    async fn post(&self, operation: &str, rest: String) -> Result<(), Error> {
        let path = format!("/containers/{}/{rest}", self.name);
        self.docker.send_versioned(operation, Method::POST, &path, Bytes::new()).await.map(drop)
    }
}

impl SessionControl for Container {
    fn resize(&self, WindowSize { rows, columns }: WindowSize) -> BoxFuture<'_, Result<(), Error>> {
        self.post("resize the terminal of a container", format!("resize?h={rows}&w={columns}"))
            .boxed()
    }

    fn signal(&self, signal: Signal) -> BoxFuture<'_, Result<(), Error>> {
        self.post("send a signal to a container", format!("kill?signal={}", signal.as_raw()))
            .boxed()
    }
}

/// Kills the container when it is dropped. Its note lets the next process do so, if this one crashes.
struct Guard {
    container: Container,
    note: String,
    has_ended: bool,
}

impl Guard {
    async fn noted(container: Container) -> Self {
        let guard = Self { note: format!("{NOTE}{}", container.name), container, has_ended: false };
        guard.container.docker.write_note(&guard.note).await;
        guard
    }

    fn disarm(&mut self) {
        self.has_ended = true;
    }
}

impl Drop for Guard {
    fn drop(&mut self) {
        let (Container { docker, name }, note) = (self.container.clone(), self.note.clone());
        if self.has_ended {
            docker.remove_note(&note);
        } else if let Ok(runtime) = Handle::try_current() {
            drop(runtime.spawn(async move {
                docker.kill_one_off(&name).await;
                docker.remove_note(&note);
            }));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_gate_opens_for_one_session_whichever_comes_first_and_gives_up_without_one() {
        let gates = Gates::default();
        let attach = async || gates.take("a").await.send(oneshot::channel().0).is_ok();
        assert!(matches!(tokio::join!(gates.wait("a"), attach()), (Some(_), true)));
        assert!(matches!(tokio::join!(attach(), gates.wait("a")), (true, Some(_))));
        assert!(timeout(CLIENT_WAIT, attach()).await.is_err());
        assert!(gates.wait("a").await.is_none() && gates.waiting().is_empty());
    }
}
