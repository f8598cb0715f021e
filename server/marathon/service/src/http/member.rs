//! `/v2/apps/{id…}`: one app and the resources below it.
//!
//! Ids contain slashes, so the path is parsed by hand: its last segments identify the resource.

use std::collections::BTreeMap;

use axum::Json;
use axum::extract::Request;
use axum::http::{Method, StatusCode, Uri};
use axum::response::{IntoResponse as _, Response};
use marathon_core::Snapshot;
use marathon_core::command::{AppChange, Caller};
use marathon_core::render::Embed;
use marathon_core::run_spec::{InvalidDefinition, RunSpec, invalid_id};
use marathon_core::tree::within;
use model::{AppId, PathId};
use percent_encoding::percent_decode_str;
use wire::marathon::PostedApp;

use super::apps::MAX_ATTEMPTS;
use super::change::{Outcome, add_deployment_id, add_location, base, caller, deployment_result};
use super::error::ApiError;
use super::query::Query;
use super::{Api, body, tasks, versions};

/// Whether an app must already exist to be changed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Existing {
    /// PUT: creates the app if it does not exist.
    Optional,
    /// PATCH: answers 404 if the app does not exist.
    Required,
}

/// The resource identified by a path below `/v2/apps`.
#[derive(Debug, Clone, PartialEq, Eq)]
enum Target {
    App(String),
    /// `{group}/*`: all apps below the group.
    Below(String),
    Restart(String),
    Tasks(String),
    TasksBelow(String),
    Task(String, String),
    Versions(String),
    Version(String, String),
}

impl Target {
    /// Parses the request path. A percent-encoded slash is treated as a separator; doubled and trailing slashes are
    /// ignored.
    ///
    /// Compat: a final `restart` segment means "restart the app" only in a POST request. For other methods it is part
    /// of the app id, so an existing app whose id ends in `restart` can still be deleted.
    fn of(method: &Method, uri: &Uri) -> Self {
        let rest = uri.path().strip_prefix("/v2/apps").unwrap_or_default();
        let rest = percent_decode_str(rest).decode_utf8_lossy();
        let segments: Vec<&str> = rest.split('/').filter(|segment| !segment.is_empty()).collect();
        let id = |segments: &[&str]| format!("/{}", segments.join("/"));
        match segments.as_slice() {
            [group @ .., "*"] => Self::Below(id(group)),
            [group @ .., "*", "tasks"] => Self::TasksBelow(id(group)),
            [app @ .., "restart"] if !app.is_empty() && method == Method::POST => {
                Self::Restart(id(app))
            }
            [app @ .., "tasks"] if !app.is_empty() => Self::Tasks(id(app)),
            [app @ .., "versions"] if !app.is_empty() => Self::Versions(id(app)),
            [app @ .., "tasks", task] if !app.is_empty() => Self::Task(id(app), (*task).to_owned()),
            [app @ .., "versions", version] if !app.is_empty() => {
                Self::Version(id(app), (*version).to_owned())
            }
            app => Self::App(id(app)),
        }
    }
}

/// `/v2/apps/{…}`.
pub(super) async fn dispatch(api: Api, request: Request) -> Result<Response, ApiError> {
    let target = Target::of(request.method(), request.uri());
    let is_read = matches!(*request.method(), Method::GET | Method::HEAD);
    let caller = caller(request.extensions(), request.uri());
    match (target, request.method().clone()) {
        (Target::App(id), _) if is_read => show(&api, &id, request.uri()).await,
        (Target::App(id), Method::PUT) => update(&api, &id, request, Existing::Optional).await,
        (Target::App(id), Method::PATCH) => update(&api, &id, request, Existing::Required).await,
        (Target::App(id), Method::DELETE) => delete(&api, &id, request.uri(), caller).await,
        (Target::Below(group), _) if is_read => show_below(&api, &group, request.uri()).await,
        (Target::Restart(id), Method::POST) => restart(&api, &id, request, caller).await,
        (Target::Tasks(id), _) if is_read => tasks::of_app(&api, &id, request.headers()).await,
        (Target::TasksBelow(group), _) if is_read => {
            tasks::below(&api, &group, request.headers()).await
        }
        (Target::Tasks(id), Method::DELETE) => {
            tasks::kill_all(&api, &id, request.uri(), caller).await
        }
        (Target::Task(id, task), Method::DELETE) => {
            tasks::kill_one(&api, &id, &task, request.uri(), caller).await
        }
        (Target::Versions(id), _) if is_read => versions::list(&api, &id).await,
        (Target::Version(id, version), _) if is_read => versions::show(&api, &id, &version).await,
        _ => Err(ApiError::method_not_allowed()),
    }
}

async fn show(api: &Api, id: &str, uri: &Uri) -> Result<Response, ApiError> {
    let embed = Query::of(uri).all("embed").fold(Embed::SINGLE, Embed::with);
    let snapshot = api.snapshot().await?;
    let app = api.show_app(&snapshot, find(&snapshot, id)?, embed);
    Ok(Json(BTreeMap::from([("app", app)])).into_response())
}

/// The app with this id, or 404.
pub(super) fn find<'a>(
    snapshot: &'a Snapshot,
    id: &str,
) -> Result<&'a marathon_core::snapshot::App, ApiError> {
    let found = find_app_or_pod(snapshot, id)?;
    refuse_pod(snapshot, found.definition.spec.id())?;
    Ok(found)
}

/// The app or the pod with this id, or 404.
pub(super) fn find_app_or_pod<'a>(
    snapshot: &'a Snapshot,
    id: &str,
) -> Result<&'a marathon_core::snapshot::App, ApiError> {
    let parsed = AppId::parse(id).map_err(|_| ApiError::missing_app(id))?;
    snapshot.apps.get(&parsed).map(AsRef::as_ref).ok_or_else(|| ApiError::missing_app(&parsed))
}

/// 404 if `id` is that of a pod.
pub(super) fn refuse_pod(snapshot: &Snapshot, id: &AppId) -> Result<(), ApiError> {
    if snapshot.apps.get(id).is_some_and(|it| it.definition.spec.is_pod()) {
        return Err(ApiError::missing(format!(
            "App '{id}' does not exist; see the pod /v2/pods{id}"
        )));
    }
    Ok(())
}

/// The apps below a group, or 404 if the group does not exist.
pub(super) fn find_below<'a>(
    snapshot: &'a Snapshot,
    group: &str,
) -> Result<Vec<(&'a AppId, &'a std::sync::Arc<marathon_core::snapshot::App>)>, ApiError> {
    let missing = || ApiError::missing(format!("Group '{group}' does not exist"));
    let group = PathId::parse(group).map_err(|_| missing())?;
    snapshot.tree.group(&group).ok_or_else(missing)?;
    Ok(within(&snapshot.apps, &group).filter(|(_, it)| !it.definition.spec.is_pod()).collect())
}

async fn show_below(api: &Api, group: &str, uri: &Uri) -> Result<Response, ApiError> {
    let embed = Query::of(uri).all("embed").fold(Embed::SINGLE, Embed::with);
    let snapshot = api.snapshot().await?;
    let found = find_below(&snapshot, group)?;
    let apps: Vec<_> =
        found.into_iter().map(|(_, app)| api.show_app(&snapshot, app, embed)).collect();
    Ok(Json(BTreeMap::from([("*", apps)])).into_response())
}

/// The definition that a client wants the app to have.
pub(super) enum DesiredApp {
    /// The update that the client sent.
    Update(Box<PostedApp>),
    /// An earlier definition of the app.
    Earlier(Box<RunSpec>),
}

impl DesiredApp {
    /// Interprets `update`, the body of a PUT to `id`. A body that contains only `version`, or only `version` and `id`,
    /// restores that version.
    pub(super) async fn read(
        api: &Api,
        id: &AppId,
        update: PostedApp,
        partial: bool,
    ) -> Result<Self, ApiError> {
        api.check_id(id)?;
        let Some(text) = update.version.clone().filter(|_| partial) else {
            return Ok(Self::Update(Box::new(update)));
        };
        let rest = PostedApp { id: None, version: None, version_info: None, ..update };
        if rest != PostedApp::default() {
            let error = "The 'version' field may only be combined with the 'id' field.";
            return Err(InvalidDefinition::rule("/", error).into());
        }
        let version = versions::timestamp(&text)?;
        let snapshot = api.snapshot().await?;
        refuse_pod(&snapshot, id)?;
        let version = api.version(&snapshot, id, version).await?;
        Ok(Self::Earlier(Box::new(version.spec()?)))
    }

    /// Converts this request into a change to the current state.
    pub(super) fn change(
        &self,
        (api, snapshot): (&Api, &Snapshot),
        id: &AppId,
        partial: bool,
        existing: Existing,
    ) -> Result<AppChange, ApiError> {
        let current = snapshot.apps.get(id);
        if existing == Existing::Required && current.is_none() {
            return Err(ApiError::not_found(format!("App '{id}' does not exist")));
        }
        let update = match self {
            Self::Update(update) => (**update).clone(),
            Self::Earlier(spec) => {
                return Ok(AppChange::Put { spec: spec.clone(), based_on: None });
            }
        };
        match current {
            // Any other update keeps the number of an app that scales itself.
            Some(app)
                if partial && let Some(instances) = app.definition.spec.number_set_by(&update) =>
            {
                Ok(AppChange::Scale { app: id.clone(), instances })
            }
            Some(app) if partial => Ok(AppChange::Put {
                spec: Box::new(app.definition.spec.merged(update)?),
                based_on: Some(app.definition.version),
            }),
            Some(_) | None => {
                let mut named = PostedApp { id: Some(id.to_string()), ..update };
                api.defaults(snapshot).fill_in(&mut named);
                Ok(AppChange::Put { spec: Box::new(RunSpec::parse(named)?), based_on: None })
            }
        }
    }
}

async fn update(
    api: &Api,
    id: &str,
    request: Request,
    existing: Existing,
) -> Result<Response, ApiError> {
    let query = Query::of(request.uri());
    let (force, partial) = (query.bool("force", false)?, query.bool("partialUpdate", true)?);
    let data = super::left_behind::choice(&query)?;
    let caller = caller(request.extensions(), request.uri());
    let base = base(request.headers(), api);
    let mut update: PostedApp = body::json(request).await?;
    api.name_networks(&mut update);
    let id = AppId::parse(id).map_err(|_| invalid_id())?;
    let desired = DesiredApp::read(api, &id, update, partial).await?;
    for _ in 0..MAX_ATTEMPTS {
        let snapshot = api.snapshot().await?;
        let is_new = !snapshot.apps.contains_key(&id);
        let change = desired.change((api, &snapshot), &id, partial, existing)?;
        if let AppChange::Put { spec, .. } = &change
            && (force || !snapshot.locks.contains_key(&id))
        {
            Box::pin(api.prepare(api.transfers_of(vec![spec]).await?)).await?;
        }
        let outcome = api.change_with_data(change, data, force, caller.clone()).await?;
        let Outcome::Deploying(deploying) = outcome else { continue };
        let mut response = deployment_result(&deploying);
        if is_new {
            *response.status_mut() = StatusCode::CREATED;
            add_location(response.headers_mut(), &base, &id);
        }
        add_deployment_id(response.headers_mut(), &deploying);
        return Ok(response);
    }
    Err(ApiError::new(
        StatusCode::CONFLICT,
        format!("Other requests keep changing app '{id}'; try again"),
    ))
}

async fn delete(api: &Api, id: &str, uri: &Uri, caller: Caller) -> Result<Response, ApiError> {
    // Compat: this is the only change where `force` defaults to true.
    let force = Query::of(uri).bool("force", true)?;
    let id = change_id(id)?;
    refuse_pod(&*api.snapshot().await?, &id)?;
    Ok(deployment_result(&api.deploy(AppChange::Delete(id), force, caller).await?))
}

async fn restart(
    api: &Api,
    id: &str,
    request: Request,
    caller: Caller,
) -> Result<Response, ApiError> {
    let force = Query::of(request.uri()).bool("force", false)?;
    let id = change_id(id)?;
    body::none(request).await?;
    refuse_pod(&*api.snapshot().await?, &id)?;
    Ok(deployment_result(&api.deploy(AppChange::Restart(id), force, caller).await?))
}

/// Parses the id of an app to change. An invalid id gets the same response as a missing app.
pub(super) fn change_id(id: &str) -> Result<AppId, ApiError> {
    AppId::parse(id).map_err(|_| ApiError::not_found(format!("App '{id}' does not exist")))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn target(method: Method, path: &str) -> Target {
        Target::of(&method, &path.parse().unwrap())
    }

    #[test]
    fn the_last_path_segments_determine_the_target() {
        let app = |id: &str| Target::App(id.to_owned());
        assert_eq!(target(Method::GET, "/v2/apps/web/nginx"), app("/web/nginx"));
        assert_eq!(target(Method::GET, "/v2/apps//nginx/"), app("/nginx"));
        assert_eq!(target(Method::GET, "/v2/apps/web%2Fnginx"), app("/web/nginx"));
        assert_eq!(target(Method::POST, "/v2/apps/a/restart"), Target::Restart("/a".into()));
        assert_eq!(target(Method::DELETE, "/v2/apps/a/restart"), app("/a/restart"));
        assert_eq!(target(Method::GET, "/v2/apps/a/b/tasks"), Target::Tasks("/a/b".into()));
        assert_eq!(target(Method::GET, "/v2/apps/tasks"), app("/tasks"));
        let task = Target::Task("/a".into(), "a.instance-1._app.1".into());
        assert_eq!(target(Method::DELETE, "/v2/apps/a/tasks/a.instance-1._app.1"), task);
        assert_eq!(target(Method::GET, "/v2/apps/a/versions"), Target::Versions("/a".into()));
        let version = Target::Version("/a".into(), "2015-08-26T20:23:39.463Z".into());
        assert_eq!(target(Method::GET, "/v2/apps/a/versions/2015-08-26T20:23:39.463Z"), version);
        assert_eq!(target(Method::GET, "/v2/apps/*"), Target::Below("/".into()));
        assert_eq!(target(Method::GET, "/v2/apps/web/*"), Target::Below("/web".into()));
    }
}
