//! The CPU and memory that a custom executor and its tasks ask for, and the limits that follow from it.
//!
//! The sums are kept up to date, so a task costs the same however many others its executor has.

use std::collections::BTreeMap;

use model::Scalar;
use proto::mesos::v1::{Resource, value};

use crate::container::Limits;

/// Source: apache/mesos: src/slave/containerizer/mesos/isolators/cgroups/constants.hpp.
const MIN_MEMORY: u64 = 32 << 20;
const MIN_CPU_SHARES: u64 = 2;
const MIN_CPU_QUOTA: u64 = 1_000;

/// A sum of requests and limits.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct Demand {
    cpus: Amount,
    mem: Amount,
}

/// One resource, in thousandths of its unit.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
struct Amount {
    requested: i128,
    /// The sum of the finite limits, and of the requests that come without a limit.
    allowed: i128,
    /// How many tasks have a limit, and how many of those limits are infinite.
    limits: i128,
    infinite: i128,
}

impl Demand {
    pub(crate) fn of(resources: &[Resource], limits: &BTreeMap<String, value::Scalar>) -> Self {
        let amount = |name: &str| {
            let thousandths = |it: &value::Scalar| {
                Some(i128::from(Scalar::from_f64(it.value).ok()?.thousandths()))
            };
            let named = resources.iter().filter(|resource| resource.name == name);
            let requested = named.filter_map(|it| thousandths(it.scalar.as_ref()?)).sum();
            let limit = limits.get(name).map(thousandths);
            Amount {
                requested,
                allowed: limit.flatten().unwrap_or(requested),
                limits: limit.is_some().into(),
                infinite: (limit == Some(None)).into(),
            }
        };
        Self { cpus: amount("cpus"), mem: amount("mem") }
    }

    pub(crate) fn add(&mut self, more: Self) {
        (self.cpus, self.mem) = (self.cpus.plus(1, more.cpus), self.mem.plus(1, more.mem));
    }

    pub(crate) fn remove(&mut self, part: Self) {
        (self.cpus, self.mem) = (self.cpus.plus(-1, part.cpus), self.mem.plus(-1, part.mem));
    }

    /// The limits of the container. CPU time is capped if `limits_cpu` is set, or if a task has a limit on it.
    pub(crate) fn limits(self, limits_cpu: bool) -> Limits {
        let Self { cpus, mem } = self;
        let whole = |amount: i128| u64::try_from(amount).unwrap_or(u64::MAX);
        let bytes = |amount: i128| whole(amount * 1_048_576 / 1_000).max(MIN_MEMORY);
        let is_capped = (limits_cpu || cpus.limits > 0) && cpus.infinite == 0;
        let memory_bytes = (mem.infinite == 0).then(|| bytes(mem.allowed));
        Limits {
            cpu_shares: whole(cpus.requested * 1_024 / 1_000).max(MIN_CPU_SHARES),
            cpu_quota: is_capped.then(|| whole(cpus.allowed * 100).max(MIN_CPU_QUOTA)),
            memory_bytes,
            memory_reservation_bytes: Some(bytes(mem.requested))
                .filter(|it| Some(*it) != memory_bytes),
        }
    }
}

impl Amount {
    fn plus(self, times: i128, other: Self) -> Self {
        Self {
            requested: self.requested + times * other.requested,
            allowed: self.allowed + times * other.allowed,
            limits: self.limits + times * other.limits,
            infinite: self.infinite + times * other.infinite,
        }
    }
}

impl Limits {
    /// Whether tasks that are due `wanted` get at least that under these limits.
    pub(crate) fn suffice_for(self, wanted: Self) -> bool {
        let amounts = |it: Self| {
            let soft = it.memory_reservation_bytes.or(it.memory_bytes);
            [Some(it.cpu_shares), it.cpu_quota, it.memory_bytes, soft]
                .map(|it| it.unwrap_or(u64::MAX))
        };
        amounts(self).into_iter().zip(amounts(wanted)).all(|(has, needs)| has >= needs)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fixtures::scalar_resource;

    fn demand(cpus: f64, mem: f64, limit: Option<f64>) -> Demand {
        let limits = limit
            .into_iter()
            .flat_map(|value| ["cpus", "mem"].map(|it| (it.to_owned(), value::Scalar { value })));
        Demand::of(&[scalar_resource("cpus", cpus), scalar_resource("mem", mem)], &limits.collect())
    }

    #[test]
    fn limits_add_up_and_an_infinite_one_lifts_them_while_its_task_lives() {
        let mut sum = demand(0.5, 64.0, None);
        assert_eq!((sum.limits(false).cpu_quota, sum.limits(true).cpu_quota), (None, Some(50_000)));
        sum.add(demand(1.0, 16.0, Some(20.0)));
        let limited = Limits {
            cpu_shares: 1_536,
            cpu_quota: Some(2_050_000),
            memory_bytes: Some(84 << 20),
            memory_reservation_bytes: Some(80 << 20),
        };
        assert_eq!(sum.limits(false), limited);
        let unlimited = demand(1.0, 16.0, Some(f64::INFINITY));
        sum.add(unlimited);
        assert_eq!((sum.limits(true).cpu_quota, sum.limits(true).memory_bytes), (None, None));
        assert!(sum.limits(true).suffice_for(limited) && !limited.suffice_for(sum.limits(true)));
        sum.remove(unlimited);
        assert_eq!(sum.limits(false), limited);
    }
}
