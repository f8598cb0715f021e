//! Sends files as the body of a request. Unlike `fetch`, `XMLHttpRequest` tells how far that is.

use js_sys::Array;
use kit::api::FailedChange;
use kit::boot::Lang;
use kit::i18n::ShellWords;
use leptos::wasm_bindgen::JsValue;

use super::js;

/// The `readyState` of a request that has ended.
const DONE: u64 = 4;

/// Files and byte arrays, one after the other. The browser reads the files only while it sends them.
pub fn blob(parts: &[JsValue]) -> JsValue {
    js::new("Blob", &[Array::from_iter(parts).into()]).unwrap_or_default()
}

/// Returns the body of a successful answer. `report` hears how many bytes have left, and returns false to give up.
pub async fn send(
    lang: Lang,
    (method, path): (&str, &str),
    body: &JsValue,
    report: impl Fn(u64) -> bool,
) -> Result<String, FailedChange> {
    let exchange = async {
        let request = js::new("XMLHttpRequest", &[])?;
        js::call(&request, "open", &[method.into(), path.into()])?;
        for (name, value) in
            [("Accept", "application/json"), ("Content-Type", "application/octet-stream")]
        {
            js::call(&request, "setRequestHeader", &[name.into(), value.into()])?;
        }
        let mut unsent = Some(body);
        while js::size(&request, "readyState") != DONE {
            let event = js::called_back(|wake, _| {
                js::set(&js::get(&request, "upload"), "onprogress", &wake);
                js::set(&request, "onloadend", &wake);
                unsent.take().map_or(Ok(JsValue::NULL), |it| {
                    js::call(&request, "send", std::slice::from_ref(it))
                })
            });
            let event = event.await?;
            if js::text(&event, "type") == "progress" && !report(js::size(&event, "loaded")) {
                js::call(&request, "abort", &[])?;
            }
        }
        Ok::<_, JsValue>((js::size(&request, "status"), js::text(&request, "responseText")))
    };
    match exchange.await.unwrap_or_default() {
        (0, _) => {
            let message = ShellWords::of(lang).unreachable.to_owned();
            Err(FailedChange { message, ..FailedChange::default() })
        }
        (200..300, text) => Ok(text),
        (status, text) => {
            Err(FailedChange::from_body(status.try_into().unwrap_or_default(), &text))
        }
    }
}
