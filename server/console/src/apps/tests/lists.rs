//! Pagination, ordering of groups before applications, and conditional requests.

use super::*;

#[tokio::test]
async fn a_thousand_instances_are_paginated() {
    let core = Core::new();
    core.create(&command("/many"), 1_000);
    while core.snapshot().unwrap().apps.values().any(|app| app.counts.running < 1_000) {
        core.run_on("S0");
    }
    let page = get(core.router(), "/ui/apps/many/-/instances", &[]).await;
    assert_eq!(page.body.matches("data-testid=\"row\"").count(), 50);
    assert_has(
        &page,
        &[
            "1-50 of 1,000",
            "href=\"/ui/apps/many/-/instances?page=2\"",
            "(1,000 of 1,000 instances)",
        ],
    );
    assert!(page.body.len() < 400_000, "{} bytes", page.body.len());
    let detail = async |query: &str| {
        let path = format!("/ui/api/v1/app?id=/many&{query}");
        json::<Option<AppDetail>>(&get(core.router(), &path, &[]).await.body).unwrap()
    };
    let (first, last) = (detail("show=instances").await, detail("page=20").await);
    assert_eq!((first.instances.len(), first.instance_count), (50, 1_000));
    assert_eq!((last.instance_numbers.first, last.instance_numbers.last), (951, 1_000));
    assert!(last.instances.iter().all(|row| !first.instances.contains(row)));
    let found = detail(&format!("q={}", first.instances[7].task)).await;
    assert_eq!(found.instances, [first.instances[7].clone()]);
    assert_eq!(detail("show=debug").await.instances, [], "the debug part contains no instances");
    assert_eq!(detail("").await.instances.len(), 1_000, "scripts that name no part get them all");
}

#[tokio::test]
async fn a_group_is_one_row_that_leads_to_its_applications() {
    let core = Core::new();
    for id in ["/prod/web/cart", "/prod/db", "/staging/db", "/top"] {
        core.create(&command(id), 1);
    }
    core.run_on("S0");
    core.create(&command("/prod/web/late"), 1);
    let root = get(core.router(), "/ui/apps", &[]).await;
    assert_has(
        &root,
        &[
            "data-key=\"/prod\"",
            "data-key=\"/staging\"",
            "data-key=\"/top\"",
            "href=\"/ui/apps?group=/prod\"",
            "3 applications",
            "5 applications, 3 groups",
            "1-3 of 3",
        ],
    );
    assert!(!root.body.contains("data-key=\"/prod/db\""), "the app is listed only in its group");
    for address in ["/ui/apps?group=/prod&tab=list", "/ui/group/prod?sort=name"] {
        let group = get(core.router(), address, &[]).await;
        assert_has(
            &group,
            &["data-key=\"/prod/web\"", "data-key=\"/prod/db\"", "aria-current=\"page\">prod<"],
        );
        assert!(!group.body.contains("data-key=\"/top\""), "{address}");
    }
    let below = get(core.router(), "/ui/apps/prod/web/cart", &[]).await;
    assert_has(
        &below,
        &["href=\"/ui/apps?group=/prod\">prod<", "href=\"/ui/apps?group=/prod/web\">web<"],
    );
}

#[tokio::test]
async fn totals_cover_only_the_apps_that_match_the_filter() {
    let core = Core::new();
    for id in ["/shop/cart", "/shop/pay", "/other"] {
        core.create(&command(id), 2);
    }
    core.run_on("S0");
    let page = get(core.router(), "/ui/apps?q=cart", &[]).await;
    assert_has(
        &page,
        &["data-key=\"/shop/cart\"", "1 application, 1 group", "2 of 2 instances are running."],
    );
    let list: AppList = json(&get(core.router(), "/ui/api/v1/apps", &[]).await.body);
    assert_eq!((list.page.rows.len(), list.groups.len()), (3, 0), "scripts get every application");
    assert_eq!((list.found.apps, list.found.wanted), (3, 6));
}

#[tokio::test]
async fn an_unchanged_response_is_answered_with_304() {
    let core = waiting_and_running();
    let path = "/ui/api/v1/apps?status=running";
    let first = get(core.router(), path, &[]).await;
    let tag = first.headers["etag"].to_str().unwrap().to_owned();
    assert_eq!(first.headers["cache-control"], "no-store", "definitions can hold passwords");
    let again = get(core.router(), path, &[("if-none-match", &tag)]).await;
    assert_eq!((again.status, again.body.as_str()), (StatusCode::NOT_MODIFIED, ""));
    core.create(&command("/new"), 1);
    core.run_on("S1");
    let changed = get(core.router(), path, &[("if-none-match", &tag)]).await;
    assert_eq!(changed.status, StatusCode::OK);
    assert_ne!(changed.headers["etag"].to_str().unwrap(), tag);
}

#[tokio::test]
async fn a_suspended_application_offers_neither_restart_nor_suspend() {
    let core = Core::new();
    core.create(&command("/idle"), 0);
    for address in ["/ui/apps", "/ui/apps/idle"] {
        let page = get(core.router(), address, &[]).await;
        assert_has(&page, &["data-status=\"suspended\"", "modal=scale"]);
        assert!(!page.body.contains("modal=restart"), "{address}");
        assert!(!page.body.contains("modal=suspend"), "{address}");
    }
}

#[tokio::test]
async fn the_kill_dialog_lists_the_selected_instances() {
    let core = Core::new();
    core.create(&command("/web"), 3);
    let tasks = core.run_on("S0");
    let page = get(core.router(), "/ui/apps/web/-/instances", &[]).await;
    assert_has(&page, &["name=\"task\"", "form=\"instances\"", "value=\"kill-scale\""]);
    // The URL that the browser requests when JavaScript is disabled.
    let address = format!("/ui/apps/web?task={}&task={}&modal=kill-scale", tasks[0], tasks[1]);
    let dialog = get(core.router(), &address, &[]).await;
    assert_has(
        &dialog,
        &[
            "Kill these 2 instances and scale the application to 1?",
            "/v2/tasks/delete?scale=true",
            tasks[0].as_str(),
        ],
    );
}

#[tokio::test]
async fn an_instance_count_in_the_url_prefills_the_scale_dialog() {
    let core = waiting_and_running();
    let dialog = get(core.router(), "/ui/apps/nginx?modal=scale&instances=1", &[]).await;
    assert_has(&dialog, &["-d '{\"instances\": 1}'"]);
    // Offer the same agent again: it already has an instance and cannot take another.
    core.run_on("S0");
    let debug = get(core.router(), "/ui/apps/nginx/-/debug", &[]).await;
    assert_has(&debug, &["modal=scale&amp;instances=1"]);
}
