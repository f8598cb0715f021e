//! `/files/lines`: the output of several sandboxes in order of time. Not in Mesos.

use std::collections::BTreeSet;
use std::io::{self, ErrorKind};
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use agent_core::Snapshot;
use containerizer::KeptOutput;
use logs::{Answer, Filter, Output, Sieve};
use tokio::time::Instant;
use web::files::{FileError, LinesRequest};
use web::query::Query;
use wire::logs::Stream;

use super::Api;
use crate::line_times::marks_file;

/// How many requests read at once. Each has all its files open.
pub(super) const MAX_SCANNING: usize = 4;
/// After this time, which includes the wait for its turn, a request answers with what it has.
const TIME_LIMIT: Duration = Duration::from_millis(250);

pub(super) async fn read(api: &Api, query: &Query) -> Result<Answer, FileError> {
    let mut request = LinesRequest::parse(query).map_err(FileError::Invalid)?;
    let deadline = Instant::now() + TIME_LIMIT;
    let stopping = || FileError::Busy("The agent is stopping.".to_owned());
    let permit = Arc::clone(&api.shared.scanning).acquire_owned().await.map_err(|_| stopping())?;
    request.before =
        request.before.min(api.shared.line_times.settled().await.ok_or_else(stopping)?);
    let (snapshot, work_dir) = (api.snapshot(), api.shared.work_dir.clone());
    let scan = tokio::task::spawn_blocking(move || {
        let _permit = permit;
        let LinesRequest { before, direction, limit, ref needle, .. } = request;
        let matches = &|text: &[u8]| needle.as_ref().is_none_or(|needle| needle.is_in(text));
        let sieve = needle.as_ref().map(|it| Sieve::new(&it.text()));
        let filter = Filter { before, direction, limit, matches, sieve: sieve.as_ref() };
        logs::scan(outputs(&request, &snapshot, &work_dir)?, &filter, || Instant::now() < deadline)
    });
    let scanned = scan.await.unwrap_or_else(|error| Err(error.into()));
    scanned.map_err(|error| FileError::Broken(format!("Failed to read the output: {error}")))
}

fn outputs(
    request: &LinesRequest,
    snapshot: &Snapshot,
    work_dir: &Path,
) -> io::Result<Vec<Output<'static>>> {
    let Some(agent) = &snapshot.id else { return Ok(Vec::new()) };
    let root = work_dir.join("slaves").join(agent.as_str());
    let live: BTreeSet<_> =
        snapshot.live_executors().map(|it| Path::new(&it.sandbox).file_name()).collect();
    let mut outputs = Vec::new();
    for ((executor, after), path) in request.executors.iter().zip(request.paths()) {
        let latest = root.join(path.trim_start_matches('/'));
        let Some(run) = if_present(latest.read_link())? else { continue };
        let sandbox = latest.with_file_name(run);
        let has_ended = !live.contains(&sandbox.file_name());
        for stream in
            Stream::BOTH.into_iter().filter(|it| request.stream.is_none_or(|one| one == *it))
        {
            let marks = marks_file::open(&sandbox, stream)?;
            let Some(files) = if_present(KeptOutput::open(&sandbox, stream.name()))? else {
                continue;
            };
            outputs.push(Output {
                source: logs::source_of(executor, stream),
                after: *after,
                kept: files.range(),
                ended_micros: has_ended.then(|| files.modified_micros()),
                read: Box::new(move |at, buffer| files.read_exact_at(buffer, at)),
                marks,
            });
        }
    }
    Ok(outputs)
}

/// A sandbox may not exist yet, or no longer.
fn if_present<T>(result: io::Result<T>) -> io::Result<Option<T>> {
    match result {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        result => result.map(Some),
    }
}
