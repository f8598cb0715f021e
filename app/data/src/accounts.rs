//! Users, and why a change to one is refused.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use wire::accounts::Role;

use crate::read::fill_route;
use crate::{ListQuery, Page, Read, ReadUrl};

pub const MAX_USERS: usize = 1_000;
/// How many tokens one user may have.
pub const MAX_TOKENS: usize = 32;
/// For how many days a token that expires may be valid.
pub const MAX_TOKEN_DAYS: u64 = 3_650;
/// How many groups one deployer may have.
pub const MAX_GROUPS: usize = 100;

/// An account, without its secrets.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct User {
    pub name: String,
    #[serde(flatten)]
    pub role: Role,
    /// The labels of the user's tokens.
    pub tokens: Vec<String>,
    /// When tokens expire or have expired, by label, in milliseconds since 1970.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub expires_ms: BTreeMap<String, u64>,
}

/// A request for the users that the caller may see.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct UsersQuery {
    /// Filter, sort order and page.
    pub list: ListQuery,
}

impl Read for UsersQuery {
    const PATH: &str = wire::accounts::CONSOLE_PATH;
    type Answer = Page<User>;

    fn parse(url: &ReadUrl<'_>) -> Result<Self, String> {
        Ok(Self { list: ListQuery::from_query(url.query, "") })
    }

    fn to_query(&self) -> String {
        self.list.to_query("")
    }
}

/// A request for one user.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct UserQuery {
    /// The name with which the user signs in.
    pub name: String,
}

impl Read for UserQuery {
    const PATH: &str = "/ui/api/v1/users/{name}";
    type Answer = UserLookup;

    fn parse(url: &ReadUrl<'_>) -> Result<Self, String> {
        Ok(Self { name: url.path.text("name") })
    }

    fn to_path(&self) -> String {
        fill_route(Self::PATH, &self.name)
    }
}

/// `/ui/api/v1/users/NAME`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct UserLookup {
    /// `None` if there is no such user.
    pub user: Option<User>,
    /// Whether there is no other account, so that removing this one opens the cluster.
    pub is_only: bool,
}

/// What is wrong with a change. The API answers with these messages, and the consoles have their own in each language.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Problem {
    #[error("`{0}` is not a valid name: {NAME_RULE}")]
    Name(String),
    #[error("`{0}` is not a valid name: {NAME_RULE}")]
    Label(String),
    #[error("a password must have 8 to 256 characters")]
    PasswordLength,
    #[error("to change your own password, give the current one as `old_password`")]
    NoOldPassword,
    #[error("the old password is wrong")]
    WrongOldPassword,
    #[error("`{0}` is not a role; use viewer, deployer, operator or balancer")]
    Role(String),
    #[error("only a deployer can be limited to groups")]
    NeedlessGroups,
    #[error("`{0}` is not an absolute group id such as /shop")]
    Group(String),
    #[error("a deployer needs 1 to {MAX_GROUPS} groups, such as /shop")]
    GroupCount,
    #[error("there is no user `{0}`")]
    NoUser(String),
    #[error("the user `{0}` already exists")]
    UserExists(String),
    #[error("there can be at most {MAX_USERS} users; remove one first")]
    TooManyUsers,
    #[error("the first user must be an operator, or nobody could manage the cluster")]
    FirstIsNoOperator,
    #[error("`{0}` is the last operator; add another one first")]
    DemotesLastOperator(String),
    #[error(
        "`{0}` is the last operator; add another one first, or, to open the cluster to everybody, remove all other users and then use --open_cluster"
    )]
    RemovesLastOperator(String),
    #[error("`{name}` has no token `{label}`")]
    NoToken { name: String, label: String },
    #[error("`{name}` already has a token `{label}`; revoke it, or choose another label")]
    TokenExists { name: String, label: String },
    #[error("a user can have at most {MAX_TOKENS} tokens; revoke one first")]
    TooManyTokens,
    #[error(
        "a token can be valid for 1 second to {MAX_TOKEN_DAYS} days, and a login takes no time"
    )]
    Validity,
}

const NAME_RULE: &str =
    "use up to 64 ASCII letters, digits and `._@-`, starting with a letter or digit";
