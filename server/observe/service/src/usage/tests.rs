//! The series from reports to charts, with a real file and a clock that the tests set.

use std::sync::atomic::{AtomicU64, Ordering};

use bytes::Bytes;
use console_data::{Charts, MarkedEvent, UseQuery};
use master_core::{Command, Config, LinkId, Master};
use model::{Epoch, Instant, Resources, Timestamp};
use proto::link::{self, Amounts, ContainerUse, Traffic, UseReport};
use proto::mesos::v1;
use wire::attention::{Fix, Resource};

use super::*;

/// At a full hour.
const START_MS: u64 = 1_795_356_000_000;
const STEP_MS: u64 = UsePeriod::Hour.step_ms();
const WEB: [&str; 2] = ["web.instance-1._app.1", "web.instance-2._app.1"];

struct Bench {
    usage: Usage,
    clock: Arc<AtomicU64>,
    folder: tempfile::TempDir,
}

/// A container that asks for one CPU and 512 MiB.
fn container(framework: &str, task: &str, millicpus: u64, mib: u64) -> ContainerUse {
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

/// A master whose agent `m-S0`, on link 7, has 1,000 MiB, of which a task holds 32.
fn master() -> Master {
    let resources = |text| model::v1::resources_to_v1(&Resources::parse(text).unwrap(), None);
    let info = v1::MasterInfo { id: "m".to_owned(), ..Default::default() };
    let mut master = Master::new(Config::new(info, Epoch(7)), Instant::ZERO, Timestamp::default());
    let mut agent = link::AgentDescription::default();
    (agent.info.hostname, agent.info.resources) =
        ("node".to_owned(), resources("cpus:4;mem:1000;disk:100"));
    let register = link::Register { agent: agent.clone(), nonce: "n".into(), ..Default::default() };
    let agent_id = v1::AgentId { value: "m-S0".to_owned() };
    let framework_info =
        v1::FrameworkInfo { user: "root".to_owned(), name: "f".to_owned(), ..Default::default() };
    let subscribe =
        Box::new(v1::scheduler::call::Subscribe { framework_info, ..Default::default() });
    let command =
        Command::Subscribe { stream: master_core::StreamId::new("s"), subscribe, pid: None };
    let _effects = master.apply(Instant::ZERO, Timestamp::default(), command);
    let framework_id = v1::FrameworkId { value: "m-0000".to_owned() };
    let task = v1::Task {
        task_id: v1::TaskId { value: "nginx.1".to_owned() },
        framework_id,
        agent_id: agent_id.clone(),
        state: v1::TaskState::TaskRunning.into(),
        resources: resources("cpus:0.2;mem:32"),
        ..Default::default()
    };
    let reregister = link::Reregister {
        agent_id,
        agent,
        tasks: vec![link::HeldTask { task, ..Default::default() }],
        ..Default::default()
    };
    use link::agent_frame::Body::{Register, Reregister};
    for (link, body) in [(0, Register(register)), (7, Reregister(reregister))] {
        let frame = Box::new(link::AgentFrame { epoch: 0, link: 0, body: Some(body) });
        let command = Command::AgentFrame { link: LinkId(link), frame };
        let _effects = master.apply(Instant::ZERO, Timestamp::default(), command);
    }
    master
}

impl Bench {
    fn new() -> Self {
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
    async fn step(&self, containers: Vec<ContainerUse>) {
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
async fn a_small_curve_is_dropped_after_a_silence_that_is_longer_than_the_curve() {
    let bench = Bench::new();
    let every_three_minutes = async |times: usize, tasks: &[&str]| {
        for _ in 0..times {
            bench.pass(180_000 - STEP_MS);
            bench.step(tasks.iter().map(|task| container("F", task, 50, 20)).collect()).await;
        }
    };
    let kept = |usage: &Usage| WEB.map(|task| usage.used(Key::instance("F", task)).is_some());
    every_three_minutes(4, &WEB[..1]).await;
    every_three_minutes(1, &WEB).await;
    every_three_minutes(2, &[]).await;
    assert_eq!(kept(&bench.usage), [true, true]);
    every_three_minutes(3, &[]).await;
    assert_eq!(kept(&bench.usage), [true, false]);
    let restarted = Usage::new(bench.folder.path(), 1 << 30, Arc::clone(&bench.usage.0.now_ms));
    restarted.recall().await.unwrap();
    assert_eq!(kept(&restarted), [true, false]);
    every_three_minutes(1, &[]).await;
    assert_eq!(kept(&bench.usage), [false, false]);
    assert_eq!(bench.peaks(UsePeriod::Hour).await.len(), 5);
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
        Ok(source.export(&query[source.prefix().len()..]).await.unwrap())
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
async fn ten_minutes_are_enough_for_the_advice_to_raise_but_not_to_lower() {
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
    assert_eq!(advice(0.1, 64.0).await, []);
    for _ in 0..39 {
        bench.web(100, 40).await;
    }
    assert_eq!(advice(0.1, 64.0).await, [Fix::Raise { resource: Resource::Mem, to: 96.0 }]);
    assert_eq!(advice(1.0, 512.0).await, []);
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
