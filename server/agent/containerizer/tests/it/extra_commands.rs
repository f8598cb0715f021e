//! Extra commands that run alongside a task. They share its environment, and are killed when the caller stops waiting
//! or the task ends.

use std::time::Duration;

use agent_core::container::{Exit, ProcessExit};
use containerizer::{Containerizer, Error, TaskAccess};

use crate::commands::{NAME, World};

/// Runs a shell script next to the task's command.
async fn run_alongside(world: &World, line: &str) -> Result<i64, Error> {
    let line = ["/bin/sh", "-c", line].map(str::to_owned);
    let environment = [("ASKED".to_owned(), "yes".to_owned())];
    world.process.run(NAME, &line, &environment).await
}

async fn running(change: impl FnOnce(&mut agent_core::container::ProcessSpec)) -> World {
    let world = World::new();
    let mut spec = world.spec("echo up; sleep 1000");
    change(&mut spec);
    world.process.create_process(&spec).await.expect("the command must be created");
    world.process.start(NAME).await.expect("the command must start");
    world.wait_for_output("up").await;
    world
}

/// Waits until a file in the sandbox contains a complete line.
async fn line(world: &World, file: &str) -> String {
    let path = world.sandbox().join(file);
    let waited = tokio::time::timeout(Duration::from_secs(30), async {
        loop {
            match std::fs::read_to_string(&path) {
                Ok(text) if text.ends_with('\n') => return text.trim().to_owned(),
                Ok(_) | Err(_) => tokio::time::sleep(Duration::from_millis(10)).await,
            }
        }
    });
    waited.await.unwrap_or_else(|_| panic!("no line in `{file}`"))
}

fn is_alive(pid: &str) -> bool {
    let pid = pid.parse().expect("a number");
    let status = executor::Status::of(pid).expect("the status of a process must be readable");
    status.is_some_and(|status| !status.has_ended())
}

async fn wait_for_exit(pid: &str) {
    let waited = tokio::time::timeout(Duration::from_secs(30), async {
        while is_alive(pid) {
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
    });
    waited.await.unwrap_or_else(|_| panic!("process {pid} must have ended"));
}

#[tokio::test]
async fn an_extra_command_shares_the_tasks_environment_sandbox_and_cgroups() {
    let world = running(|_| {}).await;
    assert_eq!(run_alongside(&world, "exit 0").await.unwrap(), 0);
    assert_eq!(run_alongside(&world, "exit 7").await.unwrap(), 7);
    assert_eq!(run_alongside(&world, "kill -KILL $$").await.unwrap(), 137);
    let line = "test \"$PWD\" = \"$MESOS_SANDBOX\" && test \"$ASKED\" = yes && cat /proc/self/cgroup > asked";
    assert_eq!(run_alongside(&world, line).await.unwrap(), 0);
    let folder = world.folder.path().join("commands/tasks").join(NAME);
    let task = std::fs::read(folder.join("task")).unwrap();
    let task = executor::Identity::from_bytes(&task).unwrap();
    let task_cgroups = std::fs::read_to_string(format!("/proc/{}/cgroup", task.pid)).unwrap();
    let own_cgroups = std::fs::read_to_string(world.sandbox().join("asked")).unwrap();
    assert_eq!(own_cgroups, task_cgroups);
    assert!(own_cgroups.contains(NAME), "this test needs cgroups: {own_cgroups}");
    world.process.remove(NAME).await.unwrap();
    let gone = run_alongside(&world, "exit 0").await;
    assert!(matches!(gone, Err(Error::UnknownContainer { .. })), "{gone:?}");
}

#[tokio::test]
async fn an_extra_command_runs_as_the_tasks_user() {
    use std::os::unix::fs::PermissionsExt as _;
    let world = running(|_| {}).await;
    world.process.remove(NAME).await.unwrap();
    // The user needs access to the sandbox.
    let open = std::fs::Permissions::from_mode(0o755);
    std::fs::set_permissions(world.folder.path(), open).unwrap();
    let mut spec = world.spec("echo again; sleep 1000");
    spec.user = Some("nobody".to_owned());
    world.process.create_process(&spec).await.unwrap();
    world.process.start(NAME).await.unwrap();
    world.wait_for_output("again").await;
    assert_eq!(
        run_alongside(&world, "test \"$(id -un)\" = nobody && touch made").await.unwrap(),
        0
    );
    world.process.remove(NAME).await.unwrap();
}

#[tokio::test]
async fn a_missing_program_is_named_in_the_error() {
    let world = running(|_| {}).await;
    let line = ["no-such-program".to_owned()];
    let error = world.process.run(NAME, &line, &[]).await.unwrap_err();
    assert!(matches!(error, Error::Exec { .. }), "{error:?}");
    assert!(error.to_string().starts_with("could not execute `no-such-program`"), "{error}");
    world.process.remove(NAME).await.unwrap();
}

#[tokio::test]
async fn dropping_the_future_kills_the_extra_commands_process_tree() {
    let world = running(|_| {}).await;
    let script =
        "setsid sleep 1000 & echo $! > hidden; trap '' TERM; echo $$ > first; wait; sleep 1000";
    let pids = tokio::time::timeout(Duration::from_secs(60), async {
        let read_pids = async {
            let first = line(&world, "first").await;
            (first, line(&world, "hidden").await)
        };
        // `select!` drops the unfinished `run_alongside` future, as happens when a check times out.
        tokio::select! {
            answer = run_alongside(&world, script) => panic!("{answer:?}"),
            lines = read_pids => lines,
        }
    });
    let (first, hidden) = pids.await.unwrap();
    wait_for_exit(&first).await;
    wait_for_exit(&hidden).await;
    assert_eq!(
        run_alongside(&world, "exit 0").await.unwrap(),
        0,
        "the task itself must still be running"
    );
    world.process.remove(NAME).await.unwrap();
}

#[tokio::test]
async fn stopping_the_task_kills_its_extra_commands() {
    let world = running(|_| {}).await;
    let stopped = async {
        let first = line(&world, "first").await;
        world.process.stop(NAME, Duration::ZERO).await.unwrap();
        first
    };
    let script = "setsid sleep 1000 & echo $$ > first; sleep 1000";
    let (answer, first) = tokio::join!(run_alongside(&world, script), stopped);
    assert_eq!(answer.unwrap(), 137);
    assert!(!is_alive(&first));
    assert_eq!(world.process.wait(NAME).await, Exit::Process(ProcessExit::Signaled(9)));
    world.process.remove(NAME).await.unwrap();
}

#[tokio::test]
async fn processes_left_behind_by_an_extra_command_are_killed() {
    let world = running(|_| {}).await;
    assert_eq!(
        run_alongside(&world, "setsid sleep 1000 & echo $! > left; exit 3").await.unwrap(),
        3
    );
    assert!(!is_alive(&line(&world, "left").await));
    world.process.remove(NAME).await.unwrap();
}

#[tokio::test]
async fn hitting_the_process_limit_is_reported_in_the_exit() {
    let world = World::new();
    let script = "for i in 1 2 3 4 5 6 7 8 9; do sleep 1000 & done; exit 5";
    let mut spec = world.spec(script);
    spec.max_processes = Some(5);
    world.process.create_process(&spec).await.unwrap();
    world.process.start(NAME).await.unwrap();
    let exit = world.process.wait(NAME).await;
    let Exit::Process(ProcessExit::OutOfProcesses { limit, refused, .. }) = exit else {
        panic!("this test needs cgroups that limit processes: {exit:?}")
    };
    assert_eq!(limit, 5);
    assert!(refused >= 1, "{refused}");
    world.process.remove(NAME).await.unwrap();
}
