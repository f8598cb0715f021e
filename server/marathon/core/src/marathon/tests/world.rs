//! The test world: a Marathon core, its stored records, and a simulated master and agents that answer its calls.
//!
//! [`World::settle`] delivers all of the master's pending messages. Tasks start running on their own unless a test
//! holds them in staging. The simulation validates the calls it receives; for example, a task must fit its offer.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use model::{
    AgentId, AppId, Attributes, Conversion, FrameworkId, Instant, Kind, OfferId, RequestId,
    Resources, Role, TaskId, TaskState, Timestamp,
};
use overlay::messages::{Notice, Report};
use overlay::ports::{Answer, Question};
use proto::mesos::v1::offer::Operation;
use serde_json::{Value, json};
use wire::marathon::Event;

use crate::command::{AfterKill, AppChange, ChangeApps, KillTasks, StatusUpdate, TaskSelection};
use crate::deployment::Deployment;
use crate::effect::{Call, Deploying, Effect, Launch, Refusal, Reply};
use crate::health::{Outcome, ProbeRequest, ProbeResponse};
use crate::instance::{Condition, Instance, Run};
use crate::offer::{Offer, Unavailability};
use crate::queue::RejectReason;
use crate::records::DamagedRecord;
use crate::run_spec::RunSpec;
use crate::{Command, Marathon, Settings, Start};

/// The wall clock at the start of every world.
pub(super) const START_MILLIS: i64 = 1_700_000_000_000;

pub(super) struct World {
    pub(super) core: Marathon,
    /// The settings that the core uses after its next restart.
    pub(super) settings: Settings,
    /// Whether to check that an app stays within the number of instances that a rolling upgrade allows. Forced and
    /// staged upgrades may exceed that number.
    pub(super) checks_capacity: bool,
    pub(super) now: Instant,
    pub(super) records: BTreeMap<String, Bytes>,
    pub(super) events: Vec<Event>,
    pub(super) calls: Vec<Call>,
    pub(super) tasks: BTreeMap<TaskId, SimTask>,
    agents: BTreeMap<AgentId, SimAgent>,
    pub(super) unavailable: BTreeMap<AgentId, Unavailability>,
    replies: BTreeMap<RequestId, Reply>,
    offers: BTreeMap<OfferId, Offer>,
    /// The roles that are subscribed to, and whether their offers are suppressed.
    roles: BTreeMap<Role, bool>,
    wakes_at: Option<Instant>,
    requests: u64,
    offer_count: u64,
    /// Whether tasks stay in staging until a test changes their state.
    pub(super) holds_tasks: bool,
    /// The ports that programs have on the machines.
    pub(super) taken_ports: BTreeSet<(AgentId, u16)>,
    /// Whether the questions about them get no answer.
    pub(super) loses_port_questions: bool,
    port_questions: Vec<(AgentId, Question)>,
    /// Whether the master sends a roster.
    pub(super) lists_agents: bool,
    /// The agents that get no offers.
    pub(super) deactivated: BTreeSet<AgentId>,
    /// Whether launches are lost on their way to the master.
    pub(super) loses_launches: bool,
    /// Whether kills are lost on their way to the master.
    pub(super) loses_kills: bool,
    /// The result returned for every probe. If `None`, probes are queued in `probes` instead.
    pub(super) probe_result: Option<Outcome>,
    /// Probes without a result.
    pub(super) probes: Vec<ProbeRequest>,
    /// The number of effects performed so far; every durable write counts as one.
    pub(super) performed: usize,
    /// The process crashes after this many effects; the remaining ones are lost.
    pub(super) crashes_after: Option<usize>,
    /// The number of crashes so far.
    pub(super) crashes: usize,
    /// Paths of the durable writes so far.
    pub(super) written: Vec<String>,
    /// The master's replies to reconcile requests.
    reconcile_replies: VecDeque<StatusUpdate>,
    /// The updates that this subscription has had, whether or not it has acknowledged them.
    delivered: BTreeSet<(TaskId, u64)>,
    pub(super) errands: super::copying::Errands,
}

struct SimAgent {
    host: Arc<str>,
    attributes: Arc<Attributes>,
    total: Resources,
    /// Resources that Marathon has declined. They are not offered again until Marathon revives offers.
    filtered: BTreeMap<Role, Resources>,
    is_reachable: bool,
}

#[derive(Debug, Clone)]
pub(super) struct SimTask {
    pub(super) agent: AgentId,
    pub(super) state: TaskState,
    pub(super) resources: Resources,
    /// The tasks of its run.
    group: Vec<TaskId>,
    /// Status updates that have not been acknowledged yet.
    pub(super) updates: VecDeque<(TaskState, u64)>,
    sent: u64,
}

/// An app on the bridge network with a random port; `more` overrides fields.
pub(super) fn app(id: &str, instances: u32, more: Value) -> RunSpec {
    let mut posted = json!({"id": id, "cpus": 0.1, "mem": 32, "instances": instances,
        "container": {"type": "DOCKER", "docker": {"image": "nginx"},
            "portMappings": [{"containerPort": 80, "hostPort": 0}]},
        "networks": [{"mode": "container/bridge"}]});
    if let Value::Object(more) = more {
        posted.as_object_mut().unwrap().extend(more);
    }
    RunSpec::parse(serde_json::from_value(posted).unwrap()).unwrap()
}

/// A pod of a server with a port and of a sidecar; `more` overrides fields.
pub(super) fn pod(id: &str, instances: u32, more: Value) -> RunSpec {
    let resources = json!({"cpus": 0.1, "mem": 32});
    let mut posted = json!({"id": id, "scaling": {"instances": instances}, "containers": [
        {"name": "web", "resources": resources, "image": {"id": "nginx"}, "endpoints": [{"name": "http"}]},
        {"name": "side", "resources": resources, "exec": {"command": {"shell": "sleep 9"}}}]});
    if let Value::Object(more) = more {
        posted.as_object_mut().unwrap().extend(more);
    }
    RunSpec::parse_pod(serde_json::from_value(posted).unwrap()).unwrap()
}

pub(super) fn id(app: &str) -> AppId {
    AppId::parse(app).unwrap()
}

/// A world with a subscribed core and agents `S0`, `S1` …, each with 4 CPUs, 1 GiB and ten ports.
pub(super) fn world(agents: usize) -> World {
    world_of(&vec!["cpus:4;mem:1024;disk:1000;ports:[31000-31009]"; agents])
}

pub(super) fn world_of(agents: &[&str]) -> World {
    // Every new core builds a set of all free ports.
    world_with(agents, Settings { service_ports: 10_000..=10_100, ..Settings::default() })
}

pub(super) fn world_with(agents: &[&str], settings: Settings) -> World {
    // Use low limits, so that a change to several apps is split across several records, and most requests to kill many
    // instances are split across several commands.
    let settings = Settings {
        apps_per_record: 1,
        max_instances_per_command: 3,
        max_kills_per_request: 8,
        ..settings
    };
    let mut world = World {
        core: Marathon::new(start(Instant::from_secs(1), 1, &settings)),
        settings,
        checks_capacity: true,
        now: Instant::from_secs(1),
        records: BTreeMap::new(),
        events: Vec::new(),
        calls: Vec::new(),
        tasks: BTreeMap::new(),
        agents: BTreeMap::new(),
        unavailable: BTreeMap::new(),
        replies: BTreeMap::new(),
        offers: BTreeMap::new(),
        roles: BTreeMap::new(),
        wakes_at: None,
        requests: 0,
        offer_count: 0,
        holds_tasks: false,
        taken_ports: BTreeSet::new(),
        loses_port_questions: false,
        port_questions: Vec::new(),
        lists_agents: false,
        deactivated: BTreeSet::new(),
        loses_launches: false,
        loses_kills: false,
        probe_result: Some(healthy()),
        probes: Vec::new(),
        performed: 0,
        crashes_after: None,
        crashes: 0,
        written: Vec::new(),
        reconcile_replies: VecDeque::new(),
        delivered: BTreeSet::new(),
        errands: Default::default(),
    };
    for (number, resources) in agents.iter().enumerate() {
        let agent = SimAgent {
            host: format!("host{number}").into(),
            attributes: Arc::new(Attributes::parse(&format!("rack:r{}", number % 2)).unwrap()),
            total: Resources::parse(resources).unwrap(),
            filtered: BTreeMap::new(),
            is_reachable: true,
        };
        world.agents.insert(AgentId::generate(format_args!("S{number}")), agent);
    }
    world.subscribe();
    world
}

pub(super) fn healthy() -> Outcome {
    let (content_type, body) = (String::new(), String::new());
    Outcome::Responded(ProbeResponse { status: 200, reason: "OK".to_owned(), content_type, body })
}

fn start(now: Instant, seed: u128, settings: &Settings) -> Start {
    let wall = Timestamp::from_millis(START_MILLIS + i64::try_from(now.as_millis()).unwrap());
    Start { generation: 0, settings: settings.clone(), seed, now, wall }
}

impl World {
    pub(super) fn subscribe(&mut self) {
        self.offers.clear();
        self.reconcile_replies.clear();
        self.delivered.clear();
        self.agents.values_mut().for_each(|agent| agent.filtered.clear());
        self.roles = [(self.settings.role.clone(), false)].into();
        let framework = FrameworkId::from("F");
        self.send(Command::Subscribed { framework, master: "10.0.0.1:5050".to_owned() });
        if self.lists_agents {
            self.list_agents();
        }
        self.send_inverse_offers();
    }

    /// Simulates a crash, after which a new leader takes over from the stored records.
    pub(super) fn restart(&mut self) {
        self.crashes += 1;
        self.replies.clear();
        self.probes.clear();
        let seed = u128::from(self.now.as_nanos()) + self.crashes as u128 * 7;
        let stored = self.records.iter().map(|(path, value)| (path.as_str(), value));
        let generation = self.errands.disks.generation;
        let start = Start { generation, ..start(self.now, seed, &self.settings) };
        self.core = Marathon::recover(start, stored).unwrap();
        if self.errands.disks.is_rehearsal {
            self.core.rehearse(true);
        }
        self.wakes_at = None;
        self.send(Command::Resume);
        self.subscribe();
    }

    /// The core that another process would recover from the records.
    pub(super) fn recovered(&self) -> Result<Marathon, DamagedRecord> {
        let stored = self.records.iter().map(|(path, value)| (path.as_str(), value));
        Marathon::recover(start(self.now, 1, &self.settings), stored)
    }

    pub(super) fn send(&mut self, command: Command) -> Vec<Effect> {
        let before = (!matches!(
            command,
            Command::KillTasks(_) | Command::ChangeVolume { .. } | Command::Reported(..)
        ))
        .then(|| super::histories::serving(&self.core));
        let effects = self.core.apply(self.now, command);
        if let Some(before) = before {
            super::histories::assert_minimum_capacity(&before, &self.core);
        }
        for effect in &effects {
            if self.crashes_after.is_some_and(|last| self.performed >= last) {
                self.crashes_after = None;
                self.restart();
                break;
            }
            self.performed += 1;
            self.perform(effect);
        }
        self.check();
        effects
    }

    fn perform(&mut self, effect: &Effect) {
        match effect {
            Effect::Persist(write) => {
                self.written.push(write.path.clone());
                match &write.value {
                    Some(value) => self.records.insert(write.path.clone(), value.clone()),
                    None => self.records.remove(&write.path),
                };
            }
            Effect::Reply { to, reply } => {
                assert!(self.replies.insert(*to, reply.clone()).is_none(), "replied twice");
            }
            Effect::Publish(event) => self.events.push((**event).clone()),
            Effect::WakeAt(at) => self.wakes_at = Some(*at),
            Effect::JobsCall(_) => {}
            Effect::Probe(probe_request) => self.probes.push((**probe_request).clone()),
            Effect::Call(call) => {
                self.calls.push(call.clone());
                self.handle_call(call.clone());
            }
        }
    }

    fn handle_call(&mut self, call: Call) {
        match call {
            Call::SetRoles(roles) => self.roles = roles.into_iter().collect(),
            Call::Revive(role) => {
                *self.roles.get_mut(&role).unwrap() = false;
                self.agents.values_mut().for_each(|agent| drop(agent.filtered.remove(&role)));
            }
            Call::Network { agent, notice: Notice::TryPorts(question) } => {
                self.port_questions.push((agent, question))
            }
            Call::AcceptInverseOffer { .. }
            | Call::Shutdown { .. }
            | Call::Content { .. }
            | Call::Network { .. } => {}
            Call::Volumes { agent, request } => self.errands.requests.push_back((agent, request)),
            Call::Suppress(role) => *self.roles.get_mut(&role).unwrap() = true,
            Call::Decline { offers, .. } => {
                for offer in offers {
                    let offer = self.offers.remove(&offer).expect("only known offers are declined");
                    self.agents
                        .get_mut(&offer.agent)
                        .unwrap()
                        .filtered
                        .insert(offer.role, offer.resources);
                }
            }
            Call::Accept { offer, operations, launches, refuse } => {
                self.accept(&offer, &operations, &launches, refuse)
            }
            Call::Kill { .. } if self.loses_kills => {}
            Call::Kill { task, agent } => match self.tasks.get(&task).map(|task| task.state) {
                Some(_) if agent.as_ref().is_some_and(|agent| !self.is_reachable(agent)) => {}
                Some(state) if state.is_terminal() => {}
                Some(_) => self.set_state(&task, TaskState::Killed),
                None => self.queue_reconcile_reply(&task, agent.as_ref()),
            },
            Call::Acknowledge { task, uuid, .. } => {
                if let Some(task) = self.tasks.get_mut(&task) {
                    let number = u64::from_be_bytes(uuid[..].try_into().unwrap());
                    task.updates.retain(|(_, update)| *update != number);
                }
            }
            Call::Reconcile(tasks) if tasks.is_empty() => {
                for (task, sim) in self.tasks.clone() {
                    if !sim.state.is_terminal() && self.is_reachable(&sim.agent) {
                        self.queue_reconcile_reply(&task, Some(&sim.agent));
                    }
                }
            }
            Call::Reconcile(tasks) => {
                tasks
                    .iter()
                    .for_each(|(task, agent)| self.queue_reconcile_reply(task, agent.as_ref()));
            }
        }
    }

    pub(super) fn is_reachable(&self, agent: &AgentId) -> bool {
        self.agents.get(agent).is_some_and(|agent| agent.is_reachable)
    }

    /// Queues a reconciliation reply with the task's current state, which may be stale by the time it is delivered.
    fn queue_reconcile_reply(&mut self, task: &TaskId, agent: Option<&AgentId>) {
        let known = self.tasks.get(task).map(|task| (task.agent.clone(), task.state));
        let (agent, state) = match known {
            Some((agent, _)) if !self.is_reachable(&agent) => (agent, TaskState::Unreachable),
            Some(known) => known,
            None => (agent.cloned().unwrap_or_else(|| AgentId::from("nobody")), TaskState::Gone),
        };
        self.reconcile_replies.push_back(reconciled(task, &agent, state));
    }

    fn accept(
        &mut self,
        offer: &OfferId,
        operations: &[Operation],
        launches: &[Launch],
        refuse: Duration,
    ) {
        let Some(offer) = self.offers.remove(offer) else {
            panic!("accepted an offer that does not exist")
        };
        if self.loses_launches {
            return;
        }
        let mut left = offer.resources.clone();
        let total = &mut self.agents.get_mut(&offer.agent).unwrap().total;
        for conversion in operations.iter().map(|it| Conversion::of(it).unwrap()) {
            (left, *total) = (conversion.apply(&left).unwrap(), conversion.apply(total).unwrap());
        }
        for launch in launches {
            let run = launch.instance.run.as_ref().unwrap();
            let resources = launch.resources.clone();
            let own = resources.filter(|it| it.volume().is_none()).without_reservations();
            // A port of the machine takes the place of the offered one.
            if launch.definition.spec.machine_ports().next().is_none() {
                assert_eq!(own, matching::wanted(&launch.definition, &run.ports));
            }
            left = left.checked_sub(&resources).expect("a task fits the offer it is launched on");
            self.start(run, resources);
        }
        // Filters never expire here, so the briefest are left out.
        if refuse > Duration::from_secs(1) {
            self.agents.get_mut(&offer.agent).unwrap().filtered.insert(offer.role, left);
        }
    }

    /// The first task holds all resources, for as long as any task of its run lives.
    fn start(&mut self, run: &Run, mut resources: Resources) {
        for task in &run.tasks {
            let sim = SimTask {
                agent: run.agent.clone(),
                state: TaskState::Staging,
                resources: std::mem::take(&mut resources),
                group: run.tasks.iter().map(|it| it.id.clone()).collect(),
                updates: VecDeque::new(),
                sent: 0,
            };
            assert!(
                self.tasks.insert(task.id.clone(), sim).is_none(),
                "{} was launched twice",
                task.id
            );
            if !self.holds_tasks {
                self.set_state(&task.id, TaskState::Starting);
                self.set_state(&task.id, TaskState::Running);
            }
        }
    }

    /// The executor reports a state of its task.
    pub(super) fn set_state(&mut self, task: &TaskId, state: TaskState) {
        let task = self.tasks.get_mut(task).unwrap();
        task.state = state;
        task.sent += 1;
        task.updates.push_back((state, task.sent));
    }

    fn free(&self, agent: &AgentId) -> Resources {
        let lives = |it: &SimTask| {
            it.group.iter().any(|id| self.tasks.get(id).is_some_and(|it| !it.state.is_terminal()))
        };
        let used = self.tasks.values().filter(|it| it.agent == *agent && lives(it));
        let total = self.agents[agent].total.clone();
        used.fold(total, |free, task| free.checked_sub(&task.resources).expect("no overcommitment"))
    }

    /// Delivers all pending messages from the master and the agents.
    pub(super) fn settle(&mut self) {
        for _ in 0..10_000 {
            if !self.deliver_reconcile_replies()
                && !self.deliver_updates()
                && !self.deliver_offers()
                && !self.deliver_reports()
                && !self.answer_probes()
                && !self.try_ports()
            {
                return;
            }
        }
        panic!("the core and the master never stop exchanging messages");
    }

    fn deliver_reconcile_replies(&mut self) -> bool {
        let Some(reply) = self.reconcile_replies.pop_front() else { return false };
        self.send(Command::StatusUpdate(reply));
        true
    }

    fn try_ports(&mut self) -> bool {
        let Some((agent, Question { id, sockets })) = self.port_questions.pop() else {
            return false;
        };
        let is_taken = |port| self.taken_ports.contains(&(agent.clone(), port));
        let are_taken = sockets.iter().map(|it| is_taken(it.port)).collect();
        if !self.loses_port_questions {
            self.send(Command::NetworkReported(
                agent,
                Report::PortsTried(Answer { id, are_taken }),
            ));
        }
        true
    }

    fn answer_probes(&mut self) -> bool {
        let Some(outcome) = self.probe_result.clone() else { return false };
        let Some(probe_request) = self.probes.pop() else { return false };
        self.send(Command::Probed { probe: probe_request.id, outcome });
        true
    }

    fn deliver_updates(&mut self) -> bool {
        let pending = self.tasks.iter().find_map(|(id, task)| {
            let (state, number) =
                task.updates.front().filter(|_| self.is_reachable(&task.agent))?;
            let is_new = !self.delivered.contains(&(id.clone(), *number));
            is_new.then(|| (id.clone(), task.agent.clone(), *state, *number))
        });
        let Some((task, agent, state, number)) = pending else { return false };
        self.delivered.insert((task.clone(), number));
        let mut update = update(&task, &agent, state);
        update.uuid = Some(Arc::from(number.to_be_bytes()));
        self.send(Command::StatusUpdate(update));
        true
    }

    fn offer_of(&self, id: &AgentId, role: &Role) -> Offer {
        let agent = &self.agents[id];
        Offer {
            id: OfferId::generate(format_args!("O{}", self.offer_count)),
            agent: id.clone(),
            host: Arc::clone(&agent.host),
            resources: self.free(id).allocatable_to(role),
            attributes: Arc::clone(&agent.attributes),
            role: role.clone(),
            unavailability: self.unavailable.get(id).copied(),
        }
    }

    /// What the master would offer if no offer were outstanding or filtered.
    pub(super) fn possible_offers(&self) -> Vec<Offer> {
        self.agents
            .keys()
            .filter(|id| self.is_reachable(id))
            .map(|id| self.offer_of(id, &Role::any()))
            .collect()
    }

    fn deliver_offers(&mut self) -> bool {
        self.roles
            .clone()
            .iter()
            .any(|(role, is_suppressed)| !is_suppressed && self.deliver_offers_for(role))
    }

    fn deliver_offers_for(&mut self, role: &Role) -> bool {
        let mut offers = Vec::new();
        for (id, agent) in &self.agents {
            let free = self.free(id).allocatable_to(role);
            let is_filtered =
                agent.filtered.get(role).is_some_and(|filtered| filtered.contains(&free));
            let is_offered = self.offers.values().any(|offer| offer.agent == *id);
            let is_active = agent.is_reachable && !self.deactivated.contains(id);
            if free.is_empty() || is_filtered || is_offered || !is_active {
                continue;
            }
            self.offer_count += 1;
            offers.push(self.offer_of(id, role));
        }
        if offers.is_empty() {
            return false;
        }
        for offer in &offers {
            self.offers.insert(offer.id.clone(), offer.clone());
        }
        self.send(Command::Offers(offers));
        true
    }

    /// Simulates unsolicited reconciliation updates from the master: first for the tasks that the core considers
    /// active, then for all tasks.
    pub(super) fn reconcile(&mut self) {
        let active = self.core.snapshot().instances;
        let active = active.values().flat_map(|instances| instances.values());
        let active: Vec<(TaskId, Option<AgentId>)> = active
            .filter(|instance| instance.condition.is_active())
            .filter_map(|instance| instance.run.as_ref())
            .flat_map(|run| run.live_tasks().map(|it| (it.id.clone(), Some(run.agent.clone()))))
            .collect();
        for tasks in [active, Vec::new()] {
            self.handle_call(Call::Reconcile(tasks));
            while self.deliver_reconcile_replies() {}
        }
    }

    /// Advances time; timers fire when they are due.
    pub(super) fn advance(&mut self, time: Duration) {
        let end = self.now + time;
        while let Some(at) = self.wakes_at.filter(|at| *at <= end) {
            self.now = self.now.max(at);
            self.wakes_at = None;
            self.send(Command::Tick);
            self.settle();
        }
        self.now = end;
        self.send(Command::Tick);
        self.settle();
    }

    /// Changes whether an agent is reachable, without telling the core.
    pub(super) fn set_reachable(&mut self, agent: &str, is_reachable: bool) {
        self.agents.get_mut(&AgentId::named(agent).unwrap()).unwrap().is_reachable = is_reachable;
    }

    /// The agent becomes unreachable, and the master reports it.
    pub(super) fn lose_agent(&mut self, agent: &str) {
        let agent = AgentId::named(agent).unwrap();
        self.agents.get_mut(&agent).unwrap().is_reachable = false;
        self.offers.retain(|_, offer| offer.agent != agent);
        for (task, sim) in self.tasks.clone() {
            if sim.agent == agent && !sim.state.is_terminal() {
                let mut update = update(&task, &agent, TaskState::Unreachable);
                update.reason = Some("REASON_AGENT_REMOVED".to_owned());
                self.send(Command::StatusUpdate(update));
            }
        }
    }

    /// The agent comes back with its tasks.
    pub(super) fn return_agent(&mut self, agent: &str) {
        let agent = AgentId::named(agent).unwrap();
        self.agents.get_mut(&agent).unwrap().is_reachable = true;
        for (task, sim) in self.tasks.clone() {
            if sim.agent == agent && !sim.state.is_terminal() {
                self.send(Command::StatusUpdate(update(&task, &agent, sim.state)));
            }
        }
    }

    pub(super) fn set_attributes(&mut self, agent: &str, attributes: &str) {
        self.agents.get_mut(agent).unwrap().attributes =
            Arc::new(Attributes::parse(attributes).unwrap());
    }

    /// The agent registers under a new id, with its reservations.
    pub(super) fn rename_agent(&mut self, old: &str, new: &str) {
        let agent = self.agents.remove(old).unwrap();
        self.agents.insert(AgentId::named(new).unwrap(), agent);
    }

    /// All that an agent has.
    pub(super) fn total_of(&mut self, agent: &str) -> &mut Resources {
        &mut self.agents.get_mut(agent).unwrap().total
    }

    /// The reservations and volumes of each agent that has any.
    pub(super) fn reserved(&self) -> Vec<Resources> {
        let all = self.agents.values().map(|it| it.total.filter(Kind::is_converted));
        all.filter(|it| !it.is_empty()).collect()
    }

    // Client requests.

    /// Sends a request and returns the reply, or `None` if the process crashed before replying.
    pub(super) fn send_request(
        &mut self,
        command: impl FnOnce(RequestId) -> Command,
    ) -> Option<Reply> {
        self.requests += 1;
        let request = RequestId(self.requests);
        let crashes = self.crashes;
        self.send(command(request));
        let reply = self.replies.remove(&request);
        assert!(reply.is_some() || self.crashes > crashes, "no reply");
        reply
    }

    pub(super) fn change(
        &mut self,
        changes: Vec<AppChange>,
        force: bool,
    ) -> Result<Deploying, Refusal> {
        self.try_change(changes, force).expect("the process does not crash")
    }

    /// Requests a change. Returns `None` if the process crashed before replying.
    pub(super) fn try_change(
        &mut self,
        changes: Vec<AppChange>,
        force: bool,
    ) -> Option<Result<Deploying, Refusal>> {
        let change =
            |request| Command::ChangeApps(ChangeApps { request, changes, force, caller: None });
        Some(match self.send_request(change)? {
            Reply::Deploying(deploying) => Ok(deploying),
            Reply::Refused(refusal) => Err(refusal),
            other @ (Reply::Killing { .. } | Reply::Done | Reply::Job(_)) => {
                panic!("unexpected reply: {other:?}")
            }
        })
    }

    pub(super) fn create(&mut self, spec: RunSpec) -> Result<Deploying, Refusal> {
        self.change(vec![AppChange::Create(spec)], false)
    }

    pub(super) fn scale(&mut self, app: &str, instances: u32) -> Result<Deploying, Refusal> {
        self.change(vec![AppChange::Scale { app: id(app), instances }], false)
    }

    pub(super) fn put(&mut self, spec: RunSpec) -> Result<Deploying, Refusal> {
        self.change(vec![AppChange::Put { spec: Box::new(spec), based_on: None }], false)
    }

    pub(super) fn kill(&mut self, tasks: TaskSelection, after: AfterKill) -> Reply {
        let kill = |request| {
            Command::KillTasks(KillTasks { request, tasks, after, force: false, caller: None })
        };
        self.send_request(kill).expect("the process does not crash")
    }

    pub(super) fn cancel(&mut self, deployment: &Deploying, force: bool) -> Reply {
        let deployment = deployment.id.clone();
        self.send_request(|request| Command::CancelDeployment {
            request,
            deployment,
            force,
            caller: None,
        })
        .expect("the process does not crash")
    }

    // Read-only views of the state.

    pub(super) fn instances(&self, app: &str) -> Vec<Arc<Instance>> {
        self.core.snapshot().instances_of(&id(app)).cloned().collect()
    }

    pub(super) fn conditions(&self, app: &str) -> Vec<Condition> {
        self.instances(app).iter().map(|instance| instance.condition).collect()
    }

    pub(super) fn hosts(&self, app: &str) -> Vec<String> {
        let mut hosts: Vec<String> =
            self.instances(app).iter().filter_map(|i| i.host().map(str::to_owned)).collect();
        hosts.sort();
        hosts
    }

    /// Why the last offer of each agent did not suit `app`.
    pub(super) fn reasons(&self, app: &str) -> Vec<Vec<RejectReason>> {
        let offers = &self.core.state.queue[&id(app)].offers.last_unused;
        offers.values().map(|it| it.reasons.clone()).collect()
    }

    pub(super) fn deployments(&self) -> Vec<Arc<Deployment>> {
        self.core.snapshot().deployments.values().cloned().collect()
    }

    pub(super) fn live_tasks(&self) -> Vec<TaskId> {
        let live = self.tasks.iter().filter(|(_, task)| !task.state.is_terminal());
        live.map(|(id, _)| id.clone()).collect()
    }

    /// Drains the events and returns a summary of each: the task state for a status update, the new condition for an
    /// instance change, and the event type otherwise.
    pub(super) fn take_events(&mut self) -> Vec<String> {
        let events = std::mem::take(&mut self.events);
        events
            .iter()
            .map(|event| {
                if let Event::InstanceChanged(changed) = event {
                    format!("instance {}", changed.condition)
                } else if let Event::StatusUpdate(update) = event {
                    update.task_status.clone()
                } else {
                    event.event_type().to_owned()
                }
            })
            .collect()
    }

    /// Checks the invariants that hold after every command.
    fn check(&self) {
        let snapshot = self.core.snapshot();
        for (app, instances) in &snapshot.instances {
            assert!(!instances.is_empty(), "{app} has an entry without instances");
            assert!(instances.values().all(|instance| instance.app == *app));
        }
        for (id, app) in &snapshot.apps {
            let mut counts = crate::instance::Counts::default();
            snapshot.instances_of(id).for_each(|i| counts.add(crate::instance::Counts::of(i)));
            assert_eq!(app.counts, counts, "counts of {id}");
        }
        for (app, deployment) in &snapshot.locks {
            assert!(snapshot.deployments.contains_key(deployment), "{app}: unknown deployment");
        }
        if self.checks_capacity {
            super::properties::assert_capacity(&snapshot);
        }
    }
}

pub(super) fn update(task: &TaskId, agent: &AgentId, state: TaskState) -> StatusUpdate {
    StatusUpdate {
        task: task.clone(),
        agent: Some(agent.clone()),
        state,
        reason: None,
        message: None,
        uuid: None,
        healthy: None,
        check: None,
        addresses: Vec::new(),
        unreachable_since: None,
        cause: None,
        has_custom_executor: false,
    }
}

fn reconciled(task: &TaskId, agent: &AgentId, state: TaskState) -> StatusUpdate {
    StatusUpdate { reason: Some("REASON_RECONCILIATION".to_owned()), ..update(task, agent, state) }
}
