//! The manual at `/ui/manual`. It is part of the program, so it fits the version and needs no internet.

use std::collections::BTreeMap;

use app::manual::{ADDRESS, Chapter};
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

/// The page at `path`, if it is one of the manual's.
pub(crate) fn chapter(path: &str) -> Option<Chapter> {
    let markdown = match path.strip_prefix(ADDRESS)?.trim_end_matches('/') {
        "" => {
            let contents = README.split_once("## Manual\n\n")?.1.split_once("\n\n")?.0;
            &format!("# Manual\n\n{contents}\n\n{ABOUT}")
        }
        name => {
            let name = name.strip_prefix('/')?.trim_end_matches(".md");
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
    let (mut leads_out, mut repeats) = (false, BTreeMap::<String, usize>::new());
    let events = Parser::new_ext(markdown, Options::ENABLE_TABLES).into_offset_iter();
    let events = events.filter_map(|(mut event, source)| {
        match &mut event {
            Event::Start(Tag::Heading { id, .. }) => {
                let name = anchor(&markdown[source]);
                let repeat = *repeats.entry(name.clone()).and_modify(|it| *it += 1).or_insert(0);
                *id = Some(if repeat == 0 { name } else { format!("{name}-{repeat}") }.into());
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
    page.replace("<pre>", r#"<pre tabindex="0">"#)
        .replace("<table>", r#"<table tabindex="0">"#)
        .replace("<th></th>", "<td></td>")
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
        let paths =
            PAGES.iter().map(|(name, _)| format!("{ADDRESS}/{name}")).chain([ADDRESS.to_owned()]);
        let pages: BTreeMap<_, _> =
            paths.map(|it| (it.clone(), chapter(&it).unwrap().html)).collect();
        for (path, html) in &pages {
            let links = html.split("<a href=\"").skip(1).filter_map(|it| it.split('"').next());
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
        let contents = chapter(ADDRESS).unwrap().html;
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
            assert!(chapter(&format!("{ADDRESS}/{name}")).unwrap().html.contains(words), "{name}");
        }
    }

    #[test]
    fn a_long_page_links_to_its_sections_and_numbers_equal_headings() {
        let html = chapter("/ui/manual/flags.md").unwrap().html;
        for part in [
            "href=\"#ekiden-agent-flags-of-the-mesos-agent\"",
            "id=\"refused\"",
            "id=\"refused-2\"",
        ] {
            assert_eq!(html.matches(part).count(), 1, "{part}");
        }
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
