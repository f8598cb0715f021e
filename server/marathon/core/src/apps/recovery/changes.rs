//! Restores change records, groups, strategies and documents. This runs after the apps and deployments have been
//! restored.
//!
//! These records may be newer than the app records (after a crash), or stale (if they are from a cluster that the
//! first release has led). In a conflict, the app and deployment records take precedence.

use std::collections::BTreeMap;
use std::mem::take;
use std::sync::Arc;

use model::{PathId, Timestamp};

use crate::apps::handlers::AppsHandler;
use crate::apps::recovery::Records;
use crate::change::{Change, Outcome};
use crate::document::Collection;
use crate::records::{self, ChangePart, DamagedRecord, Path, project};
use crate::tree::{Group, ancestors};

impl AppsHandler<'_> {
    pub(crate) fn restore_changes_and_controls(
        &mut self,
        stored: &mut Records,
    ) -> Result<(), DamagedRecord> {
        for (version, number, ChangePart { apps, groups }) in take(&mut stored.change_parts) {
            match stored.changes.get_mut(&version) {
                Some(change) => {
                    change.apps.extend(apps);
                    change.groups.extend(groups);
                }
                None => self.cx.persist(Path::ChangePart(version, number).delete()),
            }
        }
        for (version, parts) in take(&mut stored.project_parts) {
            match stored.changes.get_mut(&version) {
                Some(change) => change.project = project::assemble(version, &parts)?,
                // A later change could get the same version.
                None => parts
                    .into_keys()
                    .for_each(|at| self.cx.persist_ahead(Path::ProjectPart(version, at).delete())),
            }
        }
        self.restore_changes(take(&mut stored.changes));
        self.deployments().restore_last_steps();
        self.restore_groups(&stored.groups);
        self.scaling().restore_histories(take(&mut stored.courses));

        for id in take(&mut stored.pauses) {
            if !self.state.update_deployment(&id, |deployment| deployment.is_paused = true) {
                self.cx.persist(Path::Pause(id).delete());
            }
        }
        for (id, app, upgrade) in take(&mut stored.stages) {
            let unfinished = self.state.deployments.get_mut(&id).filter(|deployment| {
                deployment
                    .plan
                    .action_of(&app)
                    .is_some_and(|(step, _)| step >= deployment.current_step)
            });
            match unfinished {
                Some(deployment) => drop(Arc::make_mut(deployment).staged.insert(app, upgrade)),
                None => self.cx.persist(Path::Stage(id, app).delete()),
            }
        }
        for (app, strategy) in &stored.strategies {
            self.agents.moves.enable(app, strategy.rebalances());
            self.tracking.pending.touch(app);
        }
        self.state.strategies = take(&mut stored.strategies);
        self.state.documents = take(&mut stored.documents);
        let balancers = self.state.documents_in(Collection::Balancers).map(|(name, _)| name.into());
        for name in balancers.collect::<Vec<_>>() {
            self.instances().watch_balancer(name);
        }
        Ok(())
    }

    fn restore_changes(&mut self, changes: BTreeMap<Timestamp, Change>) {
        let root = self.state.root_version;
        // If any change record is missing, past states cannot be reconstructed, so all change records are deleted.
        let is_complete = changes.contains_key(&root)
            && changes.range(..=root).all(|(_, change)| self.has_definitions(change));
        for (version, mut change) in changes {
            if !is_complete || version > root {
                // Delete the change record before making any other write. A change record counts as committed once the
                // root group's version reaches the record's version. The next change will raise the root group's
                // version. So an uncommitted record that was left in place would then look committed.
                records::delete_change(&change).for_each(|write| self.cx.persist_ahead(write));
                continue;
            }
            let is_running = self.state.deployments.contains_key(&change.deployment);
            // A change's outcome is written before its deployment is deleted. If both the outcome and the deployment
            // exist, the last leader crashed between the two writes. The deployment will resume, so discard the
            // outcome.
            if change.end.take_if(|_| is_running).is_some() {
                self.cx.persist_ahead(records::put_change_head(&change));
            }
            let lacks_end = !is_running && change.end.is_none();
            self.state.changes.insert(version, Arc::new(change));
            if lacks_end {
                self.deployments().end_change(version, Outcome::Unknown);
            }
        }
    }

    fn has_definitions(&self, change: &Change) -> bool {
        change.apps.iter().all(|(app, versions)| {
            let mut referenced = versions.before.into_iter().chain(versions.after);
            referenced.all(|version| self.state.version_of(app, version).is_some())
        })
    }

    /// Rebuilds the groups from their records, the change history and the apps, and rewrites any outdated group
    /// records.
    fn restore_groups(&mut self, stored: &BTreeMap<PathId, Group>) {
        let mut groups = stored.clone();
        for change in self.state.changes.values() {
            for (id, transition) in &change.groups {
                if groups.get(id).is_none_or(|group| group.version < change.version) {
                    match &transition.after {
                        Some(group) => groups.insert(id.clone(), group.clone()),
                        None => groups.remove(id),
                    };
                }
            }
        }
        let (tree, root) = (&mut self.state.tree, PathId::root());
        for (id, group) in groups {
            if ancestors(&id).chain([id.clone()]).all(|id| tree.get(&id).is_none()) {
                ancestors(&id).for_each(|ancestor| tree.touch_group(&ancestor, group.version));
                tree.set_group(&id, Some(group));
            }
        }
        for (id, app) in &self.state.apps {
            ancestors(id).for_each(|group| tree.touch_group(&group, app.definition.version));
        }
        tree.touch_group(&root, self.state.root_version);

        let tree = tree.clone();
        let added = tree
            .groups_within(&root)
            .skip(1)
            .map(|(id, _)| id)
            .filter(|id| !stored.contains_key(id));
        for id in stored.keys().chain(added).filter(|id| stored.get(id) != tree.group(id)) {
            self.cx.persist(records::put_group(id, tree.group(id)));
        }
    }
}
