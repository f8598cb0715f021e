//! Tests with real containers, from launch to exit, including a restart of the agent.

mod services;

use std::io::{Read, Write};
use std::process::{Command, Stdio};
use std::time::Duration;

use fixtures::http::Closed;
use proto::mesos::v1::TaskState;
use proto::mesos::v1::task_status::Reason;
use tempfile::TempDir;

use super::master::{Master, docker_task};
use super::{Engine, Running, config};

/// Longest wait for a container.
const TIMEOUT: Duration = Duration::from_secs(60);

/// A static busybox image for one test. Dropping it removes the image and its containers.
pub(super) struct Image(pub(super) String);

impl Image {
    pub(super) fn busybox(test: &str) -> Self {
        let name = format!("ekiden-test/agent:{test}-{}", std::process::id());
        let root = TempDir::new().unwrap();
        let bin = root.path().join("bin");
        std::fs::create_dir(&bin).unwrap();
        std::fs::copy("/bin/busybox", bin.join("busybox"))
            .expect("/bin/busybox must exist: install Debian's package busybox-static");
        for applet in ["sh", "sleep", "httpd", "echo", "cat"] {
            std::os::unix::fs::symlink("busybox", bin.join(applet)).unwrap();
        }
        let folder = root.path().display().to_string();
        let mut tar = Command::new("tar")
            .args(["-C", &folder, "-c", "."])
            .stdout(Stdio::piped())
            .spawn()
            .unwrap();
        let imported = Command::new("docker")
            .args(["import", "-", &name])
            .stdin(tar.stdout.take().unwrap())
            .output()
            .unwrap();
        tar.wait().unwrap();
        assert!(imported.status.success(), "{}", String::from_utf8_lossy(&imported.stderr));
        Self(name)
    }

    fn containers(&self, format: &str) -> Vec<String> {
        let filter = format!("ancestor={}", self.0);
        let listed = docker(&["ps", "-a", "--no-trunc", "--filter", &filter, "--format", format]);
        listed.lines().map(str::to_owned).collect()
    }
}

impl Drop for Image {
    fn drop(&mut self) {
        for container in self.containers("{{.ID}}") {
            docker(&["rm", "-f", "-v", &container]);
        }
        docker(&["rmi", "-f", &self.0]);
    }
}

pub(super) fn docker(arguments: &[&str]) -> String {
    let output = Command::new("docker").args(arguments).stderr(Stdio::null()).output().unwrap();
    String::from_utf8_lossy_owned(output.stdout)
}

pub(super) fn page(port: u16) -> Option<String> {
    let mut stream = std::net::TcpStream::connect(("127.0.0.91", port)).ok()?;
    stream.set_read_timeout(Some(TIMEOUT)).ok()?;
    stream.write_all(b"GET /index.html HTTP/1.0\r\n\r\n").ok()?;
    let mut page = String::new();
    stream.read_to_string(&mut page).ok()?;
    (!page.is_empty()).then_some(page)
}

/// Returns a free port among the 200 ports that start at `base`. The search begins at an offset derived from the
/// process id, so that concurrent test runs are unlikely to pick the same port.
pub(super) fn free_port(base: u32) -> u32 {
    let is_free = |port: &u32| {
        std::net::TcpListener::bind(("127.0.0.91", u16::try_from(*port).unwrap())).is_ok()
    };
    let mut ports = (0..200).map(|step| base + (std::process::id() + step) % 200);
    ports.find(is_free).expect("all ports are in use")
}

pub(super) async fn until(what: &str, is_met: impl Fn() -> bool) {
    let met = async {
        while !is_met() {
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
    };
    assert!(tokio::time::timeout(TIMEOUT, met).await.is_ok(), "timed out waiting for {what}");
}

#[tokio::test]
async fn a_task_runs_through_a_restart_of_the_agent_and_is_killed() {
    let image = Image::busybox("restart");
    let (folder, master) = (TempDir::new().unwrap(), Master::listen().await);
    let agent = Running::start(config(&folder, &master, Engine::Docker)).await;
    let (mut connection, _) = master.admit().await;
    let port = free_port(31_100);
    let script = "echo It works > index.html; echo started; trap 'echo bye; exit 0' TERM; \
                  httpd -f -p 80 & while true; do sleep 1; done";
    connection
        .run(docker_task("web.1", &image.0, &format!("export PATH=/bin; {script}"), port))
        .await;
    let running = connection.update_to(TaskState::TaskRunning).await;
    let inspected: serde_json::Value =
        serde_json::from_slice(running.data.as_ref().unwrap()).unwrap();
    let container = running.container_status.unwrap().container_id.unwrap().value;
    assert_eq!(inspected[0]["Name"], format!("/mesos-S0.{container}"));
    assert_eq!(image.containers("{{.Names}}"), [format!("mesos-S0.{container}")]);
    assert!(image.containers("{{.Ports}}")[0].contains(&format!("127.0.0.91:{port}->80/tcp")));
    let port = u16::try_from(port).unwrap();
    until("the page", || page(port).is_some()).await;
    assert!(page(port).unwrap().ends_with("It works\n"));

    connection.settle().await;
    agent.stop().await;
    drop(connection);
    assert!(page(port).is_some(), "the container keeps running without its agent");
    let agent = Running::start(config(&folder, &master, Engine::Docker)).await;
    let (mut connection, reregistration) = master.readmit(2).await;
    assert_eq!(reregistration.tasks.len(), 1);
    assert!(
        reregistration.tasks[0].unacknowledged.is_empty(),
        "acknowledged updates are not sent again"
    );

    connection.kill("web.1").await;
    let killed = connection.update_to(TaskState::TaskKilled).await;
    assert_eq!(killed.message.as_deref(), Some("Container exited with status 0"));
    assert!(
        image.containers("{{.Status}}")[0].starts_with("Exited (0)"),
        "the exited container is kept"
    );
    let path = "/frameworks/F-0000/executors/web.1/runs/latest/stdout";
    let stdout = agent.json(&format!("/files/read?path={path}&offset=0")).await;
    assert_eq!(stdout["data"], "started\nbye\n", "the output is complete despite the restart");
    agent.stop().await;
}

#[tokio::test]
async fn a_failed_pull_fails_the_task_with_the_engines_message() {
    let (folder, master) = (TempDir::new().unwrap(), Master::listen().await);
    let agent = Running::start(config(&folder, &master, Engine::Docker)).await;
    let (mut connection, _) = master.admit().await;
    let registry = Closed::on_loopback();
    let image = format!("127.0.0.1:{}/no-such/image", registry.port);
    connection.run(docker_task("web.1", &image, "true", 31_000)).await;
    let status = connection.update_to(TaskState::TaskFailed).await;
    assert_eq!(status.reason, Some(Reason::ContainerLaunchFailed as i32));
    let message = status.message.unwrap();
    assert!(
        message.starts_with(&format!("Failed to launch container: failed to pull image `{image}`")),
        "{message}"
    );
    assert!(message.contains("connection refused"), "{message}");
    agent.stop().await;
}

#[tokio::test]
async fn a_container_that_exited_while_the_agent_was_down_is_reported() {
    let image = Image::busybox("away");
    let (folder, master) = (TempDir::new().unwrap(), Master::listen().await);
    let agent = Running::start(config(&folder, &master, Engine::Docker)).await;
    let (mut connection, _) = master.admit().await;
    let script = "export PATH=/bin; echo one; \
                  while [ ! -e /mnt/mesos/sandbox/go ]; do sleep 0.1; done; echo two; exit 3";
    connection.run(docker_task("job.1", &image.0, script, free_port(31_400))).await;
    connection.update_to(TaskState::TaskRunning).await;
    connection.settle().await;
    agent.stop().await;
    drop(connection);
    let sandbox = "work/slaves/S0/frameworks/F-0000/executors/job.1/runs/latest";
    std::fs::write(folder.path().join(sandbox).join("go"), "").unwrap();
    let has_exited = || !image.containers("{{.Status}}")[0].starts_with("Up");
    until("the container to exit", has_exited).await;
    let agent = Running::start(config(&folder, &master, Engine::Docker)).await;
    let (mut connection, _) = master.readmit(2).await;
    let failed = connection.update_to(TaskState::TaskFailed).await;
    assert_eq!(failed.message.as_deref(), Some("Container exited with status 3"));
    let path = "/frameworks/F-0000/executors/job.1/runs/latest/stdout";
    let stdout = agent.json(&format!("/files/read?path={path}&offset=0")).await;
    assert_eq!(stdout["data"], "one\ntwo\n");
    agent.stop().await;
}
