//! A scheduler without apps, and three agents that finish every job at once.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use matching::offer::Offer;
use model::copying::{
    Findings, Inspection, Job, LeaseStatus, Moment, Note, OnDisk, Order, Outcome, Place, Report,
    Request, Status, Stored,
};
use model::{
    AgentId, Conversion, Instant, OfferId, Resources, Role, Scalar, Timestamp, VolumeId, VolumePath,
};
use runtime::{Effect, Hosted, Now};

use crate::{
    Context, Event, NewVolume, ROLE, Records, Refusal, Settings, VolumeChange, VolumeSet, Volumes,
};

pub(super) const NAME: &str = "/shop/data";
pub(super) const KEPT_SECONDS: u64 = 120;
const STEP: Duration = Duration::from_millis(500);

/// The stored records, by their paths.
pub(super) type Store = BTreeMap<String, Vec<u8>>;

pub(super) struct Cluster {
    pub(super) volumes: Hosted<Volumes>,
    pub(super) records: Store,
    pub(super) events: Vec<Event>,
    /// Every request that was sent, whether it has arrived or not.
    pub(super) sent: Vec<(AgentId, Request)>,
    /// The agents whose requests are lost, and which offer nothing.
    pub(super) cut_off: BTreeSet<&'static str>,
    /// The jobs that fail.
    pub(super) fails: fn(&Order) -> bool,
    agents: BTreeMap<AgentId, Agent>,
    in_flight: Vec<(AgentId, Request)>,
    now: Instant,
    generation: u64,
}

struct Agent {
    host: Arc<str>,
    resources: Resources,
    notes: BTreeMap<VolumeId, Note>,
}

impl Cluster {
    /// The agents are `S0` to `S2`, on `host0` to `host2`.
    pub(super) fn new() -> Self {
        let agent = |number| {
            let resources = Resources::new().with_scalar("disk", Scalar::from_units(1_000));
            let host = format!("host{number}").into();
            let id = AgentId::generate(format_args!("S{number}"));
            (id, Agent { host, resources, notes: BTreeMap::new() })
        };
        let mut cluster = Self {
            volumes: Hosted::new(Volumes::new(settings(), 0, 0)),
            records: Store::new(),
            events: Vec::new(),
            sent: Vec::new(),
            cut_off: BTreeSet::new(),
            fails: |_| false,
            agents: (0..3).map(agent).collect(),
            in_flight: Vec::new(),
            now: Instant::from_secs(1),
            generation: 0,
        };
        cluster.fail_over();
        cluster
    }

    /// The same with the volume [`NAME`] on `host0`.
    pub(super) fn with_volume() -> Self {
        let mut cluster = Self::new();
        cluster.change(create(100, "host0")).unwrap();
        cluster.wait(2);
        cluster
    }

    /// Starts a new leader from the records.
    pub(super) fn fail_over(&mut self) {
        let mut records = Records::default();
        for (path, value) in &self.records {
            records.add(path, value).unwrap();
        }
        let seed = self.now.as_millis().into();
        self.volumes = Hosted::new(Volumes::new(settings(), seed, self.generation));
        self.in_flight.clear();
        let hosts = self.agents.iter().map(|(id, agent)| (id.clone(), Some(agent.host.clone())));
        let hosts = hosts.collect();
        self.run(|volumes, cx| {
            volumes.restore(cx, records);
            volumes.resume(cx);
            volumes.subscribed(cx, "marathon".into());
            volumes.agents_listed(cx, hosts, true);
        });
    }

    /// Starts a new leader from a backup.
    pub(super) fn restore(&mut self, backup: Store) {
        self.records = backup;
        self.generation += 1;
        self.fail_over();
    }

    /// Asks for a change of the volume [`NAME`].
    pub(super) fn change(&mut self, change: VolumeChange) -> Result<(), Refusal> {
        self.run(|volumes, cx| volumes.change(cx, NAME, change))
    }

    /// Lets time pass, in which timers fire and agents make offers and answer.
    pub(super) fn wait(&mut self, seconds: u64) {
        let end = self.now + Duration::from_secs(seconds);
        while self.now < end {
            self.now = self.now + STEP;
            self.run(Volumes::tick);
            self.offer();
            for (agent, request) in std::mem::take(&mut self.in_flight) {
                if !self.cut_off.contains(agent.as_str()) {
                    let report = self.answer(&agent, &request);
                    self.run(|volumes, cx| volumes.reported(cx, &agent, report));
                }
            }
        }
    }

    /// The set that has the name [`NAME`] now.
    pub(super) fn held(&self) -> Arc<VolumeSet> {
        let path = VolumePath::parse(NAME).unwrap();
        Arc::clone(self.volumes.inventory().held_by(&path).expect("the name has a set"))
    }

    /// The set that has the first volume of `earlier`, as it is now.
    pub(super) fn current(&self, earlier: &VolumeSet) -> Option<&Arc<VolumeSet>> {
        self.volumes.inventory().with_uuid(earlier.volumes[0].uuid())
    }

    /// The agent of each volume that exists on a disk.
    pub(super) fn disks(&self) -> Vec<&str> {
        let agents = self.agents.iter();
        agents.flat_map(|(id, agent)| agent.resources.volumes().map(|_| id.as_str())).collect()
    }

    /// The jobs in all requests so far, with their agents.
    pub(super) fn jobs(&self) -> impl Iterator<Item = (&str, &Job)> {
        let sent = self.sent.iter();
        sent.flat_map(|(agent, request)| request.jobs.iter().map(|job| (agent.as_str(), job)))
    }

    /// Gives a command, and then reconciles and sends, as the scheduler does.
    fn run<T>(&mut self, command: impl FnOnce(&mut Volumes, &mut Context) -> T) -> T {
        let wall = Timestamp::from_millis(self.now.as_millis().cast_signed());
        self.volumes.set_clock(Now { instant: self.now, wall }, true);
        let (answer, effects) = self.volumes.run(|volumes, cx| {
            let answer = command(volumes, cx);
            while volumes.reconcile_next(cx) {}
            volumes.send_requests(cx);
            answer
        });
        for effect in effects {
            match effect {
                Effect::Persist(write) | Effect::PersistAhead(write) => {
                    match write.value {
                        Some(value) => self.records.insert(write.path, value.to_vec()),
                        None => self.records.remove(&write.path),
                    };
                }
                Effect::Send(agent, request) => {
                    self.sent.push((agent.clone(), request.clone()));
                    self.in_flight.push((agent, request));
                }
                Effect::Emit(event) => self.events.push(event),
                Effect::JoinRole | Effect::WantOffers => {}
            }
        }
        answer
    }

    /// Offers all resources if offers are wanted, and applies the operations on them.
    fn offer(&mut self) {
        if !self.volumes.is_scanning_offers() {
            return;
        }
        let role = Role::from(ROLE);
        let reachable = self.agents.iter().filter(|(id, _)| !self.cut_off.contains(id.as_str()));
        let mut offers = Vec::from_iter(reachable.map(|(id, agent)| Offer {
            id: OfferId::named(id.as_str()).unwrap(),
            agent: id.clone(),
            host: Arc::clone(&agent.host),
            resources: agent.resources.clone(),
            attributes: Arc::default(),
            role: role.clone(),
            unavailability: None,
        }));
        let operations = self.run(|volumes, cx| volumes.offered(cx, &role, &mut offers));
        for offer in offers {
            let resources = &mut self.agents.get_mut(&offer.agent).unwrap().resources;
            for operation in operations.get(&offer.id).into_iter().flatten() {
                *resources = Conversion::of(operation).unwrap().apply(resources).unwrap();
            }
        }
    }

    fn answer(&mut self, id: &AgentId, request: &Request) -> Report {
        let status = |job: &Job| {
            let has_failed = (self.fails)(&job.order);
            Status::Ended(if has_failed {
                Err("disk full".to_owned())
            } else {
                Ok(outcome(id, job))
            })
        };
        let jobs = request.jobs.iter().map(|job| (job.id.clone(), status(job))).collect();
        let leased = request.leased.iter().map(|volume| (volume.clone(), LeaseStatus::Guarded));
        let released = request.released.iter().map(|volume| (volume.clone(), LeaseStatus::Absent));
        let agent = self.agents.get_mut(id).unwrap();
        Report {
            serial: request.serial,
            at: Moment { process: id.to_string(), millis: self.now.as_millis() },
            jobs,
            leases: leased.chain(released).collect(),
            inspects: true,
            findings: request.inspection.as_ref().map(|inspection| agent.inspect(id, inspection)),
        }
    }
}

impl Agent {
    fn inspect(&mut self, id: &AgentId, inspection: &Inspection) -> Findings {
        for write in &inspection.writes {
            if write.replaces(self.notes.get(&write.volume)) {
                self.notes.insert(write.volume.clone(), write.note.clone());
            }
        }
        let volumes = self.resources.volumes().map(|(kind, volume)| OnDisk {
            id: volume.id.clone(),
            size: self.resources.filter(|other| other == kind).disk(),
            source: None,
            is_missing: false,
            note: self.notes.get(&volume.id).cloned(),
            used_bytes: None,
            is_paused: false,
        });
        Findings {
            id: inspection.id,
            volumes: volumes.collect(),
            repositories: Vec::new(),
            place: Place::Agent(id.to_string()),
            has_streams: true,
            // Without this, the agent gets no automatic snapshots, and so only the jobs that a test asks for.
            fitness: None,
        }
    }
}

/// The request for a volume of `size` MiB on `host`.
pub(super) fn create(size: u32, host: &str) -> VolumeChange {
    VolumeChange::Create(NewVolume::new(size, Some(host.to_owned()), Role::from(ROLE)))
}

fn settings() -> Settings {
    Settings {
        principal: None,
        reservation_timeout: Duration::from_secs(20),
        keep_volumes_for: Duration::from_secs(KEPT_SECONDS),
        maintenance_lead: None,
    }
}

fn outcome(agent: &AgentId, job: &Job) -> Outcome {
    let copied = |places: &[Place]| {
        let stored = Stored { parts: vec![job.id.clone()], ..Stored::default() };
        let copies = places.iter().map(|place| (place.clone(), Ok(stored.clone())));
        Outcome::Copied { pause_ms: 0, copies: copies.collect() }
    };
    match &job.order {
        Order::Hold => Outcome::Held(Place::Agent(agent.to_string())),
        Order::Take { to, .. } => copied(to),
        Order::Send { to, .. } => copied(std::slice::from_ref(to)),
        Order::Fingerprint
        | Order::List { .. }
        | Order::Check { .. }
        | Order::Discard
        | Order::Thin { .. }
        | Order::Fill { .. }
        | Order::Import
        | Order::Export { .. }
        | Order::AwaitIdle => Outcome::Done,
    }
}
