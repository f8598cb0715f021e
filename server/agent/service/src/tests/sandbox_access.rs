//! What other users of the machine can read, tried as those users.

use std::os::unix::process::CommandExt as _;
use std::path::Path;
use std::process::Command;

use proto::mesos::v1::TaskState;

use super::commands::{World, shell_task};
use super::docker::Image;
use super::master::docker_task;
use super::{AgentConfig, Engine, Running, config};

const NOBODY: u32 = 65_534;
const SHIPPERS: u32 = 4_242;

/// The files with `hunter2` that a user with this group finds by listing, or reads at the paths in `known`.
fn leaked(work_dir: &Path, known: &[&Path], (user, group): (u32, u32)) -> Vec<String> {
    let mut grep = Command::new("grep");
    grep.args(["-rls", "hunter2"])
        .arg(work_dir)
        .args([work_dir.join("meta/journal"), work_dir.join("slaves")])
        .args(known);
    let found = String::from_utf8(grep.uid(user).gid(group).output().unwrap().stdout).unwrap();
    let mut tasks: Vec<_> = found
        .lines()
        .map(|path| path.split_once("executors/").map_or(path, |(_, rest)| &rest[..1]).to_owned())
        .collect();
    tasks.sort();
    tasks.dedup();
    tasks
}

#[tokio::test]
async fn a_task_can_use_its_own_sandbox_and_no_other_also_after_an_upgrade() {
    let (world, image) = (World::new().await, Image::busybox("access"));
    host::private::set_mode(world.folder.path(), 0o755).unwrap();
    let start = |sandbox_group| {
        Running::start(AgentConfig {
            sandbox_group,
            ..config(&world.folder, &world.master, Engine::Docker)
        })
    };
    let agent = start(Some(SHIPPERS)).await;
    let (mut connection, _) = world.master.admit().await;
    let script = "echo hunter2 > $MESOS_SANDBOX/made; cat $MESOS_SANDBOX/made; until [ -e $MESOS_SANDBOX/go ]; do sleep 0.1; done; cat $MESOS_SANDBOX/go";
    let (mut command, mut container) =
        (shell_task("a", script), docker_task("b", &image.0, script, 31_000));
    command.command.as_mut().unwrap().user = Some("nobody".to_owned());
    let user = proto::mesos::v1::Parameter { key: "user".to_owned(), value: "77".to_owned() };
    let docker = container.container.as_mut().unwrap().docker.as_mut().unwrap();
    (docker.parameters, docker.port_mappings) = (vec![user], Vec::new());
    for task in [command, container] {
        connection.run(task).await;
        connection.update_to(TaskState::TaskRunning).await;
    }
    let (work_dir, outputs) =
        (world.work_dir(), ["a", "b"].map(|task| world.sandbox(task).join("stdout")));
    let read_by = |ids| leaked(&work_dir, &[&outputs[0], &outputs[1]], ids);
    world.output("a", "hunter2").await;
    world.output("b", "hunter2").await;
    assert_eq!(
        [read_by((77, NOBODY)), read_by((NOBODY, NOBODY)), read_by((5, SHIPPERS))],
        [&[][..], &["a"], &["a", "b"]]
    );

    // As an earlier version has left it.
    connection.settle().await;
    agent.stop().await;
    assert!(Command::new("chmod").args(["-R", "go+rX"]).arg(&work_dir).status().unwrap().success());
    assert!(read_by((77, NOBODY)).len() > 2);
    let agent = start(None).await;
    let (mut connection, _) = world.master.readmit(2).await;
    assert_eq!(
        [read_by((77, NOBODY)), read_by((NOBODY, NOBODY)), read_by((5, SHIPPERS))],
        [&[][..], &["a"], &[]]
    );
    for task in ["a", "b"] {
        std::fs::write(world.sandbox(task).join("go.new"), "still mine").unwrap();
        std::fs::rename(world.sandbox(task).join("go.new"), world.sandbox(task).join("go"))
            .unwrap();
        world.output(task, "still mine").await;
    }
    connection.update_to(TaskState::TaskFinished).await;
    connection.update_to(TaskState::TaskFinished).await;
    world.wait_for_cleanup().await;
    agent.stop().await;
}
