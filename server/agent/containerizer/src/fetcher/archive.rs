//! Unpacks archives into the sandbox. Supports tar (with the usual compression formats), zip, and single gzipped files.
//!
//! *Invariant:* nothing is written outside the sandbox, not even through a link. Owners and set-user-id bits in the
//! archive are ignored. Every byte is counted against the task's size limit before it is written. Devices and pipes are
//! rejected.

use std::ffi::OsStr;
use std::fs::{self, File};
use std::io::{self, BufReader, Read, Write};
use std::os::unix::ffi::OsStrExt as _;
use std::os::unix::fs::{MetadataExt as _, OpenOptionsExt as _, PermissionsExt, symlink};
use std::path::{Component, Path, PathBuf};

use rustix::fs::OFlags;

use super::FetchError;
use super::budget::Budget;
use super::confined;
use super::source::Source;
use super::sparse::Sparse;

/// Bytes deducted from the fetch budget for each archive entry, on top of its content. This limits the entry count.
const ENTRY_COST: u64 = 512;

/// How many bytes are unpacked at once.
const CHUNK_SIZE: usize = 256 * 1_024;

/// The format of an archive, detected by its file name.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Archive {
    /// A tar file.
    Tar(Compression),
    /// A zip file.
    Zip,
    /// A single gzipped file rather than an archive of named entries.
    Gzip,
}

/// How a tar file is compressed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Compression {
    None,
    Gzip,
    Bzip2,
    Xz,
}

/// An archive and where to unpack it.
#[derive(Debug)]
pub(super) struct UnpackJob {
    /// The archive.
    pub(super) file: PathBuf,
    /// The archive's name in the sandbox.
    pub(super) name: String,
    /// The sandbox's path, with symbolic links resolved.
    pub(super) sandbox: PathBuf,
    pub(super) source: Source,
    pub(super) budget: Budget,
}

impl Archive {
    /// The format of a file with this name; `None` if it is not an archive.
    pub(super) fn by_name(name: &str) -> Option<Self> {
        use Compression::{Bzip2, Gzip, None, Xz};
        let suffixes = [
            (".tar", Archive::Tar(None)),
            (".tar.gz", Archive::Tar(Gzip)),
            (".tgz", Archive::Tar(Gzip)),
            (".tar.bz2", Archive::Tar(Bzip2)),
            (".tbz2", Archive::Tar(Bzip2)),
            (".tar.xz", Archive::Tar(Xz)),
            (".txz", Archive::Tar(Xz)),
            (".zip", Archive::Zip),
            (".gz", Archive::Gzip),
        ];
        suffixes.into_iter().find(|(suffix, _)| name.ends_with(suffix)).map(|(_, kind)| kind)
    }

    /// Unpacks the whole archive. This call blocks the thread.
    pub(super) fn unpack(self, from: &UnpackJob) -> Result<(), FetchError> {
        let file = File::open(&from.file).map_err(|error| from.archive_error(error))?;
        let file = BufReader::with_capacity(CHUNK_SIZE, file);
        match self {
            Archive::Tar(Compression::None) => from.tar(file),
            Archive::Tar(Compression::Gzip) => from.tar(flate2::bufread::MultiGzDecoder::new(file)),
            Archive::Tar(Compression::Bzip2) => from.tar(bzip2::bufread::MultiBzDecoder::new(file)),
            Archive::Tar(Compression::Xz) => from.tar(lzma_rust2::XzReader::new(file, true)),
            Archive::Zip => from.zip(file),
            Archive::Gzip => from.gzip(flate2::bufread::MultiGzDecoder::new(file)),
        }
    }
}

impl UnpackJob {
    fn tar(&self, reader: impl Read) -> Result<(), FetchError> {
        let mut archive = tar::Archive::new(reader);
        let mut restricted_folders = Vec::new();
        for entry in archive.entries().map_err(|error| self.archive_error(error))? {
            let mut entry = entry.map_err(|error| self.archive_error(error))?;
            let kind = entry.header().entry_type();
            let is_metadata = kind.is_pax_global_extensions() || kind.is_pax_local_extensions();
            let is_supported = kind.is_file()
                || kind.is_dir()
                || kind.is_symlink()
                || kind.is_hard_link()
                || kind.is_contiguous()
                || kind.is_gnu_sparse();
            let name = String::from_utf8_lossy(&entry.path_bytes()).into_owned();
            if is_metadata {
                continue;
            }
            if !is_supported {
                return self.refused(format!("`{name}` is a device or a pipe"));
            }
            self.budget.take(ENTRY_COST.saturating_add(entry.size()), &self.source)?;
            if kind.is_file()
                && let Some(sparse) =
                    sparse(&mut entry).map_err(|error| self.archive_error(error))?
            {
                self.sparse(sparse, &name, entry)?;
                continue;
            }
            let relative = normalize(Path::new(OsStr::from_bytes(&entry.path_bytes())));
            if kind.is_hard_link() {
                let target = entry.link_name().map_err(|error| self.archive_error(error))?;
                let target = target.unwrap_or_default().into_owned();
                if self.is_linked(&relative, &target).map_err(|error| self.archive_error(error))? {
                    continue;
                }
            }
            let is_inside =
                entry.unpack_in(&self.sandbox).map_err(|error| self.archive_error(error))?;
            if !is_inside {
                return self.refused(format!("`{name}` leads out of the sandbox"));
            }
            let mode = entry.header().mode().unwrap_or(0o755) & 0o777;
            if kind.is_dir() && mode & 0o700 != 0o700 && !relative.as_os_str().is_empty() {
                let path =
                    self.make_writable(&relative).map_err(|error| self.archive_error(error))?;
                restricted_folders.push((path, mode));
            }
        }
        for (path, mode) in restricted_folders.iter().rev() {
            set_mode(path, *mode).map_err(|error| self.archive_error(error))?;
        }
        Ok(())
    }

    fn sparse(
        &self,
        sparse: Sparse,
        name: &str,
        entry: tar::Entry<'_, impl Read>,
    ) -> Result<(), FetchError> {
        // Deduct the sparse file's full size from the budget. Its holes take no disk space now, but copying the file
        // may fill them in.
        self.budget.take(sparse.size, &self.source)?;
        let relative = normalize(sparse.name.as_deref().unwrap_or(Path::new(name)));
        let mode = entry.header().mode().unwrap_or(0o644) & 0o777;
        let written = self.path_of(&relative).and_then(|path| {
            let mut file = File::options().write(true).create_new(true).open(path)?;
            sparse.write(entry, &mut file)?;
            file.set_permissions(fs::Permissions::from_mode(mode))
        });
        written.map_err(|error| self.archive_error(error))
    }

    /// Returns true if `relative` is already a hard link to `target`. Otherwise removes any file at `relative`, as
    /// `tar` does.
    fn is_linked(&self, relative: &Path, target: &Path) -> io::Result<bool> {
        let path = confined::path_in(&self.sandbox, relative)?;
        let Ok(found) = fs::symlink_metadata(&path) else { return Ok(false) };
        let is_target = fs::symlink_metadata(self.sandbox.join(normalize(target)))
            .is_ok_and(|target| (target.dev(), target.ino()) == (found.dev(), found.ino()));
        if !is_target && !found.is_dir() {
            fs::remove_file(path)?;
        }
        Ok(is_target)
    }

    /// Makes a folder writable by the agent while the archive is being unpacked. Returns the folder's path with
    /// symlinks resolved.
    fn make_writable(&self, relative: &Path) -> io::Result<PathBuf> {
        let path = confined::path_in(&self.sandbox, relative)?;
        // Set the mode by path rather than through a descriptor, because even the folder's owner may lack permission to
        // open it. This cannot follow a symlink: this fetch created the folder, and nothing can replace it between the
        // check below and the mode change.
        if fs::symlink_metadata(&path)?.is_dir() {
            fs::set_permissions(&path, fs::Permissions::from_mode(0o700))?;
        }
        Ok(path)
    }

    fn zip(&self, reader: BufReader<File>) -> Result<(), FetchError> {
        let mut archive =
            zip::ZipArchive::new(reader).map_err(|error| self.archive_error(error))?;
        // Links are created last, so that nothing is written through them.
        let mut links = Vec::new();
        for index in 0..archive.len() {
            let mut entry = archive.by_index(index).map_err(|error| self.archive_error(error))?;
            let Some(name) = entry.enclosed_name() else {
                let name = String::from_utf8_lossy(entry.name_raw());
                return self.refused(format!("`{name}` leads out of the sandbox"));
            };
            self.budget.take(ENTRY_COST, &self.source)?;
            if entry.is_dir() {
                self.folder(&name).map_err(|error| self.archive_error(error))?;
            } else if entry.is_symlink() {
                let mut target = String::new();
                let length = entry.by_ref().take(4_096).read_to_string(&mut target);
                length.map_err(|error| self.archive_error(error))?;
                links.push((name, target));
            } else {
                let mode = entry.unix_mode().unwrap_or(0o644) & 0o777;
                let path = self.path_of(&name).map_err(|error| self.archive_error(error))?;
                self.write(&path, &mut entry, mode)?;
            }
        }
        for (name, target) in links {
            let path = self.path_of(&name).map_err(|error| self.archive_error(error))?;
            symlink(target, path).map_err(|error| self.archive_error(error))?;
        }
        Ok(())
    }

    fn gzip(&self, mut reader: impl Read) -> Result<(), FetchError> {
        let name = self.name.trim_suffix(".gz");
        let path = self.path_of(Path::new(name)).map_err(|error| self.archive_error(error))?;
        self.write(&path, &mut reader, 0o644)
    }

    fn folder(&self, name: &Path) -> io::Result<()> {
        match fs::create_dir(confined::path_in(&self.sandbox, name)?) {
            Err(error) if error.kind() == io::ErrorKind::AlreadyExists => Ok(()),
            created => created,
        }
    }

    /// Returns the path to which an entry is written, after removing any existing file there.
    fn path_of(&self, name: &Path) -> io::Result<PathBuf> {
        let path = confined::path_in(&self.sandbox, name)?;
        match fs::symlink_metadata(&path) {
            Ok(found) if !found.is_dir() => fs::remove_file(&path)?,
            Ok(_) | Err(_) => {}
        }
        Ok(path)
    }

    fn write(&self, path: &Path, from: &mut impl Read, mode: u32) -> Result<(), FetchError> {
        let file = File::options().write(true).create_new(true).open(path);
        let mut file = file.map_err(|error| self.archive_error(error))?;
        let mut chunk = vec![0; CHUNK_SIZE];
        loop {
            let length = match from.read(&mut chunk) {
                Ok(0) => break,
                Ok(length) => length,
                Err(error) if error.kind() == io::ErrorKind::Interrupted => continue,
                Err(error) => return Err(self.archive_error(error)),
            };
            self.budget.take(length as u64, &self.source)?;
            file.write_all(&chunk[..length]).map_err(|error| self.archive_error(error))?;
        }
        let mode = fs::Permissions::from_mode(mode);
        file.set_permissions(mode).map_err(|error| self.archive_error(error))
    }

    fn refused<T>(&self, why: String) -> Result<T, FetchError> {
        Err(FetchError::Archive { uri: self.source.display_uri(), why })
    }

    fn archive_error(&self, error: impl std::error::Error) -> FetchError {
        let mut why = error.to_string();
        if let Some(cause) = error.source() {
            why = format!("{why}: {cause}");
        }
        FetchError::Archive { uri: self.source.display_uri(), why }
    }
}

/// Parses the sparse file metadata in a tar entry's PAX extended headers, if there is any.
fn sparse(entry: &mut tar::Entry<'_, impl Read>) -> io::Result<Option<Sparse>> {
    let Some(extensions) = entry.pax_extensions()? else { return Ok(None) };
    let extensions: Vec<_> = extensions.collect::<io::Result<_>>()?;
    let records = extensions.iter();
    Sparse::of(records.filter_map(|record| Some((record.key().ok()?, record.value_bytes()))))
}

/// Makes an entry's path relative to the sandbox by dropping a leading `/`. Paths that contain `..` are rejected later,
/// when the entry is written.
fn normalize(path: &Path) -> PathBuf {
    path.components()
        .filter(|part| matches!(part, Component::Normal(_) | Component::ParentDir))
        .collect()
}

/// Sets the mode of a folder; fails if the path is no longer a folder.
fn set_mode(folder: &Path, mode: u32) -> io::Result<()> {
    let flags = OFlags::DIRECTORY | OFlags::NOFOLLOW;
    let opened = File::options().read(true).custom_flags(flags.bits().cast_signed()).open(folder);
    opened?.set_permissions(fs::Permissions::from_mode(mode))
}
