//! Tests the authentication middleware by sending requests to a master that has a real replicated log.

mod agents;
mod expiry;
mod perimeter;
mod proofs;
mod restores;
mod schedulers;

use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::body::{Body, to_bytes};
use axum::middleware::from_fn_with_state;
use axum::response::Response;
use axum::routing::get;
use bytes::Bytes;
use coordination::{Config, Election, Leadership, Node, NodeId};
use host::clock::Clock;
use host::cluster_secret::ClusterSecret;
use http::Request;
use serde_json::{Value, json};
use tempfile::TempDir;
use tower::ServiceExt as _;

use super::records::{Basis, Records, SESSION_SECONDS};
use super::*;
use crate::audit::samples::Recorder;

const PASSWORD: &str = "long enough";
static NOBODY: Login = Login::None;

struct Master {
    router: Router,
    accounts: Accounts,
    /// Credentials that use the master's operator token.
    token_login: Login,
    running: (Leadership, Node, TempDir),
}

impl Master {
    async fn start(rules: Rules) -> Self {
        let (folder, election) = (tempfile::tempdir().unwrap(), Election::Mesos);
        let node = Box::pin(Node::start(Config::new(NodeId(1), folder.path(), || Clock.wall())))
            .await
            .unwrap();
        let leadership = node.session().campaign(election, Bytes::new()).await.unwrap();
        let accounts = Accounts::new(
            node.session(),
            Arc::new(ClusterSecret::of_masters(None, 1)),
            Default::default(),
        );
        tokio::spawn(accounts.clone().run(election, folder.path().to_owned()));
        accounts.until(|records| records.key.is_some()).await;
        let endless =
            || async { Body::from_stream(futures_util::stream::pending::<Result<Bytes, !>>()) };
        let gate = Arc::new(Gate { rules, source: Source::Replica(accounts.clone()) });
        let registrar = Registrar { accounts: accounts.clone(), election };
        let router = user_routes(registrar)
            .merge(session_routes(accounts.clone(), election))
            .route("/events", get(endless))
            .fallback(|| async {})
            .layer(from_fn_with_state(Some(gate), identify));
        Self {
            router,
            token_login: Login::Master(accounts.clone()),
            accounts,
            running: (leadership, node, folder),
        }
    }

    /// A master with the operator `ann` and the viewer `bob`.
    async fn with_users() -> Self {
        let master = Self::start(Rules::default()).await;
        assert_eq!(master.add("ann", "operator").await, 201);
        assert_eq!(master.add("bob", "viewer").await, 201);
        master
    }

    async fn send(
        &self,
        login: &Login,
        line: &str,
        headers: &[(&str, &str)],
        body: &str,
    ) -> Response {
        let (method, path) = line.split_once(' ').unwrap();
        let request = Request::builder()
            .method(method)
            .uri(path)
            .header("host", "master:5050")
            .header("content-type", "application/json");
        let request =
            headers.iter().fold(request, |request, (name, value)| request.header(*name, *value));
        let request = login.sign(request.body(Body::from(body.to_owned())).unwrap());
        self.router.clone().oneshot(request).await.unwrap()
    }

    async fn status(&self, login: &Login, line: &str) -> StatusCode {
        self.send(login, line, &[], "").await.status()
    }

    async fn add(&self, name: &str, role: &str) -> StatusCode {
        let user = json!({"name": name, "role": role, "password": PASSWORD}).to_string();
        let status =
            self.send(&self.token_login, "POST /ekiden/v1/users", &[], &user).await.status();
        if status.is_success() {
            // Wait until the new account is in this node's copy of the account records. The server also waits for that
            // before it responds, but only briefly, so the response may have come first.
            let replicated = self.accounts.until(|records| records.users.contains_key(name));
            let replicated = tokio::time::timeout(Duration::from_secs(20), replicated).await;
            replicated.expect("the account did not reach the replica");
        }
        status
    }

    /// The cookie and its proof.
    async fn sign_in(&self) -> (String, String) {
        let form = "name=bob&password=long+enough&next=//elsewhere.example";
        let response = self
            .send(&NOBODY, "POST /ui/do/sign-in", &[("x-forwarded-proto", "https")], form)
            .await;
        let location = response.headers()["location"].to_str().unwrap();
        let proof = location.strip_prefix("/ui/?ekiden_proof=").unwrap();
        let (cookie, attributes) =
            response.headers()["set-cookie"].to_str().unwrap().split_once(';').unwrap();
        assert!(attributes.ends_with("HttpOnly; SameSite=Lax; Secure"));
        (cookie.to_owned(), proof.to_owned())
    }
}

async fn read_to_end(response: Response) -> Bytes {
    assert!(response.status().is_success());
    tokio::time::timeout(Duration::from_secs(20), to_bytes(response.into_body(), 1 << 20))
        .await
        .unwrap()
        .unwrap()
}

#[tokio::test]
async fn the_first_account_locks_all_but_the_public_paths() {
    let master = Master::start(Rules::default()).await;
    let stream = master.send(&Login::password("", ""), "GET /events", &[], "").await;
    for (name, role, status) in [
        ("ann", "viewer", 409),
        ("a/b", "operator", 422),
        ("ann", "deployer", 422),
        ("ann", "operator", 201),
    ] {
        assert_eq!(master.add(name, role).await, status, "{name} {role}");
    }
    read_to_end(stream).await;
    for line in
        ["GET /state", "POST /api/v1/scheduler", "GET /health/../state", "GET /ui/assets/a/b"]
    {
        assert_eq!(master.status(&NOBODY, line).await, 401, "{line}");
        assert_eq!(master.status(&Login::password("ann", "wrong"), line).await, 401, "{line}");
        assert_eq!(master.status(&Login::password("ann", PASSWORD), line).await, 200, "{line}");
    }
    assert_eq!(master.status(&NOBODY, "GET /health").await, 200);
    assert_eq!(master.status(&Login::Ticket(master.accounts.clone()), "GET /state").await, 401);
    let page = master.send(&NOBODY, "GET /ui/agents", &[("accept", "text/html")], "").await;
    assert!(page.headers()["location"].to_str().unwrap().starts_with("/ui/sign-in?next="));
}

#[tokio::test]
async fn any_open_port_counts_as_exposed_until_the_first_account_exists() {
    let master = Master::start(Rules::default()).await;
    let port = |address: &str, is_locked: bool| {
        let rules = Rules { locks_writes: is_locked, locks_frameworks: true, ..Rules::default() };
        let gate = Gate { rules, source: Source::Replica(master.accounts.clone()) };
        (address.parse().unwrap(), Arc::new(gate))
    };
    let local = Exposure::new(&[port("0.0.0.0:5050", true), port("127.0.0.1:8080", false)], false);
    assert_eq!(local.lock_command(), None);
    let open = Exposure::new(&[port("10.0.0.1:5050", true), port("0.0.0.0:8080", false)], false);
    assert_eq!(
        open.lock_command(),
        Some("ekiden user add admin --role operator --master=10.0.0.1:5050")
    );
    master.add("ann", "operator").await;
    assert_eq!(open.lock_command(), None);
}

#[tokio::test]
async fn password_guessing_gets_429_and_passwords_are_stored_as_argon2_hashes() {
    let master = Master::with_users().await;
    assert!(master.accounts.records().users["ann"].hash.0.starts_with("$argon2id$"));
    for guess in 0..10 {
        let login = Login::password("ann", &format!("guess {guess}"));
        assert_eq!(master.status(&login, "GET /state").await, 401);
    }
    let response = master.send(&Login::password("ann", PASSWORD), "GET /state", &[], "").await;
    assert_eq!(response.status(), 429);
    assert_eq!(response.headers()["retry-after"], "60");
    let form = "name=ann&password=long+enough";
    let response = master.send(&NOBODY, "POST /ui/do/sign-in", &[], form).await;
    assert!(response.headers()["location"].to_str().unwrap().contains("problem=throttled"));
    assert_eq!(master.status(&master.token_login, "GET /state").await, 200);
}

#[tokio::test]
async fn only_operators_manage_accounts_and_removing_the_last_needs_open_cluster() {
    let master = Master::with_users().await;
    assert_eq!(master.status(&Login::password("bob", PASSWORD), "GET /ekiden/v1/users").await, 403);
    let ann = Login::password("ann", PASSWORD);
    for (user, status) in
        [("ann?open_cluster=true", 409), ("bob", 204), ("ann", 409), ("ann?open_cluster=true", 204)]
    {
        assert_eq!(
            master.status(&ann, &format!("DELETE /ekiden/v1/users/{user}")).await,
            status,
            "{user}"
        );
    }
    assert_eq!(master.status(&NOBODY, "GET /state").await, 200);
}

#[tokio::test]
async fn revoking_a_token_ends_its_open_streams() {
    let master = Master::with_users().await;
    let created =
        master.send(&master.token_login, "POST /ekiden/v1/users/bob/tokens/ci", &[], "").await;
    let created: Value = serde_json::from_slice(&read_to_end(created).await).unwrap();
    let token = created["token"].as_str().unwrap();
    let header = format!("token={token}");
    let stream = master.send(&NOBODY, "GET /events", &[("authorization", &*header)], "").await;
    assert_eq!(
        master.status(&master.token_login, "DELETE /ekiden/v1/users/bob/tokens/ci").await,
        204
    );
    read_to_end(stream).await;
    assert_eq!(master.status(&Login::token(token).unwrap(), "GET /state").await, 401);
}

#[tokio::test]
async fn sessions_over_https_and_http_have_different_cookies_and_signing_out_ends_both() {
    let master = Master::with_users().await;
    let (secure, proof) = master.sign_in().await;
    let answer =
        master.send(&NOBODY, "POST /ui/do/sign-in", &[], "name=bob&password=long+enough").await;
    let (plain, attributes) =
        answer.headers()["set-cookie"].to_str().unwrap().split_once(';').unwrap();
    assert!(secure.starts_with("__Host-ekiden_session="), "{secure}");
    assert!(plain.starts_with("ekiden_session=") && !attributes.contains("Secure"), "{plain}");
    let (_, of_plain) = answer.headers()["location"].to_str().unwrap().split_once('=').unwrap();
    let send = async |line, cookie: &str| {
        let proof = if cookie == plain { of_plain } else { &proof };
        let headers = [("cookie", cookie), ("ekiden-proof", proof), ("x-forwarded-proto", "https")];
        master.send(&NOBODY, line, &headers, "").await
    };
    // Sessions that earlier versions began over HTTPS have the plain name.
    for cookie in [&secure, plain, &format!("ekiden_session=ended; {secure}")] {
        assert_eq!(send("GET /state", cookie).await.status(), 200, "{cookie}");
    }
    let ended = send("POST /ui/do/sign-out", &format!("{plain}; {secure}")).await;
    let removals: Vec<_> = ended.headers().get_all("set-cookie").iter().collect();
    assert!(
        removals.len() == 2 && removals.iter().all(|it| it.as_bytes().ends_with(b"Lax; Secure"))
    );
    for cookie in [&secure, plain] {
        assert_eq!(send("GET /state", cookie).await.status(), 401, "{cookie}");
    }
}

#[tokio::test]
async fn a_session_ends_on_expiry_sign_out_password_change_or_user_removal() {
    let master = Master::with_users().await;
    for ending in
        ["POST /ui/do/sign-out", "PUT /ekiden/v1/users/bob/password", "DELETE /ekiden/v1/users/bob"]
    {
        let (cookie, proof) = master.sign_in().await;
        let headers = [("cookie", &*cookie), ("ekiden-proof", &*proof)];
        assert_eq!(master.send(&NOBODY, "GET /state", &headers, "").await.status(), 200);
        let session =
            Basis::Session(Redacted(cookie.split_once('=').unwrap().1.to_owned()).digest());
        let later = Clock.wall().as_millis() + SESSION_SECONDS * 1_000;
        assert_eq!(master.accounts.records().identity(&session, later), None);
        master
            .send(&master.token_login, ending, &headers, &json!({"password": PASSWORD}).to_string())
            .await;
        assert_eq!(
            master.send(&NOBODY, "GET /state", &headers, "").await.status(),
            401,
            "{ending}"
        );
    }
}

#[tokio::test]
async fn without_accounts_the_flags_decide_which_realms_need_credentials() {
    let principals =
        Credentials::parse(r#"{"credentials":[{"principal":"p","secret":"s"}]}"#).unwrap();
    let master = Master::start(Rules {
        principals,
        locks_writes: true,
        locks_agents: true,
        ..Rules::default()
    })
    .await;
    for line in ["GET /state", "POST /master/api/v1/scheduler/"] {
        assert_eq!(master.status(&NOBODY, line).await, 200, "{line}");
    }
    for line in ["POST /api/v1/schedulers", "GET /ekiden/v1/backup", "GET /ekiden/v1/agent-link"] {
        let refused = master.send(&NOBODY, line, &[], "").await;
        assert_eq!(
            refused.headers()["www-authenticate"],
            r#"Basic realm="mesos-master-readwrite""#
        );
        assert_eq!(master.status(&Login::password("p", "s"), line).await, 200, "{line}");
    }
}

#[tokio::test]
async fn an_agent_remembers_that_accounts_exist() {
    let master = Master::with_users().await;
    let folder = tempfile::tempdir().unwrap();
    std::fs::create_dir(folder.path().join("meta")).unwrap();
    let agent = MasterCheck::new(folder.path());
    assert!(!agent.has_accounts());
    let record = Notices::new(Some(master.accounts.clone())).changed().await;
    agent.learn("master:5050", Notice::decode(&record).unwrap()).await;
    assert!(MasterCheck::new(folder.path()).has_accounts());
}

#[test]
fn an_unreadable_record_keeps_the_cluster_locked() {
    let value = Bytes::from_static(b"{}");
    assert!(Records::read(1, std::iter::once(("/accounts/users/ann", &value))).has_accounts());
}

#[tokio::test]
async fn every_spelling_of_the_scheduler_path_is_locked() {
    let master = Master::start(Rules { locks_frameworks: true, ..Rules::default() }).await;
    for path in ["/api/v1/%73cheduler", "/master%2Fapi/v1/scheduler", "/api/v1/scheduler%2Fa"] {
        assert_eq!(master.status(&NOBODY, &format!("POST {path}")).await, 401, "{path}");
    }
}

#[tokio::test]
async fn role_changes_apply_at_once_and_the_last_operator_cannot_be_demoted() {
    let master = Master::with_users().await;
    let (ann, bob) = (Login::password("ann", PASSWORD), Login::password("bob", PASSWORD));
    let stream = master.send(&ann, "GET /events", &[], "").await;
    for (login, name, role, status) in [
        (&bob, "bob", "operator", 403),
        (&ann, "ann", "viewer", 409),
        (&ann, "eve", "viewer", 404),
        (&ann, "bob", "deployer", 422),
        (&ann, "bob", "operator", 204),
        (&bob, "ann", "viewer", 204),
        (&ann, "ann", "operator", 403),
    ] {
        let (line, body) = (format!("PUT /ekiden/v1/users/{name}/role"), json!({"role": role}));
        assert_eq!(
            master.send(login, &line, &[], &body.to_string()).await.status(),
            status,
            "{name} {role}"
        );
    }
    read_to_end(stream).await;
}

#[tokio::test]
async fn users_manage_only_their_own_password_and_tokens() {
    let master = Master::with_users().await;
    let bob = Login::password("bob", PASSWORD);
    for (method, path, old, status) in [
        ("POST", "bob/tokens/ci", None, 201),
        ("GET", "bob", None, 200),
        ("DELETE", "bob/tokens/ci", None, 204),
        ("POST", "ann/tokens/bob", None, 403),
        ("GET", "ann", None, 403),
        ("DELETE", "bob", None, 403),
        ("PUT", "ann/password", Some(PASSWORD), 403),
        ("PUT", "bob/password", None, 422),
        ("PUT", "bob/password", Some("a guess"), 403),
        ("PUT", "bob/password", Some(PASSWORD), 204),
        ("GET", "bob", None, 401),
    ] {
        let line = format!("{method} /ekiden/v1/users/{path}");
        let body = json!({"password": "another one", "old_password": old}).to_string();
        let body = if method == "PUT" { &body } else { "" };
        assert_eq!(master.send(&bob, &line, &[], body).await.status(), status, "{line}");
    }
    assert_eq!(master.status(&Login::password("bob", "another one"), "GET /state").await, 200);
}

#[tokio::test]
async fn sign_ins_refusals_and_account_changes_are_audited() {
    let (mut master, recorder) =
        (Master::with_users().await, Recorder::start(tempfile::tempdir().unwrap()));
    master.router = recorder.around(master.router);
    let (cookie, proof) = master.sign_in().await;
    for form in ["name=bob&password=wrong", "name=long+enough&password="] {
        master.send(&NOBODY, "POST /ui/do/sign-in", &[], form).await;
    }
    for _ in 0..2 {
        master
            .send(
                &NOBODY,
                "POST /ui/do/sign-out",
                &[("cookie", &*cookie), ("ekiden-proof", &*proof)],
                "",
            )
            .await;
    }
    master.send(&NOBODY, "POST /ui/do/scale", &[("accept", "text/html")], "").await;
    master.status(&Login::password("bob", PASSWORD), "DELETE /ekiden/v1/users/ann").await;
    master.add("eve", "viewer").await;
    let expected = [
        "bob POST /ui/do/sign-in SIGN_IN bob done",
        "POST /ui/do/sign-in SIGN_IN bob refused",
        "POST /ui/do/sign-in SIGN_IN refused",
        "bob POST /ui/do/sign-out SIGN_OUT done",
        "POST /ui/do/sign-out SIGN_OUT failed",
        "POST /ui/do/scale refused",
        "bob DELETE /ekiden/v1/users/ann REMOVE_USER ann refused",
        "(cluster) POST /ekiden/v1/users ADD_USER eve (viewer) done",
    ];
    assert_eq!(recorder.lines(expected.len()).await, expected);
}

#[tokio::test]
async fn locking_administration_locks_membership_changes_but_not_reads() {
    let master = Master::start(Rules { locks_administration: true, ..Rules::default() }).await;
    for (line, status) in [
        ("GET /ekiden/v1/members", 200),
        ("POST /ekiden/v1/members", 401),
        ("POST /ekiden/v1/members/2/replace", 401),
        ("DELETE /ekiden/v1/members/2", 401),
    ] {
        assert_eq!(master.status(&NOBODY, line).await, status, "{line}");
    }
}

#[tokio::test]
async fn once_an_account_exists_a_principal_needs_an_acl_to_administer() {
    let rule = json!({"principals": {"values": ["p"]}, "clusters": {"type": "ANY"}});
    let granted: Acls = json!({"administer_clusters": [rule]}).to_string().parse().unwrap();
    for (acls, status) in [(None, 403), (Some(Arc::new(granted)), 200)] {
        let principals = Credentials::parse("p s").unwrap();
        let rules = Rules { principals, acls, locks_administration: true, ..Rules::default() };
        let (master, login) = (Master::start(rules).await, Login::password("p", "s"));
        let ann = json!({"name": "ann", "role": "operator", "password": PASSWORD}).to_string();
        assert_eq!(master.send(&login, "POST /ekiden/v1/users", &[], &ann).await.status(), 201);
        for line in ["GET /ekiden/v1/users", "GET /ekiden/v1/backup", "POST /ekiden/v1/members"] {
            assert_eq!(master.status(&login, line).await, status, "{line}");
        }
        assert_eq!(master.status(&login, "POST /api/v1/scheduler").await, 200);
    }
}
