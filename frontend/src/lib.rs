//! The WebAssembly entry point of the web consoles. It only hydrates the server-rendered page.

use leptos::mount::hydrate_from;
use leptos::prelude::*;
use leptos::wasm_bindgen::JsCast;
use wasm_bindgen::prelude::wasm_bindgen;

/// Hydrates the page that the server has sent.
#[wasm_bindgen]
pub fn hydrate() {
    std::panic::set_hook(Box::new(|panic| {
        console_error_panic_hook::hook(panic);
        // `stopped.js` tells the user and reloads the page.
        if let Ok(event) = leptos::web_sys::Event::new("ekiden-panic") {
            let _ = window().dispatch_event(&event);
        }
    }));
    let Some(boot) = kit::boot::read() else { return };
    let root = document().get_element_by_id("console").and_then(|element| element.dyn_into().ok());
    let Some(root) = root else { return };
    hydrate_from(root, move || view! { <app::App boot=boot/> }).forget();
}
