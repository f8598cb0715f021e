//! Folder listings, with the same details as `ls -l`.

use std::ffi::{OsStr, OsString};
use std::fs::{self, Metadata};
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::{FileTypeExt, MetadataExt, PermissionsExt};
use std::path::Path;

use console_data::{Direction, ListQuery, Page};
use proto::mesos::v1::{FileInfo, TimeInfo};
use rustix::fs::{Dir, FileType, Mode, OFlags, openat};
use wire::mesos::v0::FileEntry;

use super::sandbox_file::SandboxFile;
use super::{FileError, names, refused};

/// Maximum number of entries that `/files/browse` lists. Larger folders can be read page by page.
const MAX_ENTRIES: usize = 50_000;

/// Maximum number of entries that a folder may have and still be listed page by page.
const MAX_NAMES: usize = 1_000_000;

/// The entries of a folder, sorted by path; empty if `sandbox_file` is not a folder.
pub(super) fn entries(path: &str, sandbox_file: &SandboxFile) -> Result<Vec<FileEntry>, FileError> {
    let Some(folder) = Folder::open(path, sandbox_file)? else { return Ok(Vec::new()) };
    let names = folder.names(MAX_ENTRIES)?;
    let mut entries: Vec<_> = names.iter().filter_map(|raw| folder.entry(&raw.name)).collect();
    entries.sort_by(|a, b| a.path.cmp(&b.path));
    Ok(entries)
}

/// Like [`entries`], in the format of the operator API.
pub(super) fn infos(path: &str, sandbox_file: &SandboxFile) -> Result<Vec<FileInfo>, FileError> {
    let Some(folder) = Folder::open(path, sandbox_file)? else { return Ok(Vec::new()) };
    let mut names = folder.names(MAX_ENTRIES)?;
    names.sort_by(|a, b| a.name.cmp(&b.name));
    let found = names.iter().filter_map(|raw| folder.inspect(&raw.name));
    let infos = found.map(|(path, metadata)| FileInfo {
        path,
        nlink: i32::try_from(metadata.nlink()).ok(),
        size: Some(metadata.len()),
        mtime: Some(TimeInfo { nanoseconds: metadata.mtime().saturating_mul(1_000_000_000) }),
        mode: Some(metadata.mode()),
        uid: Some(name_of(&folder.names.users, metadata.uid())),
        gid: Some(name_of(&folder.names.groups, metadata.gid())),
    });
    Ok(infos.collect())
}

/// Which entries to list, and in which order.
#[derive(Debug, Clone, Default)]
pub(super) struct PageRequest {
    pub(super) list: ListQuery,
    /// Number of entries to skip. If set, it overrides the page number.
    pub(super) offset: Option<usize>,
}

/// Returns one page of a folder listing, with subfolders first. Reads metadata only for the entries on that page,
/// unless the sort order needs the metadata of every entry.
pub(super) fn page(
    path: &str,
    sandbox_file: &SandboxFile,
    request: &PageRequest,
) -> Result<Page<FileEntry>, FileError> {
    let Some(folder) = Folder::open(path, sandbox_file)? else { return Ok(Page::default()) };
    let mut names = folder.names(MAX_NAMES)?;
    let total = names.len() as u64;
    let filter = request.list.q.to_lowercase();
    names.retain(|raw| filter.is_empty() || raw.name_as_text().to_lowercase().contains(&filter));
    let matching = names.len() as u64;
    let size = request.list.page_size();
    let (length, number) = (size as usize, request.list.page_number());
    let first = request.offset.unwrap_or((number as usize - 1).saturating_mul(length));
    let is_descending = !request.list.sort.is_empty() && request.list.dir == Direction::Desc;
    let rows = match request.list.sort.as_str() {
        "" | "name" => {
            names.sort_by(|a, b| {
                let by_name = a.name.cmp(&b.name);
                let by_name = if is_descending { by_name.reverse() } else { by_name };
                b.is_folder.cmp(&a.is_folder).then(by_name)
            });
            let shown = names.iter().skip(first).take(length);
            shown.filter_map(|raw| folder.entry(&raw.name)).collect()
        }
        order @ ("size" | "modified") => {
            let mut entries: Vec<_> =
                names.iter().filter_map(|raw| folder.entry(&raw.name)).collect();
            entries.sort_by(|a, b| {
                let by_value =
                    if order == "size" { a.size.cmp(&b.size) } else { a.mtime.total_cmp(&b.mtime) };
                let by_value = if is_descending { by_value.reverse() } else { by_value };
                is_folder(b).cmp(&is_folder(a)).then(by_value).then_with(|| a.path.cmp(&b.path))
            });
            entries.into_iter().skip(first).take(length).collect()
        }
        other => {
            let text = format!("'sort' is '{other}', but must be name, size or modified.");
            return Err(FileError::Invalid(text));
        }
    };
    let page = u32::try_from(first / length + 1).unwrap_or(u32::MAX);
    Ok(Page { rows, total, matching, page, size, states: Vec::new() })
}

fn is_folder(entry: &FileEntry) -> bool {
    entry.mode.starts_with('d')
}

/// An open folder.
struct Folder<'a> {
    path: &'a str,
    sandbox_file: &'a SandboxFile,
    folder: fs::File,
    names: Names,
}

/// A directory entry whose metadata has not been read yet.
struct RawEntry {
    name: OsString,
    is_folder: bool,
}

impl RawEntry {
    fn name_as_text(&self) -> String {
        names::shown(self.name.as_bytes())
    }
}

impl<'a> Folder<'a> {
    /// Opens the folder; `None` if `sandbox_file` is not a folder.
    fn open(path: &'a str, sandbox_file: &'a SandboxFile) -> Result<Option<Self>, FileError> {
        let found = sandbox_file
            .open_for_metadata(path)?
            .metadata()
            .map_err(|error| refused(path, &error))?;
        if !found.is_dir() {
            return Ok(None);
        }
        Ok(Some(Self {
            path,
            sandbox_file,
            folder: sandbox_file.open(path)?,
            names: Names::read(),
        }))
    }

    fn names(&self, max: usize) -> Result<Vec<RawEntry>, FileError> {
        let broken = |errno: rustix::io::Errno| refused(self.path, &errno.into());
        let mut names = Vec::new();
        for entry in Dir::read_from(&self.folder).map_err(broken)? {
            let entry = entry.map_err(broken)?;
            let name = entry.file_name().to_bytes();
            if name == b"." || name == b".." {
                continue;
            }
            if names.len() == max {
                let path = self.path;
                return Err(FileError::Invalid(format!("'{path}' has more than {max} entries")));
            }
            let name = OsStr::from_bytes(name).to_owned();
            let is_folder = match entry.file_type() {
                FileType::Directory => true,
                // The entry is a link, or the file system does not report its type. Inspect the entry to find out
                // whether it is a folder.
                FileType::Symlink | FileType::Unknown => {
                    self.entry(&name).is_some_and(|entry| is_folder(&entry))
                }
                _ => false,
            };
            names.push(RawEntry { name, is_folder });
        }
        Ok(names)
    }

    /// An entry with its `ls -l` details; `None` if it has disappeared in the meantime.
    fn entry(&self, name: &OsStr) -> Option<FileEntry> {
        self.inspect(name).map(|(path, metadata)| self.names.file_entry(path, &metadata))
    }

    /// Returns the entry's path as the client sees it, and its metadata.
    fn inspect(&self, name: &OsStr) -> Option<(String, Metadata)> {
        let flags = OFlags::PATH | OFlags::NOFOLLOW | OFlags::CLOEXEC;
        let handle = openat(&self.folder, name, flags, Mode::empty()).ok()?;
        let metadata = fs::File::from(handle).metadata().ok()?;
        // Compat: Mesos follows every link. Here, if a link is broken or leads out of the sandbox, it is listed as a
        // link.
        let target = || {
            self.sandbox_file.entry(Path::new(name))?.open_for_metadata("").ok()?.metadata().ok()
        };
        let followed = metadata.is_symlink().then(target).flatten();
        let full = format!("{}/{}", self.path.trim_end_matches('/'), names::shown(name.as_bytes()));
        Some((full, followed.unwrap_or(metadata)))
    }
}

/// The system's tables of users and groups.
struct Names {
    users: String,
    groups: String,
}

impl Names {
    fn read() -> Self {
        let read = |table| fs::read_to_string(table).unwrap_or_default();
        Self { users: read("/etc/passwd"), groups: read("/etc/group") }
    }

    #[expect(clippy::cast_precision_loss, reason = "seconds since 1970 fit into 53 bits")]
    fn file_entry(&self, path: String, metadata: &Metadata) -> FileEntry {
        FileEntry {
            path,
            nlink: metadata.nlink(),
            size: metadata.len(),
            mtime: metadata.mtime() as f64,
            mode: mode(metadata),
            uid: name_of(&self.users, metadata.uid()),
            gid: name_of(&self.groups, metadata.gid()),
        }
    }
}

/// The file mode in `ls -l` notation.
fn mode(metadata: &Metadata) -> String {
    let kind = metadata.file_type();
    let first = if kind.is_dir() {
        'd'
    } else if kind.is_symlink() {
        'l'
    } else if kind.is_char_device() {
        'c'
    } else if kind.is_block_device() {
        'b'
    } else if kind.is_fifo() {
        'p'
    } else if kind.is_socket() {
        's'
    } else {
        '-'
    };
    let bits = metadata.permissions().mode();
    let letters = "rwxrwxrwx".chars().enumerate();
    let letters = letters
        .map(|(position, letter)| if bits & (0o400 >> position) == 0 { '-' } else { letter });
    [first].into_iter().chain(letters).collect()
}

/// Looks up the name of the user or group `id` in `table`, which is text in the format of `/etc/passwd` or
/// `/etc/group`. If there is no such entry, returns `id` as a string.
fn name_of(table: &str, id: u32) -> String {
    let id = id.to_string();
    let line = table.lines().find(|line| line.split(':').nth(2) == Some(&id));
    line.and_then(|line| line.split(':').next()).map_or(id.clone(), str::to_owned)
}
