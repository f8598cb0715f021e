//! `/files/search`: finds the next or the previous match in a file. Not in Mesos.
//!
//! `text` is the text to search for, `offset` is where to start, and `back=true` searches backwards. See
//! `console_data::search` for the matching rules. Each request searches only for a short time and returns the offset
//! to resume from, so the caller can show progress or cancel.

use std::fs::File;
use std::io::{ErrorKind, Result as IoResult};
use std::os::unix::fs::FileExt;
use std::sync::Arc;
use std::time::Duration;

use console_data::Found;
use console_data::search::{Needle, Search};
use tokio::time::{Instant, timeout};

use super::{FileError, Sandboxes, number, open, path_in, refused};
use crate::query::Query;

/// Maximum number of bytes that one request searches.
const MAX_BYTES: u64 = 32 << 20;
/// Time limit of one request, checked between blocks.
const TIME_LIMIT: Duration = Duration::from_millis(300);
/// How long a search waits for a permit.
const PERMIT_TIMEOUT: Duration = Duration::from_secs(4);

/// Searches a part of the file.
pub(super) async fn next_match(api: &impl Sandboxes, query: &Query) -> Result<Found, FileError> {
    let search = parse_search(query)?;
    let permit = timeout(PERMIT_TIMEOUT, Arc::clone(&api.limits().searching).acquire_owned()).await;
    let Ok(Ok(permit)) = permit else {
        return Err(FileError::Busy("Too many files are being searched; try again.".to_owned()));
    };
    let (file, size) = open(api, path_in(query), "Cannot search a directory.").await?;
    let file = file.into_std().await;
    let done = tokio::task::spawn_blocking(move || {
        // Hold the permit until the search ends, even if the client has gone away.
        let _permit = permit;
        let deadline = Instant::now() + TIME_LIMIT;
        let may_continue = |searched| searched < MAX_BYTES && Instant::now() < deadline;
        search.run(size, |at, buffer| read(&file, at, buffer), may_continue)
    });
    let found = done.await.map_err(|error| FileError::Broken(error.to_string()))?;
    found.map_err(|error| refused(query.get("path").unwrap_or_default(), &error))
}

/// Reads the parameters of a search.
fn parse_search(query: &Query) -> Result<Search, FileError> {
    let needle = Needle::of(query.get("text").unwrap_or_default())
        .map_err(|problem| FileError::Invalid(format!("Cannot search: {problem}.")))?;
    let offset = number(query, "offset")?.unwrap_or(0);
    let offset = u64::try_from(offset)
        .map_err(|_| FileError::Invalid(format!("Negative offset provided: {offset}.")))?;
    let is_backward = match query.get("back") {
        None | Some("false") => false,
        Some("true") => true,
        Some(other) => {
            let problem = format!("'back' is '{other}', but must be true or false.");
            return Err(FileError::Invalid(problem));
        }
    };
    Ok(Search { needle, offset, is_backward })
}

/// Reads until the buffer is full or the file ends.
fn read(file: &File, at: u64, buffer: &mut [u8]) -> IoResult<usize> {
    let mut filled = 0;
    while filled < buffer.len() {
        match file.read_at(&mut buffer[filled..], at + filled as u64) {
            Ok(0) => break,
            Ok(count) => filled += count,
            Err(error) if error.kind() == ErrorKind::Interrupted => {}
            Err(error) => return Err(error),
        }
    }
    Ok(filled)
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    #[test]
    fn search_parameters_are_parsed_and_validated() {
        let parse = |text: &str| parse_search(&Query::parse(text));
        let search = parse("text=%E6%97%A5+x&offset=7&back=true").unwrap();
        assert_eq!((search.needle, search.offset), (Needle::of("日 x").unwrap(), 7));
        assert!(search.is_backward);
        assert!(!parse("text=x").unwrap().is_backward);
        for (query, problem) in [
            ("", "Cannot search: the search text is empty."),
            ("text=x&offset=-1", "Negative offset provided: -1."),
            ("text=x&offset=y", "Failed to parse offset: 'y'."),
            ("text=x&back=1", "'back' is '1', but must be true or false."),
        ] {
            assert_eq!(
                parse(query).unwrap_err(),
                FileError::Invalid(problem.to_owned()),
                "{query}"
            );
        }
    }

    #[test]
    fn reads_stop_at_the_end_of_the_file() {
        let folder = tempfile::TempDir::new().unwrap();
        let path = folder.path().join("log");
        fs::write(&path, "0123456789").unwrap();
        let file = File::open(&path).unwrap();
        let mut buffer = [0; 8];
        assert_eq!(read(&file, 4, &mut buffer).unwrap(), 6);
        assert_eq!(&buffer[..6], b"456789");
        assert_eq!(read(&file, 10, &mut buffer).unwrap(), 0);
    }
}
