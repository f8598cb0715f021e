//! An operation's examples as a command.

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use serde_json::Value;

use crate::{Operation, items, members};

const IN_VALUES: &AsciiSet =
    &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b':').remove(b'/').remove(b'*');

const WEBSOCKET: [(&str, &str); 4] = [
    ("Connection", "Upgrade"),
    ("Upgrade", "websocket"),
    ("Sec-WebSocket-Version", "13"),
    ("Sec-WebSocket-Key", "AAAAAAAAAAAAAAAAAAAAAA=="),
];

impl Operation<'_> {
    /// The path and the query, with an example for each required parameter.
    pub fn example_target(&self) -> String {
        let (mut path, mut query) = (self.path.to_owned(), Vec::new());
        for parameter in self.parameters().filter(|it| it["required"] == true) {
            let (name, example) = (plain(&parameter["name"]), &parameter["example"]);
            if parameter["in"] == "path" {
                // Only the routes of apps and groups find the end of an id that has slashes, but all read escaped ones.
                let set = if self.path.starts_with("/v2/") {
                    IN_VALUES
                } else {
                    const { &IN_VALUES.add(b'/') }
                };
                path = path.replace(
                    &format!("{{{name}}}"),
                    &utf8_percent_encode(&plain(example), set).to_string(),
                );
            } else if parameter["in"] == "query" {
                query.extend(
                    items(example)
                        .chain((!example.is_array()).then_some(example))
                        .map(|it| pair(&name, it)),
                );
            }
        }
        if query.is_empty() { path } else { format!("{path}?{}", query.join("&")) }
    }

    /// A `curl` command that asks the server at `origin`, with the token in the variable `EKIDEN_TOKEN`.
    pub fn curl(&self, origin: &str) -> String {
        let method = if self.method == "get" {
            String::new()
        } else {
            format!("-X {} ", self.method.to_uppercase())
        };
        let mut lines =
            vec![format!("curl {method}{}", quoted(&format!("{origin}{}", self.example_target())))];
        if self.text("x-role") != "anyone" {
            lines.push("-H \"Authorization: Bearer $EKIDEN_TOKEN\"".to_owned());
        }
        let header =
            |name: &str, value: &str| format!("-H {}", quoted(&format!("{name}: {value}")));
        let required =
            self.parameters().filter(|it| it["in"] == "header" && it["required"] == true);
        lines.extend(required.map(|it| header(&plain(&it["name"]), &plain(&it["example"]))));
        if let Some((status, answer)) = self.responses().next() {
            match members(&answer["content"]).next().map(|(kind, _)| kind) {
                Some(kind @ "text/event-stream") => {
                    lines.push(format!("-N {}", header("Accept", kind)))
                }
                Some(kind) if is_binary(kind) => lines.push("--fail --output answer".to_owned()),
                _ if status == "101" && !lines.iter().any(|it| it.contains("Upgrade:")) => {
                    lines.extend(WEBSOCKET.map(|(name, value)| header(name, value)));
                }
                _ if status.starts_with('3') => lines.push("--include".to_owned()),
                _ => {}
            }
        }
        // Only the leader answers the requests of Mesos, and curl would not take the token there by itself.
        if self.description.0["x-redirects"] == true
            && self.responses().all(|(status, _)| !status.starts_with('1'))
            && !lines.iter().any(|it| it == "--include")
        {
            lines.insert(1, "--location-trusted".to_owned());
        }
        if let Some((kind, body)) = self.bodies().next() {
            let example = &body["example"];
            let data = match kind {
                "application/x-www-form-urlencoded" => {
                    Vec::from_iter(members(example).map(|(name, value)| pair(name, value)))
                        .join("&")
                }
                _ if kind.ends_with("json") => example.to_string(),
                _ => plain(example),
            };
            lines.push(format!("{} --data-binary {}", header("Content-Type", kind), quoted(&data)));
        }
        lines.join(" \\\n  ")
    }
}

fn is_binary(media_type: &str) -> bool {
    ["octet-stream", "tar", "zip"].iter().any(|it| media_type.ends_with(it))
}

fn plain(value: &Value) -> String {
    value.as_str().map_or_else(|| value.to_string(), str::to_owned)
}

fn pair(name: &str, value: &Value) -> String {
    format!("{name}={}", utf8_percent_encode(&plain(value), IN_VALUES))
}

fn quoted(word: &str) -> String {
    format!("'{}'", word.replace('\'', r"'\''"))
}
