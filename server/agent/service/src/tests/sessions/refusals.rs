//! Who gets no session, and what a session does not take.

use axum::http::StatusCode;
use bytes::Bytes;
use futures_util::{StreamExt as _, stream};
use model::protocol::OwnLabel;
use model::standing::{Namespace, Standing};
use serde_json::{from_value, json};
use web::auth::policy::Action;
use web::auth::policy::samples::{SHOP, denied, deployer, matrix, user};
use web::auth::{Caller, Role};

use super::client::{Kind, World, resize, stdin};
use crate::sessions::{MAX_FOR_A_DEPLOYER, MAX_OPEN};

fn foreign_deployer() -> Caller {
    user(Role::Deployer { groups: vec!["/blog".to_owned()] })
}

#[tokio::test]
async fn only_operators_and_the_tasks_deployers_get_a_session_and_the_master_hears_of_every_attempt()
 {
    let world = World::with(Kind::Command).await;
    let mut callers = matrix(false, &[Action::OpenSessionIn, Action::OpenSessionAs]);
    callers.retain(|(caller, _)| caller.role() != Some(&Role::Viewer));
    callers.extend([(user(Role::Viewer), true), (foreign_deployer(), true)]);
    let (plain, as_nobody) = (json!({"value": "true"}), json!({"value": "true", "user": "nobody"}));
    let mut cases: Vec<_> =
        callers.into_iter().map(|(caller, is_refused)| (caller, &plain, is_refused)).collect();
    cases.push((deployer(), &as_nobody, true));
    cases.push((denied(Action::OpenSessionAs, Some("nobody")), &as_nobody, true));
    cases.push((denied(Action::OpenSessionAs, Some("nobody")), &plain, false));
    for (caller, command, is_refused) in cases {
        let (client, arguments) =
            (world.client().acting_as(caller.clone()), json!({"command": command}));
        if is_refused {
            assert_eq!(client.refusal(arguments).await.0, 403, "{caller:?}");
        } else {
            client.open(arguments).await.read_to_end().await;
        }
        let attempt =
            world.admissions.lock().unwrap().attempts.pop().expect("the master was not told");
        assert_eq!(
            (&attempt["identity"], &attempt["status"]),
            (&json!(caller.identity), &json!(is_refused.then_some(403)))
        );
        assert_eq!(attempt["target"]["task"], SHOP);
        assert_eq!(attempt["target"]["host_access"], "a command outside Docker");
    }
    world.stop().await;
}

#[tokio::test]
async fn a_task_has_the_access_of_those_whose_namespaces_it_runs_in() {
    let mut world = World::with(Kind::Docker).await;
    world.admissions.lock().unwrap().status = StatusCode::FORBIDDEN;
    world.run_beside("vpn", json!([{"key": "cap-add", "value": "NET_ADMIN"}]), json!([])).await;
    for (id, host) in [("first", "vpn"), ("second", "first")] {
        let (guest_of, namespaces) = (model::TaskId::named(host), vec![Namespace::Pid]);
        let label = Standing { guest_of, namespaces, ..Standing::default() }.label();
        let labels = json!([{"key": OwnLabel::Standing.key(), "value": label}]);
        world.run_beside(id, json!([]), labels).await;
        world.client().refusal(json!({"command": {"value": "true"}})).await;
        let attempt = world.admissions.lock().unwrap().attempts.pop().unwrap();
        assert_eq!(
            attempt["target"]["host_access"],
            "a namespace in common with a task that has the Docker parameter `cap-add`"
        );
    }
    world.stop().await;
}

#[tokio::test]
async fn nothing_runs_without_the_masters_consent() {
    let world = World::with(Kind::Command).await;
    for (answer, status, text) in
        [(403, 403, "the master's reason"), (404, 503, "ekiden doctor"), (500, 503, "reaches none")]
    {
        world.admissions.lock().unwrap().status = StatusCode::from_u16(answer).unwrap();
        let refusal = world.client().refusal(json!({"command": {"value": "echo > ran"}})).await;
        assert!(refusal.0 == status && refusal.1.contains(text), "{refusal:?}");
    }
    assert!(!world.sandbox().join("ran").exists());
    world.stop().await;
}

#[tokio::test]
async fn only_its_owner_types_in_a_session_and_only_operators_end_those_of_others() {
    let world = World::with(Kind::Command).await;
    let as_caller = |caller| world.client().acting_as(caller);
    let mut session = world.client().shell("cat").await;
    let id = session.id.clone();
    for caller in [user(Role::Operator), deployer(), user(Role::Viewer)] {
        assert_eq!(as_caller(caller).send(&id, [stdin(b"foreign")]).await.0, 403);
    }
    for caller in [deployer(), user(Role::Viewer), denied(Action::KillContainer, Some("root"))] {
        assert_eq!(as_caller(caller).kill(&id, None).await.0, 403);
    }
    assert_eq!(as_caller(foreign_deployer()).wait(&id).await, 403);
    world.client().send(&id, [stdin(b"own")]).await;
    session.read_until("own").await;
    assert_eq!(session.stdout, b"own");
    assert_eq!(as_caller(user(Role::Operator)).kill(&id, None).await.0, 200);
    session.read_to_end().await;
    let kill = |status| (json!("KILL_NESTED_CONTAINER"), json!(status));
    assert_eq!(world.reports()[1..], [kill(403), kill(403), kill(403), kill(200)]);

    let muted = as_caller(denied(Action::AttachContainerInput, Some("root")));
    let session = muted.shell("cat").await;
    assert_eq!(muted.send(&session.id, []).await.0, 403);
    // An agent may take calls without credentials although its masters do not.
    assert_eq!(world.client().kill(&session.id, None).await.0, 403);
    world.stop().await;
}

#[tokio::test]
async fn bad_input_is_refused_and_leaves_the_session_as_it_was() {
    let world = World::with(Kind::Command).await;
    let client = world.client();
    let mut session = client.shell("cat").await;
    let id = session.id.clone();
    let unknown = json!({"value": "other", "parent": id["parent"]});
    let stdout =
        from_value(json!({"type": "DATA", "data": {"type": "STDOUT", "data": "YQ=="}})).unwrap();
    let after_first =
        |bytes: &'static [u8]| [client.records(&id, []), vec![Bytes::from(bytes)]].concat();
    for (records, status, text) in [
        (Vec::new(), 400, "the first record must have the type CONTAINER_ID"),
        (client.records(&id, [stdin(b"a")]).split_off(1), 400, "the first record must have"),
        (client.records(&unknown, []), 404, "cannot be found"),
        (client.records(&id["parent"], []), 501, "only sessions have an input"),
        (client.records(&id, [resize(1, 1)]), 400, "this session has no terminal"),
        (client.records(&id, [resize(1, 70_000)]), 400, "at most 65535 rows and columns"),
        (client.records(&id, [stdout]), 400, "of the type STDIN"),
        (after_first(b"9\n{"), 400, "in the middle of a record"),
        (after_first(b"2000000\n"), 400, "exceeds the limit of 1048576 bytes"),
        (after_first(b"20\n{\"type\":\"GET_FLAGS\"}"), 415, "only ATTACH_CONTAINER_INPUT"),
    ] {
        let answer = client.stream(stream::iter(records)).await;
        assert!(answer.0 == status && answer.1.contains(text), "{answer:?} instead of {text}");
    }
    assert_eq!(client.kill(&id, Some(0)).await.0, 400);
    assert_eq!(client.kill(&id["parent"], None).await.0, 501);
    let again = json!({"container_id": id, "command": {"value": "true"}});
    assert_eq!(client.refusal(again).await.0, 409);
    let elsewhere = json!({"container_id": {"value": "s", "parent": {"value": "c"}}, "command": {"value": "true"}});
    assert_eq!(client.refusal(elsewhere).await.0, 404);

    let endless = stream::iter(client.records(&id, [stdin(b"first")])).chain(stream::pending());
    let (attached, ()) = tokio::join!(client.stream(endless), async {
        session.read_until("first").await;
        assert_eq!(session.stdout, b"first");
        assert_eq!(client.send(&id, [stdin(b"second")]).await.0, 409);
        client.kill(&id, None).await;
    });
    assert_eq!(attached.0, 200, "the end of the session ends the request");
    world.stop().await;
}

#[tokio::test]
async fn a_deployer_cannot_take_all_of_an_agents_sessions() {
    let world = World::with(Kind::Command).await;
    let (dana, operator) = (world.client().acting_as(deployer()), world.client());
    let arguments = json!({"command": {"value": "true"}});
    // A session counts until its client leaves.
    let mut sessions = Vec::new();
    for (client, limit, status) in [(&dana, MAX_FOR_A_DEPLOYER, 429), (&operator, MAX_OPEN, 503)] {
        while sessions.len() < limit {
            sessions.push(client.open(arguments.clone()).await);
        }
        let refusal = client.refusal(arguments.clone()).await;
        assert!(refusal.0 == status && refusal.1.contains(&limit.to_string()), "{refusal:?}");
        let reported: Vec<_> = world.reports().into_iter().map(|(_, status)| status).collect();
        assert_eq!(reported.iter().filter(|status| status.is_null()).count(), limit);
        assert_eq!(reported.last(), Some(&json!(status)));
    }
    let first = sessions.swap_remove(0).id;
    dana.wait(&first).await;
    dana.open(arguments).await;
    assert_eq!(dana.wait(&first).await["exit_status"], 0);
    world.stop().await;
}
