//! Sample callers for the permission tests of this crate and of the services.

use std::sync::Arc;

use serde_json::{Value, json};

use super::{Action, Caller, Identity, Role};

/// Task ids for the apps `/shop/web` and `/shopping`.
pub const SHOP: &str = "shop_web.instance-1._app.1";
pub const OTHER: &str = "shopping.instance-2._app.1";

pub fn user(role: Role) -> Caller {
    Caller { identity: Identity::User { name: "ada".to_owned(), role }, acls: None }
}

/// A deployer of `/shop`.
pub fn deployer() -> Caller {
    user(Role::Deployer { groups: vec!["/shop".to_owned()] })
}

/// An operator who is subject to these ACLs.
pub fn under(acls: &Value) -> Caller {
    Caller {
        acls: Some(Arc::new(acls.to_string().parse().expect("the ACLs must be valid"))),
        ..user(Role::Operator)
    }
}

/// An operator whose ACLs forbid `action` on `object`, or on all objects if `object` is `None`.
pub fn denied(action: Action, object: Option<&str>) -> Caller {
    let objects = object.map_or_else(|| json!({"type": "ANY"}), |name| json!({"values": [name]}));
    let (key, objects_key) = (action.key(), action.objects_key());
    under(&json!({key: [{"principals": {"type": "NONE"}, objects_key: objects}]}))
}

/// Returns test callers, each paired with a flag that says whether the caller should get 403. There is one caller for
/// each role. There is also one caller for each action, with an ACL that denies that action. `needs` lists the actions
/// that the request under test requires.
pub fn matrix(is_for_operators: bool, needs: &[Action]) -> Vec<(Caller, bool)> {
    let cluster = Caller { identity: Identity::Cluster, ..under(&json!({"permissive": false})) };
    let mut all = vec![
        (Caller::default(), false),
        (cluster, false),
        (user(Role::Operator), false),
        (user(Role::Viewer), is_for_operators),
        (deployer(), is_for_operators),
    ];
    all.extend(Action::ALL.iter().map(|action| (denied(*action, None), needs.contains(action))));
    all
}

/// Builds a request. `target` is `PATH`, `METHOD PATH`, or a JSON call to post to the operator API.
pub fn request(caller: &Caller, target: &str) -> axum::extract::Request {
    let (line, body) =
        if target.starts_with('{') { ("POST /api/v1", target) } else { (target, "") };
    let (method, path) = line.split_once(' ').unwrap_or(("GET", line));
    let request = http::Request::builder().method(method).uri(path).extension(caller.clone());
    let json = "application/json";
    request
        .header("content-type", json)
        .header("accept", json)
        .body(body.to_owned().into())
        .expect("the target must be a request line")
}

/// A call of the operator API without arguments.
pub fn bare_call(name: &str) -> String {
    json!({"type": name}).to_string()
}
