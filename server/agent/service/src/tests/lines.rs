//! The times of the lines of real commands.

use std::os::unix::fs::MetadataExt as _;
use std::time::Duration;

use logs::{Answer, Line};
use proto::mesos::v1::TaskState;

use super::Running;
use super::commands::{World, shell_task};

const LINES: &str = "/files/lines?framework=F-0000&executor=a&executor=b&executor=unknown";

/// Waits until the lines that `filters` select have these texts.
async fn shown(agent: &Running, filters: &str, texts: &[&str]) -> Vec<Line> {
    let deadline = tokio::time::Instant::now() + Duration::from_secs(60);
    loop {
        let answer = agent.json(&format!("{LINES}{filters}")).await;
        let Answer { lines, .. } = serde_json::from_value(answer).unwrap();
        if lines.iter().map(|line| &line.text).eq(texts) {
            return lines;
        }
        assert!(tokio::time::Instant::now() < deadline, "wanted {texts:?}, found {lines:?}");
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
}

/// Starts a task that runs whatever it is told with [`order`].
fn obedient(task: &str) -> proto::mesos::v1::TaskInfo {
    shell_task(task, "while sleep 0.02; do [ -e order ] && mv order taken && . ./taken; done")
}

fn order(world: &World, task: &str, script: &str) {
    let sandbox = world.sandbox(task);
    std::fs::write(sandbox.join("draft"), script).unwrap();
    std::fs::rename(sandbox.join("draft"), sandbox.join("order")).unwrap();
}

#[tokio::test]
async fn lines_keep_their_order_and_their_ids_through_a_restart_and_the_files_stay_as_written() {
    let world = World::new().await;
    let (agent, mut connection) = world.admitted().await;
    for task in ["a", "b"] {
        connection.run(obedient(task)).await;
        connection.update_to(TaskState::TaskRunning).await;
    }
    let (texts, mut before) = (["one", "two", "�three", "four", "five"], Vec::new());
    let scripts = [("b", "echo one >&2"), ("a", "echo two"), ("b", r"printf '\377three\n'")];
    for (number, (task, script)) in scripts.into_iter().enumerate() {
        order(&world, task, script);
        before = shown(&agent, "", &texts[..=number]).await;
    }
    connection.settle().await;
    agent.stop().await;
    drop(connection);
    order(&world, "a", "echo four; exit");
    world.output("a", "four").await;

    let agent = world.start().await;
    let (mut connection, _) = world.master.readmit(2).await;
    connection.update_to(TaskState::TaskFinished).await;
    order(&world, "b", "printf five; exit");
    connection.update_to(TaskState::TaskFinished).await;
    let after = shown(&agent, "", &texts).await;
    assert_eq!((&after[..3], after[4].partial), (&before[..], None));
    shown(&agent, "&stream=stdout&q=O&back=true", &["four", "two"]).await;
    assert_eq!(std::fs::read(world.sandbox("b").join("stdout")).unwrap(), b"\xffthree\nfive");
    world.wait_for_cleanup().await;
    agent.stop().await;
}

#[tokio::test]
async fn a_task_may_flood_empty_or_replace_its_files_and_its_marks_stay_few_and_private() {
    let world = World::new().await;
    let (agent, mut connection) = world.admitted().await;
    let start = tokio::time::Instant::now();
    connection.run(obedient("a")).await;
    connection.update_to(TaskState::TaskRunning).await;
    order(&world, "a", "for n in $(seq 100000); do echo $n; done");
    shown(&agent, "&back=true&limit=1", &["100000"]).await;
    let run = world.sandbox("a").read_link().unwrap();
    let marks = world.sandbox("a").with_file_name(format!(".{}.stdout.times", run.display()));
    let marks = marks.metadata().unwrap();
    assert!(marks.len() / 16 <= 40 + 10 * start.elapsed().as_secs(), "{marks:?}");
    assert_eq!(marks.mode() & 0o777, 0o600);

    order(&world, "a", "echo anew > stdout");
    shown(&agent, "", &["anew"]).await;
    order(&world, "a", "echo private > other; ln -sf other stderr; exit");
    connection.update_to(TaskState::TaskFinished).await;
    shown(&agent, "", &["anew"]).await;
    for wrong in ["executor=..", "executor=a/runs", "limit=0", "stream=stdin", "before=now"] {
        assert_eq!(agent.text(&format!("{LINES}&{wrong}")).await.0, 400, "{wrong}");
    }
    world.wait_for_cleanup().await;
    agent.stop().await;
}
