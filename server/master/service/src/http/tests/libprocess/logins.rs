//! CRAM-MD5, and what follows from it: the principal, the ACLs and the audit trail.

use web::audit::samples::Recorder;
use web::auth::{Challenge, Credentials, Rules, SchedulerCheck};

use super::*;

/// A master that requires credentials, and lets nobody use the role `secret` or run tasks as root.
async fn locked() -> TestService {
    let acls = json!({
        "register_frameworks": [{"principals": {"type": "NONE"}, "roles": {"values": ["secret"]}}],
        "run_tasks": [{"principals": {"type": "NONE"}, "users": {"values": ["root"]}}],
    });
    let rules = Rules {
        principals: Credentials::parse("spark secret\nother secret").unwrap(),
        acls: Some(Arc::new(acls.to_string().parse().unwrap())),
        locks_frameworks: true,
        ..Rules::default()
    };
    let mut master = follower();
    master.router = Router::new();
    let config = &mut Arc::get_mut(&mut master.shared).unwrap().config;
    config.schedulers = Arc::new(SchedulerCheck::new(rules, None));
    master.router = router(Arc::clone(&master.shared), Router::new());
    elect(master, InstantJournal).await
}

/// Logs `scheduler` in through a helper with a port of its own, as mesos-go does. The last reply has to be an `M`.
async fn log_in<M: Name + Default>(cluster: &TestService, scheduler: &Process, login: [&str; 2]) {
    let mut helper = Process::listen().await;
    cluster.tell(&helper, &AuthenticateMessage { pid: scheduler.pid() }).await;
    let mechanism = helper.next::<AuthenticationMechanismsMessage>().await.mechanisms.remove(0);
    cluster.tell(&helper, &AuthenticationStartMessage { mechanism }).await;
    let challenge = helper.next::<AuthenticationStepMessage>().await.data;
    let data = format!("{} {}", login[0], Challenge::signature(&challenge, login[1])).into();
    cluster.tell(&helper, &AuthenticationStepMessage { data }).await;
    helper.next::<M>().await;
}

#[tokio::test]
async fn a_scheduler_needs_the_right_secret_and_the_trail_says_who_came() {
    let mut cluster = locked().await;
    let recorder = Recorder::start(tempfile::tempdir().unwrap());
    cluster.router = recorder.without_accounts(cluster.router.clone());
    let mut driver = Process::listen().await;
    log_in::<AuthenticationFailedMessage>(&cluster, &driver, ["spark", "wrong"]).await;
    assert_eq!(cluster.tell(&driver, &registration()).await, 401);
    assert!(driver.next::<FrameworkErrorMessage>().await.message.contains("--credentials"));

    log_in::<AuthenticationCompletedMessage>(&cluster, &driver, ["spark", "secret"]).await;
    assert_eq!(cluster.tell(&driver, &registration()).await, 202);
    let framework_id = driver.next::<FrameworkRegisteredMessage>().await.framework_id;
    let state = cluster.until(|state| state.frameworks.len() == 1).await;
    assert_eq!(state.frameworks[&*framework_id.value].info.principal(), "spark");
    assert_eq!(cluster.tell(&driver, &revival(&framework_id)).await, 202);
    let teardown = UnregisterFrameworkMessage { framework_id };
    assert_eq!(cluster.tell(&Process::listen().await, &teardown).await, 403);
    assert_eq!(cluster.tell(&driver, &teardown).await, 202);
    let lines = recorder.lines(5).await;
    assert_eq!(
        lines
            .iter()
            .map(|line| line.replace("POST /master/mesos.internal.", ""))
            .collect::<Vec<_>>(),
        [
            "AuthenticationStepMessage AUTHENTICATE refused",
            "RegisterFrameworkMessage SUBSCRIBE old refused",
            "spark RegisterFrameworkMessage SUBSCRIBE old done",
            "UnregisterFrameworkMessage TEARDOWN m-0000 refused",
            "spark UnregisterFrameworkMessage TEARDOWN m-0000 done",
        ]
    );
}

#[tokio::test]
async fn the_acls_and_the_principal_hold_as_they_do_over_http() {
    let cluster = locked().await;
    let _agent = cluster.agent().await;
    let mut driver = Process::listen().await;
    log_in::<AuthenticationCompletedMessage>(&cluster, &driver, ["spark", "secret"]).await;
    let mut forbidden = registration();
    forbidden.framework.role = Some("secret".to_owned());
    assert_eq!(cluster.tell(&driver, &forbidden).await, 403);
    assert!(driver.next::<FrameworkErrorMessage>().await.message.contains("role 'secret'"));

    assert_eq!(cluster.tell(&driver, &registration()).await, 202);
    let id = driver.next::<FrameworkRegisteredMessage>().await.framework_id;
    let ResourceOffersMessage { offers, pids } = driver.next().await;
    assert_eq!(pids, [""], "messages for executors have to pass the master");
    assert_eq!(cluster.tell(&driver, &launch(&offers[0])).await, 202);
    let status = driver.next::<StatusUpdateMessage>().await.update.status;
    assert_eq!(status.reason(), pb::task_status::Reason::TaskUnauthorized);

    let mut thief = Process::listen().await;
    log_in::<AuthenticationCompletedMessage>(&cluster, &thief, ["other", "secret"]).await;
    assert_eq!(cluster.tell(&thief, &reregistration(&id, true)).await, 400);
    assert!(thief.next::<FrameworkErrorMessage>().await.message.contains("does not match"));
}
