//! A handler of events that is removed when it is dropped.

use wasm_bindgen::prelude::*;
use web_sys::EventTarget;

pub(crate) struct Listener {
    target: EventTarget,
    kind: &'static str,
    handler: Closure<dyn Fn(JsValue)>,
}

impl Listener {
    pub(crate) fn new<E: JsCast>(
        target: &EventTarget,
        kind: &'static str,
        handle: impl Fn(E) + 'static,
    ) -> Self {
        let handler =
            Closure::<dyn Fn(JsValue)>::new(move |event: JsValue| handle(event.unchecked_into()));
        let _ = target.add_event_listener_with_callback(kind, handler.as_ref().unchecked_ref());
        Self { target: target.clone(), kind, handler }
    }
}

impl Drop for Listener {
    fn drop(&mut self) {
        let handler = self.handler.as_ref().unchecked_ref();
        let _ = self.target.remove_event_listener_with_callback(self.kind, handler);
    }
}
