//! Tests fetching into a sandbox after an interrupted fetch, and unpacking an archive twice.

use std::os::unix::fs::{MetadataExt, symlink};

use super::archives::tar_with_everything;
use super::*;
use crate::fetcher::archive::UnpackJob;

/// Fetches until part of a file has arrived, then gives up.
async fn fetch_and_cancel(fixture: &Fixture, items: &[FetchItem]) {
    let has_started = async {
        let is_partial = |name: &String| name.contains("fetching");
        while !fixture.listing().iter().any(is_partial) {
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
    };
    tokio::select! {
        ended = fixture.fetch(items) => panic!("the fetch must not end: {ended:?}"),
        () = has_started => {}
    }
}

#[tokio::test]
async fn a_cancelled_fetch_can_be_repeated_in_the_same_sandbox() {
    let (fixture, web) = (Fixture::new(), Web::start().await);
    let stalls = FetchItem { output_file: Some("in/a".to_owned()), ..item(web.url("/stalls")) };
    let other = FetchItem { output_file: Some("in/a".to_owned()), ..item(web.url("/file.txt")) };
    fetch_and_cancel(&fixture, &[item(web.url("/file.txt")), stalls]).await;
    fixture.fetch(&[item(web.url("/file.txt")), other]).await.unwrap();
    assert_eq!(fixture.listing(), ["file.txt", "in/a"]);
    assert_eq!(fixture.text("in/a"), web::FILE);
}

#[tokio::test]
async fn cancelling_a_fetch_removes_its_partial_file() {
    let (fixture, web) = (Fixture::new(), Web::start().await);
    fetch_and_cancel(&fixture, &[item(web.url("/stalls"))]).await;
    let gone = tokio::time::timeout(Duration::from_secs(20), async {
        while !fixture.listing().is_empty() {
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
    });
    assert!(gone.await.is_ok(), "{:?}", fixture.listing());
}

#[tokio::test]
async fn leftovers_of_a_killed_agent_are_removed_without_following_symlinks() {
    let (fixture, web) = (Fixture::new(), Web::start().await);
    let outside = tempfile::tempdir().unwrap();
    let precious = outside.path().join("precious");
    fs::write(&precious, "x").unwrap();
    let in_sandbox = |name: &str| fixture.sandbox().join(name);
    fs::write(in_sandbox("stdout"), "said").unwrap();
    fs::write(in_sandbox("file.txt.fetching"), "half").unwrap();
    fs::write(in_sandbox(".fetching-0"), "half").unwrap();
    fs::create_dir_all(in_sandbox("file.txt/a/b")).unwrap();
    symlink(outside.path(), in_sandbox("in")).unwrap();
    symlink(&precious, in_sandbox("b")).unwrap();
    symlink(outside.path(), in_sandbox("file.txt/a/out")).unwrap();
    let named =
        |name: &str| FetchItem { output_file: Some(name.to_owned()), ..item(web.url("/file.txt")) };
    let owner = Owner { uid: 12_345, gid: 54_321 };
    let items = [named("file.txt"), named("in/a"), named("b")];
    fixture.fetcher.fetch(&items, &fixture.sandbox(), Some(owner)).await.unwrap();
    assert_eq!(fixture.listing(), ["b", "file.txt", "in/a", "stdout"]);
    assert_eq!(fixture.text("stdout"), "said");
    assert_eq!(fs::read_to_string(&precious).unwrap(), "x");
    assert_eq!(fs::metadata(&precious).unwrap().uid(), fs::metadata("/proc/self").unwrap().uid());
    assert_eq!(fs::read_dir(outside.path()).unwrap().count(), 1);
}

#[tokio::test]
async fn an_archive_can_be_unpacked_twice_into_the_same_sandbox() {
    let fixture = Fixture::new();
    let file = fixture.file("a.tar", &tar_with_everything());
    let zip = fixture.file("a.zip", &archives::zip_with(&[("app/run.sh", b"zip"), ("b", b"y")]));
    for _ in 0..2 {
        let items = [&file, &file, &zip, &zip].map(|path| path_item(path));
        fixture.fetch(&items).await.unwrap();
        let names =
            ["a.tar", "a.zip", "app/hard", "app/run.sh", "app/soft", "b", "shut/in", "shut/same"];
        assert_eq!(fixture.listing(), names);
        assert_eq!(fixture.text("app/run.sh"), "zip");
        assert_eq!(
            fixture.text("app/hard"),
            "tar",
            "the zip file creates a new file instead of writing through the hard link"
        );
        assert_eq!(fs::read_link(fixture.sandbox().join("app/soft")).unwrap(), Path::new("run.sh"));
        assert_eq!(fixture.mode("shut"), 0o555);
        let inode = |name: &str| fs::metadata(fixture.sandbox().join(name)).unwrap().ino();
        assert_eq!(inode("shut/in"), inode("shut/same"));
    }
}

/// Root may write to read-only folders, so this test unpacks as another user.
#[tokio::test]
async fn a_non_root_agent_can_unpack_and_remove_read_only_folders() {
    use rustix::process::{Gid, Uid, geteuid};
    use rustix::thread::{set_thread_res_gid, set_thread_res_uid};

    let fixture = Fixture::new();
    let (user, group) = (12_345, 54_321);
    let file = fixture.file("a.tar", &tar_with_everything());
    fs::set_permissions(fixture.folder.path(), fs::Permissions::from_mode(0o755)).unwrap();
    if geteuid().is_root() {
        std::os::unix::fs::chown(fixture.sandbox(), Some(user), Some(group)).unwrap();
    }
    let unpacking = UnpackJob {
        source: Source::File(file.clone()),
        file,
        name: "a.tar".to_owned(),
        sandbox: fixture.sandbox().canonicalize().unwrap(),
        budget: Budget::of(1 << 20),
    };
    let other_user = std::thread::spawn(move || {
        if geteuid().is_root() {
            let (user, group) = (Uid::from_raw(user), Gid::from_raw(group));
            set_thread_res_gid(group, group, group).unwrap();
            set_thread_res_uid(user, user, user).unwrap();
        }
        let archive = Archive::by_name("a.tar").unwrap();
        archive.unpack(&unpacking).unwrap();
        archive.unpack(&unpacking).unwrap();
        let mode = fs::metadata(unpacking.sandbox.join("shut")).unwrap().permissions().mode();
        assert_eq!(mode & 0o777, 0o555);
        leftovers::clear(&unpacking.sandbox).unwrap();
        assert_eq!(fs::read_dir(&unpacking.sandbox).unwrap().count(), 0);
    });
    tokio::task::spawn_blocking(|| other_user.join()).await.unwrap().unwrap();
}
