//! Deploys into a folder on a real disk, with a program that writes in between.

use super::*;
use crate::store::tests::Disk;

const SHOW: &str =
    "find . -type f | sort | while read name; do echo $name=$(cat $name); done | xargs";

struct Volume(Disk, Folder);

impl Volume {
    fn new() -> Self {
        let disk = Disk::new();
        disk.shell("", "mkdir data outside");
        let [data, ledger] = ["data", "ledger"].map(|it| disk.top.path().join(it));
        Self(disk, Folder { data, ledger })
    }

    /// Deploys without the policy `sync`. Returns what the tree would change.
    fn offer(&self, script: &str) -> String {
        let Self(disk @ Disk { store, .. }, folder) = self;
        let root = disk.upload(script, "s", &[]).0;
        let changes = folder.compare(store, root).unwrap().changes;
        folder.apply(store, root, Update::IfUnwritten).unwrap();
        Vec::from_iter(changes.iter().map(|it| it.display().to_string())).join(" ")
    }

    /// Deploys with the policy `sync`. Returns the conflicts.
    fn deploy(&self, script: &str, overwrites: bool) -> String {
        let Self(disk @ Disk { store, .. }, folder) = self;
        let root = disk.upload(script, "s", &[]).0;
        let conflicts = folder.compare(store, root).unwrap().conflicts;
        folder.overwrite(store, root, if overwrites { &conflicts } else { &[] }).unwrap();
        folder.apply(store, root, Update::Merge).unwrap();
        Vec::from_iter(conflicts.iter().map(|it| it.display().to_string())).join(" ")
    }

    fn program(&self, script: &str) -> String {
        self.0.shell("data", script).trim().to_owned()
    }

    fn is_written(&self) -> bool {
        self.1.is_written(&self.0.store, None).unwrap()
    }
}

#[test]
fn a_deploy_brings_the_clients_changes_and_leaves_the_programs_until_it_is_told_otherwise() {
    let volume = Volume::new();
    volume.deploy(
        "mkdir d; for it in both dropped edited gone install own d/old; do echo 1 > $it; done",
        false,
    );
    volume
        .program("for it in both dropped own new same d/upload; do echo p > $it; done; rm install");
    let edits = "rm -r gone dropped d; for it in both edited new added; do echo 2 > $it; done; echo p > same";
    assert_eq!(volume.deploy(edits, false), "dropped both new");
    let kept = "./added=2 ./both=p ./d/upload=p ./dropped=p ./edited=2 ./new=p ./own=p ./same=p";
    assert_eq!(volume.program(SHOW), kept);
    assert_eq!(volume.deploy("chmod 600 edited", false), "dropped both new");
    assert_eq!(
        (volume.program(SHOW), volume.program("stat -c %a edited")),
        (kept.into(), "600".into())
    );
    volume.deploy("true", true);
    assert_eq!(
        volume.program(SHOW),
        "./added=2 ./both=2 ./d/upload=p ./edited=2 ./new=2 ./own=p ./same=p"
    );
    assert_eq!(volume.deploy("echo 3 > both", false), "");
    assert_eq!(volume.program("cat both"), "3");
}

#[test]
fn files_and_folders_take_each_others_place() {
    let volume = Volume::new();
    volume.deploy("mkdir a c; echo 1 | tee a/x b c/x", false);
    volume.program("rm -r c");
    assert_eq!(volume.deploy("rm -r a b; mkdir -p b/y; echo 2 | tee a b/y/z c/new", false), "");
    assert_eq!(volume.program(SHOW), "./a=2 ./b/y/z=2 ./c/new=2");
}

#[test]
fn a_link_of_the_program_leads_no_deploy_out_of_the_folder() {
    let volume = Volume::new();
    volume.deploy("mkdir d; echo 1 | tee d/x d/y f", false);
    volume.program("cp -r d/. f ../outside; rm -r d f; ln -s ../outside d; ln -s ../outside/f f");
    assert_eq!(volume.deploy("rm d/y; echo 2 | tee d/x f", false), "d/x f");
    volume.deploy("true", true);
    assert_eq!(volume.program(SHOW), "./d/x=2 ./f=2");
    assert_eq!(volume.0.shell("outside", SHOW).trim(), "./f=1 ./x=1 ./y=1");
}

#[test]
fn only_data_counts_as_a_write() {
    for (script, is_write) in [
        ("touch a point; chmod 600 a; mkdir cache; mkfifo pipe", false),
        ("echo 2 > a", true),
        ("rm a", true),
        ("mkdir d; echo x > d/new", true),
        ("ln -sfn b link", true),
    ] {
        let volume = Volume::new();
        volume.deploy("echo 1 > a; ln -s a link", false);
        assert!(!volume.is_written());
        volume.program(script);
        assert_eq!(volume.is_written(), is_write, "{script}");
    }
    let of_image = Volume::new();
    of_image.program("touch installed");
    assert!(of_image.is_written());
}

#[test]
fn a_write_of_the_same_size_still_counts_after_the_next_deploy() {
    let volume = Volume::new();
    volume.deploy("echo 1 | tee a b", false);
    volume.program("echo p > a");
    volume.deploy("echo 2 > b", false);
    volume.program("touch -d tomorrow ../ledger");
    assert!(volume.is_written());
}

#[test]
fn an_empty_tree_takes_nothing_from_a_folder_with_writes() {
    for (script, left) in [("true", ""), ("echo p > a", "./a=p ./b=1")] {
        let volume = Volume::new();
        volume.deploy("echo 1 | tee a b; chmod 700 .", false);
        volume.program(script);
        assert_eq!(volume.deploy("rm a b; chmod 777 .", true), "");
        assert_eq!(volume.program(SHOW), left);
        assert_eq!(volume.program("stat -c %a ."), if left.is_empty() { "777" } else { "700" });
    }
}

#[test]
fn a_moved_volume_goes_on_without_its_ledger_and_an_imported_one_only_gains_files() {
    let volume = Volume::new();
    volume.program("echo imported > a");
    assert_eq!(volume.deploy("echo 1 | tee a b install", false), "a");
    volume.program("rm install ../ledger");
    assert_eq!(volume.deploy("echo 2 > b", false), "");
    assert_eq!(volume.program(SHOW), "./a=imported ./b=2");
}

#[test]
fn a_folder_follows_each_deploy_until_a_program_writes_and_then_none() {
    let volume = Volume::new();
    volume.offer("echo 1 | tee app.db photo");
    volume.offer("echo 2 > app.db");
    assert_eq!(volume.program(SHOW), "./app.db=2 ./photo=1");
    volume.program("echo orders > control");
    let written = volume.program(SHOW);
    assert_eq!(
        volume.offer("echo test | tee app.db app.db-wal; rm photo"),
        "photo app.db app.db-wal"
    );
    assert_eq!(volume.program(SHOW), written);
    assert_eq!(volume.deploy("true", false), "");
    assert_eq!(volume.program(SHOW), "./app.db=test ./app.db-wal=test ./control=orders");
}

#[test]
fn a_rollback_removes_no_upload_that_a_deploy_has_brought_back() {
    for is_merged in [false, true] {
        let volume = Volume::new();
        volume.offer("echo 1 > README");
        volume.program("echo p > 1.jpg");
        let fetched = "echo p > 1.jpg";
        assert_eq!(
            if is_merged { volume.deploy(fetched, false) } else { volume.offer(fetched) },
            ""
        );
        volume.offer("rm 1.jpg");
        assert_eq!(volume.program(SHOW), "./1.jpg=p ./README=1");
    }
}

#[test]
fn an_imported_volume_gains_no_files_unasked() {
    let volume = Volume::new();
    volume.program("echo imported > a");
    assert_eq!(volume.offer("echo 1 > b"), "b");
    assert_eq!(volume.program(SHOW), "./a=imported");
}

#[test]
fn an_interrupted_update_is_finished_and_not_taken_for_writes() {
    let volume = Volume::new();
    volume.offer("echo 1 | tee a b");
    let root = volume.0.upload("echo 2 | tee a b", "s", &[]).0;
    ledger::mark_unfinished(&volume.1, root).unwrap();
    volume.program("echo 2 > a");
    volume.offer("true");
    assert_eq!(volume.program(SHOW), "./a=2 ./b=2");
    assert!(!volume.1.has_been_written(&volume.0.store).unwrap());
}
