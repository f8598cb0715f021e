//! The routes, on a Marathon with real records and a real history, and with receivers on loopback.

use std::collections::BTreeSet;
use std::path::Path;

use axum::Router;
use axum::body::{Body, to_bytes};
use axum::extract::DefaultBodyLimit;
use axum::http::{HeaderMap, Request, Uri};
use axum::routing::post;
use coordination::{Node, NodeId};
use host::cluster_secret::ClusterSecret;
use marathon_service::MarathonConfig;
use observe_core::alerts::{PASS_MS, PREFIX, Sighting};
use serde_json::{Value, json};
use store::{AlertRecord, Record};
use tokio_util::sync::CancellationToken;
use tokio_util::task::{AbortOnDropHandle, TaskTracker};
use tower::ServiceExt as _;
use web::auth::policy::Action;
use web::auth::policy::samples::{denied, deployer, user};
use web::auth::{Caller, Role};
use wire::alerts::Alert;
use wire::attention::{Cause, Concern, Severity, Subject, Witness};

use super::*;
use crate::history::{self, Bounds};
use crate::sandboxes::MasterFiles;

struct Leader {
    alerts: Alerts,
    router: Router,
    node: Node,
    stop: CancellationToken,
    tracker: TaskTracker,
}

async fn until<T>(probe: impl AsyncFn() -> Option<T>) -> T {
    let found = async {
        loop {
            match probe().await {
                Some(found) => return found,
                None => tokio::time::sleep(Duration::from_millis(10)).await,
            }
        }
    };
    timeout(Duration::from_secs(60), found).await.unwrap()
}

impl Leader {
    async fn start(folder: &Path) -> Self {
        let mut config = coordination::Config::new(NodeId(1), folder, || Clock.wall());
        config.segment_bytes = 1 << 20;
        let node = Node::start(config).await.unwrap();
        let (stop, tracker, board) =
            (CancellationToken::new(), TaskTracker::new(), Board::default());
        let bounds = Bounds {
            max_age: Duration::from_secs(3_600),
            max_bytes: 64 << 20,
            max_use_bytes: None,
        };
        let (history, writer) = history::open(folder, bounds, Clock);
        tracker.spawn(writer.run(stop.clone().cancelled_owned()));
        let config = MarathonConfig {
            more_metrics: Some(board.metrics()),
            ..MarathonConfig::new("m1", 8080)
        };
        let backups = driver::members::Backups::new(node.cluster(), folder);
        let marathon_service::Service { router, handle } = marathon_service::start(
            node.session(),
            config,
            Clock,
            &tracker,
            stop.clone(),
            history.clone(),
            backups,
        );
        let observer = Observer::new(Arc::new(handle.clone()), MasterFiles::new(Arc::new(|| None)));
        let seal = Some(Seal::new(&ClusterSecret::of_masters(None, 1)));
        let config = Config {
            session: node.session(),
            seal,
            console: "http://m1:8080".to_owned(),
            offsite: None,
        };
        let (alerts, watching) =
            Alerts::start(observer.with_history(history).with_board(board), config);
        tracker.spawn(stop.clone().run_until_cancelled_owned(watching));
        until(async || handle.snapshot()).await;
        Self { router: router.merge(alerts.routes()), alerts, node, stop, tracker }
    }

    async fn stop(self) {
        self.stop.cancel();
        self.tracker.close();
        self.tracker.wait().await;
        Box::pin(self.node.shutdown()).await;
    }

    /// `line` is a method and a path below `/ekiden/v1`, or a whole path.
    async fn text(&self, caller: &Caller, line: &str, body: &Value) -> (u16, String) {
        let (method, path) = line.split_once(' ').unwrap();
        let path =
            if path.starts_with('/') { path.to_owned() } else { format!("/ekiden/v1/{path}") };
        let request = Request::builder().method(method).uri(path).extension(caller.clone());
        let body = if body.is_null() { Body::empty() } else { body.to_string().into() };
        let request = request.header("content-type", "application/json").body(body).unwrap();
        let response = self.router.clone().oneshot(request).await.unwrap();
        let status = response.status().as_u16();
        let body = to_bytes(response.into_body(), usize::MAX).await.unwrap();
        (status, String::from_utf8_lossy(&body).into_owned())
    }

    async fn json(&self, caller: &Caller, line: &str, body: Value) -> Value {
        let (status, text) = self.text(caller, line, &body).await;
        assert!(status < 300, "{line}: {status} {text}");
        serde_json::from_str(&text).unwrap_or_default()
    }

    async fn send(&self, line: &str, body: Value) -> Value {
        self.json(&user(Role::Operator), line, body).await
    }

    /// Opens alerts, as two passes would have half a minute ago.
    async fn open(&self, concerns: Vec<Concern>) {
        let sighting = Sighting { concerns, knows_agents: true, ..Sighting::default() };
        let change = self.alerts.change(move |core, now_ms| {
            core.observe(sighting.clone(), now_ms - 7 * PASS_MS);
            core.observe(sighting, now_ms - 6 * PASS_MS);
            Ok(())
        });
        change.await.unwrap();
    }
}

fn crash(id: &str) -> Concern {
    let task = format!(
        "{}.instance-f1a121be-2e6d-11ed-9b0c-0242c0a80a03._app.1",
        id[1..].replace('/', "_")
    );
    let output = Some("db refused".to_owned());
    let task = Some(Witness {
        id: task,
        host: "n1".to_owned(),
        attempt: 1,
        next_attempt_ms: None,
        output,
    });
    let subject = Subject::App { id: id.to_owned(), running: 0, wanted: 1 };
    Concern { task, ..Concern::new(Severity::Critical, subject, Cause::ExitStatus { status: 1 }) }
}

fn lost_agent() -> Concern {
    let subject = Subject::Agent { id: "S2".to_owned(), host: "n2".to_owned(), name: None };
    let apps = vec!["/bank/web".to_owned(), "/shop/web".to_owned()];
    Concern::new(Severity::Warning, subject, Cause::AgentLost { tasks: 2, apps })
}

type Arrivals = mpsc::Receiver<(HeaderMap, String)>;

/// A server whose paths say how it behaves.
async fn hooks() -> (String, Arrivals, AbortOnDropHandle<std::io::Result<()>>) {
    let (arrive, arrivals) = mpsc::channel(16);
    let accept = async move |headers: HeaderMap, body: String| {
        arrive.send((headers, body)).await.unwrap();
        "thanks"
    };
    let router = Router::new()
        .route("/narrow", post(accept.clone()).layer(DefaultBodyLimit::max(2_000)))
        .route("/good/sesame-sesame", post(accept))
        .route("/hangs", post(std::future::pending::<()>))
        .route("/moved", post(async || axum::response::Redirect::temporary("/good/sesame-sesame")))
        .route("/robot", post(async || r#"{"errcode":310000,"errmsg":"sign not match"}"#))
        .fallback(async |uri: Uri| (StatusCode::NOT_FOUND, format!("no {uri}")));
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    (url, arrivals, host::tasks::owned(async { axum::serve(listener, router).await }))
}

#[tokio::test]
async fn a_receiver_is_told_beside_one_that_hangs_and_its_address_stays_sealed_through_a_restart() {
    let (folder, (url, mut arrivals, _server)) = (tempfile::tempdir().unwrap(), hooks().await);
    let leader = Leader::start(folder.path()).await;
    leader.send("PUT receivers/a", json!({"address": format!("{url}/hangs")})).await;
    let good = json!({"address": format!("{url}/good/sesame-sesame"), "secret": "sesame-key"});
    let mut shown = leader.send("PUT receivers/b", good).await.to_string();
    leader.stop().await;
    let leader = Leader::start(folder.path()).await;
    leader.open(vec![crash("/shop/api")]).await;
    let (headers, body) = arrivals.recv().await.unwrap();
    let receivers = leader.send("GET receivers", Value::Null).await;
    assert_eq!(receivers["receivers"][0]["problem"], Value::Null, "the first still hangs");
    assert!(headers.contains_key("x-ekiden-signature") && !body.contains("db refused"), "{body}");
    let alert = &serde_json::from_str::<Value>(&body).unwrap()["alerts"][0];
    assert_eq!([&alert["summary"], &alert["state"]], ["/shop/api exits with status 1", "open"]);
    let path = format!("GET alerts/{}", alert["id"]);
    until(async || {
        (leader.send(&path, Value::Null).await["sent"][0]["receiver"] == "b").then_some(())
    })
    .await;
    shown += &receivers.to_string();
    shown.extend(leader.node.session().load(PREFIX).iter().map(|it| String::from_utf8_lossy(it.1)));
    assert!(shown.contains("sealed") && !shown.contains("sesame"), "{shown}");
    leader.stop().await;
}

#[tokio::test]
async fn a_receiver_with_little_room_hears_of_a_large_outage_and_its_test_says_so_beforehand() {
    let (folder, (url, mut arrivals, _server)) = (tempfile::tempdir().unwrap(), hooks().await);
    let leader = Leader::start(folder.path()).await;
    for kind in ["slack", "webhook"] {
        let settings =
            json!({"address": format!("{url}/narrow"), "kind": kind, "headers": ["X-Team: shop"]});
        leader.send("PUT receivers/a", settings).await;
        let answer = leader.send("POST receivers/a/test", Value::Null).await;
        assert!(
            answer["is_delivered"] == true && answer["problem"].to_string().contains("shortened"),
            "{answer}"
        );
        assert_eq!(arrivals.recv().await.unwrap().0["x-team"], "shop");
    }
    leader.open((0..24).map(|it| crash(&format!("/shop/a{it}"))).collect()).await;
    let body: Value = arrivals.recv().await.unwrap().1.parse().unwrap();
    assert!(
        body["omitted"] == 24 && body["text"].to_string().contains("exits with status 1"),
        "{body}"
    );
    until(async || {
        let all = leader.send("GET alerts", Value::Null).await;
        all["alerts"].as_array()?.iter().all(|it| it["sent"][0]["receiver"] == "a").then_some(())
    })
    .await;
    leader.stop().await;
}

#[tokio::test]
async fn a_test_shows_the_real_answer_and_stores_nothing() {
    let (folder, (url, mut arrivals, _server)) = (tempfile::tempdir().unwrap(), hooks().await);
    let leader = Leader::start(folder.path()).await;
    for (path, kind, is_delivered, expected) in [
        ("/robot", "dingtalk", false, r#"200 OK {"errcode":310000,"errmsg":"sign not match"}"#),
        ("/moved", "slack", false, "307 Temporary Redirect (redirects are not followed)"),
        ("/sesame-sesame", "webhook", false, "404 Not Found no ***"),
        ("/good/sesame-sesame", "slack", true, "200 OK thanks"),
    ] {
        let answer = leader.send(
            "POST receivers/new/test",
            json!({"address": format!("{url}{path}"), "kind": kind}),
        );
        assert_eq!(answer.await, json!({"is_delivered": is_delivered, "answer": expected}));
    }
    assert!(arrivals.recv().await.unwrap().1.contains("This is a test") && arrivals.is_empty());
    let closed =
        json!({"address": "smtp://127.0.0.1:1?tls=none", "from": "a@a.test", "to": ["b@a.test"]});
    assert!(
        leader
            .send("POST receivers/new/test", closed.clone())
            .await
            .to_string()
            .contains("refused")
    );
    for (member, value, cure) in [
        ("to", json!(["b"]), "no e-mail address"),
        ("ca", json!("x"), "PEM"),
        ("adress", json!(""), "unknown field"),
    ] {
        let mut wrong = closed.clone();
        wrong[member] = value;
        let (status, text) = leader.text(&Caller::default(), "PUT receivers/new", &wrong).await;
        assert!(status == 422 && text.contains(cure), "{text}");
    }
    assert_eq!(leader.send("GET receivers", Value::Null).await, json!({"receivers": []}));
    leader.stop().await;
}

#[tokio::test]
async fn only_operators_reach_receivers_and_deployers_see_and_mute_only_their_own() {
    let folder = tempfile::tempdir().unwrap();
    let leader = Leader::start(folder.path()).await;
    leader.open(vec![crash("/bank/api"), crash("/shop/api"), lost_agent()]).await;
    let all = leader.send("GET alerts", Value::Null).await["alerts"].take();
    let [shop, bank, machine] = [0, 1, 2].map(|at| all[at]["id"].clone());
    let own = leader.json(&deployer(), "GET alerts", Value::Null).await;
    assert!(
        own["open"] == 2
            && own.to_string().contains("db refused")
            && !own.to_string().contains("bank"),
        "{own}"
    );
    let blind = leader.json(&denied(Action::AccessSandbox, None), "GET alerts", Value::Null).await;
    assert!(blind["open"] == 3 && !blind.to_string().contains("db refused"));
    let everything =
        leader.send("POST mutes", json!({"app": "/", "seconds": 60})).await["id"].take();
    let mute = |member: &str, value: Value| {
        ("POST mutes".to_owned(), json!({member: value, "seconds": 60}))
    };
    let bare = |line: String| (line, Value::Null);
    for ((line, body), expected) in [
        (bare("GET receivers".to_owned()), [403, 403]),
        (("PUT receivers/a".to_owned(), json!({"address": "http://127.0.0.1:1"})), [403, 403]),
        (bare("POST receivers/a/test".to_owned()), [403, 403]),
        (bare("DELETE receivers/a".to_owned()), [403, 403]),
        (bare(format!("GET alerts/{bank}")), [200, 404]),
        (bare(format!("DELETE mutes/{everything}")), [403, 403]),
        (mute("alert", shop), [403, 200]),
        (mute("alert", bank), [403, 404]),
        (mute("alert", machine), [403, 403]),
        (mute("app", json!("/shop")), [403, 200]),
        (mute("app", json!("/")), [403, 403]),
        (mute("host", json!("n2")), [403, 403]),
    ] {
        for (caller, expected) in [user(Role::Viewer), deployer()].iter().zip(expected) {
            assert_eq!(
                leader.text(caller, &line, &body).await.0,
                expected,
                "{line} {body} {caller:?}"
            );
        }
    }
    leader.send(&format!("DELETE mutes/{everything}"), Value::Null).await;
    assert_eq!(leader.send("GET alerts?limit=0", Value::Null).await["ringing"], 2);
    leader.stop().await;
}

#[tokio::test]
async fn pages_go_from_the_open_alerts_through_the_history_and_miss_none() {
    let folder = tempfile::tempdir().unwrap();
    let leader = Leader::start(folder.path()).await;
    leader.open((0..5).map(|it| crash(&format!("/shop/a{it}"))).collect()).await;
    let (history, now) = (leader.alerts.observer.history.as_ref().unwrap(), now_ms());
    for id in 1..=6_000 {
        let concern = crash(if id % 2_000 == 1 { "/shop/rare" } else { "/bank/noisy" });
        let (ended_ms, effects, sent) = (Some(now - 10_000 + id / 2), Vec::new(), Vec::new());
        let alert = Alert {
            id,
            concern,
            opened_ms: 0,
            ended_ms,
            count: 1,
            effects,
            sent,
            muted_until_ms: None,
        };
        let [id, ended_ms, recorded_ms] = [id, ended_ms.unwrap(), now].map(u64::cast_signed);
        history.wait_for_capacity().await;
        history.record(Record::Alert(Box::new(AlertRecord {
            id,
            ended_ms,
            alert: json!(alert).to_string(),
            recorded_ms,
        })));
    }
    until(async || leader.alerts.alert(&Caller::default(), 6_000).await.ok()).await;
    let since = format!("state=ended&since_ms={}", now - 7_010);
    for (query, count) in
        [("limit=1000", 6_005), ("app=/shop&limit=2", 8), ("app=/shop/rare", 3), (&since, 21)]
    {
        let (mut ids, mut cursor) = (Vec::new(), Some(String::new()));
        while let Some(at) = cursor {
            let page =
                leader.alerts.list(&Caller::default(), &format!("{query}{at}")).await.unwrap();
            ids.extend(page.alerts.iter().map(|it| it.id));
            cursor = page.next.map(|it| format!("&cursor={it}"));
        }
        assert!(ids.len() == count && ids.is_sorted_by(|a, b| a > b), "{query}: {}", ids.len());
    }
    assert_eq!(leader.text(&Caller::default(), "GET alerts?state=x", &Value::Null).await.0, 400);
    leader.stop().await;
}

#[tokio::test]
async fn the_description_and_the_metrics_agree_with_the_answers() {
    let folder = tempfile::tempdir().unwrap();
    let leader = Leader::start(folder.path()).await;
    let document = leader.send("GET openapi.json", Value::Null).await;
    leader.open(vec![crash("/a")]).await;
    let list = leader.send("GET alerts", Value::Null).await;
    let beat =
        json!({"address": "http://127.0.0.1:1", "kind": "heartbeat", "headers": ["X-Team: ops"]});
    let names = |it: &Value| BTreeSet::from_iter(it.as_object().unwrap().keys().cloned());
    for (schema, value) in [
        ("AlertList", &list),
        ("Alert", &list["alerts"][0]),
        ("Concern", &list["alerts"][0]["concern"]),
        ("Receiver", &leader.send("PUT receivers/a", beat).await),
        ("ReceiverSettings", &json!(Settings::default())),
        ("Mute", &leader.send("POST mutes", json!({"host": "n", "seconds": 1})).await),
        ("MuteRequest", &json!(wire::alerts::MuteRequest::default())),
    ] {
        assert_eq!(names(&document["components"]["schemas"][schema]["properties"]), names(value));
    }
    let (_, metrics) =
        leader.text(&Caller::default(), "GET /metrics/prometheus", &Value::Null).await;
    for line in
        ["ekiden_alerts_open{muted=\"false\",severity=\"critical\"} 1\n", "ekiden_receivers 1\n"]
    {
        assert!(metrics.contains(line), "{metrics}");
    }
    leader.stop().await;
}
