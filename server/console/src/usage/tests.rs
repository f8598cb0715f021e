//! The series from reports to charts, with a real file and a clock that the tests set.

use std::sync::atomic::{AtomicU64, Ordering};

use bytes::Bytes;
use console_data::{Charts, MarkedEvent, UseOf, UseQuery};
use kit::backend::{ClusterBackend as _, UseBackend as _};
use master_core::LinkId;
use proto::link::{Amounts, ContainerUse, Traffic, UseReport};
use proto::mesos::v1;
use web::auth::policy::samples::deployer;
use wire::attention::{Fix, Resource};

use super::*;
use crate::ForCaller as _;
use crate::cluster::tests::{console, master};

/// At a full hour.
const START_MS: u64 = 1_795_356_000_000;
const STEP_MS: u64 = UsePeriod::Hour.step_ms();
const WEB: [&str; 2] = ["web.instance-1._app.1", "web.instance-2._app.1"];

pub(crate) struct Bench {
    pub(crate) usage: Usage,
    clock: Arc<AtomicU64>,
    folder: tempfile::TempDir,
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
        Self::with(1 << 30, Arc::new(AtomicU64::new(START_MS)), tempfile::tempdir().unwrap())
    }

    fn with(max_bytes: u64, clock: Arc<AtomicU64>, folder: tempfile::TempDir) -> Self {
        let now = Arc::clone(&clock);
        let usage =
            Usage::new(folder.path(), max_bytes, Arc::new(move || now.load(Ordering::Relaxed)));
        Self { usage, clock, folder }
    }

    fn pass(&self, ms: u64) {
        self.clock.fetch_add(ms, Ordering::Relaxed);
    }

    /// Records the next step, in which the agent `m-S0` reports these containers.
    pub(crate) async fn step(&self, containers: Vec<ContainerUse>) {
        self.pass(STEP_MS);
        let report = Arc::new(UseReport {
            containers,
            noisy_task: None,
            volumes: Vec::new(),
            traffic: Some(Traffic { received: 10, sent: 20 }),
        });
        // No agent has registered on the second link.
        let reports = [7, 99].map(|link| (LinkId(link), Arc::clone(&report))).into();
        self.usage.advance(sample::points(&master().snapshot(), &reports)).await.unwrap();
    }

    async fn web(&self, millicpus: u64, mib: u64) {
        self.step(vec![container("F", WEB[0], millicpus, mib), container("F", WEB[1], 50, 20)])
            .await;
    }

    async fn charts(&self, key: Key, period: UsePeriod) -> Charts {
        let query = UseQuery { period, ..UseQuery::default() };
        self.usage.charts(Request { query, key, events: Vec::new(), asked: None }).await
    }

    async fn peaks(&self, period: UsePeriod) -> Vec<f64> {
        self.charts(Key::app("F", "/web"), period).await.cpus.high.into_iter().flatten().collect()
    }
}

#[tokio::test]
async fn an_app_spans_its_instances_and_agents_and_the_cluster_are_sums() {
    let bench = Bench::new();
    bench.web(300, 60).await;
    let last = |curve: &[Option<f64>]| curve.last().copied().flatten();
    let app = bench.charts(Key::app("F", "/web"), UsePeriod::Hour).await;
    assert_eq!(
        [&app.mem.low, &app.mem.high, &app.mem.limit].map(|it| last(it)),
        [20.0, 60.0, 512.0].map(Some)
    );
    assert_eq!((app.cpus.now, app.disk.now, app.sent.now), (Some(0.3), Some(2.0), None));
    assert!(app.disk.limit.is_empty() && app.mem.allocated.is_empty());
    assert_eq!(bench.charts(Key::instance("F", WEB[1]), UsePeriod::Hour).await.mem.now, Some(20.0));
    for key in [Key::agent("m-S0"), Key::cluster()] {
        let sum = bench.charts(key, UsePeriod::Hour).await;
        assert_eq!([sum.cpus.now, sum.mem.now, sum.sent.now], [0.35, 80.0, 20.0].map(Some));
        assert_eq!((sum.mem.allocated_now, sum.disk.allocated_now), (Some(32.0), Some(0.0)));
        assert_eq!([last(&sum.mem.allocated), last(&sum.mem.limit)], [Some(32.0), Some(1_000.0)]);
    }
    assert_eq!(bench.usage.used(Key::app_total("F", "/web")).unwrap().mem.now, Some(80.0));
    assert_eq!(bench.charts(Key::app("another", "/web"), UsePeriod::Hour).await.latest_ms, None);
}

#[tokio::test]
async fn thinning_keeps_each_peak_and_a_gap_stays_a_gap_until_a_week_has_passed() {
    let bench = Bench::new();
    for millicpus in [100, 900, 200] {
        bench.web(millicpus, 60).await;
    }
    assert_eq!(bench.peaks(UsePeriod::Week).await, [0.9], "a step is shown before it has ended");
    for (pause_ms, millicpus) in [(600_000, 400), (2 * 3_600_000, 300)] {
        bench.pass(pause_ms);
        bench.web(millicpus, 60).await;
    }
    bench.usage.prune().await.unwrap();
    assert_eq!(bench.peaks(UsePeriod::Hour).await, [0.3]);
    let day = bench.charts(Key::app("F", "/web"), UsePeriod::Day).await;
    let first = usize::try_from((START_MS - day.start_ms) / day.step_ms).unwrap();
    assert_eq!(day.cpus.high[first - 1..first + 3], [None, Some(0.9), None, Some(0.4)]);
    bench.pass(2 * 86_400_000);
    bench.web(100, 60).await;
    bench.usage.prune().await.unwrap();
    assert_eq!(bench.peaks(UsePeriod::Week).await, [0.9, 0.3, 0.1]);
    bench.pass(8 * 86_400_000);
    bench.usage.prune().await.unwrap();
    assert_eq!(bench.usage.0.blocks.ends(0..i64::MAX).await.unwrap(), None);
}

#[tokio::test]
async fn old_figures_are_not_shown_as_present_and_the_small_curves_outlast_a_restart() {
    let bench = Bench::new();
    bench.web(500, 60).await;
    bench.pass(360_000);
    bench.web(250, 60).await;
    let (key, before) = (Key::instance("F", WEB[0]), bench.usage.clone());
    let used = before.used(key).unwrap();
    assert_eq!(
        (used.cpus.now, &used.cpus.percents[..]),
        (Some(0.25), &[Some(50), None, Some(25)][..])
    );
    let restarted = Bench::with(1 << 30, Arc::clone(&bench.clock), bench.folder);
    restarted.usage.recall().await.unwrap();
    assert_eq!(restarted.usage.used(key), Some(used));
    restarted.pass(60_000);
    let charts = restarted.charts(key, UsePeriod::Day).await;
    assert_eq!((charts.cpus.now, charts.latest_ms), (None, Some(START_MS + 390_000)));
    assert_eq!(restarted.usage.used(key).unwrap().cpus.now, None);
}

#[tokio::test]
async fn a_new_master_copies_all_tiers_and_goes_on_where_the_leader_stopped() {
    let leader = Bench::new();
    for millicpus in [700, 200] {
        leader.pass(2 * 3_600_000);
        leader.web(millicpus, 60).await;
    }
    leader.usage.prune().await.unwrap();
    let other = Bench::with(1 << 30, Arc::clone(&leader.clock), tempfile::tempdir().unwrap());
    let source = &leader.usage;
    let ask = |query: Bytes| async move {
        Ok(source.export(&query[sharing::PREFIX.len()..]).await.unwrap())
    };
    other.usage.copy(ask).await.unwrap();
    let key = Key::app_total("F", "/web");
    assert_eq!(other.usage.used(key).unwrap().cpus.now, Some(0.25));
    other.web(300, 60).await;
    assert_eq!(other.peaks(UsePeriod::Hour).await, [0.2, 0.3]);
    assert_eq!(other.peaks(UsePeriod::Week).await, [0.7, 0.3]);
}

#[tokio::test]
async fn the_series_of_ten_thousand_instances_fit_in_two_gibibytes_or_in_less_if_they_must() {
    const MAX_BYTES: u64 = 4 << 20;
    let bench =
        Bench::with(MAX_BYTES, Arc::new(AtomicU64::new(START_MS)), tempfile::tempdir().unwrap());
    // The worst case: every instance is an app of its own, and has a busy network.
    let traffic = Some(Traffic { received: 50 << 20, sent: 50 << 20 });
    let instance = |at| ContainerUse {
        traffic,
        ..container("F", &format!("a{at}.instance-1._app.1"), 900, 4_000)
    };
    let containers: Vec<_> = (0..10_000).map(instance).collect();
    bench.step(containers.clone()).await;
    let steps: u64 = UsePeriod::ALL.map(|tier| tier.steps() + 1).iter().sum();
    let bytes = steps * bench.usage.0.blocks.size().await.unwrap();
    println!("{} MiB", bytes >> 20);
    assert!(bytes < 2 << 30, "{bytes}");
    for _ in 0..2 {
        bench.step(containers.clone()).await;
    }
    bench.usage.prune().await.unwrap();
    assert!(bench.usage.0.blocks.size().await.unwrap() <= MAX_BYTES);
    let high = bench.charts(Key::cluster(), UsePeriod::Hour).await.cpus.high;
    assert_eq!((high[237], high[239]), (None, Some(9_000.0)), "the oldest step goes first");
}

#[tokio::test]
async fn advice_needs_ten_minutes_and_leaves_room_above_the_peak() {
    let bench = Bench::new();
    let advice = async |cpus, mem| {
        let asked = Some(Asked { cpus, mem, mem_limit: Some(mem) });
        let request = Request {
            query: UseQuery::default(),
            key: Key::app("F", "/web"),
            events: Vec::new(),
            asked,
        };
        let all = bench.usage.charts(request).await.advice;
        all.into_iter().map(|it| it.fix).collect::<Vec<_>>()
    };
    bench.web(300, 60).await;
    assert_eq!(advice(1.0, 512.0).await, []);
    for _ in 0..39 {
        bench.web(100, 40).await;
    }
    let (cpus, mem) = (Resource::Cpus, Resource::Mem);
    let lower = [Fix::Lower { resource: mem, to: 96.0 }, Fix::Lower { resource: cpus, to: 0.5 }];
    assert_eq!(advice(1.0, 512.0).await, lower);
    assert_eq!(advice(0.1, 64.0).await, [Fix::Raise { resource: mem, to: 96.0 }]);
    assert_eq!(advice(0.5, 128.0).await, []);
}

#[tokio::test]
async fn events_that_are_close_share_a_mark_with_those_of_their_kind() {
    let (failure, deployment) = (MarkedEvent::Failure(None), MarkedEvent::Deployment(None));
    let events = [(2, &failure), (30, &failure), (31, &deployment), (29, &failure), (61, &failure)];
    let events = events.map(|(minutes, event)| (START_MS - minutes * 60_000, event.clone())).into();
    let request = Request { query: UseQuery::default(), key: Key::cluster(), events, asked: None };
    let bench = Bench::new();
    let marks = bench.usage.charts(request).await.marks.into_iter();
    let marks: Vec<_> =
        marks.map(|it| ((START_MS - it.at_ms) / 60_000, it.count, it.event)).collect();
    assert_eq!(marks, [(31, 1, deployment), (29, 2, failure.clone()), (2, 1, failure)]);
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
    let by_use = console_data::ListQuery::from_query("sort=mem_used", "");
    let agents = console.agents(by_use.clone()).await.unwrap().rows;
    assert_eq!((agents[0].id.as_str(), agents[1].used.as_ref()), ("m-S0", None));
    assert!(restricted.agents(by_use).await.unwrap().rows.iter().all(|it| it.used.is_none()));
}

#[tokio::test]
async fn the_containers_of_a_pod_add_up_to_their_instance_but_share_its_traffic() {
    let bench = Bench::new();
    let part = |task, millicpus| ContainerUse {
        traffic: Some(Traffic { received: 7, sent: 0 }),
        ..container("F", task, millicpus, 1)
    };
    bench
        .step(vec![
            part("web.instance-1.a.1", 100),
            part("web.instance-1.b.1", 200),
            part("web.instance-2.a.1", 50),
        ])
        .await;
    for (key, cpus, received) in [
        (Key::instance("F", "web.instance-1.b.1"), 0.2, 7.0),
        (Key::instance("F", "web.instance-1"), 0.3, 7.0),
        (Key::app("F", "/web"), 0.3, 7.0),
        (Key::app_total("F", "/web"), 0.35, 14.0),
    ] {
        let charts = bench.charts(key, UsePeriod::Hour).await;
        assert_eq!((charts.cpus.now, charts.received.now), (Some(cpus), Some(received)));
    }
}
