//! The cluster's network on this agent, as its name server sees it.

use std::net::Ipv4Addr;

use imbl::Vector;
use model::identity::app_of;
use model::{AppId, PathId};
use overlay::Map;
use serde::{Deserialize, Serialize};

use crate::container::ContainerName;

/// The container that has an address, or had it last.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Tenant {
    pub(crate) name: ContainerName,
    pub(crate) address: Ipv4Addr,
    pub(crate) app: AppId,
}

/// The names, and who may ask for them.
#[derive(Debug, Clone, Default)]
pub struct Directory {
    /// The latest map.
    pub map: Map,
    /// A container asks before the map can have its address.
    pub(crate) tenants: Vector<Tenant>,
}

impl Directory {
    /// The group of the app at this address.
    #[must_use]
    pub fn group_of(&self, asker: Ipv4Addr) -> Option<PathId> {
        let own = self.tenants.iter().find(|it| it.address == asker).map(|it| it.app.clone());
        own.or_else(|| app_of(self.map.tenant_of(asker)?))?.parent()
    }
}
