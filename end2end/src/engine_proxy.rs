//! A proxy between agents and the Docker Engine that can simulate faults.
//!
//! It forwards bytes from its own Unix socket to the engine's. It can simulate four faults:
//! * Stop forwarding (`stall`).
//! * Break all connections and refuse new ones (`cut`).
//! * Fail every pull, as an engine does that wants TLS from a registry on loopback (`insist_on_tls`).
//! * Hold back a single call, so that a test can kill the agent at exactly that moment. The call is held either before
//!   the engine receives it or after the engine has answered.

use std::{
    path::{Path, PathBuf},
    sync::{Arc, Mutex, PoisonError},
    time::Duration,
};

use anyhow::{Context, Result, ensure};
use tempfile::TempDir;
use tokio::{
    io::{AsyncRead, AsyncReadExt, AsyncWriteExt},
    net::{
        UnixListener, UnixStream,
        unix::{OwnedReadHalf, OwnedWriteHalf},
    },
    sync::{oneshot, watch},
    task::JoinHandle,
};

/// Socket of the machine's Docker Engine.
const ENGINE: &str = "/var/run/docker.sock";

/// How long to wait for the agent to make the API call that a test wants to intercept.
const TIMEOUT: Duration = Duration::from_secs(60);

/// How the proxy treats traffic.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Mode {
    Open,
    Stalled,
    Cut,
    /// Open, but for pulls.
    WantsTls,
}

/// The point at which the proxy pauses an intercepted API call.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum HoldPoint {
    /// The engine has not received the call yet.
    BeforeEngine,
    /// The engine has carried out the call, but the agent has not received the response.
    AfterEngine,
}

#[derive(Debug)]
struct Rule {
    /// Start of the request line, such as `POST `.
    method: String,
    /// A part of the request's path.
    path: String,
    point: HoldPoint,
    reached: oneshot::Sender<String>,
    hang_up: oneshot::Receiver<()>,
    release: oneshot::Receiver<()>,
}

type Rules = Arc<Mutex<Vec<Rule>>>;

/// The proxy. Dropping it breaks all connections.
#[derive(Debug)]
pub struct EngineProxy {
    socket: PathBuf,
    mode: watch::Sender<Mode>,
    rules: Rules,
    accepting: JoinHandle<()>,
    _folder: TempDir,
}

/// Handle to a Docker API call that the proxy will intercept, or has already intercepted.
#[derive(Debug)]
pub struct Held {
    what: String,
    reached: oneshot::Receiver<String>,
    hang_up: Option<oneshot::Sender<()>>,
    release: oneshot::Sender<()>,
}

impl Held {
    /// Waits until the call has arrived and returns its request line.
    pub async fn reached(&mut self) -> Result<String> {
        let line = tokio::time::timeout(TIMEOUT, &mut self.reached).await;
        line.with_context(|| format!("no {} arrived", self.what))?.context("the proxy has stopped")
    }

    /// Closes the agent's side of the connection before the engine has received the call. The agent sees its call fail,
    /// but the proxy keeps holding the call.
    pub fn hang_up(&mut self) {
        if let Some(hang_up) = self.hang_up.take() {
            // The proxy may have stopped already.
            let _ = hang_up.send(());
        }
    }

    /// Forwards the call, even if the agent that sent it has died. If this value is dropped without being released, the
    /// call is discarded.
    pub fn release(self) {
        // The proxy may have stopped already.
        let _ = self.release.send(());
    }
}

impl EngineProxy {
    /// Starts a proxy on its own socket.
    pub fn start() -> Result<Self> {
        let folder = TempDir::with_prefix("ekiden-engine-")?;
        let socket = folder.path().join("docker.sock");
        let listener = UnixListener::bind(&socket)?;
        let (mode, mode_rx) = watch::channel(Mode::Open);
        let rules = Rules::default();
        let accepting = tokio::spawn(accept(listener, mode_rx, Arc::clone(&rules)));
        Ok(Self { socket, mode, rules, accepting, _folder: folder })
    }

    /// Path of the socket for the agents.
    pub fn socket(&self) -> &Path {
        &self.socket
    }

    /// Stops forwarding. Connections stay open and new ones are accepted.
    pub fn stall(&self) {
        self.mode.send_replace(Mode::Stalled);
    }

    /// Closes all current connections, and closes each new connection as soon as it is opened.
    pub fn cut(&self) {
        self.mode.send_replace(Mode::Cut);
    }

    /// Answers every pull as Docker does from 29.10 on, if `insecure-registries` is set.
    pub fn insist_on_tls(&self) {
        self.mode.send_replace(Mode::WantsTls);
    }

    /// Resumes forwarding.
    pub fn resume(&self) {
        self.mode.send_replace(Mode::Open);
    }

    /// Holds back the next call whose request line starts with `method` and whose path contains `path`.
    pub fn hold(&self, method: &str, path: &str, point: HoldPoint) -> Held {
        let (reached, reached_rx) = oneshot::channel();
        let (release_tx, release) = oneshot::channel();
        let (hang_up_tx, hang_up) = oneshot::channel();
        let (method, path) = (method.to_owned(), path.to_owned());
        let what = format!("`{method} …{path}…`");
        let rule = Rule { method, path, point, reached, hang_up, release };
        self.rules.lock().unwrap_or_else(PoisonError::into_inner).push(rule);
        Held { what, reached: reached_rx, hang_up: Some(hang_up_tx), release: release_tx }
    }
}

impl Drop for EngineProxy {
    fn drop(&mut self) {
        self.mode.send_replace(Mode::Cut);
        self.accepting.abort();
    }
}

async fn accept(listener: UnixListener, mode: watch::Receiver<Mode>, rules: Rules) {
    while let Ok((agent, _)) = listener.accept().await {
        let (mode, rules) = (mode.clone(), Arc::clone(&rules));
        tokio::spawn(async move {
            // Broken connections are expected here.
            let _ = connection(agent, mode, rules).await;
        });
    }
}

async fn connection(
    agent: UnixStream,
    mut mode: watch::Receiver<Mode>,
    rules: Rules,
) -> Result<()> {
    ensure!(*mode.borrow() != Mode::Cut, "the test has cut the connection");
    let (mut from_agent, mut to_agent) = agent.into_split();
    let mut request = tokio::select! {
        request = head(&mut from_agent) => request?,
        _ = mode.wait_for(|mode| *mode == Mode::Cut) => return Ok(()),
    };
    let line = String::from_utf8_lossy(&request).lines().next().unwrap_or_default().to_owned();
    if *mode.borrow() == Mode::WantsTls && line.contains("/images/create") {
        let body = r#"{"message":"http: server gave HTTP response to HTTPS client"}"#;
        let head =
            format!("HTTP/1.1 500 Internal Server Error\r\nContent-Length: {}\r\n\r\n", body.len());
        return Ok(to_agent.write_all((head + body).as_bytes()).await?);
    }
    let rule = take_matching_rule(&rules, &line);
    if let Some(Rule { point: HoldPoint::BeforeEngine, reached, hang_up, release, .. }) = rule {
        let _ = reached.send(line);
        let hung_up = async {
            match hang_up.await {
                Ok(()) => to_agent.shutdown().await,
                Err(_never) => Ok(()),
            }
        };
        let held = hold(&mut from_agent, &mut request, release);
        let (hung_up, held) = tokio::join!(hung_up, held);
        hung_up.map_err(anyhow::Error::from).and(held)?;
        return exchange(request, from_agent, to_agent, mode, None).await;
    }
    let response_rule = rule.map(|rule| (line, rule));
    exchange(request, from_agent, to_agent, mode, response_rule).await
}

/// Keeps reading from the agent until the call is released. The agent may die in the meantime.
async fn hold(
    from_agent: &mut OwnedReadHalf,
    request: &mut Vec<u8>,
    release: oneshot::Receiver<()>,
) -> Result<()> {
    tokio::pin!(release);
    loop {
        tokio::select! {
            released = &mut release => return Ok(released?),
            read = from_agent.read_buf(request) => if read? == 0 {
                return Ok(release.await?);
            },
        }
    }
}

/// Forwards a request, then relays all further traffic in both directions.
async fn exchange(
    request: Vec<u8>,
    from_agent: OwnedReadHalf,
    mut to_agent: OwnedWriteHalf,
    mode: watch::Receiver<Mode>,
    rule: Option<(String, Rule)>,
) -> Result<()> {
    let (mut from_engine, mut to_engine) = UnixStream::connect(ENGINE).await?.into_split();
    wait_until_open(&mode).await?;
    to_engine.write_all(&request).await?;
    let upstream = async {
        let copied = forward(from_agent, &mut to_engine, mode.clone()).await;
        // If the agent disconnects, keep the connection to the engine open, because closing it would make the engine
        // cancel the call.
        match copied {
            Ok(()) => std::future::pending().await,
            Err(error) => Err::<(), _>(error),
        }
    };
    let downstream = async {
        if let Some((line, rule)) = rule {
            let mut first = vec![0; 64 << 10];
            let read = from_engine.read(&mut first).await?;
            let _ = rule.reached.send(line);
            rule.release.await?;
            to_agent.write_all(&first[..read]).await?;
        }
        forward(from_engine, &mut to_agent, mode.clone()).await
    };
    tokio::select! {
        result = upstream => result,
        result = downstream => result,
    }
}

/// Copies bytes until the stream ends. Pauses while the proxy is stalled, and fails if connections are cut.
async fn forward(
    mut from: OwnedReadHalf,
    to: &mut OwnedWriteHalf,
    mut mode: watch::Receiver<Mode>,
) -> Result<()> {
    let mut bytes = vec![0; 64 << 10];
    loop {
        let read = tokio::select! {
            read = from.read(&mut bytes) => read?,
            _ = mode.wait_for(|mode| *mode == Mode::Cut) => anyhow::bail!("the test has cut the connection"),
        };
        wait_until_open(&mode).await?;
        if read == 0 {
            return Ok(());
        }
        to.write_all(&bytes[..read]).await?;
    }
}

/// Waits until the proxy is no longer stalled. Fails if connections are cut.
async fn wait_until_open(mode: &watch::Receiver<Mode>) -> Result<()> {
    let mut mode = mode.clone();
    let mode = *mode.wait_for(|mode| *mode != Mode::Stalled).await?;
    ensure!(mode != Mode::Cut, "the test has cut the connection");
    Ok(())
}

/// Reads until the header section of a request is complete. May read bytes of the body, too.
pub(crate) async fn head(from: &mut (impl AsyncRead + Unpin)) -> Result<Vec<u8>> {
    let mut request = Vec::new();
    while !request.windows(4).any(|end| end == b"\r\n\r\n") {
        ensure!(from.read_buf(&mut request).await? > 0, "the client closed the connection");
    }
    Ok(request)
}

fn take_matching_rule(rules: &Rules, line: &str) -> Option<Rule> {
    let mut rules = rules.lock().unwrap_or_else(PoisonError::into_inner);
    let found = rules
        .iter()
        .position(|rule| line.starts_with(&rule.method) && line.contains(&rule.path))?;
    Some(rules.remove(found))
}
