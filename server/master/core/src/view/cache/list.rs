//! The elements of a long JSON list, rendered in chunks.
//!
//! Chunk boundaries depend only on element ids, so adding or removing an element does not affect distant chunks.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;

use model::Resources;
use serde::Serialize;

use super::Fragment;
use crate::record::AgentRecord;
use crate::view::amounts::Sum;
use crate::{Agent, Executor, Offer, Task};

/// Mean number of elements in a chunk. It is small in tests, so that even short lists span many chunks.
const MEAN_LENGTH: u64 = if cfg!(test) { 2 } else { 64 };
const MAX_LENGTH: usize = 512;

pub(super) trait Element {
    fn id(&self) -> &str;

    /// The resources that this element contributes to its framework's totals.
    fn held(&self) -> Option<&Resources> {
        None
    }
}

impl Element for Task {
    fn id(&self) -> &str {
        self.id.as_str()
    }

    fn held(&self) -> Option<&Resources> {
        (!self.state.is_terminal()).then_some(&self.resources)
    }
}

impl Element for Executor {
    fn id(&self) -> &str {
        self.id.as_str()
    }

    fn held(&self) -> Option<&Resources> {
        Some(&self.resources)
    }
}

impl Element for Offer {
    fn id(&self) -> &str {
        self.id.as_str()
    }

    fn held(&self) -> Option<&Resources> {
        Some(&self.resources)
    }
}

impl Element for Agent {
    fn id(&self) -> &str {
        self.id.as_str()
    }
}

impl Element for AgentRecord {
    fn id(&self) -> &str {
        self.id.as_str()
    }
}

#[derive(Debug)]
pub(super) struct List<T, F>(Vec<Chunk<T, F>>);

impl<T, F> Default for List<T, F> {
    fn default() -> Self {
        Self(Vec::new())
    }
}

impl<T: Element, F: Fragment> List<T, F> {
    /// Renders the JSON array without its brackets. Calls `view` only for elements that are new or have changed since
    /// the previous call.
    pub(super) fn render<'a, V: Serialize>(
        &mut self,
        elements: impl Iterator<Item = &'a Arc<T>>,
        view: impl Fn(&T) -> V,
    ) -> Vec<F>
    where
        T: 'a,
    {
        let elements: Vec<_> = elements.collect();
        let mut earlier: BTreeMap<_, _> =
            self.0.drain(..).map(|chunk| (Arc::as_ptr(&chunk.elements[0].0), chunk)).collect();
        let (mut plan, mut start) = (Vec::new(), 0);
        while start < elements.len() {
            let rest = &elements[start..];
            let key = Arc::as_ptr(rest[0]);
            let fits = earlier.get(&key).is_some_and(|chunk| chunk.fits(rest, start == 0));
            let reused = if fits { earlier.remove(&key) } else { None };
            let length =
                reused.as_ref().map_or_else(|| next_length(rest), |chunk| chunk.elements.len());
            plan.push((&rest[..length], reused));
            start += length;
        }
        // Most elements of an outdated chunk are unchanged. Copying their existing JSON text is far cheaper than
        // rendering them again.
        let texts: BTreeMap<_, _> = earlier.values().flat_map(Chunk::texts).collect();
        let write = |element: &Arc<T>, text: &mut Vec<u8>| match texts.get(&Arc::as_ptr(element)) {
            Some(known) => text.extend_from_slice(known),
            None => serde_json::to_writer(text, &view(element.as_ref()))
                .expect("a view always serialises to JSON"),
        };
        for (elements, reused) in plan {
            let is_first = self.0.is_empty();
            self.0.push(reused.unwrap_or_else(|| Chunk::new(elements, is_first, &write)));
        }
        self.0.iter().map(|chunk| chunk.text.clone()).collect()
    }

    /// The total resources held by the elements of the most recently rendered list.
    pub(super) fn held(&self) -> Sum {
        Sum::total(self.0.iter().map(|chunk| &chunk.held))
    }
}

#[derive(Debug)]
struct Chunk<T, F> {
    /// The elements (at least one), each with its byte range in `text`.
    elements: Vec<(Arc<T>, Range<usize>)>,
    /// The rendered elements. The text starts with a comma, except in the first chunk.
    text: F,
    is_first: bool,
    /// Whether the chunk ended because it is full or because its last element marks a boundary. False if it ended only
    /// because the list ran out.
    is_complete: bool,
    held: Sum,
}

impl<T: Element, F: Fragment> Chunk<T, F> {
    fn new(members: &[&Arc<T>], is_first: bool, write: &impl Fn(&Arc<T>, &mut Vec<u8>)) -> Self {
        let (mut text, mut elements) = (Vec::new(), Vec::with_capacity(members.len()));
        for &element in members {
            if !is_first || !text.is_empty() {
                text.push(b',');
            }
            let start = text.len();
            write(element, &mut text);
            elements.push((Arc::clone(element), start..text.len()));
        }
        text.shrink_to_fit();
        let is_complete =
            members.len() == MAX_LENGTH || members.last().is_some_and(|last| ends_chunk(last.id()));
        let held = Sum::of(members.iter().filter_map(|element| element.held()));
        Self { elements, text: F::from(text), is_first, is_complete, held }
    }

    /// Whether this cached chunk can be reused for the first elements of `rest`.
    fn fits(&self, rest: &[&Arc<T>], is_first: bool) -> bool {
        let length = self.elements.len();
        self.is_first == is_first
            && (length == rest.len() || (self.is_complete && length < rest.len()))
            && self
                .elements
                .iter()
                .zip(rest)
                .all(|((cached, _), current)| Arc::ptr_eq(cached, current))
    }

    fn texts(&self) -> impl Iterator<Item = (*const T, &[u8])> {
        let text: &[u8] = self.text.as_ref();
        self.elements
            .iter()
            .map(move |(element, range)| (Arc::as_ptr(element), &text[range.clone()]))
    }
}

/// How many elements at the start of `rest` belong in the next chunk.
fn next_length<T: Element>(rest: &[&Arc<T>]) -> usize {
    let max = rest.len().min(MAX_LENGTH);
    rest[..max].iter().position(|element| ends_chunk(element.id())).map_or(max, |last| last + 1)
}

fn ends_chunk(id: &str) -> bool {
    // Fibonacci hashing, which spreads consecutive ids evenly.
    let mix = |hash: u64, byte: u8| (hash ^ u64::from(byte)).wrapping_mul(0x9e37_79b9_7f4a_7c15);
    id.bytes().fold(0, mix) < u64::MAX / MEAN_LENGTH
}
