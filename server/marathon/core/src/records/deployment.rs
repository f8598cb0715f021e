//! A deployment is stored as one head record plus part records. The parts list the apps that the deployment changes.
//!
//! Each part holds a limited number of apps, so record sizes are bounded. The parts are written once, before the head.
//! The head holds the part count and the current step; a part without a head has no effect. The old format had
//! everything in one record.

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use model::stored;
use model::{AppId, RecordWrite, Timestamp};
use serde::{Deserialize, Serialize};

use super::{DamagedRecord, Path, Stored, put, read};
use crate::deployment::{ActionKind, Deployment, DeploymentPlan};
use crate::identity::DeploymentId;
use crate::run_spec::VersionedRunSpec;

/// A running deployment. The record refers to app definitions by version; the definitions themselves are stored with
/// each app's versions.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct StoredDeployment {
    pub(crate) version: Timestamp,
    /// For each step, the name and the app of each action.
    pub(crate) steps: Vec<Vec<(String, AppId)>>,
    /// Each app with its versions before and after the deployment.
    pub(crate) intents: Vec<(AppId, Option<Timestamp>, Option<Timestamp>)>,
    pub(crate) current_step: usize,
}

/// A deployment's main record, as opposed to the part records that list its apps.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum Head {
    /// The old format, with everything in one record.
    V1(StoredDeployment),
    /// The current format, with the apps in separate parts.
    V2(MultiPartHead),
}

/// The head record of a deployment that is stored as several records. The deployment's apps are in the other records,
/// which are called parts.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct MultiPartHead {
    version: Timestamp,
    current_step: usize,
    /// How many parts there are.
    pub(crate) parts: u32,
}

/// One part record, holding a subset of a deployment's apps.
pub(crate) type Part = Vec<PartOfApp>;

/// What a deployment does to one app.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct PartOfApp {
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
        let part: Part = part.collect();
        put(&Path::DeploymentPart(plan.id.clone(), number), &Stored::V1(part))
    };
    (0..).zip(parts).map(put_part).collect()
}

/// Returns the write that stores a deployment's head record.
pub(crate) fn put_head(deployment: &Deployment, parts: u32) -> RecordWrite {
    let (version, current_step) = (deployment.plan.version, deployment.current_step);
    let head = Head::V2(MultiPartHead { version, current_step, parts });
    put(&Path::Deployment(deployment.plan.id.clone()), &head)
}

pub(crate) fn read_head(path: &str, value: &Bytes) -> Result<Head, DamagedRecord> {
    stored::decode(value).map_err(|error| DamagedRecord::new(path, error))
}

pub(crate) fn read_part(path: &str, value: &Bytes) -> Result<Part, DamagedRecord> {
    read(path, value)
}

impl MultiPartHead {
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
            for PartOfApp { app, original, target, actions } in part {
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
