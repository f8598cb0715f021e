//! A test backend for the API that consists of just Marathon's core. Tests send offers and status updates directly to
//! the core.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use axum::Router;
use bytes::Bytes;
use coordination::NoSpace;
use futures_util::FutureExt as _;
use futures_util::future::BoxFuture;
use host::cluster_secret::ClusterSecret;
use marathon_core::command::StatusUpdate;
use marathon_core::effect::{Call, Effect, Reply};
use marathon_core::offer::Offer;
use marathon_core::{Command, Marathon, Settings, Snapshot, Start};
use model::{
    AgentId, FrameworkId, Instant, OfferId, RequestId, Resources, Role, TaskId, TaskState,
    Timestamp,
};
use net::certificate::seal::Seal;
use tokio_util::sync::CancellationToken;
use wire::marathon::Event;

use crate::http::backend::{Backend, MakeCommand};
use crate::http::{Api, router};
use crate::{AskError, EventStream, Events, MarathonConfig};

/// 2023-11-27T08:15:02.417Z, the wall-clock time at monotonic time 0.
const START: i64 = 1_701_072_902_417;

/// A leading Marathon core without a driver, a store or a master.
pub(in super::super) struct TestMarathon {
    core: Mutex<State>,
    events: Events,
    config: MarathonConfig,
    leads: bool,
    /// If set, every change is rejected for this reason.
    pub(super) no_space: Mutex<Option<NoSpace>>,
    /// The agents that answer the requests about their content stores at once.
    pub(super) stores: Mutex<BTreeMap<AgentId, super::content::Store>>,
}

struct State {
    core: Marathon,
    now: Instant,
    requests: u64,
    calls: Vec<Call>,
    offers: u64,
    records: BTreeMap<String, Bytes>,
}

impl TestMarathon {
    /// Creates a leading core that is subscribed to Mesos. Returns the core and its API router.
    pub(super) fn leading() -> (Arc<Self>, Router) {
        Self::start(true, CancellationToken::new())
    }

    /// The API of a standby.
    pub(super) fn standby() -> Router {
        Self::start(false, CancellationToken::new()).1
    }

    /// Starts a leader or a standby. Its event streams end when `stop` is cancelled.
    pub(super) fn start(leads: bool, stop: CancellationToken) -> (Arc<Self>, Router) {
        Self::start_with(Settings::default(), leads, stop)
    }

    pub(super) fn start_with(
        settings: Settings,
        leads: bool,
        stop: CancellationToken,
    ) -> (Arc<Self>, Router) {
        let mut config = MarathonConfig::new("10.0.0.1", 8080);
        config.seal = Some(seal(1));
        config.core = settings;
        Self::configured(config, leads, stop)
    }

    pub(super) fn configured(
        config: MarathonConfig,
        leads: bool,
        stop: CancellationToken,
    ) -> (Arc<Self>, Router) {
        let settings = config.core.clone();
        let core = Marathon::new(Start {
            generation: 0,
            settings,
            seed: 7,
            now: Instant::ZERO,
            wall: Timestamp::from_millis(START),
        });
        let (calls, records) = Default::default();
        let state = State { core, now: Instant::ZERO, requests: 0, calls, offers: 0, records };
        let cluster = Arc::new(Self {
            core: Mutex::new(state),
            events: Events::new(config.event_stream_capacity),
            config,
            leads,
            no_space: Mutex::default(),
            stores: Mutex::default(),
        });
        cluster.apply(Command::Subscribed {
            framework: FrameworkId::from("f-0000"),
            master: "10.0.0.1:5050".to_owned(),
        });
        let mut api = Api::new(Arc::clone(&cluster) as Arc<dyn Backend>, stop);
        api.leader_wait = std::time::Duration::ZERO;
        (cluster, router(api, Router::new()))
    }

    /// Advances the clock by one second and applies a command. Returns the reply and records the calls to Mesos.
    pub(super) fn apply(&self, command: Command) -> Option<Reply> {
        let mut state = self.core.lock().unwrap();
        state.now = state.now + std::time::Duration::from_secs(1);
        let now = state.now;
        let (mut answer, mut reports) = (None, Vec::new());
        for effect in state.core.apply(now, command) {
            match effect {
                Effect::Reply { reply, .. } => answer = Some(reply),
                Effect::Call(Call::Content { agent, request }) => {
                    let report =
                        self.stores.lock().unwrap().get_mut(&agent).map(|it| it.serve(&request));
                    reports.extend(report.map(|it| Command::ContentReported(agent, it)));
                }
                Effect::Call(call) => state.calls.push(call),
                Effect::Publish(event) => self.events.publish_from(*event, &state.core.snapshot()),
                Effect::Persist(write) => drop(match write.value {
                    Some(value) => state.records.insert(write.path, value),
                    None => state.records.remove(&write.path),
                }),
                Effect::Probe(_) | Effect::JobsCall(_) | Effect::WakeAt(_) => {}
            }
        }
        drop(state);
        reports.into_iter().for_each(|it| drop(self.apply(it)));
        answer
    }

    /// Replaces the core with one that has only the stored records, as a new leader does.
    pub(super) fn recover(&self) {
        {
            let mut state = self.core.lock().unwrap();
            let wall =
                Timestamp::from_millis(START + i64::try_from(state.now.as_millis()).unwrap());
            let start = Start {
                generation: 0,
                settings: self.config.core.clone(),
                seed: 8,
                now: state.now,
                wall,
            };
            let records = state.records.iter().map(|(path, value)| (path.as_str(), value));
            state.core = Marathon::recover(start, records).unwrap();
        }
        let (framework, master) = (FrameworkId::from("f-0000"), "10.0.0.1:5050".to_owned());
        self.apply(Command::Subscribed { framework, master });
    }

    /// Offers a whole agent and returns the tasks that are launched on it.
    pub(super) fn offer(&self, agent: &str) -> Vec<TaskId> {
        self.offer_to(Role::any(), agent)
    }

    pub(super) fn offer_to(&self, role: Role, agent: &str) -> Vec<TaskId> {
        let number = {
            let mut state = self.core.lock().unwrap();
            state.calls.clear();
            state.offers += 1;
            state.offers
        };
        self.apply(Command::Offers(vec![Offer {
            id: OfferId::generate(format_args!("O{number}")),
            agent: AgentId::named(agent).unwrap(),
            host: format!("host-{agent}").into(),
            resources: Resources::parse("cpus:4;mem:4096;disk:1000;ports:[31000-32000]").unwrap(),
            attributes: Arc::default(),
            role,
            unavailability: None,
        }]));
        let state = self.core.lock().unwrap();
        let launches = state.calls.iter().filter_map(|call| match call {
            Call::Accept { launches, .. } => Some(launches),
            _ => None,
        });
        launches
            .flatten()
            .flat_map(|launch| {
                launch
                    .instance
                    .run
                    .iter()
                    .flat_map(|run| &run.tasks)
                    .map(|it| it.id.clone())
                    .collect::<Vec<_>>()
            })
            .collect()
    }

    /// Reports the state of a task.
    pub(super) fn report(&self, task: &TaskId, agent: &str, state: TaskState) {
        self.apply(Command::StatusUpdate(StatusUpdate {
            task: task.clone(),
            agent: Some(AgentId::named(agent).unwrap()),
            state,
            reason: None,
            message: Some("reported by the test".to_owned()),
            uuid: None,
            healthy: None,
            check: None,
            addresses: vec!["172.17.0.2".parse().unwrap()],
            unreachable_since: None,
            cause: None,
            has_custom_executor: false,
        }));
    }

    /// Launches waiting instances on `agent` and reports them as running.
    pub(super) fn run_on(&self, agent: &str) -> Vec<TaskId> {
        let tasks = self.offer(agent);
        for task in &tasks {
            self.report(task, agent, TaskState::Running);
        }
        tasks
    }

    /// Tasks that the core has killed since the last offer.
    pub(super) fn killed(&self) -> Vec<TaskId> {
        let state = self.core.lock().unwrap();
        let kills = state.calls.iter().filter_map(|call| match call {
            Call::Kill { task, .. } => Some(task.clone()),
            _ => None,
        });
        kills.collect()
    }
}

impl Backend for TestMarathon {
    fn snapshot(&self) -> Option<Arc<Snapshot>> {
        self.leads.then(|| Arc::new(self.core.lock().unwrap().core.snapshot()))
    }

    fn ask(&self, command: MakeCommand) -> BoxFuture<'_, Result<Reply, AskError>> {
        let request = {
            let mut state = self.core.lock().unwrap();
            state.requests += 1;
            RequestId(state.requests)
        };
        let answer = self.apply(command(request)).expect("the core replies to every request");
        async move { Ok(answer) }.boxed()
    }

    fn no_space(&self) -> Option<NoSpace> {
        self.no_space.lock().unwrap().clone()
    }

    fn events(&self) -> EventStream {
        self.events.subscribe()
    }

    fn readers(&self) -> usize {
        self.events.readers()
    }

    fn publish(&self, event: Event) {
        self.events.publish(event);
    }

    fn leader(&self) -> Option<String> {
        self.leads.then(|| self.config.address())
    }

    fn config(&self) -> &MarathonConfig {
        &self.config
    }

    fn now(&self) -> Instant {
        self.core.lock().unwrap().now
    }

    fn wall(&self) -> Timestamp {
        Timestamp::from_millis(START)
    }
}

/// An encryption key derived only from `cluster`.
pub(super) fn seal(cluster: u64) -> Seal {
    Seal::new(&ClusterSecret::of_masters(None, cluster))
}
