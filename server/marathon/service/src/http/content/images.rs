//! Asks the agents' engines what the name of an image means.

use std::collections::BTreeSet;

use axum::Json;
use axum::extract::Request;
use axum::http::{Method, StatusCode};
use content_core::{Agent, Kind};
use futures_util::future::join_all;
use marathon_core::Snapshot;
use model::AppId;
use model::content::calls::{self, LOOKUP, Pull};
use model::content::{Digest, ImageName};
use model::lacks::Lack;
use wire::content::{self as json, Found};

use super::agents::{LONG_CALL, SHORT_CALL};
use super::{id, image_name, listing};
use crate::http::error::ApiError;
use crate::http::volumes::require;
use crate::http::{Api, body};

/// How many agents are asked whether they have an image: of those that run the app, and of the others.
const MAX_ASKED: usize = 5;

/// `POST /ekiden/v1/images/lookup`.
pub(super) async fn lookup(api: Api, request: Request) -> Result<Json<Found>, ApiError> {
    require(request.method(), &Method::POST)?;
    look_up(&api, body::object(request).await?).await.map(Json)
}

pub(super) async fn look_up(
    api: &Api,
    json::Lookup { app, image, platform, pull }: json::Lookup,
) -> Result<Found, ApiError> {
    let app = id("app", &app)?;
    api.check_id(&app)?;
    if ImageName::of(&image).is_some() {
        let known = stored(&*api.snapshot().await?, &image)?;
        return Ok(found(with_check(api, &image, known).await?));
    }
    let state = api.awake().await?;
    let engines = engines_for(&state, &app);
    let mut question = calls::Lookup { image, platform, pull: Pull::Never };
    let mut failure = ApiError::unprocessable(
        "no agent that can be reached has a Docker Engine; start one with `ekiden join`, or install Docker on one",
    );
    let mut reachable = engines.clone();
    if pull != json::Pull::Always {
        let asking = engines.iter().map(|it| api.call(it, (LOOKUP, SHORT_CALL), &question));
        let answers: Vec<Result<calls::Found, _>> = join_all(Vec::from_iter(asking)).await;
        reachable.clear();
        for (agent, answer) in engines.iter().zip(answers) {
            match answer {
                Ok(it) => return Ok(found(it)),
                Err(error) if error.status() == StatusCode::NOT_FOUND => {
                    reachable.push(agent);
                    failure = error;
                }
                Err(error) if reachable.is_empty() => failure = error,
                Err(_) => {}
            }
        }
    }
    question.pull = match pull {
        json::Pull::Never => return Err(failure),
        json::Pull::Missing => Pull::Missing,
        json::Pull::Always => Pull::Always,
    };
    for agent in reachable {
        match api.call(agent, (LOOKUP, LONG_CALL), &question).await {
            Ok(it) => return Ok(found(it)),
            Err(error) if error.status().is_server_error() => failure = error,
            Err(error) => return Err(error),
        }
    }
    Err(failure)
}

fn found(found: calls::Found) -> Found {
    Found {
        digest: found.digest.map(|it| it.to_string()),
        image: listing::image(found.facts),
        healthcheck: found.check.map(|it| serde_json::json!(it)),
    }
}

/// The masters do not record the `HEALTHCHECK` of an image of the store, so its holders are asked.
async fn with_check(api: &Api, image: &str, known: calls::Found) -> Result<calls::Found, ApiError> {
    let Some(root) = known.digest else { return Ok(known) };
    let state = api.awake().await?;
    let image = Digest::join(Digest::split(image).0, Some(root));
    let question = calls::Lookup { image, platform: None, pull: Pull::Never };
    for holder in Vec::from_iter(state.content.live_holders(&root).map(|it| it.1).take(MAX_ASKED)) {
        let answer = api.call(holder, (LOOKUP, SHORT_CALL), &question).await;
        if let Ok(calls::Found { check: check @ Some(_), .. }) = answer {
            return Ok(calls::Found { check, ..known });
        }
    }
    Ok(known)
}

/// No engine is asked about an image of the store, since it has those of all groups.
fn stored(state: &Snapshot, image: &str) -> Result<calls::Found, ApiError> {
    let (name, (_, pinned)) = (image_name(image, true)?, Digest::split(image));
    let digest = pinned.or_else(|| state.content.pushed(&name));
    match digest.and_then(|it| state.content.kind_of(&it)) {
        Some(Kind::Image(facts)) => Ok(calls::Found { digest, facts: facts.clone(), check: None }),
        Some(Kind::Tree | Kind::Unknown) | None => Err(ApiError::not_found(format!(
            "the cluster's store has no image `{image}`; upload it with `ekiden image push`"
        ))),
    }
}

/// A few agents with an engine, of which those that run `app` come first.
fn engines_for<'a>(state: &'a Snapshot, app: &AppId) -> Vec<&'a Agent> {
    let runs = state.jobs.jobs.get(app).into_iter().flat_map(|it| it.runs.values());
    let attempts = runs.filter_map(|it| it.attempts.last()).map(|it| &it.agent);
    let homes =
        BTreeSet::from_iter(state.instances_of(app).filter_map(|it| it.agent()).chain(attempts));
    let has_engine =
        |id| state.roster.agents.get(id).is_some_and(|it| !Lack::Docker.is_in(&it.attributes));
    let all =
        state.content.agents.iter().filter(|(id, it)| !it.address.is_empty() && has_engine(*id));
    let (own, mut others): (Vec<_>, Vec<_>) = all.partition(|(id, _)| homes.contains(id));
    others.sort_by_key(|(_, it)| it.is_deactivated);
    [own, others]
        .into_iter()
        .flat_map(|it| it.into_iter().take(MAX_ASKED))
        .map(|(_, it)| it)
        .collect()
}
