//! Builds the tree from the events of a YAML parser. Through serde, `1.10` would become `1.1`, and tags would be lost.

use std::collections::BTreeMap;

use granit_parser::{Event, Parser, ScalarStyle};
use indexmap::IndexMap;
use wire::compose::{Damage, damage};

use crate::context::{Context, MAX_DEPTH};
use crate::node::{Node, Tag, Value};
use crate::{Input, Place, Problem, Remark, Result};

const WITHIN_ANCHOR: &str = "an alias stands within its own anchor";

/// The documents in `text`, with their aliases and `<<` resolved.
pub(crate) fn parse(file: &str, text: &str, cx: &mut Context<'_>) -> Result<Vec<Node>> {
    let file = Place::new(file, 0);
    let at = |line| Place { line, ..file.clone() };
    let mut anchors = BTreeMap::<usize, Node>::new();
    // What has begun and not ended, each with its anchor and its earlier siblings.
    let (mut open, mut siblings) = (Vec::new(), Vec::new());
    for event in Parser::new_from_str(text.trim_start_matches('\u{feff}')) {
        let (event, span) =
            event.map_err(|it| at(it.marker().line()).has(Problem::Syntax(it.info())))?;
        let (mut node, mut anchor) =
            (Node::new(Value::Null, at(span.start.line())), event.anchor_id());
        node.tag = match event.tag().map(|it| it.suffix()) {
            Some("reset") => Some(Tag::Reset),
            Some("override") => Some(Tag::Override),
            _ => None,
        };
        match &event {
            Event::Scalar { value, style: ScalarStyle::Plain { .. }, .. }
                if matches!(&**value, "" | "~" | "null" | "Null" | "NULL") => {}
            Event::Scalar { value, .. } => node.value = Value::Text(value.to_string()),
            Event::Alias { anchor_id, .. } => {
                node = anchors
                    .get(anchor_id)
                    .ok_or_else(|| node.place.has(Problem::Syntax(WITHIN_ANCHOR.to_owned())))?
                    .clone();
            }
            Event::SequenceStart { .. } | Event::MappingStart { .. } => {
                open.push((node, anchor, std::mem::take(&mut siblings)));
                continue;
            }
            Event::SequenceEnd { .. } | Event::MappingEnd { .. } => {
                let items = siblings;
                (node, anchor, siblings) = open.pop().unwrap_or_default();
                node.value = if matches!(event, Event::MappingEnd { .. }) {
                    map(items)?
                } else {
                    Value::List(items)
                };
            }
            _ => continue,
        }
        let depth = open.len() + node.depth();
        if depth > MAX_DEPTH {
            return Err(node.place.has(Problem::TooDeep(depth)));
        }
        // A collection has paid for its items already, unless it is copied.
        let is_new = event.is_alias() || anchor.is_some() || node.depth() == 0;
        cx.spend(if is_new { node.weight() } else { size_of::<Node>() }, &node.place)?;
        anchors.extend(anchor.map(|it| (it, node.clone())));
        siblings.push(node);
    }
    Ok(siblings)
}

/// Names what a web page has left in the file, if that may be the cause of `error`.
pub(crate) fn explain(error: Remark, input: &Input<'_>) -> Remark {
    let is_of_form = matches!(
        error.problem,
        Problem::Syntax(_)
            | Problem::Expected(_)
            | Problem::Misspelt(_)
            | Problem::NoServices
            | Problem::NoImage
    );
    let mut files = input
        .files
        .iter()
        .filter(|it| is_of_form && (error.place.file.is_empty() || *it.0 == *error.place.file));
    let found = files.find_map(|(name, text)| Some((name, damage(text)?)));
    found.map_or(error.clone(), |(name, (damage, line))| {
        Place::new(name, line).has(match damage {
            Damage::CodeFence => Problem::CodeFence,
            Damage::NoBreakSpace => Problem::NoBreakSpace,
        })
    })
}

fn map(keys_and_values: Vec<Node>) -> Result<Value> {
    let (mut members, mut inherited) = (IndexMap::new(), Vec::new());
    let mut all = keys_and_values.into_iter();
    while let Some((key, mut value)) = all.next().zip(all.next()) {
        value.place = key.place.clone();
        let name = key.text()?;
        if name == "<<" {
            inherited.extend_from_slice(value.items());
        } else if members.insert(name.to_owned(), value).is_some() {
            return Err(key.place.has(Problem::Twice(name.to_owned())));
        }
    }
    for source in inherited {
        let Value::Map(more) = source.value else { return Err(source.expected("<<: *defaults")) };
        for (name, value) in more {
            members.entry(name).or_insert(value);
        }
    }
    Ok(Value::Map(members))
}
