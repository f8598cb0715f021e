//! What Marathon's leader says needs attention.

use axum::Extension;
use marathon_core::health::Outcome;
use marathon_core::strategy::Strategy;
use serde_json::{Value, json};
use web::auth::{self, Caller, Identity};

use super::*;

/// An app with `more` in its definition.
pub(super) fn create(core: &Core, id: &str, instances: u32, more: Value) {
    let mut app = json!({"id": id, "cmd": "x", "cpus": 0.5, "mem": 32, "backoffSeconds": 30});
    app.as_object_mut().unwrap().extend(more.as_object().unwrap().clone());
    core.create(app.to_string().as_bytes(), instances);
}

pub(super) fn edit(core: &Core, id: &str, update: &str) {
    let app = &core.snapshot().unwrap().apps[&AppId::parse(id).unwrap()];
    let spec = Box::new(app.definition.spec.merged(json(update)).unwrap());
    let changes = vec![AppChange::Put { spec, based_on: None }];
    let request = RequestId(3);
    core.apply(Command::ChangeApps(ChangeApps { request, changes, force: true, caller: None }));
}

pub(super) async fn concerns(core: &Arc<Core>) -> Vec<Value> {
    let answer: Value = json(&get(core.router(), "/ekiden/v1/attention", &[]).await.body);
    answer["concerns"].as_array().unwrap().clone()
}

pub(super) async fn only(core: &Arc<Core>) -> Value {
    let [only] = concerns(core).await.try_into().unwrap();
    only
}

#[tokio::test]
async fn running_out_of_memory_offers_twice_the_limit_until_the_app_is_changed() {
    for (more, limit) in [(json!({}), 32.0), (json!({"resourceLimits": {"mem": 100}}), 100.0)] {
        let core = Core::new();
        create(&core, "/a", 1, more);
        let task = core.run_on("S0").remove(0);
        assert_eq!(concerns(&core).await, [] as [Value; 0]);
        assert_has(&get(core.router(), "/ui/apps", &[]).await, &["Nothing needs attention"]);
        core.fail(
            "S0",
            &task,
            "Memory limit exceeded: Requested: 64MB\n\nMEMORY STATISTICS: \nrss 1",
        );
        let concern = only(&core).await;
        assert_eq!(concern["cause"], json!({"kind": "out_of_memory", "limit": limit}));
        assert_eq!(
            concern["fixes"][0],
            json!({"action": "raise", "resource": "mem", "to": 2.0 * limit})
        );
        edit(&core, "/a", r#"{"cmd": "y"}"#);
        assert_eq!(concerns(&core).await, [] as [Value; 0]);
    }
}

#[tokio::test]
async fn a_deployment_is_no_success_while_its_app_crashes() {
    let core = Core::new();
    create(&core, "/a", 1, json!({}));
    core.fail("S0", &core.run_on("S0")[0], "Command exited with status 3");
    assert_has(&get(core.router(), "/ui/changes", &[]).await, &["Deployed, but failing"]);
    core.advance(60);
    core.run_on("S0");
    assert_has(&get(core.router(), "/ui/changes", &[]).await, &["Succeeded"]);
}

#[tokio::test]
async fn the_button_of_a_fix_opens_the_review_with_that_change() {
    let core = Core::new();
    create(&core, "/a", 1, json!({}));
    core.fail("S0", &core.run_on("S0")[0], "Memory limit exceeded");
    let page = get(core.router(), "/ui/apps", &[]).await;
    assert_has(&page, &["Raise to 64 MiB…"]);
    let link =
        page.body.split("href=\"").find(|it| it.starts_with("/ui/apps/a?modal=edit&amp;fix="));
    let link = link.unwrap().split('"').next().unwrap().replace("&amp;", "&");
    assert_has(
        &get(core.router(), &link, &[]).await,
        &["btn-submit-app", "curl -X PUT", "\"mem\": 64.0"],
    );
    let nonsense = get(core.router(), "/ui/apps/a?modal=edit&fix=%7B", &[]).await;
    assert_has(&nonsense, &["btn-review"]);
}

#[tokio::test]
async fn a_failure_calms_down_and_then_ends_once_the_instance_runs_again() {
    let core = Core::new();
    create(&core, "/a", 1, json!({}));
    core.fail("S0", &core.run_on("S0")[0], "Command exited with status 3");
    core.advance(60);
    core.run_on("S0");
    assert_eq!(only(&core).await["severity"], "critical", "it may crash again at once");
    core.advance(30);
    assert_eq!(only(&core).await["severity"], "warning");
    core.advance(270);
    assert_eq!(concerns(&core).await, [] as [Value; 0]);
}

#[tokio::test]
async fn ending_with_status_0_is_explained_but_is_no_failure_for_marathons_api() {
    let core = Core::new();
    create(&core, "/a", 1, json!({}));
    let task = core.run_on("S0").remove(0);
    core.apply(Command::StatusUpdate(update("S0", &task, TaskState::Finished)));
    assert_eq!(only(&core).await["cause"]["kind"], "ended_with_zero");
    let page = get(core.router(), "/ui/apps/a/-/timeline", &[]).await;
    assert_has(&page, &["Applications must keep running.", "Ended with status 0"]);
    assert!(core.snapshot().unwrap().apps.values().all(|app| app.last_failure.is_none()));
}

/// Lets the next probe of a health check fail.
fn refuse_a_probe(core: &Core) {
    answer_a_probe(core, Outcome::Failed("Connection refused".to_owned()));
}

fn answer_a_probe(core: &Core, outcome: Outcome) {
    let probe = (0..20).find_map(|_| {
        core.apply(Command::Tick).into_iter().find_map(|effect| match effect {
            Effect::Probe(request) => Some(request.id),
            _ => None,
        })
    });
    core.apply(Command::Probed { probe: probe.unwrap(), outcome });
}

#[tokio::test]
async fn a_check_is_starting_during_its_grace_period_and_failing_afterwards() {
    let core = Core::new();
    let check = json!({"path": "/up", "gracePeriodSeconds": 60, "intervalSeconds": 5, "timeoutSeconds": 1, "maxConsecutiveFailures": 1});
    create(&core, "/a", 1, json!({"healthChecks": [check]}));
    let task = core.run_on("S0").remove(0);
    // The failure of the early one does not count.
    refuse_a_probe(&core);
    refuse_a_probe(&core);
    let concern = only(&core).await;
    assert_eq!(concern["severity"], "notice");
    assert_eq!(concern["cause"]["finding"], "Connection refused");
    let page = get(core.router(), &format!("/ui/apps/a/-/tasks/{task}"), &[]).await;
    assert_has(&page, &["/up on host-S0: Connection refused. Failures count in"]);
    assert_has(&get(core.router(), "/ui/apps/a", &[]).await, &["0 Unhealthy"]);

    core.0.lock().unwrap().1 = core.now() + std::time::Duration::from_secs(60);
    refuse_a_probe(&core);
    assert_eq!(only(&core).await["cause"]["instances"], 1);
    let deployments = get(core.router(), "/ui/deployments", &[]).await;
    assert_has(&deployments, &["fails its health check on 1 instance"]);
}

#[tokio::test]
async fn every_kill_for_a_failed_check_is_in_the_timeline() {
    let core = Core::new();
    let check = json!({"gracePeriodSeconds": 0, "intervalSeconds": 5, "timeoutSeconds": 1, "maxConsecutiveFailures": 1});
    create(&core, "/a", 1, json!({"healthChecks": [check]}));
    for _ in 0..3 {
        let task = core.run_on("S0").remove(0);
        refuse_a_probe(&core);
        refuse_a_probe(&core);
        core.apply(Command::StatusUpdate(update("S0", &task, TaskState::Killed)));
    }
    let page = get(core.router(), "/ui/apps/a/-/timeline", &[]).await;
    assert_eq!(page.body.matches("data-testid=\"failure\"").count(), 3);
}

#[tokio::test]
async fn each_shortage_is_named_with_the_fix_that_fits_it() {
    let too_little = |resource, needed, most| json!({"kind": "too_little", "resource": resource, "needed": needed, "most": most, "host": "host-S0"});
    let lower = |resource, to| json!({"action": "lower", "resource": resource, "to": to});
    let agent = json!({"action": "add_agent"});
    for (instances, more, why, fixes) in [
        (1, json!({"cpus": 16}), too_little("cpus", 16.0, 4.0), json!([lower("cpus", 4.0), agent])),
        (
            1,
            json!({"mem": 5000}),
            too_little("mem", 5000.0, 4096.0),
            json!([lower("mem", 4096.0), agent]),
        ),
        (
            1,
            json!({"cpus": 4, "executor": "/e", "executorResources": {"cpus": 1}}),
            too_little("cpus", 5.0, 4.0),
            json!([lower("cpus", 3.0), agent]),
        ),
        (
            1,
            json!({"cpus": 16, "mem": 5000}),
            json!({"kind": "too_little", "resource": "cpus", "needed": 16.0, "most": 4.0, "host": "host-S0", "also": ["mem"]}),
            json!([{"action": "edit"}, agent]),
        ),
        (
            1,
            json!({"requirePorts": true, "portDefinitions": [{"port": 9}]}),
            json!({"kind": "port_outside", "port": 9, "offered": [31000, 32000]}),
            json!([{"action": "any_port"}]),
        ),
        (
            2,
            json!({"constraints": [["hostname", "UNIQUE"]]}),
            json!({"kind": "on_every_host"}),
            json!([{"action": "scale", "to": 1}, {"action": "edit"}, agent]),
        ),
        (
            1,
            json!({"constraints": [["rack", "LIKE", "b"]]}),
            json!({"kind": "constraints", "constraints": ["rack:LIKE:b"]}),
            json!([{"action": "edit"}, agent]),
        ),
    ] {
        let core = Core::new();
        create(&core, "/a", instances, more);
        assert_eq!(concerns(&core).await, [] as [Value; 0], "offers take a moment");
        core.run_on("S0");
        core.run_on("S0");
        let concern = only(&core).await;
        assert_eq!((&concern["cause"]["why"], &concern["fixes"]), (&why, &fixes));
    }
}

#[tokio::test]
async fn offers_of_agents_that_are_lost_or_silent_do_not_count_as_free() {
    let core = Core::new();
    create(&core, "/small", 1, json!({}));
    let task = core.run_on("S2").remove(0);
    create(&core, "/a", 1, json!({"mem": 5000}));
    let host = async || concerns(&core).await[0]["cause"]["why"]["host"].clone();
    for agent in ["S0", "S1", "S2"] {
        core.run_on(agent);
    }
    assert_eq!(host().await, "host-S2");
    core.apply(Command::StatusUpdate(update("S2", &task, TaskState::Unreachable)));
    assert_eq!(host().await, "host-S1");
    core.advance(200);
    core.run_on("S0");
    assert_eq!(host().await, "host-S0");
}

#[tokio::test]
async fn an_app_stays_listed_during_the_delay_after_its_agent_has_gone() {
    let core = Core::new();
    create(&core, "/a", 1, json!({}));
    let gone = update("S0", &core.run_on("S0")[0], TaskState::GoneByOperator);
    let message = Some("Agent has been marked gone".to_owned());
    core.apply(Command::StatusUpdate(StatusUpdate { message, ..gone }));
    assert_eq!(only(&core).await["cause"]["kind"], "failed");
    assert_has(&get(core.router(), "/ui/apps", &[]).await, &[". Agent has been marked gone"]);
    let filtered = get(core.router(), "/ui/apps?q=a", &[]).await;
    assert!(!filtered.body.contains(r#"data-testid="attention""#));
}

#[tokio::test]
async fn an_automatic_rollback_is_told_with_its_cause_until_the_next_change() {
    let core = Core::new();
    create(&core, "/a", 2, json!({}));
    core.run_on("S0");
    let strategy =
        Strategy::parse(json(r#"{"upgrade": {"type": "canary", "steps": [{"share": 0.5}]}}"#));
    let (app, strategy) = (AppId::parse("/a").unwrap(), strategy.unwrap());
    core.apply(Command::SetStrategy { request: RequestId(4), app, strategy });
    edit(&core, "/a", r#"{"cmd": "exit 1"}"#);
    core.fail("S0", &core.run_on("S0")[0], "Command exited with status 1");
    core.run_on("S1");
    core.advance(3_600);
    let because = json!({"kind": "exit_status", "status": 1});
    assert_eq!(only(&core).await["cause"], json!({"kind": "rolled_back", "because": because}));
    edit(&core, "/a", r#"{"instances": 1}"#);
    assert_eq!(concerns(&core).await, [] as [Value; 0]);
}

#[tokio::test]
async fn an_upgrade_that_crashes_offers_its_rollback_first() {
    let core = Core::new();
    create(
        &core,
        "/a",
        1,
        json!({"healthChecks": [{"protocol": "COMMAND", "command": {"value": "true"}}]}),
    );
    core.run_on("S0");
    edit(&core, "/a", r#"{"cmd": "exit 1"}"#);
    core.fail("S0", &core.run_on("S0")[0], "Command exited with status 1");
    assert_eq!(only(&core).await["fixes"][0]["action"], "roll_back");
}

#[tokio::test]
async fn a_lost_agent_stays_in_the_timeline_after_its_instance_is_replaced() {
    let core = Core::new();
    create(&core, "/a", 1, json!({}));
    let task = core.run_on("S0").remove(0);
    core.apply(Command::StatusUpdate(update("S0", &task, TaskState::Unreachable)));
    core.run_on("S1");
    assert_eq!(concerns(&core).await, [] as [Value; 0]);
    let page = get(core.router(), "/ui/apps/a/-/timeline", &[]).await;
    assert_has(
        &page,
        &["Agent host-S0 was lost, and the instance with it.", "Replaced on host-S1."],
    );
}

#[tokio::test]
async fn an_instance_that_waits_for_its_lost_agent_needs_attention() {
    let core = Core::new();
    create(&core, "/a", 1, json!({"unreachableStrategy": "disabled"}));
    let task = core.run_on("S0").remove(0);
    core.apply(Command::StatusUpdate(update("S0", &task, TaskState::Unreachable)));
    assert_eq!(only(&core).await["cause"], json!({"kind": "unreachable", "instances": 1}));
}

#[tokio::test]
async fn groups_and_roles_narrow_the_list_and_wrong_parameters_are_refused() {
    let core = Core::new();
    for id in ["/shop/web", "/shopping", "/bank/vault"] {
        create(&core, id, 1, json!({"cpus": 99}));
    }
    core.advance(10);
    let as_user = |role| {
        let identity = Identity::User { name: "dana".to_owned(), role };
        core.router().layer(Extension(Caller { identity, acls: None }))
    };
    let deployer = as_user(auth::Role::Deployer { groups: vec!["/shop".to_owned()] });
    for (router, path) in [
        (core.router(), "/ekiden/v1/attention?app=/shop"),
        (core.router(), "/ui/apps?group=/shop"),
        (deployer.clone(), "/ekiden/v1/attention"),
    ] {
        let answer = get(router, path, &[]).await;
        assert_has(&answer, &["/shop/web", "no_place"]);
        assert!(!answer.body.contains("/shopping") && !answer.body.contains("vault"), "{path}");
    }
    let viewer = get(as_user(auth::Role::Viewer), "/ui/apps", &[]).await;
    assert!(viewer.body.contains("has no place") && !viewer.body.contains("data-testid=\"fix\""));
    let own = get(deployer, "/ui/api/v1/attention/own", &[]).await;
    assert_eq!(own.status, StatusCode::FORBIDDEN);
    for (query, message) in [
        ("app=A%20B", "must be the id"),
        ("ap=/a", "`ap` is unknown"),
        ("app=/a&agent=S", "only once"),
    ] {
        let refused = get(core.router(), &format!("/ekiden/v1/attention?{query}"), &[]).await;
        assert_eq!(refused.status, StatusCode::BAD_REQUEST);
        assert_has(&refused, &[message]);
    }
}

#[tokio::test]
async fn many_concerns_of_one_kind_are_folded_on_a_page_and_a_script_gets_all() {
    let core = Core::new();
    create(&core, "/z", 1, json!({}));
    core.fail("S0", &core.run_on("S0")[0], "Command exited with status 3");
    for number in 0..60 {
        create(&core, &format!("/a{number}"), 1, json!({}));
    }
    core.advance(10);
    assert_eq!(concerns(&core).await.len(), 62, "`/z` has failed, and now waits too");
    let page = get(core.router(), "/ui/apps", &[]).await;
    assert_eq!(page.body.matches("data-testid=\"concern\"").count(), 54);
    assert!(page.body.find("exits with status 3").unwrap() < page.body.find("59 more").unwrap());
    assert_has(&page, &["8 more are not listed here."]);
}

#[tokio::test]
async fn a_lost_machine_is_no_concern_of_its_apps() {
    let core = Core::new();
    let check = json!({"intervalSeconds": 5, "timeoutSeconds": 1, "maxConsecutiveFailures": 0});
    create(&core, "/a", 1, json!({"healthChecks": [check]}));
    let task = core.run_on("S0").remove(0);
    answer_a_probe(&core, Outcome::Connected);
    refuse_a_probe(&core);
    assert_eq!(concerns(&core).await, [] as [Value; 0], "its machine may be about to be lost");
    core.advance(20);
    assert_eq!(only(&core).await["cause"]["kind"], "check_failing");
    core.apply(Command::StatusUpdate(StatusUpdate {
        message: Some("Container exited with status 137".to_owned()),
        cause: Some(model::cause::EndCause::MachineLost),
        ..update("S0", &task, TaskState::Failed)
    }));
    assert_eq!(concerns(&core).await, [] as [Value; 0]);
    assert_has(&get(core.router(), "/ui/apps/a/-/timeline", &[]).await, &["host-S0 was lost"]);
}
