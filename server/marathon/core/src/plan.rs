//! Plans the steps that lead from the old group tree to the new one.

use std::collections::BTreeMap;

use model::{AppId, PathId, Timestamp};

use crate::deployment::{Action, ActionKind, DeploymentPlan, DeploymentStep, Intent};
use crate::identity::DeploymentId;
use crate::tree::{Tree, ancestors};

/// The error returned when app dependencies form a cycle. Each of these apps depends on the next, and the last on the
/// first.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct CyclicDependencies(pub(crate) Vec<AppId>);

/// Builds the plan for `intents`, which contain only the changed apps. `tree` is the new tree and contains all apps.
///
/// The plan first stops the removed apps, then adds the new ones, and then has one step per dependency level, lowest
/// level first.
pub(crate) fn build(
    id: DeploymentId,
    version: Timestamp,
    intents: Vec<Intent>,
    tree: &Tree,
) -> Result<DeploymentPlan, CyclicDependencies> {
    let mut levels = Levels::new(tree);
    let mut stops = Vec::new();
    let mut starts = Vec::new();
    let mut by_level: BTreeMap<usize, Vec<Action>> = BTreeMap::new();
    for intent in &intents {
        let action = |kind| Action { kind, app: intent.app.clone() };
        let Some(target) = &intent.target else {
            stops.push(action(ActionKind::Stop));
            continue;
        };
        let kind = match &intent.original {
            None => {
                starts.push(action(ActionKind::Start));
                ActionKind::Scale
            }
            Some(_) if target.spec.instances() == 0 => ActionKind::Scale,
            Some(old) if old.info.last_config_change_at == target.info.last_config_change_at => {
                ActionKind::Scale
            }
            Some(_) => ActionKind::Restart,
        };
        by_level.entry(levels.of(&intent.app)?).or_default().push(action(kind));
    }
    let steps = [stops, starts].into_iter().chain(by_level.into_values());
    let steps =
        steps.filter(|actions| !actions.is_empty()).map(|actions| DeploymentStep { actions });
    Ok(DeploymentPlan::new(id, version, steps.collect(), intents))
}

/// The same plan, but each app is stopped only after those that depended on it in the tree `old`. If the plan `suspends`
/// apps, all its steps stop some.
pub(crate) fn with_ordered_stops(
    plan: DeploymentPlan,
    old: &Tree,
    suspends: bool,
) -> DeploymentPlan {
    let DeploymentPlan { id, version, mut steps, intents, .. } = plan;
    let is_stop = |it: &DeploymentStep| it.actions.iter().all(|it| it.kind == ActionKind::Stop);
    let count =
        if suspends { steps.len() } else { usize::from(steps.first().is_some_and(is_stop)) };
    let stops = steps.drain(..count);
    let mut levels = Levels { counts_services: true, ..Levels::new(old) };
    let mut by_level: BTreeMap<usize, Vec<Action>> = BTreeMap::new();
    for action in stops.flat_map(|it| it.actions) {
        by_level.entry(levels.of(&action.app).unwrap_or(0)).or_default().push(action);
    }
    let stops = by_level.into_values().rev().map(|actions| DeploymentStep { actions });
    DeploymentPlan::new(id, version, stops.chain(steps).collect(), intents)
}

/// Checks that no app in these groups depends on itself, directly or indirectly.
pub(crate) fn check_groups<'a>(
    mut groups: impl Iterator<Item = &'a AppId>,
    tree: &Tree,
) -> Result<(), CyclicDependencies> {
    let mut levels = Levels::new(tree);
    groups.try_for_each(|group| levels.of(group).map(drop))
}

/// Dependency levels. An app is one level above its own dependencies and those of its groups. A group's level is the
/// highest level among its apps. A job counts as an app without groups.
struct Levels<'a> {
    tree: &'a Tree,
    /// The level of each node visited so far. A value of `None` means that the level is still being computed.
    known: BTreeMap<Node, Option<usize>>,
    /// Whether a service has a level of its own, although it could wait for its turn within a step.
    counts_services: bool,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Node {
    /// An app, a job, or all apps in a group.
    Member(PathId),
    /// The dependencies of a group and of the groups above it. All apps of the group share this node, so that a long
    /// list is not followed once for each of them.
    Inherited(PathId),
}

/// A node whose level is being computed.
struct Frame {
    node: Node,
    dependencies: Vec<Node>,
    level: usize,
}

impl<'a> Levels<'a> {
    fn new(tree: &'a Tree) -> Self {
        Self { tree, known: BTreeMap::new(), counts_services: false }
    }

    /// Computes the dependency level of `app`. Does not use recursion, because a dependency chain may include every app
    /// and could overflow the stack.
    fn of(&mut self, app: &AppId) -> Result<usize, CyclicDependencies> {
        let mut path = Vec::new();
        let mut last_level = self.look_up(Node::Member(app.clone()), &mut path)?;
        while let Some(frame) = path.last_mut() {
            if let Some(level) = last_level.take() {
                frame.level = frame.level.max(level);
            }
            if let Some(next) = frame.dependencies.pop() {
                last_level = self.look_up(next, &mut path)?;
            } else if let Some(Frame { node, level, .. }) = path.pop() {
                let takes_step = self
                    .app(&node)
                    .is_some_and(|it| self.counts_services || !self.finds_its_turn(&it));
                let level = level + usize::from(takes_step);
                self.known.insert(node, Some(level));
                last_level = Some(level);
            }
        }
        Ok(last_level.unwrap_or(0))
    }

    /// Returns the dependency level of `node` if it is already known. Otherwise pushes `node` onto `path`, so that its
    /// level will be computed, and returns `None`.
    fn look_up(
        &mut self,
        node: Node,
        path: &mut Vec<Frame>,
    ) -> Result<Option<usize>, CyclicDependencies> {
        match self.known.get(&node) {
            Some(Some(level)) => return Ok(Some(*level)),
            Some(None) => {
                let cycle = path.iter().map(|frame| &frame.node).skip_while(|it| **it != node);
                return Err(CyclicDependencies(cycle.filter_map(|it| self.app(it)).collect()));
            }
            None => {}
        }
        self.known.insert(node.clone(), None);
        path.push(Frame { dependencies: self.dependencies(&node), node, level: 0 });
        Ok(None)
    }

    fn dependencies(&self, node: &Node) -> Vec<Node> {
        let (id, listed) = match node {
            Node::Inherited(id) => (id, self.tree.group(id).map(|group| &group.dependencies)),
            Node::Member(id) => match self.tree.get(id) {
                Some(app) => (id, Some(app.spec.dependencies())),
                None => {
                    let apps = self.tree.apps_within(id).map(|(app, _)| app);
                    let of_job = self.tree.jobs.get(id).into_iter().flatten();
                    return apps.chain(of_job).cloned().map(Node::Member).collect();
                }
            },
        };
        let listed = listed.into_iter().flatten().cloned().map(Node::Member);
        listed.chain(id.parent().map(Node::Inherited)).collect()
    }

    /// Whether `id` is a service that waits within a step for each app that it depends on. Jobs run before a step.
    fn finds_its_turn(&self, id: &AppId) -> bool {
        let Some(spec) = self.tree.get(id).map(|it| &it.spec) else { return false };
        let Some(lifetime) = spec.lifetime() else { return false };
        let needs = BTreeMap::from_iter(lifetime.needs(id));
        let is_awaited = |other: &PathId| {
            self.tree.jobs.contains_key(other)
                || (needs.contains_key(other) && self.tree.get(other).is_some())
        };
        let mut groups = ancestors(id).filter_map(|it| self.tree.group(&it));
        spec.dependencies().iter().all(is_awaited) && groups.all(|it| it.dependencies.is_empty())
    }

    fn app(&self, node: &Node) -> Option<AppId> {
        match node {
            Node::Member(id) => {
                (self.tree.get(id).is_some() || self.tree.jobs.contains_key(id)).then(|| id.clone())
            }
            Node::Inherited(_) => None,
        }
    }
}

#[cfg(test)]
mod tests;
