//! `/ekiden/v1/users`: operators can manage all accounts, and every user can manage their own password and tokens.

use axum::extract::rejection::JsonRejection;
use axum::extract::{Path, Request, State};
use axum::middleware::{Next, from_fn};
use axum::response::{IntoResponse as _, Response};
use axum::routing::{get, post, put};
use axum::{Extension, Json, Router};
use coordination::{Cluster, Election};
use http::request::Parts;
use http::{StatusCode, Uri};
use model::PathId;
use model::formats::{self, Format};
use percent_encoding::percent_decode_str;
use serde::{Deserialize, Serialize};

use super::accounts::Stored;
use super::credentials::Presented;
use super::gate::{Denied, client};
use super::policy::Action;
use super::records::{Account, Basis, Checked, Records, Writes};
use super::sessions::Server;
use super::{Accounts, Caller, Credential, Credentials, Identity, Redacted, Role, failure};
use crate::ApiError;
use crate::audit::{self, Note};
use crate::query::Query;

pub const PATH: &str = "/ekiden/v1/users";
const MAX_GROUPS: usize = 100;

#[derive(Debug, Serialize, Deserialize)]
pub struct Users {
    pub users: Vec<User>,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct User {
    pub name: String,
    #[serde(flatten)]
    pub role: Role,
    /// The labels of the user's tokens.
    pub tokens: Vec<String>,
}

impl User {
    fn of(name: &str, account: &Account) -> Self {
        Self {
            name: name.to_owned(),
            role: account.role.clone(),
            tokens: account.tokens.keys().cloned().collect(),
        }
    }
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct NewUser {
    pub name: String,
    pub password: Redacted,
    pub role: String,
    #[serde(default)]
    pub groups: Vec<String>,
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct NewPassword {
    pub password: Redacted,
    /// Required when users change their own password.
    pub old_password: Option<Redacted>,
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct NewRole {
    pub role: String,
    #[serde(default)]
    pub groups: Vec<String>,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct NewToken {
    pub token: Redacted,
}

type Done = Result<(StatusCode, Stored), ApiError>;

/// Requests to these routes must be forwarded to the leader of `election`.
pub fn routes(accounts: Accounts, election: Election, cluster: Cluster) -> Router {
    Router::new()
        .route(PATH, get(list).post(add))
        .route(&format!("{PATH}/{{name}}"), get(show).delete(remove))
        .route(&format!("{PATH}/{{name}}/role"), put(set_role))
        .route(&format!("{PATH}/{{name}}/password"), put(set_password))
        .route(&format!("{PATH}/{{name}}/tokens/{{label}}"), post(add_token).delete(revoke_token))
        .route_layer(from_fn(authorize))
        .layer(Extension(cluster))
        .with_state((accounts, election))
}

async fn authorize(Extension(caller): Extension<Caller>, request: Request, next: Next) -> Response {
    let segments: Vec<_> = request.uri().path().trim_start_matches(PATH).split('/').collect();
    let owner = match segments[..] {
        ["", name] if request.method().is_safe() => Some(name),
        ["", name, "password"] | ["", name, "tokens", _] => Some(name),
        _ => None,
    };
    let is_own =
        owner.is_some_and(|name| is_user(&caller, &percent_decode_str(name).decode_utf8_lossy()));
    if !is_own && let Err(forbidden) = caller.check(Action::Administer, None) {
        return failure(StatusCode::FORBIDDEN, forbidden.to_string()).into_response();
    }
    next.run(request).await
}

/// Whether the caller owns the account `name`. A principal that is defined by a flag such as `--credentials` never owns
/// an account, even if it has the same name.
fn is_user(caller: &Caller, name: &str) -> bool {
    caller.role().is_some() && caller.name() == Some(name)
}

async fn show(
    State((accounts, _)): Server,
    Path(name): Path<String>,
) -> Result<Json<User>, ApiError> {
    Ok(Json(User::of(&name, &accounts.records().account(&name)?)))
}

async fn list(State((accounts, _)): Server) -> Json<Users> {
    let records = accounts.records();
    let users = records.users.iter().map(|(name, account)| User::of(name, account));
    Json(Users { users: users.collect() })
}

async fn add(
    State((accounts, election)): Server,
    Extension(caller): Extension<Caller>,
    Extension(cluster): Extension<Cluster>,
    body: Result<Json<NewUser>, JsonRejection>,
) -> Done {
    let NewUser { name, password, role, groups } = body?.0;
    let role = storable_role(&role, &groups, &cluster)?;
    audit::note(Note::new("ADD_USER").with_subject(format!("{name} ({role})")));
    let hash = accounts.passwords().hash(password).await?;
    let stored =
        change(&accounts, election, &caller, |records| records.add(&name, role, hash)).await?;
    Ok((StatusCode::CREATED, stored))
}

/// Stores a change, unless the caller has lost access since the request began. Access is checked again here because a
/// request body can take minutes to arrive, and the caller's account may have changed in that time.
async fn change(
    accounts: &Accounts,
    election: Election,
    caller: &Caller,
    plan: impl FnOnce(&Records) -> Writes,
) -> Result<Stored, ApiError> {
    let checked = |records: &Records| -> Writes {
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
    accounts.change(election, checked).await
}

fn storable_role(role: &str, groups: &[String], cluster: &Cluster) -> Result<Role, ApiError> {
    let role = parse_role(role, groups)
        .map_err(|message| failure(StatusCode::UNPROCESSABLE_ENTITY, message))?;
    if role == Role::Balancer {
        cluster.require(Format { feature: "the role `balancer`", ..formats::OPERATION })?;
    }
    Ok(role)
}

fn parse_role(role: &str, groups: &[String]) -> Result<Role, String> {
    match (role, groups.len()) {
        ("viewer", 0) => Ok(Role::Viewer),
        ("operator", 0) => Ok(Role::Operator),
        ("balancer", 0) => Ok(Role::Balancer),
        ("viewer" | "operator" | "balancer", _) => {
            Err("only a deployer can be limited to groups".to_owned())
        }
        ("deployer", 1..=MAX_GROUPS) => {
            let groups = groups.iter().map(|group| match PathId::parse(group) {
                Ok(id) if group.starts_with('/') => Ok(id.as_str().to_owned()),
                Ok(_) | Err(_) => {
                    Err(format!("`{group}` is not an absolute group id such as /shop"))
                }
            });
            Ok(Role::Deployer { groups: groups.collect::<Result<_, _>>()? })
        }
        ("deployer", _) => Err(format!("a deployer needs 1 to {MAX_GROUPS} groups, such as /shop")),
        _ => Err(format!("`{role}` is not a role; use viewer, deployer, operator or balancer")),
    }
}

async fn remove(
    State((accounts, election)): Server,
    Extension(caller): Extension<Caller>,
    Path(name): Path<String>,
    uri: Uri,
) -> Done {
    audit::note(Note::new("REMOVE_USER").with_subject(&name));
    let may_open = Query::of(&uri).get("open_cluster") == Some("true");
    let stored =
        change(&accounts, election, &caller, |records| records.remove(&name, may_open)).await?;
    Ok((StatusCode::NO_CONTENT, stored))
}

async fn set_password(
    State((accounts, election)): Server,
    Extension(caller): Extension<Caller>,
    Path(name): Path<String>,
    head: Parts,
    body: Result<Json<NewPassword>, JsonRejection>,
) -> Done {
    audit::note(Note::new("SET_PASSWORD").with_subject(&name));
    let NewPassword { password, old_password } = body?.0;
    let old = match old_password {
        Some(secret) => {
            Some(check_old(&accounts, Credential { principal: name.clone(), secret }, &head).await?)
        }
        None if is_user(&caller, &name) => {
            let message = "to change your own password, give the current one as `old_password`";
            return Err(failure(StatusCode::UNPROCESSABLE_ENTITY, message));
        }
        None => None,
    };
    let hash = accounts.passwords().hash(password).await?;
    let plan = |records: &Records| match &old {
        // An operator has set another password in the meantime.
        Some(old) if !records.is_current(old) => Err(Denied::Wrong.into()),
        _ => records.set_password(&name, hash),
    };
    let stored = change(&accounts, election, &caller, plan).await?;
    Ok((StatusCode::NO_CONTENT, stored))
}

/// Verifies the user's old password. Attempts are throttled in the same way as at sign-in.
async fn check_old(
    accounts: &Accounts,
    given: Credential,
    head: &Parts,
) -> Result<Checked, ApiError> {
    match accounts.check(&Presented::Password(given), &Credentials::default(), client(head)).await {
        Ok((_, Basis::Password(checked))) => Ok(checked),
        Ok(_) | Err(Denied::Wrong) => {
            Err(failure(StatusCode::FORBIDDEN, "the old password is wrong"))
        }
        Err(denied) => Err(denied.into()),
    }
}

async fn set_role(
    State((accounts, election)): Server,
    Extension(caller): Extension<Caller>,
    Path(name): Path<String>,
    Extension(cluster): Extension<Cluster>,
    body: Result<Json<NewRole>, JsonRejection>,
) -> Done {
    let NewRole { role, groups } = body?.0;
    let role = storable_role(&role, &groups, &cluster)?;
    audit::note(Note::new("SET_ROLE").with_subject(format!("{name} ({role})")));
    let stored =
        change(&accounts, election, &caller, |records| records.set_role(&name, role)).await?;
    Ok((StatusCode::NO_CONTENT, stored))
}

async fn add_token(
    State((accounts, election)): Server,
    Extension(caller): Extension<Caller>,
    Path((name, label)): Path<(String, String)>,
) -> Result<Response, ApiError> {
    audit::note(Note::new("ADD_TOKEN").with_subject(&name));
    // The prefix lets secret scanners recognise a leaked token.
    let token = Redacted(format!("ekiden_{}", Redacted::random().0));
    let stored =
        change(&accounts, election, &caller, |records| records.add_token(&name, &label, &token))
            .await?;
    Ok((StatusCode::CREATED, stored, Json(NewToken { token })).into_response())
}

async fn revoke_token(
    State((accounts, election)): Server,
    Extension(caller): Extension<Caller>,
    Path((name, label)): Path<(String, String)>,
) -> Done {
    audit::note(Note::new("REVOKE_TOKEN").with_subject(&name));
    let stored =
        change(&accounts, election, &caller, |records| records.revoke_token(&name, &label)).await?;
    Ok((StatusCode::NO_CONTENT, stored))
}
