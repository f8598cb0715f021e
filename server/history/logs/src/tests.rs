//! Agents in memory, whose tasks write at random while pages are read and a follower runs.

use std::cell::Cell;
use std::io::ErrorKind;

use proptest::collection::vec;
use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use wire::logs::{LineId, Partial};

use super::Direction::{Backward, Forward};
use super::*;

#[derive(Debug, Default)]
struct Task {
    source: u64,
    bytes: Vec<u8>,
    marks: Vec<u8>,
    rotated: u64,
    ended_micros: Option<u64>,
    bytes_read: Cell<usize>,
}

impl Task {
    fn new(source: u64) -> Self {
        Self { source, ..Self::default() }
    }

    /// Writing nothing ends the task.
    fn write(&mut self, micros: u64, bytes: impl AsRef<[u8]>) {
        self.bytes.extend(bytes.as_ref());
        self.marks.extend(Mark { length: self.bytes.len() as u64, micros }.to_bytes());
    }

    fn reader<'a>(&'a self, file: &'a [u8]) -> ReadAt<'a> {
        Box::new(move |at, buffer| {
            let at = usize::try_from(at).unwrap();
            self.bytes_read.update(|count| count + buffer.len());
            buffer
                .copy_from_slice(file.get(at..at + buffer.len()).ok_or(ErrorKind::UnexpectedEof)?);
            Ok(())
        })
    }

    fn output(&self, after: LineId) -> Output<'_> {
        Output {
            source: self.source,
            after,
            kept: self.rotated..self.bytes.len() as u64,
            read: self.reader(&self.bytes),
            marks: Marks::open(self.reader(&self.marks), self.marks.len() as u64).unwrap(),
            ended_micros: self.ended_micros,
        }
    }

    fn lines(&self) -> Vec<Line> {
        pages(std::slice::from_ref(self), ALL, true)
    }

    fn summary(&self) -> Vec<String> {
        let mark = |line: &Line| line.partial.map_or("", |_| "…");
        self.lines().iter().map(|it| format!("{} {}{}", it.id.micros, it.text, mark(it))).collect()
    }
}

const ALL: Filter<'_> = Filter {
    before: LineId::MAX,
    direction: Forward,
    limit: MAX_LINES,
    matches: &|_| true,
    sieve: None,
};

/// Reads page after page from agents with two tasks each, and returns all lines, oldest first.
fn pages(tasks: &[Task], mut filter: Filter<'_>, has_time: bool) -> Vec<Line> {
    let (mut lines, mut after) = (Vec::new(), LineId::MIN);
    loop {
        let mut page = Answer::EMPTY;
        for agent in tasks.chunks(2) {
            let outputs = agent.iter().map(|task| task.output(after)).collect();
            page.join(scan(outputs, &filter, || has_time).unwrap(), filter.direction, filter.limit);
        }
        assert!(page.lines.len() <= filter.limit);
        lines.extend(page.lines);
        match (page.stopped_at, filter.direction) {
            (Some(stop), Forward) => after = stop,
            (Some(stop), Backward) => filter.before = stop,
            (None, Forward) => return lines,
            (None, Backward) => return lines.into_iter().rev().collect(),
        }
    }
}

#[test]
fn a_line_has_the_time_of_its_end_and_the_last_is_finished_by_the_end_of_its_task() {
    let mut task = Task::new(1);
    task.write(10, "one\ntw");
    assert_eq!(task.summary(), ["10 one", "10 tw…"]);
    task.write(20, b"o\n\n\xff three");
    task.write(30, "");
    assert_eq!(task.summary(), ["10 one", "20 two", "20 ", "30 � three"]);
}

#[test]
fn output_without_a_mark_waits_for_one_unless_its_task_has_ended() {
    let mut task = Task::new(1);
    task.write(10, "one\n");
    task.bytes.extend(b"two\n");
    // What a power loss may leave.
    task.marks.extend([0; 40]);
    assert_eq!(task.summary(), ["10 one"]);
    task.ended_micros = Some(50);
    assert_eq!(task.summary(), ["10 one", "50 two"]);
}

#[test]
fn rotation_changes_no_line_that_is_kept() {
    let mut task = Task::new(1);
    (1..=400).for_each(|number| task.write(number, format!("{number:099}\n")));
    let all = task.lines();
    // This line crosses the end of the first block.
    task.rotated = 16_300;
    task.marks[..163 * 16].fill(0);
    assert_eq!(task.lines(), all[163..]);
}

#[test]
fn a_file_that_is_emptied_while_it_is_read_hides_no_other() {
    let [mut one, mut other] = [1, 2].map(Task::new);
    one.write(1, "gone\n");
    other.write(2, "here\n");
    let emptied = Output { read: one.reader(&[]), ..one.output(LineId::MIN) };
    let answer = scan(vec![emptied, other.output(LineId::MIN)], &ALL, || true).unwrap();
    assert_eq!(answer.lines, other.lines());
}

#[test]
fn a_page_in_the_middle_of_a_large_file_reads_little_of_it() {
    let mut task = Task::new(1);
    (1..=100_000).for_each(|number| task.write(number, format!("{number:099}\n")));
    let filter = Filter { before: LineId::at(50_000), direction: Backward, limit: 100, ..ALL };
    let answer = scan(vec![task.output(LineId::MIN)], &filter, || true).unwrap();
    assert_eq!(answer.lines[99].text.parse(), Ok(49_900));
    assert!(task.bytes_read.get() < 200_000, "{:?}", task.bytes_read);
}

#[test]
fn links_and_stored_marks_keep_their_form() {
    assert_eq!(source_of("a", Stream::Stderr), (0xaf63_dc4c_8601_ec8c << 2) + 2);
    let bytes = Mark { length: 0x102, micros: 3 }.to_bytes();
    assert_eq!(bytes, [2, 1, 0, 0, 0, 0, 0, 0, 3, 0, 0, 0, 0, 0, 0, 0]);
    assert_eq!("17-ff-3".parse(), Ok(LineId { micros: 17, source: 255, offset: 3 }));
}

fn text() -> impl Strategy<Value = String> {
    prop_oneof![8 => "[ab日\n]{1,12}", 1 => (1..14_000_usize).prop_map(|count| "日".repeat(count))]
}

/// Asks the agents that are not `silent`. Each has two tasks, and a clock that is 20 ahead of the one before.
fn round(follower: &mut Follower<usize>, tasks: &[Task], now: u64, silent: usize) -> Vec<Line> {
    let due: Vec<_> = follower.due().map(|(task, after)| (*task, after)).collect();
    for asked in due.chunk_by(|one, other| one.0 / 2 == other.0 / 2) {
        let filter = Filter { before: LineId::at(clock(asked[0].0, now) + 1), limit: 2, ..ALL };
        let outputs = asked.iter().map(|(task, after)| tasks[*task].output(*after)).collect();
        let answer = (asked[0].0 / 2 != silent).then(|| scan(outputs, &filter, || true).unwrap());
        follower.take(asked.iter().map(|(task, _)| task), answer);
    }
    follower.release().into_iter().filter(|it| it.partial != Some(Partial::Unfinished)).collect()
}

fn clock(task: usize, now: u64) -> u64 {
    now + task as u64 / 2 * 20
}

fn catch_up(follower: &mut Follower<usize>, tasks: &[Task], silent: usize) -> Vec<Line> {
    let mut lines = round(follower, tasks, 1_000, silent);
    while follower.is_behind() {
        lines.extend(round(follower, tasks, 1_000, silent));
    }
    lines
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 100, rng_seed: RngSeed::Fixed(26), ..ProptestConfig::default() })]

    #[test]
    fn pages_in_both_directions_have_every_byte_once_and_in_order_of_time(
        writes in vec((0..6_usize, text()), 0..40), limit in 1..9_usize, has_time: bool,
    ) {
        let mut tasks = [1, 2, 3, 4, 5, 6].map(Task::new);
        for ((task, text), now) in writes.iter().zip(1..) {
            tasks[*task].write(clock(*task, now), text);
        }
        tasks.iter_mut().for_each(|task| task.write(500, "\n"));
        let all = pages(&tasks, ALL, true);
        assert!(all.is_sorted_by(|one, other| one.id < other.id));
        for task in &tasks {
            let own = all.iter().filter(|line| line.id.source == task.source);
            let joined: String = own.flat_map(|it| [it.text.as_str(), it.partial.map_or("\n", |_| "")]).collect();
            assert!(joined.as_bytes() == task.bytes);
        }
        let matching: Vec<_> = all.iter().filter(|line| line.text.contains('a')).cloned().collect();
        for direction in [Forward, Backward] {
            assert!(pages(&tasks, Filter { direction, limit, ..ALL }, has_time) == all);
            let sieve = Sieve::new("a");
            let search = Filter { direction, limit, matches: &|text| text.contains(&b'a'), sieve: Some(&sieve), ..ALL };
            assert!(pages(&tasks, search, has_time) == matching);
        }
        let mut follower = Follower::new(LineId::MIN);
        follower.list(0..6);
        assert!(catch_up(&mut follower, &tasks, 2) == pages(&tasks[..4], ALL, true));
    }

    #[test]
    fn a_follower_gets_every_line_once_despite_silent_agents_wrong_clocks_and_gaps_in_the_listing(
        steps in vec((0..6_usize, text(), 0..5_usize, 0..9_usize), 0..60),
    ) {
        let mut tasks = [1, 2, 3, 4, 5, 6].map(Task::new);
        let (mut follower, mut followed) = (Follower::new(LineId::MIN), Vec::new());
        for ((task, text, silent, unlisted), now) in steps.into_iter().zip(1..) {
            tasks[task].write(clock(task, now), text);
            follower.list((0..6).filter(|task| *task != unlisted));
            followed.extend(round(&mut follower, &tasks, now, silent));
        }
        follower.list(0..6);
        tasks.iter_mut().for_each(|task| task.write(500, ""));
        follower.list([]);
        while follower.due().next().is_some() {
            followed.extend(catch_up(&mut follower, &tasks, 3));
        }
        for task in &tasks {
            assert!(followed.iter().filter(|line| line.id.source == task.source).eq(&task.lines()));
        }
    }
}

#[test]
fn a_search_leaps_over_what_has_no_match_and_still_finds_a_line_in_any_block() {
    let (sieve, looked_at) = (Sieve::new("needle"), Cell::new(0));
    let matches = &|text: &[u8]| {
        looked_at.update(|count| count + 1);
        text.ends_with(b"needle")
    };
    let mut task = Task::new(1);
    for (micros, lines) in (1..).zip([0, 4_095, 1, 300_000, 8_190, 70_000, 0]) {
        task.write(micros, "hay\n".repeat(lines) + "a needle\n");
    }
    for direction in [Forward, Backward] {
        for has_time in [true, false] {
            looked_at.set(0);
            let filter = Filter { direction, matches, sieve: Some(&sieve), ..ALL };
            let found = pages(std::slice::from_ref(&task), filter, has_time);
            assert_eq!(Vec::from_iter(found.iter().map(|it| it.id.micros)), [1, 2, 3, 4, 5, 6, 7]);
            assert!(
                !has_time || looked_at.get() < 50_000,
                "{} lines were looked at",
                looked_at.get()
            );
        }
    }
}
