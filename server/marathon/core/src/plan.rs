//! Plans the steps that lead from the old group tree to the new one.

use std::collections::BTreeMap;

use model::{AppId, Timestamp};

use crate::deployment::{Action, ActionKind, DeploymentPlan, DeploymentStep, Intent};
use crate::identity::DeploymentId;
use crate::tree::{Tree, ancestors};

/// The error returned when app dependencies form a cycle.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct CyclicDependencies;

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
    let mut levels = Levels { tree, known: BTreeMap::new() };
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

/// Checks that no app in these groups depends on itself, directly or indirectly.
pub(crate) fn check_groups<'a>(
    mut groups: impl Iterator<Item = &'a AppId>,
    tree: &Tree,
) -> Result<(), CyclicDependencies> {
    let mut levels = Levels { tree, known: BTreeMap::new() };
    groups.try_for_each(|group| levels.of(group).map(drop))
}

/// Dependency levels. An app is one level above its own dependencies and those of its groups. A group's level is the
/// highest level among its apps.
struct Levels<'a> {
    tree: &'a Tree,
    /// The level of each app or group visited so far. A value of `None` means that the level is still being computed.
    known: BTreeMap<AppId, Option<usize>>,
}

/// An app or group whose level is being computed.
struct Frame<'a> {
    app: AppId,
    dependencies: Vec<&'a AppId>,
    level: usize,
}

impl<'a> Levels<'a> {
    /// Computes the dependency level of `app`. Does not use recursion, because a dependency chain may include every app
    /// and could overflow the stack.
    fn of(&mut self, app: &AppId) -> Result<usize, CyclicDependencies> {
        let mut path = Vec::new();
        let mut last_level = self.look_up(app, &mut path)?;
        while let Some(frame) = path.last_mut() {
            if let Some(level) = last_level.take() {
                frame.level = frame.level.max(level);
            }
            if let Some(next) = frame.dependencies.pop() {
                last_level = self.look_up(next, &mut path)?;
            } else if let Some(Frame { app, level, .. }) = path.pop() {
                let level = level + usize::from(self.tree.get(&app).is_some());
                self.known.insert(app, Some(level));
                last_level = Some(level);
            }
        }
        Ok(last_level.unwrap_or(0))
    }

    /// Returns the dependency level of `app` if it is already known. Otherwise pushes `app` onto `path`, so that its
    /// level will be computed, and returns `None`.
    fn look_up(
        &mut self,
        app: &AppId,
        path: &mut Vec<Frame<'a>>,
    ) -> Result<Option<usize>, CyclicDependencies> {
        match self.known.get(app) {
            Some(Some(level)) => return Ok(Some(*level)),
            Some(None) => return Err(CyclicDependencies),
            None => {}
        }
        let tree = self.tree;
        self.known.insert(app.clone(), None);
        let dependencies = match tree.get(app) {
            Some(definition) => {
                let groups = ancestors(app).filter_map(|group| tree.group(&group));
                let inherited = groups.flat_map(|group| &group.dependencies);
                definition.spec.dependencies().iter().chain(inherited).collect()
            }
            None => tree.apps_within(app).map(|(id, _)| id).collect(),
        };
        path.push(Frame { app: app.clone(), dependencies, level: 0 });
        Ok(None)
    }
}

#[cfg(test)]
mod tests;
