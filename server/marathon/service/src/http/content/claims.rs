//! `PUT /ekiden/v1/content/{root}`: asks an agent what it lacks of a root, and records the root once it lacks nothing.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::time::Duration;

use axum::Json;
use axum::extract::Request;
use axum::http::StatusCode;
use axum::response::IntoResponse as _;
use content_core::{Change, Kind, Name, Refusal as Content};
use marathon_core::Snapshot;
use marathon_core::effect::Refusal;
use model::content::calls::{COMMIT, Commit, Committed, Summary};
use model::content::{Digest, ImageName, MAX_BYTES};
use model::lacks::Lack;
use model::{AgentId, PathId, Timestamp};
use tokio::time::{Instant, sleep};
use wire::content::{self as json, Claim};

use super::agents::{POLL, SHORT_CALL};
use super::{Answer, id, image_name, listing};
use crate::http::error::ApiError;
use crate::http::{Api, body};

/// How many agents are asked to take one upload.
const MAX_TRIED: usize = 8;
const MAX_KNOWN: usize = 50;
/// Of the name of a tree, and of the id of an image.
const MAX_TEXT_BYTES: usize = 1_024;
/// After this time one holder will do, and the second follows.
const LONGEST_COPY: Duration = Duration::from_secs(1_800);

pub(super) async fn claim(api: &Api, root: Digest, request: Request) -> Answer {
    let claim: Claim = body::object(request).await?;
    let name = name_of(&claim)?;
    api.check_id(&name.group)?;
    api.require_store().await?;
    let state = api.awake().await?;
    claim.platform.iter().try_for_each(|it| check_platform(&state, it))?;
    let kind = state.content.kind_of(&root).filter(|it| **it != Kind::Unknown);
    let mut upload = match kind.filter(|_| state.content.sources(&root).next().is_some()) {
        Some(Kind::Image(facts)) => check_platform(&state, &facts.platform).map(|()| None)?,
        Some(Kind::Tree | Kind::Unknown) => None,
        None => match commit(api, &state, root, &name.group).await? {
            (agent, Committed::Whole(summary)) => {
                check_summary(&state, &name, &summary)?;
                Some((agent, summary))
            }
            (agent, Committed::Lacks(gaps)) => {
                let blobs = gaps
                    .iter()
                    .map(|it| json::Gap { digest: it.digest.to_string(), offset: it.offset });
                let lack = json::Lack { agent: agent.to_string(), blobs: blobs.collect() };
                return Ok((StatusCode::ACCEPTED, Json(lack)).into_response());
            }
        },
    };
    if name.is_pushed && upload.is_some() {
        // An interrupted push must not leave the tag with an image that nobody holds.
        api.change_content(Change::Claim { root, name: name.untagged(), upload: upload.take() })
            .await?;
        await_copies(api, root).await?;
    }
    api.change_content(Change::Claim { root, name, upload }).await?;
    await_copies(api, root).await?;
    let state = api.snapshot().await?;
    let item = listing::items(&state, |it, _| *it == root).pop();
    Ok(Json(item.ok_or_else(|| super::unknown(root))?).into_response())
}

fn name_of(claim: &Claim) -> Result<Name, ApiError> {
    let group = id("group", &claim.group)?;
    let is_plain =
        |it: &str| (1..=MAX_TEXT_BYTES).contains(&it.len()) && !it.contains(char::is_control);
    let refuse = |message: String| Err(ApiError::unprocessable(message));
    if !(is_plain(&claim.name)
        && claim.source.as_deref().is_none_or(is_plain)
        && is_plain(group.as_str()))
    {
        return refuse(format!(
            "`group`, `name` and `source` must have 1 to {MAX_TEXT_BYTES} bytes, and no control character"
        ));
    }
    let text = if ImageName::of(&claim.name).is_some() {
        let image = image_name(&claim.name, claim.is_pushed)?;
        if !image.path.is_within(&group) {
            return refuse(format!("the image `{image}` must lie within its group '{group}'"));
        }
        image.to_string()
    } else if claim.is_pushed {
        return refuse(format!(
            "only an image can be pushed, under a name like `ekiden.invalid/shop/web:1.4`, got `{}`",
            claim.name
        ));
    } else {
        claim.name.clone()
    };
    Ok(Name {
        group,
        text,
        is_pushed: claim.is_pushed,
        source: claim.source.clone(),
        at: Timestamp::default(),
    })
}

/// Asks the best agent that has room, and answers. Their order is the same for a repeated claim, so an upload resumes
/// where it has begun.
async fn commit(
    api: &Api,
    state: &Snapshot,
    root: Digest,
    group: &PathId,
) -> Result<(AgentId, Committed), ApiError> {
    let message = "no agent has answered the call for its store yet; try again";
    let mut failure = ApiError::new(StatusCode::SERVICE_UNAVAILABLE, message);
    for (id, agent) in state.content.candidates(Some(group), &root).into_iter().take(MAX_TRIED) {
        let commit =
            Commit { root, stage: api.stage_of(group)?, known: known(state, id, group, root) };
        match api.call(agent, (COMMIT, SHORT_CALL), &commit).await {
            Ok(committed) => return Ok((id.clone(), committed)),
            Err(error) if !error.status().is_server_error() => return Err(error),
            // A full disk is something that the user can mend.
            Err(_) if failure.status() == StatusCode::INSUFFICIENT_STORAGE => {}
            Err(error) => failure = error,
        }
    }
    Err(failure)
}

/// The roots whose blobs need not be sent again: the newest of those that the caller may use, the group's own first.
fn known(state: &Snapshot, agent: &AgentId, group: &PathId, root: Digest) -> Vec<Digest> {
    let items = &state.content.items;
    let held = state.content.held_by(agent).filter(|it| **it != root);
    let mut held = Vec::from_iter(held.filter_map(|it| items.get_key_value(it)));
    held.sort_by_cached_key(|(_, it)| {
        Reverse((it.names.iter().any(|it| it.group == *group), it.named_at()))
    });
    let newest = held.into_iter().take(MAX_KNOWN).map(|(it, _)| *it);
    newest.chain(items.contains_key(&root).then_some(root)).collect()
}

fn check_summary(state: &Snapshot, name: &Name, summary: &Summary) -> Result<(), ApiError> {
    let is_image = ImageName::of(&name.text).is_some();
    if is_image != summary.image.is_some() {
        return Err(Refusal::from(Content::wrong_kind(&name.text, is_image)).into());
    }
    // The facts go into a record.
    let facts = summary.image.iter().flat_map(|it| it.volumes.iter().chain([&it.platform]));
    if summary.bytes > MAX_BYTES
        || facts.map(|it| it.len() + 1).sum::<usize>() > 64 * MAX_TEXT_BYTES
    {
        return Err(ApiError::unprocessable(format!(
            "`{}` may have {} GiB, and 64 KiB of paths in `VOLUME`s; it has {} bytes",
            name.text,
            MAX_BYTES >> 30,
            summary.bytes
        )));
    }
    summary.image.iter().try_for_each(|it| check_platform(state, &it.platform))
}

/// Those of the agents that have an engine.
pub(super) fn platforms(state: &Snapshot) -> BTreeSet<&str> {
    let has_engine =
        |id| state.roster.agents.get(id).is_some_and(|it| !Lack::Docker.is_in(&it.attributes));
    let engines =
        state.content.agents.iter().filter(|(id, it)| has_engine(*id) && !it.platform.is_empty());
    engines.map(|(_, it)| &*it.platform).collect()
}

/// Variants such as the `v8` of `linux/arm64/v8` are left to the engine.
fn check_platform(state: &Snapshot, platform: &str) -> Result<(), ApiError> {
    let all = platforms(state);
    let fits = |it: &&str| it.split('/').take(2).eq(platform.split('/').take(2));
    let Some(first) = all.first().filter(|_| !platform.is_empty() && !all.iter().any(fits)) else {
        return Ok(());
    };
    Err(ApiError::unprocessable(format!(
        "the image is for {}, but the agents run {}; set `platform: {first}` in the compose file, or build it with `docker build --platform {first}`",
        platform.chars().take(80).collect::<String>(),
        Vec::from_iter(all.iter().copied()).join(" and ")
    )))
}

/// Waits until two agents hold `root`, or no other is left to try.
async fn await_copies(api: &Api, root: Digest) -> Result<(), ApiError> {
    let started = Instant::now();
    loop {
        let content = &api.unfiltered_snapshot().await?.content;
        let is_held = content.sources(&root).next().is_some();
        let is_unheard = !is_held && content.live_holders(&root).next().is_some();
        if (content.is_copying(&root) && started.elapsed() < LONGEST_COPY)
            || (is_unheard && started.elapsed() < SHORT_CALL)
        {
            sleep(POLL.max(started.elapsed() / 50)).await;
        } else if is_held {
            return Ok(());
        } else {
            let problem = content.problem_of(&root).unwrap_or("its agent is lost");
            let message = format!("the upload is not held yet ({problem}); try again");
            return Err(ApiError::new(StatusCode::SERVICE_UNAVAILABLE, message));
        }
    }
}
