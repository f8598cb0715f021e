//! The map and the forecasts. Each console runs on a real core, and asks the other over loopback.

use axum::Extension;
use axum::body::Body;
use axum::http::Request;
use console_data::{AgentMap, AppFit, Block, Emphasis, Fit, Holder, Unforeseen, WhatIf};
use http_body_util::BodyExt as _;
use master_core::Master;
use model::protocol::OwnLabel;
use model::v1::{attributes_from_v1, attributes_to_v1, resources_to_v1};
use model::{Attributes, Epoch};
use observe::attention::Peer;
use proto::link::{self, AgentDescription, agent_frame};
use proto::mesos::v1 as pb;
use serde_json::{Value, json};
use tokio::net::TcpListener;
use tower::ServiceExt as _;
use web::auth::policy::samples::{deployer, user};
use web::auth::{self, Login};
use wire::attention::{Leader, Shortage};

use super::*;
use crate::cluster::tests::{apply, console, description, frame};
use crate::cluster_router;

/// Both consoles of one cluster.
pub(super) struct Consoles {
    pub(super) apps: Router,
    pub(super) cluster: Router,
    /// What keeps them serving.
    _parts: Box<dyn Send>,
}

pub(super) fn app(id: &str, instances: u32, mem: u32) -> Value {
    json!({"id": id, "cmd": "true", "cpus": 0.1, "mem": mem, "instances": instances, "portDefinitions": []})
}

fn unique(id: &str, instances: u32, mem: u32) -> Value {
    let mut app = app(id, instances, mem);
    app["constraints"] = json!([["hostname", "UNIQUE"]]);
    app
}

/// Agent `number` has 1,000 MiB, and ten of them stand in a rack.
fn agent(number: usize) -> AgentDescription {
    let mut agent = description(&format!("node-{number}"), 5051 + i32::try_from(number).unwrap());
    agent.info.attributes =
        attributes_to_v1(&Attributes::parse(&format!("rack:r{}", number / 10)).unwrap());
    agent
}

/// A core that has placed `apps`, one after the other, on so many agents.
pub(super) fn marathon(agents: usize, apps: &[Value]) -> Arc<Core> {
    let core = Core::new();
    let offer = |number: usize| Offer {
        id: OfferId::generate(format_args!("O{number}")),
        agent: AgentId::generate(format_args!("S{number}")),
        host: format!("node-{number}").into(),
        resources: Resources::parse("cpus:4;mem:1000").unwrap(),
        attributes: Arc::new(attributes_from_v1(&agent(number).info.attributes)),
        role: Role::any(),
        unavailability: None,
    };
    for app in apps {
        core.create(
            app.to_string().as_bytes(),
            serde_json::from_value(app["instances"].clone()).unwrap(),
        );
        core.apply(Command::Offers((0..agents).map(offer).collect()));
    }
    for instances in core.snapshot().unwrap().instances.values() {
        for task in instances.values().filter_map(|it| it.run.as_ref()) {
            core.report_running(task.agent.as_str(), task.lead(), None);
        }
    }
    core
}

/// A master whose agents report what `core` has placed. The first also runs a task of Spark with 100 MiB.
pub(super) fn mesos(agents: usize, core: &Core) -> Master {
    let config = master_core::Config::new(
        pb::MasterInfo { id: "m".to_owned(), ..Default::default() },
        Epoch(1),
    );
    let mut master = Master::new(config, Instant::ZERO, Timestamp::from_millis(0));
    let framework = |id: &str, name: &str| -> pb::FrameworkInfo {
        let label =
            json!({"key": OwnLabel::MovesTasks.key(), "value": (name == "marathon").to_string()});
        let info = json!({"id": {"value": id}, "name": name, "user": "root", "labels": {"labels": [label]}});
        serde_json::from_value(info).unwrap()
    };
    let state = core.snapshot().unwrap();
    for number in 0..agents {
        let agent_id = pb::AgentId { value: format!("S{number}") };
        let held = |framework: &str, task: &str, mem| {
            let task = pb::Task {
                task_id: pb::TaskId { value: task.to_owned() },
                framework_id: pb::FrameworkId { value: framework.to_owned() },
                agent_id: agent_id.clone(),
                state: pb::TaskState::TaskRunning.into(),
                resources: resources_to_v1(&Resources::new().with_scalar("mem", mem), None),
                ..pb::Task::default()
            };
            link::HeldTask { task, ..link::HeldTask::default() }
        };
        let instances = state.instances.values().flat_map(|it| it.values());
        let ours = instances.filter_map(|it| {
            let task = it.run.as_ref().filter(|task| task.agent.as_str() == agent_id.value)?;
            Some(held("F-0000", task.lead().as_str(), state.definition_of(it)?.spec.mem()))
        });
        let spark = (number == 0).then(|| held("F-0001", "0", model::Scalar::from_units(100)));
        let tasks = ours.chain(spark).collect();
        let frameworks = vec![framework("F-0000", "marathon"), framework("F-0001", "spark")];
        let body = link::Reregister {
            agent_id,
            agent: agent(number),
            tasks,
            frameworks,
            executors: Vec::new(),
            ..Default::default()
        };
        frame(&mut master, number as u64, agent_frame::Body::Reregister(body));
    }
    master
}

impl Consoles {
    pub(super) async fn of(agents: usize, apps: &[Value]) -> Self {
        Self::with_servers(agents, apps, |router| router).await
    }

    /// `served` makes of each console's router what answers the other leader.
    pub(super) async fn with_servers(
        agents: usize,
        apps: &[Value],
        served: fn(Router) -> Router,
    ) -> Self {
        let core = marathon(agents, apps);
        Self::serving(&core, &mesos(agents, &core), served).await
    }

    pub(super) async fn serving(
        core: &Arc<Core>,
        master: &Master,
        served: fn(Router) -> Router,
    ) -> Self {
        let listen = async |leader| {
            let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
            let address = listener.local_addr().unwrap().to_string();
            (listener, Peer::new(leader, Arc::new(move || Some(address.clone())), Login::None))
        };
        let (mesos_port, to_mesos) = listen(Leader::Mesos).await;
        let (marathon_port, to_marathon) = listen(Leader::Marathon).await;
        let (backend, publish) = console(Some(master));
        let cluster = cluster_router(
            Arc::new(backend.with_marathon(to_marathon)),
            ChangeFeed::new().1,
            config(),
        );
        let apps = apps_router(
            Arc::new(AppsConsole::new(core.observer().with_mesos(to_mesos))),
            ChangeFeed::new().1,
            config(),
        );
        let servers =
            [(mesos_port, served(cluster.clone())), (marathon_port, served(apps.clone()))].map(
                |(port, router)| host::tasks::owned(async { axum::serve(port, router).await }),
            );
        Self { apps, cluster, _parts: Box::new((servers, publish)) }
    }

    pub(super) fn seen_by(self, caller: &auth::Caller) -> Self {
        let [apps, cluster] =
            [self.apps, self.cluster].map(|it| it.layer(Extension(caller.clone())));
        Self { apps, cluster, ..self }
    }

    pub(super) async fn fit(&self, query: &str, body: &Value) -> Fit {
        let request =
            Request::post(format!("/ui/api/v1/fit?{query}")).header("host", "127.0.0.1:8080");
        let response =
            self.apps.clone().oneshot(request.body(Body::from(body.to_string())).unwrap());
        let body = response.await.unwrap().into_body().collect().await.unwrap().to_bytes();
        json(&String::from_utf8_lossy(&body))
    }

    async fn read<T: serde::de::DeserializeOwned>(&self, path: &str) -> T {
        json(&get(self.cluster.clone(), &format!("/ui/api/v1/{path}"), &[]).await.body)
    }
}

/// `/nginx` runs on each of three agents, and `/shop/web` and `/shop/db` on the first.
fn small() -> [Value; 3] {
    [unique("/nginx", 3, 100), app("/shop/web", 1, 200), app("/shop/db", 1, 500)]
}

fn names(blocks: &[Block]) -> Vec<(String, Emphasis)> {
    let name = |block: &Block| match &block.holder {
        Holder::App { id } => id.clone(),
        Holder::Framework { name, .. } => name.clone(),
        Holder::Several { count, .. } => count.to_string(),
        Holder::Hidden => "?".to_owned(),
    };
    blocks.iter().map(|block| (name(block), block.emphasis)).collect()
}

#[tokio::test]
async fn a_drain_says_before_the_click_what_has_no_other_place() {
    let consoles = Consoles::of(3, &small()).await;
    let page = get(consoles.cluster.clone(), "/ui/agents/S0?modal=drain", &[]).await;
    assert_has(
        &page,
        &[
            "2 of 3 instances find a new place. 1 does not.",
            "Killed after 10 min for lack of a place: /nginx.",
            "Every available agent already runs one (hostname:UNIQUE).",
            "2 of 3 left",
            "1 task of other frameworks is killed at once.",
            "/ui/apps/nginx?modal=edit",
        ],
    );
    assert!(!page.body.contains("with a gap"), "replacements start first");
    let lost = get(consoles.cluster.clone(), "/ui/agents/map?without=S0", &[]).await;
    assert_has(
        &lost,
        &[
            "What if node-0 goes away?",
            "/shop/db, /shop/web would be down until replaced.",
            "/ui/agents/S0?modal=drain",
        ],
    );
}

#[tokio::test]
async fn the_lanes_are_to_scale_and_show_where_the_instances_would_go() {
    use Emphasis::{Arrives, Leaves, Plain, Stranded};
    let consoles = Consoles::of(3, &small()).await;
    let map: AgentMap = consoles.read("map?without=S0").await;
    assert_eq!((map.tiles.len(), map.span, map.allocated), (0, 1_000.0, 1_100.0));
    let lanes: Vec<_> = map.sections[0].lanes.iter().map(|lane| names(&lane.blocks)).collect();
    let expected = [
        &[("/nginx", Stranded), ("/shop/db", Leaves), ("/shop/web", Leaves), ("spark", Leaves)][..],
        &[("/nginx", Plain), ("/shop/db", Arrives)],
        &[("/nginx", Plain), ("/shop/web", Arrives)],
    ];
    assert_eq!(
        lanes,
        expected.map(|lane| Vec::from_iter(lane.iter().map(|it| (it.0.to_owned(), it.1))))
    );
    assert_has(
        &get(consoles.cluster.clone(), "/ui/agents/map", &[]).await,
        &["--w:50%;", "/shop/db: 500 MiB"],
    );
}

#[tokio::test]
async fn small_blocks_are_merged_and_enlarged_unless_the_search_finds_them() {
    let apps = ["/a", "/b", "/c"].map(|id| unique(id, 2, 10));
    let consoles = Consoles::of(2, &apps).await;
    let second = async |query: &str| {
        let map: AgentMap = consoles.read(&format!("map?{query}")).await;
        (
            map.span,
            names(&map.sections[0].lanes[1].blocks).into_iter().map(|it| it.0).collect::<Vec<_>>(),
        )
    };
    assert_eq!(second("").await, (256.0, vec!["3".to_owned()]));
    assert_eq!(second("zoom=false&q=%2FB").await, (1_000.0, vec!["/b".to_owned(), "2".to_owned()]));
    let only: AgentMap = consoles.read("map?q=node-1").await;
    assert_eq!((only.span, only.sections[0].lanes[0].blocks.len()), (32.0, 3));
}

#[tokio::test]
async fn two_hundred_agents_are_bars_by_rack_and_a_rack_can_go_away() {
    let consoles = Consoles::of(200, &[unique("/web", 195, 100)]).await;
    let map: AgentMap = consoles.read("map?without=S75&all=true").await;
    assert_eq!((map.tiles.len(), map.sections.len()), (20, 1));
    let open: Vec<_> =
        map.tiles.iter().filter(|it| it.is_open).map(|it| it.group.value.as_deref()).collect();
    assert_eq!((open, map.sections[0].lanes.len()), (vec![Some("r7")], 10));
    let bars = || map.tiles.iter().flat_map(|tile| &tile.bars);
    assert_eq!(
        (bars().filter(|it| it.is_leaving).count(), bars().map(|it| it.arriving).sum()),
        (10, 5_u64)
    );
    let what_if = map.imagined.unwrap().what_if;
    assert_eq!((what_if.instances, what_if.stranded, what_if.down), (10, 5, 0));
    let paged: AgentMap = consoles.read("map?size=8&open=S199").await;
    assert_eq!((paged.numbers.page, paged.tiles.len(), paged.tiles[3].is_open), (3, 4, true));
    let found: AgentMap = consoles.read("map?q=spark").await;
    assert_eq!((found.tiles.len(), found.sections[0].lanes.len()), (1, 1));
}

#[tokio::test]
async fn the_map_marks_a_maintenance_window_only_while_it_is_in_progress() {
    let mut master = mesos(3, &marathon(3, &[]));
    for (number, start, duration) in [(0, 0, None), (1, 0, Some(1)), (2, i64::MAX, None)] {
        let window = json!({
            "machine_ids": [{"hostname": format!("node-{number}"), "ip": "10.0.0.21"}],
            "unavailability": {"start": {"nanoseconds": start}, "duration": duration.map(|it| json!({"nanoseconds": it}))},
        });
        let switch = master_core::Switch::AddWindow(serde_json::from_value(window).unwrap());
        apply(&mut master, master_core::Command::Operate { request: RequestId(0), switch });
    }
    let (backend, _publish) = console(Some(&master));
    let router = cluster_router(Arc::new(backend), ChangeFeed::new().1, config());
    let page = get(router, "/ui/agents/map?without=nobody", &[]).await;
    assert_eq!(page.body.matches("In maintenance").count(), 1);
    assert_has(&page, &["is not in the cluster"]);
}

#[tokio::test]
async fn creating_editing_and_scaling_say_where_they_fit() {
    let consoles = Consoles::of(3, &small()).await;
    let unfinished =
        consoles.fit("", &json!({"id": "/shop/", "cpus": 0.1, "mem": 400, "instances": 5})).await;
    let AppFit { outlook, takers, .. } = &unfinished.apps[0];
    assert_eq!((unfinished.agents, *takers, outlook.placed, outlook.agents), (3, Some(2), 4, 2));
    assert!(matches!(outlook.why, Some(Shortage::TooLittle { most: 100.0, .. })), "{outlook:?}");
    let taken = consoles.fit("", &app("/nginx", 1, 900)).await;
    assert_eq!((taken.placed, taken.apps[0].is_upgrade), (1, false));

    let larger = consoles.fit("id=/shop/db", &json!({"mem": 901})).await;
    assert_eq!((larger.placed, larger.apps[0].is_upgrade), (0, true));
    let scaled = consoles.fit("id=/shop/web&id=/nginx&id=nginx", &json!({"instances": 4})).await;
    assert_eq!((scaled.needed, scaled.placed, &*scaled.apps[0].outlook.app), (4, 3, "/nginx"));
    let doubled = consoles.fit("group=/shop", &json!({"scaleBy": 2})).await;
    assert_eq!((doubled.needed, doubled.placed), (2, 2));
}

#[tokio::test]
async fn wrong_requests_are_explained() {
    let consoles = Consoles::of(1, &[app("/a", 1, 10)]).await;
    for (query, body, words) in [
        ("", json!({"cpus": -1}), "/cpus"),
        ("id=/b", json!({}), "does not exist"),
        ("id=/a&id=/a", json!({"cmd": "x".repeat(1_024)}), "one app at a time"),
        ("group=/b", json!({"scaleBy": 2}), "does not exist"),
        ("group=/", json!({"scaleBy": -1}), "at least 0"),
    ] {
        let refusal = json!(consoles.fit(query, &body).await.refusal).to_string();
        assert!(refusal.contains(words), "{query}: {refusal}");
    }
    for (query, status) in [("", 400), ("agent=S0&drain=yes", 400), ("agent=S9", 404)] {
        let answer =
            get(consoles.cluster.clone(), &format!("/ui/api/v1/what-if?{query}"), &[]).await;
        assert_eq!(answer.status, status, "{query}");
    }
}

#[tokio::test]
async fn a_viewer_sees_every_fate_and_a_deployer_only_those_of_its_apps() {
    let viewer = Consoles::of(3, &small()).await.seen_by(&user(auth::Role::Viewer));
    let page = get(viewer.cluster.clone(), "/ui/agents/map?without=S0", &[]).await;
    assert_has(&page, &["2 of 3 instances"]);
    assert!(!page.body.contains("modal=drain") && !page.body.contains("modal=edit"));

    let consoles = Consoles::of(3, &small()).await.seen_by(&deployer());
    let page = get(consoles.cluster.clone(), "/ui/agents/map?without=S0", &[]).await;
    assert_has(
        &page,
        &[
            "All 2 instances find a new place.",
            "banner verdict warn",
            "Only your own apps",
            "Others: 200 MiB",
        ],
    );
    assert!(!page.body.contains("nginx") && !page.body.contains("spark"), "{}", page.body);
    let foreign = get(consoles.cluster.clone(), "/ui/agents/map?without=S1", &[]).await;
    assert_has(&foreign, &["None of your apps runs there."]);
    assert_eq!(consoles.read::<AgentMap>("map?q=nginx").await.sections, []);
    assert!(consoles.fit("id=/nginx", &json!({"instances": 4})).await.refusal.is_some());
    assert_eq!(consoles.fit("group=/", &json!({"scaleBy": 2})).await.needed, 2);
}

#[tokio::test]
async fn without_the_other_leader_there_is_no_forecast_but_a_drain_can_be_confirmed() {
    let failing = |_| Router::new().fallback(async || StatusCode::SERVICE_UNAVAILABLE);
    let older = |_| Router::new();
    for (served, why) in
        [(failing as fn(Router) -> Router, Unforeseen::NoAnswer), (older, Unforeseen::Unsupported)]
    {
        let consoles = Consoles::with_servers(3, &small(), served).await;
        assert_eq!(consoles.fit("", &app("/a", 1, 1)).await.unforeseen, Some(why));
        let what_if: WhatIf = consoles.read("what-if?agent=S0&drain=true").await;
        let others: Vec<_> =
            what_if.others.iter().map(|it| (&*it.name, it.tasks, it.are_moved)).collect();
        assert_eq!(
            (what_if.unforeseen, others),
            (Some(why), vec![("marathon", 3, true), ("spark", 1, false)])
        );
        let page = get(consoles.cluster.clone(), "/ui/agents/S0?modal=drain", &[]).await;
        assert_has(&page, &["No forecast: ", "action=\"/ui/do/drain\""]);
    }
}

#[tokio::test]
async fn a_deployer_learns_before_the_click_what_only_an_operator_may_define() {
    let consoles = Consoles::of(3, &small()).await.seen_by(&deployer());
    let docker = |id| json!({"id": id, "container": {"docker": {"image": "nginx"}}});
    let privileged =
        json!({"id": "/shop/new", "container": {"docker": {"image": "a", "privileged": true}}});
    for (query, body, kind) in [
        ("", json!({"id": ""}), None),
        ("", json!({"id": "/shop/new"}), None),
        ("", docker("/shop/new"), None),
        ("", json!({"id": "/bank/new"}), Some("outside")),
        ("", privileged, Some("host_access")),
        ("", app("/shop/new", 1, 10), Some("command")),
        ("id=/shop/web", json!({"instances": 2}), None),
        ("id=/shop/web", json!({"mem": 64}), Some("command")),
    ] {
        let fit = consoles.fit(query, &body).await;
        assert_eq!((json!(fit.beyond)["kind"].as_str(), fit.refusal), (kind, None), "{body}");
    }
}

#[tokio::test]
async fn the_forecast_for_a_second_instance_of_a_database_is_a_refusal() {
    let consoles = Consoles::of(1, &[]).await;
    let volume = json!({"containerPath": "/data", "hostPath": "volume:data", "mode": "RW", "persistent": {"size": 1}});
    let database = json!({"id": "/shop/db", "instances": 2, "service": {"database": "redis"},
        "container": {"docker": {"image": "redis"}, "volumes": [volume]}});
    let refusal = consoles.fit("", &database).await.refusal.unwrap();
    assert!(refusal.message.contains("it is a database"), "{refusal:?}");
}
