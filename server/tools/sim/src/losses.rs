//! A run in which the master sounds the machines, while their links are cut in one direction or both, flap and lose packets.
//!
//! A task is given up early only if its machine has been silent for four seconds, and never if its app writes to the machine.
//! No machine with a frozen or restarting agent is silent, and the usual checks find what was given up and runs on.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use coordination::Election;
use master_core::silence::{ROUND, Sounding};
use master_core::{Command, LinkId, Snapshot};
use model::roster::Presence;
use model::{AgentId, Instant, RequestId, TaskId};
use serde_json::{Value, json};

use crate::event::{Event, ProcessId, Side};
use crate::network::Kind;
use crate::world::{Violation, World};
use crate::{Failure, Options, Report};

const WRITER: &str = "/batch";
/// The sixteen rounds, less the first, which may have begun before the cut.
const LEAST_SILENCE: Duration = Duration::from_millis(3_750);
/// Lost packets can silence a few rounds on either side of a cut.
const LEAST_LOSSY_SILENCE: Duration = Duration::from_millis(2_750);

/// How often the master has acted.
#[derive(Debug, Clone, Copy, Default)]
pub struct Verdicts {
    /// The agents that were suspect at some time.
    pub suspected: usize,
    /// The tasks that were given up early.
    pub given_up: usize,
}

#[derive(Debug, Default)]
pub(crate) struct Losses {
    machines: BTreeMap<usize, Cable>,
    suspected: BTreeSet<AgentId>,
    given_up: BTreeSet<TaskId>,
}

#[derive(Debug, Default)]
struct Cable {
    cut_until: Instant,
    flaps_until: Instant,
    /// In percent, for a packet and its answer together.
    loss: u64,
    silent_since: Option<Instant>,
    longest_silence: Duration,
}

/// Like [`run`](crate::run), with such faults.
///
/// # Errors
/// When an invariant is violated.
pub fn run_with_losses(seed: u64, options: Options) -> Result<(Report, Verdicts), Box<Failure>> {
    let mut world = World::new(seed, options);
    let cables = (0..world.machines.len()).map(|it| {
        (it, Cable { loss: world.random.pick(&[0, 0, 10, 36]).unwrap_or(0), ..Cable::default() })
    });
    world.check.losses = Some(Losses { machines: cables.collect(), ..Losses::default() });
    world.schedule(world.now + ROUND, Event::Round);
    world.run_until(world.faults.ends_at);
    let count =
        |it: &Losses| Verdicts { suspected: it.suspected.len(), given_up: it.given_up.len() };
    let verdicts = world.check.losses.as_ref().map(count).unwrap_or_default();
    crate::settle(seed, world).map(|report| (report, verdicts))
}

impl World {
    pub(crate) fn vary_losses(&self, app: &mut Value) {
        if self.check.losses.is_none() {
            return;
        }
        if app["unreachableStrategy"] != "disabled" {
            app["unreachableStrategy"] =
                json!({"inactiveAfterSeconds": 0, "expungeAfterSeconds": 0});
        }
        if app["id"] == WRITER {
            app["container"]["volumes"] =
                json!([{"containerPath": "/data", "hostPath": "/srv/data", "mode": "RW"}]);
        }
    }

    pub(crate) fn is_cut(&self, machine: usize) -> bool {
        self.check.losses.as_ref().is_some_and(|it| it.machines[&machine].cut_until > self.now)
    }

    fn cable(&mut self, machine: usize) -> &mut Cable {
        self.check.losses.get_or_insert_default().machines.entry(machine).or_default()
    }

    /// An answer needs both directions, so a cut in either silences the machine. What it does to the frames differs.
    fn disturb(&mut self, machine: usize) {
        let now = self.now;
        let is_flapping = self.cable(machine).flaps_until > now;
        if self.faults.is_over || self.is_cut(machine) {
            return;
        }
        if self.random.below(400) == 0 {
            self.cable(machine).flaps_until = now + self.random.millis(5_000, 30_000);
        }
        let length = match self.random.below(if is_flapping { 4 } else { 120 }) {
            0 if is_flapping => self.random.millis(300, 3_000),
            0 => self.random.millis(1_000, 14_000),
            _ => return,
        };
        let ways: [&[Side]; 3] = [&[Side::Master], &[Side::Remote], &[Side::Master, Side::Remote]];
        let ways = self.random.pick(&ways).unwrap_or_default();
        self.trace.note(now, || format!("machine {machine}: cut towards {ways:?} for {length:?}"));
        self.cable(machine).cut_until = now + length;
        for (connection, to) in
            self.link_of(machine).into_iter().flat_map(|it| ways.iter().map(move |to| (it, *to)))
        {
            self.stall(connection, to, now + length);
        }
    }

    /// Does what the master's service does in a round, and then disturbs the next.
    pub(crate) fn sound_machines(&mut self) {
        self.schedule(self.now + ROUND, Event::Round);
        let mut answers = Vec::new();
        for machine in 0..self.machines.len() {
            let it = &self.machines[machine];
            let (now, is_there) =
                (self.now, it.is_reachable && !it.is_off && !self.is_cut(machine));
            let cable = self.cable(machine);
            let since = (!is_there).then(|| cable.silent_since.unwrap_or(now));
            cable.silent_since = since;
            cable.longest_silence =
                cable.longest_silence.max(now.duration_since(since.unwrap_or(now)));
            let loss = cable.loss;
            answers.push([(); 3].map(|()| is_there && !self.random.percent(loss)));
            self.disturb(machine);
        }
        for node in 0..self.nodes.len() {
            if self.is_responsive(ProcessId::Node(node)) && self.holds_lease(node, Election::Mesos)
            {
                let sounding =
                    self.sounding_of(node, &answers).filter(|it| *it != Sounding::default());
                if let Some(sounding) = sounding {
                    self.enqueue_for_master(
                        node,
                        Command::Sounded { request: RequestId(u64::MAX), sounding },
                    );
                }
            }
        }
    }

    /// `answers` says for each machine whether a beat and two knocks would get one.
    fn sounding_of(&self, node: usize, answers: &[[bool; 3]]) -> Option<Sounding> {
        let master = self.nodes[node].master.as_ref()?;
        let is_acknowledged =
            |link: &LinkId| match self.connections.get(master.links.get(link)?)?.kind {
                Kind::Link { machine, .. } => Some(answers[machine][0]),
                Kind::Stream { .. } | Kind::Batch { .. } => None,
            };
        let unacknowledged = master.links.keys().filter(|it| is_acknowledged(it) == Some(false));
        let mut sounding =
            Sounding { unacknowledged: unacknowledged.copied().collect(), ..Sounding::default() };
        for id in master.published.doubts.keys() {
            let link = master.published.agents.get(id).and_then(|it| it.link);
            let has_answered = answers[machine_of(&master.published, id)?][1..].contains(&true)
                || link.is_some_and(|it| is_acknowledged(&it) != Some(false));
            if has_answered { &mut sounding.answered } else { &mut sounding.silent }
                .push(id.clone());
        }
        Some(sounding)
    }

    /// Looks at the state that Marathon has just published.
    pub(crate) fn check_losses(&mut self, node: usize) {
        let (Some(marathon), Some(losses)) = (&self.nodes[node].marathon, &mut self.check.losses)
        else {
            return;
        };
        let state = &marathon.published;
        let suspects = state.roster.absent.iter().filter(|(_, it)| **it == Presence::Suspect);
        losses.suspected.extend(suspects.map(|(id, _)| id.clone()));
        let mut found = None;
        for (app, loss) in
            state.apps.iter().flat_map(|(id, it)| it.setbacks.iter().map(move |it| (id, it)))
        {
            if loss.message.ends_with("its machine does not answer")
                && losses.given_up.insert(loss.task.clone())
            {
                let cable = machine_named(&loss.host).map(|it| &losses.machines[&it]);
                let silence = cable.map(|it| it.longest_silence);
                let is_lossy = cable.is_some_and(|it| it.loss > 0);
                let least = if is_lossy { LEAST_LOSSY_SILENCE } else { LEAST_SILENCE };
                if app.as_str() == WRITER || silence < Some(least) {
                    found = Some(format!(
                        "task {} was given up after a silence of {silence:?}",
                        loss.task
                    ));
                }
            }
        }
        self.fail_if(found.map(|found| Violation { invariant: "losses", found }));
    }
}

fn machine_of(state: &Snapshot, id: &AgentId) -> Option<usize> {
    let recovered = || state.recovered_agents.get(id).map(|it| &*it.description.info.hostname);
    machine_named(state.agents.get(id).map(|it| it.hostname()).or_else(recovered)?)
}

fn machine_named(host: &str) -> Option<usize> {
    host.trim_start_matches(|it: char| !it.is_ascii_digit()).parse().ok()
}
