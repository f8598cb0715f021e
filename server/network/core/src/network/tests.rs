//! Runs the network against fake apps, and agents that answer at once unless their messages are lost.

mod encryption;
mod map;
mod silence;

use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use model::{AgentId, AppId, InstanceId, Instant, Timestamp};
use overlay::encryption::{PublicKey, Stage, Tunnel};
use overlay::feed::Replica;
use overlay::messages::{Notice, Progress};
use overlay::{Endpoint, Map, Member, Ranges, Service};
use runtime::{Effect, Hosted, Now};

use crate::{Apps, Context, Event, Network, PREFIX, Records};

/// Long enough for several batches of changes, and far shorter than any time-out.
const MOMENT: Duration = Duration::from_millis(200);
const REPORT_INTERVAL: Duration = Duration::from_secs(10);

/// The apps on the network with their instances. There is always one more app, which is not on it.
#[derive(Default)]
struct FakeApps(BTreeMap<AppId, BTreeMap<InstanceId, Endpoint>>);

impl Apps for FakeApps {
    fn ids(&self) -> Vec<AppId> {
        self.0.keys().cloned().chain([app("/unattached")]).collect()
    }

    fn is_attached(&self, app: &AppId) -> bool {
        self.0.contains_key(app)
    }

    fn vips_of(&self, _: &AppId) -> Vec<Service> {
        Vec::new()
    }

    fn endpoints_of(&self, app: &AppId, _: &Map) -> BTreeMap<InstanceId, Endpoint> {
        self.0.get(app).cloned().unwrap_or_default()
    }

    fn agents(&self) -> Vec<(AgentId, IpAddr)> {
        Vec::new()
    }

    fn member_of(&self, _: &AppId) -> Option<Member> {
        None
    }

    fn names_of(&self, _: &AppId) -> BTreeMap<InstanceId, Vec<String>> {
        BTreeMap::new()
    }
}

struct FakeAgent {
    socket: SocketAddr,
    key: PublicKey,
    replica: Replica,
    /// It starts to report when it is first asked to.
    follows_map: bool,
    has_shaken_hands: bool,
    loses_notices: bool,
    loses_reports: bool,
    /// Each stage of encryption that it has entered, in order.
    stages: Vec<Stage>,
}

impl FakeAgent {
    fn new(number: u8) -> Self {
        Self {
            socket: ([192, 0, 2, number], 5_051).into(),
            key: format!("{}A=", number.to_string().repeat(42)).try_into().unwrap(),
            replica: Replica::default(),
            follows_map: false,
            has_shaken_hands: true,
            loses_notices: false,
            loses_reports: false,
            stages: Vec::new(),
        }
    }

    /// Returns whether the agent answers with a report.
    fn receive(&mut self, notice: &Notice) -> bool {
        if self.loses_notices {
            return false;
        }
        if let Notice::Update(update) = notice {
            assert!(self.replica.apply(update.clone()), "the update does not fit");
            self.stages.push(self.replica.map().stage());
            self.stages.dedup();
        }
        self.follows_map = true;
        matches!(notice, Notice::RollCall | Notice::Update(_))
    }

    fn progress(&self) -> Progress {
        let stage = self.replica.map().stage();
        let key = (stage != Stage::Plain).then(|| self.key.clone());
        Progress {
            position: self.replica.position(),
            tunnel: Some(Tunnel { stage: Some(stage), key, is_proven: self.has_shaken_hands }),
            revisions: self.replica.map().settings().revisions,
            has_alias: true,
            ..Progress::default()
        }
    }
}

struct Cluster {
    network: Hosted<Network>,
    now: Instant,
    next_reports: Instant,
    is_connected: bool,
    leader_count: u64,
    apps: FakeApps,
    agents: BTreeMap<AgentId, FakeAgent>,
    records: BTreeMap<String, Vec<u8>>,
    /// In order, since a test last cleared them.
    effects: Vec<Effect<Notice, Event>>,
}

fn app(id: &str) -> AppId {
    AppId::parse(id).unwrap()
}

fn agent(number: u8) -> AgentId {
    AgentId::named(&format!("S{number}")).unwrap()
}

impl Cluster {
    /// The agents 1 and 2, and no app on the network.
    fn new() -> Self {
        let mut cluster = Self {
            network: Hosted::new(Network::new(Ranges::default(), 0)),
            now: Instant::ZERO,
            next_reports: Instant::ZERO + REPORT_INTERVAL,
            is_connected: true,
            leader_count: 0,
            apps: FakeApps::default(),
            agents: [1, 2].map(|number| (agent(number), FakeAgent::new(number))).into(),
            records: BTreeMap::new(),
            effects: Vec::new(),
        };
        cluster.fail_over();
        cluster.connect();
        cluster
    }

    /// The same with `/web` on both agents.
    fn with_app() -> Self {
        let mut cluster = Self::new();
        cluster.deploy("/web", &[1, 2]);
        cluster.effects.clear();
        cluster
    }

    /// Starts a new leader from the records. It has no connection yet.
    fn fail_over(&mut self) {
        let mut records = Records::default();
        for (path, value) in &self.records {
            records.add(path, value).unwrap();
        }
        self.leader_count += 1;
        self.network = Hosted::new(Network::new(Ranges::default(), self.leader_count));
        self.is_connected = false;
        self.run(|network, cx, apps| network.restore(cx, records, apps));
    }

    fn connect(&mut self) {
        self.is_connected = true;
        self.run(|network, cx, _| network.connected(cx));
    }

    /// Gives an app one instance on each of these agents, and waits a moment.
    fn deploy(&mut self, id: &str, agents: &[u8]) {
        let id = app(id);
        let instances = agents.iter().map(|&number| {
            let instance = format!("{}.instance-{number}", id.safe_path()).parse().unwrap();
            let endpoint = Endpoint {
                agent: agent(number),
                is_attached: true,
                address: None,
                weight: 1,
                forwards: Vec::new(),
            };
            (instance, endpoint)
        });
        self.apps.0.insert(id.clone(), instances.collect());
        self.run(|network, cx, _| network.app_changed(cx, &id));
        self.advance(MOMENT);
    }

    /// Runs a command, carries out its effects, and delivers the reports that answer it.
    fn run(&mut self, command: impl FnOnce(&mut Network, &mut Context, &FakeApps)) {
        let wall = Timestamp::from_millis(self.now.as_millis().try_into().unwrap());
        self.network.set_clock(Now { instant: self.now, wall }, self.is_connected);
        let ((), effects) = self.network.run(|network, cx| command(network, cx, &self.apps));
        let mut answering = Vec::new();
        for effect in effects {
            if let Effect::Persist(write) = &effect {
                match &write.value {
                    Some(value) => self.records.insert(write.path.clone(), value.to_vec()),
                    None => self.records.remove(&write.path),
                };
            } else if let Effect::Send(id, notice) = &effect
                && self.agents.get_mut(id).unwrap().receive(notice)
            {
                answering.push(id.clone());
            }
            self.effects.push(effect);
        }
        for id in answering {
            self.report(&id);
        }
    }

    fn report(&mut self, id: &AgentId) {
        let agent = &self.agents[id];
        if self.is_connected && agent.follows_map && !agent.loses_reports {
            let (socket, progress) = (agent.socket, agent.progress());
            self.run(|network, cx, apps| network.reported(cx, id, socket, Some(progress), apps));
        }
    }

    /// Lets time pass, with the network's timers and the agents' periodic reports.
    fn advance(&mut self, time: Duration) {
        let end = self.now + time;
        loop {
            let timer = self.network.next_timer().unwrap_or(self.next_reports);
            let next = timer.min(self.next_reports);
            if next > end {
                break;
            }
            self.now = next;
            self.run(|network, cx, apps| network.tick(cx, apps));
            if next == self.next_reports {
                self.next_reports = next + REPORT_INTERVAL;
                for id in Vec::from_iter(self.agents.keys().cloned()) {
                    self.report(&id);
                }
            }
        }
        self.now = end;
    }

    fn agent(&mut self, number: u8) -> &mut FakeAgent {
        self.agents.get_mut(&agent(number)).unwrap()
    }

    fn map(&self) -> &Map {
        &self.network.snapshot().map
    }

    fn has_current_map(&self, number: u8) -> bool {
        self.agents[&agent(number)].replica.map() == self.map()
    }

    fn has_record(&self, name: &str) -> bool {
        self.records.contains_key(&format!("{PREFIX}/{name}"))
    }

    /// The number of entries in each update that was sent to an agent.
    fn update_sizes(&self, number: u8) -> Vec<usize> {
        let mut sizes = Vec::new();
        for effect in &self.effects {
            if let Effect::Send(to, Notice::Update(update)) = effect
                && *to == agent(number)
            {
                sizes.push(update.size());
            }
        }
        sizes
    }
}
