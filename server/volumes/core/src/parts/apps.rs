//! The present definitions of apps, and the tasks that no app wants any more.

use std::collections::BTreeMap;
use std::sync::Arc;

use model::AppId;
use run_spec::VersionedRunSpec;

use super::EndingTasks;

#[derive(Debug, Default)]
pub(crate) struct Apps {
    definitions: BTreeMap<AppId, Arc<VersionedRunSpec>>,
    pub(crate) ending: EndingTasks,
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
}
