//! Declares the `GET` requests with which pages load their data.
//!
//! A request is a type that implements [`Read`]. A page passes it to `kit::read`. In the browser, that fetches
//! [`Read::url`]. On the server, it calls the function that the crate `console` has registered for the type.

use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::{Params, escape};

/// A request for data, with its URL and the type of its answer.
pub trait Read: Sized + Send + 'static {
    /// The route. A segment such as `{id}` is a parameter, which [`Self::to_path`] fills in.
    const PATH: &'static str;
    /// Further routes for the same request.
    const OTHER_PATHS: &'static [&'static str] = &[];
    /// Whether server-side rendering stops waiting for the answer at the page's deadline.
    const HAS_DEADLINE: bool = true;

    /// The JSON body of a successful response.
    type Answer: Serialize + DeserializeOwned + Send + 'static;

    /// Builds the request from its URL. Only the server calls this.
    ///
    /// # Errors
    /// The message for a response with the status 400.
    fn parse(url: &ReadUrl<'_>) -> Result<Self, String>;

    /// Formats the query string, without `?`.
    fn to_query(&self) -> String {
        String::new()
    }

    /// Formats the path. A request whose route has parameters must override this.
    fn to_path(&self) -> String {
        Self::PATH.to_owned()
    }

    /// The URL that [`Self::parse`] turns back into this request.
    fn url(&self) -> String {
        with_query(self.to_path(), &self.to_query())
    }
}

/// The URL of a request, as the server's router has matched it.
#[derive(Debug)]
pub struct ReadUrl<'a> {
    /// The parameters of the route, by their names in [`Read::PATH`].
    pub path: Params,
    /// The query string as it was sent, without `?`.
    pub query: &'a str,
    /// The parameters of the query string. Bytes that are not UTF-8 are escaped rather than lost, since the name of a
    /// file may have them.
    pub params: Params,
}

/// Appends a query string to a path, unless it is empty.
pub(crate) fn with_query(mut path: String, query: &str) -> String {
    if !query.is_empty() {
        path.push('?');
        path.push_str(query);
    }
    path
}

/// Fills in the parameter of a route that has exactly one.
pub(crate) fn fill_route(route: &str, value: &str) -> String {
    let (before, rest) = route.split_once('{').unwrap_or((route, ""));
    let (_name, after) = rest.split_once('}').unwrap_or_default();
    format!("{before}{}{after}", escape(value))
}
