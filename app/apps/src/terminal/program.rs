//! The page's handle on the terminal's own WebAssembly program, the crate `terminal`.

use leptos::prelude::*;
use leptos::web_sys::HtmlElement;
use send_wrapper::SendWrapper;
use wasm_bindgen::prelude::*;
use wire::terminal::{End, Event, Open, Reason};

#[wasm_bindgen]
extern "C" {
    pub(crate) type Terminal;

    /// The document defines it, and loads the program on the first call.
    #[wasm_bindgen(catch, js_name = newTerminal)]
    async fn new_terminal(viewport: &HtmlElement, label: &str) -> Result<JsValue, JsValue>;

    #[wasm_bindgen(method, catch)]
    fn connect(this: &Terminal, open: &str, report: JsValue) -> Result<(), JsValue>;

    #[wasm_bindgen(method)]
    fn disconnect(this: &Terminal);

    #[wasm_bindgen(method)]
    pub(crate) fn press(this: &Terminal, key: &str, control: bool);

    #[wasm_bindgen(method)]
    pub(crate) fn focus(this: &Terminal);

    #[wasm_bindgen(method)]
    fn free(this: &Terminal);
}

/// How the terminal is.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum State {
    Connecting,
    Connected,
    Ended(End),
    /// The user has disconnected.
    Left,
    /// The master has not said a word. Browsers do not tell why.
    NoSocket,
    NotLoaded,
}

impl State {
    pub(crate) fn is_open(&self) -> bool {
        matches!(self, Self::Connecting | Self::Connected)
    }

    /// Follows a message of the master, or the end of the connection.
    fn hear(&mut self, message: Option<&str>) {
        *self = match (message.map(wire::lean::from_str), &*self) {
            (Some(Ok(Event::Opened {})), _) => Self::Connected,
            (Some(Ok(Event::Ended(end))), _) => Self::Ended(end),
            (None, Self::Connecting) => Self::NoSocket,
            (None, Self::Connected) => Self::Ended(End::new(Reason::Disconnected, "")),
            (Some(Err(_)) | None, _) => return,
        };
    }
}

/// Frees the terminal, and so ends its program, when the page no longer shows it.
struct Owned(Terminal);

impl Drop for Owned {
    fn drop(&mut self) {
        self.0.free();
    }
}

/// A terminal that is loaded in the browser only.
#[derive(Clone, Copy)]
pub(crate) struct Program {
    pub(crate) state: RwSignal<State>,
    pub(crate) target: RwSignal<Open>,
    terminal: StoredValue<Option<SendWrapper<Owned>>>,
}

impl Program {
    pub(crate) fn new(target: Open) -> Self {
        let (state, target) = (RwSignal::new(State::Connecting), RwSignal::new(target));
        Self { state, target, terminal: StoredValue::new(None) }
    }

    /// Loads the terminal into `viewport`, and connects unless the user has left meanwhile.
    pub(crate) async fn load(self, viewport: HtmlElement, label: &str) {
        let Ok(terminal) = new_terminal(&viewport, label).await else {
            return drop(self.state.try_set(State::NotLoaded));
        };
        self.terminal.try_set_value(Some(SendWrapper::new(Owned(terminal.unchecked_into()))));
        if self.state.try_get_untracked() == Some(State::Connecting) {
            self.connect();
        }
    }

    pub(crate) fn connect(self) {
        let (state, open) = (self.state, self.target.with_untracked(serde_json::to_string));
        let open = open.unwrap_or_default();
        let report = Closure::<dyn Fn(Option<String>)>::new(move |message: Option<String>| {
            state.try_update(|state| state.hear(message.as_deref()));
        });
        self.with(|terminal| {
            let connecting = terminal.connect(&open, report.into_js_value());
            state.set(connecting.map_or(State::NoSocket, |()| State::Connecting));
        });
    }

    pub(crate) fn disconnect(self) {
        self.with(Terminal::disconnect);
        self.state.set(State::Left);
    }

    pub(crate) fn with(self, act: impl FnOnce(&Terminal)) {
        self.terminal.with_value(|terminal| terminal.as_ref().map(|it| act(&it.0)));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_closed_connection_is_explained_by_what_came_before() {
        let after = |messages: &[&str]| {
            let mut state = State::Connecting;
            messages.iter().for_each(|message| state.hear(Some(message)));
            state.hear(None);
            state
        };
        assert_eq!(after(&[]), State::NoSocket);
        assert_eq!(after(&[r#"{"opened":{}}"#]), State::Ended(End::new(Reason::Disconnected, "")));
        let of_a_newer_master = [r#"{"news":1}"#, r#"{"ended":{"reason":"new","message":"why"}}"#];
        assert_eq!(after(&of_a_newer_master), State::Ended(End::new(Reason::Failed, "why")));
    }
}
