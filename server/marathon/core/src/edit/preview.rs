//! Dry runs: what a change would start, replace and stop.

use model::{PathId, Timestamp};

use super::{Edit, Planned};
use crate::change::{Outcome, Transition};
use crate::command::{AppChange, GroupChange};
use crate::deployment::{ActionKind, DeploymentPlan, Intent};
use crate::effect::Refusal;
use crate::identity::DeploymentId;
use crate::left_behind::{LeftBehind, pairs};
use crate::project::ProjectChange;
use crate::rollout::Mix;
use crate::snapshot::Snapshot;
use crate::tree::Group;

/// The predicted effect of applying a change to the current state.
#[derive(Debug, Clone, PartialEq)]
pub struct Preview {
    /// The deployment plan, with placeholders for its id and version.
    pub plan: DeploymentPlan,
    /// The apps that would change. All others are left alone.
    pub apps: Vec<AppPreview>,
    /// The groups that would be created or removed, or whose dependencies would change.
    pub groups: Vec<(PathId, Transition<Group>)>,
    /// Running deployments that block the change unless it uses `force`.
    pub locked_by: Vec<DeploymentId>,
    /// What would happen to jobs, secrets and volumes.
    pub project: ProjectChange,
    /// Whether nothing would happen at all.
    pub is_empty: bool,
}

/// What would happen to the instances of one app.
#[derive(Debug, Clone, PartialEq)]
pub struct AppPreview {
    /// The app, with its definitions before and after.
    pub intent: Intent,
    /// Instances that keep running.
    pub kept: usize,
    /// Instances that are replaced.
    pub restarted: usize,
    /// Additional instances.
    pub started: usize,
    /// Instances that end without a replacement.
    pub stopped: usize,
}

impl Edit {
    /// Plans the edit with placeholders for the deployment's id and version.
    pub(crate) fn dry_run(&self, state: &Snapshot) -> Result<Planned, Refusal> {
        let version = Timestamp::from_millis(state.root_version.as_millis() + 1);
        self.plan(state, DeploymentId::new("preview"), version)
    }
}

impl Snapshot {
    /// What `change` would do to the app or group `id`.
    ///
    /// # Errors
    /// If the change itself would be refused. Lock conflicts are reported in the preview instead.
    pub fn preview(&self, id: &PathId, change: GroupChange) -> Result<Preview, Refusal> {
        self.preview_edit(&Edit::of_group(self, id, change)?)
    }

    /// The same for changes of single apps and pods.
    ///
    /// # Errors
    /// As for [`Self::preview`].
    pub fn preview_apps(&self, changes: Vec<AppChange>) -> Result<Preview, Refusal> {
        self.preview_edit(&Edit::of_apps(changes))
    }

    /// The data that a previewed change would leave behind.
    pub fn left_behind_by(&self, preview: &Preview) -> Vec<LeftBehind> {
        self.data_finder().left_behind(&pairs(&preview.plan.intents, &preview.project))
    }

    /// The same for a rollback, which takes renamed data back by itself.
    pub fn left_behind_by_rollback(&self, preview: &Preview) -> Vec<LeftBehind> {
        let mut all = self.left_behind_by(preview);
        all.retain(|data| !preview.project.renames.contains(&data.rename));
        all
    }

    /// What rolling back a running deployment would do.
    ///
    /// # Errors
    /// If the deployment is not running, or the rollback would be refused.
    pub fn preview_cancel(&self, id: &DeploymentId) -> Result<Preview, Refusal> {
        let edit = Edit::reverting(self, self.running(id)?, Outcome::RolledBack);
        Ok(Preview { locked_by: Vec::new(), ..self.preview_edit(&edit)? })
    }

    fn preview_edit(&self, edit: &Edit) -> Result<Preview, Refusal> {
        let planned = edit.dry_run(self)?;
        let apps = planned.plan.intents.iter().map(|it| self.preview_app(&planned, it)).collect();
        let plan = planned.plan;
        self.check_secrets_exist(edit, &plan)?;
        Ok(Preview {
            apps,
            is_empty: planned.groups.is_empty(),
            groups: planned.groups.into_iter().filter(|(_, group)| group.is_structural()).collect(),
            locked_by: planned.locked_by,
            project: planned.project,
            plan,
        })
    }

    fn preview_app(&self, planned: &Planned, intent: &Intent) -> AppPreview {
        let running = self.live_instances(&intent.app).count();
        let wanted =
            intent.target.as_ref().map_or(0, |target| self.instances_for(&target.spec) as usize);
        let is_restart =
            matches!(planned.plan.action_of(&intent.app), Some((_, ActionKind::Restart)));
        let replaces = is_restart || intent.original.is_none();
        let usable = if replaces { self.upgraded_count(planned, intent) } else { running };
        let kept = usable.min(wanted);
        AppPreview {
            intent: intent.clone(),
            kept,
            restarted: running.min(wanted) - kept,
            started: wanted.saturating_sub(running),
            stopped: running.saturating_sub(wanted),
        }
    }

    /// How many of an app's instances already match the target definition and can be kept by the upgrade.
    fn upgraded_count(&self, planned: &Planned, intent: &Intent) -> usize {
        let Intent { app, original: Some(original), target: Some(target) } = intent else {
            return 0;
        };
        let configured_at = target.info.last_config_change_at;
        let new = self.live_instances(app).filter(|it| it.version >= configured_at).count();
        let count = new.max(self.matching_instances(intent).len());
        let staged = planned.inherited.get(app).and_then(|upgrade| upgrade.staged.as_ref());
        staged.map_or(count, |it| count.min(Mix::of(it.stage.split, original, target).new))
    }
}
