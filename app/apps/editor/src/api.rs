//! Plans and creates what a pasted compose file describes.

use console_data::compose::{PATH, Pasted, Plan};
use kit::api::FailedChange;
use serde_json::Value;
use wire::volumes::{DATA_PARAMETER, DataChoice};

/// Changes nothing.
///
/// # Errors
/// When Marathon cannot be reached.
pub(crate) async fn plan(pasted: &Pasted) -> Result<Plan, FailedChange> {
    apps_kit::api::dry_run(PATH, &serde_json::to_string(pasted).unwrap_or_default()).await
}

/// Returns the id of the deployment. The apps come last, so after a failure all can be sent again.
///
/// # Errors
/// Those of the first request that fails.
pub(crate) async fn create(plan: &Plan, data: DataChoice) -> Result<Option<String>, FailedChange> {
    let mut last = String::new();
    for (path, body) in &plan.requests {
        let is_project = path.starts_with(wire::projects::PATH);
        let query =
            if is_project { format!("?{DATA_PARAMETER}={}", data.name()) } else { String::new() };
        last = apps_kit::api::exchange("PUT", &format!("{path}{query}"), body).await?;
    }
    Ok(serde_json::from_str::<Value>(&last)
        .ok()
        .and_then(|it| Some(it["deploymentId"].as_str()?.to_owned())))
}

/// The project that exists where a compose file would go: in its own group, or else in the one that is being viewed.
pub(crate) async fn project(pasted: &Pasted, plan: Option<&Plan>) -> Option<String> {
    // A folder is read and uploaded for the plan's own group, and its faults are mended in the dialog.
    let is_text = pasted.folder.is_none();
    let own = plan.filter(|it| is_text || it.source.is_some()).map(|it| it.group.as_str());
    let viewed = (is_text && pasted.group.trim().is_empty()).then_some(pasted.parent.as_str());
    let is_file = wire::compose::run_arguments(&pasted.text).is_none();
    for group in own.into_iter().chain(viewed).filter(|it| is_file && it.len() > 1) {
        let found = apps_kit::api::read(&format!("{}{group}", wire::projects::PATH)).await;
        let files = found.as_ref().ok().and_then(|project| project["source"]["files"].as_object());
        let has_name = |text: &Value| text.as_str().and_then(name_in) == name_in(&pasted.text);
        // A text with another name is another project, whichever is being viewed.
        let is_meant = |files: &serde_json::Map<_, _>| {
            own == Some(group) || name_in(&pasted.text).is_none() || files.values().any(has_name)
        };
        if files.is_some_and(is_meant) {
            return Some(group.to_owned());
        }
    }
    None
}

fn name_in(text: &str) -> Option<&str> {
    text.lines().find_map(|line| line.strip_prefix("name:")).map(str::trim)
}
