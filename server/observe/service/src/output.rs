//! The last lines that tasks wrote, which often explain a failure.
//!
//! They are read from the sandbox and then cached. A page does not wait for a slow agent: late output appears when the
//! page is next loaded.

use std::collections::VecDeque;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use console_data::PartQuery;
use console_data::escapes::plain;
use console_data::{ConsoleError, LogLocation};
use futures_util::future::join_all;
use host::tasks::Tasks;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;
use wording::format;

use crate::sandboxes::MasterFiles;

/// Total time that a page waits to read the output of the tasks that it shows.
const READ_TIMEOUT: Duration = Duration::from_millis(150);
const KEEPING_TIMEOUT: Duration = Duration::from_secs(1);
/// Number of tasks whose output is cached.
const CACHE_SIZE: usize = 512;
/// Number of bytes read from the end of a file.
const TAIL_BYTES: u64 = 8_192;
/// Maximum number of lines of a file, and maximum number of characters per line.
const MAX_LINES: usize = 5;
const MAX_LINE_LENGTH: usize = 240;
/// How many of them are shown with a failure.
const FAILURE_LINES: usize = 3;

/// The last lines of `stdout` and of `stderr`.
type Tail = [Vec<String>; 2];

/// Cached output of a task.
#[derive(Debug, Default)]
struct Entry {
    /// Each task has an executor of its own.
    executor: String,
    read: Option<(Instant, Tail)>,
    /// Cancelled when the latest read has ended.
    reading: Option<CancellationToken>,
}

/// Cache of the last lines of tasks. The default is for tasks that have ended, and reads each once.
#[derive(Debug, Clone, Default)]
pub struct LastLines {
    entries: Arc<Mutex<VecDeque<Entry>>>,
    max_age: Option<Duration>,
    /// How many lines are kept and given, if not as many as pages show.
    lines: Option<usize>,
    reads: Tasks,
}

impl LastLines {
    /// A cache for tasks that may still write.
    pub fn live() -> Self {
        Self { max_age: Some(Duration::from_secs(2)), ..Self::default() }
    }

    /// A cache that gives so many lines of a task that has ended, and waits longer for them than a page could.
    pub(crate) fn keeping(lines: usize) -> Self {
        Self { lines: Some(lines), ..Self::default() }
    }

    /// For each of `tasks`, the last lines of `stderr`, or of `stdout` if `stderr` has none.
    pub async fn of(&self, files: &MasterFiles, tasks: &[LogLocation]) -> Vec<Option<String>> {
        let text = |tail: Option<Tail>| {
            let lines = tail?.into_iter().rfind(|lines| !lines.is_empty())?;
            Some(
                lines[lines.len().saturating_sub(self.lines.unwrap_or(FAILURE_LINES))..].join("\n"),
            )
        };
        self.tails(files, tasks).await.into_iter().map(text).collect()
    }

    /// For each of `tasks`, what was last read.
    pub async fn tails(&self, files: &MasterFiles, tasks: &[LogLocation]) -> Vec<Option<Tail>> {
        let reading: Vec<_> = tasks.iter().filter_map(|task| self.refresh(files, task)).collect();
        let ended = join_all(reading.into_iter().map(CancellationToken::cancelled_owned));
        let _ =
            tokio::time::timeout(self.lines.map_or(READ_TIMEOUT, |_| KEEPING_TIMEOUT), ended).await;
        let entries = self.lock();
        let tail = |task: &LogLocation| {
            let entry = entries.iter().find(|entry| entry.executor == task.executor)?;
            entry.read.as_ref().map(|(_, tail)| tail.clone())
        };
        tasks.iter().map(tail).collect()
    }

    /// Returns what to wait for, unless the cache is fresh. The read continues even if the page request is cancelled.
    fn refresh(&self, files: &MasterFiles, task: &LogLocation) -> Option<CancellationToken> {
        let mut entries = self.lock();
        if entries.iter().all(|entry| entry.executor != task.executor) {
            entries.truncate(CACHE_SIZE - 1);
            entries.push_front(Entry { executor: task.executor.clone(), ..Entry::default() });
        }
        let entry = entries.iter_mut().find(|entry| entry.executor == task.executor)?;
        if entry
            .read
            .as_ref()
            .is_some_and(|(at, _)| self.max_age.is_none_or(|age| at.elapsed() < age))
        {
            return None;
        }
        if entry.reading.as_ref().is_none_or(CancellationToken::is_cancelled) {
            let guard = entry.reading.insert(CancellationToken::new()).clone().drop_guard();
            let (cache, files, task) = (self.clone(), files.clone(), task.clone());
            self.reads.spawn(async move {
                let read = read_tail(&files, &task, cache.lines.unwrap_or(MAX_LINES))
                    .await
                    .ok()
                    .map(|tail| (Instant::now(), tail));
                if let Some(entry) = cache.lock().iter_mut().find(|it| it.executor == task.executor)
                {
                    entry.read = read;
                }
                drop(guard);
            });
        }
        entry.reading.clone()
    }

    fn lock(&self) -> MutexGuard<'_, VecDeque<Entry>> {
        self.entries.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

async fn read_tail(
    files: &MasterFiles,
    task: &LogLocation,
    most: usize,
) -> Result<Tail, ConsoleError> {
    let (agent, framework) = (task.agent.clone(), task.framework.clone());
    let folder = files.sandbox(agent.clone(), framework, task.executor.clone()).await?.path;
    let read = async |file: &str| {
        let path = format!("{folder}/{file}");
        let query =
            PartQuery { agent: agent.clone(), path, offset: -1, length: TAIL_BYTES, wait: 0 };
        match files.read(query).await {
            // The task never started, so it wrote nothing.
            Err(ConsoleError::NotFound { .. }) => Ok(Vec::new()),
            part => part.map(|part| last_lines(&part.data, part.offset > 0, most)),
        }
    };
    tokio::try_join!(read("stdout"), read("stderr")).map(Into::into)
}

/// The last non-empty lines of `text`. If `is_cut` is set, the first line is incomplete and is dropped, unless it is
/// the only line.
fn last_lines(text: &str, is_cut: bool, most: usize) -> Vec<String> {
    let mut lines: Vec<_> = text.lines().map(|line| plain(line).trim_end().to_owned()).collect();
    if is_cut && lines.len() > 1 {
        lines.remove(0);
    }
    lines.retain(|line| !line.is_empty());
    let last = &lines[lines.len().saturating_sub(most)..];
    last.iter().map(|line| format::clipped(line, MAX_LINE_LENGTH)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn blank_lines_are_skipped() {
        assert_eq!(
            last_lines("a\nb\n\nc\nd\ne\nf\n\n", false, MAX_LINES),
            ["b", "c", "d", "e", "f"]
        );
        assert_eq!(last_lines("\n \n", false, MAX_LINES), [""; 0]);
        assert_eq!(last_lines("", false, MAX_LINES), [""; 0]);
    }

    #[test]
    fn a_truncated_first_line_is_dropped_unless_it_is_the_only_one() {
        assert_eq!(last_lines("ror: no\nreally", true, MAX_LINES), ["really"]);
        assert_eq!(last_lines("one endless line", true, MAX_LINES), ["one endless line"]);
    }

    #[test]
    fn a_progress_bar_shows_its_last_state_and_a_cut_is_marked() {
        assert_eq!(last_lines("10%\r20%\r\n", false, MAX_LINES), ["20%"]);
        assert!(last_lines(&"x".repeat(300), false, MAX_LINES)[0].contains('…'));
    }

    #[test]
    fn terminal_colour_codes_are_stripped() {
        let lines = last_lines("\u{1b}[31m错误: no such file\u{1b}[0m\n", false, MAX_LINES);
        assert_eq!(lines, ["错误: no such file"]);
    }
}
