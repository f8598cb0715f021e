//! Requests made by the application console. They load data from Marathon and send changes to it.

mod actions;
pub mod batch;
pub mod fit;
pub mod images;
mod review;
pub mod scaling;
pub mod secrets;

use console_data::{
    AppDetail, AppList, AppQuery, AppsQuery, ChangeList, ChangesQuery, DeploymentList,
    DeploymentsQuery, LogQuery,
};
use kit::api::{FailedChange, Pending};
#[cfg(not(feature = "hydrate"))]
use kit::backend::AppsBackend;

pub use actions::{Change, Control, Outcome, VolumeStep, curl, curl_of, send};
pub use review::review;

/// Lists the apps in the query's group, or in the root group by default.
pub fn apps(mut query: AppsQuery) -> Pending<AppList> {
    query.group.get_or_insert_with(|| "/".to_owned());
    #[cfg(feature = "hydrate")]
    return kit::api::fetch::json(format!("/ui/api/v1/apps?{}", query.to_query()));
    #[cfg(not(feature = "hydrate"))]
    kit::api::ask::<dyn AppsBackend, _, _>(move |backend| backend.apps(query))
}

/// Loads one app, or returns `None` if it does not exist. That is not an error, because an app may be destroyed while
/// its page is open.
pub fn app(query: AppQuery) -> Pending<Option<AppDetail>> {
    #[cfg(feature = "hydrate")]
    return kit::api::fetch::json(format!("/ui/api/v1/app?{}", query.to_query()));
    #[cfg(not(feature = "hydrate"))]
    kit::api::ask::<dyn AppsBackend, _, _>(move |backend| backend.app(query))
}

/// Loads one page of an app's logs. They have time limits of their own, after which they name the agents that are late.
pub fn logs(query: LogQuery) -> Pending<wire::logs::Page> {
    #[cfg(feature = "hydrate")]
    return kit::api::fetch::json(format!("{}?{}", wire::logs::PATH, query.to_query()));
    #[cfg(not(feature = "hydrate"))]
    kit::api::ask_until::<dyn AppsBackend, _, _>(None, move |backend| backend.logs(query))
}

/// Lists jobs, or loads the one that `query` names.
pub fn jobs(query: String) -> Pending<console_data::Page<wire::jobs::Job>> {
    #[cfg(feature = "hydrate")]
    return kit::api::fetch::json(format!("/ui/api/v1/jobs?{query}"));
    #[cfg(not(feature = "hydrate"))]
    kit::api::ask::<dyn AppsBackend, _, _>(move |backend| backend.jobs(query))
}

/// The next runs of a cron line; `None` if it is not valid. Only the browser asks.
pub fn upcoming_runs(cron: &str, timezone: &str) -> Pending<Option<Vec<String>>> {
    let [cron, timezone] = [cron, timezone].map(console_data::escape);
    let path = format!("/ui/api/v1/jobs/upcoming?cron={cron}&timezone={timezone}");
    #[cfg(feature = "hydrate")]
    return kit::api::fetch::json(path);
    #[cfg(not(feature = "hydrate"))]
    {
        drop(path);
        Box::pin(std::future::ready(Ok(None)))
    }
}

/// Lists change records, or loads a single record with its diffs.
pub fn changes(query: ChangesQuery) -> Pending<ChangeList> {
    #[cfg(feature = "hydrate")]
    return kit::api::fetch::json(format!("/ui/api/v1/changes?{}", query.to_query()));
    #[cfg(not(feature = "hydrate"))]
    kit::api::ask::<dyn AppsBackend, _, _>(move |backend| backend.changes(query))
}

/// Lists the running deployments, or loads one that runs or has ended.
pub fn deployments(query: DeploymentsQuery) -> Pending<DeploymentList> {
    #[cfg(feature = "hydrate")]
    return kit::api::fetch::json(format!("/ui/api/v1/deployments?{}", query.to_query()));
    #[cfg(not(feature = "hydrate"))]
    kit::api::ask::<dyn AppsBackend, _, _>(move |backend| backend.deployments(query))
}

/// Posts a change to a route that only says what it would do.
pub async fn dry_run<T: serde::de::DeserializeOwned>(
    path: &str,
    body: &str,
) -> Result<T, FailedChange> {
    let text = exchange("POST", path, body).await?;
    wire::lean::from_str(&text).map_err(|_| FailedChange::from_body(200, &text))
}

/// Reads a route of the public API. Only the browser does.
pub async fn read(path: &str) -> Result<serde_json::Value, FailedChange> {
    Ok(request("GET", path, None).await?.parse().unwrap_or_default())
}

/// Returns the body of a successful answer.
pub async fn exchange(method: &str, path: &str, body: &str) -> Result<String, FailedChange> {
    request(method, path, Some(body)).await
}

async fn request(method: &str, path: &str, body: Option<&str>) -> Result<String, FailedChange> {
    #[cfg(feature = "hydrate")]
    {
        let response = kit::api::fetch::send(method, path, body).await;
        let (status, text) =
            response.map_err(|message| FailedChange { message, ..FailedChange::default() })?;
        if (200..300).contains(&status) {
            Ok(text)
        } else {
            Err(FailedChange::from_body(status, &text))
        }
    }
    #[cfg(not(feature = "hydrate"))]
    {
        // Never called on the server: only the browser sends changes.
        let _ = (method, path, body);
        Err(FailedChange::default())
    }
}
