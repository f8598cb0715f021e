//! Groups: the tree that the app ids form.

use std::collections::BTreeMap;
use std::sync::Arc;

use model::{AppId, PathId, Timestamp};
use wire::marathon::Group;

use crate::snapshot::{App, Snapshot};

/// What the response for a group includes besides its own fields.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct GroupEmbed {
    /// The apps directly in it.
    pub apps: bool,
    /// The group's own pods; always empty.
    pub pods: bool,
    /// The groups directly in it.
    pub groups: bool,
}

impl GroupEmbed {
    /// What a response includes without an `embed` parameter.
    pub const ALL: Self = Self { apps: true, pods: true, groups: true };
    /// The starting point if there are `embed` parameters, each of which adds to it.
    pub const NONE: Self = Self { apps: false, pods: false, groups: false };

    /// Adds what a value of the `embed` parameter asks for; values about apps are ignored.
    #[must_use]
    pub fn with(mut self, name: &str) -> Self {
        match name.to_ascii_lowercase().as_str() {
            "group.apps" => self.apps = true,
            "group.pods" => self.pods = true,
            "group.groups" => self.groups = true,
            _ => {}
        }
        self
    }
}

/// The group with this id, with its apps converted by `render`; `None` if it contains no apps. The root always exists.
pub fn group<A>(
    snapshot: &Snapshot,
    id: &PathId,
    embed: GroupEmbed,
    render: &dyn Fn(&App) -> A,
) -> Option<Group<A>> {
    let below = snapshot.apps.iter().filter(|(app, _)| app.is_within(id) && *app != id);
    let below: Vec<_> = below.collect();
    if below.is_empty() && !id.is_root() {
        return None;
    }
    let group = build(id, &below, embed, render);
    let version =
        if id.is_root() { snapshot.root_version.to_rfc3339_millis() } else { group.version };
    Some(Group { version, ..group })
}

/// Builds a group from `apps`, which are all apps below it.
fn build<A>(
    id: &PathId,
    apps: &[(&AppId, &Arc<App>)],
    embed: GroupEmbed,
    render: &dyn Fn(&App) -> A,
) -> Group<A> {
    let depth = id.segments().count();
    let mut own = Vec::new();
    let mut groups: BTreeMap<&str, Vec<(&AppId, &Arc<App>)>> = BTreeMap::new();
    for (app, state) in apps {
        let mut rest = app.segments().skip(depth);
        match (rest.next(), rest.next()) {
            (Some(name), Some(_)) => groups.entry(name).or_default().push((app, state)),
            _ => own.push(state),
        }
    }
    let changed = apps.iter().map(|(_, app)| app.definition.version).max();
    let child = |(name, apps): (&str, Vec<_>)| {
        let id = PathId::resolve(name, id).ok()?;
        Some(build(&id, &apps, embed, render))
    };
    Group {
        id: id.to_string(),
        dependencies: Vec::new(),
        version: changed.map(Timestamp::to_rfc3339_millis).unwrap_or_default(),
        apps: embed.apps.then(|| own.into_iter().map(|app| render(app)).collect()),
        pods: embed.pods.then(Vec::new),
        groups: embed.groups.then(|| groups.into_iter().filter_map(child).collect()),
    }
}
