//! Series of use for the tests of pages.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use console_data::{AgentsQuery, ListQuery, UseOf, UsePeriod, UseQuery};
use master_core::LinkId;
use observe::usage::Usage;
use proto::link::{Amounts, ContainerUse, UseReport};
use proto::mesos::v1;
use web::auth::policy::samples::deployer;

use crate::ForCaller as _;
use crate::cluster::tests::{console, master};

pub(crate) struct Bench {
    pub(crate) usage: Usage,
    clock: Arc<AtomicU64>,
    _folder: tempfile::TempDir,
}

/// A container that asks for one CPU and 512 MiB.
pub(crate) fn container(framework: &str, task: &str, millicpus: u64, mib: u64) -> ContainerUse {
    let asked = Amounts { millicpus: Some(1_000), mem_kib: Some(512 << 10), disk_kib: Some(0) };
    ContainerUse {
        framework_id: v1::FrameworkId { value: framework.to_owned() },
        executor_id: v1::ExecutorId { value: task.to_owned() },
        task_id: Some(v1::TaskId { value: task.to_owned() }),
        used: Amounts {
            millicpus: Some(millicpus),
            mem_kib: Some(mib << 10),
            disk_kib: Some(2_048),
        },
        allocated: asked,
        limit: asked,
        traffic: None,
    }
}

impl Bench {
    pub(crate) fn new() -> Self {
        let (clock, folder) =
            (Arc::new(AtomicU64::new(1_795_356_000_000)), tempfile::tempdir().unwrap());
        let now = Arc::clone(&clock);
        let usage =
            Usage::new(folder.path(), 1 << 30, Arc::new(move || now.load(Ordering::Relaxed)));
        Self { usage, clock, _folder: folder }
    }

    /// Records the next step, in which the agent `m-S0` reports these containers.
    pub(crate) async fn step(&self, containers: Vec<ContainerUse>) {
        self.clock.fetch_add(UsePeriod::Hour.step_ms(), Ordering::Relaxed);
        let report = Arc::new(UseReport { containers, ..UseReport::default() });
        self.usage
            .sample(Arc::new(master().snapshot()), [(LinkId(7), report)].into())
            .await
            .unwrap();
    }
}

#[tokio::test]
async fn the_cluster_console_shows_use_only_to_those_who_see_the_tasks() {
    let bench = Bench::new();
    bench.step(vec![container("m-0000", "nginx.1", 100, 30)]).await;
    let (console, _publish) = console(Some(&master()));
    let console = Arc::new(console.with_usage(Some(bench.usage.clone()), None));
    let restricted = Arc::clone(&console).for_caller(&deployer());
    let [agent, framework, executor] = ["m-S0", "m-0000", "nginx.1"].map(str::to_owned);
    for of in [
        UseOf::Cluster,
        UseOf::Agent(agent.clone()),
        UseOf::Executor { agent, framework, executor },
    ] {
        let query = UseQuery { of, period: UsePeriod::Hour };
        assert_eq!(console.charts(query.clone()).await.unwrap().unwrap().mem.now, Some(30.0));
        assert_eq!(restricted.charts(query).await.unwrap_or_default(), None);
    }
    let by_use = AgentsQuery { list: ListQuery::from_query("sort=mem_used", "") };
    let agents = console.agents(by_use.clone()).await.unwrap().rows;
    assert_eq!((agents[0].id.as_str(), agents[1].used.as_ref()), ("m-S0", None));
    assert!(restricted.agents(by_use).await.unwrap().rows.iter().all(|it| it.used.is_none()));
}
