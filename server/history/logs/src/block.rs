//! Splits a stream into lines, one block at a time, with the same result wherever the reader begins.
//!
//! A line belongs to the block in which it ends. A whole block without a line feed ends a line too, so no line begins
//! earlier than in the block before its own.

use std::collections::VecDeque;
use std::io;
use std::ops::Range;

use wire::logs::Partial;

use crate::ReadAt;

/// The size of a block. A line of this size or less is never split.
pub(crate) const BLOCK: u64 = 16 << 10;

/// Where a line is in its stream, with its line feed.
#[derive(Debug)]
pub(crate) struct Span {
    pub(crate) range: Range<u64>,
    pub(crate) partial: Option<Partial>,
}

/// The lines that end in one block.
#[derive(Debug, Default)]
pub(crate) struct Block {
    /// Where `bytes` begin: at the block before, as far as that is kept.
    base: u64,
    bytes: Vec<u8>,
    pub(crate) spans: VecDeque<Span>,
}

impl Block {
    /// Replaces the content with block `number`, which must overlap `kept`.
    pub(crate) fn load(
        &mut self,
        read: &ReadAt<'_>,
        kept: &Range<u64>,
        number: u64,
    ) -> io::Result<()> {
        let own = (number * BLOCK).max(kept.start)..((number + 1) * BLOCK).min(kept.end);
        self.base = (number.saturating_sub(1) * BLOCK).max(kept.start);
        self.bytes.resize(self.index(own.end), 0);
        read(self.base, &mut self.bytes)?;
        let (before, within) = self.bytes.split_at(self.index(own.start));
        let mut start = match memchr::memrchr(b'\n', before) {
            Some(at) => self.base + at as u64 + 1,
            None if before.len() as u64 == BLOCK => own.start,
            None => self.base,
        };
        self.spans.clear();
        for end in memchr::memchr_iter(b'\n', within).map(|at| own.start + at as u64 + 1) {
            self.spans.push_back(Span { range: start..end, partial: None });
            start = end;
        }
        let partial = if self.spans.is_empty() && within.len() as u64 == BLOCK {
            Some(Partial::Split)
        } else {
            (start < own.end && own.end == kept.end).then_some(Partial::Unfinished)
        };
        self.spans.extend(partial.map(|_| Span { range: start..own.end, partial }));
        Ok(())
    }

    /// A line without its line feed. A character that a split would cut belongs to the later piece.
    pub(crate) fn text(&self, span: &Span) -> &[u8] {
        let (start, end) = (self.index(span.range.start), self.index(span.range.end));
        let end = match span.partial {
            None => end - 1,
            Some(Partial::Split) => self.character_start(end),
            Some(Partial::Unfinished) => end,
        };
        &self.bytes[self.character_start(start)..end]
    }

    /// Moves `at` back over the first bytes of a character that is not complete there.
    fn character_start(&self, at: usize) -> usize {
        let last = self.bytes[..at].iter().rev().take(3);
        match last.zip(1..).find(|(byte, _)| byte.leading_ones() != 1) {
            Some((first, present)) if first.leading_ones() as usize > present => at - present,
            Some(_) | None => at,
        }
    }

    fn index(&self, offset: u64) -> usize {
        usize::try_from(offset - self.base).expect("an offset lies within two blocks")
    }
}
