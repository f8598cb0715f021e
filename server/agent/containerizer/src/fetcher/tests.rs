//! Tests fetching of both valid and invalid files, from a test web server and from the local file system.

mod archives;
mod caching;
mod repeated;
mod tls;
mod web;

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::time::Duration;

use rustix::fs::{CWD, Mode, mkfifoat};
use tempfile::TempDir;

use self::web::Web;
use super::*;

/// A fetcher with its folders and a sandbox.
pub(super) struct Fixture {
    pub(super) fetcher: Fetcher,
    folder: TempDir,
}

impl Fixture {
    pub(super) fn new() -> Self {
        Self::with(|_| {})
    }

    pub(super) fn with(change: impl FnOnce(&mut FetcherConfig)) -> Self {
        let folder = tempfile::tempdir().unwrap();
        let mut config = FetcherConfig {
            cache_dir: folder.path().join("cache"),
            cache_size: 1 << 20,
            stall_timeout: Duration::from_secs(20),
            frameworks_home: None,
            limit: 1 << 20,
        };
        change(&mut config);
        fs::create_dir(folder.path().join("sandbox")).unwrap();
        Self { fetcher: Fetcher::new(config).unwrap(), folder }
    }

    pub(super) fn sandbox(&self) -> PathBuf {
        self.folder.path().join("sandbox")
    }

    /// Writes a file next to the sandbox and returns its path.
    pub(super) fn file(&self, name: &str, content: &[u8]) -> PathBuf {
        let path = self.folder.path().join(name);
        fs::write(&path, content).unwrap();
        path
    }

    pub(super) async fn fetch(&self, items: &[FetchItem]) -> Result<(), FetchError> {
        self.fetcher.fetch(items, &self.sandbox(), None).await
    }

    /// The files in the sandbox, sorted.
    pub(super) fn listing(&self) -> Vec<String> {
        let mut found = Vec::new();
        list(&self.sandbox(), Path::new(""), &mut found);
        found.sort();
        found
    }

    pub(super) fn text(&self, name: &str) -> String {
        fs::read_to_string(self.sandbox().join(name)).unwrap()
    }

    fn mode(&self, name: &str) -> u32 {
        fs::metadata(self.sandbox().join(name)).unwrap().permissions().mode() & 0o7777
    }
}

fn list(folder: &Path, prefix: &Path, found: &mut Vec<String>) {
    for entry in fs::read_dir(folder).unwrap() {
        let entry = entry.unwrap();
        let name = prefix.join(entry.file_name());
        if entry.file_type().unwrap().is_dir() {
            list(&entry.path(), &name, found);
        } else {
            found.push(name.display().to_string());
        }
    }
}

pub(super) fn item(uri: impl Into<String>) -> FetchItem {
    FetchItem { uri: uri.into(), executable: false, extract: true, cache: false, output_file: None }
}

pub(super) fn path_item(path: &Path) -> FetchItem {
    item(path.display().to_string())
}

#[tokio::test]
async fn a_download_is_saved_in_the_sandbox_under_its_file_name() {
    let (fixture, web) = (Fixture::new(), Web::start().await);
    fixture.fetch(&[item(web.url("/file.txt?token=1"))]).await.unwrap();
    assert_eq!(fixture.listing(), ["file.txt"]);
    assert_eq!(fixture.text("file.txt"), web::FILE);
    assert_eq!(fixture.mode("file.txt"), 0o644);
}

#[tokio::test]
async fn a_redirect_is_followed_and_the_requested_name_is_kept() {
    let (fixture, web) = (Fixture::new(), Web::start().await);
    fixture.fetch(&[item(web.url("/moved"))]).await.unwrap();
    assert_eq!(fixture.text("moved"), web::FILE);
}

#[tokio::test]
async fn a_local_file_keeps_its_mode_unless_it_is_marked_executable() {
    let fixture = Fixture::new();
    let program = fixture.file("run.sh", b"#!/bin/sh\n");
    fs::set_permissions(&program, fs::Permissions::from_mode(0o4750)).unwrap();
    let as_program = FetchItem {
        executable: true,
        output_file: Some("bin/start".to_owned()),
        ..path_item(&program)
    };
    let as_url = item(format!("file://{}", program.display()));
    fixture.fetch(&[as_url, as_program]).await.unwrap();
    assert_eq!(fixture.listing(), ["bin/start", "run.sh"]);
    assert_eq!(fixture.mode("run.sh"), 0o750, "a set-user-id bit is not carried over");
    assert_eq!(fixture.mode("bin/start"), 0o755);
}

#[tokio::test]
async fn a_relative_path_is_found_under_the_frameworks_home() {
    let home = tempfile::tempdir().unwrap();
    fs::write(home.path().join("a.conf"), "x").unwrap();
    let fixture = Fixture::with(|config| config.frameworks_home = Some(home.path().to_owned()));
    fixture.fetch(&[item("a.conf")]).await.unwrap();
    assert_eq!(fixture.text("a.conf"), "x");
}

#[tokio::test]
async fn fetched_files_are_owned_by_the_tasks_user() {
    use std::os::unix::fs::MetadataExt;
    let fixture = Fixture::new();
    let file = fixture.file("a", b"x");
    let named = FetchItem { output_file: Some("in/a".to_owned()), ..path_item(&file) };
    let owner = Owner { uid: 12_345, gid: 54_321 };
    fixture.fetcher.fetch(&[named], &fixture.sandbox(), Some(owner)).await.unwrap();
    for path in ["", "in", "in/a"] {
        let found = fs::metadata(fixture.sandbox().join(path)).unwrap();
        assert_eq!((found.uid(), found.gid()), (owner.uid, owner.gid), "{path}");
    }
}

#[tokio::test]
async fn an_http_error_status_is_reported_as_the_reason() {
    let (fixture, web) = (Fixture::new(), Web::start().await);
    let failed = fixture.fetch(&[item(web.url("/none"))]).await.unwrap_err().to_string();
    assert_eq!(
        failed,
        format!("Failed to fetch `{}`: the server answered 404 Not Found", web.url("/none"))
    );
    assert!(fixture.listing().is_empty());
}

#[tokio::test]
async fn a_refused_connection_is_reported_with_the_url() {
    let fixture = Fixture::new();
    // Bound, so that no other program uses the port, but not listening.
    let closed = tokio::net::TcpSocket::new_v4().unwrap();
    closed.bind("127.0.0.1:0".parse().unwrap()).unwrap();
    let url = format!("http://{}/x", closed.local_addr().unwrap());
    let failed = fixture.fetch(&[item(&url)]).await.unwrap_err().to_string();
    assert!(failed.contains(&url) && failed.contains("refused"), "{failed}");
}

#[tokio::test]
async fn an_endless_download_stops_at_the_size_limit() {
    let (fixture, web) = (Fixture::with(|config| config.limit = 300_000), Web::start().await);
    let failed = fixture.fetch(&[item(web.url("/endless"))]).await.unwrap_err();
    assert!(matches!(failed, FetchError::TooLarge { limit: 300_000, .. }), "{failed}");
    assert!(failed.to_string().contains("--fetcher_size_limit"), "{failed}");
    assert!(fixture.listing().is_empty(), "the incomplete file is removed");
}

#[tokio::test]
async fn the_size_limit_covers_all_files_of_a_task() {
    let fixture = Fixture::with(|config| config.limit = 100);
    let (one, two) = (fixture.file("one", &[b'x'; 60]), fixture.file("two", &[b'x'; 60]));
    let failed = fixture.fetch(&[path_item(&one), path_item(&two)]).await.unwrap_err();
    assert!(failed.to_string().contains("/two`"), "{failed}");
    assert_eq!(fixture.listing(), ["one"]);
}

#[tokio::test]
async fn a_stalled_download_times_out() {
    let web = Web::start().await;
    let fixture = Fixture::with(|config| config.stall_timeout = Duration::from_millis(200));
    for path in ["/silent", "/stalls"] {
        let failed = fixture.fetch(&[item(web.url(path))]).await.unwrap_err().to_string();
        assert!(failed.contains("the download stalled"), "{failed}");
    }
    assert!(fixture.listing().is_empty());
}

#[tokio::test]
async fn a_truncated_download_fails_and_leaves_no_file() {
    let (fixture, web) = (Fixture::new(), Web::start().await);
    let failed = fixture.fetch(&[item(web.url("/half"))]).await;
    assert!(failed.is_err());
    assert!(fixture.listing().is_empty());
}

#[tokio::test]
async fn pipes_folders_and_missing_files_are_refused() {
    let fixture = Fixture::new();
    let (pipe, folder) = (fixture.folder.path().join("pipe"), fixture.folder.path().join("folder"));
    mkfifoat(CWD, &pipe, Mode::RUSR | Mode::WUSR).unwrap();
    fs::create_dir(&folder).unwrap();
    for path in [pipe, folder] {
        let failed = fixture.fetch(&[path_item(&path)]).await.unwrap_err().to_string();
        assert!(failed.contains("it is not a regular file"), "{failed}");
    }
    let failed = fixture.fetch(&[item("/no/such/file")]).await.unwrap_err().to_string();
    assert!(failed.contains("`/no/such/file`") && failed.contains("No such file"), "{failed}");
}

#[tokio::test]
async fn later_items_cannot_write_through_symlinks_from_earlier_items() {
    let fixture = Fixture::new();
    let other = tempfile::tempdir().unwrap();
    let trap = fixture.file("trap.tar", &archives::tar_with_link("out", other.path()));
    let file = fixture.file("a", b"x");
    let through = FetchItem { output_file: Some("out/a".to_owned()), ..path_item(&file) };
    let failed = fixture.fetch(&[path_item(&trap), through]).await.unwrap_err().to_string();
    assert!(failed.contains("leads out of the sandbox"), "{failed}");
    assert_eq!(fs::read_dir(other.path()).unwrap().count(), 0);
}
