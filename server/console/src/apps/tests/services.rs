//! Tests that a service which has ended is shown as that.

use console_data::AppRow;
use wire::attention::{Cause, Severity};

use super::*;

fn seed(restart: &str) -> Arc<Core> {
    let core = Core::new();
    let app = serde_json::json!({"id": "/seed", "cmd": "x", "service": {"lifetime": {"restart": restart}}});
    core.create(app.to_string().as_bytes(), 1);
    let task = core.run_on("S0").remove(0);
    core.fail("S0", &task, "Command exited with status 3");
    core.advance(5);
    core
}

async fn row(core: &Arc<Core>) -> AppRow {
    let mut list: AppList = json(&get(core.router(), "/ui/api/v1/apps", &[]).await.body);
    assert_eq!(list.totals.wanted, 0);
    list.page.rows.remove(0)
}

#[tokio::test]
async fn a_service_that_has_done_its_work_is_neither_waiting_nor_failing() {
    let core = seed("on-failure");
    let task = core.run_on("S0").remove(0);
    core.apply(Command::StatusUpdate(update("S0", &task, TaskState::Finished)));
    let AppRow { status, concern, trouble, tally, service, .. } = row(&core).await;
    assert_eq!((status, concern, trouble), (AppStatus::Ended, None, None));
    assert_eq!((tally.ended, tally.unscheduled(), service.unwrap().failed), (1, 0, 0));
    assert_has(
        &get(core.router(), "/ui/apps/seed", &[]).await,
        &["data-status=\"ended\"", "Ended"],
    );
}

#[tokio::test]
async fn a_service_that_has_ended_with_a_failure_stays_listed() {
    let core = seed("no");
    core.advance(3_600);
    let AppRow { status, concern, service, .. } = row(&core).await;
    let concern = concern.map(|it| (it.severity, it.cause));
    assert_eq!((status, service.unwrap().failed), (AppStatus::Ended, 1));
    assert_eq!(concern, Some((Severity::Warning, Cause::ExitStatus { status: 3 })));
}
