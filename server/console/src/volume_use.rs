//! How full the volumes of apps are. Agents tell the leading master, and Marathon's leader asks that.

use std::sync::Arc;

use axum::routing::get;
use axum::{Extension, Router};
use kit::backend::ConsoleError;
use master_service::MasterHandle;
use volumes_core::LocalVolume;
use web::auth::Caller;
use web::auth::policy::Action;

use crate::api::reply;

/// On the master's port.
pub(crate) const PATH: &str = "/ui/api/v1/volume-use";

/// The id of a volume, and the KiB that its files take.
pub(crate) type Measure = (String, u64);

/// The latest measures, sorted.
#[derive(Debug, Default)]
pub(crate) struct VolumeUse(pub(crate) Arc<[Measure]>);

impl VolumeUse {
    /// In MiB.
    pub(crate) fn of(&self, volume: &LocalVolume) -> Option<f64> {
        let at = self.0.binary_search_by_key(&volume.id.as_str(), |(id, _)| id).ok()?;
        Some(self.0[at].1 as f64 / 1_024.0)
    }
}

pub(crate) fn routes(master: MasterHandle) -> Router {
    let list =
        |Extension(caller): Extension<Caller>| async move { reply(measures(&master, &caller)) };
    Router::new().route(PATH, get(list))
}

fn measures(master: &MasterHandle, caller: &Caller) -> Result<Vec<Measure>, ConsoleError> {
    let allowed = caller.check(Action::Administer, None);
    allowed.map_err(|it| ConsoleError::Forbidden { message: it.to_string() })?;
    let Some((snapshot, reports)) = master.use_reports() else { return Ok(Vec::new()) };
    let volumes =
        snapshot.agents.values().filter_map(|it| reports.get(&it.link?)).flat_map(|it| &it.volumes);
    let mut all: Vec<_> = volumes
        .filter(|it| model::copying::is_role(&it.role))
        .map(|it| (it.id.clone(), it.used_kib))
        .collect();
    all.sort_unstable();
    Ok(all)
}
