//! Deployments: the plan of a change, and how far it has been carried out.

use std::collections::BTreeSet;
use std::sync::Arc;

use imbl::OrdMap;
use jobs_core::JobId;
use model::{AppId, Timestamp};

use crate::change::Transition;
use crate::identity::DeploymentId;
use crate::run_spec::VersionedRunSpec;
use crate::strategy::StagedUpgrade;

/// The failure reason for a deployment that was stopped or superseded.
pub const CANCELLED: &str = "The upgrade has been cancelled";

/// The steps of a deployment. Steps run in sequence, and the actions within a step run in parallel.
#[derive(Debug, Clone, PartialEq)]
pub struct DeploymentPlan {
    /// Its id.
    pub id: DeploymentId,
    /// The version of the root group that the deployment produces.
    pub version: Timestamp,
    /// The steps. Only the last step of a project has no action, and those whose apps are hidden from a deployer.
    pub steps: Vec<DeploymentStep>,
    /// The old and the new definition of each app that appears in a step.
    pub intents: Vec<Intent>,
    /// Maps each app to its positions in `steps` and `intents`.
    positions: OrdMap<AppId, Position>,
}

/// Where an app appears in a plan's `steps` and `intents`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Position {
    /// The step that brings the app to its target: the step's 1-based number, and the app's action in that step.
    last: Option<(usize, ActionKind)>,
    /// The 1-based number of the first step that has an action for the app.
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
        let mut positions: OrdMap<AppId, Position> = OrdMap::new();
        for (number, step) in (1..).zip(&steps) {
            for action in &step.actions {
                let new = Position { last: None, first: number, intent: None };
                let position = positions.entry(action.app.clone()).or_insert(new);
                // Do not count a `Start` action as the app's last action, because `Start` launches no instances. A
                // later `Scale` action brings the app to its target number of instances.
                if action.kind != ActionKind::Start {
                    position.last = Some((number, action.kind));
                }
            }
        }
        for (index, intent) in intents.iter().enumerate() {
            if let Some(position) = positions.get_mut(&intent.app) {
                position.intent = Some(index);
            }
        }
        Self { id, version, steps, intents, positions }
    }

    /// The same with a step at its end that has no app. Jobs run in it, and volumes are deleted after it.
    #[must_use]
    pub(crate) fn with_last_step(&self) -> Self {
        let mut plan = self.clone();
        plan.steps.push(DeploymentStep { actions: Vec::new() });
        plan
    }

    /// Finds the deployment step that brings `app` to its target definition. Returns the step's 1-based number, and the
    /// action that the step performs on the app.
    pub fn action_of(&self, app: &AppId) -> Option<(usize, ActionKind)> {
        self.positions.get(app)?.last
    }

    /// The 1-based number of the first step that has an action for `app`.
    pub fn first_step_of(&self, app: &AppId) -> Option<usize> {
        self.positions.get(app).map(|position| position.first)
    }

    /// Whether `id` is one of its pods.
    pub fn has_pod(&self, id: &AppId) -> bool {
        self.intent_of(id).is_some_and(Intent::is_pod)
    }

    /// The old and the new definition of `app`.
    pub fn intent_of(&self, app: &AppId) -> Option<&Intent> {
        self.intents.get(self.positions.get(app)?.intent?)
    }

    pub(crate) fn intent_mut(&mut self, app: &AppId) -> Option<&mut Intent> {
        self.intents.get_mut(self.positions.get(app)?.intent?)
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
    /// The action's name, as shown in deployment plans.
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
    /// The app's definition before the deployment; `None` for a new app.
    pub original: Option<Arc<VersionedRunSpec>>,
    /// The app's definition after the deployment; `None` if the app is removed.
    pub target: Option<Arc<VersionedRunSpec>>,
}

impl Intent {
    /// Whether it removes an app whose instances have volumes of their own.
    pub fn removes_resident(&self) -> bool {
        self.target.is_none() && self.original.as_ref().is_some_and(|old| old.spec.is_resident())
    }

    /// Whether it concerns a pod.
    pub fn is_pod(&self) -> bool {
        self.target.as_ref().or(self.original.as_ref()).is_some_and(|it| it.spec.is_pod())
    }

    pub(crate) fn versions(&self) -> Transition<Timestamp> {
        Transition {
            before: self.original.as_ref().map(|old| old.version),
            after: self.target.as_ref().map(|new| new.version),
        }
    }
}

/// A running deployment.
#[derive(Debug, Clone, PartialEq)]
pub struct Deployment {
    /// The plan.
    pub plan: Arc<DeploymentPlan>,
    /// The current step, counted from 1; 0 before the first.
    pub current_step: usize,
    /// A paused deployment keeps its apps running, but makes no progress.
    pub is_paused: bool,
    /// The canary and blue/green upgrades that have not passed their last stage.
    pub staged: OrdMap<AppId, StagedUpgrade>,
    /// For services of the current step, the app that each waits for before it starts, or else itself if it has to become
    /// healthy. Not stored.
    pub waits_for: OrdMap<AppId, AppId>,
    /// The jobs that must succeed before the current step begins. They follow from the plan, and are not stored.
    pub awaited_jobs: BTreeSet<JobId>,
}

impl Deployment {
    /// Creates a deployment that is at `current_step`. It is not paused and has no staged upgrades.
    pub fn new(plan: DeploymentPlan, current_step: usize) -> Self {
        Self {
            plan: Arc::new(plan),
            current_step,
            is_paused: false,
            staged: OrdMap::new(),
            waits_for: OrdMap::new(),
            awaited_jobs: BTreeSet::new(),
        }
    }

    /// Whether the action for `app` has to wait, either because an earlier step is still running or because the
    /// deployment is paused or waits for a job, or because the app waits for another.
    pub fn holds(&self, app: &AppId) -> bool {
        self.plan.action_of(app).is_none_or(|(step, _)| {
            step > self.current_step
                || self.waits_for.get(app).is_some_and(|other| other != app)
                || (step == self.current_step && (self.is_paused || !self.awaited_jobs.is_empty()))
        })
    }

    /// Whether it is at the step that follows those of its apps.
    pub(crate) fn is_after_apps(&self) -> bool {
        self.step().is_some_and(|it| it.actions.is_empty())
    }

    /// The current step.
    pub fn step(&self) -> Option<&DeploymentStep> {
        self.plan.steps.get(self.current_step.checked_sub(1)?)
    }

    /// The apps that this deployment locks.
    pub fn affected(&self) -> BTreeSet<&AppId> {
        self.plan.steps.iter().flat_map(|step| &step.actions).map(|action| &action.app).collect()
    }
}
