//! Opens connections for hyper's pooled client. The process's settings, not the URL scheme, decide whether TLS is used.

use std::io;
use std::task::{Context, Poll};
use std::time::Duration;

use futures_util::future::BoxFuture;
use http::Uri;
use hyper_util::client::legacy::connect::{Connected, Connection};
use hyper_util::rt::TokioIo;

use super::{Role, Stream};

/// Connects only to servers whose certificate grants at least `role`.
#[derive(Debug, Clone, Copy)]
pub struct Connector {
    pub role: Role,
    pub timeout: Duration,
}

impl tower::Service<Uri> for Connector {
    type Response = TokioIo<Stream>;
    type Error = io::Error;
    type Future = BoxFuture<'static, io::Result<TokioIo<Stream>>>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, uri: Uri) -> Self::Future {
        let Self { role, timeout } = *self;
        let address = uri.authority().map(ToString::to_string).unwrap_or_default();
        Box::pin(async move {
            let connecting = super::connect_with(super::cluster(), &address, role);
            tokio::time::timeout(timeout, connecting).await?.map(TokioIo::new)
        })
    }
}

impl Connection for Stream {
    fn connected(&self) -> Connected {
        Connected::new()
    }
}
