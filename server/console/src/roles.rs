//! Tells Marathon's leader what the leading master knows about roles.

use std::sync::Arc;

use axum::Extension;
use axum::response::Response;
use console_data::{RoleList, RolesQuery};
use observe_core::attention::roles::Standing;

use crate::api::reply;
use crate::cluster::ClusterConsole;

/// Below `/ui/api/v1` on the master's port.
pub(crate) const ROUTE: &str = "/role-standings";

pub(crate) async fn list(backend: Extension<Arc<ClusterConsole>>) -> Response {
    reply(backend.roles(RolesQuery::default()).await.map(standings))
}

fn standings(RoleList { rows, quotas, .. }: RoleList) -> Vec<Standing> {
    let mut quotas = quotas.into_iter().peekable();
    let all = rows.into_iter().map(|row| {
        let own = std::iter::from_fn(|| quotas.next_if(|it| it.role == row.name));
        let quota = own.filter(|it| it.guarantee.or(it.limit).is_some()).collect();
        Standing { role: row.name, frameworks: row.frameworks, quota }
    });
    all.collect()
}
