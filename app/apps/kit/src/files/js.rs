//! Reaches the browser's objects by the names of their members.
//!
//! Typed bindings would each add a function to the script that the start page loads, also for code that is loaded on demand.

use js_sys::{Array, Function, Promise, Reflect};
use leptos::wasm_bindgen::{JsCast as _, JsValue};
use wasm_bindgen_futures::JsFuture;

/// `undefined` if there is no such member.
pub fn get(object: &JsValue, name: &str) -> JsValue {
    Reflect::get(object, &name.into()).unwrap_or_default()
}

pub fn set(object: &JsValue, name: &str, value: &JsValue) {
    let _ = Reflect::set(object, &name.into(), value);
}

pub fn text(object: &JsValue, name: &str) -> String {
    get(object, name).as_string().unwrap_or_default()
}

#[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "sizes are whole")]
pub fn size(object: &JsValue, name: &str) -> u64 {
    get(object, name).as_f64().unwrap_or_default() as u64
}

/// The members of anything that has a `length`.
pub fn items(list: &JsValue) -> impl Iterator<Item = JsValue> {
    (0..size(list, "length")).map(|at| get(list, &at.to_string()))
}

pub fn call(object: &JsValue, method: &str, arguments: &[JsValue]) -> Result<JsValue, JsValue> {
    Reflect::apply(
        get(object, method).unchecked_ref::<Function>(),
        object,
        &Array::from_iter(arguments),
    )
}

/// Makes an object of one of the window's classes.
pub fn new(class: &str, arguments: &[JsValue]) -> Result<JsValue, JsValue> {
    let class: Function = get(&leptos::prelude::window(), class).unchecked_into();
    Reflect::construct(&class, &Array::from_iter(arguments))
}

/// Waits for a promise.
pub async fn settled(promise: JsValue) -> Result<JsValue, JsValue> {
    JsFuture::from(promise.unchecked_into::<Promise>()).await
}

/// Waits until one of the two functions that `start` gets is called: the first for success, the second for failure.
pub async fn called_back(
    mut start: impl FnMut(JsValue, JsValue) -> Result<JsValue, JsValue>,
) -> Result<JsValue, JsValue> {
    let promise = Promise::new(&mut |succeed, fail| {
        if let Err(error) = start(succeed.into(), fail.clone().into()) {
            let _ = fail.call1(&JsValue::NULL, &error);
        }
    });
    settled(promise.into()).await
}

/// Lets the browser work for a moment.
pub async fn pause(milliseconds: u32) {
    let window = leptos::prelude::window();
    let _ = called_back(|done, _| call(&window, "setTimeout", &[done, milliseconds.into()])).await;
}
