//! Reads the lines of many tasks forwards, in rounds of requests, and hands out each line once.
//!
//! Every task has a position of its own, by its agent's clock. So an agent that is silent holds up nothing, and its lines
//! follow when it is back. A task is asked only when all its lines have been handed out, which bounds the memory.

use std::collections::BTreeMap;

use wire::logs::LineId;

use crate::{Answer, Line};

/// For so many listings a task that has been read to its end is remembered. One that has just ended is missing from a few,
/// until the history has it, and must not be taken for a new one then.
const REMEMBERED_LISTINGS: u32 = 240;

/// The positions of the tasks `T`, and the lines that wait for earlier ones of other tasks.
#[derive(Debug)]
pub struct Follower<T> {
    start: LineId,
    tasks: BTreeMap<T, Progress>,
    held: BTreeMap<LineId, Line>,
}

#[derive(Debug)]
struct Progress {
    reached: LineId,
    state: State,
    /// How many listings in a row have lacked the task.
    absences: u32,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum State {
    /// More lines may come.
    Open,
    /// Its agent has more lines already.
    Behind,
    /// It was read to its end when it was no longer listed.
    Done,
}

impl<T: Ord> Follower<T> {
    /// Follows the lines after `start`.
    pub fn new(start: LineId) -> Self {
        Self { start, tasks: BTreeMap::new(), held: BTreeMap::new() }
    }

    /// Takes the tasks that may write now. The others are still read to their ends.
    pub fn list(&mut self, tasks: impl IntoIterator<Item = T>) {
        self.tasks.retain(|_, it| {
            it.absences = it.absences.saturating_add(1);
            it.state != State::Done || it.absences < REMEMBERED_LISTINGS
        });
        for task in tasks {
            let new = Progress { reached: self.start, state: State::Open, absences: 0 };
            let progress = self.tasks.entry(task).or_insert(new);
            progress.absences = 0;
            if progress.state == State::Done {
                progress.state = State::Open;
            }
        }
    }

    /// All tasks of which lines may be handed out.
    pub fn tasks(&self) -> impl Iterator<Item = &T> {
        self.tasks.keys()
    }

    /// The tasks to ask in this round, each for the lines after an id.
    pub fn due(&self) -> impl Iterator<Item = (&T, LineId)> {
        let frontier = self.frontier();
        let due = self
            .tasks
            .iter()
            .filter(move |(_, it)| it.state != State::Done && it.reached <= frontier);
        due.map(|(task, it)| (task, it.reached))
    }

    /// Takes the answer for `tasks`, or notes that none came.
    pub fn take<'a>(&mut self, tasks: impl IntoIterator<Item = &'a T>, answer: Option<Answer>)
    where
        T: 'a,
    {
        for task in tasks {
            let Some(progress) = self.tasks.get_mut(task) else { continue };
            let (reached, state) = match &answer {
                None => (progress.reached, State::Open),
                Some(Answer { stopped_at: Some(stop), .. }) => (*stop, State::Behind),
                Some(answer) if progress.absences > 0 => (answer.settled, State::Done),
                Some(answer) => (answer.settled, State::Open),
            };
            (progress.reached, progress.state) = (progress.reached.max(reached), state);
        }
        self.held.extend(answer.into_iter().flat_map(|it| it.lines).map(|line| (line.id, line)));
    }

    /// Ends a round, and returns the lines before which no agent that answers has any more.
    pub fn release(&mut self) -> Vec<Line> {
        let frontier = self.frontier();
        self.held.extract_if(..=frontier, |_, _| true).map(|(_, line)| line).collect()
    }

    /// Whether the next round should begin at once.
    pub fn is_behind(&self) -> bool {
        self.frontier() < LineId::MAX
    }

    /// The size of the text that waits.
    pub fn held_bytes(&self) -> usize {
        self.held.values().map(|line| line.text.len()).sum()
    }

    fn frontier(&self) -> LineId {
        let behind = self.tasks.values().filter(|it| it.state == State::Behind);
        behind.map(|it| it.reached).min().unwrap_or(LineId::MAX)
    }
}
