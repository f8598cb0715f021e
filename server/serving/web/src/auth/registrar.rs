//! Reads and changes accounts for a caller. Operators manage all of them, and every user their own password and tokens.
//!
//! Invariant: the API and the consoles' forms both come here, so they have the same rules and the same audit entries.

use console_data::accounts::{MAX_GROUPS, MAX_TOKEN_DAYS, Problem, User};
use coordination::Election;
use host::clock::Clock;
use http::request::Parts;
use model::{PathId, RecordWrite, Timestamp};
use wire::accounts::{LOGIN_DAYS, TOKEN_DAYS};

use super::accounts::Stored;
use super::credentials::Presented;
use super::gate::{Denied, client};
use super::policy::{Action, Forbidden};
use super::records::{Account, Basis, Checked, DAY_MS, Records, is_name};
use super::users::{NewPassword, NewRole, NewToken, NewUser, TokenRequest};
use super::{Accounts, Caller, Credential, Credentials, Identity, Redacted, Refusal, Role};
use crate::audit::{self, Note};

/// Changes succeed only on the leader of `election`. Their results are headers that the response must carry.
#[derive(Debug, Clone)]
pub struct Registrar {
    pub accounts: Accounts,
    pub election: Election,
}

impl Registrar {
    /// All users, by name.
    pub fn list(&self, caller: &Caller) -> Result<Vec<User>, Refusal> {
        caller.check(Action::Administer, None)?;
        Ok(self
            .accounts
            .records()
            .users
            .iter()
            .map(|(name, account)| user(name, account))
            .collect())
    }

    pub fn show(&self, caller: &Caller, name: &str) -> Result<User, Refusal> {
        check_owner(caller, name)?;
        Ok(user(name, &self.accounts.records().account(name)?))
    }

    /// How many users there are.
    pub fn count(&self) -> usize {
        self.accounts.records().users.len()
    }

    pub async fn add(&self, caller: &Caller, new: NewUser) -> Result<Stored, Refusal> {
        let NewUser { name, password, role, groups } = new;
        let role = self.noted_role("ADD_USER", &name, &NewRole { role, groups });
        caller.check(Action::Administer, None)?;
        // Problems are reported in the order of a form's inputs: name, password, role.
        if !is_name(&name) {
            return Err(Problem::Name(name).into());
        }
        let hash = self.accounts.passwords().hash(password).await?;
        self.change(caller, |records| {
            Ok(records.add(&name, role?, hash, Clock.wall().as_millis())?)
        })
        .await
    }

    pub async fn set_role(
        &self,
        caller: &Caller,
        name: &str,
        new: &NewRole,
    ) -> Result<Stored, Refusal> {
        let role = self.noted_role("SET_ROLE", name, new);
        caller.check(Action::Administer, None)?;
        self.change(caller, |records| Ok(records.set_role(name, role?)?)).await
    }

    pub async fn remove(
        &self,
        caller: &Caller,
        name: &str,
        may_open_cluster: bool,
    ) -> Result<Stored, Refusal> {
        let opens = (may_open_cluster && self.count() == 1).then_some(wire::audit::OPENS_CLUSTER);
        audit::note(Note::new("REMOVE_USER").with_subject(name).with_subjects(opens));
        caller.check(Action::Administer, None)?;
        self.change(caller, |records| {
            Ok(records.remove(name, may_open_cluster, Clock.wall().as_millis())?)
        })
        .await
    }

    /// Takes the whole head of the request, because wrong old passwords count against the client's address.
    pub async fn set_password(
        &self,
        head: &Parts,
        name: &str,
        new: NewPassword,
    ) -> Result<Stored, Refusal> {
        audit::note(Note::new("SET_PASSWORD").with_subject(name));
        let caller = Caller::of(&head.extensions);
        check_owner(&caller, name)?;
        let old = match new.old_password {
            Some(secret) => {
                Some(self.check_old(Credential { principal: name.to_owned(), secret }, head).await?)
            }
            None if caller.owns(name) => return Err(Problem::NoOldPassword.into()),
            None => None,
        };
        let hash = self.accounts.passwords().hash(new.password).await?;
        let plan = |records: &Records| match &old {
            // An operator has set another password in the meantime.
            Some(old) if !records.is_current(old) => Err(Denied::Wrong.into()),
            _ => Ok(records.set_password(name, hash, Clock.wall().as_millis())?),
        };
        self.change(&caller, plan).await
    }

    /// Returns the new token. Only its digest is kept.
    ///
    /// If the request itself is made with a token that expires and is no login, the new token expires no later. Otherwise whoever
    /// holds a token for an hour could keep its rights for ever.
    pub async fn add_token(
        &self,
        head: &Parts,
        name: &str,
        label: &str,
        wish: &TokenRequest,
    ) -> Result<(Stored, NewToken), Refusal> {
        audit::note(Note::new("ADD_TOKEN").with_subject(name));
        let (caller, now_ms) = (Caller::of(&head.extensions), Clock.wall().as_millis());
        check_owner(&caller, name)?;
        let presented = Presented::of(&head.headers).filter(|it| !self.accounts.is_login(it));
        let inherited = presented.and_then(|it| self.accounts.token_expires_ms(&it));
        // Its use would prolong a login beyond the token that has made it.
        let is_login = wish.login && inherited.is_none();
        let wished = match wish.valid_for_seconds {
            Some(_) if wish.login => return Err(Problem::Validity.into()),
            Some(seconds) => expiry(seconds, now_ms)?,
            None => now_ms + DAY_MS * if wish.login { LOGIN_DAYS } else { TOKEN_DAYS },
        };
        let end = inherited.map_or(wished, |it| it.min(wished));
        let (expires_ms, at) = (Some(end), Timestamp::from_millis(end).to_rfc3339_millis());
        audit::note(Note::default().with_subject(format!("expires={at}")));
        // The prefix lets secret scanners recognise a leaked token.
        let new =
            NewToken { token: Redacted(format!("ekiden_{}", Redacted::random().0)), expires_ms };
        let stored = self
            .change(&caller, |records| {
                Ok(records.add_token(name, label, (&new, is_login), now_ms)?)
            })
            .await?;
        Ok((stored, new))
    }

    pub async fn revoke_token(
        &self,
        caller: &Caller,
        name: &str,
        label: &str,
    ) -> Result<Stored, Refusal> {
        audit::note(Note::new("REVOKE_TOKEN").with_subject(name));
        check_owner(caller, name)?;
        self.change(caller, |records| {
            Ok(records.revoke_token(name, label, Clock.wall().as_millis())?)
        })
        .await
    }

    /// Parses the role that `name` is to get, and notes the attempt. An invalid name is left out, since it may hold a
    /// password that was pasted into the wrong field.
    fn noted_role(&self, action: &str, name: &str, new: &NewRole) -> Result<Role, Refusal> {
        let role = parse_role(&new.role, &new.groups);
        let subject =
            role.as_ref().map_or_else(|_| name.to_owned(), |role| format!("{name} ({role})"));
        audit::note(Note::new(action).with_subjects(is_name(name).then_some(subject)));
        Ok(role?)
    }

    /// Verifies the user's old password. Attempts are throttled in the same way as at sign-in.
    async fn check_old(&self, given: Credential, head: &Parts) -> Result<Checked, Refusal> {
        let given = Presented::Password(given);
        match self.accounts.check(&given, &Credentials::default(), client(head)).await {
            Ok((_, Basis::Password(checked))) => Ok(checked),
            Ok(_) | Err(Denied::Wrong) => Err(Problem::WrongOldPassword.into()),
            Err(denied) => Err(denied.into()),
        }
    }

    /// Stores a change, unless the caller has lost access since the request began. A request's body can take minutes to
    /// arrive, and the caller's account may have changed in that time.
    async fn change(
        &self,
        caller: &Caller,
        plan: impl FnOnce(&Records) -> Result<Vec<RecordWrite>, Refusal>,
    ) -> Result<Stored, Refusal> {
        let checked = |records: &Records| {
            caller.check_administrator(records.has_accounts())?;
            let has_access = match &caller.identity {
                Identity::Anonymous => !records.has_accounts(),
                Identity::User { name, role } => {
                    records.users.get(name).is_some_and(|it| it.role == *role)
                }
                Identity::Principal(_) | Identity::Cluster => true,
            };
            if has_access { plan(records) } else { Err(Denied::Missing.into()) }
        };
        self.accounts.change(self.election, checked).await
    }
}

fn user(name: &str, account: &Account) -> User {
    User {
        name: name.to_owned(),
        role: account.role.clone(),
        tokens: account.tokens.keys().cloned().collect(),
        expires_ms: account
            .expires_ms
            .iter()
            .map(|(label, at)| (label.clone(), at.unsigned_abs()))
            .collect(),
    }
}

fn expiry(valid_for_seconds: u64, now_ms: i64) -> Result<i64, Problem> {
    let is_allowed = (1..=MAX_TOKEN_DAYS * 24 * 60 * 60).contains(&valid_for_seconds);
    is_allowed
        .then(|| now_ms.saturating_add_unsigned(valid_for_seconds * 1_000))
        .ok_or(Problem::Validity)
}

pub(super) fn check_owner(caller: &Caller, name: &str) -> Result<(), Forbidden> {
    if caller.owns(name) { Ok(()) } else { caller.check(Action::Administer, None) }
}

fn parse_role(role: &str, groups: &[String]) -> Result<Role, Problem> {
    match (role, groups.len()) {
        ("viewer", 0) => Ok(Role::Viewer),
        ("operator", 0) => Ok(Role::Operator),
        ("balancer", 0) => Ok(Role::Balancer),
        ("viewer" | "operator" | "balancer", _) => Err(Problem::NeedlessGroups),
        ("deployer", 1..=MAX_GROUPS) => {
            let groups = groups.iter().map(|group| match PathId::parse(group) {
                Ok(id) if group.starts_with('/') => Ok(id.as_str().to_owned()),
                Ok(_) | Err(_) => Err(Problem::Group(group.clone())),
            });
            Ok(Role::Deployer { groups: groups.collect::<Result<_, _>>()? })
        }
        ("deployer", _) => Err(Problem::GroupCount),
        _ => Err(Problem::Role(role.to_owned())),
    }
}
