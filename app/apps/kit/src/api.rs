//! Requests made by the application console. They load data from Marathon and send changes to it.

mod actions;
pub mod batch;
pub mod fit;
pub mod images;
mod review;
pub mod scaling;
pub mod secrets;

use console_data::{AppList, AppsQuery};
use kit::api::{FailedChange, Pending};

pub use actions::{Change, Control, Outcome, VolumeStep, curl, curl_of, send};
pub use review::review;

/// Lists the apps in the query's group, or in the root group by default.
pub fn apps(mut query: AppsQuery) -> Pending<AppList> {
    query.group.get_or_insert_with(|| "/".to_owned());
    kit::read(query)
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
