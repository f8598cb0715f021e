//! Sends changes to the core and renders the outcome.

use std::net::SocketAddr;

use axum::Json;
use axum::extract::ConnectInfo;
use axum::http::header::{self, HeaderMap, HeaderValue};
use axum::http::{Extensions, StatusCode, Uri};
use axum::response::{IntoResponse as _, Response};
use marathon_core::command::{
    AppChange, Caller, ChangeApps, ChangeGroup, Command, GroupChange, GroupUpdate,
};
use marathon_core::effect::{Deploying, Refusal, Reply};
use marathon_core::render;
use marathon_core::run_spec::RunSpec;
use model::{AppId, PathId};
use web::{auth, forwarded};

use super::Api;
use super::backend::MakeCommand;
use super::error::ApiError;

/// Maximum number of characters of the request path that are stored with a change.
const MAX_URI: usize = 1_000;

/// Outcome of a change that the core did not reject.
pub(super) enum Outcome {
    /// The deployment has started.
    Deploying(Deploying),
    /// Another request has changed the app since it was read; read it again.
    Outdated,
}

impl Outcome {
    /// For a change of `app` that is not repeated.
    pub(super) fn of(self, app: AppId) -> Result<Deploying, ApiError> {
        match self {
            Self::Deploying(deploying) => Ok(deploying),
            Self::Outdated => Err(Refusal::Outdated(app).into()),
        }
    }
}

impl Api {
    /// Makes the changes in one deployment.
    pub(super) async fn change(
        &self,
        mut changes: Vec<AppChange>,
        force: bool,
        caller: Caller,
    ) -> Result<Outcome, ApiError> {
        changes.iter().filter_map(AppChange::spec).try_for_each(|app| self.check_vips(app))?;
        self.pin_apps(&mut changes).await?;
        let caller = Some(caller);
        let command =
            move |request| Command::ChangeApps(ChangeApps { request, changes, force, caller });
        match self.ask(Box::new(command)).await? {
            Reply::Deploying(deploying) => Ok(Outcome::Deploying(deploying)),
            Reply::Refused(Refusal::Outdated(_)) => Ok(Outcome::Outdated),
            Reply::Refused(refusal) => Err(refusal.into()),
            Reply::Killing { .. } | Reply::Done | Reply::Job(_) => Err(unexpected()),
        }
    }

    /// Applies a single change as a deployment. Use this only for a change that does not depend on an earlier read of
    /// the app. A change that does depend on one can become outdated, and this method does not retry.
    pub(super) async fn deploy(
        &self,
        change: AppChange,
        force: bool,
        caller: Caller,
    ) -> Result<Deploying, ApiError> {
        let id = change.app().clone();
        self.change(vec![change], force, caller).await?.of(id)
    }

    /// Changes a group, or rolls something back, in one deployment.
    pub(super) async fn change_group(
        &self,
        id: PathId,
        mut change: GroupChange,
        force: bool,
        caller: Caller,
    ) -> Result<Deploying, ApiError> {
        self.unfiltered_snapshot().await?;
        if let GroupChange::Create(update) | GroupChange::Update(update) = &change {
            self.check_vips_within(update)?;
        }
        self.pin_group(&mut change).await?;
        let caller = Some(caller);
        let command =
            move |request| Command::ChangeGroup(ChangeGroup { request, id, change, force, caller });
        match self.ask(Box::new(command)).await? {
            Reply::Deploying(deploying) => Ok(deploying),
            // Compat: the original Marathon words this error differently for group requests than for app requests.
            Reply::Refused(Refusal::AppExists(id)) => Err(ApiError::new(
                StatusCode::CONFLICT,
                format!("An app with the path {id} already exists."),
            )),
            Reply::Refused(refusal) => Err(refusal.into()),
            Reply::Killing { .. } | Reply::Done | Reply::Job(_) => Err(unexpected()),
        }
    }

    /// Refuses a definition that collides with the cluster's network.
    pub(super) fn check_vips(&self, app: &RunSpec) -> Result<(), ApiError> {
        if app.is_attached()
            && let Some(problem) = app.vip_collision(self.backend.config().core.network_ranges)
        {
            return Err(ApiError::unprocessable(format!("'{}': {problem}", app.id())));
        }
        Ok(())
    }

    pub(super) fn check_vips_within(&self, group: &GroupUpdate) -> Result<(), ApiError> {
        group.apps.iter().chain(&group.pods).flatten().try_for_each(|app| self.check_vips(app))?;
        group.groups.iter().flatten().try_for_each(|(_, group)| self.check_vips_within(group))
    }

    /// Sends a command that has no result.
    pub(super) async fn perform(&self, command: MakeCommand) -> Result<(), ApiError> {
        self.unfiltered_snapshot().await?;
        match self.ask(command).await? {
            Reply::Done => Ok(()),
            Reply::Refused(refusal) => Err(refusal.into()),
            Reply::Deploying(_) | Reply::Killing { .. } | Reply::Job(_) => Err(unexpected()),
        }
    }
}

/// Error for an unexpected reply from the core.
pub(super) fn unexpected() -> ApiError {
    ApiError::plain(StatusCode::INTERNAL_SERVER_ERROR)
}

/// Answer to a request that started a deployment.
pub(super) fn deployment_result(deploying: &Deploying) -> Response {
    let mut response = Json(render::deployment_result(deploying)).into_response();
    add_deployment_id(response.headers_mut(), deploying);
    response
}

/// Adds the header with the id of the deployment.
pub(super) fn add_deployment_id(headers: &mut HeaderMap, deploying: &Deploying) {
    if let Ok(id) = HeaderValue::try_from(deploying.id.to_string()) {
        headers.insert("marathon-deployment-id", id);
    }
}

/// Adds a `Location` header for the new app.
///
/// Compat: the app's id is appended directly to the server's base URL, not to `/v2/apps`.
pub(super) fn add_location(headers: &mut HeaderMap, base: &str, app: &AppId) {
    if let Ok(location) = HeaderValue::try_from(format!("{base}{app}")) {
        headers.insert(header::LOCATION, location);
    }
}

/// The base URL (`http://host:port`) that the client used to reach this server.
pub(super) fn base(headers: &HeaderMap, api: &Api) -> String {
    match forwarded(headers) {
        (scheme, "") => format!("{scheme}://{}", api.backend.config().address()),
        (scheme, host) => format!("{scheme}://{host}"),
    }
}

/// The caller of a request.
pub(super) fn caller(extensions: &Extensions, uri: &Uri) -> Caller {
    let user = extensions.get::<auth::Caller>().and_then(auth::Caller::name).map(str::to_owned);
    Caller { ip: remote_ip(extensions), uri: uri.path().chars().take(MAX_URI).collect(), user }
}

/// The client's IP address; empty if the listener did not provide it.
pub(super) fn remote_ip(extensions: &Extensions) -> String {
    let remote = extensions.get::<ConnectInfo<SocketAddr>>();
    remote.map(|ConnectInfo(address)| address.ip().to_canonical().to_string()).unwrap_or_default()
}
