//! The program of the cluster console.

#![no_main]

/// Takes over the page that the server has sent.
#[wasm_bindgen::prelude::wasm_bindgen]
pub fn hydrate() {
    frontend::hydrate(cluster_pages::routes);
}
