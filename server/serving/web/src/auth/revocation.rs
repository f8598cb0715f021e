//! The moment at which a caller's access ends, for requests that outlast the check of their credentials.

use futures_util::FutureExt as _;
use futures_util::future::{BoxFuture, Shared, pending};
use http::Extensions;

/// Request extension. The gate ends a streamed response by itself, but only once its client reads. A handler that must
/// stop sooner waits for this.
#[derive(Debug, Clone)]
pub struct Revocation(Shared<BoxFuture<'static, ()>>);

/// Response extension: the handler watches the [`Revocation`] itself. The gate would end the stream as if it were complete.
#[derive(Debug, Clone, Copy)]
pub struct HeedsRevocation;

/// One that never happens.
impl Default for Revocation {
    fn default() -> Self {
        Self::new(pending().boxed())
    }
}

impl Revocation {
    pub fn new(happens: BoxFuture<'static, ()>) -> Self {
        Self(happens.shared())
    }

    /// The revocation of a request's credentials. It never happens on a port without a gate.
    pub fn of(extensions: &Extensions) -> Self {
        extensions.get::<Self>().cloned().unwrap_or_default()
    }

    /// Waits until the credentials are no longer valid, or their user has another role.
    pub async fn happened(self) {
        self.0.await;
    }
}
