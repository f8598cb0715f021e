//! Has the data in the `VOLUME`s of running containers go into the volumes that a deploy gives their successors.
//!
//! Invariant: the agents keep the data, and each new volume has its machine, before the deployment begins.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use marathon_core::Snapshot;
use marathon_core::command::{GroupChange, VolumeChange};
use marathon_core::run_spec::{RunSpec, keep_image_volumes, plain_image};
use migrations::image_volumes::Transfer;
use model::VolumePath;
use model::content::calls::{BEQUEATH, Bequest};
use volumes_core::{FIRST_SIZE, NewVolume, role_within};
use wire::content::{Lookup, Pull};
use wire::marathon::PostedApp;

use super::agents::SHORT_CALL;
use crate::http::error::ApiError;
use crate::http::{Api, volumes};

impl Api {
    /// The data that `change` would otherwise delete with the present containers.
    pub(in crate::http) async fn transfers(
        &self,
        change: &GroupChange,
    ) -> Result<Vec<Transfer>, ApiError> {
        let mut open = match change {
            GroupChange::Up(project) => vec![&project.group],
            GroupChange::Update(group) => vec![group],
            _ => Vec::new(),
        };
        let mut apps = Vec::new();
        while let Some(group) = open.pop() {
            apps.extend(group.apps.iter().flatten());
            open.extend(group.groups.iter().flat_map(BTreeMap::values));
        }
        self.transfers_of(apps).await
    }

    /// The same for new definitions of apps.
    pub(in crate::http) async fn transfers_of(
        &self,
        mut apps: Vec<&RunSpec>,
    ) -> Result<Vec<Transfer>, ApiError> {
        apps.retain(|it| !it.image_volumes().is_empty());
        if apps.is_empty() {
            return Ok(Vec::new());
        }
        let state = self.unfiltered_snapshot().await?;
        let transfer =
            |new: &RunSpec| Transfer::of(&state.apps.get(new.id())?.definition.spec, new);
        Ok(apps.into_iter().filter_map(transfer).collect())
    }

    /// Gives a new app volumes for the `VOLUME`s of its image. One whose image is not found gets none, and shows why it
    /// does not start.
    pub(in crate::http) async fn with_image_volumes(
        &self,
        spec: RunSpec,
        posted: PostedApp,
    ) -> Result<RunSpec, ApiError> {
        let mut app = serde_json::json!(posted);
        let Some(image) = plain_image(&app).map(str::to_owned) else { return Ok(spec) };
        let question =
            Lookup { app: spec.id().to_string(), image, platform: None, pull: Pull::Missing };
        let Ok(found) = Box::pin(super::images::look_up(self, question)).await else {
            return Ok(spec);
        };
        let refused = |error: String| ApiError::unprocessable(error);
        keep_image_volumes(spec.id(), &mut app, &found.image.volumes)
            .map_err(|it| refused(it.to_string()))?;
        Ok(RunSpec::parse(serde_json::from_value(app).map_err(|it| refused(it.to_string()))?)?)
    }

    pub(in crate::http) async fn prepare(&self, transfers: Vec<Transfer>) -> Result<(), ApiError> {
        if transfers.is_empty() {
            return Ok(());
        }
        let (state, mut wanted) = (self.awake().await?, BTreeMap::new());
        for transfer in &transfers {
            let failed =
                |it: ApiError| it.context(&format!("cannot keep the data of '{}'", transfer.app));
            let holders = self.keep_data(&state, transfer).await.map_err(failed)?;
            for (number, host) in &holders {
                let own = transfer
                    .own
                    .iter()
                    .filter_map(|name| VolumePath::of_instance(&transfer.app, *number, name));
                wanted.extend(
                    own.filter(|it| state.volumes.held_by(it).is_none())
                        .map(|path| (path, (FIRST_SIZE, Arc::clone(host)))),
                );
            }
            let Some((_, host)) = holders.into_iter().next() else { continue };
            for (path, size) in &transfer.volumes {
                if let Some((_, other)) =
                    wanted.insert(path.clone(), (*size, host.clone())).filter(|it| it.1 != host)
                {
                    return Err(ApiError::unprocessable(format!(
                        "the new volume '{path}' would be shared by services that have data on {other} and on {host}; deploy once without sharing it"
                    )));
                }
            }
        }
        for (path, (size, host)) in wanted {
            let role = role_within(&state.tree.role_in(path.group()));
            let volume = NewVolume::new(size, Some(host.to_string()), role);
            volumes::perform(self, path.to_string(), VolumeChange::Create(volume)).await?;
        }
        Ok(())
    }

    /// Returns the machine of each instance that has such data, with the number of its successor.
    async fn keep_data(
        &self,
        state: &Snapshot,
        Transfer { app, paths, is_single, .. }: &Transfer,
    ) -> Result<Vec<(u32, Arc<str>)>, ApiError> {
        let live = state.instances_of(app).filter(|it| {
            it.is_wanted() && (it.condition.is_active() || it.condition.is_unreachable())
        });
        let runs = Vec::from_iter(live.filter_map(|it| it.run.as_ref()));
        if *is_single && runs.len() > 1 {
            return Err(ApiError::unprocessable(format!(
                "each of its {} instances has its own {}, and the file has room for one; scale it to 1 first, or give the service as many replicas",
                runs.len(),
                paths.join(", ")
            )));
        }
        let (mut holders, held) =
            (Vec::new(), BTreeSet::from_iter(runs.iter().filter_map(|it| it.standing.number)));
        let mut unused = (1..=u32::MAX).filter(|it| !held.contains(it));
        for run in runs {
            let agent = state.content.agents.get(&run.agent).ok_or_else(|| {
                ApiError::unprocessable(format!(
                    "it runs on {}, which does not answer; bring that back, or kill the instance to go on without its data",
                    run.host
                ))
            })?;
            let bequest = Bequest { task: run.lead().clone(), paths: paths.clone() };
            let kept: Vec<String> = self.call(agent, (BEQUEATH, SHORT_CALL), &bequest).await?;
            let number = run.standing.number.or_else(|| unused.next()).filter(|_| !kept.is_empty());
            holders.extend(number.map(|it| (it, Arc::clone(&run.host))));
        }
        Ok(holders)
    }
}
