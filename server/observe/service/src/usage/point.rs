//! The use of one subject during one step of time.

use model::identity::{app_of, instance_of};
use model::{AppId, TaskId};
use proto::link::{Amounts, Traffic};
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};

/// Names a subject: the beginning of a hash of its ids, which are ten times as long.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Key([u8; 8]);

impl Key {
    pub fn cluster() -> Self {
        Self::of(&["cluster"])
    }

    pub fn agent(agent: &str) -> Self {
        Self::of(&["agent", agent])
    }

    /// A task of Marathon, whatever its executor is called, or a whole instance of a pod.
    pub fn instance(framework: &str, task: &str) -> Self {
        Self::of(&["instance", framework, task])
    }

    /// The container of an executor, one of whose tasks is `task`.
    pub fn container(framework: &str, agent: &str, executor: &str, task: Option<&str>) -> Self {
        match task.filter(|task| app_of_task(task).is_some()) {
            Some(task) => Self::instance(framework, task),
            None => Self::of(&["executor", framework, agent, executor]),
        }
    }

    /// The range from the quietest to the busiest instance of an app.
    pub fn app(framework: &str, app: &str) -> Self {
        Self::of(&["app", framework, app])
    }

    /// The sum of an app's instances.
    pub fn app_total(framework: &str, app: &str) -> Self {
        Self::of(&["app total", framework, app])
    }

    /// The requests to an app.
    pub(super) fn traffic(app: &str) -> Self {
        Self::of(&["traffic", app])
    }

    pub(super) fn shard(self) -> u8 {
        self.0[0]
    }

    fn of(parts: &[&str]) -> Self {
        let hash = parts
            .iter()
            .fold(Sha256::new(), |hash, part| hash.chain_update(part).chain_update([0]));
        let hash = hash.finalize();
        Self(std::array::from_fn(|at| hash[at]))
    }
}

pub(super) fn app_of_task(task: &str) -> Option<AppId> {
    app_of(&instance_of(&TaskId::named(task)?)?.0)
}

/// What is measured. The first three have limits.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Metric {
    Cpus,
    Mem,
    Disk,
    Received,
    Sent,
}

impl Metric {
    /// Converts a stored amount to the unit of the consoles, with the digits that they show.
    pub(super) fn shown(self, amount: u64) -> f64 {
        let amount = amount as f64;
        match self {
            Self::Cpus => amount / 1e3,
            Self::Mem | Self::Disk if amount < 10_240.0 => (amount / 1.024).round() / 1e3,
            Self::Mem | Self::Disk => (amount / 102.4).round() / 10.0,
            Self::Received | Self::Sent => amount,
        }
    }
}

/// The lowest and the highest value.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Span {
    pub(super) low: u64,
    pub(super) high: u64,
}

/// Amounts are in the units of the agents' reports, and arrays are in the order of [`Metric`].
///
/// This is stored and sent by position. Another shape needs another file, and another kind of query between masters.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Point {
    /// How many of the shortest steps it stands for.
    pub(super) samples: u32,
    pub(super) used: [Option<Span>; 5],
    /// 0 for none.
    pub(super) limit: [u64; 3],
    pub(super) allocated: [u64; 3],
}

impl Point {
    pub(super) fn new(used: Amounts, traffic: Option<Traffic>) -> Self {
        let (received, sent) = traffic.map(|it| (it.received, it.sent)).unzip();
        let used = [used.millicpus, used.mem_kib, used.disk_kib, received, sent];
        let used = used.map(|amount| amount.map(|it| Span { low: it, high: it }));
        Self { samples: 1, used, ..Self::default() }
    }

    pub(super) fn span(&self, metric: Metric) -> Option<Span> {
        self.used[metric as usize]
    }

    /// Adds what another subject used at the same time.
    pub(super) fn add(&mut self, other: &Self) {
        self.combine(other, u64::saturating_add, u64::saturating_add);
    }

    /// Adds another container of the same pod. Both see the traffic of all.
    pub(super) fn add_in_same_network(&mut self, other: &Self) {
        let mut widest = self.clone();
        widest.widen(other);
        self.add(other);
        for metric in [Metric::Received, Metric::Sent] {
            self.used[metric as usize] = widest.span(metric).map(|it| Span { low: it.high, ..it });
        }
    }

    /// Takes in another subject at the same time, as far as it is quieter or busier.
    pub(super) fn widen(&mut self, other: &Self) {
        self.combine(other, u64::min, u64::max);
    }

    /// Takes in a later step. No peak is lost.
    pub(super) fn extend(&mut self, later: &Self) {
        let samples = self.samples.saturating_add(later.samples);
        self.widen(later);
        self.samples = samples;
    }

    fn combine(&mut self, other: &Self, low: fn(u64, u64) -> u64, high: fn(u64, u64) -> u64) {
        self.samples = 1;
        for (own, other) in self.used.iter_mut().zip(other.used) {
            let both =
                |a: Span, b: Span| Span { low: low(a.low, b.low), high: high(a.high, b.high) };
            *own = own.iter().copied().chain(other).reduce(both);
        }
        let bounds = self.limit.iter_mut().chain(&mut self.allocated);
        for (own, other) in bounds.zip(other.limit.into_iter().chain(other.allocated)) {
            *own = high(*own, other);
        }
    }
}
