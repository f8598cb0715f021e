//! A page's first data, which the server loads and hands to the browser within the page.

use leptos::prelude::*;
use leptos::server::codee::{Decoder, Encoder};
use serde::Serialize;
use serde::de::DeserializeOwned;

/// What the server has loaded for a page.
pub type First<T> = Resource<T, Handover>;

/// Loads data without which the page is not sent.
pub fn load_first<T, F>(load: impl Fn() -> F + Send + Sync + 'static) -> First<T>
where
    T: Serialize + DeserializeOwned + Send + Sync + 'static,
    F: Future<Output = T> + Send + 'static,
{
    Resource::new_with_options(|| (), move |()| load(), true)
}

/// JSON that only the browser reads. With Leptos' own codec, the server would contain a reader for every page's data.
#[derive(Debug)]
pub struct Handover;

impl<T: Serialize> Encoder<T> for Handover {
    type Error = serde_json::Error;
    type Encoded = String;

    fn encode(data: &T) -> serde_json::Result<String> {
        serde_json::to_string(data)
    }
}

impl<T: DeserializeOwned> Decoder<T> for Handover {
    type Error = serde_json::Error;
    type Encoded = str;

    #[cfg(feature = "hydrate")]
    fn decode(text: &str) -> serde_json::Result<T> {
        wire::lean::from_str(text)
    }

    #[cfg(not(feature = "hydrate"))]
    fn decode(_: &str) -> serde_json::Result<T> {
        Err(serde::de::Error::custom("only the browser reads a page's data"))
    }
}
