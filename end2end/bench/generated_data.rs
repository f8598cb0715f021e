//! Uses production code to generate the data folder of a large cluster. Marathon's core decides which records to store
//! for apps and instances, and the replicated log stores them. The folder also holds the master's own records, which
//! list the admitted agents.

use std::collections::VecDeque;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result, anyhow};
use coordination::{Config, Election, Leadership, Node, NodeId, PendingWrite, Session};
use marathon_core::command::{AppChange, ChangeApps, StatusUpdate};
use marathon_core::effect::Call;
use marathon_core::offer::Offer;
use marathon_core::run_spec::{RunSpec, read};
use marathon_core::{Command, Effect, Marathon, Settings, Start};
use master_core::record::{Admission, AgentRecord};
use model::{
    AgentId, Attributes, FrameworkId, Instant, OfferId, RecordWrite, RequestId, Resources, Role,
    TaskId, TaskState, Timestamp,
};
use proto::link::AgentDescription;
use proto::mesos::v1;
use serde_json::json;

/// Number of instances of each app.
pub(crate) const INSTANCES: u32 = 5;
/// Number of agents that the instances run on.
const AGENTS: usize = 64;
/// Maximum number of writes in flight.
const IN_FLIGHT: usize = 64;
/// Wall-clock time of all records.
const WALL_MS: i64 = 1_700_000_000_000;

/// Stores `apps` apps with running instances in `folder`, which must be empty.
pub(crate) async fn write(folder: &Path, apps: u32) -> Result<()> {
    let config = Config::new(NodeId(1), folder, || Timestamp::from_millis(WALL_MS));
    let node = Node::start(config).await?;
    let session = node.session();
    admit_agents(&session).await?;
    let leadership = session.campaign(Election::Marathon, "127.0.0.1:8080".into()).await?;
    let mut cluster = Bench::new(session, leadership)?;
    cluster.subscribe().await?;
    for number in 0..apps {
        cluster.create(number).await?;
    }
    cluster.settle().await?;
    cluster.finish().await?;
    node.shutdown().await;
    Ok(())
}

/// Records the agents as admitted. A master that starts with these records waits for the agents to re-register, and
/// reports nothing about their tasks until then.
async fn admit_agents(session: &Session) -> Result<()> {
    let leadership = session.campaign(Election::Mesos, "{}".into()).await?;
    let admitted_at = Timestamp::from_millis(WALL_MS);
    let records = (0..AGENTS).map(|agent| {
        let (host, port) = (format!("host{agent}"), 5051);
        let description = AgentDescription {
            info: v1::AgentInfo {
                hostname: host.clone(),
                port: Some(port),
                ..v1::AgentInfo::default()
            },
            address: v1::Address { hostname: Some(host), ip: Some("127.0.0.1".to_owned()), port },
            version: "1.11.0".to_owned(),
            release: Some(model::release::VERSION.to_owned()),
            ..AgentDescription::default()
        };
        let (id, nonce) = (agent_id(agent), format!("nonce{agent}").into());
        AgentRecord { id, description, nonce, admitted_at, admission: Admission::Admitted }.put()
    });
    session.propose(&leadership.fence, records.collect()).await.await?;
    leadership.resign().await;
    Ok(())
}

fn agent_id(agent: usize) -> AgentId {
    AgentId::generate(format_args!("S{agent}"))
}

/// Id of the app with this number.
pub(crate) fn name(number: u32) -> String {
    format!("/stored/app-{number:05}")
}

/// Marathon's core with the replicated log, and a simulated master that executes every scheduler call immediately.
struct Bench {
    core: Marathon,
    now: Instant,
    total: Resources,
    updates: Vec<StatusUpdate>,
    wants_offers: bool,
    last_id: u64,
    session: Session,
    leadership: Leadership,
    pending_writes: VecDeque<PendingWrite>,
    /// Number of writes proposed so far.
    stored: u64,
}

impl Bench {
    fn new(session: Session, leadership: Leadership) -> Result<Self> {
        let now = Instant::from_secs(1);
        let settings = Settings { max_running_deployments: u32::MAX, ..Settings::default() };
        let start =
            Start { generation: 0, settings, seed: 1, now, wall: Timestamp::from_millis(WALL_MS) };
        Ok(Self {
            core: Marathon::new(start),
            now,
            // Every offer contains this full amount, without subtracting what tasks already use. That is safe because
            // the amount is far more than all apps need together.
            total: Resources::parse("cpus:100000;mem:100000000;disk:1000000;ports:[1000-65000]")?,
            updates: Vec::new(),
            wants_offers: true,
            last_id: 0,
            session,
            leadership,
            pending_writes: VecDeque::new(),
            stored: 0,
        })
    }

    async fn subscribe(&mut self) -> Result<()> {
        let framework = FrameworkId::from("stored");
        self.send(Command::Subscribed { framework, master: "127.0.0.1:5050".to_owned() }).await
    }

    async fn create(&mut self, number: u32) -> Result<()> {
        let posted = json!({
            "id": name(number), "cpus": 0.1, "mem": 32, "instances": INSTANCES, "cmd": "sleep 1000",
            "container": {"type": "DOCKER", "docker": {"image": "busybox"},
                "portMappings": [{"containerPort": 80, "hostPort": 0}]},
            "networks": [{"mode": "container/bridge"}], "labels": {"number": number.to_string()},
        });
        let posted = read(posted.to_string().as_bytes()).map_err(|error| anyhow!("{error:?}"))?;
        let definition = RunSpec::parse(posted).map_err(|error| anyhow!("{error:?}"))?;
        self.last_id += 1;
        let change = ChangeApps {
            request: RequestId(self.last_id),
            changes: vec![AppChange::Create(definition)],
            force: false,
            caller: None,
        };
        self.send(Command::ChangeApps(change)).await
    }

    /// Sends updates and offers until every deployment is complete.
    async fn settle(&mut self) -> Result<()> {
        loop {
            let updates = std::mem::take(&mut self.updates);
            if !updates.is_empty() {
                for update in updates {
                    self.send(Command::StatusUpdate(update)).await?;
                }
            } else if self.wants_offers {
                let offers = (0..AGENTS).map(|agent| self.offer(agent)).collect();
                self.send(Command::Offers(offers)).await?;
            } else if self.core.snapshot().deployments.is_empty() {
                return Ok(());
            } else {
                self.now = self.now + Duration::from_millis(200);
                self.send(Command::Tick).await?;
            }
        }
    }

    fn offer(&mut self, agent: usize) -> Offer {
        self.last_id += 1;
        Offer {
            id: OfferId::generate(format_args!("O{}", self.last_id)),
            agent: agent_id(agent),
            host: format!("host{agent}").into(),
            resources: self.total.clone(),
            attributes: Arc::new(Attributes::default()),
            role: Role::any(),
            unavailability: None,
        }
    }

    /// Applies a command to Marathon's core and stores the resulting records, as the real server does.
    async fn send(&mut self, command: Command) -> Result<()> {
        let mut writes = Vec::new();
        for effect in self.core.apply(self.now, command) {
            match effect {
                Effect::Persist(write) => writes.push(write),
                Effect::Call(call) => self.execute(call),
                Effect::WakeAt(_)
                | Effect::JobsCall(_)
                | Effect::Reply { .. }
                | Effect::Publish(_)
                | Effect::Probe(_) => {}
            }
        }
        if writes.is_empty() { Ok(()) } else { self.store(writes).await }
    }

    async fn store(&mut self, writes: Vec<RecordWrite>) -> Result<()> {
        self.stored += 1;
        self.pending_writes.push_back(self.session.propose(&self.leadership.fence, writes).await);
        if self.pending_writes.len() > IN_FLIGHT {
            self.pending_writes.pop_front().context("no write is in flight")?.await?;
        }
        Ok(())
    }

    fn execute(&mut self, call: Call) {
        match call {
            Call::Revive(_) => self.wants_offers = true,
            Call::Suppress(_) => self.wants_offers = false,
            Call::Accept { launches, .. } => {
                for run in launches.iter().filter_map(|launch| launch.instance.run.as_ref()) {
                    let report = |state| update(run.lead(), &run.agent, state);
                    self.updates.extend([report(TaskState::Starting), report(TaskState::Running)]);
                }
            }
            Call::Kill { .. }
            | Call::Decline { .. }
            | Call::AcceptInverseOffer { .. }
            | Call::Shutdown { .. }
            | Call::Acknowledge { .. }
            | Call::SetRoles(_)
            | Call::Volumes { .. }
            | Call::Content { .. }
            | Call::Network { .. }
            | Call::Reconcile(_) => {}
        }
    }

    /// Sends ticks to Marathon until it has written all its deferred records, then waits until the writes are durable.
    async fn finish(&mut self) -> Result<()> {
        loop {
            self.now = self.now + Duration::from_secs(1);
            let before = self.stored;
            self.send(Command::Tick).await?;
            if self.stored == before {
                break;
            }
        }
        for write in self.pending_writes.drain(..) {
            write.await?;
        }
        Ok(())
    }
}

fn update(task: &TaskId, agent: &AgentId, state: TaskState) -> StatusUpdate {
    StatusUpdate {
        task: task.clone(),
        agent: Some(agent.clone()),
        state,
        reason: None,
        message: None,
        uuid: Some(Arc::from([7; 16])),
        healthy: None,
        check: None,
        addresses: Vec::new(),
        unreachable_since: None,
        cause: None,
        has_custom_executor: false,
    }
}
