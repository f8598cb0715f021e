//! The program of the application console.

#![no_main]

/// Takes over the page that the server has sent.
#[wasm_bindgen::prelude::wasm_bindgen]
pub fn hydrate() {
    frontend::hydrate(apps_pages::routes);
}
