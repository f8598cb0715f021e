//! Limits the memory of large answers that wait for their clients.
//!
//! An answer such as the list of all apps is rendered for one client, and stays in memory until that client has read it.
//! These answers have a budget of their own, so that a crowd of readers cannot cut off an event stream.

use std::sync::LazyLock;

use axum::body::{Body, HttpBody as _};
use axum::response::Response;
use http::header::CONTENT_LENGTH;
use http_body_util::BodyExt as _;

use crate::streams::Budget;

/// Smaller answers fit into the buffer of a socket, or are pieces of a file that is read as it is sent.
const LARGE: usize = 512 << 10;

pub(crate) static BUDGET: LazyLock<Budget> = LazyLock::new(|| Budget::new(512 << 20));

/// Charges a large answer to `budget` until it is sent. Beyond the budget, the oldest answer's connection is closed.
pub(crate) fn charged(mut response: Response, budget: &Budget) -> Response {
    let Some(length) = response.body().size_hint().exact().filter(|length| *length >= LARGE as u64)
    else {
        return response;
    };
    // The consoles' files and the pieces of `/state` are shared by all their readers.
    let kind = net::media::content_type(response.headers()).unwrap_or_default();
    if matches!(kind, "application/wasm" | "text/javascript") || crate::bulk::is_shared(&response) {
        return response;
    }
    let reader = budget.reader();
    reader.guard(&mut response);
    response.headers_mut().insert(CONTENT_LENGTH, length.into());
    let charge =
        move |chunk: bytes::Bytes| if chunk.len() >= LARGE { reader.charged(chunk) } else { chunk };
    response.map(|body| Body::new(body.map_frame(move |frame| frame.map_data(&charge))))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn unread_answers_share_a_budget_and_the_oldest_connections_are_closed() {
        let (budget, mut unsent) = (Budget::new(4 * LARGE), Vec::new());
        for _ in 0..40 {
            let (head, mut body) =
                charged(Response::new(vec![0; LARGE].into()), &budget).into_parts();
            assert_eq!(head.headers[CONTENT_LENGTH], LARGE.to_string());
            unsent.push((
                head.extensions.get::<crate::listen::HangUp>().unwrap().0.clone(),
                body.frame().await,
            ));
        }
        let open: Vec<_> = (0..40).filter(|at| !unsent[*at].0.is_cancelled()).collect();
        assert_eq!(open, [36, 37, 38, 39]);
        drop(unsent);
        assert_eq!(budget.used(), 0);
    }
}
