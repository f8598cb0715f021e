//! A clone is compared with its volume by `tar`, which knows nothing of how it was made.

use std::process::Command;

use super::*;

struct Disk {
    root: tempfile::TempDir,
    mirror: Mirror,
}

impl Disk {
    fn with(script: &str) -> Self {
        let disk = Self { root: tempfile::tempdir().unwrap(), mirror: Mirror::default() };
        fs::create_dir(disk.volume()).unwrap();
        disk.run(script);
        disk
    }

    fn volume(&self) -> PathBuf {
        self.root.path().join("volume")
    }

    fn copy(&self) -> PathBuf {
        self.root.path().join("clone/volume")
    }

    /// Returns once the file system's clock has moved on, so that the changes are in the past.
    fn run(&self, script: &str) {
        let status = Command::new("sh").args(["-ec", script]).current_dir(self.volume()).status();
        assert!(status.unwrap().success(), "{script}");
        let now = || time_in(&self.root.path().join("clock")).unwrap();
        let end = now();
        while now() == end {}
    }

    fn update(&mut self, is_live: bool) {
        self.mirror.update(&self.volume(), &self.copy(), is_live, &|| Ok(())).unwrap();
        let archive = |folder: PathBuf| {
            let options = ["-c", "--sort=name", "--numeric-owner", "-f-", "."];
            Command::new("tar").args(options).current_dir(folder).output().unwrap().stdout
        };
        assert!(archive(self.volume()) == archive(self.copy()), "the clone differs");
    }
}

#[test]
fn a_clone_follows_every_kind_of_change() {
    let mut disk = Disk::with(
        "mkdir -p a/deep b; echo one > a/deep/f; echo two > b/f; ln b/f twin; ln -s /etc host; mkfifo pipe; \
         printf x > \"$(printf '\\377 *')\"; truncate -s 9M holes; echo end >> holes; chmod 2750 a",
    );
    disk.update(true);
    assert!(disk.copy().join("holes").metadata().unwrap().blocks() < 100);
    for change in [
        "touch -r b/f time; echo TWO > b/f; touch -r time b/f",
        "rm twin; echo three > twin",
        "rm -r a/deep; ln -s /etc a/deep",
        "rm host a/deep; mkdir host; echo four > host/passwd; chmod 700 .",
    ] {
        disk.run(change);
        disk.update(false);
        disk.update(true);
    }
}

#[test]
fn extended_attributes_are_cloned_and_removed_again() {
    let mut disk = Disk::with("touch f");
    let (folder, file) = (disk.volume(), disk.volume().join("f"));
    for path in [&folder, &file] {
        sys::setxattr(path, "user.k", b"v", XattrFlags::empty()).unwrap();
    }
    let values = |disk: &Disk| {
        [disk.copy(), disk.copy().join("f")].map(|it| sys::getxattr(it, "user.k", &mut [0; 9]).ok())
    };
    disk.update(true);
    assert_eq!(values(&disk), [Some(1); 2]);
    sys::removexattr(&folder, "user.k").unwrap();
    disk.update(false);
    assert_eq!(values(&disk), [None, Some(1)]);
}

#[test]
fn a_link_that_restic_would_change_is_refused_by_its_name() {
    let mut disk = Disk::with("ln -s \"$(printf '\\377')\" odd");
    let cloned = disk.mirror.update(&disk.volume(), &disk.copy(), true, &|| Ok(()));
    let sent = each_file(&File::open(disk.volume()).unwrap(), 0, &|_, _| Ok(()));
    for problem in [cloned, sent].map(|it| format!("{:#}", it.unwrap_err())) {
        assert!(problem.contains("odd`") && problem.contains("not UTF-8"), "{problem}");
        let is_short = problem.matches("odd`").count() == 1
            && !problem.contains(disk.root.path().to_str().unwrap());
        assert!(is_short, "{problem}");
    }
}

#[test]
fn swapped_folders_are_copied_again_although_their_files_look_alike() {
    let mut disk =
        Disk::with("mkdir -p a/x b/x; echo 1 > a/x/f; echo 2 > b/x/f; touch -r a/x/f b/x/f");
    disk.update(true);
    disk.run("mv a c; mv b a; mv c b");
    disk.update(false);
}

#[test]
fn a_file_that_has_not_been_touched_is_not_copied_again() {
    let mut disk = Disk::with("echo 1 > still; echo 2 > busy");
    disk.update(true);
    let held = ["still", "busy"].map(|it| File::open(disk.copy().join(it)).unwrap());
    disk.run("echo 3 > busy");
    disk.update(false);
    assert_eq!(held.map(|it| it.metadata().unwrap().nlink()), [1, 0]);
}

#[test]
fn a_pass_that_gives_up_at_any_point_misleads_no_later_one() {
    for steps in 0..12 {
        let mut disk =
            Disk::with("mkdir -p a/x b/x; echo 1 > a/x/f; echo 2 > b/x/f; touch -r a/x/f b/x/f");
        disk.update(true);
        disk.run("mv a c; mv b a; mv c b");
        let left = std::cell::Cell::new(steps);
        let go_on = || (left.replace(left.get() - 1) > 0).then_some(()).context("time is up");
        let _given_up = disk.mirror.update(&disk.volume(), &disk.copy(), true, &go_on);
        disk.run("mv a c; mv b a; mv c b");
        disk.update(true);
    }
}
