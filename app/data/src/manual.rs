//! The manual, as both consoles show and search it.

use serde::{Deserialize, Serialize};

use crate::params::QueryBuilder;
use crate::{Params, Read, ReadUrl};

/// The address of the table of contents. The pages are below it, and `?q=` searches them.
pub const ADDRESS: &str = "/ui/manual";
/// The pictures are below it.
pub const PICTURES_PATH: &str = "/ui/api/v1/manual/pictures";
/// Stands in the text of a [`Chapter`] for the origin of port 8080, which only the browser knows.
pub const APPS_ORIGIN: &str = "http://APPS-ORIGIN";
/// The same for port 5050.
pub const CLUSTER_ORIGIN: &str = "http://CLUSTER-ORIGIN";

/// A request for a page. If both fields are empty, it is the table of contents.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ChapterQuery {
    /// The name of the page.
    pub name: String,
    /// Without a name, the page lists the sections that have this text.
    pub text: String,
}

impl Read for ChapterQuery {
    const PATH: &str = "/ui/api/v1/manual";
    type Answer = Chapter;

    fn parse(url: &ReadUrl<'_>) -> Result<Self, String> {
        let params = Params::parse(url.query);
        Ok(Self { name: params.text("page"), text: params.text("q") })
    }

    fn to_query(&self) -> String {
        QueryBuilder::new().with("page", &self.name).with("q", &self.text).finish()
    }
}

/// A page.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Chapter {
    pub title: String,
    /// Made from our own files. It is empty if a search has found nothing.
    pub html: String,
}

/// A search in the manual.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct MatchesQuery {
    /// The words to search for.
    pub text: String,
}

impl Read for MatchesQuery {
    const PATH: &str = "/ui/api/v1/manual/find";
    type Answer = Matches;

    fn parse(url: &ReadUrl<'_>) -> Result<Self, String> {
        Ok(Self { text: Params::parse(url.query).text("q") })
    }

    fn to_query(&self) -> String {
        QueryBuilder::new().with("q", &self.text).finish()
    }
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
