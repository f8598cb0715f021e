//! Renders apps in the configured format, including the parts requested by `embed`.

use marathon_core::Snapshot;
use marathon_core::render::{self, Embed};
use marathon_core::snapshot::App as StoredApp;
use serde::Serialize;
use serde_json::Value;
use wire::marathon::App;

use super::Api;

/// An app in the current format, or with the extra Marathon 1.4 fields (`--deprecated_features`).
#[derive(Debug, Serialize)]
#[serde(untagged)]
pub(super) enum AppJson {
    Today(Box<App>),
    Old(Value),
}

impl Api {
    /// Renders an app from the group tree, and adds the runtime fields that `embed` requests.
    pub(super) fn show_app(&self, snapshot: &Snapshot, app: &StoredApp, embed: Embed) -> AppJson {
        let mut shown = render::app_with_status(snapshot, app, embed);
        if embed.task_stats {
            let now = snapshot.wall(self.backend.now());
            shown.task_stats = Some(super::task_stats::task_stats(snapshot, app, now));
        }
        self.format_app(shown)
    }

    pub(super) fn format_app(&self, app: App) -> AppJson {
        if self.has_old_form() {
            AppJson::Old(render::with_old_form(&app))
        } else {
            AppJson::Today(Box::new(app))
        }
    }

    /// Adds the Marathon 1.4 fields to an app's JSON, if they are enabled.
    pub(super) fn add_legacy_fields(&self, app: &mut Value) {
        if let Value::Object(members) = app
            && self.has_old_form()
        {
            render::add_old_form(members);
        }
    }

    pub(super) fn has_old_form(&self) -> bool {
        self.backend.config().core.old_app_form
    }
}
