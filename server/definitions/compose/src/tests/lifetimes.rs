//! `restart`, `healthcheck` and `depends_on`.

use model::lifetime::ImageCheck;

use super::*;

fn with_check(text: &str, check: Option<ImageCheck>) -> Translation {
    with(text, &[], |input| {
        let image = Resolved { volumes: Some(Vec::new()), check, ..Resolved::unseen("i") };
        input.images.insert("a".to_owned(), image);
    })
}

fn lifetime<'a>(all: &'a Translation, name: &str) -> &'a Value {
    &task_of(all.json(name))["service"]["lifetime"]
}

#[test]
fn a_service_is_an_app_with_its_restart_unless_the_file_makes_it_a_job() {
    for (members, restart) in [
        ("", "on-failure"),
        ("restart: ''", "on-failure"),
        ("restart: 'no'", "no"),
        ("restart: 'no', volumes: [/data]", "no"),
        ("restart: on-failure:2", "on-failure:2"),
        ("restart: on-failure:0", "on-failure"),
        ("restart: unless-stopped", "always"),
        ("restart: always, deploy: {restart_policy: {condition: none}}", "no"),
        ("deploy: {restart_policy: {condition: on-failure, max_attempts: 4}}", "on-failure:4"),
    ] {
        let all = with_check(&file(members), None);
        assert_eq!((all.member("a").kind, all.problems()), (Kind::App, vec![]), "{members}");
        assert_eq!(lifetime(&all, "a")["restart"], restart, "{members}");
        assert_eq!(all.json("a")["maxLaunchDelaySeconds"], 60);
    }
    let job = with_check(&file("deploy: {mode: replicated-job}"), None);
    assert_eq!(job.member("a").kind, Kind::Once);
}

#[test]
fn a_healthcheck_is_merged_with_that_of_the_image() {
    let image = ImageCheck::of(
        &json!({"Test": ["CMD-SHELL", "own"], "Interval": 2_000_000_000, "Retries": 4}),
    );
    for (check, expected) in [
        ("", json!(["own", 2, 8, 64])),
        ("healthcheck: {interval: 60s, start_period: 5s}", json!(["own", 60, 245, 6])),
        ("healthcheck: {test: [], retries: 1}", json!(["own", 2, 2, 61])),
        ("healthcheck: {test: other, start_interval: 1s}", json!(["other", 2, 8, 64])),
        ("healthcheck: {test: [NONE], retries: 1}", json!([null, null, null, null])),
        ("healthcheck: {disable: true}", json!([null, null, null, null])),
    ] {
        let all = with_check(&file(check), Some(image.clone()));
        let it = &all.json("a")["healthChecks"][0];
        let numbers = ["intervalSeconds", "gracePeriodSeconds", "maxConsecutiveFailures"];
        let found = Value::from_iter(
            [&it["command"]["value"]].into_iter().chain(numbers.map(|key| &it[key])).cloned(),
        );
        assert_eq!((found, all.problems()), (expected, vec![]), "{check}");
        assert_eq!(lifetime(&all, "a")["patientCheck"].is_object(), it.is_object());
        assert_eq!(Resolved::recorded(all.json("a")).unwrap().check.as_ref(), Some(&image));
    }
    let first = with_check(&file(""), Some(image));
    assert_eq!(first.then(&file("")).json("a")["healthChecks"], first.json("a")["healthChecks"]);
}

#[test]
fn each_dependency_keeps_its_condition() {
    let text = "services:
  a: {image: i, healthcheck: {test: x}}
  init: {image: i, restart: 'no'}
  migrate: {image: i, depends_on: {a: {condition: service_healthy}}, links: [a]}
  web: {image: i, depends_on: {migrate: {condition: service_completed_successfully}, a: {condition: service_healthy, required: false}}}
  worker: {image: i, depends_on: [a, init, migrate]}";
    let all = with_check(text, None);
    assert_eq!(all.problems(), []);
    assert_eq!(*lifetime(&all, "migrate"), json!({"dependsOn": {"a": "healthy"}}));
    assert_eq!(lifetime(&all, "web")["dependsOn"], json!({"a": "checked"}));
    assert_eq!(lifetime(&all, "worker")["dependsOn"], json!({"a": "started", "init": "started"}));
    assert_eq!(
        all.json("worker")["dependencies"],
        json!(["/shop/a", "/shop/init", "/shop/migrate"])
    );
}
