//! Tests the parsing of groups that clients post.

use model::{PathId, Timestamp};
use serde_json::{Value, json};

use super::parse_group;
use crate::command::GroupChange;
use crate::run_spec::{InvalidDefinition, read};
use crate::tree::Tree;

const CURRENT: &str = "2020-01-02T00:00:00.000Z";
const EARLIER: &str = "2020-01-01T00:00:00.000Z";

fn id(text: &str) -> PathId {
    PathId::parse(text).unwrap()
}

/// Sends `body` to `/shop`, which exists.
fn parse(body: &Value) -> Result<(PathId, GroupChange), InvalidDefinition> {
    let mut tree = Tree::default();
    tree.touch_group(&id("/shop"), Timestamp::parse(CURRENT).unwrap());
    parse_group(
        read(body.to_string().as_bytes())?,
        &id("/shop"),
        crate::roles::Defaults { tree: &tree, network: Some("blue"), is_confined: false },
    )
}

fn app(id: &str) -> Value {
    json!({"id": id, "cmd": "true"})
}

#[test]
fn ids_and_dependencies_are_relative_to_their_group() {
    let web = json!({"id": "web", "dependencies": ["cache"], "networks": [{"mode": "container"}],
        "container": {"docker": {"image": "a"}}});
    let body =
        json!({"id": "eu", "groups": [{"id": "front", "dependencies": ["../db"], "apps": [web]}]});
    let (top, GroupChange::Update(update)) = parse(&body).unwrap() else { panic!("not an update") };
    assert_eq!((top, update.apps, update.dependencies), (id("/shop/eu"), None, None));
    let front = update.groups.unwrap().remove(&id("/shop/eu/front")).unwrap();
    assert_eq!(front.dependencies, Some([id("/shop/eu/db")].into()));
    let web = front.apps.unwrap().remove(0);
    assert_eq!(web.id(), &id("/shop/eu/front/web"));
    assert!(web.dependencies().contains(&id("/shop/eu/front/cache")));
}

#[test]
fn a_version_is_restored_only_if_it_is_sent_without_contents() {
    let change = |body: Value| parse(&body).unwrap().1;
    assert!(matches!(change(json!({"id": "/shop", "version": EARLIER})), GroupChange::Version(_)));
    assert!(matches!(change(json!({"version": CURRENT, "apps": []})), GroupChange::Update(_)));
    let exported =
        json!({"id": "new", "version": EARLIER, "groups": [{"id": "a", "version": EARLIER}]});
    assert!(matches!(change(exported), GroupChange::Update(_)));
}

#[test]
fn every_refusal_names_the_invalid_field() {
    let nested = |app: Value| json!({"groups": [{"id": "a", "apps": [app]}]});
    for (body, wanted) in [
        (json!({"id": "/other"}), "/id: Identifier is not child of '/shop'"),
        (json!({"id": "Upper"}), "/id: must fully match"),
        (json!({"id": "a".repeat(190)}), "/id: must have at most 193 characters, got 195"),
        (json!({"id": "a/".repeat(32)}), "/id: must be nested at most 32 levels deep, got 33"),
        (json!({"apps": [app("a/b")]}), "/apps(0)/id: Identifier is not child of '/shop'"),
        (json!({"apps": [app("../b")]}), "/apps(0)/id: Identifier is not child"),
        (json!({"groups": [{"id": "."}]}), "/groups(0)/id: Identifier is not child"),
        (json!({"groups": [{}]}), "/groups(0)/id: 'id' is undefined"),
        (json!({"apps": [app("a"), app("/shop/a")]}), "/apps(1)/id: '/shop/a' is listed twice"),
        (json!({"apps": [app("a")], "groups": [{"id": "a"}]}), "/groups(0)/id: '/shop/a' is"),
        (nested(json!({"id": "b", "mem": "x"})), "/groups(0)/apps(0)/mem: error.expected"),
        (nested(json!({"id": "b", "mem": -1})), "/groups(0)/apps(0)/mem: error.min"),
        (nested(json!({"id": "b"})), "/apps//shop/a/b: AppDefinition must"),
        (nested(app("tasks")), "/apps//shop/a/tasks/id: must not end"),
        (json!({"dependencies": ["/db", "../X"]}), "/dependencies(1): must fully match"),
        (json!({"dependencies": ["db"]}), "/dependencies(0): Dependency graph has cyclic"),
        (json!({"scaleBy": -1}), "/scaleBy: error.min"),
        (json!({"scaleBy": 2, "apps": []}), "/scaleBy: not allowed in conjunction"),
        (json!({"scaleBy": 2, "version": CURRENT}), "/scaleBy: not allowed in conjunction"),
        (json!({"groups": [{"id": "a", "scaleBy": 2}]}), "/groups(0)/scaleBy: not allowed"),
        (json!({"version": EARLIER, "apps": []}), "/version: not allowed in conjunction"),
        (json!({"version": "yesterday"}), "/version: error.pattern"),
        (json!({"pods": [{}]}), "/pods(0)/id: 'id' is undefined"),
        (
            json!({"groups": [{"id": "a", "enforceRole": true}]}),
            "/groups(0)/enforceRole: enforceRole can only",
        ),
    ] {
        let refusal = parse(&body).unwrap_err().to_string();
        assert!(refusal.contains(&format!(": {wanted}")), "{body}: {refusal}");
    }
}
