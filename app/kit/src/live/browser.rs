//! Opens the event stream in a browser. The tabs share one stream, because browsers allow only six connections per
//! server across all tabs.
//!
//! The tab that holds a Web Lock opens the stream and forwards events to the other tabs over a `BroadcastChannel`. When
//! that tab closes, another tab gets the lock. The Web Locks API is not available over plain HTTP from another machine.
//! Without that API, each tab has its own stream while the tab is visible.

use std::cell::{Cell, RefCell};
use std::rc::Rc;

use console_data::{HEARTBEAT, RESYNC, Topic};
use js_sys::{Function, Promise, Reflect};
use leptos::prelude::*;
use leptos::wasm_bindgen::JsCast;
use leptos::wasm_bindgen::closure::Closure;
use wasm_bindgen::JsValue;
use web_sys::{BroadcastChannel, Event, EventSource, MessageEvent};

use super::stream::{Stream, StreamState, reconnect_delay};

const URL: &str = "/ui/api/v1/events";
/// Name of the lock and of the channel. Both are scoped to the origin, so each console has its own lock and channel.
const NAME: &str = "ekiden-events";
/// Browser tabs send each other topic names and these control messages. `OPEN` and `BROKEN` match the names of the
/// corresponding `EventSource` events.
const OPEN: &str = "open";
const BROKEN: &str = "error";
const STATE_REQUEST: &str = "who";
/// Message indicating that the server rejected the event stream request. Browsers do not expose the HTTP status.
const REFUSED: &str = "refused";

impl Stream {
    /// Starts receiving change events. The tab either opens its own event stream, or gets the events from the tab that
    /// holds the Web Lock and shares its stream.
    pub fn connect(self) {
        self.set_hidden(document().hidden());
        let shared = locks().zip(BroadcastChannel::new(NAME).ok());
        let own_connection = match shared {
            Some((locks, channel)) => {
                self.share(&locks, channel);
                None
            }
            None => Some(Connection::new(move |name| self.handle_message(name))),
        };
        let on_visibility_change = move || {
            let is_hidden = document().hidden();
            self.set_hidden(is_hidden);
            match &own_connection {
                Some(connection) if is_hidden => {
                    connection.close();
                    self.state.set(StreamState::Polling);
                }
                Some(connection) => connection.open(),
                None => {}
            }
        };
        on_visibility_change();
        let on_visibility_change = Closure::<dyn FnMut()>::new(on_visibility_change);
        let added = document().add_event_listener_with_callback(
            "visibilitychange",
            on_visibility_change.as_ref().unchecked_ref(),
        );
        debug_assert!(added.is_ok(), "could not add the event listener");
        on_visibility_change.forget(); // The listener exists as long as the page.
    }

    /// Handles a message from the stream or from another tab.
    fn handle_message(self, name: &str) {
        if name != BROKEN && name != REFUSED {
            self.heard();
        }
        match name {
            OPEN => {
                // Any events sent before the stream opened were missed, so reload all data.
                if self.state.get_untracked() != StreamState::Live {
                    self.resync();
                }
                self.state.set(StreamState::Live);
            }
            BROKEN => self.state.set(StreamState::Reconnecting),
            REFUSED => crate::api::check_session(),
            RESYNC => self.resync(),
            name => {
                if let Some(topic) = Topic::ALL.into_iter().find(|topic| topic.name() == name) {
                    self.changed(topic);
                }
            }
        }
    }

    fn share(self, locks: &JsValue, channel: BroadcastChannel) {
        let channel = Rc::new(channel);
        let is_leader = Rc::new(Cell::new(false));
        let listener = {
            let (channel, is_leader) = (Rc::clone(&channel), Rc::clone(&is_leader));
            Closure::<dyn FnMut(MessageEvent)>::new(move |message: MessageEvent| {
                let Some(name) = message.data().as_string() else { return };
                if name != STATE_REQUEST {
                    self.handle_message(&name);
                } else if is_leader.get() && self.state.get_untracked() == StreamState::Live {
                    broadcast(&channel, OPEN);
                }
            })
        };
        channel.set_onmessage(Some(listener.as_ref().unchecked_ref()));
        listener.forget();
        // Ask for the stream's current state. The tab that owns the stream replies.
        broadcast(&channel, STATE_REQUEST);
        let on_lock_granted = Closure::<dyn FnMut() -> Promise>::new(move || {
            is_leader.set(true);
            let channel = Rc::clone(&channel);
            let connection = Connection::new(move |name| {
                self.handle_message(name);
                broadcast(&channel, name);
            });
            connection.open();
            // The browser holds the lock until this promise resolves. The promise never resolves, so the lock is held
            // until the tab closes.
            Promise::new(&mut |_, _| {})
        });
        let request = Reflect::get(locks, &"request".into()).and_then(JsCast::dyn_into::<Function>);
        if let Ok(request) = request {
            let _ = request.call2(locks, &NAME.into(), on_lock_granted.as_ref());
        }
        on_lock_granted.forget();
    }
}

/// The browser's lock manager, if it has one.
fn locks() -> Option<JsValue> {
    let locks = Reflect::get(&window().navigator(), &"locks".into()).ok()?;
    (!locks.is_undefined() && !locks.is_null()).then_some(locks)
}

fn broadcast(channel: &BroadcastChannel, name: &str) {
    let _ = channel.post_message(&name.into());
}

/// An event stream that reconnects after any kind of failure.
///
/// Browsers reconnect after a lost connection. However, they give up after a response other than 200, such as a proxy's
/// 502 during a restart (WHATWG HTML, "server-sent events"). In that case this type opens a new stream.
struct Connection {
    on_event: Box<dyn Fn(&str)>,
    open: RefCell<Option<Open>>,
    failures: Cell<u32>,
    retry_timer: Cell<Option<TimeoutHandle>>,
}

/// An open stream with its event listener.
struct Open {
    source: EventSource,
    _listener: Closure<dyn FnMut(Event)>,
}

impl Connection {
    /// Creates a stream that is not open yet. `on_event` is called with the name of every event.
    fn new(on_event: impl Fn(&str) + 'static) -> Rc<Self> {
        Rc::new(Self {
            on_event: Box::new(on_event),
            open: RefCell::new(None),
            failures: Cell::new(0),
            retry_timer: Cell::new(None),
        })
    }

    fn open(self: &Rc<Self>) {
        self.close();
        let Ok(source) = EventSource::new(&crate::session::with_proof(URL)) else { return };
        let connection = Rc::clone(self);
        let listener = Closure::<dyn FnMut(Event)>::new(move |event: Event| {
            connection.handle_message(&event.type_())
        });
        for name in Topic::ALL.into_iter().map(Topic::name).chain([RESYNC, HEARTBEAT, OPEN, BROKEN])
        {
            let function = listener.as_ref().unchecked_ref();
            let added = source.add_event_listener_with_callback(name, function);
            debug_assert!(added.is_ok(), "could not add the event listener for `{name}`");
        }
        *self.open.borrow_mut() = Some(Open { source, _listener: listener });
    }

    fn handle_message(self: &Rc<Self>, name: &str) {
        let has_given_up = self
            .open
            .borrow()
            .as_ref()
            .is_some_and(|open| open.source.ready_state() == EventSource::CLOSED);
        if name == OPEN {
            self.failures.set(0);
        } else if name == BROKEN && has_given_up {
            (self.on_event)(REFUSED);
            let failures = self.failures.get();
            self.failures.set(failures.saturating_add(1));
            let connection = Rc::clone(self);
            self.retry_timer.set(
                set_timeout_with_handle(move || connection.open(), reconnect_delay(failures)).ok(),
            );
        }
        (self.on_event)(name);
    }

    fn close(&self) {
        if let Some(retry_timer) = self.retry_timer.take() {
            retry_timer.clear();
        }
        if let Some(open) = self.open.borrow_mut().take() {
            open.source.close();
        }
    }
}
