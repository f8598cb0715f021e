//! The large fields of a deployment plan, which all of its events share: `steps`, and in `original` and `target` the
//! tree of groups before and after the change.
//!
//! Compat: Marathon up to 1.7 includes all apps in these trees, and later versions include none. Our trees contain only
//! the affected apps and their parent groups, so the size of a tree does not depend on the rest of the cluster.

use std::sync::{Arc, OnceLock};

use bytes::Bytes;
use marathon_core::change::Subtree;
use marathon_core::render::{self, GroupEmbed};
use marathon_core::run_spec::VersionedRunSpec;
use marathon_core::tree::{Group, ancestors};
use marathon_core::{DeploymentId, Snapshot};
use model::{PathId, Timestamp};
use serde_json::value::to_raw_value;
use web::streams::{Budget, Cost};
use wire::marathon::{DeploymentPlan, DeploymentStep};

/// Roughly what one action takes, with its app's entries in the trees, before anything is rendered.
const ACTION_BYTES: usize = 256;

/// The steps and the group trees of a deployment plan, rendered on first use.
#[derive(Debug)]
pub(super) struct Trees {
    original: Subtree,
    target: Subtree,
    members: OnceLock<Bytes>,
    steps: Arc<[DeploymentStep]>,
    rendered_steps: OnceLock<Bytes>,
    /// Grows with what is rendered.
    pub(super) cost: Cost,
    budget: Budget,
}

impl Trees {
    /// Collects the definitions of the apps and groups that `plan` changes. A rejected plan has no definitions.
    pub(super) fn of(plan: &DeploymentPlan, snapshot: &Snapshot, budget: Budget) -> Self {
        let id = DeploymentId::new(plan.id.as_str());
        let version = Timestamp::parse(&plan.version).unwrap_or_default();
        let mut original = Subtree::default();
        original.groups.insert(PathId::root(), Group { version, ..Group::default() });
        let mut target = original.clone();
        if let Some(change) = snapshot.changes.get(&version).filter(|it| it.deployment == id) {
            for (id, group) in &change.groups {
                original.groups.extend(group.before.clone().map(|group| (id.clone(), group)));
                target.groups.extend(group.after.clone().map(|group| (id.clone(), group)));
            }
            for (id, app) in &change.apps {
                add(&mut original, app.before.and_then(|at| snapshot.version_of(id, at)));
                add(&mut target, app.after.and_then(|at| snapshot.version_of(id, at)));
            }
        } else if let Some(running) = snapshot.deployments.get(&id) {
            // A deployment's change record may be deleted while the deployment is still running. In that case, use the
            // deployment's plan instead.
            for intent in &running.plan.intents {
                add(&mut original, intent.original.as_ref());
                add(&mut target, intent.target.as_ref());
            }
        }
        let actions: usize = plan.steps.iter().map(|step| step.actions.len()).sum();
        let (steps, cost) = (Arc::clone(&plan.steps), Cost::new(actions * ACTION_BYTES));
        let (members, rendered_steps) = (OnceLock::new(), OnceLock::new());
        Self { original, target, members, steps, rendered_steps, cost, budget }
    }

    /// Renders the JSON fragment `"steps":[…]`.
    pub(super) fn steps(&self) -> Bytes {
        let render = || {
            let steps = serde_json::to_string(&self.steps).unwrap_or_default();
            self.charged(format!(r#""steps":{steps}"#))
        };
        self.rendered_steps.get_or_init(render).clone()
    }

    /// Renders both trees as the JSON fragment `"original":{…},"target":{…},`.
    pub(super) async fn members(self: &Arc<Self>, has_old_apps: bool) -> Bytes {
        if self.members.get().is_none() {
            // Render on a blocking thread: thousands of apps would stall a runtime thread that serves other clients.
            let trees = Arc::clone(self);
            let _ = tokio::task::spawn_blocking(move || {
                trees.render(has_old_apps);
            })
            .await;
        }
        self.render(has_old_apps).clone()
    }

    fn charged(&self, mut text: String) -> Bytes {
        text.shrink_to_fit();
        self.budget.grow(&self.cost, text.len());
        text.into()
    }

    fn render(&self, has_old_apps: bool) -> &Bytes {
        self.members.get_or_init(|| {
            let show = |app: &Arc<VersionedRunSpec>| {
                let app = render::app(app);
                if has_old_apps {
                    to_raw_value(&render::with_old_form(&app)).ok()
                } else {
                    to_raw_value(&app).ok()
                }
            };
            let [original, target] = [&self.original, &self.target].map(|tree| {
                let root = render::subtree(tree, &PathId::root(), GroupEmbed::ALL, &show);
                serde_json::to_string(&root).unwrap_or_default()
            });
            self.charged(format!(r#""original":{original},"target":{target},"#))
        })
    }
}

/// Adds an app, and the groups above it if they are missing.
fn add(tree: &mut Subtree, app: Option<&Arc<VersionedRunSpec>>) {
    let Some(app) = app else { return };
    for id in ancestors(app.spec.id()) {
        tree.groups.entry(id).or_insert_with(|| Group { version: app.version, ..Group::default() });
    }
    tree.apps.insert(app.spec.id().clone(), Arc::clone(app));
}

#[cfg(test)]
mod tests {
    use wire::marathon::{DeploymentInfo, DeploymentSuccess, Event};

    use super::*;
    use crate::event_stream::{Events, Form};

    #[tokio::test]
    async fn the_events_of_a_deployment_share_trees_that_are_rendered_on_demand() {
        let (events, snapshot) = (Events::new(4), Snapshot::default());
        let mut tap = events.tap();
        events.publish_from(Event::DeploymentInfo(DeploymentInfo::default()), &snapshot);
        let trees = Arc::clone(&events.term().trees[""]);
        events.publish_from(Event::DeploymentSuccess(DeploymentSuccess::default()), &snapshot);
        assert!(events.term().trees.is_empty());
        tap.try_recv().unwrap().json(Form { is_light: true, has_old_apps: false }).await;
        assert_eq!(trees.members.get(), None);
        let full = tap.try_recv().unwrap().json(Form::default()).await;
        assert!(full.contains(str::from_utf8(trees.members.get().unwrap()).unwrap()), "{full}");
    }
}
