//! Compat: follows the core of volumes when that has given names to the volumes of a compose project from before 0.25.0.
//!
//! The definitions are rewritten under the versions that they have, so nothing restarts.

use std::sync::Arc;

use model::AppId;

use super::Marathon;
use super::instances::Write;
use crate::command::AppChange;
use crate::edit::Edit;
use crate::instance::Instance;
use crate::records;
use crate::run_spec::VersionedRunSpec;

impl Marathon {
    pub(super) fn follow_conversion(&mut self, app: &AppId) {
        let Some(current) = self.state.tree.get(app).cloned() else { return };
        if self.state.volumes.converted(&current.spec).is_some() {
            // The present version is the newest, so a failover leaves it to begin this again.
            self.state
                .versions
                .get(app)
                .cloned()
                .unwrap_or_default()
                .values()
                .for_each(|it| self.rewrite(it));
            for it in self.instances_of(app).values() {
                self.put(
                    Instance { volumes: Vec::new(), data_since: None, ..Instance::clone(it) },
                    Write::Never,
                );
            }
            self.pending.touch(app);
        } else if current.spec.is_volume_holder()
            && self.state.volumes.is_alias(app)
            && !self.state.locks.contains_key(app)
            && let Err(refusal) =
                self.start_change(&Edit::of_apps(vec![AppChange::Delete(app.clone())]), true, None)
        {
            tracing::warn!("{app} has no volumes any more, but cannot be destroyed: {refusal}");
        }
    }

    fn rewrite(&mut self, old: &VersionedRunSpec) {
        let Some(spec) = old.spec.with_named_volumes() else { return };
        let (app, new) = (old.spec.id(), Arc::new(VersionedRunSpec { spec, ..*old }));
        self.persist(records::put_version(&new));
        self.state.versions.entry(app.clone()).or_default().insert(old.version, Arc::clone(&new));
        if let Some(id) = self.state.locks.get(app).cloned() {
            self.update_deployment(&id, |it| {
                let own =
                    Arc::make_mut(&mut it.plan).intents.iter_mut().filter(|it| it.app == *app);
                let all = own.flat_map(|it| it.original.iter_mut().chain(&mut it.target));
                all.filter(|it| it.version == old.version).for_each(|it| *it = Arc::clone(&new));
            });
        }
        if self.state.tree.get(app).is_some_and(|it| it.version == old.version) {
            self.volumes.define(app, Some(&new));
            self.state.tree.insert(Arc::clone(&new));
            self.change_app(app, |it| it.definition = new);
        }
    }
}
