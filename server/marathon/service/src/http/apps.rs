//! `/v2/apps`: lists and creates apps, and changes several at once.

use std::collections::{BTreeMap, BTreeSet};

use axum::Json;
use axum::extract::Request;
use axum::http::{Method, StatusCode};
use axum::response::{IntoResponse as _, Response};
use marathon_core::command::AppChange;
use marathon_core::render::{self, Embed};
use marathon_core::run_spec::{Command, RunSpec};
use marathon_core::snapshot::App;
use model::AppId;
use wire::marathon::PostedApp;

use super::Api;
use super::body;
use super::change::{Outcome, add_deployment_id, add_location, base, caller, deployment_result};
use super::error::ApiError;
use super::label_selector::Selector;
use super::member::{DesiredApp, Existing};
use super::query::Query;

/// Maximum number of attempts to merge a client's update into an app's definition. The merge is retried if another
/// request modifies the app at the same time.
pub(super) const MAX_ATTEMPTS: usize = 5;

/// `/v2/apps`.
pub(super) async fn collection(api: Api, request: Request) -> Result<Response, ApiError> {
    match *request.method() {
        Method::GET | Method::HEAD => list(&api, &Query::of(request.uri())).await,
        Method::POST => create(&api, request).await,
        Method::PUT => update_all(&api, request, Existing::Optional).await,
        Method::PATCH => update_all(&api, request, Existing::Required).await,
        _ => Err(ApiError::method_not_allowed()),
    }
}

async fn list(api: &Api, query: &Query) -> Result<Response, ApiError> {
    let filter = Filter::of(query)?;
    let embed = query.all("embed").fold(Embed::LIST, Embed::with);
    let snapshot = api.snapshot().await?;
    let found = snapshot.plain_apps().map(|(_, app)| app).filter(|app| filter.matches(app));
    let apps: Vec<_> = found.map(|app| api.show_app(&snapshot, app, embed)).collect();
    Ok(Json(BTreeMap::from([("apps", apps)])).into_response())
}

/// Filter for the list of apps; an app must match every part that is set.
#[derive(Debug, Default)]
struct Filter {
    cmd: Option<String>,
    id: Option<String>,
    labels: Option<Selector>,
}

impl Filter {
    fn of(query: &Query) -> Result<Self, ApiError> {
        let text = |name| query.get(name).filter(|value| !value.is_empty()).map(str::to_lowercase);
        let selector = query.get("label").filter(|value| !value.is_empty());
        let labels = selector
            .map(Selector::parse)
            .transpose()
            .map_err(|error| ApiError::unprocessable(error.to_string()))?;
        Ok(Self { cmd: text("cmd"), id: text("id"), labels })
    }

    fn matches(&self, app: &App) -> bool {
        let spec = &app.definition.spec;
        let cmd = match &spec.workload().command {
            Command::Shell(shell) => shell.to_lowercase(),
            Command::Arguments(_) | Command::Program(_) | Command::ImageDefault => String::new(),
        };
        self.cmd.as_ref().is_none_or(|part| cmd.contains(part))
            && self.id.as_ref().is_none_or(|part| spec.id().as_str().contains(part))
            && self.labels.as_ref().is_none_or(|selector| selector.matches(spec.labels()))
    }
}

async fn create(api: &Api, request: Request) -> Result<Response, ApiError> {
    let query = Query::of(request.uri());
    let (force, keeps_volumes) = (query.bool("force", false)?, query.bool("imageVolumes", false)?);
    let caller = caller(request.extensions(), request.uri());
    let base = base(request.headers(), api);
    let mut posted: PostedApp = body::json(request).await?;
    api.defaults(&*api.snapshot().await?).fill_in(&mut posted);
    let spec = if keeps_volumes {
        api.with_image_volumes(RunSpec::parse(posted.clone())?, posted).await?
    } else {
        RunSpec::parse(posted)?
    };
    let deploying = api.deploy(AppChange::Create(spec.clone()), force, caller).await?;
    let app = api.format_app(render::created_app(&spec, &deploying));
    let mut response = (StatusCode::CREATED, Json(app)).into_response();
    add_deployment_id(response.headers_mut(), &deploying);
    add_location(response.headers_mut(), &base, spec.id());
    Ok(response)
}

/// Changes several apps in one deployment.
async fn update_all(api: &Api, request: Request, existing: Existing) -> Result<Response, ApiError> {
    let query = Query::of(request.uri());
    let (force, partial) = (query.bool("force", false)?, query.bool("partialUpdate", true)?);
    let caller = caller(request.extensions(), request.uri());
    let updates: Vec<PostedApp> = body::json(request).await?;
    let ids = ids(&updates)?;
    let mut all = Vec::with_capacity(updates.len());
    for (id, mut update) in ids.into_iter().zip(updates) {
        api.name_networks(&mut update);
        let desired = DesiredApp::read(api, &id, update, partial).await?;
        all.push((id, desired));
    }
    for _ in 0..MAX_ATTEMPTS {
        let snapshot = api.snapshot().await?;
        let change = |(id, desired): &(AppId, DesiredApp)| {
            desired.change((api, &snapshot), id, partial, existing)
        };
        let changes = all.iter().map(change).collect::<Result<_, _>>()?;
        match api.change(changes, force, caller.clone()).await? {
            Outcome::Deploying(deploying) => return Ok(deployment_result(&deploying)),
            Outcome::Outdated => {}
        }
    }
    Err(ApiError::new(StatusCode::CONFLICT, "other requests keep changing these apps; try again"))
}

/// The ids of the apps in a list. The ids must be unique.
fn ids(updates: &[PostedApp]) -> Result<Vec<AppId>, ApiError> {
    let mut ids = Vec::with_capacity(updates.len());
    for update in updates {
        let id = update.id.as_deref().ok_or_else(|| {
            ApiError::unprocessable("requirement failed: App Update must have app id set")
        })?;
        ids.push(AppId::parse(id).map_err(|_| marathon_core::run_spec::invalid_id())?);
    }
    match first_duplicate(&ids) {
        Some(id) => Err(ApiError::unprocessable(format!("App '{id}' is listed twice"))),
        None => Ok(ids),
    }
}

/// The first duplicate value.
///
/// Runs in near-linear time, because the list may contain tens of thousands of apps.
fn first_duplicate<T: Ord>(values: &[T]) -> Option<&T> {
    let mut known = BTreeSet::new();
    values.iter().find(|value| !known.insert(*value))
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;
    use std::cmp::Ordering;

    use super::*;

    /// A number that counts how often it is compared.
    struct Counted<'a>(u32, &'a Cell<u32>);

    impl Ord for Counted<'_> {
        fn cmp(&self, other: &Self) -> Ordering {
            self.1.set(self.1.get() + 1);
            self.0.cmp(&other.0)
        }
    }

    impl PartialOrd for Counted<'_> {
        fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
            Some(self.cmp(other))
        }
    }

    impl PartialEq for Counted<'_> {
        fn eq(&self, other: &Self) -> bool {
            self.cmp(other).is_eq()
        }
    }

    impl Eq for Counted<'_> {}

    #[test]
    fn finding_duplicates_does_not_take_quadratic_time() {
        const APPS: u32 = 20_000;
        let comparisons = Cell::new(0);
        let apps: Vec<_> = (0..APPS).map(|number| Counted(number, &comparisons)).collect();
        assert!(first_duplicate(&apps).is_none());
        // A pairwise search would take 10,000 comparisons per app.
        let each = comparisons.get() / APPS;
        assert!(each < 100, "{each} comparisons for each app");
    }

    #[test]
    fn an_app_may_be_listed_only_once() {
        let named = |id: &str| PostedApp { id: Some(id.to_owned()), ..PostedApp::default() };
        assert_eq!(ids(&[named("/a"), named("b")]).unwrap().len(), 2);
        let twice = ApiError::unprocessable("App '/a' is listed twice");
        assert_eq!(ids(&[named("/a"), named("b"), named("a")]), Err(twice));
    }
}
