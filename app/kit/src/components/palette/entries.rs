//! Decides what the palette lists, and in which order.

use console_data::manual::Matches;
use console_data::{Closeness, FindResults, MAX_RESULTS, Pattern, escape};

use super::places;
use super::things::{self, Thing};
use super::verbs::{Order, Verb};
use crate::boot::Boot;
use crate::format;
use crate::i18n::palette::{PaletteWords, scale_to};
use crate::link::Link;

/// What choosing an entry does.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Step {
    Go(Link),
    /// Replaces the typed text.
    Type(String),
    ShowMore,
    SignOut,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Entry {
    pub(super) icon: &'static str,
    pub(super) name: String,
    pub(super) note: String,
    pub(super) step: Step,
}

impl Entry {
    pub(super) fn new(icon: &'static str, name: &str, note: &str, step: Step) -> Self {
        Self { icon, name: name.to_owned(), note: note.to_owned(), step }
    }
}

/// What the server has found for some text.
#[derive(Debug, Clone, Default)]
pub(super) struct Answer {
    pub(super) text: String,
    /// For the text as a name. "shop web" could also be "stop web" with a typo.
    pub(super) named: FindResults,
    /// For what it has beside a verb.
    pub(super) targets: FindResults,
    pub(super) manual: Matches,
    pub(super) has_failed: bool,
}

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct Listing {
    pub(super) entries: Vec<Entry>,
    pub(super) remark: Option<&'static str>,
}

/// Entries that stay together, and how close the first of them is.
type Block = (Closeness, Vec<Entry>);

/// `address` is that of the open page.
pub(super) fn listing(boot: &Boot, address: &str, answer: &Answer) -> Listing {
    let (words, path) = (PaletteWords::of(boot.lang), without_query(address));
    let (order, here) = (Order::parse(&answer.text), Thing::at(path));
    let is_blank = answer.text.trim().is_empty();
    let mut blocks = Vec::new();
    if is_blank {
        blocks
            .extend(here.map(|app| (Closeness::Whole, commands(boot, &Verb::COMMON, &app, None))));
        blocks.push((Closeness::Whole, places::all(boot, boot.lang, address)));
    } else {
        let alone = order.as_ref().filter(|it| it.target.is_empty()).zip(here);
        blocks.extend(
            alone.map(|(it, app)| (it.closeness, commands(boot, &it.verbs, &app, it.instances))),
        );
        blocks.extend(named(boot, answer));
        blocks.extend(matching_places(boot, address, &Pattern::new(&answer.text)));
        blocks.extend(order.iter().flat_map(|order| ordered(boot, order, answer)));
    }
    blocks.retain(|(_, entries)| !entries.is_empty());
    let is_guess = blocks.iter().all(|(closeness, _)| *closeness == Closeness::Typo);
    blocks.retain(|(closeness, _)| is_guess || *closeness < Closeness::Typo);
    blocks.sort_by_key(|(closeness, _)| *closeness);
    let mut entries = Vec::new();
    for entry in blocks.into_iter().flat_map(|(_, it)| it).map(|it| leaving(path, it)) {
        if !entries.contains(&entry) {
            entries.push(entry);
        }
    }
    let order = order.filter(|it| it.closeness == Closeness::Whole && entries.is_empty());
    let remark = match order {
        _ if answer.has_failed => Some(words.failed),
        _ if is_blank => Some(words.example),
        Some(order) if !order.verbs.iter().any(|it| it.is_open_to(&boot.role())) => {
            Some(words.not_allowed)
        }
        Some(order) if order.target.is_empty() => Some(words.needs_name),
        _ if entries.is_empty() => answer.manual.sections.is_empty().then_some(words.nothing),
        _ => is_guess.then_some(words.similar),
    };
    // The manual has most words somewhere, so it must not stand in for a command that lacks its name or its rights.
    if !entries.is_empty() || remark.is_none() {
        entries.extend(in_manual(boot, answer));
    }
    Listing { entries, remark }
}

fn in_manual(boot: &Boot, Answer { text, manual, .. }: &Answer) -> Vec<Entry> {
    let words = PaletteWords::of(boot.lang);
    let entry = |icon, name: &str, rest: &str| {
        let link = Link::to(boot, boot.kind, &format!("/manual{rest}")).loaded();
        Entry::new(icon, name, words.section, Step::Go(link))
    };
    let more = (manual.more > 0).then(|| {
        let name = format!("{} ({})", words.more_sections, format::count(manual.more as u64));
        entry("more", &name, &format!("?q={}", escape(text.trim())))
    });
    manual.sections.iter().map(|it| entry("help", &it.title, &it.path)).chain(more).collect()
}

/// The things that have the text in their names, and the usual commands for the best of them.
fn named(boot: &Boot, answer: &Answer) -> Vec<Block> {
    let (words, pattern) = (PaletteWords::of(boot.lang), Pattern::new(&answer.text));
    let mut blocks = by_kind(boot, &answer.named, &pattern, &|thing| {
        vec![Entry::new(
            thing.icon(),
            &thing.name(),
            &thing.note(words),
            Step::Go(thing.page(boot, "")),
        )]
    });
    let all = things::kinds(&answer.named, words).into_iter().flat_map(|kind| kind.things);
    if let Some(best) = all.min_by_key(|it| it.closeness(&pattern)) {
        // Before an app's instances, but after the instance that was asked for.
        let is_task = matches!(best, Thing::Instance(..));
        let at = blocks.len() - usize::from(!is_task && !answer.named.tasks.is_empty());
        blocks.insert(
            at,
            (
                best.closeness(&pattern).max(Closeness::Part),
                commands(boot, &Verb::COMMON, &best, None),
            ),
        );
    }
    blocks
}

fn ordered(boot: &Boot, order: &Order, answer: &Answer) -> Vec<Block> {
    let for_thing = |thing: &Thing| commands(boot, &order.verbs, thing, order.instances);
    if !order.target.is_empty() {
        let blocks = by_kind(boot, &answer.targets, &Pattern::new(&order.target), &for_thing);
        return blocks
            .into_iter()
            .map(|(closeness, it)| (closeness.max(order.closeness), it))
            .collect();
    }
    let is_one_word = !answer.text.trim_start().contains(char::is_whitespace);
    let verbs = order.verbs.iter().filter(|verb| is_one_word && verb.is_open_to(&boot.role()));
    let beginnings = verbs.map(|verb| {
        let (name, icon, _) = verb.look(boot.lang);
        Entry::new(
            icon,
            &format!("{name} …"),
            PaletteWords::of(boot.lang).command,
            Step::Type(format!("{name} ")),
        )
    });
    vec![(order.closeness, beginnings.collect())]
}

/// A block for each kind that has entries, which ends with the number of its further matches.
fn by_kind(
    boot: &Boot,
    found: &FindResults,
    pattern: &Pattern,
    entries: &dyn Fn(&Thing) -> Vec<Entry>,
) -> Vec<Block> {
    let words = PaletteWords::of(boot.lang);
    let block = |kind: things::Kind| {
        let mut entries: Vec<_> = kind.things.iter().flat_map(entries).collect();
        let closeness = kind.things.first().filter(|_| !entries.is_empty())?.closeness(pattern);
        if kind.more > 0 {
            let name = format!("{} ({})", kind.others, format::count(kind.more as u64));
            let note = if kind.things.len() < MAX_RESULTS { words.show } else { words.narrow };
            entries.push(Entry::new("more", &name, note, Step::ShowMore));
        }
        Some((closeness, entries))
    };
    things::kinds(found, words).into_iter().filter_map(block).collect()
}

fn commands(boot: &Boot, verbs: &[Verb], thing: &Thing, instances: Option<u32>) -> Vec<Entry> {
    let command = |verb: &Verb| {
        let (link, (word, icon, _)) = (verb.link(boot, thing, instances)?, verb.look(boot.lang));
        // A group is scaled by a factor, which its dialog asks for.
        let mut name = match instances.filter(|_| matches!(thing, Thing::App(_))) {
            Some(count) => scale_to(boot.lang, &thing.name(), count),
            None => format!("{word} {}", thing.name()),
        };
        name.extend(link.href.contains("modal=").then_some('…'));
        Some(Entry {
            icon,
            name,
            note: thing.note(PaletteWords::of(boot.lang)),
            step: Step::Go(link),
        })
    };
    verbs.iter().filter_map(command).collect()
}

fn matching_places(boot: &Boot, address: &str, pattern: &Pattern) -> Vec<Block> {
    let [shown, translated] =
        [boot.lang, boot.lang.other()].map(|lang| places::all(boot, lang, address));
    let block = |(shown, translated): (Entry, Entry)| {
        let closeness =
            [&shown, &translated].into_iter().filter_map(|it| pattern.of_name(&it.name)).min()?;
        Some((closeness, vec![shown]))
    };
    shown.into_iter().zip(translated).filter_map(block).collect()
}

/// From one app, agent or user to another, the router keeps the page until the new data has come. A dialog would open
/// for the old subject meanwhile, so such a link loads a new document.
fn leaving(path: &str, entry: Entry) -> Entry {
    let Step::Go(link) = &entry.step else { return entry };
    let target = without_query(&link.href);
    let is_same_kind = ["/ui/apps/", "/ui/agents/", "/ui/users/"]
        .iter()
        .any(|it| path.starts_with(it) && target.starts_with(it));
    // The router also decodes a path twice.
    if (is_same_kind && without_tab(target) != without_tab(path)) || target.contains("%25") {
        return Entry { step: Step::Go(link.clone().loaded()), ..entry };
    }
    entry
}

fn without_query(address: &str) -> &str {
    address.split('?').next().unwrap_or_default()
}

/// The tabs of an app share their subject, but each of its tasks is another.
fn without_tab(path: &str) -> &str {
    path.split_once("/-/")
        .filter(|(_, rest)| !rest.starts_with("tasks/"))
        .map_or(path, |(app, _)| app)
}
