//! The terminal in the browser: a WebAssembly program of its own, which a page loads only when it shows one.
//!
//! `screen`, `rows` and `keys` are pure. `display`, `typing` and `connection` join them to the browser. The crate has no
//! words, as the page around it says all that needs translating.

mod connection;
mod display;
mod keys;
mod listener;
mod rows;
mod screen;
mod typing;

use std::cell::{Cell, RefCell};
use std::rc::Rc;

use js_sys::{Date, Function};
use wasm_bindgen::prelude::*;
use web_sys::{HtmlElement, ResizeObserver};
use wire::terminal::{Open, Request};

use self::connection::Connection;
use self::display::Display;
use self::keys::Modifiers;
use self::listener::Listener;
use self::screen::Screen;

/// How long output is interpreted before the browser gets its turn.
const SLICE_MS: f64 = 12.0;
/// In a flood, the browser mostly empties the connection. Otherwise output would pile up on its way, and go on coming
/// long after Ctrl+C.
const FLOOD_PAUSE_MS: i32 = 150;

/// A terminal in a page. Freeing it closes its connection.
#[wasm_bindgen]
pub struct Terminal {
    parts: Rc<Parts>,
    observer: ResizeObserver,
    _on_resize: Closure<dyn Fn()>,
    _listeners: Vec<Listener>,
}

/// What the handlers of events share.
struct Parts {
    screen: RefCell<Screen>,
    display: Display,
    connection: RefCell<Option<Connection>>,
    is_scheduled: Cell<bool>,
    has_typed: Cell<bool>,
}

#[wasm_bindgen]
impl Terminal {
    /// Fills `viewport`. `label` names the field that takes the keys.
    #[wasm_bindgen(constructor)]
    pub fn new(viewport: HtmlElement, label: &str) -> Result<Self, JsValue> {
        let display = Display::new(viewport, label)?;
        let screen = Screen::new(display.fit().unwrap_or_default()).into();
        let parts = Rc::new(Parts {
            screen,
            display,
            connection: None.into(),
            is_scheduled: false.into(),
            has_typed: false.into(),
        });
        let resized = Rc::clone(&parts);
        let on_resize = Closure::<dyn Fn()>::new(move || resized.resize());
        let observer = ResizeObserver::new(on_resize.as_ref().unchecked_ref())?;
        observer.observe(&parts.display.viewport);
        Ok(Self { _listeners: typing::listen(&parts), parts, observer, _on_resize: on_resize })
    }

    /// Starts a program below what is on the screen. `open` is an [`Open`] as JSON. `report` gets each [`wire::terminal::Event`] as JSON, and `null`
    /// when the connection has closed.
    pub fn connect(&self, open: &str, report: Function) -> Result<(), JsValue> {
        let open: Open = serde_json::from_str(open).map_err(|error| error.to_string())?;
        let parts = Rc::clone(&self.parts);
        let size = parts.screen.borrow_mut().restart();
        let connection = Connection::open(Open { size, ..open }, report, move |bytes| {
            parts.screen.borrow_mut().receive(bytes);
            parts.schedule();
        })?;
        self.parts.connection.replace(Some(connection));
        self.parts.display.scroll_to_end();
        self.focus();
        Ok(())
    }

    /// Ends the program, and reports nothing more.
    pub fn disconnect(&self) {
        self.parts.connection.take();
    }

    /// Presses a key that the keyboards of phones lack.
    pub fn press(&self, key: &str, control: bool) {
        let modifiers = Modifiers { control, ..Modifiers::default() };
        let sequence = keys::sequence(key, modifiers, self.parts.screen.borrow().modes());
        self.parts.enter_field();
        self.parts.enter(&sequence.unwrap_or_default());
        self.focus();
    }

    /// Makes keys go to the program.
    pub fn focus(&self) {
        self.parts.display.focus();
    }
}

impl Drop for Terminal {
    fn drop(&mut self) {
        self.observer.disconnect();
        self.disconnect();
    }
}

impl std::fmt::Debug for Terminal {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Terminal").finish_non_exhaustive()
    }
}

impl Parts {
    fn is_connected(&self) -> bool {
        self.connection.borrow().as_ref().is_some_and(Connection::is_alive)
    }

    /// Sends what the user has typed.
    fn enter(&self, text: &str) {
        self.has_typed.set(true);
        self.send(text);
        self.display.show_cursor();
    }

    /// Sends the text that is in the field.
    fn enter_field(&self) {
        let text = self.display.field.value();
        self.display.field.set_value("");
        self.enter(&text.replace('\n', "\r"));
    }

    fn send(&self, text: &str) {
        if let Some(connection) = &*self.connection.borrow() {
            connection.input(text);
        }
    }

    fn resize(self: &Rc<Self>) {
        let Some(size) = self.display.fit() else { return };
        if self.screen.borrow_mut().resize(size)
            && let Some(connection) = &*self.connection.borrow()
        {
            connection.request(&Request::Resize(size));
        }
        self.display.scroll_to_end();
        self.schedule();
    }

    /// Uses a timer and no animation frame, because a program in a hidden tab waits for its answers too.
    fn schedule(self: &Rc<Self>) {
        if !self.is_scheduled.replace(true)
            && let Some(window) = web_sys::window()
        {
            let parts = Rc::clone(self);
            let work = Closure::once_into_js(move || parts.work());
            let pause = if self.screen.borrow_mut().take_flood() { FLOOD_PAUSE_MS } else { 0 };
            let _ = window
                .set_timeout_with_callback_and_timeout_and_arguments_0(work.unchecked_ref(), pause);
        }
    }

    fn work(self: &Rc<Self>) {
        self.is_scheduled.set(false);
        let (mut screen, start) = (self.screen.borrow_mut(), Date::now());
        while screen.is_behind() && Date::now() - start < SLICE_MS {
            self.send(&screen.advance());
        }
        let is_drawn = self.display.draw_if_due(|| screen.frame());
        if screen.is_behind() || !is_drawn {
            drop(screen);
            self.schedule();
        }
    }
}
