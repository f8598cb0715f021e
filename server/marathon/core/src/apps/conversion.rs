//! Compat: follows the core of volumes when that has given names to the volumes of a compose project from before 0.25.0.
//!
//! The definitions are rewritten under the versions that they have, so nothing restarts, neither then nor at the next
//! deploy of the same file.

use std::sync::Arc;
use std::time::Duration;

use model::AppId;

use crate::apps::handlers::AppsHandler;
use crate::apps::instances::Write;
use crate::apps::{Event, Timer};
use crate::command::AppChange;
use crate::edit::Edit;
use crate::instance::Instance;
use crate::records;
use crate::run_spec::{RunSpec, VersionedRunSpec};

/// From the conversion of a holder's volumes until it is destroyed.
const HOLDER_GRACE: Duration = Duration::from_secs(1);

impl AppsHandler<'_> {
    pub(crate) fn follow_conversion(&mut self, app: &AppId) {
        let Some(current) = self.state.tree.get(app).cloned() else { return };
        if self.state.volumes.converted(&current.spec).is_some() {
            // The present version of `app` comes last, so a failover leaves it to begin this again.
            let convert = |it: &RunSpec| it.without_loans_from(&current.spec);
            let group = app.parent().into_iter().flat_map(|it| self.state.tree.apps_within(&it));
            let borrowers = group.filter_map(|(id, it)| convert(&it.spec).map(|_| id.clone()));
            for borrower in Vec::from_iter(borrowers) {
                self.rewrite_versions(&borrower, convert);
                self.tracking.pending.touch(&borrower);
            }
            self.rewrite_versions(app, RunSpec::with_named_volumes);
            for it in self.state.instance_map(app).values() {
                self.instances().put(
                    Instance { volumes: Vec::new(), data_since: None, ..Instance::clone(it) },
                    Write::Never,
                );
            }
            self.tracking.pending.touch(app);
        } else if self.is_spare_holder(app) {
            // A change is committed ahead of the other writes of its command, and the conversion may be among those.
            self.cx.timers.arm(self.cx.now + HOLDER_GRACE, Timer::Holder(app.clone()));
        }
    }

    fn is_spare_holder(&self, app: &AppId) -> bool {
        self.state.tree.get(app).is_some_and(|it| it.spec.is_volume_holder())
            && self.state.volumes.is_alias(app)
            && !self.state.locks.contains_key(app)
    }

    pub(crate) fn destroy_holder(&mut self, app: &AppId) {
        if self.is_spare_holder(app)
            && let Err(refusal) = self.deployments().start_change(
                &Edit::of_apps(vec![AppChange::Delete(app.clone())]),
                true,
                None,
            )
        {
            tracing::warn!("{app} has no volumes any more, but cannot be destroyed: {refusal}");
        }
    }

    /// The oldest first.
    fn rewrite_versions(&mut self, app: &AppId, convert: impl Fn(&RunSpec) -> Option<RunSpec>) {
        for old in self.state.versions.get(app).cloned().unwrap_or_default().values() {
            if let Some(spec) = convert(&old.spec) {
                self.rewrite(old, spec);
            }
        }
    }

    fn rewrite(&mut self, old: &VersionedRunSpec, spec: RunSpec) {
        let (app, new) = (old.spec.id(), Arc::new(VersionedRunSpec { spec, ..*old }));
        self.cx.persist(records::put_version(&new));
        self.state.versions.entry(app.clone()).or_default().insert(old.version, Arc::clone(&new));
        if let Some(id) = self.state.locks.get(app).cloned() {
            self.state.update_deployment(&id, |it| {
                let own =
                    Arc::make_mut(&mut it.plan).intents.iter_mut().filter(|it| it.app == *app);
                let all = own.flat_map(|it| it.original.iter_mut().chain(&mut it.target));
                all.filter(|it| it.version == old.version).for_each(|it| *it = Arc::clone(&new));
            });
        }
        if self.state.tree.get(app).is_some_and(|it| it.version == old.version) {
            self.cx.emit(Event::Defined(app.clone(), Some(Arc::clone(&new))));
            self.state.tree.insert(Arc::clone(&new));
            self.state.change_app(app, |it| it.definition = new);
        }
    }
}
