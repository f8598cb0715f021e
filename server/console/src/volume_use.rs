//! How full the volumes of apps are. Agents tell the leading master, and Marathon's leader asks that.

use axum::routing::get;
use axum::{Extension, Router};
use kit::backend::ConsoleError;
use master_service::MasterHandle;
use observe::attention::VOLUME_USE_PATH;
use observe_core::attention::volume_use::Measure;
use web::auth::Caller;
use web::auth::policy::Action;

use crate::api::reply;

pub(crate) fn routes(master: MasterHandle) -> Router {
    let list =
        |Extension(caller): Extension<Caller>| async move { reply(measures(&master, &caller)) };
    Router::new().route(VOLUME_USE_PATH, get(list))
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
