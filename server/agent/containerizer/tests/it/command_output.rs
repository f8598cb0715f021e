//! What the executor does with a command's output, without any agent.

use std::fs::File;
use std::process::Command;

use agent_core::container::{Exit, ProcessExit};
use containerizer::Containerizer as _;

use crate::commands::{NAME, World};

/// A sandbox on a disk of 50 MiB, in which a script has run.
struct Ran(World);

impl Ran {
    async fn new(script: &str) -> Self {
        Self::beside_volumes(0, script).await
    }

    async fn beside_volumes(reserved: u64, script: &str) -> Self {
        let ran = Self(World::new());
        ran.0.process.reserve(reserved).expect("the folder is writable");
        let (world, mut mount) = (&ran.0, Command::new("mount"));
        mount.args(["-t", "tmpfs", "-o", "size=50m", "tmpfs"]).arg(world.sandbox());
        assert!(mount.status().expect("mount is installed").success());
        let mut spec = world.spec(script);
        spec.memory_bytes = None;
        world.process.create_process(&spec).await.expect("a valid command");
        world.process.start(NAME).await.expect("a valid command");
        assert_eq!(world.process.wait(NAME).await, Exit::Process(ProcessExit::Exited(0)));
        world.process.remove(NAME).await.expect("the command has ended");
        ran
    }

    fn file(&self, name: &str) -> Option<File> {
        File::open(self.0.sandbox().join(name)).ok()
    }
}

impl Drop for Ran {
    fn drop(&mut self) {
        let _ = Command::new("umount").arg("--lazy").arg(self.0.sandbox()).status();
    }
}

#[tokio::test]
async fn opening_dev_stdout_erases_nothing() {
    let ran = Ran::new("echo a; echo b > /dev/stdout; echo c | tee /dev/stdout").await;
    assert_eq!(ran.0.output(), "a\nb\nc\nc\n");
}

#[tokio::test]
async fn the_fastest_writer_stays_within_its_limit_and_out_of_the_last_tenth() {
    let ran = Ran::new("yes | head -c 30M >&2; yes | head -c 100M").await;
    let [stdout, stderr] = ["stdout", "stderr"].map(|it| ran.file(it).unwrap());
    let [output, errors] =
        [&stdout, &stderr].map(|it| trimming::stored(&it.metadata().unwrap()) >> 20);
    assert!(
        (7..=9).contains(&errors) && (40..45).contains(&(output + errors)),
        "{output} and {errors} MiB"
    );
    assert_eq!(stdout.metadata().unwrap().len(), 100 << 20);
    assert!(trimming::note_offset(&stdout).is_some() && ran.file("stdout.incomplete").is_none());
}

#[tokio::test]
async fn output_leaves_the_room_of_volumes_free() {
    let ran = Ran::beside_volumes(30 << 20, "yes | head -c 60M").await;
    let stored = trimming::stored(&ran.file("stdout").unwrap().metadata().unwrap()) >> 20;
    assert!((15..20).contains(&stored), "{stored} MiB");
}

#[tokio::test]
async fn a_full_disk_stops_no_command_and_its_lost_output_is_marked() {
    assert!(
        Ran::new("cat /dev/zero > filler; seq 100000").await.file("stdout.incomplete").is_some()
    );
}
