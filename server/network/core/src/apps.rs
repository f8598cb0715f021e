//! What the network asks about apps. A job counts as an app, and its runs as instances.

use std::collections::BTreeMap;
use std::net::IpAddr;

use model::{AgentId, AppId, InstanceId};
use overlay::{Endpoint, Map, Member, Service};

/// The apps as they are now. The core asks only when it updates the map, so a burst of changes costs one pass over an app.
pub trait Apps {
    /// Every app that has a definition or an instance.
    fn ids(&self) -> Vec<AppId>;

    /// Whether `app` is on the network, by its definition or by an instance of an earlier one.
    fn is_attached(&self, app: &AppId) -> bool;

    /// The VIPs that the definition of `app` declares.
    fn vips_of(&self, app: &AppId) -> Vec<Service>;

    /// The instances of `app` that belong in `map`.
    fn endpoints_of(&self, app: &AppId, map: &Map) -> BTreeMap<InstanceId, Endpoint>;

    /// The agents of the cluster whose addresses are known, whether or not they are on the network.
    fn agents(&self) -> Vec<(AgentId, IpAddr)>;

    /// The zones of `app`, if it has any.
    fn member_of(&self, app: &AppId) -> Option<Member>;

    /// The stable DNS names of those of its instances that have any.
    fn names_of(&self, app: &AppId) -> BTreeMap<InstanceId, Vec<String>>;
}
