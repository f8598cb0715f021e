//! Reads `stdout`, `stdout.1`, `stdout.2` … as the one stream that they are cut from. A command's file is never rotated.

use std::fs::{File, Metadata};
use std::io::{self, ErrorKind};
use std::ops::Range;
use std::os::unix::fs::{FileExt as _, MetadataExt as _};
use std::path::Path;

use executor::sandbox;

use super::{RENAMING, base_of, state_in};

/// The most older files that are opened. The task can make any number.
const MAX_OLDER: u32 = 100;
/// The task can also forge an offset or a sparse file, which must not overflow anything.
const MAX_OFFSET: u64 = 1 << 60;

/// What is left of a stream at one moment.
#[derive(Debug)]
pub struct KeptOutput {
    /// Newest first, each with its place in the stream. There is at least one.
    files: Vec<(Range<u64>, File)>,
    newest: Metadata,
}

impl KeptOutput {
    /// Opens the file `name` of a sandbox and its older parts.
    ///
    /// # Errors
    /// `NotFound` also if the task has put something else in the file's place.
    pub fn open(sandbox: &Path, name: &str) -> io::Result<Self> {
        Self::open_newest(sandbox, name, MAX_OLDER)
    }

    /// How many bytes the stream has had in all.
    ///
    /// # Errors
    /// As [`Self::open`].
    pub fn length(sandbox: &Path, name: &str) -> io::Result<u64> {
        Ok(Self::open_newest(sandbox, name, 0)?.files[0].0.end)
    }

    fn open_newest(sandbox: &Path, name: &str, older: u32) -> io::Result<Self> {
        let open = |name: &str| match sandbox::open_regular(sandbox, Path::new(name)) {
            Err(error) if error.kind() == ErrorKind::InvalidInput => Ok(None),
            opened => opened,
        };
        let _no_rotation = RENAMING.read();
        let (file, newest) = open(name)?.ok_or(ErrorKind::NotFound)?;
        let known = state_in(sandbox, Path::new(&format!("{name}.logrotate.state")));
        let mut start = base_of(&known.unwrap_or_default(), &newest).unwrap_or(0).min(MAX_OFFSET);
        let mut files = vec![(start..start + newest.len().min(MAX_OFFSET), file)];
        for number in 1..=older {
            let Some((file, metadata)) = open(&format!("{name}.{number}"))? else { break };
            let Some(earlier) = start.checked_sub(metadata.len()) else { break };
            files.push((earlier..start, file));
            start = earlier;
        }
        Ok(Self { files, newest })
    }

    /// The offsets in the stream that can be read.
    pub fn range(&self) -> Range<u64> {
        let end = self.files[0].0.end;
        self.note().map_or(self.files[self.files.len() - 1].0.start, |it| it.min(end))..end
    }

    /// The first offset from which all bytes are still the task's own. Ask after reading, since it may move at any time.
    pub fn intact_from(&self) -> u64 {
        self.note()
            .map_or(self.files[self.files.len() - 1].0.start, |it| it + trimming::NOTE.len() as u64)
    }

    fn note(&self) -> Option<u64> {
        let (range, file) = &self.files[0];
        Some(range.start + trimming::note_offset(file)?)
    }

    /// When the stream was last written, in microseconds since 1970. A task cannot move this into the future.
    pub fn modified_micros(&self) -> u64 {
        let file = &self.newest;
        let (seconds, nanos) =
            (file.mtime(), file.mtime_nsec()).min((file.ctime(), file.ctime_nsec()));
        u64::try_from(seconds.max(0) * 1_000_000 + nanos / 1_000).unwrap_or(0)
    }

    /// Fills `buffer` from the offset `at` of the stream.
    ///
    /// # Errors
    /// `UnexpectedEof` if those bytes are not there.
    pub fn read_exact_at(&self, mut buffer: &mut [u8], mut at: u64) -> io::Result<()> {
        while !buffer.is_empty() {
            let found = self.files.iter().find(|(range, _)| range.contains(&at));
            let (range, file) = found.ok_or(ErrorKind::UnexpectedEof)?;
            let count = usize::try_from(range.end - at).unwrap_or(usize::MAX).min(buffer.len());
            let (part, rest) = buffer.split_at_mut(count);
            file.read_exact_at(part, at - range.start)?;
            (buffer, at) = (rest, at + count as u64);
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::super::{OutputFile, OutputLimit};
    use super::*;

    #[tokio::test]
    async fn rotated_files_are_read_at_their_offsets_in_the_whole_stream() {
        let sandbox = tempfile::tempdir().unwrap();
        let limit = Some(OutputLimit { max_bytes: 8, kept: 2 });
        let mut file = OutputFile::open(sandbox.path().join("stdout"), limit).await.unwrap();
        file.write(b"first\nsecond\nthird\nfourth\n").await.unwrap();
        let kept = KeptOutput::open(sandbox.path(), "stdout").unwrap();
        file.write(b"fifth\n").await.unwrap();
        let mut text = [0; 17];
        kept.read_exact_at(&mut text, 8).unwrap();
        assert_eq!((kept.range(), &text), (6..26, b"cond\nthird\nfourth"));
        assert_eq!(KeptOutput::length(sandbox.path(), "stdout").unwrap(), 32);
    }
}
