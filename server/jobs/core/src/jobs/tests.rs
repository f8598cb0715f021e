mod corrections;
mod lives;
mod one_offs;
mod pitfalls;
mod requests;
mod schedules;

use std::time::Duration;

use matching::offer::Offer;
use model::{Instant, RecordWrite, Resources, TaskId, TaskState};
use proto::mesos::v1;
use run_spec::InvalidDefinition;
use runtime::{Effect, Hosted, Now};
use serde_json::{Value, json};
use wire::jobs::State;

use super::*;
use crate::dialect::typed;
use crate::{Call, Defaults, Definition, Expected, Refusal, Request, render};

/// A core with its records and its calls. It begins at 2027-01-01T00:00:20Z.
pub(crate) struct World {
    core: Hosted<Jobs>,
    pub(crate) now: Now,
    records: BTreeMap<String, RecordWrite>,
    calls: Vec<Call>,
}

fn id(text: &str) -> JobId {
    JobId::parse(text).unwrap()
}

/// Without an id it is `/a`.
pub(crate) fn definition(mut json: Value) -> Result<Definition, InvalidDefinition> {
    let members = json.as_object_mut().unwrap();
    members.entry("id").or_insert(json!("/a"));
    members.entry("task").or_insert(json!({"cmd": "work", "cpus": 1}));
    Definition::parse(
        typed(&json)?,
        Defaults { role: Role::any(), network: None },
        Timestamp::default(),
    )
}

impl World {
    pub(crate) fn with(job: Value) -> Self {
        let now =
            Now { instant: Instant::ZERO, wall: Timestamp::parse("2027-01-01T00:00:00Z").unwrap() };
        let mut world = Self {
            core: Hosted::new(Jobs::new(1)),
            now,
            records: BTreeMap::new(),
            calls: Vec::new(),
        };
        world.fail_over(0);
        world.wait(20);
        world.put(job).unwrap();
        world
    }

    fn act<T>(&mut self, act: impl FnOnce(&mut Jobs, &mut Context) -> T) -> T {
        self.core.set_clock(self.now, true);
        let (result, effects) = self.core.run(|core, cx| {
            core.tick(cx);
            let result = act(core, cx);
            core.settle(cx);
            result
        });
        for effect in effects {
            if let Effect::Persist(write) = effect {
                self.records.insert(write.path.clone(), write);
            } else if let Effect::Emit(Event::Call(call)) = effect {
                self.calls.push(call);
            }
        }
        result
    }

    fn ask(&mut self, request: Request) -> Result<(), Refusal> {
        self.act(|core, cx| core.request(cx, request)).map(drop)
    }

    fn put(&mut self, job: Value) -> Result<(), Refusal> {
        let definition = Arc::new(definition(job).unwrap());
        let expected = self
            .core
            .job(definition.id())
            .map_or(Expected::Absent, |it| Expected::Version(it.version()));
        self.ask(Request::Put { definition, expected })
    }

    fn run(&mut self, job: &str) -> Result<(), Refusal> {
        self.ask(Request::Run { job: id(job), user: None, arguments: None })
    }

    fn succeed(&mut self, job: &str) {
        self.ask(Request::MarkSucceeded { job: id(job), user: None }).unwrap();
    }

    fn set_clock(&mut self, by_seconds: i64) {
        self.now.wall = Timestamp::from_millis(self.now.wall.as_millis() + by_seconds * 1_000);
    }

    /// The core is woken only when it has asked for that.
    fn wait(&mut self, seconds: u64) {
        for _ in 0..seconds {
            self.now.instant = self.now.instant + Duration::from_secs(1);
            self.set_clock(1);
            if self.core.next_timer().is_some_and(|it| it <= self.now.instant) {
                self.act(|_, _| ());
            }
        }
    }

    fn fail_over(&mut self, seconds: i64) {
        let mut state = Snapshot::default();
        self.records.values().flat_map(|it| &it.value).for_each(|it| state.load(it).unwrap());
        self.set_clock(seconds);
        self.core = Hosted::new(Jobs::new(self.records.len() as u128));
        self.act(|core, cx| core.restore(cx, state));
        self.calls.clear();
        self.act(|core, cx| core.subscribed(cx, &"F".into(), Role::any()));
    }

    /// Offers so many CPUs, unless offers are suppressed.
    fn offer(&mut self, cpus: u32) -> Vec<v1::TaskInfo> {
        if let Some(Call::Suppress(_)) =
            self.calls.iter().rfind(|it| matches!(it, Call::Suppress(_) | Call::Revive(_)))
        {
            return Vec::new();
        }
        let (resources, before) = (
            Resources::parse(&format!("cpus:{cpus};mem:99999;disk:999")).unwrap(),
            self.calls.len(),
        );
        let offer = Offer {
            id: "O".into(),
            agent: "S".into(),
            host: "h".into(),
            resources,
            attributes: Arc::default(),
            role: Role::any(),
            unavailability: None,
        };
        self.act(|core, cx| core.offered(cx, vec![offer], &Surroundings::default()));
        if let Call::Launch { tasks, .. } = &self.calls[before] {
            tasks.clone()
        } else {
            Vec::new()
        }
    }

    /// Launches the only run that waits.
    fn launch(&mut self) -> TaskId {
        let [task] = &self.offer(9)[..] else { panic!("not one run waits") };
        TaskId::named(&task.task_id.value).unwrap()
    }

    fn start(&mut self) -> TaskId {
        let task = self.launch();
        self.report(&task, TaskState::Running);
        task
    }

    fn finish(&mut self, state: TaskState) {
        let task = self.start();
        self.report(&task, state);
    }

    fn report(&mut self, task: &TaskId, state: TaskState) {
        let is_from_agent =
            !matches!(state, TaskState::Gone | TaskState::Dropped | TaskState::Unreachable);
        let update = Update {
            task: task.clone(),
            agent: None,
            state,
            message: "why".to_owned(),
            cause: model::cause::EndCause::from_message(state, "why"),
            addresses: Vec::new(),
            is_from_agent,
        };
        self.act(|core, cx| core.updated(cx, &update));
    }

    fn kills(&self, killed: &TaskId) -> usize {
        self.calls
            .iter()
            .filter(|it| matches!(it, Call::Kill { task, .. } if task == killed))
            .count()
    }

    pub(crate) fn job(&self, name: &str) -> Arc<Job> {
        self.core.job(&id(name)).unwrap()
    }

    fn states(&self, job: &str) -> Vec<State> {
        self.job(job).runs.values().map(|it| render::state(it)).collect()
    }

    /// The hour and minute in the id of each run of `/a`.
    fn times(&self) -> String {
        Vec::from_iter(self.job("/a").runs.values().map(|it| &it.id[8..12])).join(" ")
    }
}
