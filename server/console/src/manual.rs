//! The manual at `/ui/manual`. It is part of the program, so it fits the version and needs no internet.

mod search;

use std::collections::BTreeMap;

use axum::extract::RawQuery;
use axum::routing::get;
use axum::{Json, Router};
use console_data::manual::{ADDRESS, Chapter, FIND_PATH, PATH};
use console_data::query_pairs;
use kit::backend::{BackendFuture, ConsoleError};
use kit::manual::ManualBackend;
use pulldown_cmark::{Event, Options, Parser, Tag, TagEnd, html};

/// The name and the Markdown of every page.
const PAGES: &[(&str, &str)] = include!(concat!(env!("OUT_DIR"), "/manual.rs"));
/// The former names of pages that have become part of others.
const MERGED: [(&str, &str); 3] =
    [("changes", "history"), ("moving", "maintenance"), ("overview", "application-console")];
/// A longer page begins with links to its sections.
const SHORT_BYTES: usize = 8_000;
const README: &str = include_str!("../../../README.md");
const ABOUT: &str = concat!(
    "## About\n\nThis is Ekiden ",
    env!("CARGO_PKG_VERSION"),
    ", under the Apache License 2.0. ",
    "It answers as Mesos 1.11 and Marathon 1.11. Its font is Inter, under the Open Font License.",
);

pub(crate) struct Manual;

impl ManualBackend for Manual {
    fn chapter(&self, name: String, text: String) -> BackendFuture<'_, Chapter> {
        let is_search = name.is_empty() && !text.trim().is_empty();
        let found = if is_search { Some(search::results(&text)) } else { chapter(&name) };
        let missing = || ConsoleError::NotFound { what: format!("The manual's page `{name}`") };
        Box::pin(std::future::ready(found.ok_or_else(missing)))
    }
}

pub(crate) fn routes() -> Router {
    fn value(RawQuery(query): &RawQuery, name: &str) -> String {
        let found = query_pairs(query.as_deref().unwrap_or_default()).find(|(key, _)| key == name);
        found.map(|(_, value)| value).unwrap_or_default()
    }
    let page = async |query: RawQuery| {
        crate::api::reply(Manual.chapter(value(&query, "page"), value(&query, "q")).await)
    };
    let find = async |query: RawQuery| Json(search::best(&value(&query, "q")));
    Router::new().route(PATH, get(page)).route(FIND_PATH, get(find))
}

/// The page `name`, or without one the table of contents.
fn chapter(name: &str) -> Option<Chapter> {
    let markdown = match name {
        "" => {
            let contents = README.split_once("## Manual\n\n")?.1.split_once("\n\n")?.0;
            &format!("# Manual\n\n{contents}\n\n{ABOUT}")
        }
        name => {
            let name = name.trim_end_matches(".md");
            let name = MERGED.iter().find(|(it, _)| *it == name).map_or(name, |(_, now)| now);
            PAGES.iter().find(|(it, _)| *it == name)?.1
        }
    };
    let title = markdown.lines().next()?.trim_start_matches("# ").replace('`', "");
    Some(Chapter { title, html: render(&with_index(markdown)) })
}

fn with_index(markdown: &str) -> String {
    if markdown.len() <= SHORT_BYTES {
        return markdown.to_owned();
    }
    let sections = markdown.lines().filter_map(|it| it.strip_prefix("## "));
    let links = Vec::from_iter(sections.map(|it| format!("[{it}](#{})", anchor(it))));
    markdown.replacen('\n', &format!("\n\n{}\n", links.join(" · ")), 1)
}

fn render(markdown: &str) -> String {
    let (mut leads_out, mut anchors) = (false, Anchors::default());
    let events = Parser::new_ext(markdown, Options::ENABLE_TABLES).into_offset_iter();
    let events = events.filter_map(|(mut event, source)| {
        match &mut event {
            Event::Start(Tag::Heading { id, .. }) => {
                *id = Some(anchors.of(&markdown[source]).into());
            }
            // A link to another file of the repository becomes plain text.
            Event::Start(Tag::Link { dest_url, .. }) => {
                leads_out = dest_url.starts_with("../");
                *dest_url = (!leads_out).then(|| target(dest_url))?.into();
            }
            Event::End(TagEnd::Link) if leads_out => return None,
            Event::Html(text) | Event::InlineHtml(text) => return Some(Event::Text(text.clone())),
            _ => {}
        }
        Some(event)
    });
    let mut page = String::new();
    html::push_html(&mut page, events);
    // Wide ones scroll, also by keyboard.
    loading_links(&page)
        .replace("<pre>", r#"<pre tabindex="0">"#)
        .replace("<table>", r#"<table tabindex="0">"#)
        .replace("<th></th>", "<td></td>")
}

/// The router would look for a link's heading before the text has come, so the browser follows these links itself.
fn loading_links(html: &str) -> String {
    html.replace("<a href=\"/", "<a rel=\"external\" href=\"/")
}

/// Numbers the equal headings of one page.
#[derive(Default)]
struct Anchors(BTreeMap<String, usize>);

impl Anchors {
    fn of(&mut self, heading: &str) -> String {
        let name = anchor(heading);
        let repeat = *self.0.entry(name.clone()).and_modify(|it| *it += 1).or_insert(0);
        if repeat == 0 { name } else { format!("{name}-{repeat}") }
    }
}

/// The fragment by which Markdown links to a heading.
fn anchor(heading: &str) -> String {
    let mut words = heading.trim_start_matches('#').trim().to_lowercase().replace(' ', "-");
    words.retain(|it| it.is_alphanumeric() || "-_".contains(it));
    words
}

fn target(link: &str) -> String {
    match link.trim_start_matches("server/docs/").split_once(".md") {
        Some((name, fragment)) if !name.contains('/') => format!("{ADDRESS}/{name}{fragment}"),
        _ => link.to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tests::{assert_has, cluster, get};

    #[test]
    fn every_link_leads_to_a_page_and_a_heading() {
        let names = PAGES.iter().map(|(name, _)| *name).chain([""]);
        let address = |name| format!("{ADDRESS}/{name}").trim_end_matches('/').to_owned();
        let pages: BTreeMap<_, _> =
            names.map(|it| (address(it), chapter(it).unwrap().html)).collect();
        for (path, html) in &pages {
            let links = html.split(" href=\"").skip(1).filter_map(|it| it.split('"').next());
            for link in links.filter(|it| !it.contains("://")) {
                let (to, id) = link.split_once('#').unwrap_or((link, ""));
                let page = pages.get(if to.is_empty() { path.as_str() } else { to });
                assert!(
                    page.is_some_and(|it| it.contains(&format!(" id=\"{id}"))),
                    "{link} in {path}"
                );
            }
        }
    }

    #[test]
    fn the_contents_list_every_page_for_users() {
        let contents = chapter("").unwrap().html;
        for (name, _) in PAGES.iter().filter(|(name, _)| *name != "internals") {
            assert!(contents.contains(&format!("\"{ADDRESS}/{name}\"")), "{name}");
        }
    }

    #[test]
    fn the_address_of_a_merged_page_leads_to_its_text() {
        for (name, words) in [
            ("changes", "A record"),
            ("moving", "How apps leave an agent"),
            ("overview", "Last log lines"),
        ] {
            assert!(chapter(name).unwrap().html.contains(words), "{name}");
        }
    }

    #[test]
    fn a_long_page_links_to_its_sections_and_numbers_equal_headings() {
        let html = chapter("flags.md").unwrap().html;
        for part in [
            "href=\"#ekiden-agent-flags-of-the-mesos-agent\"",
            "id=\"refused\"",
            "id=\"refused-2\"",
        ] {
            assert_eq!(html.matches(part).count(), 1, "{part}");
        }
    }

    #[tokio::test]
    async fn a_page_has_the_top_bar_and_a_search_whose_text_stays_text() {
        let page = get(cluster(), "/ui/manual/volumes", &[]).await;
        assert_has(
            &page,
            &["data-testid=\"nav-agents\"", "Search the manual", "id=\"host-volumes\""],
        );
        let found = get(cluster(), "/ui/manual?q=host+volumes", &[]).await;
        assert_has(&found, &["href=\"/ui/manual/volumes#host-volumes\"", "<mark>"]);
        let none = get(cluster(), "/ui/manual?q=%3Cimg+src%3Dx%3E+zzz", &[]).await;
        assert_has(&none, &["No section has all of these words."]);
        assert!(!none.body.contains("<img src=x>"));
    }

    #[tokio::test]
    async fn the_help_menu_leads_to_the_manual_the_api_and_the_version() {
        assert_has(
            &get(cluster(), "/", &[]).await,
            &["/ui/manual/operator-api", "/ui/manual#about"],
        );
        assert_has(
            &get(cluster(), ADDRESS, &[]).await,
            &["/ui/manual/spark", "id=\"about\"", env!("CARGO_PKG_VERSION")],
        );
        for path in ["/ui/manual/nothing", "/ui/manualspark", "/ui/manual/../docs/spark"] {
            assert_eq!(get(cluster(), path, &[]).await.status, 404, "{path}");
        }
    }
}
