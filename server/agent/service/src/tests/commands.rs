//! Tests with real commands, from launch to exit, including restarts of the agent.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::Duration;

use proto::mesos::v1::task_status::{Reason, Source};
use proto::mesos::v1::{self, TaskState};
use tempfile::TempDir;

use super::master::{Connection, Master};
use super::{Engine, Running, config};

const TIMEOUT: Duration = Duration::from_secs(60);

pub(super) fn shell_task(id: &str, script: &str) -> v1::TaskInfo {
    let scalar = |name: &str, amount: f64| v1::Resource {
        name: name.to_owned(),
        r#type: v1::value::Type::Scalar as i32,
        scalar: Some(v1::value::Scalar { value: amount }),
        ..v1::Resource::default()
    };
    v1::TaskInfo {
        name: "shell".to_owned(),
        task_id: v1::TaskId { value: id.to_owned() },
        agent_id: v1::AgentId { value: "S0".to_owned() },
        resources: vec![scalar("cpus", 0.1), scalar("mem", 10.0)],
        command: Some(v1::CommandInfo {
            value: Some(script.to_owned()),
            ..v1::CommandInfo::default()
        }),
        ..v1::TaskInfo::default()
    }
}

pub(super) struct World {
    pub(super) folder: TempDir,
    pub(super) master: Master,
}

impl World {
    pub(super) async fn new() -> Self {
        Self { folder: TempDir::new().unwrap(), master: Master::listen().await }
    }

    pub(super) async fn start(&self) -> Running {
        Running::start(config(&self.folder, &self.master, Engine::None)).await
    }

    pub(super) async fn admitted(&self) -> (Running, Connection) {
        let agent = self.start().await;
        let (connection, _) = self.master.admit().await;
        (agent, connection)
    }

    pub(super) fn work_dir(&self) -> PathBuf {
        self.folder.path().join("work")
    }

    pub(super) fn sandbox(&self, task: &str) -> PathBuf {
        self.work_dir().join(format!("slaves/S0/frameworks/F-0000/executors/{task}/runs/latest"))
    }

    pub(super) async fn output(&self, task: &str, expected: &str) {
        let file = self.sandbox(task).join("stdout");
        until(&format!("{expected:?} in {}", file.display()), || {
            std::fs::read_to_string(&file).is_ok_and(|text| text.contains(expected))
        })
        .await;
    }

    /// Lists what command tasks have left behind: folders, cgroups, and any process whose environment mentions the
    /// sandbox.
    fn leftovers(&self) -> Vec<String> {
        let mut leftovers = Vec::new();
        let tasks = self.work_dir().join("meta/commands/tasks");
        leftovers.extend(entries(&tasks).iter().map(|path| path.display().to_string()));
        let identity = std::fs::read_to_string(self.work_dir().join("meta/identity")).unwrap();
        let mounts = std::fs::read_to_string("/proc/self/mounts").unwrap();
        for mount in mounts.lines().filter(|line| line.starts_with("cgroup")) {
            let mount = mount.split(' ').nth(1).unwrap();
            let parent = Path::new(mount).join("ekiden").join(format!("commands-{identity}"));
            leftovers.extend(parent.exists().then(|| parent.display().to_string()));
        }
        leftovers.extend(self.processes().iter().map(|pid| format!("process {pid}")));
        leftovers
    }

    fn processes(&self) -> Vec<u32> {
        let mark = format!("MESOS_SANDBOX={}", self.work_dir().canonicalize().unwrap().display());
        let pids = entries(Path::new("/proc"));
        let pids = pids.iter().filter_map(|path| path.file_name()?.to_str()?.parse().ok());
        let is_ours = |pid: &u32| {
            let environment = std::fs::read(format!("/proc/{pid}/environ")).unwrap_or_default();
            environment.split(|byte| *byte == 0).any(|found| found.starts_with(mark.as_bytes()))
        };
        pids.filter(is_ours).collect()
    }

    pub(super) async fn wait_for_cleanup(&self) {
        let mut leftovers = Vec::new();
        let all_gone = tokio::time::timeout(TIMEOUT, async {
            loop {
                leftovers = self.leftovers();
                if leftovers.is_empty() {
                    return;
                }
                tokio::time::sleep(Duration::from_millis(20)).await;
            }
        });
        let outcome = all_gone.await;
        assert!(outcome.is_ok(), "left behind: {leftovers:?}");
    }
}

fn entries(folder: &Path) -> Vec<PathBuf> {
    std::fs::read_dir(folder).into_iter().flatten().flatten().map(|entry| entry.path()).collect()
}

/// Whether the process runs `program`. A forked shell that has not called exec yet does not count.
fn runs(pid: u32, program: &str) -> bool {
    let line = std::fs::read(format!("/proc/{pid}/cmdline")).unwrap_or_default();
    line.split(|byte| *byte == 0).next() == Some(program.as_bytes())
}

pub(super) async fn until(what: &str, mut condition: impl FnMut() -> bool) {
    let waited = tokio::time::timeout(TIMEOUT, async {
        while !condition() {
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    });
    assert!(waited.await.is_ok(), "{what}: not within {} s", TIMEOUT.as_secs());
}

#[tokio::test]
async fn a_command_writes_to_its_sandbox_and_its_exit_is_reported_as_in_mesos() {
    let world = World::new().await;
    let (agent, mut connection) = world.admitted().await;
    let script = "echo out in $PWD for $MESOS_EXECUTOR_ID; echo err >&2; exit 3";
    connection.run(shell_task("job.1", script)).await;
    connection.update_to(TaskState::TaskStarting).await;
    let running = connection.update_to(TaskState::TaskRunning).await;
    assert_eq!((running.data, running.source), (None, Some(Source::Executor as i32)));
    let failed = connection.update_to(TaskState::TaskFailed).await;
    assert_eq!(failed.message.as_deref(), Some("Command exited with status 3"));
    let sandbox = world.sandbox("job.1").canonicalize().unwrap();
    let path = "/frameworks/F-0000/executors/job.1/runs/latest/stdout";
    let stdout = agent.json(&format!("/files/read?path={path}&offset=0")).await;
    assert_eq!(stdout["data"], format!("out in {} for job.1\n", sandbox.display()));
    assert_eq!(std::fs::read_to_string(sandbox.join("stderr")).unwrap(), "err\n");
    connection.run(shell_task("job.2", "exit 0")).await;
    let finished = connection.update_to(TaskState::TaskFinished).await;
    assert_eq!(finished.message.as_deref(), Some("Command exited with status 0"));
    connection.run(shell_task("job.3", "kill -SEGV $$")).await;
    let failed = connection.update_to(TaskState::TaskFailed).await;
    let message = "Command terminated with signal Segmentation fault";
    assert_eq!(failed.message.as_deref(), Some(message));
    world.wait_for_cleanup().await;
    agent.stop().await;
}

#[tokio::test]
async fn a_command_survives_an_agent_restart_and_is_not_started_again() {
    let world = World::new().await;
    let (agent, mut connection) = world.admitted().await;
    let script = "echo begun $$; while [ ! -e go ]; do sleep 0.05; done; echo gone on; sleep 1000";
    connection.run(shell_task("job.1", script)).await;
    connection.update_to(TaskState::TaskRunning).await;
    world.output("job.1", "begun").await;
    connection.settle().await;
    agent.stop().await;
    drop(connection);
    std::fs::write(world.sandbox("job.1").join("go"), "").unwrap();
    world.output("job.1", "gone on").await;
    let mut before = Vec::new();
    until("the shell runs `sleep`", || {
        before = world.processes();
        before.iter().any(|pid| runs(*pid, "sleep"))
    })
    .await;
    let agent = world.start().await;
    let (mut connection, reregistration) = world.master.readmit(2).await;
    assert_eq!(reregistration.tasks.len(), 1);
    assert_eq!(world.processes(), before, "exactly the same processes");
    let text = std::fs::read_to_string(world.sandbox("job.1").join("stdout")).unwrap();
    assert_eq!(text.matches("begun").count(), 1, "{text}");
    connection.kill("job.1").await;
    let killed = connection.update_to(TaskState::TaskKilled).await;
    assert_eq!(killed.message.as_deref(), Some("Command terminated with signal Terminated"));
    world.wait_for_cleanup().await;
    agent.stop().await;
}

#[tokio::test]
async fn a_command_that_exited_while_the_agent_was_down_is_reported() {
    let world = World::new().await;
    let (agent, mut connection) = world.admitted().await;
    let script = "while [ ! -e go ]; do sleep 0.05; done; exit 7";
    connection.run(shell_task("job.1", script)).await;
    connection.update_to(TaskState::TaskRunning).await;
    connection.settle().await;
    agent.stop().await;
    drop(connection);
    std::fs::write(world.sandbox("job.1").join("go"), "").unwrap();
    until("the command ends", || world.processes().is_empty()).await;
    let agent = world.start().await;
    let (mut connection, _) = world.master.readmit(2).await;
    let failed = connection.update_to(TaskState::TaskFailed).await;
    assert_eq!(failed.message.as_deref(), Some("Command exited with status 7"));
    world.wait_for_cleanup().await;
    agent.stop().await;
}

#[tokio::test]
async fn a_command_that_ignores_sigterm_is_killed_with_all_its_descendants() {
    let world = World::new().await;
    let (agent, mut connection) = world.admitted().await;
    // Three processes: one ignores the signal, one has its own session, and one has a parent that has exited.
    let script =
        "trap '' TERM; setsid sleep 1000 & (sleep 1000 &); echo up; while :; do sleep 0.1; done";
    let mut task = shell_task("job.1", script);
    let grace_period = Some(v1::DurationInfo { nanoseconds: 200_000_000 });
    task.kill_policy = Some(v1::KillPolicy { grace_period });
    connection.run(task).await;
    world.output("job.1", "up").await;
    until("all three processes are running", || world.processes().len() >= 3).await;
    connection.update_to(TaskState::TaskRunning).await;
    connection.kill("job.1").await;
    let killed = connection.update_to(TaskState::TaskKilled).await;
    assert_eq!(killed.message.as_deref(), Some("Command terminated with signal Killed"));
    assert_eq!(
        world.processes(),
        Vec::<u32>::new(),
        "the end is reported only when no process is left"
    );
    world.wait_for_cleanup().await;
    agent.stop().await;
}

#[tokio::test]
async fn background_processes_are_killed_when_their_command_exits() {
    let world = World::new().await;
    let (agent, mut connection) = world.admitted().await;
    connection.run(shell_task("job.1", "setsid sleep 1000 & sleep 1000 & exit 0")).await;
    connection.update_to(TaskState::TaskFinished).await;
    assert_eq!(world.processes(), Vec::<u32>::new());
    world.wait_for_cleanup().await;
    agent.stop().await;
}

#[tokio::test]
async fn an_executor_that_is_killed_takes_its_command_with_it() {
    let world = World::new().await;
    let (agent, mut connection) = world.admitted().await;
    connection.run(shell_task("job.1", "setsid sleep 1000 & echo up; sleep 1000")).await;
    connection.update_to(TaskState::TaskRunning).await;
    world.output("job.1", "up").await;
    let tasks = entries(&world.work_dir().join("meta/commands/tasks"));
    let claim = std::fs::read(tasks[0].join("claim")).unwrap();
    let executor = executor::Identity::from_bytes(&claim).unwrap();
    let executor = rustix::process::Pid::from_raw(executor.pid.try_into().unwrap()).unwrap();
    rustix::process::kill_process(executor, rustix::process::Signal::KILL).unwrap();
    let failed = connection.update_to(TaskState::TaskFailed).await;
    assert_eq!(failed.reason, Some(Reason::ExecutorTerminated as i32));
    assert_eq!(world.processes(), Vec::<u32>::new());
    world.wait_for_cleanup().await;
    agent.stop().await;
}

#[tokio::test]
async fn a_command_that_cannot_be_started_fails_with_the_reason() {
    let world = World::new().await;
    let (agent, mut connection) = world.admitted().await;
    let mut task = shell_task("job.1", "no-such-program");
    task.command.as_mut().unwrap().shell = Some(false);
    connection.run(task).await;
    let failed = connection.update_to(TaskState::TaskFailed).await;
    assert_eq!(failed.reason, Some(Reason::ContainerLaunchFailed as i32));
    let message = failed.message.unwrap();
    let expected = "Failed to launch container: could not execute `no-such-program`";
    assert!(message.starts_with(expected), "{message}");
    let mut task = shell_task("job.2", "true");
    task.command.as_mut().unwrap().user = Some("no-such-user".to_owned());
    connection.run(task).await;
    let message = connection.update_to(TaskState::TaskFailed).await.message.unwrap();
    assert!(message.contains("this machine has no user `no-such-user`"), "{message}");
    world.wait_for_cleanup().await;
    agent.stop().await;
}

#[tokio::test]
async fn a_command_runs_with_its_user_its_rlimits_and_an_exact_environment() {
    let world = World::new().await;
    let open = std::os::unix::fs::PermissionsExt::from_mode(0o755);
    std::fs::set_permissions(world.folder.path(), open).unwrap();
    let (agent, mut connection) = world.admitted().await;
    let mut task = shell_task("job.1", "id -un; ulimit -n; touch made; env | sort");
    let command = task.command.as_mut().unwrap();
    command.user = Some("nobody".to_owned());
    let own = v1::environment::Variable {
        name: "OWN".to_owned(),
        value: Some("of the task".to_owned()),
        ..v1::environment::Variable::default()
    };
    command.environment = Some(v1::Environment { variables: vec![own] });
    let kind = v1::r_limit_info::r_limit::Type::RlmtNofile;
    let limit =
        v1::r_limit_info::RLimit { r#type: Some(kind as i32), soft: Some(77), hard: Some(78) };
    task.container = Some(v1::ContainerInfo {
        r#type: v1::container_info::Type::Mesos as i32,
        rlimit_info: Some(v1::RLimitInfo { rlimits: vec![limit] }),
        ..v1::ContainerInfo::default()
    });
    connection.run(task).await;
    connection.update_to(TaskState::TaskFinished).await;
    let text = std::fs::read_to_string(world.sandbox("job.1").join("stdout")).unwrap();
    let environment = text.strip_prefix("nobody\n77\n").expect(&text);
    // Variables that the shell sets itself.
    let shell_variables = ["PWD", "OLDPWD", "SHLVL", "_"];
    let found: BTreeMap<&str, &str> = environment
        .lines()
        .map(|line| line.split_once('=').expect(line))
        .filter(|(name, _)| !shell_variables.contains(name))
        .collect();
    let sandbox = world.sandbox("job.1").canonicalize().unwrap().display().to_string();
    let expected = BTreeMap::from([
        ("LIBPROCESS_IP", "127.0.0.91"),
        ("LIBPROCESS_PORT", "0"),
        ("MESOS_AGENT_ENDPOINT", "127.0.0.91:5051"),
        ("MESOS_ALLOCATION_ROLE", "*"),
        ("MESOS_CHECKPOINT", "0"),
        ("MESOS_DIRECTORY", sandbox.as_str()),
        ("MESOS_EXECUTOR_ID", "job.1"),
        ("MESOS_EXECUTOR_SHUTDOWN_GRACE_PERIOD", "5secs"),
        ("MESOS_FRAMEWORK_ID", "F-0000"),
        ("MESOS_HTTP_COMMAND_EXECUTOR", "0"),
        ("MESOS_SANDBOX", sandbox.as_str()),
        ("MESOS_SLAVE_ID", "S0"),
        ("MESOS_SLAVE_PID", "slave(1)@127.0.0.91:5051"),
        ("OWN", "of the task"),
        ("PATH", "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"),
    ]);
    assert_eq!(found, expected, "no other variables are set");
    agent.stop().await;
}

#[tokio::test]
async fn a_command_that_needs_too_much_memory_fails_for_that_reason() {
    let world = World::new().await;
    let (agent, mut connection) = world.admitted().await;
    let has_memory_cgroups =
        std::fs::read_to_string("/proc/self/mounts").unwrap().lines().any(|line| {
            line.starts_with("cgroup")
                && (line.contains(",memory") || line.starts_with("cgroup2 /sys/fs/cgroup "))
        });
    assert!(has_memory_cgroups, "this test needs a machine with memory cgroups");
    connection.run(shell_task("job.1", "tail /dev/zero; sleep 1000")).await;
    let failed = connection.update_to(TaskState::TaskFailed).await;
    assert_eq!(failed.reason, Some(Reason::ContainerLimitationMemory as i32), "{failed:?}");
    assert_eq!(failed.source, Some(Source::Agent as i32));
    let message = failed.message.unwrap();
    assert!(
        message.starts_with("Memory limit exceeded: Requested: 42MB Maximum Used: "),
        "{message}"
    );
    assert!(message.contains("\n\nMEMORY STATISTICS: \n"), "{message}");
    let limitation = failed.limitation.unwrap();
    assert_eq!(limitation.resources[0].scalar, Some(v1::value::Scalar { value: 42.0 }));
    world.wait_for_cleanup().await;
    agent.stop().await;
}

#[tokio::test]
async fn a_docker_task_without_an_engine_is_refused_clearly() {
    let world = World::new().await;
    let (agent, mut connection) = world.admitted().await;
    connection.run(super::master::docker_task("web.1", "nginx", "true", 31_000)).await;
    let refused = connection.update_to(TaskState::TaskError).await;
    assert!(refused.message.unwrap().contains("without the docker containerizer"));
    agent.stop().await;
}

#[tokio::test]
async fn a_command_can_run_and_delete_its_fetched_files() {
    use std::os::unix::fs::MetadataExt;
    let world = World::new().await;
    let (agent, mut connection) = world.admitted().await;
    let script = world.folder.path().join("hello.sh");
    std::fs::write(&script, "#!/bin/sh\necho fetched and run\n").unwrap();
    let mut task = shell_task("job.1", "bin/hello && ls -l bin && rm bin/hello");
    let command = task.command.as_mut().unwrap();
    command.user = Some("nobody".to_owned());
    command.uris = vec![v1::command_info::Uri {
        value: script.display().to_string(),
        executable: Some(true),
        output_file: Some("bin/hello".to_owned()),
        ..v1::command_info::Uri::default()
    }];
    connection.run(task).await;
    connection.update_to(TaskState::TaskFinished).await;
    let sandbox = world.sandbox("job.1");
    let text = std::fs::read_to_string(sandbox.join("stdout")).unwrap();
    assert!(text.starts_with("fetched and run\n"), "{text}");
    let folder = std::fs::metadata(sandbox.join("bin")).unwrap();
    let (nobody, _) = crate::work_dir::ids("nobody").await.unwrap();
    assert_eq!(folder.uid(), nobody);
    world.wait_for_cleanup().await;
    agent.stop().await;
}

#[tokio::test]
async fn a_failed_fetch_fails_the_task_and_is_logged_in_its_sandbox() {
    let world = World::new().await;
    let (agent, mut connection) = world.admitted().await;
    let mut task = shell_task("job.1", "echo never");
    task.command.as_mut().unwrap().uris = vec![v1::command_info::Uri {
        value: "/no/such/file".to_owned(),
        ..v1::command_info::Uri::default()
    }];
    connection.run(task).await;
    let failed = connection.update_to(TaskState::TaskFailed).await;
    assert_eq!(failed.reason, Some(Reason::ContainerLaunchFailed as i32));
    let reason = "Failed to fetch `/no/such/file`";
    assert!(failed.message.as_deref().unwrap().contains(reason), "{:?}", failed.message);
    let file = world.sandbox("job.1").join("stderr");
    until("the reason in the sandbox", || {
        std::fs::read_to_string(&file).is_ok_and(|text| text.contains(reason))
    })
    .await;
    world.wait_for_cleanup().await;
    agent.stop().await;
}
