//! The link (the agent's connection to the master). Handles registration and pings, and rejects masters whose
//! generation or leadership epoch is outdated.

use std::sync::Arc;
use std::time::Duration;

use model::protocol::Addressee;
use model::{AgentId, Epoch, FrameworkId, Instant};
use proto::link::{
    AgentDescription, AgentFrame, HeldExecutor, HeldTask, MasterFrame, Pong, Refused, Register,
    Reregister, Terms, agent_frame, master_frame, refused,
};
use proto::mesos::v1;

use crate::Agent;
use crate::command::{ConnectionId, Timer};
use crate::effect::Effect;
use crate::executor::{Ending, Executor};
use crate::record::Entry;
use crate::task::Task;

/// How long the master may take to answer a registration, including the time it needs to persist the registration.
const ADMISSION_TIMEOUT: Duration = Duration::from_secs(15);

/// Extra registration timeout per reported task, because the master has to process every task that the agent reports.
const ADMISSION_TIME_PER_TASK: Duration = Duration::from_millis(2);

/// How long a restarted agent delays its registration while it waits for the engine to list the existing containers.
///
/// This is well below the time after which the master considers the agent lost.
const RECOVERY_TIMEOUT: Duration = Duration::from_secs(5);

/// State of the connection to the master.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Link {
    /// There is no connection.
    Down,
    /// Connected; the agent registers as soon as it knows the state of its containers.
    Held(ConnectionId),
    /// The registration was sent and is not answered yet.
    Opened(ConnectionId),
    /// The master has accepted the registration.
    Admitted {
        connection: ConnectionId,
        epoch: Epoch,
        /// The number that the master assigned to this link. Every frame carries this number.
        number: u64,
        /// How long the master may stay silent before the agent closes the link.
        timeout: Duration,
        last_frame_at: Instant,
    },
}

impl Link {
    pub(crate) fn is_admitted(self) -> bool {
        matches!(self, Link::Admitted { .. })
    }

    fn connection(self) -> Option<ConnectionId> {
        match self {
            Link::Down => None,
            Link::Held(connection)
            | Link::Opened(connection)
            | Link::Admitted { connection, .. } => Some(connection),
        }
    }
}

impl Agent {
    /// Turns away a master that a recovery has left behind, before either side can act on the other's words.
    pub(super) fn link_opened(
        &mut self,
        now: Instant,
        connection: ConnectionId,
        generation: u64,
    ) -> Vec<Effect> {
        if generation < self.generation {
            let reason = format!(
                "the master is from before the cluster was last recovered or restored; stop it (if the masters' \
                 data was reset on purpose, remove {}/meta/slaves/latest)",
                self.settings.work_dir
            );
            return self.close(connection, reason, None);
        }
        let mut effects = Vec::new();
        if generation > self.generation {
            (self.generation, self.epoch) = (generation, Epoch::default());
            effects.push(Self::journal(Entry::Generation { generation }));
        }
        effects.extend(self.register_or_hold(now, connection));
        effects
    }

    /// Registers on a new connection. After an agent restart, first waits for the engine to list the existing
    /// containers; otherwise tasks that ended while the agent was down would be reported as running.
    fn register_or_hold(&mut self, now: Instant, connection: ConnectionId) -> Vec<Effect> {
        let deadline = *self.recovery.deadline.get_or_insert(now + RECOVERY_TIMEOUT);
        if self.is_recovered() || now >= deadline {
            return self.register(now, connection);
        }
        self.link = Link::Held(connection);
        vec![Effect::ArmTimer { at: deadline, timer: Timer::AwaitRecovery(connection) }]
    }

    pub(super) fn register_if_recovered(&mut self, now: Instant) -> Vec<Effect> {
        match self.link {
            Link::Held(connection) if self.is_recovered() => self.register(now, connection),
            Link::Down | Link::Held(_) | Link::Opened(_) | Link::Admitted { .. } => Vec::new(),
        }
    }

    pub(super) fn recovery_overdue(
        &mut self,
        now: Instant,
        timer_connection: ConnectionId,
    ) -> Vec<Effect> {
        if self.link != Link::Held(timer_connection) {
            return Vec::new();
        }
        tracing::warn!(
            "the container engine has not reported all containers within {} s; registering with the last known task states",
            RECOVERY_TIMEOUT.as_secs()
        );
        self.register(now, timer_connection)
    }

    fn register(&mut self, now: Instant, connection: ConnectionId) -> Vec<Effect> {
        self.link = Link::Opened(connection);
        self.unreported_ends.clear();
        let description = self.description();
        let converted = model::v1::resources_to_v1(&self.holdings.converted, None);
        let body = match &self.id {
            None => agent_frame::Body::Register(Register {
                agent: description,
                nonce: self.settings.nonce.clone(),
                converted,
            }),
            Some(id) => agent_frame::Body::Reregister(Reregister {
                agent_id: v1::AgentId { value: id.to_string() },
                agent: description,
                tasks: self
                    .tasks
                    .values()
                    .filter(|task| !task.is_complete())
                    .filter_map(|task| Some(held(task, id, self.executors.get(&task.executor)?)))
                    .collect(),
                frameworks: self.frameworks_of_held_tasks(),
                executors: self.held_executors(),
                converted,
                operations: self
                    .holdings
                    .operations
                    .values()
                    .map(|it| v1::Operation::clone(it))
                    .collect(),
            }),
        };
        let tasks = u32::try_from(self.tasks.len()).unwrap_or(u32::MAX);
        let timeout = ADMISSION_TIMEOUT + ADMISSION_TIME_PER_TASK.saturating_mul(tasks);
        let frame = AgentFrame { epoch: self.epoch.0, link: 0, body: Some(body) };
        vec![
            Effect::Send(connection, Box::new(frame)),
            Effect::ArmTimer { at: now + timeout, timer: Timer::AwaitAdmission(connection) },
        ]
    }

    pub(super) fn link_closed(&mut self, connection: ConnectionId) -> Vec<Effect> {
        if self.link.connection() == Some(connection) {
            self.link = Link::Down;
        }
        Vec::new()
    }

    pub(super) fn frame_arrived(
        &mut self,
        now: Instant,
        from: ConnectionId,
        frame: MasterFrame,
    ) -> Vec<Effect> {
        match self.link {
            Link::Down => Vec::new(),
            Link::Opened(connection) if connection == from => {
                self.admission_arrived(now, connection, frame)
            }
            Link::Admitted { connection, epoch, number, .. } if connection == from => {
                if (epoch.0, number) != (frame.epoch, frame.link) {
                    let reason = format!(
                        "the master sent a message for another connection (leadership epoch {}, connection {}; expected epoch {}, connection {number})",
                        frame.epoch, frame.link, epoch.0
                    );
                    return self.close(connection, reason, None);
                }
                if let Link::Admitted { last_frame_at, .. } = &mut self.link {
                    *last_frame_at = now;
                }
                self.handle_request(now, frame.body)
            }
            // The frame arrived before the agent registered, or on a link that has been replaced.
            Link::Held(_) | Link::Opened(_) | Link::Admitted { .. } => Vec::new(),
        }
    }

    pub(super) fn admission_overdue(&mut self, connection: ConnectionId) -> Vec<Effect> {
        if self.link == Link::Opened(connection) {
            let reason = "the master did not answer the registration in time".to_owned();
            return self.close(connection, reason, None);
        }
        Vec::new()
    }

    pub(super) fn ping_overdue(
        &mut self,
        now: Instant,
        timer_connection: ConnectionId,
    ) -> Vec<Effect> {
        let Link::Admitted { connection, timeout, last_frame_at, .. } = self.link else {
            return Vec::new();
        };
        if connection != timer_connection {
            return Vec::new();
        }
        let silence = now.duration_since(last_frame_at);
        if silence >= timeout {
            return self.close(
                connection,
                format!("the master was silent for {} s", silence.as_secs()),
                None,
            );
        }
        vec![Effect::ArmTimer { at: last_frame_at + timeout, timer: Timer::AwaitPing(connection) }]
    }

    /// Sends a frame to the master, or drops it if the agent is not registered. Dropping is safe, because the agent
    /// reports its full state when it re-registers.
    pub(super) fn send(&self, body: agent_frame::Body) -> Option<Effect> {
        match self.link {
            Link::Admitted { connection, epoch, number, .. } => {
                let frame = AgentFrame { epoch: epoch.0, link: number, body: Some(body) };
                Some(Effect::Send(connection, Box::new(frame)))
            }
            Link::Down | Link::Held(_) | Link::Opened(_) => None,
        }
    }

    /// Closes the link, so that the agent reports its whole state on the next one.
    pub(super) fn start_over(&mut self, reason: &str) -> Vec<Effect> {
        self.link.connection().map(|it| self.close(it, reason.to_owned(), None)).unwrap_or_default()
    }

    fn close(
        &mut self,
        connection: ConnectionId,
        reason: String,
        retry_after: Option<Duration>,
    ) -> Vec<Effect> {
        self.link = Link::Down;
        vec![Effect::CloseLink { connection, reason, retry_after }]
    }

    pub(super) fn description(&self) -> AgentDescription {
        let mut description = self.settings.description.clone();
        description.info.id = self.id.as_ref().map(|id| v1::AgentId { value: id.to_string() });
        description
    }

    fn held_executors(&self) -> Vec<HeldExecutor> {
        let live = self.custom_names.values().filter_map(|name| self.live(name));
        let live = live.filter(|it| !it.is_hidden()).filter_map(|it| it.custom.as_ref());
        live.map(|it| HeldExecutor {
            info: v1::ExecutorInfo::clone(&it.info),
            launch_id: it.launch_id.clone(),
        })
        .collect()
    }

    fn frameworks_of_held_tasks(&self) -> Vec<v1::FrameworkInfo> {
        let busy = self.busy_frameworks().into_iter().filter_map(|id| self.frameworks.get(id));
        busy.map(|info| v1::FrameworkInfo::clone(info)).collect()
    }

    fn admission_arrived(
        &mut self,
        now: Instant,
        connection: ConnectionId,
        frame: MasterFrame,
    ) -> Vec<Effect> {
        let epoch = Epoch(frame.epoch);
        if epoch < self.epoch {
            let reason = format!(
                "the master has epoch {}, but this agent has already followed epoch {} (if the masters' data \
                 was reset on purpose, remove {}/meta/slaves/latest)",
                epoch.0, self.epoch.0, self.settings.work_dir
            );
            return self.close(connection, reason, None);
        }
        match frame.body {
            Some(master_frame::Body::Refused(refused)) => self.refused(now, connection, refused),
            Some(master_frame::Body::Registered(response)) => {
                let Some(id) = AgentId::named(&response.agent_id.value) else {
                    return self.close(
                        connection,
                        "the master assigned an invalid id".to_owned(),
                        None,
                    );
                };
                if self.id.is_some() {
                    return self.close(
                        connection,
                        "the master assigned a new id to an agent that already has one".to_owned(),
                        None,
                    );
                }
                let mut effects = vec![Self::journal(Entry::Admitted { agent: id.clone() })];
                self.id = Some(id);
                self.note_master(response.master);
                effects.extend(self.admitted(now, connection, epoch, frame.link, response.terms));
                effects
            }
            Some(master_frame::Body::Reregistered(response)) => {
                if self.id.as_ref().is_none_or(|id| id.as_str() != response.agent_id.value) {
                    let reason = format!(
                        "the master re-registered this agent under the wrong id `{}`",
                        response.agent_id.value
                    );
                    return self.close(connection, reason, None);
                }
                self.note_master(response.master);
                self.admitted(now, connection, epoch, frame.link, response.terms)
            }
            Some(_) | None => self.close(
                connection,
                "the master's first message was not a registration response".to_owned(),
                None,
            ),
        }
    }

    fn note_master(&mut self, master: Option<v1::MasterInfo>) {
        if master.is_some() {
            self.master = master.map(Arc::new);
        }
    }

    fn admitted(
        &mut self,
        now: Instant,
        connection: ConnectionId,
        epoch: Epoch,
        number: u64,
        terms: Terms,
    ) -> Vec<Effect> {
        let timeout =
            Duration::from_millis(terms.ping_timeout_ms).saturating_mul(terms.max_pings.max(1));
        self.link = Link::Admitted { connection, epoch, number, timeout, last_frame_at: now };
        self.drain = proto::link::UpdateDrain::default(); // The master resends any active drain.
        if let Some(id) = &self.id {
            tracing::info!(agent.id = %id, "agent `{id}` registered with the leading master (leadership epoch {})", epoch.0);
        }
        let mut effects = Vec::new();
        if epoch > self.epoch {
            self.epoch = epoch;
            effects.push(Self::journal(Entry::Follows { epoch }));
        }
        effects.push(Effect::ArmTimer { at: now + timeout, timer: Timer::AwaitPing(connection) });
        effects.extend(self.send_all_heads(now));
        let ends = std::mem::take(&mut self.unreported_ends).into_iter();
        effects.extend(ends.filter_map(|end| self.send(agent_frame::Body::ExecutorEnded(end))));
        effects.extend(self.report_use());
        effects.extend(self.report_network());
        effects
    }

    pub(super) fn report_use(&self) -> Option<Effect> {
        self.send(agent_frame::Body::UseReport(self.use_report.clone()?))
    }

    fn refused(&mut self, now: Instant, connection: ConnectionId, refused: Refused) -> Vec<Effect> {
        let retry_after = refused.retry_after_ms.map(Duration::from_millis);
        let reason = refused.reason.and_then(|number| refused::Reason::try_from(number).ok());
        let mut effects = match reason {
            Some(refused::Reason::AgentGone) => self.leave(now, &refused.message),
            Some(refused::Reason::AgentUnknown) => self.register_as_new_agent(),
            Some(
                refused::Reason::Unknown
                | refused::Reason::NotLeading
                | refused::Reason::Recovering
                | refused::Reason::Busy
                | refused::Reason::Invalid
                | refused::Reason::Unauthorized,
            )
            | None => Vec::new(),
        };
        let text = format!("the master refused the registration: {}", refused.message);
        effects.extend(self.close(connection, text, retry_after));
        effects
    }

    fn handle_request(&mut self, now: Instant, body: Option<master_frame::Body>) -> Vec<Effect> {
        match body {
            Some(master_frame::Body::Ping(ping)) => {
                let pong =
                    Pong { sequence: ping.sequence, disk_used_percent: self.disk_used_percent };
                self.send(agent_frame::Body::Pong(pong)).into_iter().collect()
            }
            Some(master_frame::Body::RunTask(request)) => self.run_task(now, *request),
            Some(master_frame::Body::RunGroup(request)) => self.run_group(now, *request),
            Some(master_frame::Body::KillTask(request)) => self.kill_task(now, &request),
            Some(master_frame::Body::AcknowledgeUpdate(ack)) => self.acknowledge_update(now, &ack),
            Some(master_frame::Body::UpdateFramework(update)) => {
                self.update_framework(update.framework)
            }
            Some(master_frame::Body::ShutdownFramework(request)) => {
                let framework = FrameworkId::named(&request.framework_id.value);
                framework.map(|id| self.shut_down_framework(now, &id)).unwrap_or_default()
            }
            Some(master_frame::Body::ShutdownExecutor(request)) => {
                let name = self.custom_named(&request.framework_id, &request.executor_id);
                name.map(|name| self.end_custom(now, &name, Ending::Shutdown)).unwrap_or_default()
            }
            Some(master_frame::Body::ExecutorMessage(it)) => {
                match Addressee::of(&it.executor_id.value) {
                    Some(Addressee::Content) => Self::request_for_store(it),
                    Some(Addressee::Volumes) => self.request_arrived(now, &it),
                    Some(Addressee::Network) => self.notice_arrived(now, &it),
                    Some(Addressee::Roster) | None => self.message_to_executor(it),
                }
            }
            Some(master_frame::Body::ApplyOperation(it)) => self.apply_operation(now, it.operation),
            Some(master_frame::Body::AcknowledgeOperation(it)) => {
                self.acknowledge_operation(&it.uuid)
            }
            Some(master_frame::Body::UpdateDrain(update)) => self.update_drain(now, update),
            Some(master_frame::Body::Shutdown(request)) => {
                self.leave(now, request.message.as_deref().unwrap_or("shut down by the master"))
            }
            Some(
                master_frame::Body::Registered(_)
                | master_frame::Body::Reregistered(_)
                | master_frame::Body::Refused(_),
            )
            | None => Vec::new(),
        }
    }
}

fn held(task: &Task, agent: &AgentId, executor: &Executor) -> HeldTask {
    // Omit each status's `data` field, which holds kilobytes of `docker inspect` output. The master still receives
    // `data` later, when the agent sends the pending updates in full. The agent starts sending them right after
    // registration, beginning with each task's oldest pending update.
    let slim = |status: &v1::TaskStatus| v1::TaskStatus { data: None, ..status.clone() };
    HeldTask {
        task: task.to_v1(agent, executor),
        unacknowledged: task.updates.iter().map(slim).collect(),
        launch_id: Some(task.launch_id.clone()),
    }
}
