//! Shows the error of a field that has lost the focus.
//!
//! The message pushes down everything below it. A click takes the focus when the mouse button goes down, so the message
//! waits until the button is up again; otherwise the click would end on another element.

use leptos::prelude::*;

use super::FormState;
use app_definition::Place;

/// A click that has begun.
#[derive(Default)]
pub(super) struct Click {
    blurred: Vec<Place>,
}

impl FormState {
    pub(super) fn leave(self, place: Place) {
        let postpone = |click: &mut Option<Click>| click.as_mut().map(|it| it.blurred.push(place));
        if self.click.try_update_value(postpone).flatten().is_none() {
            self.show_problem(place);
        }
    }

    #[cfg(feature = "hydrate")]
    pub(super) fn follow_clicks(self) {
        let begin = window_event_listener_untyped("mousedown", move |_| {
            self.click.update_value(|click| {
                click.get_or_insert_default();
            });
        });
        // The list of a `select` and a context menu keep the `mouseup` to themselves.
        let ends = ["mouseup", "input", "keydown"].map(|event| {
            window_event_listener_untyped(event, move |_| {
                let click = self.click.try_update_value(Option::take).flatten();
                for place in click.unwrap_or_default().blurred {
                    self.show_problem(place);
                }
            })
        });
        on_cleanup(move || ends.into_iter().chain([begin]).for_each(WindowListenerHandle::remove));
    }
}
