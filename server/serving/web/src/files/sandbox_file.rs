//! Resolves a path to a file in a sandbox, and opens it.
//!
//! A sandbox is reachable by three paths: its run directory, the `runs/latest` symlink, and
//! `/frameworks/<f>/executors/<e>/runs/latest`. First, all symlinks in a path are resolved, and the result must still
//! be inside the sandbox. The file is then opened one path component at a time, without following symlinks, so a task
//! cannot escape by inserting a symlink in the meantime.

use std::fs::{self, File};
use std::os::fd::OwnedFd;
use std::path::{Component, Path, PathBuf};

use rustix::fs::{CWD, Mode, OFlags, openat};
use rustix::io::Errno;

use super::{FileError, names, refused};

/// Flags for opening each path component: never follow a symlink.
const NO_SYMLINKS: OFlags = OFlags::NOFOLLOW.union(OFlags::CLOEXEC);

/// A file or folder in a sandbox.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct SandboxFile {
    /// The sandbox's real path.
    pub(super) sandbox: PathBuf,
    /// The path relative to the sandbox, with all symlinks resolved.
    pub(super) relative: PathBuf,
}

impl SandboxFile {
    /// Resolves a path, which must name a sandbox and must not lead out of that sandbox.
    pub(super) fn find(
        work_dir: &Path,
        agent: Option<&str>,
        path: &str,
    ) -> Result<Self, FileError> {
        let not_found = || FileError::NotFound(path.to_owned());
        let (sandbox, inside) = sandbox_of(work_dir, agent, path).ok_or_else(not_found)?;
        let sandbox = fs::canonicalize(&sandbox).map_err(|error| refused(path, &error))?;
        if !sandbox.starts_with(work_dir) {
            return Err(not_found());
        }
        let real = fs::canonicalize(sandbox.join(&inside)).or_else(|error| {
            // The requested path may contain escapes for a file name that is not valid UTF-8. Unescape the path and try
            // again.
            let raw = inside.to_str().and_then(names::unescape);
            raw.map_or(Err(error), |raw| fs::canonicalize(sandbox.join(raw)))
        });
        let real = real.map_err(|error| refused(path, &error))?;
        let relative = real.strip_prefix(&sandbox).map_err(|_| inaccessible(path))?.to_owned();
        Ok(Self { sandbox, relative })
    }

    /// Wraps `file`, which lies outside the sandboxes, such as the agent's log. The agent serves the file under `path`.
    pub(super) fn of_file(file: &Path, path: &str) -> Result<Self, FileError> {
        let real = fs::canonicalize(file).map_err(|error| refused(path, &error))?;
        Ok(Self { sandbox: real, relative: PathBuf::new() })
    }

    /// Resolves an entry of this folder; `None` if it leads out of the sandbox.
    pub(super) fn entry(&self, name: &Path) -> Option<Self> {
        let real = fs::canonicalize(self.sandbox.join(&self.relative).join(name)).ok()?;
        let relative = real.strip_prefix(&self.sandbox).ok()?.to_owned();
        Some(Self { sandbox: self.sandbox.clone(), relative })
    }

    /// Opens the file or folder for reading. Never blocks, even on a pipe or a device.
    pub(super) fn open(&self, path: &str) -> Result<File, FileError> {
        self.walk(path, OFlags::RDONLY | OFlags::NONBLOCK)
    }

    /// Opens the file or folder only to read its metadata.
    pub(super) fn open_for_metadata(&self, path: &str) -> Result<File, FileError> {
        self.walk(path, OFlags::PATH)
    }

    fn walk(&self, path: &str, flags: OFlags) -> Result<File, FileError> {
        let step = OFlags::PATH | OFlags::DIRECTORY;
        let open_all = || -> Result<OwnedFd, Errno> {
            let mut names = self.relative.components().peekable();
            let first = if names.peek().is_some() { step } else { flags };
            let mut current = openat(CWD, &self.sandbox, first | NO_SYMLINKS, Mode::empty())?;
            while let Some(name) = names.next() {
                let flags = if names.peek().is_some() { step } else { flags };
                current = openat(&current, name.as_os_str(), flags | NO_SYMLINKS, Mode::empty())?;
            }
            Ok(current)
        };
        open_all().map(File::from).map_err(|errno| match errno {
            Errno::LOOP => inaccessible(path),
            errno => refused(path, &errno.into()),
        })
    }
}

fn inaccessible(path: &str) -> FileError {
    FileError::Invalid(format!("'{path}' is inaccessible"))
}

/// Splits a path into the sandbox and the relative path inside it.
fn sandbox_of(work_dir: &Path, agent: Option<&str>, path: &str) -> Option<(PathBuf, PathBuf)> {
    let path = Path::new(path);
    let slaves = work_dir.join("slaves");
    let (owner, rest) = match path.strip_prefix(&slaves) {
        Ok(rest) => {
            let mut parts = rest.components();
            let Component::Normal(owner) = parts.next()? else { return None };
            (owner.to_owned(), parts.as_path().to_owned())
        }
        Err(_) => (agent?.into(), path.strip_prefix("/").ok()?.to_owned()),
    };
    let mut parts = rest.components();
    let mut sandbox = slaves.join(owner);
    for expected in ["frameworks", "executors", "runs"] {
        let (Component::Normal(word), Component::Normal(name)) = (parts.next()?, parts.next()?)
        else {
            return None;
        };
        if word != expected {
            return None;
        }
        sandbox = sandbox.join(word).join(name);
    }
    Some((sandbox, parts.as_path().to_owned()))
}
