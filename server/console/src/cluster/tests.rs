//! Tests the cluster console against a real master core, which the tests drive with commands.

use std::time::Duration;

use bytes::Bytes;
use console_data::{AgentMatch, AgentState, FindQuery, FindResults};
use master_core::{Command, Config, LinkId, Master, StreamId};
use model::{Epoch, Instant, Resources, Timestamp};
use proto::link::{self, AgentDescription, AgentFrame, agent_frame};
use proto::mesos::v1 as pb;
use proto::mesos::v1::scheduler::call;

use super::*;

const SECOND: u64 = 1_000_000_000;
const WALL: i64 = 1_795_356_131_000;

pub(crate) fn apply(master: &mut Master, command: Command) {
    let _effects = master.apply(Instant::from_nanos(SECOND), Timestamp::from_millis(WALL), command);
}

pub(crate) fn description(host: &str, port: i32) -> AgentDescription {
    let total = Resources::parse("cpus:4;mem:1000;disk:100;ports:[31000-31009]").unwrap();
    AgentDescription {
        release: Some(model::release::VERSION.to_owned()),
        info: pb::AgentInfo {
            hostname: host.to_owned(),
            resources: model::v1::resources_to_v1(&total, None),
            attributes: vec![pb::Attribute {
                name: "rack".to_owned(),
                r#type: pb::value::Type::Text.into(),
                text: Some(pb::value::Text { value: "a".to_owned() }),
                ..pb::Attribute::default()
            }],
            ..pb::AgentInfo::default()
        },
        address: pb::Address { hostname: None, ip: Some("10.0.0.21".to_owned()), port },
        version: "1.11.0".to_owned(),
        ..AgentDescription::default()
    }
}

pub(crate) fn frame(master: &mut Master, link: u64, body: agent_frame::Body) {
    let frame = Box::new(AgentFrame { epoch: 0, link: 0, body: Some(body) });
    apply(master, Command::AgentFrame { link: LinkId(link), frame });
}

pub(crate) fn status(state: pb::TaskState, seconds: f64) -> pb::TaskStatus {
    pb::TaskStatus {
        task_id: pb::TaskId { value: "nginx.1".to_owned() },
        state: state.into(),
        timestamp: Some(seconds),
        healthy: Some(true),
        ..pb::TaskStatus::default()
    }
}

/// A master with two agents and one framework, which runs nginx on the first agent.
pub(crate) fn master() -> Master {
    master_of(Epoch(7))
}

/// Builds the same test cluster as `master`, with the given leader epoch.
pub(crate) fn master_of(epoch: Epoch) -> Master {
    let info = pb::MasterInfo {
        id: "m".to_owned(),
        port: 5050,
        hostname: Some("master1".to_owned()),
        ..pb::MasterInfo::default()
    };
    let mut master =
        Master::new(Config::new(info, epoch), Instant::ZERO, Timestamp::from_millis(WALL));
    for index in 0..2_i32 {
        let agent = description(&format!("node{index}"), 5051 + index);
        let nonce = Bytes::from(format!("nonce-{index}"));
        let link = u64::try_from(index).unwrap();
        frame(
            &mut master,
            link,
            agent_frame::Body::Register(link::Register { agent, nonce, ..Default::default() }),
        );
    }
    let framework_info = pb::FrameworkInfo {
        user: "root".to_owned(),
        name: "marathon".to_owned(),
        hostname: Some("master1".to_owned()),
        webui_url: Some("http://master1:8080".to_owned()),
        failover_timeout: Some(60.0),
        ..pb::FrameworkInfo::default()
    };
    let subscribe =
        call::Subscribe { framework_info: framework_info.clone(), ..call::Subscribe::default() };
    apply(
        &mut master,
        Command::Subscribe {
            stream: StreamId::new("s"),
            subscribe: Box::new(subscribe),
            pid: None,
        },
    );
    let resources = Resources::parse("cpus:0.2;mem:32").unwrap();
    let task = pb::Task {
        name: "nginx".to_owned(),
        task_id: pb::TaskId { value: "nginx.1".to_owned() },
        framework_id: pb::FrameworkId { value: "m-0000".to_owned() },
        agent_id: pb::AgentId { value: "m-S0".to_owned() },
        state: pb::TaskState::TaskRunning.into(),
        resources: model::v1::resources_to_v1(&resources, None),
        statuses: vec![
            status(pb::TaskState::TaskStarting, 1_795_356_000.5),
            status(pb::TaskState::TaskRunning, 1_795_356_001.0),
        ],
        ..pb::Task::default()
    };
    let reregistration = link::Reregister {
        agent_id: pb::AgentId { value: "m-S0".to_owned() },
        agent: description("node0", 5051),
        tasks: vec![link::HeldTask { task, ..link::HeldTask::default() }],
        frameworks: vec![pb::FrameworkInfo {
            id: Some(pb::FrameworkId { value: "m-0000".to_owned() }),
            ..framework_info
        }],
        executors: Vec::new(),
        ..Default::default()
    };
    frame(&mut master, 7, agent_frame::Body::Reregister(reregistration));
    master
}

pub(crate) fn console(
    master: Option<&Master>,
) -> (ClusterConsole, watch::Sender<Option<Arc<Snapshot>>>) {
    let (publish, published) = watch::channel(master.map(|master| Arc::new(master.snapshot())));
    let facts = ProcessFacts { server: "127.0.0.1:5050".to_owned(), ..ProcessFacts::default() };
    (ClusterConsole::new(published, facts), publish)
}

#[tokio::test]
async fn the_home_page_summarizes_the_cluster() {
    let (console, _publish) = console(Some(&master()));
    let home = console.home(HomeQuery::default()).await.unwrap();
    let facts = &home.overview;
    assert_eq!((facts.master_id.as_str(), facts.leader.as_deref()), ("m", Some("master1:5050")));
    assert_eq!((facts.agents.activated, facts.tasks.running), (2, 1));
    assert_eq!((facts.resources.total.cpus, facts.resources.allocated.cpus), (8.0, 0.2));
    assert_eq!((home.active.total, home.completed.total), (1, 0));
    let task = &home.active.rows[0];
    assert_eq!(
        (task.id.as_str(), task.host.as_deref(), task.state.as_str()),
        ("nginx.1", Some("node0"), "TASK_RUNNING")
    );
    assert_eq!((task.executor_id.as_str(), task.healthy), ("nginx.1", Some(true)));
    assert_eq!((task.started_ms, task.stopped_ms), (Some(1_795_356_000_500), None));
}

#[tokio::test]
async fn a_machine_that_has_joined_is_shown_found_and_reported_by_its_name() {
    let (mut master, mut agent) = (master(), description("10.0.0.3", 5053));
    let attributes = model::Attributes::parse("ekiden.machine:kitchen").unwrap();
    agent.info.attributes = model::v1::attributes_to_v1(&attributes);
    let register = link::Register { agent, nonce: Bytes::from("third"), ..Default::default() };
    frame(&mut master, 9, agent_frame::Body::Register(register));
    let (console, _publish) = console(Some(&master));
    let row = console.agent(AgentQuery { id: "m-S2".to_owned() }).await.unwrap().agent;
    assert_eq!((row.name(), row.host.as_str()), ("kitchen", "10.0.0.3"));
    let found = console.find(FindQuery::new("kitchen"));
    assert_eq!(found.await.unwrap().agents[0].host, "kitchen (10.0.0.3)");

    let report = link::UseReport { noisy_task: Some("t".to_owned()), ..Default::default() };
    let reports = [(LinkId(9), Arc::new(report))].into();
    let concerns = observe_core::attention::agents::concerns(&master.snapshot(), &reports);
    let subject = wording::attention::subject(wording::Lang::En, &concerns[0].subject);
    assert_eq!(subject, "Agent kitchen (10.0.0.3)");
}

#[tokio::test]
async fn an_agents_page_has_its_own_tasks_only() {
    let (console, _publish) = console(Some(&master()));
    let first = console.agent(AgentQuery { id: "m-S0".to_owned() }).await.unwrap();
    assert_eq!((first.tasks.len(), first.ports.as_str()), (1, "31000-31009"));
    assert_eq!(
        (first.agent.state, first.agent.attributes.as_slice()),
        (AgentState::Active, ["rack:a".to_owned()].as_slice())
    );
    assert_eq!(first.frameworks[0].name, "marathon");
    let second = console.agent(AgentQuery { id: "m-S1".to_owned() }).await.unwrap();
    assert_eq!((second.tasks.len(), second.frameworks.len()), (0, 0));
    let unknown = console.agent(AgentQuery { id: "m-S9".to_owned() }).await;
    assert_eq!(unknown, Err(ConsoleError::NotFound { what: "agent `m-S9`".to_owned() }));
}

#[tokio::test]
async fn an_agents_page_has_ended_tasks_before_their_ends_are_acknowledged() {
    let mut core = master();
    let ended = status(pb::TaskState::TaskFailed, 1_795_356_090.0);
    let update = link::UpdateStatus {
        framework_id: pb::FrameworkId { value: "m-0000".to_owned() },
        latest_state: ended.state,
        status: pb::TaskStatus { uuid: Some(Bytes::from_static(&[0x40; 16])), ..ended },
    };
    let (epoch, link) = (core.snapshot().config.epoch.0, 7);
    let body = Some(agent_frame::Body::UpdateStatus(update));
    let frame = Box::new(AgentFrame { epoch, link, body });
    apply(&mut core, Command::AgentFrame { link: LinkId(link), frame });
    let (console, _publish) = console(Some(&core));
    let agent = console.agent(AgentQuery { id: "m-S0".to_owned() }).await.unwrap();
    let ended: Vec<_> = agent.completed.iter().map(|task| task.state.as_str()).collect();
    assert_eq!((agent.tasks.len(), ended, agent.counts.failed), (0, vec!["TASK_FAILED"], 1));
}

#[tokio::test]
async fn frameworks_are_active_while_connected() {
    let mut core = master();
    let (console, publish) = console(Some(&core));
    let connected = console.frameworks(FrameworksQuery::default()).await.unwrap();
    assert_eq!((connected.active.total, connected.inactive.total), (1, 0));
    assert_eq!(connected.active.rows[0].webui_url.as_deref(), Some("http://master1:8080"));
    assert!((connected.active.rows[0].max_share - 0.025).abs() < 1e-9);
    apply(&mut core, Command::StreamClosed { stream: StreamId::new("s") });
    publish.send_replace(Some(Arc::new(core.snapshot())));
    let lost = console.frameworks(FrameworksQuery::default()).await.unwrap();
    assert_eq!((lost.active.total, lost.inactive.total), (0, 1));
}

#[test]
fn completed_tasks_are_sorted_by_end_time_by_default() {
    let ended = |id: &str, started_ms, stopped_ms| TaskRow {
        id: id.to_owned(),
        started_ms,
        stopped_ms: Some(stopped_ms),
        ..TaskRow::default()
    };
    let rows =
        vec![ended("long", Some(1), 9), ended("never ran", None, 5), ended("old", Some(3), 4)];
    let page = page_of(rows.clone(), &ordered(TaskScope::Completed, ListQuery::default()));
    let ids = |page: &Page<TaskRow>| page.rows.iter().map(|row| row.id.clone()).collect::<Vec<_>>();
    assert_eq!(ids(&page), ["long", "never ran", "old"]);
    // An explicit sort order in the query takes precedence.
    let by_id = ListQuery { sort: "id".to_owned(), ..ListQuery::default() };
    assert_eq!(
        ids(&page_of(rows, &ordered(TaskScope::Completed, by_id))),
        ["old", "never ran", "long"]
    );
}

#[tokio::test]
async fn agents_and_apps_are_found_by_a_part_of_their_names() {
    let (console, _publish) = console(Some(&master()));
    let found = console.find(FindQuery::new("ODE1")).await.unwrap();
    assert_eq!(found.agents, [AgentMatch { id: "m-S1".to_owned(), host: "node1".to_owned() }]);
    assert_eq!(console.find(FindQuery::new("")).await.unwrap(), FindResults::default());
}

#[tokio::test]
async fn without_a_leader_there_is_nothing_to_show() {
    let (console, _publish) = console(None);
    assert!(matches!(console.overview(OverviewQuery).await, Err(ConsoleError::Unavailable { .. })));
}

#[tokio::test]
async fn sandbox_requests_go_only_to_registered_agents() {
    let (console, _publish) = console(Some(&master()));
    let [agent, framework, executor] = ["m-S0", "m-0000", "nginx.1"].map(str::to_owned);
    let found = console.sandbox(SandboxPathQuery { agent, framework, executor }).await.unwrap();
    assert_eq!(found.path, "/frameworks/m-0000/executors/nginx.1/runs/latest");
    let stranger =
        console.browse(BrowseQuery { agent: "evil:80".to_owned(), path: "/".to_owned() }).await;
    assert!(matches!(stranger, Err(ConsoleError::NotFound { .. })), "{stranger:?}");
}

#[tokio::test]
async fn changes_are_marked_by_topic() {
    let mut core = master();
    let (console, publish) = console(Some(&core));
    let (feed, mut changes) = ChangeFeed::new();
    let marking = tokio::spawn(mark_changes(console.published.clone(), feed));
    tokio::task::yield_now().await;
    apply(&mut core, Command::StreamClosed { stream: StreamId::new("s") });
    publish.send_replace(Some(Arc::new(core.snapshot())));
    tokio::time::timeout(Duration::from_secs(5), changes.changed()).await.unwrap().unwrap();
    drop(publish);
    drop(console);
    tokio::time::timeout(Duration::from_secs(5), marking).await.unwrap().unwrap();
}

#[tokio::test]
async fn a_silent_machine_is_shown_as_disconnected_and_then_needs_attention() {
    use crate::Diagnose as _;
    let mut core = master();
    let mut after = |rounds| {
        let (before, silent) = (core.snapshot(), vec!["m-S0".parse().unwrap()]);
        let sounding = master_core::silence::Sounding {
            unacknowledged: vec![LinkId(7)],
            silent,
            answered: Vec::new(),
        };
        for _ in 0..rounds {
            apply(
                &mut core,
                Command::Sounded { request: model::RequestId(0), sounding: sounding.clone() },
            );
        }
        (differences(Some(&before), Some(&core.snapshot())), console(Some(&core)).0)
    };
    assert_eq!(after(4).0, []);
    let (topics, suspect) = after(1);
    assert!(topics.contains(&Topic::Agent));
    assert_eq!(
        suspect.agent(AgentQuery { id: "m-S0".to_owned() }).await.unwrap().agent.state,
        AgentState::Disconnected
    );
    assert_eq!(suspect.own_concerns().await.unwrap(), []);
    let concerns = serde_json::json!(after(11).1.own_concerns().await.unwrap());
    assert_eq!(
        (&concerns[0]["cause"]["kind"], &concerns[0]["cause"]["tasks"]),
        (&"agent_lost".into(), &1.into())
    );
}

#[test]
fn unchanged_topics_are_not_marked() {
    let core = master();
    let same = core.snapshot();
    assert_eq!(differences(Some(&core.snapshot()), Some(&same)), []);
    assert_eq!(differences(None, Some(&same)).len(), 4);
}
