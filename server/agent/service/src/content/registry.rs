//! Serves the store's images to the engine, as a registry on loopback, which most engines use without TLS.
//!
//! Tasks on the host's network reach loopback too, so it demands a password, which only this process and its engine see.
//!
//! Source: opencontainers/distribution-spec: spec.md, "Pull".

use std::io::{self, SeekFrom};
use std::net::Ipv4Addr;
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, Weak};
use std::time::Duration;

use axum::body::Body;
use axum::response::{IntoResponse as _, Response};
use base64::prelude::{BASE64_STANDARD, Engine as _};
use content_store::manifest::MEDIA_TYPE;
use host::durable;
use host::tasks::{self, Tasks};
use http::header::{
    AUTHORIZATION, CONTENT_LENGTH, CONTENT_RANGE, CONTENT_TYPE, RANGE, WWW_AUTHENTICATE,
};
use http::request::Parts;
use http::{Request, StatusCode};
use hyper::body::Incoming;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper_util::rt::{TokioIo, TokioTimer};
use model::content::{Digest, IMAGE_HOST};
use serde_json::json;
use subtle::ConstantTimeEq as _;
use tokio::io::AsyncSeekExt as _;
use tokio::net::TcpListener;
use tokio_util::io::ReaderStream;
use tokio_util::task::AbortOnDropHandle;

use super::Content;

/// The file with the port. It is part of the engine's names for images, so a new one would have them all pulled again.
const PORT: &str = "registry-port";
const PIECE: usize = 256 << 10;
/// After a failure to accept, such as for want of file descriptors.
const PAUSE: Duration = Duration::from_millis(100);

pub(super) struct Registry {
    address: String,
    /// As in the header of basic authentication.
    login: String,
    /// Whether the engine has refused to speak to it without TLS.
    pub(super) is_distrusted: AtomicBool,
    _server: AbortOnDropHandle<!>,
}

impl Registry {
    pub(super) async fn open(content: &Arc<Content>) -> io::Result<Self> {
        let known = tokio::fs::read_to_string(content.folder.join(PORT)).await.unwrap_or_default();
        let listener =
            match TcpListener::bind((Ipv4Addr::LOCALHOST, known.parse().unwrap_or(0))).await {
                Ok(listener) => listener,
                Err(_) => TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await?,
            };
        let address = listener.local_addr()?;
        let note = move |it: &Content| {
            super::folders::make_closed(&it.folder)?;
            durable::replace(
                &it.folder.join(PORT),
                address.port().to_string().as_bytes(),
                durable::PRIVATE,
            )
        };
        let _only_an_economy = content.blocking(note).await;
        let login = BASE64_STANDARD.encode(format!("ekiden:{:032x}", rand::random::<u128>()));
        let server =
            tasks::owned(serve(listener, format!("Basic {login}").into(), Arc::downgrade(content)));
        Ok(Self {
            address: address.to_string(),
            login,
            is_distrusted: AtomicBool::default(),
            _server: server,
        })
    }

    /// What the engine calls an image. Definitions may not name such a repository themselves.
    pub(super) fn name_of(&self, name: &str, root: Digest) -> String {
        let plain = name.chars().filter(char::is_ascii_alphanumeric).take(64);
        format!("{}/{IMAGE_HOST}/{}@{root}", self.address, String::from_iter(plain))
    }

    /// The text of a Docker `config.json`.
    pub(super) fn credentials(&self) -> String {
        json!({"auths": {(&self.address): {"auth": self.login}}}).to_string()
    }
}

async fn serve(listener: TcpListener, login: Arc<str>, content: Weak<Content>) -> ! {
    let connections = Tasks::default();
    loop {
        let Ok((stream, _)) = listener.accept().await else {
            tokio::time::sleep(PAUSE).await;
            continue;
        };
        let (login, content, _) = (Arc::clone(&login), content.clone(), stream.set_nodelay(true));
        let service = service_fn(move |request: Request<Incoming>| {
            let (head, login, content) =
                (request.into_parts().0, Arc::clone(&login), content.upgrade());
            async move { answer(&head, &login, &*content.ok_or(io::ErrorKind::BrokenPipe)?).await }
        });
        let mut server = http1::Builder::new();
        drop(connections.spawn(
            server.timer(TokioTimer::new()).serve_connection(TokioIo::new(stream), service),
        ));
    }
}

async fn answer(head: &Parts, login: &str, content: &Content) -> io::Result<Response> {
    let given = head.headers.get(AUTHORIZATION).map(|it| it.as_bytes()).unwrap_or_default();
    if !bool::from(given.ct_eq(login.as_bytes())) {
        // The engine sends its password only after this challenge.
        let challenge = [(WWW_AUTHENTICATE, r#"Basic realm="ekiden""#)];
        return Ok((challenge, refusal(StatusCode::UNAUTHORIZED, "UNAUTHORIZED")).into_response());
    } else if !head.method.is_safe() {
        return Ok(refusal(StatusCode::METHOD_NOT_ALLOWED, "UNSUPPORTED"));
    } else if head.uri.path() == "/v2/" {
        return Ok("{}".into_response());
    }
    let mut parts = head.uri.path().rsplit('/');
    let (digest, kind) = (parts.next().and_then(|it| it.parse::<Digest>().ok()), parts.next());
    let (kind, unknown) = match kind {
        Some("manifests") => (MEDIA_TYPE, "MANIFEST_UNKNOWN"),
        Some("blobs") => ("application/octet-stream", "BLOB_UNKNOWN"),
        _ => return Ok(refusal(StatusCode::NOT_FOUND, "UNSUPPORTED")),
    };
    let Some(digest) = digest else { return Ok(refusal(StatusCode::NOT_FOUND, unknown)) };
    let Ok(mut file) = tokio::fs::File::open(content.store.blob(digest)).await else {
        return Ok(refusal(StatusCode::NOT_FOUND, unknown));
    };
    let size = file.metadata().await?.len();
    let mut response = Response::builder()
        .header(CONTENT_TYPE, kind)
        .header("docker-content-digest", digest.to_string());
    // An engine asks only for the rest of a download that has broken off.
    let range =
        head.headers.get(RANGE).and_then(|it| it.to_str().ok()?.strip_circumfix("bytes=", '-'));
    let start = range.and_then(|it| it.parse().ok()).filter(|it| *it < size);
    if let Some(start) = start {
        file.seek(SeekFrom::Start(start)).await?;
        response = response
            .status(StatusCode::PARTIAL_CONTENT)
            .header(CONTENT_RANGE, format!("bytes {start}-{}/{size}", size - 1));
    }
    let body = Body::from_stream(ReaderStream::with_capacity(file, PIECE));
    response.header(CONTENT_LENGTH, size - start.unwrap_or(0)).body(body).map_err(io::Error::other)
}

fn refusal(status: StatusCode, code: &str) -> Response {
    let message = "the agent's store does not give this";
    (status, axum::Json(json!({"errors": [{"code": code, "message": message}]}))).into_response()
}
