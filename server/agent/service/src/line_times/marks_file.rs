//! The file with the marks of one stream. It lies beside the sandbox, where the task cannot change it, and is not synced.

use std::fs::{self, File};
use std::io::{self, ErrorKind};
use std::os::unix::fs::{FileExt as _, OpenOptionsExt as _};
use std::path::{Path, PathBuf};

use containerizer::KeptOutput;
use logs::{Mark, Marks};
use rustix::fs::{FallocateFlags, fallocate};
use wire::logs::Stream;

/// After so many marks, those of output that has been rotated away are dropped.
const TRIM_EVERY: u64 = 1_024;

/// Appends marks. It keeps no file open, since an agent may run thousands of tasks.
pub(super) struct MarksFile {
    sandbox: PathBuf,
    stream: Stream,
    /// How many marks there are, and the last, once that has been read.
    end: Option<(u64, Mark)>,
}

impl MarksFile {
    pub(super) fn new(sandbox: &Path, stream: Stream) -> Self {
        Self { sandbox: sandbox.to_owned(), stream, end: None }
    }

    /// Adds a mark if the stream's length has changed, and returns whether it has.
    pub(super) fn note(&mut self, micros: u64) -> io::Result<bool> {
        let length = KeptOutput::length(&self.sandbox, self.stream.name())?;
        let (count, last) = self.end()?;
        if length < last.length {
            // The task has emptied its file.
            host::durable::remove_if_exists(&path(&self.sandbox, self.stream))?;
            self.end = None;
        }
        if length != last.length && length > 0 {
            let file = self.append(Mark { length, micros })?;
            if (count + 1).is_multiple_of(TRIM_EVERY) {
                let _not_every_file_system_can = self.trim(&file);
            }
        }
        Ok(length != last.length)
    }

    /// Notes that the task has ended, which finishes a last line without a line feed.
    pub(super) fn close(&mut self, micros: u64) -> io::Result<()> {
        let (count, last) = self.end()?;
        if count == 0 { Ok(()) } else { self.append(Mark { micros, ..last }).map(drop) }
    }

    fn end(&mut self) -> io::Result<(u64, Mark)> {
        if let Some(end) = self.end {
            return Ok(end);
        }
        let marks = open(&self.sandbox, self.stream)?;
        Ok(*self.end.insert((marks.count(), marks.last()?)))
    }

    fn append(&mut self, mark: Mark) -> io::Result<File> {
        let (count, last) = self.end()?;
        // The clock may have been set back while the agent was not running.
        let mark = Mark { micros: mark.micros.max(last.micros.saturating_add(1)), ..mark };
        let mut options = File::options();
        options.write(true).create(true).mode(host::durable::PRIVATE);
        let file = options.open(path(&self.sandbox, self.stream))?;
        file.write_all_at(&mark.to_bytes(), count * Mark::BYTES)?;
        self.end = Some((count + 1, mark));
        Ok(file)
    }

    /// Turns the marks that nobody needs into a hole. It takes no space, and its zeros are still in order.
    fn trim(&self, file: &File) -> io::Result<()> {
        let start = KeptOutput::open(&self.sandbox, self.stream.name())?.range().start;
        let unused = open(&self.sandbox, self.stream)?.count_while(|mark| mark.length < start)?;
        if unused > 0 {
            let hole = FallocateFlags::PUNCH_HOLE | FallocateFlags::KEEP_SIZE;
            fallocate(file, hole, 0, unused * Mark::BYTES)?;
        }
        Ok(())
    }
}

/// The marks of a stream. There are none if it is empty, or if its task ended under a version that made none.
pub(crate) fn open(sandbox: &Path, stream: Stream) -> io::Result<Marks<'static>> {
    match File::open(path(sandbox, stream)) {
        Ok(file) => {
            let size = file.metadata()?.len();
            Marks::open(Box::new(move |at, buffer| file.read_exact_at(buffer, at)), size)
        }
        Err(error) if error.kind() == ErrorKind::NotFound => {
            Marks::open(Box::new(|_, _| Ok(())), 0)
        }
        Err(error) => Err(error),
    }
}

/// Removes the marks of a sandbox.
pub(crate) fn remove(sandbox: &Path) {
    for stream in Stream::BOTH {
        let _had_none = fs::remove_file(path(sandbox, stream));
    }
}

/// The name begins with a dot, so that `runs/*` still means sandboxes.
fn path(sandbox: &Path, stream: Stream) -> PathBuf {
    let run = sandbox.file_name().unwrap_or_default().display();
    sandbox.with_file_name(format!(".{run}.{}.times", stream.name()))
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::MetadataExt as _;

    use super::*;

    #[test]
    fn the_marks_of_output_that_was_rotated_away_are_dropped() {
        let runs = tempfile::tempdir().unwrap();
        let sandbox = runs.path().join("run");
        fs::create_dir(&sandbox).unwrap();
        let stdout = File::create(sandbox.join("stdout")).unwrap();
        let mut marks = MarksFile::new(&sandbox, Stream::Stdout);
        for length in 1..TRIM_EVERY {
            stdout.set_len(length).unwrap();
            assert!(marks.note(length).unwrap());
        }
        let state = format!("{} 1000", stdout.metadata().unwrap().ino());
        fs::write(sandbox.join("stdout.logrotate.state"), state).unwrap();
        marks.note(5_000).unwrap();
        let stored = open(&sandbox, Stream::Stdout).unwrap();
        assert_eq!(stored.count_while(|mark| mark == Mark::default()).unwrap(), 999);
        assert_eq!(stored.last().unwrap(), Mark { length: 2_023, micros: 5_000 });
    }

    #[test]
    fn a_last_mark_that_is_cut_or_zeroed_at_any_length_is_dropped() {
        let runs = tempfile::tempdir().unwrap();
        let sandbox = runs.path().join("run");
        let [first, last] = [1, 2].map(|it| Mark { length: it, micros: (1 << 50) + it });
        // The last byte of a time is zero anyway.
        for (length, size) in (0..15).flat_map(|it| [(it, it), (it, 16)]) {
            let torn =
                [&first.to_bytes(), &last.to_bytes()[..length], &vec![0; size - length]].concat();
            fs::write(path(&sandbox, Stream::Stdout), torn).unwrap();
            assert_eq!(open(&sandbox, Stream::Stdout).unwrap().last().unwrap(), first, "{length}");
        }
    }
}
