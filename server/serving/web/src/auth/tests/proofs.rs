//! A cookie that an app on another port has seen is of no use to it.

use super::*;

const PAGE: (&str, &str) = ("accept", "text/html");

fn location(response: &Response) -> &str {
    response.headers()["location"].to_str().unwrap()
}

#[tokio::test]
async fn a_cookie_without_its_own_proof_reads_nothing_and_changes_nothing() {
    let master = Master::with_users().await;
    let ((cookie, proof), (_, of_another)) = (master.sign_in().await, master.sign_in().await);
    // A program can send every header that the console's own page would.
    let headers =
        [("cookie", &*cookie), ("origin", "http://master:5050"), ("sec-fetch-site", "same-origin")];
    let forged = format!("{}0", &proof[..proof.len() - 2]);
    for line in ["GET /state", "GET /ui/", "GET /events", "POST /teardown", "GET /ekiden/v1/whoami"]
    {
        for (given, status) in [("", 401), (&*of_another, 401), (&*forged, 401), (&*proof, 200)] {
            let line = format!("{line}?ekiden_proof={given}");
            assert_eq!(master.send(&NOBODY, &line, &headers, "").await.status(), status, "{line}");
        }
    }
    master.send(&NOBODY, "POST /ui/do/sign-out", &headers, "").await;
    let line = format!("GET /state?ekiden_proof={proof}");
    assert_eq!(master.send(&NOBODY, &line, &headers, "").await.status(), 200);
}

#[tokio::test]
async fn the_sign_in_page_is_asked_for_the_proof_once_and_never_for_a_change() {
    let master = Master::with_users().await;
    let (cookie, proof) = master.sign_in().await;
    let session = proof.split_once('.').unwrap().0;
    for (line, is_asked) in [
        ("GET /ui/agents".to_owned(), true),
        ("GET /state?ekiden_proof=earlier.one".to_owned(), true),
        (format!("GET /ui/agents?ekiden_proof={session}.wrong"), false),
        ("GET /logging/toggle?level=3".to_owned(), false),
        ("POST /ui/do/drain".to_owned(), false),
    ] {
        let answer = master.send(&NOBODY, &line, &[("cookie", &*cookie), PAGE], "").await;
        let target = location(&answer);
        assert!(target.starts_with("/ui/sign-in?") && !target.contains("proof"), "{target}");
        assert_eq!(target.ends_with(&format!("&session={session}")), is_asked, "{line}");
    }
}

#[tokio::test]
async fn without_javascript_the_proof_goes_from_page_to_page_and_both_consoles_share_a_session() {
    let master = Master::with_users().await;
    let (cookie, proof) = master.sign_in().await;
    let referrer = format!("http://master:5050/ui/?ekiden_proof={proof}");
    let headers = [("cookie", &*cookie), ("referer", &*referrer), PAGE];
    let answer = master.send(&NOBODY, "POST /ui/do/drain?a=1", &headers, "").await;
    assert_eq!(answer.status(), 307);
    assert_eq!(location(&answer), format!("/ui/do/drain?a=1&ekiden_proof={proof}"));

    let headers = [("cookie", &*cookie), ("x-forwarded-proto", "https")];
    for (name, is_kept) in [("bob", true), ("ann", false)] {
        let form = format!("name={name}&password=long+enough");
        let answer = master.send(&NOBODY, "POST /ui/do/sign-in", &headers, &form).await;
        assert_eq!(location(&answer).ends_with(&proof), is_kept, "{name}");
    }
}
