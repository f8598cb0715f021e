//! The manual, as both consoles show and search it.

use serde::{Deserialize, Serialize};

/// The address of the table of contents. The pages are below it, and `?q=` searches them.
pub const ADDRESS: &str = "/ui/manual";
/// `GET` returns a [`Chapter`]: that named by `page`, or the results for `q`.
pub const PATH: &str = "/ui/api/v1/manual";
/// `GET` returns the [`Matches`] for `q`.
pub const FIND_PATH: &str = "/ui/api/v1/manual/find";
/// The pictures are below it.
pub const PICTURES_PATH: &str = "/ui/api/v1/manual/pictures";
/// Stands in the text of a [`Chapter`] for the origin of port 8080, which only the browser knows.
pub const APPS_ORIGIN: &str = "http://APPS-ORIGIN";
/// The same for port 5050.
pub const CLUSTER_ORIGIN: &str = "http://CLUSTER-ORIGIN";

/// A page.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Chapter {
    pub title: String,
    /// Made from our own files. It is empty if a search has found nothing.
    pub html: String,
}

/// The sections that fit a search best.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Matches {
    pub sections: Vec<Section>,
    /// How many others fit it.
    pub more: usize,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Section {
    /// The title of its page, and its own heading.
    pub title: String,
    /// What follows [`ADDRESS`] in a link to it.
    pub path: String,
}
