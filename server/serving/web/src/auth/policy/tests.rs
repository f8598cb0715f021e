//! Tests of roles and ACLs.

use serde_json::{Value, json};

use super::*;

fn with_acls(acls: &Value, identity: Identity) -> Caller {
    Caller { identity, acls: Some(Arc::new(acls.to_string().parse().unwrap())) }
}

fn principal(name: &str) -> Identity {
    Identity::Principal(name.to_owned())
}

fn user(role: Role) -> Identity {
    Identity::User { name: "ada".to_owned(), role }
}

#[test]
fn the_first_matching_rule_decides() {
    let acls = json!({"run_tasks": [
        {"principals": {"values": ["ops"]}, "users": {"type": "ANY"}},
        {"principals": {"values": ["web"]}, "users": {"values": ["www"]}},
        {"principals": {"values": ["web"]}, "users": {"type": "NONE"}},
        {"principals": {"type": "NONE"}, "users": {"values": ["root"]}},
    ]});
    for (identity, expected) in [
        (principal("ops"), [true, true, true]),
        (principal("web"), [false, true, false]),
        (principal("other"), [false, true, true]),
        (Identity::Anonymous, [false, true, true]),
        (user(Role::Operator), [false, true, true]),
        (user(Role::Viewer), [false, false, false]),
        (Identity::Cluster, [true, true, true]),
    ] {
        let caller = with_acls(&acls, identity);
        let allowed =
            ["root", "www", "guest"].map(|name| caller.check(Action::RunTask, Some(name)).is_ok());
        assert_eq!(allowed, expected, "{:?}", caller.identity);
        assert_eq!(caller.may_on_all(Action::RunTask), expected == [true; 3]);
    }
}

#[test]
fn a_percent_sign_matches_all_nested_roles() {
    let acls = json!({"permissive": false, "view_roles": [{"principals": {"type": "ANY"}, "roles": {"values": ["a/%"]}}]});
    let caller = with_acls(&acls, Identity::Anonymous);
    let allowed =
        ["a", "ab", "a/b", "a/b/c"].map(|role| caller.check(Action::ViewRole, Some(role)).is_ok());
    assert_eq!(allowed, [false, false, true, true]);
}

#[test]
fn with_acls_a_principal_needs_a_rule_to_administer() {
    let acls = json!({"administer_clusters": [{"principals": {"values": ["ops"]}, "clusters": {"type": "ANY"}}]});
    let allowed = [principal("ops"), principal("web"), user(Role::Operator)]
        .map(|identity| with_acls(&acls, identity).check(Action::Administer, None).is_ok());
    assert_eq!(allowed, [true, false, true]);
}

#[test]
fn a_deployer_is_confined_to_its_groups() {
    let caller =
        Caller { identity: user(Role::Deployer { groups: vec!["/shop".to_owned()] }), acls: None };
    for (id, is_allowed) in
        [("/shop", true), ("/shop/eu/web", true), ("/shopping", false), ("/", false)]
    {
        let id = PathId::parse(id).unwrap();
        assert_eq!(caller.may_see(&id), is_allowed, "{id}");
    }
}

#[test]
fn errors_describe_the_mistake_in_the_acls() {
    let any = json!({"type": "ANY"});
    for (acls, expected) in [
        (json!({"run_task": []}), "did you mean `run_tasks`?"),
        (json!({"permissive": 0}), "must be true or false"),
        (
            json!({"get_endpoints": [{"principals": any, "paths": {"values": ["/files/debug", "/state"]}}]}),
            "path 2 is not one that this ACL can protect (/containers, ",
        ),
        (json!({"run_tasks": [{"principals": any, "roles": any}]}), "`principals` and `users`"),
        (
            json!({"run_tasks": [{"principals": {"value": ["a"]}, "users": any}]}),
            "`run_tasks[0]`: `principals` must be",
        ),
        (
            json!({"drain_agents": [{"principals": any, "agents": {"values": ["a"]}}]}),
            "cannot be listed by name",
        ),
    ] {
        let problem = acls.to_string().parse::<Acls>().unwrap_err();
        assert!(problem.contains(expected), "{problem}");
    }
}

#[test]
fn no_page_can_change_the_log_level_with_a_get() {
    for (method, name, value, is_allowed) in [
        ("GET", "user-agent", "curl/8.5.0", true),
        ("GET", "sec-fetch-site", "none", true),
        ("GET", "sec-fetch-site", "same-site", false),
        ("GET", "sec-fetch-site", "cross-site", false),
        ("GET", "referer", "http://other.example/", false),
        ("HEAD", "user-agent", "Mozilla/5.0", false),
        ("POST", "user-agent", "Mozilla/5.0", true),
    ] {
        let request = http::Request::builder().uri("/logging/toggle?level=1&duration=1secs");
        let request = request.method(method).header(name, value).body(()).unwrap();
        assert_eq!(
            Caller::default().check_toggle(&request).is_ok(),
            is_allowed,
            "{method} {value}"
        );
    }
}

#[test]
fn a_balancer_may_use_only_the_routes_of_balancers_and_name_servers() {
    let caller = Caller { identity: user(Role::Balancer), acls: None };
    let may = |request: &&str| {
        let (method, path) = request.split_once(' ').unwrap();
        caller.check_balancer(&method.parse().unwrap(), path).is_ok()
    };
    let needed = [
        "GET /ekiden/v1/routes",
        "GET /ekiden/v1/directory",
        "PUT /ekiden/v1/balancers/a",
        "POST /ekiden/v1/certificate_store",
        "DELETE /ekiden/v1/consumers/balancer/a",
    ];
    let others = [
        "GET /v2/apps",
        "GET /state",
        "GET /files/read",
        "POST /ekiden/v1/members",
        "GET /ekiden/v1/consumers",
        "POST /ekiden/v1/users/a/tokens/b",
        "GET /ui/",
    ];
    assert!(needed.iter().all(may) && !others.iter().any(may));
}

#[test]
fn of_a_sandbox_a_viewer_reads_only_the_output_of_an_app() {
    let (app, job) = ("shop_web.instance-1._app.1", "shop_dump.job-1._app.1");
    for (task, file, is_allowed) in [
        (app, "stdout", true),
        (app, "stderr.2", true),
        (app, "stdout.incomplete", true),
        (app, "tasks/member/stdout", true),
        (app, "", false),
        (app, "app.conf", false),
        (app, "stdout.conf", false),
        (app, "uploads/stdout", false),
        (app, "tasks/../stdout", false),
        (app, "frameworks/f/executors/e/runs/r/stdout", false),
        (job, "stdout", false),
    ] {
        let path = format!("/agent/frameworks/f/executors/{task}/runs/latest/{file}");
        let may_read = |caller: Caller| caller.check_file(&path, |_| None).is_ok();
        assert_eq!(may_read(samples::user(Role::Viewer)), is_allowed, "{path}");
        assert!(may_read(samples::user(Role::Operator)), "{path}");
    }
}
