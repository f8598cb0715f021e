//! What the keys of a service become.

use super::*;

#[test]
fn no_limit_is_invented() {
    for (members, expected) in [
        ("", json!([0.1, 128, {"cpus": "unlimited", "mem": "unlimited"}])),
        ("cpus: 2, mem_limit: 1.5GB", json!([0.1, 128, {"cpus": 2.0, "mem": 1536.0}])),
        (
            "deploy: {resources: {reservations: {cpus: '1', memory: 64M}}}",
            json!([1.0, 64, {"cpus": "unlimited", "mem": "unlimited"}]),
        ),
    ] {
        let all = of(&file(members));
        assert_eq!(json!(["cpus", "mem", "resourceLimits"].map(|it| &all.json("a")[it])), expected);
    }
}

#[test]
fn commands_are_split_but_need_no_shell() {
    for (members, entrypoint, arguments) in [
        (r#"command: 'x "a b" #c'"#, None, json!(["x", "a b", "#c"])),
        ("entrypoint: [sh, -c], command: ['a b']", Some("sh"), json!(["-c", "a b"])),
        ("entrypoint: '', command: x y", Some("x"), json!(["y"])),
        ("entrypoint: x", Some("x"), Value::Null),
    ] {
        let all = of(&file(members));
        assert_eq!(
            (all.parameters("a", "entrypoint").pop(), &all.json("a")["args"]),
            (entrypoint, &arguments)
        );
    }
}

#[test]
fn a_check_is_as_patient_as_under_docker() {
    let all = of(&file(
        "healthcheck: {test: [CMD, /check, a b], interval: 1m30s, retries: 2, timeout: 500ms, start_period: 10m}",
    ));
    let check = &all.json("a")["healthChecks"][0];
    assert_eq!(check["command"]["value"], r#"["/check","a b"]"#);
    assert_eq!(
        ["intervalSeconds", "maxConsecutiveFailures", "timeoutSeconds", "gracePeriodSeconds"]
            .map(|it| &check[it]),
        [90, 4, 1, 780]
    );
    assert_eq!(
        of(&file("healthcheck: {test: [NONE]}")).parameters("a", "no-healthcheck"),
        ["true"]
    );
}

#[test]
fn conditions_modes_and_schedules_decide_what_is_a_job() {
    let all = of("services:
  web: {image: i, restart: 'no', ports: [80], depends_on: {migrate: {condition: service_completed_successfully}, gone: {required: false}}}
  migrate: {image: i, restart: 'on-failure:2', depends_on: {db: {condition: service_healthy}}}
  seed: {image: i, deploy: {mode: replicated-job}, depends_on: [web]}
  db: {image: i, restart: unless-stopped}
  report: {image: i, x-ekiden: {schedule: '@daily', timezone: Asia/Shanghai}}");
    let members = all.project.iter().flat_map(|it| &it.members);
    assert_eq!(
        Vec::from_iter(members.map(|it| (it.id.name().unwrap(), it.kind, it.is_awaited))),
        [
            ("db", Kind::App, true),
            ("report", Kind::Scheduled, false),
            ("migrate", Kind::Once, true),
            ("web", Kind::App, false),
            ("seed", Kind::Once, false)
        ]
    );
    assert_eq!(
        (&all.json("web")["dependencies"], &all.json("migrate")["retries"]),
        (&json!(["/shop/migrate"]), &json!(2))
    );
    assert_eq!(all.problems(), [Problem::NoHealthCheck("db".into())]);
}

#[test]
fn deploy_says_how_many_run_and_where() {
    let all = of(&file(
        "deploy: {replicas: 3, placement: {constraints: [node.labels.rack != a.1, node.role == manager]}}, x-ekiden: {constraints: ['hostname:UNIQUE']}",
    ));
    assert_eq!(
        all.json("a")["constraints"],
        json!([["hostname", "UNIQUE"], ["rack", "UNLIKE", "a\\.1"]])
    );
    assert_eq!((&all.json("a")["instances"], all.warnings.len()), (&json!(3), 1));
    assert_eq!(of(&file("deploy: {mode: global}")).json("a")["onEveryAgent"], true);
}

#[test]
fn a_service_that_scales_itself_is_translated_for_its_most_instances() {
    let rule = "x-ekiden: {autoscale: {min: 2, max: 9, cpu_percent: 70, scale_down_after: 1m}}";
    let expected = json!({"min": 2, "max": 9, "cpuPercent": 70, "scaleDownAfterSeconds": 60});
    let all = of(&file(&format!("ports: ['1-99:1-99'], {rule}")));
    assert_eq!((&all.json("a")["autoscale"], &all.json("a")["instances"]), (&expected, &json!(1)));
    assert_eq!(all.json("a")["constraints"], json!([["hostname", "UNIQUE"]]));
    let new = |members: &str| of(&file(members));
    assert_eq!(new(rule).json("a")["service"]["lifetime"]["restart"], "always");
    assert_eq!(new(rule).problems(), [Problem::ShareOfDefault(70)]);
    assert!(new(&format!("restart: on-failure, {rule}")).error().contains("unless-stopped"));
    for flawed in ["{max: 2}", "{cpu_percent: 1}", "true"] {
        assert!(new(&format!("x-ekiden: {{autoscale: {flawed}}}")).error().contains("max: 10"));
    }
    let job = new("x-ekiden: {schedule: '@daily', autoscale: {max: 2, cpu_percent: 1}}");
    assert_eq!(job.problems(), [Problem::NoEffect]);
}

#[test]
fn gpus_are_asked_of_the_engine() {
    let all = of(&file(
        "deploy: {resources: {reservations: {devices: [{capabilities: [gpu], count: 2}]}}}",
    ));
    assert_eq!(
        (all.parameters("a", "gpus"), all.problems()),
        (vec!["2"], vec![Problem::NotReserved])
    );
}

#[test]
fn all_services_of_a_project_sleep_together_unless_a_schedule_would_miss_them() {
    let project = |more| {
        of(&format!(
            "{{x-ekiden: {{sleep_after: 30m}}, services: {{a: {{image: i}}, b: {{image: i, {more}}}}}}}"
        ))
    };
    let all = project("deploy: {mode: global}");
    assert_eq!(
        ["a", "b"].map(|it| all.json(it)["service"]["sleepAfterSeconds"].as_u64()),
        [Some(1_800), None]
    );
    assert!(
        project("x-ekiden: {schedule: '@daily'}")
            .error()
            .contains("would find the services asleep")
    );
}
