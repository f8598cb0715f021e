//! `executor` and `executorResources`.

use serde_json::{Value, json};

use super::{nginx, refused, rendered, spec, with};
use crate::difference;
use crate::limits::{MAX_ARGUMENT, MAX_ID};
use crate::{RunSpec, read};

fn app(executor: &str, resources: Value) -> Value {
    with(nginx(), json!({"executor": executor, "executorResources": resources}))
}

#[test]
fn an_executor_is_stored_with_the_defaults_of_its_resources() {
    let given = app("bin/my executor", json!({"mem": 64}));
    let shown = rendered(&given);
    assert_eq!(shown["executor"], "bin/my executor");
    assert_eq!(shown["executorResources"], json!({"cpus": 0.1, "mem": 64.0, "disk": 10.0}));
    assert_eq!(RunSpec::restore(&spec(&given).to_record()), Ok(spec(&given)));
    assert_eq!(rendered(&app("/run", Value::Null)).get("executorResources"), None);
    assert_eq!(spec(&app("//cmd", json!({}))), spec(&nginx()));
}

#[test]
fn what_could_never_run_or_would_be_ignored_is_refused() {
    let long = |more| with(app("/run", Value::Null), more);
    for (given, path, error) in [
        (app("a//b", Value::Null), "/executor", "error.pattern"),
        (app("/opt/", Value::Null), "/executor", "error.pattern"),
        (app("/", Value::Null), "/executor", "error.pattern"),
        (app("a\0", Value::Null), "/executor", "error.pattern"),
        (app("", json!({"cpus": 1})), "/executorResources", "only a custom executor"),
        (app("/run", json!([1])), "/executorResources", "error.expected.jsobject"),
        (app("/run", json!({"gpus": 1})), "/executorResources", "got `gpus`"),
        (app("/run", json!({"mem": 31})), "/executorResources/mem", "error.min"),
        (app("/run", json!({"cpus": "1"})), "/executorResources/cpus", "error.expected.jsnumber"),
        (long(json!({"id": "a".repeat(MAX_ID - 8)})), "/executor", "at most 184 characters"),
        (long(json!({"cmd": "a".repeat(MAX_ARGUMENT)})), "/executor", "at most 131071 bytes"),
    ] {
        let detail = refused(&given).1["details"][0].take();
        assert_eq!(detail["path"], path, "{detail}");
        assert!(detail["errors"][0].as_str().unwrap().contains(error), "{detail}");
    }
}

#[test]
fn an_update_keeps_the_resources_as_long_as_the_executor() {
    let old = spec(&app("/run", json!({"mem": 64})));
    let merged = |update: Value| old.merged(read(update.to_string().as_bytes()).unwrap()).unwrap();
    assert_eq!(merged(json!({"instances": 1})), old);
    assert_eq!(merged(json!({"executor": "/new"})), spec(&app("/new", json!({"mem": 64}))));
    assert_eq!(merged(json!({"executor": ""})), spec(&nginx()));
    assert!(merged(json!({"executorResources": {"mem": 65}})).is_upgrade_from(&old));
}

#[test]
fn a_difference_names_the_executor_and_its_resources() {
    let (old, new) = (app("/old", json!({})), app("/new", json!({"mem": 64})));
    let found = difference::between(&rendered(&old), &rendered(&new));
    let paths: Vec<_> = found.iter().map(|it| it.path.as_str()).collect();
    assert_eq!(paths, ["executor", "executorResources.mem"]);
}
