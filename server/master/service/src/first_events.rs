//! Renders SUBSCRIBED for the subscribers of the operator API. That event holds the whole state.
//!
//! One event is rendered at a time, and subscribers who see the same state share it. It is freed when it has been sent
//! to the last of them.

use std::sync::{Arc, Weak};

use bytes::Bytes;
use master_core::{Change, InitialState, Snapshot, view};
use tokio::sync::Mutex;
use web::auth::Caller;
use web::operator::transport::Media;
use web::streams::{Cost, Reader, attach};

use crate::http::visible;

/// The events that are being sent. The lock is asynchronous because it is also the queue of those who wait to render.
#[derive(Debug, Default)]
pub(crate) struct FirstEvents(Arc<Mutex<Vec<Weak<Rendered>>>>);

#[derive(Debug)]
struct Rendered {
    state: Arc<Snapshot>,
    media: Media,
    record: Bytes,
    cost: Cost,
}

impl FirstEvents {
    /// The record with what `caller` may see of `state`, charged to `reader`; `None` if rendering has panicked.
    pub(crate) async fn record(
        &self,
        state: Arc<Snapshot>,
        caller: Caller,
        media: Media,
        reader: Reader,
    ) -> Option<Bytes> {
        let mut sending = Arc::clone(&self.0).lock_owned().await;
        let render = move || {
            let state = visible(&caller, &state);
            sending.retain(|rendered| rendered.strong_count() > 0);
            let mut known = sending.iter().filter_map(Weak::upgrade);
            let found = known.find(|it| it.media == media && it.state.has_same_state(&state));
            let rendered = found.unwrap_or_else(|| {
                let change = Change::Subscribed(InitialState(Arc::clone(&state)));
                let record = media.record(&view::v1::event(&change));
                let cost = Cost::new(record.len());
                let rendered = Arc::new(Rendered { state, media, record, cost });
                sending.push(Arc::downgrade(&rendered));
                rendered
            });
            attach(rendered.record.clone(), (reader.hold(&rendered.cost), rendered))
        };
        // A large state would stall the agents' links.
        tokio::task::spawn_blocking(render).await.ok()
    }
}
