//! The list of volumes, and what needs attention about an app's data.

use axum::Extension;
use marathon_core::command::VolumeChange;
use observe_core::attention::apps::Diagnosis;
use observe_core::attention::volume_use::VolumeUse;
use serde_json::{Value, json};
use volumes_core::{LocalVolume, ROLE};
use web::auth::policy::samples;
use wire::attention::Fix;

use super::attention::{create, edit, only};
use super::*;

fn mounting(volume: &Value) -> Value {
    json!({"backoffSeconds": 0, "container": {"type": "MESOS", "volumes": [volume]}})
}

/// Starts an app with a volume of 100 MiB on `S0`.
pub(super) fn start(core: &Core, id: &str) -> (TaskId, LocalVolume) {
    create(core, id, 1, mounting(&json!({"containerPath": "data", "persistent": {"size": 100}})));
    let task = core.run_with("S0", Role::from(ROLE), 150).remove(0);
    let snapshot = core.snapshot().unwrap();
    (task, snapshot.volumes.of(&AppId::parse(id).unwrap()).next().unwrap().volumes[0].clone())
}

#[tokio::test]
async fn the_list_is_narrowed_by_app_and_by_the_groups_of_a_deployer() {
    let core = Core::new();
    let [own, foreign] = ["/shop/db", "/bank/db"].map(|id| start(&core, id).1);
    let dana = || core.router().layer(Extension(samples::deployer()));
    for (router, path) in [
        (core.router(), "/ekiden/v1/volumes?app=/shop"),
        (dana(), "/ekiden/v1/volumes"),
        (dana(), "/ui/volumes"),
    ] {
        let answer = get(router, path, &[]).await;
        assert_has(&answer, &[own.uuid(), "host-S0", "in_use"]);
        assert!(!answer.body.contains(foreign.uuid()), "{path}");
    }
    let page = get(core.router(), "/ui/volumes", &[]).await.body;
    assert!(page.find(foreign.uuid()).unwrap() < page.find(own.uuid()).unwrap());
    assert_has(&get(core.router(), "/ekiden/v1/volumes?ap=x", &[]).await, &["`ap` is unknown"]);
}

#[test]
fn a_volume_needs_attention_from_90_percent_on() {
    let core = Core::new();
    let (_, volume) = start(&core, "/db");
    let snapshot = core.snapshot().unwrap();
    let app = snapshot.apps.values().next().unwrap();
    for (mib, to) in [(89, None), (90, Some(200)), (250, Some(400))] {
        let measured = VolumeUse([(volume.id.to_string(), mib * 1_024)].into());
        let diagnosis = Diagnosis::new(&snapshot, core.now(), Default::default());
        let concern = diagnosis.full_volume(app, &measured);
        let fixes = to.map(|to| vec![Fix::Grow { volume: "data".to_owned(), to }]);
        assert_eq!(concern.map(|it| it.fixes), fixes);
    }
}

#[tokio::test]
async fn the_operator_is_told_when_kept_volumes_take_the_disk_that_an_app_needs() {
    let core = Core::new();
    let (task, volume) = start(&core, "/db");
    let (request, volume) = (RequestId(4), volume.uuid().to_owned());
    core.apply(Command::ChangeVolume { request, volume, change: VolumeChange::Wipe });
    core.apply(Command::StatusUpdate(update("S0", &task, TaskState::Killed)));
    assert_eq!(core.run_with("S0", Role::from(ROLE), 50), []);
    core.advance(5);
    let concern = only(&core).await;
    assert_eq!(
        concern["cause"]["why"],
        json!({"kind": "kept_volumes", "host": "host-S0", "size": 100.0})
    );
    assert_eq!(concern["fixes"][0], json!({"action": "see_kept_volumes", "host": "host-S0"}));
}

#[tokio::test]
async fn an_instance_that_waits_for_its_agent_says_where_its_data_is() {
    let core = Core::new();
    let (task, _) = start(&core, "/db");
    core.apply(Command::StatusUpdate(update("S0", &task, TaskState::GoneByOperator)));
    assert_eq!(core.run_with("S1", Role::from(ROLE), 1_000), []);
    core.advance(5);
    assert_has(
        &get(core.router(), "/ui/apps", &[]).await,
        &["Its data is on host-S0", "Bring the agent back", "q=host-S0&amp;within="],
    );
}

#[tokio::test]
async fn an_app_that_could_leave_its_host_path_is_warned_until_it_is_pinned() {
    let core = Core::new();
    create(
        &core,
        "/db",
        1,
        mounting(&json!({"containerPath": "data", "hostPath": "/srv/db", "mode": "RW"})),
    );
    core.run_on("S0");
    let page = get(core.router(), "/ui/apps/db", &[]).await;
    assert_has(&page, &["What it writes to /srv/db stays behind", "persistent volume"]);
    let link = page.body.split('"').find(|it| it.contains("modal=edit&amp;fix=")).unwrap();
    let review = get(core.router(), &link.replace("&amp;", "&"), &[]).await;
    assert_has(&review, &["btn-submit-app", "\"IS\"", "\"host-S0\""]);
    edit(&core, "/db", r#"{"constraints": [["hostname", "IS", "host-S0"]]}"#);
    assert!(!get(core.router(), "/ui/apps/db", &[]).await.body.contains("stays behind"));
}
