//! The stored accounts, and the rules for changing them.
//!
//! Invariant: if any accounts exist, at least one is an operator. Passwords, tokens and cookies are stored as hashes.

use std::collections::BTreeMap;

use bytes::Bytes;
use console_data::accounts::{MAX_TOKENS, MAX_USERS, Problem};
use model::RecordWrite;
use serde::{Deserialize, Serialize};
use tracing::error;

use super::users::NewToken;
use super::{Identity, Redacted, Role};

pub(super) const PREFIX: &str = "/accounts";
pub(super) const SESSION_SECONDS: i64 = 12 * 60 * 60;
/// How many sessions one user may have.
const MAX_SESSIONS: usize = 32;

pub(super) type Writes = Result<Vec<RecordWrite>, Problem>;

/// A stored record. Never change an existing variant, or records that are already stored become unreadable.
#[derive(Serialize, Deserialize)]
enum Record {
    Key(Redacted),
    User(Account),
    Session(SignIn),
}

impl Record {
    fn at(&self, path: &str) -> RecordWrite {
        let json = serde_json::to_vec(self).expect("a record always serialises to JSON");
        RecordWrite::put(format!("{PREFIX}/{path}"), json)
    }
}

#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) struct Account {
    pub(super) role: Role,
    /// The argon2 hash of the password.
    pub(super) hash: Redacted,
    /// The digest of each token, by its label.
    pub(super) tokens: BTreeMap<String, String>,
    /// When those of the tokens expire that do, by label.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(super) expires_ms: BTreeMap<String, i64>,
}

impl Account {
    fn remove_token(&mut self, label: &str) -> Option<String> {
        self.expires_ms.remove(label);
        self.tokens.remove(label)
    }

    /// Removes the expired tokens that would keep a new one with `label` out. The others stay listed, so that their
    /// owner can see why a script is refused.
    fn make_room(&mut self, label: &str, now_ms: i64) {
        let is_full = self.tokens.len() >= MAX_TOKENS;
        for (other, expires_ms) in self.expires_ms.clone() {
            if expires_ms <= now_ms && (is_full || other == label) {
                self.remove_token(&other);
            }
        }
    }
}

/// Whose a token is, and until when.
#[derive(Debug)]
struct Grant {
    owner: String,
    expires_ms: Option<i64>,
}

#[derive(Debug, Serialize, Deserialize)]
struct SignIn {
    password: Checked,
    expires_ms: i64,
}

/// Proof of a successful password check. It is valid as long as the account still has this password hash. Hashes are
/// salted, so setting the password again or recreating the account invalidates the proof, even if the password is the
/// same.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) struct Checked {
    pub(super) name: String,
    pub(super) hash: Redacted,
}

/// How a caller was authenticated, in a form that is cheap to revalidate.
#[derive(Debug, Clone)]
pub(super) enum Basis {
    /// An identity that does not depend on an account.
    Fixed(Identity),
    Password(Checked),
    /// The digest of a token.
    Token(String),
    /// The digest of a cookie.
    Session(String),
}

/// All account records stored under [`PREFIX`].
#[derive(Debug, Default)]
pub(super) struct Records {
    /// The zxid at which the records were read.
    pub(super) revision: u64,
    pub(super) key: Option<Redacted>,
    pub(super) users: BTreeMap<String, Account>,
    sessions: BTreeMap<String, SignIn>,
    /// By the digests of the tokens.
    grants: BTreeMap<String, Grant>,
    has_unreadable: bool,
}

/// The accounts among the platform's `records`, each with the labels of its tokens.
pub fn stored_accounts<'a>(
    records: impl Iterator<Item = (&'a str, &'a Bytes)>,
) -> BTreeMap<String, Vec<String>> {
    let is_ours = |path: &str| path.strip_prefix(PREFIX).is_some_and(|rest| rest.starts_with('/'));
    let users = Records::read(0, records.filter(|(path, _)| is_ours(path))).users;
    users.into_iter().map(|(name, account)| (name, account.tokens.into_keys().collect())).collect()
}

impl Records {
    pub(super) fn read<'a>(revision: u64, all: impl Iterator<Item = (&'a str, &'a Bytes)>) -> Self {
        let mut records = Self { revision, ..Self::default() };
        for (path, value) in all {
            let name = path.rsplit('/').next().unwrap_or_default().to_owned();
            match serde_json::from_slice(value) {
                Ok(Record::Key(key)) => records.key = Some(key),
                Ok(Record::User(account)) => {
                    for (label, digest) in &account.tokens {
                        let expires_ms = account.expires_ms.get(label).copied();
                        records
                            .grants
                            .insert(digest.clone(), Grant { owner: name.clone(), expires_ms });
                    }
                    records.users.insert(name, account);
                }
                Ok(Record::Session(session)) => {
                    records.sessions.insert(name, session);
                }
                Err(_) => {
                    error!(
                        "this version cannot read the record {path}; start the version that wrote it"
                    );
                    records.has_unreadable = true;
                }
            }
        }
        records
    }

    /// Whether any account exists. To be safe, an unreadable record counts as an account.
    pub(super) fn has_accounts(&self) -> bool {
        self.has_unreadable || !self.users.is_empty()
    }

    /// The identity that `basis` authenticates; `None` if the credential was revoked or has expired.
    pub(super) fn identity(&self, basis: &Basis, now_ms: i64) -> Option<Identity> {
        let name = match basis {
            Basis::Fixed(identity) => return Some(identity.clone()),
            Basis::Password(password) => self.is_current(password).then_some(&password.name)?,
            Basis::Token(digest) => {
                let Grant { owner, expires_ms } = self.grants.get(digest)?;
                expires_ms.is_none_or(|it| now_ms < it).then_some(owner)?
            }
            Basis::Session(digest) => {
                &self
                    .sessions
                    .get(digest)
                    .filter(|session| self.is_live(session, now_ms))?
                    .password
                    .name
            }
        };
        Some(Identity::User { name: name.clone(), role: self.users.get(name)?.role.clone() })
    }

    /// When `basis` ends by itself.
    pub(super) fn expires_ms(&self, basis: &Basis) -> Option<i64> {
        match basis {
            Basis::Fixed(_) | Basis::Password(_) => None,
            Basis::Token(digest) => self.grants.get(digest)?.expires_ms,
            Basis::Session(digest) => Some(self.sessions.get(digest)?.expires_ms),
        }
    }

    pub(super) fn is_current(&self, password: &Checked) -> bool {
        self.users.get(&password.name).is_some_and(|account| account.hash.0 == password.hash.0)
    }

    fn is_live(&self, session: &SignIn, now_ms: i64) -> bool {
        now_ms < session.expires_ms && self.is_current(&session.password)
    }

    pub(super) fn set_missing_key(&self, key: Redacted) -> Vec<RecordWrite> {
        if self.key.is_some() { Vec::new() } else { vec![Record::Key(key).at("key")] }
    }

    pub(super) fn add(&self, name: &str, role: Role, hash: Redacted) -> Writes {
        if !is_name(name) {
            return Err(Problem::Name(name.to_owned()));
        }
        if self.users.contains_key(name) {
            return Err(Problem::UserExists(name.to_owned()));
        }
        if self.users.is_empty() && role != Role::Operator {
            return Err(Problem::FirstIsNoOperator);
        }
        if self.users.len() >= MAX_USERS {
            return Err(Problem::TooManyUsers);
        }
        let (tokens, expires_ms) = Default::default();
        Ok(store(name, Account { role, hash, tokens, expires_ms }))
    }

    pub(super) fn remove(&self, name: &str, may_open_cluster: bool) -> Writes {
        self.account(name)?;
        if self.has_operator_besides(name) || (may_open_cluster && self.users.len() == 1) {
            return Ok(vec![RecordWrite::delete(format!("{PREFIX}/users/{name}"))]);
        }
        Err(Problem::RemovesLastOperator(name.to_owned()))
    }

    pub(super) fn set_role(&self, name: &str, role: Role) -> Writes {
        let account = self.account(name)?;
        if role != Role::Operator && !self.has_operator_besides(name) {
            return Err(Problem::DemotesLastOperator(name.to_owned()));
        }
        Ok(store(name, Account { role, ..account }))
    }

    fn has_operator_besides(&self, name: &str) -> bool {
        self.users.iter().any(|(other, account)| other != name && account.role == Role::Operator)
    }

    pub(super) fn set_password(&self, name: &str, hash: Redacted) -> Writes {
        Ok(store(name, Account { hash, ..self.account(name)? }))
    }

    pub(super) fn add_token(&self, name: &str, label: &str, new: &NewToken, now_ms: i64) -> Writes {
        if !is_name(label) {
            return Err(Problem::Label(label.to_owned()));
        }
        let mut account = self.account(name)?;
        account.make_room(label, now_ms);
        account.expires_ms.extend(new.expires_ms.map(|it| (label.to_owned(), it)));
        if account.tokens.insert(label.to_owned(), new.token.digest()).is_some() {
            return Err(Problem::TokenExists { name: name.to_owned(), label: label.to_owned() });
        }
        if account.tokens.len() > MAX_TOKENS {
            return Err(Problem::TooManyTokens);
        }
        Ok(store(name, account))
    }

    pub(super) fn revoke_token(&self, name: &str, label: &str) -> Writes {
        let mut account = self.account(name)?;
        let unknown = || Problem::NoToken { name: name.to_owned(), label: label.to_owned() };
        account.remove_token(label).ok_or_else(unknown)?;
        Ok(store(name, account))
    }

    /// Stores a new session. Also deletes all ended sessions, and the user's oldest session if they have too many.
    pub(super) fn sign_in(
        &self,
        password: Checked,
        cookie: &Redacted,
        now_ms: i64,
    ) -> Vec<RecordWrite> {
        let (mut live, ended): (Vec<_>, Vec<_>) =
            self.sessions.iter().partition(|(_, session)| self.is_live(session, now_ms));
        live.retain(|(_, session)| session.password.name == password.name);
        live.sort_by_key(|(_, session)| session.expires_ms);
        let surplus = live.into_iter().rev().skip(MAX_SESSIONS - 1);
        let session = SignIn { password, expires_ms: now_ms + SESSION_SECONDS * 1_000 };
        let stored = Record::Session(session).at(&format!("sessions/{}", cookie.digest()));
        surplus
            .chain(ended)
            .filter_map(|(digest, _)| self.sign_out(digest))
            .chain([stored])
            .collect()
    }

    pub(super) fn sign_out(&self, digest: &str) -> Option<RecordWrite> {
        self.sessions
            .contains_key(digest)
            .then(|| RecordWrite::delete(format!("{PREFIX}/sessions/{digest}")))
    }

    pub(super) fn account(&self, name: &str) -> Result<Account, Problem> {
        self.users.get(name).cloned().ok_or_else(|| Problem::NoUser(name.to_owned()))
    }
}

fn store(name: &str, account: Account) -> Vec<RecordWrite> {
    vec![Record::User(account).at(&format!("users/{name}"))]
}

pub(super) fn is_name(name: &str) -> bool {
    name.len() <= 64
        && name.starts_with(|first: char| first.is_ascii_alphanumeric())
        && name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"._@-".contains(&byte))
}
