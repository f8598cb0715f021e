//! Benchmarks orchestration: one large app, one on every agent, waiting services with paths, 10,000 apps in one request, and 10,000 apps with five
//! instances each.
//!
//! Usage: `orchestration_bench [APPS] [INSTANCES]`. Everything runs in one thread against a simulated master that
//! answers immediately, so the figures cover only the core: matching, records and events.
#![expect(
    clippy::disallowed_methods,
    clippy::print_stdout,
    reason = "a benchmark reads the clock and prints its results"
)]

use std::collections::BTreeMap;
use std::error::Error;
use std::sync::Arc;
use std::time::{Duration, Instant};

use bytes::Bytes;
use marathon_core::command::{AppChange, ChangeApps, StatusUpdate};
use marathon_core::effect::Call;
use marathon_core::offer::Offer;
use marathon_core::roster::Agent;
use marathon_core::run_spec::{RunSpec, read};
use marathon_core::{Command, Effect, Marathon, Settings, Start};
use model::{
    AgentId, AppId, Attributes, FrameworkId, OfferId, RequestId, Resources, Role, TaskId,
    TaskState, Timestamp,
};
use serde_json::{Value, json};

type Outcome<T> = Result<T, Box<dyn Error>>;

fn main() -> Outcome<()> {
    let mut arguments = std::env::args().skip(1);
    let mut number = |default: u32| arguments.next().map_or(Ok(default), |text| text.parse());
    let (apps, instances) = (number(10_000)?, number(1_000)?);
    println!("one app with {instances} instances on 10 agents");
    for (name, overrides) in [
        ("plain", json!({})),
        ("spread over hosts", json!({"constraints": [["hostname", "GROUP_BY"]]})),
    ] {
        one_large_app(name, instances, &overrides)?;
    }
    println!("one app on every agent");
    [instances, instances * 10].into_iter().try_for_each(on_every_agent)?;
    println!("services of one project with paths, which fit nowhere");
    [50, 500].into_iter().try_for_each(waiting_services)?;
    println!("{apps} apps in one request");
    one_large_request(apps)?;
    println!("{apps} apps with 5 instances each on 100 agents");
    many_apps(apps)
}

/// Creates and upgrades many apps in one request. Each app has its own service port.
fn one_large_request(apps: u32) -> Outcome<()> {
    let mut cluster = Bench::new(1)?;
    for label in ["create", "upgrade"] {
        let mut changes = Vec::new();
        cluster.timed(&format!("{label}: read"), apps, |_| {
            for number in 0..apps {
                let container =
                    json!({"docker": {"image": "nginx"}, "portMappings": [{"containerPort": 80}]});
                let overrides = json!({"labels": {"turn": label}, "container": container});
                let spec = Box::new(app(&format!("/app{number}"), 0, &overrides)?);
                changes.push(AppChange::Put { spec, based_on: None });
            }
            Ok(())
        })?;
        cluster.timed(&format!("{label}: PUT"), apps, |cluster| {
            cluster.change_all(changes);
            Ok(())
        })?;
    }
    Ok(())
}

/// Ten times the services may cost at most 12 times as much.
fn waiting_services(count: u32) -> Outcome<()> {
    let service = |number: u32| {
        let volume =
            json!({"containerPath": "/data", "hostPath": format!("/srv/{number}"), "mode": "RW"});
        let container = json!({"docker": {"image": "nginx"}, "volumes": [volume]});
        let more = json!({"cpus": 1_000_000, "container": container, "service": {"machine": {"stays": true}}});
        app(&format!("/shop/s{number}"), 1, &more).map(AppChange::Create)
    };
    let (mut cluster, changes) = (Bench::new(3)?, (0..count).map(service).collect::<Outcome<_>>()?);
    cluster.timed("PUT, and a minute of offers", count, |cluster| {
        cluster.change_all(changes);
        for _ in 0..60 {
            let offers = cluster.offers(3);
            cluster.send(Command::Offers(offers));
            cluster.advance(Duration::from_secs(1));
        }
        Ok(())
    })
}

/// Creates, upgrades and deletes one app.
fn one_large_app(name: &str, instances: u32, overrides: &Value) -> Outcome<()> {
    let mut cluster = Bench::new(10)?;
    cluster.timed(&format!("{name}: POST to running"), instances, |cluster| {
        cluster.change(AppChange::Create(app("/large", instances, overrides)?));
        cluster.settle();
        Ok(())
    })?;
    cluster.timed(&format!("{name}: restart"), instances, |cluster| {
        cluster.change(AppChange::Restart(AppId::parse("/large")?));
        cluster.settle();
        Ok(())
    })?;
    cluster.timed(&format!("{name}: DELETE to gone"), instances, |cluster| {
        cluster.change(AppChange::Delete(AppId::parse("/large")?));
        cluster.settle();
        Ok(())
    })
}

/// The clock advances by a millisecond for every ten events, since the core looks at those of a short time together.
fn on_every_agent(agents: u32) -> Outcome<()> {
    let (mut cluster, id) = (Bench::new(agents as usize)?, AppId::parse("/all")?);
    let offers = BTreeMap::from_iter(
        cluster.offers(agents as usize).into_iter().map(|it| (it.agent.clone(), it)),
    );
    let listed = offers.values().cloned().map(
        |Offer { agent, host, attributes, unavailability, .. }| {
            (
                agent,
                Some(Agent {
                    host,
                    attributes,
                    is_deactivated: false,
                    is_emptying: false,
                    address: None,
                    presence: model::roster::Presence::Present,
                    unavailability,
                }),
            )
        },
    );
    cluster.send(Command::AgentsListed { agents: listed.collect(), is_complete: true });
    let create = AppChange::Create(app("/all", 1, &json!({"onEveryAgent": true}))?);
    for (name, change) in [("POST to running", create), ("restart", AppChange::Restart(id.clone()))]
    {
        cluster.timed(name, agents, |cluster| {
            cluster.change(change);
            while let state = cluster.core.snapshot()
                && !state.deployments.is_empty()
            {
                let vacant = state.apps[&id].coverage.iter().flat_map(|it| &it.vacant);
                cluster
                    .send(Command::Offers(vacant.take(3).map(|it| offers[it].clone()).collect()));
                let updates = Vec::from_iter(cluster.updates.drain(..cluster.updates.len().min(7)));
                updates.into_iter().for_each(|it| cluster.send(Command::StatusUpdate(it)));
                cluster.advance(Duration::from_millis(1));
            }
            Ok(())
        })?;
    }
    Ok(())
}

fn many_apps(apps: u32) -> Outcome<()> {
    let mut cluster = Bench::new(100)?;
    cluster.timed("POST of all", apps, |cluster| {
        for number in 0..apps {
            cluster.change(AppChange::Create(app(&format!("/app{number}"), 5, &json!({}))?));
        }
        Ok(())
    })?;
    cluster.timed("launch of all instances", apps * 5, |cluster| {
        cluster.settle();
        Ok(())
    })?;
    cluster.timed("POST of one more", 100, |cluster| {
        for number in 0..100 {
            cluster.change(AppChange::Create(app(&format!("/more{number}"), 0, &json!({}))?));
        }
        Ok(())
    })?;
    cluster.advance(Duration::from_secs(1)); // Flushes the deferred writes.
    let tasks: Vec<_> =
        cluster.tasks.iter().step_by(50).map(|(t, a)| (t.clone(), a.clone())).collect();
    let count = u32::try_from(tasks.len())?;
    cluster.timed("failure and relaunch", count, |cluster| {
        for (task, agent) in tasks {
            cluster.send(Command::StatusUpdate(update(&task, &agent, TaskState::Failed)));
        }
        cluster.advance(Duration::from_secs(2));
        cluster.settle();
        Ok(())
    })?;
    cluster.advance(Duration::from_secs(1));
    let records = std::mem::take(&mut cluster.records);
    println!("{:<38} {:>8} records", "stored", records.len());
    cluster.timed("recovery from records", apps, |cluster| {
        let stored = records.iter().map(|(path, value)| (path.as_str(), value));
        cluster.core = Marathon::recover(cluster.start(), stored)?;
        cluster.send(Command::Tick);
        Ok(())
    })?;
    cluster.timed("subscription and reconciliation", apps * 5, |cluster| {
        cluster.subscribe();
        for (task, agent) in cluster.tasks.clone() {
            cluster.send(Command::StatusUpdate(update(&task, &agent, TaskState::Running)));
        }
        Ok(())
    })?;
    unplaceable_apps(&mut cluster, apps)
}

/// Measures the cost of matching offers against many apps that fit no offer.
fn unplaceable_apps(cluster: &mut Bench, apps: u32) -> Outcome<()> {
    cluster.timed("POST of apps that fit nowhere", apps, |cluster| {
        let big = json!({"cpus": 1_000_000});
        for number in 0..apps {
            cluster.change(AppChange::Create(app(&format!("/big{number}"), 1, &big)?));
        }
        Ok(())
    })?;
    cluster.timed("offers of 64 agents, matching no app", 10, |cluster| {
        for _ in 0..10 {
            let offers = cluster.offers(64);
            cluster.send(Command::Offers(offers));
        }
        Ok(())
    })
}

fn app(id: &str, instances: u32, overrides: &Value) -> Outcome<RunSpec> {
    let mut posted = json!({"id": id, "cpus": 0.1, "mem": 32, "instances": instances,
        "container": {"type": "DOCKER", "docker": {"image": "nginx"},
            "portMappings": [{"containerPort": 80, "hostPort": 0, "servicePort": 30_000}]},
        "networks": [{"mode": "container/bridge"}]});
    if let (Some(posted), Some(overrides)) = (posted.as_object_mut(), overrides.as_object()) {
        posted.extend(overrides.clone());
    }
    let posted = read(posted.to_string().as_bytes()).map_err(|refusal| format!("{refusal:?}"))?;
    Ok(RunSpec::parse(posted).map_err(|refusal| format!("{refusal:?}"))?)
}

/// The core, with a simulated master that carries out every call.
struct Bench {
    core: Marathon,
    now: model::Instant,
    agents: usize,
    total: Resources,
    records: BTreeMap<String, Bytes>,
    tasks: BTreeMap<TaskId, AgentId>,
    updates: Vec<StatusUpdate>,
    is_suppressed: bool,
    wakes_at: Option<model::Instant>,
    last_id: u64,
    effects: u64,
}

impl Bench {
    fn new(agents: usize) -> Outcome<Self> {
        let now = model::Instant::from_secs(1);
        let mut cluster = Self {
            core: Marathon::new(start(now)),
            now,
            agents,
            // Every offer contains the full resources of its agent, so resources never run out.
            total: Resources::parse("cpus:100000;mem:100000000;disk:1000000;ports:[1000-65000]")?,
            records: BTreeMap::new(),
            tasks: BTreeMap::new(),
            updates: Vec::new(),
            is_suppressed: false,
            wakes_at: None,
            last_id: 0,
            effects: 0,
        };
        cluster.subscribe();
        Ok(cluster)
    }

    fn start(&self) -> Start {
        start(self.now)
    }

    fn subscribe(&mut self) {
        let framework = FrameworkId::from("F");
        self.send(Command::Subscribed { framework, master: "10.0.0.1:5050".to_owned() });
    }

    fn change(&mut self, change: AppChange) {
        self.change_all(vec![change]);
    }

    fn change_all(&mut self, changes: Vec<AppChange>) {
        self.last_id += 1;
        let request = RequestId(self.last_id);
        let change = ChangeApps { request, changes, force: true, caller: None };
        self.send(Command::ChangeApps(change));
    }

    fn send(&mut self, command: Command) {
        for effect in self.core.apply(self.now, command) {
            self.effects += 1;
            match effect {
                Effect::Persist(write) => match write.value {
                    Some(value) => drop(self.records.insert(write.path, value)),
                    None => drop(self.records.remove(&write.path)),
                },
                Effect::WakeAt(at) => self.wakes_at = Some(at),
                Effect::Call(call) => self.handle_call(call),
                Effect::Reply { .. }
                | Effect::Publish(_)
                | Effect::Probe(_)
                | Effect::JobsCall(_) => {}
            }
        }
    }

    fn handle_call(&mut self, call: Call) {
        match call {
            Call::Revive(_) => self.is_suppressed = false,
            Call::Suppress(_) => self.is_suppressed = true,
            Call::Accept { launches, .. } => {
                for run in launches.iter().filter_map(|launch| launch.instance.run.as_ref()) {
                    self.tasks.insert(run.lead().clone(), run.agent.clone());
                    let status = |state| update(run.lead(), &run.agent, state);
                    self.updates.extend([status(TaskState::Starting), status(TaskState::Running)]);
                }
            }
            Call::Kill { task, .. } => {
                if let Some(agent) = self.tasks.remove(&task) {
                    self.updates.push(update(&task, &agent, TaskState::Killed));
                }
            }
            Call::Decline { .. }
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

    /// Delivers offers and status updates until every deployment is done; the clock only
    /// advances when nothing is pending.
    fn settle(&mut self) {
        loop {
            let updates = std::mem::take(&mut self.updates);
            if !updates.is_empty() {
                updates.into_iter().for_each(|update| self.send(Command::StatusUpdate(update)));
            } else if !self.is_suppressed {
                let offers = self.offers(self.agents.min(64));
                self.send(Command::Offers(offers));
            } else if self.core.snapshot().deployments.is_empty() {
                return;
            } else {
                // A deployment is still running but nothing is pending: let the timers fire.
                self.advance(Duration::from_millis(200));
            }
        }
    }

    fn advance(&mut self, time: Duration) {
        self.now = self.now + time;
        self.send(Command::Tick);
    }

    fn offers(&mut self, count: usize) -> Vec<Offer> {
        let offer = |agent: usize| {
            self.last_id += 1;
            let agent = agent % self.agents;
            Offer {
                id: OfferId::generate(format_args!("O{}", self.last_id)),
                agent: AgentId::generate(format_args!("S{agent}")),
                host: format!("host{agent}").into(),
                resources: self.total.clone(),
                attributes: Arc::new(Attributes::default()),
                role: Role::any(),
                unavailability: None,
            }
        };
        (0..count).map(offer).collect()
    }

    /// Runs `work`, which processes `count` items, and prints the total time and the CPU time per item.
    fn timed(
        &mut self,
        name: &str,
        count: u32,
        work: impl FnOnce(&mut Self) -> Outcome<()>,
    ) -> Outcome<()> {
        let effects = self.effects;
        let (started, cpu_before) = (Instant::now(), cpu_time()?);
        work(self)?;
        let (elapsed, cpu) = (started.elapsed(), cpu_time()?.saturating_sub(cpu_before));
        println!(
            "{name:<38} {count:>8} in {:>8.1} ms, cpu {:>8.1} ms  {:>8.1} us each  {:>8} effects",
            elapsed.as_secs_f64() * 1e3,
            cpu.as_secs_f64() * 1e3,
            cpu.as_secs_f64() * 1e6 / f64::from(count.max(1)),
            self.effects - effects
        );
        Ok(())
    }
}

/// CPU time of this thread. On a busy machine, CPU time is a better measure than elapsed time.
fn cpu_time() -> Outcome<Duration> {
    let text = std::fs::read_to_string("/proc/thread-self/schedstat")?;
    let nanos = text.split(' ').next().ok_or("`/proc/thread-self/schedstat` is empty")?;
    Ok(Duration::from_nanos(nanos.parse()?))
}

fn start(now: model::Instant) -> Start {
    let settings = Settings {
        max_running_deployments: u32::MAX,
        service_ports: 1_024..=65_535,
        ..Settings::default()
    };
    Start { generation: 0, settings, seed: 1, now, wall: Timestamp::from_millis(1_700_000_000_000) }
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
