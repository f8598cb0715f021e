//! What keeps an app that scales itself from following its load. Instances that wait for room have a concern of their own.

use marathon_core::run_spec::MAX_INSTANCES;
use marathon_core::snapshot::App;
use wire::attention::{Cause, Concern, Fix, Severity};
use wire::scaling::Hindrance;

use super::{Diagnosis, subject};

impl Diagnosis<'_> {
    pub(super) fn hindered(&self, app: &App) -> Option<Concern> {
        app.definition.spec.autoscale()?;
        let course = self.snapshot.courses.get(app.definition.spec.id())?;
        let (cause, fix) = match course.hindrance.clone()? {
            Hindrance::Needs(needed) => {
                (Cause::AtMaximum { needed }, Some(Fix::Allow { to: needed.min(MAX_INSTANCES) }))
            }
            Hindrance::Unmeasured => (Cause::LoadUnknown { balancer: None }, Some(Fix::AddAgent)),
            Hindrance::Unserved => (Cause::LoadUnknown { balancer: None }, Some(Fix::Edit)),
            Hindrance::Silent(name) => (Cause::LoadUnknown { balancer: Some(name) }, None),
        };
        Some(Concern {
            since_ms: course.hindered_since_ms,
            fixes: Vec::from_iter(fix),
            ..Concern::new(Severity::Warning, subject(app), cause)
        })
    }
}
