//! Streams an archive into a container, over the connection that terminals use.

use apps_kit::files::js;
use js_sys::Array;
use leptos::prelude::window;
use leptos::wasm_bindgen::JsValue;
use wire::terminal::{End, Event, MAX_MESSAGE, Open, PATH, Purpose, Reason, Request};

use super::place::Place;

/// How much is read ahead of the network.
const WINDOW: u64 = 2 << 20;
/// A socket does not say when it has room again.
const POLL_MS: u32 = 10;
/// The `readyState` of a socket that carries messages. It is lower before, and higher after.
const OPEN: u64 = 1;

/// `report` hears how many bytes of how many have left, and returns false to give up. An error is the master's reason.
pub(super) async fn unpack(
    place: &Place,
    archive: &JsValue,
    report: impl Fn(u64, u64) -> bool,
) -> Result<(), String> {
    let origin = window().location().origin().unwrap_or_default();
    let socket = js::new("WebSocket", &[(origin.replacen("http", "ws", 1) + PATH).into()]);
    let (socket, heard) = (socket.map_err(|_| String::new())?, Array::new());
    let listen = js::call(&js::get(&heard, "push"), "bind", &[heard.clone().into()]);
    js::set(&socket, "onmessage", &listen.unwrap_or_default());
    let end = || {
        let mut events =
            heard.iter().filter_map(|it| wire::lean::from_str(&js::text(&it, "data")).ok());
        events.find_map(|it| if let Event::Ended(end) = it { Some(end) } else { None })
    };
    let carried =
        carry(&socket, place, archive, |done, total| end().is_none() && report(done, total)).await;
    let _ = js::call(&socket, "close", &[]);
    match (end(), carried) {
        (Some(End { reason: Reason::Exited, status: Some(0), .. }), _) => Ok(()),
        (Some(End { message, .. }), _) => Err(message),
        (None, carried) => {
            Err(carried.err().map(|it| js::text(&it, "message")).unwrap_or_default())
        }
    }
}

/// Returns when the socket has closed, or `goes_on` says no.
async fn carry(
    socket: &JsValue,
    Place { agent, task, folder, .. }: &Place,
    archive: &JsValue,
    goes_on: impl Fn(u64, u64) -> bool,
) -> Result<(), JsValue> {
    let send = |message: JsValue| js::call(socket, "send", &[message]).map(drop);
    let (total, purpose) = (js::size(archive, "size"), Purpose::Unpack(folder.clone()));
    while js::size(socket, "readyState") < OPEN && goes_on(0, total) {
        js::pause(POLL_MS).await;
    }
    let open = Open { agent: agent.clone(), task: task.clone(), purpose, ..Open::default() };
    send(serde_json::to_string(&Request::Open(open)).unwrap_or_default().into())?;
    let (mut sent, waiting) = (0_u64, || js::size(socket, "bufferedAmount"));
    while js::size(socket, "readyState") == OPEN && goes_on(sent.saturating_sub(waiting()), total) {
        if sent == total || waiting() > WINDOW {
            js::pause(POLL_MS).await;
            continue;
        }
        let size = WINDOW.min(total - sent);
        let part = js::settled(js::call(&slice(archive, sent, size)?, "arrayBuffer", &[])?).await?;
        for start in (0..size).step_by(MAX_MESSAGE) {
            send(slice(&part, start, MAX_MESSAGE as u64)?)?;
        }
        sent += size;
        if sent == total {
            send(slice(&part, 0, 0)?)?;
        }
    }
    Ok(())
}

/// A part of a `Blob` or of an `ArrayBuffer`.
fn slice(whole: &JsValue, start: u64, size: u64) -> Result<JsValue, JsValue> {
    js::call(whole, "slice", &[start, start + size].map(|it| JsValue::from(it as f64)))
}
