//! A published event. Its JSON is rendered on first use and shared by all readers.

use std::sync::{Arc, OnceLock};

use marathon_core::render;
use wire::marathon::Event;

use super::trees::Trees;

/// Marks the start of the plan object in an event's JSON. This text cannot occur inside a JSON string, because quotes
/// are escaped there.
const PLAN: &str = r#""plan":{"#;

/// Options for rendering events as JSON.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Form {
    /// Leaves the group trees out of plans.
    pub is_light: bool,
    /// Whether to add the Marathon 1.4 fields to apps. This flag must be the same for all readers, because each event's
    /// JSON is rendered once and then cached.
    pub has_old_apps: bool,
}

/// An event, with the data needed to render it in any output format.
#[derive(Debug)]
pub(crate) struct Published {
    pub event: Arc<Event>,
    trees: Option<Arc<Trees>>,
    light: OnceLock<String>,
}

impl Published {
    pub(super) fn new(event: Event, trees: Option<Arc<Trees>>) -> Self {
        Self { event: Arc::new(event), trees, light: OnceLock::new() }
    }

    /// The event as one line of JSON.
    pub(crate) async fn json(&self, form: Form) -> String {
        let light = self.light.get_or_init(|| light(&self.event, form.has_old_apps));
        if let Some(trees) = &self.trees
            && !form.is_light
            && let Some((head, tail)) = light.split_once(PLAN)
        {
            let members = trees.members(form.has_old_apps).await;
            return [head, PLAN, members, ",", tail].concat();
        }
        light.clone()
    }
}

fn light(event: &Event, has_old_apps: bool) -> String {
    if let Event::ApiPost(post) = event
        && has_old_apps
    {
        let mut json = serde_json::to_value(event).unwrap_or_default();
        json["appDefinition"] = render::with_old_form(&post.app_definition);
        return json.to_string();
    }
    serde_json::to_string(event).unwrap_or_default()
}
