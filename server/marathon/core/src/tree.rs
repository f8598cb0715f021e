//! All apps and groups, and the service ports in use. Cheap to clone, so that a change can be tried on a copy.
//!
//! Apps and groups are kept in flat maps ordered by id, so the contents of a group form one contiguous range.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;
use std::sync::Arc;

use imbl::{OrdMap, OrdSet};
use model::{AppId, PathId, Role, Timestamp};
use network_core::claims::Claims;
use serde::{Deserialize, Serialize};

use crate::access::Scope;
use crate::run_spec::VersionedRunSpec;

/// The stored properties of a group. The group's members are not stored; they are derived from the ids of apps and
/// groups.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Group {
    /// Apps and groups that are deployed before any app of this group.
    pub dependencies: BTreeSet<PathId>,
    /// Time of the last change in or below the group.
    pub version: Timestamp,
    /// Whether what is new in this top-level group runs in the role of its name.
    pub enforces_role: bool,
}

impl Group {
    /// What clients can set.
    pub(crate) fn settings(&self) -> (&BTreeSet<PathId>, bool) {
        (&self.dependencies, self.enforces_role)
    }
}

/// The group tree.
#[derive(Debug, Clone)]
pub struct Tree {
    /// All groups, including the root and every ancestor of an app or group.
    groups: OrdMap<PathId, Group>,
    definitions: OrdMap<AppId, Arc<VersionedRunSpec>>,
    /// The `dependencies` of each job. Jobs belong to no group, but order its deployments.
    pub(crate) jobs: OrdMap<PathId, BTreeSet<PathId>>,
    /// How many apps use each service port; several may share one.
    uses: OrdMap<u16, u32>,
    /// Ports of `range` that no app uses.
    free: OrdSet<u16>,
    range: RangeInclusive<u16>,
    /// The published ports that apps hold.
    pub(crate) claims: Claims,
    /// As in [`crate::Settings`].
    pub(crate) role: Role,
}

impl Default for Tree {
    fn default() -> Self {
        Self::new(0..=0, Role::any())
    }
}

impl Tree {
    /// Creates an empty tree; service ports are allocated from `range`.
    pub(crate) fn new(range: RangeInclusive<u16>, role: Role) -> Self {
        let free = range.clone().filter(|port| *port != 0).collect();
        let groups = OrdMap::unit(PathId::root(), Group::default());
        Self {
            groups,
            definitions: OrdMap::new(),
            jobs: OrdMap::new(),
            uses: OrdMap::new(),
            free,
            range,
            claims: Claims::default(),
            role,
        }
    }

    /// Hides the apps and groups outside `scope`. Their service ports stay taken.
    pub(crate) fn limited_to(&self, scope: &Scope) -> Self {
        let groups = scope.select_with_parents(&self.groups);
        Self {
            groups,
            definitions: scope.select(&self.definitions),
            jobs: scope.select(&self.jobs),
            ..self.clone()
        }
    }

    pub(crate) fn get(&self, app: &AppId) -> Option<&Arc<VersionedRunSpec>> {
        self.definitions.get(app)
    }

    /// Adds or replaces an app.
    pub(crate) fn insert(&mut self, definition: Arc<VersionedRunSpec>) {
        let app = definition.spec.id().clone();
        self.remove(&app);
        for port in definition.spec.service_ports().into_iter().filter(|port| *port != 0) {
            *self.uses.entry(port).or_insert(0) += 1;
            self.free.remove(&port);
        }
        self.claims.insert(&definition.spec);
        self.definitions.insert(app, definition);
    }

    pub(crate) fn remove(&mut self, app: &AppId) {
        let Some(definition) = self.definitions.remove(app) else { return };
        self.claims.remove(&definition.spec);
        for port in definition.spec.service_ports() {
            match self.uses.get(&port).copied() {
                Some(count) if count > 1 => drop(self.uses.insert(port, count - 1)),
                Some(_) => {
                    self.uses.remove(&port);
                    if self.range.contains(&port) {
                        self.free.insert(port);
                    }
                }
                None => {}
            }
        }
    }

    /// The app with this id, or all apps in and below the group with this id.
    pub fn apps_within<'a>(
        &'a self,
        id: &PathId,
    ) -> impl Iterator<Item = (&'a AppId, &'a Arc<VersionedRunSpec>)> + use<'a> {
        within(&self.definitions, id)
    }

    /// The group with this id.
    pub fn group(&self, id: &PathId) -> Option<&Group> {
        self.groups.get(id)
    }

    /// The group with this id and all groups below it, parents before their children.
    pub fn groups_within<'a>(
        &'a self,
        id: &PathId,
    ) -> impl Iterator<Item = (&'a PathId, &'a Group)> + use<'a> {
        within(&self.groups, id)
    }

    /// Adds or replaces a group, or removes it if `group` is `None`.
    pub(crate) fn set_group(&mut self, id: &PathId, group: Option<Group>) {
        match group {
            Some(group) => self.groups.insert(id.clone(), group),
            None => self.groups.remove(id),
        };
    }

    /// Updates a group's version after a change in or below it. Creates the group if it is missing.
    pub(crate) fn touch_group(&mut self, id: &PathId, version: Timestamp) {
        let group = self.groups.entry(id.clone()).or_default();
        group.version = group.version.max(version);
    }

    /// The range from which service ports are allocated.
    pub(crate) fn port_range(&self) -> RangeInclusive<u16> {
        self.range.clone()
    }

    /// How many apps use this service port.
    pub(crate) fn users_of(&self, port: u16) -> u32 {
        self.uses.get(&port).copied().unwrap_or(0)
    }

    /// The service ports that can be allocated.
    pub(crate) fn free_ports(&self) -> &OrdSet<u16> {
        &self.free
    }
}

/// Iterates over the entries at and below `id`, without scanning the rest of the map.
pub fn within<'a, V>(
    map: &'a OrdMap<PathId, V>,
    id: &PathId,
) -> impl Iterator<Item = (&'a PathId, &'a V)> + use<'a, V> {
    // Start at the smallest possible child id rather than at `id` itself. Unrelated ids can sort between the two:
    // `/a-b` comes between `/a` and `/a/b`.
    let below = PathId::resolve("0", id).into_iter().flat_map(move |first| map.range(first..));
    let itself = map.get_key_value(id);
    let id = id.clone();
    itself.into_iter().chain(below.take_while(move |(key, _)| key.is_within(&id)))
}

/// The groups that contain `id`, from its parent up to the root.
pub fn ancestors(id: &PathId) -> impl Iterator<Item = PathId> + use<> {
    std::iter::successors(id.parent(), PathId::parent)
}

#[cfg(test)]
mod tests {
    use model::Timestamp;
    use serde_json::json;

    use super::*;
    use crate::run_spec::RunSpec;

    fn definition(app: &str, port: u16) -> Arc<VersionedRunSpec> {
        let posted = json!({"id": app, "container": {"docker": {"image": "x"},
            "portMappings": [{"containerPort": 80, "servicePort": port}]},
            "networks": [{"mode": "container/bridge"}]});
        let spec = RunSpec::parse(serde_json::from_value(posted).unwrap()).unwrap();
        Arc::new(VersionedRunSpec::new(spec, Timestamp::from_millis(1)))
    }

    #[test]
    fn a_port_is_free_again_once_no_app_has_it() {
        let mut tree = Tree::new(10..=12, Role::any());
        let free = |tree: &Tree| tree.free_ports().iter().copied().collect::<Vec<_>>();
        tree.insert(definition("/a", 10));
        tree.insert(definition("/b", 10));
        tree.insert(definition("/c", 99));
        assert_eq!(free(&tree), [11, 12]);
        tree.remove(&AppId::parse("/a").unwrap());
        assert_eq!(free(&tree), [11, 12]);
        tree.insert(definition("/b", 11));
        assert_eq!(free(&tree), [10, 12]);
        tree.remove(&AppId::parse("/c").unwrap());
        assert_eq!(free(&tree), [10, 12], "a port outside the range is never allocated");
    }
}
