//! Tests that abandoned `exec` commands are killed, and that the container's other processes survive.

use std::sync::Arc;
use std::time::Duration;

use agent_core::container::Exit;
use containerizer::{Containerizer, Docker, TaskAccess};
use tokio::sync::Notify;

use crate::engine::{Fixture, docker};
use crate::mock_engine::{MockEngine, MockResponse, TIMEOUT, json};

/// Runs a shell script in the container, and cancels the call when `until` resolves.
async fn exec_until(client: &Docker, name: &str, script: &str, until: impl Future<Output = ()>) {
    let line = ["/bin/busybox", "sh", "-c", script].map(str::to_owned);
    tokio::select! {
        answer = client.run(name, &line, &[]) => panic!("the command must not end: {answer:?}"),
        () = until => {}
    }
}

/// The programs that run in the container, as listed by `docker top`.
fn programs(name: &str) -> Vec<String> {
    let listed = docker(&["top", name, "-o", "pid,args"]);
    let mut programs: Vec<String> = listed
        .lines()
        .skip(1)
        .filter_map(|line| Some(line.trim().split_once(' ')?.1.trim().to_owned()))
        .collect();
    programs.sort();
    programs
}

async fn wait_for_programs(name: &str, expected: &[&str]) {
    let waited = tokio::time::timeout(Duration::from_secs(30), async {
        while programs(name) != expected {
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
    });
    assert!(waited.await.is_ok(), "{:?} instead of {expected:?}", programs(name));
}

async fn wait_for_file(fixture: &Fixture, file: &str) {
    let path = fixture.sandbox.path().join(file);
    while !path.exists() {
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
}

#[tokio::test]
async fn cancelling_an_exec_kills_only_its_own_processes() {
    let fixture = Fixture::new();
    let spec = fixture.shell("asked", "exec sleep 1000");
    fixture.docker.create(&spec).await.unwrap();
    fixture.docker.start(&spec.name).await.unwrap();
    wait_for_programs(&spec.name, &["sleep 1000"]).await;
    // An unrelated process must survive, even if it has the same command line as one of the script's processes.
    let other = fixture.shell("other", "exec sleep 888");
    fixture.docker.create(&other).await.unwrap();
    fixture.docker.start(&other.name).await.unwrap();

    let script =
        "/bin/busybox setsid sleep 777 & /bin/busybox touch /mnt/mesos/sandbox/up; sleep 888; echo";
    exec_until(&fixture.docker, &spec.name, script, wait_for_file(&fixture, "up")).await;
    wait_for_programs(&spec.name, &["sleep 1000"]).await;
    wait_for_programs(&other.name, &["sleep 888"]).await;

    let line = ["/bin/busybox", "sh", "-c", "exit 3"].map(str::to_owned);
    assert_eq!(fixture.docker.run(&spec.name, &line, &[]).await.unwrap(), 3);
}

#[tokio::test]
async fn an_exec_cancelled_while_it_is_starting_is_killed_too() {
    let fixture = Fixture::new();
    let spec = fixture.shell("hurried", "exec sleep 1000");
    fixture.docker.create(&spec).await.unwrap();
    fixture.docker.start(&spec.name).await.unwrap();
    for milliseconds in [5, 20, 40, 60, 80, 100, 150] {
        let until = tokio::time::sleep(Duration::from_millis(milliseconds));
        exec_until(&fixture.docker, &spec.name, "sleep 888; echo", until).await;
    }
    // Wait, because the engine may still start some of the cancelled commands.
    tokio::time::sleep(Duration::from_secs(2)).await;
    wait_for_programs(&spec.name, &["sleep 1000"]).await;
}

/// A real engine cannot be paused while it starts a command, so this test uses a mock engine. The mock reports a real
/// container's process as the command's process.
#[tokio::test]
async fn an_exec_that_starts_only_after_its_cancellation_is_killed() {
    let fixture = Fixture::new();
    let spec = fixture.shell("late", "exec sleep 1000");
    fixture.docker.create(&spec).await.unwrap();
    fixture.docker.start(&spec.name).await.unwrap();
    let described = docker(&["inspect", "--format", "{{.State.Pid}} {{.Id}}", &spec.name]);
    let (pid, id) = described.split_once(' ').unwrap();
    let running = format!(r#"{{"Running":true,"Pid":{pid},"ContainerID":"{id}"}}"#);
    let starting = Arc::new(Notify::new());
    let notifier = Arc::clone(&starting);
    // The mock engine expects three kinds of request, in this order: create the exec instance, start it, and then
    // inspect it repeatedly.
    let engine = MockEngine::start(move |_, number| match number {
        0 => json("201 Created", r#"{"Id":"e"}"#),
        1 => {
            notifier.notify_one();
            MockResponse::Hang
        }
        2 => json("200 OK", r#"{"Running":false,"Pid":0}"#),
        _ => json("200 OK", &running),
    });
    exec_until(&engine.docker(), &spec.name, "sleep 1000", starting.notified()).await;
    let exit = tokio::time::timeout(TIMEOUT, fixture.docker.wait(&spec.name)).await;
    let exit = exit.expect("the command must be killed once the engine reports its process");
    assert_eq!(exit, Exit::Exited { status: 137, out_of_memory: false });
}
