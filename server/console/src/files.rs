//! What the pages need of sandboxes beyond `observe`'s client.

pub(crate) mod folder;

use axum::response::Response;
use console_data::{Folder, ListQuery};
use kit::backend::{BackendFuture, ConsoleError};
use observe::sandboxes::{AgentHttp, DownloadRequest};
use web::files::LinesRequest;

/// Reads from sandboxes that no page makes itself. Separate from the backend traits, because `kit` lacks their types.
pub trait Download: Send + Sync + 'static {
    /// Returns the file as a response.
    fn download(&self, request: DownloadRequest) -> BackendFuture<'_, Response>;
    /// Returns the output of several sandboxes of an agent, in order of time.
    fn lines(&self, agent: String, request: LinesRequest) -> BackendFuture<'_, logs::Answer>;
}

/// Fetches one page of a folder listing from an agent. `base` is the part of the URL before `/list`.
pub(crate) async fn read_folder(
    client: &AgentHttp,
    base: &str,
    path: &str,
    query: &ListQuery,
) -> Result<Folder, ConsoleError> {
    let page = match client.list(base, path, query).await {
        // Compat: agents of earlier versions can only list whole folders.
        Err(ConsoleError::NotFound { .. }) => {
            return Ok(folder::page(client.browse(base, path).await?, query));
        }
        page => page?,
    };
    let is_all = page.total == page.rows.len() as u64;
    let streams = if is_all {
        folder::streams(&page.rows)
    } else {
        folder::streams(&client.list(base, path, &folder::streams_query()).await?.rows)
    };
    Ok(Folder { page, streams })
}
