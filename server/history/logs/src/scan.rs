//! Reads the streams of one agent side by side, in order of time. The cost depends on what is read, not on their size.

use std::cmp::Ordering;
use std::io::{self, ErrorKind};
use std::ops::Range;

use wire::logs::{LineId, Partial};

use crate::answer::MAX_BYTES;
use crate::block::{BLOCK, Block, Span};
use crate::{Answer, Direction, Line, Marks, ReadAt, Sieve};

/// How many blocks a search passes over at most before it looks at the time.
const MAX_LEAP: u64 = 256;

/// One stream of one task.
#[expect(missing_debug_implementations, reason = "it consists of closures")]
pub struct Output<'a> {
    /// See [`crate::source_of`].
    pub source: u64,
    /// Only lines after this one are wanted.
    pub after: LineId,
    /// The part of the stream that has not been rotated away.
    pub kept: Range<u64>,
    /// Reads within `kept`.
    pub read: ReadAt<'a>,
    /// When it grew.
    pub marks: Marks<'a>,
    /// If the task has ended, the time for what no mark covers. While it runs, that is hidden until its mark comes.
    pub ended_micros: Option<u64>,
}

/// What is wanted of all streams.
#[expect(missing_debug_implementations, reason = "it has a closure")]
pub struct Filter<'a> {
    /// Only lines before this one. No mark may be added before it any more.
    pub before: LineId,
    /// From which end.
    pub direction: Direction,
    /// How many lines at most.
    pub limit: usize,
    /// Whether a line's text is wanted.
    pub matches: &'a dyn Fn(&[u8]) -> bool,
    /// It must pass whatever has a line that `matches`.
    pub sieve: Option<&'a Sieve>,
}

/// Reads until the answer is full or `has_time` says no, but always gets further.
pub fn scan(
    outputs: Vec<Output<'_>>,
    filter: &Filter<'_>,
    mut has_time: impl FnMut() -> bool,
) -> io::Result<Answer> {
    // The next step of each stream, with the first in the order of reading at the end.
    let mut heads = Vec::new();
    for output in outputs {
        if let Some(cursor) = unless_emptied(Cursor::open(output, filter))? {
            advance(Box::new(cursor), filter, &mut heads)?;
        }
    }
    let (mut answer, mut bytes) = (Answer { settled: filter.before, ..Answer::EMPTY }, 0);
    while let Some((step, cursor)) = heads.pop() {
        bytes += step.line.as_ref().map_or(0, |line| line.text.len());
        answer.lines.extend(step.line);
        advance(cursor, filter, &mut heads)?;
        if !heads.is_empty()
            && (answer.lines.len() >= filter.limit || bytes >= MAX_BYTES || !has_time())
        {
            answer.stopped_at = Some(step.id);
            break;
        }
    }
    Ok(answer)
}

fn advance<'a>(
    mut cursor: Box<Cursor<'a>>,
    filter: &Filter<'_>,
    heads: &mut Vec<(Step, Box<Cursor<'a>>)>,
) -> io::Result<()> {
    if let Some(step) = unless_emptied(cursor.step(filter))? {
        let at = heads.partition_point(|(it, _)| filter.direction.compare(it.id, step.id).is_gt());
        heads.insert(at, (step, cursor));
    }
    Ok(())
}

/// A task may empty its file at any moment. That ends its stream, and not the others.
fn unless_emptied<T>(result: io::Result<Option<T>>) -> io::Result<Option<T>> {
    result.or_else(
        |error| if error.kind() == ErrorKind::UnexpectedEof { Ok(None) } else { Err(error) },
    )
}

/// A line that matches or, without `line`, the last of a block. Those let a search that finds nothing stop and go on.
struct Step {
    id: LineId,
    line: Option<Line>,
}

/// A place in one stream.
struct Cursor<'a> {
    output: Output<'a>,
    /// The time of the stream's last byte, or of its task's end.
    last_micros: u64,
    has_ended: bool,
    /// All wanted lines touch these bytes.
    wanted: Range<u64>,
    unread_blocks: Range<u64>,
    /// How many of those the sieve gets next. It grows while nothing is found.
    leap: u64,
    block: Block,
    /// The bytes of the mark that was looked up last, and its time.
    marked: (Range<u64>, u64),
}

impl<'a> Cursor<'a> {
    fn open(mut output: Output<'a>, filter: &Filter<'_>) -> io::Result<Option<Self>> {
        let last = output.marks.last()?;
        let last_micros = match output.ended_micros {
            Some(ended) if output.kept.end > last.length => ended.max(last.micros),
            Some(_) | None => {
                output.kept.end = output.kept.end.min(last.length);
                last.micros
            }
        };
        if output.kept.is_empty() || last_micros < output.after.micros {
            return Ok(None);
        }
        let offset = |id| offset_of(id, &output, last_micros);
        let wanted = offset(output.after)?..offset(filter.before)?;
        let first = wanted.start.saturating_sub(1).max(output.kept.start);
        let end = (wanted.end + 2 * BLOCK).min(output.kept.end);
        Ok(Some(Self {
            has_ended: output.ended_micros.is_some() || output.marks.is_closed()?,
            output,
            last_micros,
            wanted,
            unread_blocks: first / BLOCK..end.div_ceil(BLOCK),
            leap: 1,
            block: Block::default(),
            marked: (0..0, 0),
        }))
    }

    fn step(&mut self, filter: &Filter<'_>) -> io::Result<Option<Step>> {
        while let Some(span) = self.next_span(filter)? {
            if span.range.end < self.wanted.start || span.range.start >= self.wanted.end {
                continue;
            }
            let is_match = (filter.matches)(self.block.text(&span));
            if !is_match && !self.block.spans.is_empty() {
                continue;
            }
            let (source, offset) = (self.output.source, span.range.start);
            let id = LineId { micros: self.time_of(&span)?, source, offset };
            if self.output.after < id && id < filter.before {
                let line = is_match.then(|| Line {
                    id,
                    text: String::from_utf8_lossy(self.block.text(&span)).into_owned(),
                    partial: span.partial.filter(|it| *it == Partial::Split || !self.has_ended),
                });
                return Ok(Some(Step { id, line }));
            }
        }
        Ok(None)
    }

    fn next_span(&mut self, filter: &Filter<'_>) -> io::Result<Option<Span>> {
        let is_forward = filter.direction == Direction::Forward;
        while self.block.spans.is_empty() {
            let is_barren = filter.sieve.map_or(Ok(false), |it| self.leap(it, is_forward))?;
            let blocks = &mut self.unread_blocks;
            let Some(number) = (if is_forward { blocks.next() } else { blocks.next_back() }) else {
                return Ok(None);
            };
            self.block.load(&self.output.read, &self.output.kept, number)?;
            if is_barren {
                let spans = &mut self.block.spans;
                let last = if is_forward { spans.pop_back() } else { spans.pop_front() };
                spans.clear();
                spans.extend(last);
            }
        }
        Ok(if is_forward { self.block.spans.pop_front() } else { self.block.spans.pop_back() })
    }

    /// Passes over blocks without a match, but for the last, whose last line tells how far the search has got. Returns whether
    /// the next block is known to have none.
    fn leap(&mut self, sieve: &Sieve, is_forward: bool) -> io::Result<bool> {
        let (unread, kept) = (&mut self.unread_blocks, &self.output.kept);
        while !unread.is_empty() {
            let count = self.leap.min(unread.end - unread.start);
            let first = if is_forward { unread.start } else { unread.end - count };
            // A line may begin in the block before its own.
            let bytes = (first.saturating_sub(1) * BLOCK).max(kept.start)
                ..((first + count) * BLOCK).min(kept.end);
            if !sieve.passes(&self.output.read, bytes)? {
                *unread = if is_forward {
                    first + count - 1..unread.end
                } else {
                    unread.start..first + 1
                };
                self.leap = (2 * count).min(MAX_LEAP);
                return Ok(true);
            }
            if std::mem::replace(&mut self.leap, 1) == 1 {
                break;
            }
        }
        Ok(false)
    }

    fn time_of(&mut self, span: &Span) -> io::Result<u64> {
        if span.partial == Some(Partial::Unfinished) {
            return Ok(self.last_micros);
        }
        let (last_byte, marks) = (span.range.end - 1, &self.output.marks);
        if !self.marked.0.contains(&last_byte) {
            let earlier = marks.count_while(|mark| mark.length <= last_byte)?;
            let start = marks.last_of(earlier)?.length;
            self.marked = if earlier < marks.count() {
                marks.last_of(earlier + 1).map(|mark| (start..mark.length, mark.micros))?
            } else {
                (start..u64::MAX, self.last_micros)
            };
        }
        Ok(self.marked.1)
    }
}

/// Where `id` falls in a stream: earlier lines begin before that offset, and later ones do not end before it.
fn offset_of(id: LineId, output: &Output<'_>, last_micros: u64) -> io::Result<u64> {
    let Output { marks, kept, source, .. } = output;
    let length_before = |micros: u64| -> io::Result<u64> {
        if micros > last_micros {
            return Ok(kept.end);
        }
        let mark = marks.last_of(marks.count_while(|mark| mark.micros < micros)?)?;
        Ok(mark.length.clamp(kept.start, kept.end))
    };
    let next = id.micros.saturating_add(1);
    match source.cmp(&id.source) {
        Ordering::Less => length_before(next),
        Ordering::Equal => Ok(id.offset.max(length_before(id.micros)?).min(length_before(next)?)),
        Ordering::Greater => length_before(id.micros),
    }
}
