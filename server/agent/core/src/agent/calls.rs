//! Answers the calls of custom executors, and passes their messages on.
//!
//! An update is acknowledged to its executor once it is journalled. From then on, the agent delivers it.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use imbl::OrdSet;
use model::{Instant, RequestId, TaskId, TaskState};
use proto::link::{ExecutorMessage, agent_frame};
use proto::mesos::v1;
use proto::mesos::v1::executor::{Event, event};

use super::updates::container_status;
use crate::Agent;
use crate::container::ContainerName;
use crate::effect::Effect;
use crate::executor::{Custom, Session};
use crate::executor_api::{CallRefusal, ExecutorCall, Request, Update, events};

/// With this many bytes of unacknowledged updates, a task may only report its end. All of them, without their data, go
/// into one frame when the agent registers.
const MAX_BACKLOG: usize = 8 << 20;

impl Agent {
    pub(super) fn executor_called(
        &mut self,
        now: Instant,
        id: RequestId,
        call: ExecutorCall,
    ) -> Vec<Effect> {
        let is_update = matches!(call.request, Request::Update(_));
        let outcome = self.caller(&call).and_then(|name| match call.request {
            Request::Subscribe { tasks, updates } => {
                Ok(self.subscribe(now, &name, id, tasks, updates))
            }
            Request::Update(update) => self.take_update(now, &name, *update),
            Request::Message(data) => Ok(self.message_to_scheduler(&name, data)),
            Request::Heartbeat => Ok(Vec::new()),
        });
        self.counts.invalid_status_updates += u64::from(is_update && outcome.is_err());
        match outcome {
            Ok(effects) => [Effect::Answer(id, Ok(()))].into_iter().chain(effects).collect(),
            Err(refusal) => vec![Effect::Answer(id, Err(refusal))],
        }
    }

    /// The container of the executor that makes a call, if it may make it.
    fn caller(&self, call: &ExecutorCall) -> Result<ContainerName, CallRefusal> {
        let name = self.custom_names.get(&(call.framework.clone(), call.executor.clone()));
        if call.proof.as_ref().is_some_and(|proof| name.is_some_and(|name| name != proof)) {
            return Err(CallRefusal::ForeignToken);
        }
        let found = name.and_then(|name| Some((name, self.custom(name)?)));
        let Some((name, custom)) = found.filter(|(_, it)| it.holding.is_none()) else {
            let is_known = self.frameworks.contains_key(&call.framework);
            return Err(if is_known {
                CallRefusal::UnknownExecutor
            } else {
                CallRefusal::UnknownFramework
            });
        };
        // Compat: Mesos refuses calls from its restart until the executor has subscribed again. Some executors, such as
        // those of pymesos, never repeat an update, so a refusal would lose it.
        if custom.session == Session::New && !call.subscribes() {
            return Err(CallRefusal::NotSubscribed);
        }
        Ok(name.clone())
    }

    fn subscribe(
        &mut self,
        now: Instant,
        name: &ContainerName,
        stream: RequestId,
        held: Vec<TaskId>,
        updates: Vec<Update>,
    ) -> Vec<Effect> {
        let Some(custom) = self.custom_mut(name) else { return Vec::new() };
        let mut effects = Vec::from_iter(custom.stream().map(Effect::CloseStream));
        (custom.session, custom.subscribe_by) = (Session::Open(stream), None);
        let is_ending = custom.ending.is_some();
        // Each step below may send these, which must not then be taken for missed.
        let unsent = custom.queued.clone();
        effects.extend(self.subscribed(name).and_then(|event| self.notify(name, event)));
        effects.extend(self.take_repeated_updates(now, name, updates));
        effects.extend(self.catch_up(now, name, &held.into_iter().collect(), &unsent));
        if is_ending {
            effects.extend(self.notify(name, events::bare(event::Type::Shutdown)));
        }
        effects.extend(self.supply(now, name));
        effects
    }

    fn subscribed(&self, name: &ContainerName) -> Option<Event> {
        let executor = self.live(name)?;
        let subscribed = event::Subscribed {
            executor_info: v1::ExecutorInfo::clone(&executor.custom.as_ref()?.info),
            framework_info: v1::FrameworkInfo::clone(self.frameworks.get(&executor.framework)?),
            agent_info: self.description().info,
            container_id: Some(v1::ContainerId {
                value: executor.container.to_string(),
                parent: None,
            }),
        };
        Some(Event { subscribed: Some(subscribed), ..events::bare(event::Type::Subscribed) })
    }

    /// Takes the updates that an executor has no acknowledgement for. Of each task, those up to the last one that the
    /// agent knows have all been taken before.
    fn take_repeated_updates(
        &mut self,
        now: Instant,
        name: &ContainerName,
        updates: Vec<Update>,
    ) -> Vec<Effect> {
        let known = updates.iter().enumerate().filter(|(_, update)| self.is_repeated(name, update));
        let taken: BTreeMap<_, _> = known.map(|(at, update)| (update.task.clone(), at)).collect();
        let mut effects = Vec::new();
        for (at, update) in updates.into_iter().enumerate() {
            if taken.get(&update.task).is_some_and(|last| at <= *last) {
                effects.extend(self.notify(name, events::acknowledged(&update.status)));
            } else {
                effects.extend(self.take_update(now, name, update).unwrap_or_default());
            }
        }
        effects
    }

    fn is_repeated(&self, name: &ContainerName, update: &Update) -> bool {
        let task = self.live(name).and_then(|it| self.tasks.get(&it.key_of(&update.task)));
        task.is_some_and(|task| task.statuses.iter().any(|known| known.uuid == update.status.uuid))
    }

    /// Makes up for the events that an executor may have missed. It has a task if it has reported on it, or if the task
    /// is among those that it `held` when it subscribed.
    ///
    /// Compat: Mesos reports the other tasks as dropped, and forgets kills.
    fn catch_up(
        &mut self,
        now: Instant,
        name: &ContainerName,
        held: &BTreeSet<TaskId>,
        unsent: &OrdSet<u64>,
    ) -> Vec<Effect> {
        let mut effects = Vec::new();
        for task in self.live_tasks(name) {
            if let Some(custom) = self.custom_mut(name)
                && task.state == TaskState::Staging
                && !held.contains(&task.key.task)
                && !unsent.contains(&task.number)
            {
                custom.queued.insert(task.number);
            }
            if let Some(policy) = &task.kill {
                effects.extend(self.forward_kill(now, &task.key, crate::task::grace(policy)));
            }
        }
        effects
    }

    fn take_update(
        &mut self,
        now: Instant,
        name: &ContainerName,
        update: Update,
    ) -> Result<Vec<Effect>, CallRefusal> {
        let executor = self.live(name).ok_or(CallRefusal::UnknownExecutor)?;
        let key = executor.key_of(&update.task);
        let acknowledgement = self.notify(name, events::acknowledged(&update.status));
        let task = match self.tasks.get(&key) {
            Some(task) if task.executor != *name => {
                return Err(CallRefusal::ForeignTask(update.task));
            }
            Some(task) if !task.state.is_terminal() && !self.is_repeated(name, &update) => task,
            // Compat: Toil reports every ended task once more, as finished. By then the agent may have forgotten it.
            Some(_) | None => return Ok(Vec::from_iter(acknowledgement)),
        };
        if task.updates.bytes() >= MAX_BACKLOG && !update.state.is_terminal() {
            return Err(CallRefusal::Backlog(update.task));
        }
        let attached = self.network.address_of(&executor.name).map(|it| it.to_string());
        let own = container_status(
            executor.container_id(),
            vec![attached.unwrap_or_else(|| self.settings.ip.clone())],
        );
        let mut reported = update.status.container_status.clone().unwrap_or_default();
        reported.container_id = own.container_id;
        if reported.network_infos.is_empty() {
            reported.network_infos = own.network_infos;
        }
        let status = v1::TaskStatus {
            agent_id: self.id.as_ref().map(|id| v1::AgentId { value: id.to_string() }),
            executor_id: Some(v1::ExecutorId { value: executor.id.to_string() }),
            timestamp: update
                .status
                .timestamp
                .filter(|it| it.is_finite())
                .or(Some(self.wall.as_secs_f64())),
            container_status: Some(reported),
            ..update.status
        };
        self.counts.status_updates += 1;
        let mut effects = self.publish(now, &key, status);
        effects.extend(acknowledgement);
        effects.extend(self.supply(now, name));
        Ok(effects)
    }

    fn message_to_scheduler(&mut self, name: &ContainerName, data: Bytes) -> Vec<Effect> {
        let frame = self.live(name).and_then(|executor| {
            let (framework_id, executor_id) = executor.ids();
            self.send(agent_frame::Body::ExecutorMessage(ExecutorMessage {
                framework_id,
                executor_id,
                data,
            }))
        });
        self.count_message(frame)
    }

    pub(super) fn message_to_executor(&mut self, message: ExecutorMessage) -> Vec<Effect> {
        let name = self.custom_named(&message.framework_id, &message.executor_id);
        let event = name.and_then(|name| self.notify(&name, events::message(message.data)));
        self.count_message(event)
    }

    /// As in Mesos, a message that cannot be passed on right now is lost.
    fn count_message(&mut self, delivery: Option<Effect>) -> Vec<Effect> {
        self.counts.messages += u64::from(delivery.is_some());
        self.counts.lost_messages += u64::from(delivery.is_none());
        Vec::from_iter(delivery)
    }

    /// Sends an event to a custom executor, if it is subscribed.
    pub(super) fn notify(&self, name: &ContainerName, event: Event) -> Option<Effect> {
        self.custom(name)
            .and_then(Custom::stream)
            .map(|stream| Effect::Notify(stream, Box::new(event)))
    }

    pub(super) fn stream_closed(&mut self, now: Instant, stream: RequestId) -> Vec<Effect> {
        let mut names = self.custom_names.values();
        let name = names.find(|name| self.custom(name).and_then(Custom::stream) == Some(stream));
        let Some(name) = name.cloned() else { return Vec::new() };
        if let Some(custom) = self.custom_mut(&name) {
            custom.session = Session::Broken;
        }
        Vec::from_iter(self.await_subscription(now, &name))
    }
}
