//! The watched streams. Each waits either for its one event or, if it is busy or cannot be watched, for its turn.

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsStr;
use std::io::ErrorKind;
use std::mem::MaybeUninit;
use std::os::fd::OwnedFd;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use host::clock::Clock;
use host::trouble::Trouble;
use rustix::fs::inotify::{self, ReadFlags, WatchFlags};
use tokio::time::Instant;
use tracing::warn;
use wire::logs::Stream;

use super::marks_file::MarksFile;

/// A busy stream is looked at once in each period of this length. All share the periods, and so one wake-up.
const PERIOD: Duration = Duration::from_millis(100);
/// A stream is busy once it has had this many looks more than one a period.
const BURST: u32 = 20;

/// A sandbox and a stream. Bytes are quicker to compare than paths.
type Key = (Arc<OsStr>, Stream);

struct Watched {
    marks: MarksFile,
    watch: Option<i32>,
    /// Each look moves this on by a period.
    rested_at: Instant,
}

pub(super) struct Watches {
    inotify: Option<OwnedFd>,
    streams: BTreeMap<Key, Watched>,
    /// A task can make one file of its two, which then share a watch.
    waiting: BTreeMap<i32, Vec<Key>>,
    polled: BTreeSet<Key>,
    next_poll: Instant,
    clock: Clock,
    last_micros: u64,
    trouble: Trouble,
}

impl Watches {
    pub(super) fn new(inotify: Option<OwnedFd>, clock: Clock) -> Self {
        let (streams, waiting, polled, trouble) = Default::default();
        let next_poll = Instant::now();
        Self { inotify, streams, waiting, polled, next_poll, clock, last_micros: 0, trouble }
    }

    /// The time in microseconds, later than at any call before, also if the clock is set back.
    pub(super) fn tick(&mut self) -> u64 {
        let wall = u64::try_from(self.clock.wall().as_millis()).unwrap_or(0) * 1_000;
        self.last_micros = wall.max(self.last_micros + 1);
        self.last_micros
    }

    pub(super) fn next_due(&self) -> Option<Instant> {
        (!self.polled.is_empty()).then_some(self.next_poll)
    }

    pub(super) fn add(&mut self, sandbox: &Path) {
        for key in keys(sandbox) {
            if !self.streams.contains_key(&key) {
                let marks = MarksFile::new(sandbox, key.1);
                self.look(key, Watched { marks, watch: None, rested_at: Instant::now() });
            }
        }
    }

    pub(super) fn finish(&mut self, sandbox: &Path) {
        for key in keys(sandbox) {
            let watched = self.streams.remove(&key);
            self.polled.remove(&key);
            if let Some((inotify, watch)) =
                self.inotify.as_ref().zip(watched.as_ref().and_then(|it| it.watch))
            {
                // This causes an event, which cleans up `waiting`.
                let _has_fired = inotify::remove_watch(inotify, watch);
            }
            let mut marks = watched.map_or_else(|| MarksFile::new(sandbox, key.1), |it| it.marks);
            if let Err(error) = marks.note(self.tick()).and_then(|_| marks.close(self.tick())) {
                self.report(sandbox, &error);
            }
        }
    }

    /// Looks at the streams that have changed, in that order, and at those whose turn it is.
    pub(super) fn note_growth(&mut self) {
        let mut due = self.changed();
        if self.next_poll <= Instant::now() {
            self.next_poll = Instant::now() + PERIOD;
            due.extend(std::mem::take(&mut self.polled));
        }
        for key in due {
            if let Some(watched) = self.streams.remove(&key) {
                self.look(key, watched);
            }
        }
    }

    fn changed(&mut self) -> Vec<Key> {
        let Some(inotify) = &self.inotify else { return Vec::new() };
        let (mut changed, mut buffer) = (Vec::new(), [MaybeUninit::uninit(); 4_096]);
        let mut events = inotify::Reader::new(inotify, &mut buffer);
        while let Ok(event) = events.next() {
            if event.events().contains(ReadFlags::QUEUE_OVERFLOW) {
                changed.extend(std::mem::take(&mut self.waiting).into_values().flatten());
            }
            changed.extend(self.waiting.remove(&event.wd()).unwrap_or_default());
        }
        changed
    }

    fn look(&mut self, key: Key, mut watched: Watched) {
        let (now, sandbox, stream) = (Instant::now(), Path::new(&key.0), key.1);
        let is_busy = watched.rested_at > now + PERIOD * BURST;
        // The watch comes before the look, so that no write falls between them.
        watched.watch = self.inotify.as_ref().filter(|_| !is_busy).and_then(|inotify| {
            let changes = WatchFlags::MODIFY | WatchFlags::MOVE_SELF | WatchFlags::ATTRIB;
            let flags = changes | WatchFlags::ONESHOT | WatchFlags::DONT_FOLLOW;
            inotify::add_watch(inotify, sandbox.join(stream.name()), flags).ok()
        });
        let has_grown = match watched.marks.note(self.tick()) {
            Ok(has_grown) => has_grown,
            Err(_) if !sandbox.exists() => return,
            Err(error) => {
                self.report(sandbox, &error);
                watched.watch = None;
                false
            }
        };
        if has_grown || !is_busy {
            watched.rested_at = watched.rested_at.max(now) + PERIOD;
        }
        match watched.watch {
            Some(watch) => self.waiting.entry(watch).or_default().push(key.clone()),
            None => drop(self.polled.insert(key.clone())),
        }
        self.streams.insert(key, watched);
    }

    fn report(&mut self, sandbox: &Path, error: &std::io::Error) {
        // A task may remove or replace its own files.
        if error.kind() != ErrorKind::NotFound && self.trouble.failed(error) {
            warn!("cannot note the times of the output in `{}`: {error}", sandbox.display());
        }
    }
}

fn keys(sandbox: &Path) -> [Key; 2] {
    let sandbox = Arc::from(sandbox.as_os_str());
    Stream::BOTH.map(|stream| (Arc::clone(&sandbox), stream))
}
