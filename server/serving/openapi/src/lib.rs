//! The OpenAPI descriptions of the masters' two ports.
//!
//! They are written by hand, one topic a file, in `parts`. The build merges the parts that name a port in `x-ports`
//! with that port's head in `ports.yaml`. Each operation names the least role that may use it in `x-role`. A value that
//! has no fixed members is marked `x-free-form`, and an operation whose JSON has no end `x-streams`.
//!
//! Invariant: a description is true. `end2end/clients/api` calls every operation on a real cluster, and fails on a
//! member, a status or a role that differs.
#![forbid(unsafe_code)]

mod curl;
#[cfg(test)]
mod tests;

use serde_json::Value;

/// Where each port serves its description.
pub const PATH: &str = "/ekiden/v1/openapi.json";

const METHODS: [&str; 5] = ["get", "post", "put", "patch", "delete"];

/// A port of the masters.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Port {
    Marathon,
    Mesos,
}

impl Port {
    pub const ALL: [Self; 2] = [Self::Marathon, Self::Mesos];

    /// Its number, unless a flag has changed it.
    pub const fn number(self) -> u16 {
        match self {
            Self::Marathon => 8080,
            Self::Mesos => 5050,
        }
    }

    pub const fn json(self) -> &'static str {
        match self {
            Self::Marathon => include_str!(concat!(env!("OUT_DIR"), "/8080.json")),
            Self::Mesos => include_str!(concat!(env!("OUT_DIR"), "/5050.json")),
        }
    }

    /// Parses the description. It takes megabytes, so nobody keeps it.
    pub fn description(self) -> Description {
        Description(serde_json::from_str(self.json()).expect("the build writes JSON"))
    }
}

/// An OpenAPI document.
#[derive(Debug)]
pub struct Description(pub Value);

/// A method at a path.
#[derive(Debug, Clone, Copy)]
pub struct Operation<'a> {
    description: &'a Description,
    /// In lower case.
    pub method: &'a str,
    pub path: &'a str,
    /// OpenAPI's operation object.
    pub facts: &'a Value,
}

impl Description {
    pub fn operations(&self) -> impl Iterator<Item = Operation<'_>> {
        members(&self.0["paths"]).flat_map(move |(path, item)| {
            let operations = members(item).filter(|(method, _)| METHODS.contains(method));
            operations.map(move |(method, facts)| Operation {
                description: self,
                method,
                path,
                facts,
            })
        })
    }

    /// What `value` refers to, or else `value` itself.
    pub fn resolve<'a>(&'a self, value: &'a Value) -> &'a Value {
        let target = value["$ref"].as_str().and_then(|it| self.0.pointer(it.strip_prefix('#')?));
        target.map_or(value, |it| self.resolve(it))
    }

    /// The routes of a router that no described path uses. `printed` is the router's `Debug` output, which is the only
    /// way to list them. The consoles' own routes are no part of the API.
    pub fn lacks<'a>(&self, printed: &'a str) -> Vec<&'a str> {
        let is_console = |route: &str| route == "/" || route.split('/').nth(1) == Some("ui");
        let is_api =
            |it: &&str| it.starts_with('/') && !it.contains("__private") && !is_console(it);
        let is_described =
            |route: &str| members(&self.0["paths"]).any(|(path, _)| serves(route, path));
        let mut routes =
            Vec::from_iter(printed.split('"').filter(is_api).filter(|it| !is_described(it)));
        routes.sort_unstable();
        routes.dedup();
        routes
    }
}

/// Whether axum's `route` gets the requests for OpenAPI's `path`.
fn serves(route: &str, path: &str) -> bool {
    let (served, described) = (route.split('/'), path.split('/'));
    let lengths = served.clone().count().cmp(&described.clone().count());
    let is_match = served
        .zip(described)
        .all(|(served, described)| served == described || served.starts_with('{'));
    is_match && (lengths.is_eq() || lengths.is_lt() && route.contains("{*"))
}

impl<'a> Operation<'a> {
    /// A member such as `operationId`; empty if it is missing.
    pub fn text(&self, name: &str) -> &'a str {
        self.facts[name].as_str().unwrap_or_default()
    }

    /// Those of its path, and its own.
    pub fn parameters(&self) -> impl Iterator<Item = &'a Value> {
        let description = self.description;
        let shared = items(&description.0["paths"][self.path]["parameters"]);
        shared.chain(items(&self.facts["parameters"])).map(move |it| description.resolve(it))
    }

    /// The media types of its body with what is said of each, the usual one first.
    pub fn bodies(&self) -> impl Iterator<Item = (&'a str, &'a Value)> {
        members(&self.description.resolve(&self.facts["requestBody"])["content"])
    }

    /// Its answers by status, the usual one first.
    pub fn responses(&self) -> impl Iterator<Item = (&'a str, &'a Value)> {
        let description = self.description;
        members(&self.facts["responses"]).map(move |(status, it)| (status, description.resolve(it)))
    }
}

/// The members of an object; none of any other value.
pub fn members(value: &Value) -> impl Iterator<Item = (&str, &Value)> {
    value.as_object().into_iter().flatten().map(|(name, value)| (name.as_str(), value))
}

/// The items of an array; none of any other value.
pub fn items(value: &Value) -> impl Iterator<Item = &Value> {
    value.as_array().into_iter().flatten()
}
