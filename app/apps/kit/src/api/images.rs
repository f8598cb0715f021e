//! Asks what the content store has.

use wire::content::Listing;

/// What the user may see of the store; empty if it cannot be loaded.
#[cfg(feature = "hydrate")]
pub async fn listing() -> Listing {
    kit::api::fetch::json(wire::content::PATH.to_owned()).await.unwrap_or_default()
}

/// Only the browser asks.
#[cfg(not(feature = "hydrate"))]
pub async fn listing() -> Listing {
    Listing::default()
}
