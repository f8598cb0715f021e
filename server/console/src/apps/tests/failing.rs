//! Tests that the application list and pages show why an application is not running.

use super::*;

#[tokio::test]
async fn the_list_and_the_page_say_why_an_application_fails() {
    let core = Core::new();
    core.create(&command("/broken"), 1);
    for attempt in 1..=3 {
        let task = core.run_on("S0").remove(0);
        core.fail("S0", &task, "Command exited with status 3");
        let list = get(core.router(), "/ui/apps", &[]).await;
        assert_has(&list, &["data-status=\"delayed\"", "data-testid=\"cause\"", "Exit status 3"]);
        assert_has(&list, &[&format!("Attempt {attempt}; 0 of 1 running.")]);
        core.advance(60);
    }
    for tab in ["", "/-/configuration", "/-/debug"] {
        let page = get(core.router(), &format!("/ui/apps/broken{tab}"), &[]).await;
        assert_has(&page, &["exits with status 3", "Command exited with status 3", "Attempt 3"]);
    }
    let chinese = get(core.router(), "/ui/apps/broken", &[("accept-language", "zh-CN")]).await;
    assert_has(&chinese, &["以状态码 3 退出", "第 3 次启动", "Command exited with status 3"]);
}

#[tokio::test]
async fn a_failure_is_forgotten_some_minutes_after_its_instance_runs_again() {
    let core = Core::new();
    core.create(&command("/shaky"), 1);
    let task = core.run_on("S0").remove(0);
    core.fail("S0", &task, "Killed by the kernel");
    core.advance(60);
    core.run_on("S0");
    let trouble = async || {
        let list: AppList = json(&get(core.router(), "/ui/api/v1/apps", &[]).await.body);
        list.page.rows[0].trouble.clone()
    };
    let shown = trouble().await.unwrap();
    assert_eq!((shown.message.as_str(), shown.attempt), ("Killed by the kernel", 1));
    assert!(shown.over_ms.is_some(), "the instance is running again");
    core.advance(301);
    assert_eq!(trouble().await, None);
}

#[tokio::test]
async fn a_task_has_a_page_while_it_runs_and_after_it_has_failed() {
    let core = Core::new();
    core.create(&command("/prod/web"), 1);
    let task = core.run_on("S0").remove(0);
    let address = format!("/ui/apps/prod/web/-/tasks/{task}");
    let page = get(core.router(), &address, &[]).await;
    assert_has(
        &page,
        &[
            "data-testid=\"task-facts\"",
            "TASK_RUNNING",
            "host-S0",
            "http://host-S0:31",
            &format!("/ui/tasks/{task}/sandbox"),
            "modal=kill&amp;task=",
        ],
    );
    core.fail("S0", &task, "Container exited with status 137");
    let page = get(core.router(), &address, &[]).await;
    assert_has(
        &page,
        &["TASK_FAILED", "data-testid=\"task-failure\"", "Container exited with status 137"],
    );
    assert!(!page.body.contains("modal=kill"), "a task that has ended cannot be killed");
    let unknown = get(core.router(), "/ui/apps/prod/web/-/tasks/nobody", &[]).await;
    assert_has(&unknown, &["There is no record of this task", "href=\"/ui/apps/prod/web\""]);
}

#[tokio::test]
async fn a_project_whose_service_is_on_a_lost_machine_is_down() {
    let core = Core::new();
    let checks = serde_json::json!([{"protocol": "COMMAND", "command": {"value": "true"}}]);
    let waits = serde_json::json!({"unreachableStrategy": "disabled", "healthChecks": checks});
    attention::create(&core, "/shop/db", 1, waits);
    let task = core.run_on("S0").remove(0);
    let mut passed = update("S0", &task, TaskState::Running);
    passed.healthy = Some(true);
    core.apply(Command::StatusUpdate(passed));
    core.create(&command("/shop/web"), 1);
    core.run_on("S1");
    core.apply(Command::StatusUpdate(update("S0", &task, TaskState::Unreachable)));
    let list: AppList = json(&get(core.router(), "/ui/api/v1/apps?group=/", &[]).await.body);
    assert_eq!(list.groups[0].alarm, Some((AppStatus::Unscheduled, 1)));
    let page = get(core.router(), "/ui/apps/shop/db", &[]).await;
    assert_has(&page, &["is-danger", "Down"]);
    assert_eq!(core.snapshot().unwrap().apps[&AppId::parse("/shop/db").unwrap()].counts.healthy, 1);
    let detail: AppDetail = json(&get(core.router(), "/ui/api/v1/app?id=/shop/db", &[]).await.body);
    assert_eq!((detail.row.tally.healthy, detail.instances[0].healthy), (0, None));
}

#[tokio::test]
async fn an_instance_names_its_machine() {
    let core = Core::new();
    core.create(&command("/web"), 1);
    core.run_on("S0");
    let agent = marathon_core::roster::Agent {
        host: "host-S0".into(),
        address: None,
        presence: Default::default(),
        attributes: Arc::new(model::Attributes::parse("ekiden.machine:kitchen").unwrap()),
        is_deactivated: false,
        is_emptying: false,
        unavailability: None,
    };
    let agents = vec![("S0".into(), Some(agent))];
    core.apply(Command::AgentsListed { agents, is_complete: true });
    let page = get(core.router(), "/ui/apps/web/-/instances", &[]).await;
    assert_has(&page, &["data-testid=\"cell-host\">kitchen"]);
}
