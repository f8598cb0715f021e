//! The manual at `/ui/manual`. It is part of the program, so it fits the version and needs no internet.

mod api;
mod search;

use std::collections::BTreeMap;
use std::sync::Arc;

use axum::Router;
use axum::extract::Path;
use axum::http::StatusCode;
use axum::http::header::CONTENT_TYPE;
use axum::http::request::Parts;
use axum::routing::get;
use console_data::ConsoleError;
use console_data::manual::{ADDRESS, Chapter, ChapterQuery, Matches, MatchesQuery, PICTURES_PATH};
use pulldown_cmark::{Event, Options, Parser, Tag, TagEnd, html};

use crate::ConsoleConfig;
use crate::reads::Source;

/// The name and the Markdown of every page.
const PAGES: &[(&str, &str)] = include!(concat!(env!("OUT_DIR"), "/manual.rs"));
const PICTURES: &[(&str, &[u8])] = include!(concat!(env!("OUT_DIR"), "/pictures.rs"));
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

impl Source for Manual {
    fn for_request(_: &ConsoleConfig, _: &Parts) -> Option<Arc<Self>> {
        Some(Arc::new(Self))
    }
}

impl Manual {
    pub(crate) async fn chapter(
        &self,
        ChapterQuery { name, text }: ChapterQuery,
    ) -> Result<Chapter, ConsoleError> {
        let is_search = name.is_empty() && !text.trim().is_empty();
        let found = if is_search { Some(search::results(&text)) } else { chapter(&name) };
        found.ok_or_else(|| ConsoleError::NotFound { what: format!("The manual's page `{name}`") })
    }

    pub(crate) async fn matches(&self, query: MatchesQuery) -> Result<Matches, ConsoleError> {
        Ok(search::best(&query.text))
    }
}

pub(crate) fn routes() -> Router {
    let picture = async |Path(name): Path<String>| {
        let kind = if name.ends_with(".svg") { "image/svg+xml" } else { "image/png" };
        let found = PICTURES.iter().find(|(it, _)| *it == name).ok_or(StatusCode::NOT_FOUND);
        found.map(|(_, bytes)| ([(CONTENT_TYPE, kind)], *bytes))
    };
    Router::new().route(&format!("{PICTURES_PATH}/{{name}}"), get(picture))
}

/// The page `name`, or without one the table of contents.
fn chapter(name: &str) -> Option<Chapter> {
    let name = name.trim_end_matches(".md");
    let markdown = match (name, PAGES.iter().find(|(it, _)| *it == name)) {
        ("", _) => {
            let contents = README.split_once("## Manual\n\n")?.1.split_once("\n\n")?.0;
            format!("# Manual\n\nEnglish · [中文](readme.zh.md)\n\n{contents}\n\n{ABOUT}")
        }
        ("api", Some((_, page))) => page.replacen('\n', &format!("\n\n{}\n", api::links()), 1),
        (_, Some((_, page))) => with_index(page),
        (_, None) => api::page(name)?,
    };
    let title = markdown.lines().next()?.trim_start_matches("# ").replace('`', "");
    let html = render(&markdown);
    let is_chinese = name.ends_with(".zh");
    Some(Chapter {
        title,
        html: if is_chinese { format!("<div lang=\"zh-CN\">{html}</div>") } else { html },
    })
}

fn with_index(markdown: &str) -> String {
    if markdown.len() <= SHORT_BYTES {
        return markdown.to_owned();
    }
    let sections = markdown.lines().filter_map(|it| it.strip_prefix("## "));
    let links = Vec::from_iter(sections.map(|it| format!("[{it}](#{})", anchor(it))));
    // A page that exists in two languages names the other one first.
    let opening = if markdown.contains("\n\nEnglish · [") || markdown.contains(") · 中文\n") {
        2
    } else {
        1
    };
    let mut blocks = Vec::from_iter(markdown.splitn(opening + 1, "\n\n").map(str::to_owned));
    blocks.insert(opening, links.join(" · "));
    blocks.join("\n\n")
}

fn render(markdown: &str) -> String {
    let (mut leads_out, mut anchors) = (false, Anchors::default());
    let events = Parser::new_ext(markdown, Options::ENABLE_TABLES).into_offset_iter();
    let events = events.filter_map(|(mut event, source)| {
        match &mut event {
            Event::Start(Tag::Heading { id, .. }) => {
                *id = Some(anchors.of(&markdown[source]).into());
            }
            // A link to another file of the repository becomes plain text, and so does a picture there.
            Event::Start(Tag::Link { dest_url, .. }) => {
                leads_out = dest_url.starts_with("../") || dest_url.starts_with("examples/");
                *dest_url = (!leads_out).then(|| target(dest_url))?.into();
            }
            Event::Start(Tag::Image { dest_url, .. }) => {
                leads_out = dest_url.starts_with("../");
                *dest_url =
                    format!("{PICTURES_PATH}/{}", dest_url.strip_prefix("pictures/")?).into();
            }
            Event::End(TagEnd::Link | TagEnd::Image) if leads_out => return None,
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
    use std::collections::BTreeSet;

    use console_data::query_pairs;

    use super::*;
    use crate::tests::{assert_has, cluster, get};

    #[test]
    fn every_link_leads_to_a_page_and_a_heading() {
        let names = PAGES.iter().map(|(name, _)| *name).chain([""]);
        let address = |name: &str| format!("{ADDRESS}/{name}").trim_end_matches('/').to_owned();
        let mut pages: BTreeMap<_, _> =
            names.map(|it| (address(it), chapter(it).unwrap().html)).collect();
        pages.extend(api::pages().iter().map(|(name, page)| (address(name), render(page))));
        for (path, html) in &pages {
            let links = html.split(" href=\"").skip(1).filter_map(|it| it.split('"').next());
            for link in links.filter(|it| !it.contains("://")) {
                let (to, id) = link.split_once('#').unwrap_or((link, ""));
                // Chinese headings are escaped in links.
                let id = String::from_iter(query_pairs(&format!("id={id}")).map(|(_, id)| id));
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

    #[tokio::test]
    async fn every_picture_is_shown_and_served() {
        let html = String::from_iter(PAGES.iter().map(|(_, page)| render(page)));
        let shown = html.split("<img src=\"").skip(1).filter_map(|it| it.split('"').next());
        let kept = PICTURES.iter().map(|(name, _)| format!("{PICTURES_PATH}/{name}"));
        assert_eq!(BTreeSet::from_iter(shown.map(str::to_owned)), BTreeSet::from_iter(kept));
        let drawing = get(cluster(), &format!("{PICTURES_PATH}/concepts.svg"), &[]).await;
        assert_eq!(drawing.headers["content-type"], "image/svg+xml");
        assert_has(
            &get(cluster(), "/ui/manual/concepts.zh", &[]).await,
            &["<div lang=\"zh-CN\">", "concepts.zh.svg"],
        );
    }

    #[test]
    fn a_page_opens_with_its_purpose_and_an_example() {
        // These teach by other means, or are for those who change Ekiden.
        let others =
            ["concepts", "tutorial", "compose-tutorial", "production", "readme", "internals"];
        let pages =
            PAGES.iter().filter(|(name, _)| !others.contains(&name.trim_end_matches(".zh")));
        let is_good = |page: &str| {
            let opening = page.split("\n## ").next().unwrap().split("\n| ").next().unwrap();
            let purpose = opening.split("\n\n").nth(1).unwrap_or_default();
            purpose.contains(['.', ':']) && !purpose.starts_with("```") && opening.contains("\n```")
        };
        let bad = Vec::from_iter(pages.filter(|(_, page)| !is_good(page)).map(|(name, _)| name));
        assert!(bad.is_empty(), "{bad:?}");
    }

    #[test]
    fn only_the_changelog_names_versions() {
        let minor: u32 = env!("CARGO_PKG_VERSION_MINOR").parse().unwrap();
        let versions = BTreeSet::from_iter((1..=minor).map(|it| format!("0.{it}.0")));
        let pages =
            PAGES.iter().filter(|(name, _)| *name != "changelog").chain(&[("README", README)]);
        for (name, page) in pages {
            let mut words = page.split(|it: char| !it.is_ascii_digit() && it != '.');
            assert_eq!(
                words.find(|it| versions.contains(it.trim_end_matches('.'))),
                None,
                "{name}"
            );
        }
    }

    #[test]
    fn the_changelog_begins_with_this_release() {
        let (_, page) = PAGES.iter().find(|(name, _)| *name == "changelog").unwrap();
        let first = page.lines().find_map(|it| it.strip_prefix("## "));
        assert_eq!(first, Some(env!("CARGO_PKG_VERSION")));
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
        assert_has(&get(cluster(), "/", &[]).await, &["/ui/manual/api-5050", "/ui/manual#about"]);
        assert_has(
            &get(cluster(), ADDRESS, &[]).await,
            &["/ui/manual/spark", "id=\"about\"", env!("CARGO_PKG_VERSION")],
        );
        for path in ["/ui/manual/nothing", "/ui/manualspark", "/ui/manual/../docs/spark"] {
            assert_eq!(get(cluster(), path, &[]).await.status, 404, "{path}");
        }
    }
}
