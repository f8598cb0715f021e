//! What the WebAssembly programs of the two consoles share.
//!
//! **Invariant.** It names no pages, which would then be linked into both.

use leptos::mount::hydrate_from;
use leptos::prelude::*;
use leptos::wasm_bindgen::JsCast;

/// Hydrates the page that the server has sent.
pub fn hydrate(routes: fn() -> AnyView) {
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
    hydrate_from(root, move || kit::components::console(boot, routes)).forget();
}
