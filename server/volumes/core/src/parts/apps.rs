//! The present definitions of apps, and with which of them their sets are known to agree.

use std::collections::BTreeMap;
use std::sync::Arc;

use model::{AppId, Timestamp};
use run_spec::VersionedRunSpec;

#[derive(Debug, Default)]
pub(crate) struct Apps {
    definitions: BTreeMap<AppId, Arc<VersionedRunSpec>>,
    /// `None` for an app that has been destroyed.
    reviewed: BTreeMap<AppId, Option<Timestamp>>,
}

impl Apps {
    pub(crate) fn get(&self, app: &AppId) -> Option<&Arc<VersionedRunSpec>> {
        self.definitions.get(app)
    }

    pub(crate) fn ids(&self) -> impl Iterator<Item = &AppId> {
        self.definitions.keys()
    }

    pub(crate) fn define(&mut self, app: &AppId, definition: Option<&Arc<VersionedRunSpec>>) {
        match definition {
            Some(definition) => self.definitions.insert(app.clone(), Arc::clone(definition)),
            None => self.definitions.remove(app),
        };
    }

    /// Returns whether the sets of `app` have yet to be compared with its present definition, which the caller then does.
    pub(crate) fn begin_review(&mut self, app: &AppId) -> bool {
        let version = self.get(app).map(|it| it.version);
        self.reviewed.insert(app.clone(), version) != Some(version)
    }

    pub(crate) fn forget_review(&mut self, app: &AppId) {
        self.reviewed.remove(app);
    }
}

#[cfg(test)]
mod tests {
    use run_spec::RunSpec;
    use serde_json::json;

    use super::*;

    #[test]
    fn sets_are_reviewed_once_for_each_version_and_once_for_the_end_of_their_app() {
        let spec =
            RunSpec::parse(serde_json::from_value(json!({"id": "/db", "cmd": "true"})).unwrap())
                .unwrap();
        let (mut apps, app) = (Apps::default(), spec.id());
        for version in [Some(1), Some(2), None] {
            let definition =
                version.map(|it| VersionedRunSpec::new(spec.clone(), Timestamp::from_millis(it)));
            apps.define(app, definition.map(Arc::new).as_ref());
            assert_eq!([apps.begin_review(app), apps.begin_review(app)], [true, false]);
        }
        apps.forget_review(app);
        assert!(apps.begin_review(app));
    }
}
