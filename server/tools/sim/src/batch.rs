//! A second framework: a small scheduler that keeps a few short tasks running alongside Marathon's apps. Two in
//! three go to its custom executor, of which each agent runs at most one.
//!
//! It runs outside the simulated nodes and never crashes, but its event stream can break and the master can fail. It
//! resubscribes with the same id, reconciles tasks that have had no update for a while, and treats a task as ended once
//! it has received a terminal update.

pub(crate) mod volumes;

use std::collections::BTreeMap;
use std::time::Duration;

use coordination::Election;
use marathon_core::Command as MarathonCommand;
use marathon_core::command::StatusUpdate;
use marathon_core::effect::Call;
use marathon_messages::{call_to_v1, offer_from_v1, status_from_v1};
use master_core::{Command, StreamId};
use model::v1::resources_to_v1;
use model::{AgentId, FrameworkId, Instant, RequestId, Resources, Role, TaskId, TaskState};
use proto::mesos::v1;
use proto::mesos::v1::container_info::{DockerInfo, Type as ContainerType};
use proto::mesos::v1::framework_info::Capability;
use proto::mesos::v1::framework_info::capability::Type as Kind;
use proto::mesos::v1::offer::Operation;
use proto::mesos::v1::scheduler::call::{Accept, Subscribe, Type as CallType};
use proto::mesos::v1::scheduler::event::Type;

use crate::event::{Event, Message, ProcessId, Side};
use crate::network::Kind as ConnectionKind;
use crate::world::World;

/// Interval at which the scheduler checks its tasks.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// The scheduler reconciles a task after this long without a status update.
const RECONCILE_AFTER: Duration = Duration::from_secs(10);
/// The resources that each task needs, and the executor too. In the simulation, agents reserve some of their resources for this framework's
/// role.
const RESOURCES: &str = "cpus:0.1;mem:32";

/// A task that has not ended.
#[derive(Debug)]
pub(crate) struct BatchTask {
    pub(crate) agent: AgentId,
    pub(crate) state: TaskState,
    last_update_at: Instant,
    is_killed: bool,
}

/// The state of the simulated batch scheduler.
#[derive(Debug, Default)]
pub(crate) struct Batch {
    pub(crate) tasks: BTreeMap<TaskId, BatchTask>,
    /// Only in runs with volumes.
    pub(crate) volumes: Option<volumes::Volumes>,
    framework: Option<FrameworkId>,
    subscription: Option<Subscription>,
    launched: u64,
    desired: usize,
    /// The time at which the scheduler's latest call reaches the master. Used to deliver calls in order.
    last_call: Instant,
}

#[derive(Debug)]
struct Subscription {
    node: usize,
    leadership: u64,
    connection: u64,
    stream: StreamId,
    is_answered: bool,
}

impl Batch {
    /// Creates a scheduler that keeps `desired` tasks running.
    pub(crate) fn new(desired: usize) -> Self {
        Self { desired, ..Self::default() }
    }

    /// Returns the connection that carries the scheduler's event stream.
    pub(crate) fn stream(&self) -> Option<u64> {
        self.subscription.as_ref().map(|subscription| subscription.connection)
    }

    /// Checks that the scheduler has the desired number of tasks, and that all of them are running.
    pub(crate) fn check_settled(&self) -> Result<(), String> {
        let mut tasks = self.tasks.iter();
        if let Some((id, task)) = tasks.find(|(_, t)| t.state != TaskState::Running || t.is_killed)
        {
            return Err(format!("task {id} of the second framework is {:?}", task.state));
        }
        if self.tasks.len() == self.desired {
            Ok(())
        } else {
            Err(format!("the second framework has {} of {} tasks", self.tasks.len(), self.desired))
        }
    }
}

impl World {
    pub(crate) fn batch_turn(&mut self) {
        self.schedule(self.now + CHECK_INTERVAL, Event::Batch);
        if self.batch.desired == 0 {
            return;
        }
        if self.batch.subscription.is_none() {
            return self.subscribe_batch();
        }
        if !self.faults.is_over && self.random.percent(10) {
            let running: Vec<TaskId> = self.batch.tasks.keys().cloned().collect();
            let chosen = self.random.pick(&running).and_then(|id| self.batch.tasks.get_mut(&id));
            if let Some(task) = chosen {
                task.is_killed = true;
            }
        }
        let (now, tasks) = (self.now, &self.batch.tasks);
        let kills = tasks.iter().filter(|(_, task)| task.is_killed);
        let kills =
            kills.map(|(id, t)| Call::Kill { task: id.clone(), agent: Some(t.agent.clone()) });
        let silent = tasks.iter().filter(|(_, task)| now >= task.last_update_at + RECONCILE_AFTER);
        let silent: Vec<_> =
            silent.map(|(id, task)| (id.clone(), Some(task.agent.clone()))).collect();
        let mut calls: Vec<Call> = kills.collect();
        if !silent.is_empty() {
            calls.push(Call::Reconcile(silent));
        }
        if self.batch.tasks.len() < self.batch.desired {
            calls.push(Call::Revive("batch".into()));
        }
        self.reconcile_operations();
        for call in calls {
            self.batch_calls(&call);
        }
    }

    fn subscribe_batch(&mut self) {
        let leader = self.leading_master();
        let Some(node) = leader.filter(|node| self.is_responsive(ProcessId::Node(*node))) else {
            return;
        };
        let Some(leadership) = self.leadership_of(node, Election::Mesos) else { return };
        if self.nodes[node].disk.is_full {
            return; // The master refuses subscriptions, since it must store them.
        }
        let stream = StreamId::new(format!("batch-{}", self.random.next()));
        let kind = ConnectionKind::Batch { stream: stream.clone() };
        let connection = self.connect(kind, node, leadership, 0);
        if let Some(master) = &mut self.nodes[node].master {
            master.streams.insert(stream.clone(), connection);
        }
        let subscribe = Box::new(subscribe_call(self.batch.framework.as_ref()));
        self.batch.subscription = Some(Subscription {
            node,
            leadership,
            connection,
            stream: stream.clone(),
            is_answered: false,
        });
        self.enqueue_for_master(node, Command::Subscribe { stream, subscribe, pid: None });
    }

    /// Handles an event on the stream, or the end of the stream.
    pub(crate) fn batch_receives(&mut self, connection: u64, message: Message) {
        let Some(subscription) = &mut self.batch.subscription else { return };
        if subscription.connection != connection {
            return;
        }
        let Message::Event(event) = message else {
            self.batch.subscription = None;
            return;
        };
        match event.r#type.and_then(|kind| Type::try_from(kind).ok()) {
            Some(Type::Subscribed) => {
                subscription.is_answered = true;
                let id = event.subscribed.as_ref().map(|s| s.framework_id.value.as_str());
                self.batch.framework = id.and_then(FrameworkId::named);
            }
            Some(Type::Offers) => {
                for offer in event.offers.iter().flat_map(|offers| &offers.offers) {
                    self.batch_offered(offer);
                }
            }
            Some(Type::Update) => {
                let status =
                    event.update.as_ref().and_then(|update| status_from_v1(&update.status));
                if let Some(update) = status {
                    self.batch_updated(update);
                }
            }
            Some(Type::UpdateOperationStatus) => self.operation_updated(
                event.update_operation_status.clone().unwrap_or_default().status,
            ),
            Some(Type::Error) => {
                let reason = event.error.as_ref().map(|error| error.message.clone());
                self.fail("calls", format!("the master refused the second framework: {reason:?}"));
            }
            _ => {}
        }
    }

    fn batch_offered(&mut self, message: &v1::Offer) {
        if let Some(operation) = self.choose_operation(message) {
            return self.batch_accepts(message, operation);
        }
        let Some(offer) = offer_from_v1(message, None) else { return };
        let needed = Resources::parse(RESOURCES).unwrap_or_default();
        let resources = offer.resources.pick(&needed);
        let Some(resources) = resources.filter(|_| self.batch.tasks.len() < self.batch.desired)
        else {
            let refuse = Duration::from_secs(2);
            return self.batch_calls(&Call::Decline { offers: vec![offer.id], refuse });
        };
        self.batch.launched += 1;
        let task = TaskId::generate(format_args!("batch-task-{}", self.batch.launched));
        let mut info = task_info(&task, &offer.agent, &resources, &offer.role);
        let has_room =
            offer.resources.checked_sub(&resources).is_some_and(|left| left.contains(&needed));
        if has_room && !self.batch.launched.is_multiple_of(3) {
            let executor = v1::ExecutorInfo {
                executor_id: v1::ExecutorId { value: "worker".to_owned() },
                command: info.command.take(),
                container: info.container.take(),
                resources: resources_to_v1(&needed, Some(&offer.role)),
                ..v1::ExecutorInfo::default()
            };
            info.executor = Some(executor.into());
        } else {
            info.resources.extend(message.resources.iter().find(|it| it.disk.is_some()).cloned());
        }
        let (state, last_update_at) = (TaskState::Staging, self.now);
        let known = BatchTask { agent: offer.agent, state, last_update_at, is_killed: false };
        self.batch.tasks.insert(task, known);
        self.batch_accepts(message, model::v1::operations::launch(vec![info]));
    }

    fn batch_accepts(&mut self, message: &v1::Offer, operation: Operation) {
        let accept = Accept {
            offer_ids: vec![message.id.clone()],
            operations: vec![operation],
            filters: None,
        };
        let accept = v1::scheduler::Call {
            r#type: Some(CallType::Accept.into()),
            accept: Some(accept),
            ..v1::scheduler::Call::default()
        };
        self.batch_sends(accept);
    }

    fn batch_updated(&mut self, update: StatusUpdate) {
        self.trace.note(self.now, || {
            format!("second framework: update: {} is {:?}", update.task, update.state)
        });
        let acknowledge = update
            .uuid
            .clone()
            .zip(update.agent.clone())
            .map(|(uuid, agent)| Call::Acknowledge { agent, task: update.task.clone(), uuid });
        if update.state.is_terminal() {
            self.batch.tasks.remove(&update.task);
        } else if let Some(task) = self.batch.tasks.get_mut(&update.task) {
            (task.state, task.last_update_at) = (update.state, self.now);
        } else if let Some(agent) = update.agent.clone() {
            // Kill the task: the framework either does not know it or was already told that it ended.
            self.batch_calls(&Call::Kill { task: update.task.clone(), agent: Some(agent) });
        }
        self.framework_receives(&MarathonCommand::StatusUpdate(update));
        if let Some(acknowledge) = acknowledge {
            if let Call::Acknowledge { uuid, task, .. } = &acknowledge {
                self.check.terminal.acknowledged(&self.check.updates, task, uuid);
            }
            self.batch_calls(&acknowledge);
        }
    }

    fn batch_calls(&mut self, call: &Call) {
        if let Some(framework) = self.batch.framework.clone() {
            let id = Some(v1::FrameworkId { value: framework.to_string() });
            self.batch_sends(call_to_v1(call, &v1::FrameworkInfo { id, ..Default::default() }));
        }
    }

    /// Sends a call to the master without waiting for the answer. The call either arrives after a delay or is lost.
    fn batch_sends(&mut self, mut call: v1::scheduler::Call) {
        let Some(subscription) = self.batch.subscription.as_ref().filter(|s| s.is_answered) else {
            return;
        };
        let Some(framework) = &self.batch.framework else { return };
        call.framework_id = Some(v1::FrameworkId { value: framework.to_string() });
        let (node, leadership, stream) =
            (subscription.node, subscription.leadership, subscription.stream.clone());
        let connection = subscription.connection;
        if self.faults.loses_calls && self.random.percent(10) {
            // Simulate a lost call. A real client would get no response and would drop its subscription. It would then
            // lose all its offers too.
            self.batch.subscription = None;
            return self.send(connection, Side::Master, Message::Fin);
        }
        let at = self.now + self.random.micros(30, 3_000);
        let at = at.max(self.batch.last_call + Duration::from_nanos(1));
        self.batch.last_call = at;
        self.schedule(at, Event::BatchCall { node, leadership, stream, call: Box::new(call) });
    }

    pub(crate) fn batch_call_arrives(
        &mut self,
        node: usize,
        leadership: u64,
        stream: StreamId,
        call: Box<v1::scheduler::Call>,
    ) {
        if let Err(problem) = master_core::validation::call(&call) {
            return self
                .fail("calls", format!("the second framework's call is invalid: {problem}"));
        }
        if self.leadership_of(node, Election::Mesos) == Some(leadership) {
            let request = RequestId(u64::MAX);
            self.enqueue_for_master(
                node,
                Command::Call {
                    request,
                    stream: Some(stream),
                    call,
                    rules: master_core::Rules::default(),
                },
            );
        }
    }
}

fn task_info(task: &TaskId, agent: &AgentId, resources: &Resources, role: &Role) -> v1::TaskInfo {
    v1::TaskInfo {
        name: "batch".to_owned(),
        task_id: v1::TaskId { value: task.to_string() },
        agent_id: v1::AgentId { value: agent.to_string() },
        resources: resources_to_v1(resources, Some(role)),
        command: Some(v1::CommandInfo { shell: Some(false), ..v1::CommandInfo::default() }),
        container: Some(v1::ContainerInfo {
            r#type: ContainerType::Docker.into(),
            docker: Some(DockerInfo {
                image: "docker.io/busybox".to_owned(),
                ..DockerInfo::default()
            }),
            ..v1::ContainerInfo::default()
        }),
        ..v1::TaskInfo::default()
    }
}

fn subscribe_call(framework: Option<&FrameworkId>) -> Subscribe {
    let capability = |kind: Kind| Capability { r#type: Some(kind.into()) };
    Subscribe {
        framework_info: v1::FrameworkInfo {
            user: "root".to_owned(),
            name: "batch".to_owned(),
            id: framework.map(|id| v1::FrameworkId { value: id.to_string() }),
            failover_timeout: Some(604_800.0),
            checkpoint: Some(true),
            roles: vec!["batch".to_owned()],
            capabilities: [Kind::PartitionAware, Kind::MultiRole].map(capability).into(),
            ..v1::FrameworkInfo::default()
        },
        ..Subscribe::default()
    }
}
