//! Changes the limits of running commands, and reads them back from the kernel, under either version of cgroups.

use std::fs;
use std::path::Path;
use std::time::Duration;

use agent_core::container::{Exit, Limits, ProcessExit};
use containerizer::Containerizer;

use crate::commands::{NAME, World};

pub(crate) fn limits(cpu_shares: u64, cpu_quota: Option<u64>, mebibytes: Option<u64>) -> Limits {
    let memory_bytes = mebibytes.map(|mebibytes| mebibytes << 20);
    Limits { cpu_shares, cpu_quota, memory_bytes, memory_reservation_bytes: None }
}

/// Checks the limits in a process's cgroups. `expected` has one of the CPU shares whose weights are known here.
#[track_caller]
pub(crate) fn assert_enforced(pid: &str, expected: Limits) {
    let cgroups = fs::read_to_string(format!("/proc/{pid}/cgroup")).expect("the process must run");
    let is_unified = Path::new("/sys/fs/cgroup/cgroup.controllers").exists();
    let file = |controller: &str, v1: &str, v2: &str| {
        let (controller, file) = if is_unified { ("", v2) } else { (controller, v1) };
        let mut lines = cgroups.lines().map(|line| line.splitn(3, ':').collect::<Vec<_>>());
        let line = lines.find(|fields| fields[1].split(',').any(|it| it == controller));
        let path = line.expect("this test needs cgroups")[2];
        format!("/sys/fs/cgroup/{controller}{path}/{file}")
    };
    let read = |file: &str| {
        let text = fs::read_to_string(file).expect("the cgroup must have the file");
        // No limit is written as `max`, as -1, or as a huge number.
        let number = text.split_whitespace().next().and_then(|word| word.parse::<u64>().ok());
        number.filter(|number| *number < 1 << 62)
    };
    let cpu_shares = match read(&file("cpu", "cpu.shares", "cpu.weight")).expect("a weight") {
        1 if is_unified => 2,
        10_000 if is_unified => 262_144,
        shares => shares,
    };
    let soft_file = file("memory", "memory.soft_limit_in_bytes", "memory.low");
    let soft_limit = read(&soft_file).or_else(|| {
        // Recent kernels accept a soft limit in cgroup v1, but do not keep it.
        fs::write(&soft_file, "1048576").expect("the cgroup must be writable");
        expected.memory_reservation_bytes.filter(|_| read(&soft_file).is_none())
    });
    let found = Limits {
        cpu_shares,
        cpu_quota: read(&file("cpu", "cpu.cfs_quota_us", "cpu.max")),
        memory_bytes: read(&file("memory", "memory.limit_in_bytes", "memory.max")),
        memory_reservation_bytes: soft_limit,
    };
    assert_eq!(found, expected);
}

/// Requests for a container that starts with 32 MiB, each with the limits that hold afterwards.
pub(crate) fn steps() -> [(Limits, Limits); 5] {
    let soft =
        |mebibytes: u64, rest| Limits { memory_reservation_bytes: Some(mebibytes << 20), ..rest };
    let large = limits(262_144, Some(150_000), Some(256));
    let burst = soft(48, limits(2, Some(20_000), Some(512)));
    let unlimited = soft(40, limits(2, None, None));
    [
        (large, soft(256, large)),
        (limits(2, Some(10_000), Some(64)), soft(64, limits(2, Some(10_000), Some(256)))),
        (burst, burst),
        (unlimited, unlimited),
        (limits(2, None, Some(64)), soft(64, unlimited)),
    ]
}

#[tokio::test]
async fn a_commands_limits_follow_each_resize_but_its_hard_memory_limit_never_goes_down() {
    let world = World::new();
    world.process.create_process(&world.spec("echo $$; exec sleep 1000")).await.unwrap();
    world.process.start(NAME).await.unwrap();
    world.wait_for_output("\n").await;
    for (asked, expected) in steps() {
        // Every step is taken by a restarted agent.
        World::open(world.folder.path()).resize(NAME, asked).await.unwrap();
        assert_enforced(world.output().trim(), expected);
    }
    world.process.remove(NAME).await.unwrap();
}

#[tokio::test]
async fn a_raised_memory_limit_outlives_the_agent_and_is_the_one_that_is_reported() {
    let world = World::new();
    let spec = world.spec("until [ -e go ]; do sleep 0.05; done; tail /dev/zero");
    world.process.create_process(&spec).await.unwrap();
    world.process.start(NAME).await.unwrap();
    world.process.resize(NAME, limits(1_024, None, Some(48))).await.unwrap();
    // A restarted agent may create the command again, with its first limits.
    let next = World::open(world.folder.path());
    next.create_process(&spec).await.unwrap();
    fs::write(world.sandbox().join("go"), "").unwrap();
    let exit = next.wait(NAME).await;
    let Exit::Process(ProcessExit::OutOfMemory { limit, used, .. }) = exit else {
        panic!("this test needs memory cgroups: {exit:?}")
    };
    assert_eq!(limit, 48 << 20);
    assert!(used > 32 << 20, "{used}");
    next.remove(NAME).await.unwrap();
}

#[tokio::test]
async fn resizing_an_ended_or_unknown_command_succeeds() {
    let world = World::new();
    let asked = limits(1_024, Some(50_000), Some(64));
    world.process.create_process(&world.spec("sleep 1000")).await.unwrap();
    world.process.start(NAME).await.unwrap();
    world.process.stop(NAME, Duration::ZERO).await.unwrap();
    world.process.resize(NAME, asked).await.unwrap();
    world.process.remove(NAME).await.unwrap();
    world.process.resize(NAME, asked).await.unwrap();
    assert_eq!(world.state().await, None);
}
