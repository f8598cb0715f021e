//! Finds the sections of the manual that have all the words of a text.
//!
//! The manual is small enough to be read through for each search, so there is no index of words.

use std::cmp::Reverse;
use std::ops::Range;
use std::sync::LazyLock;

use console_data::manual::{self, ADDRESS, Chapter, Matches};
use pulldown_cmark::{Event, Options, Parser, Tag, TagEnd, html};

use super::{Anchors, PAGES, api, loading_links};

/// How many sections Ctrl+K offers.
const OFFERED: usize = 3;
/// How many the page of results lists.
const LISTED: usize = 50;
/// Further words are left out.
const MAX_WORDS: usize = 8;
/// How many bytes an excerpt has before and after the first word that was found.
const CONTEXT: (usize, usize) = (70, 170);

static SECTIONS: LazyLock<Vec<Section>> = LazyLock::new(|| {
    let mut all = Vec::from_iter(PAGES.iter().flat_map(|(name, text)| sections(name, text)));
    for (name, text) in api::pages() {
        // The same types stand on many pages.
        let operations = text.split_once("\n## Types\n").map_or("", |(before, _)| before);
        all.extend(
            sections(&name, operations)
                .into_iter()
                .skip(1)
                .map(|it| Section { is_operation: true, ..it }),
        );
    }
    all
});

/// A heading, and what follows until the next one. Nothing in it is Markdown.
#[derive(Default)]
struct Section {
    path: String,
    /// The title of the page; empty for the page's first section, whose heading that is.
    page: String,
    heading: String,
    text: String,
    /// Whether it is from the description of the API. Such sections come after the others.
    is_operation: bool,
}

impl Section {
    fn title(&self) -> String {
        let Self { page, heading, .. } = self;
        if page.is_empty() { heading.clone() } else { format!("{page} › {heading}") }
    }

    /// A word counts most in the title of a page, then in a heading. `None` unless the section has all the words.
    fn score(&self, words: &[String]) -> Option<usize> {
        let of_heading = if self.page.is_empty() { 30 } else { 20 };
        let places = [(&self.heading, of_heading, 1), (&self.page, 8, 1), (&self.text, 1, 6)];
        let places = places.map(|(text, weight, most)| (text.to_ascii_lowercase(), weight, most));
        let of_word = |word: &String| {
            let count = |(text, weight, most): &(String, usize, usize)| {
                weight * occurrences(text, word).take(*most).count()
            };
            Some(places.iter().map(count).sum::<usize>()).filter(|score| *score > 0)
        };
        words.iter().map(of_word).sum()
    }
}

fn sections(name: &str, markdown: &str) -> Vec<Section> {
    let (mut all, mut anchors, mut is_heading) = (Vec::<Section>::new(), Anchors::default(), false);
    for (event, source) in Parser::new_ext(markdown, Options::ENABLE_TABLES).into_offset_iter() {
        let text = match &event {
            Event::Start(Tag::Heading { .. }) => {
                let anchor = anchors.of(&markdown[source]);
                let (path, page) = match all.first() {
                    Some(first) => (format!("/{name}#{anchor}"), first.heading.clone()),
                    None => (format!("/{name}"), String::new()),
                };
                all.push(Section { path, page, ..Section::default() });
                is_heading = true;
                continue;
            }
            Event::End(TagEnd::Heading(_)) => {
                is_heading = false;
                continue;
            }
            Event::Text(text) | Event::Code(text) | Event::InlineHtml(text) => &**text,
            Event::SoftBreak | Event::End(TagEnd::Paragraph | TagEnd::Item | TagEnd::TableCell) => {
                " "
            }
            _ => continue,
        };
        if let Some(section) = all.last_mut() {
            if is_heading { &mut section.heading } else { &mut section.text }.push_str(text);
        }
    }
    all
}

/// The words in lower case. A plural also finds its singular, since a word is found by its beginning.
fn words(text: &str) -> Vec<String> {
    let stem = |word: &str| {
        let word = word.trim_matches(|it: char| "\"“”?,.".contains(it)).to_ascii_lowercase();
        word.strip_suffix('s').filter(|it| it.len() > 3).map(str::to_owned).unwrap_or(word)
    };
    text.split_whitespace().take(MAX_WORDS).map(stem).filter(|it| !it.is_empty()).collect()
}

/// Where words of `text` begin with `word`. Both are in lower case.
fn occurrences<'a>(text: &'a str, word: &'a str) -> impl Iterator<Item = Range<usize>> + 'a {
    let begins_word = |at: &usize| !text[..*at].ends_with(|it: char| it.is_ascii_alphanumeric());
    text.match_indices(word).map(|(at, _)| at).filter(begins_word).map(|at| at..at + word.len())
}

/// The best first.
fn matching(words: &[String]) -> Vec<&'static Section> {
    if words.is_empty() {
        return Vec::new();
    }
    let mut found: Vec<_> = SECTIONS.iter().filter_map(|it| Some((it.score(words)?, it))).collect();
    found.sort_by_key(|(score, it)| (it.is_operation, Reverse(*score)));
    found.into_iter().map(|(_, section)| section).collect()
}

pub(super) fn best(text: &str) -> Matches {
    let found = matching(&words(text));
    let named = |it: &&Section| manual::Section { title: it.title(), path: it.path.clone() };
    let sections = found.iter().take(OFFERED).map(named).collect();
    Matches { sections, more: found.len().saturating_sub(OFFERED) }
}

/// The page of results.
pub(super) fn results(text: &str) -> Chapter {
    let (words, title) = (words(text), format!("“{}”", console_data::shortened(text.trim())));
    let found = matching(&words);
    if found.is_empty() {
        return Chapter { title, html: String::new() };
    }
    let tag = |html: String| Event::InlineHtml(html.into());
    let count = match found.len() {
        1 => "One section has".to_owned(),
        count @ ..=LISTED => format!("{count} sections have"),
        count => format!("The best {LISTED} of {count} sections with"),
    };
    let heading = Event::Text(format!("{count} {title}").into());
    let mut events = vec![tag("<h1>".into()), heading, tag("</h1>".into())];
    for section in found.into_iter().take(LISTED) {
        events.push(tag(format!("<h2><a href=\"{ADDRESS}{}\">", section.path)));
        events.extend([Event::Text(section.title().into()), tag("</a></h2><p>".into())]);
        events.extend(excerpt(&section.text, &words));
        events.push(tag("</p>".into()));
    }
    let mut page = String::new();
    html::push_html(&mut page, events.into_iter());
    Chapter { title, html: loading_links(&page) }
}

/// The text around the first of the words, with all of them marked.
fn excerpt<'a>(text: &'a str, words: &[String]) -> Vec<Event<'a>> {
    let lower = text.to_ascii_lowercase();
    let mut marks: Vec<_> = words.iter().flat_map(|word| occurrences(&lower, word)).collect();
    marks.sort_by_key(|mark| mark.start);
    let first = marks.first().map_or(0, |mark| mark.start);
    let gaps = || text.match_indices(' ').map(|(at, _)| at);
    let start = gaps().take_while(|at| at + CONTEXT.0 < first).last().unwrap_or(0);
    let end = gaps().find(|at| *at > first + CONTEXT.1).unwrap_or(text.len());
    let (mut events, mut at) =
        (Vec::from_iter((start > 0).then(|| Event::Text("…".into()))), start);
    for mark in marks {
        if mark.start >= at && mark.end <= end {
            events.extend([
                Event::Text(text[at..mark.start].into()),
                Event::InlineHtml("<mark>".into()),
                Event::Text(text[mark.clone()].into()),
                Event::InlineHtml("</mark>".into()),
            ]);
            at = mark.end;
        }
    }
    events.push(Event::Text(text[at..end].into()));
    events.extend((end + 1 < text.len()).then(|| Event::Text(" …".into())));
    events
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::manual::chapter;

    #[test]
    fn the_page_about_a_word_comes_before_those_that_mention_it() {
        for (text, page) in [
            ("domain", "/domains"),
            ("createApp", "/api-8080-apps#createapp"),
            ("教程", "/tutorial.zh"),
            ("Snapshots", "/snapshots"),
            ("host volumes", "/volumes#host-volumes"),
        ] {
            let Matches { sections, .. } = best(text);
            assert!(sections[0].path.starts_with(page), "{text}: {sections:?}");
        }
        assert!(best("certificate").more > 0);
        for text in ["", " ? ", "ertificate", "certificate zzz"] {
            assert_eq!(best(text), Matches::default(), "{text}");
        }
    }

    #[test]
    fn every_section_has_the_address_of_its_heading() {
        for (name, markdown) in PAGES {
            let html = chapter(name).unwrap().html;
            for section in sections(name, markdown).iter().skip(1) {
                let (_, id) = section.path.split_once('#').unwrap();
                assert!(html.contains(&format!(" id=\"{id}\"")), "{}", section.path);
            }
        }
    }

    #[test]
    fn an_excerpt_marks_overlapping_words_once_and_escapes_the_rest() {
        let text = format!("{}日志 <b> Snapshot {}", "before ".repeat(20), "after ".repeat(40));
        let mut page = String::new();
        html::push_html(&mut page, excerpt(&text, &words("snapshots snap")).into_iter());
        assert!(page.contains("日志 &lt;b&gt; <mark>Snapshot</mark> after"), "{page}");
        assert!(page.starts_with("… before") && page.ends_with("after …"), "{page}");
    }
}
