//! Decides which roles may use a route. For users with the deployer role, restricts the [`Api`] to their app groups.
//!
//! Invariant: routes not listed here are for operators only. Handlers of listed routes must use the `Api` extractor,
//! because `State<Api>` is not restricted to the caller's groups.

use std::sync::Arc;

use axum::extract::{FromRequestParts, MatchedPath, Request};
use axum::http::StatusCode;
use axum::http::request::Parts;
use axum::middleware::Next;
use axum::response::Response;
use marathon_core::access::Scope;
use marathon_core::command::{AppChange, GroupChange};
use marathon_core::edit::Preview;
use marathon_core::effect::{Refusal, Reply};
use marathon_core::{Command, Snapshot};
use model::PathId;
use web::auth::{Caller, Role};

use super::backend::MakeCommand;
use super::error::ApiError;
use super::{Api, body, content, projects};
use crate::AskError;

/// Routes that users of every role may read. Users with the deployer role may also use these routes to change the
/// groups that are assigned to them.
const DEPLOYABLE: &[&str] = &[
    "/v2/apps",
    "/v2/apps/{*rest}",
    "/v2/pods",
    "/v2/pods/{*rest}",
    "/v2/groups",
    "/v2/groups/{*rest}",
    "/v2/tasks/delete",
    "/v2/deployments/{id}",
    "/v2/queue/{*rest}",
    "/ekiden/v1/changes/{version}/rollback",
    "/ekiden/v1/deployments/{id}/pause",
    "/ekiden/v1/deployments/{id}/resume",
    "/ekiden/v1/deployments/{id}/promote",
    super::one_offs::ROUTE,
    super::domains::ROUTE,
    "/ekiden/v1/secrets/{*path}",
    "/ekiden/v1/strategies/{*rest}",
    "/ekiden/v1/volumes/{id}",
    "/ekiden/v1/volumes/{id}/protection",
    "/ekiden/v1/volumes/{id}/import",
    "/ekiden/v1/volumes/{id}/export",
    "/ekiden/v1/volumes/{id}/wipe",
    "/ekiden/v1/volumes/{id}/give",
    "/ekiden/v1/volumes/{id}/accept",
    "/ekiden/v1/volumes/{id}/verify",
    "/ekiden/v1/volumes/{id}/snapshots",
    "/ekiden/v1/volumes/{id}/restore",
    "/ekiden/v1/volumes/{id}/move",
    "/ekiden/v1/volumes/{id}/cancel",
    "/ekiden/v1/protection/{*rest}",
    projects::ROUTE,
    super::plan::ROUTE,
    content::ITEM_ROUTE,
    content::UPLOAD_ROUTE,
    content::BLOB_ROUTE,
    wire::content::LOOKUP_PATH,
    wire::content::COMPARE_PATH,
];

/// Routes that every role may read.
const READABLE: &[&str] = &[
    "/v2/tasks",
    "/v2/deployments",
    "/v2/queue",
    "/v2/events",
    "/v2/info",
    "/v2/leader",
    "/v2/plugins",
    "/v2/schemas",
    "/v2/schemas/{name}",
    "/ekiden/v1/changes",
    "/ekiden/v1/changes/{version}",
    "/ekiden/v1/definitions",
    "/ekiden/v1/definitions/{*rest}",
    "/ekiden/v1/deployments",
    "/ekiden/v1/deployments/{id}",
    "/ekiden/v1/deployments/{id}/rollback",
    "/ekiden/v1/history/deployments",
    "/ekiden/v1/history/versions",
    openapi::PATH,
    wire::content::PATH,
    wire::network::PATH,
    wire::network::ENCRYPTION_PATH,
    wire::network::ISOLATION_PATH,
    super::network::REFUSALS_ROUTE,
    wire::routes::ROUTES_PATH,
    wire::scaling::PATH,
    wire::secrets::PATH,
    wire::volumes::DEFAULT_PROTECTION_PATH,
    "/help",
    "/metrics",
    "/metrics/prometheus",
    "/ping",
];

/// The groups of a deployer; `None` for callers who see everything.
pub fn scope_of(caller: &Caller) -> Option<Scope> {
    let Role::Deployer { groups } = caller.role()? else { return None };
    Some(groups.iter().filter_map(|group| PathId::parse(group).ok()).collect())
}

/// Rejects requests that the caller's role does not allow, and adds a deployer's [`Scope`] to the request.
pub(super) async fn check(mut request: Request, next: Next) -> Result<Response, ApiError> {
    if let Some(caller) = request.extensions().get::<Caller>()
// The gate has kept this role to its routes.
&& caller.role() != Some(&Role::Balancer)
        && let Err(forbidden) = caller.check_operator()
    {
        let route = request.extensions().get::<MatchedPath>().map_or("", MatchedPath::as_str);
        let (scope, is_read) = (scope_of(caller), request.method().is_safe());
        let refuse = |message: String| Err(ApiError::new(StatusCode::FORBIDDEN, message));
        let is_listed = DEPLOYABLE.contains(&route)
            || jobs_service::serves(route)
            || (is_read && READABLE.contains(&route));
        if !is_listed {
            return refuse(forbidden.to_string());
        }
        if let Some(scope) = scope {
            request.extensions_mut().insert(scope);
        } else if !is_read {
            let name = caller.name().unwrap_or_default();
            return refuse(format!("`{name}` is a viewer, and may not change anything"));
        } else if route == content::BLOB_ROUTE || route == projects::ROUTE {
            let name = caller.name().unwrap_or_default();
            return refuse(format!("`{name}` is a viewer, and may not read the files of apps"));
        } else if ![openapi::PATH, "/v2/schemas/{name}"].contains(&route) {
            // These two describe the member `env`, and have no values. Any other route is covered without being named.
            return Ok(body::without_values(next.run(request).await).await);
        }
    }
    Ok(next.run(request).await)
}

impl FromRequestParts<Self> for Api {
    type Rejection = !;

    async fn from_request_parts(head: &mut Parts, shared: &Self) -> Result<Self, !> {
        let is_trusted = shared.backend.config().core.trusts_deployers;
        let scope = head.extensions.get::<Scope>().cloned();
        Ok(Self { scope: scope.map(|scope| scope.with_agent_access(is_trusted)), ..shared.clone() })
    }
}

impl Api {
    /// The latest stored state, filtered to the parts that the caller may see.
    pub(super) async fn snapshot(&self) -> Result<Arc<Snapshot>, ApiError> {
        let unfiltered = self.unfiltered_snapshot().await?;
        Ok(match &self.scope {
            Some(scope) => Arc::new(scope.view(&unfiltered)),
            None => unfiltered,
        })
    }

    /// Sends a command with the caller's rights, and waits until its outcome is stored.
    pub(super) async fn ask(&self, make: MakeCommand) -> Result<Reply, AskError> {
        let Some(scope) = self.scope.clone() else { return self.backend.ask(make).await };
        let limited =
            move |request| Command::Within { request, scope, command: Box::new(make(request)) };
        self.backend.ask(Box::new(limited)).await
    }

    /// Previews a change. Fails if the caller would not be allowed to make the change, even with `force`.
    pub(super) async fn preview(
        &self,
        id: &PathId,
        mut change: GroupChange,
    ) -> Result<Preview, ApiError> {
        self.pin_group(&mut change).await?;
        let unfiltered = self.unfiltered_snapshot().await?;
        if let Some(scope) = &self.scope {
            scope.check_group(&unfiltered, id, &change, true)?;
        }
        Ok(unfiltered.preview(id, change)?)
    }

    /// The same for a change of one app or pod.
    pub(super) async fn preview_app(&self, change: AppChange) -> Result<Preview, ApiError> {
        let mut changes = vec![change];
        self.pin_apps(&mut changes).await?;
        let unfiltered = self.unfiltered_snapshot().await?;
        if let Some(scope) = &self.scope {
            scope.check_apps(&unfiltered, &changes)?;
        }
        Ok(unfiltered.preview_apps(changes)?)
    }

    /// Checks that the caller may change `id`. Marathon's state machine makes the same check later, but some handlers
    /// look up the resource before that. Without this early check, those handlers would report a resource outside the
    /// caller's groups as missing rather than forbidden.
    pub(super) fn check_id(&self, id: &PathId) -> Result<(), Refusal> {
        self.scope.as_ref().map_or(Ok(()), |scope| scope.check_id(id))
    }
}
