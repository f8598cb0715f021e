//! `POST /ekiden/v1/folders/compare`: what a tree would replace of that which programs have written.

use std::collections::BTreeSet;

use axum::Json;
use axum::extract::Request;
use axum::http::Method;
use content_core::Refusal as Content;
use futures_util::future::try_join_all;
use marathon_core::Snapshot;
use marathon_core::effect::Refusal;
use model::content::calls::{self, COMPARE, Folder};
use model::content::{COPY_PREFIX, Digest};
use model::docker::VOLUME_PREFIX;
use model::{AgentId, AppId, PathId, VolumePath};
use web::audit::{Note, note};
use wire::content::{Compare, Comparison, Comparisons};

use super::agents::LONG_CALL;
use super::{id, unknown};
use crate::http::error::ApiError;
use crate::http::volumes::require;
use crate::http::{Api, body};

/// How many agents compare at the same time.
const AT_ONCE: usize = 16;

pub(super) async fn compare(api: Api, request: Request) -> Result<Json<Comparisons>, ApiError> {
    require(request.method(), &Method::POST)?;
    let Compare { app, host_path, overwrite } = body::object(request).await?;
    let app = id("app", &app)?;
    let (path, is_volume, tree) = parse(&app, &host_path)?;
    api.check_id(&app)?;
    if overwrite {
        note(Note::new("OVERWRITE_FOLDER").with_subject(&app).with_subject(&host_path));
        let state = api.unfiltered_snapshot().await?;
        api.scope
            .iter()
            .try_for_each(|it| it.check_folder(&state, &app, is_volume.then_some(&path)))?;
    }
    if api.snapshot().await?.content.kind_of(&tree).ok_or_else(|| unknown(tree))?.contradicts(false)
    {
        return Err(Refusal::from(Content::NoTree(host_path)).into());
    }
    let state = api.awake().await?;
    let places = if is_volume {
        volume(&state, &path, overwrite)?
    } else {
        copies(&state, &app, path.name())
    };
    let ask = async |agent: &content_core::Agent, folder: &Folder| {
        let question = calls::Compare { folder: folder.clone(), tree, overwrites: overwrite };
        let calls::Comparison { is_written, conflicts, count } =
            api.call(agent, (COMPARE, LONG_CALL), &question).await?;
        Ok::<_, ApiError>(is_written.then(|| Comparison {
            host: agent.host.to_string(),
            conflicts,
            count,
        }))
    };
    let mut written = Vec::new();
    for some in places.chunks(AT_ONCE) {
        let mut asking = Vec::new();
        for (agent, folder) in some {
            asking.extend(state.content.agents.get(agent).map(|it| ask(it, folder)));
        }
        written.extend(try_join_all(asking).await?.into_iter().flatten());
    }
    Ok(Json(Comparisons { written }))
}

/// The name within the app's group, whether it is that of a volume, and the tree.
fn parse(app: &AppId, host_path: &str) -> Result<(VolumePath, bool, Digest), ApiError> {
    let (text, tree) = Digest::split(host_path);
    let name = text.strip_prefix(VOLUME_PREFIX).or_else(|| text.strip_prefix(COPY_PREFIX));
    let (name, tree) = name.zip(tree).ok_or_else(|| {
        ApiError::unprocessable(format!(
            "`host_path` must be `{VOLUME_PREFIX}NAME@sha256:…` or `{COPY_PREFIX}NAME@sha256:…`"
        ))
    })?;
    let is_volume = text.starts_with(VOLUME_PREFIX);
    let group = app.parent().filter(|_| is_volume).unwrap_or_else(PathId::root);
    let path =
        VolumePath::new(group, name).map_err(|it| ApiError::unprocessable(it.to_string()))?;
    Ok((path, is_volume, tree))
}

/// A lost machine holds up no deploy, since no launch replaces what a program has written.
fn volume(
    state: &Snapshot,
    path: &VolumePath,
    overwrites: bool,
) -> Result<Vec<(AgentId, Folder)>, ApiError> {
    let Some(set) = state.volumes.held_by(path).filter(|it| it.is_confirmed) else {
        return Ok(Vec::new());
    };
    if overwrites && !state.content.agents.contains_key(&set.agent) {
        return Err(ApiError::bad_gateway(format!(
            "{path} is on {}, which is lost or has no store",
            set.host
        )));
    }
    Ok(set.volumes.iter().map(|it| (set.agent.clone(), Folder::Volume(it.id.clone()))).collect())
}

/// An instance may have written since its agent's last report.
fn copies(state: &Snapshot, app: &AppId, name: &str) -> Vec<(AgentId, Folder)> {
    let reported = state.content.copies.get(app).into_iter().flat_map(|it| it.keys());
    let agents =
        BTreeSet::from_iter(reported.chain(state.instances_of(app).filter_map(|it| it.agent())));
    agents
        .into_iter()
        .map(|it| (it.clone(), Folder::Copies(app.clone(), name.to_owned())))
        .collect()
}
