//! Opens connections from inside a task's network, for checks and for sessions that forward a port.

use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::os::fd::AsFd as _;
use std::path::{Path, PathBuf};
use std::time::Duration;

use futures_util::{FutureExt as _, StreamExt as _, stream};
use rustix::thread::{LinkNameSpaceType, move_into_link_name_space};
use tokio::net::TcpStream;
use tokio::sync::{mpsc, oneshot};
use tokio::time::timeout;
use tokio_util::io::ReaderStream;
use tokio_util::sync::CancellationToken;
use tracing::debug;

use crate::session::Stop;
use crate::{Error, Output, Session, Signal, WaitStatus};

const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);
/// The most bytes in one piece of output.
const PIECE: usize = 256 << 10;

/// The network of a task.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct TaskNetwork {
    /// The task's own network namespace; `None` if it uses the host's network.
    pub namespace: Option<PathBuf>,
    /// Addresses at which the host can reach the task.
    pub addresses: Vec<String>,
}

impl TaskNetwork {
    /// Connects to `address` as the task itself would. An agent that may not enter its namespace connects to that port at the
    /// task's own address instead.
    ///
    /// # Errors
    /// If there is no connection.
    pub async fn connect(&self, address: SocketAddr, limit: Duration) -> io::Result<TcpStream> {
        let Some(namespace) = self.namespace.clone() else {
            return TcpStream::connect(address).await;
        };
        let (sender, connected) = oneshot::channel();
        std::thread::Builder::new().name("enter-network".to_owned()).spawn(move || {
            // The receiver is gone if its caller has timed out.
            let _ = sender.send(connect_within(&namespace, address, limit));
        })?;
        match connected.await.map_err(io::Error::other)? {
            Err(ConnectError::Namespace(error)) => {
                debug!(
                    "could not enter the network namespace of a task; connecting to its address instead: {error}"
                );
                let own = self.own().find(|it| it.is_ipv6() == address.is_ipv6()).ok_or(error)?;
                TcpStream::connect((own, address.port())).await
            }
            Err(ConnectError::Connect(error)) => Err(error),
            Ok(stream) => {
                stream.set_nonblocking(true)?;
                TcpStream::from_std(stream)
            }
        }
    }

    fn own(&self) -> impl Iterator<Item = IpAddr> {
        self.addresses.iter().filter_map(|it| it.parse().ok())
    }

    /// A session whose streams are a connection to `port`, at whichever address the program listens.
    pub(crate) async fn open(&self, port: u16) -> Result<Session, Error> {
        let loopback = [Ipv4Addr::LOCALHOST.into(), Ipv6Addr::LOCALHOST.into()];
        let mut first = None;
        for ip in Vec::from_iter(loopback.into_iter().chain(self.own())) {
            let attempt =
                timeout(CONNECT_TIMEOUT, self.connect((ip, port).into(), CONNECT_TIMEOUT));
            match attempt.await.unwrap_or_else(|elapsed| Err(elapsed.into())) {
                Ok(connection) => return Ok(session_of(connection)),
                Err(error) => _ = first.get_or_insert(error),
            }
        }
        let reason = first.map(|it| it.to_string()).unwrap_or_default();
        Err(Error::Exec {
            message: format!(
                "no connection to port {port} of the task: {reason}; see on which port its program listens"
            ),
        })
    }
}

fn session_of(connection: TcpStream) -> Session {
    // A failure only costs time.
    let _ = connection.set_nodelay(true);
    let ((from_task, to_task), (sender, mut receiver)) =
        (connection.into_split(), mpsc::channel(2));
    let pass_on = async move {
        let mut pieces = ReaderStream::with_capacity(from_task, PIECE);
        while let Some(piece) = pieces.next().await {
            sender.send(Output::Stdout(piece.ok()?)).await.ok()?;
        }
        Some(())
    };
    let stop = CancellationToken::new();
    let control = Box::new(Stop(stop.clone()));
    let end = stop.run_until_cancelled_owned(pass_on).map(|outcome| {
        Ok(outcome.map_or(WaitStatus::Signaled(Signal::KILL.as_raw()), |it| {
            WaitStatus::Exited(it.is_none().into())
        }))
    });
    let output = stream::poll_fn(move |context| receiver.poll_recv(context)).boxed();
    Session { input: Box::new(to_task), output, control, end: end.boxed() }
}

/// Why a connection could not be opened.
enum ConnectError {
    /// The namespace could not be entered.
    Namespace(io::Error),
    /// The namespace was entered, but connecting failed.
    Connect(io::Error),
}

/// Permanently moves this thread into the network namespace, then connects to `address` from inside that namespace.
fn connect_within(
    namespace: &Path,
    address: SocketAddr,
    limit: Duration,
) -> Result<std::net::TcpStream, ConnectError> {
    let namespace = std::fs::File::open(namespace).map_err(ConnectError::Namespace)?;
    move_into_link_name_space(namespace.as_fd(), Some(LinkNameSpaceType::Network))
        .map_err(|error| ConnectError::Namespace(error.into()))?;
    std::net::TcpStream::connect_timeout(&address, limit).map_err(ConnectError::Connect)
}
