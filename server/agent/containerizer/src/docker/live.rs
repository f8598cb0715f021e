//! The live output of a container, which is available with any log driver.
//!
//! The engine blocks a container once about a megabyte of its output is unread. An attached client must therefore keep
//! reading or disconnect.

use std::sync::{MutexGuard, PoisonError};

use bytes::{Bytes, BytesMut};
use futures_util::Stream;
use futures_util::stream::unfold;
use http::{Method, Request, Response, StatusCode, header};
use http_body_util::BodyExt;
use hyper::upgrade::Upgraded;
use hyper_util::rt::TokioIo;
use net::client;
use tokio::io::AsyncReadExt;

use super::{Docker, chain, unknown_container};
use crate::Error;

/// How many bytes are read at once.
const CHUNK_SIZE: usize = 64 << 10;

/// A stream of the container's output, starting when the agent attached. Dropping the stream disconnects from the
/// engine.
#[derive(Debug)]
pub(super) struct Live {
    stream: TokioIo<Upgraded>,
    pub(super) has_terminal: bool,
}

impl Live {
    /// The output as it arrives; it ends when the connection breaks.
    pub(super) fn pieces(self) -> impl Stream<Item = Bytes> + Send {
        unfold(self.stream, async |mut stream| {
            let mut piece = BytesMut::with_capacity(CHUNK_SIZE);
            match stream.read_buf(&mut piece).await {
                Ok(1..) => Some((piece.freeze(), stream)),
                Ok(0) | Err(_) => None,
            }
        })
    }
}

impl Docker {
    /// Attaches to the output of a container, which may not have started yet.
    pub(super) async fn attach(&self, name: &str, has_terminal: bool) -> Result<Live, Error> {
        let operation = format!("attach to container `{name}`");
        let limit = self.config.call_timeout;
        let version = self.api(&operation, limit).await?;
        let path = format!("/v{version}/containers/{name}/attach?stream=1&stdout=1&stderr=1");
        let request = Request::builder()
            .method(Method::POST)
            .uri(path)
            .header(header::CONNECTION, "Upgrade")
            .header(header::UPGRADE, "tcp")
            .body(Bytes::new());
        let read = async |response: Response<client::Body>| {
            let status = response.status();
            let broken = |error: hyper::Error| self.unreachable(&operation, chain(&error));
            if status == StatusCode::SWITCHING_PROTOCOLS {
                return client::upgrade(response).await.map_err(broken);
            }
            let body = response.into_body().collect().await.map_err(broken)?.to_bytes();
            Err(unknown_container(name)(self.refused(&operation, status, &body)))
        };
        let attached = self.exchange(&operation, limit, request, read).await?;
        Ok(Live { stream: TokioIo::new(attached), has_terminal })
    }

    /// Keeps a container's output stream until copying of the output begins. The agent attached to this stream before
    /// it started the container.
    pub(super) fn keep_live(&self, name: &str, live: Live) {
        self.live_streams().insert(name.to_owned(), live);
    }

    /// Takes the output stream stored by `keep_live`; `None` if there is none or it was already taken.
    pub(super) fn take_live(&self, name: &str) -> Option<Live> {
        self.live_streams().remove(name)
    }

    fn live_streams(&self) -> MutexGuard<'_, std::collections::BTreeMap<String, Live>> {
        self.live.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
