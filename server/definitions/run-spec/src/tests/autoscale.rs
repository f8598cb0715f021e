//! `autoscale`.

use serde_json::{Value, json};
use wire::marathon::PostedApp;

use super::*;

fn web(more: Value) -> Value {
    let app =
        json!({"id": "/web", "cmd": "x", "autoscale": {"min": 2, "max": 9, "cpuPercent": 70}});
    with(app, more)
}

#[track_caller]
fn assert_refused(app: Value, words: &str) {
    let refusal = parse(&app).unwrap_err().to_string();
    assert!(refusal.contains(words), "{refusal}");
}

fn update(json: &Value) -> PostedApp {
    serde_json::from_value(json.clone()).unwrap()
}

#[test]
fn it_is_stored_kept_and_removed_like_any_addition_but_restarts_nothing() {
    let app = spec(&web(json!({"instances": 5})));
    assert_eq!(RunSpec::restore(&app.to_record()).unwrap(), app);
    let shown = json!({"min": 2, "max": 9, "cpuPercent": 70, "scaleDownAfterSeconds": 300});
    assert_eq!(render::json(&app)["autoscale"], shown);
    assert_eq!(render::definition(&app).autoscale, None);
    let mut whole = update(&json!({"id": "/web", "cmd": "y"}));
    app.keep_additions(&mut whole);
    assert_eq!(RunSpec::parse(whole).unwrap().autoscale(), app.autoscale());
    for (rule, instances) in [(json!({}), 5), (json!({"max": 3, "requestsInFlight": 1}), 3)] {
        let new = app.merged(update(&json!({"autoscale": rule}))).unwrap();
        assert!(new.autoscale() != app.autoscale() && !new.is_upgrade_from(&app));
        assert_eq!(new.instances(), instances);
    }
}

#[test]
fn a_flawed_rule_is_refused_with_its_member() {
    for (rule, words) in [
        (json!(true), "must be an object"),
        (json!({"min": -1, "max": 2, "cpuPercent": 1}), "from 0 to"),
        (json!({"min": 3, "max": 2, "cpuPercent": 1}), "from 3 to"),
        (json!({"cpuPercent": 1}), "is missing"),
        (json!({"max": 2}), "exactly one target"),
        (json!({"max": 2, "cpuPercent": 1, "requestsInFlight": 1}), "exactly one target"),
        (json!({"max": 2, "cpuPercent": 0.7}), "got 0.7"),
        (json!({"max": 2, "cpuPercent": 1, "scaleDownAfterSeconds": 0}), "from 1 to 3600"),
        (json!({"max": 2, "cpuPercent": 1, "cooldown": 1}), "is unknown"),
    ] {
        assert_refused(web(json!({"autoscale": rule})), words);
    }
}

#[test]
fn what_cannot_follow_a_load_is_refused() {
    let mounting = |volume: Value| json!({"container": {"type": "DOCKER", "docker": {"image": "a"}, "volumes": [volume]}});
    let external = json!({"name": "a", "provider": "dvdi", "options": {"dvdi/driver": "x"}});
    let counted = json!({"max": 2, "requestsInFlight": 1});
    for (more, words) in [
        (
            mounting(json!({"containerPath": "a", "persistent": {"size": 1}})),
            "a persistent volume, since",
        ),
        (
            mounting(json!({"containerPath": "/a", "hostPath": "copy:a", "mode": "RW"})),
            "folder, since each",
        ),
        (
            mounting(json!({"containerPath": "/a", "external": external, "mode": "RW"})),
            "only one instance can",
        ),
        (json!({"onEveryAgent": true}), "the agents decide"),
        (json!({"labels": {"MARATHON_SINGLE_INSTANCE_APP": "true"}}), "remove one of the two"),
        (json!({"service": {"lifetime": {"restart": "no"}}}), "may end"),
        (json!({"autoscale": counted, "portDefinitions": []}), "no TCP port"),
        (json!({"autoscale": counted, "portDefinitions": [{"protocol": "udp"}]}), "no TCP port"),
    ] {
        assert_refused(web(more), words);
    }
    let pod = json!({"id": "/p", "autoscale": counted, "containers": [
        {"name": "a", "resources": {"cpus": 1, "mem": 1}, "exec": {"command": {"shell": "x"}}}]});
    let error = RunSpec::parse_pod(serde_json::from_value(pod).unwrap()).unwrap_err();
    assert!(format!("{error:?}").contains("only for apps"), "{error:?}");
}

#[test]
fn a_definition_only_says_whether_it_runs_and_a_number_by_hand_must_fit() {
    let [suspended, first, present] = [0, 1, 7].map(|it| spec(&web(json!({"instances": it}))));
    assert_eq!([&suspended, &first].map(RunSpec::instances), [0, 2]);
    assert_eq!(first.clone().keeping_number_of(&present), present);
    let fixed = RunSpec { autoscale: None, ..present.clone() };
    assert_eq!(first.clone().keeping_number_of(&fixed), present);
    assert_eq!(first.clone().keeping_number_of(&suspended), first);
    assert_eq!(suspended.clone().keeping_number_of(&present), suspended);

    assert_eq!(present.number_set_by(&update(&json!({"id": "/web", "instances": 4}))), Some(4));
    assert_eq!(present.number_set_by(&update(&json!({"cmd": "x", "instances": 4}))), None);
    let by_hand = |app: &RunSpec, wanted| app.scaled_by_hand(wanted).ok().map(|it| it.instances());
    assert_eq!([0, 1, 9, 10].map(|it| by_hand(&present, it)), [Some(0), None, Some(9), None]);
    assert_eq!([1, 10].map(|it| by_hand(&suspended, it)), [Some(2), None]);
}
