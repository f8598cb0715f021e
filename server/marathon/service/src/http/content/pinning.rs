//! Gives the pushed images in posted definitions their digests, so that every instance and rollback runs the same bytes.
//!
//! A tag that the caller cannot see stays as it is, and the core refuses it like one that was never pushed.

use std::sync::Arc;

use marathon_core::command::{AppChange, GroupChange, GroupUpdate};
use marathon_core::run_spec::RunSpec;

use crate::http::Api;
use crate::http::error::ApiError;

impl Api {
    pub(in crate::http) async fn pin_apps(
        &self,
        changes: &mut [AppChange],
    ) -> Result<(), ApiError> {
        let specs = changes.iter_mut().filter_map(|it| match it {
            AppChange::Create(spec) => Some(spec),
            AppChange::Put { spec, .. } => Some(&mut **spec),
            AppChange::Scale { .. } | AppChange::Restart(_) | AppChange::Delete(_) => None,
        });
        let specs = specs.collect();
        self.pin(specs).await
    }

    pub(in crate::http) async fn pin_group(
        &self,
        change: &mut GroupChange,
    ) -> Result<(), ApiError> {
        let mut change = change;
        while let GroupChange::IfAt(_, inner) | GroupChange::Renaming(_, inner) = change {
            change = inner;
        }
        let update = match change {
            GroupChange::Amend(it) => return self.pin(it.apps.iter_mut().collect()).await,
            GroupChange::Create(update) | GroupChange::Update(update) => update,
            GroupChange::Up(project) => &mut project.group,
            _ => return Ok(()),
        };
        let (mut open, mut specs) = (vec![update], Vec::new());
        while let Some(GroupUpdate { apps, pods, groups, .. }) = open.pop() {
            specs.extend(apps.iter_mut().chain(pods).flatten());
            open.extend(groups.iter_mut().flat_map(|it| it.values_mut()));
        }
        self.pin(specs).await
    }

    pub(in crate::http) async fn pin_job(
        &self,
        mut request: jobs_core::Request,
    ) -> Result<jobs_core::Request, ApiError> {
        if let jobs_core::Request::Put { definition, .. } = &mut request
            && is_unpinned(definition.spec())
        {
            let state = self.snapshot().await?;
            if let Some(pinned) = definition.pinned(|it| state.content.pushed(it)) {
                *definition = Arc::new(pinned);
            }
        }
        Ok(request)
    }

    async fn pin(&self, mut specs: Vec<&mut RunSpec>) -> Result<(), ApiError> {
        specs.retain(|it| is_unpinned(it));
        if !specs.is_empty() {
            let state = self.snapshot().await?;
            specs.into_iter().for_each(|spec| spec.pin_images(|it| state.content.pushed(it)));
        }
        Ok(())
    }
}

fn is_unpinned(spec: &RunSpec) -> bool {
    spec.stored_images().any(|it| it.digest.is_none())
}
