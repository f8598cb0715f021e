//! What other parts of the masters need to know of the accounts.

use std::collections::{BTreeMap, BTreeSet};

use coordination::StateMachine;
use model::Timestamp;

use super::Role;
use super::records::{Account, NOTICE_MS, PREFIX, Records};

/// A token that still works, but not for much longer.
#[derive(Debug, PartialEq, Eq)]
pub struct EndingToken {
    pub user: String,
    pub label: String,
    pub expires_ms: i64,
}

fn users(state: &StateMachine) -> BTreeMap<String, Account> {
    let folder = format!("{PREFIX}/users");
    Records::read(0, state.platform().under(&folder).map(|(path, it)| (path, &it.value))).users
}

pub fn ending_tokens(state: &StateMachine, now: Timestamp) -> Vec<EndingToken> {
    ending_among(&users(state), now.as_millis())
}

pub(super) fn ending_among(users: &BTreeMap<String, Account>, now_ms: i64) -> Vec<EndingToken> {
    let all = users.iter().flat_map(|(user, account)| {
        account.lasting.iter().filter_map(move |label| {
            let expires_ms = *account.expires_ms.get(label)?;
            Some(EndingToken { user: user.clone(), label: label.clone(), expires_ms })
        })
    });
    all.filter(|it| (now_ms + 1..now_ms + NOTICE_MS).contains(&it.expires_ms)).collect()
}

/// The different lists of groups that deployers have.
pub fn teams(state: &StateMachine) -> BTreeSet<Vec<String>> {
    let groups =
        |it: Account| if let Role::Deployer { groups } = it.role { Some(groups) } else { None };
    users(state).into_values().filter_map(groups).collect()
}
