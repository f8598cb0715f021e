//! What the pages need of sandboxes beyond `observe`'s client.

use axum::response::Response;
use console_data::{FileEntry, Folder, ListQuery, MAX_PAGE_SIZE, STREAMS};
use kit::backend::{BackendFuture, ConsoleError};
use observe::sandboxes::{AgentHttp, DownloadRequest};
use web::files::LinesRequest;

/// Requests for sandboxes that no page makes itself. They are no reads, because `console_data` lacks their types.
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
    let page = client.list(base, path, query).await?;
    let is_all = page.total == page.rows.len() as u64;
    let streams = if is_all {
        streams(&page.rows)
    } else {
        // They may be on another page.
        let query = ListQuery { q: "std".to_owned(), size: MAX_PAGE_SIZE, ..ListQuery::default() };
        streams(&client.list(base, path, &query).await?.rows)
    };
    Ok(Folder { page, streams })
}

/// All that a viewer gets of a sandbox's folder. `list` reads a page of it.
pub(crate) async fn output_folder<F>(
    list: impl FnOnce(ListQuery) -> F,
) -> Result<Folder, ConsoleError>
where
    F: Future<Output = Result<Folder, ConsoleError>>,
{
    let query = ListQuery { q: "std".to_owned(), size: MAX_PAGE_SIZE, ..ListQuery::default() };
    let mut folder = list(query).await?;
    folder.page.rows.retain(|it| !streams(std::slice::from_ref(it)).is_empty());
    let count = folder.page.rows.len() as u64;
    (folder.page.total, folder.page.matching) = (count, count);
    Ok(folder)
}

/// The task's output files among the entries.
pub(crate) fn streams(entries: &[FileEntry]) -> Vec<String> {
    let has = |stream: &&str| entries.iter().any(|it| it.path.rsplit('/').next() == Some(*stream));
    STREAMS.iter().filter(|stream| has(stream)).map(ToString::to_string).collect()
}
