//! What the arguments of `ekiden cp` mean, by the rules of `docker cp`. They are the same in both directions.

use std::ffi::{OsStr, OsString};
use std::io;
use std::os::unix::ffi::OsStrExt as _;
use std::path::{Path, PathBuf};

use model::PathId;

/// What is copied.
#[derive(Debug, Clone, Copy)]
pub(super) struct Source<'a> {
    /// As it was typed.
    pub(super) path: &'a Path,
    pub(super) is_folder: bool,
}

/// What is at a destination.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Found {
    Nothing,
    File,
    Folder,
}

/// Where a source arrives.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Place {
    /// It must exist.
    pub(super) folder: PathBuf,
    /// `None` if only the contents of the source go into that folder.
    pub(super) name: Option<OsString>,
}

/// Reads `APP:PATH`. A path in a container starts from its root.
pub(super) fn remote(argument: &OsStr) -> Option<(PathId, String)> {
    let (app, path) = argument.to_str().filter(|it| !it.starts_with('.'))?.split_once(':')?;
    let app = crate::here::id(app).ok().filter(|it| !it.is_root())?;
    Some((app, format!("/{}", path.trim_start_matches('/'))))
}

/// Whether only a folder can be meant.
pub(super) fn names_folder(path: &Path) -> bool {
    path.as_os_str().as_bytes().ends_with(b"/") || names_contents(path)
}

fn names_contents(path: &Path) -> bool {
    let last = path.as_os_str().as_bytes().rsplit(|it| *it == b'/').find(|it| !it.is_empty());
    last.is_none_or(|it| it == b"." || it == b"..")
}

/// `typed` is the destination as it was given, and `real` is where it leads.
pub(super) fn place(
    source: Source<'_>,
    typed: &Path,
    real: &Path,
    found: Found,
) -> io::Result<Place> {
    let refuse = |problem: &str| Err(io::Error::other(format!("{} {problem}", typed.display())));
    match found {
        Found::Folder => {
            let name = source.path.file_name().filter(|_| !names_contents(source.path));
            Ok(Place { folder: real.to_owned(), name: name.map(OsStr::to_owned) })
        }
        Found::File if source.is_folder => refuse("is a file, so a folder cannot be copied to it"),
        Found::File if names_folder(typed) => refuse("is a file, not a folder"),
        Found::Nothing if names_folder(typed) && !source.is_folder => {
            refuse("does not exist; create that folder first")
        }
        Found::File | Found::Nothing => match real.parent().zip(real.file_name()) {
            Some((folder, name)) => {
                Ok(Place { folder: folder.to_owned(), name: Some(name.to_owned()) })
            }
            None => refuse("does not exist; create that folder first"),
        },
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_side_with_an_id_before_its_colon_is_in_a_container() {
        let read = |text: &str| remote(text.as_ref()).map(|(app, path)| format!("{app} {path}"));
        assert_eq!(read("/shop/web:/数据/a:b").as_deref(), Some("/shop/web /数据/a:b"));
        assert_eq!(read("web:etc/.").as_deref(), Some("/web /etc/."));
        for local in ["./web:etc", "../a:b", "/tmp/a", "-", ":a", "My File:1"] {
            assert_eq!(read(local), None, "{local}");
        }
    }

    #[test]
    fn a_source_arrives_where_docker_would_put_it() {
        use Found::*;
        for (source, is_folder, typed, found, expected) in [
            ("/s/f", false, "/d/new", Nothing, Some("/d new")),
            ("/s/f", false, "/d/new/", Nothing, None),
            ("/s/f", false, "/d/old", File, Some("/d old")),
            ("/s/f", false, "/d/old/", File, None),
            ("/s/f", false, "/d", Folder, Some("/d f")),
            ("/s", true, "/d/new", Nothing, Some("/d new")),
            ("/s/.", true, "/d/new/", Nothing, Some("/d new")),
            ("/s", true, "/d/old", File, None),
            ("/s", true, "/d", Folder, Some("/d s")),
            ("/s/", true, "/d", Folder, Some("/d s")),
            ("/s/.", true, "/d", Folder, Some("/d ")),
            (".", true, "/d", Folder, Some("/d ")),
            ("/", true, "/d", Folder, Some("/d ")),
        ] {
            let (from, to) = (Source { path: source.as_ref(), is_folder }, Path::new(typed));
            let shown = place(from, to, to, found).ok().map(|it| {
                format!("{} {}", it.folder.display(), it.name.unwrap_or_default().display())
            });
            assert_eq!(shown.as_deref(), expected, "{source} to {typed}");
        }
    }
}
