//! The state of a whole-file search, which takes several requests. This module does no I/O.
//!
//! The search runs from the user's position to one end of the file, then wraps around and continues to where it began.
//! Each response either advances the search or ends it, so the search terminates even if the file changes.

use console_data::Found;

/// What to do after a response.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Step {
    /// Send the next request, starting at [`FileScan::at`].
    Continue,
    /// The closest match starts at this offset.
    Found(u64),
    /// The whole file has no match.
    Nothing,
    /// The file was replaced during the search.
    FileReplaced,
}

/// A search in progress.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct FileScan {
    is_backward: bool,
    from: u64,
    at: u64,
    size: u64,
    has_wrapped: bool,
}

impl FileScan {
    /// Searches for matches at or after `from`, or before `from` if `is_backward` is set. `size` is the file's size.
    pub(super) fn new(from: u64, is_backward: bool, size: u64) -> Self {
        let from = from.min(size);
        Self { is_backward, from, at: from, size, has_wrapped: false }
    }

    /// Offset where the next request starts.
    pub(super) fn at(&self) -> u64 {
        self.at
    }

    /// Whether the search goes towards the start of the file.
    pub(super) fn is_backward(&self) -> bool {
        self.is_backward
    }

    /// Whether the search has wrapped around.
    pub(super) fn has_wrapped(&self) -> bool {
        self.has_wrapped
    }

    /// Percentage of the file that has been searched.
    pub(super) fn percent(&self) -> u8 {
        let done = match (self.is_backward, self.has_wrapped) {
            (false, false) => self.at - self.from,
            (false, true) => self.size - self.from + self.at,
            (true, false) => self.from - self.at,
            (true, true) => self.from + (self.size - self.at),
        };
        let percent = (u128::from(done) * 100).checked_div(u128::from(self.size));
        percent
            .and_then(|percent| u8::try_from(percent).ok())
            .map_or(100, |percent| percent.min(100))
    }

    /// Handles the response to a request that started at [`Self::at`].
    pub(super) fn take(&mut self, response: Found) -> Step {
        if response.size < self.size {
            return Step::FileReplaced;
        }
        if let Some(found) = response.found {
            return if self.has_wrapped && self.is_past(found) {
                Step::Nothing
            } else {
                Step::Found(found)
            };
        }
        // Do not continue past the size that the file had when the search began. Otherwise the search would never end
        // if the file grew faster than it could be searched.
        let makes_progress = |next: &u64| {
            if self.is_backward { *next < self.at } else { *next > self.at && *next < self.size }
        };
        match response.next.filter(makes_progress) {
            Some(next) if self.has_wrapped && self.is_past(next) => Step::Nothing,
            Some(next) => {
                self.at = next;
                Step::Continue
            }
            None => self.wrap_around(),
        }
    }

    /// Whether the search has already covered `offset`. Only meaningful after the search has wrapped around.
    fn is_past(&self, offset: u64) -> bool {
        if self.is_backward { offset < self.from } else { offset >= self.from }
    }

    fn wrap_around(&mut self) -> Step {
        let other_end = if self.is_backward { self.size } else { 0 };
        if self.has_wrapped || other_end == self.from {
            return Step::Nothing;
        }
        (self.has_wrapped, self.at) = (true, other_end);
        Step::Continue
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Runs a simulated search that scans `piece` bytes per request. Returns each request's offset and the final
    /// `Step`.
    fn run(mut scan: FileScan, matches: &[u64], size: u64, piece: u64) -> (Vec<u64>, Step) {
        let mut requests = Vec::new();
        loop {
            let at = scan.at();
            requests.push(at);
            let (found, next) = if scan.is_backward() {
                let begin = at.saturating_sub(piece);
                let found = matches.iter().copied().rfind(|offset| (begin..at).contains(offset));
                (found, (begin > 0).then_some(begin))
            } else {
                let end = (at + piece).min(size);
                let found = matches.iter().copied().find(|offset| (at..end).contains(offset));
                (found, (end < size).then_some(end))
            };
            let next = next.filter(|_| found.is_none());
            assert!(scan.percent() <= 100);
            match scan.take(Found { found, next, size }) {
                Step::Continue => {}
                step => return (requests, step),
            }
        }
    }

    #[test]
    fn the_nearest_match_is_found_in_both_directions_with_wraparound() {
        let matches = [10, 40, 90];
        for (from, is_backward, expected) in [
            (0, false, 10),
            (11, false, 40),
            (90, false, 90),
            (91, false, 10),
            (100, true, 90),
            (90, true, 40),
            (10, true, 90),
            (0, true, 90),
        ] {
            for piece in [1, 7, 1_000] {
                let (_, step) = run(FileScan::new(from, is_backward, 100), &matches, 100, piece);
                assert_eq!(step, Step::Found(expected), "{from} {is_backward} {piece}");
            }
        }
    }

    #[test]
    fn a_single_match_is_found_again_after_wrapping_around() {
        assert_eq!(run(FileScan::new(51, false, 100), &[50], 100, 30).1, Step::Found(50));
        assert_eq!(run(FileScan::new(50, true, 100), &[50], 100, 30).1, Step::Found(50));
    }

    #[test]
    fn a_file_without_a_match_is_searched_once() {
        let (requests, step) = run(FileScan::new(50, false, 100), &[], 100, 30);
        assert_eq!((requests, step), (vec![50, 80, 0, 30], Step::Nothing));
        let (requests, step) = run(FileScan::new(50, true, 100), &[], 100, 30);
        assert_eq!((requests, step), (vec![50, 20, 100, 70], Step::Nothing));
        for (from, is_backward) in [(0, false), (100, true)] {
            assert_eq!(run(FileScan::new(from, is_backward, 100), &[], 100, 1_000).0, [from]);
        }
        assert_eq!(run(FileScan::new(0, false, 0), &[], 0, 10), (vec![0], Step::Nothing));
    }

    #[test]
    fn a_match_in_an_already_searched_range_ends_the_search() {
        // This simulates a match that was written to the file after the search had already passed that position.
        let mut scan = FileScan::new(50, false, 100);
        let none = Found { found: None, next: None, size: 100 };
        assert_eq!(scan.take(none), Step::Continue);
        assert!(scan.has_wrapped());
        assert_eq!(scan.take(Found { found: Some(60), ..none }), Step::Nothing);
    }

    #[test]
    fn progress_is_reported_as_a_percentage() {
        let mut scan = FileScan::new(50, true, 200);
        let no_match = |next| Found { found: None, next, size: 200 };
        assert_eq!(scan.percent(), 0);
        scan.take(no_match(Some(10)));
        assert_eq!(scan.percent(), 20);
        scan.take(no_match(None));
        assert_eq!(scan.percent(), 25);
        scan.take(no_match(Some(100)));
        assert_eq!(scan.percent(), 75);
        assert_eq!(FileScan::new(0, false, 0).percent(), 100);
    }

    #[test]
    fn the_search_ends_on_a_replaced_or_growing_file_or_a_stuck_response() {
        // The file was replaced or truncated.
        let mut scan = FileScan::new(50, false, 100);
        assert_eq!(scan.take(Found { found: Some(7), next: None, size: 99 }), Step::FileReplaced);
        // A response that makes no progress.
        for is_backward in [false, true] {
            let mut scan = FileScan::new(50, is_backward, 100);
            let stuck = Found { found: None, next: Some(50), size: 100 };
            let steps: Vec<_> = (0..3).map(|_| scan.take(stuck)).collect();
            assert_eq!((steps[0], steps[2]), (Step::Continue, Step::Nothing), "{is_backward}");
        }
        // A file that grows as fast as it is searched.
        let (mut scan, mut size) = (FileScan::new(50, false, 100), 100);
        let mut request_count = 0;
        loop {
            size += 1_000;
            request_count += 1;
            let next = Some(scan.at() + 30);
            if scan.take(Found { found: None, next, size }) == Step::Nothing {
                break;
            }
        }
        assert_eq!(request_count, 4);
    }
}
