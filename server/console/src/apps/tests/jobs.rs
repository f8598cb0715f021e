//! Who sees what of jobs, and when one needs attention.

use axum::Extension;
use jobs_core::dialect::typed;
use jobs_core::{Defaults, Definition, Expected, Request};
use serde_json::{Value, json};
use web::auth::{self, Caller, Identity};

use super::attention::{concerns, only};
use super::*;

fn with_job(mut job: Value) -> Arc<Core> {
    (job["id"], job["task"]) =
        (json!("/bank/close"), json!({"cmd": "work", "env": {"PASSWORD": "tiger"}}));
    let (core, defaults) = (Core::new(), Defaults { role: Role::any(), network: None });
    let definition =
        Arc::new(Definition::parse(typed(&job).unwrap(), defaults, Timestamp::default()).unwrap());
    core.apply(Command::Job {
        request: RequestId(1),
        change: Request::Put { definition, expected: Expected::Absent },
    });
    core
}

#[tokio::test]
async fn a_viewer_gets_no_passwords_or_buttons_and_another_deployer_nothing() {
    let core = with_job(json!({}));
    let job = AppId::parse("/bank/close").unwrap();
    core.apply(Command::Job {
        request: RequestId(2),
        change: Request::Run { job, user: None, arguments: None },
    });
    for (role, shown) in [
        (auth::Role::Operator, [true; 3]),
        (auth::Role::Viewer, [true, false, false]),
        (auth::Role::Deployer { groups: vec!["/shop".to_owned()] }, [false; 3]),
    ] {
        let is_viewer = role == auth::Role::Viewer;
        let identity = Identity::User { name: "dana".to_owned(), role };
        let page = get(
            core.router().layer(Extension(Caller { identity, acls: None })),
            "/ui/jobs/bank/close",
            &[],
        )
        .await;

        assert_eq!(["PASSWORD", "tiger", "run-job"].map(|it| page.body.contains(it)), shown);
        assert_eq!(page.body.contains("output-withheld"), is_viewer);
    }
}

#[tokio::test]
async fn a_missed_run_needs_attention_until_a_later_one_succeeds() {
    let core = with_job(json!({"schedules": [{"cron": "1 * * * *"}]}));
    core.advance(1_800);
    assert_eq!(only(&core).await["cause"]["kind"], "missed");

    let change = Request::MarkSucceeded { job: AppId::parse("/bank/close").unwrap(), user: None };
    core.apply(Command::Job { request: RequestId(2), change });
    assert_eq!(concerns(&core).await.len(), 0);
}

#[tokio::test]
async fn the_search_finds_a_job_and_its_editor_shows_a_period() {
    let core = with_job(json!({"schedules": [{"every": "90m"}]}));

    assert_has(
        &get(core.router(), "/ui/api/v1/find?q=clos", &[]).await,
        &[r#""jobs":["/bank/close"]"#],
    );
    assert_has(
        &get(core.router(), "/ui/jobs/bank/close?modal=edit", &[]).await,
        &[r#"name="json""#, r#"value="90m""#],
    );
}
