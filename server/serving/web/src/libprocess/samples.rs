//! The transport of a driver, for the tests of the adapters.

use std::net::SocketAddr;
use std::time::Duration;

use axum::body::Body;
use axum::extract::{ConnectInfo, Request};
use host::tasks::{self, Tasks};
use prost::Name;
use tokio::io::{AsyncBufReadExt as _, AsyncRead, AsyncReadExt as _, BufReader};
use tokio::net::TcpListener;
use tokio::sync::mpsc;
use tokio_util::task::AbortOnDropHandle;

use super::Message;

/// A process that listens on loopback. Dropping it closes its connections.
#[derive(Debug)]
pub struct Process {
    address: SocketAddr,
    received: mpsc::UnboundedReceiver<Message>,
    connections: Tasks,
    _listener: AbortOnDropHandle<()>,
}

impl Process {
    pub async fn listen() -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("loopback has a free port");
        let address = listener.local_addr().expect("the socket is bound");
        let (inbox, received) = mpsc::unbounded_channel();
        let connections = Tasks::default();
        let owner = connections.clone();
        let listener = tasks::owned(async move {
            while let Ok((socket, _)) = listener.accept().await {
                drop(owner.spawn(receive(socket, inbox.clone())));
            }
        });
        Self { address, received, connections, _listener: listener }
    }

    pub fn pid(&self) -> String {
        format!("driver(1)@{}", self.address)
    }

    /// The request with which this process sends `message` to `receiver`.
    pub fn request(&self, receiver: &str, message: Message) -> Request {
        let request = Request::post(format!("/{receiver}/{}", message.name))
            .header("libprocess-from", self.pid())
            .extension(ConnectInfo(self.address));
        request.body(Body::from(message.body)).expect("the names are valid")
    }

    /// Waits for the next message, which has to be an `M`.
    pub async fn next<M: Name + Default>(&mut self) -> M {
        let next = tokio::time::timeout(Duration::from_secs(60), self.received.recv()).await;
        let message = next.ok().flatten().expect("a message arrives in time");
        assert_eq!(message.name, M::full_name(), "{:?}", message.body);
        message.decode().expect("the message is well formed")
    }

    /// Closes the connections, and goes on listening.
    pub fn hang_up(&self) {
        self.connections.end_all();
    }
}

/// Passes on the messages of one connection.
pub(super) async fn receive(
    stream: impl AsyncRead + Unpin,
    inbox: mpsc::UnboundedSender<Message>,
) -> Option<()> {
    let mut stream = BufReader::new(stream);
    loop {
        let mut head = String::new();
        while !head.ends_with("\r\n\r\n") {
            stream.read_line(&mut head).await.ok().filter(|read| *read > 0)?;
        }
        let name = head.strip_prefix("POST /driver(1)/")?.split_once(' ')?.0.to_owned();
        let mut body = vec![0; head.split_once("Content-Length: ")?.1.trim().parse().ok()?];
        stream.read_exact(&mut body).await.ok()?;
        inbox.send(Message { name, body: body.into() }).ok()?;
    }
}
