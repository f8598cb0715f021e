//! Deployments: the plan of a change, and how far it has been carried out.

use std::collections::BTreeSet;
use std::sync::Arc;

use imbl::OrdMap;
use model::{AppId, Timestamp};

use crate::identity::DeploymentId;
use crate::run_spec::VersionedRunSpec;

/// The failure reason for a deployment that was stopped or superseded.
pub const CANCELLED: &str = "The upgrade has been cancelled";

/// The steps of a deployment. Steps run in sequence, the actions of a step in parallel.
#[derive(Debug, Clone, PartialEq)]
pub struct DeploymentPlan {
    /// Its id.
    pub id: DeploymentId,
    /// The version of the root group that the deployment produces.
    pub version: Timestamp,
    /// The steps; none is empty.
    pub steps: Vec<DeploymentStep>,
    /// The old and the new definition of each app that a step names.
    pub intents: Vec<Intent>,
    /// Index from app to its positions in `steps` and `intents`.
    places: OrdMap<AppId, Place>,
}

/// Positions of an app in a plan.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Place {
    /// The 1-based number and the action of the step that brings the app to its target.
    last: Option<(usize, ActionKind)>,
    /// Number of the first step that names the app, counted from 1.
    first: usize,
    intent: Option<usize>,
}

impl DeploymentPlan {
    /// Creates a plan and indexes its steps and intents.
    pub fn new(
        id: DeploymentId,
        version: Timestamp,
        steps: Vec<DeploymentStep>,
        intents: Vec<Intent>,
    ) -> Self {
        let mut places: OrdMap<AppId, Place> = OrdMap::new();
        for (number, step) in (1..).zip(&steps) {
            for action in &step.actions {
                let new = Place { last: None, first: number, intent: None };
                let place = places.entry(action.app.clone()).or_insert(new);
                // A start launches nothing by itself; the later scale action does.
                if action.kind != ActionKind::Start {
                    place.last = Some((number, action.kind));
                }
            }
        }
        for (index, intent) in intents.iter().enumerate() {
            if let Some(place) = places.get_mut(&intent.app) {
                place.intent = Some(index);
            }
        }
        Self { id, version, steps, intents, places }
    }

    /// The 1-based number and the action of the step that brings `app` to its target.
    pub fn action_of(&self, app: &AppId) -> Option<(usize, ActionKind)> {
        self.places.get(app)?.last
    }

    /// The number of the first step that names `app`, counted from 1.
    pub fn first_step_of(&self, app: &AppId) -> Option<usize> {
        self.places.get(app).map(|place| place.first)
    }

    /// The old and the new definition of `app`.
    pub fn intent_of(&self, app: &AppId) -> Option<&Intent> {
        self.intents.get(self.places.get(app)?.intent?)
    }
}

/// Actions that run in parallel.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DeploymentStep {
    /// The actions.
    pub actions: Vec<Action>,
}

/// One action on one app.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Action {
    /// What to do.
    pub kind: ActionKind,
    /// The app.
    pub app: AppId,
}

/// What an action does to its app.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum ActionKind {
    /// Adds a new app, without instances yet.
    Start,
    /// Changes the number of instances.
    Scale,
    /// Replaces the instances.
    Restart,
    /// Removes the instances.
    Stop,
}

impl ActionKind {
    /// The name in plans.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Start => "StartApplication",
            Self::Scale => "ScaleApplication",
            Self::Restart => "RestartApplication",
            Self::Stop => "StopApplication",
        }
    }
}

/// The definitions of one app before and after a deployment.
#[derive(Debug, Clone, PartialEq)]
pub struct Intent {
    /// The app.
    pub app: AppId,
    /// Its definition before; `None` for a new one.
    pub original: Option<Arc<VersionedRunSpec>>,
    /// Its definition afterwards; `None` when it is removed.
    pub target: Option<Arc<VersionedRunSpec>>,
}

/// A running deployment.
#[derive(Debug, Clone, PartialEq)]
pub struct Deployment {
    /// The plan.
    pub plan: Arc<DeploymentPlan>,
    /// The current step, counted from 1; 0 before the first.
    pub current_step: usize,
}

impl Deployment {
    /// The current step.
    pub fn step(&self) -> Option<&DeploymentStep> {
        self.plan.steps.get(self.current_step.checked_sub(1)?)
    }

    /// The apps that it locks.
    pub fn affected(&self) -> BTreeSet<&AppId> {
        self.plan.steps.iter().flat_map(|step| &step.actions).map(|action| &action.app).collect()
    }
}
