//! `/ekiden/v1/logs` and its tab, with a master whose agents answer as the test says.

use std::ops::Range;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};

use axum::extract::Path;
use axum::http::Uri;
use axum::{Extension, Json};
use logs::{Answer, Line, source_of};
use web::auth::policy::Action;
use web::auth::policy::samples::{denied, deployer};
use web::files::LinesRequest;
use web::query::Query;
use wire::logs::{LineId, Page, Stream};

use super::{
    AppsConsole, Arc, ChangeFeed, Core, Instant, Marathon, MasterFiles, Router, Snapshot,
    apps_router, assert_has, command, config, get, json,
};

const LOGS: &str = "/ekiden/v1/logs?app=/shop/web";

/// Every sandbox has three lines. The agent `hung` never answers; `waits` counts the requests for its lines.
async fn console(leader: Arc<impl Marathon>, waits: Arc<AtomicUsize>) -> Router {
    let answer = async move |Path(agent): Path<String>, uri: Uri| {
        let request = LinesRequest::parse(&Query::of(&uri)).unwrap();
        if agent == "hung" {
            waits.fetch_add(request.executors.len(), Relaxed);
            std::future::pending::<()>().await;
        }
        let mut lines = Vec::new();
        for (executor, after) in &request.executors {
            for (offset, text) in (0..).zip(["<script>first", "forged\r\x1b[2Ksecond", "third"]) {
                let id = LineId {
                    micros: offset * 1_000,
                    source: source_of(executor, Stream::Stdout),
                    offset,
                };
                let line = Line { id, text: text.to_owned(), partial: None };
                lines.extend((*after < id && id < request.before).then_some(line));
            }
        }
        let mut answer = Answer::EMPTY;
        answer.join(Answer { lines, ..Answer::EMPTY }, request.direction, request.limit);
        Json(answer)
    };
    let master =
        Router::new().route("/ui/api/v1/agents/{id}/files/lines", axum::routing::get(answer));
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap().to_string();
    tokio::spawn(axum::serve(listener, master).into_future());
    let files = MasterFiles::new(Arc::new(move || Some(address.clone())));
    apps_router(
        Arc::new(AppsConsole::new(observe::Observer::new(leader, files))),
        ChangeFeed::new().1,
        config(),
    )
}

#[tokio::test]
async fn pages_and_downloads_cover_more_tasks_than_one_request_to_an_agent_and_text_stays_text() {
    let core = Core::new();
    core.create(&command("/shop/web"), 120);
    let mut tasks = Vec::new();
    while tasks.len() < 120 {
        tasks.extend(core.run_on("S1"));
    }
    let router = console(core, Arc::default()).await;
    let read = async |query: &str| get(router.clone(), &format!("{LOGS}{query}"), &[]).await.body;
    let newest: Page = json(&read("").await);
    let older: Page = json(&read(&format!("&before={}", newest.older.unwrap())).await);
    let all = [older.lines, newest.lines].concat();
    assert_eq!((all.len(), older.older), (360, None));
    assert!(all.is_sorted_by(|one, other| one.id < other.id));
    let around: Page = json(&read(&format!("&line={}&limit=4", all[7].id)).await);
    assert_eq!((&around.lines[..], around.newer), (&all[6..10], Some(all[9].id)));

    assert_eq!(read("&format=text").await.lines().count(), 360);
    let tag = kit::format::task_tag(tasks[0].as_str());
    assert_eq!(
        read(&format!("&format=text&limit=2&task={}", tasks[0])).await,
        format!(
            "1970-01-01T00:00:00.001Z {tag} host-S1 stdout second\n1970-01-01T00:00:00.002Z {tag} host-S1 stdout third\n"
        )
    );
    let last_seen = all[349].id.to_string();
    let resumed =
        get(router.clone(), &format!("{LOGS}&format=text"), &[("last-event-id", &last_seen)]).await;
    assert_eq!(resumed.body.lines().count(), 10);
    let tab = get(router, &format!("/ui/apps/shop/web/-/logs?task={}", tasks[0]), &[]).await;
    assert_has(&tab, &["&lt;script&gt;first", "00:00:00.002"]);
    assert!(!tab.body.contains("<script>first"));
}

#[tokio::test]
async fn an_agent_that_hangs_is_named_everywhere_and_waited_for_once() {
    let (core, waits) = (Core::new(), Arc::<AtomicUsize>::default());
    core.create(&command("/shop/web"), 1);
    core.run_on("hung");
    core.scale("/shop/web", 2);
    core.run_on("S1");
    let router = console(core, Arc::clone(&waits)).await;
    for (path, named) in [
        (LOGS, r#""host":"host-hung","reason":"it has not answered within 2 s""#),
        (&format!("{LOGS}&format=text"), "# No lines from host-hung"),
        ("/ui/apps/shop/web/-/logs", "No lines from host-hung"),
    ] {
        assert_has(&get(router.clone(), path, &[]).await, &[named, "third"]);
    }
    assert_eq!(waits.load(Relaxed), 1);
}

/// A leader that is without its lease for some of the calls.
struct Stalling {
    core: Arc<Core>,
    calls: AtomicUsize,
    lapse: Range<usize>,
}

impl Marathon for Stalling {
    fn snapshot(&self) -> Option<Arc<Snapshot>> {
        self.core.snapshot().filter(|_| !self.lapse.contains(&self.calls.fetch_add(1, Relaxed)))
    }

    fn now(&self) -> Instant {
        self.core.now()
    }
}

#[tokio::test]
async fn a_stream_outlasts_a_moment_in_which_the_leader_has_no_lease() {
    let core = Core::new();
    core.create(&command("/shop/web"), 1);
    core.run_on("S1");
    // The first call admits the request.
    for lapse in [1..4, 2..5] {
        let leader = Arc::new(Stalling { core: Arc::clone(&core), calls: 0.into(), lapse });
        let router = console(Arc::clone(&leader), Arc::default()).await;
        assert_eq!(get(router, &format!("{LOGS}&format=text"), &[]).await.body.lines().count(), 3);
        assert!(leader.calls.load(Relaxed) > leader.lapse.end, "the stream has missed the lapse");
    }
}

#[tokio::test]
async fn logs_are_for_those_who_may_read_the_apps_sandboxes() {
    let core = Core::new();
    let [own, foreign] = ["/shop/web", "/bank/vault"].map(|id| {
        core.create(&command(id), 1);
        core.run_on("S1").remove(0)
    });
    let router = console(core, Arc::default()).await;
    let direct = format!("/ui/api/v1/agents/S1/files/lines?framework=F-0000&executor={own}");
    for (caller, path, status) in [
        (deployer(), LOGS, 200),
        (deployer(), "/ekiden/v1/logs?app=/bank/vault", 404),
        (deployer(), &format!("{LOGS}&task={foreign}"), 400),
        (deployer(), &direct, 200),
        (deployer(), &format!("{direct}&executor={foreign}"), 403),
        (denied(Action::AccessSandbox, Some("root")), LOGS, 403),
    ] {
        assert_eq!(
            get(router.clone().layer(Extension(caller)), path, &[]).await.status,
            status,
            "{path}"
        );
    }
}

#[tokio::test]
async fn a_group_has_the_lines_of_all_members_that_the_caller_may_see() {
    let core = Core::new();
    for id in ["/shop/web", "/shop/back/db", "/shopping/cart"] {
        core.create(&command(id), 1);
        core.run_on("S1");
    }
    let router = console(core, Arc::default()).await;
    let of_deployer = router.clone().layer(Extension(deployer()));
    for (router, group, count) in [(&router, "/shop", 6), (&router, "/", 9), (&of_deployer, "/", 6)]
    {
        let path = format!("/ekiden/v1/logs?app={group}&format=text");
        let text = get(router.clone(), &path, &[]).await.body;
        assert!(
            text.lines().count() == count && text.lines().is_sorted_by_key(|it| &it[..24]),
            "{text}"
        );
        assert_eq!(text.matches("Z /shop/back/db ").count(), 3, "{text}");
    }
    assert_eq!(get(of_deployer, "/ekiden/v1/logs?app=/shopping", &[]).await.status, 404);
}
