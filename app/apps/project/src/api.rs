//! The requests of the page.

use apps_kit::api::{dry_run, exchange};
use console_data::escape;
use console_data::project::{
    Draft, Fates, FolderQuestion, PROPOSAL_PATH, ProjectPage, ProjectQuery, Proposal,
};
use kit::api::{FailedChange, Pending};
use serde::de::DeserializeOwned;
use wire::content::COMPARE_PATH;
use wire::projects::{PATH, Plan};
use wire::volumes::{DATA_PARAMETER, DataChoice};

pub(crate) fn page(query: ProjectQuery) -> Pending<Option<ProjectPage>> {
    #[cfg(feature = "hydrate")]
    return kit::api::fetch::json(format!("/ui/api/v1/project?{}", query.to_query()));
    #[cfg(not(feature = "hydrate"))]
    kit::api::ask::<dyn kit::backend::AppsBackend, _, _>(move |backend| backend.project(query))
}

pub(crate) fn fates(group: &str, with_volumes: bool) -> Pending<Fates> {
    let path = format!("/ui/api/v1/project/fates?group={}&volumes={with_volumes}", escape(group));
    #[cfg(feature = "hydrate")]
    return kit::api::fetch::json(path);
    #[cfg(not(feature = "hydrate"))]
    {
        // Only the browser asks.
        drop(path);
        Box::pin(std::future::ready(Ok(Fates::default())))
    }
}

pub(crate) async fn propose(draft: &Draft) -> Result<Proposal, FailedChange> {
    dry_run(PROPOSAL_PATH, &serde_json::to_string(draft).unwrap_or_default()).await
}

/// What the cluster would do with the request of `proposal`.
pub(crate) async fn plan(group: &str, proposal: &Proposal) -> Result<Plan, FailedChange> {
    send(group, proposal, "dryRun=true").await
}

/// Returns the id of the deployment. The cluster refuses it if the group has changed since `proposal` was made.
pub(crate) async fn deploy(
    group: &str,
    proposal: &Proposal,
    is_forced: bool,
    data: DataChoice,
) -> Result<Option<String>, FailedChange> {
    for FolderQuestion { request, .. } in &proposal.folders {
        exchange("POST", COMPARE_PATH, &serde_json::to_string(request).unwrap_or_default()).await?;
    }
    // An edit of fields takes no choice, since it renames nothing.
    let data = if data == DataChoice::Refuse {
        String::new()
    } else {
        format!("&{DATA_PARAMETER}={}", data.name())
    };
    let answer: serde_json::Value =
        send(group, proposal, &format!("force={is_forced}{data}")).await?;
    Ok(answer["deploymentId"].as_str().map(str::to_owned))
}

async fn send<T: DeserializeOwned>(
    group: &str,
    Proposal { request, revision, .. }: &Proposal,
    more: &str,
) -> Result<T, FailedChange> {
    let (method, body) = request.as_ref().ok_or_else(FailedChange::default)?;
    let text = exchange(method, &format!("{PATH}{group}?revision={revision}&{more}"), body).await?;
    wire::lean::from_str(&text).map_err(|_| FailedChange::from_body(200, &text))
}
