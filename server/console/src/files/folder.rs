//! Paginates folder listings, so that a sandbox with twenty thousand files stays readable.

use std::cmp::Ordering;

use console_data::{Direction, FileEntry, Folder, ListQuery, MAX_PAGE_SIZE, STREAMS};

use crate::lists::{Listed, page_of};

/// Selects the page for `query` from a complete listing. The default order is folders first, then by name.
pub(crate) fn page(entries: Vec<FileEntry>, query: &ListQuery) -> Folder {
    let streams = streams(&entries);
    let page = if query.sort.is_empty() {
        page_of(entries, &ListQuery { dir: Direction::Asc, ..query.clone() })
    } else {
        page_of(entries, query)
    };
    Folder { page, streams }
}

/// The task's output files among the entries.
pub(super) fn streams(entries: &[FileEntry]) -> Vec<String> {
    let has = |stream: &&str| entries.iter().any(|entry| name(entry) == *stream);
    STREAMS.iter().filter(|stream| has(stream)).map(ToString::to_string).collect()
}

/// A separate listing query that finds the files `stdout` and `stderr`. It is needed when a folder's listing has
/// several pages, because the current page may not include those two files.
pub(super) fn streams_query() -> ListQuery {
    ListQuery { q: "std".to_owned(), size: MAX_PAGE_SIZE, ..ListQuery::default() }
}

fn name(entry: &FileEntry) -> &str {
    entry.path.rsplit('/').next().unwrap_or(&entry.path)
}

impl Listed for FileEntry {
    const DEFAULT_COLUMN: &'static str = "name";
    const STATES: &'static [&'static str] = &[];

    fn texts(&self) -> Vec<&str> {
        vec![name(self)]
    }

    fn state(&self) -> &str {
        ""
    }

    fn compare(&self, other: &Self, column: &str) -> Ordering {
        match column {
            "size" => self.size.cmp(&other.size),
            "modified" => self.mtime.total_cmp(&other.mtime),
            _ => {
                let is_file = |entry: &Self| !entry.mode.starts_with('d');
                is_file(self).cmp(&is_file(other)).then_with(|| self.path.cmp(&other.path))
            }
        }
    }

    fn key(&self) -> &str {
        &self.path
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn entry(name: &str, mode: &str, size: u64) -> FileEntry {
        FileEntry {
            path: format!("/run/{name}"),
            nlink: 1,
            size,
            mtime: 0.0,
            mode: mode.to_owned(),
            uid: "root".to_owned(),
            gid: "root".to_owned(),
        }
    }

    fn names(folder: &Folder) -> Vec<&str> {
        folder.page.rows.iter().map(name).collect()
    }

    #[test]
    fn the_default_order_is_folders_first_then_ascending_names() {
        let entries = vec![entry("b", "-rw", 2), entry("z", "drwx", 4), entry("a", "-rw", 9)];
        assert_eq!(names(&page(entries.clone(), &ListQuery::default())), ["z", "a", "b"]);
        let by_size = ListQuery { sort: "size".to_owned(), ..ListQuery::default() };
        assert_eq!(names(&page(entries, &by_size)), ["a", "z", "b"]);
    }

    #[test]
    fn a_page_of_a_large_folder_is_small_and_still_lists_the_output_files() {
        let entries: Vec<_> = (0..20_000).map(|at| entry(&format!("f{at:05}"), "-rw", 0)).collect();
        let entries = [vec![entry("stdout", "-rw", 0)], entries].concat();
        let second = page(entries, &ListQuery { page: 2, ..ListQuery::default() });
        assert_eq!((second.page.rows.len(), second.page.total), (50, 20_001));
        assert_eq!(
            (names(&second)[0], second.streams.as_slice()),
            ("f00050", &["stdout".to_owned()][..])
        );
    }
}
