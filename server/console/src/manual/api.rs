//! The OpenAPI descriptions as pages of the manual: `api-PORT` lists the topics of a port, and `api-PORT-TOPIC` has the
//! operations of one, each with a `curl` line, and the types that they use.

use std::fmt::Write as _;

use console_data::manual::{APPS_ORIGIN, CLUSTER_ORIGIN};
use openapi::{Description, Operation, Port, items, members};
use serde_json::Value;

use super::anchor;

const BEFORE_PASTING: &str = "If the cluster has accounts, the commands need [a token](api.md) in the variable `EKIDEN_TOKEN`. \
    If it has TLS from `ekiden init`, run `export CURL_CA_BUNDLE=/etc/ekiden/ca.pem` first, so that `curl` trusts the cluster.";

/// The Markdown of the page `name`, if it is one of these.
pub(super) fn page(name: &str) -> Option<String> {
    let port = Port::ALL.into_iter().find(|it| name.starts_with(&index_name(*it)))?;
    let description = port.description();
    if name == index_name(port) {
        return Some(index(port, &description));
    }
    let tag = items(&description.0["tags"]).find(|it| topic_name(port, it) == name)?;
    Some(topic(port, &description, tag))
}

/// The name and the Markdown of every page.
pub(super) fn pages() -> Vec<(String, String)> {
    let mut pages = Vec::new();
    for port in Port::ALL {
        let description = port.description();
        pages.push((index_name(port), index(port, &description)));
        let topics = items(&description.0["tags"]);
        pages.extend(topics.map(|it| (topic_name(port, it), topic(port, &description, it))));
    }
    pages
}

/// Links to the pages of both ports.
pub(super) fn links() -> String {
    let link =
        |it: Port| format!("[The operations of port {}]({}.md)", it.number(), index_name(it));
    Port::ALL.map(link).join(" · ")
}

fn index_name(port: Port) -> String {
    format!("api-{}", port.number())
}

fn topic_name(port: Port, tag: &Value) -> String {
    format!("{}-{}", index_name(port), anchor(text(&tag["name"])))
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

/// Text for the cell of a table.
fn cell(text: &str) -> String {
    text.trim().replace('|', "\\|").replace('\n', " ")
}

fn tagged<'a>(description: &'a Description, tag: &'a Value) -> impl Iterator<Item = Operation<'a>> {
    description.operations().filter(|it| it.facts["tags"][0] == tag["name"])
}

fn heading(operation: &Operation<'_>) -> String {
    format!("{} {}", operation.method.to_uppercase(), operation.path)
}

fn origin(port: Port) -> &'static str {
    match port {
        Port::Marathon => APPS_ORIGIN,
        Port::Mesos => CLUSTER_ORIGIN,
    }
}

fn index(port: Port, description: &Description) -> String {
    let mut page = format!(
        "# The API on port {}\n\n{}\n\n[The REST API](api.md) explains tokens, errors and generated clients. {}\n\n\
         {BEFORE_PASTING} This command saves the description in the format of OpenAPI:\n\n\
         ```curl\ncurl '{}{}' -H \"Authorization: Bearer $EKIDEN_TOKEN\" --fail --output openapi.json\n```\n",
        port.number(),
        text(&description.0["info"]["description"]),
        links(),
        origin(port),
        openapi::PATH,
    );
    for tag in items(&description.0["tags"]) {
        let (name, about, topic) =
            (text(&tag["name"]), text(&tag["description"]), topic_name(port, tag));
        let _ = write!(
            page,
            "\n## {name}\n\n{about}\n\n{}",
            listing(tagged(description, tag), &format!("{topic}.md"))
        );
    }
    page
}

/// A table of operations, which links to them in the page `file`.
fn listing<'a>(operations: impl Iterator<Item = Operation<'a>>, file: &str) -> String {
    let row = |it: Operation<'_>| {
        let (id, summary) = (anchor(it.text("operationId")), cell(it.text("summary")));
        format!("| [`{}`]({file}#{id}) | {summary} |\n", heading(&it))
    };
    format!("| request | does |\n|---|---|\n{}", String::from_iter(operations.map(row)))
}

fn topic(port: Port, description: &Description, tag: &Value) -> String {
    let mut writer = Writer { description, page: String::new(), types: Vec::new() };
    writer.page = format!(
        "# {}: the API on port {number}\n\n{} [All operations of port {number}]({}.md)\n\n{BEFORE_PASTING}\n\n{}",
        text(&tag["name"]),
        text(&tag["description"]),
        index_name(port),
        listing(tagged(description, tag), ""),
        number = port.number(),
    );
    tagged(description, tag).for_each(|it| writer.operation(&it, origin(port)));
    writer.page += "\n## Types\n";
    let mut written = 0;
    while let Some(name) = writer.types.get(written).copied() {
        writer.named_type(name);
        written += 1;
    }
    writer.page
}

struct Writer<'a> {
    description: &'a Description,
    page: String,
    /// The schemas that the page has linked to so far.
    types: Vec<&'a str>,
}

impl<'a> Writer<'a> {
    fn operation(&mut self, operation: &Operation<'a>, origin: &str) {
        let who = match operation.text("x-role") {
            "anyone" => "It needs no credentials.".to_owned(),
            "machine" => "It needs the credentials of a machine, not those of a user.".to_owned(),
            role => format!("It needs at least the role `{role}`."),
        };
        let [id, summary, more] =
            ["operationId", "summary", "description"].map(|it| operation.text(it));
        let (request, curl) = (heading(operation), operation.curl(origin));
        let _ = write!(
            self.page,
            "\n## {id}\n\n**`{request}`** {summary} {more} {who}\n\n```curl\n{curl}\n```\n"
        );
        let mut rows = String::new();
        for parameter in operation.parameters() {
            let name = format!("`{}` in the {}", text(&parameter["name"]), text(&parameter["in"]));
            rows +=
                &self.row(&name, parameter["required"] == true, &parameter["schema"], parameter);
        }
        if let Some((_, body)) = operation.bodies().next() {
            let request = self.description.resolve(&operation.facts["requestBody"]);
            rows += &self.row("the body", request["required"] == true, &body["schema"], request);
            rows += &self.member_rows("", &body["schema"]);
        }
        self.table("request", &rows);
        let (mut rows, mut example) = (String::new(), None);
        for (status, answer) in operation.responses() {
            let body = members(&answer["content"]).next().map_or(&Value::Null, |(_, it)| it);
            let status = if status == "default" { "any other" } else { status };
            rows += &self.row(status, false, &body["schema"], answer);
            rows += &self.member_rows("", &body["schema"]);
            example = example.or_else(|| body.get("example"));
        }
        self.table("answer", &rows);
        if let Some(example) = example {
            let shown = example.as_str().map_or_else(|| format!("{example:#}"), str::to_owned);
            let _ = write!(
                self.page,
                "\nAn answer looks like this:\n\n```\n{}\n```\n",
                shown.trim_end()
            );
        }
    }

    fn named_type(&mut self, name: &'a str) {
        let schema = &self.description.0["components"]["schemas"][name];
        let _ = write!(self.page, "\n### Type {name}\n\n{}\n", text(&schema["description"]));
        if schema.get("properties").is_none() {
            let kind = self.kind(schema);
            let _ = write!(self.page, "\nIts value is: {kind}.\n");
        }
        let rows = self.member_rows("", schema);
        self.table("member", &rows);
    }

    fn table(&mut self, head: &str, rows: &str) {
        if !rows.is_empty() {
            let _ = write!(self.page, "\n| {head} | type | meaning |\n|---|---|---|\n{rows}");
        }
    }

    fn row(&mut self, name: &str, is_required: bool, schema: &'a Value, owner: &Value) -> String {
        let default =
            schema.get("default").map(|it| format!(" The default is `{it}`.")).unwrap_or_default();
        let meaning = cell(&format!("{}{default}", text(&owner["description"])));
        format!(
            "| {name}{} | {} | {meaning} |\n",
            if is_required { ", required" } else { "" },
            cell(&self.kind(schema))
        )
    }

    /// A row for each member of `schema`, and of the objects in it that have no name of their own.
    fn member_rows(&mut self, path: &str, schema: &'a Value) -> String {
        let mut rows = String::new();
        for (name, member) in members(&schema["properties"]) {
            let (path, is_required) =
                (format!("{path}.{name}"), items(&schema["required"]).any(|it| it == name));
            rows += &self.row(&format!("`{path}`"), is_required, member, member);
            rows += &self.member_rows(&path, member);
        }
        for (key, step) in [("items", "[]"), ("additionalProperties", ".*")] {
            rows.extend(schema.get(key).map(|it| self.member_rows(&format!("{path}{step}"), it)));
        }
        rows.extend(choices(schema).map(|it| self.member_rows(path, it)));
        rows
    }

    /// A type in a few words.
    fn kind(&mut self, schema: &'a Value) -> String {
        if let Some(name) = schema["$ref"].as_str().and_then(|it| it.split('/').nth(3)) {
            if !self.types.contains(&name) {
                self.types.push(name);
            }
            return format!("[{name}](#type-{})", anchor(name));
        }
        let values = items(&schema["enum"]).chain(schema.get("const"));
        let mut kinds = Vec::from_iter(values.map(|it| format!("`{it}`")));
        if kinds.is_empty() {
            let names = items(&schema["type"]).chain([&schema["type"]]).filter_map(Value::as_str);
            kinds.extend(names.map(|name| match name {
                "array" => format!("list of {}", self.kind(&schema["items"])),
                "object" if schema["additionalProperties"].is_object() => {
                    format!("map of {}", self.kind(&schema["additionalProperties"]))
                }
                _ => name.to_owned(),
            }));
        }
        if kinds.is_empty() {
            kinds.extend(choices(schema).map(|it| self.kind(it)));
            kinds.dedup();
        }
        if kinds.is_empty() && schema.is_object() {
            "any value".to_owned()
        } else {
            kinds.join(" or ")
        }
    }
}

fn choices(schema: &Value) -> impl Iterator<Item = &Value> {
    items(&schema["oneOf"]).chain(items(&schema["anyOf"]))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tests::{assert_has, cluster, get};

    #[test]
    fn every_operation_has_a_section_with_a_command() {
        let pages = pages();
        for port in Port::ALL {
            let own = pages
                .iter()
                .filter(|(name, _)| name.starts_with(&format!("{}-", index_name(port))));
            let sections = Vec::from_iter(own.flat_map(|(_, page)| page.split("\n## ")));
            for operation in port.description().operations() {
                let (id, curl) = (operation.text("operationId"), operation.curl(origin(port)));
                let has_command =
                    |it: &&str| it.starts_with(&format!("{id}\n")) && it.contains(&curl);
                assert!(sections.iter().any(has_command), "{id}");
            }
        }
    }

    #[tokio::test]
    async fn a_command_names_the_host_that_the_browser_has_used() {
        let page = get(cluster(), "/ui/manual/api-8080-apps", &[]).await;
        assert_has(
            &page,
            &[
                "id=\"createapp\"",
                "curl -X POST 'http://127.0.0.1:8080/v2/apps'",
                "href=\"#type-appdefinition\"",
                "id=\"type-appdefinition\"",
            ],
        );
        assert_eq!(get(cluster(), "/ui/manual/api-8080-nothing", &[]).await.status, 404);
    }
}
