//! Checks the invariants listed in `lib.rs` after each of many random commands.

mod executors;
mod subscriber;

use std::collections::BTreeMap;

use model::{Resources, TaskState};
use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use proto::link::HeldExecutor;
use proto::mesos::v1 as pb;
use proto::mesos::v1::scheduler::{Call, call};

use crate::executors::tests::started;
use crate::fixture::{TestMaster, cluster, framework_info, resources, task, uuid};
use crate::switches::tests::{answer, drain, moves_tasks, no_schedule, node, schedule, weights};
use crate::{Command, Effect, Machine, Reply, StreamId, Switch};

/// Each agent's total resources. Some are reserved for a role that half of the frameworks have.
const TOTAL: &str = "cpus:4;cpus(web):2;mem:100;ports:[1-40];ports(web):[41-50]";

/// Returns the info of framework `m-000n`.
fn framework(id: &str) -> pb::FrameworkInfo {
    let role = if id.ends_with(['0', '2', '4', '6', '8']) { "web/front" } else { "*" };
    let labels = id.ends_with(['0', '3']).then(moves_tasks);
    let id = Some(pb::FrameworkId { value: id.to_owned() });
    pb::FrameworkInfo { id, labels, role: Some(role.to_owned()), ..framework_info("F") }
}

#[derive(Debug, Clone)]
enum Step {
    Register,
    CloseLink(usize),
    /// An agent re-registers. The first number selects the agent. The second number says how many of its tasks and
    /// executors the agent fails to report.
    Return(usize, usize),
    Subscribe,
    Resubscribe(usize),
    CloseStream(usize),
    /// The offer, the task's CPUs, and the number of its custom executor.
    Launch(usize, u32, Option<u8>),
    EndExecutor(usize),
    ShutDownExecutor(usize),
    Decline(usize),
    Update(usize, usize),
    Acknowledge(usize),
    Teardown,
    Revive,
    Wait(u64),
    FailOver,
    /// An operator action: its kind, and the agent or amount.
    Operate(u8, u8),
    Answer(usize),
}

fn steps() -> impl Strategy<Value = Vec<Step>> {
    let any = any::<usize>();
    let step = prop_oneof![
        2 => Just(Step::Register),
        1 => any.prop_map(Step::CloseLink),
        2 => (any, 0usize..3).prop_map(|(agent, lost)| Step::Return(agent, lost)),
        2 => Just(Step::Subscribe),
        1 => any.prop_map(Step::Resubscribe),
        1 => any.prop_map(Step::CloseStream),
        5 => (any, 1u32..5).prop_map(|(offer, cpus)| Step::Launch(offer, cpus, None)),
        5 => (any, 0u8..3).prop_map(|(offer, executor)| Step::Launch(offer, 1, Some(executor))),
        2 => any.prop_map(Step::EndExecutor),
        1 => any.prop_map(Step::ShutDownExecutor),
        1 => any.prop_map(Step::Decline),
        4 => (any, 0usize..4).prop_map(|(task, state)| Step::Update(task, state)),
        3 => any.prop_map(Step::Acknowledge),
        1 => Just(Step::Teardown),
        1 => Just(Step::Revive),
        2 => (0u64..25).prop_map(Step::Wait),
        1 => Just(Step::FailOver),
        4 => (0u8..11, 0u8..20).prop_map(|(kind, n)| Step::Operate(kind, n)),
        1 => any.prop_map(Step::Answer),
    ];
    prop::collection::vec(step, 1..60)
}

fn pick<T: Clone>(all: &[T], n: usize) -> Option<T> {
    if all.is_empty() { None } else { Some(all[n % all.len()].clone()) }
}

/// The cluster, and the tasks and executors that each agent really holds.
struct Harness {
    cluster: TestMaster,
    held: BTreeMap<String, Vec<(pb::TaskInfo, TaskState)>>,
    executors: BTreeMap<String, Vec<HeldExecutor>>,
    launched: u32,
}

impl Harness {
    fn new() -> Self {
        Self { cluster: cluster(), held: BTreeMap::new(), executors: BTreeMap::new(), launched: 0 }
    }

    fn agents(&self) -> Vec<String> {
        self.cluster.master.agents.registered.keys().map(ToString::to_string).collect()
    }

    fn unreachable_agents(&self) -> Vec<String> {
        self.cluster.master.agents.unreachable.keys().map(ToString::to_string).collect()
    }

    fn connected(&self) -> Vec<String> {
        let agents = self.cluster.master.agents.registered.values();
        agents.filter(|agent| agent.is_connected()).map(|agent| agent.id.to_string()).collect()
    }

    fn call_as_framework(&mut self, framework: &str, call: Call) -> Vec<Effect> {
        let known = self.cluster.master.frameworks.get(&framework.parse().unwrap());
        let stream = known.and_then(|framework| framework.stream().cloned());
        self.cluster.call_as(stream, framework, call)
    }

    fn step(&mut self, step: &Step) {
        match *step {
            Step::Register => {
                self.cluster.register(TOTAL);
            }
            Step::CloseLink(n) => {
                if let Some(agent) = pick(&self.connected(), n) {
                    self.cluster.close_link(&agent);
                }
            }
            Step::Return(n, lost) => self.reregister_agent(n, lost),
            Step::Subscribe => {
                let id = format!("m-{:04}", self.cluster.master.id_counters.frameworks);
                self.cluster.subscribe(pb::FrameworkInfo { id: None, ..framework(&id) });
            }
            Step::Resubscribe(n) => {
                let known: Vec<_> = self.cluster.master.frameworks.known.keys().cloned().collect();
                if let Some(id) = pick(&known, n) {
                    self.cluster.subscribe(framework(id.as_str()));
                }
            }
            Step::CloseStream(n) => {
                let streams = self.cluster.master.frameworks.streams();
                if let Some(stream) = pick(&streams, n) {
                    self.cluster.apply(Command::StreamClosed { stream });
                }
            }
            Step::Launch(n, cpus, executor) => self.launch(n, cpus, executor),
            Step::EndExecutor(n) => self.end_executor(n),
            Step::ShutDownExecutor(n) => self.shut_down_executor(n),
            Step::Decline(n) => self.decline(n),
            Step::Update(n, state) => self.update(n, state),
            Step::Acknowledge(n) => self.acknowledge(n),
            Step::Operate(kind, n) => self.operate(kind, n),
            Step::Answer(n) => self.answer(n),
            Step::Teardown => {
                let r#type = Some(call::Type::Teardown.into());
                self.call_as_framework("m-0000", Call { r#type, ..Call::default() });
            }
            Step::Revive => {
                let r#type = Some(call::Type::Revive.into());
                self.call_as_framework("m-0000", Call { r#type, ..Call::default() });
            }
            Step::Wait(seconds) => {
                self.cluster.wait(seconds);
            }
            Step::FailOver => {
                let old = std::mem::replace(&mut self.cluster, cluster());
                let switches = old.master.switches.clone();
                self.cluster = old.fail_over();
                assert_eq!(self.cluster.master.switches, switches);
            }
        }
    }

    /// All agents re-register with the tasks they hold, and all frameworks subscribe again.
    fn reconnect_all(&mut self, agents: &[String]) {
        let known: Vec<_> = self.cluster.master.frameworks.known.keys().cloned().collect();
        for id in known {
            self.cluster.subscribe(framework(id.as_str()));
        }
        for agent in agents {
            let held = self.held.get(agent).cloned().unwrap_or_default();
            let executors = self.executors.get(agent).cloned().unwrap_or_default();
            self.cluster.reregister_with(agent, TOTAL, &held, executors);
        }
    }

    /// Describes the frameworks, agents and tasks that the leader knows about. Timestamps and connection details are
    /// left out.
    fn describe(&self) -> Vec<String> {
        let master = &self.cluster.master;
        let agents = master.agents.registered.values();
        let agents = agents
            .map(|a| format!("{} {} {} {:?}", a.id, a.ledger.total(), a.ledger.used(), a.tasks));
        let frameworks = master.frameworks.known.values().map(|framework| {
            let tasks = framework.tasks.values();
            let tasks: Vec<_> = tasks
                .map(|t| format!("{} {} {} {} {}", t.id, t.state, t.agent, t.resources, t.name()))
                .collect();
            format!("{} {} {tasks:?}", framework.id, framework.info.name)
        });
        agents.chain(frameworks).chain(self.describe_executors()).collect()
    }

    fn operate(&mut self, kind: u8, n: u8) {
        let recovered = self.cluster.master.agents.recovered.keys().map(ToString::to_string);
        let known: Vec<_> =
            recovered.chain(self.agents()).chain(self.unreachable_agents()).collect();
        let agent = pick(&known, n.into()).unwrap_or_else(|| "nobody".to_owned());
        self.cluster.operate(match kind {
            0 => weights(&[("web", f64::from(n))]),
            1 => Switch::MarkGone(agent.parse().unwrap()),
            2 => Switch::Deactivate(agent.parse().unwrap()),
            3 if n.is_multiple_of(2) => Switch::CancelDrain(agent.parse().unwrap()),
            3 => Switch::Reactivate(agent.parse().unwrap()),
            4 | 5 => drain(&agent, Some(n.into()), kind == 5),
            6 | 7 => schedule(vec![node()], n.into()),
            8 => no_schedule(),
            9 => Switch::MachinesDown(vec![node()]),
            _ => Switch::MachinesUp(vec![node()]),
        });
        // An agent that is shut down gives up its tasks and its id.
        let agents = &self.cluster.master.agents;
        self.held.retain(|id, _| agents.description(&id.parse().unwrap()).is_some());
    }

    fn decline(&mut self, n: usize) {
        let offers: Vec<_> = self.cluster.master.offers.values().cloned().collect();
        if let Some(offer) = pick(&offers, n) {
            let offer_ids = vec![pb::OfferId { value: offer.id.to_string() }];
            let decline = Some(call::Decline { offer_ids, filters: None });
            let r#type = Some(call::Type::Decline.into());
            let call = Call { r#type, decline, ..Call::default() };
            self.call_as_framework(offer.framework.as_str(), call);
        }
    }

    fn answer(&mut self, n: usize) {
        let offers: Vec<_> = self.cluster.master.notices.offers.values().cloned().collect();
        if let Some(offer) = pick(&offers, n) {
            self.call_as_framework(offer.framework.as_str(), answer(&offer.message, n % 2 == 1));
        }
    }

    fn reregister_agent(&mut self, n: usize, lost: usize) {
        let known: Vec<_> = self.held.keys().cloned().chain(self.agents()).collect();
        let Some(agent) = pick(&known, n) else { return };
        let held: Vec<_> =
            self.held.get(&agent).into_iter().flatten().skip(lost).cloned().collect();
        self.held.insert(agent.clone(), held.clone());
        let executors = self.executors.entry(agent.clone()).or_default();
        executors.truncate(executors.len().saturating_sub(lost));
        self.cluster.reregister_with(&agent, TOTAL, &held, executors.clone());
    }

    fn launch(&mut self, n: usize, cpus: u32, executor: Option<u8>) {
        let offers: Vec<_> = self.cluster.master.offers.values().cloned().collect();
        let Some(offer) = pick(&offers, n) else { return };
        self.launched += 1;
        let requested = format!("cpus:{cpus};ports:[{0}-{0}]", self.launched % 50 + 1);
        let picked = offer.resources.pick(&resources(&requested));
        let requested = picked.map_or(requested, |picked| picked.to_string());
        let info = task(&format!("t{}@{}", self.launched, offer.agent), &requested);
        let info = executors::run_by(info, executor);
        let launch = pb::offer::operation::Launch { task_infos: vec![info.clone()] };
        let operation = pb::offer::Operation {
            r#type: Some(pb::offer::operation::Type::Launch.into()),
            launch: Some(launch),
            ..Default::default()
        };
        let accept = Some(call::Accept {
            offer_ids: vec![pb::OfferId { value: offer.id.to_string() }],
            operations: vec![operation],
            filters: None,
        });
        let r#type = Some(call::Type::Accept.into());
        let effects = self.call_as_framework(
            offer.framework.as_str(),
            Call { r#type, accept, ..Call::default() },
        );
        self.executors.entry(offer.agent.to_string()).or_default().extend(started(&effects));
        let is_sent = crate::fixture::frames(&effects)
            .iter()
            .any(|frame| matches!(frame, proto::link::master_frame::Body::RunTask(_)));
        // The fixture's agents report tasks of the first framework only.
        if is_sent && offer.framework.as_str() == "m-0000" {
            self.held.entry(offer.agent.to_string()).or_default().push((info, TaskState::Running));
        }
    }

    fn update(&mut self, n: usize, state: usize) {
        let state =
            [TaskState::Starting, TaskState::Running, TaskState::Finished, TaskState::Failed]
                [state];
        let connected = self.connected();
        let tasks: Vec<_> = self
            .held
            .iter()
            .filter(|(agent, _)| connected.contains(agent))
            .flat_map(|(agent, tasks)| tasks.iter().map(move |(t, _)| (agent.clone(), t.clone())))
            .collect();
        let Some((agent, info)) = pick(&tasks, n) else { return };
        for (held, held_state) in self.held.get_mut(&agent).into_iter().flatten() {
            if held.task_id == info.task_id && !held_state.is_terminal() {
                *held_state = state;
            }
        }
        self.cluster.update(&agent, &info.task_id.value, state, 3);
    }

    fn acknowledge(&mut self, n: usize) {
        let tasks: Vec<_> = self.cluster.master.snapshot().tasks().cloned().collect();
        let Some(task) = pick(&tasks, n) else { return };
        let acknowledge = Some(call::Acknowledge {
            agent_id: pb::AgentId { value: task.agent.to_string() },
            task_id: pb::TaskId { value: task.id.to_string() },
            uuid: task.forwarded.as_ref().map_or_else(|| uuid(3), |(_, uuid)| uuid.clone()),
        });
        let r#type = Some(call::Type::Acknowledge.into());
        let call = Call { r#type, acknowledge, ..Call::default() };
        let effects = self.call_as_framework(task.framework.as_str(), call);
        let is_sent = !crate::fixture::frames(&effects).is_empty();
        if let Some(held) = self.held.get_mut(task.agent.as_str()).filter(|_| is_sent) {
            held.retain(|(info, state)| {
                info.task_id.value != task.id.as_str() || !state.is_terminal()
            });
        }
    }

    fn check_switches(&self) {
        let state = self.cluster.master.snapshot();
        let (switches, maintenance) = (&state.switches, &state.switches.maintenance);
        let is_draining = |id: &model::AgentId| switches.drain(id).is_some_and(|d| !d.is_drained);
        for id in switches.deactivated.keys() {
            assert!(self.cluster.master.agents.description(id).is_some(), "{id} is unknown");
        }
        for (id, agent) in &state.agents {
            assert!(!state.gone_agents.contains_key(id));
            assert!(!maintenance.down().contains(&Machine::of(&agent.description)));
            assert!(agent.offers.is_empty() || !switches.is_deactivated(id));
            let is_done =
                agent.is_connected() && agent.tasks.is_empty() && agent.executors.is_empty();
            assert!(!(is_done && is_draining(id)), "the drain of {id} did not end");
        }
        let mut inverse_offers = BTreeMap::new();
        for offer in state.inverse_offers.values() {
            assert!(state.frameworks.get(&offer.framework).unwrap().is_connected());
            let window =
                state.agents.get(&offer.agent).and_then(|a| maintenance.window_of(&a.description));
            assert!(is_draining(&offer.agent) || window == Some(offer.message.unavailability));
            assert!(inverse_offers.insert((&offer.agent, &offer.framework), offer).is_none());
        }
        for framework in state.frameworks.values().filter(|f| f.is_connected() && f.moves_tasks()) {
            for id in switches.deactivated.keys() {
                assert!(
                    !is_draining(id) || inverse_offers.contains_key(&(id, &framework.id)),
                    "{id}"
                );
            }
        }
    }

    fn check(&self) {
        self.check_switches();
        self.check_executors();
        let master = &self.cluster.master;
        let sum = |all: &mut dyn Iterator<Item = &Resources>| {
            all.fold(Resources::new(), |sum, more| sum.checked_add(more).expect("ports overlap"))
        };
        for agent in master.agents.registered.values() {
            let tasks = master.frameworks.known.values().flat_map(|f| f.tasks.values());
            let active = tasks.filter(|t| t.agent == agent.id && !t.state.is_terminal());
            let executors = master.executors_on(&agent.id);
            let mut held =
                active.map(|t| &t.resources).chain(executors.iter().map(|e| &e.resources));
            assert_eq!(*agent.ledger.used(), sum(&mut held), "resources used on {}", agent.id);
            let offers = master.offers.values().filter(|offer| offer.agent == agent.id);
            assert_eq!(*agent.ledger.offered(), sum(&mut offers.map(|o| &o.resources)));
            assert_eq!(master.allocator.ledger(&agent.id), Some(&agent.ledger));
            let all = [agent.ledger.used(), agent.ledger.offered(), agent.ledger.free()];
            assert_eq!(
                sum(&mut all.into_iter()),
                *agent.ledger.total(),
                "used, offered and free resources of {}",
                agent.id
            );
        }
        let mut seen = BTreeMap::new();
        for framework in master.frameworks.known.values() {
            for task in framework.tasks.values() {
                let key = (framework.id.clone(), task.id.clone());
                let agent =
                    master.agents.get(&task.agent).expect("the task's agent is not registered");
                assert!(
                    agent.tasks.contains(&key),
                    "{key:?} is missing from its agent's task list"
                );
                assert!(seen.insert(key, ()).is_none());
                assert!(!framework.unreachable_tasks.contains_key(&task.id));
            }
        }
        let listed: usize = master.agents.registered.values().map(|agent| agent.tasks.len()).sum();
        assert_eq!(listed, seen.len(), "a task is listed on two agents");
        for offer in master.offers.values() {
            assert!(master.agents.get(&offer.agent).unwrap().is_connected());
            assert!(master.frameworks.get(&offer.framework).unwrap().is_connected());
        }
        for framework in master.frameworks.known.values() {
            for task in framework.unreachable_tasks.values() {
                assert!(
                    master.agents.unreachable.contains_key(&task.agent),
                    "agent {} is not unreachable",
                    task.agent
                );
                let key = (framework.id.clone(), task.id.clone());
                assert!(master.agents.unreachable_tasks[&task.agent].contains(&key));
            }
        }
        for agent in master.agents.unreachable.keys().chain(master.agents.registered.keys()) {
            let path = format!("/master/agents/{agent}");
            assert!(self.cluster.records.contains_key(&path), "agent {agent} has no record");
        }
    }
}

proptest! {
    #![proptest_config(ProptestConfig {
        cases: 100,
        rng_seed: RngSeed::Fixed(28),
        ..ProptestConfig::default()
    })]

    #[test]
    fn invariants_hold_after_any_commands(steps in steps()) {
        let mut harness = Harness::new();
        for step in &steps {
            harness.step(step);
            harness.check();
        }
    }

    #[test]
    fn the_cached_state_equals_the_plain_rendering(steps in steps(), stride in 1..5_usize) {
        let mut harness = Harness::new();
        let mut cache = crate::view::Cache::default();
        for steps in steps.chunks(stride) {
            steps.iter().for_each(|step| harness.step(step));
            crate::view::cache::tests::assert_same_as_plain(&mut cache, &harness.cluster.master.snapshot());
        }
    }

    #[test]
    fn a_new_leader_rebuilds_the_same_state_from_records_and_agents(steps in steps()) {
        let mut harness = Harness::new();
        for step in &steps {
            harness.step(step);
        }
        let agents: Vec<_> = harness.agents().into_iter().chain(harness.unreachable_agents()).collect();
        harness.reconnect_all(&agents);
        let before = harness.describe();
        harness.step(&Step::FailOver);
        harness.reconnect_all(&agents);
        harness.check();
        prop_assert_eq!(harness.describe(), before);
    }

    #[test]
    fn refused_calls_change_nothing(steps in steps(), n in any::<usize>()) {
        let mut harness = Harness::new();
        for step in &steps {
            harness.step(step);
        }
        let Some(offer) = pick(&harness.cluster.master.offers.keys().cloned().collect::<Vec<_>>(), n)
        else {
            return Ok(());
        };
        let offer_ids = vec![pb::OfferId { value: offer.to_string() }];
        let stream = Some(StreamId::new("nobody's"));
        let before = format!("{:?}", harness.cluster.master.snapshot());
        for r#type in [call::Type::Accept, call::Type::Decline, call::Type::Teardown, call::Type::Suppress] {
            let accept = call::Accept { offer_ids: offer_ids.clone(), ..Default::default() };
            let decline = call::Decline { offer_ids: offer_ids.clone(), filters: None };
            let call = Call {
                r#type: Some(r#type.into()),
                accept: Some(accept),
                decline: Some(decline),
                ..Call::default()
            };
            let effects = harness.cluster.call_as(stream.clone(), "m-0000", call);
            let is_refused = matches!(&effects[..], [Effect::Reply { reply: Reply::Refused(_), .. }]);
            prop_assert!(is_refused, "{type:?}: {effects:?}");
        }
        prop_assert_eq!(format!("{:?}", harness.cluster.master.snapshot()), before);
    }

    #[test]
    fn equal_commands_have_equal_effects(steps in steps()) {
        let run = || {
            let mut harness = Harness::new();
            for step in &steps {
                harness.step(step);
            }
            (harness.cluster.records, harness.held, format!("{:?}", harness.cluster.master.offers))
        };
        prop_assert_eq!(run(), run());
    }
}

#[test]
fn the_fixture_has_room_for_its_tasks() {
    assert!(resources(TOTAL).pick(&resources("cpus:4;ports:[50-50]")).is_some());
}
