//! Groups, nested as clients expect them.

use std::collections::BTreeMap;
use std::sync::Arc;

use model::PathId;
use serde_json::Value;
use wire::marathon::{Group, PodStatus};

use super::pod_status;
use crate::change::Subtree;
use crate::run_spec::VersionedRunSpec;
use crate::run_spec::render::{json, pod_definition};
use crate::snapshot::{App, Snapshot};

/// What a group response includes in addition to the group's own fields.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct GroupEmbed {
    /// Whether to include the apps directly in the group.
    pub apps: bool,
    /// Whether to include the pods directly in the group.
    pub pods: bool,
    /// Whether to include the direct subgroups.
    pub groups: bool,
}

impl GroupEmbed {
    /// The default when the request has no `embed` parameter.
    pub const ALL: Self = Self { apps: true, pods: true, groups: true };
    /// Includes nothing. Used as the initial value when parsing `embed` parameters.
    pub const NONE: Self = Self { apps: false, pods: false, groups: false };

    /// Enables the group fields that one value of the `embed` parameter asks for. An `embed` value that asks for fields
    /// of apps is ignored.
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

/// Renders the group `id`, using `render` to convert its apps. The root group always exists.
pub fn group<A>(
    snapshot: &Snapshot,
    id: &PathId,
    embed: GroupEmbed,
    render: &dyn Fn(&App) -> A,
) -> Option<Group<A>> {
    let app = |it: &Arc<VersionedRunSpec>| &*snapshot.apps[it.spec.id()];
    nest(&snapshot.subtree(id), id, embed, &|it| render(app(it)), &|it| {
        pod_status(snapshot, app(it))
    })
}

/// Renders the group `id`, which is the root of `tree`. The tree may be a historical version, so its pods have only
/// their definitions.
pub fn subtree<A>(
    tree: &Subtree,
    id: &PathId,
    embed: GroupEmbed,
    render: &dyn Fn(&Arc<VersionedRunSpec>) -> A,
) -> Option<Group<A>> {
    let defined = |it: &Arc<VersionedRunSpec>| {
        Some(PodStatus {
            id: it.spec.id().to_string(),
            spec: super::pod(it)?,
            ..PodStatus::default()
        })
    };
    nest(tree, id, embed, render, &defined)
}

/// The group `id` with the whole definitions of all that is in it, as it could be posted.
pub fn whole_group(snapshot: &Snapshot, id: &PathId) -> Option<Group<Value>> {
    let pod = |it: &Arc<VersionedRunSpec>| {
        Some(PodStatus {
            id: it.spec.id().to_string(),
            spec: pod_definition(&it.spec)?,
            ..PodStatus::default()
        })
    };
    nest(&snapshot.subtree(id), id, GroupEmbed::ALL, &|it| json(&it.spec), &pod)
}

fn nest<A>(
    tree: &Subtree,
    id: &PathId,
    embed: GroupEmbed,
    render: &dyn Fn(&Arc<VersionedRunSpec>) -> A,
    render_pod: &dyn Fn(&Arc<VersionedRunSpec>) -> Option<PodStatus>,
) -> Option<Group<A>> {
    let shown = tree.groups.iter().filter(|(group, _)| embed.groups || *group == id);
    let mut groups: BTreeMap<&PathId, Group<A>> = shown
        .map(|(id, group)| {
            let group = Group {
                id: id.to_string(),
                dependencies: group.dependencies.iter().map(ToString::to_string).collect(),
                version: group.version.to_rfc3339_millis(),
                enforce_role: group.enforces_role,
                apps: embed.apps.then(Vec::new),
                pods: embed.pods.then(Vec::new),
                groups: embed.groups.then(Vec::new),
            };
            (id, group)
        })
        .collect();
    for (app, definition) in &tree.apps {
        let Some(group) = groups.get_mut(&app.parent()?) else { continue };
        if definition.spec.is_pod() {
            group.pods.iter_mut().for_each(|pods| pods.extend(render_pod(definition)));
        } else {
            group.apps.iter_mut().for_each(|apps| apps.push(render(definition)));
        }
    }
    // Children sort after their parents, and groups are popped from the end. So by the time a group is popped, all its
    // children have been added to it.
    loop {
        let (last, mut group) = groups.pop_last()?;
        group.groups.iter_mut().for_each(|children| children.reverse());
        if last == id {
            return Some(group);
        }
        groups.get_mut(&last.parent()?)?.groups.as_mut()?.push(group);
    }
}
