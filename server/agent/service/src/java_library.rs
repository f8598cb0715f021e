//! `libmesos.so`, which the program carries with it, and which frameworks and executors on the JVM load.

use std::io::{Read, Seek as _};
use std::os::unix::fs::{MetadataExt as _, OpenOptionsExt as _, PermissionsExt as _};
use std::path::{Path, PathBuf};
use std::{fmt, fs, io};

/// Tasks load it under their own accounts.
const MODE: u32 = 0o644;

/// The content of the library.
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct JavaLibrary(pub &'static [u8]);

impl JavaLibrary {
    /// Makes sure that `folder` has the library, and returns its path.
    ///
    /// Another version is replaced, never overwritten, because that would crash the processes that have loaded it. The
    /// file is not synced: what a power failure leaves of it is replaced at the next start.
    pub fn write_into(self, folder: &Path) -> io::Result<PathBuf> {
        let path = folder.join("libmesos.so");
        if !self.is_at(&path) {
            let new = folder.join(format!("libmesos.so.{}", std::process::id()));
            host::durable::remove_if_exists(&new)?;
            self.create(&new).and_then(|()| fs::rename(&new, &path)).inspect_err(|_| {
                // It would only take up space.
                let _ = fs::remove_file(&new);
            })?;
        }
        Ok(path)
    }

    fn create(self, path: &Path) -> io::Result<()> {
        let mut file = fs::File::options().write(true).create_new(true).mode(MODE).open(path)?;
        // The umask may have taken some of them away.
        file.set_permissions(fs::Permissions::from_mode(MODE))?;
        io::copy(&mut self.content(), &mut file).map(drop)
    }

    /// Prefers the program's file to its memory, where the pages would stay mapped for as long as the agent runs.
    fn content(self) -> Box<dyn Read> {
        match self.in_program() {
            Some(file) => Box::new(file),
            None => Box::new(self.0),
        }
    }

    fn in_program(self) -> Option<io::Take<fs::File>> {
        let mut program = fs::File::open("/proc/self/exe").ok()?;
        let inode = program.metadata().ok()?.ino().to_string();
        let (address, length) = (self.0.as_ptr().addr() as u64, self.0.len() as u64);
        let offset = fs::read_to_string("/proc/self/maps").ok()?.lines().find_map(|line| {
            let fields = Vec::from_iter(line.split(' '));
            let [range, _, offset, _, file, ..] = fields[..] else { return None };
            let (start, end) = range.split_once('-')?;
            let number = |text| u64::from_str_radix(text, 16).ok();
            let within = address.checked_sub(number(start)?)?;
            (file == inode && address + length <= number(end)?).then_some(number(offset)? + within)
        })?;
        program.seek(io::SeekFrom::Start(offset)).ok()?;
        Some(program.take(length))
    }

    /// A file that somebody else could still change does not count, whatever it contains now.
    fn is_at(self, path: &Path) -> bool {
        let is_ours = fs::symlink_metadata(path).is_ok_and(|file| {
            file.uid() == rustix::process::geteuid().as_raw() && file.mode() & 0o7777 == MODE
        });
        is_ours && fs::File::open(path).and_then(|found| self.equals(found)).unwrap_or(false)
    }

    /// Compares piece by piece, because memory for two copies takes longer to get than the files take to read.
    fn equals(self, mut found: fs::File) -> io::Result<bool> {
        let (mut content, mut left) = (self.content(), self.0.len());
        let (mut ours, mut theirs) = (vec![0; 64 << 10], vec![0; 64 << 10]);
        while left > 0 {
            let length = left.min(ours.len());
            content.read_exact(&mut ours[..length])?;
            found.read_exact(&mut theirs[..length])?;
            if ours[..length] != theirs[..length] {
                return Ok(false);
            }
            left -= length;
        }
        Ok(found.read(&mut theirs)? == 0)
    }
}

impl fmt::Debug for JavaLibrary {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "JavaLibrary({} bytes)", self.0.len())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_content_is_read_from_the_programs_file_if_it_is_there() {
        let embedded = JavaLibrary(b"embedded").in_program().unwrap();
        assert_eq!(io::read_to_string(embedded).unwrap(), "embedded");

        let elsewhere = JavaLibrary(b"elsewhere".to_vec().leak());
        assert!(elsewhere.in_program().is_none());
        assert_eq!(io::read_to_string(elsewhere.content()).unwrap(), "elsewhere");
    }

    #[test]
    fn the_library_is_replaced_only_if_it_differs_or_others_could_change_it() {
        let folder = tempfile::tempdir().unwrap();
        let write = |content| {
            let path = JavaLibrary(content).write_into(folder.path()).unwrap();
            let file = fs::File::open(&path).unwrap();
            assert_eq!(fs::read(&path).unwrap(), content);
            assert_eq!(file.metadata().unwrap().mode() & 0o777, 0o644);
            (file.metadata().unwrap().ino(), file)
        };
        let (first, mut loaded) = write(b"old");
        assert_eq!(write(b"old").0, first);

        let (second, file) = write(b"new");
        let mut kept = String::new();
        loaded.read_to_string(&mut kept).unwrap();
        assert_eq!(kept, "old");

        file.set_permissions(fs::Permissions::from_mode(0o666)).unwrap();
        assert_ne!(write(b"new").0, second);
    }
}
