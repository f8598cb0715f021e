//! The Alerts page, its forms and the bell, with the real service on a real replicated log.

use std::time::Duration;

use axum::Extension;
use axum::body::Body;
use axum::http::Request;
use coordination::{Config, Election, Node, NodeId};
use host::clock::Clock;
use host::cluster_secret::ClusterSecret;
use net::certificate::seal::Seal;
use observe::alerts::{self, Alerts};
use observe::attention::Peer;
use observe::bell::Bell;
use serde_json::{Value, json};
use store::{AlertRecord, Record};
use tokio::net::TcpListener;
use web::audit::samples::Recorder;
use web::auth::policy::samples::{deployer, user};
use web::auth::{Caller, Login, Role};
use wire::attention::Leader;

use super::*;
use crate::samples::SampleCluster;
use crate::tests::{TestResponse, send};
use crate::{ConsoleConfig, cluster_router};

const HOUR: u64 = 3_600_000;
const MARKUP: &str = "<img src=x>";

struct Console {
    router: Router,
    recorder: Recorder,
    _running: Box<dyn Send>,
}

fn now_ms() -> u64 {
    observe_core::attention::millis(Clock.wall())
}

fn operator() -> Caller {
    user(Role::Operator)
}

fn assert_lacks(page: &TestResponse, parts: &[&str]) {
    for part in parts {
        assert!(!page.body.contains(part), "the page has {part:?}:\n{}", page.body);
    }
}

/// Serves `router` on a port of loopback until the second value is dropped.
async fn serve(router: Router) -> (String, impl Send) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap().to_string();
    (address, host::tasks::owned(async { axum::serve(listener, router).await }))
}

impl Console {
    /// Each of `crashing` becomes an open alert.
    async fn start(crashing: &[&str]) -> Self {
        let core = Core::new();
        crashing.iter().for_each(|id| core.create(&command(id), 1));
        for task in core.run_on("S0") {
            core.fail("S0", &task, "Command exited with status 3");
        }
        let folder = tempfile::tempdir().unwrap();
        let settings = Config::new(NodeId(1), folder.path(), || Clock.wall());
        let node = Box::pin(Node::start(settings)).await.unwrap();
        let leadership =
            node.session().campaign(Election::Marathon, bytes::Bytes::new()).await.unwrap();
        let recorder = Recorder::start(tempfile::tempdir().unwrap());
        let observer = core.observer().with_history(recorder.history.clone());
        let seal = Some(Seal::new(&ClusterSecret::of_masters(None, 1)));
        let settings =
            alerts::Config { session: node.session(), seal, console: String::new(), offsite: None };
        let (alerts, watching) = Alerts::start(observer.clone(), settings);
        let config = ConsoleConfig {
            marathon: Some(alerts.routes()),
            alerts: Some(alerts),
            form_token: "t".into(),
            wall_ms: Arc::new(now_ms),
            ..config()
        };
        let router = apps_router(Arc::new(AppsConsole::new(observer)), ChangeFeed::new().1, config);
        let running = Box::new((host::tasks::owned(watching), leadership, node, folder));
        let console = Self { router, recorder, _running: running };
        console.until("/ui/api/v1/badges/alerts", |it| *it == crashing.len()).await;
        console
    }

    /// Puts an alert of an hour into the history. Its id is the time at which it opened.
    fn remember(&self, opened_ms: u64, subject: &Value, cause: &Value) {
        let task = json!({"id": "shop_old.instance-1._app.1", "host": "n", "attempt": 4, "output": format!("no table {MARKUP}")});
        let concern = json!({"severity": "critical", "subject": subject, "cause": cause, "fixes": [{"action": "edit"}], "task": task});
        let sent = json!([{"receiver": "On call", "at_ms": opened_ms, "severity": "critical", "is_over": false}]);
        let alert = json!({"id": opened_ms, "concern": concern, "opened_ms": opened_ms, "ended_ms": opened_ms + HOUR, "count": 4, "effects": [], "sent": sent});
        self.recorder.history.record(Record::Alert(Box::new(AlertRecord {
            id: opened_ms.cast_signed(),
            ended_ms: (opened_ms + HOUR).cast_signed(),
            alert: alert.to_string(),
            recorded_ms: now_ms().cast_signed(),
        })));
    }

    async fn until(&self, path: &str, is_there: impl Fn(&Value) -> bool) -> Value {
        let mut found = Value::Null;
        let asking = async {
            while !is_there(&found) {
                tokio::time::sleep(Duration::from_millis(50)).await;
                found = json(&self.get(operator(), path).await.body);
            }
        };
        assert!(
            tokio::time::timeout(Duration::from_secs(60), asking).await.is_ok(),
            "{path}: {found}"
        );
        found
    }

    async fn get(&self, caller: Caller, path: &str) -> TestResponse {
        get(self.router.clone().layer(Extension(caller)), path, &[]).await
    }

    async fn post(&self, caller: Caller, action: &str, body: &str, accept: &str) -> TestResponse {
        let request =
            Request::post(format!("/ui/do/{action}")).header("sec-fetch-site", "same-origin");
        let request = request.header("accept", accept).body(Body::from(format!("{body}&token=t")));
        send(self.router.clone().layer(Extension(caller)), request.unwrap()).await
    }
}

#[tokio::test]
async fn ended_alerts_are_listed_by_period_and_page_and_a_link_opens_one_of_any_age() {
    let console = Console::start(&[]).await;
    let empty = console.get(operator(), "/ui/alerts").await;
    assert_has(
        &empty,
        &["No alerts in this period", "Nobody is told yet", "<title>Alerts · Ekiden"],
    );

    let (app, exit) = (
        json!({"type": "app", "id": "/shop/old", "running": 0, "wanted": 1}),
        json!({"kind": "exit_status", "status": 1}),
    );
    let (old, agent) = (now_ms() - 72 * HOUR, json!({"type": "agent", "id": "S2", "host": MARKUP}));
    (1..=50).for_each(|it| console.remember(old + it * HOUR / 2, &app, &exit));
    console.remember(old, &app, &exit);
    console.remember(old - 20_000, &agent, &json!({"kind": "agent_lost", "tasks": 1, "apps": []}));
    let week =
        console.until("/ui/api/v1/alerts?period=week", |it| it["list"]["next"].is_string()).await;
    let next = format!("period=week&cursor={}", week["list"]["next"].as_str().unwrap());
    let first = console.get(operator(), "/ui/alerts?period=week").await;
    assert_has(&first, &["Older", "4 times. no table &lt;img src=x&gt;", "On call"]);
    let row = format!("data-key=\"{old}\"");
    assert_has(
        &console.get(operator(), &format!("/ui/alerts?{next}")).await,
        &[&row, "First page"],
    );

    let link = format!("/ui/alerts?alert={old}");
    console.until(&link.replace("/ui", "/ui/api/v1"), |it| it["case"]["machine"].is_object()).await;
    let case = console.get(operator(), &link).await;
    assert_has(
        &case,
        &["Over after", "Just before: Agent &lt;img", "On call was told", "no table &lt;img"],
    );
    assert_has(&case, &["/ui/apps/shop/old/-/logs?since=", "/ui/apps/shop/old?use=week"]);
    assert_lacks(&case, &[MARKUP, &row, "data-testid=\"fix\""]);
    assert_lacks(&console.get(deployer(), &link).await, &["Just before"]);
    let stranger = user(Role::Deployer { groups: vec!["/bank".to_owned()] });
    for (caller, path) in [(stranger, &*link), (operator(), "/ui/alerts?alert=x")] {
        let page = console.get(caller, path).await;
        assert_has(&page, &["no longer kept"]);
        assert_lacks(&page, &["/shop/old"]);
    }
}

#[tokio::test]
async fn each_role_counts_and_mutes_only_its_own_on_both_consoles() {
    let console = Console::start(&["/shop/api", "/bank/api"]).await;
    let (address, _server) = serve(console.router.clone()).await;
    let bell = |address: Option<String>| {
        let bell =
            Bell::new(&Peer::new(Leader::Marathon, Arc::new(move || address.clone()), Login::None));
        let config = ConsoleConfig { bell: Some(bell), ..config() };
        cluster_router(Arc::new(SampleCluster::default()), ChangeFeed::new().1, config)
    };
    for (caller, count) in [(operator(), "2"), (deployer(), "1")] {
        for router in [bell(Some(address.clone())), console.router.clone()] {
            let router = router.layer(Extension(caller.clone()));
            assert_eq!(get(router, "/ui/api/v1/badges/alerts", &[]).await.body, count);
        }
    }
    assert_has(&get(bell(None), "/", &[]).await, &["data-n=\"?\"", "//127.0.0.1:8080/ui/alerts"]);

    let own: Value = json(&console.get(deployer(), "/ui/api/v1/alerts").await.body);
    let id = &own["list"]["alerts"][0]["id"];
    let dialog = format!("/ui/alerts?alert={id}&modal=alert-mute&subject={id}");
    let page = console.get(deployer(), &dialog).await;
    assert_has(&page, &["<title>(1) Alerts", "data-testid=\"fix\"", "value=\"app:/shop\""]);
    assert_lacks(&page, &["/bank", "value=\"app:/\"", "Who is told"]);
    let page = console.get(user(Role::Viewer), &dialog).await;
    assert_has(&page, &["exits with status 3"]);
    assert_lacks(
        &page,
        &["modal=alert-mute\"", "/ui/do/alert-mute", "data-testid=\"fix\"", "Who is told"],
    );

    let mute = async |caller, target: &str| {
        let body = format!("target={target}&seconds=3600&alert={id}");
        console.post(caller, "alert-mute", &body, "text/html").await
    };
    assert_eq!(mute(deployer(), "app&app=/bank").await.status, 403);
    assert_eq!(mute(operator(), "host&host=").await.status, 422);
    let muted = mute(deployer(), &format!("alert:{id}")).await;
    assert_eq!(muted.headers["location"], format!("/ui/alerts?alert={id}"));
    assert_eq!(mute(operator(), "app:/").await.status, 303);
    let data: Value = json(&console.get(deployer(), "/ui/api/v1/alerts").await.body);
    assert_eq!([0, 1].map(|at| data["mutes"][at]["may_end"].as_bool()), [Some(true), Some(false)]);
    assert_has(
        &console.get(deployer(), "/ui/alerts").await,
        &["Muted until", "set by ada", "data-n=\"0\""],
    );
    let everything = format!("mute={}", data["mutes"][1]["mute"]["id"]);
    assert_eq!(
        console.post(operator(), "alert-unmute", &everything, "text/html").await.status,
        303
    );
    assert_eq!(get(bell(Some(address)), "/ui/api/v1/badges/alerts", &[]).await.body, "1");
}

#[tokio::test]
async fn a_receiver_is_tested_added_changed_and_removed_and_its_address_is_never_shown_again() {
    let console = Console::start(&[]).await;
    let (host, _server) =
        serve(Router::new().route("/hush", axum::routing::post(async || MARKUP))).await;
    let post = async |action: &str, body: &str, accept| {
        console.post(operator(), &format!("receiver-{action}"), body, accept).await
    };
    let blank = console.get(operator(), "/ui/alerts?modal=receiver-set").await;
    assert_has(&blank, &["value=\"http://127.0.0.1:5050\""]);

    let typed = format!("name=值班+1&address=http://{host}/hush&secret=sesame&groups=/shop");
    let tested = post("test", &typed, "text/html").await;
    assert_has(&tested, &["Delivered. The answer: 200 OK &lt;img", "value=\"值班 1\"", "/hush\""]);
    assert_eq!(tested.headers["cache-control"], "no-store");
    let refused = post("set", &format!("{typed}&ca=</textarea>{MARKUP}"), "text/html").await;
    assert_has(&refused, &["must have certificates", "&lt;/textarea>", "value=\"sesame\""]);
    assert_lacks(&refused, &[MARKUP]);
    let lost = post("test", &typed.replace("hush", "gone"), "application/json").await;
    assert_has(&lost, &["Not delivered: 404"]);
    assert_eq!(console.post(deployer(), "receiver-set", &typed, "text/html").await.status, 403);

    assert_eq!(post("set", &typed, "text/html").await.headers["location"], "/ui/alerts");
    assert_has(&post("set", &typed, "application/json").await, &["\"field\":\"name\""]);
    let changed = "existing=值班+1&kind=webhook&address=&secret=&severity=critical&groups=/blog";
    assert_eq!(post("set", changed, "application/json").await.body, "{}");
    assert_has(&post("test", "existing=值班+1", "application/json").await, &["Delivered."]);
    let edit = format!("/ui/alerts?modal=receiver-set&subject={}", console_data::escape("值班 1"));
    let page = console.get(operator(), &edit).await;
    assert_has(&page, &["What is down, in /blog", "Delivered at", "Remove the stored secret"]);
    assert_lacks(&page, &["hush", "sesame", "Nobody is told yet"]);

    assert_eq!(post("remove", "existing=值班+1", "text/html").await.status, 303);
    assert_has(&console.get(operator(), "/ui/alerts").await, &["Nobody is told yet"]);
}
