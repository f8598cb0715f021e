//! `/help`: lists the endpoints and serves a help page for each one, as Markdown, HTML or JSON.
//!
//! The pages come from the text files in `help/`. Within a file, blank lines separate the pages. A page's first line
//! holds the endpoint's path and HTTP methods, its second line is a summary, and each further line is a paragraph.

use std::collections::BTreeMap;

use axum::http::{HeaderMap, StatusCode, header};
use axum::response::{Html, IntoResponse as _, Response};
use serde_json::{Value, json};

use crate::query::Query;

/// The help pages of either the master or the agent.
#[derive(Debug, Clone, Copy)]
pub struct Help {
    /// The name of the process. Each endpoint path may optionally start with this name as its first segment.
    process: &'static str,
    pages: &'static str,
}

pub const MASTER: Help = Help { process: "master", pages: include_str!("help/master.txt") };
pub const AGENT: Help = Help { process: "slave(1)", pages: include_str!("help/agent.txt") };

struct Page {
    path: &'static str,
    methods: &'static str,
    summary: &'static str,
    details: &'static str,
}

impl Help {
    /// Answers `/help/TOPIC`. The topic is already percent-decoded, and is an endpoint path, a path prefix, or empty.
    pub fn answer(self, topic: &str, query: &Query, headers: &HeaderMap) -> Response {
        let pages = self.about(topic.trim_matches('/'));
        if pages.is_empty() {
            let problem = format!("There is no help on '{topic}'. See /help for all endpoints.");
            return (StatusCode::NOT_FOUND, problem).into_response();
        }
        let accepted = headers.get(header::ACCEPT).and_then(|value| value.to_str().ok());
        if query.get("format") == Some("json") {
            crate::json(query, &by_process(&pages))
        } else if accepted.is_some_and(|types| types.contains("text/html")) {
            Html(html(&pages)).into_response()
        } else if let [page] = pages.as_slice() {
            page.markdown().into_response()
        } else {
            let lines: Vec<_> =
                pages.iter().map(|it| format!("- `{}`: {}", it.path, it.summary)).collect();
            format!("# Endpoints\n\nSee `/help/PATH` for details.\n\n{}\n", lines.join("\n"))
                .into_response()
        }
    }

    fn about(self, topic: &str) -> Vec<Page> {
        let files = [self.pages, include_str!("help/shared.txt")];
        let texts = files.into_iter().flat_map(|file| file.split("\n\n"));
        let mut pages: Vec<_> = texts.filter_map(Page::parse).collect();
        let paths = [format!("/{topic}"), format!("/{}/{topic}", self.process)];
        if let Some(at) = pages.iter().position(|page| paths.iter().any(|path| path == page.path)) {
            return vec![pages.swap_remove(at)];
        }
        let folders = paths.map(|path| path + "/");
        pages.retain(|page| {
            topic.is_empty() || folders.iter().any(|it| page.path.starts_with(it.as_str()))
        });
        pages
    }
}

impl Page {
    fn parse(text: &'static str) -> Option<Self> {
        let mut lines = text.trim_end().splitn(3, '\n');
        let (path, methods) = lines.next()?.split_once(' ')?;
        Some(Self {
            path,
            methods,
            summary: lines.next()?,
            details: lines.next().unwrap_or_default(),
        })
    }

    fn markdown(&self) -> String {
        let Self { path, methods, summary, details } = self;
        format!("# {methods} {path}\n\n{summary}\n\n{}\n", details.replace('\n', "\n\n"))
    }
}

fn by_process(pages: &[Page]) -> Value {
    let mut processes: BTreeMap<&str, Vec<Value>> = BTreeMap::new();
    for page in pages {
        let path = page.path.trim_start_matches('/');
        let (id, name) = path.split_once('/').unwrap_or((path, ""));
        let endpoint = json!({"name": format!("/{name}"), "text": page.markdown()});
        processes.entry(id).or_default().push(endpoint);
    }
    let list: Vec<_> =
        processes.iter().map(|(id, all)| json!({"id": id, "endpoints": all})).collect();
    json!({"processes": list})
}

/// Renders help pages as HTML. Nothing needs escaping: the output includes no part of the request, and a test checks
/// that the text of the pages contains no markup.
fn html(pages: &[Page]) -> String {
    let mut html = "<!DOCTYPE html><html lang=en><meta name=color-scheme content='light dark'>\
        <title>Endpoints</title><h1><a href=/help>Endpoints</a></h1><dl>"
        .to_owned();
    for Page { path, methods, summary, .. } in pages {
        html += &format!("<dt>{methods} <a href='/help{path}'>{path}</a><dd><p>{summary}");
    }
    if let [page] = pages {
        html += "<p>";
        for (at, part) in page.details.split('`').enumerate() {
            let is_code = at % 2 == 1;
            let text =
                if is_code { format!("<code>{part}</code>") } else { part.replace('\n', "<p>") };
            html += &text;
        }
    }
    html + "</dl></html>"
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_page_is_complete_and_found_by_its_path() {
        for help in [MASTER, AGENT] {
            for page in help.about("") {
                assert!(page.summary.ends_with('.') && !page.details.is_empty(), "{}", page.path);
                assert!(!page.markdown().contains(['<', '&']), "{}", page.path);
                assert_eq!(help.about(&page.path[1..])[0].summary, page.summary);
            }
            assert_eq!(help.about("state")[0].path, format!("/{}/state", help.process));
            assert!(help.about("files").len() > 1 && help.about("fil").is_empty());
        }
        assert!(html(&MASTER.about("slaves")).contains("<code>slave_id</code>"));
    }
}
