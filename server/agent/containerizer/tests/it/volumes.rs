//! Volumes of commands: host paths mounted at a different path, visible only to the command.

use std::fs;

use agent_core::container::{Exit, ProcessExit, VolumeMount};
use containerizer::{Containerizer, TaskAccess};

use crate::commands::{NAME, World};

fn volume(source: impl Into<String>, target: impl Into<String>, is_writable: bool) -> VolumeMount {
    VolumeMount { source: source.into(), target: target.into(), is_writable }
}

/// Runs a script until it ends, and returns its exit.
async fn run(world: &World, script: &str, volumes: Vec<VolumeMount>) -> Exit {
    let mut spec = world.spec(script);
    spec.volumes = volumes;
    world.process.create_process(&spec).await.expect("the command must be created");
    world.process.start(NAME).await.expect("the command must start");
    let exit = world.process.wait(NAME).await;
    world.process.remove(NAME).await.expect("the command must be removed");
    exit
}

#[tokio::test]
async fn volumes_are_visible_to_the_command_but_not_to_the_host() {
    let world = World::new();
    let host = world.folder.path().join("host");
    fs::create_dir(&host).unwrap();
    fs::write(host.join("given"), "given\n").unwrap();
    let host = host.display().to_string();
    let elsewhere = world.folder.path().join("elsewhere");
    fs::create_dir(&elsewhere).unwrap();
    let elsewhere = elsewhere.display().to_string();
    let volumes = vec![
        volume(&host, "data/rw", true),
        volume(&host, "data/ro", false),
        volume(format!("{host}/given"), "file", false),
        volume("own", &elsewhere, true),
    ];
    let script = format!(
        "cat data/rw/given data/ro/given file; touch data/rw/made; touch data/ro/no 2> /dev/null || echo read-only; \
         echo own > {elsewhere}/x; cat own/x"
    );
    let exit = run(&world, &script, volumes).await;
    assert_eq!(exit, Exit::Process(ProcessExit::Exited(0)), "{}", world.output());
    assert_eq!(world.output(), "given\ngiven\ngiven\nread-only\nown\n");
    assert!(fs::exists(format!("{host}/made")).unwrap());
    assert_eq!(fs::read_dir(&elsewhere).unwrap().count(), 0, "only the command sees the mount");
    assert_eq!(fs::read_dir(world.sandbox().join("data/rw")).unwrap().count(), 0);
    let mounts = fs::read_to_string("/proc/self/mounts").unwrap();
    assert!(!mounts.contains(&world.folder.path().display().to_string()), "{mounts}");
}

#[tokio::test]
async fn an_extra_command_sees_the_tasks_volumes() {
    let world = World::new();
    let host = world.folder.path().join("host");
    fs::create_dir(&host).unwrap();
    let mut spec = world.spec("echo up > data/up; echo up; sleep 1000");
    spec.volumes = vec![volume(host.display().to_string(), "data", true)];
    world.process.create_process(&spec).await.unwrap();
    world.process.start(NAME).await.unwrap();
    world.wait_for_output("up").await;
    let line = ["/bin/sh", "-c", "grep -q up data/up && test \"$PWD\" = \"$MESOS_SANDBOX\""];
    assert_eq!(world.process.run(NAME, &line.map(str::to_owned), &[]).await.unwrap(), 0);
    world.process.remove(NAME).await.unwrap();
}

#[tokio::test]
async fn a_volume_that_cannot_be_mounted_fails_the_start_with_the_reason() {
    let world = World::new();
    std::os::unix::fs::symlink("/etc", world.sandbox().join("link")).unwrap();
    for (invalid, expected) in [
        (volume("/no/such/folder", "data", true), "volume data from /no/such/folder"),
        (volume("/tmp", "/no/such/place", true), "volume /no/such/place from /tmp"),
        (volume("/tmp", "link/data", true), "volume link/data from /tmp"),
    ] {
        let mut spec = world.spec("echo never");
        spec.volumes = vec![invalid];
        world.process.create_process(&spec).await.unwrap();
        let error = world.process.start(NAME).await.unwrap_err().to_string();
        assert!(error.contains(expected), "{error}");
        world.process.remove(NAME).await.unwrap();
    }
    assert_eq!(world.output(), "");
}
