//! Refuses a change that would put a second instance on the data of a database, or on an image's `VOLUME`.

use crate::effect::Refusal;
use crate::run_spec::RunSpec;
use crate::snapshot::Snapshot;

impl Snapshot {
    /// Checks `target` as the next definition of its app.
    ///
    /// # Errors
    /// If it could have more instances than its data allows.
    pub fn check_single_writer(&self, target: &RunSpec) -> Result<(), Refusal> {
        let (app, wanted) = (target.id(), most(target));
        if wanted <= 1 {
            return Ok(());
        }
        let present = self.tree.get(app).map(|it| &it.spec);
        let before = present.map(RunSpec::single_writer_volumes).unwrap_or_default();
        // An app that was scaled before this rule existed can still be changed, and scaled down.
        if present.is_some_and(|present| !before.is_empty() && wanted <= most(present)) {
            return Ok(());
        }
        // A definition that merely leaves out the label or the member does not make the data safe to share.
        let kept =
            before.into_iter().filter(|(name, _)| target.mounts().any(|it| it.name == *name));
        match target.single_writer_volumes().into_iter().chain(kept).next() {
            Some((_, reason)) => Err(Refusal::SecondWriter { app: app.clone(), wanted, reason }),
            None => Ok(()),
        }
    }
}

/// A suspended app that scales itself resumes without another check.
fn most(spec: &RunSpec) -> u32 {
    spec.autoscale().map_or(spec.instances(), |rule| rule.max)
}
