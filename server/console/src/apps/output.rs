//! The last lines that a failed task wrote, which often explain the failure.
//!
//! They are read from the sandbox once and then cached. A page does not wait for a slow agent: late output appears when
//! the page is next loaded.

use std::collections::VecDeque;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use console_data::PartQuery;
use console_data::escapes::{Escapes, Role};
use futures_util::future::join_all;
use host::tasks::Tasks;
use kit::backend::{ConsoleError, LogLocation};
use tokio_util::sync::CancellationToken;

use super::MasterFiles;

/// Total time that a page waits to read the output of the failed tasks that it shows.
const READ_TIMEOUT: Duration = Duration::from_millis(150);
/// Number of tasks whose output is cached.
const CACHE_SIZE: usize = 512;
/// Number of bytes read from the end of a file.
const TAIL_BYTES: u64 = 2_048;
/// Maximum number of lines shown, and maximum number of characters per line.
const MAX_LINES: usize = 3;
const MAX_LINE_LENGTH: usize = 240;

/// Cached output of a task.
#[derive(Debug, Clone)]
enum Lines {
    /// Being read, until the token is cancelled.
    Pending(CancellationToken),
    /// The last lines; `None` if the task wrote nothing.
    Read(Option<String>),
}

/// Cache of the last lines of tasks, by task id.
#[derive(Debug, Clone, Default)]
pub(super) struct LastLines {
    lines: Arc<Mutex<VecDeque<(String, Lines)>>>,
    reads: Tasks,
}

impl LastLines {
    /// Returns the last lines of output of each task in `tasks`, in the same order as `tasks`. The cache is keyed by
    /// executor id, since each task has an executor of its own.
    pub(super) async fn of(
        &self,
        files: &MasterFiles,
        tasks: &[LogLocation],
    ) -> Vec<Option<String>> {
        let reading = tasks.iter().filter_map(|task| match self.cached(&task.executor) {
            None => Some(self.start_reading(files.clone(), task.clone())),
            Some(Lines::Pending(done)) => Some(done),
            Some(Lines::Read(_)) => None,
        });
        let reading: Vec<_> = reading.map(CancellationToken::cancelled_owned).collect();
        let _ = tokio::time::timeout(READ_TIMEOUT, join_all(reading)).await;
        let lines = |task: &LogLocation| match self.cached(&task.executor) {
            Some(Lines::Read(lines)) => lines,
            Some(Lines::Pending(_)) | None => None,
        };
        tasks.iter().map(lines).collect()
    }

    /// The read continues even if the page request is cancelled.
    fn start_reading(&self, files: MasterFiles, task: LogLocation) -> CancellationToken {
        let (cache, done) = (self.clone(), CancellationToken::new());
        self.store(&task.executor, Some(Lines::Pending(done.clone())));
        let guard = done.clone().drop_guard();
        self.reads.spawn(async move {
            let tail = read_tail(&files, &task).await;
            cache.store(&task.executor, tail.ok().map(Lines::Read));
            drop(guard);
        });
        done
    }

    fn cached(&self, task: &str) -> Option<Lines> {
        let cache = self.lines.lock().unwrap_or_else(PoisonError::into_inner);
        cache.iter().find(|(name, _)| name == task).map(|(_, lines)| lines.clone())
    }

    /// Caches a task's last lines of output. If `lines` is `None`, removes the task from the cache, so that its output
    /// is read again next time.
    fn store(&self, task: &str, lines: Option<Lines>) {
        let mut cache = self.lines.lock().unwrap_or_else(PoisonError::into_inner);
        cache.retain(|(name, _)| name != task);
        let Some(lines) = lines else { return };
        if cache.len() == CACHE_SIZE {
            cache.pop_front();
        }
        cache.push_back((task.to_owned(), lines));
    }
}

/// Last lines of `stderr`, or of `stdout` if `stderr` has none.
async fn read_tail(
    files: &MasterFiles,
    task: &LogLocation,
) -> Result<Option<String>, ConsoleError> {
    let (agent, framework) = (task.agent.clone(), task.framework.clone());
    let folder = files.sandbox(agent.clone(), framework, task.executor.clone()).await?.path;
    for file in ["stderr", "stdout"] {
        let path = format!("{folder}/{file}");
        let query =
            PartQuery { agent: agent.clone(), path, offset: -1, length: TAIL_BYTES, wait: 0 };
        let part = match files.read(query).await {
            // The task never started, so it wrote nothing.
            Err(ConsoleError::NotFound { .. }) => continue,
            part => part?,
        };
        let lines = last_lines(&part.data, part.offset > 0);
        if lines.is_some() {
            return Ok(lines);
        }
    }
    Ok(None)
}

/// The last non-empty lines of `text`. If `is_cut` is set, the first line is incomplete and is dropped, unless it is
/// the only line.
fn last_lines(text: &str, is_cut: bool) -> Option<String> {
    let mut escapes = Escapes::default();
    let shown = text.bytes().filter(|byte| escapes.step(*byte) == Role::Text).collect();
    let shown = String::from_utf8(shown).unwrap_or_else(|_| text.to_owned());
    let mut lines: Vec<&str> = shown.lines().map(str::trim_end).collect();
    if is_cut && lines.len() > 1 {
        lines.remove(0);
    }
    lines.retain(|line| !line.is_empty());
    let last = &lines[lines.len().saturating_sub(MAX_LINES)..];
    let last: Vec<String> =
        last.iter().map(|line| line.chars().take(MAX_LINE_LENGTH).collect()).collect();
    (!last.is_empty()).then(|| last.join("\n"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn blank_lines_are_skipped() {
        assert_eq!(last_lines("a\nb\n\nc\nd\n\n", false).as_deref(), Some("b\nc\nd"));
        assert_eq!(last_lines("\n \n", false), None);
        assert_eq!(last_lines("", false), None);
    }

    #[test]
    fn a_truncated_first_line_is_dropped_unless_it_is_the_only_one() {
        assert_eq!(last_lines("ror: no\nreally", true).as_deref(), Some("really"));
        assert_eq!(last_lines("one endless line", true).as_deref(), Some("one endless line"));
    }

    #[test]
    fn terminal_colour_codes_are_stripped() {
        let lines = last_lines("\u{1b}[31m错误: no such file\u{1b}[0m\n", false);
        assert_eq!(lines.as_deref(), Some("错误: no such file"));
    }
}
