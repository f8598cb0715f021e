//! Tests the drain, maintenance and role pages, rendered from a real master core.

use std::sync::Arc;

use master_core::{Command, Master, Switch};
use model::RequestId;
use proto::mesos::v1 as pb;
use proto::mesos::v1::maintenance::Window;

use crate::cluster::tests::{apply, console, master};
use crate::tests::{TestResponse, assert_has, config, get};
use crate::{ChangeFeed, cluster_router};

fn operate(master: &mut Master, switch: Switch) {
    apply(master, Command::Operate { request: RequestId(1), switch });
}

async fn assert_shows(master: &Master, path: &str, parts: &[&str]) -> TestResponse {
    let router = cluster_router(Arc::new(console(Some(master)).0), ChangeFeed::new().1, config());
    let page = get(router, path, &[]).await;
    assert_has(&page, parts);
    page
}

#[tokio::test]
async fn an_agent_page_offers_the_actions_that_fit_the_agents_state() {
    let mut master = master();
    let dialog = ["action=\"/ui/do/drain\"", "name=\"grace\"", "Killed at once", "nginx × 1"];
    assert_shows(&master, "/ui/agents/m-S0?modal=drain", &dialog).await;
    operate(&mut master, Switch::Drain("m-S0".into(), pb::DrainConfig::default()));
    let draining = ["1 task left", "2026-11-22 14:12 UTC", "modal=cancel-drain"];
    for path in ["/ui/agents", "/ui/agents/m-S0"] {
        assert!(!assert_shows(&master, path, &draining).await.body.contains("modal=reactivate"));
    }
    operate(&mut master, Switch::Deactivate("m-S1".into()));
    assert_shows(&master, "/ui/agents?modal=reactivate&subject=m-S1", &["/ui/do/reactivate"]).await;
    assert_shows(&master, "/ui/api/v1/cluster", &["\"deactivated\":2"]).await;
    operate(&mut master, Switch::MarkGone("m-S1".into()));
    assert!(
        !assert_shows(&master, "/ui/agents/m-S1", &["Gone"]).await.body.contains("modal=drain")
    );
}

#[tokio::test]
async fn a_window_is_shown_with_its_days_machines_and_answers() {
    let mut master = master();
    assert_shows(&master, "/ui/maintenance?modal=add-window", &["value=\"node1@10.0.0.21\""]).await;
    let matching = pb::MachineId { hostname: Some("NODE0".into()), ip: Some("10.0.0.21".into()) };
    let without_ip = pb::MachineId { hostname: Some("node1".into()), ip: None };
    let unavailability = pb::Unavailability {
        start: pb::TimeInfo { nanoseconds: 1_893_456_000_000_000_000 },
        duration: Some(pb::DurationInfo { nanoseconds: 48 * 3_600_000_000_000 }),
    };
    let machine_ids = vec![matching.clone(), without_ip];
    operate(&mut master, Switch::AddWindow(Window { machine_ids, unavailability }));
    let parts = ["January 2030", "month=2029-12", "No response yet", "No registered agent"];
    let page = assert_shows(&master, "/ui/maintenance?month=2030-01", &parts).await;
    assert_eq!(page.body.matches("data-testid=\"calendar-window\"").count(), 2);
    let page = assert_shows(&master, "/ui/agents/m-S0", &["2030-01-01 00:00"]).await;
    assert!(!page.body.contains("modal=drain"));
    operate(&mut master, Switch::MachinesDown(vec![matching]));
    assert_shows(&master, "/ui/maintenance", &["modal=machines-up"]).await;
}

#[tokio::test]
async fn the_schedule_has_pages_but_its_calendar_and_dialogs_cover_all_machines() {
    let mut master = master();
    let machine = |number: i64| pb::MachineId { hostname: Some(format!("m{number:03}")), ip: None };
    for (hour, numbers) in (0..).zip([0..60, 60..61, 61..62, 62..63, 63..64]) {
        let start = pb::TimeInfo { nanoseconds: (1_893_456_000 + hour * 3_600) * 1_000_000_000 };
        let unavailability =
            pb::Unavailability { start, duration: Some(pb::DurationInfo { nanoseconds: 1 }) };
        operate(
            &mut master,
            Switch::AddWindow(Window {
                machine_ids: numbers.map(machine).collect(),
                unavailability,
            }),
        );
    }
    let count = async |path, parts: &[&str], what| {
        assert_shows(&master, path, parts).await.body.matches(what).count()
    };
    let row = "data-testid=\"row\"";
    assert_eq!(count("/ui/maintenance", &["1-50 of 64"], row).await, 50);
    assert_eq!(
        count("/ui/maintenance?page=2&month=2030-01", &["00:00 m000", " +59", " +2"], row).await,
        14
    );
    let dialog = "/ui/maintenance?modal=cancel-window&subject=m059%40";
    assert_eq!(count(dialog, &[], "name=\"machine\"").await, 60);
    assert_eq!(
        count("/ui/api/v1/maintenance", &[], "is_down").await,
        64,
        "scripts get pages only on request"
    );
}

#[tokio::test]
async fn roles_have_weights_and_allocations() {
    let mut master = master();
    let weight = pb::WeightInfo { weight: 2.5, role: Some("batch".into()) };
    operate(&mut master, Switch::UpdateWeights(vec![weight]));
    let parts = ["value=\"2.5\"", "32 MiB", "2.5%", "--offer_timeout"];
    assert_shows(&master, "/ui/roles?modal=weight&subject=batch", &parts).await;
}

#[tokio::test]
async fn quotas_come_in_pages_and_their_form_keeps_unusual_resources() {
    let mut master = master();
    let config = |n| serde_json::json!({"role": format!("r{n:03}"), "limits": {"mem": {"value": 2048}, "seats": {"value": 7}}});
    let update = serde_json::json!({"force": true, "quota_configs": (0..300).map(config).collect::<Vec<_>>()});
    operate(&mut master, Switch::UpdateQuota(serde_json::from_value(update).unwrap()));
    assert!(!assert_shows(&master, "/ui/roles", &["r000", "2 GiB"]).await.body.contains("r299"));
    assert_shows(&master, "/ui/api/v1/roles", &["r299"]).await;
    assert_shows(&master, "/ui/roles?q=R299", &["r299"]).await;
    assert_shows(
        &master,
        "/ui/roles?modal=quota&subject=r299",
        &["limit-seats", "value=\"2048\"", "name=\"edits\""],
    )
    .await;
}
