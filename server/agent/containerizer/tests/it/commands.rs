//! Tests commands that run as plain processes. A command must start at most once and leave no processes behind, even if
//! calls are repeated, late or concurrent.

use std::path::{Path, PathBuf};
use std::time::Duration;

use agent_core::container::{Exit, FoundState, ProcessExit, ProcessSpec};
use containerizer::{Containerizer, Error, Process, ProcessConfig};
use tempfile::TempDir;

pub(crate) const NAME: &str = "process-S0.c1";

pub(crate) struct World {
    pub(crate) folder: TempDir,
    pub(crate) process: Process,
}

impl World {
    pub(crate) fn new() -> Self {
        let folder = TempDir::new().expect("a folder");
        std::fs::create_dir(folder.path().join("sandbox")).expect("a sandbox");
        let process = Self::open(folder.path());
        Self { folder, process }
    }

    /// Opens the containerizer on an existing state folder, as a restarted agent would.
    pub(crate) fn open(folder: &Path) -> Process {
        Process::open(&ProcessConfig {
            folder: folder.join("commands"),
            cgroup: format!("test-{}", folder.file_name().unwrap_or_default().to_string_lossy()),
            output_limits: [Some(1 << 30), Some(8 << 20)],
        })
        .expect("the folder must be writable")
    }

    pub(crate) fn spec(&self, script: &str) -> ProcessSpec {
        let variable = |name: &str, value: String| (name.to_owned(), value);
        let sandbox = self.sandbox().display().to_string();
        ProcessSpec {
            name: NAME.to_owned(),
            program: "/bin/sh".to_owned(),
            arguments: ["sh", "-c", script].map(str::to_owned).into(),
            environment: vec![
                variable("PATH", "/usr/bin:/bin".to_owned()),
                variable("MESOS_SANDBOX", sandbox.clone()),
            ],
            user: None,
            sandbox,
            cpu_shares: 102,
            cpu_quota: Some(50_000),
            memory_bytes: Some(32 << 20),
            memory_reservation_bytes: None,
            max_processes: None,
            volumes: Vec::new(),
            limits: Vec::new(),
            surroundings: Default::default(),
        }
    }

    pub(crate) fn sandbox(&self) -> PathBuf {
        self.folder.path().join("sandbox")
    }

    pub(crate) fn output(&self) -> String {
        std::fs::read_to_string(self.sandbox().join("stdout")).unwrap_or_default()
    }

    pub(crate) async fn wait_for_output(&self, text: &str) {
        let printed = tokio::time::timeout(Duration::from_secs(30), async {
            while !self.output().contains(text) {
                tokio::time::sleep(Duration::from_millis(10)).await;
            }
        });
        assert!(printed.await.is_ok(), "no `{text}` in `{}`", self.output());
    }

    pub(crate) async fn state(&self) -> Option<FoundState> {
        let found = self.process.list().await.expect("the commands must be listable");
        found.into_iter().find(|found| found.name == NAME).map(|found| found.state)
    }
}

#[tokio::test]
async fn a_command_that_is_started_many_times_at_once_runs_once() {
    let world = World::new();
    world.process.create_process(&world.spec("echo begun; sleep 1000")).await.unwrap();
    assert_eq!(world.state().await, Some(FoundState::Created));
    let others: Vec<Process> = (0..4).map(|_| World::open(world.folder.path())).collect();
    let starts = others.iter().map(|process| process.start(NAME));
    for started in futures_util::future::join_all(starts).await {
        started.unwrap();
    }
    world.process.start(NAME).await.unwrap();
    // A restarted agent may create the command again.
    world.process.create_process(&world.spec("echo another")).await.unwrap();
    world.process.start(NAME).await.unwrap();
    assert_eq!(world.state().await, Some(FoundState::Running));
    world.wait_for_output("begun").await;
    world.process.stop(NAME, Duration::ZERO).await.unwrap();
    assert_eq!(world.process.wait(NAME).await, Exit::Process(ProcessExit::Signaled(9)));
    assert_eq!(world.output(), "begun\n");
    world.process.remove(NAME).await.unwrap();
    assert_eq!(world.state().await, None);
}

#[tokio::test]
async fn a_command_stopped_before_its_start_can_no_longer_be_started() {
    let world = World::new();
    world.process.create_process(&world.spec("echo begun")).await.unwrap();
    world.process.stop(NAME, Duration::ZERO).await.unwrap();
    let late = world.process.start(NAME).await;
    assert!(matches!(late, Err(Error::UnknownContainer { .. })), "{late:?}");
    world.process.remove(NAME).await.unwrap();
    let late = world.process.start(NAME).await;
    assert!(late.is_err(), "{late:?}");
    assert_eq!(world.output(), "");
    // Stopping and removing an unknown command succeeds.
    world.process.stop(NAME, Duration::ZERO).await.unwrap();
    world.process.remove(NAME).await.unwrap();
    assert_eq!(world.process.wait(NAME).await, Exit::Vanished);
}

#[tokio::test]
async fn a_later_stop_request_shortens_the_grace_period() {
    let world = World::new();
    let script = "trap 'echo asked' TERM; echo up; while :; do sleep 0.05; done";
    world.process.create_process(&world.spec(script)).await.unwrap();
    world.process.start(NAME).await.unwrap();
    world.wait_for_output("up").await;
    let slow_stop = world.process.clone();
    let slow_stop =
        tokio::spawn(async move { slow_stop.stop(NAME, Duration::from_secs(1_000)).await });
    world.wait_for_output("asked").await;
    world.process.stop(NAME, Duration::from_millis(50)).await.unwrap();
    slow_stop.await.unwrap().unwrap();
    assert_eq!(world.process.wait(NAME).await, Exit::Process(ProcessExit::Signaled(9)));
    world.process.remove(NAME).await.unwrap();
}

#[tokio::test]
async fn a_command_that_keeps_forking_can_be_stopped() {
    let world = World::new();
    let script =
        "f() { setsid sleep 1000 & sleep 0.01; f; }; for i in 1 2 3; do f & done; echo up; wait";
    world.process.create_process(&world.spec(script)).await.unwrap();
    world.process.start(NAME).await.unwrap();
    world.wait_for_output("up").await;
    world.process.stop(NAME, Duration::ZERO).await.unwrap();
    assert!(matches!(world.process.wait(NAME).await, Exit::Process(_)));
    world.process.remove(NAME).await.unwrap();
}

#[tokio::test]
async fn exceeding_the_memory_limit_kills_the_whole_command() {
    let world = World::new();
    let script = "sleep 1000 & tail /dev/zero; sleep 1000";
    world.process.create_process(&world.spec(script)).await.unwrap();
    world.process.start(NAME).await.unwrap();
    let exit = world.process.wait(NAME).await;
    let Exit::Process(ProcessExit::OutOfMemory { limit, statistics, .. }) = exit else {
        panic!("this test needs memory cgroups: {exit:?}")
    };
    assert_eq!(limit, 32 << 20);
    assert!(!statistics.is_empty());
    world.process.remove(NAME).await.unwrap();
}

#[tokio::test]
async fn processes_left_by_a_killed_executor_are_killed_by_the_next_wait() {
    let world = World::new();
    let script = "setsid sleep 1000 & echo up; sleep 1000";
    world.process.create_process(&world.spec(script)).await.unwrap();
    world.process.start(NAME).await.unwrap();
    world.wait_for_output("up").await;
    let folder = world.folder.path().join("commands/tasks").join(NAME);
    let identity = |file: &str| {
        executor::Identity::from_bytes(&std::fs::read(folder.join(file)).unwrap()).unwrap()
    };
    let (executor, task) = (identity("claim"), identity("task"));
    let pid = rustix::process::Pid::from_raw(executor.pid.try_into().unwrap()).unwrap();
    rustix::process::kill_process(pid, rustix::process::Signal::KILL).unwrap();
    let next = World::open(world.folder.path());
    assert_eq!(next.wait(NAME).await, Exit::Process(ProcessExit::Unknown));
    assert!(!task.is_alive());
    next.remove(NAME).await.unwrap();
    assert_eq!(world.state().await, None);
}

#[tokio::test]
async fn a_command_leads_a_session_and_a_process_group_of_its_own() {
    let world = World::new();
    let script = "read -r own name state parent group session rest < /proc/$$/stat; \
                  echo $$ $own $group $session end; sleep 1000";
    world.process.create_process(&world.spec(script)).await.unwrap();
    world.process.start(NAME).await.unwrap();
    world.wait_for_output("end").await;
    let output = world.output();
    let numbers: Vec<&str> = output.split_whitespace().take(4).collect();
    assert!(numbers.iter().all(|pid| *pid == numbers[0]), "{output}");
    world.process.remove(NAME).await.unwrap();
}

/// Does nothing on cgroups v2; the tests in `cgroup_v2` cover that case.
#[tokio::test]
async fn cpu_shares_and_quota_are_set_in_cgroup_v1() {
    let mounts = std::fs::read_to_string("/proc/self/mounts").unwrap();
    let mut lines = mounts.lines().map(|line| line.split(' ').collect::<Vec<_>>());
    let cpu =
        lines.find(|fields| fields[2] == "cgroup" && fields[3].split(',').any(|it| it == "cpu"));
    let Some(cpu) = cpu else { return };
    let world = World::new();
    world.process.create_process(&world.spec("echo up; sleep 1000")).await.unwrap();
    world.process.start(NAME).await.unwrap();
    world.wait_for_output("up").await;
    let parent = world.folder.path().file_name().unwrap().to_string_lossy().into_owned();
    let folder = Path::new(cpu[1]).join("ekiden").join(format!("test-{parent}")).join(NAME);
    let read = |name: &str| std::fs::read_to_string(folder.join(name)).unwrap().trim().to_owned();
    let names = ["cpu.shares", "cpu.cfs_quota_us", "cpu.cfs_period_us"];
    assert_eq!(names.map(read), ["102", "50000", "100000"]);
    let count = || read("cgroup.procs").lines().count();
    let both_started = tokio::time::timeout(Duration::from_secs(30), async {
        while count() != 2 {
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
    });
    assert!(
        both_started.await.is_ok(),
        "found {} processes instead of 2, the shell and its child",
        count()
    );
    world.process.remove(NAME).await.unwrap();
    assert!(!folder.exists());
}

#[tokio::test]
async fn empty_state_files_lose_only_the_exit_status_of_their_own_command() {
    let world = World::new();
    world.process.create_process(&world.spec("sleep 1000")).await.unwrap();
    world.process.start(NAME).await.unwrap();
    // A power failure leaves files that exist but are empty.
    let tasks = world.folder.path().join("commands/tasks");
    for (name, files) in [("process-S0.c2", ["spec", "claim"]), ("process-S0.c3", ["spec", "exit"])]
    {
        std::fs::create_dir(tasks.join(name)).unwrap();
        for file in files {
            std::fs::write(tasks.join(name).join(file), "").unwrap();
        }
    }
    let next = World::open(world.folder.path());
    let mut found = next.list().await.unwrap();
    found.sort_by(|a, b| a.name.cmp(&b.name));
    let states: Vec<_> = found.iter().map(|found| found.state).collect();
    assert_eq!(states, [FoundState::Running, FoundState::Exited, FoundState::Exited]);
    for found in &found[1..] {
        let waited = tokio::time::timeout(Duration::from_secs(30), next.wait(&found.name)).await;
        assert_eq!(waited.unwrap(), Exit::Process(ProcessExit::Unknown), "{}", found.name);
        next.remove(&found.name).await.unwrap();
    }
    next.remove(NAME).await.unwrap();
    assert_eq!(next.list().await.unwrap(), []);
}
