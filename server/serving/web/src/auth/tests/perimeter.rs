//! Callers without credentials, by where they are.

use super::*;

const NEIGHBOUR: [(&str, &str); 1] = [("x-forwarded-for", "10.0.0.7")];
const STRANGER: [(&str, &str); 1] = [("x-forwarded-for", "203.0.113.7")];

/// A master behind a proxy on its own machine.
async fn proxied(rules: Rules) -> Master {
    let (mut master, user) = (Master::start(rules).await, Some(host::local_user::LocalUser::Owner));
    let sender = Sender { address: [127, 0, 0, 1].into(), user, is_port_local: true };
    master.router = master.router.layer(axum::Extension(sender));
    master
}

#[tokio::test]
async fn a_neighbour_gets_what_the_originals_offer_and_a_stranger_needs_credentials() {
    let principals = Credentials::parse("spark secret").unwrap();
    let master = proxied(Rules { principals, ..Rules::default() }).await;
    let (principal, wrong) = (Login::password("spark", "secret"), Login::password("spark", "x"));
    for (line, wanted) in [
        ("GET /health", [200, 200, 200, 200]),
        ("GET /state", [200, 403, 200, 401]),
        ("POST /api/v1/scheduler", [200, 403, 200, 401]),
        ("GET /ekiden/v1/backup", [403, 403, 200, 401]),
        ("POST /ekiden/v1/join-tokens", [403, 403, 200, 401]),
        ("GET /ekiden/v1/volumes/a/key", [403, 403, 200, 401]),
    ] {
        let callers =
            [(&NOBODY, NEIGHBOUR), (&NOBODY, STRANGER), (&principal, STRANGER), (&wrong, STRANGER)];
        for ((login, place), wanted) in callers.into_iter().zip(wanted) {
            assert_eq!(
                master.send(login, line, &place, "").await.status(),
                wanted,
                "{line} {place:?}"
            );
        }
        assert_eq!(master.status(&NOBODY, line).await, 200, "{line}");
    }
}

#[tokio::test]
async fn a_code_lets_one_browser_in_until_there_is_an_account() {
    let (master, new_code) = (proxied(Rules::default()).await, "POST /ekiden/v1/sign-in-codes");
    let page = master.send(&NOBODY, "GET /ui/", &[STRANGER[0], ("accept", "text/html")], "").await;
    assert!(page.headers()["location"].to_str().unwrap().ends_with("&with=code"));
    assert_eq!(master.send(&NOBODY, new_code, &NEIGHBOUR, "").await.status(), 403);
    let answer = read_to_end(master.send(&NOBODY, new_code, &[], "").await).await;
    let code =
        serde_json::from_slice::<Value>(&answer).unwrap()["code"].as_str().unwrap().to_owned();
    let status = async |(cookie, page): &(String, String)| {
        master
            .send(&NOBODY, &format!("GET {page}"), &[STRANGER[0], ("cookie", cookie)], "")
            .await
            .status()
    };
    assert_eq!(status(&(format!("ekiden_session={code}"), "/ui/".to_owned())).await, 403);

    let enter = async || {
        let response =
            master.send(&NOBODY, "POST /ui/do/sign-in", &STRANGER, &format!("code={code}")).await;
        let header = |name: &str| {
            response.headers()[name].to_str().unwrap().split(';').next().unwrap().to_owned()
        };
        (header("set-cookie"), header("location"))
    };
    let (first, second) = (enter().await, enter().await);
    let [alone, other] = [&first, &second].map(|it| (it.0.clone(), "/ui/".to_owned()));
    assert_eq!([status(&first).await, status(&alone).await, status(&other).await], [200, 401, 403]);
    assert_eq!(master.add("ann", "operator").await, 201);
    assert_eq!(status(&first).await, 401);
}
