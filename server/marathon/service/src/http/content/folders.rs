//! `POST /ekiden/v1/folders/compare`: what a tree would change in a folder that programs have written to, and whether it may.

use axum::Json;
use axum::extract::Request;
use axum::http::Method;
use content_core::Refusal as Content;
use futures_util::future::try_join_all;
use marathon_core::command::{Command, PutDocument};
use marathon_core::document::Expected;
use marathon_core::effect::Refusal;
use marathon_core::run_spec::{self, RunSpec};
use marathon_core::{Snapshot, folders};
use model::content::calls::{self, COMPARE, Folder};
use model::content::{COPY_PREFIX, Digest};
use model::docker::VOLUME_PREFIX;
use model::{AgentId, AppId, PathId, VolumePath};
use web::audit::{Note, note};
use wire::content::{Compare, Comparison, Comparisons, FolderPolicy};

use super::agents::LONG_CALL;
use super::{id, unknown};
use crate::http::error::ApiError;
use crate::http::volumes::require;
use crate::http::{Api, body};

/// How many agents compare at the same time.
const AT_ONCE: usize = 16;

pub(super) async fn compare(api: Api, request: Request) -> Result<Json<Comparisons>, ApiError> {
    require(request.method(), &Method::POST)?;
    let Compare { app, host_path, policy, overwrite } = body::object(request).await?;
    let app = id("app", &app)?;
    let (path, is_volume, tree) = parse(&app, &host_path)?;
    api.check_id(&app)?;
    let action = match policy {
        _ if overwrite => Some("OVERWRITE_FOLDER"),
        Some(FolderPolicy::Keep) => Some("KEEP_FOLDER"),
        Some(FolderPolicy::Sync) => Some("SYNC_FOLDER"),
        None => None,
    };
    if let Some(action) = action {
        note(Note::new(action).with_subject(&app).with_subject(&host_path));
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
    let folder = match is_volume {
        true => run_spec::Folder::Volume(path.clone()),
        false => run_spec::Folder::Copies(app.clone(), path.name().to_owned()),
    };
    let before = state.policy_of(&folder);
    let policy = policy.or(before);
    if overwrite && policy != Some(FolderPolicy::Sync) {
        return Err(ApiError::unprocessable(format!(
            "only a folder with the policy `sync` can be overwritten, but {} has {}; send `\"policy\": \"sync\"` too if it holds no data",
            path.name(),
            policy.map_or("none", FolderPolicy::name)
        )));
    }
    let places = if is_volume {
        volume(&state, &path, overwrite)?
    } else {
        let sets = state.volumes.own_sets_named(&app, path.name()).into_iter();
        let own = sets.filter_map(|(_, set)| set.owner.path()).map(|it| volume(&state, it, false));
        own.collect::<Result<Vec<_>, _>>()?.concat()
    };
    if let Some(new) = policy.filter(|_| policy != before) {
        let (key, value) = (folders::key_of(&folder), Some(folders::encode(new)));
        let put = |request| PutDocument { request, key, value, expected: Expected::Any };
        // A deployer may store no document but a secret; the right to this one has been checked above.
        let unlimited = Api { scope: None, ..api.clone() };
        unlimited.perform(Box::new(|request| Command::PutDocument(put(request)))).await?;
    }
    // The instances that have started with this tree have left the folder alone, and no deploy would restart them.
    let merges = policy != before
        && policy == Some(FolderPolicy::Sync)
        && state.present_spec(&app).is_some_and(|spec| mounts(spec, &folder, tree));
    let ask = async |agent: &content_core::Agent, folder: &Folder| {
        let question =
            calls::Compare { folder: folder.clone(), tree, overwrites: overwrite, merges };
        let calls::Comparison { is_written, changes, change_count, conflicts, count, shortage } =
            api.call(agent, (COMPARE, LONG_CALL), &question).await?;
        if let Some(why) = shortage.filter(|_| !is_written || policy == Some(FolderPolicy::Sync)) {
            return Err(ApiError::unprocessable(format!(
                "the new files of {} do not fit on {}: {why}",
                path.name(),
                agent.host
            )));
        }
        Ok::<_, ApiError>(is_written.then(|| Comparison {
            host: agent.host.to_string(),
            changes,
            change_count,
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
    Ok(Json(Comparisons { policy, written }))
}

fn mounts(spec: &RunSpec, folder: &run_spec::Folder, tree: Digest) -> bool {
    run_spec::Folder::all_of(spec).any(|mounted| mounted.folder == *folder && mounted.tree == tree)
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

/// A lost machine holds up no deploy, since a launch changes a written folder only by its policy.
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
