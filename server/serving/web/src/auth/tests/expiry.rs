//! Tokens that expire.

use console_data::accounts::{MAX_TOKENS, Problem};

use super::*;
use crate::auth::records::DAY_MS;
use crate::auth::users::NewToken;

impl Master {
    async fn create_token(&self, login: &Login, label: &str, body: &str) -> Response {
        let line = format!("POST /ekiden/v1/users/bob/tokens/{label}");
        self.send(login, &line, &[], body).await
    }

    async fn token(&self, login: &Login, label: &str, body: &str) -> (Login, Option<i64>) {
        let answer = read_to_end(self.create_token(login, label, body).await).await;
        let new: NewToken = serde_json::from_slice(&answer).unwrap();
        (Login::token(&new.token.0).unwrap(), new.expires_ms)
    }
}

#[tokio::test]
async fn an_expired_token_is_refused_its_stream_ends_and_its_label_is_free() {
    let master = Master::with_users().await;
    let (login, expires_ms) =
        master.token(&master.token_login, "ci", r#"{"valid_for_seconds": 3}"#).await;
    read_to_end(master.send(&login, "GET /events", &[], "").await).await;
    assert!(Clock.wall().as_millis() >= expires_ms.unwrap());
    let refused = master.send(&login, "GET /state", &[], "").await;
    assert_eq!(refused.status(), 401);
    let why = to_bytes(refused.into_body(), 1_000).await.unwrap();
    assert!(String::from_utf8_lossy(&why).contains("the token has expired"), "{why:?}");
    let shown = master.send(&master.token_login, "GET /ekiden/v1/users/bob", &[], "").await;
    let shown: Value = serde_json::from_slice(&read_to_end(shown).await).unwrap();
    assert_eq!(shown["expires_ms"], json!({"ci": expires_ms}));
    let (login, expires_ms) = master.token(&master.token_login, "ci", "").await;
    assert_eq!(master.status(&login, "GET /state").await, StatusCode::OK);
    assert_eq!(master.accounts.records().users["bob"].expires_ms.get("ci"), expires_ms.as_ref());
}

#[tokio::test]
async fn a_token_makes_none_that_outlives_it() {
    let master = Master::with_users().await;
    let (login, end) =
        master.token(&master.token_login, "ci", r#"{"valid_for_seconds": 3600}"#).await;
    assert_eq!(master.token(&login, "endless", "").await.1, end);
    assert_eq!(master.token(&login, "longer", r#"{"valid_for_seconds": 7200}"#).await.1, end);
    let shorter = master.token(&login, "shorter", r#"{"valid_for_seconds": 60}"#).await.1;
    assert!(shorter.unwrap() < end.unwrap());
}

#[tokio::test]
async fn the_holder_of_a_token_can_ask_when_it_expires() {
    let master = Master::with_users().await;
    for (label, body) in [("ci", r#"{"valid_for_seconds": 3600}"#), ("default", "")] {
        let (login, expires_ms) = master.token(&master.token_login, label, body).await;
        let caller = master.send(&login, "GET /ekiden/v1/whoami", &[], "").await;
        let caller: Value = serde_json::from_slice(&read_to_end(caller).await).unwrap();
        assert_eq!(caller.get("expires_ms"), expires_ms.map(Value::from).as_ref());
    }
}

#[tokio::test]
async fn a_mistaken_validity_creates_no_token() {
    let master = Master::with_users().await;
    let seconds = ["0", "-1", "315360001", "18446744073709551615", "\"1h\""];
    let bodies = seconds.map(|it| format!(r#"{{"valid_for_seconds": {it}}}"#));
    for body in bodies.iter().map(String::as_str).chain([r#"{"expires": 60}"#]) {
        assert_eq!(
            master.create_token(&master.token_login, "ci", body).await.status(),
            422,
            "{body}"
        );
    }
    let misplaced = master.create_token(&master.token_login, "ci?valid_for_seconds=60", "").await;
    assert_eq!(misplaced.status(), 422);
    assert!(master.accounts.records().users["bob"].tokens.is_empty());
}

#[test]
fn only_expired_tokens_make_room() {
    let read = |value: &Bytes| Records::read(0, [("/accounts/users/bob", value)].into_iter());
    let tokens = (0..MAX_TOKENS).map(|it| (format!("t{it}"), json!(it.to_string())));
    let account = json!({"role": Role::Viewer, "hash": "", "tokens": Value::from_iter(tokens), "expires_ms": {"t0": 10}});
    let full = read(&json!({"User": account}).to_string().into());
    let new = NewToken { token: Redacted::random(), expires_ms: None };
    assert_eq!(full.add_token("bob", "new", (&new, false), 9).unwrap_err(), Problem::TooManyTokens);
    assert!(matches!(
        full.add_token("bob", "t0", (&new, false), 9),
        Err(Problem::TokenExists { .. })
    ));
    let stored = full.add_token("bob", "new", (&new, false), 10).unwrap().remove(0).value.unwrap();
    let labels = read(&stored).account("bob").unwrap().tokens;
    assert!(labels.len() == MAX_TOKENS && !labels.contains_key("t0"));
}

#[tokio::test]
async fn a_token_lasts_90_days_and_a_login_ends_with_the_password() {
    let master = Master::with_users().await;
    let days = |end: Option<i64>| (end.unwrap() - Clock.wall().as_millis() + 60_000) / DAY_MS;
    let (login, end) = master.token(&master.token_login, "laptop", r#"{"login": true}"#).await;
    assert_eq!(days(end), 30);
    let (token, end) = master.token(&login, "ci", "").await;
    assert_eq!(days(end), 90);
    let (line, body) = ("PUT /ekiden/v1/users/bob/password", r#"{"password": "another one"}"#);
    assert_eq!(master.send(&master.token_login, line, &[], body).await.status(), 204);
    master.accounts.until(|records| records.users["bob"].tokens.len() == 1).await;
    assert_eq!(master.status(&login, "GET /a").await, 401);
    assert_eq!(master.status(&token, "GET /a").await, 200);
}

#[test]
fn only_a_login_that_is_used_in_time_is_prolonged() {
    let end = 30 * DAY_MS;
    let account = json!({"role": Role::Viewer, "hash": "", "tokens": {"laptop": "a", "ci": "b"},
        "expires_ms": {"laptop": end, "ci": end}, "logins": ["laptop"]});
    let account = ("/accounts/users/bob", &Bytes::from(json!({"User": account}).to_string()));
    let records = Records::read(0, [account].into_iter());
    for (digest, now) in [("b", end - 1), ("a", 1), ("a", end)] {
        assert!(records.prolong(digest, now).is_empty(), "{digest} {now}");
    }
    let write = records.prolong("a", end - 1).remove(0);
    let records = Records::read(0, [account, (&write.path, &write.value.unwrap())].into_iter());
    let is_valid = |now| records.identity(&Basis::Token("a".into()), now).is_some();
    assert!(is_valid(2 * end - 2) && !is_valid(2 * end));
}

#[tokio::test]
async fn a_lasting_token_needs_attention_in_its_last_two_weeks_and_a_short_one_never() {
    let (master, now_ms) = (Master::with_users().await, Clock.wall().as_millis());
    let day = |count: i64| now_ms + count * DAY_MS;
    for (label, days) in [("short", 7), ("pipeline", 90)] {
        let new = NewToken { token: Redacted::random(), expires_ms: Some(day(days)) };
        let plan = |it: &Records| Ok(it.add_token("bob", label, (&new, false), now_ms)?);
        master.accounts.change(Election::Mesos, plan).await.unwrap();
        master.accounts.until(|it| it.users["bob"].tokens.contains_key(label)).await;
    }
    for (days, expected) in [(1, &[][..]), (75, &[]), (77, &["pipeline"]), (90, &[])] {
        let ending = overview::ending_among(&master.accounts.records().users, day(days));
        assert_eq!(Vec::from_iter(ending.iter().map(|it| &*it.label)), expected, "{days}");
    }
}
