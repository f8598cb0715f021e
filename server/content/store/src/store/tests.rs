//! The store on a real disk.

use std::process::Command;

use tempfile::TempDir;

use super::*;
use crate::manifest::Descriptor;

/// A store, and a folder `client` to upload from.
pub(crate) struct Disk {
    pub(crate) top: TempDir,
    pub(crate) store: Store,
}

impl Disk {
    pub(crate) fn new() -> Self {
        let top = tempfile::tempdir().unwrap();
        fs::create_dir(top.path().join("client")).unwrap();
        Self { store: Store::new(top.path().join("content")), top }
    }

    pub(crate) fn shell(&self, folder: impl AsRef<Path>, script: &str) -> String {
        let mut command = Command::new("sh");
        let output =
            command.args(["-ec", script]).current_dir(self.top.path().join(folder)).output();
        let output = output.unwrap();
        assert!(output.status.success(), "{output:?}");
        String::from_utf8_lossy_owned(output.stdout)
    }

    /// Changes the client's folder, and uploads it as the command line does. Returns the root, and how many blobs were sent.
    pub(crate) fn upload(&self, script: &str, stage: &str, known: &[Digest]) -> (Digest, usize) {
        self.shell("client", script);
        let client = self.top.path().join("client");
        let (tree, mut sent) = (Tree::scan(&client).unwrap(), 0);
        let root = hash::of(&tree.list());
        while let Committed::Lacks(gaps) = self.store.commit(root, stage, Known::Of(known)).unwrap()
        {
            let bytes = |gap: &Gap| match tree.files().find(|it| it.1 == gap.digest) {
                Some((path, ..)) => fs::read(client.join(path)).unwrap(),
                None => tree.list(),
            };
            let blobs = Vec::from_iter(gaps.iter().map(|it| (*it, bytes(it))));
            self.store.receive(stage, &mut &bundle_of(&blobs)[..]).unwrap();
            sent += gaps.len();
        }
        (root, sent)
    }

    fn count(&self, kind: &str) -> usize {
        fs::read_dir(self.store.folder.join(kind)).unwrap().count()
    }
}

fn bundle_of(blobs: &[(Gap, Vec<u8>)]) -> Vec<u8> {
    let mut bytes = Vec::new();
    let mut writer = bundle::Writer::new(bundle::compressing(&mut bytes));
    for (gap, blob) in blobs {
        writer.add(*gap, blob.len() as u64, &blob[usize::try_from(gap.offset).unwrap()..]).unwrap();
    }
    writer.finish().map(|()| bytes).unwrap()
}

fn whole(blob: &[u8]) -> (Gap, Vec<u8>) {
    (Gap { digest: hash::of(blob), offset: 0 }, blob.to_vec())
}

#[test]
fn only_new_blobs_are_sent_and_the_digest_of_a_strangers_is_no_permission() {
    let disk = Disk::new();
    let (first, sent) = disk.upload("echo a > a; echo b > b; cp b twin", "shop", &[]);
    assert_eq!(sent, 3);
    disk.store.discard("shop");
    assert_eq!(disk.upload("echo c > a", "shop", &[first]).1, 2);
    assert_eq!(disk.upload("true", "blog", &[]).1, 3);
}

#[test]
fn a_broken_upload_of_an_image_goes_on_where_it_has_stopped() {
    let disk = Disk::new();
    let layer = Vec::from_iter((0..100_000_u32).flat_map(|it| hash::of(&it.to_be_bytes()).0));
    let config = br#"{"os": "linux", "architecture": "arm64", "config": {"Volumes": {"/data": {}}}, "rootfs": {}}"#;
    let descriptor = Descriptor::of_layer(hash::of(&layer), layer.len() as u64, &layer);
    let manifest = Manifest::new(config, vec![descriptor]).json();
    let (all, root) =
        (bundle_of(&[whole(&manifest), whole(config), whole(&layer)]), hash::of(&manifest));
    let commit = || disk.store.commit(root, "s", Known::Of(&[])).unwrap();
    assert!(disk.store.receive("s", &mut &all[..2_500_000]).is_err());
    let Committed::Lacks(gaps) = commit() else { panic!() };
    assert!(matches!(gaps[..], [Gap { offset: 2_000_000.., .. }]), "{gaps:?}");
    assert!(!disk.store.touch(root));
    disk.store.receive("s", &mut &bundle_of(&[(gaps[0], layer)])[..]).unwrap();
    let Committed::Whole(Summary { image: Some(facts), .. }) = commit() else { panic!() };
    assert_eq!((&*facts.platform, facts.volumes), ("linux/arm64", vec!["/data".to_owned()]));
}

#[test]
fn a_wrong_digest_a_wrong_size_a_stray_path_or_a_lack_of_room_adds_nothing() {
    let (disk, blob) = (Disk::new(), hash::of(b"a").hex());
    let error =
        disk.store.receive("s", &mut &bundle_of(&[(whole(b"a").0, b"b".into())])[..]).unwrap_err();
    assert!(error.get_ref().is_some_and(|it| it.is::<Damaged>()), "{error}");
    assert_eq!(disk.count("stages/s"), 0);
    let room = rustix::fs::statvfs(disk.top.path()).map(|it| it.f_bavail * it.f_frsize).unwrap();
    for (line, problem) in [
        (format!("f 644 0 0 a 2 {blob}"), "listed with 2 bytes"),
        (format!("f 644 0 0 ../a 1 {blob}"), "within its tree"),
        (
            format!("f 644 0 0 a {room} {}", "0".repeat(64)),
            if room > MAX_BYTES { "GiB" } else { "room" },
        ),
    ] {
        let list = format!("{}d 755 0 0 .\n{line}\n", crate::tree::HEAD).into_bytes();
        disk.store.receive("s", &mut &bundle_of(&[whole(&list), whole(b"a")])[..]).unwrap();
        let error = disk.store.commit(hash::of(&list), "s", Known::All).unwrap_err().to_string();
        assert!(error.contains(problem), "{line}: {error}");
    }
    assert!(disk.store.receive("../s", &mut io::empty()).is_err());
    assert_eq!([BLOBS, ROOTS].map(|it| disk.count(it)), [0, 0]);
}

#[test]
fn a_sweep_spares_what_is_held_in_use_or_recent_and_stops_at_a_root_that_it_cannot_read() {
    let disk = Disk::new();
    let [held, used, idle] = ["echo s > shared; echo 1 > a", "echo 2 > a", "echo 3 > a"]
        .map(|script| disk.upload(script, "s", &[]).0);
    let sweep = |in_use: &[Digest], idle| disk.store.sweep(&in_use.iter().copied().collect(), idle);
    let folders = [used, idle].map(|it| disk.store.materialise(it).unwrap());
    disk.store.hold(held).unwrap();
    sweep(&[], Duration::from_secs(60)).unwrap();
    assert_eq!(disk.count(BLOBS), 7);
    let aside = disk.top.path().join("aside");
    fs::rename(disk.store.blob(held), &aside).unwrap();
    assert!(sweep(&[used], Duration::ZERO).is_err());
    fs::rename(aside, disk.store.blob(held)).unwrap();
    assert_eq!(disk.count(BLOBS), 7);
    sweep(&[used], Duration::ZERO).unwrap();
    assert_eq!(folders.map(|it| it.exists()), [true, false]);
    assert_eq!([BLOBS, SHARED].map(|it| disk.count(it)), [5, 2]);
    assert!(matches!(disk.store.survey().unwrap()[..], [(root, _)] if root == held));
    disk.store.release(held).unwrap();
    sweep(&[], Duration::ZERO).unwrap();
    assert_eq!([BLOBS, ROOTS, TREES, SHARED].map(|it| disk.count(it)), [0; 4]);
}

#[test]
fn a_damaged_blob_reaches_no_task_and_its_root_is_no_copy_until_it_is_uploaded_again() {
    let disk = Disk::new();
    let (root, blob) = (disk.upload("echo a > a", "s", &[]).0, hash::of(b"a\n"));
    disk.store.hold(root).unwrap();
    assert!(!disk.store.verify([root, blob]).unwrap());
    fs::write(disk.store.blob(blob), "b\n").unwrap();
    assert!(disk.store.materialise(root).is_err());
    assert!(disk.store.verify([blob]).unwrap());
    assert_eq!((disk.store.survey().unwrap(), disk.store.touch(root)), (vec![], false));
    assert_eq!(disk.upload("true", "s", &[root]).1, 1);
    assert_eq!(disk.shell(disk.store.materialise(root).unwrap(), "cat a"), "a\n");
}

#[test]
fn a_mounted_tree_is_as_on_the_client_and_shares_its_unchanged_files() {
    let disk = Disk::new();
    let script = "mkdir -m 750 图片; head -c 9999 /dev/urandom > 图片/a.png; echo k > key; cp key open; ln -s /etc/x out
        chmod 600 key; chown -h 70:71 key out 2>&- || true";
    let list = "find . -printf '%p %y %m %U:%G %l\\n' -type f -exec cksum {} + | sort";
    let first = disk.store.materialise(disk.upload(script, "s", &[]).0).unwrap();
    assert_eq!(disk.shell(&first, list), disk.shell("client", list));
    let second = disk.store.materialise(disk.upload("echo new > key", "s", &[]).0).unwrap();
    let [before, after] = [first, second].map(|it| disk.shell(it, "stat -c %i 图片/a.png"));
    assert_eq!(before, after);
}

#[test]
fn a_swept_root_frees_its_space_and_an_interrupted_upload_stays_longer() {
    let disk = Disk::new();
    disk.upload("echo a > a", "finished", &[]);
    disk.store.receive("interrupted", &mut &bundle_of(&[whole(b"b")])[..]).unwrap();
    disk.shell("content", "find roots stages -type f -exec touch --date='2 hours ago' {} +");
    disk.store.sweep(&BTreeSet::new(), Duration::from_hours(1)).unwrap();
    assert_eq!(
        [BLOBS, "stages/finished", "stages/interrupted"].map(|it| disk.count(it)),
        [0, 0, 1]
    );
}
