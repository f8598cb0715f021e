//! Use in the lists and on the pages of apps, as the server renders them.

use console_data::{UseOf, UseQuery};
use kit::backend::ConsoleError;
use web::auth::policy::samples::deployer;

use super::*;
use crate::ForCaller as _;
use crate::tests::usage::{Bench, container};

/// Ten minutes in which `/idle` rests and the two instances of `/shop/web` work.
async fn measured() -> (Arc<AppsConsole>, Vec<TaskId>, Bench) {
    let core = Core::new();
    core.create(&command("/idle"), 1);
    core.create(br#"{"id": "/shop/web", "cmd": "serve", "cpus": 0.5, "mem": 64}"#, 2);
    let mut tasks = core.run_on("S0");
    tasks.sort();
    let bench = Bench::new();
    for _ in 0..40 {
        let loads = tasks.iter().zip([(0, 0), (100, 20), (300, 60)]);
        let loads = loads.map(|(task, (cpus, mem))| container("F-0000", task.as_str(), cpus, mem));
        bench.step(loads.collect()).await;
    }
    (Arc::new(core.console().with_usage(Some(bench.usage.clone()))), tasks, bench)
}

#[tokio::test]
async fn the_charts_and_the_advice_are_in_the_page_that_the_server_sends() {
    let (console, tasks, _bench) = measured().await;
    let router = apps_router(console, ChangeFeed::new().1, config());
    let page = get(router.clone(), "/ui/apps/shop/web?use=day", &[]).await;
    assert_has(
        &page,
        &[
            "data-testid=\"advice\"",
            "in 10 min",
            "Raise to 96 MiB…",
            "Limit 512 MiB",
            "Created",
            "UTC",
        ],
    );
    assert_has(&page, &["modal=edit&amp;fix=", "data-period=\"day\""]);
    let chinese = [("accept-language", "zh-CN")];
    let page =
        get(router.clone(), &format!("/ui/apps/shop/web/-/tasks/{}", tasks[1]), &chinese).await;
    assert_has(&page, &["上限 512 MiB", "20 MiB"]);
    for (query, status) in [
        ("app=/shop/web&period=week".to_owned(), StatusCode::OK),
        ("app=/shop/web&period=year".to_owned(), StatusCode::BAD_REQUEST),
        ("agent=S0".to_owned(), StatusCode::BAD_REQUEST),
        (format!("app=/shop/web&task={}", tasks[0]), StatusCode::NOT_FOUND),
    ] {
        assert_eq!(
            get(router.clone(), &format!("/ui/api/v1/use?{query}"), &[]).await.status,
            status,
            "{query}"
        );
    }
}

#[tokio::test]
async fn lists_sort_by_use_and_a_deployer_sees_only_that_of_its_apps() {
    use console_data::{AppQuery, AppsQuery};

    let (console, tasks, _bench) = measured().await;
    let apps = console.apps(AppsQuery::from_query("sort=-cpus_used")).await.unwrap().page.rows;
    let cpus = apps.iter().map(|app| (app.id.as_str(), app.used.as_ref().unwrap().cpus.now));
    assert_eq!(cpus.collect::<Vec<_>>(), [("/shop/web", Some(0.4)), ("/idle", Some(0.0))]);
    let groups = console.apps(AppsQuery::from_query("group=/")).await.unwrap().groups;
    assert_eq!(groups[0].used.as_ref().unwrap().mem.now, Some(80.0));
    for (order, first) in [("", 2), ("&dir=asc", 1)] {
        let query = AppQuery::from_query(&format!("id=/shop/web&sort=mem_used{order}"));
        assert_eq!(
            console.app(query).await.unwrap().unwrap().instances[0].task,
            tasks[first].as_str()
        );
    }
    let restricted = console.for_caller(&deployer());
    let of = |app: &str| {
        restricted.charts(UseQuery { of: UseOf::App(app.to_owned()), ..UseQuery::default() })
    };
    assert!(of("/shop/web").await.unwrap().is_some());
    assert!(matches!(of("/idle").await, Err(ConsoleError::NotFound { .. })));
}

#[tokio::test]
async fn a_canary_has_a_curve_of_its_own_beside_that_of_the_old_instances() {
    let core = timeline::canary_of(0.1, None);
    let canary = core.run_on("S1").remove(0);
    let (snapshot, bench) = (core.snapshot().unwrap(), Bench::new());
    let tasks = || {
        snapshot
            .instances_of(&timeline::web())
            .map(|it| &it.run.as_ref().unwrap().tasks[0].id)
            .collect::<Vec<_>>()
    };
    for _ in 0..4 {
        let load = |task: &TaskId| {
            container("F-0000", task.as_str(), 100, if *task == canary { 90 } else { 20 })
        };
        bench.step(tasks().into_iter().map(load).collect()).await;
    }
    let console = Arc::new(core.console().with_usage(Some(bench.usage.clone())));
    let query = UseQuery { of: UseOf::App("/shop/web".to_owned()), ..UseQuery::default() };
    let mem = console.charts(query).await.unwrap().unwrap().mem;
    let versions = mem.versions.unwrap().map(|it| (it.now, it.high[239]));
    assert_eq!(versions, [(Some(20.0), Some(20.0)), (Some(90.0), Some(90.0))]);
    let page =
        get(apps_router(console, ChangeFeed::new().1, config()), "/ui/apps/shop/web", &[]).await;
    assert_has(&page, &["now, Old 20 MiB, New 90 MiB"]);
}
