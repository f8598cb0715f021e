//! The requests that plan and deploy a draft.

use apps_kit::api::{dry_run, exchange};
use console_data::project::{Draft, FolderQuestion, PROPOSAL_PATH, Proposal};
use kit::api::FailedChange;
use serde::de::DeserializeOwned;
use wire::content::COMPARE_PATH;
use wire::projects::{PATH, Plan};
use wire::volumes::{DATA_PARAMETER, DataChoice};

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
