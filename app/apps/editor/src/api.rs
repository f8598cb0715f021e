//! Plans and creates what a pasted compose file describes.

use console_data::compose::{PATH, Pasted, Plan};
use kit::api::FailedChange;
use serde_json::Value;

/// Changes nothing.
///
/// # Errors
/// When Marathon cannot be reached.
pub async fn plan(pasted: &Pasted) -> Result<Plan, FailedChange> {
    apps_common::api::dry_run(PATH, &serde_json::to_string(pasted).unwrap_or_default()).await
}

/// Returns the id of the deployment. The apps come last, so after a failure all can be sent again.
///
/// # Errors
/// Those of the first request that fails.
pub async fn create(plan: &Plan) -> Result<Option<String>, FailedChange> {
    let mut last = String::new();
    for (path, body) in &plan.requests {
        last = apps_common::api::exchange("PUT", path, body).await?;
    }
    Ok(serde_json::from_str::<Value>(&last)
        .ok()
        .and_then(|it| Some(it["deploymentId"].as_str()?.to_owned())))
}
