//! Archives of every format, valid and malicious.

use std::io::{Cursor, Write};
use std::os::unix::fs::FileExt as _;

use flate2::write::GzEncoder;

use super::*;

const SCRIPT: &[u8] = b"#!/bin/sh\necho hello\n";

/// A tar file that contains a program in a folder, and a link to that program.
fn tar_file() -> Vec<u8> {
    let mut tar = tar::Builder::new(Vec::new());
    let mut header = tar::Header::new_gnu();
    header.set_mode(0o4755);
    header.set_size(SCRIPT.len() as u64);
    tar.append_data(&mut header, "app/run.sh", SCRIPT).unwrap();
    let mut link = tar::Header::new_gnu();
    link.set_entry_type(tar::EntryType::Symlink);
    link.set_size(0);
    tar.append_link(&mut link, "app/start", "run.sh").unwrap();
    tar.into_inner().unwrap()
}

/// A tar file that contains only a link.
pub(super) fn tar_with_link(name: &str, target: &Path) -> Vec<u8> {
    let mut tar = tar::Builder::new(Vec::new());
    let mut link = tar::Header::new_gnu();
    link.set_entry_type(tar::EntryType::Symlink);
    link.set_size(0);
    tar.append_link(&mut link, name, target).unwrap();
    tar.into_inner().unwrap()
}

/// A tar file with both kinds of links, and with a read-only folder that contains a file and a hard link.
pub(super) fn tar_with_everything() -> Vec<u8> {
    let mut tar = tar::Builder::new(Vec::new());
    let header = |kind, mode, size| {
        let mut header = tar::Header::new_gnu();
        header.set_entry_type(kind);
        header.set_mode(mode);
        header.set_size(size);
        header
    };
    let mut folder = |name: &str, mode| {
        let mut header = header(tar::EntryType::Directory, mode, 0);
        tar.append_data(&mut header, name, &b""[..]).unwrap();
    };
    folder("app/", 0o755);
    folder("shut/", 0o555);
    for name in ["app/run.sh", "shut/in"] {
        let mut header = header(tar::EntryType::Regular, 0o644, 3);
        tar.append_data(&mut header, name, &b"tar"[..]).unwrap();
    }
    for (kind, name, target) in [
        (tar::EntryType::Link, "app/hard", "app/run.sh"),
        (tar::EntryType::Symlink, "app/soft", "run.sh"),
        (tar::EntryType::Link, "shut/same", "shut/in"),
        // This link points to itself. It must not be removed.
        (tar::EntryType::Link, "shut/same", "shut/same"),
    ] {
        tar.append_link(&mut header(kind, 0o644, 0), name, target).unwrap();
    }
    tar.into_inner().unwrap()
}

/// A tar file with one entry of any name and type, even invalid ones.
fn tar_with_entry(name: &str, kind: tar::EntryType) -> Vec<u8> {
    let mut header = tar::Header::new_gnu();
    header.set_entry_type(kind);
    header.set_mode(0o644);
    header.set_size(1);
    let field = &mut header.as_gnu_mut().unwrap().name;
    field[..name.len()].copy_from_slice(name.as_bytes());
    header.set_cksum();
    let mut tar = tar::Builder::new(Vec::new());
    tar.append(&header, &b"x"[..]).unwrap();
    tar.into_inner().unwrap()
}

fn gzip(content: &[u8]) -> Vec<u8> {
    let mut encoder = GzEncoder::new(Vec::new(), flate2::Compression::default());
    encoder.write_all(content).unwrap();
    encoder.finish().unwrap()
}

fn bzip2(content: &[u8]) -> Vec<u8> {
    let mut encoder = bzip2::write::BzEncoder::new(Vec::new(), bzip2::Compression::default());
    encoder.write_all(content).unwrap();
    encoder.finish().unwrap()
}

/// Compresses with the program `xz`, since the library in use can only decompress.
fn xz(content: &[u8]) -> Vec<u8> {
    let mut child = std::process::Command::new("xz")
        .args(["-c", "-"])
        .stdin(std::process::Stdio::piped())
        .stdout(std::process::Stdio::piped())
        .spawn()
        .unwrap();
    child.stdin.take().unwrap().write_all(content).unwrap();
    child.wait_with_output().unwrap().stdout
}

pub(super) fn zip_with(entries: &[(&str, &[u8])]) -> Vec<u8> {
    let mut zip = zip::ZipWriter::new(Cursor::new(Vec::new()));
    let options = zip::write::SimpleFileOptions::default().unix_permissions(0o755);
    for (name, content) in entries {
        zip.start_file(*name, options).unwrap();
        zip.write_all(content).unwrap();
    }
    zip.finish().unwrap().into_inner()
}

#[tokio::test]
async fn tar_files_are_unpacked_and_kept_for_every_compression() {
    let tar = tar_file();
    for (name, content) in [
        ("a.tar", tar.clone()),
        ("a.tar.gz", gzip(&tar)),
        ("a.tgz", gzip(&tar)),
        ("a.tar.bz2", bzip2(&tar)),
        ("a.tbz2", bzip2(&tar)),
        ("a.tar.xz", xz(&tar)),
        ("a.txz", xz(&tar)),
    ] {
        let fixture = Fixture::new();
        let file = fixture.file(name, &content);
        fixture.fetch(&[path_item(&file)]).await.unwrap();
        assert_eq!(fixture.listing(), [name, "app/run.sh", "app/start"], "{name}");
        assert_eq!(fixture.text("app/start").as_bytes(), SCRIPT);
        assert_eq!(fixture.mode("app/run.sh"), 0o755, "{name}: without its set-user-id bit");
    }
}

/// Sparse tar entries must be supported, because `tar` on macOS stores ordinary executables as sparse entries.
#[tokio::test]
async fn sparse_files_are_unpacked_correctly() {
    let content = [&SCRIPT.repeat(100)[..], &[0; 100_000], b"end"].concat();
    for version in ["0.0", "0.1", "1.0"] {
        let (fixture, folder) = (Fixture::new(), tempfile::tempdir().unwrap());
        fs::create_dir(folder.path().join("app")).unwrap();
        let program = folder.path().join("app/run.sh");
        fs::write(&program, SCRIPT.repeat(100)).unwrap();
        // `tar` looks for holes only if the file occupies less space than its size.
        let file = fs::File::options().write(true).open(&program).unwrap();
        file.write_all_at(b"end", content.len() as u64 - 3).unwrap();
        fs::set_permissions(&program, fs::Permissions::from_mode(0o755)).unwrap();
        let packed = std::process::Command::new("tar")
            .args(["--format=posix", "--sparse", "--hole-detection=raw"])
            .arg(format!("--sparse-version={version}"))
            .arg("-C")
            .arg(folder.path())
            .args(["-c", "app"])
            .output()
            .unwrap();
        let is_sparse = packed.stdout.windows(10).any(|bytes| bytes == b"GNU.sparse");
        assert!(is_sparse && packed.stdout.len() < content.len(), "{version}");
        let file = fixture.file("a.tar", &packed.stdout);
        fixture.fetch(&[path_item(&file)]).await.unwrap();
        assert_eq!(fixture.listing(), ["a.tar", "app/run.sh"], "{version}");
        assert!(fs::read(fixture.sandbox().join("app/run.sh")).unwrap() == content, "{version}");
        assert_eq!(fixture.mode("app/run.sh"), 0o755);
    }
}

#[tokio::test]
async fn a_zip_file_and_a_single_gzipped_file_are_unpacked_too() {
    let fixture = Fixture::new();
    let zip = fixture.file("a.zip", &zip_with(&[("app/run.sh", SCRIPT), ("b", b"y")]));
    let gz = fixture.file("notes.txt.gz", &gzip(b"notes"));
    fixture.fetch(&[path_item(&zip), path_item(&gz)]).await.unwrap();
    assert_eq!(fixture.listing(), ["a.zip", "app/run.sh", "b", "notes.txt", "notes.txt.gz"]);
    assert_eq!(fixture.mode("app/run.sh"), 0o755);
    assert_eq!(fixture.text("notes.txt"), "notes");
}

#[tokio::test]
async fn an_archive_stays_packed_if_extract_is_off_or_it_is_executable_or_renamed() {
    for change in [
        (|item: &mut FetchItem| item.extract = false) as fn(&mut FetchItem),
        |item| item.executable = true,
        |item| item.output_file = Some("plain".to_owned()),
    ] {
        let fixture = Fixture::new();
        let file = fixture.file("a.tar", &tar_file());
        let mut request = path_item(&file);
        change(&mut request);
        fixture.fetch(&[request]).await.unwrap();
        assert_eq!(fixture.listing().len(), 1);
    }
}

#[tokio::test]
async fn the_output_file_name_determines_the_archive_format() {
    let (fixture, web) = (Fixture::new(), Web::start().await);
    let named = FetchItem { output_file: Some("a.tar".to_owned()), ..item(web.url("/file.txt")) };
    let failed = fixture.fetch(&[named]).await.unwrap_err();
    assert!(matches!(failed, FetchError::Archive { .. }), "{failed}");
}

#[tokio::test]
async fn entries_that_lead_out_of_the_sandbox_are_refused() {
    let outside = tempfile::tempdir().unwrap();
    let through = {
        let mut tar = tar::Builder::new(Vec::new());
        let mut link = tar::Header::new_gnu();
        link.set_entry_type(tar::EntryType::Symlink);
        link.set_size(0);
        tar.append_link(&mut link, "out", outside.path()).unwrap();
        let mut header = tar::Header::new_gnu();
        header.set_mode(0o644);
        header.set_size(1);
        tar.append_data(&mut header, "out/x", &b"x"[..]).unwrap();
        tar.into_inner().unwrap()
    };
    for (name, content) in [
        ("up.tar", tar_with_entry("../x", tar::EntryType::Regular)),
        ("through.tar", through),
        ("up.zip", zip_with(&[("../x", b"x")])),
    ] {
        let fixture = Fixture::new();
        let file = fixture.file(name, &content);
        let failed = fixture.fetch(&[path_item(&file)]).await.unwrap_err();
        assert!(matches!(failed, FetchError::Archive { .. }), "{name}: {failed}");
        assert!(!fixture.sandbox().join("../x").exists(), "{name}");
    }
    assert_eq!(fs::read_dir(outside.path()).unwrap().count(), 0);
}

#[tokio::test]
async fn devices_and_pipes_are_refused() {
    for kind in [tar::EntryType::Char, tar::EntryType::Block, tar::EntryType::Fifo] {
        let fixture = Fixture::new();
        let file = fixture.file("a.tar", &tar_with_entry("node", kind));
        let failed = fixture.fetch(&[path_item(&file)]).await.unwrap_err().to_string();
        assert!(failed.contains("`node` is a device or a pipe"), "{failed}");
        assert_eq!(fixture.listing(), ["a.tar"]);
    }
}

#[tokio::test]
async fn a_decompression_bomb_stops_at_the_size_limit() {
    let zeros = vec![0; 8 << 20];
    let mut tar = tar::Builder::new(Vec::new());
    let mut header = tar::Header::new_gnu();
    header.set_mode(0o644);
    header.set_size(zeros.len() as u64);
    tar.append_data(&mut header, "zeros", &zeros[..]).unwrap();
    let tar = tar.into_inner().unwrap();
    for (name, content) in [
        ("a.tar.gz", gzip(&tar)),
        ("a.gz", gzip(&zeros)),
        ("a.zip", zip_with(&[("zeros", &zeros)])),
    ] {
        let fixture = Fixture::new();
        let file = fixture.file(name, &content);
        let failed = fixture.fetch(&[path_item(&file)]).await.unwrap_err();
        assert!(matches!(failed, FetchError::TooLarge { .. }), "{name}: {failed}");
        let size = |name: &String| fs::metadata(fixture.sandbox().join(name)).unwrap().len();
        let written: u64 = fixture.listing().iter().map(size).sum();
        assert!(written <= 1 << 20, "{name}: {written} bytes were written");
    }
}

#[tokio::test]
async fn a_non_archive_with_an_archive_extension_fails_the_fetch() {
    for name in ["a.tar.gz", "a.tgz", "a.tbz2", "a.txz", "a.zip", "a.gz"] {
        let fixture = Fixture::new();
        let file = fixture.file(name, b"<html>Not found</html>");
        let failed = fixture.fetch(&[path_item(&file)]).await.unwrap_err();
        assert!(matches!(failed, FetchError::Archive { .. }), "{name}: {failed}");
    }
}

#[tokio::test]
async fn dropping_the_future_cancels_unpacking() {
    let fixture = Fixture::new();
    let source = Source::File(fixture.file("a", b"x"));
    let budget = Budget::of(10);
    let destination =
        Destination::prepare(&path_item(Path::new("/a")), &source, &fixture.sandbox()).await;
    let destination = destination.unwrap();
    let unpacking = destination.unpack(Archive::Gzip, Path::new("/nowhere"), &budget);
    drop(unpacking); // Never polled, so nothing has started and the budget is untouched.
    assert!(budget.take(1, &source).is_ok());
    // Opening a pipe blocks until the pipe has a writer. So `unpacking` is certain to be still in progress when the
    // test drops that future.
    let pipe = fixture.folder.path().join("pipe");
    mkfifoat(CWD, &pipe, Mode::RUSR | Mode::WUSR).unwrap();
    let tar = Archive::by_name("a.tar").unwrap();
    let mut unpacking = Box::pin(destination.unpack(tar, &pipe, &budget));
    assert!(futures_util::poll!(&mut unpacking).is_pending());
    drop(unpacking);
    let taken = budget.take(1, &source);
    // Unblock the unpacking thread before asserting. The runtime waits for that thread even after a panic, so a failed
    // assertion would otherwise hang the test.
    fs::write(&pipe, "").unwrap();
    assert!(taken.is_err(), "nothing more may be written");
}
