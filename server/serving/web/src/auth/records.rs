//! The stored accounts, and the rules for changing them.
//!
//! Invariant: if any accounts exist, at least one is an operator. Passwords, tokens and cookies are stored as hashes.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use console_data::accounts::{MAX_TOKENS, MAX_USERS, Problem};
use model::RecordWrite;
use serde::{Deserialize, Serialize};
use tracing::error;
use wire::accounts::{CODE_MINUTES, LOGIN_DAYS};

use super::revoked::Revoked;
use super::users::NewToken;
use super::{Identity, Redacted, Role};

pub(super) const PREFIX: &str = "/accounts";
pub(super) const SESSION_SECONDS: i64 = 12 * 60 * 60;
pub(super) const DAY_MS: i64 = 86_400_000;
/// How long before its end a token needs attention.
pub(super) const NOTICE_MS: i64 = 14 * DAY_MS;
/// How many sessions one user may have.
const MAX_SESSIONS: usize = 32;

pub(super) type Writes = Result<Vec<RecordWrite>, Problem>;

/// A stored record. Never change an existing variant, or records that are already stored become unreadable.
#[derive(Serialize, Deserialize)]
enum Record {
    Key(Redacted),
    User(Account),
    Session(SignIn),
    Guest(Guest),
    /// The new end of a login. It is not in the account, because Marathon's leader writes it too.
    Prolonged(i64),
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
    /// The labels of the tokens that `ekiden login` has made. They end with the password.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub(super) logins: BTreeSet<String>,
    /// The labels of the tokens whose end needs attention. One that was made for a short time is meant to end.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub(super) lasting: BTreeSet<String>,
    /// Tells it from an earlier account of the same name.
    #[serde(default)]
    pub(super) created_ms: i64,
}

impl Account {
    fn remove_token(&mut self, label: &str) -> Option<String> {
        self.logins.remove(label);
        self.lasting.remove(label);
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
    label: String,
    expires_ms: Option<i64>,
}

#[derive(Debug, Serialize, Deserialize)]
struct SignIn {
    password: Checked,
    expires_ms: i64,
}

/// A browser that a cluster without accounts would not serve by its address.
#[derive(Debug, Serialize, Deserialize)]
struct Guest {
    /// Whether it has entered its code. The record is then stored under its cookie instead.
    is_signed_in: bool,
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
    guests: BTreeMap<String, Guest>,
    prolonged: BTreeMap<String, i64>,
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
                        records.grants.insert(
                            digest.clone(),
                            Grant { owner: name.clone(), label: label.clone(), expires_ms },
                        );
                    }
                    records.users.insert(name, account);
                }
                Ok(Record::Session(session)) => {
                    records.sessions.insert(name, session);
                }
                Ok(Record::Prolonged(end)) => {
                    records.prolonged.insert(name, end);
                }
                Ok(Record::Guest(guest)) => {
                    records.guests.insert(name, guest);
                }
                Err(_) => {
                    error!(
                        "this version cannot read the record {path}; start the version that wrote it"
                    );
                    records.has_unreadable = true;
                }
            }
        }
        for (digest, end) in &records.prolonged {
            if let Some(grant) = records.grants.get_mut(digest)
                && let Some(account) = records.users.get_mut(&grant.owner)
            {
                grant.expires_ms = Some(*end);
                account.expires_ms.insert(grant.label.clone(), *end);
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
                let Grant { owner, expires_ms, .. } = self.grants.get(digest)?;
                expires_ms.is_none_or(|it| now_ms < it).then_some(owner)?
            }
            Basis::Session(digest) if let Some(guest) = self.guests.get(digest) => {
                let is_live = guest.is_signed_in && now_ms < guest.expires_ms;
                return (is_live && !self.has_accounts()).then_some(Identity::Anonymous);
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

    pub(super) fn add(&self, name: &str, role: Role, hash: Redacted, created_ms: i64) -> Writes {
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
        let (tokens, expires_ms, logins, lasting) = Default::default();
        Ok(store(name, Account { role, hash, tokens, expires_ms, logins, lasting, created_ms }))
    }

    pub(super) fn remove(&self, name: &str, may_open_cluster: bool, now_ms: i64) -> Writes {
        self.account(name)?;
        if self.has_operator_besides(name) || (may_open_cluster && self.users.len() == 1) {
            return Ok(vec![Revoked::User(name.to_owned()).record(now_ms), delete(name)]);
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

    pub(super) fn set_password(&self, name: &str, hash: Redacted, now_ms: i64) -> Writes {
        let mut account = Account { hash, ..self.account(name)? };
        let logins =
            account.logins.clone().into_iter().filter_map(|label| account.remove_token(&label));
        let revoked = Vec::from_iter(logins.map(|digest| Revoked::Token(digest).record(now_ms)));
        Ok([revoked, store(name, account)].concat())
    }

    /// The user and the label of the token with this digest, if it is a login.
    pub(super) fn login_of(&self, digest: &str) -> Option<(&str, &str)> {
        let Grant { owner, label, .. } = self.grants.get(digest)?;
        self.users.get(owner)?.logins.contains(label).then_some((owner, label))
    }

    /// Whether a use of the token with this digest would move its end. That is stored at most once a day.
    pub(super) fn is_due(&self, digest: &str, now_ms: i64) -> bool {
        let end = self.login_of(digest).and_then(|_| self.grants.get(digest)?.expires_ms);
        end.is_some_and(|end| now_ms < end && end + DAY_MS < now_ms + LOGIN_DAYS * DAY_MS)
    }

    /// Moves the end of a login, and deletes the ends of those that are gone.
    pub(super) fn prolong(&self, digest: &str, now_ms: i64) -> Vec<RecordWrite> {
        let gone = self.prolonged.keys().filter(|it| !self.grants.contains_key(*it));
        let gone = gone.map(|it| RecordWrite::delete(format!("{PREFIX}/logins/{it}")));
        let end = Record::Prolonged(now_ms + LOGIN_DAYS * DAY_MS).at(&format!("logins/{digest}"));
        gone.chain(self.is_due(digest, now_ms).then_some(end)).collect()
    }

    pub(super) fn add_token(
        &self,
        name: &str,
        label: &str,
        (new, is_login): (&NewToken, bool),
        now_ms: i64,
    ) -> Writes {
        if !is_name(label) {
            return Err(Problem::Label(label.to_owned()));
        }
        let mut account = self.account(name)?;
        account.make_room(label, now_ms);
        account.logins.extend(is_login.then(|| label.to_owned()));
        let is_lasting = !is_login && new.expires_ms.is_some_and(|it| it - now_ms > 2 * NOTICE_MS);
        account.lasting.extend(is_lasting.then(|| label.to_owned()));
        account.expires_ms.extend(new.expires_ms.map(|it| (label.to_owned(), it)));
        if account.tokens.insert(label.to_owned(), new.token.digest()).is_some() {
            return Err(Problem::TokenExists { name: name.to_owned(), label: label.to_owned() });
        }
        if account.tokens.len() > MAX_TOKENS {
            return Err(Problem::TooManyTokens);
        }
        Ok(store(name, account))
    }

    pub(super) fn revoke_token(&self, name: &str, label: &str, now_ms: i64) -> Writes {
        let mut account = self.account(name)?;
        let unknown = || Problem::NoToken { name: name.to_owned(), label: label.to_owned() };
        let digest = account.remove_token(label).ok_or_else(unknown)?;
        Ok([vec![Revoked::Token(digest).record(now_ms)], store(name, account)].concat())
    }

    /// Removes the users and the tokens that were revoked after these records were backed up.
    pub(super) fn without(&self, revoked: &BTreeMap<Revoked, i64>) -> Vec<RecordWrite> {
        let is_removed = |name: &String, account: &Account| {
            revoked.get(&Revoked::User(name.clone())).is_some_and(|at| account.created_ms < *at)
        };
        let has_operator =
            self.users.iter().any(|(name, it)| it.role == Role::Operator && !is_removed(name, it));
        let mut writes = Vec::new();
        for (name, account) in &self.users {
            let is_removed = is_removed(name, account);
            let ended = account.tokens.iter().filter(|(_, it)| {
                is_removed || revoked.contains_key(&Revoked::Token((*it).clone()))
            });
            let mut rest = account.clone();
            ended.for_each(|(label, _)| drop(rest.remove_token(label)));
            if is_removed && (has_operator || account.role != Role::Operator) {
                writes.push(delete(name));
            } else if is_removed {
                // Without its last operator the cluster would be open. No password has an empty hash.
                let created_ms =
                    revoked.get(&Revoked::User(name.clone())).copied().unwrap_or_default();
                writes
                    .extend(store(name, Account { hash: Redacted::default(), created_ms, ..rest }));
            } else if rest.tokens.len() < account.tokens.len() {
                writes.extend(store(name, rest));
            }
        }
        writes
    }

    /// Stores a code, and deletes the guests whose time is over.
    pub(super) fn add_code(&self, code: &Redacted, now_ms: i64) -> Vec<RecordWrite> {
        let ended = self.guests.iter().filter(|(_, it)| it.expires_ms <= now_ms);
        let guest = Guest { is_signed_in: false, expires_ms: now_ms + CODE_MINUTES * 60_000 };
        let stored = Record::Guest(guest).at(&format!("sessions/{}", code.digest()));
        ended.filter_map(|(digest, _)| self.sign_out(digest)).chain([stored]).collect()
    }

    /// Trades a code for a session; `None` if it is wrong, used or too old.
    pub(super) fn enter_code(
        &self,
        code: &Redacted,
        cookie: &Redacted,
        now_ms: i64,
    ) -> Option<Vec<RecordWrite>> {
        self.guests.get(&code.digest()).filter(|it| !it.is_signed_in && now_ms < it.expires_ms)?;
        let guest = Guest { is_signed_in: true, expires_ms: now_ms + SESSION_SECONDS * 1_000 };
        Some(vec![
            self.sign_out(&code.digest())?,
            Record::Guest(guest).at(&format!("sessions/{}", cookie.digest())),
        ])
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
        (self.sessions.contains_key(digest) || self.guests.contains_key(digest))
            .then(|| RecordWrite::delete(format!("{PREFIX}/sessions/{digest}")))
    }

    pub(super) fn account(&self, name: &str) -> Result<Account, Problem> {
        self.users.get(name).cloned().ok_or_else(|| Problem::NoUser(name.to_owned()))
    }
}

fn store(name: &str, account: Account) -> Vec<RecordWrite> {
    vec![Record::User(account).at(&format!("users/{name}"))]
}

fn delete(name: &str) -> RecordWrite {
    RecordWrite::delete(format!("{PREFIX}/users/{name}"))
}

pub(super) fn is_name(name: &str) -> bool {
    name.len() <= 64
        && name.starts_with(|first: char| first.is_ascii_alphanumeric())
        && name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"._@-".contains(&byte))
}
