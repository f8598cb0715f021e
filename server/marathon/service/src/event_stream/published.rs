//! A published event. Its JSON is rendered on first use and shared by all readers.
//!
//! Every event of a deployment repeats the whole plan, and a chain of dependencies has two events for each app. So the
//! JSON of such an event is made of pieces, of which the large ones are shared by all events of the deployment.

use std::io;
use std::sync::{Arc, OnceLock};

use bytes::Bytes;
use marathon_core::render;
use web::streams::Cost;
use wire::marathon::Event;

use super::trees::Trees;

/// Marks the place of the plan's steps in an event's JSON. This text cannot occur inside a JSON string, because quotes
/// are escaped there.
const NO_STEPS: &str = r#""steps":[]"#;
/// Events up to this size are not charged to their readers. All readers share one queue, whose length limits what such
/// events can take.
const SMALL: usize = 4 << 10;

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
    /// The JSON before and after the steps of the plan. Without a plan, the first part is all of it.
    own: OnceLock<(Bytes, Bytes)>,
}

impl Published {
    pub(super) fn new(event: Event, trees: Option<Arc<Trees>>) -> Self {
        Self { event: Arc::new(event), trees, own: OnceLock::new() }
    }

    /// The event as one line of JSON.
    pub(crate) async fn json(&self, form: Form) -> String {
        String::from_utf8(self.pieces(form).await.concat()).unwrap_or_default()
    }

    /// The pieces of [`Self::json`].
    pub(crate) async fn pieces(&self, form: Form) -> Vec<Bytes> {
        let (head, tail) = self.own.get_or_init(|| self.render(form.has_old_apps)).clone();
        let Some(trees) = &self.trees else { return vec![head] };
        if form.is_light {
            return vec![head, trees.steps(), tail];
        }
        vec![head, trees.members(form.has_old_apps).await, trees.steps(), tail]
    }

    /// What it costs to keep this event for a reader.
    pub(super) fn costs(&self) -> Vec<Cost> {
        let mut length = Length(0);
        let _ = match &self.trees {
            Some(_) => serde_json::to_writer(&mut length, &without_steps(&self.event)),
            None => serde_json::to_writer(&mut length, &self.event),
        };
        // The event is kept both as a value and as text.
        let own = (length.0 > SMALL).then(|| Cost::new(2 * length.0));
        own.into_iter().chain(self.trees.as_ref().map(|trees| trees.cost.clone())).collect()
    }

    fn render(&self, has_old_apps: bool) -> (Bytes, Bytes) {
        if self.trees.is_none() {
            return (whole(&self.event, has_old_apps).into(), Bytes::new());
        }
        let json = serde_json::to_string(&without_steps(&self.event)).unwrap_or_default();
        let (head, tail) = json.split_once(NO_STEPS).expect("every plan has steps");
        (head.to_owned().into(), tail.to_owned().into())
    }
}

fn whole(event: &Event, has_old_apps: bool) -> String {
    if let Event::ApiPost(post) = event
        && has_old_apps
    {
        let mut json = serde_json::to_value(event).unwrap_or_default();
        json["appDefinition"] = render::with_old_form(&post.app_definition);
        return json.to_string();
    }
    serde_json::to_string(event).unwrap_or_default()
}

fn without_steps(event: &Event) -> Event {
    let mut event = event.clone();
    if let Some(plan) = event.plan_mut() {
        plan.steps = Arc::default();
    }
    event
}

/// Counts the bytes that are written to it.
struct Length(usize);

impl io::Write for Length {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.0 += bytes.len();
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
