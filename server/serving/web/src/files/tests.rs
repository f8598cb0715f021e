//! Tests that sandboxes are served, and that no other files on the machine are.

use std::fs;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};

use axum::http::{HeaderValue, header};
use tempfile::TempDir;

use super::download::{Range, disposition, range};
use super::listing::{PageRequest, entries, page};
use super::*;

/// Creates a work directory that contains one sandbox of agent `S0`. Returns the directory, its canonical path and the
/// sandbox's path.
fn work_dir() -> (TempDir, PathBuf, PathBuf) {
    let folder = TempDir::new().unwrap();
    let root = fs::canonicalize(folder.path()).unwrap();
    let runs = root.join("slaves/S0/frameworks/F/executors/nginx.1/runs");
    let sandbox = runs.join("c1");
    fs::create_dir_all(sandbox.join("logs")).unwrap();
    fs::write(sandbox.join("stdout"), "hello\n").unwrap();
    fs::write(root.join("secret"), "no").unwrap();
    symlink("c1", runs.join("latest")).unwrap();
    symlink(root.join("secret"), sandbox.join("out")).unwrap();
    symlink("stdout", sandbox.join("in")).unwrap();
    (folder, root, sandbox)
}

fn found(root: &Path, path: &str) -> Result<PathBuf, FileError> {
    SandboxFile::find(root, Some("S0"), path)
        .map(|sandbox_file| sandbox_file.sandbox.join(sandbox_file.relative))
}

#[test]
fn a_sandbox_is_found_under_its_three_names() {
    let (_folder, root, sandbox) = work_dir();
    let latest = sandbox.with_file_name("latest");
    for name in [
        sandbox.display().to_string(),
        latest.display().to_string(),
        "/frameworks/F/executors/nginx.1/runs/latest".to_owned(),
    ] {
        assert_eq!(found(&root, &name), Ok(sandbox.clone()), "{name}");
        assert_eq!(found(&root, &format!("{name}/stdout")), Ok(sandbox.join("stdout")), "{name}");
    }
    assert_eq!(found(&root, &format!("{}/in", sandbox.display())), Ok(sandbox.join("stdout")));
}

#[test]
fn a_path_that_leaves_its_sandbox_is_refused() {
    let (_folder, root, sandbox) = work_dir();
    let sandbox = sandbox.display();
    for path in [
        format!("{sandbox}/out"),
        format!("{sandbox}/../../../../../../../../secret"),
        format!("{sandbox}/../latest/out"),
    ] {
        assert_eq!(
            found(&root, &path),
            Err(FileError::Invalid(format!("'{path}' is inaccessible"))),
            "{path}"
        );
    }
}

#[test]
fn paths_outside_any_sandbox_are_not_found() {
    let (_folder, root, _) = work_dir();
    let secret = root.join("secret").display().to_string();
    let above = root.join("slaves/S0").display().to_string();
    let up = format!("{}/slaves/../frameworks/F/executors/nginx.1/runs/c1", root.display());
    let gone = "/frameworks/F/executors/other/runs/latest".to_owned();
    for path in
        ["/etc/passwd".to_owned(), "/".to_owned(), "relative".to_owned(), secret, above, up, gone]
    {
        assert_eq!(found(&root, &path), Err(FileError::NotFound(path.clone())), "{path}");
    }
}

/// Resolves a path that starts with the sandbox's real name.
fn sandbox_file(root: &Path, path: &Path) -> SandboxFile {
    SandboxFile::find(root, Some("S0"), &path.display().to_string()).unwrap()
}

#[test]
fn a_listing_is_sorted_and_follows_links_that_stay_inside() {
    let (_folder, root, sandbox) = work_dir();
    symlink("logs", sandbox.join("logs-link")).unwrap();
    symlink("nowhere", sandbox.join("lost")).unwrap();
    let entries_of = |path: &Path| entries("/x/", &sandbox_file(&root, path)).unwrap();
    let found = entries_of(&sandbox);
    let names: Vec<_> = found.iter().map(|entry| (entry.path.as_str(), &entry.mode[..1])).collect();
    assert_eq!(
        names,
        [
            ("/x/in", "-"),
            ("/x/logs", "d"),
            ("/x/logs-link", "d"),
            ("/x/lost", "l"),
            ("/x/out", "l"),
            ("/x/stdout", "-")
        ]
    );
    assert_eq!((found[0].size, found[5].size), (6, 6));
    // The size of a link is the length of its target's path, and reveals nothing about the target.
    assert_eq!(found[4].size, root.join("secret").display().to_string().len() as u64);
    assert_eq!(entries_of(&sandbox.join("stdout")), Vec::new());
    assert_eq!(entries_of(&sandbox.join("logs")), Vec::new());
}

#[test]
fn a_large_folder_is_paginated_filtered_and_sorted() {
    let (_folder, root, sandbox) = work_dir();
    let many = sandbox.join("logs");
    for number in 0..120 {
        fs::write(many.join(format!("{number:03}.log")), vec![b'x'; 200 - number]).unwrap();
    }
    fs::create_dir(many.join("sub")).unwrap();
    let sandbox_file = sandbox_file(&root, &many);
    let list_page = |query: &str, offset| {
        let request = PageRequest { list: ListQuery::from_query(query, ""), offset };
        let page = page("/x", &sandbox_file, &request)?;
        let names: Vec<String> = page.rows.iter().map(|row| row.path.clone()).collect();
        Ok::<_, FileError>((names, page.total, page.matching, page.page))
    };
    let (names, total, matching, _) = list_page("", None).unwrap();
    assert_eq!((names.len(), total, matching), (50, 121, 121));
    assert_eq!(names[..2], ["/x/sub", "/x/000.log"], "folders come first");
    let (names, .., number) = list_page("page=3", None).unwrap();
    assert_eq!((names.len(), number, names[0].as_str()), (21, 3, "/x/099.log"));
    let (names, ..) = list_page("size=2", Some(7)).unwrap();
    assert_eq!(names, ["/x/006.log", "/x/007.log"]);
    let (names, _, matching, _) = list_page("q=11&sort=size&dir=asc&size=2", None).unwrap();
    assert_eq!((names, matching), (vec!["/x/119.log".to_owned(), "/x/118.log".to_owned()], 11));
    let (names, ..) = list_page("sort=name&size=2", None).unwrap();
    assert_eq!(
        names,
        ["/x/sub", "/x/119.log"],
        "the default direction of a sorted column is descending"
    );
    assert!(matches!(list_page("sort=colour", None), Err(FileError::Invalid(_))));
}

#[test]
fn non_utf8_names_are_listed_and_resolved() {
    use std::ffi::OsStr;
    use std::os::unix::ffi::OsStrExt;
    let (_folder, root, sandbox) = work_dir();
    // Two names of equal length that would look identical after a lossy UTF-8 conversion.
    for (name, text) in [(&b"\xc8\xd5"[..], "one"), (b"\xce\xc4", "two")] {
        let folder = sandbox.join("logs").join(OsStr::from_bytes(name));
        fs::create_dir(&folder).unwrap();
        fs::write(folder.join("app.log"), text).unwrap();
    }
    let folder = format!("{}/logs", sandbox.display());
    let listed = entries(&folder, &sandbox_file(&root, &sandbox.join("logs"))).unwrap();
    let texts = listed.iter().map(|entry| {
        fs::read_to_string(found(&root, &format!("{}/app.log", entry.path)).unwrap()).unwrap()
    });
    assert_eq!(texts.collect::<Vec<_>>(), ["one", "two"]);
}

#[test]
fn a_symlink_inserted_after_resolving_a_path_is_not_followed() {
    let (_folder, root, sandbox) = work_dir();
    fs::write(sandbox.join("logs/app.log"), "mine").unwrap();
    let (file, folder) = (
        sandbox_file(&root, &sandbox.join("stdout")),
        sandbox_file(&root, &sandbox.join("logs/app.log")),
    );
    fs::remove_file(sandbox.join("stdout")).unwrap();
    symlink(root.join("secret"), sandbox.join("stdout")).unwrap();
    fs::rename(sandbox.join("logs"), sandbox.join("moved")).unwrap();
    symlink(&root, sandbox.join("logs")).unwrap();
    fs::write(root.join("app.log"), "no").unwrap();
    let inaccessible = FileError::Invalid("'/p' is inaccessible".to_owned());
    assert_eq!(file.open("/p").map(drop), Err(inaccessible));
    assert_eq!(folder.open("/p").map(drop), Err(FileError::NotFound("/p".to_owned())));
}

#[test]
fn a_single_range_is_served_and_invalid_ranges_select_the_whole_file() {
    let parse = |text: &str| {
        let mut headers = HeaderMap::new();
        headers.insert(header::RANGE, HeaderValue::try_from(text).unwrap());
        range(&headers, 100)
    };
    assert_eq!(parse("bytes=0-9"), Range::Part { first: 0, last: 9 });
    assert_eq!(parse("bytes=90-"), Range::Part { first: 90, last: 99 });
    assert_eq!(parse("bytes=-5"), Range::Part { first: 95, last: 99 });
    assert_eq!(parse("bytes=50-1000"), Range::Part { first: 50, last: 99 });
    assert_eq!(parse("bytes=100-"), Range::Outside);
    assert_eq!(parse("bytes=-500"), Range::Part { first: 0, last: 99 });
    assert_eq!(parse("bytes=-0"), Range::Outside);
    assert_eq!(parse("bytes=9-3"), Range::Whole);
    assert_eq!(parse("bytes=0-1,5-6"), Range::Whole);
    assert_eq!(parse("lines=1-2"), Range::Whole);
    assert_eq!(range(&HeaderMap::new(), 100), Range::Whole);
    let mut headers = HeaderMap::new();
    headers.insert(header::RANGE, HeaderValue::from_static("bytes=0-9"));
    assert_eq!(range(&headers, 0), Range::Outside);
    headers.insert(header::IF_RANGE, HeaderValue::from_static("\"v1\""));
    assert_eq!(range(&headers, 100), Range::Whole);
}

#[test]
fn file_names_are_sanitized_for_content_disposition() {
    assert_eq!(disposition("stdout"), "attachment; filename=stdout");
    assert_eq!(disposition("my \"log\".txt"), "attachment; filename=\"my _log_.txt\"");
    assert_eq!(disposition("a\nb"), "attachment");
}
