//! The pure core of the content store.
