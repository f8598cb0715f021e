//! Simulates only the masters (three or five), with production timing, membership changes and frequent faults.
//!
//! The leader of each election increments a counter with pipelined writes. That simple workload is enough to detect a
//! lost write, a stale read or a failure to fence off an old leader. [`run_with_clients`] adds ZooKeeper clients,
//! and [`run_with_alerts`] has one leader send alerts instead.

mod alerts;
mod clients;
mod counter;
mod operator;
#[cfg(test)]
mod tests;

use std::time::Duration;

use coordination::{Election, Timing};
use model::Instant;

use self::alerts::Watch;
use self::clients::Clients;
use self::counter::Counter;
use self::operator::Operator;
use crate::invariants::expiry;
use crate::masters::Masters;
use crate::random::Random;
use crate::trace::Trace;
use crate::{Bug, Failure, Options, Report, Violation};

/// Number of faults in a run.
const FAULTS: usize = 12;
/// How long the masters may take to recover from all faults.
const CONVERGENCE_TIMEOUT: Duration = Duration::from_secs(30);

/// Runs the masters-only simulation with the given seed.
///
/// # Errors
/// When an invariant is violated.
pub fn run(seed: u64, options: Options) -> Result<Report, Box<Failure>> {
    let mut scenario = Scenario::new(seed, master_count(seed), options);
    let outcome = scenario.play();
    scenario.report(seed, outcome)
}

/// Like [`run`], with ZooKeeper clients on all masters.
///
/// # Errors
/// When an invariant is violated.
pub fn run_with_clients(seed: u64, options: Options) -> Result<Report, Box<Failure>> {
    let mut scenario = Scenario::new(seed, master_count(seed), options);
    let outcome = scenario.play_with_clients(options.bug);
    scenario.report(seed, outcome)
}

/// Like [`run`], with alerts in place of Marathon's counter. None may be lost, and a leader repeats one message at most.
///
/// # Errors
/// When an invariant is violated.
pub fn run_with_alerts(seed: u64, options: Options) -> Result<Report, Box<Failure>> {
    let mut scenario = Scenario::new(seed, master_count(seed), Options { bug: None, ..options });
    scenario.counters[1] = Counter::new(Election::Marathon, 0, None);
    scenario.watch = Watch::new(master_count(seed), options.bug);
    let outcome = scenario.play().and_then(|healing| {
        scenario.run_for(Duration::from_secs(1))?;
        scenario.watch.is_stormy = false;
        scenario.run_until("all alerts are told", |it| it.watch.is_all_told()).map(|()| healing)
    });
    scenario.report(seed, outcome)
}

fn master_count(seed: u64) -> usize {
    if seed % 4 == 3 { 5 } else { 3 }
}

struct Scenario {
    counters: [Counter; 2],
    clients: Clients,
    watch: Watch,
    operator: Operator,
    masters: Masters,
    /// For each host, when to start its process if it is not running.
    starts_at: Vec<Instant>,
    random: Random,
    trace: Trace,
}

impl Scenario {
    fn new(seed: u64, count: usize, options: Options) -> Self {
        let (mut random, now) = (Random::new(seed), Instant::from_secs(1_000));
        let masters = Masters::new(random.next(), count, Timing::default(), now);
        Self {
            counters: Election::ALL.map(|election| Counter::new(election, count, options.bug)),
            clients: Clients::default(),
            watch: Watch::default(),
            operator: Operator::Idle,
            masters,
            starts_at: (0..count).map(|_| now + random.millis(0, 300)).collect(),
            random,
            trace: Trace::new(options.traces),
        }
    }

    fn play(&mut self) -> Result<Duration, Violation> {
        if self.random.percent(80) {
            self.converge()?;
        }
        for _ in 0..FAULTS {
            let fault = self.fault();
            self.trace.note(self.masters.now, || fault);
            let pause = self.random.millis(0, 1_200);
            self.run_for(pause)?;
        }
        let since = self.masters.now;
        self.converge()?;
        Ok(self.masters.now.duration_since(since))
    }

    fn play_with_clients(&mut self, bug: Option<Bug>) -> Result<Duration, Violation> {
        self.clients = Clients::new(self.starts_at.len(), bug);
        // Run two series of faults, because a single series lasts barely longer than a session time-out.
        let healing = self.play()?.max(self.play()?);
        self.clients.are_disruptive = false;
        self.serve_clients()?;
        let since = self.masters.now;
        self.clients.silence(since + CONVERGENCE_TIMEOUT);
        while self.clients.open_sessions() > 0 {
            self.run_for(self.masters.tick)?;
            expiry::check_silence(
                self.clients.open_sessions(),
                self.masters.now.duration_since(since),
            )?;
        }
        Ok(healing)
    }

    /// Runs until each ZooKeeper client has made new progress, beyond the writes that were already in flight.
    fn serve_clients(&mut self) -> Result<(), Violation> {
        let goals = self.clients.counts().map(|count| count + 21);
        self.run_until("all ZooKeeper clients write", |scenario| {
            scenario.clients.counts().into_iter().zip(goals).all(|(count, goal)| count >= goal)
        })
    }

    fn report(
        self,
        seed: u64,
        outcome: Result<Duration, Violation>,
    ) -> Result<Report, Box<Failure>> {
        let writes: u64 = self.counters.iter().map(|it| it.acknowledged).sum();
        match outcome {
            Ok(healing) => Ok(Report { events: writes + self.clients.tally().replies, healing }),
            Err(violation) => {
                Err(Box::new(Failure { seed, violation, trace: self.trace.into_lines() }))
            }
        }
    }

    fn fault(&mut self) -> String {
        let any = self.random.index(self.starts_at.len());
        let host = self.masters.raft_leader().filter(|_| self.random.percent(40)).unwrap_or(any);
        let max_millis = self.random.pick(&[50, 500, 2_500]).unwrap_or(0);
        let length = self.random.millis(0, max_millis);
        let what = match self.random.below(20) {
            0..3 => {
                self.crash(host, length);
                "crashes"
            }
            3 => {
                (0..self.starts_at.len()).for_each(|host| self.crash(host, length));
                "crashes along with all other hosts"
            }
            4..6 => {
                self.stop(host, length);
                "is stopped"
            }
            6..8 => {
                self.masters.hosts[host].paused_until = self.masters.now + length;
                "is paused"
            }
            8..11 if matches!(self.operator, Operator::Idle) && self.masters.is_whole() => {
                self.operator =
                    Operator::replace_machine(host, self.random.percent(50), &mut self.masters);
                "gets a new machine"
            }
            11 => {
                self.counters[any % 2].resign(host);
                "resigns"
            }
            _ => return self.masters.disturb(),
        };
        format!("host {host} {what} ({length:?})")
    }

    fn crash(&mut self, host: usize, downtime: Duration) {
        self.masters.crash(host);
        self.starts_at[host] = self.masters.now + downtime;
    }

    fn stop(&mut self, host: usize, downtime: Duration) {
        self.counters.iter_mut().for_each(|counter| counter.resign(host));
        self.watch.resign(host);
        self.masters.stop(host);
        self.starts_at[host] = self.masters.now + downtime;
    }

    fn step(&mut self) -> Result<(), Violation> {
        for (host, at) in self.starts_at.iter().enumerate() {
            if *at <= self.masters.now && !self.operator.keeps_down(host) {
                self.masters.start(host);
            }
        }
        self.masters.step()?;
        self.operator.step(&mut self.masters, &mut self.random);
        self.clients.step(&mut self.masters, &mut self.random, &mut self.trace)?;
        self.watch.step(&mut self.masters, &mut self.random)?;
        self.counters.iter_mut().try_for_each(|counter| {
            counter.step(&mut self.masters, &mut self.random, &mut self.trace)
        })
    }

    fn run_for(&mut self, time: Duration) -> Result<(), Violation> {
        let end = self.masters.now + time;
        self.run_until("the time has passed", |scenario| scenario.masters.now >= end)
    }

    fn run_until(&mut self, what: &str, is_done: impl Fn(&Self) -> bool) -> Result<(), Violation> {
        let end = self.masters.now + CONVERGENCE_TIMEOUT;
        while !is_done(self) {
            for host in (0..self.starts_at.len()).filter(|host| !self.operator.works_on(*host)) {
                let failure = self.masters.failure(host);
                Violation::unless(failure.is_none(), "masters", || {
                    format!("host {host} has stopped: {failure:?}")
                })?;
            }
            Violation::unless(self.masters.now < end, "convergence", || {
                format!("timed out waiting until {what}: {}", self.describe())
            })?;
            self.step()?;
        }
        Ok(())
    }

    /// Runs the simulation until all masters are healthy members, and until the leader of each of the two elections is
    /// incrementing its test counter.
    fn converge(&mut self) -> Result<(), Violation> {
        self.run_until("all masters vote", |scenario| {
            matches!(scenario.operator, Operator::Idle) && scenario.masters.is_whole()
        })?;
        self.await_writes(3)?;
        let applied = |scenario: &Self, host| {
            scenario.masters.cluster(host).map(|cluster| cluster.applied().index)
        };
        let hosts = 0..self.starts_at.len();
        let newest = hosts.clone().filter_map(|host| applied(self, host)).max();
        self.run_until("all masters have caught up", |scenario| {
            hosts.clone().all(|host| applied(scenario, host) >= newest)
        })
    }

    /// Runs until each counter has had `writes` more writes acknowledged.
    fn await_writes(&mut self, writes: u64) -> Result<(), Violation> {
        let goals = self.counters.each_ref().map(|counter| counter.acknowledged + writes);
        self.run_until("both leaders write", |scenario| {
            scenario
                .counters
                .iter()
                .zip(goals)
                .all(|(it, goal)| it.is_absent() || it.acknowledged >= goal)
        })
    }

    fn describe(&self) -> String {
        let host = |host: usize| match self.masters.cluster(host) {
            Some(cluster) => format!("{:?} {:?}", cluster.applied(), *cluster.members().borrow()),
            None => format!("{:?}", *self.masters.hosts[host].config.waiting_for.borrow()),
        };
        format!(
            "{:?} {:#?}",
            self.operator,
            (0..self.starts_at.len()).map(host).collect::<Vec<_>>()
        )
    }
}
