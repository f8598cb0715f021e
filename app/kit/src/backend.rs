//! How a page gets its data during server-side rendering. The browser uses only the error type of this module.
//!
//! The server puts a [`Backend`] into the Leptos context. Requests and answers pass through it as Rust values, without
//! being serialised. Their types are erased, because a trait object cannot have a generic method.

use std::any::Any;

pub use console_data::ConsoleError;
use futures_util::future::BoxFuture;

use crate::api::Pending;

/// A future that resolves to a backend's response.
pub type BackendFuture<'a, T> = BoxFuture<'a, Result<T, ConsoleError>>;

/// A [`console_data::Read`], or its answer.
pub type AnyValue = Box<dyn Any + Send>;

/// Answers the reads of one page, with the rights of the user who has requested it.
pub trait Backend: Send + Sync {
    /// Returns `None` if this console does not answer requests of this type.
    fn answer(&self, query: AnyValue) -> Option<Pending<AnyValue>>;
}

/// Restores the type of what [`Backend::answer`] has returned.
pub async fn typed<T: 'static>(answer: Option<Pending<AnyValue>>) -> Result<T, ConsoleError> {
    let answer = answer.ok_or_else(no_such_page)?.await?;
    answer.downcast().map(|answer| *answer).map_err(|_| no_such_page())
}

fn no_such_page() -> ConsoleError {
    ConsoleError::Unavailable { reason: "this console has no such page".to_owned() }
}
