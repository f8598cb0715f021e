//! A deployment is stored as one head record plus part records. The parts list the apps that the deployment changes.
//!
//! Each part holds a limited number of apps, so record sizes are bounded. The parts are written once, before the head.
//! The head holds the part count and the current step; a part without a head has no effect.

use std::collections::BTreeMap;
use std::sync::Arc;

use model::{AppId, RecordWrite, Timestamp};
use serde::{Deserialize, Serialize};

use super::{DamagedRecord, Path};
use crate::deployment::{ActionKind, Deployment, DeploymentPlan};
use crate::identity::DeploymentId;
use crate::run_spec::VersionedRunSpec;

/// A running deployment. The record refers to app definitions by version; the definitions themselves are stored with
/// each app's versions.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct StoredDeployment {
    pub(crate) version: Timestamp,
    /// For each step, the name and the app of each action.
    pub(crate) steps: Vec<Vec<(String, AppId)>>,
    /// Each app with its versions before and after the deployment.
    pub(crate) intents: Vec<(AppId, Option<Timestamp>, Option<Timestamp>)>,
    pub(crate) current_step: usize,
}

/// A deployment's main record. Its apps are in the other records, which are called parts.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Head {
    version: Timestamp,
    current_step: usize,
    /// How many parts there are.
    pub(crate) parts: u32,
}

/// One part record, holding a subset of a deployment's apps.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Part {
    apps: Vec<PartOfApp>,
}

/// What a deployment does to one app.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
struct PartOfApp {
    app: AppId,
    /// The app's version before the deployment.
    original: Option<Timestamp>,
    target: Option<Timestamp>,
    /// For each step that involves the app: the step's 1-based number and the action's name.
    actions: Vec<(usize, String)>,
}

/// Splits a plan into part records of at most `apps` apps each.
pub(crate) fn put_parts(plan: &DeploymentPlan, apps: usize) -> Vec<RecordWrite> {
    let mut actions: BTreeMap<&AppId, Vec<(usize, String)>> = BTreeMap::new();
    for (number, step) in (1..).zip(&plan.steps) {
        for action in &step.actions {
            actions.entry(&action.app).or_default().push((number, action.kind.name().to_owned()));
        }
    }
    let version = |definition: &Option<Arc<VersionedRunSpec>>| {
        definition.as_ref().map(|definition| definition.version)
    };
    let parts = plan.intents.chunks(apps.max(1));
    let put_part = |(number, intents): (u32, &[crate::deployment::Intent])| {
        let part = intents.iter().map(|intent| PartOfApp {
            app: intent.app.clone(),
            original: version(&intent.original),
            target: version(&intent.target),
            actions: actions.remove(&intent.app).unwrap_or_default(),
        });
        Path::DeploymentPart(plan.id.clone(), number).put(&Part { apps: part.collect() })
    };
    (0..).zip(parts).map(put_part).collect()
}

/// Returns the write that stores a deployment's head record.
pub(crate) fn put_head(deployment: &Deployment, parts: u32) -> RecordWrite {
    let (version, current_step) = (deployment.plan.version, deployment.current_step);
    Path::Deployment(deployment.plan.id.clone()).put(&Head { version, current_step, parts })
}

impl Head {
    /// Assembles the deployment from its parts, which are taken out of `parts`.
    pub(crate) fn assemble(
        self,
        id: &DeploymentId,
        parts: &mut BTreeMap<(DeploymentId, u32), Part>,
    ) -> Result<StoredDeployment, DamagedRecord> {
        let Self { version, current_step, .. } = self;
        let mut stored =
            StoredDeployment { version, steps: Vec::new(), intents: Vec::new(), current_step };
        for number in 0..self.parts {
            let part = parts.remove(&(id.clone(), number)).ok_or_else(|| {
                let path = Path::DeploymentPart(id.clone(), number).to_string();
                DamagedRecord::new(&path, "it is missing, although its deployment refers to it")
            })?;
            for PartOfApp { app, original, target, actions } in part.apps {
                for (step, name) in actions {
                    let step = step.saturating_sub(1);
                    if stored.steps.len() <= step {
                        stored.steps.resize(step + 1, Vec::new());
                    }
                    stored.steps[step].push((name, app.clone()));
                }
                stored.intents.push((app, original, target));
            }
        }
        Ok(stored)
    }
}

impl ActionKind {
    pub(crate) fn from_name(name: &str) -> Option<Self> {
        [Self::Start, Self::Scale, Self::Restart, Self::Stop]
            .into_iter()
            .find(|kind| kind.name() == name)
    }
}
