//! What an agent asks a master about sessions and about calls that masters pass on.

use std::net::SocketAddr;

use axum::extract::{ConnectInfo, Extension};
use axum::response::IntoResponse as _;
use http::request::Parts;
use proto::mesos::v1::agent::call::Type;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use super::*;
use crate::auth::delegation::Delegation;
use crate::auth::policy::samples::{SHOP, denied, deployer, user};
use crate::auth::policy::{Action, SessionTarget};
use crate::auth::task_sessions::{ADMIT_PATH, Admission, SessionCall};
use crate::operator::transport::Rejection;
use crate::{Access, Site, listen};

const ELSEWHERE: &str = "192.0.2.7:4711";

/// Serves the master's routes for agents, and returns an agent that uses them.
async fn agent_of(master: &Master, admission: Admission, recorder: &Recorder) -> MasterCheck {
    let gate =
        Gate { rules: admission.rules.clone(), source: Source::Replica(master.accounts.clone()) };
    let routes = check_route(master.accounts.clone(), false).merge(admission.route());
    let mut site = Site::new(routes, Access::default().behind(Arc::new(gate)));
    site.router = recorder.around(site.router);
    let listener = listen::bind("127.0.0.1:0".parse().unwrap()).await.unwrap();
    let address = listener.local_addr().unwrap().to_string();
    tokio::spawn(listen::serve(listener, site, TaskTracker::new(), CancellationToken::new()));
    let agent = MasterCheck::new(master.running.2.path());
    let notice = Notices::new(Some(master.accounts.clone())).changed().await;
    agent.learn(&address, Notice::decode(&notice).unwrap()).await;
    agent
}

fn admission(master: &Master, rules: Rules) -> Admission {
    Admission {
        accounts: master.accounts.clone(),
        rules,
        is_exposed: true,
        trusts_deployers: false,
    }
}

fn request_of(caller: Caller, client: &str) -> Parts {
    let client = ConnectInfo(client.parse::<SocketAddr>().unwrap());
    Request::post("/").extension(caller).extension(client).body(()).unwrap().into_parts().0
}

fn launch<'a>(
    master: &'a MasterCheck,
    request: &'a Parts,
    host_access: Option<&str>,
) -> SessionCall<'a> {
    let target = SessionTarget {
        task: SHOP.to_owned(),
        task_user: Some("root".to_owned()),
        user: None,
        host_access: host_access.map(str::to_owned),
        is_copy: false,
    };
    SessionCall {
        master,
        agent: "node1",
        request,
        name: Type::LaunchNestedContainerSession.as_str_name(),
        target,
    }
}

async fn status_of(agent: &MasterCheck, request: &Parts, host_access: Option<&str>) -> u16 {
    launch(agent, request, host_access).admit().await.into_response().status().as_u16()
}

#[tokio::test]
async fn what_an_agent_decides_by_itself_is_audited_with_its_real_outcome() {
    let (master, recorder) =
        (Master::with_users().await, Recorder::start(tempfile::tempdir().unwrap()));
    let agent = agent_of(&master, admission(&master, Rules::default()), &recorder).await;
    let request = request_of(deployer(), ELSEWHERE);
    for (count, (status, outcome)) in
        (1..).zip([(403, "refused"), (400, "failed"), (429, "failed"), (503, "failed")])
    {
        let refusal = Rejection::new(StatusCode::from_u16(status).unwrap(), "no");
        assert_eq!(
            launch(&agent, &request, None).audited::<()>(Err(refusal.clone())).await,
            Err(refusal)
        );
        let line = recorder.lines(count).await.remove(count - 1);
        assert!(line.starts_with("ada POST /api/v1 LAUNCH_") && line.ends_with(outcome), "{line}");
    }
}

#[tokio::test]
async fn a_deployer_gets_sessions_only_in_tasks_that_it_could_define_and_every_attempt_is_audited()
{
    let (master, recorder) =
        (Master::with_users().await, Recorder::start(tempfile::tempdir().unwrap()));
    let strict = agent_of(&master, admission(&master, Rules::default()), &recorder).await;
    let trusting = Admission { trusts_deployers: true, ..admission(&master, Rules::default()) };
    let trusting = agent_of(&master, trusting, &recorder).await;
    let acls = denied(Action::OpenSessionIn, Some("root")).acls;
    let with_acls =
        agent_of(&master, admission(&master, Rules { acls, ..Rules::default() }), &recorder).await;
    let privileged = Some("a privileged container");
    let cases = [
        (&strict, user(Role::Operator), privileged, 200),
        (&strict, deployer(), None, 200),
        (&strict, deployer(), privileged, 403),
        (&trusting, deployer(), privileged, 200),
        (&trusting, user(Role::Viewer), None, 403),
        (&with_acls, user(Role::Operator), None, 403),
    ];
    assert_eq!(strict.post(ADMIT_PATH, &json!({})).await.unwrap().0, 422);
    for (count, (agent, caller, host_access, status)) in (1..).zip(cases) {
        let request = request_of(caller, ELSEWHERE);
        assert_eq!(status_of(agent, &request, host_access).await, status, "case {count}");
        let outcome = if status == 200 { "done" } else { "refused" };
        let entry = format!(
            "ada POST /api/v1 LAUNCH_NESTED_CONTAINER_SESSION /shop/web node1 {SHOP} {outcome}"
        );
        assert_eq!(recorder.lines(count).await[count - 1..], [entry]);
    }
}

#[tokio::test]
async fn a_session_needs_credentials_unless_its_client_could_run_any_task_without() {
    let (master, recorder) =
        (Master::start(Rules::default()).await, Recorder::start(tempfile::tempdir().unwrap()));
    let open = Rules::default;
    for (rules, is_exposed, client, status) in [
        (open(), true, ELSEWHERE, 200),
        (open(), false, "127.0.0.1:4711", 200),
        (open(), false, ELSEWHERE, 403),
        (Rules { locks_writes: true, ..open() }, true, ELSEWHERE, 403),
        (Rules { locks_frameworks: true, ..open() }, true, ELSEWHERE, 403),
    ] {
        let agent =
            agent_of(&master, Admission { is_exposed, ..admission(&master, rules) }, &recorder)
                .await;
        assert_eq!(status_of(&agent, &request_of(Caller::default(), client), None).await, status);
    }
}

#[tokio::test]
async fn only_the_clusters_agents_can_write_sessions_into_the_audit_trail() {
    let (master, recorder) =
        (Master::with_users().await, Recorder::start(tempfile::tempdir().unwrap()));
    let routes = recorder.without_accounts(admission(&master, Rules::default()).route());
    let pass = master.accounts.sign("agent").unwrap().0;
    for (pass, agent, status) in [("guess", "forged", 503), (pass.as_str(), "real", 200)] {
        let attempt = json!({"identity": "Cluster", "client": "::1", "agent": agent, "call": "LAUNCH_NESTED_CONTAINER_SESSION", "target": {"task": "t"}});
        let request = Request::post(ADMIT_PATH).header("content-type", "application/json");
        let request = request.body(Body::from(json!([pass, attempt]).to_string())).unwrap();
        assert_eq!(routes.clone().oneshot(request).await.unwrap().status(), status);
    }
    assert_eq!(
        recorder.lines(1).await,
        ["(cluster) POST /api/v1 LAUNCH_NESTED_CONTAINER_SESSION real t done"]
    );
}

#[tokio::test]
async fn a_call_that_a_master_passes_on_has_the_rights_and_the_address_of_its_client() {
    const CALL: &str = "/api/v1?agent_id=S0";
    let (master, recorder) =
        (Master::start(Rules::default()).await, Recorder::start(tempfile::tempdir().unwrap()));
    let check = agent_of(&master, admission(&master, Rules::default()), &recorder).await;
    let seen = async |locks_writes: bool, login: &Login, sent_to: &str| {
        let rules = Rules { service: Service::Agent, locks_writes, ..Rules::default() };
        let gate = Arc::new(Gate { rules, source: Source::Master(check.clone()) });
        let who = async |Extension(caller): Extension<Caller>,
                         ConnectInfo(client): ConnectInfo<SocketAddr>| {
            format!("{:?} at {}", caller.name(), client.ip())
        };
        let agent = Router::new().fallback(who).layer(from_fn_with_state(Some(gate), identify));
        let mut request = login.sign(Request::post(CALL).body(Body::empty()).unwrap());
        *request.uri_mut() = sent_to.parse().unwrap();
        request.extensions_mut().insert(ConnectInfo(SocketAddr::from(([127, 0, 0, 1], 1))));
        let response = agent.oneshot(request).await.unwrap();
        if response.status() == 200 {
            String::from_utf8(read_to_end(response).await.into()).unwrap()
        } else {
            response.status().to_string()
        }
    };
    let on_behalf_of =
        |caller| Login::on_behalf_of(master.accounts.clone(), &request_of(caller, ELSEWHERE));
    let (ada, nobody) = (on_behalf_of(deployer()), on_behalf_of(Caller::default()));
    for is_locked in [false, true] {
        assert_eq!(seen(is_locked, &ada, CALL).await, "Some(\"ada\") at 192.0.2.7");
    }
    assert_eq!(seen(false, &nobody, CALL).await, "None at 192.0.2.7");
    assert_eq!(seen(true, &nobody, CALL).await, "401 Unauthorized");
    assert_eq!(seen(true, &ada, "/api/v1?agent_id=S1").await, "401 Unauthorized");
    let delegation = Delegation { identity: Identity::Cluster, client: [127, 0, 0, 1].into() };
    for (age_ms, expected) in [(0, "None at 127.0.0.1"), (30_000, "401 Unauthorized")] {
        let token = delegation.token(
            &master.accounts,
            &format!("POST {CALL}"),
            Clock.wall().as_millis() - age_ms,
        );
        assert_eq!(seen(true, &Login::token(&token.unwrap()).unwrap(), CALL).await, expected);
    }
}
