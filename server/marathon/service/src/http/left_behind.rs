//! The parameter `data`, with which a client says what a deploy does to the data that it would leave behind.
//!
//! Compat: without the parameter, `/v2` starts a program empty as Marathon does.

use std::collections::BTreeSet;

use axum::http::StatusCode;
use marathon_core::command::{AppChange, Caller, GroupChange};
use marathon_core::edit::Preview;
use marathon_core::left_behind::LeftBehind;
use marathon_core::project::Amendment;
use model::PathId;
use volumes_core::Rename;
use wire::volumes::{DATA_PARAMETER, DataChoice};

use super::Api;
use super::change::Outcome;
use super::error::ApiError;
use super::query::Query;

/// The choice in a request, if it has one.
pub(super) fn choice(query: &Query) -> Result<Option<DataChoice>, ApiError> {
    let parse = |text| {
        DataChoice::ALL.into_iter().find(|choice| choice.name() == text).ok_or_else(|| {
            ApiError::unprocessable(format!(
                "`{DATA_PARAMETER}` must be refuse, keep or empty, got '{text}'"
            ))
        })
    };
    query.get(DATA_PARAMETER).map(parse).transpose()
}

impl Api {
    /// A deployer is neither told of the data of others, nor given it.
    pub(super) async fn left_behind(&self, preview: &Preview) -> Result<Vec<LeftBehind>, ApiError> {
        let mut all = self.unfiltered_snapshot().await?.left_behind_by(preview);
        all.retain(|data| self.check_id(data.rename.from.place()).is_ok());
        Ok(all)
    }

    pub(super) async fn left_behind_by_rollback(
        &self,
        preview: &Preview,
    ) -> Result<Vec<wire::volumes::LeftBehind>, ApiError> {
        let all = self.unfiltered_snapshot().await?.left_behind_by_rollback(preview);
        let own = all.iter().filter(|data| self.check_id(data.rename.from.place()).is_ok());
        Ok(own.map(LeftBehind::json).collect())
    }

    /// `change` together with the renames that `choice` asks for.
    pub(super) async fn with_data(
        &self,
        id: &PathId,
        change: GroupChange,
        choice: DataChoice,
    ) -> Result<GroupChange, ApiError> {
        Ok(match self.renames(id, &change, choice).await? {
            Some(renames) => GroupChange::Renaming(renames, Box::new(change)),
            None => change,
        })
    }

    /// Changes one app or pod.
    pub(super) async fn change_with_data(
        &self,
        change: AppChange,
        choice: Option<DataChoice>,
        force: bool,
        caller: Caller,
    ) -> Result<Outcome, ApiError> {
        if let (Some(choice), AppChange::Put { spec, .. }) = (choice, &change)
            && let Some(group) = spec.id().parent()
        {
            let amendment = Amendment { apps: vec![(**spec).clone()], ..Amendment::default() };
            let whole = GroupChange::Amend(Box::new(amendment));
            if let Some(renames) = self.renames(&group, &whole, choice).await? {
                let whole = GroupChange::Renaming(renames, Box::new(whole));
                return self
                    .change_group(group, whole, force, caller)
                    .await
                    .map(Outcome::Deploying);
            }
        }
        self.change(vec![change], force, caller).await
    }

    /// `None` if nothing would be left behind, or if the change is going to be refused for a reason of its own.
    async fn renames(
        &self,
        id: &PathId,
        change: &GroupChange,
        choice: DataChoice,
    ) -> Result<Option<Vec<Rename>>, ApiError> {
        let state = self.unfiltered_snapshot().await?;
        if state.volumes.sets.is_empty() && state.content.copies.is_empty() {
            return Ok(None);
        }
        let Ok(preview) = self.preview(id, change.clone()).await else { return Ok(None) };
        let all = self.left_behind(&preview).await?;
        let shown = Vec::from_iter(all.iter().map(LeftBehind::json));
        let spellings = ["`data=keep` (--keep-data)", "`data=empty` (--start-empty)"];
        if let Some(refusal) = wording::left_behind::refusal(&shown, choice, spellings) {
            return Err(ApiError::new(StatusCode::CONFLICT, refusal));
        }
        let taken = all.iter().filter(|data| choice.takes(data.transfer));
        let renames = BTreeSet::from_iter(taken.map(|data| data.rename.clone()));
        Ok((!all.is_empty()).then(|| Vec::from_iter(renames)))
    }
}
