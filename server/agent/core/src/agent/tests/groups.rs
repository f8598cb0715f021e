//! Task groups from launch to end. For restarts at every step, see `crashing`.

use std::collections::{BTreeMap, VecDeque};

use model::TaskState;
use proto::link::{RunGroup, ShutdownExecutor, agent_frame, master_frame};
use proto::mesos::v1;
use serde_json::json;

use super::harness::*;
use super::volumes::volume;
use crate::container::{
    ContainerName, ContainerSpec, HOLDER_IMAGE, Inspection, Ipc, Kind, ProcessSpec,
};
use crate::fixtures::{bridge, group, member, parsed, shell_task};
use crate::{Command, Effect, Launch, LaunchFailure, Spec, Step};

/// What has happened while an obliging engine has answered.
#[derive(Default)]
struct Run {
    /// The latest launch of each executor.
    launches: BTreeMap<String, Launch>,
    started: Vec<String>,
    ends: Vec<Option<i32>>,
}

impl Run {
    fn docker(&self, id: &str) -> &ContainerSpec {
        let Spec::Docker(spec) = &self.launches[id].spec else { panic!("`{id}` has no image") };
        spec
    }

    fn command(&self, id: &str) -> &ProcessSpec {
        let Spec::Process(spec) = &self.launches[id].spec else { panic!("`{id}` is no command") };
        spec
    }

    fn name(&self, id: &str) -> &ContainerName {
        &self.launches[id].name
    }
}

impl Harness {
    fn run_group(&mut self, request: RunGroup) -> Run {
        let effects = self.answer(master_frame::Body::RunGroup(request.into()));
        self.oblige(effects, None)
    }

    /// Carries out everything, except that one step of one executor fails.
    fn oblige(&mut self, effects: Vec<Effect>, failing: Option<(&str, Step)>) -> Run {
        let (mut run, mut effects) = (Run::default(), VecDeque::from(effects));
        while let Some(effect) = effects.pop_front() {
            if let Some(agent_frame::Body::ExecutorEnded(end)) =
                frames(std::slice::from_ref(&effect)).pop()
            {
                run.ends.push(end.status);
            }
            effects.extend(match effect {
                Effect::Launch(step, launch) => {
                    let (id, name) =
                        (launch.sandbox().rsplit('/').nth(2).unwrap(), launch.name.clone());
                    run.launches.insert(id.to_owned(), Launch::clone(&launch));
                    run.started.extend((step == Step::Start).then(|| id.to_owned()));
                    self.apply(match failing == Some((id, step)) {
                        true => {
                            Command::LaunchFailed(name, LaunchFailure::Failed("no way".to_owned()))
                        }
                        false => Command::StepTaken(name, step),
                    })
                }
                Effect::Describe(name) => {
                    let is_holder = self.agent.snapshot().executors[&name].is_default();
                    self.apply(Command::ContainerLaunched(
                        name,
                        if is_holder { inspection() } else { Inspection::default() },
                    ))
                }
                Effect::Stop { name, .. } => self.ended(&name, 143),
                Effect::Discard(name) => self.apply(Command::ContainerDiscarded(name)),
                _ => Vec::new(),
            });
        }
        run
    }

    fn end(&mut self, name: &ContainerName, status: i64) -> Run {
        let effects = self.ended(name, status);
        self.oblige(effects, None)
    }

    fn last(&self, task: &str) -> v1::TaskStatus {
        self.agent.snapshot().tasks[&key(task)].statuses.last().unwrap().clone()
    }

    fn verdict(&self, task: &str) -> String {
        format!("{}: {}", self.state(task), self.last(task).message())
    }
}

fn pod(is_bridged: bool) -> RunGroup {
    group("e", is_bridged, vec![member("a", Kind::Docker), member("b", Kind::Process)])
}

fn container(task: &mut v1::TaskInfo) -> &mut v1::ContainerInfo {
    task.container.as_mut().unwrap()
}

fn mounting(mut request: RunGroup, name: &str) -> RunGroup {
    let source = json!({"type": "SANDBOX_PATH", "sandbox_path": {"type": "PARENT", "path": name}});
    for task in &mut request.tasks {
        container(task).volumes =
            parsed(json!([{"mode": "RW", "container_path": "v", "source": source}]));
    }
    request
}

#[test]
fn an_image_and_a_command_start_in_the_network_of_their_holder() {
    let mut harness = Harness::admitted();
    let run = harness.run_group(mounting(pod(true), "pages"));
    assert_eq!((run.started[0].as_str(), run.started.len()), ("e", 3));
    let holder = run.docker("e");
    assert_eq!((holder.image.as_str(), holder.ports[0].host_port), (HOLDER_IMAGE, 31_000));
    assert_eq!(run.docker("a").network.mode(), format!("container:{}", holder.name));
    assert_eq!(run.command("b").surroundings.holder.as_ref(), Some(&holder.name));
    let shared = format!("{}/pages", holder.sandbox);
    assert_eq!(
        [&run.docker("a").volumes[0].source, &run.command("b").volumes[0].source],
        [&shared; 2]
    );
    for task in ["a", "b"] {
        let status = json!(harness.last(task));
        assert_eq!([&status["state"], &status["executor_id"]["value"]], ["TASK_RUNNING", "e"]);
        let container = &status["container_status"];
        assert!(
            holder.name.ends_with(container["container_id"]["parent"]["value"].as_str().unwrap())
        );
        assert_eq!(container["network_infos"][0]["ip_addresses"][0]["ip_address"], "172.17.0.2");
    }
    let report = harness.reconnect().0;
    assert_eq!(report.executors.len(), 1);
    assert!(report.tasks.iter().all(|it| it.task.executor_id.as_ref().unwrap().value == "e"));
}

#[test]
fn commands_in_the_hosts_network_need_no_engine() {
    let mut harness =
        Harness::with(crate::Settings { runs_docker: false, ..crate::fixtures::settings() });
    let run = harness.run_group(group("e", false, vec![shell_task("a"), shell_task("b")]));
    assert_eq!((run.started.len(), &run.command("a").surroundings.holder), (2, &None));
    assert_eq!(harness.end(run.name("a"), 0).ends, []);
    assert_eq!(harness.state("b"), TaskState::Running);
    assert_eq!(harness.end(run.name("b"), 0).ends, [Some(0)]);
}

#[test]
fn no_task_starts_if_one_cannot() {
    let mut harness = Harness::admitted();
    let effects = harness.answer(master_frame::Body::RunGroup(pod(false).into()));
    let run = harness.oblige(effects, Some(("a", Step::Pull)));
    assert_eq!((run.started.len(), run.ends.len()), (0, 1));
    assert_eq!(harness.verdict("a"), "TASK_FAILED: Failed to launch container: no way");
    assert_eq!(harness.verdict("b"), "TASK_KILLED: Killed because task 'a' of its group failed");
}

#[test]
fn a_failure_or_a_kill_ends_the_group_but_not_another_of_its_executor() {
    let mut harness = Harness::admitted();
    let run = harness.run_group(pod(true));
    let tasks = vec![member("c", Kind::Docker), member("d", Kind::Docker)];
    let further =
        harness.run_group(RunGroup { tasks, launch_id: "second".to_owned(), ..pod(true) });
    assert_eq!(further.started.len(), 2);
    assert_eq!(harness.end(run.name("a"), 1).ends, []);
    assert!(
        harness.verdict("b").ends_with("status 143; Killed because task 'a' of its group failed")
    );
    assert_eq!([harness.state("b"), harness.state("c")], [TaskState::Killed, TaskState::Running]);
    let effects = harness.kill("d", None);
    assert_eq!(harness.oblige(effects, None).ends, [Some(0)]);
    assert!(harness.verdict("c").ends_with("task 'd' of its group was killed"));
    let late =
        RunGroup { tasks: vec![shell_task("f")], launch_id: "third".to_owned(), ..pod(true) };
    let refusal = update(&harness.answer(master_frame::Body::RunGroup(late.into())));
    assert_eq!(state_of(&refusal), TaskState::Lost);
}

#[test]
fn the_tasks_fail_with_their_holder_and_end_before_their_executor() {
    let mut harness = Harness::admitted();
    let effects = harness.answer(master_frame::Body::RunGroup(pod(true).into()));
    assert_eq!(harness.oblige(effects, Some(("e", Step::Start))).ends.len(), 1);
    assert_eq!(harness.verdict("b"), "TASK_FAILED: Failed to launch container: no way");

    let mut harness = Harness::admitted();
    let run = harness.run_group(pod(true));
    let effects = harness.ended(run.name("e"), 137);
    assert!(harness.agent.snapshot().executors[run.name("e")].is_live());
    assert_eq!(harness.oblige(effects, None).ends, [Some(137 << 8)]);
    assert_eq!(harness.state("a"), TaskState::Failed);
    assert!(harness.verdict("a").contains("held the task's network has ended"));
}

#[test]
fn a_shutdown_of_the_executor_kills_its_tasks() {
    let mut harness = Harness::admitted();
    harness.run_group(pod(true));
    let order =
        ShutdownExecutor { framework_id: framework(), executor_id: pod(true).executor.executor_id };
    let effects = harness.answer(master_frame::Body::ShutdownExecutor(order));
    assert_eq!(harness.oblige(effects, None).ends, [Some(0)]);
    assert_eq!([harness.state("a"), harness.state("b")], [TaskState::Killed; 2]);
}

#[test]
fn the_executors_persistent_volume_is_taken_until_its_last_user_has_ended() {
    let (mut harness, mut request) = (Harness::with_volume(), mounting(pod(true), "data"));
    request.executor.resources.push(volume());
    let run = harness.run_group(request);
    assert_eq!(run.docker("a").volumes[0].source, harness.folder().path("/var/lib/mesos"));
    harness.end(run.name("a"), 0);
    assert!(harness.is_taken());
    harness.end(run.name("b"), 0);
    assert!(!harness.is_taken());
}

#[test]
fn a_member_is_refused_a_way_out_of_the_executors_sandbox_and_a_network_of_its_own() {
    let mut own_network = pod(true);
    container(&mut own_network.tasks[0]).network_infos.push(bridge());
    for (request, problem) in
        [(mounting(pod(true), "a/b"), "without a `/`"), (own_network, "share one network")]
    {
        let mut harness = Harness::admitted();
        assert!(!harness.run_group(request).started.contains(&"b".to_owned()));
        assert_eq!(harness.state("a"), TaskState::Error);
        assert!(harness.verdict("a").contains(problem), "{}", harness.verdict("a"));
    }
}

#[test]
fn members_that_share_memory_get_a_holder_even_in_the_hosts_network() {
    let mut request = pod(false);
    for task in &mut request.tasks {
        container(task).linux_info =
            parsed(json!({"ipc_mode": "SHARE_PARENT", "share_cgroups": true}));
    }
    let run = Harness::admitted().run_group(request);
    assert_eq!(run.docker("a").options.ipc, Some(format!("container:{}", run.name("e"))));
    assert_eq!((run.docker("a").network.mode(), run.docker("a").memory_bytes), ("host", 160 << 20));
    let around = &run.command("b").surroundings;
    assert_eq!((around.ipc, around.joins_network), (Ipc::Holder, false));
}

#[test]
fn a_lone_command_gets_a_holder_that_the_master_never_hears_of() {
    let (mut harness, mut task) = (Harness::admitted(), shell_task("t"));
    task.container = parsed(json!({"type": "MESOS", "network_infos": [bridge()]}));
    let effects = harness.run_info(task);
    let run = harness.oblige(effects, None);
    assert!(run.command("t").surroundings.joins_network);
    assert_eq!(harness.last("t").executor_id.unwrap().value, "t");
    let report = harness.reconnect().0;
    assert_eq!((report.executors.len(), &report.tasks[0].task.executor_id), (0, &None));
    assert_eq!(harness.end(run.name("t"), 0).ends, []);
    assert_eq!(harness.agent.snapshot().live_executors().count(), 0);
}

#[test]
fn a_reboot_is_the_cause_for_every_member_whichever_container_is_found_first() {
    for first in ["e", "a"] {
        let mut harness = Harness::new();
        harness.boot("first", usize::MAX);
        harness.admit();
        let run = harness.run_group(pod(true));
        harness.boot("second", usize::MAX);
        for id in [first, "a", "b", "e"] {
            harness.ended(run.name(id), 137);
        }
        for task in ["a", "b"] {
            assert_eq!(harness.cause(task), Some(model::cause::EndCause::MachineLost), "{first}");
        }
    }
}
