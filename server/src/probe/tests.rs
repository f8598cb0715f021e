pub(crate) mod tls;

use std::net::{Ipv4Addr, SocketAddr};
use std::sync::Arc;
use std::sync::atomic::{AtomicU16, Ordering};

use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpSocket};

use super::*;

/// A loopback server that answers every request with a configurable status.
#[derive(Debug)]
pub(crate) struct Served {
    pub(crate) port: u16,
    status: Arc<AtomicU16>,
}

impl Served {
    /// Starts the server.
    pub(crate) async fn start(status: u16) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let port = listener.local_addr().unwrap().port();
        let status = Arc::new(AtomicU16::new(status));
        let shared_status = Arc::clone(&status);
        tokio::spawn(async move {
            while let Ok((mut stream, _)) = listener.accept().await {
                let status = shared_status.load(Ordering::SeqCst);
                tokio::spawn(async move {
                    let mut request = [0; 1_024];
                    let read = stream.read(&mut request).await.unwrap();
                    let request = String::from_utf8_lossy(&request[..read]).into_owned();
                    let path = request.split(' ').nth(1).unwrap_or_default().to_owned();
                    let response = format!(
                        "HTTP/1.1 {status} X\r\nContent-Type: text/plain; charset=utf-8\r\nLocation: /there\r\nContent-Length: {}\r\n\r\n{path}",
                        path.len()
                    );
                    stream.write_all(response.as_bytes()).await.unwrap();
                });
            }
        });
        Self { port, status }
    }

    /// Sets the status code of subsequent responses.
    pub(crate) fn set(&self, status: u16) {
        self.status.store(status, Ordering::SeqCst);
    }
}

/// A port that refuses connections until this value is dropped. The port stays bound, so nothing else can listen on it.
#[derive(Debug)]
pub(crate) struct Closed {
    pub(crate) port: u16,
    _socket: TcpSocket,
}

impl Closed {
    /// Takes any free port on loopback.
    pub(crate) fn on_loopback() -> Self {
        Self::at((Ipv4Addr::LOCALHOST, 0).into()).unwrap()
    }

    /// Binds `address`; fails if it is in use.
    pub(crate) fn at(address: SocketAddr) -> std::io::Result<Self> {
        let socket = if address.is_ipv6() { TcpSocket::new_v6()? } else { TcpSocket::new_v4()? };
        socket.bind(address)?;
        Ok(Self { port: socket.local_addr()?.port(), _socket: socket })
    }
}

async fn send(port: u16, path: &str, body_limit: usize) -> Result<HttpResponse, Error> {
    let stream = TcpStream::connect(("127.0.0.1", port)).await.unwrap();
    HttpRequest { is_tls: false, host: "127.0.0.1", port, path, body_limit }.send(stream).await
}

#[tokio::test]
async fn a_response_is_read_with_its_status_and_its_body_up_to_the_limit() {
    let server = Served::start(503).await;
    let response = send(server.port, "/ready?full", 6).await.unwrap();
    assert_eq!((response.status, response.reason.as_str()), (503, "Service Unavailable"));
    assert_eq!((response.content_type.as_str(), response.body.as_str()), ("text/plain", "/ready"));
    server.set(302);
    let response = send(server.port, "/", 0).await.unwrap();
    assert_eq!((response.status, response.body.as_str()), (302, ""));
    assert_eq!(response.location.as_deref(), Some("/there"));
}

/// Starts a server that sends these pieces in separate writes, and returns its port.
pub(crate) async fn serve_in_pieces(pieces: &'static [&'static str]) -> u16 {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let port = listener.local_addr().unwrap().port();
    tokio::spawn(async move {
        while let Ok((mut stream, _)) = listener.accept().await {
            stream.set_nodelay(true).unwrap();
            let _ = stream.read(&mut [0; 1_024]).await.unwrap();
            for piece in pieces {
                stream.write_all(piece.as_bytes()).await.unwrap();
                tokio::task::yield_now().await;
            }
        }
    });
    port
}

/// Informational (1xx) responses before the final one.
pub(crate) const INFORMATIONAL: [&str; 3] = [
    "HTTP/1.1 100 Continue\r\n\r\n",
    "HTTP/1.1 103 Early Hints\r\nLink: </style.css>; rel=preload\r\n\r\n",
    "HTTP/1.1 200 OK\r\nContent-Type: text/plain\r\nContent-Length: 4\r\n\r\nwell",
];

#[tokio::test]
async fn informational_responses_are_skipped_and_a_final_response_is_required() {
    let port = serve_in_pieces(&INFORMATIONAL).await;
    let response = send(port, "/", 10).await.unwrap();
    assert_eq!((response.status, response.body.as_str()), (200, "well"));
    // The server closes the connection after sending only 1xx responses.
    for pieces in [&INFORMATIONAL[..1], &INFORMATIONAL[..2]] {
        let pieces: &'static [&'static str] = pieces.to_vec().leak();
        let port = serve_in_pieces(pieces).await;
        assert!(matches!(send(port, "/", 10).await, Err(Error::Http(_))), "{pieces:?}");
    }
}

#[tokio::test]
async fn a_connection_closed_without_a_response_is_an_error() {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let port = listener.local_addr().unwrap().port();
    let silent = tokio::spawn(async move { drop(listener.accept().await) });
    assert!(matches!(send(port, "/", 0).await, Err(Error::Http(_))));
    silent.await.unwrap();
}

#[tokio::test]
async fn an_https_probe_of_a_server_without_tls_fails() {
    let server = Served::start(200).await;
    let stream = TcpStream::connect(("127.0.0.1", server.port)).await.unwrap();
    let request = HttpRequest {
        is_tls: true,
        host: "127.0.0.1",
        port: server.port,
        path: "/",
        body_limit: 0,
    };
    assert!(matches!(request.send(stream).await, Err(Error::Tls(_))));
}
