//! Measures one allocation of a whole cluster, and prints the table for `server/docs/figures.md`.
#![expect(
    clippy::disallowed_methods,
    clippy::print_stdout,
    reason = "a benchmark reads the clock and prints its results"
)]

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet, BinaryHeap};
use std::error::Error;
use std::hint::black_box;
use std::time::{Duration, Instant};

use allocator::{Abilities, Allocator, Amounts, Quota, Settings, Share};
use model::{AgentId, FrameworkId, Resources, Role, Scalar};

const ROUNDS: usize = 11;

type Outcome<T> = Result<T, Box<dyn Error>>;

struct Cluster {
    allocator: Allocator,
    agents: Vec<AgentId>,
    shares: Vec<Share>,
}

impl Cluster {
    fn new(agents: usize, total: &str, roles: Vec<Role>) -> Outcome<Self> {
        let mut allocator = Allocator::new(Settings::default());
        let agents: Vec<_> = (0..agents).map(|n| AgentId::generate(format_args!("S{n}"))).collect();
        for agent in &agents {
            allocator.add_agent(agent.clone(), Resources::parse(total)?);
        }
        let share =
            |(n, role)| Share { framework: FrameworkId::generate(format_args!("F{n}")), role };
        let shares: Vec<_> = roles.into_iter().enumerate().map(share).collect();
        for Share { framework, role } in &shares {
            allocator.set_framework(
                framework.clone(),
                [role.clone()],
                &BTreeSet::new(),
                Abilities::default(),
            );
            allocator.set_framework_active(framework, true);
        }
        Ok(Self { allocator, agents, shares })
    }

    /// Every agent runs a task, and has room for more.
    fn busy(agents: usize, frameworks: usize) -> Outcome<Self> {
        let mut cluster = Self::new(
            agents,
            "cpus:24;mem:4096;disk:4096;ports:[31000-32000]",
            vec![Role::any(); frameworks],
        )?;
        for (agent, share) in cluster.agents.iter().zip(cluster.shares.iter().cycle()) {
            cluster.allocator.adopt(
                share,
                agent,
                &Resources::parse("cpus:16;mem:1024;disk:1024;ports:[31100-31200]")?,
            )?;
        }
        Ok(cluster)
    }

    /// Five roles in six have a fifth of an agent as guarantee and limit, and the sixth has five agents.
    fn with_quota(count: usize) -> Outcome<Self> {
        let roles = (0..count).map(|n| Role::from(format!("role{n}"))).collect();
        let mut cluster = Self::new(count, "cpus:5;mem:5120;disk:5120", roles)?;
        let mut quotas = BTreeMap::new();
        for (share, size) in cluster.shares.iter().zip([1, 1, 1, 1, 1, 25].into_iter().cycle()) {
            let amounts = Amounts::from(
                [("cpus", 1), ("mem", 1_024), ("disk", 1_024)]
                    .map(|(name, unit)| (name.to_owned(), Scalar::from_units(unit * size))),
            );
            quotas.insert(share.role.clone(), Quota::new(amounts.clone(), amounts)?);
        }
        cluster.allocator.set_quotas(&quotas);
        Ok(cluster)
    }

    /// The floor: as many grants, each to the framework with the fewest, without looking at resources.
    fn deal(&self, grants: usize) -> Duration {
        let mut turns: BinaryHeap<_> = (0..self.shares.len()).map(|n| Reverse((0, n))).collect();
        let start = Instant::now();
        let dealt = self.agents.iter().cycle().take(grants).filter_map(|agent| {
            let Reverse((count, n)) = turns.pop()?;
            turns.push(Reverse((count + 1, n)));
            Some((self.shares[n].clone(), agent.clone()))
        });
        let _kept = black_box(dealt.collect::<Vec<_>>());
        start.elapsed()
    }
}

fn measure(name: &str, goal_ms: u32, build: impl Fn() -> Outcome<Cluster>) -> Outcome<()> {
    let (mut cycles, mut floors, mut offers) = (Vec::new(), Vec::new(), 0);
    for _ in 0..ROUNDS {
        let mut cluster = build()?;
        let start = Instant::now();
        let grants = cluster.allocator.allocate(model::Instant::ZERO);
        cycles.push(start.elapsed());
        offers = grants.len();
        floors.push(cluster.deal(offers));
        if cluster
            .agents
            .iter()
            .any(|it| cluster.allocator.ledger(it).is_none_or(|it| !it.free().is_empty()))
        {
            return Err(format!("{name}: the cycle has left resources free").into());
        }
    }
    cycles.sort();
    floors.sort();
    let [median, worst, floor] = [cycles[ROUNDS / 2], cycles[ROUNDS - 1], floors[ROUNDS / 2]]
        .map(|it| it.as_secs_f64() * 1_000.0);
    println!(
        "| {name} | {offers} | {median:.1} ms | {worst:.1} ms | {goal_ms} ms | {floor:.1} ms |"
    );
    Ok(())
}

fn main() -> Outcome<()> {
    println!("| cluster | offers | median | slowest | goal | floor |\n|---|---|---|---|---|---|");
    measure("10,000 agents, 1,000 frameworks", 20, || Cluster::busy(10_000, 1_000))?;
    measure("20,000 agents, 2,000 frameworks", 50, || Cluster::busy(20_000, 2_000))?;
    measure("3,000 agents, 3,000 roles with quota", 150, || Cluster::with_quota(3_000))
}
