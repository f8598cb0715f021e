//! The core against agents that do at once what they are told.

mod copies;
mod keeping;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;

use model::content::Digest;
use model::content::calls::{ImageFacts, Summary};
use model::content::messages::{Order, Report, Request, Status};
use model::{AgentId, Instant, PathId, Timestamp};
use runtime::{Effect, Hosted, Now};

use crate::{Change, Content, Context, Member, Name, Needs, Records};

const A: Digest = Digest([1; 32]);
const B: Digest = Digest([2; 32]);
const DAY: Duration = Duration::from_secs(86_400);

#[derive(Default)]
struct Definitions {
    roots: BTreeSet<Digest>,
    is_resyncing: bool,
}

impl Needs for Definitions {
    fn roots(&self) -> BTreeSet<Digest> {
        self.roots.clone()
    }

    fn is_resyncing(&self) -> bool {
        self.is_resyncing
    }
}

#[derive(Default)]
struct Machine {
    host: String,
    held: BTreeSet<Digest>,
    is_deactivated: bool,
    is_full: bool,
    loses_requests: bool,
    wants: Vec<Digest>,
    statuses: BTreeMap<u64, Status>,
}

struct World {
    core: Hosted<Content>,
    restore_generation: u64,
    now: Instant,
    /// How far the wall clock is ahead.
    skew: Duration,
    needs: Definitions,
    machines: BTreeMap<AgentId, Machine>,
    records: BTreeMap<String, Vec<u8>>,
    location: Option<String>,
    /// `None` while the repository cannot be reached.
    offsite: Option<BTreeSet<Digest>>,
    requests: Vec<(AgentId, Request)>,
}

fn agent(name: &str) -> AgentId {
    AgentId::named(name).unwrap()
}

fn name(text: &str) -> Name {
    let (group, at) = (PathId::parse("/shop").unwrap(), Timestamp::default());
    Name { group, text: text.to_owned(), is_pushed: text.contains(':'), source: None, at }
}

impl World {
    /// Agents whose names begin with the same letter are on the same host.
    fn of(agents: &[&str]) -> Self {
        let machine =
            |it: &&str| (agent(it), Machine { host: it[..1].to_owned(), ..Machine::default() });
        let mut world = Self {
            core: Hosted::new(Content::new(DAY, 0, 0)),
            restore_generation: 0,
            now: Instant::ZERO,
            skew: Duration::ZERO,
            needs: Definitions::default(),
            machines: agents.iter().map(machine).collect(),
            records: BTreeMap::new(),
            location: None,
            offsite: Some(BTreeSet::new()),
            requests: Vec::new(),
        };
        world.fail_over(true);
        world
    }

    fn fail_over(&mut self, is_complete: bool) {
        let mut records = Records::default();
        self.records.iter().for_each(|(path, value)| records.add(path, value).unwrap());
        self.core = Hosted::new(Content::new(
            7 * DAY,
            (self.requests.len() as u64) << 32,
            self.restore_generation,
        ));
        let location = self.location.clone();
        self.run(|core, cx, _| {
            core.restore(cx, records);
            core.offsite_is(cx, location);
            core.connected(cx);
        });
        self.list(&Vec::from_iter(self.machines.keys().cloned()), is_complete);
    }

    fn list(&mut self, agents: &[AgentId], is_complete: bool) {
        let member = |it: &Machine| Member {
            host: it.host.as_str().into(),
            is_deactivated: it.is_deactivated,
        };
        let listed =
            Vec::from_iter(agents.iter().map(|it| (it.clone(), self.machines.get(it).map(member))));
        self.run(|core, cx, _| core.agents_listed(cx, listed, is_complete));
    }

    fn lose(&mut self, id: &AgentId) -> Machine {
        let machine = self.machines.remove(id).unwrap();
        self.list(std::slice::from_ref(id), true);
        machine
    }

    fn add(&mut self, id: &AgentId, machine: Machine) {
        self.machines.insert(id.clone(), machine);
        self.list(std::slice::from_ref(id), true);
    }

    fn machine(&mut self, id: &AgentId) -> &mut Machine {
        self.machines.get_mut(id).unwrap()
    }

    fn run<T>(&mut self, command: impl FnOnce(&mut Content, &mut Context, &Definitions) -> T) -> T {
        let wall = Timestamp::from_millis((self.now + self.skew).as_millis().try_into().unwrap());
        self.core.set_clock(Now { instant: self.now, wall }, true);
        let (answer, effects) = self.core.run(|core, cx| {
            let answer = command(core, cx, &self.needs);
            core.settle(cx);
            answer
        });
        let (mut effects, mut count) = (VecDeque::from(effects), 0);
        while let Some(effect) = effects.pop_front() {
            count += 1;
            assert!(count < 10_000, "the exchange of messages does not end");
            if let Effect::Persist(write) = effect {
                match write.value {
                    Some(value) => self.records.insert(write.path, value.to_vec()),
                    None => self.records.remove(&write.path),
                };
            } else if let Effect::Send(id, request) = effect {
                if let Some(report) = self.serve(&id, &request) {
                    let ((), more) = self.core.run(|core, cx| {
                        core.reported(cx, &id, report);
                        core.settle(cx);
                    });
                    effects.extend(more);
                }
                self.requests.push((id, request));
            }
        }
        answer
    }

    fn serve(&mut self, id: &AgentId, request: &Request) -> Option<Report> {
        let machine = self.machines.get_mut(id).filter(|it| !it.loses_requests)?;
        machine.statuses.retain(|id, _| request.jobs.iter().any(|it| it.id == *id));
        for job in &request.jobs {
            if !machine.statuses.contains_key(&job.id) {
                let status = machine.perform(&job.order, self.offsite.as_mut());
                machine.statuses.insert(job.id, status);
            }
        }
        let (jobs, wants) = (machine.statuses.clone().into_iter().collect(), machine.wants.clone());
        Some(Report { address: format!("{id}:5051"), jobs, wants, ..Report::default() })
    }

    fn advance(&mut self, time: Duration) {
        let end = self.now + time;
        while let Some(at) = self.core.next_timer().filter(|it| *it <= end) {
            self.now = at;
            self.run(|core, cx, needs| core.tick(cx, needs));
        }
        self.now = end;
    }

    fn upload(&mut self, root: Digest, text: &str) {
        self.run(|core, cx, _| core.wake(cx));
        let (name, state) = (name(text), self.core.snapshot());
        let taker = state.candidates(Some(&name.group), &root)[0].0.clone();
        let image = text.starts_with("ekiden.invalid/").then(ImageFacts::default);
        let claim =
            Change::Claim { root, name, upload: Some((taker, Summary { bytes: 9, image })) };
        self.run(|core, cx, needs| core.change(cx, claim, needs)).unwrap();
    }

    fn deploy(&mut self, root: Digest) {
        self.upload(root, "site");
        self.needs.roots.insert(root);
        self.run(|core, cx, _| core.need(cx, root));
    }

    fn holders(&self, root: Digest) -> Vec<AgentId> {
        self.machines
            .iter()
            .filter(|(_, it)| it.held.contains(&root))
            .map(|(id, _)| id.clone())
            .collect()
    }
}

impl Machine {
    fn perform(&mut self, order: &Order, offsite: Option<&mut BTreeSet<Digest>>) -> Status {
        match (order, offsite) {
            (Order::Survey, _) => {
                return Status::Found(self.held.iter().map(|it| (*it, 9)).collect());
            }
            (Order::Hold(..), _) if self.is_full => {
                return Status::Failed("the disk is full".to_owned());
            }
            (Order::Hold(root, _), _) => self.held.extend([root]),
            (Order::Release(roots), _) => self.held.retain(|it| !roots.contains(it)),
            (Order::Restore(root), Some(saved)) if saved.contains(root) => self.held.extend([root]),
            (Order::Save(root), Some(saved)) => saved.extend([root]),
            (Order::Forget(roots), Some(saved)) => saved.retain(|it| !roots.contains(it)),
            (Order::Restore(_) | Order::Save(_) | Order::Forget(_), _) => {
                return Status::Failed("restic has failed".to_owned());
            }
        }
        Status::Done
    }
}
