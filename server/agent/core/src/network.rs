//! The cluster's network on this agent, as its name server sees it.

use std::net::Ipv4Addr;

use imbl::Vector;
use model::AppId;
use model::identity::app_of;
use overlay::Map;
use overlay::names::Asker;
use serde::{Deserialize, Serialize};

use crate::container::ContainerName;

/// Where a container reads its name servers.
pub const RESOLV_CONF: &str = "/etc/resolv.conf";
/// The file among a container's secrets that the driver writes if the container mounts it there.
pub const OWN_RESOLV_CONF: &str = "resolv.conf";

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
    /// The container at this address.
    #[must_use]
    pub fn asker_at(&self, address: Ipv4Addr) -> Option<Asker> {
        let own = self.tenants.iter().find(|it| it.address == address).map(|it| it.app.clone());
        Some(Asker { app: own.or_else(|| app_of(self.map.tenant_of(address)?))?, address })
    }
}
