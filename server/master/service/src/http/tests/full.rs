//! Tests a master whose disk is full. Reads must still work and tasks must keep running, but calls that need a write
//! must be refused.

use coordination::{NoSpace, Storage};

use super::*;

#[tokio::test]
async fn on_a_full_disk_calls_that_must_be_stored_get_503_until_space_is_freed() {
    let (full, is_full) = watch::channel(None);
    let cluster = cluster_on(InstantJournal, Storage::new(is_full)).await;
    let (stream, mut events) = cluster.subscribe(JSON).await;
    let framework = events.next().await.subscribed.unwrap().framework_id.value;
    full.send_replace(Some(NoSpace::DiskFull));
    let refused = (503, "the disk is full: the log cannot grow".to_owned());
    let subscribe =
        json!({"type": "SUBSCRIBE", "subscribe": {"framework_info": {"user": "u", "name": "n"}}});
    assert_eq!(cluster.post(None, &subscribe).await, refused);
    let teardown = || {
        let request = Request::builder().method(Method::POST).uri("/teardown");
        cluster.send(request, format!("frameworkId={framework}"))
    };
    assert_eq!(status_and_text(teardown().await).await, refused);
    let id = json!({"value": framework});
    let teardown_call = json!({"type": "TEARDOWN", "framework_id": id});
    let update = json!({
        "type": "UPDATE_FRAMEWORK", "framework_id": id,
        "update_framework": {"framework_info": {"user": "u", "name": "n", "id": id}},
    });
    for call in [teardown_call, update] {
        assert_eq!(cluster.post(Some(&stream), &call).await, refused, "{call}");
    }
    // Reads still work, and so do framework calls that store nothing, such as REVIVE.
    let state = cluster.get_json("/state").await;
    assert_eq!(state["frameworks"][0]["id"], *framework);
    let revive = json!({"type": "REVIVE", "framework_id": {"value": framework}});
    assert_eq!(cluster.post(Some(&stream), &revive).await.0, 202);
    full.send_replace(Some(NoSpace::Failed("too many open files".into())));
    let expected = (503, "the log cannot grow: too many open files".to_owned());
    assert_eq!(status_and_text(teardown().await).await, expected);
    full.send_replace(None);
    assert_eq!(status_and_text(teardown().await).await, (200, String::new()));
}

#[tokio::test]
async fn a_full_disk_does_not_change_a_followers_responses() {
    let (full, is_full) = watch::channel(None);
    let cluster = follower_on(Storage::new(is_full));
    let teardown_call = json!({"type": "TEARDOWN", "framework_id": {"value": "some"}});
    let with_space = cluster.post(None, &teardown_call).await;
    full.send_replace(Some(NoSpace::DiskFull));
    assert_eq!(cluster.post(None, &teardown_call).await, with_space);
}
