//! Keyboard, input methods, clipboard and mouse.
//!
//! Text is taken from the field and not from key events, which know nothing of pinyin, dead keys or a phone's keyboard.

use std::cell::Cell;
use std::rc::Rc;

use wasm_bindgen::JsCast;
use web_sys::{
    ClipboardEvent, Event, HtmlDocument, InputEvent, KeyboardEvent, MouseEvent, WheelEvent,
};

use crate::Parts;
use crate::keys::{self, Action, Modifiers, Situation};
use crate::listener::Listener;

/// The code of every key that an input method has taken.
const COMPOSING: u32 = 229;
const RIGHT_BUTTON: i16 = 2;
/// The pixels of the wheel that make one row.
const WHEEL_STEP: f64 = 33.0;

pub(crate) fn listen(parts: &Rc<Parts>) -> Vec<Listener> {
    let pixels = Cell::default();
    let listeners = [
        on(parts, "keydown", |parts, event| press(parts, &event)),
        on(parts, "wheel", move |parts, event| turn_wheel(parts, &event, &pixels)),
        on(parts, "input", |parts, event: InputEvent| {
            if !event.is_composing() {
                parts.enter_field();
            }
        }),
        on(parts, "compositionend", |parts, _: Event| parts.enter_field()),
        on(parts, "copy", |parts, event: ClipboardEvent| {
            if let Some((text, clipboard)) = parts.display.selection().zip(event.clipboard_data()) {
                event.prevent_default();
                let _ = clipboard.set_data("text/plain", &text);
            }
        }),
        on(parts, "paste", |parts, event: ClipboardEvent| {
            event.prevent_default();
            let text = event.clipboard_data().and_then(|it| it.get_data("text/plain").ok());
            parts.enter(&keys::paste(&text.unwrap_or_default(), parts.screen.borrow().modes()));
        }),
        on(parts, "click", |parts, _: Event| {
            if parts.display.selection().is_none() {
                parts.display.focus();
            }
        }),
        // The browser's menu has Paste only over a field, so the field covers the screen for a moment.
        on(parts, "mousedown", |parts, event: MouseEvent| {
            let pastes = event.button() == RIGHT_BUTTON && parts.display.selection().is_none();
            cover(parts, pastes);
            if pastes {
                event.prevent_default();
                parts.display.focus();
            }
        }),
        on(parts, "mousemove", |parts, event: MouseEvent| {
            if event.buttons() == 0 {
                cover(parts, false);
            }
        }),
    ];
    listeners.into_iter().chain(guard(Rc::clone(parts))).collect()
}

fn on<E: JsCast>(
    parts: &Rc<Parts>,
    kind: &'static str,
    handle: impl Fn(&Parts, E) + 'static,
) -> Listener {
    let shared = Rc::clone(parts);
    Listener::new(&parts.display.viewport, kind, move |event| handle(&shared, event))
}

fn cover(parts: &Parts, covers: bool) {
    let _ = parts.display.field.class_list().toggle_with_force("covers", covers);
}

/// A program that has the whole screen has no history to scroll, and gets arrow keys instead.
fn turn_wheel(parts: &Parts, event: &WheelEvent, pixels: &Cell<f64>) {
    let screen = parts.screen.borrow();
    if screen.is_alternate() && parts.is_connected() && !event.ctrl_key() {
        event.prevent_default();
        let mut rest = pixels.get() + event.delta_y();
        let key = if rest < 0.0 { "ArrowUp" } else { "ArrowDown" };
        while rest.abs() >= WHEEL_STEP {
            parts.send(
                &keys::sequence(key, Modifiers::default(), screen.modes()).unwrap_or_default(),
            );
            rest -= WHEEL_STEP.copysign(rest);
        }
        pixels.set(rest);
    }
}

/// Has the browser ask before it leaves the page, since Ctrl+W is a habit in shells.
fn guard(parts: Rc<Parts>) -> Option<Listener> {
    Some(Listener::new(&web_sys::window()?.into(), "beforeunload", move |event: Event| {
        if parts.has_typed.get() && parts.is_connected() {
            event.prevent_default();
        }
    }))
}

fn press(parts: &Parts, event: &KeyboardEvent) {
    let Some(window) = web_sys::window() else { return };
    cover(parts, false);
    if event.is_composing() || event.key_code() == COMPOSING {
        return;
    }
    // Windows reports AltGr as Ctrl and Alt.
    let is_plain = event.get_modifier_state("AltGraph");
    let modifiers = Modifiers {
        shift: event.shift_key(),
        alt: event.alt_key() && !is_plain,
        control: event.ctrl_key() && !is_plain,
        command: event.meta_key(),
    };
    let situation = Situation {
        modes: parts.screen.borrow().modes(),
        has_selection: parts.display.selection().is_some(),
        is_outside: event.target() == event.current_target(),
        is_apple: window.navigator().user_agent().is_ok_and(|it| it.contains("Mac OS")),
    };
    match keys::action(&event.key(), &event.code(), modifiers, situation) {
        Action::Send(sequence) if parts.is_connected() => {
            parts.display.focus();
            parts.enter(&sequence);
        }
        Action::Send(_) | Action::Ignore => return,
        Action::Insert => {
            // The console would take a letter for one of its shortcuts.
            event.stop_propagation();
            return parts.display.focus();
        }
        Action::Copy => {
            let _ = window
                .document()
                .map(|it| it.unchecked_into::<HtmlDocument>().exec_command("copy"));
            // This ends the selection, so a second Ctrl+C interrupts.
            parts.display.focus();
        }
        Action::Scroll(pages) => parts.display.scroll_by(pages),
        Action::Return => parts.display.focus(),
        Action::Leave => drop(parts.display.viewport.focus()),
    }
    event.prevent_default();
}
