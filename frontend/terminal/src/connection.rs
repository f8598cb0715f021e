//! The WebSocket to the master that served the page.

use std::cell::RefCell;
use std::rc::Rc;

use js_sys::{Function, Uint8Array};
use wasm_bindgen::JsValue;
use wasm_bindgen::prelude::wasm_bindgen;
use web_sys::{BinaryType, Event, MessageEvent, WebSocket};
use wire::terminal::{MAX_MESSAGE, Open, PATH, Request};

use crate::listener::Listener;

#[wasm_bindgen]
extern "C" {
    /// The URL of `path` with the proof that the session's cookie needs. The document defines it.
    #[wasm_bindgen(js_name = withProof)]
    fn with_proof(path: &str) -> String;
}

pub(crate) struct Connection {
    outbox: Rc<Outbox>,
    _listeners: [Listener; 3],
}

struct Outbox {
    socket: WebSocket,
    /// What waits for the handshake.
    early: RefCell<Vec<Message>>,
}

enum Message {
    Text(String),
    Binary(Vec<u8>),
}

impl Connection {
    pub(crate) fn open(
        open: Open,
        report: Function,
        output: impl Fn(&[u8]) + 'static,
    ) -> Result<Self, JsValue> {
        let socket = WebSocket::new(&with_proof(PATH).replacen("http", "ws", 1))?;
        socket.set_binary_type(BinaryType::Arraybuffer);
        let outbox = Rc::new(Outbox { socket: socket.clone(), early: RefCell::default() });
        let report = move |event: &JsValue| drop(report.call1(&JsValue::NULL, event));
        let (opened, closed) = (Rc::clone(&outbox), report.clone());
        let listeners = [
            Listener::new(&socket, "open", move |_: Event| {
                opened.early.take().into_iter().for_each(|message| opened.send(message));
            }),
            Listener::new(&socket, "message", move |event: MessageEvent| match event.data() {
                text if text.is_string() => report(&text),
                bytes => output(&Uint8Array::new(&bytes).to_vec()),
            }),
            Listener::new(&socket, "close", move |_: Event| closed(&JsValue::NULL)),
        ];
        let connection = Self { outbox, _listeners: listeners };
        connection.request(&Request::Open(open));
        Ok(connection)
    }

    pub(crate) fn is_alive(&self) -> bool {
        self.outbox.socket.ready_state() <= WebSocket::OPEN
    }

    pub(crate) fn request(&self, request: &Request) {
        self.outbox.send(Message::Text(serde_json::to_string(request).unwrap_or_default()));
    }

    pub(crate) fn input(&self, text: &str) {
        for part in text.as_bytes().chunks(MAX_MESSAGE) {
            self.outbox.send(Message::Binary(part.to_vec()));
        }
    }
}

impl Drop for Connection {
    fn drop(&mut self) {
        let _ = self.outbox.socket.close();
    }
}

impl Outbox {
    /// A failure shows as the event `close`.
    fn send(&self, message: Message) {
        match (self.socket.ready_state(), message) {
            (WebSocket::CONNECTING, message) => self.early.borrow_mut().push(message),
            (WebSocket::OPEN, Message::Text(text)) => drop(self.socket.send_with_str(&text)),
            (WebSocket::OPEN, Message::Binary(bytes)) => {
                drop(self.socket.send_with_u8_array(&bytes))
            }
            _ => {}
        }
    }
}
