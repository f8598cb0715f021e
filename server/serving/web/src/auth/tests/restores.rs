//! Revocations that an agent brings to restored accounts.

use std::collections::BTreeMap;

use super::*;

/// What is left of the operator `ann`, with two tokens, and of the viewer `bob`. Both were added at the time 5.
fn after(revoked: &[(Revoked, i64)]) -> Records {
    let user = |role: Role, tokens: Value| {
        Bytes::from(
            json!({"User": {"role": role, "hash": "h", "tokens": tokens, "created_ms": 5}})
                .to_string(),
        )
    };
    let mut all = BTreeMap::from([
        ("/accounts/users/ann".to_owned(), user(Role::Operator, json!({"ci": "a", "laptop": "b"}))),
        ("/accounts/users/bob".to_owned(), user(Role::Viewer, json!({}))),
    ]);
    let read = |all: &BTreeMap<String, Bytes>| {
        Records::read(0, all.iter().map(|(path, it)| (path.as_str(), it)))
    };
    for write in read(&all).without(&revoked.iter().cloned().collect()) {
        all.remove(&write.path);
        all.extend(write.value.map(|it| (write.path, it)));
    }
    read(&all)
}

#[test]
fn users_and_tokens_are_removed_again_but_not_a_later_user_of_the_same_name() {
    let left = after(&[
        (Revoked::User("bob".into()), 9),
        (Revoked::Token("a".into()), 9),
        (Revoked::User("ann".into()), 4),
    ]);
    assert_eq!(Vec::from_iter(left.users.keys()), ["ann"]);
    assert_eq!(Vec::from_iter(left.users["ann"].tokens.keys()), ["laptop"]);
}

#[test]
fn the_last_operator_is_locked_so_that_the_cluster_does_not_open() {
    let left = after(&["ann", "bob"].map(|it| (Revoked::User(it.into()), 9)));
    let ann = &left.users["ann"];
    assert!(left.has_accounts() && ann.hash.0.is_empty() && ann.tokens.is_empty());
}
